"""`lnc backup` and `lnc restore`: every record, offset, record number, policy and committed offset of
a broker or cluster comes back, from the newest state or an earlier one, also when records had been
deleted, when producers were writing, and when nodes or the command itself were killed."""

import contextlib
import hashlib
import json
import os
import random
import signal
import socket
import socketserver
import struct
import subprocess
import threading
import time

from tests.kafka import raw
from tests.system.lib import clusters, harness, lwp
from tests.system.lib.waiting import wait_for
from tests.system.upgrade import released_data_test

DONE, FAILED, NOT_FOUND, REFUSED, UNAVAILABLE, INCOMPLETE, DAMAGED = 0, 1, 3, 4, 5, 6, 10
SMALL_TOPIC = ("--max-bytes", "16MiB")  # of which retention deletes whole segments
LARGE_TOPIC = ("--max-bytes", "1GB")
QUICK_RETENTION = "[retention]\ninterval_s = 1\ngrace_s = 0\n"


def despite_elections(request, *arguments, **options):
    """Sends the request again while a node answers that the leader changes, as clients do."""
    def answered():
        try:
            return [request(*arguments, **options)]
        except lwp.Refused as refused:
            if refused.code not in ("FORWARD_FAILED", "NOT_LEADER"):
                raise
            return None

    return wait_for(answered, what="the log has a leader", every=0.1)[0]


def place(client, log, kind):
    """Offset and record number, of the log's leader: where it begins (0) or ends (1)."""
    reply = client.expect(
        despite_elections(client.command, 0x34, struct.pack("<IB3xQ", log, kind, 0)), 0x35)
    return struct.unpack_from("<QQ", reply.payload)


def content(server):
    """Everything that a backup is for: topics with policies and all batches, and positions."""
    def told(*words):
        outcome = harness.lnc("--json", *words, server=server)
        if outcome.code != DONE:
            raise AssertionError(outcome)
        return outcome.json_lines()

    host, _, port = server.partition(",")[0].rpartition(":")
    topics, groups = {}, {}
    with lwp.Client((host, int(port))) as client:
        names = [topic["name"] for topic in despite_elections(client.list)]
        for name in [*names, "0"]:
            (topic,) = told("topic", "describe", name)
            policy = {key: topic.get(key) or None
                      for key in ("durability", "max_age_secs", "max_bytes", "settings")}
            logs = []
            for log in (each["log_id"] for each in topic["partitions"]):
                (start, record), (end, _) = place(client, log, 0), place(client, log, 1)
                logs.append((start, record, end, [
                    (*numbers, hashlib.sha256(payload).hexdigest())
                    for *numbers, payload in despite_elections(client.batches, log)]))
            topics[name] = (policy if name != "0" else None, logs)
    for group in told("group", "list"):
        (described,) = told("group", "describe", group["name"])
        groups[group["name"]] = sorted(
            (one["topic"], one["partition"], one["committed"], one.get("committed_record"))
            for one in described["partitions"] if one.get("committed") is not None)
    return topics, groups


def wait_for_retention(server, topic):
    """Waits until retention has deleted the first records of the topic's first partition."""
    wait_for(lambda: content(server)[0][topic][1][0][0], lambda start: start > 0, every=0.5)


class Test(harness.Test):
    def setUp(self):
        self.directory = os.path.join(harness.temp_dir(), "saved")
        self.rng = random.Random(harness.seed())

    def lnc(self, server, *words, code=DONE, **options):
        outcome = harness.lnc(*words, server=server, **options)
        self.assertEqual(outcome.code, code, outcome)
        return outcome

    def backup(self, server, *words, code=DONE):
        outcome = self.lnc(server, "--json", "backup", self.directory, *words, code=code)
        return outcome.json_lines()[-1] if code == DONE else outcome

    def restore(self, server, *words, code=DONE):
        outcome = self.lnc(server, "--json", "restore", self.directory, *words, code=code)
        return outcome.json_lines()[-1] if code == DONE else outcome

    def run_printed(self, commands, **env):
        env["PATH"] = os.path.dirname(harness.program("lnc"))
        for command in commands:
            done = subprocess.run(["/bin/sh", "-c", command], capture_output=True, check=False, env=env)
            self.assertEqual(done.returncode, DONE, (command, done))

    def fill(self, server, name, count, partitions=1, sizes=((1, 1), (10, 2), (1000, 50), (70_000, 2))):
        """Batches of different shapes, spread over the partitions."""
        host, _, port = server.partition(",")[0].rpartition(":")
        with lwp.Client((host, int(port))) as client:
            (topic,) = self.lnc(server, "--json", "topic", "describe", name).json_lines()
            logs = [log["log_id"] for log in topic["partitions"]]
            self.assertEqual(len(logs), partitions)
            for _ in range(count):
                size, records = self.rng.choice(sizes)
                despite_elections(client.ingest, self.rng.randbytes(size), self.rng.choice(logs),
                                  records=records)

    def files(self):
        return sorted(os.path.join(path, name)
                      for path, _, names in os.walk(os.path.join(self.directory, "data"))
                      for name in names)


def server_of(broker):
    return "%s:%d" % broker.address()


def flip(path, position):
    """Changes one bit."""
    with open(path, "r+b") as file:
        file.seek(position)
        byte = file.read(1)
        file.seek(position)
        file.write(bytes([byte[0] ^ 1]))


class CountedRequests(socketserver.ThreadingTCPServer):
    """An address in front of a broker. It counts the requests, which are complete after `with`."""

    def __init__(self, broker):
        super().__init__(("127.0.0.1", 0), None)
        self.broker, self.requests = broker, 0
        self.server = "%s:%d" % self.server_address
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, _):
        with socket.create_connection(self.broker) as broker:
            def answer():
                with contextlib.suppress(OSError):  # A test may kill the client.
                    while data := broker.recv(1 << 16):
                        request.sendall(data)

            answering = threading.Thread(target=answer, daemon=True)
            answering.start()
            sent = bytearray()
            with contextlib.suppress(ConnectionError):
                while data := request.recv(1 << 16):
                    sent += data
                    self.passes(data)
                    broker.sendall(data)
            self.requests += sent.count(lwp.MAGIC)
            broker.shutdown(socket.SHUT_WR)
            answering.join()

    def passes(self, data):
        pass

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class HeldFetch(CountedRequests):
    """Does something before the broker gets a request for records, on whichever connection."""

    def __init__(self, broker, deed):
        super().__init__(broker)
        self.deed = deed
        self.guard = threading.Lock()

    def passes(self, data):
        at = data.find(lwp.MAGIC)
        while at >= 0:
            with self.guard:  # the others wait until it is done
                if self.deed and data[at + 5] & lwp.CONTROL and data[at + 12] == 0x36:
                    self.deed()
                    self.deed = None
            at = data.find(lwp.MAGIC, at + 1)


class Gate(CountedRequests):
    """Holds all requests from the moment when `closes` is true of the number of bytes so far, until
    open(). A command behind it cannot finish before the test has acted, however slow the test is."""

    def __init__(self, broker, closes):
        self.closes, self.passed = closes, 0
        self.closed, self.opened = threading.Event(), threading.Event()
        super().__init__(broker)

    def passes(self, data):
        self.passed += len(data)
        if self.closed.is_set() or self.closes(self.passed):
            self.closed.set()
            self.opened.wait()

    def open(self):
        self.opened.set()

    def __exit__(self, *_):
        self.open()
        super().__exit__()


class OneNode(Test):
    """Each test has a broker to save and an empty one."""

    def setUp(self):
        super().setUp()
        self.old = harness.Broker(config=QUICK_RETENTION).start()
        self.new = harness.Broker(config=QUICK_RETENTION).start()
        self.addCleanup(self.old.kill)
        self.addCleanup(self.new.kill)
        self.server, self.target = server_of(self.old), server_of(self.new)

    def create(self, name, *words):
        self.lnc(self.server, "topic", "create", name, *words)

    def next_second(self):
        time.sleep(1.1)  # states are told apart by seconds

    def test_each_state_comes_back_as_it_was(self):
        self.create("orders", "--partitions", "3", "--max-age", "7d")
        self.create("strict", "--durability", "written", "--setting", "cleanup.policy=compact")
        self.create("empty", "--partitions", "2")
        self.create("n" * 255)
        self.fill(self.server, "orders", 60, 3)
        self.fill(self.server, "strict", 20)
        self.fill(self.server, "n" * 255, 3)
        self.fill(self.server, "0", 5)
        for group, place in (("billing", "record:3"), ("audit", "latest")):
            self.lnc(self.server, "group", "reset", group, "-t", "orders", "--to", place, "--create")
        states = [content(self.server)]
        told = self.backup(self.server)
        self.assertEqual((told["topics"], told["partitions"], told["groups"]), (5, 8, 2))

        self.next_second()
        self.assertEqual(self.backup(self.server)["new_files"], 0)
        self.fill(self.server, "orders", 30, 3)
        self.lnc(self.server, "topic", "delete", "strict", "--yes")
        self.create("strict")  # another one of the same name
        self.fill(self.server, "strict", 4)
        self.lnc(self.server, "topic", "delete", "n" * 255, "--yes")
        self.create("late")
        self.fill(self.server, "late", 4)
        self.lnc(self.server, "topic", "add-partitions", "empty", "1")
        self.lnc(self.server, "group", "reset", "billing", "-t", "orders", "--to", "latest")
        states.append(content(self.server))
        self.next_second()
        told = self.backup(self.server)
        self.assertLess(told["new_records"], 60 * 50)

        listed = harness.lnc("--json", "backup", self.directory, "--list").json_lines()
        self.assertEqual([state["topics"] for state in listed], [5, 5, 5])
        self.assertIn("3 states", harness.lnc("backup", self.directory, "--verify").text)
        self.restore(self.target)
        self.assertEqual(content(self.target), states[1])
        with harness.Broker() as other:
            self.restore(server_of(other), "--at", listed[0]["state"])
            self.assertEqual(content(server_of(other)), states[0])
            other.crash()
            self.assertEqual(content(server_of(other)), states[0])
        # Files are their owner's, and none was left half written.
        for path in [self.directory, *self.files()]:
            self.assertEqual(os.stat(path).st_mode & 0o077, 0, path)
        self.assertFalse([path for path in self.files() if "unfinished" in path])

    def test_offsets_stay_the_same_when_retention_deleted_the_first_records(self):
        self.create("short", *SMALL_TOPIC)
        self.fill(self.server, "short", 60, sizes=((1_000_000, 7),))

        def start():
            (topic,) = self.lnc(self.server, "--json", "topic", "describe", "short").json_lines()
            return topic["partitions"][0]["start"]

        wait_for(start, lambda value: value > 0, every=0.2)
        self.lnc(self.server, "topic", "set", "short", *LARGE_TOPIC)  # the copy keeps all, too
        before = content(self.server)
        self.backup(self.server)
        self.restore(self.target)
        self.assertEqual(content(self.target), before)
        self.new.crash()
        self.target = server_of(self.new)
        self.assertEqual(content(self.target), before)
        # What is produced then follows.
        self.fill(self.target, "short", 1)
        saved = before[0]["short"][1][0][3]
        self.assertEqual(content(self.target)[0]["short"][1][0][3][:len(saved)], saved)

        # All records of the last state are deleted.
        self.lnc(self.server, "topic", "set", "short", *SMALL_TOPIC)
        self.fill(self.server, "short", 60, sizes=((1_000_000, 7),))
        wait_for(start, lambda value: value > saved[-1][0], every=0.2)
        self.lnc(self.server, "topic", "set", "short", *LARGE_TOPIC)
        self.backup(self.server)
        with harness.Broker() as other:
            self.restore(server_of(other))
            self.assertEqual(content(server_of(other)), content(self.server))

    def empty(self, server, topic):
        """Retention by age deletes all records. Returns where the topic begins then."""
        self.lnc(server, "topic", "set", topic, "--max-age", "1s")

        def log():
            (told,) = self.lnc(server, "--json", "topic", "describe", topic).json_lines()
            return told["partitions"][0]

        wait_for(log, lambda row: row["start"] == row["end"] > 0, seconds=300, every=0.2)
        self.lnc(server, "topic", "set", topic, "--max-age", "0")
        return log()["end"]

    def test_what_retention_removed_between_two_runs_is_named(self):
        self.create("ring")
        self.fill(self.server, "ring", 4, sizes=((100, 5),))
        self.assertEqual(self.backup(self.server, "--strict")["passed_over"], [])
        self.fill(self.server, "ring", 6, sizes=((100, 5),))
        self.empty(self.server, "ring")
        self.fill(self.server, "ring", 2, sizes=((100, 5),))
        self.next_second()
        outcome = self.lnc(self.server, "--json", "--quiet", "backup", self.directory)
        self.assertIn("passed over 30 records (partition 0, records 20 to 49): retention",
                      outcome.errors)
        (gap,) = outcome.json_lines()[-1]["passed_over"]
        gap.pop("reason")
        self.assertEqual(gap, {"topic": "ring", "partition": 0, "from": 20, "to": 49, "records": 30})
        # It is no news for the next run, and the states go on saying it.
        self.next_second()
        self.assertEqual(self.backup(self.server, "--strict")["passed_over"], [])
        outcome = self.lnc(self.target, "--json", "restore", self.directory, "--strict", code=INCOMPLETE)
        self.assertIn("records 20 to 49", outcome.errors)
        self.assertEqual(outcome.json_lines()[-1]["passed_over"][0]["records"], 30)
        self.assertEqual(content(self.target), content(self.server))
        # Also when runs between them left the topic out.
        self.next_second()
        self.backup(self.server, "--except", "ring")
        self.fill(self.server, "ring", 1, sizes=((100, 5),))
        self.empty(self.server, "ring")
        self.next_second()
        outcome = self.lnc(self.server, "backup", self.directory, "--strict", code=INCOMPLETE)
        self.assertIn("records 60 to 64", outcome.errors)

    def test_what_retention_removed_from_new_topics_and_partitions_is_named(self):
        self.create("wider")
        self.backup(self.server, "--strict")
        self.lnc(self.server, "topic", "add-partitions", "wider", "1")
        self.create("fresh")
        for topic, partition in (("wider", 1), ("fresh", 0)):
            self.lnc(self.server, "produce", "--topic", topic, "--partition", partition, "--data", "x")
            self.lnc(self.server, "topic", "set", topic, "--max-age", "1s")
            wait_for(lambda topic=topic: self.lnc(self.server, "--json", "topic", "describe", topic).json_lines(),
                     lambda rows: rows[0]["partitions"][-1]["start"] > 0, every=0.2)
        outcome = self.lnc(self.server, "--json", "backup", self.directory, "--strict", code=INCOMPLETE)
        self.assertCountEqual([(gap["topic"], gap["partition"], gap["records"])
                               for gap in outcome.json_lines()[-1]["passed_over"]],
                              [("wider", 1, 1), ("fresh", 0, 1)])

    def test_retention_empties_a_partition_during_the_run(self):
        self.create("short")
        self.create("kept")
        self.fill(self.server, "short", 3, sizes=((100, 5),))
        self.fill(self.server, "kept", 3)
        with HeldFetch(self.old.address(), lambda: self.empty(self.server, "short")) as proxy:
            outcome = self.lnc(proxy.server, "--json", "backup", self.directory)
        self.assertIn("records 0 to 14", outcome.errors)
        self.restore(self.target)
        for topic in ("short", "kept"):  # their policies changed meanwhile
            self.assertEqual(content(self.target)[0][topic][1], content(self.server)[0][topic][1])

    def test_resume_knows_a_topic_that_retention_has_emptied(self):
        self.create("orders")
        self.fill(self.server, "orders", 5)
        self.backup(self.server)
        self.restore(self.target)
        end = self.empty(self.target, "orders")
        self.assertEqual(self.restore(self.target, "--resume")["sent_bytes"], 0)
        self.assertEqual(content(self.target)[0]["orders"][1][0][0], end)
        self.assertIn("lacks the oldest saved records of 1 partition",
                      self.lnc(self.target, "restore", self.directory, "--resume").errors)

    def test_offsets_with_more_metadata_than_a_request_holds_are_restored(self):
        self.create("orders", "--partitions", "40")
        offsets = raw.listed([struct.pack(">iqi", each, 0, -1) + raw.text("m" * 4000) for each in range(40)])
        commit = raw.text("wordy") + struct.pack(">i", -1) + raw.text("") + raw.listed([raw.text("orders") + offsets])
        wait_for(lambda: raw.ask(self.old.address(), 8, 6, commit).read().endswith(b"\0\0"))
        self.backup(self.server)
        self.restore(self.target)
        self.assertEqual(len(content(self.target)[1]["wordy"]), 40)

    def test_a_state_from_a_clock_that_was_ahead_does_not_hide_later_ones(self):
        self.create("orders")
        counts = []
        for ahead in (False, True, False):
            self.fill(self.server, "orders", 2)
            self.backup(self.server)
            counts.append(len(content(self.server)[0]["orders"][1][0][3]))
            states = os.path.join(self.directory, "states")
            if ahead:  # the time is that of the name
                os.rename(os.path.join(states, sorted(os.listdir(states))[-1]),
                          os.path.join(states, "20990101T000000Z.jsonl"))
            self.next_second()
        outcome = self.lnc(self.target, "restore", self.directory, "--at", "-0s")
        self.assertIn("dated 2099-01-01T00:00:00Z", outcome.errors)
        self.assertEqual(content(self.target), content(self.server))
        self.backup(self.server, "--keep", "2")  # the newest runs, whatever their times
        listed = harness.lnc("--json", "backup", self.directory, "--list").json_lines()
        self.assertFalse([state for state in listed if state["state"].startswith("2099")])

    def test_a_target_that_takes_smaller_batches_is_asked_first(self):
        self.create("large")
        self.fill(self.server, "large", 1, sizes=((3 << 20, 5),))
        self.backup(self.server)
        exported = os.path.join(harness.temp_dir(), "large.lnct")
        self.lnc(self.server, "export", "large", "-o", exported)
        with harness.Broker(config="[network]\nmax_frame_bytes = 1048576\n") as small:
            for words in (("restore", self.directory), ("restore", self.directory, "--no-verify"),
                          ("import", exported, "--topic", "large")):
                outcome = self.lnc(server_of(small), *words, code=FAILED)
                self.assertIn("network.max_frame_bytes to at least 3145728", outcome.errors)
                self.assertEqual(list(content(server_of(small))[0]), ["0"])

    def test_a_backup_is_no_stream(self):
        outcome = self.lnc(self.server, "backup", "-", code=2)
        self.assertIn("lnc export", outcome.errors)

    def test_the_default_topic_begins_at_0_again(self):
        small = harness.SMALL_SEGMENTS + "[retention]\nmax_bytes = 16777216\n"
        with harness.Broker(config=small) as old:
            server = server_of(old)
            self.fill(server, "0", 60, sizes=((1_000_000, 7),))
            wait_for_retention(server, "0")
            old.stop()
            old.config_path = None  # no limit: nothing goes any more
            server = server_of(old.start())
            for group, place in (("all", "latest"), ("first", "earliest")):
                self.lnc(server, "group", "reset", group, "-t", "0", "--to", place, "--create")
            topics, groups = content(server)
            self.backup(server)
        ((start, record, end, saved),) = topics["0"][1]
        told = self.lnc(self.target, "restore", self.directory)
        self.assertIn("begins at offset 0 again", told.errors)
        moved = [(offset - start, number - record, *more) for offset, number, *more in saved]
        topics, now = content(self.target)
        self.assertEqual(topics["0"][1], [(0, 0, end - start, moved)])
        self.assertEqual(now, {group: [(topic, partition, at - start, number - record)
                                       for topic, partition, at, number in positions]
                               for group, positions in groups.items()})
        self.assertEqual(self.restore(self.target, "--resume")["sent_bytes"], 0)

    def test_a_released_version_whose_upgrade_is_not_finished(self):
        root = harness.temp_dir()
        released_data_test.unpack("b5a2e1e/lone.tar.xz", root)
        with harness.Broker(root=root, data_dir=os.path.join(root, "lone")) as older:
            before = content(server_of(older))
            self.backup(server_of(older))
            self.restore(self.target)
            self.assertEqual(content(self.target), before)

            self.create("short", *SMALL_TOPIC)
            self.fill(self.server, "short", 60, sizes=((1_000_000, 7),))
            wait_for_retention(self.server, "short")
            self.lnc(self.server, "topic", "set", "short", *LARGE_TOPIC)
            self.directory += "2"
            self.backup(self.server)
            with older.client() as client:
                refused = self.assert_refused("UNSUPPORTED", client.command, 0x31,
                                              b'{"name":"short","begins":[[7,1]]}')
                self.assertIn("lnc cluster upgrade --finish", refused.text)
            outcome = self.restore(server_of(older), code=FAILED)
            self.assertIn("lnc cluster upgrade --finish", outcome.errors)
            self.assertEqual(content(server_of(older)), before)
            self.lnc(server_of(older), "cluster", "upgrade", "--finish")
            self.restore(server_of(older))
            self.assertEqual(content(server_of(older))[0]["short"], content(self.server)[0]["short"])

    def test_settings_wait_for_the_end_of_an_upgrade(self):
        root = harness.temp_dir()
        released_data_test.unpack("ab4d1c9/lone.tar.xz", root)
        self.create("compacted", "--setting", "cleanup.policy=compact")
        self.backup(self.server)
        with harness.Broker(root=root, data_dir=os.path.join(root, "lone")) as older:
            before = content(server_of(older))
            outcome = self.restore(server_of(older), code=FAILED)
            self.assertIn("settings", outcome.errors)
            self.assertIn("lnc cluster upgrade --finish", outcome.errors)
            self.assertEqual(content(server_of(older)), before)
            self.lnc(server_of(older), "cluster", "upgrade", "--finish")
            self.restore(server_of(older))
            self.assertEqual(content(server_of(older))[0]["compacted"][0]["settings"],
                             {"cleanup.policy": "compact"})

    def test_an_import_keeps_the_start_of_an_exported_partition(self):
        self.create("short", *SMALL_TOPIC)
        self.fill(self.server, "short", 60, sizes=((1_000_000, 7),))
        wait_for_retention(self.server, "short")
        self.lnc(self.server, "topic", "set", "short", *LARGE_TOPIC)
        self.backup(self.server)
        path = os.path.join(harness.temp_dir(), "short.lnct")
        self.lnc(self.server, "export", "short", "-o", path)
        outcome = self.lnc(self.target, "import", path, "--topic", "short")
        self.assertNotIn("differ", outcome.errors)
        self.assertEqual(content(self.target)[0]["short"], content(self.server)[0]["short"])
        # A file of a backup is such an export.
        outcome = self.lnc(self.target, "import", self.files()[0], "--topic", "again")
        self.assertEqual(content(self.target)[0]["again"][1], content(self.server)[0]["short"][1])

    def test_what_is_there_is_not_touched(self):
        for name in ("one", "two"):
            self.create(name)
            self.fill(self.server, name, 5)
        self.backup(self.server)
        saved = content(self.server)
        with self.new.client() as client:
            client.ingest(b"mine", client.create("two")["id"])
        before = content(self.target)
        outcome = self.restore(self.target, code=FAILED)
        self.assertIn("topic 'two' exists", outcome.errors)
        self.assertIn("lnc topic delete", outcome.errors)
        self.assertEqual(content(self.target), before)
        outcome = self.restore(self.target, "--resume", code=FAILED)
        self.assertIn("'two' has records that are not in the backup", outcome.errors)
        self.assertEqual(content(self.target), before)
        told = self.restore(self.target, "--dry-run", "--except", "two")
        self.assertTrue(told["dry_run"])
        self.assertEqual(content(self.target), before)
        self.lnc(self.target, "restore", "--topic", "one", self.directory)
        self.assertEqual(content(self.target)[0]["one"], saved[0]["one"])
        self.assertEqual(content(self.target)[0]["two"], before[0]["two"])
        self.assertEqual(self.restore(self.target, "--topic", "three", code=NOT_FOUND).code, 3)

    def test_damaged_and_missing_files(self):
        self.create("a")
        self.fill(self.server, "a", 10)
        self.create("b")
        self.fill(self.server, "b", 10)
        saved = content(self.server)
        self.backup(self.server)
        path = self.files()[0]
        flip(path, self.rng.randrange(os.path.getsize(path)))
        outcome = harness.lnc("backup", self.directory, "--verify")
        self.assertEqual(outcome.code, DAMAGED, outcome)
        self.assertIn(path, outcome.errors)
        outcome = self.restore(self.target, code=DAMAGED)
        self.assertIn(path, outcome.errors)
        self.assertEqual(list(content(self.target)[0]), ["0"])
        # As the message says: it is deleted, and the next run saves its records again.
        os.unlink(path)
        self.assertEqual(harness.lnc("backup", self.directory, "--verify").code, DAMAGED)
        self.next_second()
        self.assertEqual(self.backup(self.server)["new_files"], 1)
        self.assertEqual(harness.lnc("backup", self.directory, "--verify").code, DONE)
        self.restore(self.target)
        self.assertEqual(content(self.target), saved)
        # A state that is damaged, and one of a newer version.
        states = os.path.join(self.directory, "states")
        newest = os.path.join(states, sorted(os.listdir(states))[-1])
        with open(newest, "r+b") as file:
            file.truncate(os.path.getsize(newest) - 10)
        self.assertEqual(self.restore(self.target, "--dry-run", code=DAMAGED).code, DAMAGED)
        with open(newest, "w", encoding="ascii") as file:
            file.write('{"lance_backup":4}\n')
        for outcome in (self.restore(self.target, "--dry-run", code=FAILED),
                        self.backup(self.server, code=FAILED)):
            self.assertIn("a newer lnc wrote", outcome.errors)

    def test_old_states_go_with_the_files_that_only_they_need(self):
        self.create("kept")
        self.create("gone")
        self.fill(self.server, "kept", 5)
        self.fill(self.server, "gone", 5)
        self.backup(self.server)
        self.lnc(self.server, "topic", "delete", "gone", "--yes")
        for _ in range(3):
            self.next_second()
            self.fill(self.server, "kept", 5)
            told = self.backup(self.server, "--keep", "2")
        self.assertEqual(told["removed_states"], 1)
        self.assertEqual(len(harness.lnc("--json", "backup", self.directory, "--list").json_lines()), 2)
        self.assertFalse([path for path in self.files() if "gone" in path])
        self.assertEqual(harness.lnc("backup", self.directory, "--verify").code, DONE)
        self.restore(self.target)
        self.assertEqual(content(self.target), content(self.server))

    def test_many_short_files_become_one(self):
        self.create("slow")
        for _ in range(18):
            self.fill(self.server, "slow", 1)
            self.backup(self.server, "--keep", "1")
        self.assertLess(len(self.files()), 16)
        self.restore(self.target)
        self.assertEqual(content(self.target), content(self.server))

    def test_resume_does_not_move_committed_offsets_back(self):
        self.create("orders", "--partitions", "2")
        self.fill(self.server, "orders", 40, 2)
        for group in ("billing", "audit"):
            self.lnc(self.server, "group", "reset", group, "-t", "orders", "--to", "record:1",
                     "--create")
        self.backup(self.server)
        self.restore(self.target)
        self.lnc(self.target, "group", "reset", "billing", "-t", "orders", "--to", "latest")
        self.lnc(self.target, "group", "reset", "audit", "-t", "orders", "--to", "earliest")
        before = content(self.target)[1]
        outcome = self.lnc(self.target, "restore", self.directory, "--resume")
        self.assertIn("'billing' keeps its committed offsets in 2 partitions", outcome.errors)
        self.assertNotIn("'audit'", outcome.errors)
        after = content(self.target)[1]
        self.assertEqual(after["billing"], before["billing"])
        self.assertEqual(after["audit"], content(self.server)[1]["audit"])

    def test_a_damaged_short_file_is_saved_again(self):
        self.create("slow")
        for _ in range(16):
            self.fill(self.server, "slow", 1)
            self.backup(self.server)
        path = self.files()[2]
        flip(path, os.path.getsize(path) // 2)
        self.fill(self.server, "slow", 1)
        outcome = self.lnc(self.server, "backup", self.directory)
        self.assertIn(path + " is damaged", outcome.errors)
        self.assertIn("saved again", outcome.errors)
        self.fill(self.server, "slow", 1)
        self.assertNotIn("damaged", self.lnc(self.server, "backup", self.directory).errors)
        self.restore(self.target)
        self.assertEqual(content(self.target), content(self.server))
        outcome = harness.lnc("backup", self.directory, "--verify")
        self.assertEqual(outcome.code, DAMAGED)  # of the earlier states
        self.assertIn(path, outcome.errors)

    def test_complete_files_are_used_after_retention_deleted_their_first_records(self):
        self.create("short")
        self.fill(self.server, "short", 60, sizes=((1_000_000, 7),))
        self.backup(self.server)
        states = os.path.join(self.directory, "states")
        for name in os.listdir(states):  # as an interruption before the end leaves it
            os.unlink(os.path.join(states, name))
        self.lnc(self.server, "topic", "set", "short", "--max-bytes", "40MB")
        self.fill(self.server, "short", 5, sizes=((1_000_000, 7),))
        wait_for_retention(self.server, "short")
        self.lnc(self.server, "topic", "set", "short", *LARGE_TOPIC)
        self.assertEqual(self.backup(self.server)["new_bytes"], 5_000_000)
        self.restore(self.target)
        self.assertEqual(content(self.target), content(self.server))

    def test_groups_and_tees_of_an_empty_default_topic(self):
        self.create("copy")
        self.lnc(self.server, "tee", "create", "0", "--to", "copy")
        self.lnc(self.server, "group", "reset", "reader", "-t", "0", "--to", "earliest", "--create")
        self.backup(self.server)
        self.fill(self.target, "0", 3)  # of another client, and no obstacle
        told = self.restore(self.target)
        self.assertEqual(told["commands_left"],
                         ["lnc tee create 0 --partition 0 --to copy --offset 0"])
        self.assertEqual(content(self.target)[1], content(self.server)[1])
        self.assertEqual(self.restore(self.target, "--resume")["sent_bytes"], 0)

    def test_a_batch_that_repair_marked_as_lost(self):
        self.create("torn")
        self.create("whole")
        self.fill(self.server, "torn", 5, sizes=((1000, 5),))
        self.fill(self.server, "whole", 5)
        self.old.stop()
        (path,) = [path for path in self.old.segments() if "/torn/" in path]
        flip(path, 2 * (112 + 1000) + 500)
        self.old.start()
        self.server = server_of(self.old)
        outcome = self.backup(self.server, code=DAMAGED)
        self.assertIn("repair it", outcome.errors)
        self.old.stop()
        self.assertEqual(harness.lnc("segment", "repair", path).code, DONE)
        self.old.start()
        self.server = server_of(self.old)
        outcome = self.backup(self.server, code=DAMAGED)
        self.assertIn("lost for good", outcome.errors)
        self.assertIn("--except torn", outcome.errors)
        self.assertNotIn("repair it", outcome.errors)
        self.backup(self.server, "--except", "torn")

        # As the documentation says.
        self.create("rest")
        self.lnc(self.server, "tee", "create", "torn", "--to", "rest")

        def tee():
            (row,) = self.lnc(self.server, "--json", "tee", "list").json_lines()
            return row

        wait_for(lambda: tee().get("problem", ""), lambda text: "continue at offset 3000" in text,
                 every=0.2)
        self.lnc(self.server, "tee", "rewind", str(tee()["id"]), "--to", "3000")
        wait_for(lambda: tee()["offset"], equals=5000, every=0.2)
        with self.old.client() as client:
            ids = {topic["name"]: topic["id"] for topic in client.list()}
            self.assertEqual(client.read(ids["rest"], 0, 4000), client.read(ids["torn"], 0, 2000) +
                             client.read(ids["torn"], 3000, 5000))

    def test_wrong_directories(self):
        outcome = self.lnc(self.target, "restore", self.directory, code=NOT_FOUND)
        self.assertIn("has no backup", outcome.errors)
        self.backup(self.server)
        outcome = self.lnc(self.target, "backup", self.directory, code=FAILED)
        self.assertIn("another cluster", outcome.errors)
        other = harness.temp_dir()
        with open(os.path.join(other, "mine"), "w", encoding="ascii") as file:
            file.write("x")
        self.assertIn("other files", self.lnc(self.server, "backup", other, code=FAILED).errors)
        self.assertEqual(os.listdir(other), ["mine"])
        unmounted = os.path.join(other, "disk", "saved")
        self.assertIn("mount", self.lnc(self.server, "backup", unmounted, code=NOT_FOUND).errors)
        outcome = self.lnc("127.0.0.1:1", "backup", self.directory, code=UNAVAILABLE)
        self.assertEqual(len(harness.lnc("--json", "backup", self.directory, "--list").json_lines()), 1)

    def start(self, server, *words):
        return subprocess.Popen([harness.program("lnc"), "--server", server, *words],
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def test_interrupted_runs_go_on(self):
        self.create("large")
        self.fill(self.server, "large", 100, sizes=((4 << 20, 3),))  # more than one file
        saved = content(self.server)
        with Gate(self.old.address(),
                  lambda _: any(name.endswith(".lnct") for name in self.files())) as gate:
            running = self.start(gate.server, "backup", self.directory)
            wait_for(gate.closed.is_set, seconds=300)
            second = self.lnc(self.server, "backup", self.directory, code=UNAVAILABLE)
            self.assertIn("another lnc", second.errors)
            running.send_signal(signal.SIGKILL)
            running.communicate()
        self.assertEqual(harness.lnc("--json", "backup", self.directory, "--list").text, "")
        told = self.backup(self.server)
        whole = sum(batch[2] for log in saved[0]["large"][1] for batch in log[3])
        self.assertLess(told["new_records"], whole)  # finished files were not read again

        for how in (signal.SIGINT, signal.SIGKILL):
            before = self.sent()
            with Gate(self.new.address(), lambda passed: passed > 60 << 20) as gate:
                running = self.start(gate.server, "restore", self.directory, *(
                    () if how == signal.SIGINT else ("--resume",)))
                wait_for(self.sent, lambda sent, enough=before + (50 << 20): sent > enough,
                         seconds=300, every=0.01)
                running.send_signal(how)
                gate.open()
                _, errors = running.communicate()
            self.assertNotEqual(running.returncode, DONE)
            if how == signal.SIGINT:
                self.assertIn(b"--resume", errors)
        self.assertIn("--resume", self.restore(self.target, code=FAILED).errors)
        told = self.restore(self.target, "--resume")
        self.assertLess(told["sent_bytes"], told["bytes"])
        self.assertEqual(content(self.target), saved)
        self.assertEqual(self.restore(self.target, "--resume")["sent_bytes"], 0)

    def test_resume_begins_when_the_batches_of_a_killed_restore_are_stored(self):
        self.create("orders")
        self.fill(self.server, "orders", 40, sizes=((1000, 5),))
        self.lnc(self.server, "group", "reset", "billing", "-t", "orders", "--to", "record:7",
                 "--create")
        saved = content(self.server)
        self.backup(self.server)
        with self.old.client() as client:
            (log,) = [topic["id"] for topic in client.list()]
            batches = [(payload, records) for _, _, records, payload in client.batches(log)]

        with self.new.client() as client:
            log = client.create("orders")["id"]
            for payload, records in batches[:10]:
                client.ingest(payload, log, records=records)

            def store_late():
                for payload, records in batches[10:20]:
                    time.sleep(0.1)
                    client.ingest(payload, log, records=records)

            late = threading.Thread(target=store_late)
            late.start()
            try:
                self.restore(self.target, "--resume")
            finally:
                late.join()
        self.assertEqual(content(self.target), saved)

    def test_a_restore_that_another_client_disturbs_does_not_advise_to_run_it_again(self):
        self.create("orders")
        self.fill(self.server, "orders", 60, sizes=((1_000_000, 7),))
        self.backup(self.server)
        with Gate(self.new.address(), lambda passed: passed > 10_000_000) as gate:
            running = self.start(gate.server, "--json", "restore", self.directory)
            wait_for(gate.closed.is_set, seconds=300)
            with self.new.client() as client:
                client.ingest(b"mine", client.list()[0]["id"])
            gate.open()
            out, errors = running.communicate()
        outcome = harness.Outcome(running.returncode, out, errors)
        self.assertEqual(outcome.code, FAILED, outcome)
        self.assertIn("another client writes to it", outcome.errors)
        self.assertNotIn("run it again", outcome.errors)
        # As the message says.
        self.lnc(self.target, "topic", "delete", "orders", "--yes")
        self.restore(self.target, "--resume")
        self.assertEqual(content(self.target), content(self.server))

    def sent(self):
        outcome = harness.lnc("--json", "topic", "describe", "large", server=self.target)
        return sum(log["end"] for log in outcome.json_lines()[0]["partitions"]) \
            if outcome.code == DONE else 0

    def test_under_running_producers(self):
        self.create("busy", "--partitions", "2")
        stopping = threading.Event()

        def produce():
            with self.old.client() as client:
                (topic,) = self.lnc(self.server, "--json", "topic", "describe", "busy").json_lines()
                logs = [log["log_id"] for log in topic["partitions"]]
                number = 0
                while not stopping.is_set():
                    client.ingest(b"%08d" % number, logs[number % 2])
                    number += 1

        producer = threading.Thread(target=produce)
        producer.start()
        try:
            for _ in range(3):
                self.next_second()
                self.lnc(self.server, "group", "reset", "reader", "-t", "busy", "--to", "latest",
                         "--create")
                self.backup(self.server)
        finally:
            stopping.set()
            producer.join()
        self.restore(self.target)
        topics, groups = content(self.target)
        original = content(self.server)[0]["busy"][1]
        for (*_, saved), (*_, all_of_it) in zip(topics["busy"][1], original, strict=True):
            self.assertEqual(saved, all_of_it[:len(saved)])
            self.assertGreater(len(saved), 0)
        for _, partition, committed, _ in groups["reader"]:
            self.assertLessEqual(committed, topics["busy"][1][partition][2])

    def test_thousands_of_partitions_without_news(self):
        for number in range(10):
            self.create(f"wide{number}", "--partitions", "300")
        self.fill(self.server, "wide0", 400, 300, sizes=((10, 1),))
        self.backup(self.server)
        before = self.old.metrics().value("lance_read_bytes_total")
        with CountedRequests(self.old.address()) as counted:
            self.assertEqual(self.backup(counted.server)["new_files"], 0)
        # One for each partition that has records, at most, and a few for all others together.
        self.assertGreater(counted.requests, 10)
        self.assertLess(counted.requests, 400)
        self.assertEqual(self.old.metrics().value("lance_read_bytes_total"), before)

    def test_a_full_disk(self):
        self.create("more")
        self.fill(self.server, "more", 40, sizes=((1_000_000, 1),))

        def limit():
            import resource
            resource.setrlimit(resource.RLIMIT_FSIZE, (10 << 20, 10 << 20))
            signal.signal(signal.SIGXFSZ, signal.SIG_IGN)

        done = subprocess.run([harness.program("lnc"), "--server", self.server, "backup",
                               self.directory], preexec_fn=limit, capture_output=True, check=False)
        self.assertEqual(done.returncode, FAILED, done)
        self.assertIn(self.directory.encode(), done.stderr)
        self.assertIn(b"no new state", done.stderr)
        self.assertEqual(self.files(), [])
        self.backup(self.server)


class Tees(Test):
    def test_the_tee_into_a_restored_topic_is_rewound(self):
        with harness.Broker() as node:
            server = server_of(node)

            def write_and_copy(value):
                self.lnc(server, "produce", "--topic", "orders", "--data", value)
                end = content(server)[0]["orders"][1][0][2]
                wait_for(lambda: self.lnc(server, "--json", "tee", "list").json_lines()[0]["offset"], equals=end)

            self.lnc(server, "topic", "create", "orders")
            self.lnc(server, "tee", "create", "orders", "--to", "copy")
            write_and_copy("saved")
            self.backup(server)
            write_and_copy("later")
            self.lnc(server, "topic", "delete", "copy", "--yes")
            self.run_printed(self.restore(server, "--topic", "copy")["commands_left"], LANCE_SERVER=server)
            wait_for(lambda: self.lnc(server, "consume", "--topic", "copy").text, equals="saved\nlater\n")

    def test_the_printed_commands_continue_where_each_tee_was(self):
        """Also for the default topic, whose offsets move, and for words that a shell takes apart."""
        small = harness.SMALL_SEGMENTS + "[retention]\nmax_bytes = 16777216\n"
        old, new = harness.Broker(config=small).start(), harness.Broker().start()
        self.addCleanup(old.kill)
        self.addCleanup(new.kill)
        server, target = server_of(old), server_of(new)
        prefix = "-eu 'x' $HOME"
        self.fill(server, "0", 60, sizes=((1_000_000, 7),))
        wait_for_retention(server, "0")
        for name in ("orders", "copy"):
            self.lnc(server, "topic", "create", name, "--partitions", "2")
        self.fill(server, "orders", 40, 2)
        with socket.socket() as nobody:  # its port refuses connections, so this tee stays where it is
            nobody.bind(("127.0.0.1", 0))
            sink = "http://127.0.0.1:%d/a?b=c&d" % nobody.getsockname()[1]
            self.lnc(server, "tee", "create", "orders", "--to", "copy")
            self.lnc(server, "tee", "create", "0", "--to", sink, "--offset", "latest",
                     "--filter=" + prefix, "--sample", "0.0123%")

            def copied(where):
                topics = content(where)[0]
                return topics["copy"][1] == topics["orders"][1]

            wait_for(lambda: copied(server), every=0.2)

            def tees(where):
                return [[row.get(key) for key in ("topic", "partition", "to", "key_prefix", "sample",
                                                  "offset")]
                        for row in self.lnc(where, "--json", "tee", "list").json_lines()]

            def ends():
                return [end for _, _, end, _ in content(server)[0]["orders"][1]]

            wait_for(lambda: [offset for *_, offset in tees(server)[:2]] == ends(), every=0.2)
            before = tees(server)
            self.backup(server)
            told = self.restore(target)
            self.assertEqual(len(told["commands_left"]), 3)
            self.run_printed(told["commands_left"], LANCE_SERVER=target)
            before[2][-1] -= content(server)[0]["0"][1][0][0]
            self.assertEqual(tees(target), before)
            self.fill(target, "orders", 40, 2)
            wait_for(lambda: copied(target), every=0.2)


class Protected(Test):
    """Rules and tokens."""

    CONFIG = harness.SMALL_SEGMENTS + "[auth]\nenabled = true\n"

    def broker(self, first="root", more=""):
        broker = harness.Broker(config=self.CONFIG + more)
        os.makedirs(broker.data_dir, exist_ok=True)
        tokens = os.path.join(broker.data_dir, "tokens")
        made = harness.lnc("token", "create", first, "--file", tokens)
        self.assertEqual(made.code, DONE, made)
        broker.secret = os.path.join(broker.root, "root.token")
        with open(broker.secret, "w", encoding="ascii") as file:
            file.write(made.text)
        self.addCleanup(broker.kill)
        return broker.start()

    def asked(self, broker, *words, token=None, code=DONE):
        return self.lnc(server_of(broker), "--token-file", token or broker.secret, *words, code=code)

    def rules(self, broker):
        return sorted(self.asked(broker, "acl", "list", "--cluster").text.splitlines())

    def save_rules(self, *rules):
        """A backup in which the administrator's rules, those of token:root, are the last ones."""
        old = self.broker()
        self.asked(old, "topic", "create", "orders")
        self.asked(old, "acl", "allow", "token:root", "all", "*", "--cluster")
        for rule in rules:
            self.asked(old, "acl", "allow", *rule, "--cluster")
        self.asked(old, "acl", "allow", "token:root", "group", "billing", "--cluster")
        self.asked(old, "backup", self.directory)
        return self.rules(old)

    def test_rules_before_the_administrator_s_are_restored(self):
        saved = self.save_rules(("*", "consume", "public-*"), ("cert:shop", "produce", "orders"))
        new = self.broker()
        (*_, told) = self.asked(new, "--json", "restore", self.directory).json_lines()
        self.assertEqual((told["rules"], told["commands_left"]), (4, []))
        self.assertEqual(self.rules(new), saved)

    def test_another_administrator_keeps_a_rule_beside_the_saved_ones(self):
        saved = self.save_rules(("*", "consume", "public-*"), ("token:other", "admin", "*"))
        new = self.broker("first")
        told = self.asked(new, "--json", "restore", self.directory)
        self.assertIn("your own admin rights", told.errors)
        self.assertEqual(told.json_lines()[-1]["commands_left"], [])
        self.assertEqual(self.rules(new), sorted([*saved, "token:first  all  *"]))
        told = self.asked(new, "--json", "restore", self.directory, "--resume").json_lines()[-1]
        self.assertEqual((told["rules"], told["commands_left"]), (0, []))

    def test_no_client_reads_records_before_their_acls_are_set(self):
        old, new = self.broker(), self.broker("first")
        for topic in ("news", "salaries"):
            self.asked(old, "topic", "create", topic)
            self.asked(old, "produce", "-t", topic, "--data", topic)
        for group in ("busy", "idle"):
            self.asked(old, "group", "reset", group, "-t", "news", "--to", "latest", "--create")
        for resource in (("cluster", "kafka-cluster"), ("topic", "*"), ("group", "*")):
            self.asked(old, "acl", "add", "User:root", "all", *resource)
        self.asked(old, "acl", "add", "User:shop", "read", "topic", "news")
        self.asked(old, "backup", self.directory)
        shop = os.path.join(new.root, "shop.token")
        with open(shop, "w", encoding="ascii") as file:
            file.write(self.asked(new, "token", "create", "shop", "--cluster").text)
        self.asked(new, "topic", "create", "news")
        member = subprocess.Popen([harness.program("lnc"), "-s", server_of(new), "--token-file", new.secret,
                                   "consume", "-t", "news", "--group", "busy", "--follow"],
                                  stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(member.wait)
        self.addCleanup(member.kill)
        wait_for(lambda: [each.get("members") for each in new.lnc(
            "--token-file", new.secret, "--json", "group", "describe", "busy").json_lines()], any)
        self.assertIn("group 'busy' takes no offsets", self.asked(new, "restore", self.directory, code=1).errors)
        self.asked(new, "group", "describe", "idle")
        self.asked(new, "consume", "-t", "salaries", token=shop, code=REFUSED)
        member.terminate()
        member.wait()
        self.asked(new, "restore", self.directory, "--resume")
        self.asked(new, "consume", "-t", "salaries", token=shop, code=REFUSED)
        self.assertEqual(self.asked(new, "consume", "-t", "news", token=shop).text, "news\n")

    def test_a_topic_that_an_acl_hides_is_not_left_out_in_silence(self):
        old = self.broker()
        self.asked(old, "acl", "allow", "token:root", "all", "*", "--cluster")
        self.asked(old, "acl", "allow", "token:nightly", "consume,admin", "*", "--cluster")
        nightly = os.path.join(old.root, "nightly.token")
        with open(nightly, "w", encoding="ascii") as file:
            file.write(self.asked(old, "token", "create", "nightly", "--cluster").text)
        for topic in ("news", "salaries"):
            self.asked(old, "topic", "create", topic)
            self.asked(old, "produce", "-t", topic, "--data", topic)

        def backup(*words, code=DONE):
            return self.asked(old, "--json", "backup", self.directory, "--keep", "1", *words, token=nightly, code=code)

        self.assertEqual(backup("--strict").json_lines()[-1]["hidden"], [])
        self.asked(old, "acl", "add", "User:nightly", "all", "topic", "salaries", "--deny")
        self.assertIn("'salaries'", backup(code=REFUSED).errors)
        self.asked(self.broker(), "restore", self.directory, "--topic", "salaries")
        self.asked(old, "topic", "delete", "news", "--yes")
        self.assertIn("lacks the topics that your user may not see", backup("--except", "salaries").errors)
        self.assertEqual(backup("--strict", code=INCOMPLETE).json_lines()[-1]["hidden"], ["topics"])

    def test_the_commands_for_tokens_keep_their_expiry(self):
        old = self.broker()
        for name, lifetime in (("gone", "1s"), ("day", "1d")):
            self.asked(old, "token", "create", name, "--cluster", "--expires", lifetime)
        self.asked(old, "backup", self.directory)
        time.sleep(2)
        (command,) = self.asked(self.broker(), "--json", "restore", self.directory).json_lines()[-1]["commands_left"]
        self.assertRegex(command, r"^lnc token create day --cluster --expires 8\d{4}s$")

    def test_users_with_passwords_get_a_command_and_idle_principals_a_warning(self):
        old, new = self.broker(), self.broker(more='principals = "legacy"\n')
        self.asked(old, "topic", "create", "orders")
        self.asked(old, "acl", "allow", "token:root", "all", "*", "--cluster")
        self.asked(old, "acl", "add", "User:CN=Jane Doe", "read", "topic", "orders")
        made = old.lnc("--token-file", old.secret, "user", "set", "Ann Lee", "--from", "-",
                       stdin=b"open sesame\n")
        self.assertEqual(made.code, DONE, made)
        self.asked(old, "backup", self.directory)
        told = self.asked(new, "--json", "restore", self.directory)
        self.assertEqual(told.json_lines()[-1]["commands_left"], ["lnc user set 'Ann Lee'"])
        self.assertIn("matches no client in this cluster", told.errors)
        self.assertIn("such as 'User:CN=Jane Doe', count in this cluster",
                      self.asked(self.broker(), "restore", self.directory).errors)

    def test_rules_come_back_and_secrets_do_not(self):
        old, new = self.broker(), self.broker()
        asked = self.asked
        asked(old, "topic", "create", "orders")
        asked(old, "acl", "allow", "token:root", "all", "*", "--cluster")
        asked(old, "acl", "allow", "token:shop", "produce,consume", "orders", "--cluster")
        shop = os.path.join(old.root, "shop.token")
        with open(shop, "w", encoding="ascii") as file:
            file.write(asked(old, "token", "create", "shop", "--cluster").text)
        outcome = asked(old, "backup", self.directory, token=shop, code=REFUSED)
        self.assertIn("lnc acl allow", outcome.errors)
        ops = os.path.join(old.root, "ops.token")  # may not read records
        with open(ops, "w", encoding="ascii") as file:
            file.write(asked(old, "token", "create", "ops", "--cluster").text)
        asked(old, "acl", "allow", "token:ops", "admin", "*", "--cluster")
        self.assertEqual(old.lnc("--token-file", old.secret, "produce", "-t", "orders",
                                 stdin=b"an order\n").code, 0)
        outcome = asked(old, "backup", self.directory, token=ops, code=REFUSED)
        self.assertIn("'orders/0'", outcome.errors)
        asked(old, "token", "revoke", "ops", "--cluster")
        asked(old, "quota", "set", "token:shop", "--ingest", "5MiB")
        asked(old, "backup", self.directory)
        with open(shop, encoding="ascii") as file:
            secret = file.read().strip()
        for path, _, names in os.walk(self.directory):
            for name in names:
                with open(os.path.join(path, name), "rb") as file:
                    self.assertNotIn(secret.encode(), file.read())
        told = asked(new, "--json", "restore", self.directory).json_lines()[-1]
        self.assertEqual(told["rules"], 3)
        self.assertEqual(told["commands_left"], ["lnc token create shop --cluster"])
        self.assertEqual(asked(new, "--json", "acl", "list", "--cluster").text,
                         asked(old, "--json", "acl", "list", "--cluster").text)
        self.assertEqual(asked(new, "quota", "list").text,
                         "token:shop  ingest 5 MiB/s  fetch default\n")


class Nodes(Test):
    """Three nodes, of which some are killed."""

    def cluster(self):
        made = clusters.Cluster().start()
        self.addCleanup(made.kill)
        return made

    def under_kills(self, cluster, *words):
        """lnc, while one node after the other is killed and started again. By this thread: nodes end
        with the thread that started them."""
        running = subprocess.Popen(
            [harness.program("lnc"), "--server", cluster.servers, "--timeout", "120s", *words],
            stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
        number = 1
        while running.poll() is None:
            cluster.restart([number])
            cluster.wait_healthy()
            number = number % 3 + 1
        _, errors = running.communicate()
        self.assertEqual(running.returncode, DONE, errors)

    def test_nodes_are_killed_during_backup_and_restore(self):
        cluster = self.cluster()
        self.lnc(cluster.servers, "topic", "create", "orders", "--partitions", "6")
        self.lnc(cluster.servers, "topic", "create", "short", *SMALL_TOPIC)
        self.fill(cluster.servers, "orders", 200, 6, sizes=((500_000, 7), (100, 3)))
        self.fill(cluster.servers, "short", 60, sizes=((1_000_000, 7),))
        self.lnc(cluster.servers, "group", "reset", "billing", "-t", "orders", "--to", "latest",
                 "--create")
        cluster.wait_whole()
        wait_for_retention(cluster.servers, "short")
        self.lnc(cluster.servers, "topic", "set", "short", *LARGE_TOPIC)
        saved = content(cluster.servers)
        self.under_kills(cluster, "backup", self.directory)
        self.assertEqual(harness.lnc("backup", self.directory, "--verify").code, DONE)
        cluster.kill()

        other = self.cluster()
        # One partition begins where nothing was written yet: a replica that is made anew does, too.
        self.under_kills(other, "restore", self.directory)
        other.wait_whole()
        self.assertEqual(content(other.servers), saved)
        other.kill([2])
        other.wipe(2)
        other.start([2])
        other.wait_whole()
        self.assertEqual(set(other.stop().values()), {0})
        self.assertEqual(other.differences(), [])

        with harness.Broker() as alone:
            outcome = self.lnc(server_of(alone), "restore", self.directory, code=FAILED)
            self.assertIn("--replicas 1 --mode L1", outcome.errors)
            self.restore(server_of(alone), "--replicas", "1", "--mode", "L1")
            self.assertEqual(content(server_of(alone)), saved)

    def test_new_replicas_of_a_log_without_records_begin_where_it_does(self):
        cluster = self.cluster()
        request = json.dumps({"name": "later", "begins": [[1000, 10]]}).encode()
        host, _, port = cluster[1].server.rpartition(":")
        with lwp.Client((host, int(port))) as client:
            self.assertEqual(client.command(0x31, request).json()["name"], "later")
            cluster.wait_whole()
            cluster.kill([3])
            cluster.wipe(3)
            cluster.start([3])
            cluster.wait_whole()
            (log,) = [topic["id"] for topic in client.list()]
            clusters.ingest(client, b"first", log)
            self.assertEqual(client.batches(log), [(1000, 10, 1, b"first")])
        cluster.restart()
        cluster.wait_whole()
        self.assertEqual(set(cluster.stop().values()), {0})
        self.assertEqual(cluster.differences(), [])


if __name__ == "__main__":
    harness.main()
