"""In an upgraded cluster retention.bytes stays an upper limit until the operator chooses a rule."""

from tests.kafka import topic_requests as kafka
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for
from tests.system.upgrade import upgrade_feature

TOPIC = "sized-by-kafka"
AT_LEAST = "--setting=lance.retention.rule=at-least"
TOPIC_EXISTS = 36


class RetentionRule(upgrade_feature.GatedFeature):
    LEVELS = range(3, 6)
    NEEDS = 6

    def lnc(self, *words: str) -> harness.Outcome:
        return harness.lnc(*words, server=self.test.cluster.servers)

    def wait_text(self, text: str, *words: str) -> None:
        wait_for(lambda: self.lnc(*words), lambda told: text in told.text + told.errors)

    def create_with_upper_limit(self) -> None:
        wanted = kafka.new_topic(TOPIC, replicas=-1, settings={"retention.bytes": "100000000"})
        wait_for(lambda: kafka.create_topics(self.test.cluster[1].client_address, [wanted]),
                 lambda results: results[0][1] in (0, TOPIC_EXISTS), retry_on=OSError)
        self.wait_text("at-most", "topic", "describe", TOPIC)

    def check_refused(self) -> None:
        self.wait_text("lnc cluster upgrade --finish", "topic", "create", TOPIC, AT_LEAST)
        self.create_with_upper_limit()
        self.wait_text("lnc cluster upgrade --finish", "topic", "set", TOPIC, AT_LEAST)
        self.test.assertNotIn("retention_rule_unset", self.lnc("--json", "cluster", "health").text)
        self.test.assertEqual(self.lnc("topic", "delete", TOPIC, "--yes").code, 0)

    def check_served(self) -> None:
        self.create_with_upper_limit()
        self.wait_text("retention_rule_unset", "--json", "cluster", "health")
        self.wait_text("at least", "topic", "set", TOPIC, AT_LEAST)
        self.test.assertEqual(self.lnc("topic", "delete", TOPIC, "--yes").code, 0)
