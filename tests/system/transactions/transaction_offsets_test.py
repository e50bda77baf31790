"""Offsets in transactions, through elections, snapshots, lost logs and a full disk.

    transaction_offsets_test.py <bindir> [TestClass[.test_name] ...]
"""

import glob
import os
import shutil
import subprocess

from tests.kafka.raw import listed, text
from tests.kafka.raw_line import after, pack
from tests.kafka.raw_transactions import (COORDINATOR_NOT_AVAILABLE, GROUP_KEY,
                                          INVALID_PRODUCER_EPOCH, TRANSACTION_ABORTABLE,
                                          UNSTABLE_OFFSET_COMMIT, Producer, Reader)
from tests.system.cluster import lost_nodes_test
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for
from tests.system.storage import disk_watermark_test
from tests.system.storage.disk_full_test import mount_small_disk

SECONDS = 60.0
UNSTABLE = (UNSTABLE_OFFSET_COMMIT, -1)


class Offsets(clusters.Test):
    def start_node(self, **how):
        self.node = harness.Broker(**how)
        self.addCleanup(self.node.kill)
        self.node.start()
        self.servers = self.node.address()
        self.assertEqual(self.node.lnc("topic", "create", "input").code, 0)

    def start_cluster(self, logs):
        self.cluster = clusters.Cluster(3, more=clusters.SMALL_NODES + f"[groups]\npartitions = {logs}\n")
        self.addCleanup(self.cluster.kill)
        self.cluster.start()
        self.servers = self.cluster.servers
        self.lnc("topic", "create", "input")
        self.cluster.barrier()

    def producer(self, name="copier", **how):
        made = Producer(self.servers, name, **how)
        self.addCleanup(made.close)
        return made.start()

    def offset(self, stable=True):
        reader = Reader(self.servers, committed=stable)
        try:
            return reader.group_offset("readers", "input")
        finally:
            reader.close()

    def assert_settles_at(self, offset):
        """EndTxn waits only a second for its markers."""
        wait_for(lambda: self.offset() != UNSTABLE, seconds=harness.SLOWEST * SECONDS)
        self.assertEqual(self.offset(), (0, offset))

    def leave_pending(self, producer, committed, pending):
        self.assertEqual(producer.send_offset("readers", "input", committed), 0)
        self.assertEqual(producer.commit(), 0)
        self.assertEqual(producer.send_offset("readers", "input", pending), 0)
        self.assertEqual((self.offset(), self.offset(stable=False)), (UNSTABLE, (0, committed)))


class OneNode(Offsets):
    def test_a_new_instance_drops_the_offsets_of_the_previous_one(self):
        self.start_node()
        for protocol in (1, 2):
            previous = self.producer(protocol=protocol)
            self.leave_pending(previous, protocol, 9)
            fresh = self.producer(protocol=1)
            self.assertEqual(previous.commit_offset("readers", "input", 8), INVALID_PRODUCER_EPOCH)
            self.assertEqual(fresh.commit_offset("readers", "input", 7), TRANSACTION_ABORTABLE)
            self.assert_settles_at(protocol)

    def test_offsets_of_a_lost_transaction_are_dropped(self):
        self.start_node(config=harness.SMALL_SEGMENTS + "[groups]\npartitions = 2\n")
        self.assertEqual(self.offset(), (0, -1))  # The first request creates the logs.
        self.node.stop()
        older = os.path.join(harness.temp_dir(), "older")
        subprocess.run(["cp", "-a", "--sparse=always", self.node.data_dir, older], check=True)
        self.servers = self.node.start().address()
        producer = self.producer("lost copier 1")
        self.assertEqual(producer.producer_id & 255, 0)  # The group is in the other log.
        self.leave_pending(producer, 1, 2)
        self.node.stop()
        # Everything but the group's log goes back to the older copy.
        log = os.path.join("segments", "__groups", "1")
        shutil.copytree(os.path.join(self.node.data_dir, log), os.path.join(older, log),
                        dirs_exist_ok=True)
        shutil.rmtree(self.node.data_dir)
        os.rename(older, self.node.data_dir)
        self.node.start()
        self.servers = self.node.address()
        self.assert_settles_at(1)

    def test_a_transaction_stays_open_while_its_node_becomes_a_cluster(self):
        cluster = clusters.Cluster(2, grows=True)
        self.addCleanup(cluster.kill)
        cluster[1].configure(alone=True)
        self.servers = cluster[1].start().address()
        self.assertEqual(cluster[1].lnc("topic", "create", "input").code, 0)
        producer = self.producer()
        self.leave_pending(producer, 1, 2)
        cluster[1].stop()
        cluster[1].configure(alone=False)
        cluster.start([1])
        cluster.add(2)
        self.assertEqual(producer.commit(), 0)
        self.assert_settles_at(2)

    def test_a_snapshot_has_the_open_transaction_and_its_offsets(self):
        cluster = clusters.Cluster(1, more=clusters.SMALL_NODES + "[groups]\npartitions = 1\n")
        self.addCleanup(cluster.kill)
        node = cluster[1]
        node.configure(alone=True)
        self.servers = node.start().address()
        self.assertEqual(node.lnc("topic", "create", "input").code, 0)
        producer = self.producer()
        self.leave_pending(producer, 1, 2)
        # A log writes a snapshot when it has four segments and has grown by a mebibyte.
        for number, size in enumerate((1, 1, 1_200_000)):
            node.stop()
            node.start()
            group = f"filler {number}"
            body = (text(group) + pack("ii", 60_000, 100) + text("") + text("filler") +
                    listed([text("any") + pack("i", size) + bytes(size)]))
            self.assertEqual(producer.ask_coordinator(group, GROUP_KEY, (11, 2, body), "i")[0], 0)
        first = os.path.join(node.data_dir, "segments", "__groups", "0", f"{1:020}_*.lnc")
        self.assert_logged("journal_compacted", node)
        wait_for(lambda: not glob.glob(first), seconds=harness.SLOWEST * SECONDS)
        node.kill()
        node.start()
        self.assertEqual((self.offset(), self.offset(stable=False)), (UNSTABLE, (0, 1)))
        self.assertEqual(producer.commit(), 0)
        self.assert_settles_at(2)

    def test_transactions_end_on_a_full_disk(self):
        root = harness.temp_dir()
        disk = mount_small_disk(root, self.addCleanup, disk_watermark_test.DISK)
        self.start_node(config=disk_watermark_test.config(warn=0.2, stop_writes=0.3, ballast_mib=0) +
                        "[groups]\npartitions = 1\n", root=root, data_dir=os.path.join(disk, "data"))
        producer = self.producer()
        self.leave_pending(producer, 1, 2)
        facts = os.statvfs(disk)
        with open(os.path.join(disk, "filler"), "wb") as file:
            os.posix_fallocate(file.fileno(), 0, facts.f_bavail * facts.f_frsize - (32 << 20))
        wait_for(lambda: self.node.metrics().value("lance_disk_watermark"), equals=2,
                 seconds=harness.SLOWEST * SECONDS)
        # Plain commits use up the space that the log has allocated.
        for size in (4000, 0):
            body = (text("other") + pack("i", -1) + text("") +
                    listed([text("input") + listed([pack("iq", 0, 0) + text("m" * size)])]))
            errors = (after(producer.ask(self.servers, 8, 5, body), "iisii") for _ in range(5000))
            self.assertEqual(next(filter(None, errors)), COORDINATOR_NOT_AVAILABLE)
        self.assertEqual(producer.commit(), 0)
        self.assert_settles_at(2)


class ThreeNodes(Offsets):
    def test_pending_offsets_outlast_their_coordinator_and_their_cluster(self):
        self.start_cluster(logs=3)
        producer = self.producer()
        self.leave_pending(producer, 1, 2)
        _, address = producer.find_coordinator("readers", GROUP_KEY)
        next(node for node in self.cluster if node.client_address == address).kill()
        self.assertEqual(self.offset(), UNSTABLE)
        self.assertEqual(producer.commit(), 0)
        self.assert_settles_at(2)

        self.leave_pending(producer, 3, 4)
        survivor = self.cluster.running()[0]
        self.cluster.kill()
        outcome = lost_nodes_test.new_cluster(survivor, "--yes")
        self.assertEqual(outcome.code, 0, outcome)
        survivor.start()
        self.producer()
        self.assert_settles_at(3)


if __name__ == "__main__":
    harness.main()
