"""Builds a scratch `lance` with planted bugs, which are patches to copies of files in actors/.

All patches go into one program, whose other objects come from a build. PLANTED in a patch is true
while a file with the plant's name exists beside the program.
"""

import concurrent.futures
import dataclasses
import json
import os
import shlex
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


@dataclasses.dataclass(frozen=True)
class Plant:
    name: str
    source: str
    old: str
    new: str  # In this text, OLD stands for the text that it replaces.
    test: str
    symptom: str  # Start of the failed assertion's message, or of the sanitizer's report.


def patched_sources(plants: Sequence[Plant], switches: Path) -> dict[Path, str]:
    """Returns the new text of each source. The program ends if a plant is out of date."""
    texts: dict[Path, str] = {}
    for plant in plants:
        path = ROOT / plant.source
        text = texts.get(path) or "#include <unistd.h>\n" + path.read_text(encoding="utf-8")
        if (count := text.count(plant.old)) != 1:
            sys.exit(f"{plant.name}: {plant.source} has `{plant.old}` {count} times, not once: "
                     "update its patch")
        is_on = f"(::access({json.dumps(str(switches / plant.name))}, F_OK) == 0)"
        texts[path] = text.replace(
            plant.old, plant.new.replace("OLD", plant.old).replace("PLANTED", is_on))
    return texts


def with_output(words: list[str], output: Path) -> list[str]:
    at = words.index("-o")
    return [*words[:at + 1], str(output), *words[at + 2:]]


def compile_commands(plants: Sequence[Plant], build: Path, scratch: Path) -> dict[Path, list[str]]:
    """Writes the patched sources, and returns the command for each object that has one of them.

    An object is a whole unit of the unity build: its other files may have inlined patched code."""
    copies = {}
    for path, text in patched_sources(plants, scratch).items():
        copies[f'"{path}"'] = scratch / path.name
        (scratch / path.name).write_text(text, encoding="utf-8")
    commands, missing = {}, set(copies)
    for entry in json.loads((build / "compile_commands.json").read_text(encoding="utf-8")):
        unit = Path(entry["file"])
        if unit.parent.parts[-2:] not in (("lance_actors.dir", "Unity"),
                                          ("lance_shard.dir", "Unity")):
            continue
        text = unit.read_text(encoding="utf-8")
        if not (included := [name for name in copies if name in text]):
            continue
        for name in included:
            text = text.replace(name, f'"{copies[name]}"')
        missing -= set(included)
        (scratch / unit.name).write_text(text, encoding="utf-8")
        output = scratch / f"{unit.name}.o"
        words = with_output(shlex.split(entry["command"]), output)
        words[words.index("-c") + 1] = str(scratch / unit.name)
        commands[output] = [*words, "-O0", "-w"]
    if missing:
        sys.exit(f"{build} has no unit with {', '.join(sorted(missing))}: run ./dev build")
    return commands


def link_command(line: str, objects: list[Path], program: Path) -> list[str]:
    """The objects stand before the archives, so the linker leaves out the units they replace."""
    (command,) = (part for part in line.split(" && ") if " -o " in part)
    compiler, *words = with_output(shlex.split(command), program)
    return [compiler, *map(str, objects),
            *(word for word in words if "--dependency-file" not in word)]


def build_program(plants: Sequence[Plant], build: Path, scratch: Path) -> None:
    """Makes `scratch` a directory of programs, whose `lance` has all patches."""
    def run(words: list[str]) -> str:
        return subprocess.run(words, cwd=build, stdout=subprocess.PIPE, text=True,
                              check=True).stdout

    commands = compile_commands(plants, build, scratch)
    print(f"compiling {len(commands)} patched units", flush=True)
    with concurrent.futures.ThreadPoolExecutor(int(os.environ.get("JOBS", "2"))) as pool:
        list(pool.map(run, commands.values()))
    line = run(["ninja", "-t", "commands", "-s", "lance"]).splitlines()[-1]
    run(link_command(line, list(commands), scratch / "lance"))
    (scratch / "lnc").symlink_to(build / "lnc")
