"""Runs clang-tidy and ruff over the files that are not in older_files.txt, and mypy over those of
them that are no tests. A tool that is missing is named and passed over.

    lint.py [root]

older_files.txt has the files from before these checks. It only gets shorter: a file that moves
changes its line there, one that is deleted or was brought in order loses it.
"""

import collections
import os
import re
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

LIST = os.path.join("tests", "checks", "older_files.txt")
FOLDERS = ("actors", "bench", "client", "cluster", "config", "k8s", "runtime", "storage", "tests",
           "wire")
ENDINGS = (".cpp", ".hpp", ".py")
# Installed programs include the library's headers by other names; a stand-in is for Catch2 3 only.
APART = ("client/examples/", "tests/catch3/", "tests/system/installed/")
FINDING = re.compile(r"^[^:\s]+:\d+:\d+: (?:warning|error): ", re.MULTILINE)
# The analyzer follows every path through the macros of Catch2, which takes minutes.
ONLY_SOURCES = "-clang-analyzer-*"


def our_files(root: str) -> list[str]:
    found = []
    for folder in FOLDERS:
        for path, directories, names in os.walk(os.path.join(root, folder)):
            directories[:] = [each for each in directories if each != "__pycache__"]
            found += [os.path.relpath(os.path.join(path, name), root)
                      for name in names if name.endswith(ENDINGS)]
    return sorted(found)


def older_files(root: str) -> list[str]:
    with open(os.path.join(root, LIST), encoding="utf-8") as file:
        return file.read().split()


def units(files: list[str]) -> dict[str, list[str]]:
    """The C++ files of a folder are looked at as one, as they are compiled: headers of libraries
    take most of the time. Each fuzz target and each main.cpp is a program of its own."""
    together = collections.defaultdict(list)
    for path in files:
        if path.endswith((".cpp", ".hpp")) and not path.startswith(APART):
            parts = path.removesuffix(".cpp").split("/")
            alone = path.endswith(("_target.cpp", "/main.cpp"))
            depth = len(parts) if alone else 2 if parts[0] == "tests" else 1
            together["_".join(parts[:depth])].append(path)
    return together


def run(root: str, words: list[str]) -> subprocess.CompletedProcess[str]:
    """The tools that pip put below build/tools find their modules there."""
    environment = os.environ | {"PYTHONPATH": os.path.join(root, "build", "tools", "lint")}
    return subprocess.run(words, cwd=root, env=environment, capture_output=True, text=True,
                          check=False)


def tidy(root: str, program: str, name: str, files: list[str]) -> str:
    """What clang-tidy finds in these files; nothing else."""
    place = os.path.join(root, "build", "lint")
    os.makedirs(place, exist_ok=True)
    source = os.path.join(place, name + ".cpp")
    with open(source, "w", encoding="utf-8") as file:
        file.writelines(f'#include "{path}"\n' for path in sorted(files, key=os.path.basename))
    wanted = "|".join(re.escape(path) for path in files)
    ran = run(root, [
        program, "--quiet", f"--config-file={root}/.clang-tidy", f"--header-filter=({wanted})$",
        *([f"--checks={ONLY_SOURCES}"] if name.startswith("tests") else []), source, "--",
        "-std=c++20", f"-I{root}", "-isystem/usr/include/fuse3",
        "-DLANCE_PLANTS=1", '-DLANCE_VERSION="0"',
        f'-DLANCE_SOURCE_DIR="{root}"'])
    if ran.returncode == 0:
        return ""
    found = ran.stdout.replace(root + "/", "")
    return found.strip() if FINDING.search(found) else (found + ran.stderr).strip()


def tool(root: str, name: str) -> str | None:
    # Not one of the machine's own: another version finds other things.
    found = shutil.which(name, path=os.path.join(root, "build", "tools", "lint", "bin"))
    if found is None:
        print(f"{name} is not here: not judged by it (./dev check fetches it)")
    return found


def run_python_tool(root: str, words: list[str], files: list[str]) -> str:
    if not files:
        return ""
    ran = run(root, [*words, *files])
    return (ran.stdout + ran.stderr).strip() if ran.returncode != 0 else ""


def judge(root: str) -> list[str]:
    older = older_files(root)
    wrong = [f"{LIST}: {path} is not there: change or delete its line"
             for path in older if not os.path.isfile(os.path.join(root, path))]
    newer = sorted(set(our_files(root)) - set(older))
    scripts = [path for path in newer if path.endswith(".py")]
    if ruff := tool(root, "ruff"):
        wrong.append(run_python_tool(root, [ruff, "check", "--quiet"], scripts))
    if mypy := tool(root, "mypy"):
        sources = [path for path in scripts if not path.startswith("tests/")
                   or (path.startswith("tests/checks/") and not path.endswith("_test.py"))]
        wrong.append(run_python_tool(root, [mypy, "--no-error-summary"], sources))
    if clang_tidy := tool(root, "clang-tidy"):
        with ThreadPoolExecutor(os.cpu_count()) as pool:
            wrong += pool.map(lambda unit: tidy(root, clang_tidy, *unit), units(newer).items())
    print(f"{len(newer)} files judged")
    return [each for each in wrong if each]


def main() -> int:
    root = os.path.abspath(sys.argv[1] if len(sys.argv) > 1
                           else os.path.join(os.path.dirname(__file__), "..", ".."))
    wrong = judge(root)
    print(*wrong, sep="\n")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
