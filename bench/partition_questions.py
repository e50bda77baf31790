"""The parts of `./dev bench --only partitions`. Each starts its brokers, measures them in turns and
ends them."""

import contextlib
import dataclasses
import functools
import os
import pathlib
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

from borrowed import wait_for
from broker import program
from partition_conditions import BARE_LOOP, KAFKA, LANCE, OTHER_BUILD, Round
from partition_elections import last_succession
from partition_load import Figures, Load, Loader, Target, apache_kafka
from scale import PATIENCE_SECONDS, Nodes

CONSUMERS = 2  # in the consumer group behind the steady load
FAILOVER_RATE = 1_000  # records a second; with many partitions most Raft groups are idle
FAILOVER_SECONDS = 3  # Records that are still waiting then are awaited, and count.
WARM_UP_PARTITIONS = 16
FAULTS = {"killed": signal.SIGKILL, "paused": signal.SIGSTOP}


@dataclasses.dataclass(frozen=True)
class Plan:
    bindir: str
    directory: str
    load: Load  # The parts choose its partitions, its rate and its consumers.
    partitions: tuple[int, ...]
    rounds: int
    rate: int  # records a second of the steady load
    with_kafka: bool
    kafka_warm_up: float  # seconds in which Java compiles
    other_build: str | None
    settings: dict[str, str]  # of this build's nodes


def target_of(nodes: Nodes) -> Target:
    return Target(",".join(each.facts["lwp"] for each in nodes.brokers),
                  tuple(each.process.pid for each in nodes.brokers))


class PartitionQuestions:
    """`record` gets each round when it ends."""

    def __init__(self, plan: Plan, loader: Loader, record: Callable[[Round], None]) -> None:
        self._plan, self._loader, self._record = plan, loader, record

    def ask(self, parts: list[str]) -> None:
        if "full" in parts or "steady" in parts:
            self._one_node(parts)
        if "cluster" in parts:
            self._three_nodes()
        for part in FAULTS:
            if part in parts:
                self._failovers(part)
        if "restart" in parts:
            self._in_turns([("restart", max(self._plan.partitions), LANCE, self._restart)])

    # -- pieces --------------------------------------------------------------------------------

    def _in_turns(self, turns: list[tuple[str, int, str, Callable[[int], Figures]]]) -> None:
        """A turn has a part, a number of partitions, a subject and its measurement. Every second
        round runs backwards, so that a drift of the machine favours no subject."""
        for number in range(self._plan.rounds):
            for part, partitions, subject, measure in turns[::-1] if number % 2 else turns:
                self._record({"part": part, "partitions": partitions, "subject": subject,
                              **measure(partitions)})

    @contextlib.contextmanager
    def _nodes(self, count: int, other_build: str | None = None) -> Iterator[Nodes]:
        with tempfile.TemporaryDirectory(dir=self._plan.directory) as root:
            nodes = (Nodes(other_build, root, count) if other_build
                     else Nodes(self._plan.bindir, root, count, self._plan.settings))
            try:
                yield nodes
            finally:
                nodes.kill()
        os.sync()

    def _full(self, target: Target, partitions: int) -> Figures:
        return self._loader.measure(dataclasses.replace(self._plan.load, partitions=partitions),
                                    target)

    def _steady(self, target: Target, partitions: int) -> Figures:
        return self._loader.measure(dataclasses.replace(
            self._plan.load, partitions=partitions, rate=self._plan.rate, consumers=CONSUMERS),
            target)

    def _warm_up(self, target: Target, seconds: float, with_consumers: bool) -> None:
        """Lets Java compile Kafka's code, and lets LANCE take its buffers and make its files."""
        load = dataclasses.replace(self._plan.load, partitions=WARM_UP_PARTITIONS, topics=1,
                                   warm_up=0, seconds=seconds)
        if with_consumers:
            load = dataclasses.replace(load, rate=self._plan.rate, consumers=CONSUMERS)
        self._loader.measure(load, target)

    def _bare_loop(self, partitions: int) -> Figures:
        """The faster of two loops counts: one has a write-ahead log, and the other has none."""
        floor = program(os.path.join(self._plan.bindir, "bench", "lance_floor"), "logs", "--logs",
                        partitions, "--record", self._plan.load.record_bytes, "--seconds",
                        self._plan.load.seconds / 2)
        figures: Figures = {}
        for name, words in (("wal_mb_s", ()), ("direct_mb_s", ("--direct",))):
            with tempfile.TemporaryDirectory(dir=self._plan.directory) as place:
                figures[name] = floor("--dir", place, *words)["mb_per_s"]
            os.sync()
        return figures | {"mb_s": max(figures.values())}

    def _failover(self, part: str, other_build: str | None, partitions: int) -> Figures:
        """The leader of the first partition is killed or paused, and stays so until every record is
        acknowledged."""
        load = dataclasses.replace(self._plan.load, partitions=partitions, producers=1,
                                   rate=FAILOVER_RATE, seconds=FAILOVER_SECONDS, with_fault=True)
        with (self._nodes(3, other_build) as nodes,
              self._loader.started(load, target_of(nodes), part) as next_line):
            leader = next_line()["leader"]
            victims = [each for each in nodes.brokers if each.facts["lwp"] == leader]
            if not victims:
                sys.exit(f"the leader {leader} is none of the nodes {target_of(nodes).servers}")
            began = time.time()
            victims[0].process.send_signal(FAULTS[part])
            next_line()
            figures = {"longest_wait_s": next_line()["longest_wait_s"]}

            def elections_ended() -> float:
                logs = {each: pathlib.Path(each.log_path).read_text("utf-8", "replace")
                        for each in nodes.brokers}
                return last_succession(logs.pop(victims[0]), list(logs.values())) or 0.0

            if part == "paused" and not other_build:
                figures["elections_s"] = wait_for(
                    elections_ended, what="each log of the paused node has a new leader") - began
            return figures

    def _restart(self, partitions: int) -> Figures:
        """A single node is killed at full load, and started again."""
        # The measured time only has to outlast the kill.
        load = dataclasses.replace(self._plan.load, partitions=partitions, seconds=60,
                                   warm_up=self._plan.load.warm_up + self._plan.load.seconds)
        with self._nodes(1) as nodes:
            with self._loader.started(load, target_of(nodes), "restart") as next_line:
                next_line()
                nodes.kill()
            nodes.topics = load.topic_names("restart")
            began = time.monotonic()
            nodes.start()
            ready = time.monotonic() - began
            wait_for(nodes.all_open, what="all partitions are open", seconds=PATIENCE_SECONDS,
                     every=0.02)
            return {"ready_s": ready, "all_open_s": time.monotonic() - began}

    # -- parts ---------------------------------------------------------------------------------

    def _one_node(self, parts: list[str]) -> None:
        with contextlib.ExitStack() as ending:
            targets = {LANCE: target_of(ending.enter_context(self._nodes(1)))}
            if self._plan.with_kafka:
                place = ending.enter_context(tempfile.TemporaryDirectory(dir=self._plan.directory))
                targets[KAFKA] = ending.enter_context(apache_kafka(place))
                self._warm_up(targets[KAFKA], self._plan.kafka_warm_up, with_consumers=True)
            for target in targets.values():
                self._warm_up(target, self._plan.load.warm_up, with_consumers=False)
            for partitions in self._plan.partitions:
                if "full" in parts:
                    self._in_turns([
                        *(("full", partitions, subject, functools.partial(self._full, target))
                          for subject, target in targets.items()),
                        ("full", partitions, BARE_LOOP, self._bare_loop)])
                if "steady" in parts:
                    self._in_turns([
                        ("steady", partitions, subject, functools.partial(self._steady, target))
                        for subject, target in targets.items()])

    def _three_nodes(self) -> None:
        def measure(partitions: int) -> Figures:
            topics = min(self._plan.load.topics, partitions)
            return self._loader.measure(
                dataclasses.replace(self._plan.load, partitions=partitions, topics=topics), target)

        with self._nodes(3) as nodes:
            target = target_of(nodes)
            self._warm_up(target, self._plan.load.warm_up, with_consumers=False)
            self._in_turns([("cluster", partitions, LANCE, measure)
                            for partitions in sorted({1, *self._plan.partitions})])

    def _failovers(self, part: str) -> None:
        builds: dict[str, str | None] = {LANCE: None}
        if part == "killed" and self._plan.other_build:
            builds[OTHER_BUILD] = self._plan.other_build
        for partitions in self._plan.partitions:
            self._in_turns([
                (part, partitions, subject, functools.partial(self._failover, part, build))
                for subject, build in builds.items()])
