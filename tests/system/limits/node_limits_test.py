"""What all clients of a node take together is bounded by its memory, and no client holds a lane.

    node_limits_test.py <bindir> [TestClass[.test_name] ...]"""

import contextlib
import gzip
import os
import resource
import select
import signal
import socket
import ssl
import struct
import threading
import time

from tests.kafka import raw
from tests.system.lib import certificates, harness, lwp
from tests.system.lib.waiting import wait_for

MIB = 1 << 20
SECONDS = 60.0
WAIT_SECONDS = harness.SLOWEST * SECONDS
TOO_LARGE, POLICY_VIOLATION = 10, 44


def sized(data):
    return struct.pack(">i", len(data)) + data


def varint(number):
    number *= 2
    digits = b""
    while number >= 128:
        digits += bytes([number & 127 | 128])
        number >>= 7
    return digits + bytes([number])


def batch(value, producer=-1, sequence=0, compressed=False):
    """A record batch with one record."""
    record = b"\0\0\0\1" + varint(len(value)) + value + b"\0"
    record = varint(len(record)) + record
    now, known = int(time.time() * 1000), producer >= 0
    rest = struct.pack(">hiqqqhii", compressed, 0, now, now, producer, 0 if known else -1,
                       sequence if known else -1, 1)
    rest += gzip.compress(record) if compressed else record
    return struct.pack(">qiibI", 0, len(rest) + 9, -1, 2, lwp.crc32c(rest)) + rest


def produce_body(batches, acks=-1, topic="t"):
    """batches: (partition, bytes)."""
    return struct.pack(">hhi", -1, acks, 30_000) + raw.listed(
        [raw.text(topic) + raw.listed([struct.pack(">i", at) + sized(one) for at, one in batches])])


def request(key, version, body):
    return sized(struct.pack(">hhi", key, version, 1) + raw.text("test") + body)


def produce(broker, batches):
    """Error code, offset and message for each batch."""
    told = raw.ask(broker.address(), 0, 8, produce_body(batches))
    assert told.take("i") == (1,) and told.text()
    return told.listed(lambda: (*told.take("ihqqqi")[1:3], told.text()))


def answers_meanwhile(hog, other):
    """Returns how many requests of `other` are answered before the request of `hog` is."""
    answered = 0
    while not select.select([hog], [], [], 0)[0]:
        other.sendall(request(18, 0, b""))
        assert other.recv(4096), "the node has closed the connection"
        answered += 1
    return answered


@contextlib.contextmanager
def slowed(process):
    """Lets the process run for only 1 ms at a time, with pauses that are longer than a turn.

    A turn ends after 5 ms, so a fast CPU would otherwise finish a long request in a few turns."""
    ended = threading.Event()

    def pause_repeatedly():
        while not ended.wait(0.001):
            process.send_signal(signal.SIGSTOP)
            time.sleep(0.006)
            process.send_signal(signal.SIGCONT)

    thread = threading.Thread(target=pause_repeatedly)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()


class Limits(harness.Test):
    def start(self, config="", partitions=1, **options):
        self.broker = harness.Broker(config=harness.SMALL_SEGMENTS + config, **options)
        self.addCleanup(self.broker.kill)
        self.broker.start()
        made = self.broker.lnc("topic", "create", "t", "--partitions", str(partitions))
        self.assertEqual(made.code, 0, made)

    def connect(self, receive_bytes=None):
        line = socket.socket()
        self.addCleanup(line.close)
        if receive_bytes:
            line.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_bytes)
        line.settimeout(SECONDS)
        line.connect(self.broker.address())
        return line

    def stored(self):
        return raw.list_offset(self.broker.address(), "t", -1)[1]

    def assert_logged(self, event):
        super().assert_logged(event, self.broker)

    def peak_bytes(self):
        with open(f"/proc/{self.broker.process.pid}/status", encoding="ascii") as file:
            return int(file.read().partition("VmHWM:")[2].split()[0]) * 1024


class Memory(Limits):
    def test_clients_that_never_read_are_closed_and_the_others_served(self):
        self.start('[node]\nmemory_bytes = "128MiB"\n')
        before = self.peak_bytes()
        # Each response has 6 MB, more than the sockets take.
        unknown = raw.text("n" * 240) + raw.listed([])
        one = request(0, 3, struct.pack(">hhi", -1, -1, 30_000) + raw.listed([unknown] * 24_000))
        for _ in range(40):
            try:
                self.connect(4096).sendall(one)
            except ConnectionError:
                pass
        self.assertEqual(produce(self.broker, [(0, batch(b"x"))]), [(0, 0, None)])
        self.assert_logged("request_memory_exceeded")
        self.assertLess(self.peak_bytes() - before, 96 * MIB)

    def test_a_connection_keeps_nothing_of_a_large_request(self):
        self.start()
        before = self.broker.rss()
        for _ in range(60):  # ApiVersions ignores what follows its fields
            line = self.connect()
            line.sendall(request(18, 0, bytes(2 * MIB)))
            self.assertTrue(line.recv(4096))
        self.assertLess(self.broker.rss() - before, 80 * MIB)

    def test_producers_of_all_partitions_share_a_bound_and_none_is_forgotten(self):
        self.start('[node]\nmemory_bytes = "64MiB"\n', partitions=4)  # 8 MiB for 16,384 of them
        told = []
        for first in range(1, 20_000, 1000):
            told += produce(self.broker, [(each % 4, batch(b"x", each))
                                          for each in range(first, first + 1000)])
        taken = sum(error == 0 for error, _, _ in told)
        self.assertTrue(16_384 <= taken < 17_500, taken)
        self.assertEqual(told[-1][0], POLICY_VIOLATION)
        self.assertIn("node.memory_bytes", told[-1][2])
        self.assert_logged("producer_refused")
        self.broker.wait_metric("lance_client_state_saturation_ratio", 1, kind="producers")
        for _ in range(2):
            end = self.stored()
            again, second, new, plain = produce(self.broker, [
                (0, batch(b"x", 4)), (1, batch(b"y", 1, 1)), (2, batch(b"x", 10 ** 9)),
                (3, batch(b"x"))])
            self.assertEqual((again[:2], self.stored()), ((0, 0), end))
            self.assertEqual((second[0], new[0], plain[0]), (0, POLICY_VIOLATION, 0))
            self.broker.crash()
            # After a start the two tables of a log share their rows, so there is room again.
            for first in range(100_000, 120_000, 1000):
                if produce(self.broker, [(2, batch(b"x", each))
                                         for each in range(first, first + 1000)])[-1][0]:
                    break


class Produce(Limits):
    def test_a_batch_above_the_frame_limit_is_rejected(self):
        self.start("[network]\nmax_frame_bytes = 65536\n")
        told = produce(self.broker, [(0, batch(bytes(70_000))), (0, bytes(6 * MIB)),
                                     (0, batch(bytes(60_000)))])
        self.assertEqual([each[0] for each in told], [TOO_LARGE, TOO_LARGE, 0])
        self.assertIn("network.max_frame_bytes", told[0][2])

    def test_a_quota_slows_producers_without_acks_and_drops_nothing(self):
        self.start("[quota]\ntopic_ingest_bytes_per_s = 300000\n")
        one = request(0, 3, produce_body([(0, batch(bytes(2000)))], acks=0))
        agents = [self.connect() for _ in range(300)]
        began = time.monotonic()
        for each in agents * 2:
            each.sendall(one)
        wait_for(self.stored, equals=600, seconds=WAIT_SECONDS, every=0.2)
        self.assertGreater(time.monotonic() - began, 2)  # 1.2 MB, of which a second's worth is free

    def flood_over_quota(self, secure):
        """Agents with a backlog send more than the node has receive buffers for."""
        def send(line, data):
            line.sendall(data)
            return line

        def stored():
            return self.broker.metrics().value("lance_records_ingested_total") - before

        before = self.broker.metrics().value("lance_records_ingested_total")
        backlog = request(0, 3, produce_body([(0, batch(bytes(10_000)))], acks=0)) * 30
        agents = [send(secure(self.connect()), backlog) for _ in range(200)]
        for _ in range(20):
            self.assertTrue(send(secure(self.connect()), request(18, 0, b"")).recv(4096))
        self.assertLess(stored(), 1500)
        lifted = self.broker.http("/admin/config", "POST",
                                  body='{"quota.topic_ingest_bytes_per_s": 0}')
        self.assertEqual(lifted[0], 200, lifted)
        wait_for(stored, equals=30 * len(agents), seconds=WAIT_SECONDS, every=0.2)

    FLOODED = '[node]\nmemory_bytes = "1GiB"\n[quota]\ntopic_ingest_bytes_per_s = 50000\n'

    def test_producers_that_wait_for_a_quota_leave_the_buffers_to_others(self):
        self.start(self.FLOODED)
        self.flood_over_quota(lambda line: line)

    def test_producers_that_wait_for_a_quota_leave_the_buffers_to_others_with_tls(self):
        made = certificates.Certificates(harness.temp_dir())
        made.make("server", made.authority("ca"))
        self.start(self.FLOODED)
        with open(self.broker.config_path, "a", encoding="utf-8") as file:
            file.write(f'[tls]\ncert = "{made.path("server.crt")}"\n'
                       f'key = "{made.path("server.key")}"\n')
        self.broker.restart()
        context = ssl.create_default_context(cafile=made.path("ca.crt"))

        def secure(line):
            secured = context.wrap_socket(line, server_hostname="localhost")
            self.addCleanup(secured.close)
            return secured

        self.flood_over_quota(secure)

    def test_a_quota_counts_uncompressed_bytes(self):
        self.start("[quota]\ningest_bytes_per_s = 100000\n")
        told = raw.ask(self.broker.address(), 0, 3,
                       produce_body([(0, batch(bytes(2 * MIB), compressed=True))]))
        self.assertEqual(told.one_partition("ihqq")[1], 0)
        self.assertEqual(told.take("i"), (10_000,))  # throttle_time_ms

    def test_many_producers_of_large_batches_wait_for_each_other(self):
        self.start('[node]\nmemory_bytes = "512MiB"\n[network]\nmax_frame_bytes = 262144\n')
        one = request(0, 3, produce_body([(0, batch(bytes(250_000)))]))
        lines = [self.connect() for _ in range(120)]  # 17 can gather theirs at a time
        for part in one[:20_000], one[20_000:]:
            for each in lines:
                each.sendall(part)
        for each in lines:
            self.assertTrue(each.recv(4096))
        self.assertEqual(self.stored(), 120)

    def test_others_are_served_between_the_batches_of_a_request(self):
        self.start()
        hog, other = self.connect(), self.connect()
        hog.sendall(request(0, 3, produce_body([(0, batch(bytes(32 * MIB), compressed=True))] * 30)))
        self.assertGreater(answers_meanwhile(hog, other), 8)
        self.assertEqual(self.stored(), 30)


class Turns(Limits):
    def test_others_are_served_between_the_topics_of_a_metadata_request(self):
        self.start()
        hog, other = self.connect(), self.connect()
        names = raw.listed([raw.text(f"n{each}") for each in range(199_000)])
        hog.sendall(request(3, 7, names + b"\0"))
        with slowed(self.broker.process):
            self.assertGreater(answers_meanwhile(hog, other), 4)

    def test_others_are_served_between_tls_handshakes(self):
        made = certificates.Certificates(harness.temp_dir())
        made.make("server", made.authority("ca"))
        self.start()
        with open(self.broker.config_path, "a", encoding="utf-8") as file:
            file.write(f'[tls]\ncert = "{made.path("server.crt")}"\n'
                       f'key = "{made.path("server.key")}"\n')
        self.broker.restart()
        context = ssl.create_default_context(cafile=made.path("ca.crt"))
        hello = ssl.MemoryBIO()
        with self.assertRaises(ssl.SSLWantReadError):
            context.wrap_bio(ssl.MemoryBIO(), hello, server_hostname="localhost").do_handshake()
        hello = hello.read()
        waiting = [self.connect() for _ in range(200)]
        other = context.wrap_socket(self.connect(), server_hostname="localhost")
        self.addCleanup(other.close)
        harness.freeze(self.broker.process)  # All hellos arrive in one turn.
        for line in waiting:
            line.sendall(hello)
        self.broker.process.send_signal(signal.SIGCONT)
        answered = 0
        while len(select.select(waiting, [], [], 0)[0]) < len(waiting):
            other.sendall(request(18, 0, b""))
            self.assertTrue(other.recv(4096))
            answered += 1
        self.assertGreater(answered, 4)


class Cores(Limits):
    def start_on(self, cores, config=""):
        self.start(config, env={"LD_PRELOAD": harness.program("many_cpus.so"),
                                "PRETENDED_CPUS": str(cores)})
        self.assert_logged(r"event=serving .* lanes=(?!1 )\d")

    def served(self, count):
        """Opens so many connections, and returns those that the node answers."""
        def answers(line):
            try:
                line.sendall(request(18, 0, b""))
                return line.recv(4096)
            except ConnectionError:
                return False

        return [line for line in (self.connect() for _ in range(count)) if answers(line)]

    def test_connections_follow_the_memory_whichever_lanes_they_reach(self):
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        if most < 8192:
            self.skipTest("too few file descriptors")
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        self.start_on(16, '[node]\nmemory_bytes = "1GiB"\n')
        self.assert_metric(self.broker, "lance_connections_active", 0)
        self.assertEqual(len(self.served(4110)), 4096)
        self.assert_logged("connections_full")

    def test_an_idle_node_sleeps(self):
        self.start_on(16)
        tasks = f"/proc/{self.broker.process.pid}/task"

        def is_running(task):
            try:
                with open(f"{tasks}/{task}/stat", encoding="ascii") as file:
                    return ") R " in file.read()
            except OSError:
                return False

        wait_for(lambda: not any(map(is_running, os.listdir(tasks))), seconds=100, every=0.02)


if __name__ == "__main__":
    harness.main()
