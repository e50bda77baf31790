"""Makes consumer groups of librdkafka lose or repeat records, and compares what they got with the
gaps, the events and the first page of the console.

    losses_test.py <bindir> [TestClass[.test_name] ...]"""

import contextlib
import json
import struct
import time

from tests.console import nights
from tests.console.stage import Stage, kafka, order
from tests.kafka import raw
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

SECONDS = harness.SLOWEST * 40
OFFSET_DELETE = 47
NO_JOIN_DELAY = {"LANCE_GROUPS_INITIAL_REBALANCE_DELAY_MS": "0"}


class Losses(harness.Test):
    NODES = 1
    ENV = NO_JOIN_DELAY
    PARTITIONS = 1

    def setUp(self):
        self.stage = self.enterContext(Stage(self.NODES, env=self.ENV))
        self.stage.lnc("topic", "create", "orders", "--partitions", str(self.PARTITIONS))

    def write(self, count, partition=0):
        self.stage.write("orders", map(order, range(count)), partition)

    def group(self, name="billing"):
        told = harness.lnc("--json", "group", "describe", name, server=self.stage.lance.servers)
        return told.json_lines()[0] if told.code == 0 else {}

    def offsets(self):
        return {each["partition"]: each["committed_record"] for each in self.group()["partitions"]
                if each["committed_record"] is not None}

    def gaps(self, name="billing"):
        return sorted((each["partition"], each["first_record"], each["end_record"])
                      for each in self.group(name).get("gaps", []))

    def problems(self, kind):
        return [each for each in self.stage.api.get("now")["problems"]
                if each["kind"] == kind and each["severity"] == "warning"]

    def warning(self, kind):
        return wait_for(lambda: self.problems(kind), seconds=SECONDS, every=1,
                        show=lambda: self.stage.api.get("now"))[0]

    def member(self, name="billing", **settings):
        """Returns a consumer that has its partitions."""
        consumer = self.stage.consumer(name, "orders", enable_auto_commit=False, **settings)
        assigned = []
        consumer.subscribe(["orders"], on_assign=lambda _, partitions: assigned.extend(partitions))
        self.taken = []
        wait_for(lambda: self.taken.extend(consumer.consume(1, 0.2)) or assigned, seconds=SECONDS)
        return consumer

    def read(self, count):
        """The group reads and commits so many records, and leaves."""
        with contextlib.closing(self.member()) as consumer:
            self.taken += consumer.consume(count - len(self.taken), SECONDS)
            self.assertEqual(len(self.taken), count)
            consumer.commit(asynchronous=False)

    def serve(self, count):
        """Does the same for as long as a service does, and not as a look with a tool."""
        with contextlib.closing(self.member()) as consumer:
            self.taken += consumer.consume(count - len(self.taken), SECONDS)
            consumer.commit(asynchronous=False)
            wait_for(lambda: consumer.poll(1) or self.group()["recent"][0]["age_ms"] > 16_000)

    def resume_at_latest(self, partitions=(0,), commits=True):
        """Returns the first offset that a new consumer gets in each of these partitions."""
        firsts = {}
        with contextlib.closing(self.member(auto_offset_reset="latest")) as consumer:
            def has_all():
                for partition in partitions:
                    self.write(1, partition)
                for message in self.taken + consumer.consume(1000, 0.5):
                    firsts.setdefault(message.partition(), message.offset())
                return set(partitions) <= set(firsts)

            wait_for(has_all, seconds=SECONDS)
            if commits:
                consumer.commit(asynchronous=False)
        return firsts

    def reset_with_kafkas_tool(self, offsets):
        from confluent_kafka import admin
        client = admin.AdminClient(self.stage.settings)
        wanted = [kafka().TopicPartition("orders", *each) for each in offsets.items()]
        client.alter_consumer_group_offsets(
            [kafka().ConsumerGroupTopicPartitions("billing", wanted)])["billing"].result(60)


class Resets(Losses):
    NODES = 3
    PARTITIONS = 2

    def test_a_rewind_is_named_and_undone_at_the_next_coordinator(self):
        self.write(30)
        self.read(30)
        self.reset_with_kafkas_tool({0: 10, 1: 0})
        self.reset_with_kafkas_tool({0: 10, 1: 0})
        (event,) = self.group()["events"]
        self.assertEqual((event["kind"], event["repeated_records"], event["by"]),
                         ("reset", 20, "anonymous at 127.0.0.1"))
        self.assertIn("reads 20 records again", self.warning("group_reset")["cause"])
        wait_for(lambda: [each["by"] for each in self.stage.api.get("history/changes", kind="group")["changes"]],
                 equals=[event["by"]], seconds=SECONDS, every=1)

        self.stage.cluster[self.group()["coordinator"]].crash()
        wait_for(self.group, seconds=SECONDS, every=0.5)
        self.stage.lnc("group", "reset", "billing", "--undo", "--dry-run")
        self.assertEqual(self.offsets(), {0: 10, 1: 0})
        self.stage.paste(self.warning("group_reset")["commands"][0]["command"])
        self.assertEqual((self.offsets(), self.gaps()), ({0: 30}, []))
        wait_for(lambda: self.problems("group_reset"), equals=[], seconds=SECONDS, every=1)


class ManyPartitions(Losses):
    PARTITIONS = 1024

    def test_a_reset_of_several_requests_is_undone_as_one(self):
        for partition in (0, 1023):
            self.write(5, partition)
        self.stage.lnc("group", "reset", "billing", "-t", "orders", "--to", "earliest", "--create")
        self.stage.lnc("group", "reset", "billing", "-t", "orders", "--to", "latest")
        self.assertEqual(self.group()["events"][0]["unread_records"], 10)
        self.stage.lnc("group", "reset", "billing", "--undo")
        self.assertEqual(self.offsets(), dict.fromkeys(range(1024), 0))


class Undo(Losses):
    def test_a_deleted_group_returns_and_a_running_one_is_left_alone(self):
        self.write(30)
        self.read(10)
        self.assertIn("no previous offsets", self.stage.lnc("group", "reset", "billing", "--undo", code=1).errors)
        self.stage.lnc("group", "reset", "billing", "--undo", "--to", "latest", code=2)
        self.stage.lnc("group", "delete", "billing", "--yes")
        wait_for(lambda: self.stage.lnc("group", "describe", "billing", code=3).errors,
                 lambda text: "had 20 unread records when its offsets were deleted" in text, seconds=SECONDS, every=1)
        self.stage.lnc("group", "reset", "billing", "--undo")
        self.assertEqual(self.offsets(), {0: 10})
        self.stage.lnc("group", "reset", "billing", "-t", "orders", "--to", "latest")
        self.assertIn("skips 20 unread records", self.warning("group_reset")["cause"])
        with contextlib.closing(self.member()):
            self.assertIn("is running", self.stage.lnc("group", "reset", "billing", "--undo", code=1).errors)
        self.assertEqual(self.offsets(), {0: 30})


class SeveralResets(Losses):
    PARTITIONS = 2

    def test_each_undo_reverts_one_until_none_is_in_effect(self):
        for partition in (0, 1):
            self.write(30, partition)
        self.read(60)
        for partition in ("0", "1"):
            self.stage.lnc("group", "reset", "billing", "-t", "orders", "--partition", partition, "--to", "earliest")
        self.stage.lnc("group", "reset", "billing", "--undo")
        self.assertEqual(self.offsets(), {0: 0, 1: 30})
        self.stage.paste(self.warning("group_reset")["commands"][0]["command"])
        self.stage.lnc("group", "reset", "billing", "--undo", code=1)
        self.assertEqual(self.offsets(), {0: 30, 1: 30})
        wait_for(lambda: self.problems("group_reset"), equals=[], seconds=SECONDS, every=1)

    def test_each_of_a_few_skips_by_kafkas_tool_is_an_event(self):
        self.write(30)
        self.read(1)
        time.sleep(1)  # A reset in the moment of the last rebalance may count as one from before it.
        for offset in range(2, 14):
            self.reset_with_kafkas_tool({0: offset})  # The request is also that of a consumer.
        self.assertEqual(len(self.group()["events"]), 8)

    def test_the_commits_of_a_consumer_that_assigns_itself_raise_no_warning(self):
        self.write(1)
        self.read(1)
        self.write(30)
        with contextlib.closing(kafka().Consumer(self.stage.settings | {
                "group.id": "billing", "client.id": "job", "enable.auto.commit": False})) as job:
            job.assign([kafka().TopicPartition("orders", 0)])
            for offset in (11, 21, 31):
                self.assertEqual(len(job.consume(10, SECONDS)), 10)
                job.commit(offsets=[kafka().TopicPartition("orders", 0, offset)], asynchronous=False)
                wait_for(lambda: {each["likely_read"] for each in self.group()["gaps"]}, equals={True},
                         seconds=SECONDS, every=1)
                self.assertEqual(self.problems("group_reset"), [])
        self.assertEqual(len(self.group()["events"]), 2)

    def test_two_deletions_of_offsets_are_undone_in_turn(self):
        for partition in (0, 1):
            self.write(5, partition)
        self.read(10)
        for partition in (0, 1):
            request = raw.text("billing") + struct.pack(">i", 1) + raw.text("orders") + struct.pack(">ii", 1, partition)
            self.assertEqual(raw.ask(self.stage.cluster[1].address(), OFFSET_DELETE, 0, request).take("h"), (0,))
        for _ in range(2):
            self.stage.lnc("group", "reset", "billing", "--undo")
        self.assertEqual(self.offsets(), {0: 5, 1: 5})

    def test_deleted_offsets_are_an_event_and_the_jump_is_a_gap(self):
        self.write(10)
        self.serve(10)
        self.write(80)
        request = raw.text("billing") + struct.pack(">i", 1) + raw.text("orders") + struct.pack(">ii", 1, 0)
        self.assertEqual(raw.ask(self.stage.cluster[1].address(), OFFSET_DELETE, 0, request).take("h"), (0,))
        first = self.resume_at_latest()[0]
        wait_for(self.gaps, equals=[(0, 10, first)], seconds=SECONDS, every=1)
        (event,) = wait_for(lambda: [each for each in self.group()["events"] if each["counted"]])
        self.assertEqual((event["kind"], event["by"]), ("deleted", "anonymous at 127.0.0.1"))


class Expiry(Losses):
    ENV = NO_JOIN_DELAY | {"LANCE_GROUPS_RETENTION_S": "5"}

    def test_the_event_outlives_the_group_and_its_return_is_a_gap(self):
        self.write(10)
        self.serve(10)
        self.write(50)
        problem = self.warning("group_expired")
        self.assertIn("expired with 50 unread records", problem["cause"])
        self.assertIn("group reset billing --undo", problem["commands"][0]["command"])
        first = self.resume_at_latest()[0]
        self.stage.keep_reading("billing", "orders")
        wait_for(self.gaps, equals=[(0, 10, first)], seconds=SECONDS, every=1)
        self.warning("group_missed_records")

    def test_a_return_at_the_end_warns_although_the_leader_has_restarted(self):
        self.write(10)
        self.serve(10)
        wait_for(self.stage.cluster[1].log, lambda log: "event=group_event_recorded" in log, seconds=SECONDS, every=1)
        self.write(50)
        self.stage.cluster[1].restart()
        self.resume_at_latest()
        self.stage.keep_reading("billing", "orders")
        self.assertIn("ecords 10 to", self.warning("group_missed_records")["cause"])


class NarrowerTopic(Losses):
    PARTITIONS = 3

    def test_a_topic_that_returns_with_fewer_partitions_is_named(self):
        self.write(10, 2)
        self.serve(10)
        self.stage.lnc("topic", "delete", "orders", "--yes")
        self.stage.lnc("topic", "create", "orders")
        self.assertIn("exists again, with only 1 partition", self.warning("group_lost_topic")["cause"])


class DeletedTopic(Losses):
    NODES = 3

    def test_unread_records_of_both_topics_are_gaps(self):
        self.write(10)
        self.serve(10)
        self.write(200)
        self.stage.lnc("topic", "delete", "orders", "--yes")
        self.stage.lnc("topic", "create", "orders")
        self.write(40)
        problem = self.warning("group_lost_topic")
        self.assertIn("200 unread records when topic orders was deleted", problem["cause"])
        self.assertIn("anonymous at 127.0.0.1", problem["cause"])
        first = self.resume_at_latest()[0]
        wait_for(self.gaps, equals=[(0, 0, first), (0, 10, 210)], seconds=SECONDS, every=1)
        self.assertEqual(self.group()["missed_records"], 200 + first)


class ShorterRetention(Losses):
    def test_the_warning_counts_the_records_and_its_command_keeps_them(self):
        self.write(500)
        self.stage.lnc("group", "reset", "billing", "-t", "orders", "--to", "record:100", "--create")
        self.stage.lnc("topic", "set", "orders", "--max-age", "7s")
        problem = self.warning("retention_shortened")
        self.assertIn("up to 500 records", problem["cause"])
        self.assertEqual(problem["groups"]["names"], ["billing"])
        self.assertIn("anonymous at 127.0.0.1", [each["by"] for each in problem["changes"]])
        (event,) = wait_for(lambda: self.group().get("events"), seconds=SECONDS, every=1)
        self.assertEqual((event["kind"], event["unread_records"], event["by"]),
                         ("retention_shortened", 400, "anonymous at 127.0.0.1"))
        self.stage.paste(problem["commands"][0]["command"])
        wait_for(lambda: self.problems("retention_shortened"), equals=[], seconds=SECONDS, every=1)
        self.assertIn("everything", self.stage.lnc("topic", "list").text)


class Deployment(Losses):
    PARTITIONS = 2

    def test_a_partition_without_a_commit_has_a_position(self):
        self.write(7, 1)
        with contextlib.closing(self.member(auto_offset_reset="latest")) as consumer:
            wait_for(lambda: consumer.poll(1) or self.group()["recent"][0]["age_ms"] > 16_000)
            self.assertEqual([each.offset for each in consumer.committed(consumer.assignment(), 60)],
                             [kafka().OFFSET_INVALID] * 2)
        wait_for(self.group, equals={}, seconds=SECONDS, every=1)  # A group without offsets is removed.
        for partition in (0, 1):
            self.write(30, partition)
        firsts = self.resume_at_latest((0, 1))
        wait_for(self.gaps, equals=[(0, 0, firsts[0]), (1, 7, firsts[1])], seconds=SECONDS, every=1)


class BeyondTheEnd(Losses):
    def test_the_offset_is_named_and_the_jump_is_a_gap(self):
        self.write(10)
        with contextlib.closing(self.member()) as consumer:
            consumer.consume(10 - len(self.taken), SECONDS)
            for offset in (10, 5000):
                consumer.commit(offsets=[kafka().TopicPartition("orders", 0, offset)], asynchronous=False)
        self.write(50)
        self.assertIn("offset 5000 in orders/0, which ends at", self.warning("group_beyond_end")["cause"])
        first = self.resume_at_latest(commits=False)[0]  # librdkafka commits nothing below 5000.
        wait_for(self.gaps, equals=[(0, 10, first)], seconds=SECONDS, every=1)


class SharedClientId(Losses):
    def test_the_reads_of_another_group_do_not_hide_a_gap(self):
        self.write(10)
        self.serve(10)
        self.stage.lnc("topic", "set", "orders", "--partitions", "2")
        self.write(30, 1)
        other = self.member("audit", client_id="billing-1")
        self.stage.callback(other.close)
        self.stage.repeat(lambda: other.consume(100, 0.01), 0.1)
        wait_for(lambda: other.position([kafka().TopicPartition("orders", 1)])[0].offset, equals=30)
        first = self.resume_at_latest((1,))[1]
        wait_for(self.gaps, equals=[(1, 0, first)], seconds=SECONDS, every=1)
        self.assertIn("the broker cannot tell", self.stage.lnc("group", "describe", "billing").text)


class Causes(harness.Test):
    def test_each_harm_is_a_warning_and_no_command_rests_on_a_guess(self):
        with Stage(1) as stage:
            incidents = [start(stage) for start in (
                nights.database_down, nights.unread_new_partitions, nights.shared_group_id)]
            for night in incidents:
                def is_named(night=night):
                    return any(each["kind"] == night.kind and each["severity"] == "warning" and
                               night.cause in f"{each['title']} {each['cause']}" and
                               all(name in each[what]["names"] for what, name in night.hits.items())
                               for each in stage.api.get("now")["problems"])

                wait_for(is_named, seconds=harness.SLOWEST * night.notice_s, every=1,
                         show=lambda night=night: f"{night}\n{stage.api.get('now')}")
            self.assertNotIn("group skip", json.dumps(stage.api.get("now")))
            self.assertEqual(stage.failures, [])


if __name__ == "__main__":
    harness.main()
