"""The tests run the programs of k8s/jobs against a simulated Kubernetes API and a scripted lnc."""

import base64
import copy
import http.server
import json
import os
import ssl
import subprocess
import threading
import time
from pathlib import Path

from tests.k8s import rendered
from tests.system.lib import certificates, harness

LNC = """#!/bin/sh
echo "$*" >>"$SERVICE_ACCOUNT_DIR/commands"
case "$*" in
*"cluster nodes") printf '{"id": %s, "state": "active", "version": "2.0.0"}\\n' 0 1 2 ;;
*"remote status") grep -q -e "${LOSES_BUCKET:-nothing}" "$SERVICE_ACCOUNT_DIR/commands" && is=missing
  printf '{"nodes": [{"node": %s, "report": {"standing": "'${is:-owner}'"}}]}\n' 0 1 2 ;;
*"cluster status") echo '{"cluster": {"uuid": "'${SPLIT:+$$}'1"}}' ;;
*"${REFUSED:-nothing}"*) echo "no: the reason of the cluster"; exit 1 ;;
esac
"""


def pod(name, revision, ready=True):
    return {"metadata": {"name": name, "uid": name + revision,
                         "labels": {"controller-revision-hash": revision}},
            "spec": {"volumes": []},
            "status": {"phase": "Pending"} if not ready else {
                "podIP": "127.0.0.1", "conditions": [{"type": "Ready", "status": "True"}],
                "containerStatuses": [{"name": "lance", "started": True, "state": {"running": {}}}]}}


class Api(http.server.BaseHTTPRequestHandler):
    """The server stores objects by name, and replaces a deleted pod as a StatefulSet does."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def answer(self):
        test, name = self.server.test, self.path.removesuffix("/eviction").rpartition("/")[2]
        sent = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        answer = {}
        if self.command in test.forbidden:
            answer = {"kind": "Status", "status": "Failure", "code": 403, "message": "it is forbidden"}
        elif self.command == "GET":
            answer = test.objects.get(name, {"kind": "Status", "status": "Failure", "code": 404})
        elif self.command == "PATCH":
            test.objects[name]["data"] |= sent["data"]
        elif name == "secrets":
            test.objects[sent["metadata"]["name"]] = sent
        else:
            test.replaced.append(name)
            test.objects[name] = pod(name, "new", ready=name not in test.stranded)
        body = json.dumps(answer).encode()
        self.send_response_only(answer.get("code", 200))
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = do_PATCH = do_DELETE = answer


class Jobs(harness.Test):
    def setUp(self):
        super().setUp()
        self.replaced, self.stranded, self.forbidden = [], [], []
        self.objects = {f"lance-{number}": pod(f"lance-{number}", "old") for number in range(3)}
        self.objects["lance"] = {"spec": {"replicas": 3}, "status": {"updateRevision": "new"}}
        self.folder = Path(harness.temp_dir())
        for name, text in (("namespace", "shop"), ("token", "token"), ("lnc", LNC), ("commands", "")):
            (self.folder / name).write_text(text)
        (self.folder / "lnc").chmod(0o755)
        made = certificates.Certificates(str(self.folder))
        made.authority("ca")
        made.make("api", "ca", "IP:127.0.0.1")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(made.path("api.crt"), made.path("api.key"))
        self.api = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Api)
        self.api.socket, self.api.test = context.wrap_socket(self.api.socket, server_side=True), self
        threading.Thread(target=self.api.serve_forever, args=(0.05,)).start()
        self.addCleanup(self.api.server_close)
        self.addCleanup(self.api.shutdown)

    def job(self, program, fails_with=None, **variables):
        lnc = os.path.dirname(harness.program("lnc")) if program == "secrets" else self.folder
        done = subprocess.run(
            [Path(rendered.ROOT, "k8s/jobs", program)], capture_output=True, text=True, check=False,
            env={"PATH": f"{lnc}:/usr/bin:/bin", "SERVICE_ACCOUNT_DIR": self.folder, "NAME": "lance",
                 "KUBERNETES_SERVICE_HOST": "127.0.0.1", "PATIENCE_SECONDS": "0", "PAUSE_SECONDS": "0",
                 "KUBERNETES_SERVICE_PORT": str(self.api.server_port), **variables}, timeout=120)
        self.assertEqual(done.returncode, 1 if fails_with else 0, done)
        if fails_with:
            self.assertIn(fails_with, done.stdout + done.stderr)
        return (self.folder / "commands").read_text()

    def test_an_update_stops_at_a_no_and_continues_when_it_runs_again(self):
        self.job("update", "the reason of the cluster", REFUSED="--stop 1")
        self.assertEqual(self.replaced, ["lance-2"])
        self.assertNotIn("--finish", self.job("update", FINISH_UPGRADE="1.0.0"))
        self.assertIn("--finish", self.job("update", FINISH_UPGRADE="2.0.0"))
        self.assertEqual(self.replaced, ["lance-2", "lance-1", "lance-0"])

    def test_an_update_stops_at_a_node_that_has_lost_the_bucket_unless_it_is_repeated(self):
        self.job("update", "node 2 owns the bucket again", LOSES_BUCKET="--stop 2")
        self.assertEqual(self.replaced, ["lance-2"])
        self.job("update", LOSES_BUCKET="--stop 2")
        self.assertEqual(len(self.replaced), 3)

    def test_an_update_fails_if_the_pods_belong_to_different_clusters(self):
        self.job("update", "different clusters", SPLIT="yes")

    def test_an_update_takes_no_second_pod(self):
        self.objects["lance-0"], self.stranded = pod("lance-0", "old", ready=False), ["lance-0"]
        self.job("update", "lance-0 is not ready: Pending")
        self.assertEqual(self.replaced, ["lance-0"])

    def test_an_update_gives_clients_time_to_find_a_pod_that_has_returned(self):
        # The pod's time lies ahead, so that the whole pause remains on a slow machine, too.
        returned = int(time.time()) + 3600
        (self.folder / "sleep").write_text('#!/bin/sh\necho "sleep $*" >>"$SERVICE_ACCOUNT_DIR/commands"\n')
        (self.folder / "sleep").chmod(0o755)
        self.objects["lance-0"]["status"]["conditions"][0]["lastTransitionTime"] = time.strftime(
            "%FT%TZ", time.gmtime(returned))
        commands = self.job("update", "the reason of the cluster", REFUSED="--stop 2", PAUSE_SECONDS="4")
        self.assertRegex(commands, r"sleep 4\n.*--stop 2")

    def test_an_update_respects_a_refused_eviction(self):
        self.forbidden = ["POST"]
        self.job("update", "it is forbidden")
        self.assertEqual(self.replaced, [])

    def test_an_update_does_not_switch_tls_on_in_one_step(self):
        template = self.objects["lance"]["spec"]["template"] = {"spec": {"volumes": [{"name": "tls"}]}}
        self.job("update", "overlays/tls-optional")
        self.assertEqual(self.replaced, [])
        template["metadata"] = {"annotations": {"lance/tls": "optional"}}
        self.job("update")
        self.assertEqual(len(self.replaced), 3)

    def test_preparation_fails_unless_the_change_is_safe(self):
        values = {"NODES": "1", "TLS": "optional", "ALLOW_FEWER_REPLICAS": "false"}
        self.assertEqual(self.job("prepare", "allowPlaintext", **values | {"TLS": "required"}), "")
        del self.objects["lance-2"]
        self.job("prepare", "the reason of the cluster", REFUSED="--drain 1,2", **values)
        self.job("prepare", **values)
        self.forbidden = ["GET"]
        self.job("prepare", "it is forbidden", **values)

    def test_no_new_node_starts_on_the_volume_of_an_earlier_installation(self):
        for number, day in enumerate((2, 3, 2, 2, 1)):
            name = f"data-lance-{number}"
            self.objects[name] = {"metadata": {"name": name, "creationTimestamp": f"2027-01-0{day}T00:00:00Z"}}
        values = {"TLS": "off", "ALLOW_FEWER_REPLICAS": "false"}
        self.job("prepare", NODES="4", **values)
        self.job("prepare", "kubectl delete pvc --namespace shop data-lance-4\n", NODES="5", **values)

        for name in ("lance-0", "lance-1", "lance-2", "data-lance-0"):
            del self.objects[name]
        self.job("prepare", NODES="3", **values)
        self.job("prepare", "shop data-lance-1 data-lance-2 data-lance-3 data-lance-4\n", NODES="1", **values)

    def test_secrets_are_made_once_and_a_new_name_changes_only_the_certificate(self):
        names = {"TLS_SECRET": "tls", "CA_SECRET": "ca", "ADMIN_SECRET": "admin", "USER_SECRETS": "a b"}
        self.job("secrets", "does not exist", TLS_SECRET="tls", TLS_NAMES="one")
        self.job("secrets", TLS_NAMES="one *.shop.example ::1", **names)
        before = copy.deepcopy(self.objects)
        self.assertNotEqual(before["a"]["data"], before["b"]["data"])
        self.assertRegex(base64.b64decode(before["admin"]["data"]["password"]), rb"\A\S{40,}\Z")
        self.job("secrets", TLS_NAMES="one *.shop.example ::1", **names)
        self.job("secrets", "b has no key word", REQUIRED_KEYS="a/password b/word")
        self.job("secrets", "names: two 192.0.2.1", TLS_SECRET="tls", TLS_NAMES="one two 192.0.2.1")
        self.assertEqual(self.objects, before)
        self.job("secrets", TLS_NAMES="one two 192.0.2.1", **names)
        self.job("secrets", TLS_SECRET="tls", TLS_NAMES="one two 192.0.2.1")
        before["tls"]["data"]["tls.crt"] = self.objects["tls"]["data"]["tls.crt"]
        self.assertEqual(self.objects, before)


if __name__ == "__main__":
    harness.main()
