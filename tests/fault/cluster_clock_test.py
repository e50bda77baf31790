"""One node's wall clock jumps by hours, ahead and behind, while it leads and while it follows.
Clocks carry no safety: nobody is elected for it, and no batch is lost or doubled.

    cluster_clock_test.py <bindir>     LANCE_CYCLES and LANCE_SECONDS bound it, LANCE_SEED replays
"""

import os
import struct
import time
import unittest

from tests.fault import cluster_campaign
from tests.system.lib import clusters, harness

LOG = 1  # of the workload's topic, the first one that is made
HOUR_NS = 3600 * 10**9
ELECTION_MS = 4000  # or who merely stands still for a second is taken for harm
SETTLE_SECONDS = ELECTION_MS / 1000 + 0.1  # an election time: who took the jump for silence has acted by then


class Clock:
    """A node's own: what harness.Broker is to be started with, and its shift."""

    def __init__(self, directory, number):
        library = harness.program("shifted_clock.so")
        if not os.path.exists(library):
            raise unittest.SkipTest(f"{library} was not built")
        self.path = os.path.join(directory, f"clock-{number}")
        self.jump(0)
        self.options = {"env": {"LD_PRELOAD": library, "SHIFTED_CLOCK": self.path}}

    def jump(self, hours):
        """To so many hours from everybody else's time."""
        with open(self.path, "r+b" if os.path.exists(self.path) else "wb") as file:
            file.write(struct.pack("=q", int(hours * HOUR_NS)))


class ClusterClock(harness.Test):
    def test_a_clock_that_jumps_does_no_harm(self):
        directory = harness.temp_dir()
        self.clocks = {number: Clock(directory, number) for number in (1, 2, 3)}
        run = cluster_campaign.Run(self, "clock", cycles=1, seconds=10, more=f"election_ms = {ELECTION_MS}\n" + clusters.SMALL_NODES,
                                   each=lambda number: self.clocks[number].options)
        run.cluster.wait_leader(0)  # of the default topic; its first election is no harm done
        run.repeat(self.cycle)
        run.judge()
        self.assertGreater(self.latest_time_ns(run.cluster[1]), time.time_ns() + HOUR_NS,
                           "no leader's clock was ahead")

    def cycle(self, run):
        """The leader's clock, and then by turns a follower's."""
        leader = run.cluster.wait_leader(LOG)
        node = leader if run.cycles % 2 == 0 else run.rng.choice(
            [each for each in run.cluster if each is not leader])
        for hours in (run.rng.uniform(2, 48), -run.rng.uniform(2, 48), 0):
            before = self.elections(run.cluster)
            self.clocks[node.number].jump(hours)
            run.count("jumps")
            time.sleep(SETTLE_SECONDS)
            run.acknowledges()
            self.assertEqual(self.elections(run.cluster), before,
                             f"a jump to {hours:+.1f} hours on node {node.number}")

    @staticmethod
    def elections(cluster):
        return sum(node.log().count("event=leadership_gained ") for node in cluster)

    @staticmethod
    def latest_time_ns(node):
        """That any batch of the workload's log has."""
        latest = 0
        for path in node.segments():
            if f"/{cluster_campaign.TOPIC}/" not in path:
                continue
            for batch in harness.lnc("--json", "segment", "dump", path).json_lines():
                latest = max(latest, batch["time_ns"])
        return latest


if __name__ == "__main__":
    harness.main()
