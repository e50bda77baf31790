"""Many readers, wide fetches and readers that never read, on the smallest pools; stalls in health;
lookups by time.

    readers_test.py <bindir> [TestClass[.test_name] ...]"""

import collections
import concurrent.futures
import json
import os
import random
import selectors
import signal
import socket
import struct
import time

from tests.kafka import raw, raw_transactions
from tests.system.lib import clusters, harness, lwp
from tests.system.lib.waiting import wait_for

MIB = harness.MIB
# Each of the two shards has 65 reply buffers, which is the least that a node runs with.
TINY = (harness.SMALL_SEGMENTS + f"buffer_bytes = {96 * MIB}\n[lanes]\nnetwork = 1\ningest = 2\nio = 2\n"
        "[disk]\nballast_bytes = 0\n")
LARGEST = 16 * MIB - 1024  # a batch whose read needs all of them free
SECONDS = 120.0
WAIT_SECONDS = harness.SLOWEST * SECONDS
MOST_FETCHES = 2000  # A reader that needs more makes no progress.
NEWEST = -3
SESSION_NOT_FOUND = 70


def varint(number):
    number = (number << 1) ^ (number >> 63)
    out = b""
    while number >= 128:
        out += bytes([number & 127 | 128])
        number >>= 7
    return out + bytes([number])


def batch(value, times=None):
    """A record batch with one record for each of the times."""
    times = times or [int(time.time() * 1000)]
    records = b""
    for at, when in enumerate(times):
        record = (b"\0" + varint(when - times[0]) + varint(at) + varint(-1) + varint(len(value)) +
                  value + b"\0")
        records += varint(len(record)) + record
    rest = struct.pack(">hiqqqhii", 0, len(times) - 1, times[0], max(times), -1, -1, -1,
                       len(times)) + records
    return struct.pack(">qiibI", 0, len(rest) + 9, -1, 2, lwp.crc32c(rest)) + rest


def whole_batches(records):
    """The offsets of the batches that are not cut. Each must be the same as the first."""
    offsets, at = [], 0
    while at + 12 <= len(records):
        offset, length = struct.unpack_from(">qi", records, at)
        if at + 12 + length > len(records):
            break
        assert records[at + 16:at + 12 + length] == records[16:12 + length], offset
        offsets.append(offset)
        at += 12 + length
    return offsets


class Line:
    """One connection of a Kafka client."""

    def __init__(self, address, reads=True):
        self.socket = socket.socket()
        if not reads:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        self.socket.settimeout(SECONDS)
        self.socket.connect(address)
        self.file = self.socket.makefile("rb")

    def close(self):
        self.file.close()
        self.socket.close()

    def send(self, key, version, body, times=1):
        frame = struct.pack(">hhi", key, version, 1) + raw.text("readers") + body
        self.socket.sendall((struct.pack(">i", len(frame)) + frame) * times)

    def answer(self):
        return raw.Answer(self.file.read(*struct.unpack(">i", self.file.read(4)))[4:])

    def create(self, topic, partitions=1, replicas=-1):
        self.send(19, 2, raw.listed([raw.text(topic) + struct.pack(">ihii", partitions, replicas, 0, 0)])
                  + struct.pack(">ib", 100_000, 0))
        told = self.answer()
        told.take("ii")
        told.text()
        assert told.take("h") == (0,), told.text()

    def produce(self, topic, partitions, records, times=1):
        """Retries while the partitions have no leader."""
        def stored():
            self.send(0, 3, struct.pack(">hhi", -1, -1, 30_000) + raw.listed([
                raw.text(topic) + raw.listed([struct.pack(">ii", each, len(records)) + records
                                              for each in left])]))
            told = self.answer()
            told.take("i")
            told.text()
            left[:] = [each for each, error, _, _ in told.listed(lambda: told.take("ihqq")) if error]
            return not left

        for _ in range(times):
            left = list(partitions)
            wait_for(stored, every=0.1, show=lambda left=left: left)

    def ask_fetch(self, topics, wait_ms=0, each=MIB, most=50 * MIB, session=(0, -1), times=1):
        """topics: {name: {partition: offset}}."""
        self.send(1, 7, struct.pack(">iiiibii", -1, wait_ms, 1, most, 0, *session) + raw.listed([
            raw.text(name) + raw.listed([struct.pack(">iqqi", index, offset, -1, each)
                                         for index, offset in partitions.items()])
            for name, partitions in topics.items()]) + raw.listed([]), times)

    def fetched(self, told=None):
        """{(topic, partition): (error, high watermark, offsets of batches)} in the answer's order.
        told: an answer that was received already."""
        told = told or self.answer()
        _, self.error, self.session = told.take("ihi")
        found = {}
        for _ in range(*told.take("i")):
            name = told.text()
            for _ in range(*told.take("i")):
                index, error, end, _, _, _, length = told.take("ihqqqii")
                found[name, index] = error, end, whole_batches(told.read(max(length, 0)))
        return found

    def fetch(self, topics, **how):
        self.ask_fetch(topics, **how)
        return self.fetched()

    def advance(self, end, topic, offsets, told=None):
        """Moves the offsets past the next answer. Returns whether all partitions have been read, and
        asks for more if not."""
        for (_, index), (error, _, batches) in self.fetched(told).items():
            assert not batches or (error, batches[0]) == (0, offsets[index]), (error, batches)
            assert batches == list(range(offsets[index], offsets[index] + len(batches)))
            offsets[index] += len(batches)
        if min(offsets.values()) >= end:
            return True
        self.ask_fetch({topic: offsets}, 500)
        return False

    def read_to(self, end, topic, offsets):
        """Goes on from a fetch that was sent, until each partition has been read in order."""
        return any(self.advance(end, topic, offsets) for _ in range(MOST_FETCHES))

    def offset_at(self, topic, when):
        """Error, time and offset, by version 7."""
        name = topic.encode()
        self.send(2, 7, b"\0" + struct.pack(">ib", -1, 0) + bytes([2, len(name) + 1]) + name +
                  b"\2" + struct.pack(">iiq", 0, -1, when) + b"\0\0\0")
        told = self.answer()
        told.read(1 + 4 + 2 + len(name) + 1)
        return told.take("ihqq")[1:]


def from_start(partitions):
    return dict.fromkeys(range(partitions), 0)


class Test(harness.Test):
    def line(self, node, **how):
        made = Line(node.address(), **how)
        self.addCleanup(made.close)
        return made

    def node(self, config=TINY):
        node = harness.Broker(config=config).start()
        self.addCleanup(node.kill)
        return node

    def crowd_reads(self, node, count, topic, partitions, end):
        """All first fetches reach the node at once, as after its restart.

        While buffers are scarce, the node closes a connection that leaves an answer unread for 2 s.
        One of many threads can wait that long for its turn, so a single thread reads all sockets."""
        lines = [self.line(node) for _ in range(count)]
        for each in lines:
            each.send(18, 0, b"")
            each.answer()
        harness.freeze(node.process)
        for each in lines:
            each.ask_fetch({topic: from_start(partitions)}, 500)
        node.process.send_signal(signal.SIGCONT)
        fetches = collections.Counter()
        with selectors.DefaultSelector() as reading:
            for each in lines:
                reading.register(each.socket, selectors.EVENT_READ,
                                 (each, bytearray(), from_start(partitions)))
            while reading.get_map():
                self.assertTrue(ready := reading.select(SECONDS), "the node answers no fetch")
                for key, _ in ready:
                    line, received, offsets = key.data
                    self.assertTrue(piece := line.socket.recv(MIB), "the node has closed a reader")
                    received += piece
                    if len(received) < 4 + int.from_bytes(received[:4], "big"):
                        continue
                    if line.advance(end, topic, offsets, raw.Answer(received[8:])):
                        reading.unregister(line.socket)
                    received.clear()
                    fetches[line] += 1
                    self.assertLess(fetches[line], MOST_FETCHES)

    def assert_buffers_return(self, node):
        wait_for(lambda: node.metrics().value("lance_buffer_pool_saturation_ratio"), equals=0,
                 seconds=50)


class Pools(Test):
    def test_more_consumers_than_reply_buffers_read_their_backlog_from_disk(self):
        node = self.node()
        writer = self.line(node)
        writer.create("t", 6)
        writer.produce("t", range(6), batch(bytes(100_000)), 10)
        node.restart()  # so that the 8 read buffers of each shard are needed, too
        self.crowd_reads(node, 150, "t", 6, 10)
        self.assertGreater(node.metrics().value("lance_consumer_throttled_total"), 0)
        self.assert_buffers_return(node)

    def test_a_batch_that_needs_the_whole_pool_is_read_between_small_ones(self):
        node = self.node()
        with node.client() as client:
            large = client.create("large")["id"]
            client.ingest(bytes(LARGEST), large)
            writer = self.line(node)
            writer.create("t", 4)
            writer.produce("t", range(4), batch(bytes(100_000)), 5)
            with concurrent.futures.ThreadPoolExecutor(1) as beside:
                crowd = beside.submit(self.crowd_reads, node, 70, "t", 4, 5)
                for _ in range(3):
                    reply = client.command(lwp.FETCH_BATCHES, lwp.fetch_batches_payload(large, 0, 1))
                    self.assertEqual(len(lwp.Batches(reply.payload).data), LARGEST)
                crowd.result()

    def test_consumers_that_never_read_do_not_stop_the_others(self):
        node = self.node()
        healthy = self.line(node)
        healthy.create("t", 6)
        healthy.produce("t", range(6), batch(bytes(100_000)), 10)
        for _ in range(150):  # their further requests lie in receive buffers
            self.line(node, reads=False).ask_fetch({"t": from_start(6)}, times=60)
        healthy.ask_fetch({"t": from_start(6)})
        self.assertTrue(healthy.read_to(10, "t", from_start(6)))
        healthy.create("another")

    def test_long_answers_leave_half_of_the_buffers_to_others(self):
        node = self.node()
        client = self.line(node)
        client.create("t")
        client.produce("t", [0], batch(bytes(3 * MIB // 2)), 14)  # A run cannot hold these.

        def batches_for(each):
            return len(client.fetch({"t": {0: 0}}, each=each)["t", 0][2])

        self.assertEqual(batches_for(1), 1)  # The first batch exceeds any limit.
        # Answers are shorter while a previous one has its buffers, or while the shard writes.
        wait_for(lambda: batches_for(50 * MIB), lambda value: value > 2)
        self.assert_buffers_return(node)
        lengths = []
        for _ in range(2):
            slow = self.line(node, reads=False)
            slow.ask_fetch({"t": {0: 0}}, each=50 * MIB)
            lengths += struct.unpack(">i", slow.file.read(4))
        self.assertLess(min(lengths), 4 * MIB)

    def test_a_client_that_hangs_up_does_not_wait_for_buffers(self):
        node = self.node()
        writer = self.line(node)
        writer.create("t", 4)
        writer.produce("t", range(4), batch(bytes(20_000)))  # Longer ones need no reply buffer.
        stuck = hold_all_reply_buffers(self, node, 40)
        for partitions in (1, 4):
            leaves = self.line(node)
            leaves.ask_fetch({"t": from_start(partitions)}, 10_000)
            leaves.socket.shutdown(socket.SHUT_WR)
            self.assertEqual({(error, len(batches)) for error, _, batches in leaves.fetched().values()},
                             {(0, 0)})
            self.assertEqual(leaves.file.read(), b"")
        self.assertEqual(writer.offset_at("t", -1)[::2], (0, 1))  # it needs no buffer
        for each in stuck:
            each.close()
        self.assert_buffers_return(node)

    def test_more_torn_requests_than_assembly_buffers_are_all_stored(self):
        node = self.node()
        first = self.line(node)
        first.create("t")
        records = batch(bytes(900_000))  # 14 of the 320 buffers
        with concurrent.futures.ThreadPoolExecutor(30) as threads:
            list(threads.map(lambda each: each.produce("t", [0], records, 2),
                             [self.line(node) for _ in range(30)]))
        self.assertEqual(first.offset_at("t", -1)[::2], (0, 60))


def hold_all_reply_buffers(test, node, readers):
    """Clients ask for a batch that fills a shard's whole pool, and read nothing. The node closes
    each one after 2 s and serves the next, so the reads behind them wait for that long each."""
    with node.client() as client:
        topics = [client.create(f"large-{shard}")["id"] for shard in range(2)]
        for topic in topics:
            client.ingest(bytes(LARGEST), topic)
    stuck = [test.line(node, reads=False) for _ in range(2 * readers)]
    for at, each in enumerate(stuck):
        each.socket.sendall(lwp.control(lwp.FETCH_BATCHES, lwp.fetch_batches_payload(topics[at % 2], 0, 1)))
    node.wait_metric("lance_consumer_throttled_total", 2 * readers - 2)
    return stuck


class SharedMemory(Test):
    """Long and short record batches leave from the memory into which the disk has read them."""

    def given(self, backend="auto"):
        """Returns a node whose batches are only on disk, and the batches as consumers get them."""
        node = self.node(harness.SMALL_SEGMENTS + f'backend = "{backend}"\nscrub_bytes_per_s = 0\n')
        writer = self.line(node)
        writer.create("t")
        draw = random.Random(harness.seed())
        sizes = 3 * (10, 2500, 70_000, 900, 300_000, 9000)
        batches = [batch(draw.randbytes(size)) for size in sizes]
        for each in batches:
            writer.produce("t", [0], each)
        node.restart()
        return node, [(offset, each[16:]) for offset, each in enumerate(batches)]

    def batches_from(self, line, offset):
        """Returns the error of a fetch, and each batch with its offset."""
        line.ask_fetch({"t": {0: offset}}, each=4 * MIB)
        told = line.answer()
        told.take("ihi")
        _, error, _, _, _, _, length = told.one_partition("ihqqqii")
        records, found = told.read(max(length, 0)), []
        while records:
            first, rest = struct.unpack_from(">qi", records)
            found.append((first, records[16:12 + rest]))
            records = records[12 + rest:]
        return error, found

    def read_until(self, line, offset, end):
        found = []

        def has_all():
            found.extend(self.batches_from(line, offset + len(found))[1])
            return offset + len(found) >= end
        wait_for(has_all, seconds=WAIT_SECONDS, every=0.01, show=lambda: len(found))
        return found

    def test_readers_get_the_bytes_that_were_written(self):
        for backend in ("auto", "pwritev"):
            node, batches = self.given(backend)
            for offset in (4, 0, 0, 7):
                found = self.read_until(self.line(node), offset, len(batches))
                self.assertTrue(found == batches[offset:], (backend, offset))
            self.assert_buffers_return(node)
            node.kill()

    def test_no_byte_of_a_corrupted_batch_leaves(self):
        node, batches = self.given()
        (path,) = (each for each in node.segments(".lnc")
                   if "/t/" in each and os.path.getsize(each))
        with open(path, "r+b") as file:
            file.seek(file.read(2 * MIB).index(batches[10][1][-100:]))
            file.write(bytes(100))
            file.flush()
            os.fsync(file.fileno())
        with self.assertRaises((struct.error, ConnectionError)):  # The streamed response is cut.
            self.read_until(self.line(node), 0, 10)
        line = self.line(node)
        for _ in range(2):
            self.assertTrue(self.read_until(line, 0, 10) == batches[:10])
            # A fetch may end before the disk has answered, with neither an error nor batches.
            error, found = wait_for(lambda: self.batches_from(line, 10), any, seconds=WAIT_SECONDS,
                                    every=0.01)
            self.assertEqual((error != 0, len(found)), (True, 0))
            self.assertTrue(self.read_until(line, 11, len(batches)) == batches[11:])


class Stalls(Test):
    def test_reads_that_wait_for_buffers_are_in_health_log_and_metrics(self):
        node = self.node()
        waits = self.line(node)
        waits.create("quiet")
        waits.ask_fetch({"quiet": {0: 0}}, 20_000)  # a wait that the client asks for is no stall
        stuck = hold_all_reply_buffers(self, node, 40)
        self.assertEqual(node.lnc("cluster", "health").code, 0)
        node.wait_metric("lance_stall_seconds", 12, 30, cause="reply_buffers")
        self.assert_logged(r"event=requests_stalled cause=reply_buffers .*shard \d, log \d+", node)
        self.assert_logged(r"event=requests_stalled cause=read .* count=\d+ .*fetch_batches", node)
        node.wait_metric("lance_health_findings", 1, kind="stalled")
        told = node.lnc("--json", "cluster", "health")
        self.assertEqual(told.code, 1, told)
        (finding,) = json.loads(told.text)["findings"]
        self.assertEqual(finding["kind"], "stalled")
        self.assertIn("reads wait for reply buffers", finding["problem"])
        for each in stuck:
            each.close()
        self.assert_logged("event=stall_ended cause=reply_buffers", node)
        wait_for(lambda: node.lnc("cluster", "health"), lambda outcome: outcome.code == 0)


class Fetches(Test):
    @classmethod
    def setUpClass(cls):
        cls.broker = harness.Broker(config=harness.SMALL_SEGMENTS + "[lanes]\nnetwork = 1\n").start()
        cls.addClassCleanup(cls.broker.kill)

    def setUp(self):
        self.client = self.line(self.broker)

    def test_a_record_is_returned_at_once_whichever_of_5000_partitions_has_it(self):
        topics = {f"wide-{at}": from_start(1000) for at in range(5)}
        for name in topics:
            self.client.create(name, 1000)
        for name in topics:
            self.client.produce(name, [999], batch(b"x"))
        for _ in range(3):
            told = self.client.fetch(topics, wait_ms=20_000)
            self.assertEqual([at for at, one in told.items() if one[2]], [(name, 999) for name in topics])

    def test_an_answer_has_only_whole_batches_also_behind_aborted_ones(self):
        node = self.node()
        self.line(node).create("t")
        writer = raw_transactions.Producer(node.address(), "writer").start()
        self.addCleanup(writer.close)
        for commit in (True, True, False, False, False, True, False, True):
            self.assertEqual(writer.send("t", [bytes(200_000)]), 0)
            self.assertEqual(writer.end(commit), 0)
        reader = raw_transactions.Reader(node.address())
        self.addCleanup(reader.close)
        wait_for(lambda: reader.end("t"), equals=16)
        for most in (1, 300_000, 550_000, MIB, 10 * MIB):
            offset, found = 0, []
            while offset < 16:
                told = raw.ask(node.address(), 1, 4, struct.pack(">iiiib", -1, 0, 1, most, 1) +
                               raw.one_partition("t", "qi", offset, most))
                told.take("i")
                _, error, _, _, _, length = told.one_partition("ihqqii")
                records, at = told.read(length), 0
                self.assertEqual(error, 0)
                while at < length:
                    at += 12 + struct.unpack_from(">i", records, at + 8)[0]
                self.assertEqual(at, length, f"the answer from {offset} has a rest, with {most}")
                batches = raw_transactions.decode_batches(records)
                found += [number for each in batches for number, _ in each.records]
                self.assertGreaterEqual(batches[-1].last, offset)
                offset = batches[-1].last + 1
            self.assertEqual(found, [0, 2, 10, 14])

    def test_every_partition_has_its_high_watermark(self):
        self.client.create("quiet", 3)
        self.client.produce("quiet", range(3), batch(b"x"))
        for end in range(2, 5):
            self.client.produce("quiet", [1], batch(b"x"))
            told = self.client.fetch({"quiet": {2: 1, 1: end - 1, 0: 1}})
            self.assertEqual(list(told.items()), [(("quiet", 2), (0, 1, [])),
                                                  (("quiet", 1), (0, end, [end - 1])),
                                                  (("quiet", 0), (0, 1, []))])

    def test_no_partition_starves_however_the_client_orders_them(self):
        self.client.create("turns", 4)
        self.client.produce("turns", range(4), batch(bytes(1000)), 10)
        for step in range(4):
            line, offsets = self.line(self.broker), from_start(4)
            for turn in range(12):
                order = [(at + step * turn) % 4 for at in range(4)]
                told = line.fetch({"turns": {at: offsets[at] for at in order}}, most=1)
                for (_, index), (_, _, batches) in told.items():
                    offsets[index] += len(batches)
            self.assertEqual(list(offsets.values()), [3] * 4, step)

    def test_a_topic_that_was_made_anew_is_read_by_the_next_fetch(self):
        for count in (2, 1):
            self.client.create("anew", 2)
            self.client.produce("anew", [1], batch(b"x"), count)
            self.assertEqual(self.client.fetch({"anew": from_start(2)})["anew", 1][:2], (0, count))
            self.assertEqual(self.broker.lnc("topic", "delete", "anew", "--yes").code, 0)

    def test_a_session_that_names_ever_new_topics_is_closed(self):
        self.client.fetch({"none": {0: 0}}, session=(0, 0))
        session = self.client.session
        for epoch in range(1, 20):
            self.client.fetch({f"{epoch}-{at}".ljust(30_000, "x"): {0: 0} for at in range(50)},
                              session=(session, epoch))
            if self.client.error:
                break
        self.assertEqual(self.client.error, SESSION_NOT_FOUND)


class IdleReaders(Test):
    def test_they_make_room_and_go_on_later(self):
        node = self.node(harness.SMALL_SEGMENTS + "[lanes]\nnetwork = 1\n")
        kafka = self.line(node)
        kafka.create("t", 100)
        kafka.produce("t", [99], batch(b"x"))
        self.assertEqual(kafka.fetch({"t": from_start(100)})["t", 99][2], [0])
        with node.client() as client:
            topic = client.create("plain")["id"]
            client.ingest(b"record", topic)
        idle = [node.client() for _ in range(70)]  # 64 of them fill the lane
        for each in idle:
            self.addCleanup(each.close)
            self.assertEqual(each.fetch_partitions([(topic, 0)] * 4096, max_bytes=1)[0].data, b"record")
        self.assertEqual(kafka.fetch({"t": from_start(100)})["t", 99][2], [0])
        reply = idle[0].command(lwp.FETCH_PARTITIONS,
                                lwp.fetch_partitions_payload([], max_bytes=1, first=7, goes_on=True))
        self.assertEqual(lwp.partitions_reply(reply, 4096)[7].data, b"record")


class Times(Test):
    def test_the_newest_record_and_the_first_since_a_time_are_found(self):
        node = self.node()
        client = self.line(node)
        client.create("t")
        self.assertEqual(client.offset_at("t", NEWEST), (0, -1, -1))
        second = 1_700_000_000_000
        times = []
        for some in ([1], [300, 900, 200], [-5000], [900, 950, 950], [400], [950], [-9000]):
            times += [second + each for each in some]
            client.produce("t", [0], batch(b"x", times[-len(some):]))
        for _ in range(2):
            self.assertEqual(client.offset_at("t", NEWEST), (0, second + 950, 6))
            for when in sorted({each + more for each in times for more in (0, 1)}):
                first = next(((each, at) for at, each in enumerate(times) if each >= when), (-1, -1))
                self.assertEqual(client.offset_at("t", when), (0, *first), when)
            client = self.line(node.restart())
        self.assertEqual(node.lnc("produce", "-t", "t", stdin=b"of LWP\n").code, 0)
        self.assertEqual(client.offset_at("t", NEWEST)[::2], (0, len(times)))

    def test_many_batches_of_one_second_take_few_reads(self):
        node = self.node()
        client = self.line(node)
        client.create("t")
        early = batch(b"x", [1_700_000_000_001])
        client.send(0, 3, struct.pack(">hhi", -1, 0, 30_000) +
                    raw.one_partition("t", f"i{len(early)}s", len(early), early), 40_000)
        client.produce("t", [0], batch(b"x", [1_700_000_000_999]))
        before = node.metrics().value("lance_reads_total")
        self.assertEqual(client.offset_at("t", 1_700_000_000_500), (0, 1_700_000_000_999, 40_000))
        self.assertLess(node.metrics().value("lance_reads_total") - before, 30)


class Forwarded(Test):
    def test_a_crowd_reads_through_one_node_what_others_lead(self):
        with clusters.Cluster(3, more=clusters.PATIENT).with_alone_ports() as cluster:
            node = cluster[1]
            client = Line(node.alone_address)
            self.addCleanup(client.close)
            client.create("t", 6, 1)
            client.produce("t", range(6), batch(bytes(100_000)), 4)
            self.crowd_reads(node, 100, "t", 6, 4)
            for busy in range(6):
                told = self.line(node).fetch({"t": {at: 3 if at == busy else 4 for at in range(6)}})
                ends = [end for _, end, _ in told.values()]
                self.assertEqual(ends, [4] * 6, busy)

    def test_answers_for_a_node_that_stands_still_take_bounded_memory(self):
        with clusters.Cluster(3, more=clusters.PATIENT) as cluster:
            self.line(cluster[1]).create("t", 1, 1)
            cluster.barrier()
            with cluster[1].client() as client:
                (log,) = [each["id"] for each in client.list() if each["name"] == "t"]
            leader = cluster.wait_leader(log)
            other = next(each for each in cluster if each is not leader)
            with leader.client() as writer:
                writer.ingest(b"first", log)
                readers = [self.line(other) for _ in range(120)]
                for each in readers:
                    each.ask_fetch({"t": {0: 1}}, 20_000)
                self.assertEqual(self.line(other).offset_at("t", -1)[::2], (0, 1))  # behind them
                harness.freeze(other.process)
                before = leader.rss()
                writer.ingest(bytes(4 * MIB), log)
            leader.wait_metric("lance_read_bytes_total", 400 * MIB, 20)
            self.assertLess(leader.rss() - before, 300 * MIB)
            other.process.send_signal(signal.SIGCONT)
            self.assertTrue(readers[-1].read_to(2, "t", {0: 1}))


if __name__ == "__main__":
    harness.main()
