"""The two ways in which other tests wait: wait_for(), and the barrier of a cluster.

    barrier_test.py <bindir> [TestClass[.test_name] ...]"""

import struct
import time
from unittest import mock

from tests.fault import proxy
from tests.kafka import raw, topic_requests as kafka
from tests.kafka.differ.records import batch
from tests.system.kafka import kafka_state_test
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import Timeout, wait_for

ROUNDS = 24
DELETE_TOPICS = 20
MESSAGE_TOO_LARGE = 10
THROTTLE = "follower.replication.throttled.rate"


def probe_of(*results):
    """Returns a probe that gives these results in turn, and raises those that are errors."""
    return mock.Mock(side_effect=results)


def partition_count(node, topic):
    return len(kafka_state_test.metadata(node, [topic]).partitions[topic])


def delete_topic(address, topic):
    """Returns the error code."""
    body = raw.listed([raw.text(topic)]) + struct.pack(">i", 60_000)
    answer = raw.ask(address, DELETE_TOPICS, 1, body)
    answer.take("ii")
    answer.text()
    return answer.take("h")[0]


class WaitFor(harness.Test):
    def test_returns_the_first_true_result(self):
        self.assertEqual(wait_for(probe_of(None, 0, "first", "second")), "first")

    def test_a_false_result_can_be_awaited(self):
        self.assertEqual(wait_for(probe_of(7, None, 0), equals=0), 0)
        self.assertIsNone(wait_for(probe_of(7, 0, None), equals=None))
        self.assertEqual(wait_for(probe_of([1], []), lambda found: not found), [])

    def test_probes_once_even_without_time(self):
        self.assertEqual(wait_for(probe_of(7), seconds=0), 7)

    def test_a_timeout_fails_the_test_and_shows_the_evidence(self):
        began = time.monotonic()
        with self.assertRaises(self.failureException) as caught:
            wait_for(lambda: 2, equals=3, what="node 3 leads", seconds=0.05, show=lambda: "its log")
        self.assertGreaterEqual(time.monotonic() - began, 0.05)
        self.assertEqual(caught.exception.last, 2)
        for part in ("node 3 leads", "expected: 3", "last result: 2", "its log"):
            self.assertIn(part, str(caught.exception))

    def test_retries_only_the_named_errors(self):
        self.assertEqual(wait_for(probe_of(ConnectionError(), 7), retry_on=OSError), 7)
        self.assertRaises(KeyError, wait_for, probe_of(KeyError(), 7), retry_on=OSError)
        self.assertRaises(OSError, wait_for, probe_of(OSError(), 7))

    def test_the_last_error_is_the_cause_of_the_timeout(self):
        error = ConnectionError("refused")
        with self.assertRaises(Timeout) as caught:
            wait_for(probe_of(error), seconds=0, retry_on=OSError)
        self.assertIs(caught.exception.__cause__, error)


class Barrier(clusters.Test):
    """No check is retried, and a node answers each one from its own tables. DescribeConfigs of
    a topic would prove nothing, because it does not show the settings that the node has applied."""

    def setUp(self):
        self.between = proxy.Proxy()
        self.cluster = clusters.Cluster(more=clusters.PATIENT, way=self.between.way)
        self.addCleanup(self.cluster.kill)
        self.cluster.with_alone_ports().start().wait_whole()
        self.leader = self.cluster.wait_leader(clusters.META)
        self.prompt, self.lagging = (node for node in self.cluster if node is not self.leader)
        self.line = self.between.line(self.leader.number, self.lagging.number)

    def assert_after_barrier(self, request, expected):
        self.cluster.barrier()
        for node in (self.lagging, self.prompt, self.leader):
            self.assertEqual(request(node), expected, f"node {node.number}")

    def create_alter_and_delete(self, address, topic):
        def count(node):
            return partition_count(node, topic)

        def produce(node):
            return kafka.produce(node.alone_address, topic, batch([bytes(2000)], -1))[0]

        self.assertEqual(kafka.create_topics(address, [kafka.new_topic(topic)])[0][1], 0)
        self.assert_after_barrier(count, 1)
        self.assertEqual(kafka.create_partitions(address, topic, 2), 0)
        self.assert_after_barrier(count, 2)
        # Produce needs a leader, and the barrier does not wait for elections.
        wait_for(lambda: all(raw.leader(each.client_address, topic)[0] > 0
                             for each in self.cluster))
        self.assertEqual(kafka.alter_setting(address, topic, "max.message.bytes", "1000"), 0)
        self.assert_after_barrier(produce, MESSAGE_TOO_LARGE)
        self.assertEqual(delete_topic(address, topic), 0)
        self.assert_after_barrier(count, 0)

    def test_each_node_has_each_change_after_the_barrier(self):
        for number in range(ROUNDS):
            # In every other round one node is so late that a request would overtake the change.
            self.line.late(40 * (number % 2))
            self.create_alter_and_delete(self.cluster[number % 3 + 1].client_address, f"t{number}")

    def test_a_node_that_lags_holds_the_barrier_until_it_has_caught_up(self):
        def throttle(node):
            return kafka.describe_broker(node.client_address, 1).get(THROTTLE)

        changed = ("7", kafka.BROKER_SOURCE)
        for other in (self.leader, self.prompt):
            self.between.line(other.number, self.lagging.number).silent()
        self.assertEqual(kafka.alter_broker(self.leader.client_address, 1, THROTTLE, "7"), 0)

        self.cluster.barrier([self.leader.number, self.prompt.number])
        self.assertEqual(throttle(self.prompt), changed)
        self.assertNotEqual(throttle(self.lagging), changed)
        self.assertRaisesRegex(Timeout, "metadata as applied", self.cluster.barrier, seconds=1)

        self.between.heal()
        self.assert_after_barrier(throttle, changed)


if __name__ == "__main__":
    harness.main()
