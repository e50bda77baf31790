"""What a broker's lane does for a request, in numbers that other work on the machine hardly changes.

A lane is the thread that serves requests; the others work by time and not by request, so they are
not counted."""

import bisect
import glob
import itertools
import os
import re
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterable, Sequence

from borrowed import wait_for
from broker import Broker

LANE = "lance-lane0"
TOOL_SECONDS = 60  # of a tool that hangs
_LANE = "lance::runtime::lane::run()"
_ACTORS = "lance::runtime::lane::work_once()"
_COMPLETIONS = "lance::runtime::polled_runner::deliver()"
_ALLOCATES = re.compile(r"(malloc|calloc|realloc|aligned_alloc|memalign|posix_memalign)(@.*)?")
_CALL = re.compile(r"(\d+\.\d+) \w+\(")
_SETTLE_SECONDS = 0.001  # The calls that follow a reply count for its request.
_FUNCTION = re.compile(r"(c?fn)=\((\d+)\)(?: (.*))?")

Work = Callable[[], None]


class Unavailable(Exception):
    """This machine lacks what a counter needs; the text says what."""


def lane_of(broker: Broker) -> int:
    """The id of its only lane's thread."""
    lanes = []
    for path in glob.glob(f"/proc/{broker.process.pid}/task/*/comm"):
        with open(path, encoding="ascii") as file:
            if file.read().startswith(LANE[:-1]):
                lanes.append(int(path.split("/")[-2]))
    if len(lanes) != 1:
        raise RuntimeError(f"the broker has {len(lanes)} lanes: one was expected on one CPU")
    return lanes[0]


def thread_switches(broker: Broker, lane: int, works: Iterable[Work]) -> list[int]:
    """How often the lane slept while each work ran. How often it lost its CPU depends on others."""
    def now() -> int:
        with open(f"/proc/{broker.process.pid}/task/{lane}/status", encoding="ascii") as file:
            return next(int(line.split()[1]) for line in file if line.startswith("voluntary"))
    totals = [now()]
    for work in works:
        work()
        totals.append(now())
    return [after - before for before, after in itertools.pairwise(totals)]


def page_faults(broker: Broker, lane: int, work: Work) -> int:
    """Of the lane while `work` ran, minor and major."""
    def now() -> int:
        with open(f"/proc/{broker.process.pid}/task/{lane}/stat", encoding="ascii") as file:
            fields = file.read().rpartition(")")[2].split()
        return int(fields[7]) + int(fields[9])
    before = now()
    work()
    return now() - before


def system_calls(lane: int, directory: str, works: Iterable[Work]) -> list[int]:
    """Calls of the lane while each work ran."""
    if shutil.which("strace") is None:
        raise Unavailable("strace is not installed")
    path = os.path.join(directory, "calls.txt")
    tracer = subprocess.Popen(["strace", "-ttt", "-e", "raw=all", "-o", path, "-p", str(lane)],
                              stderr=subprocess.DEVNULL)
    try:
        wait_for(lambda: _traced(lane) or tracer.poll() is not None, what="strace is attached",
                 every=0.01)
        if tracer.poll() is not None:
            raise Unavailable("strace may not trace another process here")
        moments = [time.time()]
        for work in works:
            work()
            time.sleep(_SETTLE_SECONDS)
            moments.append(time.time())
    finally:
        tracer.send_signal(signal.SIGINT)
        tracer.wait(TOOL_SECONDS)
    with open(path, encoding="ascii") as file:
        return calls_between(file, moments)


def calls_between(trace: Iterable[str], moments: Sequence[float]) -> list[int]:
    """How many calls in the lines of `strace -ttt` began between each moment and the next."""
    began = [float(found[1]) for found in map(_CALL.match, trace) if found]
    return [bisect.bisect(began, end) - bisect.bisect(began, start)
            for start, end in itertools.pairwise(moments)]


def _traced(thread: int) -> bool:
    with open(f"/proc/{thread}/status", encoding="ascii") as file:
        return any(line.startswith("TracerPid:") and int(line.split()[1]) for line in file)


class Callgrind:
    """Instructions and allocations of the lane in a broker under `valgrind --tool=callgrind`."""

    def __init__(self, directory: str) -> None:
        if shutil.which("valgrind") is None or shutil.which("vgdb") is None:
            raise Unavailable("valgrind is not installed")
        self._output = os.path.join(directory, "callgrind")
        self.under = ["valgrind", "--quiet", "--tool=callgrind", "--separate-threads=yes",
                      f"--callgrind-out-file={self._output}"]

    def count(self, broker: Broker, work: Work) -> tuple[int, int]:
        self._dump(broker)
        for path in glob.glob(self._output + ".*"):
            os.unlink(path)
        work()
        self._dump(broker)
        for path in glob.glob(self._output + ".*"):
            with open(path, encoding="utf-8", errors="replace") as file:
                text = file.read()
            if _LANE in text:
                return counts_of(text)
        raise RuntimeError("callgrind has seen no lane")

    def _dump(self, broker: Broker) -> None:
        subprocess.run(["vgdb", f"--pid={broker.process.pid}", "dump"], check=True,
                       timeout=TOOL_SECONDS, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def counts_of(dump: str) -> tuple[int, int]:
    """Instructions of a lane's actors, and its calls of malloc and its relatives, in callgrind's
    output for the lane's thread. What the lane does between its actors depends on time: it expires
    timers, and looks around more often while others keep it waiting. The completions of file
    operations do not count, whether the lane or a storage actor delivers them."""
    names: dict[str, str] = {}  # given where a function is mentioned first
    instructions = allocations = 0
    caller = called = ""
    lines = iter(dump.splitlines())
    for line in lines:
        if found := _FUNCTION.match(line):
            kind, number, name = found.groups()
            if name:
                names[number] = name
            if kind == "fn":
                caller = names[number]
            else:
                called = names[number]
        elif line.startswith("calls="):
            cost = int(next(lines).split()[-1])  # with all that was called from there
            if _ALLOCATES.fullmatch(called):
                allocations += int(line[6:].split()[0])
            elif (caller, called) == (_LANE, _ACTORS):
                instructions += cost
            elif called == _COMPLETIONS and caller != _LANE:
                instructions -= cost
    return instructions, allocations
