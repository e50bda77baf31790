"""The broker under measurement: its process, its metrics and where its files lie."""

import contextlib
import ctypes
import glob
import json
import os
import signal
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable, Sequence
from typing import Any

START_SECONDS = 30
STOP_SECONDS = 35  # the drain limit of 25 s and some
LNC_SECONDS = 1_800  # it ends by itself: this is for one that hangs
PROGRAM_SECONDS = 600  # the same for load and floor
_PR_SET_PDEATHSIG = 1
_libc = ctypes.CDLL(None)


def program(path: str, *fixed: object) -> Callable[..., dict[str, Any]]:
    """Runs it with these words and further ones, and returns the JSON that it prints."""
    def run(*words: object) -> dict[str, Any]:
        line = [path, *map(str, fixed), *map(str, words)]
        done = subprocess.run(line, stdout=subprocess.PIPE, text=True, timeout=PROGRAM_SECONDS,
                              check=False)
        if done.returncode != 0:
            sys.exit("failed: " + " ".join(line))
        said: dict[str, Any] = json.loads(done.stdout) if done.stdout.strip() else {}
        return said
    return run


def cpu_seconds_of(pid: int) -> float:
    """User and system time of the process so far, in steps of 10 ms."""
    with open(f"/proc/{pid}/stat", encoding="ascii", errors="replace") as file:
        fields = file.read().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def pretending(bindir: str, cores: int) -> list[str]:
    """For Broker's `under`: it lays out its lanes and its memory as on so many cores."""
    return ["env", f"LD_PRELOAD={os.path.join(bindir, 'many_cpus.so')}", f"PRETENDED_CPUS={cores}"]


class Broker:
    """One `lance` on ports of the kernel's choice, with default configuration but for `settings`:
    keys as the environment has them, without LANCE_. Nodes of a cluster are ready only together:
    start them with wait=False and call wait_ready() on each. `under`: a program with its arguments
    that becomes the broker, such as valgrind."""

    def __init__(self, bindir: str, directory: str, settings: dict[str, str] | None = None,
                 wait: bool = True, under: Sequence[str] = ()) -> None:
        self.bindir = bindir
        self.ready_path = os.path.join(directory, "ready.json")
        self.data_dir = os.path.join(directory, "data")
        self.log_path = os.path.join(directory, "broker.log")
        with contextlib.suppress(FileNotFoundError):  # of one that ran here before
            os.unlink(self.ready_path)
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(
                [*under, os.path.join(bindir, "lance"), "--data-dir", self.data_dir, "--listen",
                 "127.0.0.1:0", "--http", "127.0.0.1:0", "--metrics", "127.0.0.1:0",
                 "--ready-file", self.ready_path],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=directory,
                env={k: v for k, v in os.environ.items() if not k.startswith("LANCE_")} |
                {"LANCE_" + key: value for key, value in (settings or {}).items()},
                preexec_fn=lambda: _libc.prctl(_PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0))
        if wait:
            self.wait_ready()

    def wait_ready(self, seconds: float = START_SECONDS) -> None:
        deadline = time.monotonic() + seconds
        while not os.path.exists(self.ready_path):
            if time.monotonic() > deadline or self.process.poll() is not None:
                sys.exit("the broker does not start:\n" + self.log_tail())
            time.sleep(0.01)
        with open(self.ready_path, encoding="utf-8") as file:
            self.facts = json.load(file)

    def log_tail(self) -> str:
        with open(self.log_path, encoding="utf-8", errors="replace") as file:
            return "\n".join(file.read().splitlines()[-20:])

    def lnc(self, *words: str) -> Any:
        """What the tool prints as JSON; the program ends when it fails."""
        done = subprocess.run([os.path.join(self.bindir, "lnc"), "--server", self.facts["lwp"],
                               "--json", "--quiet", *words],
                              stdout=subprocess.PIPE, text=True, timeout=LNC_SECONDS, check=False)
        if done.returncode != 0:
            sys.exit("failed: lnc " + " ".join(words))
        return json.loads(done.stdout or "null")

    def metrics(self) -> "Metrics":
        return Metrics("".join(self.scrape(path) for path in ("/metrics", "/metrics/histograms")))

    def scrape(self, path: str) -> str:
        with urllib.request.urlopen(f"http://{self.facts['metrics']}{path}", timeout=30) as reply:
            return str(reply.read().decode())

    def disk_reads(self) -> int:
        """Bytes the process has had read from the device so far."""
        with open(f"/proc/{self.process.pid}/io", encoding="ascii") as file:
            return next(int(line.split()[1]) for line in file if line.startswith("read_bytes"))

    def rss(self) -> int:
        """Bytes of memory that the process has now."""
        with open(f"/proc/{self.process.pid}/status", encoding="ascii") as file:
            return next(int(line.split()[1]) << 10 for line in file if line.startswith("VmRSS"))

    def cpu_seconds(self) -> float:
        return cpu_seconds_of(self.process.pid)

    def segments(self, topic: str) -> list[str]:
        return sorted(glob.glob(os.path.join(self.data_dir, "segments", topic, "0", "*.lnc")))

    def stop(self) -> None:
        self.process.terminate()
        try:
            code = self.process.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            self.process.kill()
            sys.exit("the broker did not drain in time")
        if code != 0:
            sys.exit(f"the broker ended with {code}:\n{self.log_tail()}")


class Metrics:
    """One reading of /metrics: the value of each series by its full name with labels."""

    def __init__(self, text: str) -> None:
        self.series: dict[str, float] = {}
        for line in text.splitlines():
            if line and not line.startswith("#"):
                name, _, value = line.rpartition(" ")
                self.series[name] = float(value)

    def value(self, name: str) -> float:
        return self.series.get(name, 0.0)

    def since(self, before: "Metrics", name: str) -> float:
        return self.value(name) - before.value(name)

    def quantiles_us(self, before: "Metrics", name: str,
                     label: str = "") -> dict[str, float] | None:
        """p50 and p99 of what was observed since `before`, in microseconds, interpolated within
        buckets that are at most a quarter of their value wide; None without any."""
        begin = name + "_bucket{" + (label + "," if label else "")
        counts = []
        for series, value in self.series.items():
            if series.startswith(begin) and 'le="' in series:
                bound = series.split('le="')[1].split('"')[0]
                counts.append((float(bound.replace("+Inf", "inf")), value - before.value(series)))
        counts.sort()
        total = counts[-1][1] if counts else 0
        if total == 0:
            return None
        return {"p50": _quantile(counts, 0.5 * total) * 1e6,
                "p99": _quantile(counts, 0.99 * total) * 1e6}


def _quantile(counts: list[tuple[float, float]], wanted: float) -> float:
    lower, below = 0.0, 0.0
    for bound, count in counts:
        if count >= wanted and count > below:
            if bound == float("inf"):
                return lower
            return lower + (bound - lower) * (wanted - below) / (count - below)
        lower, below = bound, count
    return lower
