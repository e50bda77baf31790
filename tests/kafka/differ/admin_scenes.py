"""The scenes about topics, settings, replicas and access."""

import hashlib
import os

from .records import batch
from .side import NO_ID, T0, scene


@scene
def topics(s):
    t, none, n = s.topic("t"), s.name("none"), s.name

    def short(a):
        return {"topics": [{**x, "configs": x.get("configs") and "some"} for x in a["topics"]]}

    def create(case, *each, **more):
        return s.ask(
            case,
            "CreateTopics",
            keep=short,
            timeout_ms=30000,
            **more,
            topics=[{**dict(num_partitions=1, replication_factor=1), **x} for x in each],
        )

    def placed(*ps, node=s.node):
        return dict(
            num_partitions=-1,
            replication_factor=-1,
            assignments=[dict(partition_index=p, broker_ids=[node]) for p in ps],
        )

    s.topic("a.b")
    cases = [
        ("plain", dict(num_partitions=2)),
        ("defaults", dict(num_partitions=-1, replication_factor=-1)),
        ("exists", dict(name=t)),
        ("0 partitions", dict(num_partitions=0)),
        ("0 replicas", dict(replication_factor=0)),
        ("more replicas than brokers", dict(replication_factor=3)),
        ("name with a blank", dict(name=s.prefix + "a b")),
        ("empty name", dict(name="")),
        ("name ..", dict(name="..")),
        ("name of 249", dict(name=n("x" * (249 - len(s.prefix))))),
        ("name of 250", dict(name=n("x" * (250 - len(s.prefix))))),
        ("a_b beside a.b", dict(name=n("a_b"))),
        ("name with _", dict(name="_" + s.prefix)),
        ("name with __", dict(name="__" + s.prefix)),
        ("placed", placed(0, 1)),
        ("placed with a gap", placed(0, 2)),
        ("placed on no broker", placed(0, node=77)),
        ("placed and counted", {**placed(0), "num_partitions": 3}),
        ("unknown setting", dict(configs=[dict(name="none", value="1")])),
        ("null setting", dict(configs=[dict(name="retention.ms", value=None)])),
        ("bad setting", dict(configs=[dict(name="retention.ms", value="soon")])),
    ]
    s.topics |= {"_" + s.prefix, "__" + s.prefix}
    for i, (case, x) in enumerate(cases):
        create("validate: " + case, {"name": n(f"c{i}"), **x}, validate_only=True)
        create(case, {"name": n(f"c{i}"), **x})
    create("one name twice", dict(name=n("twice")), dict(name=n("twice")))
    create("no topics")

    def grow(case, *each, **more):
        return s.ask(
            case,
            "CreatePartitions",
            timeout_ms=30000,
            **more,
            topics=[{**dict(name=t, assignments=None), **x} for x in each],
        )

    grow("validate", dict(count=9), validate_only=True)
    grow("plain", dict(count=2))
    grow("as many", dict(count=2))
    grow("fewer", dict(count=1))
    grow("unknown topic", dict(name=none, count=2))
    grow("placed", dict(count=3, assignments=[dict(broker_ids=[s.node])]))
    grow("too few placed", dict(count=5, assignments=[dict(broker_ids=[s.node])]))
    s.ask("after growing", "Metadata", topics=[dict(name=s.ready(t, 3))])
    grow("empty list of places", dict(count=4, assignments=[]))
    grow("one topic twice", dict(count=5), dict(count=6))

    def delete(case, *names):
        return s.ask(
            case,
            "DeleteTopics",
            timeout_ms=30000,
            topic_names=list(names),
            topics=[dict(name=x) for x in names],
        )

    delete("plain", t)
    delete("again", t)
    delete("bad name", s.prefix + "a b")
    delete("one topic twice", *[s.topic("d")] * 2)
    delete("no topics")
    if s.v["DeleteTopics"] >= 6:
        for case, x in [
            ("by id", dict(topic_id=s.ids[s.topic("e")])),
            ("unknown id", dict(topic_id=NO_ID)),
            ("neither name nor id", {}),
            ("name and id", dict(name=s.topic("f"), topic_id=s.ids[n("f")])),
        ]:
            s.ask(case, "DeleteTopics", timeout_ms=30000, topics=[{"name": None, **x}])


@scene
def settings(s):
    t, none = s.topic("t", retention_ms="60000", segment_ms="60000"), s.name("none")

    def which(name=t, kind=2):
        return dict(resource_type=kind, resource_name=name)

    def codes(a):
        return {"results": [{**r, "configs": bool(r["configs"])} for r in a["results"]]}

    def names(a):
        return {
            "results": [
                {**r, "configs": {c["name"]: "there" for c in r["configs"]}} for r in a["results"]
            ]
        }

    s.configs("set and not set", t, "retention.ms", "segment.ms", "cleanup.policy", "none")
    s.configs("synonyms", t, "retention.ms", include_synonyms=True)
    s.configs("unknown topic", none)
    s.configs("bad name", s.prefix + "a b")
    s.ask(
        "all names",
        "DescribeConfigs",
        keep=names,
        resources=[dict(which(), configuration_keys=None)],
    )
    s.configs("empty list of names", t, keep=codes)
    for case, x in [
        ("this broker", which(str(s.node), 4)),
        ("all brokers", which("", 4)),
        ("another broker", which("77", 4)),
        ("loggers", which(str(s.node), 8)),
        ("group", which(s.prefix + "g", 32)),
    ]:
        s.ask(case, "DescribeConfigs", keep=codes, resources=[dict(x, configuration_keys=None)])

    def change(case, *each, on=which(), **more):  # noqa: B008
        return s.ask(
            case,
            "IncrementalAlterConfigs",
            **more,
            resources=[
                dict(
                    on,
                    configs=[
                        dict(name=k, config_operation="=-+<".index(how), value=v)
                        for k, how, v in each
                    ],
                )
            ],
        )

    for k, v in [
        ("retention.ms", "1500"),
        ("retention.ms", "0"),
        ("retention.ms", "-1"),
        ("retention.ms", "604800000"),
        ("retention.ms", "9223372036854775807"),
        ("retention.bytes", "0"),
        ("retention.bytes", "-1"),
        ("cleanup.policy", "delete"),
        ("cleanup.policy", "compact, delete"),
        ("max.message.bytes", "2000000"),
    ]:
        change(f"{k}={v}", (k, "=", v))
        s.settle()
        s.configs(f"after {k}={v}", t, k)
    for k, v in [
        ("retention.ms", "-5"),
        ("retention.ms", "1h"),
        ("retention.ms", " 5000 "),
        ("retention.ms", ""),
        ("retention.ms", None),
        ("retention.bytes", "-2"),
        ("cleanup.policy", "none"),
        ("cleanup.policy", ""),
        ("segment.bytes", "1"),
        ("segment.bytes", "4294967296"),
        ("min.insync.replicas", "0"),
        ("min.cleanable.dirty.ratio", "7"),
        ("min.cleanable.dirty.ratio", "0"),
        ("min.cleanable.dirty.ratio", "1e-2"),
        ("min.cleanable.dirty.ratio", "-0.1"),
        ("delete.retention.ms", "0"),
        ("delete.retention.ms", "-1"),
        ("min.compaction.lag.ms", "-1"),
        ("max.compaction.lag.ms", "0"),
        ("segment.ms", "0"),
        ("unclean.leader.election.enable", "TRUE"),
        ("max.message.bytes", "20971520"),
        ("max.message.bytes", "2147483647"),
        ("compression.type", "lz4"),
        ("compression.type", "uncompressed"),
        ("message.timestamp.type", "LogAppendTime"),
        ("message.timestamp.difference.max.ms", "1000"),
        ("remote.storage.enable", "true"),
        ("remote.log.copy.disable", "true"),
        ("local.retention.ms", "-3"),
        ("local.retention.bytes", "-1"),
        ("remote.copy.lag.ms", "-2"),
        ("none", "1"),
    ]:
        change(f"validate {k}={v}", (k, "=", v), validate_only=True)
    change(
        "one setting twice",
        ("segment.ms", "=", "70000"),
        ("segment.ms", "=", "80000"),
        validate_only=True,
    )
    for most in ("9", "10"):
        change(
            f"compaction lags from 10 to {most}",
            ("min.compaction.lag.ms", "=", "10"),
            ("max.compaction.lag.ms", "=", most),
            validate_only=True,
        )
    change("good beside bad", ("segment.ms", "=", "90000"), ("none", "=", "1"))
    change(
        "remove",
        ("retention.ms", "-", None),
        ("retention.bytes", "-", None),
        ("max.message.bytes", "-", None),
        ("cleanup.policy", "-", None),
    )
    change("remove an unknown setting", ("none", "-", None))
    change("append to a number", ("segment.ms", "+", "1"))
    change("append", ("cleanup.policy", "+", "compact"))
    s.settle()
    s.configs("after remove and append", t, "retention.ms", "segment.ms", "cleanup.policy")
    change("subtract", ("cleanup.policy", "<", "delete"))
    change("nothing")
    change("unknown topic", ("segment.ms", "=", "70000"), on=which(none))
    change(
        "validate: broker",
        ("log.retention.ms", "=", "604800000"),
        on=which(str(s.node), 4),
        validate_only=True,
    )
    change(
        "validate: group",
        ("consumer.session.timeout.ms", "=", "50000"),
        on=which(s.prefix + "g", 32),
        validate_only=True,
    )

    def replace(case, *each, on=which(), **more):  # noqa: B008
        return s.ask(
            case,
            "AlterConfigs",
            **more,
            resources=[dict(on, configs=[dict(name=k, value=v) for k, v in each])],
        )

    replace("validate", ("retention.bytes", "5"), validate_only=True)
    replace("bad value", ("retention.bytes", "x"))
    replace("null value", ("retention.bytes", None), validate_only=True)
    replace("unknown topic", on=which(none))
    replace("all that is not named goes", ("retention.bytes", "99999999"))
    s.settle()
    s.configs(
        "after AlterConfigs", t, "retention.bytes", "retention.ms", "segment.ms", "cleanup.policy"
    )

    def mine(a):
        return {
            **a,
            "config_resources": [
                r for r in a["config_resources"] if r["resource_name"] in (t, str(s.node))
            ],
        }

    for case, types in [("topics", [2]), ("unknown type", [99])][: 1 + s.v["ListConfigResources"]]:
        s.ask(case, "ListConfigResources", keep=mine, resource_types=types)


@scene
def replicas(s):
    t, none = s.topic("t", 2), s.name("none")
    s.produce(None, t, batch([b"a"], T0))

    def mine(a):
        return {
            **a,
            "results": [
                {**r, "topics": [x for x in r["topics"] if x["name"].startswith(s.prefix)]}
                for r in a["results"]
            ],
        }

    path = s.ask("all", "DescribeLogDirs", keep=mine, topics=None)["results"][0]["log_dir"]
    for case, topics in [
        ("one partition", [(t, [0])]),
        ("empty list", []),
        ("no partitions", [(t, [])]),
        ("unknown", [(none, [0]), (t, [7])]),
    ]:
        s.ask(case, "DescribeLogDirs", topics=[dict(topic=n, partitions=ps) for n, ps in topics])
    for case, to, name in [
        ("where it is", path, t),
        ("unknown directory", "/none", t),
        ("unknown topic", path, none),
    ]:
        s.ask(
            case,
            "AlterReplicaLogDirs",
            dirs=[dict(path=to, topics=[dict(name=name, partitions=[0])])],
        )
    for case, kind, topics in [
        ("preferred", 0, [(t, [0, 7]), (none, [0])]),
        ("unclean", 1, [(t, [0])]),
        ("empty list", 0, []),
    ]:
        s.ask(
            case,
            "ElectLeaders",
            election_type=kind,
            topic_partitions=[dict(topic=n, partitions=ps) for n, ps in topics],
        )
    for case, name, to in [
        ("where it is", t, [s.node]),
        ("cancel none", t, None),
        ("unknown broker", t, [77]),
        ("no replicas", t, []),
        ("one broker twice", t, [s.node] * 2),
        ("unknown topic", none, [s.node]),
    ]:
        s.ask(
            case,
            "AlterPartitionReassignments",
            topics=[dict(name=name, partitions=[dict(partition_index=0, replicas=to)])],
        )
    s.ask(
        "some",
        "ListPartitionReassignments",
        topics=[dict(name=n, partition_indexes=[0]) for n in (t, none)],
    )
    s.ask("all", "ListPartitionReassignments", topics=None)


@scene
def access(s):
    user = s.prefix + "user"
    rule = dict(
        resource_type=2,
        resource_name=s.prefix + "t",
        resource_pattern_type=3,
        principal="User:" + user,
        host="*",
        operation=3,
        permission_type=3,
    )
    which = dict(
        resource_type_filter=2,
        resource_name_filter=s.prefix + "t",
        pattern_type_filter=1,
        principal_filter=None,
        host_filter=None,
        operation=1,
        permission_type=1,
    )
    s.ask("no authorizer", "CreateAcls", creations=[rule])
    s.ask("no authorizer", "DescribeAcls", **which)
    s.ask("no authorizer", "DeleteAcls", filters=[which])

    def quota(case, key, value, **more):
        return s.ask(
            case,
            "AlterClientQuotas",
            **more,
            entries=[
                dict(
                    entity=[dict(entity_type="client-id", entity_name=user)],
                    ops=[dict(key=key, value=value or 0.0, remove=not value)],
                )
            ],
        )

    def quotas(case):
        return s.ask(
            case,
            "DescribeClientQuotas",
            components=[dict(entity_type="client-id", match_type=0, match=user)],
        )

    quotas("none")
    quota("validate", "producer_byte_rate", 1e6, validate_only=True)
    quota("unknown key", "none", 1.0)
    quota("negative", "producer_byte_rate", -1.0)
    quota("set", "producer_byte_rate", 1e6)
    s.settle()
    quotas("one")
    quota("remove", "producer_byte_rate", None)
    password = dict(
        name=user,
        mechanism=1,
        iterations=4096,
        salt=b"salt",
        salted_password=hashlib.pbkdf2_hmac("sha256", os.urandom(16), b"salt", 4096),
    )
    s.ask("unknown user", "DescribeUserScramCredentials", users=[dict(name=user)])
    s.ask(
        "too few iterations",
        "AlterUserScramCredentials",
        upsertions=[{**password, "iterations": 1}],
    )
    s.ask("one user twice", "AlterUserScramCredentials", upsertions=[password, password])
    s.ask("set", "AlterUserScramCredentials", upsertions=[password])
    s.settle()
    s.ask("one user", "DescribeUserScramCredentials", users=[dict(name=user)])
    for case in ("remove", "remove again"):
        s.ask(case, "AlterUserScramCredentials", deletions=[dict(name=user, mechanism=1)])
