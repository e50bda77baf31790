#!/usr/bin/env python3
"""What the simulated cluster and the stories reach of cluster/: lines, and both ways of every
condition, as clang counts them in the source. Reached by either program is reached.

    coverage.py <coverage build> [--unreached] [--least LINES BRANCHES]    (./dev coverage)

--unreached lists them; --least fails below so many percent of either. Does not count: the way out of a
check that ends the process, what the compiler writes, and planted bugs, which no build but the
simulator's has.
"""

import argparse
import collections
import glob
import json
import os
import subprocess
import sys

PROGRAMS = ("tests/sim/lance_cluster_sim", "tests/test_cluster")
# No part of replication: how one node judges its callers, and the texts of that.
BESIDE = ("access", "credentials")


def not_judged(source):
    """Lines that do not count at all, and lines whose branches do not."""
    lines, branches = set(), set()
    within = False  # a check
    for number, text in enumerate(source, 1):
        if text.rstrip().endswith("= default;"):  # the compiler's
            lines.add(number)
        within |= "LANCE_CHECK(" in text
        if within:
            branches.add(number)
            within = not text.rstrip().endswith(";")
        if "planted(" in text:
            branches.add(number)
            if text.rstrip().endswith("))"):  # all of its condition
                lines.add(number + 1)
    return lines, branches


def counted(build, root):
    """{file: ({line: reached}, {branch: reached})}, a branch being (line, column, which)."""
    data = os.path.join(build, "merged.profdata")
    subprocess.run(["llvm-profdata-22", "merge", "-o", data,
                    *glob.glob(os.path.join(build, "*.profraw"))], check=True)
    files = collections.defaultdict(lambda: ({}, {}))
    for program in PROGRAMS:
        out = subprocess.run(["llvm-cov-22", "export", "-instr-profile", data,
                              os.path.join(build, program), os.path.join(root, "cluster")],
                             check=True, capture_output=True).stdout
        for file in json.loads(out)["data"][0]["files"]:
            lines, branches = files[os.path.relpath(file["filename"], root)]
            # Segments: line, column, count, has_count, is_entry, is_gap. A line is reached when what
            # begins on it is, or what reaches into it.
            before = None
            ends = {}
            for line, _, count, has, entry, gap in file["segments"]:
                if before is not None:
                    for between in range(before[0] + 1, line):
                        ends.setdefault(between, []).append(before[1])
                if has and not gap:
                    ends.setdefault(line, []).append(count)
                before = (line, count) if has and not gap else None
            for line, counts in ends.items():
                lines[line] = lines.get(line, False) or max(counts) > 0
            for line, column, _, _, true, false, *_ in file["branches"]:
                for which, count in (("true", true), ("false", false)):
                    key = (line, column, which)
                    branches[key] = branches.get(key, False) or count > 0
    return files


def main():
    arguments = argparse.ArgumentParser()
    arguments.add_argument("build")
    arguments.add_argument("--unreached", action="store_true")
    arguments.add_argument("--least", nargs=2, type=float, metavar=("LINES", "BRANCHES"))
    how = arguments.parse_args()
    root = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
    total = [0, 0, 0, 0]
    print(f"{'file':34}{'lines':>8}{'reached':>9}{'branches':>10}{'reached':>9}")
    for name, (lines, branches) in sorted(counted(os.path.abspath(how.build), root).items()):
        if os.path.splitext(os.path.basename(name))[0] in BESIDE:
            continue
        with open(os.path.join(root, name), encoding="utf-8") as file:
            source = file.read().splitlines()
        no_line, no_branch = not_judged(source)
        lines = {line: reached for line, reached in lines.items() if line not in no_line}
        branches = {key: reached for key, reached in branches.items()
                    if key[0] not in no_branch and key[0] not in no_line}
        row = [len(lines), sum(lines.values()), len(branches), sum(branches.values())]
        total = [a + b for a, b in zip(total, row)]
        print(f"{name:34}{row[0]:8}{row[1] / max(1, row[0]):9.1%}{row[2]:10}"
              f"{row[3] / max(1, row[2]):9.1%}")
        if how.unreached:
            missed = [(line, 0, "line") for line, reached in lines.items() if not reached]
            missed += [key for key, reached in branches.items()
                       if not reached and lines.get(key[0], True)]
            for line, column, what in sorted(missed):
                print(f"    {line:5} {what:5} {source[line - 1][max(0, column - 1):].strip()[:90]}")
    share = 100 * total[1] / max(1, total[0]), 100 * total[3] / max(1, total[2])
    print(f"{'all':34}{total[0]:8}{share[0]:8.1f}%{total[2]:10}{share[1]:8.1f}%")
    if how.least and (share[0] < how.least[0] or share[1] < how.least[1]):
        sys.exit(f"coverage: below {how.least[0]} % of lines or {how.least[1]} % of branches")


if __name__ == "__main__":
    main()
