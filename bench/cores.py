"""How throughput grows with cores: measures what each lane costs in a broker that believes to have
more cores than there are, and calculates from that (cores_model.py).

    python3 bench/cores.py <bindir> [--seconds S] [--dir PATH] [--disk-gb-s 3] ...
"""

import argparse
import dataclasses
import glob
import json
import os
import re
import subprocess
import tempfile
from collections.abc import Callable
from typing import Any

from broker import Broker, pretending, program
from cores_model import (
    GB,
    Assumptions,
    Costs,
    Placement,
    limits,
    needs,
    produced_at_full_network,
    replicated,
)
from questions import KIB, ONE_A_FRAME, WARM_FRAMES, Program

CORES = (2, 4, 8, 16, 32, 64)
FUSED_CORES, STAGED_CORES = 2, 8
STAGES = ("network", "ingest", "I/O")  # the order of a shard's lanes: runtime/placement.cpp
TOPICS = 4  # two for each shard of STAGED_CORES

Load = Callable[[Program, float], Callable[[], dict[str, Any]]]  # prepares, and returns what counts


def producing(*words: object) -> Load:
    return lambda load, seconds: lambda: load("--seconds", seconds, "ingest", "--warm-up", 0,
                                              "--connections", TOPICS, *words)


def consuming(load: Program, seconds: float) -> Callable[[], dict[str, Any]]:
    log = load("ingest", "--name", "read", "--frames", WARM_FRAMES, "--keep")["topics"][0]
    return lambda: load("--seconds", seconds, "fetch", "--log", log, "--log-bytes",
                        WARM_FRAMES * 128 * KIB, "--in-flight", 2)


# The name, the load, and the ways of a byte through memory. Produced: from the network card, out of
# the socket and into a receive buffer, out of that and into an append buffer, to the disk. Consumed:
# out of the cache and into a reply, out of that and into the socket, to the network card.
LOADS: tuple[tuple[str, Load, int], ...] = (
    ("produce, batches of 128 KiB", producing("--batch", 128, "--window", 8), 6),
    ("produce, frames of 1 KiB", producing(*ONE_A_FRAME), 6),
    ("consume from memory", consuming, 5))


def placement(bindir: str, cores: int) -> Placement:
    said = subprocess.run([*pretending(bindir, cores), os.path.join(bindir, "lance"),
                           "--print-config"], stdout=subprocess.PIPE, text=True, check=True).stdout
    return Placement(cores, int(re.findall(r"^# shards: (\d+)", said, re.MULTILINE)[0]),
                     len(re.findall(r"^# lanes:(.*)", said, re.MULTILINE)[0].split()))


def lane_seconds(broker: Broker) -> dict[int, float]:
    """CPU time of each lane so far. A lane's helper thread has a name of its own."""
    found: dict[int, float] = {}
    for task in glob.glob(f"/proc/{broker.process.pid}/task/*"):
        try:
            with open(task + "/comm", encoding="ascii") as file:
                lane = re.fullmatch(r"lance-lane(\d+)\n", file.read())
            with open(task + "/stat", encoding="ascii") as file:
                fields = file.read().rpartition(")")[2].split()
        except OSError:
            continue  # a worker of the kernel that has ended
        if lane:
            seconds = (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
            found[int(lane[1])] = found.get(int(lane[1]), 0) + seconds
    return found


def measure(chosen: argparse.Namespace, cores: int, prepare: Load) -> dict[str, float]:
    """For each GB: CPU seconds by stage and of all threads, commits, messages to shards."""
    with tempfile.TemporaryDirectory(prefix="cores-", dir=chosen.dir or chosen.bindir) as place:
        broker = Broker(chosen.bindir, place, {"LANES_IDLE": "park"},
                        under=pretending(chosen.bindir, cores))
        counted = prepare(program(os.path.join(chosen.bindir, "bench", "lance_load"), "--server",
                                  broker.facts["lwp"]), chosen.seconds)
        counted()  # takes the memory
        metrics, lanes, cpu = broker.metrics(), lane_seconds(broker), broker.cpu_seconds()
        got = counted()
        found = dict.fromkeys(STAGES, 0.0) | {"all": broker.cpu_seconds() - cpu}
        for lane, seconds in lane_seconds(broker).items():
            found[STAGES[lane % len(STAGES)]] += seconds - lanes[lane]
        after = broker.metrics()
        broker.stop()
    found["commits"] = after.since(metrics, "lance_io_flush_latency_seconds_count")
    found["messages"] = got.get("replies") or after.since(
        metrics, 'lance_stage_seconds_count{stage="parse"}')
    return {name: value / (got["bytes"] / GB) for name, value in found.items()}


def costs_of(chosen: argparse.Namespace, prepare: Load, memory_bytes: int) -> Costs:
    fused, staged = (measure(chosen, cores, prepare) for cores in (FUSED_CORES, STAGED_CORES))
    stages = {stage: staged[stage] for stage in STAGES}
    return Costs(fused_s=fused[STAGES[0]], stages_s=stages,
                 helpers_s=max(staged["all"] - sum(stages.values()), 0), commits=staged["commits"],
                 messages=staged["messages"], memory_bytes=memory_bytes,
                 writes_disk=prepare is not consuming)


def line_ns(bindir: str) -> float:
    said = subprocess.run([os.path.join(bindir, "bench", "micro_bench"), "--benchmark_format=json",
                           "--benchmark_filter=shared_line"], stdout=subprocess.PIPE,
                          stderr=subprocess.DEVNULL, text=True, check=True).stdout
    return float(json.loads(said)["benchmarks"][0]["cpu_time"])


def show(name: str, costs: Costs, placed: list[Placement], line: float,
         assumed: Assumptions) -> None:
    print(f"\n{name}\n  measured, for each GB: one lane for all {costs.fused_s:.2f} s; "
          + ", ".join(f"{stage} {seconds:.2f} s" for stage, seconds in costs.stages_s.items())
          + f", other threads {costs.helpers_s:.2f} s; {costs.commits:,.0f} commits, "
          f"{costs.messages:,.0f} messages")
    for each in placed:
        first, second, *_ = sorted(limits(costs, each, line, assumed).items(),
                                   key=lambda limit: limit[1])
        print(f"  {each.cores:2} cores, {each.shards:2} shards: {first[1]:5.1f} GB/s by "
              f"{first[0]}; next: {second[0]}, {second[1]:.1f}")
    print(f"  all limits with {placed[-1].cores} cores: " + ", ".join(
        f"{resource} {rate:.1f}"
        for resource, rate in limits(costs, placed[-1], line, assumed).items()), flush=True)


def show_needs(name: str, writing: Costs, reading: Costs, keyed: bool,
               assumed: Assumptions) -> None:
    print(f"\n{name}{', 1,000 partitions' if keyed else ''}: what one node needs with "
          f"{assumed.replicas:g} replicas and {assumed.readers:g} reader(s)")
    rates = {"the network is full": produced_at_full_network(assumed),
             f"producers alone send {assumed.network_gbit_s:g} Gbit/s": assumed.network_gbit_s / 8}
    for case, rate in rates.items():
        for tls, chosen in (("without", dataclasses.replace(assumed, tls_s_per_gb=0)),
                            ("with", assumed)):
            need = needs(rate, replicated(writing, chosen, keyed), reading, chosen)
            busy = ", ".join(f"{stage} {cores:.1f}" for stage, cores in need.stage_cores.items())
            print(f"  {case}, {tls} TLS: {rate:.1f} GB/s produced; {need.shards} shards, "
                  f"{need.cores} cores (busy: {busy}, other {need.other_cores:.1f}); disks "
                  f"{need.disk_gb_s:.1f} GB/s, memory {need.memory_gb_s:.0f} GB/s, network "
                  f"{need.in_gbit_s:.0f} Gbit/s in and {need.out_gbit_s:.0f} out")


def main() -> None:
    parser = argparse.ArgumentParser(prog="bench/cores.py", description=__doc__.split("\n\n")[0])
    parser.add_argument("bindir", type=os.path.abspath)
    parser.add_argument("--seconds", type=float, default=3, help="of each measurement")
    parser.add_argument("--dir", help="where the broker writes; default: in <bindir>")
    for field in dataclasses.fields(Assumptions):
        parser.add_argument("--" + field.name.replace("_", "-"), type=float, default=field.default,
                            help="an assumption; default: %(default)s")
    chosen = parser.parse_args()
    assumed = Assumptions(**{field.name: getattr(chosen, field.name)
                             for field in dataclasses.fields(Assumptions)})
    placed = [placement(chosen.bindir, cores) for cores in CORES]
    line = line_ns(chosen.bindir)
    print("assumed:", ", ".join(f"{key} {value:g}" for key, value in vars(assumed).items()))
    print(f"measured: a write to a cache line that two cores write takes {line:.0f} ns")
    measured = []
    for name, prepare, memory_bytes in LOADS:
        costs = costs_of(chosen, prepare, memory_bytes)
        measured.append(costs)
        show(name, costs, placed, line, assumed)
        if costs.writes_disk:
            keyed = prepare is LOADS[1][1]
            show(f"{name}{', 1,000 partitions' if keyed else ''}: calculated for replicas and TLS",
                 replicated(costs, assumed, keyed), placed, line, assumed)
    large, small, reading = measured
    show_needs(LOADS[0][0], large, reading, keyed=False, assumed=assumed)
    show_needs(LOADS[1][0], small, reading, keyed=True, assumed=assumed)


if __name__ == "__main__":
    main()
