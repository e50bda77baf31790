"""Readers of both protocols read compacted parts and sparse batches, at the leader and through other nodes.

    compaction_reads_test.py <bindir> [TestClass[.test_name] ...]"""

import struct

from tests.kafka import brokers, tools
from tests.kafka.differ.codec import varint
from tests.kafka.differ.records import batch
from tests.kafka.raw import listed, text
from tests.kafka.raw_line import pack
from tests.kafka.raw_transactions import Reader, compact_partition
from tests.system.lib import harness, lwp
from tests.system.lib.keyed_topic import NO_GRACE, SECONDS, KeyedTopic

OFFSET_OUT_OF_RANGE, INVALID_RECORD = 1, 87
EARLIEST, MAX_TIMESTAMP = -2, -3
HELLO, OFFSET_LOOKUP, FETCH_BATCHES = 0x30, 0x34, 0x36
RECORD_BATCHES, GAPS = 1, 4
RECORD_BATCH_FORMAT, SPARSE_FORMAT = 1, 5
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")


def sparse_batch(deltas):
    """Returns a record batch with these offset deltas. Each record's timestamp is 1,000 + its delta."""
    last = max(deltas, default=0)
    bodies = [b"\0" + varint(delta) * 2 + b"\2k\2v\0" for delta in deltas]
    checked = (pack("hiqqqhii", 0, last, 1000, 1000 + last, -1, -1, -1, len(deltas)) +
               b"".join(varint(len(body)) + body for body in bodies))
    return pack("qiibI", 0, len(checked) + 9, -1, 2, lwp.crc32c(checked)) + checked


class CompactedReply(lwp.Batches):
    """Fetches from a log with a compacted part, and keeps the reply's bounds and sparse flags too."""

    def __init__(self, client, log, start):
        request = struct.pack("<IIQI12x", log, RECORD_BATCHES | GAPS, start, 4 << 20)
        data = bytearray(client.expect(client.command(FETCH_BATCHES, request), FETCH_BATCHES + 1).payload)
        assert data[27] == 0x80, "the reply has no bounds"
        data[27], self.bounds, self.sparse = 0, struct.unpack_from("<5Q", data, 32), []
        del data[32:72]
        for entry in range(struct.unpack_from("<I", data, 24)[0]):
            self.sparse.append(bool(data[63 + 32 * entry] & 0x40))
            data[63 + 32 * entry] &= ~0x40
        super().__init__(bytes(data))


class OneNode(harness.Test):
    nodes = 1

    @classmethod
    def setUpClass(cls):
        cls.broker = brokers.Lance(cls.nodes, patient=True, more=NO_GRACE)
        cls.addClassCleanup(cls.broker.kill)
        cls.broker.start()

    def setUp(self):
        """The topic keeps everything until compact(). There is a client and a reader for each node."""
        super().setUp()
        self.name = self.id().rsplit(".", 1)[1]
        self.topic = KeyedTopic(self.broker, self.name).create({
            "cleanup.policy": "compact,delete", "max.compaction.lag.ms": 3_600_000})
        self.broker.cluster.barrier()
        addresses = [node.client_address for node in self.broker.cluster]
        self.readers = [self.closing(Reader(each, node=each)) for each in addresses]
        self.clients = [self.closing(lwp.Client(each)) for each in addresses]
        for reader, client in zip(self.readers, self.clients, strict=True):
            self.assertEqual(reader.end(self.name), 0)
            self.assertIn("compaction", client.command(HELLO, b"{}").json()["features"])
        (self.log,) = (each["id"] for each in self.clients[0].list() if each["name"] == self.name)

    def closing(self, client):
        self.addCleanup(client.close)
        return client

    def compact(self, end):
        self.topic.set({"max.compaction.lag.ms": 100}).wait_clean(end=end)

    def in_partition(self, fields):
        return listed([text(self.name) + listed([pack("i", 0) + fields])])

    def produce(self, records):
        body = pack("hhi", -1, -1, 20_000) + self.in_partition(pack("i", len(records)) + records)
        client = self.closing(Reader(self.broker.servers))
        return client.ask_leader(self.name, 0, (0, 8, body), "isii")[0]

    def write_and_compact(self):
        """The records 3, 6, 7 and 8 stay. They have the timestamps 4, 8, 5 and 6 seconds."""
        for keys, seconds in (("ab", (1, 2)), ("acd", (3, 4, 99)), ("b", (7,)), ("abd", (8, 5, 6))):
            named = [key.encode() for key in keys]
            self.assertEqual(self.produce(batch(named, [1000 * each for each in seconds], named)), 0)
        before = self.clients[0].fetch_partitions([(self.log, 0)], formats=True)[0]
        self.compact(9)
        return [offset for offset, _, _ in before.places] + [before.end]

    def offsets(self, reader, start=0):
        return [offset for offset, _ in reader.records(self.name, 0, start)]

    def test_each_offset_and_time_leads_to_the_next_record(self):
        self.write_and_compact()
        for reader in self.readers:
            for start in range(10):
                self.assertEqual(self.offsets(reader, start), [at for at in (3, 6, 7, 8) if at >= start])
            found = [reader.end(self.name, timestamp=each) for each in (EARLIEST, 0, 4000, 4001, 8001)]
            self.assertEqual(found, [0, 3, 3, 6, -1])
            body = pack("ib", -1, 0) + compact_partition(self.name, pack("iiq", 0, -1, MAX_TIMESTAMP))
            error, answer = reader.ask_leader(self.name, 0, (2, 7, body), "ibSbi")
            timestamp, offset, epoch = answer.take("qqi")
            self.assertEqual((error, timestamp, offset), (0, 8000, 6))
            body = self.in_partition(pack("ii", -1, epoch))
            error, answer = reader.ask_leader(self.name, 0, (23, 2, body), "iisi")
            self.assertEqual((error, answer.take("iiq")[2]), (0, 9))

    def test_delete_records_may_name_an_offset_in_a_gap(self):
        self.write_and_compact()
        for first, left in ((1, [3, 6, 7, 8]), (5, [6, 7, 8]), (7, [7, 8]), (9, [])):
            body = self.in_partition(pack("q", first)) + pack("i", 20_000)
            self.assertEqual(self.readers[0].ask_leader(self.name, 0, (21, 1, body), "iisiiq")[0], 0)
            for reader in self.readers:
                self.assertEqual(reader.end(self.name, timestamp=EARLIEST), first)
                self.assertEqual(reader.end(self.name, timestamp=0), left[0] if left else -1)
                self.assertEqual(self.offsets(reader, first), left)
                self.assertEqual(reader.fetch(self.name, 0, first - 1).error, OFFSET_OUT_OF_RANGE)

    def test_lwp_batches_keep_their_offsets_and_older_clients_are_refused(self):
        offsets = self.write_and_compact()
        kept = [(offsets[1], 2, 2), (offsets[3], 6, 3)]
        for client in self.clients:
            reply = CompactedReply(client, self.log, 0)
            self.assertEqual((reply.bounds, reply.sparse), ((0, 0, 9, 0, 9), [True, False]))
            self.assertEqual((reply.places, reply.next, reply.end), (kept, offsets[4], offsets[4]))
            self.assertEqual(CompactedReply(client, self.log, offsets[2] - 1).places, kept)
            self.assertEqual(CompactedReply(client, self.log, offsets[2]).places, kept[1:])
            for kind, value, place in ((0, 0, (0, 0)), (2, 4, kept[1][:2]), (3, 1, kept[0][:2])):
                found = client.command(OFFSET_LOOKUP, struct.pack("<IIQ", self.log, kind, value))
                self.assertEqual(struct.unpack_from("<QQ", found.payload), place)
            with self.assertRaisesRegex(lwp.Refused, "UNSUPPORTED: the partition is compacted"):
                client.fetch(self.log, 0)
            for refusal in (*client.fetch_partitions([(self.log, 0)], formats=True),
                            *client.fetch_partitions([(self.log, 0), (self.log, 1)], formats=True)):
                self.assertIn("UNSUPPORTED: the partition is compacted", str(refusal))

    def test_a_committed_reader_gets_no_aborted_record_and_reaches_the_end(self):
        self.topic.transact([(b"a", b"1"), (b"b", b"1")], commit=True)
        self.topic.transact([(b"b", b"2")], commit=True)
        self.topic.transact([(b"a", b"aborted")], commit=False)
        self.compact(7)
        for reader in self.readers:
            self.assertEqual(reader.records(self.name), [(0, b"1"), (3, b"2")])

    def test_a_copy_keeps_record_numbers_with_sparse_batches(self):
        def ingest(client, deltas, count, payload_format=SPARSE_FORMAT):
            reply = client.exchange(lwp.encode(lwp.BATCH, 1, sparse_batch(deltas), record_count=count,
                                               topic_id=self.log, reserved=payload_format))
            return "stored" if reply.kind == "ack" else lwp.error_text(reply).split(":")[0]

        expected = []
        for number, client in enumerate(self.clients):
            for wrong in (([1, 4], 4), ([1, 4], 1 << 31), ([4, 4], 9), ([1, 4], 5, RECORD_BATCH_FORMAT)):
                self.assertEqual(ingest(client, *wrong), "INVALID_REQUEST")
            self.assertEqual(ingest(client, [1, 4], 100), "stored")
            expected += [100 * number + 96, 100 * number + 99]
            self.assertIn("is compacted", str(client.fetch_partitions([(self.log, 0)], formats=True)[0]))
        for reader in self.readers:
            self.assertEqual(self.offsets(reader), expected)
            self.assertEqual(reader.end(self.name, timestamp=1002), 99)
        self.compact(expected[-1] + 1)
        self.assertEqual(self.offsets(self.readers[0]), expected[-1:])

    def test_a_blank_batch_of_a_copy_becomes_a_marker_only_at_the_end(self):
        for payload, markers in ((sparse_batch([]), ["abort"]), (sparse_batch([0]), [None])):
            self.clients[0].exchange(lwp.encode(lwp.BATCH, 1, payload, record_count=5,
                                                topic_id=self.log, reserved=SPARSE_FORMAT))
            fetched = self.readers[0].fetch(self.name, wait_ms=20_000)
            self.assertEqual([each.marker for each in fetched.batches], markers)
            self.assertEqual(fetched.batches[-1].last + 1, fetched.high_watermark)

    def test_a_kafka_producer_may_send_neither_gaps_nor_records_without_a_key(self):
        self.assertEqual(self.produce(sparse_batch([1, 4])), INVALID_RECORD)
        for zipped in (False, True):
            self.assertEqual(self.produce(batch([b"1", b"2"], 1, [b"a", None], zipped=zipped)), INVALID_RECORD)
        self.assertEqual(self.readers[0].end(self.name), 0)

    def test_batches_keep_their_codec_and_librdkafka_reads_them(self):
        tools.use_python_clients()
        import confluent_kafka as kafka

        settings = {"bootstrap.servers": self.broker.servers, "log_level": 0}
        written = []
        for codec in CODECS:  # The kept half of a batch is longer than a block of any codec.
            producer = kafka.Producer(settings | {"compression.type": codec, "linger.ms": 60_000})
            producer.list_topics(self.name, SECONDS)
            for number in range(400):
                record = (f"{codec}{number // 2}".encode(), b"%4d" % number * 250, [("n", b"%d" % number)])
                producer.produce(self.name, record[1], record[0], 0, headers=record[2])
                written.append((len(written), *record))
            self.assertEqual(producer.flush(SECONDS), 0)
        self.compact(len(written))
        reply = CompactedReply(self.clients[0], self.log, 0)
        self.assertEqual({CODECS[payload[22] & 7] for at, payload in enumerate(reply.payloads)
                          if reply.sparse[at]}, set(CODECS))
        consumer = self.closing(kafka.Consumer(settings | {
            "group.id": "codecs", "check.crcs": True, "enable.partition.eof": True,
            "enable.auto.commit": False, "fetch.wait.max.ms": 10}))
        consumer.assign([kafka.TopicPartition(self.name, 0, 0)])
        read = []
        while not (message := consumer.poll(SECONDS)).error():
            read.append((message.offset(), message.key(), message.value(), message.headers()))
        self.assertEqual((message.error().name(), message.offset()), ("_PARTITION_EOF", len(written)))
        self.assertTrue(read == written[1::2], [each[:2] for each in read])


class ThreeNodes(OneNode):
    nodes = 3


if __name__ == "__main__":
    harness.main()
