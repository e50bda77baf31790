"""The scenes about compaction, and about answers that only some client libraries depend on."""

import contextlib
import gzip
import socket
import struct
import time
import typing

from tests.kafka import raw
from tests.kafka.raw_transactions import Reader, decode_batches
from tests.system.lib.waiting import wait_for

from .codec import Bytes
from .records import batch, crc32c
from .side import T0, Side, cluster_scene, scene
from .transaction_scenes import TRANSACTIONAL, Producer

HEAD_BYTES, CHECKED_FROM = 61, 21  # A batch's records and its checksummed part begin here.
TOPIC, BROKER = 2, 4  # Settings have these types of resources.
SET, DELETE, APPEND = 0, 1, 2  # IncrementalAlterConfigs has these operations.


def stored(s: Side, t: str, offset: int = 0) -> list[tuple[int, bytes, bytes]]:
    """Returns offset, key and value of the records that a committed reader gets."""
    with contextlib.closing(Reader(s.address)) as reader:
        return list(reader.keyed_records(t, 0, offset, tries=4))


def compare_stored(s: Side, case: str, t: str, offset: int = 0) -> None:
    s.answers["Fetch", case] = {"stored": repr(stored(s, t, offset))}


def values_of(s: Side, kind: int, name: str, key: str) -> list[str]:
    resource = dict(resource_type=kind, resource_name=name, configuration_keys=[key])
    answer = s.plain("DescribeConfigs", s.v["DescribeConfigs"], resources=[resource])
    return [each["value"] for each in answer["results"][0]["configs"]]


def alter(s: Side, case: str, kind: int, resource: str, **change: object) -> None:
    s.ask(case, "IncrementalAlterConfigs",
          resources=[dict(resource_type=kind, resource_name=resource, configs=[change])])


@scene
def compaction_pass(s: Side) -> None:
    t = s.topic("t", cleanup_policy="compact", segment_ms="100", max_compaction_lag_ms="100")
    s.produce(None, t, batch([b"old", b"stays", b"old"], T0, [b"a", b"b", b"c"]))
    s.produce(None, t, batch([b"stays", b"old", b"old"], T0, [b"d", b"e", b"f"], zipped=True))
    s.produce(None, t, batch([b"old"], T0, b"a"))
    p = Producer(s, "p")
    p.init()
    for key, commit in ((b"e", True), (b"b", False)):
        if p.adds_itself:
            p.add(None, (t, [0]))
        stamp = p.producer, p.epoch, p.sequences.get((t, 0), 0)
        records = batch([b"in a transaction"], T0, key, producer=stamp, attributes=TRANSACTIONAL)
        s.ask(f"key {key.decode()}", "Produce", transactional_id=p.id, acks=-1, timeout_ms=30000,
              topic_data=[dict(name=t, partition_data=[dict(index=0, records=records)])])
        p.sequences[t, 0] = stamp[2] + 1
        p.end(None, commit)
    s.produce(None, t, batch([b"new", None, b"new"], T0, [b"a", b"c", b"f"]))
    s.produce("without a key", t, batch([b"refused"], T0))
    # Kafka compacts a segment only when a record with a later time has ended it.
    s.produce(None, t, batch([b"last"], time.time_ns() // 1_000_000 + 10_000, b"z"))
    wait_for(lambda: all(value != b"old" for _, _, value in stored(s, t)))
    for offset in (0, 2, 5, 9):
        compare_stored(s, f"from {offset}", t, offset)
    s.offsets("start", t, -2)
    s.offsets("end", t, -1)
    s.offsets("by time", t, T0)


def ends_as_stored(answer: dict[str, typing.Any]) -> dict[str, bool]:
    """Kafka may cut the last batch, whose offset then lies behind those of the whole ones."""
    records = answer["responses"][0]["partitions"][0]["records"]
    whole, rest = decode_batches(records), Bytes(records)
    for _ in whole:
        rest.fixed("q")
        rest.take(rest.fixed("i"))
    return {"ends as stored": rest.left() < 8 or rest.fixed("q") > whole[-1].last}


@scene
def fetch_endings(s: Side) -> None:
    t, p = s.topic("t"), Producer(s, "p")
    p.init()
    for commit in (True, True, False, False, True):
        p.send(None, t, bytes(100_000))
        p.end(None, commit)
    for most in (1, 180_000, 280_000, 480_000, 10_000_000):
        for level in (0, 1):
            s.fetch(f"{most} bytes, isolation {level}", s.wanted((t, 0, 0), most=most),
                    isolation_level=level, keep=ends_as_stored)


@scene
def transaction_on_new_connections(s: Side) -> None:
    t, p = s.topic("t"), Producer(s, "p")
    p.init()
    for case, commit in (("commit", True), ("abort", False), ("next commit", True)):
        p.send(case, t, case.encode())
        s.lines.pop(p.name).sock.close()
        p.end(case, commit)
    compare_stored(s, "all", t)


@scene
def transaction_with_a_long_id(s: Side) -> None:
    t, p = s.topic("t"), Producer(s, "Source: orders -> Sink: results " * 12)
    p.init("new id")
    p.send("first", t, b"committed")
    p.end("commit", True)
    compare_stored(s, "all", t)


@scene
def transaction_in_a_new_topic(s: Side) -> None:
    t, p = s.topic("t"), Producer(s, "p")
    p.init()
    p.send(None, t, b"deleted")
    s.plain("DeleteTopics", 1, topic_names=[t], timeout_ms=60000)
    s.settle()
    s.topic("t")
    # A client does not notice the new topic: it neither adds it again nor resets its sequence.
    p.produce("the next sequence", t, b"committed")
    if not p.adds_itself:
        p.sequences.clear()
        p.produce("the first sequence", t, b"committed")
    p.end("commit", True)
    compare_stored(s, "all", t)


@scene
def reused_sequences(s: Side) -> None:
    t, zero = s.topic("t"), s.topic("zero")
    for sequence in range(6):
        s.produce(None, t, batch([b"old"], T0, producer=(2**40, 0, sequence)))
    s.produce("other records with the first sequence", t,
              batch([b"new"], T0, producer=(2**40, 0, 0)))
    compare_stored(s, "other records", t)
    for case in ("producer 0", "producer 0 again"):
        s.produce(case, zero, batch([b"once"], T0, producer=(0, 0, 0)))
    compare_stored(s, "producer 0", zero)


@cluster_scene
def least_replicas_in_sync(s: Side) -> None:
    key, t = "min.insync.replicas", s.name("t")
    made = s.plain("CreateTopics", 7, timeout_ms=60000,
                   topics=[dict(name=t, num_partitions=1, replication_factor=-1)])
    assert made["topics"][0]["error_code"] == 0, made
    s.answers["CreateTopics", key] = {
        "configs": [each for each in made["topics"][0]["configs"] if each["name"] == key]}
    wait_for(lambda: values_of(s, TOPIC, t, key))
    s.configs("not set", t, key)
    for case, value, operation, shown in (("set", "1", SET, "1"), ("removed", None, DELETE, "2")):
        alter(s, case, TOPIC, t, name=key, config_operation=operation, value=value)
        wait_for(lambda: values_of(s, TOPIC, t, key), equals=[shown])
        s.configs(case, t, key)


@scene
def throttles(s: Side) -> None:
    # The oldest and the newest versions play at the same time, so each has a throttle of its own.
    role = "follower" if s.v["IncrementalAlterConfigs"] else "leader"
    key, broker = f"{role}.replication.throttled.rate", str(s.node)
    for case, resource, change in (
            ("set", broker, dict(value="120000000")),
            ("negative", broker, dict(value="-1")),
            ("no number", broker, dict(value="fast")),
            ("append", broker, dict(config_operation=APPEND, value="1")),
            ("set for all", "", dict(value="5")),
            ("delete", broker, dict(config_operation=DELETE, value=None)),
            ("delete for all", "", dict(config_operation=DELETE, value=None))):
        alter(s, case, BROKER, resource, name=key, **change)
        s.settle()
        for label, name in (("the broker", broker), ("all", "")):
            s.ask(f"{label} after {case}", "DescribeConfigs", resources=[
                dict(resource_type=BROKER, resource_name=name, configuration_keys=[key])])


@scene
def rare_requests(s: Side) -> None:
    t = s.topic("t")
    plain = batch([b"first", b"second"], T0)
    records = plain[HEAD_BYTES:]
    checked = (struct.pack(">h", 1) + plain[CHECKED_FROM + 2:HEAD_BYTES] +
               gzip.compress(records[:7], mtime=0) + gzip.compress(records[7:], mtime=0))
    s.produce("two gzip members", t,
              struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, crc32c(checked)) + checked)
    compare_stored(s, "two gzip members", t)
    s.ask("hidden topics", "DescribeLogDirs", topics=None, keep=lambda answer: {
        "listed": [each["name"] for each in answer["results"][0]["topics"] if each["name"] == "0"]})
    host, port = s.address.rsplit(":", 1)
    cut = struct.pack(">hhi", 0, 9, 1) + raw.text("differ")  # The tagged fields are missing.
    with socket.create_connection((host, int(port)), 10) as line:
        line.sendall(struct.pack(">i", len(cut)) + cut)
        s.answers["Produce", "ends before a varint"] = {"closed": line.recv(1) == b""}
