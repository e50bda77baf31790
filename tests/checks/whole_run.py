"""Runs the steps of `./dev test` or `./dev test deep`, and prints their times and the test counts.

    whole_run.py whole|deep SECONDS_OF_SET_UP [--keep-going]

The first step that fails ends the run, unless --keep-going is given. A step in the background writes
to build/background.log, which is printed when that step has ended.
"""

import concurrent.futures
import dataclasses
import pathlib
import shlex
import subprocess
import sys
import threading
import time

import tally

Step = tuple[str, str]  # A step is a name and a command.


@dataclasses.dataclass(frozen=True)
class Stage:
    """The two lists of a stage run side by side, and the steps of each list in order."""

    foreground: list[Step]
    background: list[Step] = dataclasses.field(default_factory=list)


WHOLE = [
    # Several checks use one CPU only, and downloads wait for the network.
    Stage([("build of the programs", "./dev build release system_programs")],
          [("checks and linters", "./dev check"),
           ("tools of the tests", "tests/install_tools.sh"),
           ("clients of the tests", "python3 -B -m tests.prepare_clients")]),
    # Tests of the real programs mostly wait, so the compilers take what CPU they leave.
    Stage([("system and fault tests", "./dev test programs --built"),
           ("tests that run alone", "./dev test alone --built")],
          [("build of the unit tests", "nice -n 19 ./dev build release unit_tests benchmarks")]),
    Stage([("unit tests, simulators", "./dev test unit")]),
]
DEEP = [Stage([("unit tests under ASan", "./dev test unit asan"),
               ("unit tests under TSan", "./dev test unit tsan"),
               ("simulators, planted bugs", "./dev test unit planted")])]


class Run:
    def __init__(self, root: pathlib.Path, set_up_seconds: float, keep_going: bool) -> None:
        self.root = root
        self.keep_going = keep_going
        self.began = time.monotonic() - set_up_seconds
        self.rows = [self.row("packages", 0, set_up_seconds, "passed")]
        self.failed = threading.Event()

    @staticmethod
    def row(name: str, start: float, seconds: float, result: str) -> tuple[float, str]:
        return start, f"{name:26}{start / 60:6.1f}{seconds / 60:9.1f}  {result}"

    def steps(self, steps: list[Step], log: pathlib.Path | None) -> None:
        for name, command in steps:
            if self.failed.is_set() and not self.keep_going:
                return
            start, words = time.monotonic(), shlex.split(command)
            if log is None:
                code = subprocess.run(words, cwd=self.root, check=False).returncode
            else:
                with log.open("wb") as file:
                    code = subprocess.run(words, cwd=self.root, stdin=subprocess.DEVNULL,
                                          stdout=file, stderr=file, check=False).returncode
            self.rows.append(self.row(name, start - self.began, time.monotonic() - start,
                                      f"FAILED: {command}" if code else "passed"))
            if code:
                self.failed.set()
            if log is not None:
                print(log.read_text(encoding="utf-8", errors="replace"), end="", flush=True)

    def stage(self, stage: Stage) -> None:
        log = self.root / "build" / "background.log"
        log.parent.mkdir(exist_ok=True)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            background = pool.submit(self.steps, stage.background, log)
            try:
                self.steps(stage.foreground, None)
                background.result()
            except KeyboardInterrupt:  # The terminal has interrupted the commands, too.
                self.keep_going = False
                self.failed.set()

    def table(self) -> str:
        total = self.row("all", 0, time.monotonic() - self.began,
                         "FAILED" if self.failed.is_set() else "passed")
        return "\n".join([f"{'step':26}{'start':>6}{'minutes':>9}  result",
                          *(text for _, text in [*sorted(self.rows), total])])


def main(root: pathlib.Path, stages: list[Stage], set_up_seconds: float = 0,
         keep_going: bool = False) -> int:
    run = Run(root, set_up_seconds, keep_going)
    for stage in stages:
        run.stage(stage)
    print("", run.table(), sep="\n")
    return 1 if run.failed.is_set() else 0


if __name__ == "__main__":
    tree, whole = pathlib.Path(__file__).resolve().parents[2], sys.argv[1] == "whole"
    steps_code = main(tree, WHOLE if whole else DEEP, float(sys.argv[2]), "--keep-going" in sys.argv)
    expected = tally.registered(tree / "build" / "release") if whole else []
    sys.exit(tally.main(sorted(tree.glob("build/results/*.xml")), expected) or steps_code)
