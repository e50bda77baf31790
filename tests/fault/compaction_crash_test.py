"""Nodes are killed and lose power during compaction passes, and while they copy a compacted part. No
replica may lose the newest value of a key, or have a deleted key again.

    compaction_crash_test.py <bindir> [TestClass]    LANCE_CYCLES and LANCE_SECONDS bound it,
                                                     LANCE_SEED replays it
"""

import collections
import concurrent.futures
import contextlib
import glob
import itertools
import json
import os
import pathlib
import random
import signal
import threading
import time

from tests.fault import campaign, cluster_campaign, dropfs
from tests.system.lib import clusters, harness, keyed_topic
from tests.system.lib.waiting import wait_for

TOPIC = "table"
LIVE_KEYS = 300  # The smallest key map holds fewer keys.
BATCH_RECORDS = 30
SETTINGS = {"segment.bytes": harness.MIB, "delete.retention.ms": 100}
# A pass, and the copy of a compacted part, have these steps: an operation and a pattern of dropfs.
COPY_STEPS = (("write", "*.cmp*"), ("fsync", "*.cmp*"), ("fsync", "*/compacted/*.idx*"),
              ("fsyncdir", "*/compacted"), ("fsync", "*/compacted/list*"),
              ("rename", "*/compacted/list*"), ("fsync", f"*/{TOPIC}/*log.start*"))
PASS_STEPS = (*COPY_STEPS, ("unlink", f"*/{TOPIC}/*.lnc"), ("unlink", "*.cmp"))


class Writer:
    """The writer never uses a deleted key again, so no later value hides a key that has returned."""

    def __init__(self, topic, seed):
        self.topic, self.rng = topic, random.Random(seed)
        self.fresh_keys = (b"key %d" % number for number in itertools.count())
        self.keys = list(itertools.islice(self.fresh_keys, LIVE_KEYS))
        topic.write([(key, self.value()) for key in self.keys])

    def value(self):
        return self.rng.randbytes(self.rng.choice((8, 100, 1000, 20_000)))

    def change(self):
        """The first keys change often, and the last ones stay for many passes."""
        at = int(LIVE_KEYS * self.rng.random() ** 3)
        if self.rng.random() < 0.8:
            return self.keys[at], self.value()
        deleted, self.keys[at] = self.keys[at], next(self.fresh_keys)
        return deleted, None

    def write(self):
        pairs, chance = [self.change() for _ in range(BATCH_RECORDS)], self.rng.random()
        if chance < 0.1:
            self.topic.transact(pairs, commit=True)
        else:
            self.topic.write(pairs, zipped=chance < 0.4)
        if chance > 0.9:
            self.topic.transact([(key, self.rng.choice((None, b"aborted")))
                                 for key in self.rng.sample(self.keys, BATCH_RECORDS)], commit=False)

    @contextlib.contextmanager
    def running(self):
        """Each batch is retried until it is acknowledged, so no outcome is unknown afterwards."""
        ending = threading.Event()

        def run():
            while not ending.wait(0.05):
                self.write()

        with concurrent.futures.ThreadPoolExecutor(1) as thread:
            work = thread.submit(run)
            try:
                yield
            finally:
                ending.set()
                work.result()


def has_unlisted_file(node):
    """A compacted file that the list does not name belongs to an unfinished pass or copy."""
    for name in glob.glob(f"{node.data_dir}/segments/{TOPIC}/0/compacted/*.cmp"):
        path = pathlib.Path(name)
        file_id, listed = int(path.stem.partition("_")[2]).to_bytes(8, "little"), path.with_name("list")
        try:
            if file_id not in listed.read_bytes():
                return True
        except FileNotFoundError:
            return True
    return False


class Kills(harness.Test):
    KIND, NODES, CYCLES = "pass-kill", 1, 4

    def setUp(self):
        self.rng = random.Random(harness.seed())
        self.counts = collections.Counter()
        settings = campaign.config(self.rng, (
            f"[disk]\nballast_bytes = 0\n{keyed_topic.NO_GRACE}"
            f'[compaction]\nkey_map_bytes = "{self.rng.choice(("4KiB", "1MiB"))}"\n'))
        self.cluster = clusters.Cluster(self.NODES, settings, each=self.options_of)
        self.addCleanup(self.cluster.kill)
        self.cluster[1].configure(alone=self.NODES == 1)
        self.cluster.start()
        self.topic = keyed_topic.KeyedTopic(self.cluster, TOPIC).create(SETTINGS)
        self.log = self.cluster[1].lnc("--json", "topic", "describe", TOPIC).json_lines()[0]["id"]

    def options_of(self, number):
        return {}

    def interrupt(self, node, numbers, steps):
        """Crashes the nodes `numbers` while `node` replaces compacted files. Starts `node` if it is down."""
        if not node.running():
            node.launch()

        def is_caught():
            if has_unlisted_file(node):
                time.sleep(0.005 * self.rng.random() ** 3)
                harness.freeze(node.process)
                if has_unlisted_file(node):
                    return True
                node.process.send_signal(signal.SIGCONT)
            return False

        wait_for(is_caught, what=f"node {node.number} writes a compacted file", every=0.0005,
                 show=self.topic.status)
        self.cluster.kill(numbers)
        self.counts["interrupted"] += 1

    def fault(self):
        """In a cluster the faults take turns: a long absence, a crash of all nodes, and one of one node."""
        self.assertEqual(len(self.cluster.running()), self.NODES, "a node has ended")
        node, turn = self.rng.choice(list(self.cluster)), self.counts["cycles"] % 3
        numbers = list(self.cluster.nodes) if turn == 1 else [node.number]
        self.interrupt(node, numbers, PASS_STEPS)
        if self.NODES > 1 and turn == 0:
            self.topic.wait_clean(end=self.topic.written[0][-1][0] + 5 * BATCH_RECORDS)
            self.interrupt(node, numbers, COPY_STEPS)
        self.cluster.start(numbers)

    def leads(self, node):
        return self.NODES == 1 or self.cluster.leader_of(self.log) is node

    def read_replica(self, node):
        """Only a leader serves reads, so the node becomes the leader. A read that overlaps passes may miss a
        tombstone after delete.retention.ms, so two reads must agree."""
        def read():
            if not self.leads(node):
                node.lnc("cluster", "transfer", f"{TOPIC}/0", node.number)
            if not self.leads(node):
                return None
            records = self.topic.records()
            return records == self.topic.records() and self.leads(node) and records

        return wait_for(read, what=f"node {node.number} leads, and its records stay the same",
                        every=0.02)

    def verify(self):
        written, expected = self.topic.written[0], self.topic.expected()
        wait_for(lambda: self.topic.records(offset=written[-1][0]))
        for node in self.cluster:
            records = self.read_replica(node)
            table, offsets = keyed_topic.table_of(records), [record[0] for record in records]
            faults = {"lost": [key for key in expected if table.get(key) != expected[key]],
                      "returned": sorted(table.keys() - expected.keys()),
                      "not committed": [record[:2] for record in set(records).difference(written)]}
            self.assertFalse(any(faults.values()), f"node {node.number}, {self.counts}: {faults}")
            self.assertEqual(offsets, sorted(set(offsets)))

    def test_no_newest_value_is_lost_and_no_deleted_key_returns(self):
        cycles, seconds = campaign.bounds(self.CYCLES, 5)
        writer, ends = Writer(self.topic, self.rng.getrandbits(32)), time.monotonic() + seconds
        while self.counts["cycles"] < cycles and time.monotonic() < ends:
            with writer.running():
                self.fault()
            self.topic.write([(b"end", b"%d" % self.counts["cycles"])])
            self.verify()
            self.counts["cycles"] += 1

        written, live = self.topic.written[0], len(self.topic.expected())
        for node in self.cluster:
            wait_for(
                lambda at=node: len(self.read_replica(at)) == live and not has_unlisted_file(at),
                what=f"node {node.number} has no old records or files", show=self.topic.status)
        self.verify()
        self.assertEqual(set(self.cluster.stop().values()), {0})
        for node, words in itertools.product(self.cluster, cluster_campaign.NEVER):
            self.assertFalse(words in node.log(), f"node {node.number} says: {words}")
        print("TALLY " + json.dumps({
            "kind": self.KIND, **self.counts, "acknowledged": len(written), "found": live, "unanswered": 0,
            "refused": 0, "megabytes": sum(len(value or b"") for *_, value in written) // 1_000_000}))


class PowerCuts(Kills):
    """The file system holds a pass at one of its steps until the crash. Some crashes are only kills, which
    leave unsynced files for the next start and the next power cut."""

    KIND = "pass-power"

    def setUp(self):
        self.disks = {}
        super().setUp()

    def options_of(self, number):
        self.disks[number] = disk = dropfs.DropFs(16_384)
        self.addCleanup(disk.close)
        return {"data_dir": os.path.join(disk.path, "data")}

    def interrupt(self, node, numbers, steps):
        (operation, pattern), disk = self.rng.choice(steps), self.disks[node.number]
        disk.delay(operation, 60_000, pattern, skip=self.rng.randrange(3) if node.running() else 0, times=1)
        if not node.running():
            node.launch()
        wait_for(lambda: any(disk.hits().values()), every=0.02,
                 what=f"node {node.number} reaches {operation} of {pattern}")
        self.counts["interrupted"] += 1
        without_power = [self.disks[number] for number in numbers if self.rng.random() < 0.8]
        for each in without_power:
            self.counts.update(each.cut(self.rng.choice((None, self.rng.getrandbits(32)))))
        node.process.kill()  # The process ends only when the held operation returns.
        disk.clear()
        self.cluster.kill(numbers)
        for each in without_power:
            each.revive()


class ClusterKills(Kills):
    NODES, CYCLES = 3, 2


class ClusterPowerCuts(PowerCuts):
    NODES, CYCLES = 3, 2


if __name__ == "__main__":
    harness.main()
