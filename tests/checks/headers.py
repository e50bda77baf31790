"""Checks that every header of the product compiles alone. The build compiles many files as one,
which hides an #include that a header forgot.

    headers.py [--all] [root]

Without --all it judges the headers that have changed since the last full check (see changes.py),
and all that include one of those: a header may have relied on what another one included.

Two things save time, and neither hides a fault, because the compiler sees before a header only what
that header includes anyway. Headers are judged in groups, and what all headers of a group include
is precompiled. And one source has a chain of headers, of which each includes the previous one.
"""

import graphlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor

import changes

FOLDERS = ("runtime", "wire", "storage", "cluster", "config", "client", "actors")
COMPILER = "clang++-22"
# The build reports warnings. Templates are instantiated once, and not in every header on top.
FLAGS = ("-std=c++23", "-w", "-fpch-instantiate-templates", "-ferror-limit=5")
# These are rough times for parsing a header, where one of ours takes 1. The first prefix counts.
COSTS = {"<nlohmann/": 60, "<CLI/": 60, "<caf/": 25, "<": 3, "": 1}
# Precompiling takes about as long as it saves in this many headers.
PRECOMPILING = 3


def our_headers(root: str) -> list[str]:
    return sorted(path.relative_to(root).as_posix() for folder in FOLDERS
                  for path in pathlib.Path(root, folder).rglob("*.hpp"))


def closures(root: str) -> dict[str, set[str]]:
    """Returns for each header all that it includes, directly or not. Raises graphlib.CycleError."""
    direct = {path: changes.includes(root, path) for path in our_headers(root)}
    seen: dict[str, set[str]] = {}
    for path in graphlib.TopologicalSorter(direct).static_order():
        if path in direct:
            seen[path] = set(direct[path]).union(*(seen.get(each, ()) for each in direct[path]))
    return seen


def common(seen: dict[str, set[str]], headers: list[str]) -> set[str]:
    return set.intersection(*(seen[header] for header in headers))


def groups(seen: dict[str, set[str]], headers: list[str]) -> list[list[str]]:
    """Divides headers in two, by whether they include some file, as long as that saves time."""
    costs = {each: next(cost for prefix, cost in COSTS.items() if each.startswith(prefix))
             for each in set().union(*(seen[header] for header in headers))}

    def saving(parts: list[list[str]]) -> int:
        return sum((len(part) - PRECOMPILING) * sum(costs[each] for each in common(seen, part))
                   for part in parts if len(part) > PRECOMPILING)

    divisions = ([[header for header in headers if (each in seen[header]) == has]
                  for has in (True, False)] for each in sorted(costs))
    best = max(divisions, key=saving, default=[])
    if saving(best) <= saving([headers]):
        return [headers] if headers else []
    return [group for part in best for group in groups(seen, part)]


def chains(seen: dict[str, set[str]], headers: list[str]) -> list[list[str]]:
    """Divides headers into lists in which each header includes all those before it."""
    found: list[list[str]] = []
    for header in sorted(headers, key=lambda each: (len(seen[each]), each)):
        fitting = [chain for chain in found if chain[-1] in seen[header]]
        if fitting:
            max(fitting, key=lambda chain: len(seen[chain[-1]])).append(header)
        else:
            found.append([header])
    return found


def compile_source(root: str, source: pathlib.Path, headers: list[str], *options: str) -> str:
    """Compiles a source that includes these headers, and returns the errors if it fails."""
    names = (header if header.startswith("<") else f'"{header}"' for header in headers)
    source.write_text("".join(f"#include {name}\n" for name in names), encoding="utf-8")
    ran = subprocess.run([COMPILER, *FLAGS, f"-I{root}", *options, source], capture_output=True,
                         text=True, errors="replace", check=False)
    if ran.returncode == 0:
        return ""
    return ran.stderr.replace(root + "/", "").strip() or f"{COMPILER} ended with {ran.returncode}"


def judge(root: str, seen: dict[str, set[str]], wanted: list[str], place: str) -> list[str]:
    """Returns a report for each source that does not compile."""
    def source_of(header: str) -> pathlib.Path:
        return pathlib.Path(place, header.replace("/", "-") + ".cpp")

    def precompile(group: list[str]) -> list[str]:
        """Returns the options that load what the group has in common. If that does not compile,
        the headers are compiled without it, and their own sources report the fault."""
        source = source_of(f"before/{group[0]}")
        if len(group) <= PRECOMPILING or compile_source(
                root, source, sorted(common(seen, group)), "-xc++-header", f"-o{source}.pch"):
            return []
        return ["-include-pch", f"{source}.pch"]

    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        divided = groups(seen, wanted)
        sources = [pool.submit(compile_source, root, source_of(chain[0]), chain, "-fsyntax-only",
                               *options)
                   for group, options in zip(divided, pool.map(precompile, divided), strict=True)
                   for chain in chains(seen, group)]
        reports = [source.result() for source in sources]
    # A header that fails also fails in each header that includes it. One report is enough.
    by_first_error: dict[str, str] = {}
    for report in filter(None, reports):
        first = next((line for line in report.splitlines() if "error: " in line), report)
        by_first_error.setdefault(first, report)
    return list(by_first_error.values())


def main() -> int:
    arguments = changes.parse_arguments(__doc__, "--all")
    root = arguments.root
    try:
        seen = closures(root)
    except graphlib.CycleError as error:
        print(f"these headers include each other: {' '.join(error.args[1][1:])}")
        return 1
    if not seen:
        print(f"{root} has no headers")
        return 1
    changed = None if arguments.all else changes.since_full_check(root)
    wanted = [header for header in sorted(seen)
              if changed is None or changed.paths & {header, *seen[header]}]
    if shutil.which(COMPILER) is None:
        print(f"{COMPILER} is missing, so no header was judged: ./dev setup installs it")
        return changes.SKIP
    with tempfile.TemporaryDirectory(prefix="lance-headers-") as place:
        wrong = judge(root, seen, wanted, place)
    for report in wrong:
        print(report, end="\n\n")
    print(f"{len(wanted)} of {len(seen)} headers judged ({changed or 'all files'}): "
          f"{'some do not' if wrong else 'all'} compile alone")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
