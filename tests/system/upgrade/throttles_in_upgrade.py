"""Throttles of moves are stored from format level 5 on. upgrade_test.py calls this."""

from tests.kafka import topic_requests as kafka
from tests.system.lib import harness
from tests.system.upgrade import level_4_features, upgrade_feature

RATE, HIGH = "leader.replication.throttled.rate", "1000000000"


class Throttles(upgrade_feature.Feature):
    LEVELS = (3, 4)

    def change(self, value: str | None) -> int:
        address = self.test.cluster[1].client_address
        return level_4_features.settled(lambda: (kafka.alter_broker(address, "", RATE, value),))[0]

    def check_before_finish(self) -> None:
        self.test.assertEqual(self.change(HIGH), level_4_features.POLICY_VIOLATION)
        self.test.assertEqual(self.change(None), 0)

    def check_after_finish(self) -> None:
        def shown() -> list[tuple[str, int] | None]:
            return [kafka.describe_broker(node.client_address, "").get(RATE)
                    for node in self.test.cluster]

        self.test.assertEqual(self.change(HIGH), 0)
        self.test.assertTrue(
            harness.wait_until(lambda: set(shown()) == {(HIGH, kafka.CLUSTER_SOURCE)}, 30, 0.1))
        self.test.assertEqual(self.change(None), 0)
