"""The scenes about transactions. The oldest versions of the requests are the older protocol, and
the newest ones are that of KIP-890."""

import time

from tests.system.lib.waiting import wait_for

from .records import batch, batches
from .side import T0, Member, scene

TRANSACTIONAL, CONTROL = 16, 32  # The bits are attributes of a batch.
LAST_OF_OLDER_PROTOCOL = {"Produce": 11, "EndTxn": 4, "TxnOffsetCommit": 4}


class Producer:
    """A transactional producer has a connection of its own."""

    def __init__(self, s, name):
        self.s, self.name, self.id = s, name, s.prefix + name
        self.producer, self.epoch, self.sequences = -1, -1, {}
        self.adds_itself = s.v["EndTxn"] < 5
        # A new broker of Kafka has no producer ids at first, and then gives 0, which errors have too.
        wait_for(lambda: s.plain("InitProducerId", 0, transactional_id=None)["error_code"],
                 equals=0)
        wait_for(lambda: s.plain("FindCoordinator", 1, key=self.id, key_type=1)["error_code"],
                 equals=0)
        wait_for(lambda: self.described()["error_code"], lambda error: error in (0, 105))

    def described(self):
        answer = self.s.plain("DescribeTransactions", 0, transactional_ids=[self.id])
        return answer["transaction_states"][0]

    def settle(self):
        """Waits for the markers, because Kafka answers before it has written them."""
        wait_for(lambda: not self.described()["transaction_state"].startswith("Prepare"))

    def who(self, **more):
        return dict(transactional_id=self.id, producer_id=self.producer, producer_epoch=self.epoch) | more

    def adopt(self, answer):
        if answer.get("error_code") == 0 and answer.get("producer_id", -1) >= 0:
            self.producer, self.epoch, self.sequences = answer["producer_id"], answer["producer_epoch"], {}
            self.s.alias.setdefault(self.producer, self.name)
        self.settle()
        return answer

    def init(self, case=None, **more):
        body = dict(transactional_id=self.id, transaction_timeout_ms=120_000) | more
        return self.adopt(self.s.ask(case, "InitProducerId", on=self.name, **body))

    def add(self, case, *topics, **more):
        body = self.who(topics=[dict(name=t, partitions=ps) for t, ps in topics], **more)
        self.s.ask(case, "AddPartitionsToTxn", on=self.name,
                   **{"v3_and_below_" + key: value for key, value in body.items()})

    def produce(self, case, t, value, partition=0, epoch=None, attributes=TRANSACTIONAL):
        sequence = self.sequences.get((t, partition), 0)
        stamp = self.producer, self.epoch if epoch is None else epoch, sequence
        data = dict(index=partition, records=batch([value], T0, producer=stamp, attributes=attributes))
        answer = self.s.ask(case, "Produce", on=self.name, transactional_id=self.id, acks=-1,
                            timeout_ms=30000, topic_data=[dict(name=t, partition_data=[data])])
        if answer["responses"][0]["partition_responses"][0]["error_code"] == 0:
            self.sequences[t, partition] = sequence + 1

    def send(self, case, t, value, partition=0):
        if self.adds_itself:
            self.add(case, (t, [partition]))
        self.produce(case, t, value, partition)

    def add_group(self, case, g, **more):
        self.s.ask(case, "AddOffsetsToTxn", on=self.name, group_id=g, **self.who(**more))

    def commit_offset(self, case, g, t, offset, partition=0, metadata="", **more):
        one = dict(partition_index=partition, committed_offset=offset, committed_metadata=metadata)
        self.s.ask(case, "TxnOffsetCommit", on=self.name, group_id=g,
                   topics=[dict(name=t, partitions=[one])], **self.who(**more))

    def send_offset(self, case, g, t, offset, **more):
        if self.adds_itself:
            self.add_group(case, g)
        self.commit_offset(case, g, t, offset, **more)

    def end(self, case, commit, **more):
        self.adopt(self.s.ask(case, "EndTxn", on=self.name, committed=commit, **self.who(**more)))

    def describe(self, case):
        self.s.ask(case, "DescribeTransactions", transactional_ids=[self.id])


def as_a_consumer_sees_it(answer):
    """Drops markers and the batches of the listed aborted transactions, as a client does. LANCE
    lists none, and hides their batches itself."""
    partition = answer["responses"][0]["partitions"][0]
    starts = {(each["producer_id"], each["first_offset"]) for each in partition["aborted_transactions"] or ()}
    aborting, shown = set(), []
    for each in batches(partition["records"]):
        if (each["producer_id"], each["base_offset"]) in starts:
            aborting.add(each["producer_id"])
        if each["attributes"] & CONTROL:
            aborting.discard(each["producer_id"])
        elif each["producer_id"] not in aborting:
            shown.append(each)
    return {key: partition[key] for key in ("error_code", "high_watermark", "last_stable_offset")} | {"shown": shown}


def read_both_ways(s, case, t, offset=0):
    for level, name in enumerate(("uncommitted", "committed")):
        s.fetch(f"{case}, {name}", s.wanted((t, 0, offset)), isolation_level=level, keep=as_a_consumer_sees_it)
        for timestamp, what in ((-1, "end"), (T0, "by time")):
            s.ask(f"{case}, {name}, {what}", "ListOffsets", version=max(2, s.v["ListOffsets"]),
                  replica_id=-1, isolation_level=level,
                  topics=[dict(name=t, partitions=[dict(partition_index=0, timestamp=timestamp)])])


@scene
def transaction_clients(s):
    t = s.topic("t", 2)
    p = Producer(s, "plan" * 200)
    p.init("long id")
    p.send("long id", t, b"committed")
    p.describe("long id")
    p.adopt(s.ask("on a new connection", "EndTxn", on="reconnected", committed=True, **p.who()))
    read_both_ways(s, "committed", t)
    for case in ("producer id 0", "producer id 0 repeats"):
        s.produce(case, t, batch([b"once"], T0, producer=(0, 0, 0)), 1)


@scene
def transactional_ids(s):
    p = Producer(s, "p")
    s.ask("of an id", "FindCoordinator", version=max(1, s.v["FindCoordinator"]), key_type=1, key=p.id,
          coordinator_keys=[p.id])
    s.ask("feature", "ApiVersions", version=4, client_software_name="differ", client_software_version="1",
          keep=lambda a: {kind: [each for each in a[kind] if each["name"] == "transaction.version"]
                          for kind in ("supported_features", "finalized_features")})
    p.describe("unknown id")
    s.ask("empty id", "DescribeTransactions", transactional_ids=[""])
    p.end("unknown id", True, producer_id=5, producer_epoch=0)
    p.end("empty id", True, transactional_id="")
    for timeout in (0, -1, 2**31 - 1):
        p.init(f"timeout {timeout}", transaction_timeout_ms=timeout)
    p.init("new id")
    p.describe("new id")
    p.init("known id", transaction_timeout_ms=1)
    if s.v["InitProducerId"] >= 3:
        before = p.who()
        p.init("its own epoch", **before)
        p.init("its own epoch again", **before)
        p.init()
        p.init("after a newer instance", **before)
        p.init("a producer and no epoch", producer_id=p.producer)
    p.end("commit of nothing", True)
    p.end("abort of nothing", False)


@scene
def transactions(s):
    t, p = s.topic("t", 2), Producer(s, "p")
    p.init()
    p.send("first", t, b"committed")
    p.send("second partition", t, b"committed", 1)
    s.produce(None, t, batch([b"plain"], T0))
    p.produce("plain batch in a transaction", t, b"refused", attributes=0)
    p.describe("open")
    read_both_ways(s, "open", t)
    read_both_ways(s, "behind the stable end", t, 1)
    p.end("wrong producer", True, producer_id=p.producer + 256)
    before = p.who()
    p.end("commit", True)
    p.end("commit again", True, **before)
    p.end("abort after the commit", False, **before)
    p.describe("committed")
    read_both_ways(s, "committed", t)
    p.send("next transaction", t, b"aborted")
    before = p.who()
    p.end("abort", False)
    p.end("abort again", False, **before)
    p.end("commit after the abort", True, **before)
    p.describe("aborted")
    p.send("third transaction", t, b"committed too")
    p.end(None, True)
    read_both_ways(s, "aborted", t)


@scene
def transaction_partitions(s):
    s.v = s.v | {api: min(s.v[api], last) for api, last in LAST_OF_OLDER_PROTOCOL.items()}
    t, none, g, p = s.topic("t", 2), s.name("none"), s.group("g"), Producer(s, "p")
    p.add("unknown id", (t, [0]), producer_id=5, producer_epoch=0)
    p.add_group("unknown id", g, producer_id=5, producer_epoch=0)
    p.init()
    p.produce("no transaction", t, b"refused")
    p.add("unknown topic", (t, [0]), (none, [0]))
    p.add("unknown partition", (t, [0, 2, -1]))
    p.add("wrong producer", (t, [0]), producer_id=p.producer + 256)
    p.add("a later epoch", (t, [0]), producer_epoch=9)
    p.describe("nothing was added")
    p.add("first", (t, [0]))
    p.add("again", (t, [0]))
    p.produce("not added", t, b"refused", 1)
    p.commit_offset("not added", g, t, 0)
    p.add_group("first", g)
    s.produce(None, t, batch([b"plain"], T0))
    p.end("without records", True)
    read_both_ways(s, "a marker without records", t)


@scene
def transaction_fencing(s):
    t, g, old = s.topic("t"), s.group("g"), Producer(s, "p")
    new = Producer(s, "p")
    old.init()
    old.send(None, t, b"aborted")
    # The wait ends before the timeout of the open transaction, which would abort it too.
    wait_for(lambda: new.init()["error_code"], equals=0, seconds=60, every=0.1)
    old.produce("fenced", t, b"refused")
    old.add("fenced", (t, [0]))
    old.add_group("fenced", g)
    old.commit_offset("fenced", g, t, 1)
    old.end("fenced commit", True)
    old.end("fenced abort", False)
    read_both_ways(s, "fenced", t)
    late = Producer(s, "late")
    late.init(transaction_timeout_ms=2000)
    late.send(None, t, b"aborted")
    wait_for(lambda: late.described()["transaction_state"], equals="CompleteAbort", seconds=60)
    late.produce("timed out", t, b"refused")
    late.end("commit after the timeout", True)
    read_both_ways(s, "timed out", t)


@scene
def transaction_offsets(s):
    t, g, p = s.topic("t", 2), s.group("g"), Producer(s, "p")
    s.produce(None, t, batch([b"a"] * 9, T0))

    def fetched(case):
        s.committed(case, g, [(t, [0, 1])])
        topics = [dict(name=t, partition_indexes=[0, 1])]
        for name, which in (("stable", topics), ("all stable", None)):
            s.ask(f"{case}, {name}", "OffsetFetch", version=max(7, s.v["OffsetFetch"]), require_stable=True,
                  group_id=g, topics=which, groups=[dict(group_id=g, topics=which)])

    p.init()
    p.send_offset("first", g, t, 3, metadata="note")
    p.commit_offset("unknown partition", g, t, 3, partition=2)
    p.commit_offset("long metadata", g, t, 3, metadata="x" * 5000)
    p.commit_offset("wrong producer", g, t, 4, producer_id=p.producer + 256)
    fetched("the first one is pending")
    p.end(None, True)
    fetched("committed")
    p.send_offset(None, g, t, 5)
    fetched("pending")
    p.end(None, False)
    fetched("aborted")
    p.send_offset(None, g, t, 6)
    s.commit(None, g, t, (0, 7))
    p.end(None, True)
    fetched("a plain commit came later")
    member = Member(s, "m", g, t)
    member.join()
    member.sync(None, member)
    p.send_offset("without a generation", g, t, 8)
    if s.v["TxnOffsetCommit"] >= 3:
        for case, name, generation in (("member", member.id, member.generation),
                                       ("wrong generation", member.id, member.generation + 1),
                                       ("unknown member", "stranger", member.generation)):
            p.commit_offset(case, g, t, 9, member_id=name, generation_id_or_member_epoch=generation)
    p.end(None, True)
    fetched("with a member")
    member.leave(None)


@scene
def transaction_tools(s):
    t, none = s.topic("t", 2), s.name("none")
    idle, done, busy = (Producer(s, name) for name in ("idle", "done", "busy"))
    for each in (idle, done, busy):
        each.init()
    done.send(None, t, b"a")
    done.end(None, True)
    busy.send(None, t, b"b")
    busy.send(None, t, b"c")
    s.ask("open and ended", "DescribeProducers", topics=[dict(name=t, partition_indexes=[0, 1])])
    s.ask("unknown", "DescribeProducers",
          topics=[dict(name=t, partition_indexes=[2]), dict(name=none, partition_indexes=[0])])
    s.ask("several", "DescribeTransactions", transactional_ids=[idle.id, done.id, busy.id, none])

    def listed(case, **filters):
        s.ask(case, "ListTransactions", **filters, keep=lambda a: a | {"transaction_states": [
            each for each in a["transaction_states"] if each["transactional_id"].startswith(s.prefix)]})

    wait_for(lambda: s.plain("ListTransactions", 0)["error_code"], equals=0)
    listed("all")
    listed("by state", state_filters=["Ongoing", "Empty", "Dead"])
    listed("unknown state", state_filters=["ongoing"])
    listed("by producer", producer_id_filters=[done.producer, 2**40])
    if s.v["ListTransactions"] >= 2:
        time.sleep(0.2)
        listed("longer than a moment", duration_filter=1)
        listed("ongoing for an hour", duration_filter=3_600_000, state_filters=["Ongoing"])
        listed("by pattern", transactional_id_pattern=".*(idle|bus)")
        listed("bad pattern", transactional_id_pattern="(")
    busy.end(None, False)
