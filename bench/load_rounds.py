"""Measures the rounds of one load of loads.py, with its subjects in turns."""

import contextlib
import dataclasses
import functools
import os
import statistics
import sys
import tempfile
from collections.abc import Callable, Iterator, Sequence

from borrowed import Timeout, wait_for
from broker import program
from copies import CopyLoads
from counters import Unavailable
from counts import count_allocations
from load_cases import ALLOCATIONS, CASES, COPIES, REPLAY_100, STEADY, Case, of_reading
from load_conditions import (
    ALLOCATION_GOALS,
    COPY_GOALS,
    FLOOR,
    FLUSHING_KAFKA,
    MEMORY,
    MEMORY_GROWTH,
    OF_EACH_READING,
    THROUGHPUT,
)
from load_servers import Build, Servers, bare_fetch_server, evict
from partition_conditions import KAFKA, LANCE, Round
from partition_load import Figures, Load, Loader, Target, build_load

USUAL_SECONDS = 3  # The sizes of the replays' topics are those for this time.
WARM_UP_SECONDS = 1  # of each run
KAFKA_WARM_UP_RUNS = 20  # Java compiles for so many times the measured time.
# A replay has too few fetches for Java's compiler. This one has 12,000.
SMALL_FETCHES = Case(dataclasses.replace(REPLAY_100, fetch_bytes=20_000), filled_gb=0.2)
WAL_SECONDS = 12  # A batch may lie only in the write-ahead log for 10 s.
FLOOR_SECONDS = 0.5
FLOOR_WRITE_BYTES, FLOOR_FILE_BYTES = 4 << 20, 128 << 20

Turn = Callable[[], Figures]  # measures one round of one subject


@dataclasses.dataclass(frozen=True)
class Plan:
    builds: dict[str, Build]  # by subject
    subjects: list[str]
    rounds: int
    seconds: int


def takes(subject: str, name: str) -> bool:
    """Returns whether the subject gets the load of this name."""
    if name not in CASES:
        return subject == LANCE
    case = CASES[name]
    if subject == FLOOR:
        return not case.load.rate and not (case.tls and case.load.replay)
    if subject == FLUSHING_KAFKA and (case.load.rate or case.load.replay):
        return False
    return case.nodes == 1 or subject not in (KAFKA, FLUSHING_KAFKA)


def round_of(readings: Sequence[Figures]) -> Figures:
    """Returns the figures of all readings together, and those of each."""
    if len(readings) == 1:
        return readings[0]
    figures = {key: statistics.mean(each[key] for each in readings) for key in readings[0]}
    figures[THROUGHPUT] = statistics.harmonic_mean([each[THROUGHPUT] for each in readings])
    figures[MEMORY_GROWTH] = readings[-1][MEMORY] / readings[0][MEMORY]
    return figures | {of_reading(key, number): each[key]
                      for key in OF_EACH_READING for number, each in enumerate(readings, 1)}


class Comparison:
    """Kafka starts when a load first needs it, and ends with `running`. LANCE has new nodes for
    each load, so that a load gives the same figures alone as after others."""

    def __init__(self, plan: Plan, directory: str, running: contextlib.ExitStack) -> None:
        self._plan, self._directory, self._running = plan, directory, running
        self._loader = Loader(build_load(), directory)
        self._servers = Servers(directory)
        self._floor = os.path.join(plan.builds[LANCE].bindir, "bench", "lance_floor")
        self._kafka_listeners: dict[bool, Target] = {}
        self._warm_listeners: set[bool] = set()

    def rounds_of(self, name: str) -> Iterator[Round]:
        with contextlib.ExitStack() as ending:
            turns = [(subject, self._prepare(subject, name, ending))
                     for subject in self._plan.subjects if takes(subject, name)]
            # Every second round runs backwards, so that a drift of the machine favours no subject.
            for number in range(1 if name == ALLOCATIONS else self._plan.rounds):
                for subject, turn in turns[::-1] if number % 2 else turns:
                    yield {"load": name, "subject": subject} | turn()

    def _prepare(self, subject: str, name: str, ending: contextlib.ExitStack) -> Turn:
        if name == ALLOCATIONS:
            return self._allocations
        if name == COPIES:
            copies = CopyLoads(self._plan.builds[LANCE], self._directory, self._servers, self._loader)
            return lambda: {load: copies.count(load).total for load in COPY_GOALS}
        case = CASES[name]
        case = dataclasses.replace(case, load=dataclasses.replace(
            case.load, warm_up=WARM_UP_SECONDS, seconds=self._plan.seconds * case.time_factor))
        turn = (self._replay if case.load.replay else self._producers)(subject, case, ending)
        if subject in (KAFKA, FLUSHING_KAFKA):
            turn()  # Java compiles what only this load uses.
        return turn

    def _producers(self, subject: str, case: Case, ending: contextlib.ExitStack) -> Turn:
        if subject == FLOOR:
            return self._disk_floor
        if subject in self._plan.builds:
            target = ending.enter_context(
                self._servers.lance(self._plan.builds[subject], case.nodes, case.tls)).target
            self._loader.warm_up(case.load, target, WARM_UP_SECONDS)  # The nodes take buffers.
        else:
            target = self._kafka(case.tls)
        load = dataclasses.replace(case.load, flush=subject == FLUSHING_KAFKA, final_sync=True)
        return functools.partial(self._loader.measure, load, target)

    def _replay(self, subject: str, case: Case, ending: contextlib.ExitStack) -> Turn:
        if subject == KAFKA:
            target = self._kafka(case.tls)
            name = ending.enter_context(self._loader.filled(case.load, target, self._records(case)))
            return functools.partial(self._kafka_replay, case, target, name)
        if subject == FLOOR:
            lance = ending.enter_context(self._servers.lance(self._plan.builds[LANCE]))
            name = self._loader.fill(case.load, lance.target, self._records(case))
            node, = lance.nodes.brokers
            node.stop()
            target = ending.enter_context(
                bare_fetch_server(self._floor, node.data_dir, *case.load.topic_names(name)))
            return functools.partial(self._read, case, target, name)
        return functools.partial(self._lance_replay, self._plan.builds[subject], case)

    def _lance_replay(self, build: Build, case: Case) -> Figures:
        """Each round has a new node, because a reading changes the cache for the next one."""
        with self._servers.lance(build, tls=case.tls) as lance:
            name = self._loader.fill(case.load, lance.target, self._records(case))
            if case.cold:
                lance.restart(*case.load.topic_names(name))
            with contextlib.suppress(Timeout):
                wait_for(lambda: lance.nodes.brokers[0].metrics().value("lance_wal_used_bytes") == 0,
                         seconds=WAL_SECONDS, every=0.5)
            return self._read(case, lance.target, name)

    def _kafka_replay(self, case: Case, target: Target, name: str) -> Figures:
        if case.cold:
            evict(self._servers.kafka_directory, f"{name}-*/*.log")
        return self._read(case, target, name)

    def _read(self, case: Case, target: Target, name: str) -> Figures:
        target.settle(self._directory)
        return round_of([self._loader.measure(case.load, target, name)
                         | {MEMORY: target.resident_bytes() / 1e6} for _ in range(case.readings)])

    def _records(self, case: Case) -> int:
        return int(case.filled_gb * 1e9 * self._plan.seconds / USUAL_SECONDS / case.load.record_bytes)

    def _disk_floor(self) -> Figures:
        return {THROUGHPUT: program(self._floor)(
            "write", "--file", os.path.join(self._directory, "floor"), "--file-bytes",
            FLOOR_FILE_BYTES, "--size", FLOOR_WRITE_BYTES, "--seconds", FLOOR_SECONDS)["mb_per_s"]}

    def _allocations(self) -> Figures:
        try:
            with tempfile.TemporaryDirectory(dir=self._directory) as directory:
                return count_allocations(self._plan.builds[LANCE].bindir, directory, ALLOCATION_GOALS)
        except Unavailable as reason:
            print(f"allocations are not counted: {reason}", file=sys.stderr)
            return {}

    def _kafka(self, tls: bool) -> Target:
        """Returns a listener whose code Java has compiled."""
        if not self._kafka_listeners:
            self._kafka_listeners = self._running.enter_context(self._servers.kafka())
        target, seconds = self._kafka_listeners[tls], self._plan.seconds
        if tls not in self._warm_listeners:
            self._warm_listeners.add(tls)
            self._loader.warm_up(STEADY, target, KAFKA_WARM_UP_RUNS * seconds)
            self._loader.warm_up(Load(16, consumers=1), target, seconds)
            with self._loader.filled(SMALL_FETCHES.load, target, self._records(SMALL_FETCHES)) as name:
                self._loader.measure(SMALL_FETCHES.load, target, name)
        return target
