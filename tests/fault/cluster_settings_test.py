"""Nodes whose settings differ, and change with rolling restarts: every key that a data directory or
another node can notice.

    cluster_settings_test.py <bindir>     LANCE_CYCLES and LANCE_SECONDS bound it, LANCE_SEED replays
"""

from tests.fault import cluster_campaign
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

EXIT_UNAVAILABLE = 5
SETTINGS = {
    "IO_SEGMENT_BYTES": ("32MiB", "64MiB", "256MiB"),
    "IO_BATCH_SIZE": ("64KiB", "256KiB", "1MiB"),
    "IO_PREALLOCATE": ("0", "4MiB", "16MiB"),
    "IO_RECYCLE_BYTES": ("0", "64MiB"),
    "IO_O_DIRECT": ("true", "false"),
    "IO_BACKEND": ("auto", "pwritev"),
    "IO_BUFFER_BYTES": ("48MiB", "96MiB"),
    "IO_READ_CACHE": ("0", "0.1"),
    "IO_LINGER_US": ("0", "500"),
    "LANES_INGEST": ("0", "1"),
    "LANES_IO": ("0", "1", "2"),
    "NETWORK_MAX_FRAME_BYTES": ("1MiB", "16MiB"),
    "DURABILITY_LEVEL": ("fsync", "written"),
    "CLUSTER_RACK": ("", "a", "b"),
    "CLUSTER_ELECTION_MS": ("1000", "3000"),
    "CLUSTER_HEARTBEAT_MS": ("50", "200"),
    "CLUSTER_EVICT_MS": ("10", "100"),
    "GROUPS_PARTITIONS": ("1", "8"),
}


class ClusterSettings(harness.Test):
    def test_nodes_with_other_settings_have_the_same_records(self):
        run = cluster_campaign.Run(self, "settings", cycles=1, seconds=20)
        run.repeat(self.change_each)
        run.judge()

    def fill(self, run):
        """So much that segments end, at the size that their leader has chosen."""
        words = ("bench", "produce", "--topic", "filler", "--size", "60KiB", "--batch", "10",
                 "--window", "100", "--seconds", "1")
        # The benchmark does not retry, and leadership returns to the restarted node at any time.
        outcome = wait_for(lambda: harness.lnc(*words, server=run.cluster.servers),
                           lambda ended: ended.code != EXIT_UNAVAILABLE, what="one leader takes the load")
        self.assertEqual(outcome.code, 0, outcome)

    def change_each(self, run):
        if run.cycles == 0:
            made = harness.lnc("topic", "create", "filler", server=run.cluster.servers)
            self.assertEqual(made.code, 0, made)
        for node in run.rng.sample(list(run.cluster), 3):
            self.assertEqual(node.stop(), 0, f"SIGTERM ended node {node.number} badly")
            node.env = {"LANCE_" + key: run.rng.choice(values) for key, values in SETTINGS.items()}
            run.count("changes")
            run.acknowledges()
            wiped = run.rng.random() < 0.3
            if wiped:  # what the others have does not depend on its settings
                run.cluster.wipe(node.number)
                run.count("wipes")
            node.start()
            run.cluster.wait_healthy()
            self.fill(run)
            if wiped:
                run.cluster.wait_whole(behind=cluster_campaign.RATE)


if __name__ == "__main__":
    harness.main()
