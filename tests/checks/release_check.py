"""Runs all that `./dev test` leaves out, and prints one table: what `./dev release-check` does.

    release_check.py [--list] [PART ...]

Each part writes its output to build/release-check/PART.log. A part that fails does not end the
others. The exit code is 0 only if all parts have passed: one that this machine cannot run is shown
as skipped, and has not passed.
"""

import pathlib
import shlex
import subprocess
import sys
import time

SKIP = 77
# Each part is a list of commands of ./dev.
PARTS = {
    "deep": ["test deep"],
    "unit": ["test unit release"],
    "sanitizers": ["sanitize asan", "sanitize tsan"],
    "packages": ["package --test"],
    "wheel": ["package --test Wheel"],
    "arm64": ["arm64", "package --arch arm64 --test"],
    "image": ["image"],
    "containers": ["containers"],
    "kubernetes": ["kubernetes"],
    "console": ["console"],
    "schemas": ["schemas"],
    "upgrades": ["upgrade"],
    "clients": ["kafka", "kafka --nodes 3 --secure"],
    "scenes": ["kafka --scene", "kafka --interrupted"],
    "loads": ["bench --only loads --check"],
    "start": ["bench --only start --check"],
    "racks": ["kafka --racks"],
    "differences": ["kafka --differences"],
    "suites": ["kafka --suite kgo", "kafka --suite librdkafka", "kafka --suite kafka-python",
               "kafka --suite sarama", "kafka --suite kafka-go"],
    "frameworks": ["kafka --frameworks --nodes 3"],
    "mirrors": ["kafka --mirror", "bench --only mirror --check",
                *(f"procedures --minutes 10 --source {source} --every-step"
                  for source in ("lance", "kafka"))],
    "remote": ["remote", "kafka --remote", "bench --only remote --check"],
    "simulation": ["sim --seeds 1000", "sim --cluster --seeds 20000",
                   "sim --cluster --disks --seeds 10000", "sim --groups --seeds 100000",
                   "sim --transactions --seeds 100000", "sim --compaction --seeds 20000",
                   "sim --failover --seeds 100000", "sim --failover --many --seeds 1000",
                   "sim --gaps --seeds 200000", "sim --mirror --seeds 100000",
                   "sim --remote --seeds 20000"],
    "mix": ["mix --minutes 20"],
    "fuzzing": ["fuzz --minutes 20"],
    "faults": ["fault --minutes 15", "fault --cluster --minutes 15", "kafka --faults --minutes 10",
               "kafka --elections --minutes 5"],
    # Each kind has a command of its own, so that a file system that the machine lacks shows as a skip.
    "wal": [*(f"fault --minutes 4 --only {kind}"
              for kind in ("wal-kill", "wal-power", "wal-full", "ext4", "xfs")),
            *(f"fault --cluster --minutes 4 --only {kind}"
              for kind in ("wal-kill", "wal-power", "ext4-xfs"))],
    "failover": ["failover"],
    "flink": ["flink"],
    "keycloak": ["keycloak"],
    "plants": ["plants"],
    "calm": ["calm"],
    "soak": ["soak --seed 1", "soak --seed 2"],
    "overload": ["soak --overload"],
    "cores": ["soak --cores 16"],
    # This part is the last, because it changes tests/checks/checked_commit.txt.
    "linters": ["check --all"],
}


def run_part(root: pathlib.Path, commands: list[str], log_path: pathlib.Path) -> str:
    """Runs all commands of a part, and returns the worst of their results."""
    codes = []
    with log_path.open("w", encoding="utf-8") as log:
        for command in commands:
            print(f"== ./dev {command}", file=log, flush=True)
            codes.append(subprocess.run([root / "dev", *shlex.split(command)], stdout=log,
                                        stderr=log, stdin=subprocess.DEVNULL,
                                        check=False).returncode)
    return "FAILED" if set(codes) - {0, SKIP} else "skipped" if SKIP in codes else "passed"


def main(root: pathlib.Path, words: list[str]) -> int:
    if words == ["--list"]:
        for name, commands in PARTS.items():
            print(f"{name:13}{'; '.join(f'./dev {each}' for each in commands)}")
        return 0
    if unknown := [word for word in words if word not in PARTS]:
        print(f"there is no part '{unknown[0]}'; the parts are: {' '.join(PARTS)}", file=sys.stderr)
        return 2
    logs = pathlib.Path("build", "release-check")
    (root / logs).mkdir(parents=True, exist_ok=True)
    rows, passed = [f"{'part':13}{'result':9}{'minutes':>8}  log"], True
    for name in words or PARTS:
        print(f"running {name}", flush=True)
        began, log = time.monotonic(), logs / f"{name}.log"
        result = run_part(root, PARTS[name], root / log)
        rows.append(f"{name:13}{result:9}{(time.monotonic() - began) / 60:8.1f}  {log}")
        passed = passed and result == "passed"
    print("", *rows, sep="\n")
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(__file__).resolve().parents[2], sys.argv[1:]))
