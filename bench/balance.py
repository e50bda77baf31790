"""Measures a Kafka producer's p99 while `lnc cluster balance` goes from three nodes to five, and back.

    python3 bench/balance.py <bindir> [--partitions N] [--mib N] [--check] ...

The producer writes to all partitions that move. docs/balance.md describes the pace."""

import argparse
import contextlib
import functools
import gc
import importlib
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

from broker import Broker
from machine import machine
from partitions import positive, setting
from borrowed import tools
from ports import free_ports

TOPIC = "moving"
RATIO_MAX = 2.0
FLUSH_SECONDS = 300


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/balance.py", description=__doc__.split("\n")[0])
    add = parser.add_argument
    add("bindir")
    add("--only", choices=["balance"], help=argparse.SUPPRESS)
    add("--partitions", type=positive, default=30)
    add("--mib", type=positive, default=600, help="size of the topic before the first move")
    add("--rate", type=positive, default=500, help="records of 1 KiB per second")
    add("--seconds", type=positive, default=20, help="duration of each run without moves")
    add("--interval", help="value for the same option of lnc cluster balance")
    add("--set", type=setting, action="append", default=[], metavar="KEY=VALUE",
        help="a setting of LANCE, such as cluster.move_min_bytes_per_s=1GiB")
    add("--check", action="store_true", help="end with 1 when a p99 is twice the usual one")
    add("--dir", help="where the brokers write; default: in <bindir>")
    chosen = parser.parse_args()
    chosen.bindir = os.path.abspath(chosen.bindir)
    chosen.dir = os.path.abspath(chosen.dir or chosen.bindir)
    return chosen


class Producer:
    def __init__(self, server: str, chosen: argparse.Namespace) -> None:
        tools.use_python_clients()
        self.chosen = chosen
        self.client = importlib.import_module("confluent_kafka").Producer(
            {"bootstrap.servers": server, "enable.idempotence": True, "linger.ms": 0, "log_level": 2})
        self.latencies: list[float] = []

    def send(self, number: int, value: bytes, due: float) -> None:
        self.client.produce(TOPIC, value, partition=number % self.chosen.partitions,
                            on_delivery=functools.partial(self.delivered, due))

    def delivered(self, due: float, error: object, _: object) -> None:
        if error:
            sys.exit(f"a record failed: {error}")
        self.latencies.append(time.monotonic() - due)

    def flush(self) -> None:
        if self.client.flush(FLUSH_SECONDS):
            sys.exit(f"records are not acknowledged after {FLUSH_SECONDS} s")

    def fill(self) -> None:
        value = os.urandom(64 << 10)
        for number in range(self.chosen.mib * 16):
            self.send(number, value, 0)
            if number % 256 == 0:
                self.flush()
        self.flush()

    def run_while(self, running: Callable[[], bool]) -> list[float]:
        """Returns latencies that begin when a record was due, so a stall counts for all that it delays."""
        self.latencies, value, began, number = [], os.urandom(1 << 10), time.monotonic(), 0
        while running():
            due = began + number / self.chosen.rate
            # The client waits in whole milliseconds, and would spin for a shorter time.
            while (left := due - time.monotonic()) > 0.001:
                self.client.poll(left)
            self.send(number, value, min(due, time.monotonic()))
            self.client.poll(0)
            number += 1
        self.flush()
        return self.latencies

    def run_alone(self) -> list[float]:
        end = time.monotonic() + self.chosen.seconds
        return self.run_while(lambda: time.monotonic() < end)

    def run_beside(self, command: list[str]) -> list[float]:
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
            try:
                latencies = self.run_while(lambda: process.poll() is None)
            finally:
                process.kill()
        if process.returncode != 0:
            sys.exit("failed: " + " ".join(command))
        return latencies


def p99_ms(latencies: list[float]) -> float:
    return 1000 * sorted(latencies)[len(latencies) * 99 // 100]


def start_cluster(chosen: argparse.Namespace, stack: contextlib.ExitStack) -> Broker:
    """Returns the first of five nodes. The topic is on the first three."""
    addresses = [f"127.0.0.1:{port}" for port in free_ports(5)]
    founders = ",".join(f"{number}@{address}" for number, address in enumerate(addresses[:3], 1))
    nodes = []
    for number, address in enumerate(addresses, 1):
        place = stack.enter_context(tempfile.TemporaryDirectory(prefix="bench-", dir=chosen.dir))
        nodes.append(Broker(chosen.bindir, place, {
            "NODE_ID": str(number), "NETWORK_PEER_BIND": address, "REPLICATION_PEERS": founders,
            "CLUSTER_INSECURE": "true"} | dict(chosen.set), wait=False))
        stack.enter_context(nodes[-1].process)
        stack.callback(nodes[-1].process.kill)
    for node in nodes[:3]:
        node.wait_ready()
    nodes[0].lnc("topic", "create", TOPIC, "--partitions", str(chosen.partitions))
    for number in (4, 5):
        nodes[0].lnc("cluster", "add", str(number), addresses[number - 1])
        nodes[number - 1].wait_ready()
    return nodes[0]


def main() -> int:
    chosen = arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # The brokers must end, too.
    gc.disable()
    print("machine:", ", ".join(f"{key} {value}" for key, value in machine(chosen.dir).items()))
    missed = False
    with contextlib.ExitStack() as stack:
        server = start_cluster(chosen, stack).facts["lwp"]
        producer = Producer(server, chosen)
        producer.fill()
        producer.run_alone()  # The disk still works for the filling during this run.
        command = [os.path.join(chosen.bindir, "lnc"), "-s", server, "-q", "cluster", "balance", "--yes"]
        command += ["--interval", chosen.interval] if chosen.interval else []
        before = producer.run_alone()
        for title, words in (("3 to 5 nodes", []), ("5 to 3 nodes", ["--drain=4,5"])):
            during, after = producer.run_beside(command + words), producer.run_alone()
            ratio = p99_ms(during) / p99_ms(before + after)
            missed = missed or ratio >= RATIO_MAX
            print(f"{title} in {len(during) / chosen.rate:.0f} s: p99 before {p99_ms(before):.2f} ms, during "
                  f"{p99_ms(during):.2f}, after {p99_ms(after):.2f}; longest {1000 * max(during):.0f} ms; "
                  f"ratio {ratio:.2f}: {'met' if ratio < RATIO_MAX else 'MISSED'}", flush=True)
            before = after
    return 1 if chosen.check and missed else 0


if __name__ == "__main__":
    sys.exit(main())
