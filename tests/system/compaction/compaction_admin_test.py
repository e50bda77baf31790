"""Checks how operators switch compaction on and off, and what lnc and the health report show of it.

    compaction_admin_test.py <bindir> [TestClass[.test_name] ...]"""

import os
import pathlib

from tests.kafka import raw
from tests.kafka.raw_line import TOPIC, Line, after, pack
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test
from tests.system.upgrade import released_data_test

NO_GRACE = "[retention]\ngrace_s = 0\n"
EAGER = ("--setting", "max.compaction.lag.ms=100")
FAILED, USAGE, REFUSED = 1, 2, 4


class Operator(harness.Test):
    def start(self, config=NO_GRACE, **options):
        self.broker = harness.Broker(config=harness.SMALL_SEGMENTS + config, **options)
        self.addCleanup(self.broker.kill)
        self.broker.start()
        self.servers = self.broker.ready["lwp"]

    def lnc(self, *words, code=0, **options):
        outcome = harness.lnc(*words, server=self.servers, **options)
        self.assertEqual(outcome.code, code, outcome)
        return outcome

    def described(self, topic):
        return self.lnc("--json", "topic", "describe", topic).json_lines()[0]

    def states(self, topic):
        return [each.get("compaction", {}).get("state") for each in self.described(topic)["partitions"]]

    def findings(self, kind):
        reports = harness.lnc("--json", "cluster", "health", server=self.servers).json_lines()
        return [each["concerns"] for report in reports for each in report["findings"] if each["kind"] == kind]

    def write(self, topic, *words):
        """Writes the values 0 to 999 under one key."""
        self.lnc("produce", "-t", topic, "--key", "k", *words,
                 stdin=b"".join(b"%d\n" % value for value in range(1000)))

    def count(self, topic):
        return len(self.lnc("--json", "consume", "-t", topic).lines())

    def ask_kafka(self, *request):
        line = Line(self.broker.address())
        self.addCleanup(line.close)
        return line.ask(*request)

    def alter_configs(self, topic, settings):
        """Replaces all settings of the topic, as tools that reconcile topics do."""
        configs = raw.listed([raw.text(name) + raw.text(value) for name, value in settings.items()])
        answer = self.ask_kafka(33, 0, raw.listed([pack("b", TOPIC) + raw.text(topic) + configs]) + b"\0")
        self.assertEqual(after(answer, "ii"), 0)


class Switch(Operator):
    def test_describe_and_list_show_a_pass(self):
        self.start()
        self.assertIn("keeps newest per key", self.lnc("topic", "create", "t", "--compact", *EAGER).text)
        self.write("t")
        wait_for(lambda: self.count("t"), equals=1)
        wait_for(lambda: self.states("t"), equals=["clean"])
        self.assertRegex(self.lnc("topic", "describe", "t").text, r"last pass +20.*, removed \d+ record")
        self.assertLess(self.lnc("--json", "topic", "list").json_lines()[0]["bytes"],
                        self.described("t")["partitions"][0]["end"])

        self.lnc("topic", "set", "t", "--no-compact")
        self.write("t")
        self.assertIn("nothing was changed", self.lnc("topic", "set", "--all", "--compact").errors)
        self.broker.restart()
        self.servers = self.broker.ready["lwp"]
        wait_for(lambda: self.states("t"), equals=["off"])
        self.assertEqual((self.count("t"), self.findings("compaction_off")), (1001, []))

    def test_a_topic_with_records_waits_for_the_grace(self):
        self.start("[retention]\ngrace_s = 3600\n")
        self.lnc("topic", "create", "old", *EAGER)
        self.write("old")
        warning = self.lnc("topic", "set", "old", "--compact").errors
        self.assertIn("all values but the newest of each key in topic 'old'", warning)
        self.lnc("topic", "create", "new", "--setting", "cleanup.policy=compact", *EAGER)
        self.write("new")
        wait_for(lambda: self.count("new"), equals=1)
        self.assertEqual((self.states("old"), self.count("old")), (["grace"], 1000))
        self.lnc(*warning.split("this keeps them: lnc ")[1].split())
        self.assertEqual(self.states("old"), [None])

    def test_describe_names_the_setting_that_dirty_records_wait_for(self):
        self.start()
        self.lnc("topic", "create", "t", "--compact")
        self.write("t")
        wait_for(lambda: self.states("t"), equals=["open_segment"])
        self.lnc("topic", "set", "t", "--setting", "segment.ms=1", "--setting", "min.compaction.lag.ms=3600000")
        wait_for(lambda: self.states("t"), equals=["min_lag"])
        self.lnc("topic", "set", "t", "--setting", "min.compaction.lag.ms=")
        wait_for(lambda: self.count("t"), equals=1)

    def test_kafka_clients_switch_it_by_the_policy(self):
        self.start()
        configs = raw.listed([raw.text("cleanup.policy") + raw.text("compact")])
        answer = self.ask_kafka(19, 2, raw.listed([raw.text("t") + pack("ihi", 1, -1, 0) + configs]) +
                                pack("ib", 30_000, 0))
        self.assertEqual(after(answer, "iis"), 0)
        self.assertTrue(self.described("t")["compact"])
        for policy, compact in (("compact", True), ("delete", None), ("delete,compact", True)):
            self.alter_configs("t", {"cleanup.policy": policy})
            self.assertEqual(self.described("t").get("compact"), compact)

    def test_set_says_what_limits_and_partitions_mean_for_keys(self):
        self.start()
        self.lnc("topic", "create", "t", "--max-age", "7d")
        notice = self.lnc("topic", "set", "t", "--compact").errors
        self.assertIn("deleted after 7 days, the newest value of a key too", notice)
        self.lnc(*notice.split("this keeps it: lnc ")[1].split())
        self.assertIn("the limit has no effect", self.lnc("topic", "set", "t", "--max-age", "1h").errors)
        for command in (("set", "t", "--partitions", "2"), ("add-partitions", "t", "1")):
            self.assertIn("each partition is compacted alone", self.lnc("topic", *command).errors)

    def test_invalid_requests_change_nothing(self):
        self.start()
        self.lnc("topic", "create", "t")
        before = self.described("t")
        for command in (("create", "u"), ("set", "t"), ("set", "t", "--compact")):
            refusal = self.lnc("topic", *command, "--setting", "min.cleanable.dirty.ratio=7", code=FAILED)
            self.assertIn("from 0 to 1", refusal.errors)
        self.lnc("topic", "set", "t", "--compact", "--no-compact", code=USAGE)
        self.lnc("topic", "set", "--all", "--compact", "--max-age", "1d", code=USAGE)
        self.assertEqual(self.described("t"), before)


class EarlierVersion(Operator):
    """The data of 0.3.0 has the topic shop.table: 1,500 records with 40 keys."""

    def setUp(self):
        root = harness.temp_dir()
        released_data_test.unpack("7cc3a4d/lone.tar.xz", root)
        self.start(root=root, data_dir=os.path.join(root, "lone"))

    def test_its_topics_keep_everything_until_the_operator_decides(self):
        refusal = self.lnc("topic", "set", "shop.table", "--compact", code=FAILED)
        self.assertIn("lnc cluster upgrade --finish", refusal.errors)
        created = self.lnc("topic", "create", "later", "--setting", "cleanup.policy=compact")
        self.assertIn("not compacted yet", created.errors)
        self.assertEqual(self.findings("compaction_off"), [])

        advice = r"shop.table \([\d.]+ KiB\), later \(0 B\)\n.*lnc topic set --all --compact"
        self.assertRegex(self.lnc("cluster", "upgrade", "--finish").errors, advice)
        self.alter_configs("shop.table", {"cleanup.policy": "compact", "max.compaction.lag.ms": "100"})
        wait_for(lambda: self.findings("compaction_off"), equals=[["shop.table", "later"]])
        self.assertRegex(self.lnc("cluster", "health").text, advice)
        self.assertEqual((self.states("shop.table"), self.count("shop.table")), ([None, None], 1500))

        changed = self.lnc("--json", "topic", "set", "--all", "--compact").json_lines()
        self.assertEqual([each["name"] for each in changed], ["shop.table", "later"])
        wait_for(lambda: self.count("shop.table"), equals=40)
        wait_for(lambda: self.findings("compaction_off"), equals=[])

    def test_its_backups_keep_everything(self):
        backup = os.path.join(harness.temp_dir(), "backup")
        self.lnc("backup", backup)
        self.start()
        self.lnc("restore", backup)
        wait_for(lambda: self.findings("compaction_off"), equals=[["shop.table"]])
        self.assertEqual((self.states("shop.table"), self.count("shop.table")), ([None, None], 1500))


class Nodes(Operator):
    def test_describe_and_health_cover_all_nodes(self):
        with clusters.Cluster(more=clusters.PATIENT + NO_GRACE) as cluster:
            self.servers = cluster.servers
            cluster.wait_healthy()
            self.lnc("topic", "create", "spread", "--compact", "--partitions", "3", "--replicas", "1")
            cluster.barrier()
            for partition in "012":
                self.write("spread", "--partition", partition)
            wait_for(lambda: self.states("spread"), equals=["open_segment"] * 3)
            self.lnc("topic", "delete", "spread", "--yes")
            self.lnc("topic", "create", "t", "--compact")
            cluster.barrier()
            self.block_and_release(cluster)
            cluster.kill([3])
            wait_for(lambda: self.findings("tombstones_held"), equals=[["t/0"]])

    def block_and_release(self, cluster):
        """Lets the passes of t fail on a node that has to report them to the cluster's leader."""
        self.write("t")
        node = cluster[cluster.status()["leader_id"] % 3 + 1]
        directory = os.path.join(node.data_dir, "segments", "t", "0")
        wait_for(lambda: os.path.isdir(directory))
        obstacle = pathlib.Path(directory, "compacted")
        obstacle.touch()
        self.lnc("topic", "set", "t", *EAGER)
        wait_for(lambda: self.findings("compaction_blocked"), equals=[["t/0"]])
        self.assertIn(f"node {node.number} cannot compact t/0", self.lnc("cluster", "health", code=FAILED).text)
        obstacle.unlink()
        wait_for(lambda: self.findings("compaction_blocked"), equals=[])


class Rights(auth_test.Auth):
    def prepare(self):
        self.tokens = {"root": self.root_token, "guest": self.access.token("guest")}
        self.access.allow("token:guest", "produce,consume", "shared")
        self.access.allow("token:guest", "admin", "own")

    def run_as(self, user, *words, code=0):
        path = os.path.join(self.root, user + ".token")
        with open(path, "w", encoding="ascii") as file:
            file.write(self.tokens[user])
        outcome = self.broker.lnc("--token-file", path, *words)
        self.assertEqual(outcome.code, code, outcome)
        return outcome.text

    def test_the_switch_needs_the_right_to_change_settings(self):
        create_topic_x = auth_test.commands()["create_topic_x"]
        for name in (b"own", b"shared", b"secret"):  # The restore of 0.3.0 sends this request.
            self.client(self.root_token).command(
                create_topic_x, b'{"name":"%s","settings":{"cleanup.policy":"compact"}}' % name)
        for flag in ("--compact", "--no-compact"):
            self.run_as("guest", "topic", "set", "shared", flag, code=REFUSED)
        self.assertRegex(self.run_as("guest", "topic", "set", "--all", "--compact"), r"^changed own .*\n$")
        self.assertIn("secret", self.run_as("root", "cluster", "health"))
        self.assertNotIn("secret", self.run_as("guest", "cluster", "health"))


if __name__ == "__main__":
    harness.main()
