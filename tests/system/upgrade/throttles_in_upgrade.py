"""Throttles of moves are stored from format level 5 on. upgrade_test.py calls this."""

from tests.kafka import topic_requests as kafka
from tests.system.lib.waiting import wait_for
from tests.system.upgrade import level_4_features, upgrade_feature

RATE, HIGH = "leader.replication.throttled.rate", "1000000000"


class Throttles(upgrade_feature.GatedFeature):
    LEVELS = upgrade_feature.since(3)
    NEEDS = 5

    def change(self, value: str | None) -> int:
        address = self.test.cluster[1].client_address
        return wait_for(lambda: kafka.alter_broker(address, "", RATE, value),
                        lambda code: code not in level_4_features.RETRIED)

    def check_refused(self) -> None:
        self.test.assertEqual(self.change(HIGH), level_4_features.POLICY_VIOLATION)
        self.test.assertEqual(self.change(None), 0)

    def check_served(self) -> None:
        def shown() -> list[tuple[str, int] | None]:
            return [kafka.describe_broker(node.client_address, "").get(RATE)
                    for node in self.test.cluster]

        self.test.assertEqual(self.change(HIGH), 0)
        # The released version has no barrier.
        wait_for(lambda: set(shown()), equals={(HIGH, kafka.CLUSTER_SOURCE)})
        self.test.assertEqual(self.change(None), 0)
