"""Cut networks: a node alone, two nodes that do not hear each other, one way only, cuts that come
and go, connections that are reset. Clients reach every node all the time.

    cluster_net_test.py <bindir>     LANCE_CYCLES and LANCE_SECONDS bound it, LANCE_SEED replays
"""

import time

from tests.fault import cluster_campaign, netns
from tests.system.lib import harness


class ClusterNet(harness.Test):
    def test_nothing_acknowledged_is_lost_doubled_or_moved(self):
        self.net = netns.Network()
        self.addCleanup(self.net.close)
        run = cluster_campaign.Run(
            self, "net", cycles=4, seconds=10, prefix=self.net.inside(),
            hosts=[self.net.host(number) for number in (1, 2, 3)],
            each=lambda number: {"wrapper": self.net.inside(number)})
        run.repeat(self.cycle)
        run.judge()

    def cycle(self, run):
        rng = run.rng
        fault = rng.choice((self.alone, self.parted, self.one_way, self.flapping, self.reset))
        run.count(fault.__name__)
        fault(run, *rng.sample((1, 2, 3), 3))
        run.acknowledges()
        time.sleep(rng.random() * rng.choice((0.2, 2)))
        self.net.heal()
        run.acknowledges()

    def alone(self, _, one, two, three):
        self.net.part(one, two)
        self.net.part(one, three)

    def parted(self, _, one, two, __):
        self.net.part(one, two)

    def one_way(self, _, one, two, __):
        self.net.cut(one, two)

    def flapping(self, run, one, two, three):
        for _ in range(run.rng.randrange(2, 6)):
            self.net.part(one, two)
            self.net.part(one, three)
            time.sleep(run.rng.random())
            self.net.heal()
            time.sleep(0.3 * run.rng.random())

    def reset(self, run, one, two, three):
        if self.net.reset(one, two) | self.net.reset(one, three):
            run.count("connections_reset")


if __name__ == "__main__":
    harness.main()
