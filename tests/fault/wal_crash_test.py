"""Crashes with 1,000 busy partitions, whose acknowledged batches lie in write-ahead logs: kills, and
power cuts on dropfs and on a real ext4 and XFS; of one node and of three at once; a second time
during the replay; and on a full disk.

    wal_crash_test.py <bindir> [TestClass]    LANCE_CYCLES and LANCE_SECONDS bound it, LANCE_SEED replays
"""

import errno
import glob
import json
import os
import random
import time

from tests.fault import campaign, dropfs, real_fs
from tests.k8s import confined
from tests.system.lib import busy_partitions, clusters, harness
from tests.system.lib.waiting import wait_for

CYCLES, SECONDS = campaign.bounds(cycles=1, seconds=20)
PARTITIONS = 1000
QUICK_CLUSTER_PARTITIONS = 240  # Three nodes on simulated disks take minutes for 1,000.
ATTEMPTS = 3  # A run that has proven nothing gets so many cycles, however long they take.
EXIT_FULL = 10
IO = "[io]\nsegment_bytes = 33554432\npreallocate = 0\n"
DISK = '[disk]\nballast_bytes = "16MiB"\nstop_writes = 0.999\n'
DROPFS_MEGABYTES = 16_384  # Space that is only allocated takes no memory.


class Crashes(harness.Test):
    """The subclasses say which file systems the nodes have. None stands for the machine's own, on
    which nodes are only killed."""

    ABSTRACT = True
    KIND = ""
    DISKS = (None,)

    def setUp(self):
        self.rng = random.Random(harness.seed())
        self.disks = [self.mount(kind) for kind in self.DISKS if kind]
        # The small write-ahead log goes round within a cycle, and the large one does not.
        settings = (f'{IO}wal_bytes = "{self.rng.choice((4, 4, 64))}MiB"\n'
                    f'backend = "{self.rng.choice(("auto", "auto", "pwritev"))}"\n'
                    f'o_direct = {self.rng.choice(("true", "true", "false"))}\n{DISK}')
        print("configuration: " + " ".join(settings.split("\n")), flush=True)

        def place(number):
            return {"data_dir": os.path.join(self.disks[number - 1].path, "data")} if self.disks else {}

        if len(self.DISKS) == 1:
            self.nodes = [harness.Broker(config=settings, **place(1))]
        else:
            self.nodes = list(clusters.Cluster(len(self.DISKS), "election_ms = 3000\n" + settings,
                                               each=place))
        for node in self.nodes:
            self.addCleanup(node.kill)
        self.counts = {"cycles": 0, "replayed_logs": 0, "interrupted_replays": 0}

    def mount(self, kind):
        disk = dropfs.DropFs(DROPFS_MEGABYTES) if kind == "dropfs" else real_fs.RealFs(kind)
        self.addCleanup(disk.close)
        return disk

    def test_nothing_acknowledged_is_lost(self):
        self.start()
        quick = CYCLES == 1 and len(self.disks) > 1
        self.topic = busy_partitions.BusyTopic(
            self.nodes, QUICK_CLUSTER_PARTITIONS if quick else PARTITIONS, self.rng.getrandbits(32))
        began = time.monotonic()
        while self.goes_on(time.monotonic() - began):
            self.topic.begin()
            time.sleep(0.3 * self.rng.random())
            self.fault()
            self.start()
            self.counts["replayed_logs"] += sum(map(busy_partitions.replayed_logs, self.nodes))
            self.topic.verify()
            self.counts["cycles"] += 1
        if self.counts["cycles"] > 1:
            self.topic.verify(whole=True)
        tally = self.topic.tally
        print("TALLY " + json.dumps({"kind": self.KIND, **self.counts, **tally,
                                     "megabytes": tally["bytes"] // 1_000_000}), flush=True)
        self.assertTrue(self.has_proven(), self.counts)

    def has_proven(self):
        return self.counts["replayed_logs"] > 0 and self.counts["interrupted_replays"] > 0

    def goes_on(self, seconds):
        if self.counts["cycles"] < CYCLES and seconds < SECONDS:
            return True
        return not self.has_proven() and (self.counts["cycles"] < ATTEMPTS or
                                          seconds < SECONDS + campaign.OVERTIME_SECONDS)

    def start(self):
        for node in self.nodes:
            node.launch()
        for node in self.nodes:
            node.wait_ready()

    def fault(self):
        self.crash()
        self.topic.end()
        for node in self.rng.sample(self.nodes, len(self.nodes)):
            if self.counts["interrupted_replays"] == 0 or self.rng.random() < 0.5 / len(self.nodes):
                self.crash_during_replay(node)

    def crash(self):
        for disk in self.disks:
            disk.cut(self.rng.choice((None, self.rng.getrandbits(32))))
        if self.disks:
            time.sleep(0.1)  # A batch that is acknowledged without power will be missed.
        for node in self.nodes:
            node.kill()
        for disk in self.disks:
            disk.revive()

    def crash_during_replay(self, node):
        """The replay extends the index of each log that it has flushed, and removes the write-ahead
        log at its end."""
        indexes = glob.glob(os.path.join(node.data_dir, "segments", "busy", "*0", "*.idx"))

        def indexed_bytes():
            return sum(map(size_or_zero, indexes))

        before = indexed_bytes()
        node.launch()
        wait_for(lambda: (indexed_bytes() != before or not node.running()
                          or not busy_partitions.wal_files(node)),
                 what="the replay has begun", every=0.001, show=node.log_tail)
        self.assertTrue(node.running(), node.log_tail())
        self.crash()
        self.counts["interrupted_replays"] += bool(busy_partitions.wal_files(node))


def size_or_zero(path):
    try:
        return os.path.getsize(path)
    except FileNotFoundError:
        return 0


class Kills(Crashes):
    KIND = "wal-kill"


class PowerCuts(Crashes):
    KIND, DISKS = "wal-power", ("dropfs",)


class Ext4(Crashes):
    KIND, DISKS = "ext4", ("ext4",)


class Xfs(Crashes):
    KIND, DISKS = "xfs", ("xfs",)


class FullDisk(Crashes):
    """Another program takes the last block under load, and then the power is cut."""

    KIND, DISKS = "wal-full", ("ext4",)

    def has_proven(self):
        return self.counts["replayed_logs"] > 0

    def fault(self):
        (node,), filler = self.nodes, os.path.join(self.disks[0].path, "filler")
        self.fill(filler)
        time.sleep(0.5 * self.rng.random())
        self.crash()
        self.topic.end()
        self.fill(filler)
        try:
            self.counts["replayed_logs"] += busy_partitions.replayed_logs(node.start())
        except harness.StartFailed as failed:
            self.assertEqual(failed.code, EXIT_FULL, failed.log)
        self.crash()
        os.unlink(filler)

    @staticmethod
    def fill(path):
        with open(path, "ab") as file:
            step = 1 << 30
            while step >= 4096:
                try:
                    os.posix_fallocate(file.fileno(), os.path.getsize(path), step)
                except OSError as error:
                    if error.errno != errno.ENOSPC:
                        raise
                    step //= 2
            os.fsync(file.fileno())


class ClusterKills(Crashes):
    KIND, DISKS = "wal-kill", (None,) * 3


class ClusterPowerCuts(Crashes):
    KIND, DISKS = "wal-power", ("dropfs",) * 3


class ClusterRealDisks(Crashes):
    KIND, DISKS = "ext4-xfs", ("ext4", "xfs", "ext4")


if __name__ == "__main__":
    # A mount namespace that another test makes meanwhile would keep a copy of a shared mount, and
    # with it the loop device.
    if confined.enter():
        confined.loopback_up()
    harness.main()
