"""Runs the trials of failover, and prints a row for each: what ./dev failover does. README.md
beside this file describes them.

The exit code is 1 if a trial has failed, and otherwise 77 if one was skipped.
"""

import argparse
import importlib
import os
import signal
import sys
import traceback
import unittest

from tests.fault import loop_disk
from tests.kafka import tools
from tests.system.lib import harness

# Each trial has its module, its function and its partitions. The modules need Kafka's clients, so
# they are imported when those are installed.
TRIALS = {
    "kill": ("little_cpu", "kill", 2000),
    "kill-9000": ("little_cpu", "kill", 9000),
    "mixed": ("little_cpu", "mixed", 2000),
    "pause": ("half_alive", "pause", 2000),
    "reset": ("half_alive", "reset", 2000),
    "slow-disk": ("half_alive", "slow_disk", 2000),
    "long-packets": ("half_alive", "long_packets", 2000),
    "lost-batches": ("half_alive", "lost_batches", 2000),
    "cut-link": ("half_alive", "cut_link", 2000),
    "commit": ("half_alive", "commit", 2000),
    "markers": ("late_markers", "markers", 300),
    "idle-consumers": ("costs", "idle_consumers", 2000),
    "cpu": ("costs", "cpu", 2000),
}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev failover")
    parser.add_argument("bindir", help=argparse.SUPPRESS)
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"of {', '.join(TRIALS)} (all)")
    parser.add_argument("--released", type=os.path.abspath, metavar="DIR",
                        help="the programs of 0.4.0, for comparisons and the search for a quota")
    parser.add_argument("--cpus", type=float,
                        help="the quota of each node in kill, kill-9000 and mixed (searched)")
    parser.add_argument("--partitions", type=int,
                        help="of each trial (2,000; kill-9000 has 9,000, and markers 300)")
    parser.add_argument("--seconds", type=float, default=120.0,
                        help="how long kill, kill-9000 and mixed measure after the kill (120)")
    arguments = parser.parse_intermixed_args()
    if unknown := [name for name in arguments.names if name not in TRIALS]:
        parser.error(f"there is no trial '{unknown[0]}'; the trials are: {' '.join(TRIALS)}")
    if arguments.released and not os.access(os.path.join(arguments.released, "lance"), os.X_OK):
        parser.error(f"--released: {arguments.released} has no program lance")
    for option in ("cpus", "partitions", "seconds"):
        if (value := getattr(arguments, option)) is not None and value <= 0:
            parser.error(f"--{option} must be above 0")
    return arguments


def run_trial(name: str, arguments: argparse.Namespace) -> tuple[str, str]:
    """Returns the verdict and the rest of the row."""
    from tests.failover import stage
    from tests.failover import trial

    module, function, partitions = TRIALS[name]
    given = trial.Given(stage.Stages(), harness.bindir(), arguments.released,
                        arguments.partitions or partitions, arguments.cpus, arguments.seconds)
    try:
        row = getattr(importlib.import_module(f"tests.failover.{module}"), function)(given)
        text = f"{given.partitions} partitions: {row.figure} | condition: {row.condition}"
        if row.passed:
            return "passed", text
    except unittest.SkipTest as reason:
        return "skipped", str(reason)
    except Exception as error:  # The other trials still run.
        traceback.print_exc()
        text = f"no figure: {error!r}"[:200]
    options = [word for word in sys.argv[1:] if word not in arguments.names]
    stage.note(f"logs and command: {given.stages.keep_logs(name, [*options, name])}")
    return "FAILED", text


def main() -> int:
    arguments = parse_arguments()
    harness.set_bindir(arguments.bindir)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # The control groups are still removed.
    try:
        loop_disk.keep_mounts_private()
        tools.use_python_clients()
    except (tools.Missing, unittest.SkipTest) as reason:
        print(f"all trials are skipped: {reason}")
        return harness.SKIP
    verdicts, rows = set(), []
    for name in arguments.names or TRIALS:
        print(f"running {name}", flush=True)
        verdict, text = run_trial(name, arguments)
        verdicts.add(verdict)
        rows.append(f"{name:16}{verdict:9}{text}")
        print(rows[-1], flush=True)
    if len(rows) > 1:
        print("", *rows, sep="\n")
    return 1 if "FAILED" in verdicts else harness.SKIP if "skipped" in verdicts else 0


if __name__ == "__main__":
    sys.exit(main())
