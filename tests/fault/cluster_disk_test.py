"""One node's disk gives trouble, and the cluster goes on: it is slow, it hangs, it is full, it
fails.

    cluster_disk_test.py <bindir>     LANCE_CYCLES and LANCE_SECONDS bound it, LANCE_SEED replays
"""

import os
import time

from tests.fault import cluster_campaign, dropfs
from tests.system.lib import harness

EVICTION_ATTEMPTS, EVICTION_SECONDS = 8, 10


class ClusterDisk(harness.Test):
    def begin(self, **bounds):
        self.disks = {number: dropfs.DropFs() for number in (1, 2, 3)}
        for disk in self.disks.values():
            self.addCleanup(disk.close)
        return cluster_campaign.Run(
            self, "disk", **bounds,
            each=lambda number: {"data_dir": os.path.join(self.disks[number].path, "data")})

    def test_two_good_disks_are_enough(self):
        run = self.begin(cycles=4, seconds=10)
        run.repeat(self.cycle)
        run.judge()

    def test_a_full_leader_does_not_keep_the_log_from_followers_that_read_segments(self):
        run = self.begin(cycles=1, seconds=10)
        run.repeat(self.fill_a_leader_with_slow_followers)
        run.judge()

    # What the leader's disk does not take stands in no segment, so such followers never get it.
    def fill_a_leader_with_slow_followers(self, run):
        leader, others = self.evict_followers(run)
        log = run.cluster[leader].log
        self.disks[leader].fail("write", "ENOSPC")
        self.assertTrue(harness.wait_until(lambda: "from=open to=stalled" in log(), 10))
        for disk in others:
            disk.clear()
        run.acknowledges()
        self.disks[leader].clear()
        run.cluster.wait_whole(behind=100)

    def evict_followers(self, run):
        """Returns the leader's number and its followers' disks, which stay slow.

        A follower is late after five times the median flush of the replicas. When both followers
        have reported a slow flush, neither is late any more. So the leader evicts them during their
        first slow flush or never, and the next attempt must begin with fast disks."""
        changed = "event=follower_changed log=1 "  # The workload writes to log 1.
        for _ in range(EVICTION_ATTEMPTS):
            leader = run.cluster.wait_leader(1)
            others = [disk for number, disk in self.disks.items() if number != leader.number]
            wanted = leader.log().count(changed) + 2
            for disk in others:
                disk.delay("fsync", 900)  # An eviction takes 300 ms without progress.
            if harness.wait_up_to(lambda it=leader, count=wanted: it.log().count(changed) >= count,
                                  EVICTION_SECONDS):
                return leader.number, others
            for disk in others:
                disk.clear()
            run.cluster.wait_whole(behind=100)
        raise AssertionError(f"the followers are not evicted in {EVICTION_ATTEMPTS} attempts")

    def cycle(self, run):
        rng = run.rng
        number = rng.randrange(1, 4)
        disk = self.disks[number]
        trouble = rng.choice((self.slow, self.hanging, self.full, self.failing))
        run.count(trouble.__name__)
        trouble(disk, rng)
        time.sleep(0.5 * rng.random())
        run.acknowledges()
        disk.clear()
        # A copy whose disk failed recovers by itself, and takes the rest from the others.
        run.cluster.wait_whole(behind=100)
        run.acknowledges()

    @staticmethod
    def slow(disk, rng):
        disk.delay("fsync", rng.choice((20, 100)))

    @staticmethod
    def hanging(disk, _):
        disk.delay("fsync", 1500, times=2)

    @staticmethod
    def full(disk, _):
        disk.fail("write", "ENOSPC")

    @staticmethod
    def failing(disk, rng):
        disk.fail(rng.choice(("write", "fsync")), "EIO", times=rng.choice((1, 0)))


if __name__ == "__main__":
    harness.main()
