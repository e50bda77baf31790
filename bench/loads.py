"""Readers, compressed and small batches, and TLS: LANCE, Apache Kafka and another build in turns.

    python3 bench/loads.py <bindir> [--beside DIR] [--loads replay-1,full-lz4] [--check] ...

`./dev bench --only loads` runs the same. bench/README.md describes the loads."""

import argparse
import contextlib
import dataclasses
import json
import os
import pathlib
import shutil
import signal
import sys
import tempfile
from collections.abc import Sequence

from beside import programs_of
from cpu_time import kernel_threads
from load_cases import NAMES
from load_conditions import FLOOR, FLUSHING_KAFKA, rows_of, table
from load_rounds import USUAL_SECONDS, Comparison, Plan
from load_servers import Build
from machine import machine
from partition_conditions import KAFKA, LANCE, MISSED, OTHER_BUILD, Round, number
from partitions import ROOM_BYTES, names_of, positive, setting

SUBJECTS = {"lance": LANCE, "kafka": KAFKA, "kafka-flush": FLUSHING_KAFKA, "other": OTHER_BUILD,
            "floor": FLOOR}
FLOORS = ("The floor of a replay is the bare fetch server. For producers it is the disk, and the "
          "ratio is that of the bytes which the device got.")


def arguments(words: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/loads.py", description=__doc__.split("\n")[0])
    add = parser.add_argument
    add("bindir", type=os.path.abspath)
    add("--only", choices=["loads"], help=argparse.SUPPRESS)
    add("--loads", type=names_of(NAMES), default=NAMES, metavar="LOAD,LOAD",
        help=f"default: {', '.join(NAMES)}")
    add("--brokers", type=names_of(list(SUBJECTS)), metavar="NAME,NAME",
        help="default: lance,kafka,kafka-flush,floor, and other with --beside")
    add("--alone", action="store_true", help="leave Apache Kafka out")
    add("--beside", metavar="DIR", help="another build: a directory with lance and lnc")
    add("--rounds", type=positive, default=3, help="default: %(default)s")
    add("--seconds", type=positive, default=USUAL_SECONDS,
        help="measured in each run; also scales the topics of replays; default: %(default)s")
    add("--set", type=setting, action="append", default=[], metavar="KEY=VALUE",
        help="a setting of this build's node, such as io.backend=pwritev")
    add("--check", action="store_true", help="end with 1 when a condition is missed")
    add("--json", action="store_true", help="one JSON object with every round and row")
    add("--dir", help="where the brokers write; default: in <bindir>")
    chosen = parser.parse_args(words)
    if chosen.beside and programs_of(chosen.beside) is None:
        parser.error(f"--beside {chosen.beside}: no lance and lnc there or in build/release")
    if "other" in (chosen.brokers or ()) and not chosen.beside:
        parser.error("--brokers other needs --beside DIR")
    chosen.subjects = [SUBJECTS[each] for each in chosen.brokers or SUBJECTS
                       if (chosen.beside or each != "other")
                       and not (chosen.alone and each.startswith("kafka"))]
    return chosen


def plan_of(chosen: argparse.Namespace) -> Plan:
    builds = {LANCE: Build(chosen.bindir, dict(chosen.set))}
    if chosen.beside:
        builds[OTHER_BUILD] = Build(str(programs_of(chosen.beside)))
    return Plan(builds, chosen.subjects, chosen.rounds, chosen.seconds)


def main() -> int:
    chosen = arguments(sys.argv[1:])
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # The brokers must end, too.
    place = os.path.abspath(chosen.dir or chosen.bindir)
    if shutil.disk_usage(place).free < ROOM_BYTES:
        sys.exit(f"{place} has less than {ROOM_BYTES >> 30} GiB free: choose another --dir")
    if not kernel_threads():
        print("/proc shows no kernel threads here, so CPU times lack them", file=sys.stderr)
    rounds: list[Round] = []
    facts = machine(place)
    results = {"machine": facts, "seconds": chosen.seconds, "settings": dict(chosen.set),
               "rounds": rounds}
    saved = pathlib.Path(chosen.bindir, "loads.json")
    with (tempfile.TemporaryDirectory(prefix="bench-", dir=place) as directory,
          contextlib.ExitStack() as running):
        comparison = Comparison(plan_of(chosen), directory, running)
        for name in chosen.loads:
            for one in comparison.rounds_of(name):
                rounds.append(one)
                print(f"{name:14}{one['subject']:12}",
                      *(f"{key}={number(value)}" for key, value in one.items()
                        if key not in ("load", "subject")), file=sys.stderr, flush=True)
                saved.write_text(json.dumps(results), encoding="utf-8")
    rows = rows_of(rounds)
    whole = json.dumps(results | {"rows": [dataclasses.asdict(row) for row in rows]})
    saved.write_text(whole, encoding="utf-8")
    if chosen.json:
        print(whole)
    else:
        print("\nmachine:", ", ".join(f"{key} {value}" for key, value in facts.items()), end="\n\n")
        print(table(rows), "", FLOORS, sep="\n", flush=True)
    print(f"rounds: {saved}", file=sys.stderr)
    return 1 if chosen.check and any(row.verdict == MISSED for row in rows) else 0


if __name__ == "__main__":
    sys.exit(main())
