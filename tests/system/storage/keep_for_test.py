"""Retention waits for the consumer groups that a topic names, within the limits of the disk."""

import os

from tests.kafka import topic_requests as kafka
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for

SETTING = "keep.for.groups"
QUICK = "[retention]\ninterval_s = 1\ngrace_s = 1\n"
ROOMY = {"LANCE_DISK_WARN": "0.98", "LANCE_DISK_STOP_WRITES": "0.99"}
LOW = ROOMY | {"LANCE_DISK_WARN": "0.000001"}
USAGE = 2


class KeepForTest(harness.Test):
    witnessed = 0

    def lnc(self, *words, code=0, **options):
        outcome = harness.lnc(*words, server=self.servers(), **options)
        if code is not None:
            self.assertEqual(outcome.code, code, outcome)
        return outcome

    def first_record(self, topic):
        """Returns None while the partition has no leader."""
        described = self.lnc("--json", "topic", "describe", topic, code=None)
        return None if described.code else described.json_lines()[0]["partitions"][0].get(
            "first_record")

    def produce(self, topic):
        self.lnc("produce", "-t", topic, stdin=b"a\n" * 10)

    def commit(self, group, position):
        self.lnc("group", "reset", group, "-t", "orders", "--to", position, "--create")

    def await_health(self, words):
        wait_for(lambda: self.lnc("cluster", "health", code=None),
                 lambda outcome: words in outcome.text + outcome.errors, every=0.2)

    def assert_kept_from(self, record):
        """A topic that waits for no group shows that retention has run since the call."""
        self.produce("witness")
        self.witnessed += 10
        wait_for(lambda: self.first_record("witness") or 0, lambda first: first >= self.witnessed,
                 every=0.2)
        kept_from = wait_for(lambda: self.first_record("orders"), lambda first: first is not None,
                             every=0.2)
        self.assertEqual(kept_from, record)

    def create(self, *options):
        self.lnc("topic", "create", "witness", "--max-age", "1s")
        made = self.lnc("topic", "create", "orders", "--max-age", "1s", *options)
        self.produce("orders")
        return made


class OneNode(KeepForTest):
    def setUp(self):
        self.broker = self.start()

    def start(self):
        broker = harness.Broker(config=harness.SMALL_SEGMENTS + QUICK, env=dict(ROOMY)).start()
        self.addCleanup(broker.kill)
        return broker

    def servers(self):
        return self.broker.ready["lwp"]

    def described(self, topic="orders"):
        return self.lnc("topic", "describe", topic).text

    def test_records_stay_until_each_named_group_has_committed_them(self):
        made = self.create("--keep-for", "billing", "--keep-for", "misspelt")
        self.assertIn("group 'misspelt' does not exist", made.errors)
        self.commit("billing", "earliest")
        self.await_health("group 'misspelt'. The group does not exist")
        self.lnc("topic", "set", "orders", "--keep-for", "billing")
        self.broker.crash()
        self.assert_kept_from(0)
        self.commit("billing", "latest")
        wait_for(lambda: self.first_record("orders"), equals=10, every=0.2)

        self.lnc("group", "delete", "billing", "--yes")
        self.produce("orders")
        self.await_health("group 'billing'. The group does not exist")
        self.assert_kept_from(10)
        self.lnc("topic", "set", "orders", "--no-keep-for")
        wait_for(lambda: self.first_record("orders"), equals=20, every=0.2)

    def test_a_low_disk_ends_the_wait(self):
        self.create("--keep-for", "billing")
        self.assert_kept_from(0)
        self.broker.env.update(LOW)
        self.broker.restart()
        wait_for(lambda: self.first_record("orders"), equals=10, every=0.2)
        self.assert_logged("event=retention_gave_way .*group=billing", self.broker)
        self.await_health("was not known to have committed them")

    def test_kafka_neither_sees_nor_changes_the_list(self):
        self.create("--keep-for", "billing")
        address = self.broker.address()
        self.assertNotIn(SETTING, kafka.describe_configs(address, ["orders"])[0][1])
        self.assertNotEqual(kafka.alter_setting(address, "orders", SETTING, "other"), 0)
        self.assertEqual(kafka.alter_setting(address, "orders", "retention.ms", "1000"), 0)
        self.assertIn(f"{SETTING}=billing", self.described())
        self.assertIn("comma", self.lnc("topic", "set", "orders", "--keep-for", "a,b",
                                        code=USAGE).errors)

    def test_apply_and_restore_carry_the_list_and_a_tee_does_not(self):
        self.create("--keep-for", "billing", "--keep-for", "night jobs")
        self.lnc("tee", "create", "orders", "--to", "copy")
        self.assertNotIn(SETTING, self.described("copy"))
        manifest = self.lnc("apply", "--export").out
        backup = os.path.join(harness.temp_dir(), "backup")
        self.lnc("backup", backup, "--except", "copy", "--except", "witness")
        self.lnc("topic", "set", "orders", "--keep-for", "other")
        self.lnc("apply", "--yes", "-", stdin=manifest)
        self.assertIn(f"{SETTING}=billing,night jobs", self.described())
        self.broker = self.start()
        self.lnc("restore", backup, "-t", "orders")
        self.assertIn(f"{SETTING}=billing,night jobs", self.described())
        self.lnc("topic", "create", "witness", "--max-age", "1s")
        self.assert_kept_from(0)


class ThreeNodes(KeepForTest):
    def servers(self):
        return self.cluster.servers

    def test_each_leader_waits_and_gives_way_to_the_disk_of_a_follower(self):
        with clusters.Cluster(3, more=clusters.SMALL_NODES + QUICK,
                              each=lambda number: {"env": dict(ROOMY)}) as self.cluster:
            self.create("--keep-for", "billing")
            self.commit("billing", "earliest")
            self.assert_kept_from(0)
            leader = self.lnc("--json", "topic", "describe",
                              "orders").json_lines()[0]["partitions"][0].get("leader") or 1
            self.cluster.kill([leader])
            self.assert_kept_from(0)
            self.commit("billing", "latest")
            wait_for(lambda: self.first_record("orders"), equals=10, every=0.2)

            self.produce("orders")
            successor = str(leader % 3 + 1)
            wait_for(lambda: self.lnc("cluster", "transfer", "orders", successor, code=None),
                     lambda outcome: outcome.code == 0, every=0.2)
            self.assert_kept_from(10)
            self.cluster[leader].env.update(LOW)
            self.cluster.start([leader])
            wait_for(lambda: self.first_record("orders"), equals=20, every=0.2)
            self.await_health("was not known to have committed them")


if __name__ == "__main__":
    harness.main()
