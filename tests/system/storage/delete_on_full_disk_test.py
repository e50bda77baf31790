"""DeleteRecords above disk.stop_writes sets the exact log start offset, and frees space.

    delete_on_full_disk_test.py <bindir> [TestClass[.test_name] ...]

The tests need the right to mount."""

import os
import shutil
import time

from tests.kafka import raw
from tests.kafka.mirror_sites import NOT_READY
from tests.kafka.raw_line import pack
from tests.system.lib import disk_work, harness, lwp
from tests.system.lib.disk_work import MIB
from tests.system.lib.tiered_sites import OFFSET_OUT_OF_RANGE, TieredSite
from tests.system.lib.waiting import wait_for
from tests.system.storage.disk_full_test import mount_small_disk

DELETE_RECORDS = 21
READ_ONLY = 2  # lance_disk_watermark has this value above disk.stop_writes.
MARKS = {"LANCE_DISK_WARN": "0.5", "LANCE_DISK_STOP_WRITES": "0.6"}
FREE_SHARE = 0.2  # The deletions of these tests do not take such a disk below the mark.


class FullDisks(harness.Test):
    NODES = 1

    def setUp(self):
        self.site = TieredSite("", self.NODES, MARKS)
        self.cluster = self.site.cluster
        for node in self.cluster:
            node.data_dir = os.path.join(mount_small_disk(node.root, self.addCleanup), "data")
        self.addCleanup(self.site.kill)
        self.topic = disk_work.RollingTopic(self.site.start(), "orders")
        self.topic.roll()
        self.topic.write(10, 10)
        for node in self.cluster:
            wait_for(lambda node=node: self.topic.segments(node))

    def fill(self, *nodes):
        for node in nodes:
            disk = shutil.disk_usage(node.data_dir)
            with open(f"{node.data_dir}/../filler", "wb") as file:
                os.posix_fallocate(file.fileno(), 0, disk.free - int(FREE_SHARE * disk.total))
        self.assert_full(*nodes)

    def assert_full(self, *nodes):
        for node in nodes:
            self.assert_metric(node, "lance_disk_watermark", READ_ONLY)

    def restart(self):
        """A start of all nodes takes several election timeouts, so these become shorter."""
        for node in self.cluster:
            node.env["LANCE_CLUSTER_ELECTION_MS"] = "2000"
        self.cluster.restart()
        self.assert_full(*self.cluster)

    def assert_deletes(self, offset):
        """The first request that reaches a leader must succeed."""
        def delete():
            body = raw.one_partition("orders", "q", offset) + pack("i", 20_000)
            response = raw.ask(self.cluster[1].client_address, DELETE_RECORDS, 1, body)
            response.take("i")
            return response.one_partition("iqh")[1:]

        self.assertEqual(wait_for(delete, lambda result: result[1] not in NOT_READY), (offset, 0))
        self.assertEqual(self.site.start_of("orders"), offset)
        self.assertEqual(self.site.committed.fetch("orders", 0, offset - 1).error,
                         OFFSET_OUT_OF_RANGE)

    def assert_deletes_and_frees(self):
        self.assert_deletes(1)  # This frees nothing.
        before = {node: shutil.disk_usage(node.data_dir).free for node in self.cluster}
        self.assert_deletes(self.topic.end - 3)
        self.topic.verify(self.topic.end - 3)
        for node, free in before.items():
            wait_for(lambda node=node, free=free: shutil.disk_usage(node.data_dir).free - free,
                     lambda freed: freed > 2 * MIB, what=f"node {node.number} has freed a segment")
        self.assert_full(*self.cluster)
        with self.cluster[1].client() as client:
            self.assertRaises(lwp.Refused, client.ingest, b"rejected", self.topic.log)


class OneNode(FullDisks):
    def test_the_start_is_exact_and_durable(self):
        self.fill(*self.cluster)
        self.assert_deletes_and_frees()
        self.restart()
        self.assertEqual(self.site.start_of("orders"), self.topic.end - 3)

    def test_after_a_restart_on_the_full_disk(self):
        self.fill(*self.cluster)
        # A closed log has no space allocated ahead.
        self.assertEqual(set(self.cluster.stop().values()), {0})
        self.restart()
        self.assert_deletes_and_frees()


class ThreeNodes(OneNode):
    NODES = 3

    def test_full_followers_take_the_uncommitted_tail_before_the_deletion(self):
        leader, *followers = self.cluster
        self.fill(*followers)
        tail = [bytes([number]) * MIB for number in range(5)]
        with leader.client() as client:
            for number, value in enumerate(tail, 1):
                client.send(lwp.ingest_frame(number, disk_work.record(value), self.topic.log))
            self.assertEqual({client.receive().code for _ in tail}, {lwp.ERROR})
        self.assertEqual(self.site.end("orders"), self.topic.end)
        self.assert_deletes(1)
        self.topic.written |= enumerate(tail, self.topic.end)
        self.topic.verify(1)
        self.assert_full(*followers)

    def test_a_full_follower_takes_a_short_backlog_when_the_other_one_is_down(self):
        self.fill(self.cluster[2])
        self.topic.write(20, 1000)
        self.cluster.kill([3])
        self.assert_deletes(1)


class ModeL1(FullDisks):
    NODES = 3

    def setUp(self):
        super().setUp()
        told = harness.lnc("topic", "set", "orders", "--mode", "L1", server=self.cluster.servers)
        self.assertEqual(told.code, 0, told)
        self.cluster.barrier()

    def test_full_followers_wait_for_the_leader_that_has_acknowledged_more(self):
        leader, *followers = self.cluster
        self.fill(*followers)
        self.site.end("orders")  # The followers confirm the leader, which then acknowledges alone.
        self.topic.write(1, 10)
        self.cluster.kill([leader.number])
        time.sleep(6)  # Followers with space would have elected one of them.
        self.cluster.start([leader.number])
        self.site.disconnect()
        wait_for(lambda: self.site.end("orders"), equals=self.topic.end)

        self.fill(leader)
        self.restart()
        self.assert_deletes(1)


if __name__ == "__main__":
    harness.main()
