"""Counts the bytes that LANCE copies and clears for each byte of payload.

    python3 bench/copies.py <bindir> [--copies full-1,replay-100] [--sites]

`./dev bench --counts` runs the same. bench/README.md says what the count cannot see."""

import argparse
import dataclasses
import os
import signal
import tempfile
import time
from collections.abc import Callable

from beside import programs_of
from borrowed import wait_for
from copy_counter import CopyCounter
from copy_sites import sites_of
from load_cases import CASES, Case
from load_conditions import COPY_GOALS
from load_servers import Build, Lance, Servers
from partition_load import Load, Loader, build_load
from partitions import names_of, positive, setting

RECORDS, WARM_UP_RECORDS = 1 << 17, 1 << 15  # of 1 KiB
# Idle nodes copy less than so many bytes in so much time.
IDLE_BYTES, IDLE_SECONDS = 512 << 10, 0.3
# A tail cannot be read without its writes, so "tail-writes" has the same writes alone.
TAIL = Load(consumers=1, rate=12_000, warm_up=0.5, seconds=1)
KAFKA_LOADS = {
    **{name: CASES[name] for name in (*COPY_GOALS, "full-16", "tls-write", "replay-1", "replay-100",
                                      "replay-1000", "tls-replay")},
    "tail-writes": Case(dataclasses.replace(TAIL, consumers=0)),
    "tail": Case(TAIL),
    "tls-tail": Case(TAIL, tls=True),
}
LWP_LOADS = {"lwp-read": Case(Load()), "tls-lwp-read": Case(Load(), tls=True)}
LOADS = KAFKA_LOADS | LWP_LOADS


@dataclasses.dataclass(frozen=True)
class Count:
    """All figures are bytes of all nodes for each byte of the records' values."""

    copied: float
    cleared: float
    sites: list[tuple[str, float]]  # the largest first

    @property
    def total(self) -> float:
        return self.copied + self.cleared


class CopyLoads:
    """Runs each load on new nodes that have preloaded the counter."""

    def __init__(self, build: Build, directory: str, servers: Servers, loader: Loader,
                 with_sites: bool = False) -> None:
        self._build, self._servers, self._loader = build, servers, loader
        self._program = os.path.join(build.bindir, "lance")
        self._counter = CopyCounter(self._program, directory, with_sites)

    def count(self, name: str) -> Count:
        case = LOADS[name]
        run = (self._lwp_read if name in LWP_LOADS else self._replay if case.load.replay
               else self._timed if case.load.rate else self._write)
        with self._servers.lance(self._build, case.nodes, case.tls, self._counter.under) as lance:
            return run(case.load, lance)

    def _write(self, load: Load, lance: Lance) -> Count:
        name = self._loader.fill(load, lance.target, WARM_UP_RECORDS)
        self._await_idle(lance)
        finish = self._begin(lance)
        self._loader.fill(dataclasses.replace(load, existing=True), lance.target, RECORDS, name)
        self._await_idle(lance)  # The copies for a follower that lags count too.
        return finish(RECORDS * load.record_bytes)

    def _replay(self, load: Load, lance: Lance) -> Count:
        name = self._loader.fill(load, lance.target, RECORDS)
        lance.restart(*load.topic_names(name))
        self._await_idle(lance)
        finish = self._begin(lance)
        with self._loader.started(load, lance.target, name) as next_line:
            next_line()
            return finish(next_line()["records"] * load.record_bytes)

    def _timed(self, load: Load, lance: Lance) -> Count:
        with self._loader.started(load, lance.target, "tail") as next_line:
            next_line()
            finish = self._begin(lance)
            return finish(next_line()["records"] * load.record_bytes)

    def _lwp_read(self, load: Load, lance: Lance) -> Count:
        lance.lnc("topic", "create", "lwp")
        lance.lnc("produce", "--topic", "lwp", "--file", "-",
                  lines=(b"x" * load.record_bytes + b"\n") * RECORDS)
        lance.restart("lwp")
        self._await_idle(lance)
        finish = self._begin(lance)
        return finish(lance.lnc("consume", "--topic", "lwp").count(b"\n") * load.record_bytes)

    def _await_idle(self, lance: Lance) -> None:
        def is_idle() -> bool:
            before = sum(self._counter.totals(lance.target.pids))
            time.sleep(IDLE_SECONDS)
            return sum(self._counter.totals(lance.target.pids)) - before < IDLE_BYTES

        wait_for(is_idle, what="the nodes have stopped copying", every=0)

    def _begin(self, lance: Lance) -> Callable[[int], Count]:
        """Starts a count. The returned function takes the bytes of payload, and ends it."""
        pids = lance.target.pids
        copied_before, cleared_before = self._counter.totals(pids)
        self._counter.take_samples(pids)

        def finish(payload: int) -> Count:
            copied, cleared = self._counter.totals(pids)
            samples = self._counter.take_samples(pids)
            sites = sites_of(self._program, samples).most_common() if samples else []
            return Count((copied - copied_before) / payload, (cleared - cleared_before) / payload,
                         [(site, size / payload) for site, size in sites])
        return finish


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/copies.py", description=__doc__.split("\n")[0])
    add = parser.add_argument
    add("bindir", type=programs_of, help="a directory with lance and lnc")
    add("--copies", type=names_of(list(LOADS)), nargs="?", metavar="LOAD,LOAD",
        help=f"default: {', '.join(LOADS)}")
    add("--sites", type=positive, nargs="?", const=12, default=0, metavar="N",
        help="list the N call sites with the most bytes; default: %(const)s")
    add("--set", type=setting, action="append", default=[], metavar="KEY=VALUE",
        help="a setting of the nodes, such as io.backend=pwritev")
    add("--dir", type=os.path.abspath, help="where the nodes write; default: in <bindir>")
    chosen = parser.parse_args()
    if chosen.bindir is None:
        parser.error("bindir: no lance and lnc there or in build/release")
    return chosen


def main() -> None:
    chosen = arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # The nodes must end, too.
    with tempfile.TemporaryDirectory(prefix="bench-", dir=chosen.dir or chosen.bindir) as directory:
        loads = CopyLoads(Build(chosen.bindir, dict(chosen.set)), directory, Servers(directory),
                          Loader(build_load(), directory), chosen.sites > 0)
        print("bytes per byte  copied  cleared    both  condition    aim")
        for name in chosen.copies or LOADS:
            count, goal = loads.count(name), COPY_GOALS.get(name)
            print(f"{name:14}{count.copied:8.2f}{count.cleared:9.2f}{count.total:8.2f}"
                  + (f"{goal.condition:11.2f}{goal.aim:7.2f}" if goal else ""),
                  *(f"{share:8.2f} {site}" for site, share in count.sites[:chosen.sites]
                    if round(share, 2)), sep="\n", flush=True)


if __name__ == "__main__":
    main()
