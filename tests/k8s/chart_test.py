"""The tests lint and render the chart, and unpack the image. real_cluster.py installs both."""

import gzip
import io
import json
import os
import subprocess
import tarfile
import tomllib
from pathlib import Path

from tests.k8s import rendered
from tests.k8s.rendered import ALL_VALUES, chart, one
from tests.k8s.sandbox import COMMANDS, MANUAL, ROOT, package
from tests.system.lib import certificates, harness

BUCKET = "remote.url=s3://lance/shop,remote.endpoint=https://s3.shop:9000"


def pod_templates(objects):
    return [each if each["kind"] == "Pod" else each["spec"]["template"] for each in objects
            if each["kind"] in ("Pod", "Job", "StatefulSet")]


def annotations(each):
    return each["metadata"].get("annotations") or {}


def node_file(objects, name):
    return one(objects, "StatefulSet")["spec"]["template"]["metadata"]["annotations"][f"lance/{name}"]


class Chart(harness.Test):
    def test_lint(self):
        for values in ((), ALL_VALUES):
            done = rendered.helm("lint", "--strict", rendered.CHART, *values)
            self.assertEqual(done.returncode, 0, done)

    def test_the_single_file_is_the_chart(self):
        objects = list(rendered.yaml().safe_load_all((ROOT / "k8s/lance-cluster.yaml").read_text()))
        self.assertCountEqual(objects, chart("--skip-tests"), "run k8s/render.sh")

    def test_the_packed_chart_renders_the_same(self):
        packed = Path(harness.temp_dir(), "lance.tgz")
        packed.write_bytes(package.packed_chart())
        self.assertEqual(chart(source=packed), chart())

    def test_the_chart_has_the_version_of_the_programs(self):
        about = rendered.yaml().safe_load((ROOT / "k8s/chart/Chart.yaml").read_text())
        self.assertEqual({about["version"], about["appVersion"]},
                         {package.version_of(Path(harness.program("lance")).parent)})

    def test_wrong_values_are_refused_with_their_name(self):
        for values, named in (
                ("nodes=10", "nodes"), ("replicas=3", "replicas"), ("storage.size=20GB", "size"),
                ("users[0].name=a,users[0].password=b", "password"), ("users[0].name=admin", "taken"),
                ("users[0].name=a,auth.enabled=false", "auth.enabled"),
                ("external.host=kafka:9092", "host"), ("external.type=NodePort", "external.port"),
                ("external.type=LoadBalancer,tls.allowPlaintext=true", "allowInsecure"),
                ("external.type=LoadBalancer,auth.allowAnonymous=true", "allowInsecure"),
                ("tls.certManager.enabled=true", "issuerRef"), ("fullnameOverride=a.b", "lowercase"),
                ("tls.certManager.enabled=true,tls.existingSecret=a", "either"),
                ("apply.prune={topics}", "allowDeletion"),
                ("apply.prune={topics},apply.allowDeletion=true", "all topics"),
                ("config.tls.require_client_cert=true", "Jobs"),
                ("remote.url=s3://a", "remote.endpoint"), ("remote.copyAll=true", "remote.url"),
                (f"{BUCKET},remote.credentialsSecret=a,remote.kmsKeyId=k", "serverSideEncryption"),
                (BUCKET, "exactly one"), (f"{BUCKET},remote.endpoint=http://s3", "allowPlaintext"),
                (f"{BUCKET},remote.credentialsSecret=a,remote.cacheSize=11G", "half of storage"),
                ("console.ingress.enabled=true", "trustedProxies")):
            with self.subTest(values), self.assertRaisesRegex(AssertionError, named):
                chart("--set", values)

    def test_listeners_have_ports_services_and_addresses(self):
        objects = chart(*ALL_VALUES)
        self.assertEqual(tomllib.loads(node_file(objects, "config"))["listener"], {
            "PLAIN": {"bind": "[::]:9093", "protocol": "PLAINTEXT"},
            "PARTNERS": {"bind": "[::]:9094", "protocol": "SASL_SSL", "mechanisms": ["PLAIN"],
                         "client_auth": "none"}})
        container = rendered.pod(objects)["containers"][0]
        env = {each["name"]: each.get("value") for each in container["env"]}
        self.assertEqual(env["LANCE_LISTENER_PLAIN_ADVERTISED"], "$(POD_NAME).$(POD_NAMESPACE).svc:9093")
        self.assertEqual(env["LANCE_LISTENER_PARTNERS_ADVERTISED"], "$(POD_NAME).example.com:443")
        self.assertIn({"name": "partners", "containerPort": 9094}, container["ports"])
        for name, ports in (("client", [1992, 9093]), ("4", [1992, 9093]), ("4-partners", [443])):
            service = one(objects, "Service", f"lance-{name}")
            self.assertEqual([each["port"] for each in service["spec"]["ports"]], ports)
        self.assertEqual(service["spec"]["selector"]["statefulset.kubernetes.io/pod-name"], "lance-4")
        self.assertEqual(annotations(service), {"example.com/host": "lance-4.example.com"})
        self.assertIn("lance-4.example.com", one(objects, "Certificate")["spec"]["dnsNames"])

    def test_a_listener_without_a_login_is_closed_to_other_namespaces(self):
        objects = chart("--set-json", "listeners=" + json.dumps([
            {"name": "plain", "port": 9093, "protocol": "PLAINTEXT"},
            {"name": "edge", "port": 9094, "protocol": "SSL", "clientAuth": "required", "tlsSecret": "own",
             "type": "NodePort", "host": "192.0.2.1", "servicePort": 30094}]))
        peers = {each["ports"][0]["port"]: each.get("from")
                 for each in one(objects, "NetworkPolicy", "lance-nodes")["spec"]["ingress"]}
        self.assertNotIn({"namespaceSelector": {}}, peers[9093])
        self.assertIsNone(peers[9094])
        self.assertEqual(one(objects, "Service", "lance-edge")["spec"]["ports"][0]["nodePort"], 30094)
        edge = tomllib.loads(node_file(objects, "config"))["listener"]["EDGE"]
        self.assertTrue(edge["alone"])
        self.assertIn(os.path.dirname(edge["ca"]),
                      [each["mountPath"] for each in rendered.pod(objects)["containers"][0]["volumeMounts"]])
        self.assertIn("own/ca.crt", str(one(objects, "Job", "lance-secrets")))

    def test_wrong_listeners_are_refused(self):
        for keys, named in (({"name": "nodes"}, "a name"), ({"port": 9092}, "a port"),
                            ({"mechanisms": ["PLAIN"]}, "SASL_SSL"), ({"type": "NodePort"}, "needs host"),
                            ({"type": "LoadBalancer", "host": "a"}, "allowInsecure")):
            listener = {"name": "edge", "port": 9094, "protocol": "SSL"} | keys
            with self.subTest(keys), self.assertRaisesRegex(AssertionError, named):
                chart("--set-json", f"listeners={json.dumps([listener])}")

    def test_issuers_and_service_accounts(self):
        issuer = {"url": "https://sso.example.com", "audience": "lance", "prefix": "sso:",
                  "require": {"org.id": ["a", "b"]}, "refresh_s": 600}
        objects = chart("--set-json", f"auth.issuers={json.dumps([issuer])}",
                        "--set", "auth.serviceAccounts.namespaces={shop}")
        given, accounts = tomllib.loads(node_file(objects, "config"))["auth"]["issuer"]
        self.assertEqual(given, issuer)
        self.assertEqual(accounts["require"], {"sub": ["system:serviceaccount:shop:*"]})
        pod = one(objects, "StatefulSet")["spec"]["template"]["spec"]
        mounts = {each["mountPath"]: each["name"] for each in pod["containers"][0]["volumeMounts"]}
        self.assertIn(mounts[os.path.dirname(accounts["jwks_token_file"])],
                      [each["name"] for each in pod["volumes"] if "projected" in each])

    def test_defaults_require_tls_and_authentication(self):
        config = tomllib.loads(node_file(chart(), "config"))
        self.assertEqual(set(config["tls"]), {"cert", "key", "ca"})
        self.assertTrue(config["auth"]["enabled"])
        self.assertNotIn("cluster", config)
        self.assertEqual(node_file(chart(), "acl").splitlines()[1:], ["token:admin all *"])

    def test_all_ports_serve_ipv4_and_ipv6(self):
        config = tomllib.loads(node_file(chart(), "config"))
        self.assertEqual({value for keys in config.values() for key, value in keys.items()
                          if key.endswith("bind")},
                         {f"[::]:{port}" for port in (1992, 1993, 8080, 9090, 9092)})

    def test_no_rendering_has_a_secret_or_a_privilege(self):
        objects = chart() + chart(*ALL_VALUES)
        self.assertNotIn("Secret", [each["kind"] for each in objects])
        for pod in (each["spec"] for each in pod_templates(objects)):
            self.assertTrue(pod["securityContext"]["runAsNonRoot"])
            self.assertEqual(pod["securityContext"]["seccompProfile"], {"type": "RuntimeDefault"})
            for container in pod["containers"] + pod.get("initContainers", []):
                self.assertEqual(container["securityContext"], {
                    "allowPrivilegeEscalation": False, "privileged": False,
                    "readOnlyRootFilesystem": True, "capabilities": {"drop": ["ALL"]}})
        unnamed = [rule for each in chart() if each["kind"] == "Role" for rule in each["rules"]
                   if not rule.get("resourceNames")]
        self.assertEqual(unnamed, [{"apiGroups": [""], "resources": ["secrets"], "verbs": ["create"]}])

    def test_jobs_that_outlast_a_timeout_of_helm_keep_their_accounts(self):
        for kind in ("ServiceAccount", "Role", "RoleBinding"):
            policies = {job: annotations(one(chart(), kind, f"lance-{job}"))[
                "helm.sh/hook-delete-policy"] for job in ("secrets", "prepare", "update")}
            self.assertEqual(policies, {"secrets": "before-hook-creation,hook-succeeded",
                                        "prepare": "before-hook-creation",
                                        "update": "before-hook-creation"}, kind)

    def test_argo_cd_starts_the_update_without_waiting_for_the_pods(self):
        """Argo CD begins a phase or a wave only when all earlier objects are healthy."""
        def turn(each):
            found = annotations(each)
            wave = found.get("argocd.argoproj.io/sync-wave", found.get("helm.sh/hook-weight", "0"))
            unnamed = "the phase of its hook for Helm" if "helm.sh/hook" in found else "Sync"
            return found.get("argocd.argoproj.io/hook", unnamed), int(wave)

        for objects in (chart("--skip-tests"), chart("--skip-tests", *ALL_VALUES)):
            for each in objects:
                if each["metadata"]["name"] in ("lance-secrets", "lance-prepare"):
                    self.assertEqual(turn(each)[0], "PreSync", each["metadata"])
                else:
                    self.assertEqual(turn(each), ("Sync", 0), each["metadata"])

    def test_openshift_chooses_the_user(self):
        for options in (("--set", "openshift=true"), ("--api-versions", "security.openshift.io/v1")):
            self.assertNotRegex(json.dumps(chart(*options)), '"(runAsUser|runAsGroup|fsGroup)"')

    def test_two_releases_share_no_name_and_no_pod(self):
        objects = chart(*ALL_VALUES) + chart(*ALL_VALUES, release="eu")
        self.assertEqual(len({(each["kind"], each["metadata"]["name"]) for each in objects}),
                         len(objects))
        for name in ("lance", "eu-lance"):
            selector = one(objects, "Service", name)["spec"]["selector"].items()
            self.assertEqual([pod for pod in pod_templates(objects)
                              if selector <= pod["metadata"]["labels"].items()],
                             [one(objects, "StatefulSet", name)["spec"]["template"]])

    def test_scaling_and_resources_restart_no_pod(self):
        changed = chart("--set", "nodes=9,users[0].name=a,topics[0].name=t,finishUpgrade=1.0.0")
        self.assertEqual(one(changed, "StatefulSet")["spec"],
                         one(chart(), "StatefulSet")["spec"] | {"replicas": 9})

    def test_the_network_policy_opens_only_what_is_protected(self):
        def sources(port, *options):
            rules = one(chart(*options), "NetworkPolicy", "lance-nodes")["spec"]["ingress"]
            return [source for rule in rules if {"port": port} in rule["ports"]
                    for source in rule.get("from", ["anywhere"])]

        self.assertIn({"namespaceSelector": {}}, sources(1992))
        self.assertNotIn({"namespaceSelector": {}}, sources(1992, "--set", "auth.enabled=false"))
        self.assertNotIn({"namespaceSelector": {}}, sources(1992, *ALL_VALUES))
        self.assertNotIn("anywhere", sources(9092))
        self.assertIn("anywhere", sources(9092, *ALL_VALUES))
        self.assertEqual(sources(1993, *ALL_VALUES),
                         [{"podSelector": one(chart(), "StatefulSet")["spec"]["selector"]}])

    def test_nodes_reach_the_port_of_the_schema_registry(self):
        def last_rule(*options):
            return one(chart(*options), "NetworkPolicy", "lance-nodes")["spec"]["egress"][-1]

        for url, port in (("http://r:8081/a", 8081), ("https://r.example/a:1", 443), ("http://r", 80)):
            self.assertEqual(last_rule("--set", f"registry.url={url}"), {"ports": [{"port": port}]})
        self.assertEqual(last_rule("--set", "registry.url=http://r,networkPolicy.registry[0].ipBlock.cidr="
                                            "192.0.2.0/24")["to"], [{"ipBlock": {"cidr": "192.0.2.0/24"}}])

    def test_nodes_get_the_credentials_of_mirrors(self):
        options = ("--set", "mirror.credentialsSecret=old,mirror.targets={10.1.0.0/16,kafka-1}")
        pod = one(chart(*options), "StatefulSet")["spec"]["template"]
        self.assertIn({"name": "mirror", "secret": {"secretName": "old", "defaultMode": 0o440}},
                      pod["spec"]["volumes"])
        self.assertIn({"name": "mirror", "mountPath": "/etc/lance-mirror", "readOnly": True},
                      pod["spec"]["containers"][0]["volumeMounts"])
        self.assertIn('[mirror]\ncredentials_dir = "/etc/lance-mirror"\ntargets = "10.1.0.0/16,kafka-1"',
                      pod["metadata"]["annotations"]["lance/config"])
        plain = one(chart(), "StatefulSet")["spec"]["template"]
        self.assertNotIn("mirror", plain["metadata"]["annotations"]["lance/config"])

    def test_nodes_reach_the_bucket_and_have_the_files_that_the_section_names(self):
        with_secrets = ("--set", f"{BUCKET},remote.credentialsSecret=keys,remote.caSecret=ca,"
                                 "remote.pathStyle=false,networkPolicy.remote[0].ipBlock.cidr=192.0.2.0/24")
        for options, keys, ports in ((with_secrets, {"ca", "credentials_file"}, [9000]),
                                     (ALL_VALUES, {"token_file"}, [9000, 443])):
            objects = chart(*options)
            remote = tomllib.loads(node_file(objects, "config"))["remote"]
            pod = rendered.pod(objects)
            mounts = {each["name"]: each["mountPath"] for each in pod["containers"][0]["volumeMounts"]}
            files = {f"{mounts[volume['name']]}/{item.get('serviceAccountToken', item)['path']}"
                     for volume in pod["volumes"] if volume["name"].startswith("remote-")
                     for item in volume.get("secret", {}).get("items") or volume["projected"]["sources"]}
            self.assertEqual(files, {remote[key] for key in keys})
            egress = one(objects, "NetworkPolicy", "lance-nodes")["spec"]["egress"]
            peers = {"to": [{"ipBlock": {"cidr": "192.0.2.0/24"}}]} if options is with_secrets else {}
            for port in ports:
                self.assertIn({"ports": [{"port": port}]} | peers, egress)
            self.assertEqual((remote["path_style"], remote["cache_bytes"]),
                             (False, 1 << 30) if options is with_secrets else (True, 3 << 29))
            self.assertEqual((remote.get("server_side_encryption"), remote.get("kms_key_id")),
                             (None, None) if options is with_secrets else ("aws:kms", "alias/lance"))

    def test_the_certificate_has_every_name_that_clients_use(self):
        spec = one(chart(*ALL_VALUES), "Certificate")["spec"]
        self.assertLessEqual({"lance-client", "lance-client.shop", "lance-client.shop.svc",
                              "lance-client.shop.svc.cluster.local", "lance-8.shop.svc",
                              "lance-8.lance", "kafka.example.com"}, set(spec["dnsNames"]))
        self.assertEqual(spec["ipAddresses"], ["127.0.0.1", "192.0.2.9"])

    def test_the_server_accepts_the_configuration(self):
        folder = Path(harness.temp_dir())
        made = certificates.Certificates(str(folder))
        made.authority("ca")
        made.make("tls", "ca", "DNS:lance-0.lance")
        harness.lnc("token", "create", "admin", "--file", str(folder / "tokens"))
        for options in ((), ALL_VALUES, ("--set", "tls.allowPlaintext=true,auth.allowAnonymous=true"),
                        ("--set", "nodes=1,tls.enabled=false,auth.enabled=false,console.enabled=false")):
            config = node_file(chart(*options), "config")
            for mount in ("/etc/lance-tls", "/etc/lance-admin", "/etc/lance", "/var/lib"):
                config = config.replace(f'"{mount}', f'"{folder}')
            (folder / "lance.toml").write_text(config)
            (folder / "acl").write_text(node_file(chart(*options), "acl"))
            done = subprocess.run([harness.program("lance"), "--config", folder / "lance.toml",
                                   "--check"], capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 0, done)

    def test_the_zone_becomes_the_rack_of_the_node(self):
        """The test starts the container as Kubernetes would. rack_reads_test.py reads by rack."""
        folder = Path(harness.temp_dir())
        plain = "tls.enabled=false,auth.enabled=false,zones.label=example.com/zone"
        for from_node, labels in (("false", {"metadata.labels['example.com/zone']": "north"}),
                                  ("true", {})):
            objects = chart("--set", f"{plain},zones.fromNode={from_node}")
            pod = rendered.pod(objects)
            (node,) = pod["containers"]
            for writer in pod.get("initContainers", []):
                self.assertIn({"name": "ZONE_LABEL", "value": "example.com/zone"}, writer["env"])
                written = Path(*writer["args"])
                (volume,) = (each["name"] for each in writer["volumeMounts"]
                             if each["mountPath"] == str(written.parent))
                (mount,) = (each["mountPath"] for each in node["volumeMounts"]
                            if each["name"] == volume)
                (place := folder / mount.removeprefix("/etc/")).mkdir()
                (place / written.name).write_text("north")
            (folder / "lance").mkdir(exist_ok=True)
            (folder / "lance/lance.toml").write_text(node_file(objects, "config"))
            words = [word.replace("/etc/", f"{folder}/")
                     for word in node.get("command", ["lance"]) + node["args"]]
            fields = {each["name"]: labels.get(each["valueFrom"]["fieldRef"]["fieldPath"], "")
                      for each in node["env"] if "valueFrom" in each}
            done = subprocess.run([*words, "--print-config"], capture_output=True, text=True,
                                  env=fields | {"PATH": f"{harness.bindir()}:/usr/bin:/bin"},
                                  check=False)
            self.assertRegex(done.stdout, r'(?m)^rack = "north"', done.stderr)

    def test_lnc_accepts_the_resources(self):
        file = Path(harness.temp_dir(), "resources.toml")
        file.write_text(one(chart(*ALL_VALUES), "ConfigMap")["data"][file.name])
        self.assertEqual(set(tomllib.loads(file.read_text())),
                         {"topics", "users", "acls", "rules", "quotas"})
        outcome = harness.lnc("apply", "--check", str(file))
        self.assertEqual(outcome.code, 0, outcome)

    def test_the_real_cluster_runs_every_block_of_the_manual(self):
        self.assertEqual(MANUAL.count("```sh"), len(COMMANDS))
        stories = (ROOT / "tests/k8s/stories.py").read_text()
        self.assertEqual([step for step in COMMANDS if f'manual("{step}")' not in stories
                          and f'under_load("{step}")' not in stories], [])


class Image(harness.Test):
    def test_digests_are_right_and_the_programs_run_in_the_unpacked_image(self):
        packed = package.lance_image(Path(harness.program("lance")).parent, level=0)
        root = harness.temp_dir()
        with tarfile.open(fileobj=io.BytesIO(packed)) as tar:
            def blob(descriptor):
                content = tar.extractfile("blobs/" + descriptor["digest"].replace(":", "/")).read()
                self.assertEqual((package.digest_of(content), len(content)),
                                 (descriptor["digest"], descriptor["size"]))
                return content

            manifest = json.loads(blob(json.load(tar.extractfile("index.json"))["manifests"][0]))
            config = json.loads(blob(manifest["config"]))
            for layer, digest in zip(manifest["layers"], config["rootfs"]["diff_ids"], strict=True):
                content = gzip.decompress(blob(layer))
                self.assertEqual(package.digest_of(content), digest)
                subprocess.run(["tar", "-x", "-C", root], input=content, check=True)
        if os.geteuid() != 0:
            self.skipTest("only root can enter the image")
        os.chmod(root, 0o755)
        done = subprocess.run(
            ["chroot", "--userspec", config["config"]["User"], root, "/bin/bash", "-ec",
             "for each in lance lnc curl jq; do $each --version; done; openssl version; mktemp; "
             "test -x /usr/share/lance/jobs/update"], env={"PATH": "/usr/sbin:/usr/bin"},
            capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done)


if __name__ == "__main__":
    harness.main()
