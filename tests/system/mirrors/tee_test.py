"""Tees: topics copied to other topics, to another broker, and to sinks that are no LANCE."""

import json
import os
import random
import socket
import subprocess
import sys
import threading
import time

from tests.system.lib import certificates, clusters, harness, tee_sink

KILLS = int(os.environ.get("LANCE_CYCLES", "15"))  # a hundred take two minutes
PATIENCE = 30.0  # for what takes a second at most on an idle machine


class Sink:
    """A process that takes JSON lines; its port stays the same when it comes back."""

    def __init__(self, kind="http", *delays):
        self.kind, self.delays = kind, delays
        (self.port,) = clusters.free_ports(1)
        self.path = os.path.join(harness.temp_dir(), "lines")
        self.process = None

    def start(self):
        self.process = subprocess.Popen([sys.executable, "-B", tee_sink.__file__, self.kind,
                                         str(self.port), self.path, *map(str, self.delays)])
        if not harness.wait_until(self.listens):
            raise AssertionError(f"the sink does not listen on port {self.port}")
        return self

    def listens(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None

    def size(self):
        return os.path.getsize(self.path) if os.path.exists(self.path) else 0

    def loads(self):
        """[(what was said of it, its records)]"""
        if not os.path.exists(self.path):
            return []
        with open(self.path, "rb") as file:
            return [(head, [json.loads(line) for line in lines.splitlines()])
                    for head, lines, _ in tee_sink.whole_loads(file.read())]

    def records(self):
        return [row for _, rows in self.loads() for row in rows]

    def values(self):
        return [row["value"] for row in self.records()]


class Tees(harness.Test):
    CONFIG = harness.SMALL_SEGMENTS

    def setUp(self):
        self.broker = self.start(self.CONFIG)

    def start(self, config=harness.SMALL_SEGMENTS, **options):
        broker = harness.Broker(config=config, **options)
        self.addCleanup(broker.kill)
        return broker.start()

    def sink(self, *words, started=True):
        sink = Sink(*words)
        self.addCleanup(sink.kill)
        return sink.start() if started else sink

    def lnc(self, *words, broker=None, code=0, **options):
        done = (broker or self.broker).lnc(*words, **options)
        self.assertEqual(done.code, code, done)
        return done

    def tee(self, topic, target, *words, broker=None):
        (row,) = self.lnc("tee", "create", topic, "--to", target, *words, "--json",
                          broker=broker).json_lines()
        return row["id"]

    def row(self, tee, broker=None):
        rows = self.lnc("tee", "list", "--json", broker=broker).json_lines()
        return next((row for row in rows if row["id"] == tee), None)

    def produce(self, topic, values, *words, broker=None):
        self.lnc("produce", "--topic", topic, *words, "--batch-bytes", "200",
                 stdin="".join(f"{value}\n" for value in values).encode(), broker=broker)

    def until(self, condition, what):
        if not harness.wait_until(condition, PATIENCE):
            self.fail(f"{what}; {self.lnc('tee', 'list').text}")

    def wait_reported(self, tee, broker):
        """A tee reports its position once when it starts, and then only every tee.cursor_ms."""
        self.until(lambda: "node" in self.row(tee, broker), "the tee does not report")

    def stream(self, topic, broker=None):
        with (broker or self.broker).client() as client:
            ids = {row["name"]: row["id"] for row in client.list()}
            return client.read_all(ids[topic])


class Topics(Tees):
    def test_a_topic_is_copied_with_its_offsets(self):
        self.lnc("topic", "create", "a")
        self.lnc("topic", "create", "b")
        self.produce("a", range(500))
        tee = self.tee("a", "b")
        self.until(lambda: self.stream("b") == self.stream("a"), "not the same")
        self.produce("a", range(500, 700))
        self.until(lambda: self.stream("b") == self.stream("a"), "not the same")

        def rows(topic):
            lines = self.lnc("consume", "--topic", topic, "--json").json_lines()
            return [(row["offset"], row["record"], row["value"]) for row in lines]

        self.assertEqual(len(rows("a")), 700)
        self.assertEqual(rows("a"), rows("b"))
        self.until(lambda: self.row(tee)["offset"] == len(self.stream("a")), "cursor not told")
        self.assertEqual(self.row(tee)["state"], "running")
        self.assertEqual(self.row(tee)["lag_bytes"], 0)

    def test_paused_resumed_rewound_and_deleted(self):
        for topic in "ab":
            self.lnc("topic", "create", topic)
        tee = self.tee("a", "b")
        self.produce("a", ["1"])
        self.until(lambda: self.stream("b") == self.stream("a"), "not copied")
        self.assertIn("paused", self.lnc("tee", "pause", str(tee)).text)
        self.produce("a", ["2"])
        one = self.stream("b")
        time.sleep(0.5)
        self.assertEqual(self.stream("b"), one)
        self.assertEqual(self.row(tee)["state"], "paused")
        self.lnc("tee", "resume", str(tee))
        self.until(lambda: self.stream("b") == self.stream("a"), "did not go on")
        self.lnc("tee", "rewind", str(tee), "--to", "earliest")
        twice = self.stream("a") * 2
        self.until(lambda: self.stream("b") == twice, "not copied again")
        self.lnc("tee", "delete", str(tee))
        self.produce("a", ["3"])
        time.sleep(0.5)
        self.assertEqual(self.stream("b"), twice)
        self.assertIsNone(self.row(tee))
        self.lnc("tee", "delete", str(tee), code=3)

    def test_all_partitions_are_copied_and_those_that_come_later(self):
        for topic in "ab":
            self.lnc("topic", "create", topic, "--partitions", "3")
        made = self.lnc("tee", "create", "a", "--to", "b", "--json").json_lines()
        self.assertEqual([row["partition"] for row in made], [0, 1, 2])

        def records(topic):
            lines = self.lnc("consume", "--topic", topic, "--json").json_lines()
            return sorted((row["partition"], row["offset"], row["value"]) for row in lines)

        self.produce("a", range(600))
        self.assertEqual({partition for partition, _, _ in records("a")}, {0, 1, 2})
        self.until(lambda: records("b") == records("a"), "not the same")
        for topic in "ba":
            self.lnc("topic", "add-partitions", topic, "1")
        self.produce("a", ["new"], "--partition", "3")
        self.broker.crash()
        self.produce("a", range(600, 900))
        self.until(lambda: records("b") == records("a"), "not the same")
        self.assertIn((3, 0, "new"), records("b"))

    def test_tees_go_with_their_topic(self):
        for topic in "ab":
            self.lnc("topic", "create", topic)
        tee = self.tee("a", "b")
        self.lnc("topic", "delete", "a", "--yes")
        self.assertIsNone(self.row(tee))
        self.until(lambda: self.broker.metrics().value("lance_tees") == 0, "it runs")

    def test_loops_are_refused(self):
        for topic in "abc":
            self.lnc("topic", "create", topic)
        self.lnc("tee", "create", "a", "--to", "a", code=1)
        self.tee("a", "b")
        self.tee("b", "c")
        refused = self.lnc("tee", "create", "c", "--to", "a", code=1)
        self.assertIn("loop", refused.errors)
        self.lnc("tee", "create", "missing", "--to", "a", code=3)

    def test_a_restart_goes_on_where_it_was(self):
        for topic in "ab":
            self.lnc("topic", "create", topic)
        self.tee("a", "b")
        for round_ in range(4):
            self.produce("a", range(100))
            (self.broker.restart if round_ % 2 else self.broker.crash)()
        self.until(lambda: self.stream("b") == self.stream("a"), "not the same")

    def test_records_after_a_retention_gap_are_no_duplicates(self):
        """The target has more batches than the saved position says, and the source has lost them."""
        broker = self.start(harness.SMALL_SEGMENTS + "[retention]\ninterval_s = 1\ngrace_s = 1\n"
                            '[tee]\ncursor_ms = "60s"\n')
        for topic in "ab":
            self.lnc("topic", "create", topic, broker=broker)
        self.wait_reported(self.tee("a", "b", broker=broker), broker)
        self.produce("a", range(500), broker=broker)
        self.until(lambda: self.stream("b", broker) == self.stream("a", broker), "not copied")

        def deleted():
            described = self.lnc("topic", "describe", "a", "--json", broker=broker).json_lines()
            (log,) = described[0]["partitions"]
            return log["start"] == log["end"]

        for value in ("first", "second"):  # the crash also takes the position after the first gap
            broker.env = {"LANCE_TEE_ENABLED": "false"}
            broker.crash()
            self.lnc("topic", "set", "a", "--max-age", "1s", broker=broker)
            self.until(deleted, "retention deletes nothing")
            self.lnc("topic", "set", "a", "--max-age", "0", broker=broker)
            self.produce("a", [value], broker=broker)
            broker.env = {}
            broker.restart()
            self.until(lambda: self.lnc("consume", "--topic", "b",
                                        broker=broker).lines()[-1] == value, "taken for a duplicate")
        # What is gone is named, and counted.
        row = self.lnc("tee", "list", "--json", broker=broker).json_lines()[0]
        (gap,) = row["passed_over"]
        self.assertLess(gap["from_offset"], gap["to_offset"])
        self.assertIn("passed over", self.lnc("tee", "list", broker=broker).text)
        self.until(lambda: broker.metrics().value("lance_tee_passed_over_bytes_total")
                   == gap["to_offset"] - gap["from_offset"], "not counted")


class Partitions(Tees):
    """What copies a topic is one tee to its user."""

    def fill(self, topic, partitions, broker=None):
        for partition in range(partitions):
            self.produce(topic, [f"{partition}-{n}" for n in range(10)], "--partition", str(partition),
                         broker=broker)

    def lines(self, topic, broker=None):
        return sorted(self.lnc("consume", "--topic", topic, broker=broker).lines())

    def test_a_tee_is_listed_changed_and_deleted_at_once(self):
        self.lnc("topic", "create", "a", "--partitions", "12")
        made = self.lnc("tee", "create", "a", "--to", "b").text
        self.assertIn("tee 1-12: a (12 partitions) to b, ", made)
        self.assertEqual(len(self.lnc("tee", "list").lines()), 1)
        self.assertEqual(len(self.lnc("tee", "list", "--json").json_lines()), 12)
        self.fill("a", 12)
        self.until(lambda: self.lines("b") == self.lines("a"), "not copied")
        self.assertIn("paused", self.lnc("tee", "pause", "1-12").text)
        self.lnc("tee", "resume", "1-12")
        self.assertIn("tee 1,3-12", self.lnc("tee", "delete", "2").errors)  # as it always was
        self.lnc("tee", "delete", "1,3-12")
        self.assertEqual(self.lnc("tee", "list").text, "")
        self.lnc("tee", "delete", "1-12", code=3)
        self.lnc("tee", "delete", "12-1", code=2)

    def test_the_copy_follows_new_partitions(self):
        other = self.start()
        for topic in ("a", "b", "c"):
            self.lnc("topic", "create", topic)
        self.lnc("topic", "create", "far", broker=other)
        self.tee("a", "b")
        self.tee("b", "c")  # and so does a copy of the copy
        self.tee("a", "lance://%s:%d/far" % other.address())
        self.lnc("topic", "add-partitions", "a", "2")
        self.fill("a", 3)
        self.until(lambda: self.lines("c") == self.lines("a") and len(self.lines("a")) == 30, "not copied")
        self.until(lambda: self.lines("far", other) == self.lines("a"), "not copied to the other")
        self.assertNotIn("tee", self.lnc("cluster", "status").text)

    def test_a_target_with_fewer_partitions_gets_them(self):
        self.lnc("topic", "create", "a", "--partitions", "3")
        self.lnc("topic", "create", "b")
        self.assertIn("added 2 partitions to topic 'b'", self.lnc("tee", "create", "a", "--to", "b").errors)
        self.fill("a", 3)
        self.until(lambda: self.lines("b") == self.lines("a"), "not copied")

    def test_more_partitions_than_there_can_be_tees(self):
        self.lnc("topic", "create", "a", "--partitions", "257")
        refused = self.lnc("tee", "create", "a", "--to", "b", code=1)
        self.assertIn("257 tees", refused.errors)
        self.assertNotIn("retry", refused.errors)
        self.assertEqual(self.lnc("topic", "list", "--json").json_lines()[0]["name"], "a")
        self.assertEqual(self.lnc("tee", "list").text, "")

    def test_a_tee_that_waits_is_in_the_status(self):
        self.lnc("topic", "create", "a")
        self.tee("a", "b")
        self.lnc("topic", "delete", "b", "--yes")
        self.produce("a", ["x"])
        self.until(lambda: "does not copy topic 'a' to b" in self.lnc("cluster", "status").text, "not told")


class Brokers(Tees):
    def test_another_broker_gets_the_same_offsets_though_it_is_killed(self):
        """Batches are numbered: what is sent again is not stored twice."""
        (port,) = clusters.free_ports(1)
        other = self.start(harness.SMALL_SEGMENTS + f'[network]\nbind = "127.0.0.1:{port}"\n',
                           addresses=False,
                           args=("--http", "127.0.0.1:0", "--metrics", "127.0.0.1:0"))
        self.lnc("topic", "create", "a")
        self.lnc("topic", "create", "copy", broker=other)
        self.tee("a", f"lance://127.0.0.1:{port}/copy")
        for _ in range(10):
            self.produce("a", range(300))
            time.sleep(random.random() * 0.1)
            other.crash()
        self.until(lambda: self.stream("copy", other) == self.stream("a"), "not the same")

    def test_loops_between_brokers_stay_idle(self):
        other = self.start()
        for broker in (self.broker, other):
            self.lnc("topic", "create", "a", broker=broker)
        self.tee("a", "lance://%s:%d/a" % other.address())
        time.sleep(1.1)  # the newer one is to wait
        back = self.tee("a", "lance://%s:%d/a" % self.broker.address(), broker=other)
        self.produce("a", ["once"])
        self.until(lambda: len(self.stream("a", other)) > 0 and self.stream("a", other) == self.stream("a"), "not copied")
        self.until(lambda: "loop" in self.row(back, other).get("problem", ""), "not noticed")
        self.assertEqual(self.lnc("consume", "--topic", "a").text, "once\n")


class Sinks(Tees):
    def check(self, sink, expected):
        """Everything is there, in order, and only the newest load was ever repeated."""
        self.until(lambda: set(sink.values()) >= set(expected), "records are missing")
        seen, newest = [], 0
        for _, rows in sink.loads():
            first = rows[0]["offset"]
            self.assertGreaterEqual(first, newest, "a load that was acknowledged came again")
            newest = first
            seen = [row for row in seen if row[0] < first] + [(r["offset"], r["value"])
                                                              for r in rows]
        self.assertEqual([value for _, value in seen], expected)

    def kill_often(self, kind, target):
        sink = self.sink(kind, 0.002)
        self.lnc("topic", "create", "a")
        self.tee("a", target.format(sink.port))
        expected, stop = [], threading.Event()

        def produce():
            while not stop.is_set():
                some = [f"{len(expected) + n}" for n in range(50)]
                self.produce("a", some)
                expected.extend(some)

        thread = threading.Thread(target=produce)
        thread.start()
        try:
            for _ in range(KILLS):
                size = sink.size()
                harness.wait_until(lambda: sink.size() > size, PATIENCE, 0.002)
                time.sleep(random.random() * 0.01)
                sink.kill()
                sink.start()
        finally:
            stop.set()
            thread.join()
        self.check(sink, expected)

    def test_http_killed_again_and_again(self):
        self.kill_often("http", "http://127.0.0.1:{}/in?of=a")

    def test_tcp_killed_again_and_again(self):
        self.kill_often("tcp", "tcp://127.0.0.1:{}")

    def test_a_sink_that_does_not_answer(self):
        sink = self.sink("tcp")
        self.lnc("topic", "create", "a")
        tee = self.tee("a", f"tcp://127.0.0.1:{sink.port}?answers=no")
        self.produce("a", ["x", "y"])
        self.until(lambda: self.row(tee)["offset"] == len(self.stream("a")), "not delivered")
        self.lnc("tee", "delete", str(tee))  # ends the connection
        self.until(lambda: sink.values() == ["x", "y"], "not there")

    def test_records_are_chosen(self):
        sink = self.sink()
        self.lnc("topic", "create", "a")
        self.produce("a", range(100), "--key", "eu-1")
        self.produce("a", range(100, 200), "--key", "us-1")
        target = f"http://127.0.0.1:{sink.port}"
        self.tee("a", target + "/keys", "--filter", "eu-")
        self.tee("a", target + "/part", "--sample", "20%")
        self.until(lambda: {head["path"] for head, _ in sink.loads()} == {"/keys", "/part"},
                   "nothing came")
        self.until(lambda: all(row["state"] == "running" and row["lag_bytes"] == 0 for row in
                               self.lnc("tee", "list", "--json").json_lines()), "not done")
        by_path = {path: [row for head, rows in sink.loads() if head["path"] == path
                          for row in rows] for path in ("/keys", "/part")}
        self.assertEqual([row["value"] for row in by_path["/keys"]], [str(n) for n in range(100)])
        self.assertTrue(all(row["key"] == "eu-1" for row in by_path["/keys"]))
        self.assertTrue(10 < len(by_path["/part"]) < 90, len(by_path["/part"]))

    def test_a_dead_target_holds_nobody_up_and_shows(self):
        sink = self.sink(started=False)
        self.lnc("topic", "create", "a")
        tee = self.tee("a", f"http://127.0.0.1:{sink.port}/")
        expected = [str(n) for n in range(3000)]
        self.produce("a", expected)
        self.until(lambda: self.row(tee).get("lag_bytes") == len(self.stream("a")), "no lag")
        self.until(lambda: self.row(tee)["state"] == "retrying", "no failure is reported")
        self.assertIn(str(sink.port), self.row(tee)["problem"])
        self.until(lambda: self.broker.metrics().value("lance_tee_lag_bytes") > 0, "no metric")
        self.assert_metric(self.broker, "lance_tees", 1)
        self.assert_metric(self.broker, "lance_tees_retrying", 1)
        self.assertTrue(self.broker.wait_metric("lance_tee_retries_total", 1))
        sink.start()
        self.check(sink, expected)
        self.until(lambda: self.broker.metrics().value("lance_tee_lag_bytes") == 0, "lag stays")
        self.assert_metric(self.broker, "lance_tee_bytes_total", len(self.stream("a")))


class Keys(Tees):
    """Of the section [tee]."""

    def test_enabled(self):
        broker = self.start("[tee]\nenabled = false\n")
        self.lnc("topic", "create", "a", broker=broker)
        refused = self.lnc("tee", "create", "a", "--to", "b", broker=broker, code=1)
        self.assertIn("tee.enabled", refused.errors)

    def test_batch_bytes(self):
        sink = self.sink()
        broker = self.start("[tee]\nbatch_bytes = 4096\n")
        self.lnc("topic", "create", "a", broker=broker)
        self.produce("a", ["x" * 100] * 500, broker=broker)
        self.tee("a", f"http://127.0.0.1:{sink.port}/", broker=broker)
        self.until(lambda: len(sink.records()) == 500, "not all")
        self.assertTrue(all(sum(len(row["value"]) for row in rows) <= 4096
                            for _, rows in sink.loads()))

    def test_cursor_ms_is_what_a_crash_repeats(self):
        for text, repeated in (("60s", True), ("10ms", False)):
            with self.subTest(text):
                sink = self.sink()
                broker = self.start(f'[tee]\ncursor_ms = "{text}"\n')
                self.lnc("topic", "create", "a", broker=broker)
                tee = self.tee("a", f"http://127.0.0.1:{sink.port}/", broker=broker)
                self.wait_reported(tee, broker)
                self.produce("a", ["x"], broker=broker)
                self.until(lambda: sink.values() == ["x"], "not there")

                def saved():
                    return self.row(tee, broker)["offset"] > 0

                if repeated:
                    self.assertFalse(harness.wait_up_to(saved, 0.5))
                else:
                    self.until(saved, "the position is not saved")
                broker.crash()
                self.produce("a", ["y"], broker=broker)
                self.until(lambda: sink.values()[-1] == "y", "did not go on")
                self.assertEqual(sink.values(), ["x", "x", "y"] if repeated else ["x", "y"])

    def test_timeout_ms(self):
        sink = self.sink("http", 1.0)
        broker = self.start("[tee]\ntimeout_ms = 200\n")
        self.lnc("topic", "create", "a", broker=broker)
        tee = self.tee("a", f"http://127.0.0.1:{sink.port}/", broker=broker)
        self.produce("a", ["x"], broker=broker)
        self.until(lambda: len(sink.values()) > 1, "never repeated")
        self.assertEqual(self.row(tee, broker)["offset"], 0)

    def test_a_target_too_slow_for_a_load_gets_less(self):
        sink = self.sink("http", 0, 0.01)
        broker = self.start("[tee]\ntimeout_ms = 500\n")
        self.lnc("topic", "create", "a", broker=broker)
        self.produce("a", [f"{n:0100}" for n in range(1000)], broker=broker)
        self.tee("a", f"http://127.0.0.1:{sink.port}/", broker=broker)
        self.until(lambda: len(set(sink.values())) == 1000, "did not get through")

    def test_token_file(self):
        sink, stranger = self.sink(), self.sink()
        path = os.path.join(harness.temp_dir(), "tokens")
        with open(path, "w", encoding="utf-8") as file:
            file.write(f"elsewhere:1 wrong\n127.0.0.1:{sink.port} secret\n")
        broker = self.start(f'[tee]\ntoken_file = "{path}"\ntargets = "localhost, 127.0.0.1"\n')
        self.lnc("topic", "create", "a", broker=broker)
        self.produce("a", ["x"], broker=broker)
        for each, token in ((sink, "Bearer secret"), (stranger, None)):
            self.tee("a", f"http://127.0.0.1:{each.port}/", broker=broker)
            self.until(each.loads, "nothing came")
            self.assertEqual(each.loads()[0][0]["token"], token)
            self.assertEqual(each.loads()[0][0]["type"], "application/x-ndjson")

    def test_a_token_file_as_an_editor_saved_it(self):
        sink = self.sink()
        path = os.path.join(harness.temp_dir(), "tokens")
        with open(path, "wb") as file:
            file.write(b"\xef\xbb\xbf# tokens of the audit sink\r\n"
                       + f'LOCALHOST:{sink.port} "secret" # until May\r\n'.encode())
        broker = self.start(f'[tee]\ntoken_file = "{path}"\ntargets = "localhost, 127.0.0.1"\n')
        self.lnc("topic", "create", "a", broker=broker)
        self.produce("a", ["x"], broker=broker)
        self.tee("a", f"http://localhost:{sink.port}/", broker=broker)
        self.until(sink.loads, "nothing came")
        self.assertEqual(sink.loads()[0][0]["token"], "Bearer secret")

    def test_nothing_goes_out_without_its_token(self):
        sink = self.sink()
        path = os.path.join(harness.temp_dir(), "tokens")
        broker = self.start(f'[tee]\ntoken_file = "{path}"\ntargets = "localhost, 127.0.0.1"\n')
        self.lnc("topic", "create", "a", broker=broker)
        self.produce("a", ["x"], broker=broker)
        self.tee("a", f"http://127.0.0.1:{sink.port}/", broker=broker)
        self.until(lambda: path + ": No such file" in broker.log(), "the missing file is not told")
        self.assertEqual(sink.loads(), [])
        with open(path, "w", encoding="utf-8") as file:
            file.write(f"127.0.0.1:{sink.port} secret\n")
        self.until(sink.loads, "nothing came")
        self.assertEqual(sink.loads()[0][0]["token"], "Bearer secret")

    def test_a_replaced_token_is_used_after_a_failure(self):
        sink = self.sink()
        path = os.path.join(harness.temp_dir(), "tokens")

        def save(token):
            with open(path, "w", encoding="utf-8") as file:
                file.write(f"127.0.0.1:{sink.port} {token}\n")

        save("old")
        broker = self.start(f'[tee]\ntoken_file = "{path}"\ntargets = "127.0.0.1"\n')
        self.lnc("topic", "create", "a", broker=broker)
        self.tee("a", f"http://127.0.0.1:{sink.port}/", broker=broker)
        self.produce("a", ["x"], broker=broker)
        self.until(lambda: broker.metrics().value("lance_tee_bytes_total") > 0, "not delivered")
        save("new")
        sink.kill()
        self.produce("a", ["y"], broker=broker)
        self.until(lambda: broker.metrics().value("lance_tee_retries_total") > 0, "no failure")
        sink.start()
        self.until(lambda: sink.values() == ["x", "y"], "did not continue")
        self.assertEqual([head["token"] for head, _ in sink.loads()], ["Bearer old", "Bearer new"])

    def test_ca_and_a_broker_that_lets_nobody_in(self):
        """Encrypted both ways, client certificates wanted, tokens asked for: a tee is at home."""
        root = harness.temp_dir()
        made = certificates.Certificates(root)
        made.authority("ca")
        made.make("server", "ca")
        secure = (harness.SMALL_SEGMENTS + f'[tls]\ncert = "{made.path("server.crt")}"\n'
                  f'key = "{made.path("server.key")}"\n')
        other = self.start(secure)
        tls = ("--tls-ca", made.path("ca.crt"), "--tls-server-name", "localhost")
        port = other.address()[1]
        self.lnc("topic", "create", "copy", *tls, broker=other)
        for trusted in (False, True):
            authority = f'[tee]\nca = "{made.path("ca.crt")}"\n' if trusted else ""
            broker = self.start(secure + authority)
            self.lnc("topic", "create", "a", *tls, broker=broker)
            self.lnc("produce", "--topic", "a", "--data", "x", *tls, broker=broker)
            self.lnc("tee", "create", "a", "--to", f"lances://localhost:{port}/copy", *tls,
                     broker=broker)
            if trusted:
                self.until(lambda: self.lnc("consume", "--topic", "copy", *tls,
                                            broker=other).text == "x\n", "not copied")
            else:
                self.until(lambda: broker.metrics().value("lance_tees_retrying") == 1, "trusted")


class Cluster(Tees):
    def setUp(self):
        pass

    def test_whoever_leads_the_topic_goes_on(self):
        cluster = clusters.Cluster(3)
        self.addCleanup(cluster.kill)
        cluster.start()
        options = {"server": cluster.servers}

        def lnc(*words, **more):
            done = harness.lnc(*words, **options, **more)
            self.assertEqual(done.code, 0, done)
            return done

        def values(topic):
            return lnc("consume", "--topic", topic).lines()

        log = lnc("topic", "create", "a", "--mode", "L2", "--json").json_lines()[0]["id"]
        lnc("topic", "create", "b", "--mode", "L2")
        lnc("tee", "create", "a", "--to", "b")
        expected = []
        for round_ in range(3):
            some = [f"{round_}-{n}" for n in range(200)]
            lnc("produce", "--topic", "a", "--idempotent",
                stdin="".join(f"{v}\n" for v in some).encode())
            expected += some
            leader = cluster.wait_leader(log, PATIENCE)
            leader.kill()
            cluster.wait_leader(log, PATIENCE)
            leader.start()
        self.assertTrue(harness.wait_until(lambda: len(values("b")) >= len(expected), PATIENCE),
                        lnc("tee", "list").text)
        self.assertEqual(values("a"), expected)
        self.assertEqual(values("b"), expected)

        def is_reported():
            (row,) = lnc("tee", "list", "--json").json_lines()
            return row.get("node") in (1, 2, 3)

        self.assertTrue(harness.wait_until(is_reported, PATIENCE), lnc("tee", "list").text)

        # Partitions are copied by those who lead them, into a topic that is made alike.
        cluster.wait_healthy()  # A node that is not connected yet gets no partition to lead.
        lnc("topic", "create", "many", "--partitions", "3")
        lnc("tee", "create", "many", "--to", "copies")
        lnc("produce", "--topic", "many", "--idempotent", "--batch-bytes", "200",
            stdin="".join(f"{n}\n" for n in range(600)).encode())
        expected = sorted(str(n) for n in range(600))
        self.assertTrue(harness.wait_until(lambda: sorted(values("copies")) == expected, PATIENCE),
                        lnc("tee", "list").text)
        self.assertTrue(harness.wait_until(  # leadership comes back to where it was placed
            lambda: {row.get("node") for row in lnc("tee", "list", "many", "--json").json_lines()} == {1, 2, 3},
            PATIENCE), lnc("tee", "list").text)


if __name__ == "__main__":
    harness.main()
