"""Counts the passed, failed and skipped tests in ctest's results.

    tally.py JUNIT_FILE...

Each case of a Python program counts as a test. A skip counts as a failure unless skips.toml has its
reason, also if the rest of its program has passed. The exit code is 1 after a failure.
"""

import collections
import dataclasses
import pathlib
import re
import subprocess
import sys
from collections.abc import Sequence
from xml.etree import ElementTree

from skips import allowed_by

NO_REASON = "(no reason was printed)"
# The forms in which programs report a skip: unittest, a line of their own, and Catch2's WARN. The
# first form that occurs counts, because the harness prints two of them.
SKIP_FORMS = (r"""(?m)(?:^|\.\.\. )skipped ['"](.*)['"]$""",
              r"(?m)^(?:SKIPPED.*?|skipped): (.*)$",
              r"(?m)^(?:\S*\d+: )?warning:\n((?:  .*\n)+)")
UNITTEST_SUMMARY = re.compile(r"(?m)^Ran (\d+) tests? in .*\n\n(?:OK|FAILED|NO TESTS RAN)(.*)$")
HARNESS_SUMMARY = re.compile(r"(?m)^(\d+) of (\d+) cases have passed$")


@dataclasses.dataclass
class Result:
    """The cases of one test of ctest."""

    name: str
    passed: int
    failed: int
    skips: list[str]


def read_result(test: ElementTree.Element) -> Result:
    output = test.findtext("system-out", "")
    skips = next(filter(None, (re.findall(form, output) for form in SKIP_FORMS)), [])
    cases, details = (UNITTEST_SUMMARY.findall(output) or [("1", "")])[-1]
    counts = collections.Counter(
        {kind: int(n) for kind, n in re.findall(r"(\w[\w ]*)=(\d+)", details)})
    # ctest gives the same status to exit code 77 and to a program that it cannot find.
    not_run = test.get("status") not in ("run", "fail")
    skips += [NO_REASON] * (max(counts["skipped"], not_run) - len(skips))
    failed = max(counts["failures"] + counts["errors"], test.get("status") == "fail")
    passed = max(int(cases) - failed - len(skips), 0)
    # unittest counts a skipped class as one skip, and leaves its cases out.
    if summaries := HARNESS_SUMMARY.findall(output):
        passed, total = map(int, summaries[-1])
        if not failed:
            skips += (skips[-1:] or [NO_REASON]) * (total - passed - len(skips))
    return Result(test.get("name", ""), passed, failed, [" ".join(each.split()) for each in skips])


def registered(build: pathlib.Path) -> list[str]:
    listed = subprocess.run(["ctest", "--test-dir", build, "-N"], capture_output=True, text=True,
                            check=False).stdout
    return re.findall(r"(?m)^ *Test +#\d+: (.*)$", listed)


def main(files: Sequence[pathlib.Path], expected: Sequence[str] = ()) -> int:
    """Prints the counts. `expected` names the tests that must be among the results."""
    results = [read_result(test) for file in files
               for test in ElementTree.parse(file).iter("testcase")]
    failed = skipped = 0
    print()
    for result in results:
        failed += result.failed
        if result.failed:
            print(f"FAILED {result.name}")
        for reason, count in collections.Counter(result.skips).items():
            if heading := allowed_by(reason):
                skipped += count
                print(f"skipped in {result.name} [{heading}]: {reason}")
            else:
                failed += count
                print(f"FAILED {result.name}: skips.toml does not allow this skip: {reason}")
    if absent := sorted(set(expected) - {result.name for result in results}):
        print(f"{len(absent)} registered tests have not run, such as: {absent[0]}")
    print(f"{sum(result.passed for result in results)} passed, {failed} failed, {skipped} skipped")
    return 1 if failed or absent or not results else 0


if __name__ == "__main__":
    sys.exit(main([pathlib.Path(word) for word in sys.argv[1:]]))
