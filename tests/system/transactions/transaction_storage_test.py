"""Transactions outlast closed segments, lost derived files and full disks on all replicas.

    transaction_storage_test.py <bindir> [TestClass[.test_name] ...]

The class FullDisks needs the right to mount."""

import os
import pathlib

from tests.kafka import brokers
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for
from tests.system.storage import disk_watermark_test
from tests.system.transactions import transaction_writes_test as writes


class Files(writes.Partition):
    name = "files"

    def test_outcomes_outlast_a_crash_and_the_loss_of_their_files(self):
        lance = brokers.Lance()
        self.addCleanup(lance.kill)
        node, self.servers = lance.start().cluster[1], lance.servers
        lance.lnc("topic", "create", self.name)
        kept, dropped = self.producer(), self.producer(1, "-dropped")
        self.send(dropped, b"no")
        self.send(kept, b"a")
        node.restart()  # A single node closes its segments when it stops.
        self.send(dropped, b"never")
        self.send(kept, b"b")
        self.assertEqual((dropped.abort(), kept.commit()), (0, 0))
        lance.kill()
        lance.start()
        self.assert_committed(b"a", b"b")

        node.stop()
        self.assertEqual(len(node.segments(".abt")), 2)
        for path in node.segments(".abt"):
            os.remove(path)
        dump = harness.lnc("--json", "segment", "dump", str(self.segment_of(node))).json_lines()
        self.assertEqual([each.get("marker") for each in dump], [None, None, "abort", "commit"])
        lance.start()
        self.assert_committed(b"a", b"b")
        self.assertEqual(len(node.segments(".abt")), 2)

    def test_batches_and_markers_return_from_the_write_ahead_log(self):
        lance = brokers.Lance()
        self.addCleanup(lance.kill)
        node, self.servers = lance.start().cluster[1], lance.servers
        lance.lnc("topic", "create", self.name)
        producer, committed = self.producer(), []

        def crash_with_deferred_batches():
            """The partition and the coordinator's log write in turns, so both defer."""
            self.assertEqual(producer.init(), 0)
            for _ in range(10):
                committed.append(b"kept-%d." % len(committed))
                self.send(producer, committed[-1])
                self.assertEqual(producer.commit(), 0)
                self.send(producer, b"dropped")
                self.assertEqual(producer.abort(), 0)
            self.send(producer, b"open")
            lance.kill()
            in_segment = committed[-1] in self.segment_of(node).read_bytes()
            lance.start()
            return not in_segment

        wait_for(crash_with_deferred_batches, every=0.02)
        self.assert_committed(*committed)
        self.assertEqual(producer.commit(), 0)
        self.assert_committed(*committed, b"open")

    def segment_of(self, node):
        return pathlib.Path(max(path for path in node.segments() if f"/{self.name}/" in path))

    def test_a_replica_with_a_corrupted_marker_is_rebuilt(self):
        lance = brokers.Lance(3, patient=True)
        self.addCleanup(lance.kill)
        cluster, self.servers = lance.start().cluster, lance.servers
        lance.lnc("topic", "create", self.name)
        producer = self.producer()
        for value, commits in ((b"no", False), (b"yes", True)):
            self.send(producer, value)
            self.assertEqual(producer.end(commits), 0)
        wait_for(self.ends, equals=(4, 4))
        cluster.wait_whole().stop([1])
        segment = self.segment_of(cluster[1])
        dump = harness.lnc("--json", "segment", "dump", str(segment)).json_lines()
        position = next(each["position"] for each in dump if each.get("marker") == "abort")
        with segment.open("r+b") as file:
            os.pwrite(file.fileno(), b"rot", position + 16)
        for derived in (segment.with_name("producers"), segment.with_suffix(".abt")):
            derived.unlink()  # The start has to read the marker then, as after a crash.
        lance.start([1])
        wait_for(lambda: "event=damaged_replica_quarantined" in cluster[1].log_tail(500),
                 seconds=300)
        self.assert_committed(b"yes")
        lance.judge()


class FullDisks(disk_watermark_test.DiskTest, writes.Partition):
    name = "full"

    def test_replicas_end_transactions_also_after_an_election_and_a_restart(self):
        lance = brokers.Lance(3, each=lambda number: {
            "data_dir": os.path.join(self.disk, str(number)),
            "env": {"LANCE_DISK_WARN": "0.5", "LANCE_DISK_STOP_WRITES": "0.6"}})
        self.addCleanup(lance.kill)
        cluster, self.servers = lance.start().cluster, lance.servers
        log = lance.lnc("--json", "topic", "create", self.name).json_lines()[0]["id"]
        producers = [self.producer(suffix=each) for each in "abc"]
        for producer, value in zip(producers, (b"a", b"b", b"c"), strict=True):
            self.send(producer, value)
        self.fill_to(int(self.total() * 0.3))
        for node in cluster:
            self.broker = node
            self.wait_watermark(2)
        self.assertEqual(producers[0].commit(), 0)
        self.assert_committed(b"a")

        lance.kill([cluster.wait_leader(log, writes.SECONDS).number])
        self.assertEqual(producers[1].commit(), 0)
        self.assert_committed(b"a", b"b")

        lance.kill()
        for node in cluster:
            node.launch()
        self.assertEqual(producers[2].commit(), 0)
        self.assert_committed(b"a", b"b", b"c")


if __name__ == "__main__":
    harness.main()
