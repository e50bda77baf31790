"""Keeps the output of each test that failed under ctest, with its seed and a command that repeats it.

    failures.py BUILD_DIRECTORY JUNIT_FILE

It reads the results of ctest, and writes one file for each failure to build/failures. The
programs in Python add the logs of their brokers there themselves (tests/system/lib/evidence.py).
"""

import pathlib
import re
import shlex
import sys
from xml.etree import ElementTree


def keep(build: pathlib.Path, results: pathlib.Path) -> list[pathlib.Path]:
    """Returns the files that were written."""
    kept = []
    for test in ElementTree.parse(results).iter("testcase"):
        if test.get("status") != "fail":
            continue
        name, output = test.get("name", ""), test.findtext("system-out", "")
        seeds = re.findall(r"LANCE_SEED=\d+", output)[-1:]
        exact = "^" + re.sub(r"[][\\.*+?()|^$]", r"\\\g<0>", name) + "$"
        command = shlex.join(["ctest", "--test-dir", str(build), "--output-on-failure", "-R", exact])
        path = build.parent / "failures" / (re.sub(r"\W+", "_", f"{build.name} {name}")[:200] + ".txt")
        path.parent.mkdir(exist_ok=True)
        path.write_text(" ".join([*seeds, command]) + "\n\n" + output, encoding="utf-8")
        kept.append(path)
    return kept


if __name__ == "__main__":
    for each in keep(pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2])):
        print(f"output and command: {each}")
