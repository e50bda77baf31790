"""Leaders send consumers to the followers in their racks from format level 5 on. Until then they
serve such consumers themselves. upgrade_test.py calls this."""

from tests.kafka import raw
from tests.system.lib.waiting import wait_for
from tests.system.upgrade import upgrade_feature

TOPIC = "idle"


def rack_of(number: int) -> str:
    return f"rack-{number}"


class RackReads(upgrade_feature.GatedFeature):
    LEVELS = upgrade_feature.since(4)
    NEEDS = 5

    def read_replicas(self) -> set[int]:
        """Asks each node for each rack, and returns the read replicas of the answers."""
        cluster = self.test.cluster
        answers = [raw.fetch_in_rack(node.client_address, TOPIC, 0, rack_of(number))
                   for node in cluster.running() for number in cluster.nodes]
        return {replica for error, replica, _ in answers if error == 0}

    def check_refused(self) -> None:
        self.test.assertEqual(wait_for(self.read_replicas), {-1})

    def check_served(self) -> None:
        wait_for(self.read_replicas, lambda replicas: replicas - {-1})
