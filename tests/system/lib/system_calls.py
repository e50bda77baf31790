"""Traces or delays the system calls of a running node, with strace."""

import contextlib
import pathlib
import re
import shutil
import subprocess
import time
import unittest
from typing import NamedTuple

from tests.system.lib import harness

_CALL = re.compile(r"([\d.]+) ((\w+)\(.*)")
_MAPPED = re.compile(r"= 0x(\w+) <([\d.]+)>$")


class Call(NamedTuple):
    began: float
    thread: str
    name: str
    text: str  # In this line each descriptor has its path, and munmap has that of its file.


class Trace:
    """Follows all threads within `with`. Each of `expressions` is a value of strace's -e."""

    def __init__(self, node: harness.Broker, *expressions: str) -> None:
        self._process = pathlib.Path(f"/proc/{node.process.pid}")
        self._output = pathlib.Path(harness.temp_dir())
        self._expressions = expressions
        self._threads: dict[str, str] = {}

    def __enter__(self) -> "Trace":
        if not shutil.which("strace"):
            raise unittest.SkipTest("strace is missing")
        self._tracer = subprocess.Popen(
            ["strace", "-ff", "-ttt", "-T", "-y", "-s0", "-o", self._output / "thread",
             *(f"-e{each}" for each in self._expressions), "-p", self._process.name],
            stderr=subprocess.PIPE, text=True)
        if "attached" not in (said := self._tracer.stderr.readline()):
            self.__exit__()
            assert "not permitted" in said, said
            raise unittest.SkipTest("strace may not trace another process here")
        maps = (self._process / "maps").read_text()
        self._mapped_before = re.findall(r"(?m)^(\w+)-.*? (/.*)$", maps)
        self._began = time.time()
        self._name_threads()
        return self

    def __exit__(self, *_: object) -> None:
        self._tracer.terminate()
        self._tracer.communicate()
        self._name_threads()

    def _name_threads(self) -> None:
        for path in self._process.glob("task/*/comm"):
            with contextlib.suppress(OSError):  # The thread has just ended.
                self._threads[path.parent.name] = path.read_text().strip()

    def calls(self) -> list[Call]:
        """Returns the calls that have begun so far."""
        calls = [Call(float(found[1]), self._threads.get(path.suffix[1:], "?"), found[3], found[2])
                 for path in self._output.iterdir() for found in _CALL.finditer(path.read_text())]
        return self._with_unmapped_files(sorted(calls))

    def _with_unmapped_files(self, calls: list[Call]) -> list[Call]:
        # Addresses are reused, so a mapping counts from the end of its mmap on.
        mappings = {address: [(self._began, path)] for address, path in self._mapped_before}
        for at, call in enumerate(calls):
            if call.name == "mmap" and (found := _MAPPED.search(call.text)):
                path = "".join(re.findall(r"<(/.*?)>", call.text))
                mappings.setdefault(found[1], []).append((call.began + float(found[2]), path))
            elif found := re.match(r"munmap\(0x(\w+)", call.text):
                known = mappings.get(found[1], [])
                if earlier := [each for each in known if each[0] <= call.began]:
                    calls[at] = call._replace(text=f"{call.text} of {max(earlier)[1]}")
                    known.append((call.began, ""))
        return calls
