"""Kafka's own clients beside `lnc` on the same topics and in the same groups, on one node and on
three: those that pip installs quickly. `./dev kafka` runs all that there are.

    kafka_clients_test.py <bindir> [TestClass[.test_name] ...]"""

import base64
import json
import os
import random
import socket
import struct
import time
from concurrent.futures import ThreadPoolExecutor

from tests.kafka import brokers, client_run, raw, tools
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

CLIENTS = ("confluent-kafka", "kafka-python", "aiokafka")
PARTITIONS = 3
SECONDS = 60.0
WAIT_SECONDS = harness.SLOWEST * SECONDS
MIB = 1 << 20
OUT_OF_RANGE = 1  # Kafka's error OFFSET_OUT_OF_RANGE


def fetch(address, topic, partitions, max_bytes):
    """The records of one Fetch (version 4) from the first one on, for each partition: no client
    shows how much came with one answer."""
    name = topic.encode()
    body = struct.pack(f">hhihiiiibih{len(name)}si", 1, 4, 1, -1, -1, 0, 1, max_bytes, 0, 1,
                       len(name), name, len(partitions))
    body += b"".join(struct.pack(">iqi", each, 0, max_bytes) for each in partitions)
    found = {}
    with socket.create_connection(address, SECONDS) as line, line.makefile("rb") as answer:
        line.sendall(struct.pack(">i", len(body)) + body)
        answer.read(struct.calcsize(f">iiiih{len(name)}si"))  # what stands before the partitions
        for _ in partitions:
            partition, error, _, _, aborted, length = struct.unpack(">ihqqii", answer.read(30))
            assert (error, max(aborted, 0)) == (0, 0)
            found[partition] = answer.read(length)
    return found


def fetch_from(address, topic, offset):
    """Of partition 0: error, where it begins, and the records, as one Fetch (version 5) tells them."""
    name = topic.encode()
    body = struct.pack(f">hhihiiiibih{len(name)}siiqqi", 1, 5, 1, -1, -1, 0, 1, MIB, 0, 1, len(name),
                       name, 1, 0, offset, -1, MIB)
    with socket.create_connection(address, SECONDS) as line, line.makefile("rb") as answer:
        line.sendall(struct.pack(">i", len(body)) + body)
        answer.read(struct.calcsize(f">iiiih{len(name)}si"))  # what stands before the partition
        _, error, _, _, start, _, length = struct.unpack(">ihqqqii", answer.read(38))
        return error, start, answer.read(length)


class OneNode(harness.Test):
    NODES = 1

    @classmethod
    def setUpClass(cls):
        tools.use_python_clients()
        cls.broker = brokers.Lance(cls.NODES, patient=cls.NODES > 1)
        cls.addClassCleanup(cls.broker.kill)
        cls.broker.start()

    @classmethod
    def tearDownClass(cls):
        cls.broker.judge()

    def lnc(self, *words, **options):
        return self.broker.lnc(*words, **options)

    def topic(self):
        """Returns a new topic when all nodes know its leader: a client may ask a node that lags."""
        name = f"{self.id().rsplit('.', 1)[1]}.{time.monotonic_ns() % 10**9}"
        self.lnc("topic", "create", name, "--partitions", str(PARTITIONS))
        wait_for(lambda: all(raw.leader(node.client_address, name)[0] > 0
                             for node in self.broker.cluster.running()),
                 what=f"all nodes know the leader of {name}", seconds=WAIT_SECONDS)
        return name

    def write_by_lnc(self, topic, rows):
        self.lnc("produce", "--topic", topic, "--from-json",
                 stdin="".join(json.dumps(row) + "\n" for row in rows).encode())

    def write_by_kafka(self, topic, records, **more):
        """records: what Producer.produce() takes by name."""
        from confluent_kafka import Producer

        failures = []
        producer = Producer({"bootstrap.servers": self.broker.servers, "enable.idempotence": True,
                             **more})

        def delivered(error, _):
            if error is not None:
                failures.append(error)

        for one in records:
            producer.produce(topic, **one, on_delivery=delivered)
        self.assertEqual(producer.flush(SECONDS), 0)
        self.assertEqual(failures, [])

    def read_by_kafka(self, topic, group, count):
        """So many records by a member of the group, which commits exactly them and leaves."""
        from confluent_kafka import Consumer, TopicPartition

        consumer = Consumer({"bootstrap.servers": self.broker.servers, "group.id": group,
                             "auto.offset.reset": "earliest", "enable.auto.commit": False})
        consumer.subscribe([topic])
        found, positions = [], {}

        def read_more():
            for one in consumer.consume(count - len(found), 1.0):
                self.assertIsNone(one.error())
                found.append(one)
                positions[one.partition()] = one.offset() + 1
            return len(found)

        wait_for(read_more, equals=count, seconds=SECONDS, every=0)
        consumer.commit(offsets=[TopicPartition(topic, *place) for place in positions.items()],
                        asynchronous=False)
        consumer.close()
        return found

    def test_each_client(self):
        with ThreadPoolExecutor() as pool:  # they wait more than they work
            runs = list(pool.map(
                lambda name: client_run.ClientRun(name, self.broker, 100), CLIENTS))
        for one in runs:
            with self.subTest(one.name):
                self.assertEqual(one.verdict, "ok", one.why)

    def test_kafka_reads_what_lnc_writes(self):
        topic = self.topic()
        plain = [{"key": f"k{number}", "value": f"v{number}"} for number in range(50)]
        rich = [{"key": "rich", "value": "→", "headers": [{"name": "a", "value": "1"}]},
                {"key": "gone", "value": None}]
        self.write_by_lnc(topic, plain)
        self.write_by_lnc(topic, rich)
        found = {one.key().decode(): one for one in self.read_by_kafka(topic, "any", 52)}
        self.assertEqual({key: one.value() for key, one in found.items()},
                         {row["key"]: row["value"] and row["value"].encode()
                          for row in plain + rich})
        self.assertEqual(found["rich"].headers(), [("a", b"1")])

    def test_lnc_reads_what_kafka_writes(self):
        topic = self.topic()
        all_bytes = bytes(range(256))
        self.write_by_kafka(topic, [
            {"partition": 0, "key": b"k", "value": b"v", "timestamp": 1_700_000_000_123},
            {"partition": 0, "value": b"no key"},
            {"partition": 0, "key": b"gone", "value": None},
            {"partition": 0, "key": b"", "value": b""},
            {"partition": 0, "key": b"\xff", "value": all_bytes,
             "headers": [("twice", b"1"), ("twice", b"\xff"), ("null", None)]},
        ], **{"compression.type": "zstd"})
        rows = self.lnc("--json", "consume", "--topic", topic).json_lines()
        self.assertEqual([row["record"] for row in rows], [0, 1, 2, 3, 4])
        self.assertEqual(rows[0]["record_time_ns"], 1_700_000_000_123_000_000)
        place = {"topic", "partition", "offset", "record", "time_ns", "record_time_ns"}
        said = [{name: value for name, value in row.items() if name not in place} for row in rows]
        self.assertEqual(said, [
            {"key": "k", "value": "v"},
            {"value": "no key"},
            {"key": "gone", "value": None},
            {"key": "", "value": ""},
            {"key_base64": "/w==", "value_base64": base64.b64encode(all_bytes).decode(),
             "headers": [{"name": "twice", "value": "1"}, {"name": "twice", "value_base64": "/w=="},
                         {"name": "null", "value": None}]}])

    def test_all_topics_are_listed(self):
        from confluent_kafka.admin import AdminClient

        topic = self.topic()
        admin = AdminClient({"bootstrap.servers": self.broker.servers})
        self.assertIn(topic, admin.list_topics(timeout=SECONDS).topics)

    def test_a_group_is_listed_once(self):
        from confluent_kafka.admin import AdminClient

        topic, group = self.topic(), "listed"
        self.write_by_kafka(topic, [{"value": b"v"}])
        self.read_by_kafka(topic, group, 1)
        admin = AdminClient({"bootstrap.servers": self.broker.servers})
        names = [one.group_id for one in admin.list_consumer_groups().result(SECONDS).valid]
        self.assertEqual(names.count(group), 1)

    def test_settings_of_topics_change(self):
        from confluent_kafka import KafkaException
        from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource

        topic, admin = self.topic(), AdminClient({"bootstrap.servers": self.broker.servers})

        def change(name, value, operation=AlterConfigOpType.SET, of=ConfigResource.Type.TOPIC):
            entry = ConfigEntry(name, value, incremental_operation=operation)
            resource = ConfigResource(of, topic if of == ConfigResource.Type.TOPIC else "1",
                                      incremental_configs=[entry])
            (done,) = admin.incremental_alter_configs([resource]).values()
            return done.result(SECONDS)

        def limits():
            (told,) = self.lnc("--json", "topic", "describe", topic).json_lines()
            return told["retention"]

        change("retention.bytes", "1000000")
        change("retention.ms", "3600000")
        self.assertEqual(limits(), {"max_age_secs": 3600, "max_bytes": 1000000})
        change("cleanup.policy", "compact", AlterConfigOpType.APPEND)
        change("cleanup.policy", "delete", AlterConfigOpType.SUBTRACT)
        (told,) = self.lnc("--json", "topic", "describe", topic).json_lines()
        self.assertEqual(told["settings"], {"cleanup.policy": "compact",
                                            "lance.retention.rule": "at-least",
                                            "retention.bytes": "1000000", "retention.ms": "3600000"})
        self.assertEqual(told["retention"], {"max_age_secs": 0, "max_bytes": 0})
        self.broker.cluster.barrier()
        with self.assertRaisesRegex(AssertionError, "validate record"):
            self.write_by_kafka(topic, [{"partition": 0, "value": "no key"}])
        change("cleanup.policy", None, AlterConfigOpType.DELETE)
        change("max.message.bytes", "1000")
        self.broker.cluster.barrier()
        with self.assertRaisesRegex(AssertionError, "too large"):
            self.write_by_kafka(topic, [{"partition": 0, "value": "v" * 1000}])
        change("retention.bytes", None, AlterConfigOpType.DELETE)
        self.assertEqual(limits(), {"max_age_secs": 3600, "max_bytes": 0})
        for words, *wrong in (("needs a bucket", "remote.storage.enable", "true"),
                              ("no setting", "retention.hours", "1"),
                              ("only the throttles of a broker", "log.retention.ms", "1",
                               AlterConfigOpType.SET, ConfigResource.Type.BROKER)):
            with self.assertRaisesRegex(KafkaException, words):
                change(*wrong)
        self.assertEqual(limits(), {"max_age_secs": 3600, "max_bytes": 0})

    def test_replicas_are_assigned_to_nodes_that_exist(self):
        from confluent_kafka import KafkaException
        from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic

        topic, admin = self.topic() + "-assigned", AdminClient({"bootstrap.servers": self.broker.servers})
        nodes = list(admin.list_topics(timeout=SECONDS).brokers)

        def ask(deed, wanted):
            (done,) = deed([wanted]).values()
            return done.result(SECONDS)

        ask(admin.create_topics, NewTopic(topic, 2, replica_assignment=[nodes] * 2))
        ask(admin.create_partitions, NewPartitions(topic, 3, replica_assignment=[nodes]))
        other = [*nodes[1:], 99]
        for deed, wanted in (
                (admin.create_topics, NewTopic(topic + "-2", 2, replica_assignment=[other] * 2)),
                (admin.create_partitions, NewPartitions(topic, 4, replica_assignment=[other]))):
            with self.assertRaisesRegex(KafkaException, "has no node 99"):
                ask(deed, wanted)
        (told,) = self.lnc("--json", "topic", "describe", topic).json_lines()
        self.assertEqual(len(told["partitions"]), 3)

    def test_records_are_deleted(self):
        from confluent_kafka import Consumer, KafkaException, TopicPartition
        from confluent_kafka.admin import AdminClient

        topic, admin = self.topic(), AdminClient({"bootstrap.servers": self.broker.servers})
        place = TopicPartition(topic, 0)
        self.write_by_kafka(topic, [{"partition": 0, "value": f"v{number}"} for number in range(30)],
                            **{"linger.ms": 1000})  # in one batch

        def delete(offset):  # a client that was there before keeps the leader that is lost
            admin = AdminClient({"bootstrap.servers": self.broker.servers})
            (done,) = admin.delete_records([TopicPartition(topic, 0, offset)]).values()
            return done.result(SECONDS).low_watermark

        def first_value(group):
            return self.read_by_kafka(topic, group, 1)[0].value()

        def ends():
            reader = Consumer({"bootstrap.servers": self.broker.servers, "group.id": "none"})
            try:
                return reader.get_watermark_offsets(place, SECONDS)
            finally:
                reader.close()

        self.read_by_kafka(topic, "slow", 3)
        self.assertEqual(delete(10), 10)
        self.assertEqual(delete(7), 10)
        with self.assertRaisesRegex(KafkaException, "out of range"):
            delete(31)
        self.assertEqual(ends(), (10, 30))
        self.assertEqual(first_value("early"), b"v10")
        self.assertEqual(first_value("slow"), b"v10")  # its place is deleted
        leader = self.leader_of(topic)
        self.assertEqual(fetch_from(leader, topic, 9), (OUT_OF_RANGE, -1, b""))
        error, start, records = fetch_from(leader, topic, 10)
        self.assertEqual((error, start), (0, 10))
        self.assertIn(b"v29", records)
        (told,) = self.lnc("--json", "topic", "describe", topic).json_lines()
        self.assertEqual([told["partitions"][0][name] for name in ("first_record", "records")],
                         [10, 20])
        found = self.lnc("--json", "consume", "--topic", topic).json_lines()
        self.assertEqual([one["value"] for one in found], [f"v{number}" for number in range(10, 30)])
        copies = harness.temp_dir()
        self.lnc("export", topic, "--partition", "0", "-o", os.path.join(copies, "file"))
        self.lnc("import", os.path.join(copies, "file"), "--topic", topic + ".copy")
        found = self.lnc("--json", "consume", "--topic", topic + ".copy").json_lines()
        self.assertEqual([one["value"] for one in found],
                         [f"v{number}" for number in range(10, 30)])
        # A node is lost: the leader, where there are others.
        number = admin.list_topics(topic, SECONDS).topics[topic].partitions[0].leader
        self.broker.kill([number])
        if self.NODES == 1:
            self.broker.start([number])
        wait_for(lambda: self.leads_again(topic, number), seconds=WAIT_SECONDS)
        self.assertEqual(ends(), (10, 30))
        self.assertEqual(fetch_from(self.leader_of(topic), topic, 9)[0], OUT_OF_RANGE)
        self.assertEqual(delete(12), 12)
        if self.NODES > 1:
            self.broker.start([number])
        self.assertEqual(ends(), (12, 30))

    def test_deleted_records_free_the_disk(self):
        from confluent_kafka import OFFSET_END, KafkaException, TopicPartition
        from confluent_kafka.admin import AdminClient

        topic, admin = self.topic(), AdminClient({"bootstrap.servers": self.broker.servers})
        value = random.Random(harness.seed()).randbytes(900_000)
        self.write_by_kafka(topic, [{"partition": 0, "value": value}] * 25)
        compacted = self.topic()
        self.lnc("topic", "set", compacted, "--setting", "cleanup.policy=compact")
        self.broker.cluster.barrier()
        (done,) = admin.delete_records([TopicPartition(compacted, 0, OFFSET_END)]).values()
        with self.assertRaisesRegex(KafkaException, "[Pp]olicy"):
            done.result(SECONDS)

        def delete():
            (done,) = admin.delete_records([TopicPartition(topic, 0, OFFSET_END)]).values()
            return done.result(SECONDS).low_watermark

        def stored():
            (told,) = self.lnc("--json", "topic", "describe", topic).json_lines()
            return told["partitions"][0]["bytes"]

        self.assertEqual(delete(), 25)
        # The active segment is closed first.
        wait_for(lambda: delete() == 25 and stored() < MIB, seconds=WAIT_SECONDS, every=0.2)
        self.write_by_kafka(topic, [{"partition": 0, "value": b"next"}])
        found = self.lnc("--json", "consume", "--topic", topic).json_lines()
        self.assertEqual([(one["record"], one["value"]) for one in found], [(25, "next")])

    def leads_again(self, topic, lost):
        """Partition 0 has a leader, which is not the node that was lost, if there are others."""
        from confluent_kafka import KafkaException
        from confluent_kafka.admin import AdminClient

        try:
            told = AdminClient({"bootstrap.servers": self.broker.servers}).list_topics(topic, 5.0)
        except KafkaException:
            return False
        leader = told.topics[topic].partitions[0].leader
        return leader >= 0 and (self.NODES == 1 or leader != lost)

    def leader_of(self, topic):
        """Of its partition 0: host and port."""
        from confluent_kafka.admin import AdminClient

        told = AdminClient({"bootstrap.servers": self.broker.servers}).list_topics(topic, SECONDS)
        leader = told.brokers[told.topics[topic].partitions[0].leader]
        return leader.host, leader.port

    def test_an_answer_has_long_batches_of_several_partitions(self):
        topic, value = self.topic(), random.Random(harness.seed()).randbytes(900_000)
        for partition in range(PARTITIONS):  # whichever node leads it
            self.write_by_kafka(topic, [{"partition": partition, "value": value}] * 3)
        found = fetch(self.leader_of(topic), topic, range(PARTITIONS), 16 * MIB)
        self.assertEqual(set(found), set(range(PARTITIONS)))
        self.assertGreater(sum(each.count(value) for each in found.values()), 3)

    def test_an_answer_is_as_long_as_the_client_allows(self):
        topic, rng = self.topic(), random.Random(harness.seed())
        values = [rng.randbytes(50_000) for _ in range(200)]
        self.write_by_kafka(topic, [{"partition": 0, "value": value} for value in values])
        records = fetch(self.leader_of(topic), topic, [0], 8 * MIB)[0]
        self.assertGreater(len(records), 7 * MIB)
        self.assertLessEqual(len(records), 8 * MIB)
        at, whole = 0, len(records) // 51_000
        for value in values[:whole]:
            at = records.find(value, at)
            self.assertGreaterEqual(at, 0, "records are missing, or out of order")
        self.assertGreater(whole, 100)

    def test_a_group_of_kafkas_consumer_protocol_and_lnc(self):
        from confluent_kafka import Consumer

        topic, group = self.topic(), f"assigned {self.NODES}"
        consumers = [Consumer({"bootstrap.servers": self.broker.servers, "group.id": group,
                               "group.protocol": "consumer", "auto.offset.reset": "earliest",
                               "enable.auto.commit": False}) for _ in range(2)]
        found = []

        def read(own):
            for one in own.consume(100, 0.2):
                self.assertIsNone(one.error())
                found.append(one.value().decode())

        def shared(counts):
            for own in consumers:
                read(own)
            return sorted(len(own.assignment()) for own in consumers) == counts

        consumers[0].subscribe([topic])
        wait_for(lambda: shared([0, 3]), seconds=WAIT_SECONDS)
        consumers[1].subscribe([topic])
        wait_for(lambda: shared([1, 2]), seconds=WAIT_SECONDS)
        self.write_by_kafka(
            topic, [{"key": f"k{number}", "value": f"{number}"} for number in range(90)])
        wait_for(lambda: shared([1, 2]) and len(found) == 90, seconds=WAIT_SECONDS,
                 show=lambda: f"{len(found)} of 90 records")
        self.assertEqual(sorted(found, key=int), [f"{number}" for number in range(90)])
        for own in consumers:
            own.commit(asynchronous=False)
        (described,) = self.lnc("--json", "group", "describe", group).json_lines()
        self.assertEqual(len(described["members"]), 2)
        self.assertEqual(sum(one["committed_record"] for one in described["partitions"]), 90)

        consumers.pop().close()  # its partitions go to the other one
        wait_for(lambda: shared([3]), seconds=WAIT_SECONDS)
        consumers.pop().close()
        self.write_by_lnc(topic, [{"key": "k", "value": "last"}])
        self.assertEqual(self.lnc("consume", "--topic", topic, "--group", group).text, "last\n")

    def test_a_group_goes_from_kafka_to_lnc_and_back(self):
        topic, group = self.topic(), f"shared {self.NODES}"
        self.write_by_kafka(
            topic, [{"key": f"k{number}", "value": f"{number}"} for number in range(90)])
        first = {one.value().decode() for one in self.read_by_kafka(topic, group, 40)}
        (described,) = self.lnc("--json", "group", "describe", group).json_lines()
        self.assertEqual(
            sum(one.get("committed_record") or 0 for one in described["partitions"]), 40, described)

        second = set(self.lnc("consume", "--topic", topic, "--group", group, "--commit").lines())
        self.assertEqual(len(second), 50)
        self.assertEqual(first | second, {f"{number}" for number in range(90)})

        self.write_by_lnc(
            topic, [{"key": f"k{number}", "value": f"new {number}"} for number in range(9)])
        third = {one.value().decode() for one in self.read_by_kafka(topic, group, 9)}
        self.assertEqual(third, {f"new {number}" for number in range(9)})


    def test_javas_tools_can_describe_a_topic(self):
        """They end at missing lists, which other clients take for empty ones."""
        name = self.topic().encode()
        body = struct.pack(">hhih", 75, 0, 1, -1) + b"\0"  # DescribeTopicPartitions, version 0
        body += bytes([2, len(name) + 1]) + name + b"\0" + struct.pack(">ib", PARTITIONS, -1) + b"\0"
        host, port = self.broker.servers.split(",")[0].rsplit(":", 1)
        with socket.create_connection((host, int(port)), SECONDS) as line, \
                line.makefile("rb") as answer:
            line.sendall(struct.pack(">i", len(body)) + body)
            told = answer.read(*struct.unpack(">i", answer.read(4)))
        self.assertIn(name, told)
        # The last partition ends with three empty lists; then come the topic's operations, which
        # Kafka always fills in: all eight without authentication.
        self.assertIn(b"\1\1\1\0" + struct.pack(">i", 0b1101_1111_1000), told)

    def test_resources_with_settings_are_listed(self):
        from kafka import KafkaAdminClient

        admin = KafkaAdminClient(bootstrap_servers=self.broker.servers.split(","))
        self.addCleanup(admin.close)
        topic = self.topic()
        listed = admin.list_config_resources()
        self.assertIn(topic, str(listed["topic"]))
        self.assertEqual(len(listed["broker"]), self.NODES)


class ThreeNodes(OneNode):
    NODES = 3

    def replicas(self, admin, topic):
        """Those of partition 0, and its leader."""
        (described,) = admin.describe_topic_partitions([topic])["topics"]
        self.assertEqual(described["error_code"], 0)
        first = described["partitions"][0]
        return first["replica_nodes"], first["leader_id"]

    def test_replicas_move_and_leaders_are_elected(self):
        from kafka import KafkaAdminClient, TopicPartition

        admin = KafkaAdminClient(bootstrap_servers=self.broker.servers.split(","))
        self.addCleanup(admin.close)
        topic = self.topic()
        self.addCleanup(self.lnc, "topic", "delete", topic, "--yes")
        self.lnc("topic", "set", topic, "--replicas", "2")
        self.write_by_lnc(topic, [{"value": str(number)} for number in range(100)])
        place = TopicPartition(topic, 0)

        def wait_moved(wanted):
            wait_for(lambda: self.replicas(admin, topic),
                     lambda found: found == (wanted, wanted[0]) and
                     not admin.list_partition_reassignments([place]),
                     seconds=WAIT_SECONDS, every=0.2)

        wait_for(lambda: self.replicas(admin, topic)[0],
                 lambda nodes: len(nodes) == 2 and not admin.list_partition_reassignments([place]),
                 seconds=WAIT_SECONDS, every=0.2)
        before, _ = self.replicas(admin, topic)
        (other,) = {1, 2, 3} - set(before)
        wanted = [other, before[0]]
        self.assertEqual(admin.alter_partition_reassignments({place: wanted}), {place: None})
        wait_moved(wanted)
        # The first replica is the preferred leader.
        self.assertEqual(admin.alter_partition_reassignments({place: wanted[::-1]}), {place: None})
        told = admin.elect_leaders(0, {topic: [0]}, raise_errors=False)
        self.assertIn(told.replica_election_results[0][1][0][1], (0, 84))
        wait_moved(wanted[::-1])
        refused = admin.alter_partition_reassignments({place: [1, 9]})[place]
        self.assertEqual(refused.errno, 39, refused)
        self.assertEqual(admin.alter_partition_reassignments({place: None})[place].errno, 85)
        self.assertEqual(len(self.lnc("consume", "--topic", topic).lines()), 100)

    def test_the_quorum_is_shown(self):
        from kafka import KafkaAdminClient

        admin = KafkaAdminClient(bootstrap_servers=self.broker.servers.split(","))
        self.addCleanup(admin.close)
        (topic,) = admin.describe_metadata_quorum()["topics"]
        (journal,) = topic["partitions"]
        self.assertEqual({each["replica_id"] for each in journal["current_voters"]}, {1, 2, 3})
        self.assertIn(journal["leader_id"], (1, 2, 3))
        self.assertGreater(journal["high_watermark"], 0)


if __name__ == "__main__":
    harness.main()
