"""The tool `lnc` as people and scripts use it: words in, lines and exit codes out."""

import base64
import json
import os
import pty
import shutil
import select
import signal
import socket
import struct
import subprocess
import threading
import time

from tests.system.lib import clusters, harness

DONE, FAILED, USAGE, NOT_FOUND, REFUSED, UNAVAILABLE, DAMAGED = 0, 1, 2, 3, 4, 5, 10


class Tool(harness.SharedBroker):
    """Helpers for tests of the tool against one broker."""

    def lnc(self, *words, **options):
        return self.broker.lnc(*words, **options)

    def ok(self, *words, **options):
        """Runs the tool, which must succeed."""
        outcome = self.lnc(*words, **options)
        self.assertEqual(outcome.code, DONE, f"lnc {' '.join(map(str, words))}: {outcome}")
        return outcome

    def fails(self, code, *words, **options):
        """Runs the tool, which must end with this code, a sentence on stderr, no data on stdout."""
        outcome = self.lnc(*words, **options)
        self.assertEqual(outcome.code, code, f"lnc {' '.join(map(str, words))}: {outcome}")
        self.assertTrue(outcome.err.strip(), "an error is told on stderr")
        self.assertEqual(outcome.out, b"")
        return outcome

    def new_topic(self):
        name = self.id().rsplit(".", 1)[1]
        self.ok("topic", "create", name)
        return name

    def consume(self, topic, *words):
        return self.ok("consume", "--topic", topic, *words).out


class MissionExamples(Tool):
    def test_produce_and_consume_as_the_mission_writes_them(self):
        self.ok("topic", "create", "events")
        made = self.ok("produce", "--topic", "events", "--data", '{"event": "click"}')
        self.assertEqual(made.out, b"acked 1\n")
        read = self.ok("consume", "--topic", "events", "--offset", "earliest")
        self.assertEqual(read.out, b'{"event": "click"}\n')

    def test_the_server_may_be_named_by_flag_or_environment(self):
        address = "%s:%d" % self.broker.address()
        for words, env in ((("--server", address), {"LANCE_SERVER": "127.0.0.1:1"}),
                           (("-s", address), {}), ((), {"LANCE_SERVER": address})):
            outcome = harness.lnc(*words, "topic", "list", env=env)
            self.assertEqual(outcome.code, DONE, outcome)


class Produce(Tool):
    def test_lines_of_stdin_become_records(self):
        topic = self.new_topic()
        lines = b"first\n\n  third with spaces  \n\xc3\xa4\xc3\xb6\xc3\xbc\nlast without newline"
        made = self.ok("produce", "--topic", topic, stdin=lines)
        self.assertEqual(made.out, b"acked 5\n")
        self.assertEqual(self.consume(topic), lines + b"\n")

    def test_a_file_of_lines(self):
        topic = self.new_topic()
        path = os.path.join(self.broker.root, "lines")
        content = b"".join(b"%d %s\n" % (n, b"x" * (n % 300)) for n in range(5000))
        with open(path, "wb") as file:
            file.write(content)
        made = self.ok("--json", "produce", "--topic", topic, "--file", path)
        (told,) = made.json_lines()
        self.assertEqual(told["acked"], 5000)
        self.assertEqual(self.consume(topic), content)

    def test_batches_may_be_small_and_compressed(self):
        content = b"".join(b"compressible line number %d\n" % n for n in range(2000))
        for words in (("--batch-bytes", "1000"), ("--linger-ms", "1"), ("--compress", "lz4"),
                      ("--batch-bytes", "64KiB", "--compress", "lz4")):
            with self.subTest(words):
                topic = f"batches-{time.monotonic_ns()}"
                self.ok("produce", "--topic", topic, "--create", *words, stdin=content)
                self.assertEqual(self.consume(topic), content)

    def test_records_are_framed_for_other_clients(self):
        topic = self.new_topic()
        self.ok("produce", "--topic", topic, "--data", "hello")
        identity = next(t["id"] for t in self.client.list() if t["name"] == topic)
        self.assertEqual(self.client.read_all(identity), b"\x01" + struct.pack("<I", 5) + b"hello")

    def test_raw_bytes_go_in_and_come_out_as_they_are(self):
        topic = self.new_topic()
        path = os.path.join(self.broker.root, "raw")
        content = bytes(range(256)) * 700
        with open(path, "wb") as file:
            file.write(content)
        self.ok("produce", "--topic", topic, "--raw", "--file", path)
        identity = next(t["id"] for t in self.client.list() if t["name"] == topic)
        self.assertEqual(self.client.read_all(identity), content)
        self.assertEqual(self.consume(topic, "--raw"), content)

    def test_files_whose_names_are_not_utf8_are_exported_and_imported(self):
        topic = self.new_topic()
        self.ok("produce", "--topic", topic, "--data", "x")
        path = os.path.join(self.broker.root, os.fsdecode(b"caf\xe9"))
        for words in (("export", topic, "--output", path), ("import", path, "--topic", topic + "-2")):
            (told,) = self.ok("--json", *words).json_lines()
            self.assertEqual(told["records"], 1)
            self.assertTrue(told["file"].endswith("caf\ufffd"), told)

    def test_a_missing_topic_is_made_once_and_mentioned(self):
        first = self.ok("produce", "--topic", "made-on-the-way", "--data", "x")
        self.assertIn("made-on-the-way", first.errors)
        second = self.ok("produce", "--topic", "made-on-the-way", "--create", "--data", "x")
        self.assertEqual(second.errors, "")
        self.assertEqual(self.consume("made-on-the-way"), b"x\nx\n")

    def test_json_tells_where_records_are_and_what_was_promised(self):
        topic = self.new_topic()
        for first in range(3):
            (told,) = self.ok("--json", "produce", "-t", topic, "--data", "x").json_lines()
            self.assertEqual((told["partition"], told["first_record"]), (0, first))
            self.assertEqual((told["mode"], told["durability"]), ("L1", "fsync"))
        self.ok("topic", "create", topic + "-keys", "--partitions", "12", "--durability", "written")
        for first in range(2):  # `foobar` belongs to partition 6 of 12: docs/client.md
            (told,) = self.ok("--json", "produce", "-t", topic + "-keys", "--key", "foobar",
                              "--data", "x").json_lines()
            self.assertEqual((told["partition"], told["first_record"]), (6, first))
            self.assertEqual(told["durability"], "written")

    def test_json_tells_offsets_that_consume_accepts(self):
        topic = self.new_topic()
        offsets = []
        for text in ("one", "two", "three"):
            (told,) = self.ok("--json", "produce", "--topic", topic, "--data", text).json_lines()
            self.assertEqual(told["acked"], 1)
            offsets.append(told["end_offset"])
        self.assertEqual(offsets, sorted(set(offsets)))
        self.assertEqual(self.consume(topic, "--offset", str(offsets[1])), b"three\n")

    def test_what_consume_prints_as_json_can_be_produced_again(self):
        topic = self.new_topic()
        self.ok("produce", "--topic", topic, stdin=b"plain\n{\"json\": [1, 2]}\n\xff\xfe binary\n")
        self.ok("produce", "--topic", topic, "--key", "k\u00e4y", "--data", "keyed")
        ids = {entry["name"]: entry["id"] for entry in self.client.list()}
        for payload in (os.urandom(5000), b"no records\n", b"\x02" + struct.pack("<I", 1) + b"x"):
            self.client.ingest(payload, ids[topic])  # as other clients may
        self.ok("produce", "--topic", topic, "--data", "last")
        lines = self.ok("--json", "consume", "--topic", topic).out
        self.ok("produce", "--topic", topic + "-copy", "--create", "--from-json", stdin=lines)
        ids = {entry["name"]: entry["id"] for entry in self.client.list()}
        self.assert_stream(self.client, ids[topic + "-copy"], self.client.read_all(ids[topic]))

    def test_an_unknown_topic_is_not_found(self):
        self.fails(NOT_FOUND, "produce", "--topic", "never-made", "--no-create", "--data", "x")
        self.assertNotIn("never-made", [t["name"] for t in self.client.list()])


class Pipes(harness.Test):
    """What is piped into the tool for as long as a machine runs, and out of it."""

    def setUp(self):
        self.broker = harness.Broker().start()
        self.addCleanup(self.broker.kill)

    def piped(self, *words, **options):
        """`lnc produce` with an input that stays open; one record has been stored."""
        self.broker.lnc("topic", "create", "log")
        environment = {**os.environ, "LANCE_SERVER": "%s:%d" % self.broker.address()}
        tool = subprocess.Popen([harness.program("lnc"), "produce", "-t", "log", *words],
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE, env=environment, **options)
        self.addCleanup(tool.wait)
        self.addCleanup(tool.kill)
        self.write(tool, b'{"value":"first"}\n')
        self.assertTrue(harness.wait_until(lambda: self.broker.lnc("consume", "-t", "log").out))
        return tool

    @staticmethod
    def write(tool, line):
        tool.stdin.write(line)
        tool.stdin.flush()

    def test_a_rejected_record_ends_it_though_the_input_goes_on(self):
        for words in ((), ("--from-json",), ("--key", "k"), ("--partition", "0"), ("--idempotent",)):
            with self.subTest(words):
                tool = self.piped(*words)
                self.broker.lnc("topic", "delete", "log", "--yes")
                self.write(tool, b'{"value":"rejected"}\n')
                self.assertEqual(tool.wait(60), NOT_FOUND)  # its input is still open, and silent
                errors = tool.stderr.read().decode()
                self.assertIn("TOPIC_NOT_FOUND", errors)
                self.assertIn("acknowledged: 1, rejected: 1, unknown outcome: 0", errors)
                self.assertIn("read to line 2", errors)

    def test_a_server_that_is_gone_is_told_while_records_wait(self):
        tool = self.piped()
        self.broker.kill()
        self.write(tool, b"waits\n")
        told = tool.stderr.readline().decode()
        self.assertIn("retrying, waiting records: 1", told)
        self.assertIsNone(tool.poll())

    def test_an_interrupt_sends_what_was_read(self):
        tool = self.piped()
        self.write(tool, b"second\n")
        self.assertTrue(harness.wait_until(
            lambda: self.broker.lnc("consume", "-t", "log").out.count(b"\n") == 2))
        tool.send_signal(signal.SIGTERM)
        self.assertEqual(tool.wait(60), -signal.SIGTERM)
        self.assertIn("acknowledged: 2", tool.stderr.read().decode())

    def test_a_background_job_ignores_the_interrupt_of_its_script(self):
        tool = self.piped(preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_IGN))
        tool.send_signal(signal.SIGINT)
        time.sleep(1)
        self.write(tool, b"second\n")
        self.assertEqual(tool.communicate(timeout=60)[0], b"acked 2\n")
        self.assertEqual(tool.returncode, DONE)

    def test_an_interrupt_of_a_full_producer_leaves_out_no_line(self):
        tool = self.piped("--idempotent")
        written = [1]

        def write_lines():
            try:
                for number in range(2, 10_000):
                    self.write(tool, b"%d " % number + b"x" * 20_000 + b"\n")
                    written.append(number)
            except BrokenPipeError:  # the tool has ended
                pass

        broker = self.broker.process
        broker.send_signal(signal.SIGSTOP)
        writer = threading.Thread(target=write_lines, daemon=True)
        try:
            writer.start()
            seen = 0
            while seen != written[-1]:  # until the producer is full
                seen = written[-1]
                time.sleep(1)
            tool.send_signal(signal.SIGTERM)
            time.sleep(1)
        finally:
            broker.send_signal(signal.SIGCONT)
        self.assertEqual(tool.wait(60), -signal.SIGTERM)
        writer.join(60)
        errors = tool.stderr.read().decode()
        stored = self.broker.lnc("consume", "-t", "log").lines()
        self.assertEqual([int(line.split()[0]) for line in stored[1:]],
                         list(range(2, len(stored) + 1)))
        self.assertIn(f"acknowledged: {len(stored)}, ", errors)
        self.assertIn(f"read to line {len(stored)}\n", errors)

    def test_pipes_that_do_not_block(self):
        lines = b"".join(b"%d\n" % n for n in range(100_000))
        environment = {**os.environ, "LANCE_SERVER": "%s:%d" % self.broker.address()}
        self.broker.lnc("produce", "-t", "numbers", stdin=lines)
        late, its_end = os.pipe()
        os.set_blocking(its_end, False)
        with subprocess.Popen([harness.program("lnc"), "consume", "-t", "numbers"], stdout=its_end,
                              env=environment) as tool:
            self.assertTrue(harness.wait_until(lambda: not select.select([], [its_end], [], 0)[1]),
                            "the pipe does not fill")
            os.close(its_end)
            with open(late, "rb") as reader:
                self.assertEqual(reader.read(), lines)
            self.assertEqual(tool.wait(60), DONE)
        its_end, late = os.pipe()
        os.set_blocking(its_end, False)
        with subprocess.Popen([harness.program("lnc"), "produce", "-t", "slow"], stdin=its_end,
                              stdout=subprocess.PIPE, env=environment) as tool:
            os.close(its_end)
            self.assertTrue(harness.wait_until(self.broker.connections))
            time.sleep(0.5)  # it finds nothing to read
            os.write(late, b"late\n")
            os.close(late)
            self.assertEqual(tool.communicate(timeout=60)[0], b"acked 1\n")


class ClosedDescriptors(harness.Test):
    """Programs that are started without input, output and errors."""

    @staticmethod
    def close_them():
        for descriptor in range(3):
            os.close(descriptor)

    def test_the_broker_writes_its_log_into_no_file_of_its_own(self):
        with harness.Broker(before_exec=self.close_them) as broker:
            broker.lnc("produce", "-t", "t", "--data", "x")
            self.assertEqual(broker.lnc("consume", "-t", "t").out, b"x\n")
            for descriptor in range(3):
                path = os.readlink(f"/proc/{broker.process.pid}/fd/{descriptor}")
                self.assertEqual(path, "/dev/null")

    def test_the_tool_prints_into_no_socket(self):
        with harness.Broker() as broker:
            environment = {**os.environ, "LANCE_SERVER": "%s:%d" % broker.address()}
            code = subprocess.call([harness.program("lnc"), "produce", "-t", "t", "--data", "x"],
                                   env=environment, preexec_fn=self.close_them)
            self.assertEqual(code, DONE)
            self.assertEqual(broker.lnc("consume", "-t", "t").out, b"x\n")


class Consume(Tool):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for number in range(10):
            made = cls.broker.lnc("produce", "--topic", "ten", "--create", "--data",
                                  f"record {number}")
            assert made.code == 0, made
            if number == 4:
                time.sleep(1.2)
                cls.middle = time.time()
                time.sleep(1.2)

    @staticmethod
    def lines(first, last=10):
        return b"".join(b"record %d\n" % n for n in range(first, last))

    def test_offsets(self):
        record = len(b"record 0") + 5
        for word, first in (("earliest", 0), ("0", 0), (str(3 * record), 3), ("latest", 10),
                            ("record:0", 0), ("record:7", 7), ("record:10", 10),
                            (f"@{int(self.middle)}", 5), ("@1970-01-01T00:00:00Z", 0)):
            with self.subTest(word):
                self.assertEqual(self.consume("ten", "--offset", word), self.lines(first))

    def test_without_an_offset_it_starts_at_the_earliest(self):
        self.assertEqual(self.consume("ten"), self.lines(0))

    def test_a_number_of_records(self):
        self.assertEqual(self.consume("ten", "-n", "3"), self.lines(0, 3))
        self.assertEqual(self.consume("ten", "--offset", "record:8", "-n", "50"), self.lines(8))
        self.assertEqual(self.consume("ten", "-n", "1", "--offset", "record:9"), self.lines(9))

    def test_json_has_one_object_per_record(self):
        objects = self.ok("--json", "consume", "--topic", "ten").json_lines()
        self.assertEqual(len(objects), 10)
        offsets = [entry["offset"] for entry in objects]
        self.assertEqual(offsets, [13 * n for n in range(10)])
        for number, entry in enumerate(objects):
            self.assertEqual((entry["topic"], entry["partition"], entry["record"], entry["value"]),
                             ("ten", 0, number, f"record {number}"))
            self.assertLess(abs(entry["time_ns"] / 1e9 - time.time()), 600)

    def test_hex(self):
        self.assertEqual(self.consume("ten", "--hex", "-n", "1").strip(),
                         b"record 0".hex().encode())

    def test_follow_shows_what_comes_and_ends_with_the_interrupt(self):
        topic = self.new_topic()
        self.ok("produce", "--topic", topic, "--data", "before")
        environment = dict(os.environ, LANCE_SERVER="%s:%d" % self.broker.address())
        with subprocess.Popen([harness.program("lnc"), "consume", "--topic", topic, "--follow"],
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              env=environment) as process:
            try:
                self.assertEqual(process.stdout.readline(), b"before\n")
                for number in range(3):
                    self.ok("produce", "--topic", topic, "--data", f"later {number}")
                    self.assertEqual(process.stdout.readline(), b"later %d\n" % number)
                self.assertIsNone(process.poll())
                process.send_signal(signal.SIGINT)
                self.assertIn(process.wait(10), (0, 130, -signal.SIGINT))
            finally:
                process.kill()

    def test_follow_with_a_number_ends_by_itself(self):
        self.assertEqual(self.consume("ten", "--follow", "-n", "10"), self.lines(0))

    def test_an_unknown_topic_is_not_found(self):
        self.fails(NOT_FOUND, "consume", "--topic", "never-made")

    def test_binary_records(self):
        topic = self.new_topic()
        identity = next(t["id"] for t in self.client.list() if t["name"] == topic)
        value = bytes(range(256))
        self.client.ingest(b"\x01" + struct.pack("<I", 256) + value, identity)
        self.assertEqual(self.consume(topic), value + b"\n")
        self.assertEqual(self.consume(topic, "--hex").strip(), value.hex().encode())
        (entry,) = self.ok("--json", "consume", "--topic", topic).json_lines()
        self.assertEqual(entry["offset"], 0)
        self.assertEqual(base64.b64decode(entry["value_base64"]), value)

    def test_records_that_span_many_fetches(self):
        topic = self.new_topic()
        content = b"".join(bytes([97 + n % 26]) * 700_000 + b"\n" for n in range(12))
        self.ok("produce", "--topic", topic, stdin=content)
        self.assertEqual(self.consume(topic), content)


class Topics(Tool):
    def listed(self):
        return {entry["name"]: entry for entry in self.ok("--json", "topic", "list").json_lines()}

    def test_create_list_describe_delete(self):
        self.ok("topic", "create", "one")
        self.assertIn("one", self.listed())
        self.assertIn("one", self.ok("topic", "list").text)
        (told,) = self.ok("--json", "topic", "describe", "one").json_lines()
        self.assertEqual((told["name"], told["id"]), ("one", self.listed()["one"]["id"]))
        self.assertIn("one", self.ok("topic", "describe", "one").text)
        self.ok("topic", "delete", "one", "--yes")
        self.assertNotIn("one", self.listed())
        self.fails(NOT_FOUND, "topic", "describe", "one")

    def test_the_default_topic_is_called_0(self):
        # Where clients of LWP v1 write unless they are told otherwise.
        start = self.client.end(0)
        self.client.ingest(b"\x01" + struct.pack("<I", 5) + b"first", 0)
        self.assertEqual(self.ok("produce", "--topic", "0", "--data", "second").errors, "")
        self.assertEqual(self.consume("0", "--offset", str(start)), b"first\nsecond\n")
        (told,) = self.ok("--json", "topic", "describe", "0").json_lines()
        self.assertEqual((told["id"], told["partitions"][0]["end"]), (0, start + 21))
        path = os.path.join(self.broker.root, "default.lnctopic")
        self.ok("export", "0", "-o", path)
        self.assertNotIn("0", self.listed())
        for words in (("create", "0"), ("set", "0", "--max-age", "1d"), ("delete", "0", "--yes")):
            self.fails(USAGE, "topic", *words)

    def test_delete_asks_before_it_destroys(self):
        topic = self.new_topic()
        outcome = self.lnc("topic", "delete", topic)
        self.assertIn(outcome.code, (FAILED, USAGE))
        self.assertIn("--yes", outcome.errors)
        self.assertIn(topic, self.listed())

    def test_sizes_and_ages_take_units(self):
        self.ok("topic", "create", "limited", "--max-age", "7d", "--max-bytes", "10GiB")
        identity = self.listed()["limited"]["id"]
        self.assertEqual(self.client.get(identity)["retention"],
                         {"max_age_secs": 7 * 86400, "max_bytes": 10 * 2**30})
        self.ok("topic", "set", "limited", "--max-age", "90m", "--max-bytes", "1MB")
        self.assertEqual(self.client.get(identity)["retention"],
                         {"max_age_secs": 5400, "max_bytes": 1_000_000})
        self.ok("topic", "set", "limited", "--max-age", "1h")
        self.assertEqual(self.client.get(identity)["retention"],
                         {"max_age_secs": 3600, "max_bytes": 1_000_000})

    def test_all_topics_are_changed_at_once(self):
        name = self.new_topic()
        self.ok("topic", "create", name + "-too")
        told = self.ok("--json", "topic", "set", "--all", "--durability", "written").json_lines()
        self.assertEqual({row["name"] for row in told}, set(self.listed()))
        self.assertEqual({row["durability"] for row in told}, {"written"})
        self.ok("topic", "set", "--all", "--durability", "fsync")
        self.fails(USAGE, "topic", "set", name, "--all", "--durability", "fsync")

    def test_refusals(self):
        topic = self.new_topic()
        self.fails(FAILED, "topic", "create", topic)
        self.fails(NOT_FOUND, "topic", "delete", "never-made", "--yes")
        self.fails(NOT_FOUND, "topic", "set", "never-made", "--max-age", "1h")
        outcome = self.lnc("topic", "create", "bad/name")
        self.assertIn(outcome.code, (FAILED, USAGE))
        for words in (("--max-age", "soon"), ("--max-bytes", "-5"), ("--max-bytes", "10XB")):
            self.fails(USAGE, "topic", "create", "limits", *words)


class Questions(Tool):
    """What the tool asks on a terminal before it deletes."""

    def answered(self, answer, *words):
        """Runs the tool with a terminal as its input, types, and gives (exit code, stderr)."""
        terminal, its_side = pty.openpty()
        self.addCleanup(os.close, terminal)
        environment = {**os.environ, "LANCE_SERVER": "%s:%d" % self.broker.address()}
        with subprocess.Popen([harness.program("lnc"), *words], stdin=its_side, env=environment,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as tool:
            os.close(its_side)
            os.write(terminal, answer)
            _, errors = tool.communicate(timeout=60)
            return tool.returncode, errors.decode()

    def test_a_topic_is_deleted_only_after_a_yes(self):
        topic = self.new_topic()
        for answer in (b"n\n", b"\n", b"yes, but later\n", b"\x04"):  # the last is Ctrl-D
            code, errors = self.answered(answer, "topic", "delete", topic)
            self.assertEqual(code, FAILED, errors)
            self.assertIn(f"Delete topic '{topic}' and all its data? [y/N]", errors)
            self.ok("topic", "describe", topic)
        code, errors = self.answered(b"y\n", "topic", "delete", topic)
        self.assertEqual(code, DONE, errors)
        self.fails(NOT_FOUND, "topic", "describe", topic)

    def test_a_group_is_deleted_only_after_a_yes(self):
        topic = self.new_topic()
        self.ok("produce", "-t", topic, "--data", "x")
        self.ok("consume", "-t", topic, "--group", "asked", "--commit")
        code, errors = self.answered(b"n\n", "group", "delete", "asked")
        self.assertEqual(code, FAILED, errors)
        self.ok("group", "describe", "asked")
        code, errors = self.answered(b"yes\n", "group", "delete", "asked")
        self.assertEqual(code, DONE, errors)
        self.fails(NOT_FOUND, "group", "describe", "asked")

    def test_a_name_that_no_group_can_have_is_refused(self):
        topic = self.new_topic()
        for name in ("x" * 256, "two\nlines"):
            for words in (("describe", name), ("delete", name, "--yes"), ("kick", name, "m"),
                          ("kick", "g", name), ("reset", name, "--topic", topic, "--to", "earliest")):
                outcome = self.fails(FAILED, "group", *words)
                self.assertIn(b"text of 1 to 255 bytes", outcome.err)


class Losses(Tool):
    """Commands that cannot be undone say what will be lost, and where, and change no output."""

    def loses(self, what, *words, out=None, **options):
        outcome = self.ok(*words, **options)
        where = "%s:%d" % self.broker.address()
        self.assertRegex(outcome.errors,
                         rf"(?m)^lnc: will be lost on {where} \(LANCE_SERVER\): {what}$")
        self.assertNotIn("will be lost", outcome.text)
        if out is not None:
            self.assertEqual(outcome.text, out)
        return outcome

    def test_topics_groups_and_tees(self):
        self.ok("topic", "create", "orders", "--partitions", "2")
        self.ok("topic", "create", "copy", "--partitions", "2")
        self.ok("produce", "-t", "orders", stdin=b"a\n" * 100)
        self.ok("consume", "-t", "orders", "--group", "billing", "--commit")
        self.loses(r"the previous offsets of consumer group 'billing' in \d partitions?",
                   "group", "reset", "billing", "-t", "orders", "--to", "earliest")
        skipping = self.ok("group", "reset", "billing", "-t", "orders", "--to", "latest")
        self.assertIn("it skips 100 records", skipping.errors)
        self.loses("the offsets of consumer group 'billing' in 2 partitions",
                   "group", "delete", "billing", "--yes", out="deleted billing\n")
        tee = self.ok("tee", "create", "orders", "--to", "copy", "--partition", "0", "--json")
        number = str(tee.json_lines()[0]["id"])
        self.loses(rf"the position of tee {number} \(orders/0 to copy\), offset \d+",
                   "tee", "delete", number)
        self.loses(r"topic 'orders' with 100 records \(\d+ B\)",
                   "topic", "delete", "orders", "--yes", out="deleted orders\n")

    def test_servers_that_the_command_line_names_are_not_repeated(self):
        self.ok("topic", "create", "gone")
        address = "%s:%d" % self.broker.address()
        told = self.ok("topic", "delete", "gone", "--yes", "-s", address)
        self.assertEqual(told.errors, "lnc: will be lost: topic 'gone' with 0 records (0 B)\n")
        self.ok("topic", "create", "gone")
        self.assertEqual(self.ok("topic", "delete", "gone", "--yes", "-q").errors, "")
        again = self.fails(NOT_FOUND, "topic", "delete", "gone", "--yes")
        self.assertNotIn("will be lost", again.errors)

    def test_rules(self):
        rules = os.path.join(harness.temp_dir(), "rules")
        self.ok("acl", "allow", "token:a", "admin", "*", "--file", rules)
        self.ok("acl", "allow", "token:b", "produce", "x*", "--file", rules)
        told = self.ok("acl", "remove", "token:a", "--file", rules).errors
        self.assertIn("will be lost: the rule token:a  admin  *\n", told)
        self.assertIn("no other rule here grants the permission admin\n", told)


class Usage(harness.Test):
    def test_help_and_version(self):
        for words in (("-h",), ("--help",), ("produce", "-h"), ("topic", "create", "--help")):
            outcome = harness.lnc(*words)
            self.assertEqual(outcome.code, DONE)
            self.assertIn("lnc", outcome.text)
        for word in ("-V", "--version"):
            self.assertRegex(harness.lnc(word).text, r"\d+\.\d+\.\d+")

    def test_wrong_words_are_usage_errors(self):
        for words in ((), ("produse",), ("produce",), ("produce", "--topic"),
                      ("produce", "--topic", "x", "--bogus"), ("topic",), ("topic", "create"),
                      ("consume", "--topic", "x", "--offset", "yesterday-ish"),
                      ("consume", "--topic", "x", "-n", "minus"),
                      ("produce", "--topic", "x", "--data", "y", "--file", "z")):
            outcome = harness.lnc(*words)
            self.assertEqual(outcome.code, USAGE, f"{words}: {outcome}")
            self.assertTrue(outcome.err.strip())

    def test_a_broker_that_is_not_there_is_unavailable(self):
        server = f"127.0.0.1:{clusters.free_ports(1)[0]}"
        for words in (("topic", "list"), ("produce", "--topic", "x", "--data", "y"),
                      ("consume", "--topic", "x")):
            started = time.monotonic()
            outcome = harness.lnc("--timeout", "2s", *words, server=server)
            self.assertEqual(outcome.code, UNAVAILABLE, outcome)
            self.assertIn(server, outcome.errors)
            self.assertLess(time.monotonic() - started, 20)

    def test_a_broker_that_says_nothing_is_unavailable_in_time(self):
        with socket.socket() as silent:
            silent.bind(("127.0.0.1", 0))
            silent.listen(5)
            outcome = harness.lnc("--timeout", "1s", "topic", "list", timeout=30,
                                  server="127.0.0.1:%d" % silent.getsockname()[1])
        self.assertEqual(outcome.code, UNAVAILABLE, outcome)

    def test_a_file_that_is_not_there_fails(self):
        with harness.Broker() as broker:
            outcome = broker.lnc("produce", "--topic", "x", "--create", "--file", "/no/such/file")
            self.assertIn(outcome.code, (FAILED, USAGE, NOT_FOUND))
            self.assertIn("/no/such/file", outcome.errors)


class ExitCodes(harness.Test):
    def test_one_by_one(self):
        root = harness.temp_dir()
        self.assertEqual(harness.lnc("token", "create", "me", cwd=root).code, DONE)
        token = os.path.join(root, "token")
        with open(token, "wb") as file:
            file.write(harness.lnc("token", "create", "other", cwd=root).out)
        rubbish = os.path.join(root, "rubbish")
        with open(rubbish, "wb") as file:
            file.write(os.urandom(100))
        with harness.Broker(config="[auth]\nenabled = true\n", root=root) as broker:
            known = {"LANCE_TOKEN_FILE": token}
            nobody = {**known, "LANCE_SERVER": "127.0.0.1:1"}
            for code, words, env in (
                    (DONE, ("topic", "create", "t"), known),
                    (FAILED, ("topic", "create", "t"), known),  # it is there
                    (USAGE, ("topic", "create", "t", "--max-age", "soon"), known),
                    (NOT_FOUND, ("consume", "--topic", "other"), known),
                    (REFUSED, ("consume", "--topic", "t"), {}),
                    (UNAVAILABLE, ("consume", "--topic", "t"), nobody),
                    (DAMAGED, ("import", rubbish, "--topic", "new"), known)):
                outcome = broker.lnc(*words, env=env)
                self.assertEqual(outcome.code, code, (words, outcome))
                self.assertEqual(outcome.errors == "", code == DONE, outcome)
            for code in (DONE, FAILED, USAGE, NOT_FOUND, REFUSED, UNAVAILABLE, DAMAGED):
                self.assertRegex(harness.lnc("-h").text, rf"\b{code} \w+")


class Segments(harness.Test):
    """`lnc segment`: offline, on the files of a broker that was stopped."""

    def setUp(self):
        self.broker = harness.Broker().start()
        self.addCleanup(self.broker.kill)
        with self.broker.client() as client:
            topic = client.create("inspected")["id"]
            for number in range(20):
                client.ingest(b"batch %02d " % number * 20, topic)
        self.assertEqual(self.broker.stop(), 0)
        self.path = next(p for p in self.broker.segments() if "/inspected/" in p)

    def test_verify_accepts_what_the_broker_wrote(self):
        for path in (self.path, self.broker.data_dir):
            outcome = harness.lnc("segment", "verify", path)
            self.assertEqual(outcome.code, DONE, outcome)
        outcome = harness.lnc("--json", "segment", "verify", self.path)
        self.assertEqual(outcome.code, DONE)
        self.assertTrue(outcome.json_lines())

    def test_an_active_segment_is_whole_too(self):
        with self.broker.start().client() as client:
            client.ingest(b"new", next(t["id"] for t in client.list()))
        for _ in range(2):  # beside the broker, and after a crash that tore nothing
            (told,) = [each for each in harness.lnc("--json", "segment", "verify",
                                                    self.broker.data_dir).json_lines()
                       if "/inspected/" in each["path"] and "-" not in os.path.basename(each["path"])]
            self.assertEqual(told["state"], "ok", told)
            self.broker.kill()

    def test_dump_shows_the_batches(self):
        outcome = harness.lnc("segment", "dump", self.path)
        self.assertEqual(outcome.code, DONE, outcome)
        self.assertGreaterEqual(len(outcome.lines()), 20)
        outcome = harness.lnc("--json", "segment", "dump", self.path)
        batches = [entry for entry in outcome.json_lines() if entry.get("payload_bytes") == 180]
        self.assertEqual(len(batches), 20)
        self.assertEqual([entry["offset"] for entry in batches], [180 * n for n in range(20)])

    def test_verify_takes_paths_that_are_not_utf8(self):
        path = os.path.join(self.broker.root, os.fsdecode(b"caf\xe9"))
        shutil.copytree(os.path.dirname(self.path), path)
        outcome = harness.lnc("--json", "segment", "verify", path)
        self.assertEqual(outcome.code, DONE, outcome)
        self.assertIn("/caf\ufffd/", outcome.json_lines()[0]["path"])

    def test_verify_reports_damage(self):
        with open(self.path, "r+b") as file:
            content = file.read()
            file.seek(content.index(b"batch 07 ") + 50)
            file.write(b"#")
        for path in (self.path, self.broker.data_dir):
            outcome = harness.lnc("segment", "verify", path)
            self.assertEqual(outcome.code, DAMAGED, outcome)
            self.assertTrue(outcome.out.strip() or outcome.err.strip())

    def test_verify_reports_a_wrong_index(self):
        directory, name = os.path.split(self.path[:-4])
        index = os.path.join(directory, name.split("-")[0] + ".idx")
        with open(index, "rb") as file:
            original = file.read()
        for place in (3, 70, len(original) - 1):
            broken = bytearray(original)
            broken[place] ^= 1
            with open(index, "wb") as file:
                file.write(broken)
            outcome = harness.lnc("--json", "segment", "verify", self.path)
            self.assertEqual(outcome.code, DAMAGED, outcome)
            (told,) = outcome.json_lines()
            self.assertEqual((told["state"], told["index"]), ("ok", "wrong"))
            self.assertIn("1 of 1 indexes are wrong", outcome.errors)
            self.assertEqual(harness.lnc("segment", "rebuild-index", self.path).code, DONE)
            self.assertEqual(harness.lnc("segment", "verify", self.path).code, DONE)

    def test_rebuild_index_gives_the_broker_s_own_bytes(self):
        # The index keeps its name when its segment is closed: "<first batch>_<first ns>.idx".
        directory, name = os.path.split(self.path[:-4])
        index = os.path.join(directory, name.split("-")[0] + ".idx")
        with open(index, "rb") as file:
            original = file.read()
        os.unlink(index)
        outcome = harness.lnc("segment", "rebuild-index", self.path)
        self.assertEqual(outcome.code, DONE, outcome)
        with open(index, "rb") as file:
            self.assertEqual(file.read(), original)

    def test_a_path_that_is_not_there(self):
        outcome = harness.lnc("segment", "verify", self.path + "-not")
        self.assertEqual(outcome.code, NOT_FOUND, outcome)

    def test_a_file_that_is_no_segment_is_damaged(self):
        path = os.path.join(self.broker.root, "9_9.lnc")
        with open(path, "wb") as file:
            file.write(b"this is not a segment\n" * 100)
        outcome = harness.lnc("segment", "verify", path)
        self.assertEqual(outcome.code, DAMAGED, outcome)


class Bench(harness.SharedBroker):
    def test_each_bench_measures_and_says_where(self):
        for kind in ("produce", "consume", "e2e"):
            outcome = self.broker.lnc("bench", kind, "--seconds", "1", "--size", "200")
            self.assertEqual(outcome.code, DONE, outcome)
            self.assertRegex(outcome.text, r"p99")
            for line in (r"mode +L1", r"durability +fsync", r"backend +\w+", r"flush +[\d.]+ .s"):
                self.assertRegex(outcome.text, line)

    def test_json(self):
        outcome = self.broker.lnc("--json", "bench", "produce", "--seconds", "1")
        self.assertEqual(outcome.code, DONE, outcome)
        (told,) = outcome.json_lines()
        self.assertIn("p99", json.dumps(told))

    def test_the_load_is_the_one_asked_for(self):
        self.broker.lnc("topic", "create", "benched")
        outcome = self.broker.lnc("--json", "bench", "produce", "--topic", "benched", "--size", "300",
                                  "--batch", "5", "--window", "50", "--connections", "2", "--rate",
                                  "1000", "--seconds", "6s")
        (told,) = outcome.json_lines()
        self.assertEqual([told[key] for key in ("size", "batch", "window", "connections", "rate",
                                                "corrected")], [300, 5, 50, 2, 1000.0, True])
        self.assertTrue(2000 <= told["records"] <= 6020, told)
        (topic,) = self.broker.lnc("--json", "topic", "describe", "benched").json_lines()
        partition = topic["partitions"][0]
        self.assertEqual(partition["records"], told["records"])
        self.assertEqual(partition["end"], told["records"] * (300 + 5))


if __name__ == "__main__":
    harness.main()
