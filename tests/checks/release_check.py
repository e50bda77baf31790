"""Runs all that `./dev test` leaves out, and prints one table: what `./dev release-check` does.

    release_check.py [--list | --status | PART ...]

Each part writes its output to build/release-check/PART.log. A part that fails does not end the
others. The exit code is 0 only if all parts have passed: one that this machine cannot run is shown
as skipped, and has not passed.

PART.json, beside the log, records the part's last result with its commit. A run without arguments
resumes: it omits the parts that have passed on the current commit. A named part always runs.
--status runs nothing, and exits with 0 only if all parts have passed on the current commit.
"""

import dataclasses
import json
import pathlib
import shlex
import subprocess
import sys
import time

SKIP = 77
LOGS = pathlib.Path("build", "release-check")
# Each part is a list of commands of ./dev.
PARTS = {
    "deep": ["test deep"],
    "sanitizers": ["sanitize asan", "sanitize tsan"],
    "packages": ["package --test"],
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
# These parts of 0.5.0 repeat `./dev test` and "packages", so they run only if they are named.
REPEATS = {"unit": ["test unit release"], "wheel": ["package --test Wheel"]}


@dataclasses.dataclass(frozen=True)
class Record:
    """The last run of a part. `dirty` means that the tested files may differ from the commit."""

    result: str = "not run"
    commit: str = ""
    dirty: bool = False
    minutes: float = 0

    def is_current_pass(self, root: pathlib.Path) -> bool:
        return (self.result == "passed" and not self.dirty
                and tree_state(root) == (self.commit, False))


def tree_state(root: pathlib.Path) -> tuple[str, bool]:
    """Returns the commit, and whether the files differ from it. A tree without git is dirty."""
    def git(*words: str) -> str:
        return subprocess.check_output(["git", *words], cwd=root, text=True).strip()

    if not (root / ".git").exists():
        return "unknown", True
    # The part "linters" rewrites the excluded file.
    changes = git("status", "--porcelain", "--", ":!tests/checks/checked_commit.txt")
    return git("rev-parse", "HEAD"), bool(changes)


def load(root: pathlib.Path, name: str) -> Record:
    try:
        return Record(**json.loads((root / LOGS / f"{name}.json").read_bytes()))
    except FileNotFoundError:
        return Record()
    except (ValueError, TypeError):
        return Record("unreadable")


def save(root: pathlib.Path, name: str, record: Record) -> None:
    text = json.dumps(dataclasses.asdict(record))
    (root / LOGS / f"{name}.json").write_text(text + "\n", encoding="utf-8")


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


def run_and_record(root: pathlib.Path, name: str) -> None:
    print(f"running {name}", flush=True)
    (root / LOGS).mkdir(parents=True, exist_ok=True)
    commit, dirty = tree_state(root)
    save(root, name, Record("unfinished", commit, dirty))
    began = time.monotonic()
    result = run_part(root, (PARTS | REPEATS)[name], root / LOGS / f"{name}.log")
    dirty = dirty or tree_state(root) != (commit, False)
    save(root, name, Record(result, commit, dirty, (time.monotonic() - began) / 60))


def print_table(root: pathlib.Path, names: list[str]) -> None:
    print(f"\n{'part':13}{'result':12}{'commit':15}{'minutes':>8}  log")
    for name in names:
        record = load(root, name)
        commit = record.commit[:8] + ("-dirty" if record.dirty else "")
        details = f"{commit:15}{record.minutes:8.1f}  {LOGS / name}.log" if commit else ""
        print(f"{name:13}{record.result:12}{details}".rstrip())


def main(root: pathlib.Path, words: list[str]) -> int:
    if words == ["--list"]:
        for name, commands in PARTS.items():
            print(f"{name:13}{'; '.join(f'./dev {each}' for each in commands)}")
        return 0
    if words == ["--status"]:
        print_table(root, list(PARTS))
        return 0 if all(load(root, name).is_current_pass(root) for name in PARTS) else 1
    if unknown := [word for word in words if word not in PARTS | REPEATS]:
        print(f"there is no part '{unknown[0]}'; the parts are: {' '.join(PARTS)}", file=sys.stderr)
        return 2
    names = words or list(PARTS)
    for name in names:
        if not words and load(root, name).is_current_pass(root):
            print(f"{name} has already passed on this commit", flush=True)
        else:
            run_and_record(root, name)
    print_table(root, names)
    return 0 if all(load(root, name).result == "passed" for name in names) else 1


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(__file__).resolve().parents[2], sys.argv[1:]))
