"""One side of the comparison: a broker, the requests that scenes send to it, and its answers."""

import contextlib
import struct
import threading
import time

from tests.system.lib.waiting import wait_for

from .codec import ZERO, Connection
from .records import batches
from .scram import log_in


ERRORS = dict(
    enumerate(
        """UNKNOWN_SERVER_ERROR NONE OFFSET_OUT_OF_RANGE CORRUPT_MESSAGE UNKNOWN_TOPIC_OR_PARTITION INVALID_FETCH_SIZE LEADER_NOT_AVAILABLE
NOT_LEADER_OR_FOLLOWER REQUEST_TIMED_OUT BROKER_NOT_AVAILABLE REPLICA_NOT_AVAILABLE MESSAGE_TOO_LARGE STALE_CONTROLLER_EPOCH OFFSET_METADATA_TOO_LARGE
NETWORK_EXCEPTION COORDINATOR_LOAD_IN_PROGRESS COORDINATOR_NOT_AVAILABLE NOT_COORDINATOR INVALID_TOPIC RECORD_LIST_TOO_LARGE NOT_ENOUGH_REPLICAS
NOT_ENOUGH_REPLICAS_AFTER_APPEND INVALID_REQUIRED_ACKS ILLEGAL_GENERATION INCONSISTENT_GROUP_PROTOCOL INVALID_GROUP_ID UNKNOWN_MEMBER_ID
INVALID_SESSION_TIMEOUT REBALANCE_IN_PROGRESS INVALID_COMMIT_OFFSET_SIZE TOPIC_AUTHORIZATION_FAILED GROUP_AUTHORIZATION_FAILED CLUSTER_AUTHORIZATION_FAILED
INVALID_TIMESTAMP UNSUPPORTED_SASL_MECHANISM ILLEGAL_SASL_STATE UNSUPPORTED_VERSION TOPIC_ALREADY_EXISTS INVALID_PARTITIONS INVALID_REPLICATION_FACTOR
INVALID_REPLICA_ASSIGNMENT INVALID_CONFIG NOT_CONTROLLER INVALID_REQUEST UNSUPPORTED_FOR_MESSAGE_FORMAT POLICY_VIOLATION OUT_OF_ORDER_SEQUENCE_NUMBER
DUPLICATE_SEQUENCE_NUMBER INVALID_PRODUCER_EPOCH INVALID_TXN_STATE INVALID_PRODUCER_ID_MAPPING INVALID_TRANSACTION_TIMEOUT
CONCURRENT_TRANSACTIONS""".split(),
        -1,
    )
) | {
    54: "SECURITY_DISABLED",
    55: "OPERATION_NOT_ATTEMPTED",
    56: "KAFKA_STORAGE_ERROR",
    57: "LOG_DIR_NOT_FOUND",
    58: "SASL_AUTHENTICATION_FAILED",
    59: "UNKNOWN_PRODUCER_ID",
    68: "NON_EMPTY_GROUP",
    69: "GROUP_ID_NOT_FOUND",
    70: "FETCH_SESSION_ID_NOT_FOUND",
    71: "INVALID_FETCH_SESSION_EPOCH",
    74: "FENCED_LEADER_EPOCH",
    75: "UNKNOWN_LEADER_EPOCH",
    76: "UNSUPPORTED_COMPRESSION_TYPE",
    79: "MEMBER_ID_REQUIRED",
    81: "GROUP_MAX_SIZE_REACHED",
    82: "FENCED_INSTANCE_ID",
    84: "ELECTION_NOT_NEEDED",
    85: "NO_REASSIGNMENT_IN_PROGRESS",
    86: "GROUP_SUBSCRIBED_TO_TOPIC",
    87: "INVALID_RECORD",
    88: "UNSTABLE_OFFSET_COMMIT",
    90: "PRODUCER_FENCED",
    91: "RESOURCE_NOT_FOUND",
    92: "DUPLICATE_RESOURCE",
    93: "UNACCEPTABLE_CREDENTIAL",
    100: "UNKNOWN_TOPIC_ID",
    105: "TRANSACTIONAL_ID_NOT_FOUND",
    110: "FENCED_MEMBER_EPOCH",
    111: "UNRELEASED_INSTANCE_ID",
    112: "UNSUPPORTED_ASSIGNOR",
    113: "STALE_MEMBER_EPOCH",
    114: "MISMATCHED_ENDPOINT_TYPE",
    115: "UNSUPPORTED_ENDPOINT_TYPE",
    120: "TRANSACTION_ABORTABLE",
    128: "INVALID_REGULAR_EXPRESSION",
}
APIS = """Produce Fetch ListOffsets Metadata OffsetCommit OffsetFetch FindCoordinator JoinGroup Heartbeat LeaveGroup SyncGroup DescribeGroups ListGroups
SaslHandshake ApiVersions CreateTopics DeleteTopics DeleteRecords InitProducerId OffsetForLeaderEpoch DescribeConfigs SaslAuthenticate CreatePartitions
DeleteGroups AlterConfigs IncrementalAlterConfigs DescribeCluster DescribeAcls CreateAcls DeleteAcls DescribeLogDirs OffsetDelete DescribeClientQuotas
AlterClientQuotas ConsumerGroupHeartbeat ConsumerGroupDescribe DescribeUserScramCredentials AlterUserScramCredentials AlterReplicaLogDirs ElectLeaders
AlterPartitionReassignments ListPartitionReassignments DescribeQuorum ListConfigResources DescribeTopicPartitions AddPartitionsToTxn
AddOffsetsToTxn EndTxn TxnOffsetCommit DescribeProducers DescribeTransactions ListTransactions""".split()
PASSED_OVER = {"error_message", "batch_index_error_message", "throttle_time_ms", "documentation"}
ONLY_THERE = {
    "cluster_id",
    "log_dir",
    "total_bytes",
    "usable_bytes",
    "partition_size",
    "heartbeat_interval_ms",
    "session_id",
    "transaction_start_time_ms",
    "last_timestamp",
}
NODES = {
    "node_id",
    "leader_id",
    "controller_id",
    "broker_id",
    "replica_id",
    "replica_nodes",
    "isr_nodes",
}
EPOCHS = {"leader_epoch", "committed_leader_epoch"}
NAMES = (
    "name",
    "topic",
    "topic_name",
    "resource_name",
    "group_id",
    "key",
    "user",
    "member_id",
    "topic_id",
    "partition_index",
    "index",
    "partition",
    "base_offset",
    "transactional_id",
    "producer_id",
)
T0 = int(time.time() - 7200) * 1000  # the time of records
NO_ID = b"\x12" * 16
NO_EPOCH = dict(current_leader_epoch=-1)
# Kafka verifies the transactional writes of several clients in one request to the coordinator, and
# gives all of them the error code for the first one's version. So the scenes take turns with them.
VERIFYING = threading.Lock()


class Side:
    """Plays one scene against one broker. With a password, new connections log in as `root`."""

    def __init__(self, address, versions, prefix, password=None):
        self.address, self.v, self.prefix, self.password = address, versions, prefix, password
        self.lines, self.answers, self.alias, self.ids, self.topics, self.groups, self.pending = (
            {},
            {},
            {},
            {},
            set(),
            set(),
            {},
        )
        self.epoch = None
        self.node = self.plain("Metadata", 12, topics=[])["brokers"][0]["node_id"]

    def line(self, name):
        if name not in self.lines:
            self.lines[name] = Connection(self.address)
            if self.password:
                assert log_in(self.lines[name], "root", self.password)["error_code"] == 0
        return self.lines[name]

    def plain(self, api, version, **body):
        return self.line("setup").ask(api, version, **body)

    def begin(self, api, on, version=None, **body):
        self.pending[on] = api, time.time()
        self.line(on).send(api, self.v[api] if version is None else version, body)

    def end(self, case, on, keep=None, wait_ms=None):
        """case None: the answer is not compared; keep: cuts it down to what can be; wait_ms: says whether it took so long."""
        api, began = self.pending.pop(on)
        try:
            answer = self.line(on).receive()
            shown = keep(answer) if keep else answer
        except (OSError, ValueError) as e:
            self.lines.pop(on).sock.close()
            answer = shown = {"failure": "closed" if isinstance(e, ConnectionError) else str(e)}
        if case:
            assert (api, case) not in self.answers, case
            self.answers[api, case] = {
                **shown,
                **({"waited": time.time() - began > wait_ms * 0.0008} if wait_ms else {}),
            }
        return answer

    def ask(self, case, api, on="a", keep=None, wait_ms=None, version=None, **body):
        verified = api in ("Produce", "TxnOffsetCommit") and body.get("transactional_id")
        with VERIFYING if verified else contextlib.nullcontext():
            self.begin(api, on, version, **body)
            return self.end(case, on, keep, wait_ms)

    def name(self, word):
        self.topics.add(self.prefix + word)
        return self.prefix + word

    def group(self, word):
        self.groups.add(g := self.prefix + word)
        wait_for(lambda: self.plain("FindCoordinator", 0, key=g)["error_code"], equals=0)
        wait_for(lambda: self.plain("OffsetFetch", 2, group_id=g, topics=None)["error_code"],
                 equals=0)
        return g

    def topic(self, word, partitions=1, **configs):
        t = self.name(word)
        made = self.plain(
            "CreateTopics",
            7,
            timeout_ms=60000,
            topics=[
                dict(
                    name=t,
                    num_partitions=partitions,
                    replication_factor=1,
                    configs=[dict(name=k.replace("_", "."), value=v) for k, v in configs.items()],
                )
            ],
        )
        assert made["topics"][0]["error_code"] == 0, made
        return self.ready(t, partitions)

    def ready(self, t, partitions):
        wait_for(
            lambda: (
                not any(
                    p["error_code"]
                    for p in self.plain(
                        "ListOffsets",
                        1,
                        replica_id=-1,
                        topics=[
                            dict(
                                name=t,
                                partitions=[
                                    dict(partition_index=i, timestamp=-1) for i in range(partitions)
                                ],
                            )
                        ],
                    )["topics"][0]["partitions"]
                )
            )
        )
        known = self.plain("Metadata", 12, topics=[dict(name=t)])["topics"][0]
        self.ids[t], self.alias[known["topic_id"]], self.epoch = (
            known["topic_id"],
            "id of " + t[len(self.prefix) :],
            known["partitions"][0]["leader_epoch"],
        )
        return t

    def settle(self):
        """Kafka's broker hears of changes a little later, but in their order."""
        t = (
            self.prefix + "barrier"
            if self.prefix + "barrier" in self.ids
            else self.topic("barrier")
        )
        which, value = dict(resource_type=2, resource_name=t), str(time.time_ns())
        self.plain(
            "IncrementalAlterConfigs",
            0,
            resources=[dict(which, configs=[dict(name="segment.ms", value=value)])],
        )
        asked = [dict(which, configuration_keys=["segment.ms"])]
        wait_for(lambda: self.plain("DescribeConfigs", 1, resources=asked)["results"][0],
                 lambda result: result["configs"][0]["value"] == value)

    def tidy(self):
        self.plain("DeleteGroups", 0, groups_names=sorted(self.groups))
        self.plain("DeleteTopics", 1, topic_names=sorted(self.topics), timeout_ms=60000)
        for each in self.lines.values():
            each.sock.close()

    def comparable(self, x, key=""):
        if isinstance(x, dict):
            return {k: self.comparable(v, k) for k, v in x.items() if k not in PASSED_OVER}
        if key == "records":
            return self.comparable(batches(x), "batches")
        if isinstance(x, list):
            items = [self.comparable(y, key) for y in x]
            if not items or not isinstance(items[0], dict):
                return sorted(items)
            named = {}
            for y in items:
                name = str(next((y[k] for k in NAMES if y.get(k) not in (None, "no id")), ""))[:40]
                while name in named:
                    name += "'"
                named[name] = y
            return named
        if key.endswith("error_code"):
            return ERRORS.get(x, x)
        if key in ONLY_THERE:
            return "some" if x and x != -1 else x
        if key in NODES and x == self.node:
            return "this node"
        if key in EPOCHS and x == self.epoch:
            return "the leader's"
        if key in ("host", "port") and str(x) in self.address.rsplit(":", 1):
            return "this node's"
        if key == "topic_id":
            return self.alias.get(x) or {ZERO: "no id", NO_ID: "unknown id"}.get(x, "some id")
        if key in ("member_id", "leader", "producer_id") and x not in ("", None, -1):
            return self.alias.get(x, "a new one")
        if key in ("timestamp", "max_timestamp") and x > 0:
            return f"T0{x - T0:+}"
        if key == "resource_name" and x == str(self.node):
            return "this node"
        return x.replace(self.prefix, "") if isinstance(x, str) else x

    # -- requests that many scenes need
    def produce(self, case, t, records, partition=0, acks=-1):
        return self.ask(
            case,
            "Produce",
            acks=acks,
            timeout_ms=30000,
            topic_data=[dict(name=t, partition_data=[dict(index=partition, records=records)])],
        )

    def wanted(self, *places, most=1 << 20, **more):
        """places: (topic, partition, offset)"""
        return [
            dict(
                topic=t,
                topic_id=self.ids.get(t, NO_ID),
                partitions=[
                    {**dict(partition=p, fetch_offset=o, partition_max_bytes=most), **more}
                    for u, p, o in places
                    if u == t
                ],
            )
            for t in dict.fromkeys(t for t, _, _ in places)
        ]

    def fetch(self, case, topics, wait_ms=None, **body):
        return self.ask(
            case,
            "Fetch",
            wait_ms=wait_ms,
            **{
                **dict(max_wait_ms=wait_ms or 100, min_bytes=1, max_bytes=1 << 24, topics=topics),
                **body,
            },
        )

    def offsets(self, case, t, *times, partition=0, **more):
        return self.ask(
            case,
            "ListOffsets",
            replica_id=-1,
            topics=[
                dict(
                    name=t,
                    partitions=[
                        dict(partition_index=partition, timestamp=x, **more) for x in times
                    ],
                )
            ],
        )

    def commit(self, case, g, t, *offsets, member="", generation=-1, instance=None, **more):
        """offsets: (partition, offset)"""
        return self.ask(
            case,
            "OffsetCommit",
            on="commits",
            group_id=g,
            member_id=member,
            generation_id_or_member_epoch=generation,
            group_instance_id=instance,
            topics=[
                dict(
                    name=t,
                    partitions=[
                        dict(partition_index=p, committed_offset=o, **more) for p, o in offsets
                    ],
                )
            ],
        )

    def committed(self, case, g, topics, **more):
        topics = topics and [dict(name=t, partition_indexes=ps) for t, ps in topics]
        return self.ask(
            case,
            "OffsetFetch",
            on="commits",
            group_id=g,
            topics=topics,
            groups=[dict(group_id=g, topics=topics, **more)],
        )

    def configs(self, case, t, *keys, **more):
        return self.ask(
            case,
            "DescribeConfigs",
            resources=[dict(resource_type=2, resource_name=t, configuration_keys=list(keys))],
            **more,
        )

    def describe(self, case, g, **more):
        return self.ask(case, "DescribeGroups", on="admin", groups=[g], **more)

    def state(self, g):
        return self.plain("DescribeGroups", 0, groups=[g])["groups"][0]["group_state"]

    def listed(self, case, **more):
        return self.ask(
            case,
            "ListGroups",
            on="admin",
            keep=lambda a: {
                **a,
                "groups": [g for g in a["groups"] if g["group_id"].startswith(self.prefix)],
            },
            **more,
        )


class Member:
    """Of a classic group."""

    def __init__(self, s, name, group, topic, instance=None):
        self.s, self.name, self.group, self.topic, self.instance, self.id, self.generation = (
            s,
            name,
            group,
            topic,
            instance,
            "",
            -1,
        )

    def body(self, note=b"", protocols=("range",), **more):
        says = (
            struct.pack(">hih", 0, 1, len(self.topic))
            + self.topic.encode()
            + struct.pack(">i", len(note))
            + note
        )
        return {
            **dict(
                group_id=self.group,
                session_timeout_ms=60000,
                rebalance_timeout_ms=60000,
                member_id=self.id,
                group_instance_id=self.instance,
                protocol_type="consumer",
                protocols=[dict(name=p, metadata=says) for p in protocols],
            ),
            **more,
        }

    def begin(self, case=None, **more):
        if not self.id and not self.instance and self.s.v["JoinGroup"] >= 4:
            self.s.begin("JoinGroup", self.name, **self.body(**more))
            self.joined(case and case + ", without an id")
        self.s.begin("JoinGroup", self.name, **self.body(**more))

    def joined(self, case=None):
        answer = self.s.end(case, self.name)
        if answer.get("member_id"):
            self.id, self.generation, self.s.alias[answer["member_id"]] = (
                answer["member_id"],
                answer["generation_id"],
                self.name,
            )
        return answer

    def join(self, case=None, **more):
        self.begin(case, **more)
        return self.joined(case)

    def who(self, **more):
        return {
            **dict(
                group_id=self.group,
                generation_id=self.generation,
                member_id=self.id,
                group_instance_id=self.instance,
            ),
            **more,
        }

    def sync(self, case, *members, **more):
        return self.s.ask(
            case,
            "SyncGroup",
            on=self.name,
            **self.who(
                **{
                    **dict(
                        protocol_type="consumer",
                        protocol_name="range",
                        assignments=[
                            dict(member_id=m.id, assignment=m.name.encode()) for m in members
                        ],
                    ),
                    **more,
                }
            ),
        )

    def beat(self, case, **more):
        return self.s.ask(case, "Heartbeat", on=self.name + " beats", **self.who(**more))

    def commit(self, case, offset, **more):
        return self.s.commit(
            case,
            self.group,
            self.topic,
            (0, offset),
            **{**dict(member=self.id, generation=self.generation, instance=self.instance), **more},
        )

    def leave(self, case, **more):
        who = {**dict(member_id=self.id, group_instance_id=self.instance), **more}
        return self.s.ask(
            case,
            "LeaveGroup",
            on=self.name + " beats",
            group_id=self.group,
            member_id=who["member_id"],
            members=[who],
        )


SCENES = {}
LOGIN_SCENES = {}  # These scenes need brokers with authentication.
CLUSTER_SCENES = {}  # These scenes need three nodes of LANCE.
TIERING_SCENES = {}  # These scenes need brokers with a store.


def scene(play):
    SCENES[play.__name__] = play


def login_scene(play):
    LOGIN_SCENES[play.__name__] = play


def cluster_scene(play):
    CLUSTER_SCENES[play.__name__] = play


def tiering_scene(play):
    TIERING_SCENES[play.__name__] = play
