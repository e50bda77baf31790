"""Measures what the web console costs a node: `./dev bench --only console`.

A page is a connection that repeats the requests of one of the console's pages. A browser would take
more of the machine than the node does. bench/README.md describes the method."""

import argparse
import contextlib
import ctypes
import http.client
import json
import os
import re
import sched
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from broker import Broker, program
from machine import machine
from scale import Nodes

TOPIC, GROUPS, OPEN_PAGES = "orders", 10, 100
SAMPLE_SECONDS = 10  # The history takes a sample this often, so each window is a multiple of it.
RELEASE_SECONDS = 20  # A lane has given unused buffers back after this time.
REFRESH = re.compile(rb'"refresh_ms":(\d+)')  # A large answer tells its page to wait longer.
# Each page lists its paths below /api/, with the seconds between two requests (actors/console/web).
PAGES = {
    "now": {"now": 5, "history?range=hour": 10, "history/changes?limit=20&range=hour": 10},
    "clients": {"clients": 5, "clients/refused?limit=5": 10},
    "groups": {"groups": 5},
    "group": {"group?name=group-0": 5, "history/group?name=group-0&range=hour": 10},
    "topics": {"topics": 10},
    "topic": {f"topic?name={TOPIC}": 5, f"history/topic?name={TOPIC}&range=hour": 10},
}


class Row(NamedTuple):
    title: str
    value: float
    most: float | None = None

    def missed(self) -> bool:
        return self.most is not None and self.value > self.most

    def line(self) -> str:
        goal = f"  at most {self.most:g}: {'MISSED' if self.missed() else 'met'}" if self.most else ""
        return f"{self.title:56}{self.value:9.2f}{goal}"


def repeat(node: Broker, pages: list[dict[str, float]], end: threading.Event, times_ms: list[float]) -> None:
    """Asks for the paths of all pages until `end` is set. The pages begin evenly spread."""
    queue = sched.scheduler()

    def ask(connection: http.client.HTTPConnection, path: str, due: float, every: float) -> None:
        if end.is_set():
            return
        began = time.perf_counter()
        try:
            connection.request("GET", path)
            reply = connection.getresponse()
        except ConnectionError:  # The node has closed an idle connection, and a browser would retry.
            connection.close()
            connection.request("GET", path)
            reply = connection.getresponse()
        body = reply.read()
        if reply.status != 200:
            sys.exit(f"GET {path} failed with {reply.status}: {body!r}")
        times_ms.append((time.perf_counter() - began) * 1e3)
        wish = REFRESH.search(body)
        due += max(every, int(wish[1]) / 1e3 if wish else 0)
        queue.enterabs(due, 0, ask, (connection, path, due, every))

    with contextlib.ExitStack() as connections:
        for number, paths in enumerate(pages):
            line = http.client.HTTPConnection(node.facts["http"], timeout=30)
            connections.callback(line.close)
            for path, every in paths.items():
                due = time.monotonic() + every * (number + 0.5) / len(pages)
                queue.enterabs(due, 0, ask, (line, path, due, every))
        while not end.wait(queue.run(blocking=False)):
            pass


@contextlib.contextmanager
def asking(node: Broker, pages: list[dict[str, float]]) -> Iterator[list[float]]:
    """Keeps the pages open, and yields the growing list of their response times."""
    end = threading.Event()
    times_ms: list[float] = []
    with ThreadPoolExecutor(1) as pool:
        asker = pool.submit(repeat, node, pages, end, times_ms)
        try:
            yield times_ms
        finally:
            end.set()
        asker.result()


def page(name: str) -> dict[str, float]:
    return {f"/api/{path}": every for path, every in PAGES[name].items()}


def cpu_percent(node: Broker, seconds: float) -> float:
    """Reads the CPU clock of the process, because /proc counts only in steps of 10 ms."""
    clock = ctypes.c_int()
    if ctypes.CDLL(None).clock_getcpuclockid(node.process.pid, ctypes.byref(clock)) != 0:
        sys.exit(f"the broker has ended:\n{node.log_tail()}")
    before = time.clock_gettime(clock.value)
    time.sleep(seconds)
    return 100 * (time.clock_gettime(clock.value) - before) / seconds


def memory(node: Broker) -> Iterator[Row]:
    time.sleep(SAMPLE_SECONDS + 2)
    yield Row("memory of a node after its start, MB", node.rss() / 1e6)
    time.sleep(RELEASE_SECONDS)
    yield Row("  idle, MB", node.rss() / 1e6, 30)
    with asking(node, [page("now")]):
        time.sleep(SAMPLE_SECONDS)
    yield Row("  with an open page, MB", node.rss() / 1e6)


def fill(nodes: Nodes, bindir: str, partitions: int) -> None:
    nodes.create(partitions)
    nodes.lnc("topic", "create", TOPIC, "--partitions", "12")
    lnc = [os.path.join(bindir, "lnc"), "--quiet", "--server", nodes.brokers[0].facts["lwp"]]
    subprocess.run([*lnc, "produce", "--topic", TOPIC], input=b"record\n" * 10_000,
                   stdout=subprocess.DEVNULL, check=True)
    for number in range(GROUPS):
        subprocess.run([*lnc, "consume", "--topic", TOPIC, "--group", f"group-{number}", "--commit",
                        "--count", "1000"], stdout=subprocess.DEVNULL, check=True)
    time.sleep(2 * SAMPLE_SECONDS)  # New replicas need some time to become idle.


def single_pages(node: Broker, rounds: int) -> Iterator[Row]:
    costs: dict[str, list[float]] = {name: [] for name in ("", *PAGES)}
    for _ in range(rounds):
        for name, found in costs.items():
            with asking(node, [page(name)] if name else []):
                found.append(cpu_percent(node, 2 * SAMPLE_SECONDS))
    idle = statistics.median(costs.pop(""))
    yield Row("CPU without a page, % of a core", idle)
    for name, found in costs.items():
        yield Row(f"  more with the page {name}", statistics.median(found) - idle, 0.5)


def many_pages(node: Broker, bindir: str, rounds: int) -> Iterator[Row]:
    load = program(os.path.join(bindir, "bench", "lance_load"), "--server", node.facts["lwp"],
                   "--broker", node.facts["pid"], "--seconds", SAMPLE_SECONDS)
    others = [name for name in PAGES if name != "now"]
    pages = [page(others[n // 2 % len(others)] if n % 2 else "now") for n in range(OPEN_PAGES)]
    acks: tuple[list[float], list[float]] = ([], [])
    probes: tuple[list[float], list[float]] = ([], [])
    waited_ms = 0.0
    for turn in range(2 * rounds):
        beside = (turn + turn // 2) % 2  # The order 0 1 1 0 cancels a drift of the machine.
        with (asking(node, pages if beside else []) as answers_ms,
              asking(node, [{"/health/ready": 0.05}]) as times_ms):
            got = load("ingest", "--name", f"turn-{turn}", "--batch", 1, "--window", 1)
        acks[beside].append(got["ack"]["p99_us"] / 1e3)
        probes[beside].extend(times_ms)
        waited_ms += sum(answers_ms)
    alone, disturbed = map(statistics.median, acks)
    yield Row("producer's p99 alone, ms", alone)
    yield Row(f"  beside {OPEN_PAGES} pages, ms", disturbed)
    yield Row("  ratio", disturbed / alone, 1.25)
    # One thread asks for all pages. If it always waits, the node gets fewer requests than it should.
    yield Row("  share of the time in which a page waits", waited_ms / 1e3 / (rounds * SAMPLE_SECONDS), 0.9)
    alone, disturbed = (statistics.quantiles(each, n=100)[-1] for each in probes)
    yield Row("probe's p99 without pages, ms", alone)
    yield Row(f"  beside {OPEN_PAGES} pages, ms", disturbed)
    yield Row("  slowest, ms", max(probes[1]), 100)


def measure(chosen: argparse.Namespace) -> Iterator[Row]:
    with tempfile.TemporaryDirectory(prefix="bench-", dir=chosen.dir) as root:
        nodes = Nodes(chosen.bindir, root, chosen.nodes)
        try:
            yield from memory(nodes.brokers[0])
            fill(nodes, chosen.bindir, chosen.partitions)
            yield from single_pages(nodes.brokers[0], chosen.rounds)
            yield from many_pages(nodes.brokers[0], chosen.bindir, 2 * chosen.rounds)
        finally:
            nodes.kill()


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bench --only console")
    parser.add_argument("bindir", type=os.path.abspath, help=argparse.SUPPRESS)
    parser.add_argument("--only", choices=["console"], help=argparse.SUPPRESS)
    parser.add_argument("--rounds", type=int, default=3, help="of three minutes each; default: 3")
    parser.add_argument("--quick", action="store_const", const=1, dest="rounds", help="one round")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1)
    parser.add_argument("--partitions", type=int, default=1000, help="default: 1000")
    parser.add_argument("--dir", type=os.path.abspath, help="where the nodes write; default: in the build")
    parser.add_argument("--json", action="store_true", help="print one JSON object")
    parser.add_argument("--check", action="store_true", help="end with 1 if a goal is missed")
    chosen = parser.parse_args()
    if min(chosen.rounds, chosen.partitions) < 1:
        parser.error("--rounds and --partitions must be at least 1")
    chosen.dir = chosen.dir or chosen.bindir
    return chosen


def main() -> int:
    chosen = arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # The nodes must end, too.
    facts = machine(chosen.dir)
    out = sys.stderr if chosen.json else sys.stdout
    print("machine:", ", ".join(f"{key} {value}" for key, value in facts.items()), end="\n\n", file=out)
    rows = []
    for row in measure(chosen):
        rows.append(row)
        print(row.line(), file=out, flush=True)
    if chosen.json:
        print(json.dumps({"machine": facts, "rows": [row._asdict() for row in rows]}))
    return 1 if chosen.check and any(row.missed() for row in rows) else 0


if __name__ == "__main__":
    sys.exit(main())
