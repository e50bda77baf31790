"""What a partition's leader does with transactional batches and markers, asked in single requests.

    transaction_writes_test.py <bindir> [TestClass[.test_name] ...]

The class FullDisk needs the right to mount."""

import concurrent.futures
import os
import shutil
import signal
import struct
import time

from tests.kafka import brokers, raw, raw_transactions as kafka
from tests.kafka.differ.records import batch, crc32c
from tests.kafka.raw_line import Line, after, few, pack
from tests.system.lib import harness, lwp
from tests.system.lib.waiting import wait_for
from tests.system.storage import disk_watermark_test

SECONDS = 30.0
HELLO = 0x30
TRANSACTIONAL_ID_AUTHORIZATION_FAILED, KAFKA_STORAGE_ERROR, INVALID_RECORD = 53, 56, 87


def now_ms():
    return time.time_ns() // 1_000_000


def marker(kind=1):
    return batch([bytes(6)], now_ms(), key=pack("hh", 0, kind), producer=(7, 0, -1),
                 attributes=kafka.TRANSACTIONAL | kafka.CONTROL)


def blank(offsets, rest=bytes(20)):
    checked = pack("hiqqqhii", 0, offsets - 1, now_ms(), now_ms(), -1, -1, -1, 0) + rest
    return pack("qiibI", 0, len(checked) + 9, -1, 2, crc32c(checked)) + checked


def produce_body(transactional_id, topic, records):
    return (kafka.compact(transactional_id) + pack("hi", -1, 20_000) +
            kafka.compact_partition(topic, pack("i", 0) + kafka.compact(records)))


class Partition(harness.Test):
    """Each test writes to the topic `name`, at `servers`."""

    def producer(self, protocol=2, suffix="", **how):
        producer = kafka.Producer(self.servers, self.name + suffix, protocol, **how)
        self.addCleanup(producer.close)
        return producer.start()

    def reader(self, **how):
        reader = kafka.Reader(self.servers, **how)
        self.addCleanup(reader.close)
        return reader

    def send(self, producer, *values):
        self.assertEqual(producer.send(self.name, list(values)), 0)

    def assert_committed(self, *values):
        """A slow marker may follow the answer to EndTxn."""
        reader = self.reader()
        wait_for(lambda: reader.values(self.name), equals=list(values))

    def ends(self):
        return self.reader().end(self.name), self.reader(committed=False).end(self.name)

    def active_producers(self, **how):
        """Returns id, epoch, last sequence and the start of the open transaction of each."""
        body = few([kafka.compact(self.name) + few([pack("i", 0)]) + b"\0"])
        error, answer = self.reader(**how).ask_leader(self.name, 0, (61, 0, body), "ibSbi")
        self.assertEqual(error, 0)
        return [answer.take("qii12xqx") for _ in range(answer.take("bb")[1] - 1)]


class SharedNodes(Partition):
    NODES = 1

    @classmethod
    def setUpClass(cls):
        cls.lance = brokers.Lance(cls.NODES, patient=True)
        cls.addClassCleanup(cls.lance.kill)
        cls.lance.cluster.with_alone_ports()
        cls.cluster, cls.servers = cls.lance.start().cluster, cls.lance.servers

    def setUp(self):
        self.name = self._testMethodName
        made = self.lance.lnc("--json", "topic", "create", self.name, "--mode", "L1")
        self.log = made.json_lines()[0]["id"]


class OneNode(SharedNodes):
    def test_the_older_protocol_must_add_the_partition(self):
        producer = self.producer(1)
        for _ in ("before a transaction", "after one"):
            self.assertEqual([producer.produce(self.name, [b"no"], version=each) for each in (10, 11)],
                             [kafka.INVALID_TXN_STATE, kafka.TRANSACTION_ABORTABLE])
            self.send(producer, b"yes")
            self.assertEqual(producer.commit(), 0)
        self.assert_committed(b"yes", b"yes")

    def test_a_batch_needs_the_id_of_its_producer(self):
        producer, other = self.producer(), self.producer(suffix="-other")
        for producer.id, error in ((None, TRANSACTIONAL_ID_AUTHORIZATION_FAILED),
                                   (other.id, kafka.INVALID_PRODUCER_ID_MAPPING),
                                   ("x" * 30_000, kafka.INVALID_PRODUCER_ID_MAPPING)):
            self.assertEqual(producer.produce(self.name, [b"no"]), error)
        self.assertEqual(self.ends(), (0, 0))

    def test_sequences_duplicates_plain_batches_and_old_epochs(self):
        producer = self.producer()
        producer.sequences[self.name, 0] = 1
        self.assertEqual(producer.produce(self.name, [b"no"]), kafka.OUT_OF_ORDER_SEQUENCE)
        for _ in ("first", "repeated"):
            producer.sequences.clear()
            self.send(producer, b"a", b"b")
            self.assertEqual(producer.offset, 0)
        self.assertEqual(producer.produce(self.name, [b"no"], attributes=0), kafka.INVALID_TXN_STATE)
        self.assertEqual(self.ends(), (0, 2))
        self.assertEqual(self.active_producers(), [(producer.producer_id, producer.epoch, 1, 0)])
        successor = self.producer()
        self.assertEqual(producer.produce(self.name, [b"no"]), kafka.INVALID_PRODUCER_EPOCH)
        self.send(successor, b"c")
        self.assertEqual(successor.commit(), 0)
        self.assert_committed(b"c")
        self.assertEqual(self.active_producers(), [(successor.producer_id, successor.epoch, -1, -1)])

    def test_batches_behind_a_join_keep_their_order(self):
        producer, line = self.producer(), Line(self.cluster[1].client_address)
        self.addCleanup(line.close)
        values = [bytes([number]) * 50_000 for number in range(5)]
        frames = [pack("hhihb", 0, 12, number, -1, 0) + produce_body(producer.id, self.name, batch(
            [value], now_ms(), producer=(producer.producer_id, producer.epoch, number),
            attributes=kafka.TRANSACTIONAL)) + b"\0" for number, value in enumerate(values)]
        line.socket.sendall(b"".join(pack("i", len(each)) + each for each in frames))
        for offset in range(len(values)):
            answer = raw.Answer(line.file.read(*struct.unpack(">i", line.file.read(4))))
            self.assertEqual((after(answer, "ibbSbi"), *answer.take("q")), (0, offset))
        self.assertEqual(producer.commit(), 0)
        self.assert_committed(*values)

    def test_deleted_records_move_the_stable_end(self):
        producer = self.producer()
        self.send(producer, b"a", b"b", b"c")
        request = (21, 0, raw.one_partition(self.name, "q", 2) + pack("i", 20_000))
        self.assertEqual(producer.ask_leader(self.name, 0, request, "iisiiq")[0], 0)
        self.assertEqual(self.ends(), (2, 3))
        self.assertEqual(self.reader().values(self.name, offset=2), [])
        self.assertEqual(producer.commit(), 0)
        self.assertEqual(self.reader().fetch(self.name, offset=2, wait_ms=20_000).stable_end, 4)

    def test_only_a_copy_may_bring_markers_and_blank_batches(self):
        data = batch([b"copied"], now_ms(), producer=(7, 0, 0), attributes=kafka.TRANSACTIONAL)
        for records in (marker(), blank(3)):
            request = (0, 12, produce_body("id", self.name, records))
            self.assertEqual(self.reader().ask_leader(self.name, 0, request, "bSbi")[0], INVALID_RECORD)
        with self.cluster[1].client() as client:
            client.command(HELLO, b"{}")

            def is_stored(payload, payload_format):
                reply = client.exchange(lwp.encode(lwp.BATCH, 1, payload, record_count=1,
                                                   topic_id=self.log, reserved=payload_format))
                if reply.kind != "ack":
                    self.assertIn("INVALID_REQUEST", lwp.error_text(reply))
                return reply.kind == "ack"

            for payload in (blank(3), marker(), data):
                self.assertEqual([is_stored(payload, each) for each in (1, 2, 3, 4)],
                                 [True, False, False, False])
            for payload in (marker(2), marker() + b"\0", blank(0), blank(3, b"\1"), blank(3)[:-1]):
                self.assertFalse(is_stored(payload, 1))
        self.assertEqual(self.ends(), (5, 5))
        self.assertEqual(self.reader().records(self.name), [(4, b"copied")])

    def test_an_open_transaction_outlasts_a_crash(self):
        kept, dropped = self.producer(1), self.producer(suffix="-dropped")
        self.send(kept, b"a")
        self.send(dropped, b"no")
        self.lance.kill()
        self.lance.start()
        self.assertEqual(self.ends(), (0, 2))
        self.send(kept, b"b")
        self.assertEqual(kept.commit(), 0)
        self.assert_committed(b"a")
        self.assertEqual(dropped.abort(), 0)
        self.assert_committed(b"a", b"b")

    def test_lost_markers_are_written_again(self):
        """The partition returns to an older copy, and the coordinators do not."""
        silent, active = self.producer(), self.producer(1, "-active")
        self.send(silent, b"committed")
        self.send(active, b"aborted")
        data, copy = self.cluster[1].data_dir, os.path.join(harness.temp_dir(), "copy")
        self.cluster.stop()
        shutil.copytree(data, copy, ignore=shutil.ignore_patterns("__groups"))
        self.lance.start()
        self.assertEqual((silent.commit(), active.abort()), (0, 0))
        # A coordinator that has begun the next transaction sends no marker again.
        self.assertEqual((silent.add_group("group"), active.add_partition(self.name)), (0, 0))
        self.cluster.stop()
        shutil.move(os.path.join(data, "segments", "__groups"), os.path.join(copy, "segments"))
        shutil.rmtree(data)
        shutil.move(copy, data)
        self.lance.start()
        self.send(active, b"next")  # The batch has the epoch of the aborted transaction.
        self.assertEqual(active.commit(), 0)
        self.assert_committed(b"committed", b"next")
        self.assert_logged("event=transaction_marker_recovered", self.cluster[1])


class ThreeNodes(SharedNodes):
    NODES = 3

    def setUp(self):
        super().setUp()
        self.cluster.barrier()
        self.leader = self.cluster.wait_leader(self.log, SECONDS)
        self.followers = [node for node in self.cluster if node is not self.leader]

    def test_a_follower_forwards_batches_and_their_errors(self):
        producer = self.producer()
        producer.node = self.followers[0].alone_address
        self.assertEqual(producer.produce(self.name, [b"no"], version=10), kafka.INVALID_TXN_STATE)
        self.send(producer, b"a")
        self.assertEqual(self.active_producers(node=producer.node),
                         [(producer.producer_id, producer.epoch, 0, 0)])
        producer.node = None
        self.assertEqual(producer.commit(), 0)
        self.assert_committed(b"a")

    def test_mode_l1_acknowledges_a_transaction_only_with_a_majority(self):
        producer, plain = self.producer(), self.producer(suffix="-plain")
        self.send(producer, b"a")
        producer.node = plain.node = self.leader.client_address
        with concurrent.futures.ThreadPoolExecutor() as pool:
            try:
                for node in self.followers:
                    harness.freeze(node.process)
                sent = pool.submit(producer.produce, self.name, [b"b"])
                wait_for(lambda: self.active_producers(node=plain.node)[0][2], equals=1, every=0.02)
                self.assertEqual(plain.produce(self.name, [b"plain"], attributes=0), 0)
                self.assertRaises(concurrent.futures.TimeoutError, sent.result, 0.3)
            finally:
                for node in self.followers:
                    node.process.send_signal(signal.SIGCONT)
            self.assertEqual(sent.result(), 0)
        producer.node = None
        self.assertEqual(producer.commit(), 0)
        self.assert_committed(b"a", b"b", b"plain")

    def test_the_next_leader_continues_a_transaction(self):
        kept, dropped = self.producer(), self.producer(1, "-dropped")
        self.send(kept, b"a")
        self.send(dropped, b"no")
        self.lance.kill([self.leader.number])
        self.addCleanup(self.lance.start, [self.leader.number])
        kept.sequences.clear()
        self.send(kept, b"a")  # The producer repeats its batch.
        self.send(kept, b"b")
        self.assertEqual(self.ends(), (0, 3))
        self.assertEqual((kept.commit(), dropped.abort()), (0, 0))
        self.assert_committed(b"a", b"b")


class FullDisk(disk_watermark_test.DiskTest, Partition):
    CONFIG = disk_watermark_test.config(warn=0.60, stop_writes=0.75)

    def test_markers_are_written_where_batches_are_refused(self):
        self.name, self.servers = "full", self.broker.start().address()
        with self.broker.client() as client:
            client.create(self.name)
            client.create("empty")
        producer = self.producer(1)
        self.send(producer, b"a")
        self.assertEqual(producer.add_partition("empty"), 0)
        self.broker.stop()  # A closed log has no space allocated ahead.
        self.fill_to(int(self.total() * 0.20))
        self.servers = self.broker.start().address()
        self.wait_watermark(2)
        self.assertEqual(self.ends(), (0, 1))
        producer.close()
        producer.node, producer.seconds = self.servers, 0
        self.assertEqual(producer.produce(self.name, [b"no"]), KAFKA_STORAGE_ERROR)
        producer.seconds = SECONDS
        self.assertEqual(producer.commit(), 0)
        self.assert_committed(b"a")
        self.assertEqual(self.reader().fetch("empty", wait_ms=20_000).batches[0].marker, "commit")


if __name__ == "__main__":
    harness.main()
