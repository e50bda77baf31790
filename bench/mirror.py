"""The program measures a mirror of Apache Kafka: its speed, the age of the copy, and its idle cost.

    python3 bench/mirror.py <bindir> [--quick] [--parts backlog,steady,idle] [--check] ...

`./dev bench --only mirror` runs the same. bench/README.md describes the parts."""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import json
import os
import shutil
import signal
import statistics
import sys
import tempfile
import time
from collections.abc import Iterator

from broker import Broker, Metrics
from machine import machine
from partition_load import Load, Loader, Target, build_load, kafka_node, kafka_target
from partitions import ROOM_BYTES, positive, setting
from borrowed import mirror_sites

AUTHORIZER = ("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"
              "super.users=User:ANONYMOUS\n")
COPIED = 'lance_mirror_copied_bytes_total{link="old"}'
AGE = 'lance_mirror_age_seconds{link="old"}'
RECORD_BYTES = 1024
HANG_SECONDS = 600
OF_CONSUMER, OF_PRODUCER = 0.7, 0.8
# Producers write small batches to 1,000 partitions, and slowly, so that backlog is smaller.
BACKLOG_DIVISORS = {1: 1, 1000: 3}
STEADY_MB_S = {16: 12, 1000: 2}  # Each number of partitions has its load.
AGE_SECONDS_MAX, SEALING_SECONDS_MAX, IDLE_PERCENT_MAX = 1.0, 5.0, 5.0
PREPARATION_SECONDS = 20  # A cut-over first watches the source, while it still forwards.
SUBTASKS, CHECKPOINTS = 8, 10_000  # A Flink sink takes a transactional id for each pair.
PARTS = ("backlog", "steady", "idle", "ids")


@dataclasses.dataclass(frozen=True)
class Figure:
    title: str
    value: float
    least: float | None = None
    below: float | None = None

    def verdict(self) -> str:
        if self.least is not None:
            return f"at least {self.least:.1f}: {'met' if self.value >= self.least else 'MISSED'}"
        if self.below is not None:
            return f"below {self.below:.1f}: {'met' if self.value < self.below else 'MISSED'}"
        return ""


def target_of(lance: Broker) -> Target:
    return Target(lance.facts["lwp"], (lance.process.pid,))


def metric(lance: Broker, name: str) -> float:
    return Metrics(lance.scrape("/metrics")).value(name)


class Bench:
    """Each measurement has a new node of LANCE, and all have the same Kafka."""

    def __init__(self, chosen: argparse.Namespace, directory: str, kafka: Target) -> None:
        self.chosen, self.directory, self.kafka = chosen, directory, kafka
        self.loader = Loader(build_load(), directory)
        self.rounds = chosen.rounds or (1 if chosen.quick else 3)
        self.seconds = 10 if chosen.quick else 30

    @contextlib.contextmanager
    def lance(self) -> Iterator[Broker]:
        with tempfile.TemporaryDirectory(dir=self.directory) as place:
            node = Broker(os.path.abspath(self.chosen.bindir), place,
                          {"MIRROR_TARGETS": "127.0.0.1"} | dict(self.chosen.set))
            try:
                yield node
            finally:
                node.stop()
        self.kafka.settle(self.directory)

    def follow(self, lance: Broker, name: str) -> None:
        lance.lnc("mirror", "create", "old", "--from", self.kafka.servers, "--topics", f"{name}-*",
                  "--groups", "*")

    @staticmethod
    def wait_copied(lance: Broker) -> None:
        lance.lnc("mirror", "status", "old", "--wait", "--timeout", f"{HANG_SECONDS}s")

    def copy(self, name: str, values_bytes: int) -> tuple[float, float, float]:
        """Returns the seconds until the first batch is stored, and MB/s and CPU seconds per GB from
        then on. The rate counts only the bytes of values, as that of the clients does."""
        with self.lance() as lance:
            created = time.monotonic()
            self.follow(lance, name)
            samples: list[tuple[float, float, float]] = []
            while (copied := metric(lance, COPIED)) < values_bytes:
                if copied > 0:
                    samples.append((time.monotonic(), copied, lance.cpu_seconds()))
                if time.monotonic() > created + HANG_SECONDS:
                    sys.exit(f"the copy stays at {copied:.0f} bytes:\n{lance.log_tail()}")
                time.sleep(0.2)
            self.wait_copied(lance)
            share_of_values = values_bytes / metric(lance, COPIED)
        if len(samples) < 3:
            sys.exit("the copy was too short to be measured: raise --gib")
        seconds, copied, cpu = (last - first
                                for first, last in zip(samples[0], samples[-1], strict=True))
        copied *= share_of_values
        return samples[0][0] - created, copied / 1e6 / seconds, cpu / copied * 1e9

    def backlog(self) -> Iterator[Figure]:
        for partitions, divisor in BACKLOG_DIVISORS.items():
            records = (self.chosen.gib << 30) // RECORD_BYTES // divisor
            load, rounds = Load(partitions=partitions), []
            replay = dataclasses.replace(load, replay=1)
            with self.loader.filled(load, self.kafka, records) as name:
                self.loader.measure(replay, self.kafka, name)  # Java compiles its code.
                for _ in range(self.rounds):
                    read = self.loader.measure(replay, self.kafka, name)["mb_s"]
                    with self.lance() as lance:
                        produced = self.loader.measure(load, target_of(lance))
                    rounds.append((read, produced["mb_s"], produced["process_s_per_gb"],
                                   *self.copy(name, records * RECORD_BYTES)))
            read, taken, taken_cpu, start, copied, copied_cpu = map(
                statistics.median, zip(*rounds, strict=True))
            yield Figure(f"{partitions} partitions: a consumer reads from Kafka, MB/s", read)
            yield Figure("  LANCE takes from producers, MB/s", taken)
            yield Figure("    CPU seconds per GB", taken_cpu)
            yield Figure("  the mirror copies, MB/s", copied,
                         least=min(OF_CONSUMER * read, OF_PRODUCER * taken))
            yield Figure("    CPU seconds per GB", copied_cpu)
            yield Figure("    from lnc mirror create to the first batch, s", start)

    def median_age(self, lance: Broker, name: str, load: Load) -> float:
        ages = []
        endless = dataclasses.replace(load, seconds=2 * HANG_SECONDS)
        with self.loader.started(endless, self.kafka, name) as next_line:
            next_line()
            self.follow(lance, name)
            self.wait_copied(lance)
            deadline = time.monotonic() + self.seconds
            while time.monotonic() < deadline:
                time.sleep(0.37)  # The samples fall on all phases of the fetches.
                ages.append(Metrics(lance.scrape("/metrics")).series[AGE])
        return statistics.median(ages)

    def cutover_seconds(self, lance: Broker, name: str, load: Load) -> float:
        """The producers write through LANCE, and run through the cut-over. The time begins
        before the last status without the state `sealing`, and ends with the command."""
        lance.lnc("mirror", "forward", "old", f"{name}-*")
        moved = dataclasses.replace(load, existing=True,
                                    seconds=PREPARATION_SECONDS + SEALING_SECONDS_MAX)
        with (self.loader.started(moved, target_of(lance), name) as next_line,
              concurrent.futures.ThreadPoolExecutor(1) as pool):
            next_line()
            began = time.monotonic()
            cutover = pool.submit(lance.lnc, "mirror", "cutover", "old", f"{name}-*", "--timeout",
                                  f"{HANG_SECONDS}s")
            while not concurrent.futures.wait([cutover], 0.1).done:
                asked = time.monotonic()
                if any(each["row"]["state"] != "forwarding"
                       for each in lance.lnc("mirror", "status", "old")["topics"]):
                    break
                began = asked
            cutover.result()
            seconds = time.monotonic() - began
            next_line(), next_line()  # The load fails unless each record is acknowledged.
        return seconds

    def steady_round(self, name: str, load: Load) -> tuple[float, float]:
        with self.lance() as lance:
            figures = self.median_age(lance, name, load), self.cutover_seconds(lance, name, load)
        self.loader.delete(load, self.kafka, name)
        return figures

    def steady(self) -> Iterator[Figure]:
        for partitions, mb_s in STEADY_MB_S.items():
            load = Load(partitions=partitions, rate=mb_s * 1_000_000 // RECORD_BYTES, warm_up=3)
            rounds = [self.steady_round(f"steady{partitions}r{number}", load)
                      for number in range(self.rounds)]
            age, sealing = map(statistics.median, zip(*rounds, strict=True))
            yield Figure(f"{mb_s} MB/s in {partitions} partitions: median age, s", age,
                         below=AGE_SECONDS_MAX)
            yield Figure("  pause of a cut-over under that load, s", sealing,
                         below=SEALING_SECONDS_MAX)

    def ids(self) -> Iterator[Figure]:
        source = mirror_sites.Endpoint(self.kafka.servers)
        source.initialize_ids(SUBTASKS, CHECKPOINTS)
        source.disconnect()
        load = Load(partitions=16, rate=STEADY_MB_S[16] * 1_000_000 // RECORD_BYTES, warm_up=3)
        pauses = [self.steady_round(f"ids{number}", load)[1] for number in range(self.rounds)]
        yield Figure(f"pause with {SUBTASKS * CHECKPOINTS} transactional ids, s",
                     statistics.median(pauses), below=SEALING_SECONDS_MAX)

    def idle_percent(self, lance: Broker) -> float:
        time.sleep(10)  # The node first writes what it has deferred.
        cpu, began = lance.cpu_seconds(), time.monotonic()
        time.sleep(2 * self.seconds)
        return 100 * (lance.cpu_seconds() - cpu) / (time.monotonic() - began)

    def idle(self) -> Iterator[Figure]:
        """The same node has the same partitions without the link afterwards."""
        with self.loader.filled(Load(partitions=1000), self.kafka, 10_000) as name, \
                self.lance() as lance:
            self.follow(lance, name)
            self.wait_copied(lance)
            following = self.idle_percent(lance)
            lance.lnc("mirror", "failover", "old", f"{name}-*", "--yes", "--timeout",
                      f"{HANG_SECONDS}s")
            lance.lnc("mirror", "delete", "old", "--yes")
            alone = self.idle_percent(lance)
        yield Figure("1000 idle partitions without a link, % of a core", alone)
        yield Figure("  a mirror adds, % of a core", following - alone, below=IDLE_PERCENT_MAX)


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/mirror.py", description=__doc__.split("\n")[0])
    add = parser.add_argument
    add("bindir")
    add("--only", choices=["mirror"], help=argparse.SUPPRESS)
    add("--quick", action="store_true", help="one short round instead of three")
    add("--rounds", type=positive)
    add("--gib", type=positive, default=3, help="the backlog of one partition (3)")
    add("--parts", type=lambda text: text.split(","), default=list(PARTS), metavar="PART,PART",
        help=f"default: {','.join(PARTS)}")
    add("--set", type=setting, action="append", default=[], metavar="KEY=VALUE",
        help="a setting of LANCE, such as mirror.fetch_bytes=16MiB")
    add("--check", action="store_true", help="end with 1 when a condition is missed")
    add("--json", action="store_true", help="one JSON object with all figures")
    add("--dir", help="where the brokers write; default: in <bindir>")
    chosen = parser.parse_args()
    if not set(chosen.parts) <= set(PARTS):
        parser.error(f"--parts takes: {', '.join(PARTS)}")
    return chosen


def main() -> int:
    chosen = arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # The brokers must end, too.
    place = os.path.abspath(chosen.dir or chosen.bindir)
    if shutil.disk_usage(place).free < (room := ROOM_BYTES + (chosen.gib << 30)):
        sys.exit(f"{place} has less than {room >> 30} GiB free: choose another --dir")
    facts, figures = machine(place), []
    with tempfile.TemporaryDirectory(prefix="bench-", dir=place) as directory, \
            kafka_node(tempfile.mkdtemp(dir=directory), AUTHORIZER) as kafka:
        mirror_sites.Endpoint(kafka.servers).grant(*mirror_sites.full_rights("*"))
        bench = Bench(chosen, directory, kafka_target(kafka))
        for part in chosen.parts:
            for each in getattr(bench, part)():
                figures.append(each)
                print(f"{each.title:56}{each.value:10.2f}  {each.verdict()}", flush=True,
                      file=sys.stderr if chosen.json else sys.stdout)
    if chosen.json:
        print(json.dumps({"machine": facts, "settings": dict(chosen.set),
                          "figures": [dataclasses.asdict(each) for each in figures]}))
    else:
        print("\nmachine:", ", ".join(f"{key} {value}" for key, value in facts.items()))
    return 1 if chosen.check and any("MISSED" in each.verdict() for each in figures) else 0


if __name__ == "__main__":
    sys.exit(main())
