"""The soak at a size of one's choice: what ./dev soak runs."""

import argparse
import json
import os
import sys

DEFAULTS = {"minutes": 60.0, "scale": 1.0, "progress_seconds": 15.0}
# The threads of pretended cores share the real CPUs, so each of them is slow.
DEFAULTS_WITH_CORES = {"minutes": 20.0, "scale": 0.25, "progress_seconds": 120.0}


def main():
    parser = argparse.ArgumentParser(prog="./dev soak")
    parser.add_argument("bindir", help=argparse.SUPPRESS)
    parser.add_argument("--minutes", type=float, help="how long faults go on (60; with --cores 20)")
    parser.add_argument("--scale", type=float,
                        help="1 is 2,000 partitions and 300 clients; 0.1 is the least "
                             "(1; with --cores 0.25)")
    parser.add_argument("--rate", type=float, help="records a second (500 at scale 1)")
    parser.add_argument("--compacted", type=int,
                        help="compacted partitions beside the others; 5 is the least (500 at scale 1)")
    parser.add_argument("--cores", type=int, help="each node is told that it has so many")
    parser.add_argument("--progress-seconds", type=float,
                        help="after a fault each client succeeds within this time (15; with "
                             "--cores 120); with a CPU limit, a slow disk or a cut link it has at "
                             "least 45")
    parser.add_argument("--no-root", action="store_true",
                        help="leaves out CPU limits, the slow disk and the cut link")
    parser.add_argument("--seed", help="repeats the order of the faults")
    size = vars(parser.parse_args())
    for name, value in (DEFAULTS_WITH_CORES if size["cores"] else DEFAULTS).items():
        if size[name] is None:
            size[name] = value
    bindir, seed = size.pop("bindir"), size.pop("seed")
    module = "tests.soak.soak_test"
    os.execve(sys.executable, [sys.executable, "-B", "-m", module, bindir, "Installation"],
              os.environ | {"LANCE_SOAK": json.dumps(size)} | ({"LANCE_SEED": seed} if seed else {}))


if __name__ == "__main__":
    main()
