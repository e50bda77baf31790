"""Compiles copy_counter.cpp, and reads what it counts in the processes that have preloaded it."""

import dataclasses
import os
import pathlib
import platform
import re
import struct
import subprocess
import tempfile

SOURCE = pathlib.Path(__file__).with_suffix(".cpp")
LIBRARY = "copy_counter.so"
OPERATIONS = ("copied", "cleared")
TOTALS, SAMPLE = struct.Struct("2Q"), struct.Struct("16Q")
COLD_COPY = re.compile(
    r"^(\w+) [tT] _ZN5lance7runtime9copy_coldEPSt4byteSt4spanIKS1_Lm\d+EE$", re.MULTILINE)


@dataclasses.dataclass(frozen=True)
class Sample:
    pid: int
    operation: str
    size: int  # the bytes for which the sample stands
    return_addresses: tuple[int, ...]  # the innermost first


class CopyCounter:
    """`under` has the words that must precede `program` in a command line. The library is compiled
    here, so that a directory of programs needs nothing else."""

    def __init__(self, program: str, directory: str, with_sites: bool) -> None:
        self._directory = pathlib.Path(tempfile.mkdtemp(dir=directory))
        library = self._directory / LIBRARY
        subprocess.run([*os.environ.get("CXX", "c++").split(), "-std=c++20", "-O2", "-fno-builtin",
                        "-shared", "-fPIC", str(SOURCE), "-o", str(library), "-ldl"], check=True)
        self.under = ["env", f"LD_PRELOAD={library}", f"COPY_COUNTER_DIR={self._directory}"]
        if with_sites:
            self.under.append("COPY_COUNTER_SITES=1")
        symbols = subprocess.check_output(["nm", "--no-sort", program], text=True)
        if platform.machine() == "x86_64" and (found := COLD_COPY.search(symbols)):
            self.under.append(f"COPY_COUNTER_COLD_COPY={found[1]}")

    def totals(self, pids: tuple[int, ...]) -> tuple[int, int]:
        """Returns the bytes that the processes have copied and cleared so far."""
        each = [TOTALS.unpack((self._directory / f"{pid}.totals").read_bytes()) for pid in pids]
        return sum(copied for copied, _ in each), sum(cleared for _, cleared in each)

    def take_samples(self, pids: tuple[int, ...]) -> list[Sample]:
        """Returns the samples since the previous call."""
        samples = []
        for pid in pids:
            if (path := self._directory / f"{pid}.samples").exists():
                written = path.read_bytes()
                os.truncate(path, 0)
                samples += [Sample(pid, OPERATIONS[kind], size, tuple(filter(None, addresses)))
                            for kind, size, *addresses in SAMPLE.iter_unpack(written)]
        return samples
