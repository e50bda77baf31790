"""The program measures tiered storage, with versitygw as the store and its bucket in memory.

    python3 bench/remote.py <bindir> [--quick] [--parts beside,replay] [--check] ...

`./dev bench --only remote` runs the same. bench/README.md describes the parts."""

import argparse
import dataclasses
import json
import os
import shutil
import signal
import sys

from borrowed import tools
from machine import machine
from partitions import positive, setting
from remote_questions import PARTS, RemoteQuestions

ROOM_BYTES = 6 << 30  # The largest part needs so much space on the disk, and in memory.


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/remote.py", description=__doc__.split("\n")[0])
    add = parser.add_argument
    add("bindir")
    add("--only", choices=["remote"], help=argparse.SUPPRESS)
    add("--quick", action="store_true", help="three rounds instead of seven, at the same sizes")
    add("--rounds", type=positive)
    add("--parts", type=lambda text: text.split(","), default=PARTS, metavar="PART,PART",
        help=f"default: {','.join(PARTS)}")
    add("--set", type=setting, action="append", default=[], metavar="KEY=VALUE",
        help="a setting of LANCE, such as io.segment_bytes=64MiB")
    add("--beside", metavar="DIR", help="a directory with another lance, for the part idle")
    add("--check", action="store_true", help="end with 1 when a condition is missed")
    add("--json", action="store_true", help="one JSON object with all figures")
    add("--dir", help="where the brokers write; default: in <bindir>")
    add("--memory", default="/dev/shm", metavar="DIR", help="a tmpfs for the bucket (/dev/shm)")
    chosen = parser.parse_args()
    if not set(chosen.parts) <= set(PARTS):
        parser.error(f"--parts takes: {', '.join(PARTS)}")
    if chosen.beside and not os.access(os.path.join(chosen.beside, "lance"), os.X_OK):
        parser.error(f"--beside: {chosen.beside} has no program lance")
    chosen.bindir = os.path.abspath(chosen.bindir)
    chosen.dir = os.path.abspath(chosen.dir or chosen.bindir)
    chosen.rounds = chosen.rounds or (3 if chosen.quick else 7)
    return chosen


def main() -> int:
    chosen = arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # The servers must end, too.
    for place, flag in ((chosen.dir, "--dir"), (chosen.memory, "--memory")):
        if shutil.disk_usage(place).free < ROOM_BYTES:
            sys.exit(f"{place} has less than {ROOM_BYTES >> 30} GiB free: choose another {flag}")
    facts, figures, questions = machine(chosen.dir), [], RemoteQuestions(chosen)
    try:
        for part in chosen.parts:
            for each in getattr(questions, part)():
                figures.append(each)
                print(f"{each.title:68}{each.value:9.2f}  {each.verdict()}", flush=True,
                      file=sys.stderr if chosen.json else sys.stdout)
    except tools.Missing as reason:
        sys.exit(str(reason))
    if chosen.json:
        print(json.dumps({"machine": facts, "settings": dict(chosen.set),
                          "figures": [dataclasses.asdict(each) for each in figures]}))
    else:
        print("\nmachine:", ", ".join(f"{key} {value}" for key, value in facts.items()))
    return 1 if chosen.check and any(each.is_missed() for each in figures) else 0


if __name__ == "__main__":
    sys.exit(main())
