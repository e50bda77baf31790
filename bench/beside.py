"""Two builds at the same measurements, in turns within one run: this one, and another one that was
built before. Both get the same load, from this build's lance_load."""

import contextlib
import os
import sys
import tempfile
from collections.abc import Callable
from typing import Any

from behind_questions import READERS
from broker import Broker
from questions import (
    KIB,
    MIB,
    RECYCLED_BYTES,
    RECYCLED_WARM_UP,
    WARM_FRAMES,
    Numbers,
    Program,
    Questions,
)
from ratios import Ratio, ratio_of

ROUNDS = 7
ROUNDS_MIN = 3  # fewer have no spread to speak of
SECONDS_QUICK, SECONDS = 1, 2
LOG_BYTES = 1024 * MIB  # of what is read from disk
PRODUCER_MOST_MB_S = 100  # a producer beside readers asks for half of it, with either build
PARTITIONS = 4
HANDSHAKES = 400
DEAD_TARGET_SECONDS = 12

# What is compared, whether more is better, and the figure's names in the answers: the first that is
# there counts.
FIGURES = (
    ("throughput", True, ("broker_mb_s", "tls_mb_s", "handshakes_s")),
    ("latency p50", False, ("ack_p50_us", "reply_p50_us", "p50_ms")),
    ("latency p99", False, ("ack_p99_us", "reply_p99_us", "tls_ack_p99_us", "max_ms")),
    ("CPU per GB", False, ("broker_cpu_s_per_gb", "tls_cpu_s_per_gb", "broker_us")),
)

LARGE = ("--batch", 128, "--window", 8)
SMALL = ("--batch", 1, "--window", 1024)
ONE = ("--batch", 1, "--window", 1)
# Topic, whether it is in the quick selection, title, method, its arguments.
PLAN: list[tuple[str, bool, str, str, tuple[object, ...]]] = [
    ("durable", True, "ingest, 128 records a batch", "ingested", LARGE),
    ("durable", False, "ingest, 128 a batch, limited topic", "ingested",
     (*LARGE, "--max-bytes", RECYCLED_BYTES, "--warm-up", RECYCLED_WARM_UP)),
    ("four", True, "ingest, 128 a batch, four producers", "ingested",
     (*LARGE, "--connections", 4)),
    ("small", True, "ingest, one record a batch", "ingested", SMALL),
    ("small", True, "ingest, one a batch, four producers", "ingested",
     (*SMALL, "--connections", 4)),
    ("small", False, "ingest, one a batch, written", "ingested",
     (*SMALL, "--durability", "written")),
    ("small", False, "ingest, one a batch, memory", "ingested",
     (*SMALL, "--durability", "memory")),
    ("latency", True, "ingest, one batch in flight", "ingested", ONE),
    ("warm", True, "consume, Fetch", "read_warm", (1,)),
    ("warm", False, "consume, Fetch, four in flight", "read_warm", (4,)),
    ("warm", True, "consume, FetchPartitions", "read_partitions", ()),
    ("cold", False, "consume from disk", "read_cold", ()),
    ("behind", False, "ten consumers from disk", "read_cold",
     ("--connections", READERS, "--together")),
    ("beside", False, "a producer beside one reader", "beside_reads", (1,)),
    ("beside", False, "a producer beside ten readers", "beside_reads", (READERS,)),
    ("tls", False, "TLS, 64 records a batch", "tls.cost", ()),
    ("tls", False, "TLS, handshakes", "tls.broker_handshakes", (HANDSHAKES,)),
    ("cluster", True, "three nodes, 128 records a batch", "cluster.ingest", LARGE),
    ("cluster", True, "three nodes, one batch in flight", "cluster.ingest", ONE),
    ("metrics", False, "a scrape of 1,000 partitions", "metrics.scrape", ()),
    ("tee", False, "ingest while a tee's target is dead", "tee.dead_target", (DEAD_TARGET_SECONDS,)),
]
WORDS = sorted({row[0] for row in PLAN})

# Makes the questions of other topics for a broker's: from these, the programs and a directory.
Others = Callable[[Questions, str, str], dict[str, Any]]


def programs_of(path: str) -> str | None:
    """The directory with lance and lnc: `path`, or the release build of a checkout there."""
    for place in (path, os.path.join(path, "build", "release")):
        if all(os.access(os.path.join(place, name), os.X_OK) for name in ("lance", "lnc")):
            return os.path.abspath(place)
    return None


class Build(Questions):
    """One build under measurement, with a broker of its own. `others` start theirs with the first
    question that they are asked."""

    def __init__(self, programs: str, tools: str, directory: str, seconds: float,
                 program: Callable[..., Program], others: Others) -> None:
        bindir = os.path.join(directory, "programs")
        os.makedirs(bindir)
        for name, place in (("lance", programs), ("lnc", programs), ("bench", tools)):
            os.symlink(os.path.join(place, name), os.path.join(bindir, name))
        broker = Broker(bindir, directory)
        load = program(os.path.join(bindir, "bench", "lance_load"), "--server",
                       broker.facts["lwp"], "--broker", broker.facts["pid"])
        floor = program(os.path.join(bindir, "bench", "lance_floor"))
        super().__init__(broker, load, floor, directory, seconds, LOG_BYTES, LOG_BYTES)
        self.most_mb_s = PRODUCER_MOST_MB_S
        self._others = others(self, bindir, directory)

    def ask(self, method: str, words: tuple[object, ...]) -> Numbers:
        whom, _, name = method.rpartition(".")
        numbers: Numbers = getattr(self._others[whom] if whom else self, name)(*words)
        self.settle()
        return numbers

    def stop(self) -> None:
        for name in ("tls", "cluster", "metrics"):
            self._others[name].stop()
        self.broker.stop()

    def ingested(self, *words: object) -> Numbers:
        return self.ingest(*words, stages=False)[0]

    def read_warm(self, in_flight: int) -> Numbers:
        name = self.name()
        written = self.load("ingest", "--name", name, "--frames", WARM_FRAMES, "--keep")
        log = written["topics"][0]
        numbers, _ = self.fetch("fetch", "--log", log, "--log-bytes", WARM_FRAMES * 128 * KIB,
                                "--in-flight", in_flight)
        self.load("delete", "--log", log)
        return numbers

    def read_partitions(self) -> Numbers:
        written = self.load("ingest", "--name", self.name(), "--frames", WARM_FRAMES // PARTITIONS,
                            "--connections", PARTITIONS, "--keep")
        logs = written["topics"]
        numbers, _ = self.fetch("fetch-partitions", "--log", *logs)
        for log in logs:
            self.load("delete", "--log", log)
        return numbers

    def read_cold(self, *words: object) -> Numbers:
        if self.cold_log is None:
            self.cold_log = self.write_log(self.cold_bytes)
        log, name = self.cold_log
        self.forget(self.broker.segments(name))
        return self.fetch("fetch", "--log", log, "--log-bytes", self.cold_bytes, "--in-flight", 2,
                          "--once", *words)[0]


def values(rounds: list[Numbers], names: tuple[str, ...]) -> list[float]:
    name = next((each for each in names if each in rounds[0]), None)
    return [each[name] for each in rounds] if name else []


def ratios(ours: list[Numbers], others: list[Numbers]) -> dict[str, Ratio]:
    found = {title: ratio_of(values(ours, names), values(others, names))
             for title, _, names in FIGURES}
    return {title: ratio for title, ratio in found.items() if ratio}


def worse(found: dict[str, Ratio]) -> set[str]:
    return {title for title, more_is_better, _ in FIGURES
            if title in found and found[title].worse(more_is_better)}


def in_turns(builds: tuple[Build, Build], rounds: int, method: str,
             words: tuple[object, ...]) -> tuple[list[Numbers], list[Numbers]]:
    """Each begins in every second round, so that what drifts favours neither."""
    answers: tuple[list[Numbers], list[Numbers]] = ([], [])
    for number in range(rounds):
        for which in ((0, 1), (1, 0))[number % 2]:
            answers[which].append(builds[which].ask(method, words))
    return answers


def compare(builds: tuple[Build, Build], rounds: int, method: str,
            words: tuple[object, ...]) -> tuple[dict[str, Ratio], set[str], dict[str, Any]]:
    """The ratios, those that are worse, and all rounds. What looks worse is measured again, and
    counts if it is worse both times: among so many ratios some lie outside of the noise by chance."""
    ours, others = in_turns(builds, rounds, method, words)
    found = ratios(ours, others)
    lost = worse(found)
    if lost:
        more = in_turns(builds, rounds, method, words)
        found = ratios(*more)
        lost &= worse(found)
        ours, others = ours + more[0], others + more[1]
    return found, lost, {"rounds": ours, "other_rounds": others}


def line(title: str, cells: list[str]) -> str:
    return f"{title:38}" + "".join(f"{cell:16}" for cell in cells).rstrip()


def run(chosen: Any, program: Callable[..., Program], others: Others,
        show: Callable[[str], None]) -> tuple[list[dict[str, Any]], list[str]]:
    """Every measurement with its rounds, and a sentence about each ratio that is worse."""
    other = programs_of(chosen.beside)
    if other is None:
        sys.exit(f"--beside {chosen.beside}: neither there nor in build/release are lance and lnc")
    seconds = SECONDS_QUICK if chosen.quick else SECONDS
    figures, sentences = [], []
    show(line("this build to the other", [title for title, _, _ in FIGURES]))
    with contextlib.ExitStack() as ending:
        builds = []
        for name, programs in (("this", chosen.bindir), ("other", other)):
            place = ending.enter_context(tempfile.TemporaryDirectory(
                prefix=f"bench-{name}-", dir=chosen.dir or chosen.bindir))
            builds.append(Build(programs, chosen.bindir, place, seconds, program, others))
            ending.callback(builds[-1].stop)
        for word, quick, title, method, words in PLAN:
            if chosen.only not in (None, word) or (chosen.quick and not quick and not chosen.only):
                continue
            try:  # which also warms it up
                builds[1].ask(method, words)
            except SystemExit as why:
                show(line(title, [f"the other build cannot do this: {why}"]))
                continue
            builds[0].ask(method, words)
            found, lost, answers = compare((builds[0], builds[1]), chosen.rounds or ROUNDS, method,
                                           words)
            show(line(title, [f"{found.get(each, '-')!s}{' !' if each in lost else ''}"
                              for each, _, _ in FIGURES]))
            figures.append({"question": word, "title": title, **answers,
                            "ratios": {each: vars(ratio) for each, ratio in found.items()},
                            "worse": sorted(lost)})
            sentences += [f"{title}: {each} is {found[each]} of the other build's"
                          for each in sorted(lost)]
    return figures, sentences
