"""Counts what a request costs the broker, and fails when that is more than bench/bounds.txt allows.

    python3 bench/counts.py <bindir> [--lower]

Instructions and allocations come from callgrind, with the epoll backend: valgrind holds all threads
while one waits for io_uring. The files lie in memory there, since a lane looks around more often while
a slow disk works. System calls, thread switches and page faults are those of the io_uring backend
and a real disk.
The broker has one CPU, and so one lane; the client has another CPU if there is one.

Ends with 77 when a figure cannot be counted here or has no bounds for this compiler or kernel."""

import argparse
import os
import platform
import re
import resource
import shutil
import sys
import tempfile
from collections.abc import Callable, Iterable, Sequence

import counters
from bounds import Bounds, Figures, least, table, worse
from broker import Broker
from count_requests import SPREAD, Ask, requests, single_batches

BOUNDS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "bounds.txt")
REQUESTS = 50  # in one count
COUNTS = 5
# New partitions all enlarge their indexes and files at the same moments, which disturbs most of the
# first six counts.
SPREAD_COUNTS = 12
# The upkeep of 1,000 partitions allocates by time. On a slow machine it falls into each long count.
SHORT_REQUESTS = 10
SHORT_COUNTS = 30
SKIPPED = 77
MEMORY = "/dev/shm"
MEMORY_BYTES = 1024 << 20  # for the files of a broker
OPEN_FILES = 8_192  # Each busy partition takes two descriptors.
SMALL = {"IO_SEGMENT_BYTES": "32MiB", "DISK_BALLAST_BYTES": "0"}
COMPILER = re.compile(rb"GCC: \([^)]*\) ([0-9.]+)|clang version ([0-9.]+)")
LIBRARY = re.compile(r"/libcaf_core\.so\.([0-9.]+)$", re.MULTILINE)


def counted(ask: Ask, count: Callable[[counters.Work], tuple[int, ...]],
            choose: Callable[[Sequence[int]], float], times: int = COUNTS,
            length: int = REQUESTS) -> list[float]:
    """What `count` gives for one request: of each number, the one chosen from several counts."""
    def work() -> None:
        for _ in range(length):
            ask()
    work()  # what is done once, or grows at first
    counts = [count(work) for _ in range(times)]
    return [choose(each) / length for each in zip(*counts, strict=True)]


def undisturbed(counts: Sequence[int]) -> int:
    """The lowest decile of what single requests cost. Timers and the file system wake the lane
    during some requests, and during more of them on a slow disk, so a mean would judge the disk."""
    return sorted(counts)[len(counts) // 10]


def count_instructions(bindir: str, directory: str, cpu: list[str]) -> tuple[str, Figures]:
    tool = counters.Callgrind(directory)
    # A program under valgrind cannot raise its own limit of open files.
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, min(hard, OPEN_FILES)), hard))
    broker = Broker(bindir, directory, SMALL | {"IO_BACKEND": "pwritev"}, under=cpu + tool.under)
    figures: Figures = {}
    for name, ask in requests(broker):
        # The least: a lane that shares its CPU looks around more often, never less.
        instructions, allocations = counted(ask, lambda work: tool.count(broker, work), min,
                                            SPREAD_COUNTS if name == SPREAD else COUNTS)
        if name == SPREAD:
            allocations = counted(ask, lambda work: tool.count(broker, work), min, SHORT_COUNTS,
                                  SHORT_REQUESTS)[1]
        # Upkeep allocates by time, less than once in two requests.
        figures[name] = {"instructions": round(instructions), "allocations": round(allocations)}
    built = build_of(bindir, broker)
    # Valgrind runs one thread at a time, and the timers of 1,000 closing logs would starve the rest.
    broker.process.kill()
    broker.process.wait()
    return built, figures


def count_allocations(bindir: str, directory: str, kinds: Iterable[str]) -> dict[str, float]:
    """Returns the allocations for kinds such as "Kafka fetch": the most among their sizes."""
    tool = counters.Callgrind(directory)
    cpu = ["taskset", "--cpu-list", str(max(os.sched_getaffinity(0)))]
    broker = Broker(bindir, directory, SMALL | {"IO_BACKEND": "pwritev"}, under=cpu + tool.under)
    found: dict[str, list[float]] = {kind: [] for kind in kinds}
    for name, ask in single_batches(broker):
        if (kind := name.partition(",")[0]) in found:
            found[kind].append(counted(ask, lambda work: tool.count(broker, work), min)[1])
    broker.process.kill()
    broker.process.wait()
    return {kind: round(max(counts)) for kind, counts in found.items()}


def count_calls(bindir: str, directory: str, cpu: list[str]) -> tuple[str, Figures]:
    broker = Broker(bindir, directory, {"IO_BACKEND": "uring"}, under=cpu)
    lane = counters.lane_of(broker)
    figures: Figures = {}
    for name, ask in requests(broker):
        asks = [ask] * (REQUESTS * COUNTS)
        switches = undisturbed(counters.thread_switches(broker, lane, asks))
        calls = undisturbed(counters.system_calls(lane, directory, asks))
        # The least: a pool takes 2 MiB at a time, with one fault or, without huge pages, with 512.
        faults, = counted(ask, lambda work: (counters.page_faults(broker, lane, work),), min)
        figures[name] = {"system calls": calls, "thread switches": switches,
                         "page faults": round(faults)}
    broker.stop()
    return kernel_of(directory), figures


def build_of(bindir: str, broker: Broker) -> str:
    """What the number of instructions depends on. Callgrind shows programs the same CPU everywhere,
    if the real one has AVX2."""
    with open(os.path.join(bindir, "lance"), "rb") as program:
        compiler = COMPILER.search(program.read())
    with open(f"/proc/{broker.process.pid}/maps", encoding="utf-8") as file:
        caf = LIBRARY.search(file.read())
    with open("/proc/cpuinfo", encoding="utf-8") as file:
        avx2 = " avx2 " in file.read()
    gcc, clang = compiler.groups() if compiler else (None, None)
    return ", ".join([f"gcc {gcc.decode()}" if gcc else f"clang {clang.decode() if clang else '?'}",
                      f"caf {caf[1] if caf else 'static'}", " ".join(platform.libc_ver()),
                      platform.machine() + (" with avx2" if avx2 else "")])


def kernel_of(directory: str) -> str:
    device = os.stat(directory).st_dev
    with open("/proc/self/mountinfo", encoding="utf-8") as file:
        kinds = [line.split(" - ")[1].split()[0] for line in file
                 if line.split()[2] == f"{os.major(device)}:{os.minor(device)}"]
    release = ".".join(platform.release().split(".")[:2])
    return f"linux {release}, {kinds[0] if kinds else 'unknown file system'}"


def count_all(bindir: str) -> tuple[dict[str, Figures], list[str]]:
    """The figures by what they depend on, and why others are missing."""
    cpus = sorted(os.sched_getaffinity(0))
    cpu = ["taskset", "--cpu-list", str(cpus[-1])]
    os.sched_setaffinity(0, cpus[:1])
    figures: dict[str, Figures] = {}
    missing: list[str] = []
    for count, place in ((count_instructions, MEMORY), (count_calls, bindir)):
        try:
            if not os.path.isdir(place) or shutil.disk_usage(place).free < MEMORY_BYTES:
                raise counters.Unavailable(f"{place} has less than {MEMORY_BYTES >> 20} MiB")
            with tempfile.TemporaryDirectory(prefix="lance-counts-", dir=place) as directory:
                section, found = count(bindir, directory, cpu)
                figures[section] = found
        except counters.Unavailable as reason:
            missing.append(str(reason))
    return figures, missing


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/counts.py", description=__doc__.split("\n")[0])
    parser.add_argument("bindir")
    parser.add_argument("--lower", action="store_true",
                        help="lower bounds to what is counted now, and add those that are missing")
    parser.add_argument("--bounds", default=BOUNDS, metavar="FILE", help="default: bench/bounds.txt")
    return parser.parse_args()


def main() -> int:
    chosen = arguments()
    with open(chosen.bounds, encoding="utf-8") as file:
        bounds = Bounds(file.read())
    figures, missing = count_all(os.path.abspath(chosen.bindir))
    if any(worse(bounds.sections[section], found) for section, found in figures.items()
           if section in bounds.sections):
        print("counted again, since a figure is above its bound")
        again, _ = count_all(os.path.abspath(chosen.bindir))
        figures = {section: least(found, again.get(section, found))
                   for section, found in figures.items()}
    above: list[str] = []
    lower: list[str] = []
    for section, found in figures.items():
        if section not in bounds.sections and not chosen.lower:
            missing.append(f"there are no bounds for {section}: add them with --lower")
            continue
        lower += bounds.lower(section, found)
        above += worse(bounds.sections[section], found)
    if chosen.lower:
        with open(chosen.bounds, "w", encoding="utf-8") as file:
            file.write(bounds.text())
    print(*(f"above its bound: {each}" for each in above),
          *(f"for one request; {section}\n{table(found)}" for section, found in figures.items()),
          *(f"{'lowered' if chosen.lower else 'can be lowered with --lower'}: {each}"
            for each in lower),
          *(f"skipped: {each}" for each in missing), sep="\n")
    return 1 if above else SKIPPED if missing else 0


if __name__ == "__main__":
    sys.exit(main())
