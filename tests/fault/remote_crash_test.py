"""Nodes lose power while they offload segments, drop rows, and copy the list of a remote part. Each
replica must still serve each acknowledged record, and none that DeleteRecords has removed. The store
is a folder that keeps its power.

    remote_crash_test.py <bindir> [TestClass]    LANCE_CYCLES and LANCE_SECONDS bound it,
                                                 LANCE_SEED replays it
"""

import collections
import concurrent.futures
import contextlib
import json
import os
import random
import threading
import time

from tests.fault import campaign, cluster_campaign, dropfs
from tests.kafka import mirror_sites
from tests.system.lib import harness, s3_server, tiered_sites
from tests.system.lib.waiting import wait_for

TOPIC = "tiered"
# An offload, and the copy of a list, have these steps: an operation and a pattern of dropfs.
LIST_STEPS = (("write", "*/remote/list*"), ("fsync", "*/remote/list*"),
              ("fsync", f"*/{TOPIC}/*log.start*"))
OFFLOAD_STEPS = (*LIST_STEPS, ("unlink", f"*/{TOPIC}/*.lnc"), ("fsyncdir", f"*/{TOPIC}/0"))
COPY_STEPS = (*LIST_STEPS, ("rename", "*/remote/list*"), ("fsyncdir", "*/remote"))


class PowerCuts(harness.Test):
    """The file system holds a node at one of the steps until the crash. Some crashes are only kills,
    which leave unsynced files for the next start and the next power cut."""

    NODES, CYCLES = 1, 4

    def setUp(self):
        self.rng, self.counts = random.Random(harness.seed()), collections.Counter()
        self.site = tiered_sites.TieredSite(s3_server.section(url=f"file://{harness.temp_dir()}"),
                                            self.NODES, {"LANCE_IO_RECYCLE_BYTES": "0"})
        self.cluster, self.disks = self.site.cluster, {}
        for node in self.cluster:
            self.disks[node.number] = disk = dropfs.DropFs(16_384)
            self.addCleanup(disk.close)
            node.data_dir = os.path.join(disk.path, "data")
        self.addCleanup(self.site.kill)
        self.site.start()
        self.topic = tiered_sites.TieredTopic(self.site, TOPIC).create().write()

    @contextlib.contextmanager
    def writing(self):
        """Each batch is retried until it is acknowledged, so no outcome is unknown afterwards."""
        ending = threading.Event()

        def run():
            while not ending.wait(0.1):
                self.topic.write(5)
                self.counts["acknowledged"] += 5

        with concurrent.futures.ThreadPoolExecutor(1) as thread:
            work = thread.submit(run)
            try:
                yield
            finally:
                ending.set()
                work.result()

    def interrupt(self, node, numbers, steps):
        """Crashes the nodes `numbers` when `node` reaches a step. Starts `node` if it is down."""
        (operation, pattern), disk = self.rng.choice(steps), self.disks[node.number]
        disk.delay(operation, 60_000, pattern, skip=self.rng.randrange(3) if node.running() else 0, times=1)
        if not node.running():
            node.launch()
        wait_for(lambda: any(disk.hits().values()), every=0.02,
                 what=f"node {node.number} reaches {operation} of {pattern}")
        without_power = [self.disks[number] for number in numbers if self.rng.random() < 0.8]
        for each in without_power:
            self.counts.update(each.cut(self.rng.choice((None, self.rng.getrandbits(32)))))
        node.process.kill()  # The process ends only when the held operation returns.
        disk.clear()
        self.cluster.kill(numbers)
        for each in without_power:
            each.revive()

    def fault(self):
        """In a cluster the faults take turns: a long absence, a crash of all nodes, and one of one node."""
        self.assertEqual(len(self.cluster.running()), self.NODES, "a node has ended")
        node, turn = self.rng.choice(list(self.cluster)), self.counts["cycles"] % 3
        numbers = list(self.cluster.nodes) if turn == 1 else [node.number]
        self.interrupt(node, numbers, OFFLOAD_STEPS)
        if self.NODES > 1 and turn == 0:
            for _ in range(2):  # The node may have a batch that was not committed at the first look.
                self.topic.wait_offloaded(end=self.site.end(TOPIC) + 1)
            self.interrupt(node, numbers, COPY_STEPS)
        self.cluster.start(numbers)

    def verify(self):
        """Only a leader serves reads, so each node becomes the leader."""
        self.site.disconnect()  # The crash has broken these connections.
        for node in self.cluster:
            if self.NODES > 1:
                self.site.lead(TOPIC, node.number)
            self.topic.require(self.site.records(TOPIC))

    def test_no_record_is_lost_and_no_deleted_one_returns(self):
        cycles, seconds = campaign.bounds(self.CYCLES, 10)
        ends = time.monotonic() + seconds
        while self.counts["cycles"] < cycles and time.monotonic() < ends:
            if self.rng.random() < 0.5:
                start = self.rng.choice(self.topic.written[0])[0]
                self.site.trim(TOPIC, start)
                self.topic.forget(start)
            with self.writing():
                self.fault()
            self.verify()
            self.counts["cycles"] += 1

        self.topic.wait_offloaded()
        wait_for(lambda: sum(map(self.topic.local_bytes, self.cluster.nodes)), equals=0,
                 what="no node has a closed segment", seconds=mirror_sites.HANG_SECONDS)
        self.verify()
        self.assertEqual(set(self.cluster.stop().values()), {0})
        for node in self.cluster:
            for words in (*cluster_campaign.NEVER, "event=log_damaged"):
                self.assertFalse(words in node.log(), f"node {node.number} says: {words}")
        print("TALLY " + json.dumps({"kind": "tier-power", "acknowledged": 0, **self.counts, "megabytes": 0,
                                     "found": len(self.topic.written[0]), "unanswered": 0, "refused": 0}))


class ClusterPowerCuts(PowerCuts):
    NODES, CYCLES = 3, 2


if __name__ == "__main__":
    harness.main()
