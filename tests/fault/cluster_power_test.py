"""Power cuts in a cluster, every node on a dropfs of its own: of one node, and of all at once, as
when a room loses its power. What a majority has acknowledged was synced on a majority.

    cluster_power_test.py <bindir>     LANCE_CYCLES and LANCE_SECONDS bound it, LANCE_SEED replays
"""

import os
import time

from tests.fault import cluster_campaign, dropfs
from tests.system.lib import harness


class ClusterPower(harness.Test):
    def test_nothing_acknowledged_is_lost_doubled_or_moved(self):
        self.disks = {number: dropfs.DropFs() for number in (1, 2, 3)}
        for disk in self.disks.values():
            self.addCleanup(disk.close)
        run = cluster_campaign.Run(
            self, "power", cycles=3, seconds=8,
            each=lambda number: {"data_dir": os.path.join(self.disks[number].path, "data")})
        # A cut between a sync and the next write loses no sector.
        run.repeat(self.cycle, happened=lambda: run.extra.get("sectors_lost", 0) > 0)
        run.judge()
        self.assertGreater(run.extra["sectors_lost"], 0, "no cut took anything")

    def victims(self, rng):
        return rng.choice(([rng.randrange(1, 4)], [1, 2, 3]))

    def cycle(self, run):
        rng = run.rng
        numbers = self.victims(rng)
        for number in numbers:
            did = self.disks[number].cut(rng.choice((None, rng.getrandbits(32))))
            for word, count in did.items():
                run.count(word, count)
            run.count("cuts")
        time.sleep(rng.choice((0, 0.02)))
        run.cluster.kill(numbers)
        for number in numbers:
            self.disks[number].revive()
        if len(numbers) == 1:
            run.acknowledges()
        run.cluster.start(numbers)
        run.acknowledges()


class ClusterRoom(ClusterPower):
    def victims(self, rng):
        return [1, 2, 3]


if __name__ == "__main__":
    harness.main()
