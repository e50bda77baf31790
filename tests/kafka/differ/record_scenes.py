"""The scenes about connections, metadata, producing and fetching."""

import time

from tests.system.lib.waiting import wait_for

from .records import batch
from .side import NO_EPOCH, NO_ID, T0, scene


@scene
def connect(s):
    def some(a):
        return {
            "error_code": a["error_code"],
            "names itself": any(k["api_key"] == 18 for k in a["api_keys"]),
        }

    s.ask(
        "plain",
        "ApiVersions",
        keep=some,
        client_software_name="differ",
        client_software_version="1",
    )
    s.ask(
        "odd software name",
        "ApiVersions",
        keep=some,
        client_software_name="a b",
        client_software_version="",
    )
    s.ask("no authentication is set up", "SaslHandshake", on="h", mechanism="SCRAM-SHA-256")
    s.ask("unknown mechanism", "SaslHandshake", on="i", mechanism="NONE")
    s.ask("without a handshake", "SaslAuthenticate", on="j", auth_bytes=b"\0a\0b")
    s.ask("plain", "DescribeCluster")
    s.ask("authorized operations", "DescribeCluster", include_cluster_authorized_operations=True)
    s.ask("of controllers", "DescribeCluster", endpoint_type=2)
    g = s.group("g")
    for case, keys in [
        ("one group", [g]),
        ("empty name", [""]),
        ("one group twice", [g, g]),
        ("long name", [g + "x" * 300]),
    ]:
        s.ask(case, "FindCoordinator", key=keys[0], coordinator_keys=keys)
    s.ask("no keys", "FindCoordinator", key=g)

    def quorum(a):
        return {
            **a,
            "nodes": len(a.get("nodes", ())),
            "topics": [
                {
                    **t,
                    "partitions": [
                        {
                            **p,
                            "leader_epoch": p["leader_epoch"] >= 0,
                            "high_watermark": p["high_watermark"] >= 0,
                            "current_voters": len(p["current_voters"]),
                        }
                        for p in t["partitions"]
                    ],
                }
                for t in a["topics"]
            ],
        }

    for case, t in [
        ("of the metadata", "__cluster_metadata"),
        ("of another topic", s.prefix + "none"),
    ]:
        s.ask(
            case,
            "DescribeQuorum",
            keep=quorum,
            topics=[dict(topic_name=t, partitions=[dict(partition_index=0)])],
        )


@scene
def metadata(s):
    t, u, none, v = s.topic("t", 3), s.topic("u"), s.name("none"), s.v["Metadata"]

    def mine(a):
        return {**a, "topics": [x for x in a["topics"] if x["name"].startswith(s.prefix)]}

    def ask(case, topics, **more):
        return s.ask(
            case, "Metadata", **{"allow_auto_topic_creation": False, "topics": topics, **more}
        )

    ask("one topic", [dict(name=t)])
    ask("one topic twice", [dict(name=t), dict(name=t)])
    ask("empty list", [], keep=mine)
    ask(
        "authorized operations",
        [dict(name=u)],
        include_topic_authorized_operations=True,
        include_cluster_authorized_operations=True,
    )
    if v >= 1:
        ask("null list", None, keep=mine)
    if v >= 4:
        ask("unknown topic", [dict(name=none), dict(name=u)])
        ask("bad name", [dict(name=s.prefix + "a b")])
    if v >= 12:
        ask("by id, name null", [dict(name=None, topic_id=s.ids[u])])
        ask("by id, name empty as Java sends it", [dict(name="", topic_id=s.ids[u])])
        ask("by unknown id", [dict(name=None, topic_id=NO_ID)])
    for case, name in [
        ("bad name", s.prefix + "a b"),
        ("empty name", ""),
        ("name of 250", s.name("x" * (250 - len(s.prefix)))),
    ]:
        ask("create: " + case, [dict(name=name)], allow_auto_topic_creation=True)
    ask("create: first answer", [dict(name=s.name("auto"))], allow_auto_topic_creation=True)
    ask("create: later answer", [dict(name=s.ready(s.name("auto"), 1))])

    def page(case, names, **more):
        return s.ask(case, "DescribeTopicPartitions", topics=[dict(name=n) for n in names], **more)

    page("two topics", [u, t])
    page("unknown topic", [none, t])
    page("bad name", [s.prefix + "a b"])
    page("one topic twice", [u, u])
    page("first page", [t, u], response_partition_limit=2)
    page("page ends with a topic", [t, u], response_partition_limit=3)
    page(
        "second page",
        [t, u],
        response_partition_limit=2,
        cursor=dict(topic_name=t, partition_index=2),
    )
    page("cursor behind the end", [t, u], cursor=dict(topic_name=t, partition_index=7))
    page("cursor in no such topic", [u], cursor=dict(topic_name=t, partition_index=0))


@scene
def produce(s):
    t, one = s.topic("t", 2), batch([b"a"], T0)
    s.produce("first", t, one)
    s.produce(
        "acks 1, key and headers",
        t,
        batch(
            [b"b", b"", None],
            [T0 + 5, T0 + 1, T0 + 9],
            key=b"k",
            headers=[(b"h", b"1"), (b"h", None)],
        ),
        acks=1,
    )
    s.produce("gzip", t, batch([b"c", b"d"], T0 + 10, zipped=True))
    s.line("a").send(
        "Produce",
        s.v["Produce"],
        dict(acks=0, topic_data=[dict(name=t, partition_data=[dict(index=0, records=one)])]),
        answered=False,
    )
    s.produce("behind one with acks 0", t, one)
    s.fetch("what was produced", s.wanted((t, 0, 0)))
    s.produce("acks 2", t, one, acks=2)
    s.produce("unknown topic", s.name("none"), one)
    s.produce("unknown partition", t, one, 2)
    s.produce("partition -1", t, one, -1)
    s.produce("bad name", s.prefix + "a b", one)
    s.produce("empty records", t, b"")
    s.produce("wrong checksum", t, one[:-1] + b"\1")
    s.produce("two batches", t, one + one)
    s.produce("a day ahead", t, batch([b"a"], T0 + 86400000))
    s.offsets("after refusals", t, -1)
    for i, (case, records) in enumerate(
        [
            ("no time", batch([b"a"], -1)),
            ("base offset 7", batch([b"a"], T0, base=7)),
            ("newest time -1 as Sarama sends it", batch([b"a", b"b"], [T0, T0 + 5], max_time=-1)),
            ("newest time -1, gzip", batch([b"a", b"b"], [T0, T0 + 5], max_time=-1, zipped=True)),
            ("newest time too late", batch([b"a"], T0, max_time=T0 + 5000)),
        ]
    ):
        s.produce(case, u := s.topic(f"u{i}"), records)
        s.fetch(case, s.wanted((u, 0, 0)))
        s.offsets(case, u, T0 + 3)

    def many(case, *data):
        return s.ask(
            case,
            "Produce",
            acks=-1,
            timeout_ms=30000,
            topic_data=[
                dict(name=n, partition_data=[dict(index=p, records=one) for p in ps])
                for n, ps in data
            ],
        )

    many("good and unknown together", (t, [1, 5]), (s.name("none"), [0]))
    many("no topics")
    many("no partitions", (t, []))
    many("one partition twice", (t, [1, 1]))
    s.produce(
        "above max.message.bytes",
        s.topic("small", max_message_bytes="200"),
        batch([b"x" * 300], T0),
    )
    s.produce(
        "no key in a compacted topic",
        s.topic("compact", cleanup_policy="compact"),
        batch([b"a", b"b"], T0),
    )
    s.produce(
        "older than the topic allows",
        s.topic("young", message_timestamp_before_max_ms="60000"),
        one,
    )
    s.produce(
        "later than the topic allows",
        s.topic("strict", message_timestamp_after_max_ms="1000"),
        batch([b"a"], T0 + 7200000 + 1800000),
    )
    s.produce(
        "a day ahead where the topic allows it",
        s.topic("lax", message_timestamp_after_max_ms="9223372036854775807"),
        batch([b"a"], T0 + 86400000),
    )
    s.produce(
        "min.insync.replicas above the replicas", s.topic("safe", min_insync_replicas="2"), one
    )


@scene
def idempotence(s):
    t = s.topic("t", 3)
    fresh = dict(transactional_id=None, transaction_timeout_ms=-1)
    wait_for(lambda: s.plain("InitProducerId", 0, **fresh)["error_code"], equals=0)
    p = s.ask("new", "InitProducerId", **fresh)["producer_id"]
    s.alias[p] = "first"

    def send(case, epoch, sequence, n=1, partition=0):
        return s.produce(
            case, t, batch([b"%d" % sequence] * n, T0, producer=(p, epoch, sequence)), partition
        )

    send("first", 0, 0, 2)
    send("the same again", 0, 0, 2)
    send("next", 0, 2)
    send("the one before again", 0, 0, 2)
    send("gap", 0, 5)
    send("overlap", 0, 2, 2)
    for sequence in range(3, 9):
        send(None, 0, sequence)
    send("fifth last again", 0, 4)
    send("sixth last again", 0, 3)
    send("new epoch, not from 0", 1, 9)
    send("new epoch", 1, 0)
    send("former epoch", 0, 9)
    send("epoch skipped", 5, 0)
    s.fetch("what was stored", s.wanted((t, 0, 0)))
    send("begins with 7 in an empty partition", 0, 7, partition=1)
    s.produce(None, t, batch([b"x"], T0), 2)
    send("begins near the greatest sequence", 0, 2**31 - 2, 3, 2)
    send("sequence goes round", 0, 1, 1, 2)
    s.ask(
        "all its records",
        "DeleteRecords",
        timeout_ms=30000,
        topics=[dict(name=t, partitions=[dict(partition_index=0, offset=-1)])],
    )
    send("again after deletion", 5, 0)
    send("next after deletion", 5, 1)
    if s.v["InitProducerId"] >= 3:
        s.ask("with its id and epoch", "InitProducerId", **fresh, producer_id=p, producer_epoch=5)
        s.ask("id without epoch", "InitProducerId", **fresh, producer_id=p, producer_epoch=-1)
    s.ask(
        "empty transactional id", "InitProducerId", transactional_id="", transaction_timeout_ms=1000
    )


@scene
def fetch(s):
    t, none, w = s.topic("t", 3), s.name("none"), s.wanted
    for p in (0, 0, 0, 1, 1):
        s.produce(None, t, batch([b"x" * 300] * 3, T0), p)  # 988 bytes
    s.fetch("from the start", w((t, 0, 0)))
    s.fetch("from inside a batch", w((t, 0, 4)))
    s.fetch("read committed", w((t, 0, 8)), isolation_level=1)
    s.fetch("at the end", w((t, 0, 9)), 3000)
    s.fetch("empty partition", w((t, 2, 0)))
    s.fetch("no wait", w((t, 0, 9)), max_wait_ms=0)
    s.fetch("min_bytes 0", w((t, 0, 9)), 3000, min_bytes=0)
    s.fetch("less than min_bytes", w((t, 0, 6)), 3000, min_bytes=5000)
    s.fetch("min_bytes from two partitions", w((t, 0, 0), (t, 1, 0)), 3000, min_bytes=4000)
    s.fetch("min_bytes above max_bytes", w((t, 0, 0)), 3000, min_bytes=2500, max_bytes=1500)
    s.fetch("min_bytes above the partition's limit", w((t, 0, 0), most=1500), 3000, min_bytes=2500)
    for case, offset in [
        ("one behind the end", 10),
        ("far behind the end", 10**9),
        ("offset -1", -1),
        ("offset -2", -2),
    ]:
        s.fetch(case, w((t, 0, offset)), 3000)
    s.fetch("out of range beside one at its end", w((t, 0, 99), (t, 1, 6)), 3000)
    s.fetch("unknown topic", w((none, 0, 0)), 3000)
    s.fetch("unknown partition", w((t, 3, 0)), 3000)
    s.fetch("unknown beside good", w((t, 0, 6), (none, 0, 0)))
    s.fetch("no topics", [], 3000)
    s.fetch("one partition twice", w((t, 0, 0), (t, 0, 6)))
    s.fetch("partition's limit below a batch", w((t, 0, 0), most=100))
    s.fetch("partition's limit 0", w((t, 0, 0), most=0))
    s.fetch("partition's limit of two and a half batches", w((t, 0, 0), most=2500))
    s.fetch("max_bytes below a batch", w((t, 0, 0)), max_bytes=100)
    for i in (1, 2):
        s.fetch(f"two partitions, limits below a batch, {i}", w((t, 0, 0), (t, 1, 0), most=100))
    for i in (1, 2):
        s.fetch(
            f"two partitions, max_bytes of one batch, {i}", w((t, 1, 0), (t, 0, 0)), max_bytes=1100
        )
    s.fetch("an empty partition before a large batch", w((t, 2, 0), (t, 1, 0), most=100))
    if s.v["Fetch"] >= 9:
        s.fetch("the leader's epoch", w((t, 0, 6), current_leader_epoch=s.epoch))
        s.fetch("a later epoch", w((t, 0, 6), current_leader_epoch=s.epoch + 5))
    s.begin("Fetch", "b", max_wait_ms=15000, min_bytes=1, max_bytes=1 << 20, topics=w((t, 2, 0)))
    time.sleep(0.3)
    s.produce(None, t, batch([b"late"], T0), 2)
    s.end("woken by a record", "b", wait_ms=15000)
    s.begin("Fetch", "b", max_wait_ms=15000, min_bytes=1, max_bytes=1 << 20, topics=w((t, 2, 1)))
    time.sleep(0.3)
    s.plain("DeleteTopics", 1, topic_names=[t], timeout_ms=30000)
    s.end("topic deleted meanwhile", "b", wait_ms=15000)
    s.settle()
    s.fetch("deleted topic", w((t, 0, 0)))
    former = w((t, 0, 0))
    s.produce(None, s.topic("t"), batch([b"new"], T0))
    s.fetch("topic made anew", former)


@scene
def sessions(s):
    if s.v["Fetch"] < 7:
        return
    t, u, w, record = s.topic("t", 2), s.topic("u"), s.wanted, batch([b"a"], T0)
    s.produce(None, t, record)
    session, epoch = (
        s.fetch("begin", w((t, 0, 0), (t, 1, 0)), session_epoch=0)["session_id"],
        iter(range(1, 99)),
    )

    def step(case, topics=(), forget=(), **more):
        return s.fetch(
            case,
            list(topics),
            session_id=session,
            session_epoch=next(epoch),
            forgotten_topics_data=[
                dict(topic=n, topic_id=s.ids.get(n, NO_ID), partitions=ps) for n, ps in forget
            ],
            **more,
        )

    step("offset not moved")
    step("offset moved", w((t, 0, 1)))
    s.produce(None, t, record, 1)
    step("news in a partition that is not named")
    step("topic added", w((t, 1, 1), (u, 0, 0)))
    s.produce(None, t, record, 1)
    step("partition forgotten", forget=[(t, [1])])
    step("forgotten twice, and an unknown one", forget=[(t, [1, 9]), (s.name("none"), [0])])
    step("named again", w((t, 1, 1)))
    step("out of range", w((t, 1, 50)))
    step("still out of range")
    step("in range again", w((t, 1, 2)))
    s.plain(
        "DeleteRecords",
        0,
        timeout_ms=30000,
        topics=[dict(name=t, partitions=[dict(partition_index=1, offset=1)])],
    )
    step("the log's start has moved")
    s.plain("DeleteTopics", 1, topic_names=[u], timeout_ms=30000)
    s.settle()
    step("a topic is deleted")
    step("it is forgotten", forget=[(u, [0])])
    s.fetch("wrong epoch", [], session_id=session, session_epoch=77)
    s.fetch("unknown session", [], session_id=session ^ 1, session_epoch=1)
    step("goes on after both")
    step("on another connection", on="b")
    s.fetch("close", [], 3000, session_id=session, session_epoch=-1)
    step("after closing")
    session, epoch = s.fetch(None, w((t, 0, 1)), session_epoch=0)["session_id"], iter(range(1, 99))
    step("all forgotten", forget=[(t, [0])], wait_ms=3000)
    s.fetch("begin without partitions", [], 3000, session_epoch=0)


@scene
def positions(s):
    t, none = s.topic("t", 2), s.name("none")
    for times in ([1000, 3000, 2000], [9000, 9001], [4000, 5000], [9001, 9500]):
        s.produce(
            None, t, batch([b"a"] * len(times), [T0 + x for x in times], zipped=times[0] == 9000)
        )
    for p, word in [(0, ""), (1, "empty partition, "), (2, "unknown partition, ")]:
        for case, x in [("end", -1), ("start", -2), ("time 0", 0)]:
            s.offsets(word + case, t, x, partition=p)
    for x in (1000, 1001, 2000, 3001, 4500, 9001, 9002, 9501):
        s.offsets(f"time {x}", t, T0 + x)
    for x in (-3, -4, -9):
        s.offsets(f"time {x}", t, x)
    s.offsets("greatest time", t, 2**63 - 1)
    s.offsets("unknown topic", none, -1)
    s.offsets("one partition twice", t, -1, -2)
    s.offsets("no partitions", t)
    s.offsets("a later epoch", t, -1, current_leader_epoch=s.epoch + 5)

    def ends(case, name, p, e, **more):
        return s.ask(
            case,
            "OffsetForLeaderEpoch",
            replica_id=-1,
            topics=[
                dict(
                    topic=name, partitions=[{**NO_EPOCH, "partition": p, "leader_epoch": e, **more}]
                )
            ],
        )

    ends("the leader's", t, 0, s.epoch)
    ends("empty partition", t, 1, s.epoch)
    ends("no epoch", t, 0, -1)
    ends("a later epoch", t, 0, s.epoch + 5)
    ends("a later epoch as the leader's", t, 0, s.epoch, current_leader_epoch=s.epoch + 5)
    ends("unknown topic", none, 0, 0)

    def delete(case, name, *places):
        return s.ask(
            case,
            "DeleteRecords",
            timeout_ms=30000,
            topics=[
                dict(name=name, partitions=[dict(partition_index=p, offset=o) for p, o in places])
            ],
        )

    delete("nothing", t, (0, 0))
    delete("into a batch", t, (0, 2))
    s.offsets("start after deletion", t, -2)
    s.offsets("time 0 after deletion", t, 0)
    s.fetch("before the start", s.wanted((t, 0, 1)))
    s.fetch("at the start", s.wanted((t, 0, 2)))
    s.produce("after deletion", t, batch([b"a"], T0))
    delete("before the start", t, (0, 1))
    delete("behind the end", t, (0, 11))
    delete("offset -2", t, (0, -2))
    delete("empty partition", t, (1, -1))
    delete("unknown partition", t, (2, 0))
    delete("unknown topic", none, (0, 0))
    delete("compacted topic", s.topic("compact", cleanup_policy="compact"), (0, 0))
    delete("all", t, (0, -1))
    for case, x in [("start", -2), ("end", -1), ("time 0", 0)]:
        s.offsets(case + " when all is deleted", t, x)
    s.fetch("when all is deleted", s.wanted((t, 0, 10)))
    ends("when all is deleted", t, 0, s.epoch)
