"""kill -9 in a cluster: of the leader, of a follower, of two at once, of all; starts that are
killed; nodes that come back without their data.

    cluster_kill_test.py <bindir>     LANCE_CYCLES and LANCE_SECONDS bound it, LANCE_SEED replays
"""

import time

from tests.fault import cluster_campaign
from tests.system.lib import harness

LOG = 1  # of the workload's topic, the first one that is made


class ClusterKill(harness.Test):
    def test_nothing_acknowledged_is_lost_doubled_or_moved(self):
        run = cluster_campaign.Run(self, "kill", cycles=4, seconds=8, mode=None)
        run.repeat(self.cycle)
        run.judge()

    def cycle(self, run):
        rng, cluster = run.rng, run.cluster
        leader = cluster.leader_of(LOG) or cluster[1]
        followers = [node for node in cluster if node is not leader]
        victims = rng.choice(([leader], [leader], [rng.choice(followers)], followers,
                              [leader, rng.choice(followers)], list(cluster)))
        numbers = [node.number for node in victims]
        cluster.kill(numbers)
        run.count("kills", len(numbers))
        if len(numbers) == 1:
            run.acknowledges()
        time.sleep(rng.random() * rng.choice((0, 1)))
        if rng.random() < 0.3:  # the start itself is hit
            cluster.launch(numbers)
            time.sleep(0.5 * rng.random())
            cluster.kill(numbers)
            run.count("kills", len(numbers))
        cluster.start(numbers)
        if rng.random() < 0.7:  # else the next one comes while they still catch up
            run.acknowledges()


class ClusterLeader(harness.Test):
    def test_another_node_goes_on(self):
        run = cluster_campaign.Run(self, "leader", cycles=3, seconds=10)
        run.repeat(self.kill_leader)
        run.judge()

    def kill_leader(self, run):
        leader = run.cluster.wait_leader(LOG)
        run.cluster.kill([leader.number])
        run.count("kills")
        run.acknowledges()
        run.cluster.start([leader.number]).wait_healthy()


class ClusterWipe(harness.Test):
    def test_a_node_without_its_data_is_copied_anew(self):
        run = cluster_campaign.Run(self, "wipe", cycles=2, seconds=12)
        run.repeat(self.wipe_one)
        run.judge()

    def wipe_one(self, run):
        number = run.rng.randrange(1, 4)
        run.cluster.kill([number])
        run.cluster.wipe(number)
        run.count("wipes")
        run.acknowledges()
        # Some thousand records are under way at any time.
        run.cluster.start([number]).wait_whole(behind=cluster_campaign.RATE)


if __name__ == "__main__":
    harness.main()
