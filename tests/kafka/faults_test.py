"""Kafka's producers and a consumer group of Kafka's clients, while nodes are killed and restarted,
and members join, leave and die.

    faults_test.py <bindir>     LANCE_CYCLES and LANCE_SECONDS bound it, LANCE_SEED replays it

- Acknowledged records are there, once, at the offset that was acknowledged, in the order of their
  producer. The producers are idempotent: what they sent is there without gaps.
- No partition has two owners at a time, and none is without one for longer than a session and a
  rebalance take.
- The group reads every record. A new owner begins where the last confirmed commit ended, or behind.

KAFKA_STRATEGY chooses how partitions are assigned (member.py). KAFKA_REFERENCE=JARS runs it against
Apache Kafka, which must pass as well.
"""

import collections
import contextlib
import json
import os
import random
import re
import signal
import subprocess
import sys
import threading
import time

from tests.fault import campaign
from tests.kafka import brokers, judge, tools
from tests.system.lib import evidence, harness
from tests.system.lib.waiting import Timeout, wait_for

CYCLES, SECONDS = campaign.bounds(cycles=1000, seconds=15)
TOPIC, GROUP = "kept", "workers"
PARTITIONS = 6
PRODUCERS = 2
RECORDS_PER_SECOND = 400  # of each producer
MEMBERS_MAX = 4
SESSION_S = 6.0  # the shortest that Kafka allows
# A partition without an owner: a session, and a rebalance, which takes less on a usual machine.
LONGEST_ALONE_S = SESSION_S + harness.SLOWEST * 4.0
PATIENCE = 90.0
ANSWER_SECONDS = 10.0  # of one request; then it is asked again
STRATEGIES = ("range", "roundrobin", "cooperative-sticky", "consumer")
LOG_LEVEL = 2  # refused connections are expected
SHOWN_LINES = 40  # of the log of a member that hangs
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")


class Writer(threading.Thread):
    """Numbered records for each partition by one idempotent producer."""

    def __init__(self, servers, name, codec):
        super().__init__(daemon=True)
        from confluent_kafka import Producer

        self.name, self.stopping = name, threading.Event()
        self.sent = collections.Counter()  # by partition
        self.acked = {}  # (partition, number): offset
        self.failures = []
        self.producer = Producer({
            "bootstrap.servers": servers, "enable.idempotence": True, "compression.type": codec,
            "linger.ms": 5, "message.timeout.ms": int(1000 * PATIENCE),
            "log_level": LOG_LEVEL} | tools.KEEP_BROKERS)

    def run(self):
        while not self.stopping.wait(PARTITIONS / RECORDS_PER_SECOND):
            for partition in range(PARTITIONS):
                self.send(partition)
            self.producer.poll(0)

    def send(self, partition):
        number = self.sent[partition]

        def delivered(error, message):
            if error is None:
                self.acked[partition, number] = message.offset()
            else:
                self.failures.append(str(error))

        self.producer.produce(TOPIC, f"{self.name} {number}", partition=partition,
                              on_delivery=delivered)
        self.sent[partition] += 1

    def finish(self):
        self.stopping.set()
        self.join()
        return self.producer.flush(PATIENCE)


class Member:
    """member.py; `events` has what it told, and its end."""

    def __init__(self, broker, strategy, number, group=GROUP):
        self.name, self.events = f"member {number}", []
        self.log_path = os.path.join(harness.temp_dir(), f"{group}-member-{number}.log")
        evidence.CLIENT_LOGS.append(self.log_path)
        self.process = subprocess.Popen(
            [sys.executable, "-B", os.path.join(tools.HERE, "member.py"), broker.servers, TOPIC,
             group, strategy, str(int(1000 * SESSION_S))],
            env=os.environ | tools.python_environment(), stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.log_tail = collections.deque(maxlen=SHOWN_LINES)
        self.logger = threading.Thread(target=self.keep_log, daemon=True)
        self.logger.start()
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            if line.endswith(b"\n"):  # else it died in the middle of it
                self.events.append(json.loads(line))

    def keep_log(self):
        """The thread of a broker that librdkafka has forgotten can log its state each millisecond
        for as long as the client lives. The log keeps only changes of that state."""
        states = {}
        with self.process.stderr, open(self.log_path, "wb", buffering=0) as log:
            for line in self.process.stderr:
                if found := re.search(rb"Handle is terminating.*\((0x\w+)\).*", line):
                    if states.get(found[1]) == found[0]:
                        continue
                    states[found[1]] = found[0]
                log.write(line)
                self.log_tail.append(line.decode(errors="replace"))

    def kill_hanging(self):
        """Returns the last events and the end of the log, which has the stack."""
        self.process.send_signal(signal.SIGUSR1)
        with contextlib.suppress(Timeout):  # The events are useful without the stack, too.
            wait_for(lambda: "most recent call first" in "".join(self.log_tail.copy()),
                     seconds=harness.SLOWEST, every=0.2)
        self.process.kill()
        self.logger.join()
        return "".join([f"{str(each)[:200]}\n" for each in self.events[-10:]] + [*self.log_tail])

    def end(self, kill):
        wait_for(lambda: self.events, what=f"{self.name} starts", seconds=PATIENCE)
        self.process.send_signal(signal.SIGKILL if kill else signal.SIGTERM)
        try:
            code = self.process.wait(PATIENCE)
        except subprocess.TimeoutExpired:
            raise AssertionError(
                f"{self.name} does not end after SIGTERM\n{self.kill_hanging()}") from None
        self.reader.join()
        self.process.stdout.close()
        self.events.append({"at": time.monotonic(), "event": "ended", "what": None})
        return code

    def owned(self):
        found = set()
        for each in list(self.events):
            if each["event"] == "owns":
                found |= set(each["what"])
            elif each["event"] in ("released", "lost"):
                found -= set(each["what"])
        return found


class Judge(harness.Test):
    """judge.py finds what is planted."""

    def assert_broken(self, words, check, *arguments, **more):
        with self.assertRaisesRegex(judge.Broken, words):
            check(*arguments, **more)

    def test_records(self):
        acked = {(0, number): 2 * number for number in range(3)}
        whole = ["a 0", "b 0", "a 1", "b 1", "a 2"]
        judge.check_log({0: whole}, "a", {0: 3}, acked)
        for words, values in (("lost", whole[:4]), ("doubled", [*whole, "a 2"]),
                              ("out of order", ["a 0", "b 0", "a 2", "b 1", "a 1"]),
                              ("acknowledged at", ["b 0", *whole]), ("were sent", [*whole, "a 3"])):
            self.assert_broken(words, judge.check_log, {0: values}, "a", {0: 3}, acked)

    @staticmethod
    def events(*some):
        return [{"at": at, "event": event, "what": what} for at, event, what in some]

    def test_owners(self):
        first = self.events((1, "owns", [0]), (2, "read", [[0, 0, "a"]]),
                            (3, "committed", {"0": 1}), (4, "released", [0]), (9, "ended", None))

        def second(at, offset=1):
            return self.events((at, "owns", [0]), (at, "read", [[0, offset, "b"]]),
                               (9, "ended", None))

        self.assertEqual(judge.check_group({"a": first, "b": second(5)}, allowed=2), 1)
        self.assert_broken("two owners", judge.check_group, {"a": first, "b": second(3.5)}, 2)
        self.assert_broken("no owner", judge.check_group, {"a": first, "b": second(8)}, 2)
        judge.check_group({"a": first, "b": second(8)}, 2, outages=[(5, 7.5)])
        self.assert_broken("was committed", judge.check_group, {"a": first, "b": second(5, 0)}, 2)

    def test_replaced_members(self):
        late = self.events((1, "owns", [0]), (6, "lost", [0]), (9, "ended", None))
        after = self.events((5, "owns", [0]), (9, "ended", None))
        judge.check_group({"a": late, "b": after}, 2)
        late.insert(1, *self.events((5.5, "committed", {"0": 1})))
        self.assert_broken("replaced member", judge.check_group, {"a": late, "b": after}, 2)


class Faults(harness.Test):
    def setUp(self):
        tools.use_python_clients()
        from confluent_kafka.admin import NewTopic

        self.rng = random.Random(harness.seed())
        self.broker = brokers.chosen(nodes=3, session_ms=int(1000 * SESSION_S))
        self.addCleanup(self.broker.kill)
        self.broker.start()
        self.admin = self.new_admin()
        made = self.admin.create_topics([NewTopic(TOPIC, PARTITIONS, self.broker.replicas)])
        made[TOPIC].result(PATIENCE)
        self.strategy = os.environ.get("KAFKA_STRATEGY") or self.rng.choice(STRATEGIES)
        self.writers = [Writer(self.broker.servers, f"producer-{number}", self.rng.choice(CODECS))
                        for number in range(PRODUCERS)]
        self.members, self.ended, self.outages, self.changes = [], [], [], collections.Counter()
        self.addCleanup(lambda: [each.process.kill() for each in self.members])

    def new_admin(self):
        from confluent_kafka.admin import AdminClient

        return AdminClient({"bootstrap.servers": self.broker.servers,
                            "log_level": LOG_LEVEL} | tools.KEEP_BROKERS)

    # --- what happens --------------------------------------------------------------------------

    def join(self):
        self.members.append(Member(self.broker, self.strategy, len(self.members) + len(self.ended)))

    def part(self, kill=False):
        member = self.members.pop(self.rng.randrange(len(self.members)))
        self.ended.append(member)
        self.assertEqual(member.end(kill), -signal.SIGKILL if kill else 0, member.name)

    def replace(self):
        self.part(kill=True)
        self.join()

    def kill_leader(self):
        partition = self.rng.randrange(PARTITIONS)

        def leader():
            told = self.admin.list_topics(TOPIC, ANSWER_SECONDS)
            return told.topics[TOPIC].partitions[partition].leader

        self.kill([self.node_that(leader)])

    def kill_coordinator(self):
        def coordinator():
            # librdkafka ends the thread of a broker that Metadata no longer lists, but keeps that
            # broker in its cache of coordinators. Later requests for the group wait for the ended
            # thread and send nothing (confluentinc/librdkafka#5511). KEEP_BROKERS does not prevent
            # this, so each attempt uses a new client.
            admin = self.new_admin()
            told = admin.describe_consumer_groups([GROUP], request_timeout=ANSWER_SECONDS)
            return told[GROUP].result().coordinator.id

        self.kill([self.node_that(coordinator)])

    def node_that(self, ask):
        """The answer, once it names a node: for a while after the last fault it may not."""
        from confluent_kafka import KafkaException

        return wait_for(ask, lambda answer: answer in self.broker.numbers, retry_on=KafkaException,
                        what=f"there is a {ask.__name__} after {dict(self.changes)}",
                        seconds=PATIENCE, every=0.2, show=self.broker.log_tail)

    def kill_all(self):
        self.kill(list(self.broker.numbers))

    def kill(self, numbers):
        """kill -9, and a new start within two seconds."""
        began = time.monotonic()
        self.broker.kill(numbers)
        time.sleep(2 * self.rng.random())
        self.broker.start(numbers)
        if len(numbers) == len(self.broker.numbers):
            self.outages.append((began, time.monotonic()))

    def wait_assigned(self, after):
        """Waits until each partition has an owner among the members that live."""
        wait_for(lambda: [member.owned() for member in self.members],
                 lambda owned: sum(map(len, owned)) == PARTITIONS,
                 what=f"each partition has an owner after {after}", seconds=PATIENCE, every=0.05,
                 show=self.broker.log_tail)

    def next_change(self):
        possible = [self.kill_leader, self.kill_leader, self.kill_coordinator, self.kill_all,
                    self.replace]
        if len(self.members) < MEMBERS_MAX:
            possible += [self.join, self.join]
        if len(self.members) > 1:
            possible += [self.part]
        return self.rng.choice(possible)

    def test_records_and_partitions_survive(self):
        for writer in self.writers:
            writer.start()
        self.join()
        self.join()
        self.wait_assigned("the start")
        began, cycles = time.monotonic(), 0
        while cycles < CYCLES and time.monotonic() - began < SECONDS:
            change = self.next_change() if cycles else self.kill_leader  # at least one
            self.changes[change.__name__] += 1
            change()
            self.wait_assigned(change.__name__)
            time.sleep(self.rng.random())
            cycles += 1
        for writer in self.writers:
            self.assertEqual(writer.finish(), 0, "records without an answer")
            self.assertEqual(writer.failures, [])
        log = self.stored()
        for writer in self.writers:
            judge.check_log(log, writer.name, writer.sent, writer.acked)
        records = sum(len(some) for some in log.values())
        wait_for(lambda: len(self.read()), equals=records, what="the group has read all records",
                 seconds=PATIENCE, every=0.2)
        closing = time.monotonic()
        while self.members:
            self.part()
        longest = judge.check_group({each.name: each.events for each in self.ended},
                                    LONGEST_ALONE_S, self.outages, closing)
        self.broker.judge()
        print(f"{cycles} changes {dict(self.changes)}, {self.strategy}, {records} records; the "
              f"longest time without an owner was {longest:.1f} s")

    # --- what is there -------------------------------------------------------------------------

    def stored(self):
        """The values of each partition, from the first to the last."""
        from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition

        consumer = Consumer({"bootstrap.servers": self.broker.servers, "group.id": "judge",
                             "enable.auto.commit": False, "log_level": LOG_LEVEL})

        def end_offsets():
            try:
                return {number: consumer.get_watermark_offsets(TopicPartition(TOPIC, number),
                                                               PATIENCE)[1]
                        for number in range(PARTITIONS)}
            except KafkaException as error:
                # Leaderships still return to restarted nodes, and librdkafka does not retry.
                if error.args[0].code() != KafkaError.NOT_LEADER_FOR_PARTITION:
                    raise
                return None

        ends = wait_for(end_offsets, what="each leader gives its end offset", seconds=PATIENCE,
                        show=self.broker.log_tail)
        consumer.assign([TopicPartition(TOPIC, number, 0) for number in ends])
        found = {number: [] for number in ends}
        deadline = time.monotonic() + PATIENCE
        while any(len(found[number]) < end for number, end in ends.items()):
            self.assertLess(time.monotonic(), deadline,
                            f"read {[len(each) for each in found.values()]} of {ends}")
            for message in consumer.consume(1000, 1.0):
                self.assertIsNone(message.error())
                some = found[message.partition()]
                self.assertEqual(message.offset(), len(some), "an offset is missing, or came twice")
                some.append(message.value().decode())
        consumer.close()
        return found

    def read(self):
        """(partition, offset) of all that members have read."""
        return {(partition, offset) for member in [*self.members, *self.ended]
                for each in list(member.events) if each["event"] == "read"
                for partition, offset, _ in each["what"]}


if __name__ == "__main__":
    harness.main()
