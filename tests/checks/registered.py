"""Every test program runs somewhere: ctest knows it, or a command of ./dev names it.

    registered.py BUILD_DIRECTORY [root]

Each case of a program must be among those that its registrations select. A class whose cases run
only in its subclasses says so with `ABSTRACT = True`.
"""

import ast
import contextlib
import json
import pathlib
import runpy
import subprocess
import sys
import unittest
from collections.abc import Iterator
from unittest import mock


def ends_with_main(program: pathlib.Path) -> bool:
    statements = ast.parse(program.read_text(encoding="utf-8")).body
    return bool(statements) and ast.unparse(statements[-1]).startswith("if __name__ == '__main__':")


def classes_of(program: pathlib.Path, root: pathlib.Path) -> list[type]:
    """Loads the program, and returns its own classes; none if it exits meanwhile."""
    with (mock.patch("sys.path", [str(program.parent), str(root), *sys.path]),
          contextlib.suppress(SystemExit)):
        return [each for each in runpy.run_path(str(program), run_name="loaded").values()
                if isinstance(each, type) and each.__module__ == "loaded"]
    return []


def lost_cases(classes: list[type], runs: list[list[str]]) -> Iterator[str]:
    """`runs` has the selection of each registration. An empty one selects all cases."""
    named = {word for words in runs for word in words}
    if not any(issubclass(each, unittest.TestCase) for each in classes):
        yield "it defines no test"
    for each in classes:
        name, cases = each.__name__, [case for case in dir(each) if case.startswith("test")]
        if not issubclass(each, unittest.TestCase):
            if cases and not each.__subclasses__():
                yield f"the class {name} never runs: derive it from harness.Test"
        elif all(runs) and name not in named and not vars(each).get("ABSTRACT"):
            yield from (f"{name}.{case} never runs: add its class to ARGS in CMakeLists.txt"
                        for case in cases if f"{name}.{case}" not in named)


def unregistered(root: pathlib.Path, commands: list[list[str]]) -> list[str]:
    """Returns a sentence for each program or case that none of ctest's commands runs."""
    by_hand = (root / "dev").read_text(encoding="utf-8")
    selections: dict[pathlib.Path, list[list[str]]] = {}
    for words in commands:
        for at, word in enumerate(words):
            if word.endswith(".py"):
                selections.setdefault(pathlib.Path(word).resolve(), []).append(words[at + 2:])
    found = [f"{program.relative_to(root)} never runs: name it NAME_test.py, and register it"
             for program in root.glob("tests/**/test_*.py")]
    for program in sorted(root.glob("tests/**/*_test.py")):
        name, runs = program.relative_to(root).as_posix(), selections.get(program.resolve())
        if not ends_with_main(program):
            found.append(f'{name} must end with `if __name__ == "__main__": harness.main()`')
        elif runs:
            found += [f"{name}: {fault}" for fault in lost_cases(classes_of(program, root), runs)]
        elif name.removesuffix(".py").replace("/", ".") not in by_hand:
            found.append(f"{name} never runs: register it in the CMakeLists.txt beside it")
    return found


def main() -> int:
    root = pathlib.Path(sys.argv[2] if len(sys.argv) > 2 else pathlib.Path(__file__).parents[2])
    listed = subprocess.run(["ctest", "--test-dir", sys.argv[1], "--show-only=json-v1"],
                            capture_output=True, text=True, check=True).stdout
    tests = json.loads(listed[listed.index("{"):])["tests"]
    found = unregistered(root, [test.get("command", []) for test in tests])
    print(*found, sep="\n", end="\n" * bool(found))
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
