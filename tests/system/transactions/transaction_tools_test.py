"""Checks what lnc, tees, backups, the health report and the metrics make of transactions.

    transaction_tools_test.py <bindir> [TestClass[.test_name] ...]"""

import glob
import json
import os
import shlex
import socket
import struct
import time

from tests.kafka import brokers, topic_requests
from tests.kafka.differ.records import batch
from tests.kafka.raw_line import Line
from tests.kafka.raw_transactions import PRODUCER_FENCED, Producer, Reader
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test

SECONDS = 60
HANG_SECONDS = harness.SLOWEST * SECONDS
COMMITTED = [(0, "a"), (1, "b"), (5, "c")]  # Reading.setUp() commits these numbers and values.


class Tools(harness.Test):
    def lnc(self, *words, code=0, server=None):
        outcome = harness.lnc(*words, server=server or self.broker.servers)
        self.assertEqual(outcome.code, code, outcome)
        return outcome

    def json(self, *words, **options):
        return self.lnc("--json", *words, **options).json_lines()

    def producer(self, name, **options):
        producer = Producer(self.broker.servers, name, **options).start()
        self.addCleanup(producer.close)
        return producer

    def consumed(self, topic, *words):
        outcome = self.lnc("--json", "consume", "-t", topic, *words)
        self.assertEqual(outcome.errors, "")
        return [(each["record"], each["value"]) for each in outcome.json_lines()]


class Reading(Tools):
    def setUp(self):
        """Writes a, b, marker, aborted, marker, c, marker, 3 aborted, marker, and an open record."""
        self.broker = brokers.Lance().start()
        self.addCleanup(self.broker.kill)
        self.lnc("topic", "create", "t")
        self.writer = self.producer("writer")
        for batches, commit in (([[b"a", b"b"]], True), ([[b"secret"]], False), ([[b"c"]], True),
                                ([[b"secret" * 500]] * 3, False)):
            for values in batches:
                self.assertEqual(self.writer.send("t", values), 0)
            self.assertEqual(self.writer.end(commit), 0)
        self.assertEqual(self.writer.send("t", [b"open"]), 0)
        self.reader = Reader(self.broker.servers)
        self.addCleanup(self.reader.close)

    def commit_writer(self):
        self.assertEqual(self.writer.commit(), 0)
        wait_for(lambda: self.reader.end("t"), equals=13, seconds=HANG_SECONDS)

    def commit_offset(self, group, offset):
        producer = self.producer("offsets")
        self.assertEqual(producer.send_offset(group, "t", offset), 0)
        self.assertEqual(producer.commit(), 0)
        wait_for(lambda: self.reader.group_offset(group, "t"), equals=(0, offset),
                 seconds=HANG_SECONDS)

    def test_consume_prints_committed_records(self):
        self.assertEqual(self.consumed("t"), COMMITTED)
        self.assertEqual(self.consumed("t", "--offset", "record:2"), COMMITTED[2:])
        self.assertEqual(self.consumed("t", "--offset", "record:6"), [])
        self.assertEqual(self.lnc("consume", "-t", "t", "--raw", "--offset", "record:6").out, b"")
        self.commit_writer()
        self.lnc("topic", "add-partitions", "t", "1")
        self.assertEqual(self.consumed("t"), [*COMMITTED, (11, "open")])

    def test_a_member_commits_past_markers(self):
        member = ("--group", "g", "--commit")
        self.assertEqual(self.consumed("t", *member), COMMITTED)
        self.assertEqual(self.reader.group_offset("g", "t"), (0, 11))
        self.assertEqual(self.writer.abort(), 0)
        wait_for(lambda: self.reader.end("t"), equals=13, seconds=HANG_SECONDS)
        self.assertEqual(self.consumed("t", *member), [])
        self.assertEqual(self.reader.group_offset("g", "t"), (0, 13))

    def test_a_member_keeps_an_offset_inside_an_open_transaction(self):
        self.commit_offset("g", 12)
        self.assertEqual(self.consumed("t", "--group", "g", "--commit"), [])
        self.assertEqual(self.reader.group_offset("g", "t"), (0, 12))

    def test_markers_and_aborted_records_are_no_lag(self):
        lags = {"1": 10, "2": 6, "6": 0, "8": 0, "10": 0, "11": 0, "12": 0}
        for group in lags:
            self.commit_offset(group, int(group))
        self.assertEqual({each["name"]: (each["lag_records"], each["lag_bytes"] > 0)
                          for each in self.json("group", "list")},
                         {group: (lag, lag > 0) for group, lag in lags.items()})
        series = {f'lance_consumer_group_total_lag_records{{group="{group}"}} {lag}'
                  for group, lag in lags.items()}
        wait_for(
            lambda: series - set(self.broker.cluster[1].http("/metrics/groups")[2].splitlines()),
            equals=set(), seconds=HANG_SECONDS)

    def test_a_reset_to_a_marker_moves_to_the_next_record(self):
        for marker, record in ((2, 5), (6, 11)):
            (moved,) = self.json("group", "reset", "g", "--create", "-t", "t", "--to", f"record:{marker}")
            self.assertEqual(moved["to_record"], record)

    def test_export_and_import_keep_offsets(self):
        path = os.path.join(harness.temp_dir(), "t.lnct")
        self.assertEqual(self.json("export", "t", "-o", path)[0]["records"], 3)
        with open(path, "rb") as file:
            self.assertNotIn(b"secret", file.read())
        self.assertEqual(self.json("import", path, "--topic", "copy")[0]["records"], 3)
        self.assertEqual(self.consumed("copy"), COMMITTED)
        self.assertEqual(self.reader.records("copy"), [(0, b"a"), (1, b"b"), (5, b"c")])

    def test_a_backup_gets_an_open_transaction_after_its_commit(self):
        directory = os.path.join(harness.temp_dir(), "backup")
        self.assertEqual(self.json("backup", directory, "--strict")[0]["new_records"], 3)
        self.commit_writer()
        self.assertEqual(self.json("backup", directory, "--strict")[0]["new_records"], 1)
        self.lnc("topic", "delete", "t", "--yes")
        self.assertEqual(self.json("restore", directory, "--topic", "t", "--strict")[-1]["records"], 4)
        self.assertEqual(self.consumed("t"), [*COMMITTED, (11, "open")])
        self.assertEqual(self.reader.end("t"), 13)

    def test_tees_copy_committed_records(self):
        sink = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(sink.close)
        sink.settimeout(SECONDS)
        for target in ("copy", f"tcp://127.0.0.1:{sink.getsockname()[1]}?answers=no"):
            self.lnc("tee", "create", "t", "--to", target, "--offset", "earliest")
        wait_for(lambda: self.consumed("copy"), equals=COMMITTED, seconds=HANG_SECONDS)
        self.commit_writer()
        wait_for(lambda: self.consumed("copy"), equals=[*COMMITTED, (11, "open")],
                 seconds=HANG_SECONDS)
        with sink.accept()[0] as connection, connection.makefile() as lines:
            connection.settimeout(SECONDS)
            for value in ("a", "b", "c", "open"):
                self.assertIn(f'"value":"{value}"', lines.readline())
        self.assertEqual(self.broker.cluster[1].metrics().value("lance_tee_passed_over_bytes_total"), 0)


class Copying(Tools):
    """A restore, an import and a tee have what the original has, and nothing else."""

    def setUp(self):
        self.broker = brokers.Lance().start()
        self.addCleanup(self.broker.kill)
        self.reader = Reader(self.broker.servers)
        self.addCleanup(self.reader.close)
        self.address = self.reader.addresses[0]
        self.directory = os.path.join(harness.temp_dir(), "backup")
        self.file = os.path.join(harness.temp_dir(), "t.lnct")

    def write(self, topic, values, ahead_ms=0, **how):
        records = batch(values, time.time_ns() // 1_000_000 + ahead_ms, **how)
        self.assertEqual(topic_requests.produce(self.address, topic, records)[0], 0)

    def delete_before(self, record):
        request = (21, 1, struct.pack(">ih1siiqi", 1, 1, b"t", 1, 0, record, 20_000))
        self.assertEqual(self.reader.ask_leader("t", 0, request, "iisiiq")[0], 0)

    def restore(self, *words):
        self.lnc("topic", "delete", "t", "--yes")
        return self.json("restore", self.directory, "--topic", "t", "--strict", *words)[-1]

    def values(self, topic):
        return [value for _, value in self.consumed(topic)]

    def policy(self, topic):
        (told,) = self.json("topic", "describe", topic)
        return {name: told.get(name) for name in ("settings", "compact")}

    def test_copies_have_what_was_committed_behind_an_open_transaction(self):
        for topic in ("in", "t"):
            self.lnc("topic", "create", topic)
        self.write("in", [b"1", b"2"])
        slow, job = self.producer("slow"), self.producer("job")
        self.assertEqual([job.send("t", [b"first"]), slow.send("t", [b"secret"]),
                          job.send("t", [b"second"]), job.send_offset("g", "in", 2), job.commit(),
                          job.send("t", [b"secret"]), job.abort()], [0] * 7)
        uncommitted = Reader(self.broker.servers, committed=False)
        self.addCleanup(uncommitted.close)
        # The abort marker follows the answer.
        wait_for(lambda: uncommitted.end("t"), equals=6, seconds=HANG_SECONDS)
        self.write("t", [b"plain"])
        committed = [(0, "first"), (2, "second"), (6, "plain")]

        self.lnc("tee", "create", "t", "--to", "teed")
        wait_for(lambda: [each["offset"] > 0 and each["lag_bytes"] > 0
                          for each in self.json("tee", "list")],
                 equals=[True], seconds=HANG_SECONDS)
        self.assertIn("1 open transaction", self.lnc("export", "t", "-o", self.file).errors)
        self.lnc("import", self.file, "--topic", "imported")
        self.assertEqual(self.consumed("imported"), committed)
        (first,) = self.json("backup", self.directory, "--strict")
        for path in (self.file, *glob.glob(f"{self.directory}/data/*/*/*")):
            with open(path, "rb") as file:
                self.assertNotIn(b"secret", file.read())

        with harness.Broker() as other:
            at = other.ready["lwp"]
            self.lnc("restore", self.directory, "--strict", "--replicas", "1", "--mode", "L1",
                     server=at)
            self.assertEqual(self.lnc("consume", "-t", "t", server=at).lines(),
                             [value for _, value in committed])
            self.assertEqual(self.lnc("consume", "-t", "in", "--group", "g", server=at).out, b"")
            self.assertEqual(slow.commit(), 0)
            wait_for(lambda: self.reader.end("t"), equals=8, seconds=HANG_SECONDS)
            self.lnc("backup", self.directory, "--strict")
            refused = self.lnc("restore", self.directory, "--topic", "t", "--resume", server=at,
                               code=1)
            self.assertIn("a transaction was still open", refused.errors)

        self.restore("--at", first["state"])
        self.assertEqual(self.consumed("t"), committed)
        self.restore()
        self.assertEqual(self.consumed("t"), sorted([*committed, (1, "secret")]))
        self.lnc("backup", self.directory, "--keep", "1")
        self.assertEqual(glob.glob(f"{self.directory}/data/*/*/*.provisional.lnct"), [])

    def test_deleted_records_return_in_no_copy(self):
        self.lnc("topic", "create", "t")
        self.write("t", [b"deleted"] * 3 + [b"a", b"b"], zipped=True, attributes=1, key=b"k")
        self.write("t", [b"c"], key=b"k")
        self.lnc("backup", self.directory)
        self.delete_before(3)
        kept = [(3, "a"), (4, "b"), (5, "c")]

        self.assertEqual(self.json("export", "t", "-o", self.file)[0]["records"], 3)
        self.assertEqual(self.json("import", self.file, "--topic", "imported")[0]["records"], 3)
        self.assertEqual(self.consumed("imported"), kept)
        self.lnc("import", self.file, "--topic", "imported", "--append")
        self.assertEqual(self.values("imported"), list("abcabc"))

        sink = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(sink.close)
        sink.settimeout(SECONDS)
        self.lnc("tee", "create", "t", "--to", "teed")
        self.lnc("tee", "create", "t", "--to", "filtered", "--filter", "k")
        port = sink.getsockname()[1]
        self.lnc("tee", "create", "t", "--to", f"tcp://127.0.0.1:{port}?answers=no")
        for topic in ("teed", "filtered"):
            wait_for(lambda topic=topic: self.values(topic), equals=list("abc"),
                     seconds=HANG_SECONDS)
        with sink.accept()[0] as connection, connection.makefile() as lines:
            connection.settimeout(SECONDS)
            self.assertEqual([json.loads(lines.readline())["value"] for _ in kept], list("abc"))
        self.lnc("tee", "delete", "1-3")

        before = self.json("consume", "-t", "t")
        self.lnc("backup", self.directory, "--strict")
        self.assertEqual(self.restore()["records"], 3)
        self.assertEqual(self.consumed("t"), kept)
        self.assertEqual([each["offset"] for each in self.json("consume", "-t", "t")],
                         [each["offset"] for each in before])

    def test_copies_get_the_settings_of_the_original(self):
        self.lnc("topic", "create", "t", "--compact", "--setting", "delete.retention.ms=5000")
        self.write("t", [b"schema"], key=b"k")
        original = self.policy("t")
        self.assertTrue(original["compact"])
        self.lnc("backup", self.directory)
        self.lnc("export", "t", "-o", self.file)

        self.lnc("tee", "create", "t", "--to", "teed")
        self.assertEqual(self.policy("teed"), original)
        self.lnc("topic", "create", "chosen")
        for words in (("import", self.file, "--topic", "chosen"),
                      ("tee", "create", "t", "--to", "chosen")):
            self.assertIn("compaction is off instead of on", self.lnc(*words).errors)
        self.lnc("tee", "delete", "1-2")

        for words, said, adopts in ((("--dry-run",), "would get the saved settings", False),
                                    (("--keep-settings",), "keeps other settings", False),
                                    ((), "gets the saved settings", True)):
            self.lnc("topic", "delete", "t", "--yes")
            self.lnc("topic", "create", "t", "--max-age", "7d")
            self.assertIn(said, self.lnc("restore", self.directory, "--topic", "t", *words).errors)
            self.assertEqual(self.policy("t") == original, adopts)
        self.assertEqual(self.values("t"), ["schema"])

    def test_a_tee_says_how_its_new_target_keeps_all_records(self):
        self.lnc("topic", "create", "t", "--compact", "--max-age", "1h", "--max-bytes", "1GiB",
                 "--setting", "cleanup.policy=compact,delete")
        said = self.lnc("tee", "create", "t", "--to", "archive").errors
        self.assertIn("the retention of 't' (newest per key, 1h, 1 GiB)", said)
        self.assertIn("cleanup.policy=compact,delete", said)
        self.lnc(*shlex.split(said.split("all its records: lnc ")[1].splitlines()[0]))
        (told,) = self.json("topic", "describe", "archive")
        self.assertEqual([told["compact"], told["max_age_secs"], told["max_bytes"]], [False, 0, 0])

    def test_a_restore_names_what_an_empty_topic_cannot_take_over(self):
        self.lnc("topic", "create", "t", "--durability", "fsync")
        self.write("t", [b"a"])
        self.write("t", [b"b"])
        self.lnc("backup", self.directory)
        self.lnc("topic", "delete", "t", "--yes")
        self.lnc("topic", "create", "t", "--durability", "written")
        self.assertIn("durability is written instead of fsync",
                      self.lnc("restore", self.directory, "--topic", "t").errors)

        self.delete_before(1)
        self.lnc("backup", self.directory)
        self.lnc("topic", "delete", "t", "--yes")
        self.lnc("topic", "create", "t")
        self.assertIn("the saved one begins later",
                      self.lnc("restore", self.directory, "--topic", "t", code=1).errors)
        self.restore()
        self.assertEqual(self.consumed("t"), [(1, "b")])

    def test_a_record_dated_tomorrow_stops_no_copy(self):
        limit = "message.timestamp.after.max.ms="
        self.lnc("topic", "create", "t", "--setting", limit + str(2**62))
        self.write("t", [b"tomorrow"], ahead_ms=86_400_000)
        self.lnc("topic", "set", "t", "--setting", limit)
        self.lnc("backup", self.directory)
        self.lnc("export", "t", "-o", self.file)

        self.lnc("import", self.file, "--topic", "imported")
        self.lnc("tee", "create", "t", "--to", "teed")
        wait_for(lambda: self.values("teed"), equals=["tomorrow"], seconds=HANG_SECONDS)
        self.restore()
        self.assertEqual([self.values("imported"), self.values("t")], [["tomorrow"]] * 2)

        # The limit still holds for a producer, and the error names it.
        line = self.lnc("--json", "consume", "-t", "t").out
        refused = harness.lnc("produce", "-t", "t", "--from-json", server=self.broker.servers,
                              stdin=line)
        self.assertNotEqual(refused.code, 0)
        self.assertIn("message.timestamp.after.max.ms", refused.errors)


class Operating(Tools):
    def total(self, name, **labels):
        return sum(node.metrics().value(name, **labels) for node in self.broker.cluster)

    def findings(self, kind):
        answers = harness.lnc("--json", "cluster", "health", server=self.broker.servers).json_lines()
        return [each for answer in answers for each in answer["findings"] if each["kind"] == kind]

    def test_the_command_of_a_finding_ends_the_transaction(self):
        self.broker = brokers.Lance(3, patient=True).start()
        self.addCleanup(self.broker.kill)
        self.assertEqual(self.json("transaction", "list"), [])
        self.lnc("topic", "create", "t", "--partitions", "2")
        name = "-it's $(mine)"
        gone, late, quick = self.producer(name), self.producer("late", timeout_ms=1), self.producer("quick")
        self.assertEqual([gone.send("t", [b"x"]), gone.send("t", [b"y"], 1), gone.send_offset("g", "t", 0),
                          quick.send("t", [b"behind"]), quick.commit(), late.add_partition("t", 1)], [0] * 6)

        wait_for(lambda: [each["concerns"] for each in self.findings("transaction_open")],
                 equals=[[name]], seconds=HANG_SECONDS)
        for node in self.broker.cluster:
            (listed,) = self.json("transaction", "list", server=node.server)
            self.assertGreaterEqual(listed.pop("age_ms"), 10_000)
            self.assertEqual(listed, {"id": name, "state": "ongoing", "timeout_ms": 600_000,
                                      "producer_id": str(gone.producer_id), "epoch": gone.epoch,
                                      "topics": [{"name": "t", "partitions": [0, 1]}], "groups": ["g"]})
        self.assertRegex(self.lnc("transaction", "list").text, r"mine\) +ongoing +\w+ +10m +t/0,t/1 +g\n")
        self.assertEqual([each["id"] for each in self.json("transaction", "list", "--all")],
                         [name, "late", "quick"])
        self.assertEqual(self.total("lance_transactions_open"), 1)
        self.assertGreaterEqual(self.total("lance_transaction_oldest_age_seconds"), 10)
        self.assertEqual(self.consumed("t"), [])

        # The producer has no earlier commit, so its silence has to last for 70 s.
        report = wait_for(lambda: harness.lnc("cluster", "health", server=self.broker.servers).errors,
                          lambda text: "discarded): lnc " in text, seconds=HANG_SECONDS + 70, every=2)
        self.lnc(*shlex.split(report.split("discarded): lnc ")[1].splitlines()[0]))
        wait_for(lambda: self.consumed("t"), equals=[(1, "behind")], seconds=HANG_SECONDS)
        self.assertEqual(gone.commit(), PRODUCER_FENCED)
        wait_for(lambda: self.findings("transaction_open"), equals=[], seconds=HANG_SECONDS)
        wait_for(lambda: self.total("lance_transactions_open"), equals=0, seconds=HANG_SECONDS)
        for outcome in ("committed", "aborted", "timed_out"):
            self.assertEqual(self.total("lance_transactions_total", outcome=outcome), 1, outcome)
        self.assertIn("no open transaction", self.lnc("transaction", "abort", "quick", code=1).errors)
        self.lnc("transaction", "abort", "unknown", code=3)
        self.lnc("transaction", "abort", "x" * 256, code=1)

    def test_a_transaction_whose_partition_is_offline_is_stuck(self):
        self.broker = brokers.Lance(3).start()
        self.addCleanup(self.broker.kill)
        self.lnc("topic", "create", "t", "--replicas", "1", "--mode", "L1")
        producer = self.producer("writer")
        self.assertEqual(producer.send("t", [b"x"]), 0)
        leader = producer.find_leader("t")[1]
        offline = [node.number for node in self.broker.cluster if node.address() == leader]
        self.broker.kill(offline)
        self.assertEqual(producer.commit(), 0)
        wait_for(lambda: [(each["concerns"], each["degraded"])
                          for each in self.findings("transaction_stuck")],
                 equals=[(["writer"], True)], seconds=HANG_SECONDS)
        self.assertEqual(self.json("transaction", "list")[0]["state"], "committing")
        self.assertIn("already decided", self.lnc("transaction", "abort", "writer", code=1).errors)
        self.broker.start(offline)
        wait_for(lambda: self.consumed("t"), equals=[(0, "x")], seconds=HANG_SECONDS)
        wait_for(lambda: self.findings("transaction_stuck"), equals=[], seconds=HANG_SECONDS)


class Rights(auth_test.Auth):
    def prepare(self):
        self.tokens = {"root": self.root_token, "guest": self.access.token("guest"),
                       "keeper": self.access.token("keeper")}
        self.access.allow("token:keeper", "produce,consume,admin", "*")
        self.access.allow("token:guest", "consume", "t")

    def run_as(self, user, *words, code=0):
        return self.outcome_for(user, *words, code=code).text

    def outcome_for(self, user, *words, code=0):
        path = os.path.join(self.root, user + ".token")
        with open(path, "w", encoding="ascii") as file:
            file.write(self.tokens[user])
        outcome = self.broker.lnc("--token-file", path, *words)
        self.assertEqual(outcome.code, code, outcome)
        return outcome

    def connect(self, address):
        line = Line(address)
        self.assertTrue(line.log_in("root", self.root_token))
        return line

    def test_an_acl_shows_a_transactional_id(self):
        self.run_as("root", "topic", "create", "t")
        producer = Producer(self.broker.address(), "payroll", connect=self.connect).start()
        self.addCleanup(producer.close)
        self.assertEqual(producer.send("t", [b"x"]), 0)
        self.assertNotIn("payroll", self.run_as("guest", "transaction", "list"))
        acl = "User:guest describe transactional-id pay --prefixed"
        self.run_as("root", "acl", "add", *acl.split())
        self.assertIn(acl, self.run_as("root", "acl", "list", "--cluster"))
        self.assertIn("payroll", self.run_as("guest", "transaction", "list"))
        self.run_as("guest", "transaction", "abort", "payroll", code=4)
        self.run_as("root", "transaction", "abort", "payroll")

    def test_a_state_remembers_an_open_transaction_whose_id_was_hidden(self):
        for topic in ("t", "other"):
            self.run_as("root", "topic", "create", topic)
        producer = Producer(self.broker.address(), "payroll", connect=self.connect).start()
        self.addCleanup(producer.close)
        self.assertEqual(producer.send("t", [b"x"]), 0)
        directory = os.path.join(self.root, "backup")
        self.run_as("keeper", "backup", directory, "--strict")

        self.run_as("root", "acl", "add", "User:keeper", "describe", "transactional-id", "payroll",
                    "--deny")
        self.assertIn("1 may be committed already", self.outcome_for(
            "keeper", "export", "t", "-o", os.path.join(self.root, "t.lnct")).errors)
        restore = ("restore", directory, "--topic")

        def require_doubt(*words, code):
            outcome = self.outcome_for("keeper", "--json", *words, code=code)
            self.assertIn(f"may lack 1 committed transaction, such as that of producer "
                          f"{producer.producer_id} in topic 't'", outcome.errors)
            self.assertEqual(outcome.json_lines()[-1]["transactions_in_doubt"], 1)

        require_doubt("backup", directory, "--strict", code=6)
        require_doubt("backup", directory, "--list", code=0)
        self.run_as("keeper", *restore, "other", "--strict")
        self.run_as("root", "topic", "delete", "t", "--yes")
        require_doubt(*restore, "t", "--dry-run", code=0)
        require_doubt(*restore, "t", "--strict", code=6)


if __name__ == "__main__":
    harness.main()
