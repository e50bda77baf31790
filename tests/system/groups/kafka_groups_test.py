"""Consumer groups of Kafka's clients: what their coordinator takes, and what `lnc` makes of them.

    kafka_groups_test.py <bindir> [TestClass[.test_name] ...]"""

import json
import os
import struct

from tests.kafka import raw, tools
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test
from tests.system.storage import disk_watermark_test
from tests.system.storage.disk_full_test import mount_small_disk

SECONDS = 60.0


def setUpModule():
    tools.use_python_clients()


class Clients(harness.Test):
    def start(self, **how):
        self.broker = harness.Broker(**how)
        self.addCleanup(self.broker.kill)
        self.broker.start()
        self.address = self.broker.address()
        self.settings = {"bootstrap.servers": "{}:{}".format(*self.address), "log_level": 0}

    def lnc(self, *words, code=0, **how):
        told = self.broker.lnc(*words, **how)
        self.assertEqual(told.code, code, told)
        return told

    def produce(self, topic, count, **more):
        from confluent_kafka import Producer

        producer = Producer(self.settings | {"linger.ms": 1000} | more)
        producer.list_topics(topic, timeout=SECONDS)
        for number in range(count):
            producer.produce(topic, f"payment number {number}", partition=0)
        self.assertEqual(producer.flush(SECONDS), 0)

    def consumer(self, group, **more):
        from confluent_kafka import Consumer

        made = Consumer(self.settings | {"group.id": group, "auto.offset.reset": "earliest",
                                         "enable.auto.commit": False} | more)
        self.addCleanup(made.close)
        return made

    def first_record(self, consumer):
        def polled():
            message = consumer.poll(0.1)
            return [message] if message is not None and not message.error() else None

        return wait_for(polled, seconds=harness.SLOWEST * SECONDS, every=0.02)[0]

    def commit(self, group, topic, offset):
        wait_for(lambda: raw.commit(self.address, group, topic, offset, -1), equals=0,
                 seconds=harness.SLOWEST * SECONDS, every=0.02)


class Commits(Clients):
    def setUp(self):
        self.start()
        self.lnc("topic", "create", "t")
        self.produce("t", 100, **{"compression.type": "lz4"})

    def test_negative_offsets_and_repeated_partitions(self):
        from confluent_kafka import TopicPartition

        for offset in (1, -2, -1):
            self.commit("g", "t", offset)
            self.assertEqual(raw.committed(self.address, "g", "t")[0], offset)
        self.assertIsNone(self.lnc("--json", "group", "describe", "g").json_lines()[0]
                          ["partitions"][0]["committed"])
        self.consumer("g").commit(offsets=[TopicPartition("t", 0, at) for at in (1, 3, 2)],
                                  asynchronous=False)
        self.assertEqual(raw.committed(self.address, "g", "t")[0], 2)

    def test_lnc_does_not_take_kafkas_offset_for_bytes(self):
        self.commit("g", "t", 60)
        self.broker.restart()
        self.address = self.broker.address()
        (group,) = self.lnc("--json", "group", "describe", "g").json_lines()
        at = group["partitions"][0]["committed"]
        (record,) = self.lnc("consume", "-t", "t", "-n", "1", "--json", "--offset",
                             f"byte:{at}").json_lines()
        self.assertEqual((record["record"], record["offset"]), (60, at))

        reset = ("group", "reset", "g", "-t", "t", "--to")
        for position, record in (("record:61", 61), (f"byte:{at}", 60)):
            self.assertRegex(self.lnc(*reset, "61", code=2).errors, "record:61.*byte:61")
            self.lnc(*reset, position)
            self.assertEqual(raw.committed(self.address, "g", "t")[0], record)
        self.lnc("consume", "-t", "t", "--group", "g", "--commit")
        self.lnc(*reset, str(at))  # the last commit came from lnc

    def test_a_client_id_stays_text_in_lnc(self):
        self.commit("g", "t", 0)
        odd = "x\x1b[2J\x9b\nmembers      0"
        long_topic = struct.pack(">h", 0) + raw.listed([raw.text("x" * 300)]) + struct.pack(">i", -1)
        raw.ask(self.address, 11, 1,
                raw.text("g") + struct.pack(">ii", 60_000, 60_000) + raw.text("") +
                raw.text("consumer") +
                raw.listed([raw.text(odd) + struct.pack(">i", len(long_topic)) + long_topic]), odd)
        shown = self.lnc("group", "describe", "g").text
        self.assertEqual(shown.count(r"x\x1b[2J\xc2\x9b\x0amembers"), 2, shown)
        for words in (("describe", "g"), ("list",)):
            text = self.lnc("--json", "group", *words).text
            self.assertTrue(text.isascii())
            self.assertEqual(json.loads(text)["protocol"], odd)

    def test_the_list_tells_types(self):
        from confluent_kafka import ConsumerGroupType
        from confluent_kafka.admin import AdminClient

        self.commit("offsets", "t", 1)
        member = self.consumer("new", **{"group.protocol": "consumer"})
        member.subscribe(["t"])
        self.first_record(member)
        admin = AdminClient(self.settings)

        def listed(**only):
            found = admin.list_consumer_groups(**only).result(SECONDS).valid
            return {each.group_id: each.type.name for each in found}

        self.assertEqual(listed(), {"offsets": "CLASSIC", "new": "CONSUMER"})
        self.assertEqual(listed(types={ConsumerGroupType.CONSUMER}), {"new": "CONSUMER"})


class FirstConsumer(Clients):
    """It asks for its offset before the logs of consumer groups exist."""

    def reads_with_assign(self):
        from confluent_kafka import TopicPartition

        self.produce("t", 1)
        consumer = self.consumer("g")
        consumer.assign([TopicPartition("t", 0)])
        self.assertEqual(self.first_record(consumer).offset(), 0)

    def test_on_a_new_broker(self):
        self.start()
        self.reads_with_assign()

    def test_in_a_new_cluster(self):
        cluster = clusters.Cluster(3)
        self.addCleanup(cluster.kill)
        cluster.start()
        self.settings = {"bootstrap.servers": cluster.servers, "log_level": 0}
        self.reads_with_assign()


class Patterns(Clients):
    def test_a_pattern_matches_only_topics_that_the_member_may_describe(self):
        root = harness.temp_dir()
        access = auth_test.Access(root)
        token_file = os.path.join(root, "root.token")
        with open(token_file, "w", encoding="ascii") as file:
            file.write(access.token("root"))
        self.start(config=access.config(with_rules=False) + "[groups]\nheartbeat_ms = 200\n",
                   root=root)

        def administer(*words):
            return self.lnc(*words, env={"LANCE_TOKEN_FILE": token_file}).text

        secret = administer("token", "create", "shop", "--cluster").splitlines()[0]
        for rule in (("token:root", "admin", "*"), ("token:shop", "consume", "shop.open*"),
                     ("token:shop", "group", "g")):
            administer("acl", "allow", *rule, "--cluster")
        for topic in ("shop.open1", "shop.secret", "other"):
            administer("topic", "create", topic)
        self.settings |= {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-256",
                          "sasl.username": "shop", "sasl.password": secret}
        member = self.consumer("g", **{"group.protocol": "consumer"})
        member.subscribe(["^shop.*"])

        def reads(*topics):
            def assigned():
                member.poll(0.1)
                return sorted(each.topic for each in member.assignment())

            wait_for(assigned, equals=list(topics), seconds=harness.SLOWEST * SECONDS, every=0.02)
            group = json.loads(administer("--json", "group", "describe", "g"))
            self.assertEqual(group["members"][0]["topics"], list(topics))

        reads("shop.open1")
        administer("topic", "create", "shop.open2")
        reads("shop.open1", "shop.open2")


class FullDisk(Clients):
    def test_a_new_group_reads_and_commits_the_backlog(self):
        root = harness.temp_dir()
        disk = mount_small_disk(root, self.addCleanup, disk_watermark_test.DISK)
        self.start(config=disk_watermark_test.config(warn=0.2, stop_writes=0.3, ballast_mib=0),
                   root=root, data_dir=os.path.join(disk, "data"))
        self.produce("t", 10)
        facts = os.statvfs(disk)
        with open(os.path.join(disk, "filler"), "wb") as file:
            os.posix_fallocate(file.fileno(), 0, facts.f_bavail * facts.f_frsize // 3)
        wait_for(lambda: self.broker.metrics().value("lance_disk_watermark"), equals=2,
                 seconds=harness.SLOWEST * SECONDS)
        member = self.consumer("new")
        member.subscribe(["t"])
        member.commit(self.first_record(member), asynchronous=False)
        self.assertEqual(raw.committed(self.address, "new", "t")[0], 1)


if __name__ == "__main__":
    harness.main()
