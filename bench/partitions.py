"""Records with keys over many partitions, on LANCE and on Apache Kafka in turns.

    python3 bench/partitions.py <bindir> [--quick] [--alone] [--partitions 1,1000] [--check] ...

`./dev bench --only partitions` runs the same. bench/README.md describes the parts."""

import argparse
import dataclasses
import json
import os
import shutil
import signal
import sys
import tempfile
from collections.abc import Callable, Sequence

import partition_conditions as conditions
import partition_plot
from beside import programs_of
from machine import machine
from partition_load import Load, Loader, build_load
from partition_questions import PartitionQuestions, Plan

STEADY_RATE = 12_000  # records a second: 12 MB/s with records of 1 KiB
RECORD_BYTES_MIN, RECORD_BYTES_MAX = 8, 512 << 10
ROOM_BYTES = 10 << 30  # One run at full load fills it at 1.3 GB/s.
QUICK_PARTITIONS = (1, 1_000)


def counts(text: str) -> tuple[int, ...]:
    return tuple(sorted({positive(each) for each in text.split(",")}))


def positive(text: str) -> int:
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def names_of(known: Sequence[str]) -> Callable[[str], list[str]]:
    def names(text: str) -> list[str]:
        if not set(text.split(",")) <= set(known):
            raise argparse.ArgumentTypeError(f"choose among {','.join(known)}")
        return list(dict.fromkeys(text.split(",")))
    return names


def setting(text: str) -> tuple[str, str]:
    key, value = text.split("=", 1)
    return key.upper().replace(".", "_"), value


def arguments(words: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/partitions.py", description=__doc__.split("\n")[0])
    add = parser.add_argument
    add("bindir")
    add("--only", choices=["partitions"], help=argparse.SUPPRESS)
    add("--quick", action="store_true", help="one short round, with 1 and 1,000 partitions")
    add("--partitions", type=counts, metavar="N,N", help="default: 1,16,100,1000")
    add("--rounds", type=positive, help="default: 3")
    add("--parts", type=lambda text: text.split(","), default=list(conditions.PARTS),
        metavar="PART,PART", help=f"default: {','.join(conditions.PARTS)}")
    add("--alone", action="store_true", help="leave Apache Kafka out")
    add("--beside", metavar="DIR", help="another build, for the time that a killed leader costs")
    add("--set", type=setting, action="append", default=[], metavar="KEY=VALUE",
        help="a setting of LANCE's nodes, such as io.backend=pwritev")
    add("--check", action="store_true", help="end with 1 when a condition is missed")
    add("--json", action="store_true", help="one JSON object with every round and row")
    add("--plot", metavar="FILE", help="default: <bindir>/partitions.svg")
    add("--dir", help="where the brokers write; default: in <bindir>")
    add = parser.add_argument_group("other loads, which have no conditions").add_argument
    add("--topics", type=positive, default=Load.topics, help="that share the partitions")
    add("--skew", type=float, default=Load.skew, metavar="S",
        help="uneven keys, by Zipf's law with this exponent above 1")
    add("--record-bytes", type=int, default=Load.record_bytes, metavar="N")
    add("--producers", type=positive, default=Load.producers, metavar="N")
    add("--rate", type=positive, default=STEADY_RATE, metavar="N",
        help=f"records a second of the steady load; default: {STEADY_RATE}")
    chosen = parser.parse_args(words)
    chosen.partitions = chosen.partitions or (QUICK_PARTITIONS if chosen.quick
                                              else conditions.USUAL_PARTITIONS)
    if not set(chosen.parts) <= set(conditions.PARTS):
        parser.error(f"--parts takes: {', '.join(conditions.PARTS)}")
    if any(each % chosen.topics for each in chosen.partitions):
        parser.error("each number of --partitions must be a multiple of --topics")
    if chosen.skew and chosen.skew <= 1:
        parser.error("--skew must be above 1")
    if not RECORD_BYTES_MIN <= chosen.record_bytes <= RECORD_BYTES_MAX:
        parser.error(f"--record-bytes must be from {RECORD_BYTES_MIN} to {RECORD_BYTES_MAX}")
    if chosen.beside and programs_of(chosen.beside) is None:
        parser.error(f"--beside {chosen.beside}: no lance and lnc there or in build/release")
    return chosen


def load_of(chosen: argparse.Namespace) -> Load:
    return Load(topics=chosen.topics, record_bytes=chosen.record_bytes, skew=chosen.skew,
                producers=chosen.producers)


def is_usual(chosen: argparse.Namespace) -> bool:
    return bool(load_of(chosen) == Load() and chosen.rate == STEADY_RATE)


def plan_of(chosen: argparse.Namespace, directory: str) -> Plan:
    load = load_of(chosen)
    return Plan(bindir=os.path.abspath(chosen.bindir), directory=directory,
                load=dataclasses.replace(load, seconds=3) if chosen.quick else load,
                partitions=chosen.partitions, rounds=chosen.rounds or (1 if chosen.quick else 3),
                rate=chosen.rate, with_kafka=not chosen.alone,
                kafka_warm_up=10 if chosen.quick else 25,
                other_build=programs_of(chosen.beside) if chosen.beside else None,
                settings=dict(chosen.set))


def round_line(one: conditions.Round) -> str:
    figures = " ".join(f"{key}={conditions.number(value)}" for key, value in one.items()
                       if key not in ("part", "partitions", "subject"))
    return f"{one['part']:8}{one['partitions']:>6,} {one['subject']:12}{figures}"


def main() -> int:
    chosen = arguments(sys.argv[1:])
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # The brokers must end, too.
    place = os.path.abspath(chosen.dir or chosen.bindir)
    if shutil.disk_usage(place).free < ROOM_BYTES:
        sys.exit(f"{place} has less than {ROOM_BYTES >> 30} GiB free: choose another --dir")
    rounds: list[conditions.Round] = []
    facts = machine(place)
    results = {"machine": facts, "load": dataclasses.asdict(load_of(chosen)),
               "steady_rate": chosen.rate, "settings": dict(chosen.set), "rounds": rounds}
    saved = os.path.join(chosen.bindir, "partitions.json")

    def record(one: conditions.Round) -> None:
        rounds.append(one)
        print(round_line(one), file=sys.stderr, flush=True)
        with open(saved, "w", encoding="utf-8") as file:
            json.dump(results, file)

    with tempfile.TemporaryDirectory(prefix="bench-", dir=place) as directory:
        PartitionQuestions(plan_of(chosen, directory), Loader(build_load(), directory),
                           record).ask(chosen.parts)
    rows = conditions.rows_of(rounds, is_usual(chosen))
    if chosen.json:
        print(json.dumps(results | {"rows": [
            dataclasses.asdict(row) | {"ratio": row.ratio, "verdict": row.verdict}
            for row in rows]}))
    else:
        print("\nmachine:", ", ".join(f"{key} {value}" for key, value in facts.items()), end="\n\n")
        print(conditions.table(rows), flush=True)
    print(f"rounds: {saved}", file=sys.stderr)
    if reason := partition_plot.obstacle(rounds):
        print(f"no plot: {reason}", file=sys.stderr)
    else:
        path = chosen.plot or os.path.join(chosen.bindir, "partitions.svg")
        partition_plot.draw(results, path)
        print(f"plot: {path}", file=sys.stderr)
    return 1 if chosen.check and conditions.missed(rows) else 0


if __name__ == "__main__":
    sys.exit(main())
