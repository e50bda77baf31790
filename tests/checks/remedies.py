"""Checks that a test runs each command that health or a log event proposes.

    remedies.py [root]

remedies.toml needs an entry for each kind of problem, and for each log event with a command. Each
command in the sources of health and of remedies must be in the `runs` of an entry, unless it only
shows something. An entry with `runs` names the test, which must exist.

Each kind also needs a row in the table of health, and a line in the manual. The metric of a row
must exist.
"""

import pathlib
import re
import sys
import tomllib
from collections.abc import Iterator

TABLE = "tests/checks/remedies.toml"
ROWS = "wire/problem_kinds.cpp"
FOLDERS = ("actors", "client/health", "cluster", "runtime", "storage", "wire")
HEALTH = ("actors/health/", "client/health/", "cluster/health/", ROWS)
# The stop kinds only say why a node may be stopped or not, so they have no row.
STOP_KINDS = {"interrupted", "needed", "stopped", "unknown"}

NOUNS = "acl|client|cluster|group|mirror|quota|remote|segment|tee|token|topic|transaction"
VERBS = "apply|backup|consume|export|import|produce|restore"
COMMAND = re.compile(rf'(?:\blnc |\blnc_(?:line|command)\(\s*")'
                     rf"((?:{NOUNS}) [a-z][a-z-]*|{VERBS})"
                     r"|\b(lance (?:doctor|new-cluster))|\b(unfence_command)\(")
KIND = re.compile(r'\b(?:about\w*|make|remark|problem_of)\(\s*"(\w+)"|\.tell\(to, "(\w+)"'
                  r'|\breturn \{"(\w+)",\s*"\3:'
                  r'|(?:kind|word)\s+=\s+(?:[^;,?]*\?\s*"(\w+)"\s*:\s*)?"(\w+)"')
EVENT = re.compile(r'\blog\([^;"]*"(\w+)",\s*\{\{(.*?)\}\}\);', re.DOTALL)


def sources(root: pathlib.Path) -> Iterator[tuple[str, str]]:
    """Yields each path with its text, without lines of comments and with whole string literals."""
    for folder in FOLDERS:
        for path in sorted((root / folder).rglob("*.[ch]pp")):
            text = re.sub(r"(?m)^\s*//.*$", "", path.read_text(encoding="utf-8"))
            yield path.relative_to(root).as_posix(), re.sub(r'"\s*\n\s*"', "", text)


def commands_in(text: str) -> set[str]:
    return {"lnc topic unfence" if helper else server or f"lnc {verb}"
            for verb, server, helper in COMMAND.findall(text)}


def has_test(root: pathlib.Path, name: str) -> bool:
    file, _, test = name.partition(" ")
    path = root / "tests" / file
    return path.is_file() and f"def {test}(" in path.read_text(encoding="utf-8")


def faults(root: pathlib.Path) -> list[str]:
    table = tomllib.loads((root / TABLE).read_text(encoding="utf-8"))
    shows, problems, events = set(table["shows"]), table["problems"], table["events"]
    entries = [*problems.items(), *events.items()]
    tested = {command for _, entry in entries for command in entry.get("runs", [])}
    found, kinds, logged = [], set(), set()
    for path, text in sources(root):
        if path.startswith(HEALTH):
            kinds |= {kind for match in KIND.findall(text) for kind in match if kind}
        if path.startswith(HEALTH) or '"remedy"' in text:
            found += [f"{path} proposes `{command}`, which no test runs"
                      for command in sorted(commands_in(text) - shows - tested)]
        for event, fields in EVENT.findall(text):
            logged.add(event)
            runs = set(events.get(event, {}).get("runs", []))
            found += [f"{path}: no test runs `{command}` after the event {event}"
                      for command in sorted(commands_in(fields) - shows - runs)]
    found += [f"the problem {kind} has no entry" for kind in sorted(kinds - set(problems))]
    found += [f"{name} has an entry, but is not in the sources"
              for name in sorted((set(problems) - kinds) | (set(events) - logged))]
    for name, entry in entries:
        if not entry.get("tests") and (entry.get("runs") or not entry.get("no_command")):
            found.append(f"{name} needs `tests`, or `no_command` with the reason")
        found += [f"{name}: there is no test {test}"
                  for test in entry.get("tests", []) if not has_test(root, test)]
    return found


def row_faults(root: pathlib.Path) -> list[str]:
    def read(*names: str) -> str:
        return "".join((root / name).read_text(encoding="utf-8") for name in names)

    rows = {row.partition('"')[0]: row for row in read(ROWS).split('.word = "')[1:]}
    kinds = set(tomllib.loads(read(TABLE))["problems"]) - STOP_KINDS
    manual, metrics = read("docs/monitoring.md", "docs/tools.md"), read("config/metrics.md")
    gauges = set(re.findall(r'found\(gauge::\w+, "(\w+)"', read("runtime/metrics.cpp")))
    counted = {word for word, row in rows.items() if "findings_metric" in row}
    return ([f"the problem {kind} has no row in {ROWS}" for kind in sorted(kinds - set(rows))]
            + [f"the manual lacks the problem {word}" for word in rows if f"`{word}`" not in manual]
            + [f"the row and the gauge of {word} differ" for word in sorted(gauges ^ counted)]
            + [f"there is no metric {name}" for name in re.findall(r'"(lance_\w+)"', read(ROWS))
               if f"`{name}" not in metrics])


def main() -> int:
    root = pathlib.Path(sys.argv[1]) if sys.argv[1:] else pathlib.Path(__file__).parents[2]
    found = faults(root) + row_faults(root)
    for each in found:
        print(f"{each}: see {TABLE}")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
