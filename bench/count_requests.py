"""The requests whose cost is counted: the same bytes each time, one in flight on one connection.

Frames are prepared before, so the client costs next to nothing and decides nothing."""

import itertools
import random
import socket
import struct
from collections.abc import Callable, Iterator

from broker import Broker

from borrowed import lwp

KIB = 1 << 10
RECORD_BYTES = 1_000
BATCH_RECORDS = 16  # 16 KiB
FRAMES = 32  # of one record each, that arrive together
PARTITIONS = 1_000  # of the topic that gets spread batches
SPREAD_BATCHES = 100  # of one record each, in one request
SPREAD = f"Kafka produce, {SPREAD_BATCHES} of {PARTITIONS} partitions"
PARTITION_REPLY = struct.Struct(">ihqqq")  # partition, error, offset, time, start of the log
FETCH_SLACK = KIB  # Kafka's record batches are longer than their records
REPLY_SECONDS = 60
PRODUCE, PRODUCE_VERSION = 0, 7
FETCH, FETCH_VERSION = 1, 4
TIMESTAMP_MS = 1_700_000_000_000

Ask = Callable[[], None]  # sends the request and waits for its reply


def address_of(broker: Broker) -> tuple[str, int]:
    host, _, port = broker.facts["lwp"].rpartition(":")
    return host, int(port)


def single_batches(broker: Broker) -> Iterator[tuple[str, Ask]]:
    """The kinds with one batch, by name. A fetch reads what the kind before it has written."""
    place = address_of(broker)
    with lwp.Client(place) as control:
        for name, records in (("one record", 1), ("16 KiB", BATCH_RECORDS)):
            topic = control.create(f"lwp-{records}")["id"]
            with Lwp(place) as connection:
                yield f"LWP produce, {name}", connection.produce(topic, records)
                yield f"LWP fetch, {name}", connection.fetch(topic, records)
            control.create(f"kafka-{records}")
            with Kafka(place) as connection_of_kafka:
                yield f"Kafka produce, {name}", connection_of_kafka.produce(
                    f"kafka-{records}", records)
                yield f"Kafka fetch, {name}", connection_of_kafka.fetch(
                    f"kafka-{records}", records)


def requests(broker: Broker) -> Iterator[tuple[str, Ask]]:
    """Each kind by its name."""
    yield from single_batches(broker)
    place = address_of(broker)
    with lwp.Client(place) as control:
        topic = control.create("lwp-together")["id"]
        with Lwp(place) as connection:
            yield f"LWP produce, {FRAMES} frames", connection.produce(topic, 1, FRAMES)
    # This kind comes last, so that the upkeep of its partitions adds to no other count.
    broker.lnc("--timeout", "600s", "topic", "create", "spread", "--partitions", str(PARTITIONS))
    with Kafka(place) as connection_of_kafka:
        yield SPREAD, connection_of_kafka.produce_spread("spread")


def values(records: int) -> list[bytes]:
    draw = random.Random(records)
    return [draw.randbytes(RECORD_BYTES) for _ in range(records)]


class Connection:
    def __init__(self, place: tuple[str, int]) -> None:
        self._socket = socket.create_connection(place, REPLY_SECONDS)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def __exit__(self, *_: object) -> None:
        self._socket.close()

    def _send(self, request: bytes) -> None:
        self._socket.sendall(request)

    def _receive(self, count: int) -> bytes:
        received = self._socket.recv(count)
        while len(received) < count:
            more = self._socket.recv(count - len(received))
            if not more:
                raise ConnectionError("the broker closed the connection")
            received += more
        return received


class Lwp(Connection):
    def __enter__(self) -> "Lwp":
        return self

    def produce(self, topic: int, records: int, frames: int = 1) -> Ask:
        payload = b"".join(b"\x01" + struct.pack("<I", len(value)) + value
                           for value in values(records))
        frame = lwp.ingest_frame(1, payload, topic, records) * frames

        def ask() -> None:
            self._send(frame)
            if self._receive(frames * lwp.HEADER_BYTES)[5] != lwp.ACK:
                raise RuntimeError("the broker did not acknowledge a batch")
        return ask

    def fetch(self, topic: int, records: int) -> Ask:
        size = records * (RECORD_BYTES + 5)
        frame = lwp.control(lwp.FETCH, lwp.fetch_payload(topic, 0, size))

        def ask() -> None:
            self._send(frame)
            reply = self._receive(lwp.HEADER_BYTES + 16 + size)
            if reply[12] != lwp.FETCH_RESPONSE:
                raise RuntimeError("the broker did not answer a fetch with records")
        return ask


class Kafka(Connection):
    def __enter__(self) -> "Kafka":
        return self

    def _exchange(self, request: bytes) -> bytes:
        self._send(request)
        return self._receive(struct.unpack(">i", self._receive(4))[0])

    def _ask(self, key: int, version: int, body: bytes, least: int) -> Ask:
        request = kafka_request(key, version, body)

        def ask() -> None:
            reply = self._exchange(request)
            if len(reply) < least:
                raise RuntimeError(f"the broker's reply has only {len(reply)} bytes")
        return ask

    def produce(self, topic: str, records: int) -> Ask:
        name, batch = topic.encode(), record_batch(values(records))
        return self._ask(PRODUCE, PRODUCE_VERSION, struct.pack(
            f">hhiih{len(name)}siii", -1, -1, 30_000, 1, len(name), name, 1, 0, len(batch)) + batch,
            least=4 + 4 + 2 + len(name) + 4 + 30 + 4)

    def produce_spread(self, topic: str) -> Ask:
        """Sends the requests of spread_requests() in turns."""
        turns = itertools.cycle(spread_requests(topic))

        def ask() -> None:
            if errors := produce_errors(self._exchange(next(turns)), topic):
                raise RuntimeError(f"the broker rejected batches, with the errors {errors}")
        return ask

    def fetch(self, topic: str, records: int) -> Ask:
        name, size = topic.encode(), records * RECORD_BYTES + FETCH_SLACK
        return self._ask(FETCH, FETCH_VERSION, struct.pack(
            f">iiiibih{len(name)}siiqi", -1, 0, 1, size, 0, 1, len(name), name, 1, 0, 0, size),
            least=records * RECORD_BYTES)


def kafka_request(key: int, version: int, body: bytes) -> bytes:
    head = struct.pack(">hhih", key, version, 1, -1)
    return struct.pack(">i", len(head + body)) + head + body


def spread_requests(topic: str) -> list[bytes]:
    """Produce requests as producers with keys send them: each batch has one record, and goes to
    another partition. Together the requests reach every partition once."""
    name, batch = topic.encode(), record_batch(values(1))
    head = struct.pack(f">hhiih{len(name)}si", -1, -1, 30_000, 1, len(name), name, SPREAD_BATCHES)
    stride = PARTITIONS // SPREAD_BATCHES
    return [kafka_request(PRODUCE, PRODUCE_VERSION, head + b"".join(
        struct.pack(">ii", partition, len(batch)) + batch
        for partition in range(first, PARTITIONS, stride))) for first in range(stride)]


def produce_errors(reply: bytes, topic: str) -> set[int]:
    """The error codes in the reply to a Produce request for one topic."""
    first = 4 + 4 + 2 + len(topic.encode()) + 4
    return {error for _, error, *_ in PARTITION_REPLY.iter_unpack(reply[first:-4]) if error}


def varint(number: int) -> bytes:
    """Zigzag, as records have it; not negative, or -1."""
    rest, encoded = (number << 1) ^ (number >> 63), b""
    while rest > 0x7F:
        encoded += bytes([rest & 0x7F | 0x80])
        rest >>= 7
    return encoded + bytes([rest])


def record_batch(of: list[bytes]) -> bytes:
    records = b""
    for number, value in enumerate(of):
        record = (b"\0" + varint(0) + varint(number) + varint(-1) + varint(len(value)) + value +
                  varint(0))
        records += varint(len(record)) + record
    covered = struct.pack(">hiqqqhii", 0, len(of) - 1, TIMESTAMP_MS, TIMESTAMP_MS, -1, -1, -1,
                          len(of)) + records
    return struct.pack(">qiibI", 0, len(covered) + 9, 0, 2, lwp.crc32c(covered)) + covered
