"""Transactions with franz-go and records of 1 KiB, on LANCE and on Apache Kafka in turns.

    python3 bench/transactions.py <bindir> [--quick] [--alone] [--parts one,read] [--check] ...

`./dev bench --only transactions` runs the same. bench/README.md describes the parts."""

import argparse
import contextlib
import dataclasses
import itertools
import json
import os
import shutil
import signal
import statistics
import sys
import tempfile
from collections.abc import Iterator
from typing import Any

from broker import Broker, program
from machine import machine
from partition_conditions import KAFKA, LANCE
from partition_load import Target, apache_kafka, build_load
from partitions import ROOM_BYTES, positive, setting

Round = dict[str, Any]

# Each part has these flags of tests/kafka/clients/go/transactions.
PARTS = {"one": ("-records=1",),
         "thousand": ("-partitions=10", "-records=1000"),
         "plain": ("-partitions=10",),
         "interval": ("-partitions=10", "-interval=100ms"),
         "read": ("-partitions=10", "-records=1000", "-read=250")}
# Kafka first runs each part for so many times the measured time, so that Java compiles its code.
KAFKA_WARM_UP = {"one": 5, "thousand": 2, "read": 1}


@dataclasses.dataclass(frozen=True)
class Row:
    """LANCE's figure is divided by Kafka's, or by its own figure `base`."""

    title: str
    figure: tuple[str, str]  # The pair names a part, and one of that part's figures.
    least: float | None = None
    base: tuple[str, str] | None = None


ROWS = (Row("transactions of one record, a second", ("one", "per_s"), 0.8),
        Row("  p99, ms", ("one", "p99_ms")),
        Row("of 1,000 records over 10 partitions, a second", ("thousand", "per_s"), 0.8),
        Row("  p99, ms", ("thousand", "p99_ms")),
        Row("10 partitions without transactions, MB/s", ("plain", "mb_s")),
        Row("  with a commit every 100 ms", ("interval", "mb_s"), 0.8, ("plain", "mb_s")),
        Row("read_uncommitted, MB/s", ("read", "uncommitted_mb_s")),
        Row("  read_committed", ("read", "committed_mb_s"), 0.9, ("read", "uncommitted_mb_s")))


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/transactions.py", description=__doc__.split("\n")[0])
    add = parser.add_argument
    add("bindir")
    add("--only", choices=["transactions"], help=argparse.SUPPRESS)
    add("--quick", action="store_true", help="one round of 2 s for each part, instead of three of 5 s")
    add("--rounds", type=positive)
    add("--parts", type=lambda text: text.split(","), default=list(PARTS), metavar="PART,PART",
        help=f"default: {','.join(PARTS)}")
    add("--alone", action="store_true", help="leave Apache Kafka out")
    add("--set", type=setting, action="append", default=[], metavar="KEY=VALUE",
        help="a setting of LANCE, such as durability.level=written")
    add("--check", action="store_true", help="end with 1 when a condition is missed")
    add("--json", action="store_true", help="one JSON object with every round and row")
    add("--dir", help="where the brokers write; default: in <bindir>")
    chosen = parser.parse_args()
    if not set(chosen.parts) <= set(PARTS):
        parser.error(f"--parts takes: {', '.join(PARTS)}")
    return chosen


def measure(chosen: argparse.Namespace, directory: str) -> Iterator[Round]:
    load, numbers = program(build_load("transactions")), itertools.count()
    seconds = 2 if chosen.quick else 5

    def run(part: str, target: Target, duration: int) -> Round:
        figures = load(f"-brokers={target.servers}", f"-name={part}{next(numbers)}",
                       f"-duration={duration}s", *PARTS[part])
        target.settle(directory)
        return figures

    with contextlib.ExitStack() as running:
        lance = Broker(os.path.abspath(chosen.bindir), tempfile.mkdtemp(dir=directory), dict(chosen.set))
        running.callback(lance.stop)
        targets = {LANCE: Target(lance.facts["lwp"], (lance.process.pid,))}
        if not chosen.alone:
            targets[KAFKA] = running.enter_context(apache_kafka(tempfile.mkdtemp(dir=directory)))
            for part, times in KAFKA_WARM_UP.items():
                run(part, targets[KAFKA], times * seconds)
        turns = list(itertools.product(chosen.parts, targets))
        # Every second round runs backwards, so that a drift of the machine favours no subject.
        for number in range(chosen.rounds or (1 if chosen.quick else 3)):
            for part, subject in turns[::-1] if number % 2 else turns:
                figures = run(part, targets[subject], seconds)
                print(f"{part:10}{subject:14}", *(f"{key}={value:.1f}" for key, value in figures.items()),
                      file=sys.stderr, flush=True)
                yield {"part": part, "subject": subject} | figures


def median(rounds: list[Round], subject: str, part: str, key: str) -> float | None:
    values = [float(each[key]) for each in rounds if (each["part"], each["subject"]) == (part, subject)]
    return statistics.median(values) if values else None


def judge(row: Row, rounds: list[Round]) -> dict[str, Any]:
    lance, kafka = (median(rounds, subject, *row.figure) for subject in (LANCE, KAFKA))
    base = median(rounds, LANCE, *row.base) if row.base else kafka
    ratio = lance / base if lance is not None and base else None
    verdict = "" if ratio is None or row.least is None else "met" if ratio >= row.least else "MISSED"
    return {"title": row.title, "lance": lance, "kafka": kafka, "ratio": ratio,
            "of": "the row above" if row.base else KAFKA, "least": row.least, "verdict": verdict}


def line_of(row: dict[str, Any]) -> str:
    text = f"{row['title']:48}" + "".join(
        f"{'-':>14}" if row[key] is None else f"{row[key]:14,.1f}" for key in ("lance", "kafka"))
    if row["ratio"] is not None:
        text += f"  {row['ratio']:.2f} of {row['of']}"
    return text + (f", at least {row['least']}: {row['verdict']}" if row["verdict"] else "")


def main() -> int:
    chosen = arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # The brokers must end, too.
    place = os.path.abspath(chosen.dir or chosen.bindir)
    if shutil.disk_usage(place).free < ROOM_BYTES:
        sys.exit(f"{place} has less than {ROOM_BYTES >> 30} GiB free: choose another --dir")
    facts = machine(place)
    with tempfile.TemporaryDirectory(prefix="bench-", dir=place) as directory:
        rounds = list(measure(chosen, directory))
    rows = [judge(row, rounds) for row in ROWS if row.figure[0] in chosen.parts]
    if chosen.json:
        print(json.dumps({"machine": facts, "settings": dict(chosen.set), "rounds": rounds, "rows": rows}))
    else:
        print("\nmachine:", ", ".join(f"{key} {value}" for key, value in facts.items()), end="\n\n")
        print(f"{'':48}{LANCE:>14}{KAFKA:>14}", *map(line_of, rows), sep="\n")
    return 1 if chosen.check and any(row["verdict"] == "MISSED" for row in rows) else 0


if __name__ == "__main__":
    sys.exit(main())
