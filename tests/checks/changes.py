"""Says which files have changed since the last full check, and records a full check.

    changes.py [--advance] [root]

checked_commit.txt names the commit at which lint.py and headers.py last passed.
Without an option this program lists the sources that differ from that commit, committed or not.
--advance writes HEAD into the file. It is meant to run after both checks have passed, and does
nothing if they have judged anything but the files of HEAD.
"""

import argparse
import os
import re
import subprocess
import sys

MARK = "tests/checks/checked_commit.txt"
OLDER = "tests/checks/older_files.txt"
# These files decide what the linters find. `dev` names their versions.
SETTINGS = ("dev", ".clang-tidy", ".ruff.toml", ".mypy.ini", OLDER)
SOURCES = (".cpp", ".hpp", ".py")
ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", ".."))
SKIP = 77
INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]*(?:"([^"\n]+)"|(<[^>\n]+>))', re.MULTILINE)


def git(root: str, *words: str) -> str | None:
    """Returns the output of git, or None if git fails or is missing."""
    try:
        ran = subprocess.run(["git", "-C", root, *words], capture_output=True, check=False)
    except FileNotFoundError:
        return None
    return os.fsdecode(ran.stdout) if ran.returncode == 0 else None


def read(root: str, path: str) -> str:
    """Returns the text of a file. A file that does not exist counts as empty."""
    try:
        with open(os.path.join(root, path), encoding="utf-8", errors="replace") as file:
            return file.read()
    except FileNotFoundError:
        return ""


def includes(root: str, path: str) -> list[str]:
    """Returns what a file includes: our headers as paths, and foreign ones in their <>."""
    return [ours or foreign for ours, foreign in INCLUDE.findall(read(root, path))]


def differing(root: str, commit: str) -> set[str] | None:
    """Returns the paths at which the work tree differs from a commit, or None if git cannot tell.
    A renamed file counts under both of its names."""
    # A tree that was unpacked inside another repository is not part of that repository.
    if git(root, "ls-files", "--error-unmatch", "--", OLDER) is None:
        return None
    tracked = git(root, "diff", "--name-only", "--no-renames", "--relative", "-z", commit, "--")
    untracked = git(root, "ls-files", "--others", "--exclude-standard", "-z")
    if tracked is None or untracked is None:
        return None
    return set((tracked + untracked).split("\0")) - {""}


class Changes:
    """The difference between the work tree and the commit of the last full check."""

    def __init__(self, root: str, commit: str, paths: set[str]) -> None:
        self.root, self.commit, self.paths = root, commit, paths

    def earlier(self, path: str) -> str:
        """Returns the text that a file had at the commit, which is empty for a new file."""
        return git(self.root, "show", f"{self.commit}:./{path}") or ""

    def __str__(self) -> str:
        return f"changes since {self.commit[:8]}"


def since_full_check(root: str) -> Changes | None:
    """Returns the changes. Where they are unknown it says so, and the caller judges all files."""
    commit = read(root, MARK).strip()
    if not re.fullmatch(r"[0-9a-f]{7,64}", commit):
        print(f"{MARK} names no commit: all files count as changed")
    elif (paths := differing(root, commit)) is None:
        print(f"git does not know the commit {commit[:8]} here: all files count as changed")
    else:
        return Changes(root, commit, paths)
    return None


def judged(paths: set[str]) -> list[str]:
    return sorted(path for path in paths if path.endswith(SOURCES) or path in SETTINGS)


def advance(root: str) -> str:
    """Writes HEAD into the file if the checks have judged HEAD, and returns what happened."""
    head, paths = git(root, "rev-parse", "--verify", "HEAD"), differing(root, "HEAD")
    if head is None or paths is None:
        return f"{MARK} stays as it is: this tree is not in a git repository"
    if uncommitted := judged(paths):
        return f"{MARK} stays as it is: these files differ from HEAD: {' '.join(uncommitted)}"
    # Otherwise each commit of the file would be the reason for the next one.
    if git(root, "diff", "--name-only", "--relative", read(root, MARK).strip() or "HEAD", "HEAD",
           "--") == MARK + "\n":
        return f"{MARK} stays as it is: nothing else has changed since its commit"
    with open(os.path.join(root, MARK), "w", encoding="utf-8") as file:
        file.write(head)
    return f"{MARK} now names {head[:8]}: commit it"


def parse_arguments(about: str | None, option: str) -> argparse.Namespace:
    """Parses the command line of a check, which has one option and an optional root."""
    parser = argparse.ArgumentParser(description=about,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument(option, action="store_true")
    parser.add_argument("root", nargs="?", default=ROOT, type=os.path.abspath)
    return parser.parse_args()


def main() -> int:
    arguments = parse_arguments(__doc__, "--advance")
    if arguments.advance:
        print(advance(arguments.root))
    elif changes := since_full_check(arguments.root):
        for path in judged(changes.paths):
            print(path)
    return 0


if __name__ == "__main__":
    sys.exit(main())
