"""The scenes about committed offsets and consumer groups of both protocols."""

import time

from tests.system.lib.waiting import wait_for

from .records import batch
from .side import T0, Member, scene

# A group must change within the session timeout of its members, which would change it too.
CHANGE_SECONDS = 60


@scene
def commits(s):
    t, u, none, g, other = (
        s.topic("t", 3),
        s.topic("u"),
        s.name("none"),
        s.group("g"),
        s.group("other"),
    )
    s.produce(None, t, batch([b"a"] * 5, T0))

    def both(case, *offsets, **more):
        return (
            s.commit(case, g, t, *offsets, **more),
            s.committed("after: " + case, g, [(t, [offsets[0][0]])]),
        )

    s.committed("unknown group", g, [(t, [0])])
    s.commit("unknown group with a generation", other, t, (0, 1), member="m", generation=3)
    both("without members", (0, 3))
    both("backwards, with metadata", (0, 1), committed_metadata="é")
    both("null metadata", (0, 2), committed_metadata=None)
    both("with the leader's epoch", (0, 2), committed_leader_epoch=s.epoch)
    both("with a later epoch", (0, 2), committed_leader_epoch=s.epoch + 5)
    both("behind the end", (0, 1000))
    both("one partition twice", (1, 4), (1, 5))
    both("offset -1 as KafkaJS sends it", (2, -1))
    both("offset -2 as KafkaJS sends it", (2, -2))
    s.commit(None, g, t, (1, 0), (2, 0))
    both("metadata of 4096 bytes", (0, 3), committed_metadata="m" * 4096)
    s.commit("metadata of 4097 bytes", g, t, (0, 4), committed_metadata="m" * 4097)
    both("unknown partition beside good", (0, 4), (3, 1))
    s.commit("unknown topic", g, none, (0, 1))
    s.commit("no partitions", g, t)
    s.commit("unknown member", g, t, (0, 1), member="m", generation=1)
    s.commit("member without a generation", g, t, (0, 4), member="m")
    for case, word in [("blanks and umlauts", "a ü/b:c"), ("300 bytes", "x" * 300)]:
        s.commit("group name: " + case, s.prefix + word, t, (0, 1))
        s.plain("DeleteGroups", 0, groups_names=[s.prefix + word])
    s.commit(None, g, u, (0, 0))
    s.committed("unknown topic and partition", g, [(none, [0]), (t, [7])])
    s.committed("one partition twice", g, [(t, [0, 0])])
    s.committed("empty list", g, [])
    if s.v["OffsetFetch"] >= 2:
        s.committed("all topics", g, None)
        s.committed("all topics of an unknown group", other, None)
    if s.v["OffsetFetch"] >= 8:
        s.ask(
            "two groups",
            "OffsetFetch",
            require_stable=True,
            groups=[dict(group_id=n, topics=None) for n in (g, other)],
        )
        s.ask("no groups", "OffsetFetch", groups=[])
    s.describe("only offsets", g)
    s.describe("unknown group", other)
    s.ask("only offsets", "ConsumerGroupDescribe", group_ids=[g])
    s.listed("only offsets")

    def forget(case, group, *topics):
        return s.ask(
            case,
            "OffsetDelete",
            group_id=group,
            topics=[
                dict(name=n, partitions=[dict(partition_index=p) for p in ps]) for n, ps in topics
            ],
        )

    forget("one", g, (t, [1]))
    forget("again", g, (t, [1]))
    forget("unknown topic", g, (none, [0]))
    forget("unknown partition beside good", g, (t, [2, 7]))
    forget("unknown group", other, (t, [0]))
    forget("unknown group, no topics", other)
    s.committed("after OffsetDelete", g, [(t, [0, 1, 2])])
    s.plain("DeleteTopics", 1, topic_names=[u], timeout_ms=30000)
    s.settle()
    time.sleep(1)
    s.committed("topic made anew", g, [(s.topic("u"), [0])])
    for case, names in [
        ("unknown group", [other]),
        ("no groups", []),
        ("one group twice", [g, g]),
        ("again", [g]),
    ]:
        s.ask(case, "DeleteGroups", groups_names=names)
    s.committed("deleted group", g, [(t, [0])])


@scene
def classic(s):
    t, u, g = s.topic("t"), s.topic("u"), s.group("g")
    a, b, c = (Member(s, name, g, t) for name in "ABC")
    for case, more in [
        ("session too short", dict(session_timeout_ms=100)),
        ("session too long", dict(session_timeout_ms=10**8)),
        ("no protocols", dict(protocols=())),
        ("no protocol type", dict(protocol_type="")),
        ("empty group name", dict(group_id="")),
    ]:
        s.ask(case, "JoinGroup", **a.body(**more))
    a.beat("unknown group", member_id="m", generation_id=1)
    a.sync("unknown group", member_id="m", generation_id=1)
    a.leave("unknown group", member_id="m")
    a.join("first member")
    s.describe("before the assignment", g)
    a.beat("before the assignment")
    a.commit("before the assignment", 1)
    a.sync("wrong generation", a, generation_id=7)
    a.sync("unknown member", a, member_id="m")
    a.sync("leader", a)
    a.sync("again, with other assignments")
    if s.v["SyncGroup"] >= 5:
        a.sync("other protocol", protocol_name="other")
        a.sync("protocol null", protocol_name=None, protocol_type=None)
    a.beat("stable")
    a.beat("wrong generation", generation_id=0)
    a.beat("unknown member", member_id="m")
    a.commit("stable", 2)
    a.commit("wrong generation", 3, generation=0)
    a.commit("unknown member", 3, member="m")
    s.commit("from outside a group with members", g, t, (0, 3))
    s.commit(
        "a topic that it did not subscribe to", g, u, (0, 3), member=a.id, generation=a.generation
    )
    s.describe("stable", g)
    s.describe("authorized operations", g, include_authorized_operations=True)
    s.ask("one group twice", "DescribeGroups", groups=[g, g])
    s.ask("classic group", "ConsumerGroupDescribe", group_ids=[g])
    s.listed("stable")
    for word in ("Stable", "stable", "Empty", "nonsense"):
        s.listed("filter " + word, states_filter=[word])
    s.ask("with members", "DeleteGroups", groups_names=[g])
    s.ask(
        "subscribed and not",
        "OffsetDelete",
        group_id=g,
        topics=[dict(name=n, partitions=[dict(partition_index=0)]) for n in (t, u)],
    )
    s.ask("other protocol", "JoinGroup", **c.body(protocols=["other"]))
    s.ask("other protocol type", "JoinGroup", **c.body(protocol_type="connect"))
    b.begin("second member", protocols=["other", "range"])
    wait_for(lambda: s.state(g), equals="PreparingRebalance", seconds=CHANGE_SECONDS)
    s.describe("rebalance", g)
    s.listed("rebalance")
    a.beat("rebalance")
    a.commit("rebalance", 4)
    a.sync("rebalance")
    a.join("leader joins again")
    b.joined("second member")
    a.commit("former generation", 5, generation=a.generation - 1)
    s.begin("SyncGroup", "B", **b.who(protocol_type="consumer", protocol_name="range"))
    a.sync("leader leaves itself out", b)
    s.end("follower waits for the leader", "B")
    b.join("follower joins again unchanged", protocols=["other", "range"])
    a.beat("after a follower joined unchanged")
    b.leave("unknown member", member_id="m")
    b.leave("follower")
    b.leave("again")
    b.beat("after leaving")
    a.beat("after another left")
    a.join("alone again")
    a.sync(None, a)
    a.leave("last member")
    wait_for(lambda: s.state(g), equals="Empty", seconds=CHANGE_SECONDS)
    s.describe("empty", g)
    s.listed("empty")
    a.commit("after leaving", 6)
    s.commit("from outside an empty group", g, t, (0, 7))
    b.join("with the id of a member that is gone")
    b.leave(None)


@scene
def expiry(s):
    t, g = s.topic("t"), s.group("g")
    a, b = Member(s, "A", g, t), Member(s, "B", g, t)
    short = dict(session_timeout_ms=6000, rebalance_timeout_ms=6000)
    a.join(**short)
    a.sync(None, a)
    b.join("the other member is silent", **short)
    b.sync("the other member is silent", b)
    a.beat("session ended")
    a.commit("session ended", 1)
    wait_for(lambda: s.state(g), lambda state: state in ("Empty", "Dead"), seconds=CHANGE_SECONDS)
    s.describe("all sessions ended, no offsets", g)


@scene
def static(s):
    s.v = {
        **s.v,
        **{
            k: max(s.v[k], v)
            for k, v in dict(
                JoinGroup=5,
                SyncGroup=3,
                Heartbeat=3,
                LeaveGroup=3,
                OffsetCommit=7,
                DescribeGroups=4,
            ).items()
        },
    }
    t, g = s.topic("t"), s.group("g")
    a, a2, a3 = (Member(s, name, g, t, "one") for name in ("A", "A2", "A3"))
    a.join("first")
    a.sync(None, a)
    s.describe("stable", g)
    a2.join("restart of the leader")
    a2.sync("after a restart", a2)
    a.beat("former process")
    a.commit("former process", 1)
    a.sync("former process")
    s.ask("former process", "JoinGroup", **a.body())
    a2.beat("unknown instance", group_instance_id="two")
    a2.commit("without its instance", 1, instance=None)
    a3.join("restart with other metadata, as sticky assignors have", note=b"owns nothing")
    a3.sync(None, a3)
    a3.leave("wrong id", member_id=a.id)
    a3.leave("unknown instance", member_id="", group_instance_id="two")
    s.ask("no members", "LeaveGroup", group_id=g, members=[])
    a3.leave("by instance alone", member_id="")


@scene
def consumer(s):
    t, u, g = s.topic("t", 2), s.topic("u"), s.group("g")
    epochs, owned, s.v = {}, {}, {**s.v, "OffsetCommit": max(9, s.v["OffsetCommit"])}

    def counted(a):
        return {
            **a,
            "member_epoch": min(a["member_epoch"], 1),
            "assignment": a["assignment"]
            and sum(len(x["partitions"]) for x in a["assignment"]["topic_partitions"]),
        }

    def no_epochs(a):
        return {
            "groups": [
                {
                    **x,
                    "group_epoch": min(x["group_epoch"], 1),
                    "assignment_epoch": min(x["assignment_epoch"], 1),
                    "members": [
                        {**m, "member_epoch": min(m["member_epoch"], 1)} for m in x["members"]
                    ],
                }
                for x in a["groups"]
            ]
        }

    def describe(case, **more):
        return s.ask(case, "ConsumerGroupDescribe", keep=no_epochs, group_ids=[g], **more)

    def beat(case, who, keep=lambda a: {**counted(a), "assignment": None}, **more):
        s.alias[who * 22] = who
        answer = s.ask(
            case,
            "ConsumerGroupHeartbeat",
            keep=keep,
            **{**dict(group_id=g, member_id=who * 22, member_epoch=epochs.get(who, 0)), **more},
        )
        if answer["error_code"] == 0:
            epochs[who] = answer["member_epoch"]
            owned[who] = (
                answer["assignment"]["topic_partitions"]
                if answer["assignment"]
                else owned.get(who, [])
            )
        return answer

    def join(case, who, **more):
        return beat(
            case,
            who,
            **{
                **dict(
                    member_epoch=0,
                    rebalance_timeout_ms=60000,
                    subscribed_topic_names=[t],
                    topic_partitions=[],
                ),
                **more,
            },
        )

    def has(who):
        return beat(None, who, topic_partitions=owned[who]) and sum(
            len(x["partitions"]) for x in owned[who]
        )

    def commit(case, who, name, *ps, **more):
        return s.commit(
            case,
            g,
            name,
            *[(p, 0) for p in ps],
            **{**dict(member=who * 22, generation=epochs[who]), **more},
        )

    describe("unknown group")
    beat("unknown group", "X", member_epoch=1)
    for i, (case, more) in enumerate(
        [
            ("no topics", dict(subscribed_topic_names=None)),
            ("empty list of topics", dict(subscribed_topic_names=[])),
            ("no rebalance timeout", dict(rebalance_timeout_ms=-1)),
            ("unknown assignor", dict(server_assignor="none")),
            ("unknown topic", dict(subscribed_topic_names=[s.name("none")])),
            ("no member id", dict(member_id="")),
            ("300 topics", dict(subscribed_topic_names=[f"{t}{n}" for n in range(300)])),
        ]
    ):
        answer = join("join: " + case, "X", group_id=(other := s.group(f"x{i}")), **more)
        beat(None, "X", group_id=other, member_id=answer["member_id"] or "X" * 22, member_epoch=-1)
        s.plain("DeleteGroups", 0, groups_names=[other])
    join("join: empty group name", "X", group_id="")
    join("first member", "A", rack_id="r")
    wait_for(lambda: has("A"), equals=2, seconds=CHANGE_SECONDS, every=0.1)
    has("A")  # The last response may have changed the assignment, which the member now reports.
    beat("nothing new", "A", keep=counted)
    describe("stable")
    describe("authorized operations", include_authorized_operations=True)
    s.describe("group of the consumer protocol", g)
    s.listed("stable")
    s.ask("with members", "DeleteGroups", groups_names=[g])
    beat("unknown member", "X", member_epoch=1)
    s.commit("from outside", g, t, (0, 0))
    commit("its partitions", "A", t, 0, 1)
    commit("a topic that it did not subscribe to", "A", u, 0)
    commit("a later epoch", "A", t, 0, generation=epochs["A"] + 9)
    commit("unknown member", "A", t, 0, member="m")
    if s.v["OffsetFetch"] >= 9:
        s.committed("as a member", g, [(t, [0])], member_id="A" * 22, member_epoch=epochs["A"])
        s.committed("unknown member", g, [(t, [0])], member_id="m", member_epoch=1)
    first = epochs["A"]
    join("second member", "B")
    wait_for(lambda: beat(None, "A") and sum(len(x["partitions"]) for x in owned["A"]) == 1,
             seconds=CHANGE_SECONDS, every=0.1)
    s.listed("one has to give a partition up")
    commit("also the partition that it has to give up", "A", t, 0, 1)
    wait_for(lambda: has("A") == has("B") == 1, seconds=CHANGE_SECONDS, every=0.1)
    commit("also the other's partition", "A", t, 0, 1)
    s.ask(
        "its partition, with a former epoch",
        "OffsetCommit",
        keep=lambda a: {"error_code": a["topics"][0]["partitions"][0]["error_code"]},
        group_id=g,
        member_id="A" * 22,
        generation_id_or_member_epoch=first,
        topics=[dict(name=t, partitions=[dict(partition_index=owned["A"][0]["partitions"][0])])],
    )
    beat("leave", "B", member_epoch=-1)
    beat("leave again", "B", member_epoch=-1)
    wait_for(lambda: has("A"), equals=2, seconds=CHANGE_SECONDS, every=0.1)
    beat("other topics", "A", subscribed_topic_names=[u, s.name("none")])
    wait_for(
        lambda: has("A") == 1 and s.plain("ConsumerGroupDescribe", 0, group_ids=[g])["groups"],
        lambda groups: groups and groups[0]["group_state"] == "Stable",
        seconds=CHANGE_SECONDS,
        every=0.1,
    )
    describe("subscribed to a topic that does not exist")
    beat("a later epoch", "A", member_epoch=epochs["A"] + 9)
    beat(None, "A", member_epoch=-1)
    describe("empty")
    join("static member", "S", instance_id="one")
    wait_for(lambda: has("S"), equals=2, seconds=CHANGE_SECONDS, every=0.1)
    join("its instance is in use", "T", instance_id="one")
    beat("leaves to come back", "S", member_epoch=-2, instance_id="one")
    join("comes back", "T", instance_id="one", keep=counted)
    beat("former process", "S", member_epoch=1, instance_id="one")
    s.ask(
        "static member, as the admin client removes it",
        "LeaveGroup",
        version=max(3, s.v["LeaveGroup"]),
        group_id=g,
        members=[dict(group_instance_id="one")],
    )
    beat(None, "T", member_epoch=-1)
