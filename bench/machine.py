"""Describes the machine and the file system of a measurement."""

import os
import time


def machine(directory: str) -> dict[str, object]:
    with open("/proc/cpuinfo", encoding="utf-8") as file:
        model = next((line.split(":")[1].strip() for line in file if line.startswith("model name")),
                     os.uname().machine)
    mounts = []
    with open("/proc/mounts", encoding="utf-8") as file:
        for line in file:
            device, where, kind = line.split()[:3]
            if os.path.realpath(directory).startswith(where):
                mounts.append((len(where), f"{kind} on {device}"))
    return {"date": time.strftime("%Y-%m-%d %H:%M"), "kernel": os.uname().release, "cpu": model,
            "cpus": os.cpu_count(), "file_system": max(mounts)[1],
            "load_average_before": os.getloadavg()[0]}
