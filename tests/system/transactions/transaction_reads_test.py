"""Readers of both protocols and both isolation levels beside open and aborted transactions.

    transaction_reads_test.py <bindir> [TestClass[.test_name] ...]"""

import concurrent.futures
import struct

from tests.kafka import brokers, tools
from tests.kafka.raw import listed, text
from tests.kafka.raw_line import pack
from tests.kafka.raw_transactions import Producer, Reader, decode_batches
from tests.system.lib import harness, lwp
from tests.system.lib.waiting import wait_for

SECONDS = 30.0
OFFSET_OUT_OF_RANGE = 1
EARLIEST = -2
FETCH_BATCHES, BATCHES_REPLY, RECORD_BATCHES, UNCOMMITTED = 0x36, 0x37, 1, 2
BATCH_HEAD_BYTES = 61


class FetchSession:
    """Fetches two partitions from offset 0, and names them only in its first request."""

    def __init__(self, reader, topic):
        self.reader, self.session, self.epoch = reader, 0, 0
        self.topics = [text(topic) + listed([pack("iqqi", each, 0, -1, 1 << 20) for each in (0, 1)])]

    def fetch(self, committed, wait_ms=0):
        """Returns high watermark, last stable offset and values of each partition with news."""
        body = (pack("iiii?ii", -1, wait_ms, 1, 1 << 20, committed, self.session, self.epoch) +
                listed(self.topics) + listed([]))
        answer = self.reader.ask(self.reader.node, 1, 7, body)
        _, error, self.session = answer.take("ihi")
        assert error == 0 and self.session != 0, (error, self.session)
        self.topics, self.epoch, news = [], self.epoch + 1, {}

        def read_partition():
            index, failed, high, stable, _, aborted, length = answer.take("ihqqqii")
            assert failed == 0 and aborted <= 0, (failed, aborted)
            batches = decode_batches(answer.read(length))
            news[index] = high, stable, [value for each in batches for _, value in each.records]

        answer.listed(lambda: (answer.text(), answer.listed(read_partition)))
        return news


class OneNode(harness.Test):
    nodes = 1

    @classmethod
    def setUpClass(cls):
        cls.broker = brokers.Lance(cls.nodes, patient=True)
        cls.addClassCleanup(cls.broker.kill)
        cls.broker.start()
        cls.addresses = [node.client_address for node in cls.broker.cluster]

    def setUp(self):
        super().setUp()
        self.topic = self.id().rsplit(".", 1)[1]
        self.broker.lnc("topic", "create", self.topic, "--partitions", "2")
        self.broker.cluster.barrier()

    def closing(self, client):
        self.addCleanup(client.close)
        return client

    def readers(self, committed=True):
        """Returns a reader for each node, so that some reads are forwarded to the leader."""
        return [self.closing(Reader(each, committed, node=each)) for each in self.addresses]

    def begin(self, name, *values, partition=0):
        producer = self.closing(Producer(self.broker.servers, f"{self.topic}-{name}")).start()
        self.assertEqual(producer.send(self.topic, values, partition), 0)
        return producer

    def wait_for_stable_end(self, offset, partition=0):
        """On a busy machine EndTxn may be answered before its markers are committed."""
        for reader in self.readers():
            wait_for(lambda at=reader: at.end(self.topic, partition), equals=offset)

    def test_an_open_transaction_holds_back_only_committed_readers(self):
        self.assertEqual(self.begin("first", b"a").commit(), 0)
        self.wait_for_stable_end(2)
        still_open = self.begin("open", b"b", b"c")
        self.broker.lnc("produce", "--topic", self.topic, "--partition", "0", stdin=b"d\n")
        for reader in self.readers(committed=False):
            self.assertEqual(reader.values(self.topic), [b"a", b"b", b"c", b"d"])
            self.assertEqual(reader.fetch(self.topic)[:3], (0, 5, 2))
            self.assertEqual(reader.end(self.topic), 5)
        for reader in self.readers():
            self.assertEqual(reader.values(self.topic), [b"a"])
            for offset in range(2, 6):
                self.assertEqual(reader.fetch(self.topic, 0, offset), (0, 5, 2, [], []))
            self.assertEqual(reader.fetch(self.topic, 0, 6).error, OFFSET_OUT_OF_RANGE)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = [pool.submit(each.fetch, self.topic, 0, 4, 20_000) for each in self.readers()]
            self.assertFalse(concurrent.futures.wait(waiting, 0.2).done)
            self.assertEqual(still_open.abort(), 0)
            for each in waiting:
                self.assertEqual(each.result().batches[0].records, [(4, b"d")])
        for reader in self.readers():
            self.assertEqual(reader.records(self.topic), [(0, b"a"), (4, b"d")])
            self.assertEqual(reader.records(self.topic, 0, 3), [(4, b"d")])

    def test_a_session_hears_both_ends_and_may_change_its_level(self):
        producer = self.begin("open", b"a", partition=1)
        self.wait_for_stable_end(0)
        self.wait_for_stable_end(0, partition=1)
        sessions = [FetchSession(reader, self.topic) for reader in self.readers()]
        for session in sessions:
            self.assertEqual(session.fetch(False, 20_000)[1], (1, 0, [b"a"]))
            self.assertNotIn(1, session.fetch(True))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = [pool.submit(session.fetch, True, 20_000) for session in sessions]
            self.assertEqual(producer.send(self.topic, [b"b"], 1), 0)
            self.assertFalse(concurrent.futures.wait(waiting, 0.2).done)
            self.assertEqual(producer.commit(), 0)
            for each in waiting:
                high, stable, values = each.result()[1]
                self.assertEqual((high, stable, values[0]), (3, 3, b"a"))

    def test_a_committed_lookup_by_time_ends_at_the_stable_end(self):
        producer = self.begin("open", b"a")
        for committed, offset in ((True, -1), (False, 0)):
            for reader in self.readers(committed):
                self.assertEqual(reader.end(self.topic, timestamp=1), offset)
                self.assertEqual(reader.end(self.topic, timestamp=EARLIEST), 0)
        self.assertEqual(producer.commit(), 0)
        self.wait_for_stable_end(2)
        for reader in self.readers():
            self.assertEqual(reader.end(self.topic, timestamp=1), 0)

    def test_the_reads_that_continue_a_long_answer_keep_its_level(self):
        tools.use_python_clients()
        import confluent_kafka as kafka

        settings = {"bootstrap.servers": self.broker.servers, "log_level": 0}
        producer = kafka.Producer(settings | {"transactional.id": self.topic})
        producer.init_transactions(SECONDS)
        for letter in "aCaCo":  # Transactions abort and commit in turn, and the last one stays open.
            producer.begin_transaction()
            for _ in range(10):
                producer.produce(self.topic, letter * 500_000, partition=0)
            self.assertEqual(producer.flush(SECONDS), 0)
            if letter != "o":
                (producer.commit_transaction if letter == "C" else producer.abort_transaction)(SECONDS)
        self.wait_for_stable_end(44)
        for level, letters in (("read_committed", "CC"), ("read_uncommitted", "aCaCo")):
            consumer = self.closing(kafka.Consumer(settings | {
                "group.id": level, "isolation.level": level, "check.crcs": True,
                "enable.partition.eof": True, "enable.auto.commit": False,
                "max.partition.fetch.bytes": 40 << 20}))
            consumer.assign([kafka.TopicPartition(self.topic, 0, 0)])
            read = ""
            while not (message := consumer.poll(SECONDS)).error():
                read += chr(message.value()[0])
            self.assertEqual(message.error().name(), "_PARTITION_EOF")
            self.assertEqual(read, "".join(letter * 10 for letter in letters))

    def test_records_of_an_open_transaction_may_be_deleted(self):
        producer = self.begin("open", b"a", b"b")
        self.broker.lnc("produce", "--topic", self.topic, "--partition", "0", stdin=b"c\n")
        before_1 = listed([text(self.topic) + listed([pack("iq", 0, 1)])]) + pack("i", 20_000)
        self.assertEqual(producer.ask_leader(self.topic, 0, (21, 1, before_1), "iisiiq")[0], 0)
        for reader in self.readers():
            self.assertEqual((reader.end(self.topic, timestamp=EARLIEST), reader.end(self.topic)), (1, 1))
            self.assertEqual(reader.fetch(self.topic, 0, 1), (0, 3, 1, [], []))
        self.assertEqual(producer.abort(), 0)
        self.wait_for_stable_end(4)
        for reader in self.readers():
            self.assertEqual(reader.records(self.topic, 0, 1), [(2, b"c")])

    def test_lwp_gets_blank_batches_unless_it_reads_uncommitted(self):
        secret = b"secret" * 3000
        self.assertEqual(self.begin("aborted", secret).abort(), 0)
        self.wait_for_stable_end(2)
        self.begin("open", b"later")
        for address in self.addresses:
            client = self.closing(lwp.Client(address))
            (log,) = (each["id"] for each in client.list() if each["name"] == self.topic)
            committed, uncommitted = (
                lwp.Batches(client.expect(client.command(FETCH_BATCHES, struct.pack(
                    "<IIQI12x", log, flags, 0, 1 << 20)), BATCHES_REPLY).payload)
                for flags in (RECORD_BATCHES, UNCOMMITTED))
            self.assertEqual(committed.places, uncommitted.places[:2])
            self.assertIn(secret, uncommitted.payloads[0])
            self.assertEqual(set(committed.payloads[0][BATCH_HEAD_BYTES - 4:]), {0})
            self.assertEqual(client.fetch_partitions([(log, 0)], formats=True)[0].payloads,
                             committed.payloads)
            for start, _, _ in committed.places:  # A client of 0.1.0 would deliver both as records.
                self.assertIn("has transactions", str(client.fetch_partitions([(log, start)])[0]))
            stable = uncommitted.places[2][0]
            self.assertEqual((committed.end, client.end(log)), (stable, stable))
            self.assertEqual(client.fetch(log, uncommitted.end), (uncommitted.end, b""))
            with self.assertRaisesRegex(lwp.Refused, "UNSUPPORTED"):
                client.fetch(log, 0)


class ThreeNodes(OneNode):
    nodes = 3


if __name__ == "__main__":
    harness.main()
