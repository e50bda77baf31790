"""Topics as Kafka's clients create and configure them: names, settings, timestamps and replicas.

    kafka_topics_test.py <bindir> [TestClass[.test_name] ...]"""

import os
import re
import time

from tests.kafka import brokers, raw, topic_requests as kafka
from tests.kafka.differ.records import batch, batches
from tests.kafka.every_setting import EVERY_SETTING
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

INVALID_TOPIC, INVALID_TIMESTAMP, TOPIC_EXISTS, INVALID_PARTITIONS = 17, 32, 36, 37
INVALID_REPLICATION_FACTOR, INVALID_ASSIGNMENT, INVALID_CONFIG = 38, 39, 40
INVALID_REQUEST, POLICY_VIOLATION = 42, 44
LOG_APPEND_TIME_BIT = 8
DAY_MS = 86_400_000
THROTTLE = "follower.replication.throttled.rate"


def now_ms():
    return time.time_ns() // 1_000_000


class Topics(harness.Test):
    NODES = 1

    @classmethod
    def setUpClass(cls):
        cls.broker = brokers.Lance(cls.NODES, patient=cls.NODES > 1)
        cls.addClassCleanup(cls.broker.kill)
        cls.broker.cluster.with_alone_ports().start()
        cls.addresses = [(host, int(port)) for host, port in
                         (each.rsplit(":", 1) for each in cls.broker.servers.split(","))]
        cls.address = cls.addresses[0]

    def create(self, name, code=0, address=None, **how):
        """A dry run has to answer as the real request does, and has to create nothing."""
        dry, real = (kafka.create_topics(address or self.address, [kafka.new_topic(name, **how)],
                                         validate_only) for validate_only in (True, False))
        self.assertEqual(dry, real)
        self.assertEqual(real[0][:2], (name, code), real)
        return real[0][2]

    def set_on(self, topic):
        ((error, settings),) = kafka.describe_configs(self.address, [topic])
        self.assertEqual(error, 0)
        return {name: value for name, (value, source) in settings.items()
                if source == kafka.TOPIC_SOURCE}

    def described(self, topic):
        return self.broker.lnc("--json", "topic", "describe", topic).json_lines()[0]


class OneNode(Topics):
    def test_every_setting_reads_back_also_after_a_restart(self):
        self.create("all", settings=EVERY_SETTING)
        self.create("none")
        self.broker.cluster.restart()
        self.assertEqual(self.set_on("all"), EVERY_SETTING)
        self.assertEqual(self.set_on("none"), {})

    def test_lnc_names_the_settings_without_an_effect(self):
        made = self.broker.lnc("topic", "create", "inert", "--setting", "compression.type=lz4",
                               "--setting", "max.message.bytes=9000")
        self.assertEqual(re.findall(r"(\S+) has no effect", made.errors), ["compression.type"])
        changed = self.broker.lnc("topic", "set", "inert", "--setting", "segment.ms=5")
        self.assertIn("segment.ms has no effect: the topic is not compacted", changed.errors)
        shown = self.broker.lnc("topic", "describe", "inert").text
        self.assertEqual(re.findall(r"(\S+)=\S+\n +no effect", shown), ["compression.type", "segment.ms"])

    def test_throttles_read_back_also_after_a_restart(self):
        def shown():
            return kafka.describe_broker(self.address, 1).get(THROTTLE)

        self.assertEqual(kafka.alter_broker(self.address, 77, THROTTLE, "5"), INVALID_REQUEST)
        self.assertEqual(kafka.alter_broker(self.address, 77, THROTTLE, None), 0)
        self.assertEqual(kafka.alter_broker(self.address, "", THROTTLE, "5"), 0)
        self.assertEqual(kafka.alter_broker(self.address, 1, THROTTLE, "7"), 0)
        self.broker.cluster.restart()
        wait_for(shown, equals=("7", kafka.BROKER_SOURCE))
        self.assertEqual(kafka.alter_broker(self.address, 1, THROTTLE, None), 0)
        wait_for(shown, equals=("5", kafka.CLUSTER_SOURCE))

    def test_retention_reads_back_until_lnc_changes_it(self):
        self.create("kept", settings={"retention.ms": "604800000", "retention.bytes": "-1"})
        self.assertEqual(kafka.alter_setting(self.address, "kept", "retention.ms", "5",
                                             validate_only=True), 0)
        self.assertEqual(self.set_on("kept"), {"retention.ms": "604800000", "retention.bytes": "-1"})
        self.broker.lnc("topic", "set", "kept", "--max-age", "30d")
        self.assertEqual(kafka.alter_setting(self.address, "kept", "retention.bytes", None,
                                             kafka.REMOVE), 0)
        self.assertEqual(self.set_on("kept"), {"retention.ms": str(30 * DAY_MS)})

    def test_refusals_have_kafkas_codes(self):
        self.create("replicas", INVALID_REPLICATION_FACTOR, replicas=3)
        self.create("replicas", INVALID_REPLICATION_FACTOR, replicas=2)
        self.create("partitions", INVALID_PARTITIONS, partitions=0)
        self.create("assigned", INVALID_ASSIGNMENT, assigned=[[77]])
        self.create("tiered", INVALID_CONFIG, settings={"remote.storage.enable": "true"})
        for name in ("a b", "", "__meta", "__groups", "__consumer_offsets"):
            self.create(name, INVALID_TOPIC)
        self.create("twice")
        self.create("twice", TOPIC_EXISTS, replicas=3)

    def test_names_may_begin_with_two_underscores(self):
        name = "__debezium-heartbeat.shop"
        self.create(name)
        self.assertEqual(kafka.produce(self.address, name, batch([b"beat"], now_ms()))[0], 0)
        self.assertEqual(self.broker.lnc("consume", "-t", name).lines(), ["beat"])

    def test_compression_type_recompresses_nothing(self):
        self.create("lz4", settings={"compression.type": "lz4"})
        sent = batch([b"a" * 1000], now_ms(), zipped=True)
        self.assertEqual(kafka.produce(self.address, "lz4", sent), (0, -1, []))
        self.assertEqual(kafka.fetch_records(self.address, "lz4")[16:], sent[16:])

    def test_timestamps_have_the_topics_limits(self):
        self.create("strict", settings={"message.timestamp.before.max.ms": "600000",
                                        "message.timestamp.after.max.ms": "600000"})
        self.create("plain")
        now = now_ms()
        for topic, sent, code, faulty in (
                ("strict", batch([b"a"] * 2, [now, now - 1_800_000]), INVALID_TIMESTAMP, [1]),
                ("strict", batch([b"a"], now + 1_800_000, zipped=True), INVALID_TIMESTAMP, [0]),
                ("strict", batch([b"a"] * 2, [now, -1]), 0, []),
                ("plain", batch([b"a"] * 2, [0, now + 1_800_000]), 0, []),
                ("plain", batch([b"a"], now + DAY_MS), INVALID_TIMESTAMP, [0]),
                ("plain", batch([b"a"], now, attributes=LOG_APPEND_TIME_BIT), INVALID_TIMESTAMP, [])):
            self.assertEqual(kafka.produce(self.address, topic, sent), (code, -1, faulty))

    def test_records_far_ahead_are_found_by_time(self):
        self.create("ahead", settings={"message.timestamp.after.max.ms": str(2**63 - 1)})
        now = now_ms()
        for timestamp in (now, now + DAY_MS, now * 1000):
            self.assertEqual(kafka.produce(self.address, "ahead", batch([b"a"], timestamp))[0], 0)
        for wanted, offset in ((now + DAY_MS // 2, 1), (now + 2 * DAY_MS, 2), (now * 999, 2)):
            self.assertEqual(raw.list_offset(self.address, "ahead", wanted)[:2], (0, offset))

    def test_a_backup_restores_settings_and_timestamps(self):
        wanted = {"saved-append": {"message.timestamp.type": "LogAppendTime", "retention.ms": "86400500"},
                  "saved-ahead": {"message.timestamp.after.max.ms": str(2 * DAY_MS)}}
        with brokers.Lance(1) as source:
            address = ("127.0.0.1", int(source.servers.rsplit(":", 1)[1]))
            stored = {}
            for topic, settings in wanted.items():
                self.create(topic, address=address, settings=settings)
                self.assertEqual(kafka.produce(address, topic, batch([b"a"], now_ms() + DAY_MS))[0], 0)
                stored[topic] = kafka.fetch_records(address, topic)[16:]
            directory = os.path.join(harness.temp_dir(), "backup")
            source.lnc("backup", directory)
        self.broker.lnc("restore", directory)
        for topic, settings in wanted.items():
            self.assertEqual(self.set_on(topic), settings)
            self.assertEqual(kafka.fetch_records(self.address, topic)[16:], stored[topic])

    def test_version_0_of_list_config_resources_lists_no_topics(self):
        self.create("listed")
        answer = raw.ask(self.address, 74, 0, b"\0\0")
        self.assertEqual(answer.take("bihb"), (0, 0, 0, 1))  # The length 1 is an empty list's.

    def test_repeated_names_are_answered_once(self):
        self.create("repeated")
        self.assertEqual(len(kafka.describe_configs(self.address, ["repeated"] * 10_000)), 1)
        answer = kafka.create_topics(self.address, [kafka.new_topic("again")] * 1000)
        self.assertEqual([each[:2] for each in answer], [("again", INVALID_REQUEST)])
        many = [kafka.new_topic(f"n{number}") for number in range(10_001)]
        codes = {code for _, code, _ in kafka.create_topics(self.address, many, True)}
        self.assertEqual(codes, {POLICY_VIOLATION})

    def test_long_requests_are_answered_entry_by_entry(self):
        names = [f"a name {number}" for number in range(20_000)]
        answer = kafka.describe_configs(self.address, names)
        self.assertEqual(answer, [(INVALID_TOPIC, {})] * len(names))

    def test_described_settings_are_bounded_in_bytes(self):
        replicas = ",".join(f"{number}:1" for number in range(4400))
        self.create("long", settings={f"{role}.replication.throttled.replicas": replicas
                                      for role in ("leader", "follower")})
        keys = [[f"{role}.replication.throttled.replicas" for role in ("leader", "follower")]
                + [str(number)] for number in range(400)]
        answer = kafka.describe_configs(self.address, ["long"] * len(keys), keys)
        self.assertEqual((answer[0][0], answer[-1]), (0, (POLICY_VIOLATION, {})))
        self.assertLess(sum(error == 0 for error, _ in answer) * 2 * len(replicas), 17 << 20)


class NodeLimits(harness.Test):
    def test_a_topic_without_limits_reads_back_those_of_its_node(self):
        with brokers.Lance(more="[retention]\nmax_age_s = 3600\nmax_bytes = 40000000\n") as broker:
            broker.lnc("topic", "create", "plain")
            ((_, settings),) = kafka.describe_configs(broker.cluster[1].client_address, ["plain"])
        names = ("retention.ms", "segment.ms", "retention.bytes", "segment.bytes")
        self.assertEqual([settings[name][0] for name in names],
                         ["3600000", "3600000", "40000000", "10000000"])


class ThreeNodes(Topics):
    NODES = 3

    def replicas(self, topic):
        return [each["replicas"] for each in self.described(topic)["partitions"]]

    def test_min_insync_replicas_is_the_majority_of_the_topic(self):
        for replicas, majority in ((1, "1"), (3, "2")):
            self.create(f"majority-{replicas}", replicas=replicas)
            ((_, settings),) = kafka.describe_configs(self.address, [f"majority-{replicas}"])
            self.assertEqual(settings["min.insync.replicas"][0], majority)
            self.assertEqual(self.set_on(f"majority-{replicas}"), {})

    def test_more_replicas_than_nodes_are_refused(self):
        for address in self.addresses:
            self.create("four", INVALID_REPLICATION_FACTOR, address, replicas=4)

    def test_replicas_go_to_the_assigned_nodes(self):
        self.create("pinned", assigned=[[3], [3], [1]])
        for count, assigned, validate_only, code in (
                (4, [[9]], True, INVALID_ASSIGNMENT), (4, [[1, 2]], False, INVALID_ASSIGNMENT),
                (4, [[1]], True, 0), (5, [[3], [2]], False, 0)):
            self.assertEqual(
                kafka.create_partitions(self.address, "pinned", count, assigned, validate_only), code)
        self.assertEqual(self.replicas("pinned"), [[3], [3], [1], [3], [2]])

    def test_two_replicas_become_three(self):
        self.assertIn("3 replicas instead of 2", self.create("two", replicas=2))
        self.assertEqual(sorted(self.replicas("two")[0]), [1, 2, 3])
        self.assert_logged("topic_replicas_raised", self.broker.cluster[1])
        self.create("two-assigned", assigned=[[3, 1]])
        self.assertEqual(kafka.create_partitions(self.address, "two-assigned", 2, [[2, 3]]), 0)
        self.assertEqual(self.replicas("two-assigned"), [[3, 1, 2], [2, 3, 1]])

    def test_two_replicas_stay_two_by_a_setting(self):
        node = self.broker.cluster[3]
        node.env["LANCE_KAFKA_RAISE_REPLICAS"] = "false"
        self.broker.cluster.restart([3])
        self.broker.cluster.wait_healthy()
        self.assertIsNone(self.create("stays-two", address=self.addresses[2], replicas=2))
        self.assertEqual(len(self.replicas("stays-two")[0]), 2)


class LogAppendTime(Topics):
    NODES = 3

    def test_all_replicas_store_the_brokers_time(self):
        self.create("stamped", replicas=3, settings={"message.timestamp.type": "LogAppendTime"})
        self.broker.cluster.wait_whole()
        before, times = now_ms(), []
        # Two of the nodes forward their batch, and the large one arrives in several buffers.
        for node, sent in zip(self.broker.cluster, (
                batch([b"a", b"b"], [5, 6]), batch([b"c"], before + DAY_MS, zipped=True),
                batch([b"d" * 300_000], -1)), strict=True):
            error, append_time, _ = kafka.produce(node.alone_address, "stamped", sent)
            self.assertEqual(error, 0)
            self.assertTrue(before <= append_time <= now_ms())
            times.append(append_time)
        stored = batches(kafka.fetch_records(self.address, "stamped"))
        self.assertEqual([(one["intact"], one["attributes"], one["max_timestamp"]) for one in stored],
                         [(True, LOG_APPEND_TIME_BIT | codec, at)
                          for codec, at in zip((0, 1, 0), times, strict=True)])
        rows = self.broker.lnc("--json", "consume", "-t", "stamped").json_lines()
        self.assertEqual([row["record_time_ns"] // 1_000_000 for row in rows], [times[0], *times])
        self.assertEqual(raw.list_offset(self.address, "stamped", before)[:2], (0, 0))
        self.broker.judge()


if __name__ == "__main__":
    harness.main()
