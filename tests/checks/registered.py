"""Every test program runs somewhere: ctest knows it, or a command of ./dev names it.

    registered.py BUILD_DIRECTORY [root]

A program that is registered with the names of classes must have all its test classes named.
"""

import ast
import json
import pathlib
import subprocess
import sys


def test_classes(program: pathlib.Path) -> set[str]:
    """Returns the classes with tests, without those that only serve as a base for others."""
    classes = [node for node in ast.parse(program.read_text(encoding="utf-8")).body
               if isinstance(node, ast.ClassDef)]
    with_tests: set[str] = set()
    bases: set[str] = set()
    for each in classes:
        inherited = {base.id for base in each.bases if isinstance(base, ast.Name)}
        bases |= inherited
        if inherited & with_tests or any(
                isinstance(member, ast.FunctionDef) and member.name.startswith("test")
                for member in each.body):
            with_tests.add(each.name)
    return with_tests - bases


def unregistered(root: pathlib.Path, commands: list[list[str]]) -> list[str]:
    """Returns a sentence for each program or class that none of ctest's commands runs."""
    by_hand = (root / "dev").read_text(encoding="utf-8")
    found = []
    for program in sorted(root.glob("tests/**/*_test.py")):
        name = program.relative_to(root).as_posix()
        runs = [words[at + 2:] for words in commands for at, word in enumerate(words)
                if word.endswith(".py") and pathlib.Path(word).resolve() == program.resolve()]
        if not runs and name.removesuffix(".py").replace("/", ".") not in by_hand:
            found.append(f"{name} never runs: register it in the CMakeLists.txt beside it")
        elif runs and all(runs):
            named = {word.partition(".")[0] for words in runs for word in words}
            found += [f"{name}: the class {each} never runs: add it to ARGS in CMakeLists.txt"
                      for each in sorted(test_classes(program) - named)]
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
