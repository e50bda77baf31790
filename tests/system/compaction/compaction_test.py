"""Checks when nodes compact, and how a pass gets along with deletions, failures and other replicas.

    compaction_test.py <bindir> [TestClass[.test_name] ...]"""

import glob
import os
import pathlib
import shutil
import time

from tests.kafka import brokers, raw_transactions as kafka
from tests.kafka.raw import listed, text
from tests.kafka.raw_line import pack
from tests.system.lib import harness
from tests.system.lib.harness import MIB
from tests.system.lib.keyed_topic import NO_GRACE, KeyedTopic
from tests.system.lib.waiting import wait_for
from tests.system.storage import disk_watermark_test
from tests.system.storage.disk_full_test import mount_small_disk

NO_DEADLINE = {"max.compaction.lag.ms": 2**63 - 1}
STANDSTILL = {"LANCE_COMPACTION_MAX_BYTES_PER_S": "1"}  # A pass pauses for hours behind a read.
READ_ONLY = 2  # lance_disk_watermark has this value above disk.stop_writes.


def version(number, keys=100):
    return [(b"key %d" % key, b"version %d" % number) for key in range(keys)]


def metric(node, name):
    return node.metrics().value("lance_compaction_" + name)


class Compaction(harness.Test):
    def wait_state(self, topic, state):
        wait_for(lambda: topic.status().get("state"), equals=state, every=0.05)

    def assert_compacted(self, topic, partition=0):
        """Waits until exactly the newest record of each key is left, with its offset."""
        newest = sorted({record[1]: record for record in topic.written[partition]}.values())
        wait_for(lambda: topic.records(partition), equals=newest)

    def write_mebibytes(self, topic, count):
        """Writes values of 100 KB under one key."""
        outcome = harness.lnc("produce", "-t", topic.name, "--key", "large", server=topic.servers,
                              stdin=(b"v" * (MIB // 10) + b"\n") * 10 * count)
        self.assertEqual(outcome.code, 0, outcome)

    def reader(self, topic):
        reader = kafka.Reader(topic.servers)
        self.addCleanup(reader.close)
        return reader

    def check_deletions(self, topic, nodes):
        """DeleteRecords and retention move the start of a topic whose policy is compact,delete."""
        def stored():
            try:
                return b"".join(pathlib.Path(path).read_bytes() for node in nodes
                                for path in node.segments((".cmp", ".lnc")) if f"/{topic.name}/" in path)
            except FileNotFoundError:
                return stored()

        topic.create({"cleanup.policy": "compact,delete"})
        topic.write([(b"a", b"old"), (b"b", b"a secret"), (b"a", b"the newest"), (b"c", b"1")])
        self.assert_compacted(topic)
        reader = self.reader(topic)
        self.assertEqual(reader.end(topic.name, timestamp=-2), 0)
        self.assertIn(b"a secret", stored())
        request = listed([text(topic.name) + listed([pack("iq", 0, 2)])]) + pack("i", 20_000)
        self.assertEqual(reader.ask_leader(topic.name, 0, (21, 0, request), "iisiiq")[0], 0)
        wait_for(lambda: b"a secret" not in stored())
        self.assertEqual(topic.records(offset=2), topic.written[0][2:])
        topic.set({}, "--max-age", "1s")
        wait_for(lambda: reader.end(topic.name, timestamp=-2), equals=4)
        wait_for(lambda: b"the newest" not in stored())
        topic.set({}, "--max-age", "0")
        topic.write(version(1, 1) + version(2, 1))
        wait_for(lambda: topic.records(offset=4), equals=topic.written[0][-1:])


class OneNode(Compaction):
    def start(self, **env):
        self.broker = harness.Broker(config=harness.SMALL_SEGMENTS + NO_GRACE + "interval_s = 1\n", env=env)
        self.addCleanup(self.broker.kill)
        self.broker.start()

    def topic(self, name, *options):
        return KeyedTopic(self.broker, name).create(*options)

    def compaction_threads(self):
        names = harness.run("sh", "-c", f"cat /proc/{self.broker.process.pid}/task/*/comm").text
        return names.count("lance-compact")

    def test_one_thread_starts_on_demand_and_compacts_every_partition(self):
        self.start()
        topic = self.topic("many", None, "--partitions", "20")
        self.assertEqual(self.compaction_threads(), 0)
        for partition in range(20):
            topic.write(version(1, 5) + version(2, 5), partition)
        for partition in range(20):
            self.assert_compacted(topic, partition)
        self.assertEqual(self.compaction_threads(), 1)
        names = ("passes_total", "removed_records_total", "dirty_bytes", "queued_partitions")
        wait_for(lambda: [metric(self.broker, name) for name in names], equals=[20, 100, 0, 0])
        self.assertGreater(metric(self.broker, "read_bytes_total"), metric(self.broker, "written_bytes_total"))
        self.assertGreater(metric(self.broker, "written_bytes_total"), 0)
        self.assert_logged("event=compaction_finished .* removed_records=5 ", self.broker)
        self.assertEqual(self.broker.lnc("produce", "-t", "many", stdin=b"no key\n").code, 0)
        wait_for(lambda: metric(self.broker, "keyless_records"), equals=1)

    def test_segments_end_by_size_and_by_age(self):
        self.start()
        topic = self.topic("rolled", NO_DEADLINE | {"segment.bytes": MIB})
        for _ in range(4):
            self.write_mebibytes(topic, 1)
        topic.wait_clean(end=10)
        self.wait_state(topic, "open_segment")
        topic.set({"segment.ms": 100})
        wait_for(lambda: [offset for offset, _, _ in topic.records()], equals=[39])

    def test_more_keys_than_the_key_map_holds_take_several_passes(self):
        self.start(LANCE_COMPACTION_KEY_MAP_BYTES="4KiB")
        topic = self.topic("wide")
        topic.write(version(1, 300) + version(2, 300))
        self.assert_compacted(topic)
        self.assertGreater(topic.status()["passes"], 2)

    def test_a_pass_waits_for_an_open_transaction(self):
        self.start()
        topic = self.topic("held")
        producer = kafka.Producer(topic.servers, "slow").start()
        self.addCleanup(producer.close)
        self.assertEqual(producer.send("held", [b"aborted"], keys=[b"key 0"]), 0)
        topic.write(version(1) + version(2))
        self.wait_state(topic, "transaction")
        self.assertEqual(producer.abort(), 0)
        self.assert_compacted(topic)

    def test_records_are_deleted_from_the_compacted_part(self):
        self.start()
        self.check_deletions(KeyedTopic(self.broker, "both"), [self.broker])

    def test_a_running_pass_yields_to_a_deletion_a_new_policy_and_a_stop(self):
        self.start(**STANDSTILL)
        deleted, switched, kept = (self.topic(name) for name in ("deleted", "switched", "kept"))
        for topic, state in ((deleted, "running"), (switched, "queued")):
            topic.write(version(1) + version(2))
            self.wait_state(topic, state)
        wait_for(lambda: metric(self.broker, "queued_partitions"), equals=1)
        self.assertEqual(self.broker.lnc("topic", "delete", "deleted", "--yes").code, 0)
        wait_for(lambda: glob.glob(f"{self.broker.data_dir}/segments/deleted/*"), equals=[])
        self.wait_state(switched, "running")
        kept.write(version(1) + version(2))
        switched.set({"cleanup.policy": "delete"})
        self.wait_state(kept, "running")
        self.assertEqual(metric(self.broker, "failures_total"), 0)
        self.assertEqual(self.broker.stop(), 0)
        self.broker.env = {}
        self.broker.start()
        self.assert_compacted(kept)
        self.assertEqual(switched.records(), switched.written[0])

    def test_a_corrupted_batch_blocks_only_its_partition_until_it_is_repaired(self):
        self.start(**STANDSTILL)
        topic = self.topic("corrupted", NO_DEADLINE)
        for number in (1, 2, 3):
            topic.write(version(number))
        self.assertEqual(self.broker.stop(), 0)
        (path,) = (pathlib.Path(each) for each in self.broker.segments() if "/corrupted/" in each)
        path.write_bytes(path.read_bytes().replace(b"version 1", b"version X", 1))
        self.broker.env = {}
        self.broker.start()
        self.wait_state(topic, "corrupted")
        self.assert_logged("event=compaction_failed .*lnc segment repair", self.broker)
        self.assert_logged("event=batch_damaged", self.broker)
        other = self.topic("intact")
        other.write(version(1) + version(2))
        self.assert_compacted(other)
        self.assertEqual(metric(self.broker, "blocked_partitions"), 1)
        self.assertGreater(metric(self.broker, "failures_total"), 0)
        self.assertEqual(self.broker.stop(), 0)
        self.assertEqual(harness.lnc("segment", "repair", str(path)).code, 0)
        self.broker.start()
        topic.wait_clean()
        self.assertEqual(topic.records(offset=100), topic.written[0][200:])


class ThreeNodes(Compaction):
    def start(self, **options):
        self.lance = brokers.Lance(3, more=NO_GRACE + "interval_s = 1\n", patient=True, **options)
        self.addCleanup(self.lance.kill)
        self.cluster = self.lance.start().cluster

    def lead(self, topic, number):
        def leader():
            harness.lnc("cluster", "transfer", topic.name, str(number), server=topic.servers)
            return reader.find_leader(topic.name)

        reader = self.reader(topic)
        wait_for(leader, equals=(0, self.cluster[number].client_address), every=0.05)

    def test_a_follower_that_returns_revives_no_deleted_key(self):
        self.start()
        topic = KeyedTopic(self.lance, "users").create({"delete.retention.ms": 0})
        self.lead(topic, 1)
        topic.write(version(1))
        wait_for(lambda: all(node.segments(".cmp") for node in self.cluster))
        self.cluster.kill([3])
        topic.write([(b"key 99", None), *version(2, 50)])
        topic.wait_clean()
        wait_for(lambda: topic.status().get("absent_replica"), equals=3)
        self.assertIn((100, b"key 99", None), topic.records())
        self.cluster.start([3])
        for number in (3, 2, 1):
            self.lead(topic, number)
            self.assertEqual(topic.table(), topic.expected())
            wait_for(lambda: len(topic.records()), equals=99)

    def test_an_idle_topic_rests_and_deletions_reach_every_replica(self):
        def activity():
            return [(metric(node, "passes_total"), [path for path in node.segments() if "/idle/" in path])
                    for node in self.cluster]

        def rests():
            before = activity()
            time.sleep(0.6)
            return activity() == before

        self.start()
        topic = KeyedTopic(self.lance, "idle").create({"delete.retention.ms": 0})
        topic.write(version(1) + [(b"key 0", None)])
        self.assert_compacted(topic)
        wait_for(rests)
        self.check_deletions(KeyedTopic(self.lance, "both"), self.cluster)

    def test_compaction_frees_disks_that_are_all_full(self):
        disks = {number: mount_small_disk(harness.temp_dir(), self.addCleanup) for number in (1, 2, 3)}
        self.start(each=lambda number: {"data_dir": f"{disks[number]}/data",
                                        "env": {"LANCE_DISK_WARN": "0.6", "LANCE_DISK_STOP_WRITES": "0.7"}})
        topic = KeyedTopic(self.lance, "full").create(NO_DEADLINE | {"min.compaction.lag.ms": 3_600_000})
        self.write_mebibytes(topic, 40)
        self.cluster.wait_whole()
        for disk in disks.values():
            with open(f"{disk}/filler", "wb") as filler:
                os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(disk).free - 64 * MIB)
        for node in self.cluster:
            node.wait_metric("lance_disk_watermark", READ_ONLY)
        topic.set({"min.compaction.lag.ms": 0})
        wait_for(lambda: [metric(node, "removed_records_total") for node in self.cluster],
                 equals=[399] * 3)


class FullDisk(Compaction, disk_watermark_test.DiskTest):
    # The grace would outlast the test, but a full disk ends it.
    CONFIG = disk_watermark_test.config(warn=0.7, stop_writes=0.8, ballast_mib=0)

    def test_a_pass_waits_for_some_space_and_then_frees_the_disk(self):
        self.broker.env = {"LANCE_RETENTION_GRACE_S": "3600"}
        topic = KeyedTopic(self.broker.start(), "full")
        self.assertEqual(self.broker.lnc("topic", "create", "full").code, 0)
        self.write_mebibytes(topic, 100)
        topic.set({}, "--compact")
        self.broker.restart()  # The log gives back the space that it has allocated ahead.
        self.fill_to(8 * MIB)
        self.wait_state(topic, "disk_space")
        wait_for(lambda: metric(self.broker, "blocked_partitions"), equals=1)
        self.wait_watermark(READ_ONLY)
        os.truncate(self.filler, os.path.getsize(self.filler) - 16 * MIB)
        wait_for(lambda: self.broker.metrics().value("lance_disk_watermark"),
                 lambda level: level < READ_ONLY)
        topic.write(version(1, 1))
        wait_for(lambda: [offset for offset, _, _ in topic.records()], equals=[999, 1000])
        wait_for(lambda: metric(self.broker, "blocked_partitions"), equals=0)


if __name__ == "__main__":
    harness.main()
