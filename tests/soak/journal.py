"""The output of a run: its events, its findings, and how idle the CPUs were."""

import os
import time

from tests.soak import progress
from tests.system.lib import evidence, harness


class Journal:
    """A failed run keeps the file soak.log beside the nodes' logs. Any thread."""

    def __init__(self):
        self.began, self.findings = time.monotonic(), []
        self.path = os.path.join(harness.temp_dir(), "soak.log")
        evidence.CLIENT_LOGS.append(self.path)

    def write(self, *texts):
        """Writes only to the file."""
        now = progress.wall_clock(time.monotonic())
        with open(self.path, "a", encoding="utf-8") as file:
            file.write("".join(f"{now} {text}\n" for text in texts))

    def say(self, text):
        now = time.monotonic()
        print(f"{progress.wall_clock(now)} {now - self.began:7.1f} s  {text}", flush=True)
        self.write(text)

    def add_finding(self, text):
        self.findings.append(text)
        self.say(f"FINDING: {text}")


class IdleCpu:
    """Measures the CPUs on which this process may run, from the time of its construction."""

    def __init__(self):
        self.idle, self.total = self.ticks()

    @staticmethod
    def ticks():
        names = {f"cpu{number}" for number in os.sched_getaffinity(0)}
        with open("/proc/stat", encoding="ascii") as file:
            rows = [[*map(int, words[1:9])] for words in map(str.split, file) if words[0] in names]
        return sum(idle + iowait for _, _, _, idle, iowait, *_ in rows), sum(map(sum, rows))

    def __str__(self):
        idle, total = self.ticks()
        return f"idle CPU {100 * (idle - self.idle) / max(1, total - self.total):.0f} %"
