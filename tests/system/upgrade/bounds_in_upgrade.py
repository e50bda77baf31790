"""ListOffsets and DeleteRecords are exact with a leader and followers of either version. A leader
sends term queries only to nodes that read format level 6. upgrade_test.py calls this."""

from tests.kafka.mirror_sites import Endpoint
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for
from tests.system.upgrade import leaders, upgrade_feature

TOPIC = "bounded"
TERM_QUERIES_LEVEL = 6


def term_queries(node: clusters.Node) -> float:
    return node.metrics().value("lance_raft_messages_sent_total", kind="term_query")


class LogBounds(upgrade_feature.Feature):
    LEVELS = upgrade_feature.since(4)

    def __init__(self, test: clusters.Test, released_lnc: str) -> None:
        super().__init__(test, released_lnc)
        self.kafka = Endpoint(test.cluster.servers)
        test.addCleanup(self.kafka.disconnect)
        self.kafka.create(TOPIC, replicas=3)

    def check_replaced(self, node: clusters.Node) -> None:
        test = self.test
        leaders.transfer(test, node, TOPIC)
        start = self.kafka.write(TOPIC, [b"deleted"]) + 1
        self.kafka.write(TOPIC, [b"kept"])
        self.kafka.trim(TOPIC, start)
        test.assertEqual((self.kafka.start_of(TOPIC), self.kafka.end(TOPIC)), (start, start + 1))
        upgraded = [each for each in test.cluster if each.binary == harness.program("lance")]
        if upgraded == [node] and test.level < TERM_QUERIES_LEVEL:
            test.assertEqual(term_queries(node), 0)
        elif upgraded == list(test.cluster):
            before = term_queries(node)
            wait_for(lambda: self.kafka.end(TOPIC) and term_queries(node) > before,
                     what="ListOffsets causes a term query")

    def check_after_finish(self) -> None:
        self.check_replaced(self.test.cluster[1])

    def check_restored(self, broker: harness.Broker, counted: dict[str, int]) -> int:
        self.test.assertEqual(broker.lnc("consume", "--topic", TOPIC).lines(), ["kept"])
        return counted[TOPIC]
