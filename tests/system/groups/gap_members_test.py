"""The gaps of groups with real members: librdkafka in both group protocols, and LWP's client.

    gap_members_test.py <bindir> [TestClass[.test_name] ...]"""

import json
import struct

from tests.kafka import raw, tools
from tests.system.groups import gaps_test
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

SECONDS = gaps_test.SECONDS


def setUpModule():
    tools.use_python_clients()


class Members(gaps_test.GapsTest):
    def setUp(self):
        self.broker = harness.Broker().start()
        self.addCleanup(self.broker.kill)
        self.settings = {"bootstrap.servers": self.servers(), "log_level": 0}
        self.lnc("topic", "create", "orders")

    def servers(self):
        return self.broker.ready["lwp"]

    def produce(self, partition, count, aborted=False):
        from confluent_kafka import Producer

        producer = Producer(self.settings | ({"transactional.id": "t"} if aborted else {}))
        if aborted:
            producer.init_transactions(SECONDS)
            producer.begin_transaction()
        for _ in range(count):
            producer.produce("orders", "a", partition=partition)
        self.assertEqual(producer.flush(SECONDS), 0)
        if aborted:
            producer.abort_transaction(SECONDS)

    def read_to_end(self, group, policy, partitions=1, protocol="classic"):
        """Returns a member at the end of each partition, the ends, and its count."""
        from confluent_kafka import Consumer, KafkaError

        member = Consumer(self.settings | {
            "group.id": group, "client.id": group, "auto.offset.reset": policy,
            "group.protocol": protocol, "enable.auto.commit": False, "enable.partition.eof": True})
        self.addCleanup(member.close)
        member.subscribe(["orders"])
        ends, records = {}, []

        def is_at_end():
            for each in member.consume(1000, 0.2):
                if not each.error():
                    records.append((each.partition(), each.offset()))
                elif each.error().code() == KafkaError._PARTITION_EOF:
                    ends[each.partition()] = each.offset()
            return len(ends) == partitions

        wait_for(is_at_end, seconds=SECONDS, every=0.02, show=lambda: ends)
        return member, ends, len(records)

    def commit_and_leave(self, member, ends):
        from confluent_kafka import TopicPartition

        offsets = [TopicPartition("orders", *each) for each in ends.items()]
        committed = member.commit(offsets=offsets, asynchronous=False)
        self.assertEqual([each.error for each in committed], [None] * len(ends))
        member.close()

    def consume(self, group, policy, **more):
        member, ends, count = self.read_to_end(group, policy, **more)
        self.commit_and_leave(member, ends)
        return count

    def consume_with_lwp(self, group, policy):
        told = harness.lnc("consume", "-t", "orders", "--group", group, "--commit", "-o", policy,
                           server=self.servers())
        self.assertIn(told.code, (0, 6), told)  # 6 says that records were deleted.
        return len(told.text.splitlines())

    def await_lags(self, groups, records):
        lines = [f'lance_consumer_group_total_lag_records{{group="{each}"}} {records}\n'
                 for each in groups]
        wait_for(lambda: all(each in self.broker.http("/metrics/groups", name="metrics")[2]
                             for each in lines),
                 seconds=SECONDS, every=1)

    def warnings_on_page(self, group):
        page = json.loads(self.broker.http("/api/group?name=" + group)[2])
        return [each["cause"] for each in page.get("problems", ())
                if each["kind"] == "group_missed_records"]

    def test_only_latest_misses_records_of_a_new_partition(self):
        self.produce(0, 10)
        self.consume("early", "earliest")
        self.consume("modern", "earliest", protocol="consumer")
        self.consume_with_lwp("native", "earliest")
        self.consume("late", "earliest")
        # The second look begins after the coordinator has noted how many partitions there are.
        groups = ("early", "modern", "native", "late")
        self.await_lags(groups, 0)
        self.produce(0, 1)
        self.await_lags(groups, 1)

        self.lnc("topic", "set", "orders", "--partitions", "3")
        self.produce(1, 20)
        self.produce(2, 5, aborted=True)
        self.assertEqual(self.consume("early", "earliest", partitions=3), 21)
        self.assertEqual(self.consume("modern", "latest", partitions=3, protocol="consumer"), 1)
        # The coordinator starts LWP's members at the first record of a new partition.
        self.assertEqual(self.consume_with_lwp("native", "latest"), 21)
        self.assertEqual(self.consume("late", "latest", partitions=3), 1)

        wait_for(lambda: len(self.warnings_on_page("late")), equals=1, seconds=SECONDS, every=1)
        self.assertIn("It has missed 20 records.", self.warnings_on_page("late")[0])
        jumped = [(0, 20, "latest")]
        wait_for(lambda: self.gaps("modern"), equals=jumped, seconds=SECONDS, every=1)
        self.assertEqual({each: self.gaps(each) for each in groups},
                         {"early": [], "modern": jumped, "native": [], "late": jumped})

    def test_overtaken_members_miss_only_what_they_have_not_read(self):
        self.produce(0, 100)
        deleted = [(10, 30, "delete_records")]
        expected = {"quick": [], "early": deleted, "modern": deleted, "native": deleted,
                    "late": [*deleted, (30, 100, "latest")]}
        for group in expected:
            self.lnc("group", "reset", group, "-t", "orders", "--to", "record:10", "--create")
        quick, ends, count = self.read_to_end("quick", "latest")
        self.assertEqual(count, 90)
        reply = raw.ask(self.broker.address(), gaps_test.DELETE_RECORDS, 1,
                        raw.one_partition("orders", "q", 30) + struct.pack(">i", 60_000))
        reply.take("i")
        self.assertEqual(reply.one_partition("iqh"), (0, 30, 0))

        self.commit_and_leave(quick, ends)
        self.assertEqual(self.consume("early", "earliest"), 70)
        self.assertEqual(self.consume("modern", "earliest", protocol="consumer"), 70)
        self.assertEqual(self.consume_with_lwp("native", "latest"), 70)
        self.assertEqual(self.consume("late", "latest"), 0)
        wait_for(lambda: {each: self.gaps(each) for each in expected}, equals=expected,
                 seconds=SECONDS, every=1)
        wait_for(lambda: ["90 records" in each for each in self.warnings_on_page("late")],
                 equals=[True], seconds=SECONDS, every=1)
        self.assertEqual({each: self.gaps(each) for each in expected}, expected)


if __name__ == "__main__":
    harness.main()
