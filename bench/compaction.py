"""Compaction of uncompressed records of 1 KiB with random keys, on one node.

    python3 bench/compaction.py <bindir> [--quick] [--parts alone,beside] [--check] ...

`./dev bench --only compaction` runs the same. bench/README.md describes the parts."""

import argparse
import contextlib
import json
import os
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from typing import Any

from broker import Broker, program
from machine import machine
from partitions import positive, setting

Figures = dict[str, float]

PARTS = ("alone", "beside")
TOPIC = "keyed-0"
BESIDE_MIB, BESIDE_KEYS = 320, 31_250  # Each pass beside the producer has a topic of this size.
BATCH_RECORDS = 128
KEY_MAP_BYTES_PER_KEY = 32
PASS_SECONDS_MAX = 1_800
# A row divides its first figure by its second one, and the ratio must not pass the bound.
ROWS = (("a pass, and a copy with a final sync, s", "pass_s", "copy_s", 3.0),
        ("its CPU time, and that for a tenth of the data, s", "cpu_s", "tenth_cpu_s", 12.0),
        ("its memory, and that for a tenth of the data, MiB", "memory_mib", "tenth_memory_mib", 1.1),
        ("a producer's p99 beside a pass, and alone, ms", "beside_p99_ms", "alone_p99_ms", 1.5))


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/compaction.py", description=__doc__.split("\n")[0])
    add = parser.add_argument
    add("bindir")
    add("--only", choices=["compaction"], help=argparse.SUPPRESS)
    add("--quick", action="store_true", help="2 GiB with 200,000 keys, instead of 10 GiB with a million")
    add("--rounds", type=positive, default=1)
    add("--parts", type=lambda text: text.split(","), default=PARTS, metavar="PART,PART",
        help=f"default: {','.join(PARTS)}")
    add("--set", type=setting, action="append", default=[], metavar="KEY=VALUE",
        help="a setting of LANCE, such as io.segment_bytes=64MiB")
    add("--check", action="store_true", help="end with 1 when a condition is missed")
    add("--json", action="store_true", help="one JSON object with every round and row")
    add("--dir", help="where the broker writes; default: in <bindir>")
    chosen = parser.parse_args()
    if not set(chosen.parts) <= set(PARTS):
        parser.error(f"--parts takes: {', '.join(PARTS)}")
    chosen.bindir = os.path.abspath(chosen.bindir)
    chosen.dir = os.path.abspath(chosen.dir or chosen.bindir)
    chosen.mib, chosen.keys = (2 << 10, 200_000) if chosen.quick else (10 << 10, 1_000_000)
    return chosen


def ingest(node: Broker, seconds: float, *words: object) -> dict[str, Any]:
    load = program(os.path.join(node.bindir, "bench", "lance_load"), "--server", node.facts["lwp"])
    return load("--seconds", seconds, "ingest", "--batch", BATCH_RECORDS, *words)


@contextlib.contextmanager
def filled_node(chosen: argparse.Namespace, mib: int, keys: int,
                topics: Sequence[str] = (TOPIC,)) -> Iterator[Broker]:
    """The node has restarted since the load, so all segments are closed and its caches are empty."""
    settings = {"RETENTION_GRACE_S": "0",
                "COMPACTION_KEY_MAP_BYTES": str(keys * KEY_MAP_BYTES_PER_KEY)} | dict(chosen.set)
    with tempfile.TemporaryDirectory(prefix="bench-", dir=chosen.dir) as directory:
        node = Broker(chosen.bindir, directory, settings)
        try:
            for topic in topics:
                ingest(node, 0, "--kafka", "--name", topic.removesuffix("-0"), "--keep", "--keys", keys,
                       "--frames", mib * 1024 // BATCH_RECORDS)
            node.stop()
            os.sync()
            node = Broker(chosen.bindir, directory, settings)
            yield node
        finally:
            node.stop()


class Pass:
    """The constructor switches compaction on."""

    def __init__(self, node: Broker, topic: str = TOPIC) -> None:
        self.node, self.topic = node, topic
        self.bytes = sum(map(os.path.getsize, node.segments(topic)))
        self.log_start = os.path.getsize(node.log_path)
        self.began = time.monotonic()
        node.lnc("topic", "set", topic, "--compact")

    def running(self) -> bool:
        """Reads the node's log, because a request would add to the node's CPU time."""
        with open(self.node.log_path, encoding="utf-8", errors="replace") as file:
            file.seek(self.log_start)
            text = file.read()
        if ("compaction_failed" in text or self.node.process.poll() is not None
                or time.monotonic() > self.began + PASS_SECONDS_MAX):
            sys.exit("the pass does not finish:\n" + self.node.log_tail())
        return "compaction_finished" not in text

    def seconds(self) -> float:
        """Returns the time since the start, and checks that one pass has compacted all segments."""
        seconds = time.monotonic() - self.began
        status = self.node.lnc("topic", "describe", self.topic)["partitions"][0]["compaction"]
        last = status["last_pass"]
        if status["dirty_bytes"] or last["bytes_before"] != self.bytes or not last["removed_records"]:
            sys.exit(f"the pass has not compacted the topic's {self.bytes} bytes: {status}")
        return seconds


def copy_seconds(node: Broker) -> float:
    """The copy reads from the device, as the pass does, because the node has written directly."""
    with tempfile.TemporaryDirectory(dir=os.path.dirname(node.data_dir)) as target:
        began = time.monotonic()
        subprocess.run(["cp", "--reflink=never", *node.segments(TOPIC), target], check=True)
        os.sync()
        seconds = time.monotonic() - began
    for path in node.segments(TOPIC):
        with open(path, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    os.sync()
    return seconds


def costs_of_pass(node: Broker) -> Figures:
    cpu_before, memory_before = node.cpu_seconds(), node.rss()
    compaction, peak = Pass(node), memory_before
    while compaction.running():
        peak = max(peak, node.rss())
        time.sleep(0.02)
    return {"cpu_s": node.cpu_seconds() - cpu_before, "pass_s": compaction.seconds(),
            "memory_mib": (peak - memory_before) / (1 << 20)}


def alone(chosen: argparse.Namespace) -> Figures:
    with filled_node(chosen, chosen.mib // 10, chosen.keys) as node:
        tenth = {"tenth_" + key: value for key, value in costs_of_pass(node).items()}
    with filled_node(chosen, chosen.mib, chosen.keys) as node:
        return {"copy_s": copy_seconds(node)} | costs_of_pass(node) | tenth


def beside(chosen: argparse.Namespace) -> Figures:
    """Passes and runs without one alternate, because the p99 of a virtual disk drifts within a minute."""
    topics = [f"keyed{number}-0" for number in range(2 if chosen.quick else 8)]
    with filled_node(chosen, BESIDE_MIB, BESIDE_KEYS, topics) as node:
        # Retention keeps the producer's topic small, so no deletion of a topic lies between two runs.
        log = ingest(node, 4, "--keep", "--max-bytes", 512 << 20)["topics"][0]
        # A disk with a quota allows a higher rate for the first seconds.
        rate = ingest(node, 20, "--log", log)["mb_per_s"] / 2

        def p99_ms() -> float:
            acks = ingest(node, 1, "--log", log, "--window", 64, "--rate", rate, "--warm-up", 0.1)
            return float(acks["ack"]["p99_us"]) / 1000

        def runs_alone() -> list[float]:
            """The first runs do not count: the disk may still work for what came before."""
            return [p99_ms() for _ in range(7)][2:]

        undisturbed, disturbed, pass_seconds = [runs_alone()], [], 0.0
        for topic in topics:
            compaction, runs = Pass(node, topic), []
            while compaction.running():
                runs.append(p99_ms())
            pass_seconds += compaction.seconds()
            if len(runs) < 2:
                sys.exit("a pass has ended within the producer's first second: choose a slower --dir")
            disturbed.append(runs[:-1])  # The pass has ended during the last run.
            undisturbed.append(runs_alone())
    figures = {"producer_mb_s": rate, "beside_pass_s": pass_seconds}
    for name, turns in (("beside", disturbed), ("alone", undisturbed)):
        # Each pass counts once. A pass lasts longer while the disk is slow, and so has more runs then.
        figures[f"{name}_p99_ms"] = statistics.median(statistics.median(runs) for runs in turns)
        figures[f"{name}_worst_p99_ms"] = max(max(runs) for runs in turns)
    return figures


def measure(chosen: argparse.Namespace) -> Figures:
    figures: Figures = {}
    for part in chosen.parts:
        found = alone(chosen) if part == "alone" else beside(chosen)
        print(f"{part:8}", *(f"{key}={value:.2f}" for key, value in found.items()), file=sys.stderr, flush=True)
        figures |= found
    return figures


def judge(rounds: list[Figures]) -> Iterator[dict[str, Any]]:
    for title, figure, base, most in ROWS:
        if figure in rounds[0]:
            first, second = (statistics.median(each[key] for each in rounds) for key in (figure, base))
            yield {"title": title, "figure": first, "base": second, "ratio": first / second, "most": most,
                   "verdict": "met" if first <= most * second else "MISSED"}


def main() -> int:
    chosen = arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # The broker must end, too.
    if shutil.disk_usage(chosen.dir).free < 3 * chosen.mib << 20:
        sys.exit(f"{chosen.dir} has less than {3 * chosen.mib >> 10} GiB free: choose another --dir")
    facts = machine(chosen.dir)
    rounds = [measure(chosen) for _ in range(chosen.rounds)]
    rows = list(judge(rounds))
    if chosen.json:
        print(json.dumps({"machine": facts, "settings": dict(chosen.set), "rounds": rounds, "rows": rows}))
    else:
        print("\nmachine:", ", ".join(f"{key} {value}" for key, value in facts.items()), end="\n\n")
        for row in rows:
            print("{title:52}{figure:9.2f}{base:9.2f}  {ratio:.2f}, at most {most}: {verdict}".format(**row))
    return 1 if chosen.check and any(row["verdict"] == "MISSED" for row in rows) else 0


if __name__ == "__main__":
    sys.exit(main())
