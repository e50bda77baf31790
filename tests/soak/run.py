"""The soak at a size of one's choice: what ./dev soak runs."""

import argparse
import json
import os
import sys
import time

from tests import ROOT

DEFAULTS = {"minutes": 60.0, "scale": 0.5, "progress_seconds": 15.0}
DEFAULT_LOAD = {"rate": 200.0, "compacted": 50}  # At any other size, plan.py derives the load.
OVERLOAD = {"minutes": 15.0, "scale": 1.0, "progress_seconds": 60.0}
# The threads of pretended cores share the real CPUs, so each of them is slow.
DEFAULTS_WITH_CORES = {"minutes": 20.0, "scale": 0.25, "progress_seconds": 120.0}


def parse_arguments(words):
    parser = argparse.ArgumentParser(prog="./dev soak")
    parser.add_argument("bindir", help=argparse.SUPPRESS)
    parser.add_argument("--minutes", type=float, help="how long faults go on (60)")
    parser.add_argument("--scale", type=float,
                        help="1 is 2,000 partitions and 300 clients; 0.1 is the least (0.5)")
    parser.add_argument("--rate", type=float,
                        help="records a second (200; with --scale, 500 times the scale)")
    parser.add_argument("--compacted", type=int,
                        help="compacted partitions beside the others; 5 is the least "
                             "(50; with --scale, 500 times the scale)")
    kind = parser.add_mutually_exclusive_group()
    kind.add_argument("--overload", action="store_true",
                      help="saturates two CPUs; sessions may end, and the defaults are "
                           "--scale 1 --minutes 15 --progress-seconds 60")
    kind.add_argument("--cores", type=int,
                      help="each node is told that it has so many; sessions may end, and the "
                           "defaults are --scale 0.25 --minutes 20 --progress-seconds 120")
    parser.add_argument("--progress-seconds", type=float,
                        help="after a fault each partition with a waiting record makes progress "
                             "within this time (15); during a CPU limit, a slow disk or a cut "
                             "link it has at least 45")
    parser.add_argument("--no-root", action="store_true",
                        help="leaves out CPU limits, the slow disk and the cut link")
    parser.add_argument("--seed", help="repeats the order of the faults")
    size = vars(parser.parse_args(words))
    saturated = OVERLOAD if size.pop("overload") else DEFAULTS_WITH_CORES if size["cores"] else None
    defaults = saturated or DEFAULTS | (DEFAULT_LOAD if size["scale"] is None else {})
    size |= {name: value for name, value in defaults.items() if size[name] is None}
    return size | {"judge_sessions": not saturated}


def main():
    size = parse_arguments(sys.argv[1:])
    bindir, seed = size.pop("bindir"), size.pop("seed")
    # A failed run must not overwrite the logs of the previous one.
    failures = os.path.join(os.environ.get("LANCE_FAILURES", ROOT / "build" / "failures"),
                            time.strftime("soak-%Y%m%dT%H%M%SZ", time.gmtime()))
    settings = {"LANCE_SOAK": json.dumps(size), "LANCE_FAILURES": failures}
    module = "tests.soak.soak_test"
    os.execve(sys.executable, [sys.executable, "-B", "-m", module, bindir, "Installation"],
              os.environ | settings | ({"LANCE_SEED": seed} if seed else {}))


if __name__ == "__main__":
    main()
