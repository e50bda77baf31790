"""A move raises a partition's replication factor only after the upgrade is finished."""

from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for
from tests.system.upgrade import upgrade_feature

TOPIC = "resized"


class PartitionFactor(upgrade_feature.GatedFeature):
    LEVELS = upgrade_feature.since(3)
    NEEDS = 6

    def wait_text(self, text: str, *words: str) -> None:
        wait_for(lambda: harness.lnc(*words, server=self.test.cluster.servers),
                 lambda told: text in told.text + told.errors if text else told.code == 0)

    def raise_factor(self, expected: str) -> None:
        self.wait_text("", "topic", "create", TOPIC, "--partitions=2", "--replicas=1")
        self.wait_text(expected, "cluster", "move", f"{TOPIC}/0", "1,2,3", "--wait")
        self.wait_text("", "topic", "delete", TOPIC, "--yes")

    def check_replaced(self, node: clusters.Node) -> None:
        """A move that keeps the factor works with a controller of either version."""
        self.wait_text("", "topic", "create", TOPIC, "--replicas=1")
        self.wait_text(f"replicas {node.number}", "cluster", "move", f"{TOPIC}/0", str(node.number))
        self.wait_text("", "topic", "delete", TOPIC, "--yes")

    def check_refused(self) -> None:
        self.raise_factor("lnc cluster upgrade --finish")

    def check_served(self) -> None:
        self.raise_factor("replicas 1,2,3")
