"""Fetch responses that a node reads from its disk while it sends them."""

import pathlib
import re
import time

from tests.kafka.differ import records
from tests.system.lib import backlog, clusters, harness
from tests.system.lib.harness import MIB
from tests.system.lib.waiting import wait_for

TOPIC, BYTES = "backlog", 72 * MIB
OFFSET_OUT_OF_RANGE, CORRUPT_MESSAGE, NOT_LEADER = 1, 2, 6
STREAMED = "lance_streamed_read_bytes_total"
# A response of this length is longer than the buffers of both sockets and of the node.
LONG_BYTES = 24 * MIB


def disk_read_bytes(node):
    return int(re.search(r"^read_bytes: (\d+)", pathlib.Path(f"/proc/{node.process.pid}/io").read_text(),
                         re.MULTILINE)[1])


class Scene(clusters.Test):
    NODES = 1

    def given(self, **environment):
        """The backlog is only on the disk. Sets `node` to its leader."""
        self.cluster = clusters.Cluster(self.NODES, more=clusters.PATIENT,
                                        each=lambda _: {"env": harness.WITHOUT_WAL | environment})
        self.addCleanup(self.cluster.kill)
        if self.NODES == 1:
            self.cluster[1].configure(alone=True)
        self.cluster.start()
        self.lnc("topic", "create", TOPIC, "--partitions", 1)
        self.backlog = backlog.Backlog(TOPIC).write(self.cluster.servers, BYTES)
        self.node = self.cluster[1]
        self.node.restart()
        if self.NODES > 1:
            self.cluster.wait_whole()
            self.lnc("cluster", "transfer", f"{TOPIC}/0", 1)
            # The command only names the preferred leader. Fetches fail during the later transfer.
            log = self.wait_row(TOPIC, lambda row: row["leader"] is not None)["log"]
            wait_for(lambda: self.cluster.leader_of(log) is self.node, what="node 1 leads")
        wait_for(lambda: self.consumer(self.backlog.end - backlog.RECORDS_PER_BATCH).begin(1), equals=0)

    def consumer(self, offset=0, node=None):
        made = backlog.Consumer((node or self.node).client_address, self.backlog, offset)
        self.addCleanup(made.close)
        return made

    def in_long_response(self):
        """Returns a consumer that has not taken the batches of a response from offset 0."""
        consumer = self.consumer()

        def is_long():
            consumer.finish()
            consumer.offset = 0
            self.assertEqual(consumer.begin(), 0)
            return consumer.length >= LONG_BYTES

        wait_for(is_long)
        return consumer


class OneNode(Scene):
    def test_replays_are_streamed_and_take_no_memory(self):
        self.given()
        for _ in range(3):
            self.assertEqual(self.consumer().read_all(), 0)
        self.node.wait_metric(STREAMED, 3 * (BYTES - MIB))
        self.assertLess(self.node.metrics().value("lance_read_cache_bytes"), BYTES / 4)

    def test_an_explicit_read_cache_serves_later_replays(self):
        self.given(LANCE_IO_READ_CACHE="0.5")
        for _ in range(3):
            before = disk_read_bytes(self.node)
            self.assertEqual(self.consumer().read_all(), 0)
        self.assertLess(disk_read_bytes(self.node) - before, BYTES / 4)
        self.node.wait_metric("lance_read_cache_bytes", BYTES * 3 // 4)

    def test_stalled_consumers_hold_little_memory_and_delay_nobody(self):
        self.given()
        self.assertEqual(self.consumer().read_all(), 0)
        before = self.node.rss()
        stalled = [self.in_long_response() for _ in range(4)]
        self.assertLess(self.node.rss() - before, LONG_BYTES)
        for _ in range(12):  # The node has fewer buffers for runs.
            self.assertEqual(self.consumer().begin(8 * MIB), 0)
        self.assertEqual(self.consumer().read_all(), 0)
        for each in stalled:
            each.finish()

    def test_a_response_outlasts_the_deletion_of_its_segment(self):
        self.given()
        consumer, first = self.in_long_response(), self.node.segments()
        self.lnc("topic", "delete-records", TOPIC, "--partition", 0, "--before", self.backlog.end, "--yes")
        wait_for(lambda: set(first) - set(self.node.segments()))
        self.backlog.write(self.cluster.servers, BYTES)  # New segments may reuse deleted files.
        consumer.finish()
        self.assertEqual(consumer.begin(), OFFSET_OUT_OF_RANGE)

    def test_a_response_outlasts_its_topic(self):
        self.given()
        consumer = self.in_long_response()
        self.lnc("topic", "delete", TOPIC, "--yes")
        self.lnc("topic", "create", TOPIC, "--partitions", 1)
        consumer.finish()
        self.assertEqual(self.node.stop(), 0)

    def test_a_node_stops_during_a_response(self):
        self.given()
        consumer = self.in_long_response()
        self.node.process.terminate()
        wait_for(lambda: consumer.skip(100_000), equals=0, every=0.1, seconds=harness.STOP_SECONDS)
        self.assertEqual(self.node.wait(), 0)

    def test_a_new_quota_shortens_the_next_response(self):
        self.given()
        consumer = self.in_long_response()
        self.lnc("quota", "set", "client:other", "--fetch", "1MiB")

        def next_length():
            consumer.finish()
            consumer.offset = 0
            consumer.begin()
            return consumer.length

        wait_for(next_length, lambda length: length < LONG_BYTES)

    def test_a_batch_that_the_index_calls_a_control_batch_is_not_skipped(self):
        self.given()
        self.assertEqual(self.consumer().begin(1), 0)  # The node has checked the index now.
        backlog.flip_bit(self.node, TOPIC, 64 * 70 + 31, ending=".idx", mask=128)
        consumer = self.consumer()
        self.assertEqual(wait_for(consumer.read_all, lambda error: error != CORRUPT_MESSAGE), 0)
        self.assert_logged("event=index_rebuilt", self.node)

    def test_a_fetch_that_starts_at_a_corrupted_index_entry_gets_it_rebuilt(self):
        self.given()
        self.assertEqual(self.consumer().begin(1), 0)
        backlog.flip_bit(self.node, TOPIC, 64 * 70 + 32, ending=".idx", mask=1)
        consumer = self.consumer(70 * backlog.RECORDS_PER_BATCH)
        self.assertEqual(wait_for(consumer.read_all, lambda error: error != CORRUPT_MESSAGE), 0)
        self.assert_logged("event=index_rebuilt", self.node)

    def test_a_very_short_batch_does_not_make_its_response_copy_the_backlog(self):
        self.given()
        consumer = self.consumer(self.backlog.end)
        short = records.batch([b""], time.time_ns() // 1_000_000)
        self.backlog.produce(self.cluster.servers, short)
        self.backlog.produce(self.cluster.servers, *backlog.batch_kinds()[-2:])
        self.assertEqual((consumer.begin(), consumer.length), (0, len(short)))

    def test_a_corrupted_batch_cuts_one_response_and_is_never_sent(self):
        self.given()
        backlog.flip_bit(self.node, TOPIC, 20 * MIB)
        first = self.consumer()
        self.assertRaises(ConnectionError, first.read_all)
        self.assert_logged("event=fetch_response_aborted", self.node)
        second = self.consumer(first.offset)
        self.assertEqual(second.read_all(), CORRUPT_MESSAGE)
        read = sum(map(len, self.backlog.batches[:second.offset // backlog.RECORDS_PER_BATCH]))
        self.assertIn(read, range(19 * MIB, 20 * MIB))
        self.assertEqual(self.consumer(second.offset + backlog.RECORDS_PER_BATCH).read_all(), 0)

    def test_zero_copy_sends_keep_their_bytes_while_buffers_are_reused(self):
        self.given(LANCE_NETWORK_ZERO_COPY_SEND="true")
        stalled = self.in_long_response()
        self.in_long_response().close()
        self.assertEqual(self.consumer().read_all(), 0)
        stalled.finish()
        if "event=zero_copy_send_ignored" in self.node.log():
            self.skipTest("this kernel has no zero-copy send")
        self.node.wait_metric("lance_zero_copy_sends_total", 1)
        self.assertEqual(self.node.stop(), 0)


class ThreeNodes(Scene):
    NODES = 3

    def test_a_response_outlasts_its_leader(self):
        self.given()
        consumer = self.in_long_response()
        self.lnc("cluster", "transfer", f"{TOPIC}/0", 2)
        self.backlog.write(self.cluster.servers, MIB)
        consumer.finish()
        self.assertIn(consumer.read_all(), (0, NOT_LEADER))  # A node forwards for a while.
        wait_for(self.consumer(consumer.offset, self.cluster[2]).read_all, equals=0)


if __name__ == "__main__":
    harness.main()
