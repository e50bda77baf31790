"""What format level 4 adds for Kafka's clients, in a cluster that was founded at level 3.

upgrade_test.py calls this. ACLs need authentication, so class Upgrade of acl_test.py has them."""

import itertools
import os
import struct
import time

from tests.kafka import raw, raw_transactions, topic_requests as kafka
from tests.kafka.differ.records import batch
from tests.system.lib import harness, keyed_topic
from tests.system.lib.waiting import wait_for
from tests.system.upgrade import upgrade_feature

TOPIC = "__served.before"  # Level 3 reads this name, although its version refused it.
GROUP = "level 4"
ADVICE = "lnc cluster upgrade --finish"
SECONDS = 30
DAY_MS = 86_400_000
NEWEST_TIMESTAMP = -3
NOT_LEADER, INVALID_TIMESTAMP, TOPIC_EXISTS, INVALID_ASSIGNMENT = 6, 32, 36, 39
INVALID_REQUEST, POLICY_VIOLATION, INVALID_REGULAR_EXPRESSION = 42, 44, 128
# These codes ask a client to try again, as while a leader or a coordinator changes.
RETRIED = (5, NOT_LEADER, 14, 15, 16, 41)

OLD_SETTINGS = {"retention.ms": str(30 * DAY_MS), "message.timestamp.after.max.ms": str(2 * DAY_MS)}
NEW_SETTINGS = {"message.timestamp.type": "LogAppendTime",
                "cleanup.policy": "",
                "leader.replication.throttled.replicas": ",".join(f"{n}:1" for n in range(100))}
# Each subscription has the code of its refusal, its topics and its pattern.
NEW_SUBSCRIPTIONS = ((INVALID_REGULAR_EXPRESSION, (), "__served.*"),
                     (INVALID_REQUEST, [f"topic-{n}" for n in range(256)], None))


def compact_length(count):
    count += 1
    return bytes([count]) if count < 128 else bytes([count & 127 | 128, count >> 7])


def compact_text(value):
    return b"\0" if value is None else compact_length(len(value)) + value.encode()


def is_final(answer):
    """Returns whether a client would not retry the error code with which the answer begins."""
    return answer[0] not in RETRIED


def join(address, topics, pattern):
    """Returns the error code of a ConsumerGroupHeartbeat that joins, and the rest of the answer."""
    body = (b"\0" + compact_text(f"{GROUP} members") + compact_text("member") +
            struct.pack(">ibbi", 0, 0, 0, 60_000) + compact_length(len(topics)) +
            b"".join(map(compact_text, topics)) + compact_text(pattern) + b"\0\1\0")
    answer = raw.ask(address, 68, 1, body)
    return answer.take("bih")[2], answer.read().decode(errors="replace")


def newest_record(address):
    """Returns the error code, and the offset of the record with the newest timestamp."""
    body = (struct.pack(">bib", 0, -1, 0) + b"\2" + compact_text(TOPIC) + b"\2" +
            struct.pack(">iiq", 0, -1, NEWEST_TIMESTAMP) + b"\0\0\0")
    _, error, _, offset = raw.ask(address, 2, 7, body).take(f"7x{len(TOPIC) + 1}xihqq")
    return error, offset


def newest_produce(address):
    """Returns the newest version of Produce that the node offers."""
    answer = raw.ask(address, 18, 0, b"")
    answer.take("h")
    return next(newest for key, _, newest in answer.listed(lambda: answer.take("hhh")) if key == 0)


class Level4Features(upgrade_feature.Feature):
    LEVELS = (3,)

    def __init__(self, test, released_lnc):
        super().__init__(test, released_lnc)
        self.addresses = [node.client_address for node in test.cluster]
        self.address = self.addresses[0]
        self.lines = []  # TOPIC has these records.
        self.table = keyed_topic.KeyedTopic(test.cluster, "table")

    def create(self, name, validate_only=False, **how):
        topics = [kafka.new_topic(name, **how)]
        return wait_for(lambda: kafka.create_topics(self.address, topics, validate_only)[0][1:],
                        is_final)

    def settings(self, topic):
        _, found = wait_for(lambda: kafka.describe_configs(self.address, [topic])[0], is_final)
        return {name: value for name, (value, source) in found.items()
                if source == kafka.TOPIC_SOURCE}

    def produce(self, topic, ahead_ms):
        """Returns the error code and the append time."""
        line = f"record {len(self.lines)}"
        sent = batch([line.encode()], time.time_ns() // 1_000_000 + ahead_ms)
        addresses = itertools.cycle(self.addresses)  # Only the leader takes the batch.
        # A topic is unknown (3) to a node until that has heard of its creation.
        error, append_time, _ = wait_for(lambda: kafka.produce(next(addresses), topic, sent),
                                         lambda answer: answer[0] not in (3, *RETRIED), every=0.2)
        if error == 0 and topic == TOPIC:
            self.lines.append(line)
        return error, append_time

    def commit(self, offset):
        return wait_for(lambda: raw.commit(self.address, GROUP, TOPIC, offset, -1),
                        lambda code: code not in RETRIED)

    def subscribe(self, topics, pattern):
        return wait_for(lambda: join(self.address, topics, pattern), is_final, every=0.2)

    def assert_refused(self, answer, code):
        self.test.assertEqual(answer[0], code, answer)
        self.test.assertIn(ADVICE, answer[1])

    def check_before_finish(self):
        """All nodes run the new version. What they serve now, check_stored() finds again."""
        test = self.test
        if not self.lines:
            everywhere = [[node.number for node in test.cluster]]
            test.assertEqual(self.create(TOPIC, True, replicas=3)[0], 0)
            test.assertEqual(self.create(TOPIC, assigned=everywhere, settings=OLD_SETTINGS)[0], 0)
        test.assertEqual(self.produce(TOPIC, 0), (0, -1))
        test.assertEqual(self.produce(TOPIC, DAY_MS)[0], INVALID_TIMESTAMP)
        test.assertEqual(self.create(TOPIC, True)[0], TOPIC_EXISTS)
        for name, value in NEW_SETTINGS.items():
            self.assert_refused(self.create("refused", settings={name: value}), POLICY_VIOLATION)
            test.assertEqual(kafka.alter_setting(self.address, TOPIC, name, value), POLICY_VIOLATION)
        test.assertIn(ADVICE, test.lnc("topic", "set", TOPIC, "--setting",
                                       "message.timestamp.type=LogAppendTime", code=None).errors)
        self.assert_refused(self.create("refused", assigned=[[3]]), INVALID_ASSIGNMENT)
        for code, *subscription in NEW_SUBSCRIPTIONS:
            self.assert_refused(self.subscribe(*subscription), code)
        test.assertEqual(self.commit(len(self.lines)), 0)
        test.assertEqual(self.commit(-2), INVALID_REQUEST)
        only_the_leader = [(0, len(self.lines) - 1), (NOT_LEADER, -1), (NOT_LEADER, -1)]
        wait_for(lambda: sorted(map(newest_record, self.addresses)), equals=only_the_leader)
        self.check_transactions_refused()
        self.check_compaction_refused()

    def check_compaction_refused(self):
        if not self.table.written:
            settings = {"cleanup.policy": "compact", "max.compaction.lag.ms": "100"}
            self.test.assertEqual(self.create(self.table.name, replicas=3, settings=settings)[0], 0)
        self.table.write([(b"a", b"1"), (b"b", b"1"), (b"c", b"1"), (b"a", b"2"), (b"b", None)])
        self.test.assertIn(ADVICE, self.test.lnc("topic", "set", self.table.name, "--compact", code=None).errors)

    def run_released(self, *words):
        return harness.run(self.released_lnc, *words, env={"LANCE_SERVER": self.test.cluster.servers})

    def check_compaction(self):
        """Both versions have stored the topic. The released `lnc` must get a refusal for its compacted part."""
        test, table = self.test, self.table
        read = self.run_released("--json", "consume", "--topic", table.name)
        test.assertEqual((read.code, len(read.lines())), (0, len(table.written[0])), read)
        table.set({}, "--compact").wait_clean()
        test.assertEqual(table.records(), table.written[0][-3:])
        for node in test.cluster:
            test.assert_logged("event=compaction_finished", node)
        test.assertEqual([row["key"] for row in test.lnc("--json", "consume", "--topic", table.name).json_lines()],
                         ["c", "a", "b"])
        for words in (("consume", "--topic", table.name), ("backup", os.path.join(harness.temp_dir(), "saved"))):
            refused = self.run_released(*words)
            test.assertNotEqual(refused.code, 0, refused)
            test.assertIn("is compacted", refused.errors)
            test.assertEqual(refused.out, b"")

    def check_transactions_refused(self):
        for address in self.addresses:
            answer = raw.ask(address, 10, 2, raw.text("upgraded") + b"\1")
            self.test.assertNotIn(answer.take("ih")[1], (0, *RETRIED))
            self.test.assertIn(ADVICE, answer.text())
            producer = raw_transactions.Producer(address, "upgraded", node=address, seconds=0)
            self.test.assertNotIn(producer.init(), (0, *RETRIED))
            producer.close()
            self.test.assertEqual(newest_produce(address), 11)

    def check_transactions(self):
        """The topic and the group date from before the upgrade. The released `lnc` must read
        committed records only."""
        test, servers = self.test, self.test.cluster.servers
        test.assertEqual([newest_produce(each) for each in self.addresses], [12] * 3)
        for protocol, commit in ((1, False), (1, True), (2, True), (2, False)):
            producer = raw_transactions.Producer(servers, "upgraded", protocol).start()
            line = f"protocol {protocol}, committed: {commit}"
            test.assertEqual((producer.send(TOPIC, [line.encode()]),
                              producer.send_offset(GROUP, TOPIC, len(self.lines) + 1),
                              producer.end(commit)), (0, 0, 0))
            producer.close()
            self.lines += [line] * commit
        test.assertEqual(self.produce(TOPIC, 0)[0], 0)
        reader = raw_transactions.Reader(servers)
        wait_for(lambda: [each.decode() for each in reader.values(TOPIC)], equals=self.lines)
        wait_for(lambda: reader.group_offset(GROUP, TOPIC), equals=(0, len(self.lines) - 1))
        reader.close()
        for tool in (self.released_lnc, harness.program("lnc")):
            read = harness.run(tool, "consume", "--topic", TOPIC, env={"LANCE_SERVER": servers})
            test.assertEqual((read.code, read.lines()), (0, self.lines), read)

    def check_stored(self):
        """The nodes run either version."""
        self.test.assertEqual(self.test.lnc("consume", "--topic", TOPIC).lines(), self.lines)
        self.test.assertEqual(self.settings(TOPIC), OLD_SETTINGS)
        self.test.assertEqual(self.table.records(), self.table.written[0])
        wait_for(lambda: raw.committed(self.address, GROUP, TOPIC)[0], equals=len(self.lines))

    def check_replaced(self, node):
        if self.lines:
            self.check_stored()

    def before_last_upgrade(self):
        for node in self.test.cluster:  # Compaction would wait for the grace.
            node.env = node.env | {"LANCE_RETENTION_GRACE_S": "0"}

    def check_restored(self, broker, counted):
        return len(broker.lnc("consume", "--topic", TOPIC).lines()) + len(self.table.written[0])

    def check_after_finish(self):
        test = self.test
        self.check_stored()
        test.assertEqual(self.create("new", True, settings=NEW_SETTINGS)[0], 0)
        test.assertEqual(self.create("new", assigned=[[3]], settings=NEW_SETTINGS)[0], 0)
        test.assertEqual(self.settings("new"), NEW_SETTINGS)
        (described,) = test.lnc("--json", "topic", "describe", "new").json_lines()
        test.assertEqual(described["partitions"][0]["replicas"], [3])
        error, append_time = self.produce("new", DAY_MS)
        test.assertEqual(error, 0)
        test.assertAlmostEqual(append_time, time.time() * 1000, delta=1000 * SECONDS)
        test.assertEqual([self.produce(TOPIC, ahead) for ahead in (DAY_MS, 0)], [(0, -1)] * 2)
        for address in self.addresses:
            test.assertEqual(wait_for(lambda each=address: newest_record(each), is_final),
                             (0, len(self.lines) - 2))
        for _, *subscription in NEW_SUBSCRIPTIONS:
            test.assertEqual(self.subscribe(*subscription)[0], 0)
        test.assertEqual(self.commit(-2), 0)
        test.assertEqual(raw.committed(self.address, GROUP, TOPIC)[0], -2)
        self.check_transactions()
        self.check_compaction()
