"""Sends each of Kafka's requests with each right, and compares the refusals with Kafka's.

    kafka_rights_test.py <bindir> [TestClass[.test_name] ...]

The expected values are those of Apache Kafka 4.4.0 with its StandardAuthorizer. With
KAFKA_REFERENCE=<folder of its jars> this test runs against Kafka, which must pass it too."""

import os
import re

from tests.kafka import brokers, raw_line, tools
from tests.kafka.differ.records import batch
from tests.kafka.raw import listed, one_partition, text
from tests.kafka.raw_line import CLUSTER, GROUP, LITERAL, PREFIXED, TOPIC, after, few, pack, short
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test

RESOURCES = {"topic": (TOPIC, "t", PREFIXED), "group": (GROUP, "g", PREFIXED),
             "cluster": (CLUSTER, "kafka-cluster", LITERAL),
             "id": (raw_line.TRANSACTIONAL_ID, "p", PREFIXED)}
RIGHTS = [f"{kind}.{operation}" for kind in RESOURCES for operation in raw_line.OPERATIONS]
END = b"\0"  # A structure of a flexible version ends with its tagged fields.


def granting(kind, operation):
    """Returns the ACLs of which each allows the operation."""
    implied = {"Describe": ["Read", "Write", "Delete", "Alter"], "DescribeConfigs": ["AlterConfigs"]}
    return {f"{kind}.{each}" for each in ("All", operation, *implied.get(operation, ()))}


def needs(*rights):
    """Returns the ACLs that are enough alone, and those whose DENY refuses the request."""
    pairs = [each.split(".") for each in rights]
    return (granting(*pairs[0]) if len(pairs) == 1 else set(),
            {f"{kind}.{each}" for kind, operation in pairs for each in ("All", operation)})


def either(*rights):
    return set().union(*(granting(*each.split(".")) for each in rights)), set()


FREE = ({"nothing", *RIGHTS}, set())


def config(kind, name):
    return pack("b", kind) + text(name)


def requests(own_topic):
    """Maps a name to key, version, body, the fields before the error code, and the rights. No
    request changes anything, except that DeleteTopics deletes `own_topic`."""
    member = text("g") + pack("i", 1) + text("nobody")
    no_acl = raw_line.encoded(raw_line.acl("nobody", "Read", TOPIC, ""))
    producer = pack("qh", 5, 0)  # No transactional id has this producer.
    transactional = batch([b"a"], 1, producer=(5, 0, 0), attributes=16)
    retention = text("retention.ms")
    return {
        "Produce": (0, 3, pack("hhi", -1, 1, 1000) + listed([text("t") + listed(
            [pack("iiqiibI", 7, 61, 0, 49, -1, 2, 0) + pack("hiqqqhii", 0, 0, 0, 0, -1, -1, -1, 1)])]),
            "isii", needs("topic.Write")),
        "Produce in a transaction": (0, 3, text("p") + pack("hi", -1, 1000) + listed([text("t") + listed(
            [pack("ii", 0, len(transactional)) + transactional])]), "isii", needs("id.Write", "topic.Write")),
        "Fetch": (1, 4, pack("iiiib", -1, 0, 0, 1000, 0) + one_partition("t", "qi", 0, 1000),
                  "iisii", needs("topic.Read")),
        "ListOffsets": (2, 1, pack("i", -1) + one_partition("t", "q", -1), "isii",
                        needs("topic.Describe")),
        "ListOffsets by time": (2, 1, pack("i", -1) + one_partition("t", "q", 5), "isii",
                                needs("topic.Describe")),
        "Metadata": (3, 1, listed([text("t")]), "iisisii", needs("topic.Describe")),
        "OffsetCommit": (8, 2, member + pack("q", -1) + one_partition("t", "qh", 0, 0), "isii",
                         needs("group.Read", "topic.Read")),
        "OffsetFetch": (9, 1, text("g") + one_partition("t", ""), "isiiqs",
                        needs("group.Describe", "topic.Describe")),
        "OffsetFetch of all topics": (9, 8, few([short("g") + b"\0" + END]) + b"\0", "ibSb",
                                      needs("group.Describe")),
        "FindCoordinator": (10, 0, text("g"), "", needs("group.Describe")),
        "FindCoordinator of many": (10, 4, b"\0" + few([short("g")]), "ibSiSi",
                                    needs("group.Describe")),
        "FindCoordinator of a transaction": (10, 1, text("p") + b"\1", "i", needs("id.Describe")),
        "JoinGroup": (11, 2, text("g") + pack("ii", 10_000, 10_000) + text("nobody") +
                      text("consumer") + listed([text("range") + pack("i", 0)]), "i",
                      needs("group.Read")),
        "Heartbeat": (12, 0, member, "", needs("group.Read")),
        "LeaveGroup": (13, 0, text("g") + text("nobody"), "", needs("group.Read")),
        "SyncGroup": (14, 0, member + listed([]), "", needs("group.Read")),
        "DescribeGroups": (15, 0, listed([text("g")]), "i", needs("group.Describe")),
        "ListGroups": (16, 0, b"", "", FREE),
        "CreateTopics": (19, 2, listed([text("t-new") + pack("ihii", 1, 1, 0, 0)]) +
                         pack("ib", 10_000, 1), "iis", either("topic.Create", "cluster.Create")),
        "DeleteTopics": (20, 1, listed([text(own_topic)]) + pack("i", 10_000), "iis",
                         either("topic.Delete", "cluster.Delete")),
        "DeleteRecords": (21, 0, one_partition("t", "q", 0) + pack("i", 1000), "iisiiq",
                          needs("topic.Delete")),
        "InitProducerId": (22, 0, pack("hi", -1, 1000), "i",
                           either("topic.Write", "cluster.IdempotentWrite")),
        "OffsetForLeaderEpoch": (23, 2, one_partition("t", "ii", -1, 0), "iisi",
                                 either("topic.Describe", "cluster.ClusterAction")),
        "InitProducerId with an id": (22, 0, text("p") + pack("i", 0), "i", needs("id.Write")),
        "AddPartitionsToTxn": (24, 0, text("p") + producer + one_partition("t", ""), "iisii",
                               needs("id.Write", "topic.Write")),
        "AddOffsetsToTxn": (25, 0, text("p") + producer + text("g"), "i",
                            needs("id.Write", "group.Read")),
        "EndTxn": (26, 0, text("p") + producer + b"\0", "i", needs("id.Write")),
        "TxnOffsetCommit": (28, 0, text("p") + text("g") + producer + one_partition("t", "qh", 0, 0),
                            "iisii", needs("id.Write", "group.Read", "topic.Read")),
        "DescribeAcls": (29, 1, no_acl, "i", needs("cluster.Describe")),
        "CreateAcls": (30, 1, listed([no_acl]), "ii", needs("cluster.Alter")),
        "DeleteAcls": (31, 1, listed([no_acl]), "ii", needs("cluster.Alter")),
        "DescribeConfigs": (32, 1, listed([config(2, "t") + pack("i", -1)]) + b"\0", "ii",
                            needs("topic.DescribeConfigs")),
        "DescribeConfigs of a broker": (32, 1, listed([config(4, "") + pack("i", -1)]) + b"\0", "ii",
                                        needs("cluster.DescribeConfigs")),
        "DescribeConfigs of a group": (32, 1, listed([config(32, "g") + pack("i", -1)]) + b"\0", "ii",
                                       needs("group.DescribeConfigs")),
        "AlterConfigs": (33, 0, listed([config(2, "t") + listed([retention + text("9999")])]) + b"\1",
                         "ii", needs("topic.AlterConfigs")),
        "AlterReplicaLogDirs": (34, 1, listed([text("/none") + one_partition("t", "")]), "iisii",
                                needs("cluster.Alter")),
        "DescribeLogDirs": (35, 1, listed([]), None, needs("cluster.Describe")),
        "CreatePartitions": (37, 0, listed([text("t") + pack("ii", 2, -1)]) + pack("ib", 10_000, 1),
                             "iis", needs("topic.Alter")),
        "DeleteGroups": (42, 0, listed([text("g")]), "iis", needs("group.Delete")),
        "ElectLeaders": (43, 1, b"\0" + one_partition("t", "") + pack("i", 1000), "i",
                         needs("cluster.Alter")),
        "IncrementalAlterConfigs": (
            44, 0, listed([config(2, "t") + listed([retention + b"\0" + text("9999")])]) + b"\1", "ii",
            needs("topic.AlterConfigs")),
        "IncrementalAlterConfigs of a broker": (44, 0, listed([config(4, "") + listed([])]) + b"\1",
                                                "ii", needs("cluster.AlterConfigs")),
        "AlterPartitionReassignments": (45, 0, pack("i", 1000) + few([]), "i",
                                        needs("cluster.Alter")),
        "ListPartitionReassignments": (46, 0, pack("i", 1000) + b"\0", "i", needs("cluster.Describe")),
        "OffsetDelete": (47, 0, text("g-old") + one_partition("t", ""), None,
                         needs("group.Delete", "topic.Read")),
        "DescribeClientQuotas": (48, 0, listed([]) + b"\0", "i", needs("cluster.DescribeConfigs")),
        "AlterClientQuotas": (49, 0, listed([listed([text("user") + text("u")]) + listed([])]) + b"\1",
                              "ii", needs("cluster.AlterConfigs")),
        "DescribeUserScramCredentials": (50, 0, few([short("nobody") + END]), "i",
                                         needs("cluster.Describe")),
        "AlterUserScramCredentials": (51, 0, few([short("nobody") + b"\1" + END]) + few([]), "ibS",
                                      needs("cluster.Alter")),
        "DescribeQuorum": (55, 0, few([short("__cluster_metadata") + few([pack("i", 0) + END]) + END]),
                           "", needs("cluster.Describe")),
        "DescribeCluster": (60, 0, b"\0", "i", FREE),
        "DescribeProducers": (61, 0, few([short("t") + few([pack("i", 0)]) + END]), "ibSbi",
                              needs("topic.Read")),
        "DescribeTransactions": (65, 0, few([short("p")]), "ib", needs("id.Describe")),
        "ListTransactions": (66, 0, few([]) + few([]), "i", FREE),
        "ConsumerGroupHeartbeat": (
            68, 0, short("g") + short("nobody") + pack("i", 5) + b"\0\0" + pack("i", -1) +
            few([short("t")]) + b"\0\0", "i", needs("group.Read", "topic.Describe")),
        "ConsumerGroupDescribe": (69, 0, few([short("g")]) + b"\0", "ib", needs("group.Describe")),
        "ListConfigResources": (74, 1, few([]), "i", needs("cluster.DescribeConfigs")),
        "DescribeTopicPartitions": (75, 0, few([short("t") + END]) + pack("ib", 10, -1), "ib",
                                    needs("topic.Describe")),
    }


def is_refused(name, answer, layout):
    if name == "DescribeLogDirs":  # This version says it by a list without directories.
        return answer.take("ii")[1] == 0
    if name == "OffsetDelete":  # The group has an error, or its topics have.
        return (after(answer, "") or after(answer, "iisii")) in raw_line.REFUSALS
    return after(answer, layout) in raw_line.REFUSALS


def operations_in(bits):
    return {name for name, number in raw_line.OPERATIONS.items() if bits >> number & 1}


class Rights(harness.Test):
    """The user `only.X` has the one ACL X. The user `without.X` has all, and a DENY of X."""

    @classmethod
    def setUpClass(cls):
        cls.root = cls.start_kafka() if os.environ.get("KAFKA_REFERENCE") else cls.start_lance()
        cls.addClassCleanup(cls.root.close)
        acls = [raw_line.acl("root", "All", kind, "kafka-cluster" if kind == CLUSTER else "*")
                for kind in (CLUSTER, TOPIC, GROUP, raw_line.TRANSACTIONAL_ID)]
        for right in RIGHTS:
            kind, operation = right.split(".")
            acls += [raw_line.acl(f"only.{right}", operation, *RESOURCES[kind]),
                     raw_line.acl(f"without.{right}", operation, *RESOURCES[kind],
                                  permission=raw_line.DENY),
                     *(raw_line.acl(f"without.{right}", "All", *each) for each in RESOURCES.values())]
        cls.users = ["only.nothing", *(f"{how}.{right}" for how in ("only", "without")
                                       for right in RIGHTS)]
        cls.root.create_users(cls.users, "secret")
        cls.root.create_topics(["t", "hidden", "t.kept", *(f"t.{user}" for user in cls.users)])
        assert {error for error, _ in cls.root.create_acls(acls)} == {0}
        wait_for(cls.root.acls, equals=sorted(acls))
        cls.root.ask(10, 0, text("g"))  # The first group has the logs of groups created.

        def commits(group, topic):
            body = (text(group) + pack("i", -1) + text("") + pack("q", -1) +
                    one_partition(topic, "qh", 0, 0))
            return after(cls.root.ask(8, 2, body), "isii") == 0

        wait_for(lambda: commits("listed", "t") and commits("g-old", "hidden") and
                 commits("g-old", "t.kept"), seconds=300, every=0.2)

    @classmethod
    def start_lance(cls):
        root = harness.temp_dir()
        access = auth_test.Access(root)
        secret = access.token("root")
        broker = harness.Broker(config=access.config(with_rules=False), root=root)
        cls.addClassCleanup(broker.kill)
        cls.address = broker.start().address()
        line = raw_line.Line(cls.address)
        assert line.log_in("root", secret)
        return line

    @classmethod
    def start_kafka(cls):
        kafka = brokers.Reference(tools.kafka_jars(os.environ["KAFKA_REFERENCE"]), more_settings="""
listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,INNER:PLAINTEXT,CONTROLLER:PLAINTEXT
sasl.enabled.mechanisms=SCRAM-SHA-256
listener.name.clients.scram-sha-256.sasl.jaas.config=\
org.apache.kafka.common.security.scram.ScramLoginModule required;
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
offsets.topic.num.partitions=1
transaction.state.log.num.partitions=1
""")
        cls.addClassCleanup(kafka.kill)
        kafka.start()
        cls.address = ("127.0.0.1", int(kafka.servers.rpartition(":")[2]))
        return raw_line.Line(kafka.inner_address)

    def line(self, user, **options):
        line = raw_line.Line(self.address, **options)
        self.addCleanup(line.close)
        self.assertTrue(line.log_in(user, "secret"), user)
        return line

    def test_every_request_that_is_served_has_a_row(self):
        with open(os.path.join(harness.source_dir(), "wire", "kafka", "offer.txt"),
                  encoding="ascii") as offer:
            served = set(re.findall(r"^(\w+) ", offer.read(), re.M))
        self.assertEqual(served - set(requests("t")),
                         {"ApiVersions", "SaslHandshake", "SaslAuthenticate"})

    def test_each_request_with_each_right(self):
        wrong = {}
        for user in self.users:
            line, (how, right) = self.line(user), user.split(".", 1)
            for name, (key, version, body, layout, rights) in requests(f"t.{user}").items():
                enough, refusing = rights
                expected = right not in enough if how == "only" else right in refusing
                if is_refused(name, line.ask(key, version, body), layout) != expected:
                    wrong.setdefault(name, []).append(user)
        self.assertEqual(wrong, {})

    def test_lists_show_what_the_client_may_describe(self):
        for right, topics, groups in (("nothing", False, False), ("topic.Write", True, False),
                                      ("topic.Create", False, False), ("group.All", False, False),
                                      ("cluster.Alter", False, True)):
            with self.subTest(right):
                line = self.line(f"only.{right}")
                every_topic = line.ask(3, 1, pack("i", -1)).read()
                self.assertNotIn(b"hidden", every_topic)
                self.assertEqual(text("t") in every_topic, topics)
                self.assertEqual(b"listed" in line.ask(16, 0, b"").read(), groups)

    def test_offsets_of_a_forbidden_topic_are_left_out(self):
        offsets = self.line("without.cluster.All").ask(9, 2, text("g-old") + pack("i", -1)).read()
        self.assertIn(b"t.kept", offsets)
        self.assertNotIn(b"hidden", offsets)

    def test_transactions_show_what_the_client_may_describe(self):
        def begins():
            self.root.ask(10, 1, text("p-open") + b"\1")
            _, error, *producer = self.root.ask(22, 0, text("p-open") + pack("i", 600_000)).take("ihqh")
            body = text("p-open") + pack("qh", *producer)
            return error == 0 and all(
                after(self.root.ask(24, 0, body + one_partition(topic, "")), "iisii") == 0
                for topic in ("hidden", "t.kept"))

        wait_for(begins, seconds=300, every=0.2)
        for user, shown in (("only.id.Describe", True), ("only.cluster.All", False),
                            ("without.id.Describe", False)):
            with self.subTest(user):
                ids = self.line(user).ask(66, 0, few([]) + few([])).read()
                self.assertEqual(b"p-open" in ids, shown)
        described = self.line("without.group.All").ask(65, 0, few([short("p-open")])).read()
        self.assertIn(b"t.kept", described)
        self.assertNotIn(b"hidden", described)

    def test_authorized_operations(self):
        def last_number(user, key, version, body, behind):
            answer = self.line(user).ask(key, version, body).read()
            return operations_in(int.from_bytes(answer[len(answer) - behind - 4:][:4], "big"))

        self.assertEqual(last_number("only.topic.Write", 3, 8, listed([text("t")]) + b"\0\0\1", 4),
                         {"Write", "Describe"})
        self.assertEqual(
            last_number("without.topic.Read", 75, 0, few([short("t") + END]) + pack("ib", 9, -1), 3),
            {"Write", "Create", "Delete", "Alter", "Describe", "DescribeConfigs", "AlterConfigs"})
        self.assertEqual(last_number("only.group.All", 15, 3, listed([text("g")]) + b"\1", 0),
                         {"Read", "Delete", "Describe", "DescribeConfigs", "AlterConfigs"})
        self.assertEqual(last_number("only.cluster.All", 60, 0, b"\1", 1),
                         {"Create", "Alter", "Describe", "ClusterAction", "DescribeConfigs",
                          "AlterConfigs", "IdempotentWrite"})
        self.assertEqual(last_number("only.cluster.Create", 60, 0, b"\1", 1), set())

    def test_a_missing_topic_is_refused_like_an_existing_one(self):
        line = self.line("only.group.All")
        for name, (key, version, body, _, _) in requests("t").items():
            for old, new in ((text("t"), text("x")), (short("t"), short("x"))):
                if old in body and name != "ElectLeaders":  # Kafka quotes its connection there.
                    with self.subTest(name):
                        self.assertEqual(
                            line.ask(key, version, body.replace(old, new)).read().replace(new, old),
                            line.ask(key, version, body).read().replace(new, old))

    def test_hosts(self):
        self.root.create_users(["roamer"], "secret")
        acls = [raw_line.acl("roamer", "Describe", TOPIC, "t", host="127.0.0.2"),
                raw_line.acl("roamer", "Describe", TOPIC, "t", host="127.0.1.0/24"),
                raw_line.acl("*", "All", TOPIC, "*", host="127.0.1.9", permission=raw_line.DENY)]
        self.assertEqual([error for error, _ in self.root.create_acls(acls)], [0, 0, 0])
        wait_for(self.root.acls, lambda found: acls[2] in found)
        key, version, body, layout, _ = requests("t")["Metadata"]
        self.assertEqual({source: after(self.line("roamer", source=source).ask(key, version, body),
                                        layout)
                          for source in ("127.0.0.1", "127.0.0.2", "127.0.1.8", "127.0.1.9")},
                         {"127.0.0.1": 29, "127.0.0.2": 0, "127.0.1.8": 0, "127.0.1.9": 29})

    def test_what_is_no_acl_is_refused(self):
        for entry in (raw_line.acl("u", "Read", TOPIC, ""), raw_line.acl("u", "Read", CLUSTER, "x"),
                      (TOPIC, "t", LITERAL, "shop", "*", 3, raw_line.ALLOW)):
            with self.subTest(entry):
                self.assertEqual(self.root.create_acls([entry])[0][0], 42)


if __name__ == "__main__":
    harness.main()
