"""A mirror follows its source with the same offsets, batches, ids, settings and group offsets.

    mirror_test.py <bindir> [TestClass[.test_name] ...]"""

import base64
import json
import os
import time

from tests.kafka import raw, topic_requests
from tests.kafka.mirror_sites import (BEYOND_THE_COPY, HANG_SECONDS, LOADING, NOT_READY, NOT_STORED,
                                      PATIENCE, TOPIC_EXISTS, Site, require_same)
from tests.kafka.raw_line import after, pack
from tests.kafka.raw_transactions import GZIP
from tests.system.lib import harness, keyed_topic
from tests.system.lib.mirror_pair import Pair, numbered
from tests.system.lib.waiting import wait_for

EPOCH_MARGIN = 1 << 20
DAY_MS = 86_400_000
OUT_OF_RANGE = 1


class Records(Pair):
    def test_batches_and_ids_are_the_same_also_after_a_kill(self):
        self.source.create(self.name, 2)
        self.source.write(self.name, numbered(0, 5), keys=[b"a", b"b", None, b"", b"a"])
        self.source.write(self.name, numbered(5, 50), attributes=GZIP)
        self.source.write(self.name, [os.urandom(300_000), None], partition=1)
        self.follow()
        self.assert_same()
        _, uuid, their_epoch = self.source.describe(self.name)
        _, our_uuid, our_epoch = self.site.describe(self.name)
        self.assertEqual(our_uuid, uuid)
        self.assertGreaterEqual(our_epoch, their_epoch + EPOCH_MARGIN)
        status = self.site.wait_topic(self.name, self.name, lambda each: each.get("lag") == 0)
        self.assertEqual(status["row"]["uuid"], base64.urlsafe_b64encode(uuid).decode()[:22])
        self.assertEqual([each["end"] for each in status["partitions"]], [55, 2])

        self.site.kill()
        self.source.write(self.name, numbered(55, 5))
        self.site.start().wait_copied(self.name)
        for partition in (0, 1):
            self.assert_same(partition=partition)
        self.assertEqual(self.site.describe(self.name)[1], uuid)

    def test_records_of_lnc_arrive(self):
        self.source.lnc("produce", "-t", self.name, "-K", ":", stdin=b"a:1\nb:2\n")
        self.follow()
        told = self.site.lnc("--json", "consume", "-t", self.name).json_lines()
        self.assertEqual([(each["record"], each["key"], each["value"]) for each in told],
                         [(0, "a", "1"), (1, "b", "2")])

    def test_transactions_keep_their_outcome(self):
        self.source.create(self.name)
        first, second = (self.source.producer(f"{self.name}-{each}", each) for each in (1, 2))
        for producer, value in ((first, b"kept"), (second, b"aborted")):
            self.assertEqual(producer.send(self.name, [value]), 0)
        self.assertEqual((second.abort(), first.commit()), (0, 0))
        self.source.wait_stable(self.name)
        self.assertEqual(first.send(self.name, [b"open"]), 0)
        self.source.write(self.name, [b"behind"])
        self.follow()
        self.assertEqual(self.site.committed.end(self.name), first.offset)
        self.assertEqual(self.site.values(self.name), [b"kept"])

        self.assertEqual(first.commit(), 0)
        self.source.wait_stable(self.name)
        self.site.wait_copied(self.name)
        self.assert_same()
        self.assertEqual(self.site.values(self.name), [b"kept", b"open", b"behind"])
        self.assertEqual(self.site.lnc("consume", "-t", self.name).text, "kept\nopen\nbehind\n")

    def test_a_compacted_topic_keeps_its_gaps_and_is_compacted_here(self):
        topic = keyed_topic.KeyedTopic(self.source.lance, self.name).create()
        topic.write([(b"a", b"1"), (b"b", b"1")])
        topic.write([(b"a", b"2"), (b"c", b"1"), (b"b", b"2"), (b"d", b"1")], zipped=True)
        topic.transact([(b"e", b"aborted")], commit=False)
        topic.transact([(b"b", b"3"), (b"d", None)], commit=True)
        self.source.wait_stable(self.name)
        topic.write([(b"f", b"1")])
        topic.wait_clean()
        # No further pass may change a batch on either side while they are compared.
        topic.set({"max.compaction.lag.ms": 2 * DAY_MS, "min.compaction.lag.ms": DAY_MS})
        self.follow()
        self.assert_same()
        self.assertEqual(self.site.records(self.name)[0], (2, b"a", b"2"))

        topic.set(keyed_topic.EAGER | {"min.compaction.lag.ms": 0})
        topic.write([(b"a", b"3")])
        self.site.wait_copied(self.name)
        copy = keyed_topic.KeyedTopic(self.site.lance, self.name)
        copy.wait_clean(end=topic.written[0][-1][0] + 1)
        self.assertEqual(copy.table(), topic.expected())
        self.assertEqual([value for _, key, value in copy.records() if key == b"a"], [b"3"])

    def test_a_tee_and_a_backup_keep_the_gaps_and_the_offsets_of_a_copy(self):
        topic = keyed_topic.KeyedTopic(self.source.lance, self.name).create()
        topic.write([(b"z", b"1")])
        topic.write([(b"a", b"1"), (b"b", b"1")])
        topic.write([(b"a", b"2"), (b"b", b"2"), (b"c", b"1")], zipped=True)
        topic.write([(b"b", b"3")])
        topic.wait_clean()
        topic.set({"max.compaction.lag.ms": 2 * DAY_MS, "min.compaction.lag.ms": DAY_MS})
        topic.transact([(b"d", b"aborted")], commit=False)
        topic.transact([(b"e", b"1")], commit=True)
        self.source.wait_stable(self.name)
        self.source.commit(group := self.name + "-readers", self.name, 5)
        self.follow()
        expected = self.source.records(self.name)
        self.assertEqual([key for _, key, _ in expected], [b"z", b"a", b"c", b"b", b"e"])

        third, saved = Site(), os.path.join(harness.temp_dir(), "backup")
        self.addCleanup(third.kill)
        self.site.lnc("backup", saved)
        third.start().lnc("restore", saved, "--topic", self.name)
        self.assertEqual(third.records(self.name), expected)
        self.assertEqual(third.position(group, self.name), (5, ""))
        self.assertEqual(third.write(self.name, [b"local"], keys=[b"f"]),
                         self.source.end(self.name))

        self.site.lnc("tee", "create", self.name, "--to", teed := "tee-" + self.name)
        wait_for(lambda: self.site.records(teed), equals=expected,
                 what="the tee has copied the records", seconds=HANG_SECONDS)

    def test_the_start_follows_also_into_a_batch(self):
        self.fill()
        for first in (10, 20):
            self.source.write(self.name, numbered(first, 10))
        self.source.trim(self.name, 13)
        self.follow()
        self.assert_same()
        self.assertEqual(self.site.values(self.name), numbered(13, 17))
        self.source.trim(self.name, 25)
        self.assert_same()
        self.assertEqual(self.site.status(self.name)["topics"][0]["row"]["gap_offsets"], 0)

    def test_since_leaves_older_records_out(self):
        self.fill()
        since = int(time.time()) + 1
        wait_for(time.time, lambda now: now > since + 0.01)
        self.source.write(self.name, numbered(10, 3))
        self.follow("--since", time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(since)))
        wait_for(lambda: self.site.start_of(self.name), equals=10,
                 what="the copy begins at the time", seconds=HANG_SECONDS)
        self.assertEqual(self.site.values(self.name), numbered(10, 3))

    def test_a_rate_limits_the_copy_until_it_is_lifted(self):
        """The copy needs half an hour at this rate, so a slow machine changes nothing."""
        self.source.create(self.name)
        for _ in range(3):
            self.source.lnc("produce", "-t", self.name, stdin=(b"x" * 999 + b"\n") * 1000)
        self.site.follow(self.name, self.source, self.name, "--rate", "1KiB")
        self.site.wait_topic(self.name, self.name, lambda each: each.get("lag", 0) > 0 and
                             each["partitions"][0]["end"] > 0)
        self.site.refused("mirror", "status", self.name, "--wait", "--timeout", "3s")
        self.site.lnc("mirror", "set", self.name, "--rate", "0")
        self.site.wait_copied(self.name)
        self.assertEqual(self.site.end(self.name), 3000)


class Topics(Pair):
    def settings(self):
        address = self.site.cluster[1].client_address
        ((_, told),) = topic_requests.describe_configs(address, [self.name])
        return {name: value for name, (value, _) in told.items()}

    def test_settings_partitions_and_new_topics_follow(self):
        wanted = {"retention.ms": str(3 * DAY_MS), "max.message.bytes": "9000"}
        self.source.create(self.name, 1, wanted)
        self.source.create("other-" + self.name)
        self.follow()
        self.assertLessEqual(wanted.items(), self.settings().items())

        self.source.lnc("topic", "set", self.name, "--setting", "max.message.bytes=8000")
        self.source.lnc("topic", "add-partitions", self.name, 1)
        self.source.write(self.name, [b"new partition"], partition=1)
        self.source.create(later := self.name + "-later")
        self.source.write(later, [b"new topic"])
        self.site.wait_copied(self.name)
        self.assertEqual(self.settings()["max.message.bytes"], "8000")
        self.assert_same(partition=1)
        self.assert_same(later)
        self.assertNotIn("other-" + self.name, self.site.lnc("topic", "list").text)

    def test_a_mirrored_topic_refuses_local_changes(self):
        self.fill()
        self.follow()
        self.assertEqual(self.site.refusal(self.name), NOT_STORED)
        self.site.refused("produce", "-t", self.name, "--data", "local", "--timeout", "2s")
        for words in (("set", self.name, "--max-age", "1h"), ("add-partitions", self.name, 1),
                      ("delete", self.name, "--yes")):
            self.assertIn("mirror", self.site.refused("topic", *words))
        with self.assertRaisesRegex(AssertionError, "DeleteRecords"):
            self.site.trim(self.name, 5)
        self.assertRegex(self.site.refused("mirror", "delete", self.name, "--yes"),
                         "(?s)cutover.*failover")
        self.assert_same()

    def test_a_consumer_that_is_ahead_of_the_copy_keeps_its_offset(self):
        """A node reads the only partition of a Fetch in another way than one of several."""
        self.source.create(self.name, 2)
        self.source.write(self.name, numbered(0, 10))
        self.source.trim(self.name, 2)
        self.follow()
        self.assert_same()
        for count in (1, 2):
            for offset, error in ((11, BEYOND_THE_COPY), (1, OUT_OF_RANGE)):
                wanted = [pack("iqi", each, offset, 1 << 20) for each in range(count)]
                body = (pack("iiii?", -1, 0, 1, 1 << 20, False) +
                        raw.listed([raw.text(self.name) + raw.listed(wanted)]))
                with self.subTest(count=count, offset=offset), self.site.line() as line:
                    self.assertEqual(after(line.ask(1, 4, body), "iisii"), error)

    def test_a_link_claims_its_names(self):
        self.fill()
        self.follow()
        unknown, known = self.name + "-unknown", self.name + "-known"
        self.assertNotEqual(self.site.describe(unknown, create=True)[0], 0)
        self.site.wait_link(self.name, lambda each: unknown in each["refused_names"])
        self.site.wait_problem("mirror_name_refused")
        self.assertNotIn(unknown, self.site.lnc("topic", "list").text)

        self.source.create(known)
        self.assertNotEqual(self.site.try_create(known), 0)
        self.source.write(known, [b"of the source"])
        self.site.wait_copied(self.name)
        self.assert_same(known)
        self.assertEqual(self.site.try_create(known), TOPIC_EXISTS)

        self.site.create(unknown)
        self.assertEqual(self.site.write(unknown, [b"local"]), 0)
        self.site.lnc("mirror", "set", self.name, "--topics", f"{self.name},{known}")
        self.site.lnc("produce", "-t", self.name + "-free", "--data", "local")

    def test_a_name_that_exists_here_is_left_alone(self):
        self.fill()
        self.site.create(taken := self.name + "-taken")
        self.site.write(taken, [b"local"])
        self.follow()
        self.source.create(taken)
        self.source.write(taken, [b"of the source"])
        self.site.wait_link(self.name, lambda each: any(
            taken in note["subject"] and note["trouble"]["cause"] == "name_exists"
            for note in each["facts"]["notes"]))
        self.site.wait_problem("mirror_incomplete")
        self.site.wait_copied(self.name, self.name)
        told = self.site.lnc("mirror", "status", self.name, "--wait", *PATIENCE, code=1)
        self.assertIn(f"not copied: topic {taken}: name_exists", told.errors)
        self.assertEqual(self.site.values(taken), [b"local"])

        self.site.lnc("topic", "delete", taken, "--yes")
        self.site.wait_copied(self.name)
        self.assert_same(taken)

    def test_a_dry_run_changes_nothing_and_names_what_cannot_be_copied(self):
        self.source.create(self.name, 3)
        for side in (self.source, self.site):
            side.create(self.name + "-taken")
        self.source.commit(self.name + "-readers", self.name, 0)
        told = self.site.lnc("--json", "mirror", "create", self.name, "--from", self.source.servers,
                             "--topics", self.name + "*", "--groups", self.name + "*", "--dry-run",
                             code=None)
        (survey,) = told.json_lines()
        self.assertIn((self.name, 3), [(each["name"], each["partitions"])
                                       for each in survey["topics"]])
        self.assertEqual(survey["groups"], 1)
        self.assertIn((f"topic {self.name}-taken", "name_exists"),
                      [(each["subject"], each["trouble"]["cause"]) for each in survey["notes"]])
        self.assertNotIn(self.name, self.site.lnc("mirror", "list").text)
        self.assertNotEqual(self.site.describe(self.name)[0], 0)

    def test_wrong_commands_name_their_cause(self):
        self.fill()
        self.follow()
        source = ("--from", self.source.servers, "--topics", "none")
        for named, *words in (
                (self.name, "create", self.name, *source), ("../up", "create", "../up", *source),
                ("../up", "create", "new", *source, "--credentials", "../up"),
                ("absent", "create", "new", *source, "--credentials", "absent"),
                ("--from", "create", "new", "--topics", "none"),
                ("auth.enabled", "create", "new", *source, "--acls"),
                ("nowhere", "status", "nowhere"), ("nothing", "cutover", self.name, "nothing"),
                (self.name, "return", self.name, self.name),
                (self.name, "recopy", self.name, self.name, "--yes"),
                ("--yes", "failover", self.name, self.name)):
            with self.subTest(words):
                self.assertIn(named, self.site.refused("mirror", *words))
        self.site.wait_state(self.name, self.name, "following")

    def test_only_addresses_of_the_targets_are_reached(self):
        closed = Site(targets="[mirror]\n")
        self.addCleanup(closed.kill)
        self.assertIn("mirror.targets", closed.start().refused(
            "mirror", "create", self.name, "--from", self.source.servers, "--topics", "*"))

    def test_status_metrics_and_console_show_the_age(self):
        self.fill()
        began_ms = time.time_ns() // 1_000_000
        self.follow()
        told = self.site.status(self.name)
        self.assertTrue(began_ms <= told["topics"][0]["complete_ms"] <= told["now_ms"], told)
        self.assertRegex(self.site.lnc("mirror", "status", self.name).text,
                         rf"{self.name}\b.*following")
        self.assertIn("following", self.site.lnc("topic", "describe", self.name).text)
        node = self.site.cluster[1]
        self.assert_metric(node, "lance_mirror_topics", 1, link=self.name, state="following")
        node.wait_metric("lance_mirror_copied_bytes_total", 100, link=self.name)
        self.assert_metric(node, "lance_mirror_lag_records", 0, link=self.name)
        self.assertTrue(node.metrics().has("lance_mirror_age_seconds"))
        status, _, body = node.http("/api/mirrors")
        self.assertEqual(status, 200, body)
        self.assertIn(self.name, [each["row"]["name"] for each in json.loads(body)["topics"]])

    def test_a_mirror_of_a_mirror_has_the_same_batches(self):
        self.fill()
        self.follow()
        third = Site()
        self.addCleanup(third.kill)
        third.start().follow(self.name, self.site, self.name)
        third.wait_copied(self.name)
        self.assertEqual(require_same(self.source, third, self.name), 1)


class Groups(Pair):
    def setUp(self):
        super().setUp()
        self.group = self.name + "-readers"
        self.fill()

    def test_offsets_follow_while_nobody_uses_the_group_here(self):
        self.source.commit(self.group, self.name, 3, "note")
        self.source.commit("unnamed", self.name, 3)
        self.follow()
        self.assertEqual(self.site.position(self.group, self.name), (3, "note"))
        self.assertEqual(self.site.position("unnamed", self.name), (-1, ""))
        for offset in (8, 2):
            self.source.commit(self.group, self.name, offset)
            self.site.wait_copied(self.name)
            self.assertEqual(self.site.position(self.group, self.name), (offset, ""))

    def test_a_group_moves_when_its_last_member_has_left_the_source(self):
        self.source.commit(self.group, self.name, 3)
        member = self.source.join(self.group, self.name)
        self.follow()

        def waits(link):
            self.assertIn(self.site.try_commit(self.group, self.name, 5), {LOADING, *NOT_READY})
            return self.group in link["facts"]["groups_waiting"]

        self.site.wait_link(self.name, waits)
        self.site.wait_copied(self.name)
        self.assertEqual(self.site.try_commit(self.group, self.name, 5), LOADING)
        self.assertEqual(self.site.position(self.group, self.name), (3, ""))

        self.source.leave(self.group, member)
        self.site.commit(self.group, self.name, 5)
        self.assert_logged("event=mirror_group_released", self.site.cluster[1])

        self.site.join(self.group, self.name)
        self.site.kill()
        self.source.commit(self.group, self.name, 9)
        self.source.join(self.group, self.name)
        self.site.start().wait_copied(self.name)
        self.assertEqual(self.site.position(self.group, self.name), (5, ""))
        self.site.wait_link(self.name, lambda each: self.group in each["facts"]["groups_split"])

    def test_a_group_that_was_here_before_the_link_keeps_its_offsets(self):
        self.site.create(local := "local-" + self.name)
        self.site.commit(self.group, local, 0)
        self.source.commit(self.group, self.name, 3)
        self.follow()
        self.assertEqual(self.site.position(self.group, self.name), (3, ""))
        self.assertEqual(self.site.position(self.group, local), (0, ""))
        self.assertEqual(self.site.try_commit(self.group, self.name, 1), 0)


if __name__ == "__main__":
    harness.main()
