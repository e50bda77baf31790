"""The commands and flags of `lance` and `lnc`, as their help shows them.

    released_usage.py DIRECTORY FOLDER    writes flags.txt and lance.toml of the programs in a directory
                                          to a folder of tests/released
"""

import os
import re
import subprocess
import sys
from collections.abc import Iterator

# "  -s,--server HOST:PORT   text"
_FLAGS = re.compile(r"(?m)^ +((?:--?\w[\w-]*[, ]*)+)")
_COMMAND = re.compile(r"(?m)^  (\w[\w-]*) ")


def flags_of(text: str) -> list[str]:
    return " ".join(_FLAGS.findall(text)).replace(",", " ").split()


def commands(directory: str, *words: str) -> Iterator[tuple[str, list[str]]]:
    """Each command and its flags, subcommands included."""
    text = subprocess.run([os.path.join(directory, words[0]), *words[1:], "--help"], check=True,
                          capture_output=True, text=True).stdout
    yield " ".join(words), flags_of(text)
    for name in _COMMAND.findall(text.partition("\nSubcommands:\n")[2]):
        yield from commands(directory, *words, name)


def main(directory: str, folder: str) -> None:
    with open(os.path.join(folder, "flags.txt"), "w", encoding="ascii") as file:
        for program in ("lance", "lnc"):
            for command, flags in commands(directory, program):
                file.write(f"{command}: {' '.join(flags)}\n")
    configuration = os.path.join(folder, "lance.toml")
    subprocess.run([os.path.join(directory, "lance"), "--gen-config", configuration], check=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
