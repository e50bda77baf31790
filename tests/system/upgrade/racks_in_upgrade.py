"""Leaders send consumers to the followers in their racks from format level 5 on. Until then they
serve such consumers themselves. upgrade_test.py calls this."""

from tests.kafka import raw
from tests.system.lib import harness
from tests.system.upgrade import upgrade_feature

TOPIC = "idle"


def rack_of(number: int) -> str:
    return f"rack-{number}"


class RackReads(upgrade_feature.Feature):
    LEVELS = (4,)

    def read_replicas(self) -> set[int]:
        """Asks each node for each rack, and returns the read replicas of the answers."""
        cluster = self.test.cluster
        answers = [raw.fetch_in_rack(node.client_address, TOPIC, 0, rack_of(number))
                   for node in cluster.running() for number in cluster.nodes]
        return {replica for error, replica, _ in answers if error == 0}

    def check_before_finish(self) -> None:
        self.test.assertEqual(harness.wait_until(self.read_replicas, 30, 0.2), {-1})

    def check_after_finish(self) -> None:
        self.test.assertTrue(harness.wait_until(lambda: self.read_replicas() - {-1}, 30, 0.2))
