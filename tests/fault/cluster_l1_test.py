"""Mode L1 loses no more than its bound when idle and busy leaders are paused or cut off.

    cluster_l1_test.py <bindir> [TestClass]

LANCE_CYCLES and LANCE_SECONDS bound the run, and LANCE_SEED replays it.
"""

import contextlib
import itertools

from tests.fault import cluster_campaign, l1_bound, l1_probe, netns
from tests.system.lib import harness


class Bound(harness.Test):
    @staticmethod
    def findings(times, read_at, stored=b"other", streak=lambda _: 0):
        writes = [l1_bound.Write(b"own", offset, *pair, streak(offset))
                  for offset, pair in enumerate(times)]
        log = dict.fromkeys(range(len(times)), l1_bound.Read(stored, read_at))
        return "".join(l1_bound.findings(writes, log))

    def test_a_deposed_leader_has_one_election_timeout(self):
        self.assertEqual(self.findings([(10.9, 11)], read_at=10), "")
        self.assertIn("deposed leader", self.findings([(11.1, 11.2)], read_at=10))

    def test_a_leader_without_a_majority_has_to_stop(self):
        times = [(tenth / 10, tenth / 10 + 0.01) for tenth in range(30)]
        self.assertEqual(self.findings(times[:20], read_at=10), "")
        self.assertIn("without a majority", self.findings(times, read_at=10))
        self.assertEqual(self.findings(times, read_at=10, stored=b"own"), "")
        self.assertEqual(self.findings(times, read_at=10, streak=lambda offset: offset // 10), "")

    def test_slow_responses_are_no_finding(self):
        self.assertEqual(self.findings([(0, 4), (4, 8), (8, 60)], read_at=10), "")


class ClusterDeposed(harness.Test):
    def test_losses_stay_within_the_bound(self):
        self.net = self.enterContext(contextlib.closing(netns.Network()))
        self.enterContext(self.net.as_client())
        run = cluster_campaign.Run(self, "deposed", cycles=4, seconds=30, mode="L1",
                                   hosts=[self.net.host(number) for number in (1, 2, 3)],
                                   each=lambda number: {"wrapper": self.net.inside(number)})
        cases = list(itertools.product((l1_probe.paused, self.cut_off), (True, False)))
        run.rng.shuffle(cases)
        run.repeat(lambda run: run.probe.depose_leader(*cases[run.cycles % len(cases)]))
        run.judge()

    @contextlib.contextmanager
    def cut_off(self, node):
        for other in {1, 2, 3} - {node.number}:
            self.net.part(node.number, other)
        yield
        self.net.heal()


if __name__ == "__main__":
    harness.main()
