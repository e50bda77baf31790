"""The own tests of the published Rust client, against one node and against a cluster of three. Its crate is
fetched and built in build/tools/rust-client; nothing of it is kept here.

    rust_client_test.py <bindir> [TestClass[.test_name] ...]"""

import json
import os
import re
import shutil
import subprocess

from tests.system.lib import clusters, harness

CRATE, VERSION = "lnc-client", "0.2.8"
TESTS = {"lnc_client": 87, "integration": 48}  # how many there are, by target
LEADERS = "test_cluster_status_from_multiple_nodes"  # looks for one among three nodes
PLACE = os.path.join(harness.source_dir(), "build", "tools", "rust-client")
SOURCES = os.path.join(PLACE, f"{CRATE}-{VERSION}")
PROJECT = f"""[package]
name = "fetcher"
version = "0.0.0"
edition = "2021"
[lib]
path = "lib.rs"
[dependencies]
{CRATE} = "={VERSION}"
[workspace]
"""


def cargo(*words, cwd):
    """What cargo prints; its errors go to the test's output. Debug information only costs time."""
    return subprocess.run(["cargo", "--quiet", *words], cwd=cwd, check=True, text=True,
                          env=os.environ | {"CARGO_PROFILE_DEV_DEBUG": "0"},
                          stdout=subprocess.PIPE).stdout


def fetch():
    """The sources of the published crate, by way of a project that depends on it."""
    project = os.path.join(PLACE, "fetcher")
    os.makedirs(project, exist_ok=True)
    for name, text in (("Cargo.toml", PROJECT), ("lib.rs", "")):
        with open(os.path.join(project, name), "w", encoding="ascii") as file:
            file.write(text)
    packages = json.loads(cargo("metadata", "--format-version", "1", cwd=project))["packages"]
    (manifest,) = (each["manifest_path"] for each in packages if each["name"] == CRATE)
    shutil.rmtree(part := SOURCES + ".part", ignore_errors=True)
    shutil.copytree(os.path.dirname(manifest), part)
    os.rename(part, SOURCES)


def build():
    """The programs with the tests, by target."""
    told = cargo("test", "--locked", "--no-run", "--message-format", "json", "--target-dir",
                 os.path.join(PLACE, "target"), cwd=SOURCES)
    made = [json.loads(line) for line in told.splitlines()]
    return {each["target"]["name"]: each["executable"] for each in made if each.get("executable")}


def prepare():
    """Fetches the crate unless it is there, and returns what build() returns."""
    if not os.path.exists(SOURCES):
        fetch()
    return build()


class PublishedClient(harness.Test):
    @classmethod
    def setUpClass(cls):
        cls.programs = prepare()

    def check(self, *nodes, skipped=()):
        """Its tests pass, those too that need a server. One after the other: they measure times."""
        servers = ["%s:%d" % node.address() for node in nodes]
        environment = {"LANCE_TEST_ADDR": servers[0]} | {
            f"LANCE_NODE{number + 1}_ADDR": servers[number % len(servers)] for number in range(3)}
        self.assertEqual(set(self.programs), set(TESTS))
        for target, tests in TESTS.items():
            with self.subTest(target):
                told = harness.run(self.programs[target], "--include-ignored", "--test-threads", "1",
                                   *(word for name in skipped for word in ("--skip", name)),
                                   env=environment, timeout=300)
                result = re.search(r"(?m)^test result: (\w+)\. (\d+) passed;.* (\d+) filtered out", told.text)
                left_out = len(skipped) if target == "integration" else 0
                if not result or result.groups() != ("ok", str(tests - left_out), str(left_out)):
                    self.fail(f"{told.text[-8000:]}\n{told.errors[-2000:]}")

    def test_one_node(self):
        with harness.Broker() as node:
            self.check(node, skipped=[LEADERS])

    def test_three_nodes(self):
        with clusters.Cluster() as cluster:
            self.check(*cluster)


if __name__ == "__main__":
    harness.main()
