"""Reads the CPU time of processes and of the kernel's threads, exact to a scheduler's tick."""

import contextlib
import pathlib
import time

PF_KTHREAD = 0x0020_0000
FLAGS_FIELD = 6  # in /proc/PID/stat, after the name


def process_seconds(pid: int) -> float:
    """Includes io_uring's workers, and threads that have ended."""
    return time.clock_gettime(~pid << 3 | 2)  # This is the id that clock_getcpuclockid() returns.


def kernel_threads(proc: str = "/proc") -> dict[str, float]:
    """Returns the seconds of each kernel thread by its id. A container shows none."""
    threads = {}
    for process in pathlib.Path(proc).glob("[0-9]*"):
        with contextlib.suppress(OSError):  # The process has ended.
            fields = (process / "stat").read_bytes().rpartition(b")")[2].split()
            if int(fields[FLAGS_FIELD]) & PF_KTHREAD:
                threads[process.name] = int((process / "schedstat").read_bytes().split()[0]) / 1e9
    return threads


def kernel_seconds_since(before: dict[str, float], proc: str = "/proc") -> float:
    """Compares each thread with itself, because the kernel ends workers that have been idle."""
    return sum(seconds - before.get(thread, 0) for thread, seconds in kernel_threads(proc).items())
