"""Runs the load of records with keys (tests/kafka/clients/go/keyed) on a broker, and reads the
broker's CPU time and the disk's counters around the measured time."""

import contextlib
import dataclasses
import json
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

from broker import cpu_seconds_of, program
from borrowed import Timeout, brokers, tools, wait_for

WINDOW_BYTES = 4 << 20  # in flight, of all producers at full load
WINDOW_RECORDS_MAX = 1 << 16
SECTOR_BYTES = 512
SETTLE_SECONDS = 30  # A broker that is still busy after this time is measured as it is.
SETTLE_STEP_SECONDS = 0.4
IDLE_CORES = 0.1
IDLE_DEVICE_MS = 100  # of each second
SECTORS_WRITTEN, BUSY_MS = 6, 9  # These are fields of a block device's file `stat`.
# These are the options of Kafka's own start script, with twice its heap.
KAFKA_JVM = ("-Xms2g", "-Xmx2g", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
             "-XX:+ExplicitGCInvokesConcurrent")
# Kafka keeps the files of a deleted topic for a minute by default, which would fill the disk.
KAFKA_SETTINGS = "log.segment.delete.delay.ms=100\n"

Figures = dict[str, float]


@dataclasses.dataclass(frozen=True)
class Target:
    """The nodes of one broker: their addresses with commas between them, and their processes."""

    servers: str
    pids: tuple[int, ...]
    ca: str = ""  # With the file of an authority, clients use TLS.

    def cpu_seconds(self) -> float:
        return sum(cpu_seconds_of(pid) for pid in self.pids)

    def settle(self, directory: str) -> None:
        """Waits until the broker has deleted its topics, the disk has discarded their blocks, and
        the kernel has written what the broker left in the page cache: that work must not fall into
        the next measurement."""
        def is_idle() -> bool:
            cpu, busy_ms = self.cpu_seconds(), device_counter(directory, BUSY_MS) or 0
            time.sleep(SETTLE_STEP_SECONDS)
            cpu = self.cpu_seconds() - cpu
            busy_ms = (device_counter(directory, BUSY_MS) or 0) - busy_ms
            return (cpu <= IDLE_CORES * len(self.pids) * SETTLE_STEP_SECONDS
                    and busy_ms <= IDLE_DEVICE_MS * SETTLE_STEP_SECONDS)

        with contextlib.suppress(Timeout):
            wait_for(is_idle, seconds=SETTLE_SECONDS, every=0)
        os.sync()


@dataclasses.dataclass(frozen=True)
class Load:
    partitions: int = 1  # of all topics together
    topics: int = 1
    record_bytes: int = 1024
    skew: float = 0
    producers: int = 4
    consumers: int = 0
    rate: int = 0  # records a second; 0: full load
    warm_up: float = 2
    seconds: float = 6
    # The caller injects a fault: producers have short timeouts, and the topics are not deleted.
    with_fault: bool = False
    groups: int = 1  # The consumers are divided among so many consumer groups.
    codec: str = "none"
    replay: int = 0  # So many consumers each read the topics that Loader.filled() has written.
    existing: bool = False  # The topics exist already, and are not deleted.
    each_second: bool = False  # Each measured second has a line with its latencies.

    def topic_names(self, name: str) -> list[str]:
        return [f"{name}-{number}" for number in range(self.topics)]

    def flags(self, name: str, target: Target) -> list[str]:
        named = {"brokers": target.servers, "replicas": len(target.pids), "name": name,
                 "topics": self.topics, "partitions": self.partitions // self.topics,
                 "size": self.record_bytes, "skew": self.skew, "producers": self.producers,
                 "consumers": self.consumers, "rate": self.rate, "groups": self.groups,
                 "codec": self.codec, "replay": self.replay, "ca": target.ca,
                 "existing": self.existing, "each-second": self.each_second,
                 "window": min(WINDOW_BYTES // self.record_bytes, WINDOW_RECORDS_MAX),
                 "warm-up": f"{self.warm_up}s", "duration": f"{self.seconds}s"}
        return [f"-{flag}={value}" for flag, value in named.items()] + (
            ["-impatient", "-keep"] if self.with_fault else [])


def device_counter(directory: str, field: int) -> int | None:
    """A counter of the directory's block device; None if it has no such device."""
    device = os.stat(directory).st_dev
    path = f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat"
    if not os.path.exists(path):
        return None
    with open(path, encoding="ascii") as file:
        return int(file.read().split()[field])


def device_bytes(directory: str) -> int | None:
    sectors = device_counter(directory, SECTORS_WRITTEN)
    return None if sectors is None else sectors * SECTOR_BYTES


def build_load(name: str = "keyed") -> str:
    """Returns the path of the load's program."""
    try:
        return str(tools.go_program(name)[0][0])
    except tools.Missing as reason:
        sys.exit(f"the load needs Go: {reason}")


@contextlib.contextmanager
def kafka_node(directory: str, more_settings: str = "") -> Iterator[Any]:
    """Yields a brokers.Reference: one node of Apache Kafka, which never flushes."""
    try:
        jars = tools.kafka_jars()
    except tools.Missing as reason:
        sys.exit(f"Apache Kafka needs Java 17 and Maven; --alone leaves it out: {reason}")
    with brokers.Reference(jars, root=directory, jvm=KAFKA_JVM,
                           more_settings=KAFKA_SETTINGS + more_settings) as kafka:
        yield kafka


@contextlib.contextmanager
def apache_kafka(directory: str) -> Iterator[Target]:
    with kafka_node(directory) as kafka:
        yield Target(kafka.servers, (kafka.pid,))


class Loader:
    """Runs loads with the program of build_load(). The brokers write below `directory`."""

    def __init__(self, program: str, directory: str) -> None:
        self._program, self._directory = program, directory
        self._runs = 0

    @contextlib.contextmanager
    def started(self, load: Load, target: Target,
                name: str) -> Iterator[Callable[[], dict[str, Any]]]:
        """Yields a function that waits for the next line of the program. The program ends by
        itself when a broker hangs, and is killed when the block ends."""
        words = [self._program, *load.flags(name, target)]
        with subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              text=True) as process:
            def next_line() -> dict[str, Any]:
                assert process.stdout is not None
                if not (line := process.stdout.readline()):
                    sys.exit("failed: " + " ".join(words))
                return dict(json.loads(line))
            try:
                yield next_line
            finally:
                process.kill()

    @contextlib.contextmanager
    def filled(self, load: Load, target: Target, records: int) -> Iterator[str]:
        """Writes the topics that the load replays, and yields their name for measure()."""
        self._runs += 1
        name = f"filled{self._runs}"
        run = program(self._program, *dataclasses.replace(load, replay=0).flags(name, target))
        run(f"-fill={records}")
        target.settle(self._directory)
        yield name
        self.delete(load, target, name)

    def delete(self, load: Load, target: Target, name: str) -> None:
        """Deletes the topics that a load has left."""
        program(self._program, *load.flags(name, target))("-delete")
        target.settle(self._directory)

    def measure(self, load: Load, target: Target, name: str = "") -> Figures:
        """The bytes of a replay are those that all its consumers have read."""
        self._runs += 1
        with self.started(load, target, name or f"keyed{self._runs}") as next_line:
            next_line()
            cpu, written = target.cpu_seconds(), device_bytes(self._directory)
            ended = next_line()
            cpu, written_after = target.cpu_seconds() - cpu, device_bytes(self._directory)
            figures: Figures = next_line()
        target.settle(self._directory)
        produced = ended["records"] * load.record_bytes
        if produced == 0:
            sys.exit(f"{target.servers} acknowledged no record within {load.seconds} s")
        figures |= {"mb_s": produced / 1e6 / ended["seconds"], "cpu_s_per_gb": cpu / produced * 1e9}
        if written is not None and written_after is not None:
            figures["device_bytes_per_byte"] = (written_after - written) / produced
        return figures
