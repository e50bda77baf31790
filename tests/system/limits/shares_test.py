"""A share that fills warns first and names its largest user. Idle consumer groups expire.

    shares_test.py <bindir> [TestClass[.test_name] ...]"""

import glob
import json
import os
import struct

from tests.kafka import raw, topic_requests
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for
from tests.system.limits import node_limits_test

SECONDS = 60
WAIT_SECONDS = harness.SLOWEST * SECONDS
SMALL = '[node]\nmemory_bytes = "64MiB"\n'


class Shares(harness.Test):
    def start(self, config, partitions=1):
        self.broker = harness.Broker(config=harness.SMALL_SEGMENTS + config)
        self.addCleanup(self.broker.kill)
        self.broker.start()
        self.lnc("topic", "create", "t", "--partitions", str(partitions))

    def lnc(self, *words, code=0):
        told = self.broker.lnc(*words)
        self.assertEqual(told.code, code, told)
        return told

    def restart_with(self, **env):
        self.broker.stop()
        self.broker.env.update(env)
        self.broker.start()

    def commit(self, group):
        wait_for(lambda: raw.commit(self.broker.address(), group, "t", 0, -1), equals=0,
                 what=f"{group} commits", seconds=WAIT_SECONDS)

    def groups(self):
        told = self.broker.lnc("--json", "group", "list")
        return told.json_lines() if told.code == 0 else None

    def retention_minutes(self):
        settings = topic_requests.describe_broker(self.broker.address(), "")
        return int(settings["offsets.retention.minutes"][0])

    def problems(self):
        """Returns None while health has no answer."""
        told = self.broker.lnc("--json", "cluster", "health")
        return json.loads(told.text)["problems"] if told.code == 0 else None

    def names(self, kind, words):
        problems = self.problems()
        if problems is None:
            return None
        return any(each["kind"] == kind and words in each["cause"] for each in problems)

    def assert_warns(self, kind, user):
        self.broker.wait_metric("lance_client_state_saturation_ratio", 0.8, SECONDS, kind=kind)
        wait_for(lambda: self.names("share_fills", user), equals=True, seconds=WAIT_SECONDS,
                 every=0.3)
        wait_for(lambda: self.broker.lnc("cluster", "health").errors, lambda text: user in text,
                 seconds=WAIT_SECONDS, every=0.3)

    def assert_calm(self):
        wait_for(lambda: self.names("share_fills", ""), equals=False, seconds=WAIT_SECONDS,
                 every=0.3)

    def test_new_partitions_are_refused_and_a_start_never_is(self):
        self.start(SMALL + "max_partitions = 20\n")
        self.lnc("topic", "create", "wide", "--partitions", "17")
        self.assert_warns("partitions", "the topic 'wide'")
        for words in (("create", "more", "--partitions", "2"), ("set", "t", "--partitions", "3")):
            told = self.broker.lnc("topic", *words)
            self.assertNotEqual(told.code, 0, told)
            self.assertIn("node.max_partitions", told.errors)
        self.restart_with(LANCE_NODE_MAX_PARTITIONS="10")
        self.assertEqual(self.broker.lnc("produce", "-t", "wide", stdin=b"x\n").code, 0)
        self.lnc("topic", "delete", "wide", "--yes")
        self.assert_calm()
        self.lnc("topic", "create", "more", "--partitions", "2")

    def test_the_memory_decides_how_many_partitions_fit(self):
        self.start(SMALL)
        told = self.broker.lnc("topic", "create", "wide", "--partitions", "1024")
        self.assertIn("has memory for 1024 partitions, and would have 1026", told.errors)

    def test_throw_away_groups_are_named_and_expire(self):
        self.start(SMALL)
        self.commit("service")
        for number in range(800):  # Each takes 4,240 bytes of 4 MiB, and 224 more for its gaps.
            self.commit(f"job-{number}")
        self.assert_warns("groups", "groups that begin with 'job-'")
        wait_for(lambda: [each["lag_records"] for each in self.groups() or ()], equals=[0] * 801,
                 seconds=WAIT_SECONDS, every=0.3)
        wait_for(lambda: json.loads(self.broker.http("/api/groups")[2]).get("total"), equals=801,
                 seconds=WAIT_SECONDS, every=0.3)
        for number in range(90):  # The remaining groups take 76 % of the share.
            self.lnc("group", "delete", f"job-{number}", "--yes")
        self.assert_calm()
        wait_for(self.retention_minutes, equals=7 * 24 * 60, seconds=WAIT_SECONDS, every=0.3)
        self.restart_with(LANCE_GROUPS_RETENTION_S="1")
        wait_for(self.groups, equals=[], seconds=WAIT_SECONDS, every=0.3)
        self.assert_logged("event=group_expired group=service", self.broker)
        wait_for(self.retention_minutes, equals=1, seconds=WAIT_SECONDS, every=0.3)
        self.assert_calm()

    def assert_keeps_groups(self):
        self.commit("service")
        wait_for(lambda: self.names("groups_never_expire", ""), equals=True, seconds=WAIT_SECONDS,
                 every=0.3)

    def test_a_new_identity_does_not_make_old_data_a_new_cluster(self):
        self.start("")
        self.broker.stop()
        os.unlink(os.path.join(self.broker.data_dir, "node.json"))
        self.broker.start()
        self.assert_keeps_groups()

    def test_the_command_new_cluster_does_not_either(self):
        cluster = clusters.Cluster(2, grows=True)
        self.addCleanup(cluster.kill)
        with harness.Broker(config="[node]\nid = 1\n", data_dir=cluster[1].data_dir) as self.broker:
            self.lnc("topic", "create", "t")
            self.broker.stop()
        os.unlink(os.path.join(self.broker.data_dir, "node.json"))  # The data now counts as old.
        self.broker = cluster.start([1])[1]
        cluster.add(2)
        self.lnc("topic", "set", "t", "--replicas", "2", "--mode", "L2")
        cluster.wait_whole().stop()
        made = harness.run(harness.program("lance"), "new-cluster", "--data-dir",
                           self.broker.data_dir, "--yes")
        self.assertEqual(made.code, 0, made)
        self.broker.start()
        cluster.wipe(2)
        cluster.add(2)  # The tables now forget that this node was removed.
        cluster.wait_whole()
        self.assert_keeps_groups()

    def test_a_record_in_each_partition_takes_little_of_the_disk(self):
        self.start("", partitions=50)
        told = node_limits_test.produce(
            self.broker, [(each, node_limits_test.batch(b"x")) for each in range(50)])
        self.assertEqual([error for error, _, _ in told], [0] * 50)
        sizes = [os.path.getsize(path) for path in
                 glob.glob(os.path.join(self.broker.data_dir, "segments", "t", "*", "*.lnc"))]
        self.assertEqual(len(sizes), 50)
        self.assertLessEqual(max(sizes), 64 * 1024)

    def test_transactional_ids_are_named(self):
        self.start(SMALL + "[groups]\npartitions = 1\n")

        def init(name):
            body = raw.text(name) + struct.pack(">i", 60_000)
            return raw.ask(self.broker.address(), 22, 1, body).take("ih")[1] == 0

        def fill():
            return self.broker.metrics().value("lance_client_state_saturation_ratio",
                                               kind="transactional_ids")

        number = 0
        while number % 50 or fill() < 0.8:
            name = f"sink-{number:0>240}"
            # A full share rejects the id, while the gauge may be a second old.
            wait_for(lambda name=name: init(name) or fill() >= 0.8, seconds=WAIT_SECONDS)
            number += 1
        self.assert_warns("transactional_ids", "ids that begin with 'sink-'")

    def test_producers_are_named_by_their_topic(self):
        self.start(SMALL)
        for first in range(1, 14_000, 1000):  # The share holds 16,384.
            node_limits_test.produce(self.broker, [(0, node_limits_test.batch(b"x", each))
                                                   for each in range(first, first + 1000)])
        self.assert_warns("producers", "the topic 't'")


if __name__ == "__main__":
    harness.main()
