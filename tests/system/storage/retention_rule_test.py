"""retention.bytes is a lower bound, --max-bytes an upper limit, and copies keep the meaning.

    retention_rule_test.py <bindir> [TestClass[.test_name] ...]"""

import tempfile

from tests.kafka import mirror_sites, topic_requests as kafka
from tests.system.lib import disk_work, harness, lwp
from tests.system.lib.waiting import wait_for

MIB = harness.MIB
RULE = "lance.retention.rule"
SIZE = {"retention.bytes": str(3 * MIB)}


def topic_id(site, topic):
    return site.lnc("--json", "topic", "describe", topic).json_lines()[0]["id"]


def rule_of(site, topic):
    (told,) = site.lnc("--json", "topic", "describe", topic).json_lines()
    return told.get("settings", {}).get(RULE)


def fill(site, topic, mebibytes):
    """Writes two records for each MiB."""
    log = topic_id(site, topic)
    with site.cluster[1].client() as client:
        for number in range(2 * mebibytes):
            client.send(lwp.ingest_frame(number + 1, disk_work.record(bytes(MIB // 2)), log))
            assert client.receive().kind == "ack"


def await_retention(site):
    """Returns when retention has run for all topics, which an expired record shows."""
    site.create("canary", settings={"retention.ms": "1"})
    site.write("canary", [b"old"])
    wait_for(lambda: site.start_of("canary"))


class Rules(harness.Test):
    def start(self, more=""):
        site = mirror_sites.Site(more="[retention]\ngrace_s = 0\ninterval_s = 1\n" + more)
        self.addCleanup(site.kill)
        return site.start()

    def test_each_limit_deletes_by_its_rule(self):
        site = self.start()
        site.create("least", settings=SIZE)
        site.create("stepped", settings=SIZE | {"segment.bytes": str(1 << 30)})
        site.lnc("topic", "create", "most", "--max-bytes", "3MiB")
        for topic in ("least", "stepped", "most"):
            fill(site, topic, 13)
        wait_for(lambda: site.start_of("most") > 20)
        wait_for(lambda: site.start_of("least") or fill(site, "least", 1))
        await_retention(site)
        self.assertGreaterEqual(site.end("least") - site.start_of("least"), 6)
        self.assertEqual(site.start_of("stepped"), 0)
        self.assertIn("at-least: a lower bound", site.lnc("topic", "describe", "least").text)
        self.assertIn("at-most: an upper limit", site.lnc("topic", "describe", "most").text)
        site.lnc("topic", "set", "stepped", "--max-bytes", "3MiB")
        wait_for(lambda: site.start_of("stepped") > 20)

    def test_other_changes_leave_the_rule(self):
        site = self.start()
        address = site.cluster[1].client_address
        site.create("t", settings=SIZE)
        site.lnc("topic", "set", "t", "--max-age", "1d")
        with site.cluster[1].client() as client:
            client.set_retention(topic_id(site, "t"), 3600, 3 * MIB)
        self.assertNotIn(RULE, kafka.describe_configs(address, ["t"])[0][1])
        self.assertEqual(kafka.describe_configs(address, ["t"], [[RULE]]),
                         [(0, {RULE: ("at-least", kafka.TOPIC_SOURCE)})])

    def test_a_mirror_keeps_what_its_source_keeps_until_the_cutover(self):
        source, site = self.start(), self.start()
        source.create("t-least", settings=SIZE)
        source.lnc("topic", "create", "t-held", "--max-bytes", "3MiB", "--keep-for", "absent")
        fill(source, "t-held", 6)
        site.follow("link", source, "t-*")
        site.wait_copied("link")
        self.assertEqual([rule_of(site, each) for each in ("t-least", "t-held")],
                         ["at-least", "at-most"])
        await_retention(site)
        self.assertEqual(site.start_of("t-held"), 0)
        site.operate("cutover", "link", "t-held", "--fence", "none")
        site.lnc("topic", "set", "t-held", "--no-keep-for")  # The link has copied it.
        wait_for(lambda: site.start_of("t-held"))

    def test_backups_and_manifests_carry_the_rule(self):
        source = self.start()
        source.create("least", settings=SIZE)
        source.lnc("topic", "create", "most", "--max-bytes", "3MiB")
        restored, applied = self.start('rule = "at-most"\n'), self.start()
        with tempfile.TemporaryDirectory() as folder:
            source.lnc("backup", folder)
            restored.lnc("restore", folder)
        self.assertEqual([rule_of(restored, each) for each in ("least", "most")], ["at-least", None])
        manifest = source.lnc("apply", "--export").text
        manifest += '[[topics]]\nname = "named"\nsettings."retention.bytes" = "3MiB"\n'
        for site, default in ((restored, "at-most"), (applied, "at-least")):
            for size in (3 * MIB, 5 * MIB):
                file = site.save("topics.toml", manifest.replace('"3MiB"', str(size)))
                site.lnc("apply", file, "--prune", "settings")
                self.assertEqual([rule_of(site, each) for each in ("least", "most", "named")],
                                 ["at-least", None, default])
            again = site.lnc("apply", file, "--prune", "settings")
            self.assertNotIn("named", again.text + again.errors)

    def test_health_asks_for_the_rule_of_an_older_topic(self):
        site = self.start()
        # A backup of version 0.5.0 creates its topics in this form.
        site.lnc("topic", "create", "t", "--max-bytes", "3MiB", f"--setting=retention.bytes={3 * MIB}")
        site.wait_problem("retention_rule_unset")
        self.assertIn(f"--setting {RULE}=at-least", site.lnc("cluster", "health").text)
        site.lnc("topic", "set", "t", "--setting", f"{RULE}=at-least")
        site.wait_problem("retention_rule_unset", present=False)


if __name__ == "__main__":
    harness.main()
