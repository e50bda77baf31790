"""A reassignment raises the replication factor of a partition, and then that of its topic.

    replication_factor_test.py <bindir> [TestClass[.test_name] ...]"""

from tests.kafka import raw
from tests.kafka.raw_line import after, few, pack, short
from tests.system.cluster import balance_test
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

ALTER_REASSIGNMENTS, LIST_REASSIGNMENTS = 45, 46
INVALID_REPLICATION_FACTOR, INVALID_ASSIGNMENT, NO_REASSIGNMENT = 38, 39, 85
NO_TAGS = NULL = b"\0"
TOPIC = "orders"


class ReplicationFactor(balance_test.Balancing):
    def ask(self, key, version, body):
        return raw.ask(self.cluster[1].client_address, key, version,
                       NO_TAGS + pack("i", 20_000) + body + NO_TAGS)

    def reassign(self, partition, nodes, may_resize=True):
        """Returns the partition's error code. Without nodes, it cancels the reassignment."""
        replicas = few([pack("i", node) for node in nodes]) if nodes else NULL
        topics = few([short(TOPIC) + few([pack("i", partition) + replicas + NO_TAGS]) + NO_TAGS])
        return after(self.ask(ALTER_REASSIGNMENTS, 1, pack("b", may_resize) + topics), "bibhSbSbi")

    def is_reassigning(self):
        _, _, error, _, topics = self.ask(LIST_REASSIGNMENTS, 0, NULL).take("bihbb")
        return error != 0 or topics > 1

    def wait_factors(self, *factors):
        wait_for(lambda: [(log["replicas_wanted"], len(log["replicas"]), len(log["voters"]))
                          for log in self.logs() if log["topic"] == TOPIC],
                 equals=[(factor,) * 3 for factor in factors], every=0.2)
        wait_for(self.is_reassigning, equals=False, every=0.2)

    def test_partition_by_partition(self):
        self.begin(4, 3)
        self.lnc("topic", "create", TOPIC, "--partitions=2", "--replicas=1")
        values = sorted(self.produce(TOPIC, [str(n) for n in range(100)]))
        self.lnc("cluster", "move", f"{TOPIC}/0", "1", "--wait")
        self.cluster.add(4)
        self.cluster.stop([4])
        self.assertEqual(self.reassign(0, [1, 2, 4], may_resize=False), INVALID_REPLICATION_FACTOR)

        # A cancellation also removes the new replica that is complete.
        self.assertEqual(self.reassign(0, [1, 2, 4]), 0)
        self.wait_row(TOPIC, lambda row: row["voters"] == [1, 2], 60)
        self.assertTrue(self.is_reassigning())
        self.assertEqual(self.reassign(0, None), 0)
        self.wait_factors(1, 1)
        self.assertEqual(self.row(TOPIC)["replicas"], [1])
        self.assertEqual(self.reassign(0, None), NO_REASSIGNMENT)

        # The factor outlasts a restart of all nodes, and a balance that drains a node.
        self.assertEqual(self.reassign(0, [1, 2, 4]), 0)
        self.cluster.kill([1, 2, 3])
        self.cluster.start()
        self.wait_factors(3, 1)
        self.balance("--yes", "--drain=4", "--interval=100ms")
        self.wait_factors(3, 1)

        # The topic takes the lowest factor of its partitions, and its own setting replaces them all.
        self.lnc("cluster", "move", f"{TOPIC}/1", "2,3", "--wait")
        wait_for(lambda: self.lnc("--json", "topic", "describe", TOPIC).json_lines()[0]["replicas"],
                 equals=2, every=0.2)
        self.wait_factors(3, 2)
        self.assertEqual(self.reassign(1, [2]), INVALID_ASSIGNMENT)
        self.lnc("topic", "set", TOPIC, "--replicas=1")
        self.wait_factors(1, 1)
        self.assertEqual(self.consume(TOPIC), values)


if __name__ == "__main__":
    harness.main()
