"""Plays one scene with each client library on three nodes: transactions, a committed reader behind
aborted records, a moved leader, a rolling restart and a pass of compaction. A reader must get each
committed record once, with rising offsets.

The programs are in clients/scene and clients/go/scene. Their last arguments are ROLE, SERVERS and
TOPIC, and the topic has one partition.

write   The transactional producer takes the lines `begin`, `send FIRST COUNT`, `commit` and
        `abort`, and prints `done` when the brokers have acknowledged one. Record N has the key
        `key-` and N modulo 997. Its value is N, filled up with blanks to 1,000 bytes.
read    The committed reader begins at the start of the topic, allows 10 MB in a fetch, and prints
        the offset and the value of each record. A full pipe holds it in the middle of its backlog.
"""

import contextlib
import os
import subprocess
import tempfile
import threading
import time

from tests.kafka import brokers, raw_transactions, tools
from tests.system.lib import keyed_topic

KEYS = 997
RECORDS_PER_TRANSACTION = 400
STEP_SECONDS = 240
STEPS = ("transactions", "aborted_records", "moved_leader", "rolling_restart", "compaction")
# A library without a transactional producer reads what this other one writes.
WRITERS = {"kafka-go": "sarama"}


class Program:
    """A client's program runs in one role, and is talked to in lines."""

    def __init__(self, call: tools.Call, role: str, servers: str, topic: str) -> None:
        words, environment = call
        self.role = role
        self.errors = tempfile.TemporaryFile("w+", encoding="utf-8", errors="replace")
        self.process = subprocess.Popen(
            [*words, role, servers, topic], env=os.environ | environment, text=True, bufsize=1,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self.errors)

    def line(self, awaited: str) -> str:
        assert self.process.stdout
        if found := self.process.stdout.readline():
            return found
        code = self.process.wait()
        self.errors.seek(0)
        raise AssertionError(f"the program to {self.role} ended with {code} before {awaited} "
                             f"(-9: after {STEP_SECONDS} s):\n{self.errors.read()[-3000:]}")

    def do(self, command: str) -> None:
        assert self.process.stdin
        with contextlib.suppress(BrokenPipeError):  # line() says why the program has ended.
            os.write(self.process.stdin.fileno(), f"{command}\n".encode())
        answer = self.line(f"`{command}` was done")
        assert answer == "done\n", f"the answer to `{command}` is {answer!r}"

    def close(self) -> None:
        self.process.kill()
        self.process.communicate()
        self.errors.close()


class Scene:
    """Each name in STEPS is a method, which continues where the previous one has ended."""

    reader: Program

    def __init__(self, name: str, broker: brokers.Lance) -> None:
        self.name, self.broker = name, broker
        self.topic = keyed_topic.KeyedTopic(broker, f"scene-{name}")
        self.programs: list[Program] = []
        self.written = 0
        self.committed: list[int] = []
        self.unread: list[int] = []
        self.offset = -1  # The reader's last record had this offset.
        broker.lnc("topic", "create", self.topic.name, "--partitions", "1")
        broker.cluster.wait_whole()
        self.writer = self.start(WRITERS.get(name, name), "write")

    def start(self, client: str, role: str) -> Program:
        self.programs.append(
            Program(tools.SCENE_CLIENTS[client](), role, self.broker.servers, self.topic.name))
        return self.programs[-1]

    def kill(self) -> None:
        for each in self.programs:
            each.process.kill()

    def close(self) -> None:
        for each in self.programs:
            each.close()

    def begin(self) -> None:
        self.writer.do("begin")
        self.writer.do(f"send {self.written} {RECORDS_PER_TRANSACTION}")
        self.written += RECORDS_PER_TRANSACTION

    def end(self, commit: bool) -> None:
        self.writer.do("commit" if commit else "abort")
        if commit:
            numbers = range(self.written - RECORDS_PER_TRANSACTION, self.written)
            self.committed += numbers
            self.unread += numbers

    def write(self, *commits: bool) -> None:
        for commit in commits:
            self.begin()
            self.end(commit)

    def read(self, count: int | None = None) -> None:
        """Takes so many records from the reader, by default all that are committed."""
        expected = self.unread[:count]
        del self.unread[:count]
        for wanted in expected:
            offset, number = map(int, self.reader.line(f"record {wanted}").split())
            assert offset > self.offset, f"the reader goes back from {self.offset} to {offset}"
            assert number == wanted, f"offset {offset} has record {number}, expected {wanted}"
            self.offset = offset

    def transactions(self) -> None:
        self.write(*[True, False, True] * 20)
        stored = [int(value) for _, _, value in self.topic.records()]
        last = self.committed[-RECORDS_PER_TRANSACTION:]  # The last marker may be late.
        assert self.committed in (stored, stored + last), "the log has other committed records"

    def aborted_records(self) -> None:
        # The aborted records do not fit into one fetch.
        self.write(*[False] * 30, True)
        self.reader = self.start(self.name, "read")
        self.read()

    def moved_leader(self) -> None:
        self.write(*[True, True, False] * 20)
        self.read(1000)
        with contextlib.closing(raw_transactions.Client(self.broker.servers)) as client:
            _, (host, port) = client.find_leader(self.topic.name)
        other = next(node for node in self.broker.cluster if node.server != f"{host}:{port}")
        self.broker.cluster.wait_whole()
        self.broker.lnc("cluster", "transfer", f"{self.topic.name}/0", str(other.number))
        self.read()
        self.write(False, True)
        self.read()

    def rolling_restart(self) -> None:
        """A transaction stays open meanwhile, so its commit comes on a new connection."""
        self.begin()
        cluster = self.broker.cluster
        for number in self.broker.numbers:
            assert cluster.stop([number]) == {number: 0}, f"node {number} does not stop in order"
            cluster.start([number]).wait_healthy().wait_whole()
        self.end(True)
        self.write(False, True)
        self.read()

    def compaction(self) -> None:
        self.write(False, True, False)
        self.read()
        self.topic.set({"cleanup.policy": "compact"} | keyed_topic.EAGER)
        self.topic.wait_clean(end=self.offset + 1)
        self.reader.process.kill()
        self.reader, self.offset = self.start(self.name, "read"), -1
        self.unread = sorted({number % KEYS: number for number in self.committed}.values())
        self.read()
        self.write(True)  # A reader that went back at the end would show it now.
        self.read()


def play(name: str) -> list[str]:
    """Returns the result of each step. The steps behind a failed one are not run."""
    try:
        for client in (name, WRITERS.get(name, name)):
            tools.SCENE_CLIENTS[client]()
    except tools.Missing as missing:
        print(f"{name}: skipped: {missing}", flush=True)
        return ["skipped"] * len(STEPS)
    except tools.Failed as error:
        print(f"{name}: FAILED: {error}", flush=True)
        return ["FAILED", *["not run"] * (len(STEPS) - 1)]
    results: list[str] = []
    began = time.monotonic()
    with brokers.Lance(3, more=keyed_topic.NO_GRACE) as broker, \
            contextlib.closing(Scene(name, broker)) as scene:
        for step in STEPS:
            limit = threading.Timer(STEP_SECONDS, scene.kill)
            limit.start()
            try:
                getattr(scene, step)()
            except AssertionError as error:
                print(f"{name}: {step} FAILED: {error}\n{broker.log_tail()}", flush=True)
                return [*results, "FAILED", *["not run"] * (len(STEPS) - len(results) - 1)]
            finally:
                limit.cancel()
            results.append("has none" if step == "transactions" and name in WRITERS else "ok")
    print(f"{name}: ok in {time.monotonic() - began:.0f} s", flush=True)
    return results


def run(names: list[str]) -> set[str]:
    """Prints a table in Markdown, and returns the results that occur in it."""
    rows = {name: play(name) for name in names}
    print(f"\n| client | {' | '.join(step.replace('_', ' ') for step in STEPS)} |")
    print("|---" * (len(STEPS) + 1) + "|")
    for name, results in rows.items():
        print(f"| {name} | {' | '.join(results)} |")
    return {result for results in rows.values() for result in results}
