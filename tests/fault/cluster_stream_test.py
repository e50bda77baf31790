"""Troubled connections between nodes: late, narrow, silent in one direction or both, coming and
going, reset, cut in the middle of a frame, damaged on the way. Clients reach every node all the
time.

    cluster_stream_test.py <bindir>     LANCE_CYCLES and LANCE_SECONDS bound it, LANCE_SEED replays
"""

import random
import time

from tests.fault import cluster_campaign, proxy
from tests.system.lib import clusters, harness, lwp

FIRE_SECONDS = 5.0  # until something is on its way that a fault can meet
AGAIN_SECONDS = 10.0
TOPIC_0 = 0  # is always there
BATCH_BYTES = 500  # what carries batches is not shorter; votes and beats are
REFUSALS = ("lance_peer_refusals_total", "lance_group_messages_refused_total")


class ClusterStream(harness.Test):
    def test_nothing_acknowledged_is_lost_doubled_or_moved(self):
        self.faults = (self.late, self.narrow, self.silent, self.one_way, self.down, self.reset,
                       self.truncate, self.flip, self.swap)
        self.hand = []
        self.between = proxy.Proxy()
        run = cluster_campaign.Run(self, "stream", cycles=len(self.faults), seconds=30,
                                   way=self.between.way)
        self.between.random = random.Random(run.seed)
        run.repeat(self.cycle)
        damages = self.between.did["flip"] + self.between.did["swap"]
        self.assertTrue(harness.wait_until(lambda: self.refused(run.cluster) >= damages, 5, 0.2),
                        f"of {damages} damages only {self.refused(run.cluster)} were refused")
        run.judge()

    @staticmethod
    def refused(cluster):
        """What nodes say that they did not take."""
        return sum(node.metrics().value(name) for node in cluster for name in REFUSALS)

    def cycle(self, run):
        """Each fault comes once, in any order, before one comes again: between two nodes, or
        between one and all others."""
        if not self.hand:
            self.hand = run.rng.sample(self.faults, len(self.faults))
        fault = self.hand.pop()
        one, two, three = run.rng.sample((1, 2, 3), 3)
        lines = [self.between.line(one, two)]
        if run.rng.random() < 0.5:
            lines.append(self.between.line(one, three))
        name, did = fault.__name__, self.between.did
        before = did[name]
        fault(run.rng, lines)

        def met():
            if did[name] == before and name in ("reset", "down"):
                # A reset or an outage hits no connection while a node still waits to reconnect.
                fault(run.rng, lines)
            return did[name] > before

        if not harness.wait_until(met, FIRE_SECONDS, 0.2):
            raise AssertionError(f"{name} met nothing")
        run.count(name)
        run.acknowledges()
        time.sleep(run.rng.random() * run.rng.choice((0.2, 1)))
        self.between.heal()
        run.acknowledges()

    def late(self, rng, lines):
        for line in lines:
            line.late(rng.choice((5, 50, 200)), rng.choice((0, 50)))

    def narrow(self, rng, lines):
        for line in lines:
            line.narrow(rng.choice((20_000, 200_000)))

    def silent(self, rng, lines):
        for line in lines:
            line.silent()
        self.wait(rng)

    def one_way(self, rng, lines):
        direction = rng.choice(proxy.DIRECTIONS)
        for line in lines:
            line.one_way(direction)
        self.wait(rng)

    @staticmethod
    def wait(rng):
        """Long enough, at times, to be taken for dead."""
        time.sleep(rng.random() * rng.choice((0, 0, 6)))

    def down(self, rng, lines):
        for _ in range(rng.randrange(1, 4)):
            for line in lines:
                line.down()
            time.sleep(0.5 * rng.random())
            self.between.heal()
            time.sleep(0.3 * rng.random())

    def reset(self, _, lines):
        for line in lines:
            line.reset()

    def truncate(self, rng, lines):
        self.damage(rng, lines, "truncate")

    def flip(self, rng, lines):
        self.damage(rng, lines, "flip")

    def swap(self, rng, lines):
        self.damage(rng, lines, "swap")

    @staticmethod
    def damage(rng, lines, how):
        """Between two followers there are no batches; from one node to all others there are."""
        least = BATCH_BYTES if len(lines) > 1 and rng.random() < 0.7 else proxy.HEADER_BYTES
        for line in lines:
            line.damage(how, least)


class ThroughAnother(harness.Test):
    """A client of a node that does not lead: its frames go on to the leader, and answers back."""

    def test_frames_arrive_as_they_were_or_are_answered_for_soon(self):
        between = proxy.Proxy()
        with clusters.Cluster(way=between.way) as cluster:
            leader = cluster.wait_healthy().wait_leader(TOPIC_0)
            other = next(node for node in cluster if node is not leader)
            line = between.line(leader.number, other.number)
            large = bytes(range(256)) * 256
            with other.client() as client:
                line.damage("flip", len(large) // 2)
                # The client has not said hello: it is told so in the word that makes it try again.
                told = self.assert_refused("FORWARD_FAILED", client.ingest, large, TOPIC_0)
                self.assertIn("may be stored", told.text)
                self.through(client.ingest, large, TOPIC_0)
                self.assertTrue(harness.wait_until(lambda: client.end(TOPIC_0), AGAIN_SECONDS))
                cluster.wait_whole()  # The next flip must not hit the batch's way to a follower.
                line.damage("flip", len(large) // 2)
                self.assert_refused("FORWARD_FAILED", client.read_all, TOPIC_0)
                self.assertEqual(self.through(client.read_all, TOPIC_0), large)
                self.assertEqual(between.did["flip"], 2)

                for node in cluster:
                    if node is not leader:
                        between.line(leader.number, node.number).silent()
                # Within the client's patience of ten seconds.
                told = self.assert_refused("FORWARD_FAILED", client.ingest, b"lost", TOPIC_0)
                self.assertIn("may be stored", told.text)
                self.through(client.ingest, b"found", TOPIC_0)

    def through(self, deed, *arguments):
        """The deed's result, once nodes are connected again and one leads."""
        def tried():
            try:
                return deed(*arguments)
            except lwp.Refused as refused:
                self.assertEqual(refused.code, "FORWARD_FAILED", refused.text)
                return None

        found = harness.wait_until(tried, AGAIN_SECONDS)
        self.assertTrue(found, "the way to the leader is not found again")
        return found


if __name__ == "__main__":
    harness.main()
