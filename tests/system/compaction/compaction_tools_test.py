"""Checks what lnc consume, consumer groups, exports, backups and tees make of compacted topics.

    compaction_tools_test.py <bindir> [TestClass[.test_name] ...]"""

import glob
import json
import os
import socket
import struct
import subprocess

from tests.kafka import raw_transactions
from tests.system.lib import harness
from tests.system.lib.keyed_topic import EAGER, NO_GRACE, KeyedTopic, table_of
from tests.system.lib.waiting import wait_for
from tests.system.upgrade import released_data_test

SECONDS = 30
CONFIG = harness.SMALL_SEGMENTS + NO_GRACE
NO_TOMBSTONES = {"delete.retention.ms": 0}
# Compaction leaves these of the records that Tools.fill() writes.
SURVIVORS = [(2, "b", "1"), (4, "c", "1"), (5, "d", "1"), (8, "e", "1"), (9, "f", "1"), (11, "g", "1"),
             (13, "h", "1"), (16, None, "raw"), (17, "i", "1"), (18, "j", "1"), (19, "a", "last")]


class Tools(harness.Test):
    def setUp(self):
        self.broker = self.started(CONFIG)
        self.directory = os.path.join(harness.temp_dir(), "backup")
        self.lnc("topic", "create", "t")
        self.topic = KeyedTopic(self.broker, "t")

    def started(self, config, **options):
        broker = harness.Broker(config, **options).start()
        self.addCleanup(broker.kill)
        return broker

    def started_at_level_3(self):
        root = harness.temp_dir()
        released_data_test.unpack("7cc3a4d/lone.tar.xz", root)
        return self.started(CONFIG, root=root, data_dir=os.path.join(root, "lone"))

    def lnc(self, *words, code=0, at=None, **options):
        outcome = (at or self.broker).lnc(*words, **options)
        self.assertEqual(outcome.code, code, outcome)
        return outcome

    def json(self, *words, **options):
        return self.lnc("--json", *words, **options).json_lines()

    def produce(self, keys, value="1", **options):
        """Writes one batch of LWP records, with a key for each letter."""
        lines = "".join(json.dumps({"key": key, "value": value}) + "\n" for key in keys)
        self.lnc("produce", "-t", "t", "--from-json", "--linger-ms", "60000", stdin=lines.encode(), **options)

    def fill(self):
        """Writes batches of each kind that will lose all, some or none of their records."""
        for keys in ("a", "abacda", "a", "ef"):
            self.produce(keys)
        self.topic.write([(key.encode(), b"1") for key in "agaha"], zipped=True)
        self.produce("a")
        self.lnc("produce", "-t", "t", "--raw", stdin=b"raw")
        self.produce("ij")
        self.produce("a", "last")

    def compact(self, settings=None):
        self.topic.set(EAGER | (settings or {}), "--compact")
        (partition,) = self.json("topic", "describe", "t")[0]["partitions"]
        self.topic.wait_clean(end=partition["first_record"] + partition["records"])

    def erase(self, key, log_start=0):
        """Deletes the key, and waits until its tombstone is gone too."""
        self.lnc("produce", "-t", "t", "--key", key, "--tombstone")
        self.produce("z")
        self.compact(NO_TOMBSTONES)
        wait_for(lambda: key.encode() not in [each[1] for each in self.topic.records(offset=log_start)])

    def consumed(self, *words, topic="t", **options):
        outcome = self.lnc("--json", "consume", "-t", topic, *words, **options)
        self.assertEqual(outcome.errors, "")
        return [(each["record"], each.get("key"), each["value"]) for each in outcome.json_lines()]

    def member(self, group, *words, **options):
        return self.consumed("--group", group, "--commit", *words, **options)


def survivors_from(number):
    return [each for each in SURVIVORS if each[0] >= number]


class Reading(Tools):
    def test_every_old_position_gets_the_records_from_there_on(self):
        self.fill()
        before = self.json("consume", "-t", "t")
        self.compact()
        self.assertEqual(self.consumed(), SURVIVORS)
        for each in before:
            number = each["record"]
            self.assertEqual(self.consumed("--offset", f"record:{number}"), survivors_from(number))
            # A byte offset inside a batch that has lost records gets the whole batch.
            batch = next((first for first, end in ((1, 7), (10, 15)) if first <= number < end), number)
            self.assertEqual(self.consumed("--offset", f"byte:{each['offset']}"), survivors_from(batch))
        self.assertEqual(self.consumed("--until", "record:5"), SURVIVORS[:2])
        self.lnc("topic", "add-partitions", "t", "1")
        self.assertEqual(self.consumed(), SURVIVORS)

    def test_a_group_resumes_at_its_record(self):
        self.fill()
        stops = (1, 3, 6, 7, 12)
        for stop in stops:
            self.member(str(stop), "--count", str(stop))
        self.compact()
        self.assertEqual({each["name"]: each["lag_records"] for each in self.json("group", "list")},
                         {str(stop): 20 - survivors_from(stop)[0][0] for stop in stops})
        for stop in stops:
            self.assertEqual(self.member(str(stop)), survivors_from(stop))
        for record in SURVIVORS[:5]:
            self.assertEqual(self.member("slow", "--count", "1"), [record])

    def test_only_a_group_behind_a_removed_tombstone_is_warned(self):
        self.produce("ab")
        self.member("late")
        self.lnc("produce", "-t", "t", "--key", "a", "--tombstone")
        self.assertEqual(self.member("timely")[-1], (2, "a", None))
        self.produce("z")
        self.produce("z")
        self.compact(NO_TOMBSTONES)
        wait_for(lambda: [each[0] for each in self.topic.records()], equals=[1, 4])
        self.assertEqual(self.member("timely"), [(4, "z", "1")])
        self.assertEqual(self.member("new"), [(1, "b", "1"), (4, "z", "1")])
        late = self.lnc("consume", "-t", "t", "--group", "late", code=6)
        self.assertEqual((late.text, late.errors.count("removed tombstones before record 3")), ("1\n", 1))

    def test_a_consumer_and_a_tee_from_before_the_upgrade_continue(self):
        older = self.started_at_level_3()
        self.lnc("produce", "-t", "late", "--data", "first", at=older)
        words = [harness.program("lnc"), "--server", older.ready["lwp"], "consume", "-t", "late", "-f", "-n", "3"]
        consumer = subprocess.Popen(words, stdout=subprocess.PIPE)
        self.addCleanup(consumer.kill)
        self.assertEqual(consumer.stdout.readline(), b"first\n")
        self.produce("aab")
        self.compact()
        self.lnc("tee", "create", "t", "--to", f"lance://{older.ready['lwp']}/late")
        wait_for(lambda: "upgrade --finish" in self.lnc("tee", "list").text)
        self.lnc("cluster", "upgrade", "--finish", at=older)
        self.assertEqual(consumer.communicate(timeout=SECONDS)[0], b"1\n1\n")


class Copying(Tools):
    def backup(self):
        return self.json("backup", self.directory, "--strict")[0]["new_records"]

    def restore(self):
        self.lnc("topic", "delete", "t", "--yes")
        return self.json("restore", self.directory, "--strict")[-1]["records"]

    def test_export_and_import_keep_record_numbers(self):
        self.fill()
        self.compact()
        for source, copy in (("t", "copy"), ("copy", "second")):
            path = os.path.join(harness.temp_dir(), "t.lnct")
            self.assertEqual(self.json("export", source, "-o", path)[0]["records"], len(SURVIVORS))
            self.assertEqual(self.json("import", path, "--topic", copy)[0]["records"], len(SURVIVORS))
            self.assertEqual(self.consumed(topic=copy), SURVIVORS)
            self.assertEqual(KeyedTopic(self.broker, copy).records(), self.topic.records())

    def test_an_export_has_a_key_that_a_pass_moves_behind_its_end(self):
        self.produce("bcdefghijklmnopq", "x" * 600_000)
        self.produce("a", "old")
        self.produce("z")
        words = [harness.program("lnc"), "--server", self.topic.servers, "export", "t", "-o", "-"]
        with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as export:
            first = export.stdout.read(1)  # The full pipe stops the export long before the key.
            self.produce("a", "new")
            self.compact()
            self.lnc("import", "-", "--topic", "copy", stdin=first + export.stdout.read())
        self.assertEqual(self.consumed("--offset", "record:16", topic="copy"), [(17, "z", "1"), (18, "a", "new")])

    def test_a_restore_keeps_record_numbers_and_positions(self):
        self.fill()
        stops = (3, 7, 9, 18, 20)
        for stop in stops:
            self.member(str(stop), "--count", str(stop))
        offset = self.json("consume", "-t", "t")[9]["offset"]
        self.lnc("group", "reset", "bytes", "--create", "-t", "t", "--to", f"byte:{offset}")
        self.compact()
        self.assertEqual([self.backup(), self.backup(), self.restore()], [len(SURVIVORS), 0, len(SURVIVORS)])
        self.assertEqual(self.consumed(), SURVIVORS)
        for stop in stops:
            self.assertEqual(self.member(str(stop)), survivors_from(stop))
        self.assertEqual(self.member("bytes"), survivors_from(9))
        self.topic.wait_clean(end=20)

    def test_a_partition_may_begin_in_a_gap(self):
        self.fill()
        self.member("g", "--count", "3")
        self.backup()
        self.compact({"cleanup.policy": "compact,delete"})
        reader = raw_transactions.Reader(self.topic.servers)
        self.addCleanup(reader.close)
        delete_records = (21, 1, struct.pack(">ih1siiqi", 1, 1, b"t", 1, 0, 7, 20_000))
        self.assertEqual(reader.ask_leader("t", 0, delete_records, "iisiiq")[0], 0)
        self.backup()
        for restored in (False, True):
            if restored:
                self.restore()
            self.assertEqual(self.consumed(), survivors_from(7))
            for start in (("--group", "g"), ("--offset", "record:3")):
                self.assertIn("records 3 to 6", self.lnc("consume", "-t", "t", *start, code=6).errors)

    def test_a_restore_resumes_by_record_number(self):
        self.fill()
        self.compact()
        self.backup()
        target = self.started(CONFIG)
        self.lnc("restore", self.directory, at=target)
        self.produce("kkl")
        self.compact()
        self.assertEqual(self.backup(), 2)
        self.lnc("restore", self.directory, "--resume", at=target)
        self.assertEqual(self.consumed(at=target), self.consumed())
        self.produce("m")
        self.produce("n", at=target)
        self.backup()
        self.assertIn("not in the backup", self.lnc("restore", self.directory, "--resume", at=target, code=1).errors)

    def test_a_backup_that_missed_a_tombstone_revives_no_key(self):
        self.produce("a")
        self.produce("b")
        self.backup()
        self.erase("a")
        self.assertEqual([self.backup(), self.restore()], [2, 2])
        self.assertEqual(self.consumed(), [(1, "b", "1"), (3, "z", "1")])

    def test_a_backup_of_twice_the_size_is_made_again(self):
        self.produce("aaaaaaaa", "x" * 100_000)
        self.produce("b")
        self.assertEqual(self.backup(), 9)
        self.compact()
        self.assertEqual([self.backup(), self.backup()], [2, 0])
        self.lnc("backup", self.directory, "--keep", "1")
        self.assertLess(sum(map(os.path.getsize, glob.glob(f"{self.directory}/data/*/*/*"))), 200_000)

    def test_backups_between_format_levels(self):
        older = self.started_at_level_3()
        self.produce("aab")
        self.compact()
        self.lnc("topic", "set", "t", "--no-compact")
        KeyedTopic(self.broker, "unused").create()
        self.lnc("topic", "create", "written")
        KeyedTopic(self.broker, "written").transact([(b"a", b"1")], True)
        wait_for(lambda: len(self.consumed(topic="written")), equals=1)
        self.backup()
        for topic, cause in (("t", "compacted topics"), ("unused", "compacted topics"), ("written", "transactions")):
            self.assertRegex(self.lnc("restore", self.directory, "--topic", topic, at=older, code=1).errors,
                             f"{cause} need format level 4.*upgrade --finish.*nothing was changed")
            self.lnc("topic", "describe", topic, at=older, code=3)

        self.lnc("topic", "create", "kept", "--setting", "cleanup.policy=compact", at=older)
        self.lnc("backup", self.directory + "3", at=older)
        self.lnc("restore", self.directory + "3", "--topic", "kept")
        self.assertEqual(KeyedTopic(self.broker, "kept").status(), {})
        self.assertNotEqual(KeyedTopic(self.broker, "unused").status(), {})


class Tees(Tools):
    def test_tees_keep_record_numbers(self):
        self.fill()
        self.compact()
        sink = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(sink.close)
        sink.settimeout(SECONDS)
        self.lnc("tee", "create", "t", "--to", "copy")
        self.lnc("tee", "create", "t", "--to", "some", "--filter", "h")
        self.lnc("tee", "create", "t", "--to", f"tcp://127.0.0.1:{sink.getsockname()[1]}?answers=no")
        wait_for(lambda: self.consumed(topic="copy"), equals=SURVIVORS)
        wait_for(lambda: self.consumed(topic="some"), equals=[(0, "h", "1")])
        with sink.accept()[0] as connection, connection.makefile() as lines:
            connection.settimeout(SECONDS)
            self.assertEqual([json.loads(lines.readline())["record"] for _ in SURVIVORS],
                             [each[0] for each in SURVIVORS])
        self.assertNotIn("_missed", self.broker.log())

    def test_a_paused_tee_keeps_numbers_and_reports_a_missed_tombstone(self):
        self.produce("a")
        self.lnc("tee", "create", "t", "--to", "copy")
        wait_for(lambda: self.json("tee", "list")[0]["offset"] > 0)
        self.lnc("tee", "pause", "1")
        self.assert_logged("tee_stopped", self.broker)
        self.erase("a")
        self.lnc("tee", "resume", "1")
        wait_for(lambda: self.consumed(topic="copy"), equals=[(0, "a", "1"), (2, "z", "1")])
        self.assert_logged("tee_tombstones_missed", self.broker)
        wait_for(lambda: "may keep deleted keys" in self.lnc("tee", "list").text)

    def test_a_missed_tombstone_is_reported_after_a_deletion_has_reached_the_tee(self):
        sink = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(sink.close)
        self.produce("a")
        self.lnc("tee", "create", "t", "--to", "copy")
        self.lnc("tee", "create", "t", "--to", f"tcp://127.0.0.1:{sink.getsockname()[1]}?answers=no")
        wait_for(lambda: all(each["offset"] > 0 for each in self.json("tee", "list")))
        for tee in "12":
            self.lnc("tee", "pause", tee)
        wait_for(lambda: self.broker.log().count("event=tee_stopped"), equals=2)
        self.produce("bc")
        self.lnc("topic", "delete-records", "t", "--partition", "0", "--before", "2", "--yes")
        self.erase("a", log_start=2)
        self.lnc("tee", "create", "t", "--to", "new")
        wait_for(lambda: [each[1] for each in self.consumed(topic="new")], equals=["c", "z"])
        for tee in "12":
            self.lnc("tee", "resume", tee)
            self.assert_logged(f"tee_tombstones_missed tee={tee}", self.broker)
        self.assertNotIn("tee_tombstones_missed tee=3", self.broker.log())

    def test_a_tee_that_repeats_fewer_batches_loses_none(self):
        self.broker.kill()
        self.broker = self.started(CONFIG + "[tee]\ncursor_ms = 60000\n", root=self.broker.root)
        self.topic = KeyedTopic(self.broker, "t")
        self.lnc("tee", "create", "t", "--to", "copy")
        for key in "aaab":
            self.produce(key)
        wait_for(lambda: len(self.consumed(topic="copy")), equals=4)
        self.compact()
        self.broker.crash()
        self.produce("c")
        wait_for(lambda: table_of(self.consumed(topic="copy")),
                 equals={"a": "1", "b": "1", "c": "1"})


if __name__ == "__main__":
    harness.main()
