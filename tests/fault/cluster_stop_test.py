"""Nodes that stand still for a while (SIGSTOP), and nodes that are restarted one after the other
(SIGTERM), as for an upgrade.

    cluster_stop_test.py <bindir>     LANCE_CYCLES and LANCE_SECONDS bound it, LANCE_SEED replays
"""

import signal
import time

from tests.fault import cluster_campaign
from tests.system.lib import harness


class ClusterStop(harness.Test):
    def test_a_node_that_stood_still_does_no_harm(self):
        run = cluster_campaign.Run(self, "stop", cycles=4, seconds=8)
        run.repeat(self.stop_one)
        run.judge()

    def stop_one(self, run):
        node = run.cluster[run.rng.randrange(1, 4)]
        node.process.send_signal(signal.SIGSTOP)
        run.count("stops")
        time.sleep(run.rng.choice((0.1, 1, 4)) * run.rng.random())
        if run.rng.random() < 0.2:
            node.kill()
            node.start()
        else:
            node.process.send_signal(signal.SIGCONT)
        run.acknowledges()


class ClusterFrozen(harness.Test):
    def test_a_leader_that_stands_still_is_left(self):
        run = cluster_campaign.Run(self, "frozen", cycles=2, seconds=15)
        run.repeat(self.freeze_leader)
        run.judge()

    def freeze_leader(self, run):
        leader = run.cluster.wait_leader(1)  # of the workload's topic
        leader.process.send_signal(signal.SIGSTOP)
        run.count("stops")
        try:
            run.acknowledges()  # by another one: producers were connected to this one
        finally:
            leader.process.send_signal(signal.SIGCONT)
        run.cluster.wait_healthy()


class ClusterRoll(harness.Test):
    def test_restarts_in_turn_are_hardly_noticed(self):
        run = cluster_campaign.Run(self, "roll", cycles=1, seconds=10)
        run.repeat(self.restart_each)
        run.judge()

    def restart_each(self, run):
        for node in run.rng.sample(list(run.cluster), 3):
            code = node.stop()
            self.assertEqual(code, 0, f"SIGTERM ended node {node.number} with {code}")
            run.count("restarts")
            run.acknowledges()
            node.start()
            run.cluster.wait_healthy()


if __name__ == "__main__":
    harness.main()
