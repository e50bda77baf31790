"""What the manifests say: by the official schemas, by our policy, and against the files beside them."""

import functools
import json
import os
import re
import subprocess
import sys
import unittest

from tests.k8s import rendered, seccomp_profile
from tests.k8s.sandbox import package
from tests.system.lib import harness

SCHEMAS = os.path.join(rendered.TOOLS, "python")


def with_components(names=("monitoring", "io-uring", "safe-updates", "auth", "external"), more=""):
    """The function renders an operator's own overlay: three nodes with these components."""
    directory = os.path.realpath(harness.temp_dir())
    k8s = os.path.relpath(os.path.join(rendered.ROOT, "k8s"), directory)
    with open(os.path.join(directory, "kustomization.yaml"), "w", encoding="ascii") as file:
        file.write(f"resources: [{k8s}/overlays/three]\n"
                   f"components: {[f'{k8s}/components/{name}' for name in names]}\n{more}")
    return rendered.directory(directory)


@functools.cache
def everything():
    return [(name, rendered.overlay(name)) for name in rendered.OVERLAYS] + [("components", with_components())]


def fetched(name):
    """JSON that `./dev test` fetches."""
    path = os.path.join(rendered.TOOLS, "kubernetes", name)
    if not os.path.exists(path):
        raise unittest.SkipTest(f"{name} is missing: ./dev test fetches it where it can be had")
    with open(path, encoding="utf-8") as file:
        return json.load(file)


def each_overlay(test):
    """The test with every overlay's name and objects."""
    def all_of_them(self):
        for name, objects in everything():
            with self.subTest(overlay=name):
                test(self, name, objects)
    all_of_them.__name__ = test.__name__
    return all_of_them


class Versions(harness.Test):
    def test_images_have_the_version_of_the_build(self):
        with open(os.path.join(rendered.ROOT, "CMakeLists.txt"), encoding="utf-8") as file:
            version = re.search(r"^project\(lance VERSION (\S+)", file.read(), re.MULTILINE).group(1)
        tags = set()
        for name in rendered.OVERLAYS:
            path = os.path.join(rendered.ROOT, "k8s", "overlays", name, "kustomization.yaml")
            with open(path, encoding="utf-8") as file:
                tags.update(re.findall(r"newTag: (\S+)", file.read()))
        self.assertEqual(tags, {version})


class Schemas(harness.Test):
    VERSIONS = 2  # the newest ones that the validator knows

    def test_every_object_is_one_of_kubernetes(self):
        self.validate(everything())

    def test_every_object_of_the_chart_is_one_of_kubernetes_or_of_the_prometheus_operator(self):
        objects = rendered.chart(*rendered.ALL_VALUES)
        self.validate([("defaults", rendered.chart()),
                       ("all values", [each for each in objects if each["kind"] != "Certificate"])])
        for kind in ("ServiceMonitor", "PrometheusRule"):
            self.judge(rendered.one(objects, kind), fetched(f"{kind.lower()}s-crd.json"))

    def validate(self, renderings):
        sys.path.append(SCHEMAS)
        try:
            import kubernetes_validate
            from kubernetes_validate.utils import all_versions
        except ImportError:
            self.skipTest("kubernetes-validate is missing: ./dev test fetches it where it can be had")
        known = sorted({tuple(map(int, version.split(".")[:2]))
                        for version in all_versions()})
        newest = [f"{major}.{minor}" for major, minor in known[-self.VERSIONS:]]
        print("      against Kubernetes", " and ".join(newest))
        seen = []
        for overlay, objects in renderings:
            for made in objects:
                if made in seen:
                    continue
                seen.append(made)
                if made["apiVersion"].startswith("monitoring.coreos.com/"):
                    continue  # judged below
                for version in newest:
                    with self.subTest(overlay=overlay, kind=made["kind"], version=version):
                        kubernetes_validate.validate(made, version, strict=True)
        # The validator does see what is wrong.
        wrong = json.loads(json.dumps(rendered.one(rendered.overlay("single"), "StatefulSet")))
        wrong["spec"]["replicas"] = "one"
        with self.assertRaises(kubernetes_validate.ValidationError):
            kubernetes_validate.validate(wrong, newest[-1], strict=True)

    def judge(self, made, definition):
        """By what the Prometheus operator defines, in which a field that is not known is an error, too."""
        sys.path.append(SCHEMAS)
        try:
            import jsonschema
        except ImportError:
            self.skipTest("jsonschema is missing: it comes with kubernetes-validate")

        def closed(schema):
            if isinstance(schema, list):
                return [closed(each) for each in schema]
            if not isinstance(schema, dict):
                return schema
            kept = {key: closed(value) for key, value in schema.items()
                    if not (key == "pattern" and "(?i)" in str(value))}  # Go's, which Python refuses
            if isinstance(schema.get("properties"), dict) and schema.get("type") == "object":
                kept.setdefault("additionalProperties", False)
            return kept
        version, = (each for each in definition["spec"]["versions"] if each["storage"])
        jsonschema.validate(made["spec"], closed(version["schema"]["openAPIV3Schema"]["properties"]["spec"]))

    def test_what_is_for_the_prometheus_operator_is_what_it_knows(self):
        monitor = rendered.one(with_components(), "ServiceMonitor")
        definition = fetched("servicemonitors-crd.json")
        self.judge(monitor, definition)
        monitor["spec"]["endpoints"][0]["intervall"] = "15s"
        with self.assertRaisesRegex(Exception, "intervall"):
            self.judge(monitor, definition)

    def test_the_rules_for_the_operator_come_out_of_the_command_in_the_readme(self):
        with open(os.path.join(rendered.ROOT, "k8s", "README.md"), encoding="utf-8") as file:
            command, = re.findall(r"(?m)^(\{ echo .*?\}) \| kubectl apply -f -$", file.read(), re.S)
        made = subprocess.run(["bash", "-c", command], cwd=rendered.ROOT, capture_output=True, text=True,
                              check=True).stdout
        rule = rendered.yaml().safe_load(made)
        self.assertEqual((rule["kind"], rule["metadata"]["name"]), ("PrometheusRule", "lance"))
        self.assertGreater(len(rule["spec"]["groups"][0]["rules"]), 10)
        self.judge(rule, fetched("prometheusrules-crd.json"))


class Policy(harness.Test):
    @each_overlay
    def test_pods_have_no_privileges(self, _, objects):
        pod = rendered.pod(objects)
        self.assertEqual([pod.get(key) for key in ("hostNetwork", "hostPID", "hostIPC")], [None] * 3)
        self.assertIs(pod["automountServiceAccountToken"], False)
        self.assertIs(pod["securityContext"]["runAsNonRoot"], True)
        self.assertGreater(pod["securityContext"]["runAsUser"], 0)
        self.assertIn(pod["securityContext"]["seccompProfile"]["type"], ("RuntimeDefault", "Localhost"))
        self.assertFalse([volume for volume in pod["volumes"] if "hostPath" in volume])
        for container in pod["containers"] + pod.get("initContainers", []):
            own = container["securityContext"]
            self.assertEqual(own["capabilities"], {"drop": ["ALL"]})
            self.assertIs(own["allowPrivilegeEscalation"], False)
            self.assertIs(own["privileged"], False)
            self.assertIs(own["readOnlyRootFilesystem"], True)
            self.assertEqual(set(container["resources"]["limits"]), {"cpu", "memory"})

    @each_overlay
    def test_probes_ask_the_paths_that_the_server_has(self, _, objects):
        container = rendered.pod(objects)["containers"][0]
        for probe, path in (("startupProbe", "startup"), ("readinessProbe", "ready"),
                            ("livenessProbe", "live")):
            self.assertEqual(container[probe]["httpGet"], {"path": "/health/" + path, "port": "http"})

    @each_overlay
    def test_a_drain_has_the_time_it_may_take(self, _, objects):
        pod = rendered.pod(objects)
        pause = pod["containers"][0]["lifecycle"]["preStop"]["sleep"]["seconds"]
        self.assertGreater(pause, 0)
        drain = re.search(r"(?m)^drain_timeout_ms = (\d+)$", rendered.configuration(objects))
        self.assertGreater(pod["terminationGracePeriodSeconds"], pause + int(drain[1]) / 1000 + 5)

    @each_overlay
    def test_selectors_find_the_pods(self, _, objects):
        stateful = rendered.one(objects, "StatefulSet")
        labels = stateful["spec"]["template"]["metadata"]["labels"].items()
        budget = rendered.one(objects, "PodDisruptionBudget")["spec"]
        self.assertEqual(budget["maxUnavailable"], 1)
        nodes, clients = (rendered.one(objects, "Service", name)["spec"]
                          for name in ("lance", "lance-client"))
        spread = rendered.pod(objects)["topologySpreadConstraints"]
        for selector in (stateful["spec"]["selector"]["matchLabels"], budget["selector"]["matchLabels"],
                         nodes["selector"], clients["selector"],
                         rendered.one(objects, "NetworkPolicy")["spec"]["podSelector"]["matchLabels"],
                         *(each["labelSelector"]["matchLabels"] for each in spread)):
            self.assertTrue(selector)
            self.assertLessEqual(selector.items(), labels)
        self.assertEqual(stateful["spec"]["serviceName"], "lance")
        self.assertEqual(stateful["spec"]["podManagementPolicy"], "Parallel")
        self.assertEqual((nodes["clusterIP"], nodes["publishNotReadyAddresses"]), ("None", True))
        self.assertNotIn("publishNotReadyAddresses", clients)

    @each_overlay
    def test_no_two_pods_run_on_one_machine(self, _, objects):
        rules = rendered.pod(objects)["affinity"]["podAntiAffinity"]
        rule, = rules["requiredDuringSchedulingIgnoredDuringExecution"]
        labels = rendered.one(objects, "StatefulSet")["spec"]["template"]["metadata"]["labels"]
        self.assertEqual(rule, {"topologyKey": "kubernetes.io/hostname",
                                "labelSelector": {"matchLabels": labels}})

    @each_overlay
    def test_nodes_reach_both_ports_of_each_other(self, _, objects):
        policy = rendered.one(objects, "NetworkPolicy")["spec"]
        ports = {port["port"] for rule in policy["egress"] for port in rule["ports"]
                 if {"podSelector": policy["podSelector"]} in rule.get("to", [])}
        self.assertEqual(ports, {1992, 1993})

    @each_overlay
    def test_ports_have_one_number_everywhere(self, _, objects):
        container = rendered.pod(objects)["containers"][0]
        ports = {port["name"]: port["containerPort"] for port in container["ports"]}
        text = rendered.configuration(objects)
        for name, section in (("clients", "network"), ("http", "http"), ("metrics", "metrics")):
            self.assertRegex(text, rf'\[{section}\]\nbind = "0\.0\.0\.0:{ports[name]}"')
        for service in ("lance", "lance-client"):
            for port in rendered.one(objects, "Service", service)["spec"]["ports"]:
                self.assertEqual(port["port"], ports[port["targetPort"]])

    @each_overlay
    def test_every_file_that_the_configuration_names_is_mounted(self, name, objects):
        text = rendered.configuration(objects)
        mounts = [mount["mountPath"] for mount in rendered.pod(objects)["containers"][0]["volumeMounts"]]
        named = re.findall(r'"(/[^"]+)"', text)
        self.assertEqual(len(named), 4 if name.startswith("tls") else 1)
        for path in named:
            self.assertTrue([mount for mount in mounts if (path + "/").startswith(mount + "/")], path)

    def test_as_many_peers_as_replicas(self):
        for name, count in (("single", 1), ("three", 3), ("tls", 3)):
            objects = rendered.overlay(name)
            self.assertEqual(rendered.one(objects, "StatefulSet")["spec"]["replicas"], count)
            peers = re.findall(r'"lance-(\d)\.lance:1993"', rendered.configuration(objects))
            self.assertEqual(peers, [str(number) for number in range(count)])

    def test_components_do_what_they_say(self):
        objects = with_components()
        self.assertEqual(rendered.pod(objects)["securityContext"]["seccompProfile"],
                         {"type": "Localhost", "localhostProfile": "lance.json"})
        monitor = rendered.one(objects, "ServiceMonitor")["spec"]
        watched = rendered.one(objects, "Service")
        self.assertLessEqual(monitor["selector"]["matchLabels"].items(),
                             watched["metadata"]["labels"].items())
        self.assertNotIn("nodes", rendered.one(objects, "Service", "lance-client")["metadata"]["labels"]
                         .values())
        for endpoint in monitor["endpoints"]:
            self.assertIn(endpoint["port"], [port["name"] for port in watched["spec"]["ports"]])

    def test_the_job_of_safe_updates_has_the_image_of_the_nodes_and_the_rights_of_the_charts(self):
        objects = with_components(["safe-updates"], "images: [{name: lance, newName: mine}]")
        self.assertEqual(rendered.one(objects, "StatefulSet")["spec"]["updateStrategy"], {"type": "OnDelete"})
        job = rendered.one(objects, "Job", "lance-update")["spec"]["template"]["spec"]
        self.assertEqual(job["containers"][0]["image"], rendered.pod(objects)["containers"][0]["image"])
        self.assertEqual(rendered.one(objects, "Role", "lance-update")["rules"],
                         rendered.one(rendered.chart(), "Role", "lance-update")["rules"])

    def test_outside_clients_and_labelled_namespaces_are_admitted(self):
        clients, *_, outside = rendered.one(with_components(), "NetworkPolicy")["spec"]["ingress"]
        self.assertIn({"namespaceSelector": {"matchLabels": {"lance.clients": "true"}}}, clients["from"])
        self.assertEqual(outside, {"ports": [{"port": "external"}]})

    def test_openshift_chooses_the_user(self):
        self.assertEqual(set(rendered.pod(with_components(["openshift"]))["securityContext"]),
                         {"runAsNonRoot", "fsGroupChangePolicy", "seccompProfile"})

    def test_selectors_and_peers_follow_a_prefix(self):
        objects = with_components(["monitoring", "external", "renamed"], "namePrefix: eu-")
        self.assertEqual(set(re.findall(r'"app.kubernetes.io/name": "(.*?)"', json.dumps(objects))),
                         {"eu-lance"})
        defined = set()
        pod = rendered.one(objects, "StatefulSet", "eu-lance")["spec"]["template"]["spec"]
        for variable in pod["containers"][0]["env"]:
            self.assertLessEqual(set(re.findall(r"\$\((\w+)\)", variable.get("value", ""))), defined)
            defined.add(variable["name"])
        self.assertIn("LANCE_REPLICATION_PEERS", defined)

    def test_the_profile_is_the_default_one_and_three_calls(self):
        with open(seccomp_profile.PROFILE, encoding="ascii") as file:
            own = file.read()
        default = fetched("default.json")
        self.assertEqual(own, seccomp_profile.text_of(seccomp_profile.with_io_uring(default)))
        usual = {name for rule in default["syscalls"] for name in rule["names"]}
        allowed = {name for rule in json.loads(own)["syscalls"] for name in rule["names"]}
        self.assertEqual(allowed - usual, set(seccomp_profile.IO_URING))


class Image(harness.Test):
    """What can be known of the image without building it."""

    @classmethod
    def setUpClass(cls):
        cls.path = os.path.join(rendered.ROOT, "k8s", "Dockerfile")
        with open(cls.path, encoding="ascii") as file:
            cls.text = file.read()

    def test_it_has_the_files_and_settings_of_the_packaged_image(self):
        *_, build, final = self.text.split("\nFROM ")
        self.assertRegex(build, r"(?s)\./dev build release lance lnc .* -B k8s/package.py")
        config = dict(package.CONFIG)
        health = config.pop("Healthcheck")
        self.assertEqual(final.splitlines(), [
            "scratch", "COPY --from=build /image/ /", "ENV " + " ".join(config.pop("Env")),
            "USER " + config.pop("User"), "WORKDIR " + config.pop("WorkingDir"),
            "VOLUME " + " ".join(config.pop("Volumes")),
            f"HEALTHCHECK --interval={health['Interval'] // 10**9}s "
            f"--start-period={health['StartPeriod'] // 10**9}s --retries={health['Retries']} "
            f"CMD {json.dumps(health['Test'][1:])}",
            "ENTRYPOINT " + json.dumps(config.pop("Entrypoint"))])
        self.assertEqual(config, {})

    def test_a_linter_has_nothing_to_say(self):
        linter = rendered.tool("hadolint")
        if not linter:
            self.skipTest("hadolint is missing: ./dev test fetches it where it can be had")
        told = subprocess.run([linter, self.path], capture_output=True, text=True, timeout=60,
                              check=False)
        self.assertEqual((told.returncode, told.stdout + told.stderr), (0, ""))


if __name__ == "__main__":
    harness.main()
