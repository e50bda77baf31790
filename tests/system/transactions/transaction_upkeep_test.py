"""Transactions while topics are deleted or grow, retention deletes segments, and nodes are replaced.

    transaction_upkeep_test.py <bindir> [TestClass[.test_name] ...]"""

import os

from tests.kafka import brokers, raw_transactions as kafka
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

SECONDS = 30.0
INVALID_TRANSACTION_TIMEOUT = 50
RETENTION = "[retention]\ninterval_s = 1\ngrace_s = 1\n"
FILLER = b"-" * 500_000


class Upkeep(harness.Test):
    def start(self, nodes):
        self.lance = brokers.Lance(nodes, more=RETENTION, patient=True)
        self.addCleanup(self.lance.kill)
        self.cluster = self.lance.start().cluster
        self.reader = kafka.Reader(self.lance.servers)
        self.addCleanup(self.reader.close)
        self.lance.lnc("topic", "create", "kept")

    def begin(self, name, protocol=2):
        """Returns a producer whose open transaction has its name as a record."""
        producer = kafka.Producer(self.lance.servers, name, protocol)
        self.addCleanup(producer.close)
        self.send(producer.start())
        return producer

    def send(self, producer, topic="kept", partition=0):
        self.assertEqual(producer.send(topic, [producer.id.encode()], partition), 0)

    def first_offset(self, topic="kept", partition=0):
        return self.reader.end(topic, partition, timestamp=-2)

    def assert_committed(self, expected, topic="kept", partition=0):
        def values():
            found = self.reader.values(topic, partition, self.first_offset(topic, partition))
            return [value for value in found if value != FILLER]

        wait_for(values, equals=expected)

    def fill_segment(self):
        def segments():
            return sum("kept" in path for path in self.cluster[1].segments())

        before = segments()
        for _ in range(20):
            self.lance.lnc("produce", "--topic", "kept", stdin=(FILLER + b"\n") * 10)
            if segments() > before:
                return
        self.fail("the log begins no further segment")

    def test_topics_are_deleted_created_again_and_grown_in_a_transaction(self):
        self.start(3)
        self.lance.lnc("topic", "create", "gone")
        producers = [self.begin("older", 1), self.begin("newer", 2)]
        for producer in producers:
            self.send(producer, "gone")
        self.lance.lnc("topic", "delete", "gone", "--yes")
        self.lance.lnc("topic", "create", "gone")
        self.lance.lnc("topic", "add-partitions", "kept", "1")
        for producer in producers:
            self.send(producer, partition=1)
            self.assertEqual(producer.commit(), 0)
        for producer in producers:
            self.send(producer.start(), "gone")
            self.assertEqual(producer.commit(), 0)
        for place in (("kept", 0), ("kept", 1), ("gone", 0)):
            self.assert_committed([b"older", b"newer"], *place)

    def test_outcomes_in_a_later_segment_outlast_restarts_and_their_files(self):
        self.start(1)
        node, good, bad = self.cluster[1], self.begin("good"), self.begin("bad")
        self.fill_segment()
        node.crash()
        self.assert_committed([])
        self.assertEqual((good.commit(), bad.abort()), (0, 0))
        self.assert_committed([b"good"])
        self.assertEqual(node.stop(), 0)
        self.assertTrue(node.segments(".abt"))
        for path in node.segments(".abt"):
            os.remove(path)
        node.start()
        self.assert_committed([b"good"])

    def test_an_empty_node_learns_of_transactions_whose_start_retention_has_deleted(self):
        self.start(3)
        good, bad, silent = self.begin("good"), self.begin("bad", 1), self.begin("silent")
        self.fill_segment()
        self.lance.lnc("topic", "set", "kept", "--max-bytes", "1MiB")
        wait_for(self.first_offset)
        self.lance.lnc("topic", "set", "kept", "--max-bytes", "0")
        self.send(good)
        self.send(bad)
        for number in self.cluster.nodes:
            self.cluster.wait_whole().stop([number])
            self.cluster.wipe(number)
            self.cluster.start([number])
        self.assertEqual((good.commit(), bad.abort()), (0, 0))
        self.assertEqual(self.reader.end("kept"), self.first_offset())
        self.assertEqual(silent.commit(), 0)
        self.assert_committed([b"good"])


class Limits(harness.Test):
    def test_the_settings_bound_the_timeout_and_the_number_of_ids(self):
        limits = {"LANCE_KAFKA_TRANSACTION_TIMEOUT_MAX_S": "5", "LANCE_NODE_MEMORY_BYTES": "256MiB",
                  "LANCE_GROUPS_LOGS": "64"}
        lance = brokers.Lance(each=lambda _: {"env": limits})
        self.addCleanup(lance.kill)
        producer = kafka.Producer(lance.start().servers, "first", timeout_ms=5001)
        self.addCleanup(producer.close)
        self.assertEqual(producer.init(), INVALID_TRANSACTION_TIMEOUT)
        producer.timeout_ms = 5000
        producer.start().seconds = 0
        for number in range(1000):
            # The letters "0" and "p" are equal modulo 64, so all ids fill the share of one log.
            producer.id = f"{number:0255b}".replace("1", "p")
            if producer.init() != 0 and "event=transactional_id_refused" in lance.log_tail():
                break
        else:
            self.fail("the node takes any number of ids")
        producer.id, producer.seconds = "first", SECONDS
        self.assertEqual(producer.init(), 0)


if __name__ == "__main__":
    harness.main()
