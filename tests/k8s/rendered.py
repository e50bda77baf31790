"""The manifests as `kubectl apply -k` sends them: kustomize renders, in a program of its own or within
kubectl. Without one of them, or without a reader of YAML, tests report that they were skipped."""

import functools
import os
import shutil
import subprocess
import sys
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
TOOLS = os.path.join(ROOT, "build", "tools")
OVERLAYS = ("single", "three", "tls", "tls-optional")
CHART = os.path.join(ROOT, "k8s", "chart")
ALL_VALUES = ("--values", os.path.join(ROOT, "tests", "k8s", "all_values.yaml"),
              "--set-file", "monitoring.rules=" + os.path.join(ROOT, "config", "alerts.yml"))


@functools.cache
def yaml():
    sys.path.append(os.path.join(TOOLS, "python"))  # kubernetes-validate brings PyYAML there.
    try:
        import yaml as found
    except ImportError:
        raise unittest.SkipTest("PyYAML is missing: ./dev setup installs it") from None
    return found


def tool(name):
    """Where `./dev` has put a program, or the machine has it; None when neither."""
    return shutil.which(name, path=os.pathsep.join((TOOLS, os.environ["PATH"])))


def _words():
    if alone := tool("kustomize"):
        return [alone, "build"]
    if within := tool("kubectl"):
        return [within, "kustomize"]
    raise unittest.SkipTest("neither kustomize nor kubectl is there: ./dev test fetches the first")


@functools.cache
def directory(path):
    """The objects that a directory with a kustomization.yaml renders to."""
    done = subprocess.run([*_words(), path], capture_output=True, text=True, timeout=120, check=False)
    if done.returncode != 0:
        raise AssertionError(f"{path} does not render:\n{done.stderr}")
    return list(yaml().safe_load_all(done.stdout))


def overlay(name):
    return directory(os.path.join(ROOT, "k8s", "overlays", name))


def helm(*words):
    if not tool("helm"):
        raise unittest.SkipTest("helm is missing: ./dev test fetches it where it can be had")
    return subprocess.run([tool("helm"), *words], capture_output=True, text=True, timeout=120, check=False)


@functools.cache
def chart(*options, release="lance", source=CHART):
    """The function returns the objects that the chart renders to, in the namespace shop."""
    done = helm("template", release, source, "--namespace", "shop", *options)
    if done.returncode != 0:
        raise AssertionError(f"the chart does not render:\n{done.stderr}")
    return list(filter(None, yaml().safe_load_all(done.stdout)))


def one(objects, kind, name="lance"):
    """The object of this kind whose name is, or but for the hash at its end is, this one."""
    found = [each for each in objects if each["kind"] == kind
             and (each["metadata"]["name"] == name or each["metadata"]["name"].startswith(name + "-")
                  and kind == "ConfigMap")]
    if len(found) != 1:
        raise AssertionError(f"{len(found)} objects {kind}/{name}")
    return found[0]


def pod(objects):
    return one(objects, "StatefulSet")["spec"]["template"]["spec"]


def configuration(objects):
    return one(objects, "ConfigMap", "lance-config")["data"]["lance.toml"]
