"""The time from a broker's start to a consumer group's first record, and its memory then.

    python3 bench/start.py <bindir> [--rounds 3] [--check] [--json]

`./dev bench --only start` runs the same. LANCE and Apache Kafka take turns with one
server.properties. bench/README.md describes a round."""

import argparse
import contextlib
import importlib
import json
import os
import pathlib
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from typing import Any

from borrowed import Timeout, tools, wait_for
from machine import machine
from partition_conditions import KAFKA, LANCE
from partition_load import KAFKA_JVM, Figures, Target
from partitions import positive
from ports import free_ports

RATIO_MAX = 0.2
STEP_SECONDS = 120  # limit of each step of a round
POLL_SECONDS = 0.005
TOPIC, RECORD = "first", b"first record"
TITLES = {"seconds": "start to a group's first record, s", "resident_mb": "resident memory then, MB"}
PROPERTIES = """process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:{controller}
listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}
advertised.listeners=PLAINTEXT://127.0.0.1:{port}
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
controller.listener.names=CONTROLLER
log.dirs={data}
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
group.initial.rebalance.delay.ms=0
"""
# With its default pauses between retries, the client's timers would be much of the measured time.
CLIENT = {"retry.backoff.ms": 10, "retry.backoff.max.ms": 50, "reconnect.backoff.ms": 10,
          "reconnect.backoff.max.ms": 50, "log_level": 0}
CONSUMER = {"group.id": "first", "auto.offset.reset": "earliest", "fetch.error.backoff.ms": 10,
            "coordinator.query.interval.ms": 50}


class Site:
    """The configuration, ports and data directory that both brokers use in turns."""

    def __init__(self, bindir: str, directory: pathlib.Path) -> None:
        try:
            self._jars = tools.kafka_jars()
        except tools.Missing as reason:
            sys.exit(f"Apache Kafka needs Java 25 and Maven: {reason}")
        tools.use_python_clients()
        self._clients = importlib.import_module("confluent_kafka")
        self._admin = importlib.import_module("confluent_kafka.admin")
        self._lance = os.path.abspath(os.path.join(bindir, "lance"))
        self._config, self._data, self._log = (
            directory / name for name in ("server.properties", "data", "broker.log"))
        self._port, controller = free_ports(2)
        self._server = f"127.0.0.1:{self._port}"
        self._config.write_text(
            PROPERTIES.format(port=self._port, controller=controller, data=self._data))

    def measure(self, subject: str) -> Figures:
        """Starts the broker with a new data directory, and kills it after the first record."""
        command = self._prepare(subject)
        environment = {key: value for key, value in os.environ.items()
                       if not key.startswith(("LANCE_", "KAFKA_"))}
        began = time.monotonic()
        with self._log.open("wb") as log, subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment) as broker:
            try:
                wait_for(lambda: broker.poll() is not None or self._is_listening(),
                         what="the port is open", seconds=STEP_SECONDS, every=POLL_SECONDS)
                if broker.returncode is not None:
                    raise RuntimeError(f"it exited with {broker.returncode}")
                listening = time.monotonic() - began
                with self._first_record():
                    return {"listening_seconds": listening, "seconds": time.monotonic() - began,
                            "resident_mb": Target(self._server, (broker.pid,)).resident_bytes() / 1e6}
            except (RuntimeError, Timeout, self._clients.KafkaException) as error:
                tail = self._log.read_text(errors="replace")[-tools.SHOWN_CHARACTERS:]
                sys.exit(f"{subject} failed: {error}\n{tail}")
            finally:
                broker.kill()

    def _prepare(self, subject: str) -> list[str]:
        """Does the work that is not timed, and returns the broker's command."""
        if self._data.exists():
            shutil.rmtree(self._data)
        if subject == LANCE:
            return [self._lance, "--kafka-config", str(self._config),
                    "--http", "127.0.0.1:0", "--metrics", "127.0.0.1:0"]
        # The last heap options count. They are those of Kafka's own start script.
        java = ["java", "-XX:+UseG1GC", *KAFKA_JVM, "-Xms1g", "-Xmx1g", "-cp", f"{self._jars}/*",
                f"-Dlog4j2.configurationFile={self._jars}/log4j2.properties"]
        tools.run(*java, "kafka.tools.StorageTool", "format", "-t", "AAAAAAAAAAAAAAAAAAAAAQ",
                  "-c", str(self._config))
        return [*java, "kafka.Kafka", str(self._config)]

    def _is_listening(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self._port)) == 0

    @contextlib.contextmanager
    def _first_record(self) -> Iterator[None]:
        """Yields as soon as the consumer has the record, so that closing it is not timed."""
        settings = CLIENT | {"bootstrap.servers": self._server}
        admin = self._admin.AdminClient(settings)
        admin.create_topics([self._admin.NewTopic(TOPIC, 1, 1)],
                            request_timeout=STEP_SECONDS)[TOPIC].result()
        producer = self._clients.Producer(settings)
        producer.produce(TOPIC, RECORD)
        if producer.flush(STEP_SECONDS):
            raise RuntimeError(f"the record was not acknowledged within {STEP_SECONDS} s")
        with contextlib.closing(self._clients.Consumer(settings | CONSUMER)) as consumer:
            consumer.subscribe([TOPIC])
            if (message := consumer.poll(STEP_SECONDS)) is None:
                raise RuntimeError(f"the group got no record within {STEP_SECONDS} s")
            if message.error() or message.value() != RECORD:
                raise RuntimeError(f"the group got {message.error() or message.value()}")
            yield


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/start.py", description=__doc__.split("\n")[0])
    add = parser.add_argument
    add("bindir")
    add("--only", choices=["start"], help=argparse.SUPPRESS)
    add("--rounds", type=positive, default=3)
    add("--quick", dest="rounds", action="store_const", const=1, help="one round instead of three")
    add("--check", action="store_true", help="exit with 1 when a condition is missed")
    add("--json", action="store_true", help="one JSON object with every round and row")
    add("--dir", help="where the brokers write; default: in <bindir>")
    return parser.parse_args()


def in_turns(site: Site, count: int) -> dict[str, list[Figures]]:
    rounds: dict[str, list[Figures]] = {LANCE: [], KAFKA: []}
    # Every second round runs backwards, so that a drift of the machine favours no subject.
    for number in range(count):
        for subject in (KAFKA, LANCE) if number % 2 else (LANCE, KAFKA):
            figures = site.measure(subject)
            print(f"{subject:14}", *(f"{key}={value:.2f}" for key, value in figures.items()),
                  file=sys.stderr, flush=True)
            rounds[subject].append(figures)
    return rounds


def judge(key: str, rounds: dict[str, list[Figures]]) -> dict[str, Any]:
    lance, kafka = (statistics.median(each[key] for each in rounds[subject])
                    for subject in (LANCE, KAFKA))
    return {"title": TITLES[key], "lance": lance, "kafka": kafka, "ratio": lance / kafka,
            "most": RATIO_MAX, "verdict": "met" if lance / kafka <= RATIO_MAX else "MISSED"}


def main() -> int:
    chosen = arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # The broker must end, too.
    place = os.path.abspath(chosen.dir or chosen.bindir)
    facts = machine(place)
    with tempfile.TemporaryDirectory(prefix="bench-", dir=place) as directory:
        rounds = in_turns(Site(chosen.bindir, pathlib.Path(directory)), chosen.rounds)
    rows = [judge(key, rounds) for key in TITLES]
    if chosen.json:
        print(json.dumps({"machine": facts, "rounds": rounds, "rows": rows}))
    else:
        print("\nmachine:", ", ".join(f"{key} {value}" for key, value in facts.items()), end="\n\n")
        print(f"{'':36}{LANCE:>14}{KAFKA:>14}")
        for row in rows:
            print("{title:36}{lance:14.2f}{kafka:14.2f}  ratio {ratio:.3f}, "
                  "at most {most}: {verdict}".format(**row))
    return 1 if chosen.check and any(row["verdict"] == "MISSED" for row in rows) else 0


if __name__ == "__main__":
    sys.exit(main())
