"""`./dev kubernetes` runs the commands of docs/kubernetes.md on a real Kubernetes, under load."""

import argparse
import os
import shutil
import signal
import subprocess
import sys
import time
import traceback
from pathlib import Path

from tests.k8s import rendered, sandbox
from tests.k8s.stories import STORIES

SKIPPED = 77
LOGS = sandbox.ROOT / "build/results/kubernetes"


def run_story(kind, steps):
    """The function returns what went wrong. The first step of a story gets an empty cluster."""
    if steps[0] == kind.steps()[0]:
        names = " ".join(each.__name__.lower() for each in STORIES)
        sandbox.Namespace("clients").run(f"kubectl delete namespace {names} --ignore-not-found")
    story = kind()
    story.run("kubectl uncordon -l kubernetes.io/hostname")
    try:
        for step in steps:
            print(time.strftime("== %T"), f"{story.name}: {step}", flush=True)
            getattr(story, f"step_{step}")()
    except (AssertionError, subprocess.TimeoutExpired):
        traceback.print_exc()
        print(story.attempt("kubectl get pods -o wide; kubectl logs --prefix --tail 6 "
                            "-l 'app.kubernetes.io/name in (lance, lance-job)'").stdout, flush=True)
        return [*story.delays, f"{story.name}: the step {step} failed"]
    finally:
        story.disconnect()
    return story.delays


def save_logs():
    shutil.rmtree(LOGS, ignore_errors=True)
    shutil.copytree(sandbox.STATE / "logs", LOGS)
    print(f"the logs of the clients and of Kubernetes are in {LOGS}")


def options():
    parser = argparse.ArgumentParser(prog="./dev kubernetes", description=__doc__)
    parser.add_argument("programs", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("--released", type=Path, required=True, help=argparse.SUPPRESS)
    parser.add_argument("names", nargs="*", metavar="STORY|STEP", help="default: all")
    parser.add_argument("--list", action="store_true", help="name the stories and their steps")
    parser.add_argument("--keep", action="store_true",
                        help="leave the cluster running, so that the next call continues in it")
    chosen = parser.parse_intermixed_args()
    known = {name for kind in STORIES for name in (kind.__name__.lower(), *kind.steps())}
    if unknown := set(chosen.names) - known:
        parser.error(f"there is no story or step {', '.join(sorted(unknown))}: see --list")
    return chosen


def main():
    chosen = options()
    if chosen.list:
        for kind in STORIES:
            print(f"{kind.__name__.lower()}: {' '.join(kind.steps())}")
        return 0
    if os.geteuid() != 0 or not all(map(rendered.tool, ("micromamba", "helm", "kcat"))):
        print("SKIPPED: the real cluster needs root, micromamba, helm and kcat")
        return SKIPPED
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    os.umask(0o022)
    faults, is_new = [], not sandbox.PLACE.exists()
    try:
        sandbox.start(chosen.programs.resolve(), chosen.released.resolve())
        for kind in STORIES:
            whole = not chosen.names or kind.__name__.lower() in chosen.names
            if steps := [step for step in kind.steps() if whole or step in chosen.names]:
                faults += run_story(kind, steps)
        if faults:
            save_logs()
    finally:
        if chosen.keep:
            print(f"the cluster runs until: CLUSTER={sandbox.PLACE} tests/k8s/cluster.sh down")
        else:
            sandbox.control("down")
            if is_new:
                shutil.rmtree(sandbox.PLACE)
    print("\n".join(f"FAILED {fault}" for fault in faults) or "all steps passed")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
