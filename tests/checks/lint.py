"""Runs clang-tidy and ruff over the files that are not in older_files.txt, and mypy over those of
them that are no tests.

    lint.py [--all] [root]

Without --all clang-tidy judges only the files that have changed since the last full check (see
changes.py), unless its version or its settings have changed. ruff and mypy take seconds, and always
judge all files. The exit code is 1 after a finding, and otherwise 77 if a linter is missing.

older_files.txt has the files from before these checks. It only gets shorter: a file that moves
changes its line there, one that is deleted or was brought in order loses it.
"""

import collections
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor

import changes

FOLDERS = ("actors", "bench", "client", "cluster", "config", "k8s", "runtime", "storage", "tests",
           "wire")
# Installed programs include the library's headers by other names; a stand-in is for Catch2 3 only.
APART = ("client/examples/", "tests/catch3/", "tests/system/installed/")
FINDING = re.compile(r"^[^:\s]+:\d+:\d+: (?:warning|error): ", re.MULTILINE)
# The analyzer follows every path through the macros of Catch2, which takes minutes.
ONLY_SOURCES = "-clang-analyzer-*"
# The analyzer leaves a function after this many steps. Large functions use up any budget, and its
# default of 225,000 takes about twenty times as long for each of them.
ANALYZER_STEPS = 10_000
TOOLS = os.path.join("build", "tools", "lint")


def our_files(root: str) -> list[str]:
    found = []
    for folder in FOLDERS:
        for path, directories, names in os.walk(os.path.join(root, folder)):
            directories[:] = [each for each in directories if each != "__pycache__"]
            found += [os.path.relpath(os.path.join(path, name), root)
                      for name in names if name.endswith(changes.SOURCES)]
    return sorted(found)


def older_files(root: str) -> list[str]:
    with open(os.path.join(root, changes.OLDER), encoding="utf-8") as file:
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
    environment = os.environ | {"PYTHONPATH": os.path.join(root, TOOLS)}
    return subprocess.run(words, cwd=root, env=environment, capture_output=True, text=True,
                          check=False)


def in_include_order(root: str, headers: list[str]) -> list[str]:
    """Returns the headers so that each comes after those that it includes, directly or not."""
    seen: set[str] = set()
    order: list[str] = []

    def visit(path: str) -> None:
        if path not in seen:
            seen.add(path)
            for each in changes.includes(root, path):
                visit(each)
            order.append(path)

    for header in headers:
        visit(header)
    return [path for path in order if path in headers]


def disguise(root: str, place: str, header: str) -> str:
    """Gives a header a name in `place` that ends with .cpp, and returns that name. A stand-in leads
    every #include of the header there, since clang calls a file by the name that it saw last."""
    stand_in = pathlib.Path(place, header)
    stand_in.parent.mkdir(parents=True, exist_ok=True)
    stand_in.write_text(f'#include "{header}.cpp"\n', encoding="utf-8")
    os.symlink(os.path.join(root, header), f"{stand_in}.cpp")
    return f"{header}.cpp"


def gcc_folder() -> pathlib.Path:
    """Returns where clang finds the C++ library of the compiler that builds the programs."""
    compiler = os.environ.get("CXX") or "c++"
    libgcc = subprocess.check_output([*compiler.split(), "-print-libgcc-file-name"], text=True)
    return pathlib.Path(libgcc.strip()).resolve().parent


def tidy(root: str, program: str, name: str, files: list[str]) -> str:
    """What clang-tidy finds in these files; nothing else.

    The analyzer judges the functions of an included file only if the name of that file ends with
    .cpp, and if it is included directly by a source that has "UnifiedSource" in its name."""
    analyzed = not name.startswith("tests")
    included = sorted(files, key=os.path.basename)
    with tempfile.TemporaryDirectory(prefix="lance-lint-") as place:
        if analyzed:
            headers = in_include_order(root, [path for path in included if path.endswith(".hpp")])
            included = [*(disguise(root, place, path) for path in headers),
                        *(path for path in included if path.endswith(".cpp"))]
        source = pathlib.Path(place, f"UnifiedSource-{name}.cpp")
        source.write_text("".join(f'#include "{path}"\n' for path in included), encoding="utf-8")
        wanted = "|".join(re.escape(path) for path in included)
        ran = run(root, [
            program, "--quiet", f"--config-file={root}/.clang-tidy",
            f"--header-filter=/({wanted})$", *([] if analyzed else [f"--checks={ONLY_SOURCES}"]),
            str(source), "--", "-std=c++23", f"-I{place}", f"-I{root}",
            "-isystem/usr/include/fuse3", "-DLANCE_PLANTS=1", '-DLANCE_VERSION="0"',
            f'-DLANCE_SOURCE_DIR="{root}"', f"--gcc-install-dir={gcc_folder()}",
            "-Xclang", "-analyzer-config", "-Xclang", f"max-nodes={ANALYZER_STEPS}"])
    if ran.returncode == 0:
        return ""
    found = ran.stdout
    if ran.returncode != 1 or not FINDING.search(found):
        found += f"{ran.stderr}\nclang-tidy ended with {ran.returncode} on the files of {name}"
    found = found.replace(place + "/", "").replace(root + "/", "")
    return found.replace(".hpp.cpp", ".hpp").strip()


def version(dev: str, name: str) -> str | None:
    """Returns the version of a linter that this text of `dev` installs."""
    found = re.search(rf"\b{name}==([\w.]+)", dev)
    return found[1] if found else None


def tool(root: str, name: str) -> str | None:
    # Not one of the machine's own: another version finds other things.
    found = shutil.which(name, path=os.path.join(root, TOOLS, "bin"))
    wanted = version(changes.read(root, "dev"), name)
    if found and os.path.isdir(
            os.path.join(root, TOOLS, f"{name.replace('-', '_')}-{wanted}.dist-info")):
        return found
    print(f"{name} {wanted} is missing, so it has judged nothing: "
          f"remove {TOOLS}, and ./dev check fetches it")
    return None


def settings(config: str) -> list[str]:
    """Returns the words of a .clang-tidy without its comments."""
    return re.sub(r"(?m)^#.*$", "", config).split()


def changed_among(root: str, files: list[str], changed: changes.Changes) -> list[str]:
    """Returns those of the files that clang-tidy has not yet judged as they are."""
    if (settings(changed.earlier(".clang-tidy")) != settings(changes.read(root, ".clang-tidy"))
            or version(changed.earlier("dev"), "clang-tidy")
            != version(changes.read(root, "dev"), "clang-tidy")):
        print("the settings or the version of clang-tidy have changed: all files count as changed")
        return files
    exempt_before = set(changed.earlier(changes.OLDER).split())
    return [path for path in files if path in changed.paths or path in exempt_before]


def run_python_tool(root: str, words: list[str], files: list[str]) -> str:
    if not files:
        return ""
    ran = run(root, [*words, *files])
    return (ran.stdout + ran.stderr).strip() if ran.returncode != 0 else ""


def judge(root: str, everything: bool) -> int:
    """Prints the findings, and returns the exit code."""
    older = older_files(root)
    wrong = [f"{changes.OLDER}: {path} is not there: change or delete its line"
             for path in older if not os.path.isfile(os.path.join(root, path))]
    newer = sorted(set(our_files(root)) - set(older))
    scripts = [path for path in newer if path.endswith(".py")]
    if ruff := tool(root, "ruff"):
        wrong.append(run_python_tool(root, [ruff, "check", "--quiet"], scripts))
        print(f"ruff: {len(scripts)} files judged")
    if mypy := tool(root, "mypy"):
        sources = [path for path in scripts if not path.startswith("tests/")
                   or (path.startswith("tests/checks/") and not path.endswith("_test.py"))]
        wrong.append(run_python_tool(root, [mypy, "--no-error-summary"], sources))
        print(f"mypy: {len(sources)} files judged")
    if clang_tidy := tool(root, "clang-tidy"):
        changed = None if everything else changes.since_full_check(root)
        chosen = units(changed_among(root, newer, changed) if changed else newer)
        largest_first = sorted(chosen.items(), key=lambda unit: -len(unit[1]))
        with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
            wrong += pool.map(lambda unit: tidy(root, clang_tidy, *unit), largest_first)
        print(f"clang-tidy: {sum(map(len, chosen.values()))} files judged "
              f"({changed or 'all files'})")
    for finding in filter(None, wrong):
        print(finding)
    return 1 if any(wrong) else 0 if ruff and mypy and clang_tidy else changes.SKIP


def main() -> int:
    arguments = changes.parse_arguments(__doc__, "--all")
    return judge(arguments.root, arguments.all)


if __name__ == "__main__":
    sys.exit(main())
