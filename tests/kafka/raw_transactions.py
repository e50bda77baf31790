"""A transactional producer and a reader that send single requests, so that a test decides each step.

    producer = Producer(broker.servers, "id", protocol=2).start()
    assert producer.send("orders", [b"a", b"b"], partition=1) == 0
    assert producer.send_offset("group", "input", 7) == 0
    assert producer.commit() == 0
    assert Reader(broker.servers).values("orders", 1) == [b"a", b"b"]

Both find leaders and coordinators, and retry what Kafka's clients retry. Set `seconds = 0` to get
the first answer, and `node = (host, port)` to send all requests to that node. `connect` makes a
raw_line.Line to an address; a test with authentication passes a function that also logs in.
"""

import collections
import gzip
import struct
import time

from tests.kafka.differ.codec import Bytes, uvarint
from tests.kafka.differ.records import batch
from tests.kafka.raw import listed, text
from tests.kafka.raw_line import Line, after, few, pack
from tests.system.lib.waiting import Timeout, wait_for

UNKNOWN_TOPIC, LEADER_NOT_AVAILABLE, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR = 3, 5, 15, 16
OUT_OF_ORDER_SEQUENCE, INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE = 45, 47, 48
INVALID_PRODUCER_ID_MAPPING, INVALID_TRANSACTION_TIMEOUT, CONCURRENT_TRANSACTIONS = 49, 50, 51
UNSTABLE_OFFSET_COMMIT, PRODUCER_FENCED, TRANSACTION_ABORTABLE = 88, 90, 120
RETRIED_AT_COORDINATOR = {UNKNOWN_TOPIC, 14, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR,
                          CONCURRENT_TRANSACTIONS}
RETRIED_AT_LEADER = {UNKNOWN_TOPIC, LEADER_NOT_AVAILABLE, 6, 7, 19, 20, CONCURRENT_TRANSACTIONS, 56, 78}
GZIP, TRANSACTIONAL, CONTROL = 1, 16, 32  # The bits are attributes of a record batch.
GROUP_KEY, TRANSACTION_KEY = 0, 1  # FindCoordinator has these types of keys.

# `marker` is "commit", "abort" or None. `records` are pairs of offset and value, and `keys` their keys.
Batch = collections.namedtuple("Batch", "first last producer_id epoch transactional marker records keys")
# `aborted` has pairs of producer id and first offset. Only Apache Kafka sends any.
Fetched = collections.namedtuple("Fetched", "error high_watermark stable_end aborted batches")


def compact(value):
    """Encodes a compact string or compact bytes of any length."""
    value = value.encode() if isinstance(value, str) else value
    return b"\0" if value is None else uvarint(len(value) + 1) + value


def compact_partition(topic, fields):
    return few([compact(topic) + few([fields + b"\0"]) + b"\0"])


def decode_batches(data):
    """Returns the complete batches of a fetch. Their codec must be gzip or none."""
    rest, found = Bytes(data), []
    while rest.left() >= 12 and struct.unpack_from(">i", data, rest.at + 8)[0] + 12 <= rest.left():
        first, body = rest.fixed("q"), Bytes(rest.take(rest.fixed("i")))
        attributes, last_delta, producer_id, epoch, count = struct.unpack(">9xhi16xqh4xi", body.take(49))
        assert attributes & 7 <= GZIP, f"the batch at {first} has codec {attributes & 7}"
        if attributes & GZIP:
            body = Bytes(gzip.decompress(body.take(body.left())))
        marker, records, keys = None, [], []
        for _ in range(count):
            record = Bytes(body.blob()[1:])
            _, delta, key, value = record.varint(), record.varint(), record.blob(), record.blob()
            if attributes & CONTROL:
                marker = ("abort", "commit")[key[3]]
            else:
                records.append((first + delta, value))
                keys.append(key)
        found.append(Batch(first, first + last_delta, producer_id, epoch,
                           bool(attributes & TRANSACTIONAL), marker, records, keys))
    return found


class Client:
    """A client keeps one connection to each node. `servers` is "host:port,..." or (host, port)."""

    def __init__(self, servers, connect=Line, seconds=60.0, node=None):
        self.addresses = [servers] if isinstance(servers, tuple) else [
            (host, int(port)) for host, port in (each.rsplit(":", 1) for each in servers.split(","))]
        self.connect, self.seconds, self.node = connect, seconds, node
        self._lines = {}

    def close(self):
        """Closes the connections. The next request opens a new one."""
        while self._lines:
            self._lines.popitem()[1].close()

    def ask(self, address, key, version, body):
        if address not in self._lines:
            self._lines[address] = self.connect(address)
        try:
            return self._lines[address].ask(key, version, body)
        except OSError:
            self._lines.pop(address).close()
            raise

    def _ask_any(self, *request):
        for address in self.addresses[:-1]:
            try:
                return self.ask(address, *request)
            except OSError:
                continue
        return self.ask(self.addresses[-1], *request)

    def find_coordinator(self, key, key_type=TRANSACTION_KEY):
        """Returns the error code and the address."""
        answer = self._ask_any(10, 2, text(key) + pack("b", key_type))
        error, _, _ = after(answer, "i"), answer.text(), answer.take("i")
        return error, (answer.text(), *answer.take("i"))

    def find_leader(self, topic, partition=0):
        """Returns the error code and the address."""
        answer = self._ask_any(3, 4, listed([text(topic)]) + b"\0")
        answer.take("i")
        nodes = dict(answer.listed(
            lambda: (*answer.take("i"), (answer.text(), *answer.take("i"), answer.text())[:2])))
        error, _, _ = after(answer, "sii"), answer.text(), answer.take("b")

        def number_and_leader():
            _, number, leader = answer.take("hii")
            for _ in ("replicas", "in sync"):
                answer.listed(lambda: answer.take("i"))
            return number, leader

        address = nodes.get(dict(answer.listed(number_and_leader)).get(partition))
        return error or (0 if address else LEADER_NOT_AVAILABLE), address

    def _retry(self, find, retried, request, before_error):
        """Retries as a client does. After `self.seconds`, the last response or error counts."""
        def attempt():
            error, address = (0, self.node) if self.node else find()
            if error != 0:
                return error, None
            answer = self.ask(address, *request)
            error = before_error(answer) if callable(before_error) else after(answer, before_error)
            return error, answer

        try:
            return wait_for(attempt, lambda result: result[0] not in retried, retry_on=OSError,
                            seconds=self.seconds, every=0.02)
        except Timeout as timeout:
            if isinstance(timeout.last, OSError):
                raise timeout.last from None
            return timeout.last

    def ask_coordinator(self, key, key_type, request, before_error):
        """Returns the error code and the rest of the answer. `request` has API key, version and body.
        `before_error` is a layout for raw_line.after, or a function that reads the error code."""
        return self._retry(lambda: self.find_coordinator(key, key_type), RETRIED_AT_COORDINATOR,
                           request, before_error)

    def ask_leader(self, topic, partition, request, before_error):
        return self._retry(lambda: self.find_leader(topic, partition), RETRIED_AT_LEADER, request,
                           before_error)


class Producer(Client):
    """Each request returns its error code. With `protocol` 1 the producer adds partitions and groups
    to a transaction explicitly. With 2 (KIP-890) they join implicitly, and each end raises the epoch.
    A test may change `producer_id`, `epoch` and `sequences`, to play a stale or a resumed instance."""

    def __init__(self, servers, transactional_id, protocol=2, timeout_ms=600_000, **how):
        super().__init__(servers, **how)
        self.id, self.protocol, self.timeout_ms = transactional_id, protocol, timeout_ms
        self.producer_id = self.epoch = -1
        self.sequences = collections.Counter()  # Each partition has its next sequence here.
        self.offset = -1  # The last acknowledged batch begins here.
        self._added = set()

    def _identity(self):
        return pack("qh", self.producer_id, self.epoch)

    def _coordinate(self, *request, before_error="i"):
        if self.id is None:  # Any node serves a producer that is only idempotent.
            return self.ask_coordinator("any", GROUP_KEY, request, before_error)
        return self.ask_coordinator(self.id, TRANSACTION_KEY, request, before_error)

    def start(self):
        error = self.init()
        assert error == 0, f"InitProducerId of {self.id} failed with {error}"
        return self

    def init(self, resume=False):
        """Sends InitProducerId, with `resume` also the present producer id and epoch."""
        error, answer = self._coordinate(22, 4, compact(self.id) + pack("i", self.timeout_ms) +
                                         (self._identity() if resume else pack("qh", -1, -1)))
        if error == 0:
            self.producer_id, self.epoch = answer.take("qh")
            self.sequences.clear()
            self._added.clear()
        return error

    def add_partition(self, topic, partition=0):
        body = text(self.id) + self._identity() + listed([text(topic) + listed([pack("i", partition)])])
        error, _ = self._coordinate(24, 2, body, before_error="iisii")
        if error == 0:
            self._added.add((topic, partition))
        return error

    def produce(self, topic, values, partition=0, version=None, attributes=TRANSACTIONAL, keys=None):
        """Sends only Produce, in a version from 9 on."""
        records = batch(values, time.time_ns() // 1_000_000, keys, attributes=attributes,
                        zipped=attributes & GZIP,
                        producer=(self.producer_id, self.epoch, self.sequences[topic, partition]))
        body = (compact(self.id if attributes & TRANSACTIONAL else None) + pack("hi", -1, 20_000) +
                compact_partition(topic, pack("i", partition) + compact(records)))
        version = version or (12 if self.protocol == 2 else 11)
        error, answer = self.ask_leader(topic, partition, (0, version, body), "bSbi")
        if error == 0:
            (self.offset,) = answer.take("q")
            self.sequences[topic, partition] += len(values)
        return error

    def send(self, topic, values, partition=0, keys=None):
        """Writes one batch in the present transaction, or begins one with it."""
        joined = self.protocol == 2 or (topic, partition) in self._added
        error = 0 if joined else self.add_partition(topic, partition)
        return error or self.produce(topic, values, partition, keys=keys)

    def add_group(self, group):
        return self._coordinate(25, 2, text(self.id) + self._identity() + text(group))[0]

    def commit_offset(self, group, topic, offset, partition=0, generation=-1, member=""):
        """Sends only TxnOffsetCommit."""
        body = (compact(self.id) + compact(group) + self._identity() + pack("i", generation) +
                compact(member) + compact(None) +
                compact_partition(topic, pack("iqi", partition, offset, -1) + compact("")))
        version = 5 if self.protocol == 2 else 4
        return self.ask_coordinator(group, GROUP_KEY, (28, version, body), "ibSbi")[0]

    def send_offset(self, group, topic, offset, partition=0, **member):
        """Commits an offset in the present transaction, or begins one with it."""
        error = 0 if self.protocol == 2 else self.add_group(group)
        return error or self.commit_offset(group, topic, offset, partition, **member)

    def end(self, commit, version=None):
        """Sends EndTxn, in a version from 3 on."""
        version = version or (5 if self.protocol == 2 else 4)
        error, answer = self._coordinate(26, version,
                                         compact(self.id) + self._identity() + pack("?", commit))
        if error == 0:
            self._added.clear()
            if version >= 5:
                self.producer_id, self.epoch = answer.take("qh")
                self.sequences.clear()
        return error

    def commit(self):
        return self.end(True)

    def abort(self):
        return self.end(False)


class Reader(Client):
    """The isolation level is read_committed, or read_uncommitted with `committed=False`."""

    def __init__(self, servers, committed=True, **how):
        super().__init__(servers, **how)
        self.committed = committed

    def fetch(self, topic, partition=0, offset=0, wait_ms=0, max_bytes=1 << 20):
        """Returns the answer to one Fetch."""
        body = (pack("iiii?", -1, wait_ms, 1, max_bytes, self.committed) +
                listed([text(topic) + listed([pack("iqi", partition, offset, max_bytes)])]))
        error, answer = self.ask_leader(topic, partition, (1, 4, body), "iisii")
        if error:
            return Fetched(error, -1, -1, [], [])
        return Fetched(0, *answer.take("qq"), answer.listed(lambda: answer.take("qq")),
                       decode_batches(answer.read(*answer.take("i"))))

    def end(self, topic, partition=0, timestamp=-1):
        """Returns the offset that ListOffsets has for this isolation level."""
        body = (pack("i?", -1, self.committed) +
                listed([text(topic) + listed([pack("iq", partition, timestamp)])]))
        error, answer = self.ask_leader(topic, partition, (2, 2, body), "iisii")
        assert error == 0, f"ListOffsets of {topic}/{partition} failed with {error}"
        return answer.take("qq")[1]

    def keyed_records(self, topic, partition=0, offset=0, tries=1):
        """Returns offset, key and value of each record that an application would get now."""
        found, end = [], self.end(topic, partition)
        while True:
            for _ in range(tries):
                fetched = self.fetch(topic, partition, offset, 20_000 if offset < end else 0)
                assert fetched.error == 0, f"Fetch of {topic}/{partition}/{offset}: {fetched}"
                if fetched.batches or offset >= end:
                    break
            if not fetched.batches:
                assert offset >= end, f"{topic}/{partition} ends at {offset}, and not at {end}"
                return found
            aborted = set(fetched.aborted)
            for each in fetched.batches:
                begun = {(producer_id, first) for producer_id, first in aborted
                         if producer_id == each.producer_id and first <= each.last}
                if each.marker:
                    aborted -= begun
                elif not (begun and each.transactional):
                    found += [(at, key, value) for (at, value), key in zip(each.records, each.keys, strict=True)
                              if at >= offset]
            offset = fetched.batches[-1].last + 1

    def records(self, topic, partition=0, offset=0):
        return [(at, value) for at, _, value in self.keyed_records(topic, partition, offset)]

    def values(self, topic, partition=0, offset=0):
        return [value for _, value in self.records(topic, partition, offset)]

    def group_offset(self, group, topic, partition=0):
        """Returns the error code and the offset of OffsetFetch. A committed reader requires a stable
        offset."""
        offset = -1

        def read_error(answer):
            nonlocal offset
            of_partition = 0
            if answer.take("iB")[1] > 1:
                answer.read(len(compact(topic)))
                offset = answer.take("biqi")[2]
                of_partition = after(answer, "S")
                answer.take("bb")
            return after(answer, "") or of_partition

        body = (compact(group) + few([compact(topic) + few([pack("i", partition)]) + b"\0"]) +
                pack("?", self.committed))
        error, _ = self.ask_coordinator(group, GROUP_KEY, (9, 7, body), read_error)
        return error, offset
