"""Producers and consumer groups of four libraries continue through a cut-over from Apache Kafka.

The programs are in clients/move and clients/go/move. Their last arguments are ROLE, SERVERS, TOPIC,
NAME and RATE. Each ends in order when its input is closed, and fails after a failed delivery.

write   The producer sends RATE records a second with the values `NAME-0`, `NAME-1` and so on, and
        prints each value that was acknowledged. All but kafka-go's are idempotent.
read    The member of the consumer group NAME prints each value, and commits what it has printed.
"""

import collections
import contextlib
import functools
import os
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable

from tests.kafka import mirror_kafka, tools
from tests.kafka.mirror_leaders import LeaderChanges
from tests.kafka.mirror_records import committed
from tests.kafka.mirror_sites import HANG_SECONDS, Site
from tests.system.lib.waiting import wait_for

TOPIC, PARTITIONS = "orders", 6
NOT_IDEMPOTENT = "kafka-go"
LIBRARIES: dict[str, Callable[[], tools.Call]] = {
    "java": lambda: tools.old_java(tools.KAFKA, "move/Move.java"),
    "librdkafka": lambda: tools.python_program("move/confluent_move.py"),
    "franz-go": lambda: tools.with_library(tools.go_program("move"), "franz-go"),
    NOT_IDEMPOTENT: lambda: tools.with_library(tools.go_program("move"), "kafka-go"),
}


@functools.cache
def call_of(library: str) -> tools.Call:
    """Go takes seconds to find that a program is built, so each library is asked only once."""
    return LIBRARIES[library]()


class Program:
    def __init__(self, library: str, role: str, servers: str, name: str, rate: int) -> None:
        words, environment = call_of(library)
        self.library, self.role, self.name = library, role, name
        self.lines: list[str] = []
        self.longest_pause = 0.0  # The pause is between two lines, in seconds.
        self._errors = tempfile.TemporaryFile("w+", encoding="utf-8", errors="replace")
        self.process = subprocess.Popen(
            [*words, role, servers, TOPIC, name, str(rate)], env=os.environ | environment,
            text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._errors)
        self._collector = threading.Thread(target=self._collect, daemon=True)
        self._collector.start()

    def _collect(self) -> None:
        last = None
        for line in self.process.stdout:
            self.lines.append(line.strip())
            now = time.monotonic()
            self.longest_pause, last = max(self.longest_pause, now - (last or now)), now

    def __str__(self) -> str:
        self._errors.seek(0)
        return (f"{self.name} ({self.role}, exit code {self.process.poll()}, {len(self.lines)} "
                f"lines):\n{self._errors.read()[-2000:]}")

    def supervise(self) -> None:
        assert self.process.poll() is None, f"a program has ended: {self}"

    def wait_lines(self, count: int) -> None:
        wait_for(lambda: self.supervise() or len(self.lines) >= count,
                 what=f"the program has printed {count} lines", seconds=HANG_SECONDS,
                 show=self.__str__)

    def end(self) -> None:
        self.process.stdin.close()
        wait_for(lambda: self.process.poll() is not None, what="a program ends",
                 seconds=HANG_SECONDS, show=self.__str__)
        assert self.process.returncode == 0, f"a program has failed: {self}"
        self._collector.join(HANG_SECONDS)


class Move:
    """Each library has one producer and one consumer group. `rate` is that of all producers."""

    def __init__(self, kafka: mirror_kafka.Kafka, site: Site, rate: int) -> None:
        self.kafka, self.site, self.rate = kafka, site, rate // len(LIBRARIES)
        self.all: list[Program] = []
        self.running: dict[tuple[str, str], Program] = {}

    def close(self) -> None:
        for each in self.all:
            each.process.kill()
            each.process.wait()

    def start(self, library: str, role: str, servers: str) -> None:
        name = f"{library}.{len(self.all)}" if role == "write" else library
        self.all.append(Program(library, role, servers, name, self.rate))
        self.running[library, role] = self.all[-1]

    def begin(self, servers: str) -> None:
        self.kafka.create(TOPIC, PARTITIONS)
        for library in LIBRARIES:
            for role in ("write", "read"):
                self.start(library, role, servers)
        self.wait_for_work()
        self.site.follow("old", self.kafka, TOPIC, "--groups", "*")
        self.site.wait_copied("old")

    def written(self) -> set[str]:
        return {line for each in self.all if each.role == "write" for line in list(each.lines)}

    def read_by(self, library: str) -> list[str]:
        return [line for each in self.all if (each.library, each.role) == (library, "read")
                for line in list(each.lines)]

    def wait_until_read(self, values: set[str]) -> None:
        def unread(library: str) -> int:
            self.running[library, "read"].supervise()
            return len(values.difference(self.read_by(library)))

        for library in LIBRARIES:
            wait_for(lambda name=library: unread(name), equals=0, what=f"{library} has read all",
                     seconds=HANG_SECONDS, every=0.2, show=self.running[library, "read"].__str__)

    def wait_for_work(self) -> None:
        writers = [self.running[library, "write"] for library in LIBRARIES]
        for writer, goal in [(each, len(each.lines) + 3 * self.rate) for each in writers]:
            writer.wait_lines(goal)
        self.wait_until_read(self.written())

    def restart_one_by_one(self) -> None:
        self.site.operate("forward", "old", TOPIC)
        for library in LIBRARIES:
            for role in ("write", "read"):
                self.running[library, role].end()
                self.start(library, role, self.site.servers)
            self.wait_for_work()

    def switch_the_address(self) -> None:
        self.begin(self.kafka.relayed)
        self.kafka.lead_clients_to(self.site)
        self.site.operate("cutover", "old", TOPIC, "--with-groups")

    def judge(self, reads_once: bool) -> str:
        self.wait_for_work()
        for library in LIBRARIES:
            self.running[library, "write"].end()
        partitions = [[value.decode() for _, _, value in committed(self.site, TOPIC, partition)]
                      for partition in range(PARTITIONS)]
        stored = collections.Counter(value for values in partitions for value in values)
        assert not (lost := self.written() - stored.keys()), f"lost: {sorted(lost)[:20]}"
        for values in partitions:
            last: dict[str, int] = {}
            for name, _, number in (value.rpartition("-") for value in values):
                assert name.startswith(NOT_IDEMPOTENT) or (
                    int(number) > last.get(name, -1) and stored[f"{name}-{number}"] == 1), (
                    f"{name}-{number} is doubled or out of order")
                last[name] = int(number)
        self.wait_until_read(set(stored))
        repeated = {}
        for library in LIBRARIES:
            self.running[library, "read"].end()
            repeated[library] = (collections.Counter(self.read_by(library)) - stored).total()
        assert not reads_once or not any(repeated.values()), f"read again: {repeated}"
        self.require_the_source_below_the_fork()
        pauses = ", ".join(f"{each.library} {each.role} {each.longest_pause:.1f} s"
                           for each in self.running.values())
        return f"{stored.total()} records; read again: {repeated}; longest pauses: {pauses}"

    def require_the_source_below_the_fork(self) -> None:
        (status,) = self.site.status("old", TOPIC)["topics"]
        for partition, fork in enumerate(each["fork"] for each in status["row"]["partitions"]):
            assert self.kafka.end(TOPIC, partition) == fork, f"Kafka has more in {partition}"
            ours = {at: batch for at, batch in self.site.batches(TOPIC, partition).items()
                    if at < fork}
            assert ours == self.kafka.batches(TOPIC, partition), f"partition {partition} differs"


def restarted(kafka: mirror_kafka.Kafka, site: Site) -> str:
    with contextlib.closing(Move(kafka, site, 400)) as move:
        move.begin(kafka.servers)
        move.restart_one_by_one()
        site.operate("cutover", "old", TOPIC)
        return move.judge(reads_once=True)


def switched(kafka: mirror_kafka.Kafka, site: Site) -> str:
    """A member joins again, and repeats what it had not committed."""
    with contextlib.closing(Move(kafka, site, 400)) as move:
        move.switch_the_address()
        return move.judge(reads_once=False)


def with_changing_leaders(kafka: mirror_kafka.Kafka, site: Site) -> str:
    """A group may repeat records when its coordinator in Kafka changes."""
    with contextlib.closing(Move(kafka, site, 100)) as move:
        move.begin(kafka.servers)
        with contextlib.closing(LeaderChanges(kafka, TOPIC, PARTITIONS)) as leaders:
            move.restart_one_by_one()
            leaders.wait_changed(changes=20, restarts=2)
            site.operate("cutover", "old", TOPIC)
        return f"{leaders}; {move.judge(reads_once=False)}"
