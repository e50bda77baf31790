"""Runs the load of records with keys (tests/kafka/clients/go/keyed) on a broker, and reads the
broker's CPU time and the disk's counters around the measured time."""

import contextlib
import dataclasses
import json
import os
import pathlib
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

from broker import program
from borrowed import Timeout, brokers, tools, wait_for
from cpu_time import kernel_seconds_since, kernel_threads, process_seconds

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
# With a shorter delay than this one, an idle Kafka takes CPU time.
KAFKA_DELETION_SECONDS = 1
KAFKA_SETTINGS = f"log.segment.delete.delay.ms={KAFKA_DELETION_SECONDS * 1000}\n"

Figures = dict[str, float]


@dataclasses.dataclass(frozen=True)
class Target:
    """The nodes of one broker: their addresses with commas between them, and their processes."""

    servers: str
    pids: tuple[int, ...]
    ca: str = ""  # With the file of an authority, clients use TLS.
    deletion_seconds: float = 0  # The broker idles so long before it deletes a topic's files.

    def cpu_seconds(self) -> float:
        return sum(process_seconds(pid) for pid in self.pids)

    def resident_bytes(self) -> int:
        return os.sysconf("SC_PAGESIZE") * sum(
            int(pathlib.Path(f"/proc/{pid}/statm").read_bytes().split()[1]) for pid in self.pids)

    def written_bytes(self) -> int:
        """Returns what the processes have written to devices or to the page cache."""
        words = (pathlib.Path(f"/proc/{pid}/io").read_bytes().split() for pid in self.pids)
        return sum(int(each[each.index(b"write_bytes:") + 1]) for each in words)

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

        time.sleep(self.deletion_seconds)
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
    rate: int = 0  # records a second; 0: full load, or no producers beside a replay
    warm_up: float = 2
    seconds: float = 6
    # The caller injects a fault: producers have short timeouts, and the topics are not deleted.
    with_fault: bool = False
    groups: int = 1  # The consumers are divided among so many consumer groups.
    codec: str = "none"
    replay: int = 0  # So many consumers each read the topics that Loader.filled() has written.
    existing: bool = False  # The topics exist already, and are not deleted.
    each_second: bool = False  # Each measured second has a line with its latencies.
    window_bytes: int = WINDOW_BYTES
    keyless: bool = False
    flush: bool = False  # Kafka flushes each batch.
    final_sync: bool = False  # Loader.measure() also times a sync before it deletes the topics.
    batch_records: int = 0  # in each batch of a fill; 0: as the producers make them
    distance_ms: int = 0  # before each request of a replay
    fetch_bytes: int = 0  # limit of a replay's responses; 0: the client's default

    def topic_names(self, name: str) -> list[str]:
        return [f"{name}-{number}" for number in range(self.topics)]

    def flags(self, name: str, target: Target) -> list[str]:
        named = {"brokers": target.servers, "replicas": len(target.pids), "name": name,
                 "topics": self.topics, "partitions": self.partitions // self.topics,
                 "size": self.record_bytes, "skew": self.skew, "producers": self.producers,
                 "consumers": self.consumers, "rate": self.rate, "groups": self.groups,
                 "codec": self.codec, "replay": self.replay, "ca": target.ca,
                 "existing": self.existing, "each-second": self.each_second,
                 "keyless": self.keyless, "flush": self.flush, "batch": self.batch_records,
                 "distance": f"{self.distance_ms}ms", "fetch-bytes": self.fetch_bytes,
                 "impatient": self.with_fault, "keep": self.with_fault or self.final_sync,
                 "window": min(self.window_bytes // self.record_bytes, WINDOW_RECORDS_MAX),
                 "warm-up": f"{self.warm_up}s", "duration": f"{self.seconds}s"}
        return [f"-{flag}={value}" for flag, value in named.items()]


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
        sys.exit(f"Apache Kafka needs Java 25 and Maven; --alone leaves it out: {reason}")
    with brokers.Reference(jars, root=directory, jvm=KAFKA_JVM,
                           more_settings=KAFKA_SETTINGS + more_settings) as kafka:
        yield kafka


def kafka_target(kafka: Any) -> Target:
    return Target(kafka.servers, (kafka.pid,), deletion_seconds=KAFKA_DELETION_SECONDS)


@contextlib.contextmanager
def apache_kafka(directory: str) -> Iterator[Target]:
    with kafka_node(directory) as kafka:
        yield kafka_target(kafka)


def measured_share(ended: Figures) -> float:
    """Work after a run also serves the records of the warm-up, whose share does not count."""
    return ended["records"] / (ended["records"] + ended["warm_up_records"])


def timed_sync() -> tuple[float, float]:
    """Writes the page cache to the disk, and returns the seconds and the CPU seconds of that."""
    kernel, own, began = kernel_threads(), time.thread_time(), time.monotonic()
    os.sync()
    return time.monotonic() - began, time.thread_time() - own + kernel_seconds_since(kernel)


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

    def fill(self, load: Load, target: Target, records: int, name: str = "") -> str:
        """Writes so many records at full load, and returns the topics' name for measure()."""
        self._runs += 1
        name = name or f"filled{self._runs}"
        flags = dataclasses.replace(load, replay=0, rate=0).flags(name, target)
        program(self._program, *flags)(f"-fill={records}")
        return name

    @contextlib.contextmanager
    def filled(self, load: Load, target: Target, records: int) -> Iterator[str]:
        """Yields the name of fill(), and then deletes the topics."""
        name = self.fill(load, target, records)
        target.settle(self._directory)
        yield name
        self.delete(load, target, name)

    def delete(self, load: Load, target: Target, name: str) -> None:
        """Deletes the topics that a load has left."""
        program(self._program, *load.flags(name, target))("-delete")
        target.settle(self._directory)

    def warm_up(self, load: Load, target: Target, seconds: float) -> None:
        """Runs the load for so long, without figures."""
        self._runs += 1
        load = dataclasses.replace(load, warm_up=seconds, seconds=0)
        with self.started(load, target, f"warm{self._runs}") as next_line:
            for _ in ("start", "end", "figures"):
                next_line()
        target.settle(self._directory)

    def measure(self, load: Load, target: Target, name: str = "") -> Figures:
        """The bytes of a replay are those that all its consumers have read. CPU time is that of
        the broker's processes and of all kernel threads."""
        self._runs += 1
        name = name or f"keyed{self._runs}"
        with self.started(load, target, name) as next_line:
            next_line()
            own, written = target.cpu_seconds(), device_bytes(self._directory)
            own_bytes, threads = target.written_bytes(), kernel_threads()
            ended = next_line()
            own, written_after = target.cpu_seconds() - own, device_bytes(self._directory)
            own_bytes, kernel = target.written_bytes() - own_bytes, kernel_seconds_since(threads)
            figures: Figures = next_line()
        produced = ended["records"] * load.record_bytes
        if produced == 0:
            sys.exit(f"{target.servers} acknowledged no record within {load.seconds} s")
        if load.final_sync and len(target.pids) > 1:
            # A follower may lag at full speed. The work that it has put off is part of the cost.
            before, threads = target.cpu_seconds(), kernel_threads()
            target.settle(self._directory)
            own += measured_share(ended) * (target.cpu_seconds() - before)
            kernel += measured_share(ended) * kernel_seconds_since(threads)
        figures |= {"mb_s": produced / 1e6 / ended["seconds"],
                    "cpu_s_per_gb": (own + kernel) / produced * 1e9,
                    "process_s_per_gb": own / produced * 1e9,
                    "kernel_s_per_gb": kernel / produced * 1e9,
                    "process_bytes_per_byte": own_bytes / produced}
        if load.final_sync:
            share = measured_share(ended)
            seconds, cpu = timed_sync()
            figures |= {"synced_mb_s": produced / 1e6 / (ended["seconds"] + share * seconds),
                        "synced_cpu_s_per_gb": (own + kernel + share * cpu) / produced * 1e9}
            self.delete(load, target, name)
        else:
            target.settle(self._directory)
        if written is not None and written_after is not None:
            figures["device_bytes_per_byte"] = (written_after - written) / produced
        return figures
