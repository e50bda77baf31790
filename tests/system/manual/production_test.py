"""Follows docs/production.md from three empty machines to a restored backup. Each block runs as it
stands, as in manual_test.py, in a network of the test's own. machines.py stands in for the machines
and their package; tests/packages/packages_test.py has the real package under systemd.
"""

import json
import os
import pathlib
import shutil
import ssl
import urllib.error
import urllib.request

from tests.k8s import rendered
from tests.system.lib import harness, machines
from tests.system.lib.waiting import wait_for
from tests.system.manual import manual_test

PAGE = "docs/production.md"
# The exit code of a loop is only that of its last command, so the shell reports each failure.
FAILED = "a command has failed:"
STRICT = f"set -o pipefail; trap 'echo \"{FAILED} $BASH_COMMAND\"' ERR"


class Production(manual_test.PageTest):
    has_lost_all = False

    def setUp(self):
        super().setUp()
        for tool in ("kcat", "curl", "openssl"):
            if not shutil.which(tool):
                self.skipTest(f"{tool} is missing")
        self.yaml = rendered.yaml()
        self.home = pathlib.Path(harness.temp_dir())
        self.files = self.home / "lance-prod"
        packages = self.home / "build/packages/debian-13"
        packages.mkdir(parents=True)
        (packages / "lance_1_amd64.deb").touch()
        os.symlink(harness.bindir(), self.home / "build/release")
        self.machines = pathlib.Path(harness.temp_dir())
        self.reader = self.shell(str(self.home), more=machines.prepare(
            self.machines, manual_test.HOSTS, map(harness.program, ("lance", "lnc"))))
        self.run_here(STRICT)

    def run_command(self, shell, name, place, command):
        if command.startswith("lnc restore backups"):
            self.check_cluster()
            self.lose_all_nodes()
        try:
            printed = super().run_command(shell, name, place, command)
            self.assertFalse(FAILED in printed, f"{place}\n{command}\nprints:\n{printed}")
        except AssertionError:
            for journal in sorted(self.machines.glob("*/journal")):
                print(f"{journal}:", *journal.read_text().splitlines()[-15:], sep="\n")
            raise
        return printed

    def run_here(self, command):
        return self.run_command(self.reader, PAGE, "behind the page", command)

    def test_the_page_leads_to_a_protected_cluster_and_restores_it(self):
        self.run_blocks(self.reader, PAGE)
        self.assertTrue(self.has_lost_all, "the page no longer restores a lost cluster")
        self.check_cluster()
        unread = self.run_here(
            "kcat -q -F billing.properties -G billing -X auto.offset.reset=earliest -e orders")
        self.assertEqual([line for line in unread.splitlines() if line.startswith("order")],
                         ["order 2"])

    def lose_all_nodes(self):
        """Starts the nodes again on empty disks, and waits for them as the page does."""
        for host in manual_test.HOSTS:
            self.run_here(f"ssh root@{host} systemctl stop lance")
        for host in manual_test.HOSTS:
            for entry in (self.machines / host / "var/lib/lance").iterdir():
                (shutil.rmtree if entry.is_dir() else os.remove)(entry)
            self.run_here(f"ssh root@{host} systemctl start lance")
        self.run_here(next(line for _, _, text in manual_test.page(PAGE)
                           for line in text.splitlines() if line.startswith("until ")))
        self.has_lost_all = True

    def check_cluster(self):
        self.check_topic()
        self.check_rights()
        self.check_consoles()
        self.check_prometheus()
        self.check_secrets()

    def check_topic(self):
        self.assertEqual(self.run_here("lnc apply cluster.toml --dry-run 2> /dev/null").strip(), "")
        stored = self.run_here("lnc apply --export")
        for line in ("replicas = 3", 'mode = "L2"'):
            self.assertIn(line, stored)

    def check_rights(self):
        def code(*words):
            return harness.lnc(*words, server=manual_test.HOSTS[0]).code

        authority = ("--tls-ca", self.files / "ca.crt")
        admin = (*authority, "--token-file", self.files / "admin.token")
        self.assertEqual(code(*authority, "consume", "--topic", "orders"), 4)
        for user, right, expected in (("checkout", "produce", 0), ("checkout", "consume", 4),
                                      ("billing", "produce", 4)):
            self.assertEqual(code(*admin, "acl", "check", f"token:{user}", right, "orders",
                                  "--cluster"), expected, (user, right))

    def check_consoles(self):
        """Every node takes the administrator's token, and no request without it."""
        opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(
                context=ssl.create_default_context(cafile=self.files / "ca.crt")))
        token = (self.files / "admin.token").read_text().strip()

        def answer(host, headers):
            request = urllib.request.Request(f"https://{host}:1990/api/topics", headers=headers)
            try:
                with opener.open(request, timeout=manual_test.SECONDS) as response:
                    return response.status, json.load(response)
            except urllib.error.HTTPError as error:
                return error.code, None

        for host in manual_test.HOSTS:
            wait_for(lambda host=host: answer(host, {"Authorization": f"Bearer {token}"}),
                     lambda reply: "orders" in str(reply[1]), what=f"{host} lists the topic")
            self.assertEqual(answer(host, {})[0], 401, host)

    def check_prometheus(self):
        """Each job's path answers on each of its targets, and the rules are where the file says."""
        written = self.yaml.safe_load((self.files / "prometheus.yml").read_text())
        for rules in written["rule_files"]:
            self.assertIn('up{job="lance"}', (self.files / rules).read_text())
        self.assertIn("lance", [job["job_name"] for job in written["scrape_configs"]])
        for job in written["scrape_configs"]:
            targets = job["static_configs"][0]["targets"]
            self.assertEqual([each.partition(":")[0] for each in targets], list(manual_test.HOSTS))
            for target in targets:
                path = job.get("metrics_path", "/metrics")
                self.run_here(f"curl -fsS -o /dev/null http://{target}{path}")

    def check_secrets(self):
        self.assertEqual(self.files.stat().st_mode & 0o077, 0)
        for host in manual_test.HOSTS:
            copied = {each.name: each for each in (self.machines / host / "etc/lance").iterdir()}
            self.assertEqual(copied["node.key"].stat().st_mode & 0o007, 0, host)
            self.assertFalse({"ca.key", "admin.token"} & set(copied), host)


if __name__ == "__main__":
    manual_test.main()
