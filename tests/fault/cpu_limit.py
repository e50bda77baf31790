"""Limits the CPU time of a process as Kubernetes does: with the quota of a control group, of
version 1 or 2, in periods of 100 ms."""

import contextlib
import errno
import itertools
import os
import pathlib
import unittest

from tests.system.lib.waiting import wait_for

ROOT = pathlib.Path("/sys/fs/cgroup")
PERIOD_US = 100_000
LEAST_CPUS = 0.01  # The kernel takes no quota below 1 ms.

_numbers = itertools.count(1)


def cpu_seconds(pid: int) -> float:
    """Returns the CPU time that all threads of a process have used."""
    stat = pathlib.Path(f"/proc/{pid}/stat").read_text(encoding="utf-8")
    fields = stat.rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def _own_group() -> tuple[int, pathlib.Path]:
    """Returns the version that has the CPU controller, and the group of this process there."""
    lines = pathlib.Path("/proc/self/cgroup").read_text(encoding="utf-8").splitlines()
    paths = {name: path.lstrip("/") for _, names, path in (line.split(":", 2) for line in lines)
             for name in names.split(",")}
    if "cpu" not in paths:
        return 2, ROOT / paths.get("", "")
    # A container may have only its own group mounted.
    own = ROOT / "cpu" / paths["cpu"]
    return 1, own if own.is_dir() else ROOT / "cpu"


class CpuLimit:
    """One control group, at first without a limit. Raises SkipTest where none can be made."""

    def __init__(self) -> None:
        self.version, self.home = _own_group()
        # In version 2 only the root may have both processes and children with controllers.
        above = self.home if self.version == 1 else ROOT
        self.path = above / f"lance-cpu-{os.getpid()}-{next(_numbers)}"
        try:
            if self.version == 2:
                self._write(ROOT / "cgroup.subtree_control", "+cpu")
            self.path.mkdir()
            self.limit(None)
        except OSError as error:
            self.close()
            raise unittest.SkipTest(f"cannot make a control group for the CPU: {error}") from error

    @staticmethod
    def _write(path: pathlib.Path, value: object) -> None:
        """Never creates the file, so a missing controller is an error."""
        descriptor = os.open(path, os.O_WRONLY)
        try:
            os.write(descriptor, str(value).encode())
        finally:
            os.close(descriptor)

    def limit(self, cpus: float | None) -> None:
        """None lifts the limit."""
        quota = None if cpus is None else round(max(cpus, LEAST_CPUS) * PERIOD_US)
        if self.version == 1:
            self._write(self.path / "cpu.cfs_period_us", PERIOD_US)
            self._write(self.path / "cpu.cfs_quota_us", quota or -1)
        else:
            self._write(self.path / "cpu.max", f"{quota or 'max'} {PERIOD_US}")

    def add(self, pid: int) -> None:
        self._write(self.path / "cgroup.procs", pid)

    def join(self) -> None:
        """A child calls this before it becomes the broker."""
        self.add(os.getpid())

    def close(self) -> None:
        """Moves the remaining processes into the group of this one, and removes the group."""
        if self.path.is_dir():
            wait_for(self._remove, what=f"{self.path} is removed")

    def _remove(self) -> bool:
        for pid in (self.path / "cgroup.procs").read_text(encoding="ascii").split():
            with contextlib.suppress(ProcessLookupError):
                self._write(self.home / "cgroup.procs", pid)
        try:
            self.path.rmdir()
        except OSError as error:
            if error.errno != errno.EBUSY:
                raise
            return False
        return True
