"""Turns the samples of copy_counter.py into source lines, with addr2line."""

import collections
import functools
import os
import pathlib
import shutil
import subprocess
from collections.abc import Iterable, Sequence

from copy_counter import LIBRARY, Sample

SHOWN_FRAMES = 3
SHOWN_PATH_PARTS = 2
ELF_TYPE_AT, ELF_FIXED_ADDRESSES = 16, 2


def mappings_of(pid: int) -> list[tuple[range, str]]:
    """Returns the addresses of each mapping of a file, in ascending order."""
    lines = pathlib.Path(f"/proc/{pid}/maps").read_text("utf-8").splitlines()
    return [(range(*(int(each, 16) for each in fields[0].split("-"))), fields[5])
            for line in lines if len(fields := line.split(maxsplit=5)) == 6]


def source_lines(program: str, addresses: Iterable[int]) -> dict[int, list[str]]:
    """Returns the lines of each address and of its inlined callers, without system headers."""
    tool = shutil.which("llvm-addr2line") or "addr2line"  # The first is much faster.
    output = subprocess.check_output([tool, "-a", "-i", "-e", program], text=True,
                                     input="".join(f"{each:#x}\n" for each in addresses))
    found: dict[int, list[str]] = {}
    for line in output.splitlines():
        if line.startswith("0x"):
            lines = found[int(line, 16)] = []
        elif not line.startswith(("/usr/", "??")):
            lines.append("/".join(line.split(" (")[0].split("/")[-SHOWN_PATH_PARTS:]))
    return found


def sites_of(program: str, samples: Sequence[Sample]) -> collections.Counter[str]:
    """Returns the bytes by operation and call site. The processes must still run."""
    program = os.path.realpath(program)
    with open(program, "rb") as file:
        relocated = file.read(ELF_TYPE_AT + 1)[-1] != ELF_FIXED_ADDRESSES
    mappings = functools.cache(mappings_of)

    @functools.cache
    def frame(pid: int, address: int) -> int | str:
        """Returns the address of the call in the program's file, or the name of a library."""
        path = next((path for span, path in mappings(pid) if address in span), "?")
        if path != program:
            return os.path.basename(path)
        base = next(span.start for span, each in mappings(pid) if each == program)
        return address - 1 - (base if relocated else 0)

    stacks = [[frame(each.pid, address) for address in each.return_addresses] for each in samples]
    lines = source_lines(program, {each for stack in stacks for each in stack
                                   if isinstance(each, int)})
    sites: collections.Counter[str] = collections.Counter()
    for sample, stack in zip(samples, stacks, strict=True):
        names = dict.fromkeys(name for each in stack if each != LIBRARY
                              for name in (lines[each] if isinstance(each, int) else [each]))
        sites[f"{sample.operation:8}{' < '.join(list(names)[:SHOWN_FRAMES])}"] += sample.size
    return sites
