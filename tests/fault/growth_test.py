"""A node with records becomes three and one again, while producers and a consumer group go on.

    growth_test.py <bindir>     LANCE_CYCLES and LANCE_SECONDS bound it, LANCE_SEED replays

Each cycle goes the way that docs/operation.md describes. Between its steps nodes are killed.
"""

import os

from tests.fault import cluster_campaign
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

COPY_SECONDS = 300  # lnc ends by itself when no replica comes nearer


class Run(cluster_campaign.Run):
    """Begins with the first node and one replica of everything."""

    def __init__(self, test):
        super().__init__(test, "grow", cycles=1, seconds=30, grows=True, first=0)

    def _begin(self, prefix):
        first = self.first = next(iter(self.cluster))
        alone = self.rng.random() < 0.5  # knows of no peers until it is to grow
        first.configure(alone=alone)
        first.start()
        # With L1 or L2, one disk has all that is acknowledged; later it is L2.
        mode = "L1" if alone else self.rng.choice(("L1", "L2"))
        self.lnc("topic", "create", cluster_campaign.TOPIC, "--replicas", "1", "--mode", mode)
        self.load = cluster_campaign.Load(
            self.cluster.servers, self.seed, os.path.join(self.root, "history"), None, prefix,
            more=("--members", "2"))
        self.acknowledges()
        if alone:
            first.stop()
            first.configure(alone=False)
            first.start()

    def lnc(self, *words):
        told = harness.lnc(*words, server=self.cluster.servers, timeout=COPY_SECONDS)
        if told.code != 0:
            raise AssertionError(f"lnc {' '.join(words)}: {told}")
        return told

    def kill_one(self, chance=0.5):
        """kill -9 of any node, and a new start."""
        if self.rng.random() < chance:
            self.cluster.restart([self.rng.choice(self.cluster.running()).number])
            self.count("kills")

    def disks(self):
        """On how many the topic is, as its leader says."""
        def voters():  # A new leader of __meta knows no voters until the topic's leader reports.
            (told,) = self.lnc("--json", "topic", "describe", cluster_campaign.TOPIC).json_lines()
            return told["partitions"][0].get("voters", [])

        return len(wait_for(voters, every=0.2))

    def grow(self):
        for node in self.cluster:
            if not node.running():
                self.cluster.add(node.number)
                self.kill_one()
        self.lnc("topic", "set", "--all", "--replicas", "3", "--mode", "L2")
        if self.disks() < 2:
            raise AssertionError("the new replicas were not waited for")
        self.kill_one()
        self.acknowledges()

    def shrink(self):
        self.lnc("topic", "set", "--all", "--replicas", "1")
        others = [node for node in self.cluster if node is not self.first]
        self.rng.shuffle(others)
        for node in others:
            self.kill_one()
            self.cluster.remove(node.number)
            if self.rng.random() < 0.5:  # else it comes back with what it had
                self.cluster.wipe(node.number)
                self.count("wipes")
        self.kill_one()
        self.acknowledges()


class Growth(harness.Test):
    def test_nothing_acknowledged_is_lost_while_one_node_becomes_three_and_one_again(self):
        run = Run(self)
        run.repeat(self.cycle)
        run.guarded(run.grow)  # to be compared: every node has all of it
        run.judge()

    def cycle(self, run):
        run.grow()
        run.shrink()


if __name__ == "__main__":
    harness.main()
