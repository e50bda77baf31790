"""Frameworks that promise exactly-once processing. Their input flows without a pause, so the kills of
nodes and of the framework meet open transactions."""

import collections
import contextlib
import glob
import os
import threading

from tests.kafka import brokers, tools
from tests.kafka.frameworks_base import HERE, LOG, Framework, jars
from tests.kafka.frameworks_spring import SPRING_KAFKA
from tests.kafka.frameworks_worker import Worker
from tests.kafka.raw_transactions import Reader
from tests.system.lib.waiting import wait_for

FLINK, FLINK_CONNECTOR = "2.3.0", "5.0.0-2.2"  # The newest connector is built for Flink 2.2.
PARTITIONS = 3


class ExactlyOnce(Framework):
    """The framework gets the numbers from 0 on, and must write each once to the topic `output`. If it
    COUNTS, a second word says how many numbers with the same last digit it has seen."""

    COUNTS = False
    RECORDS_PER_SECOND = 50

    def __init__(self, broker: brokers.Lance) -> None:
        super().__init__(broker)
        tools.use_python_clients()
        from confluent_kafka import Producer

        for topic in ("input", "output"):
            self.create_topic(topic)
        self.producer = Producer({"bootstrap.servers": broker.servers, "enable.idempotence": True,
                                  "log_level": 0} | tools.KEEP_BROKERS)
        self.fed, self.ending = 0, threading.Event()
        self.feeder = threading.Thread(target=self.feed, daemon=True)

    def create_topic(self, topic: str) -> None:
        self.broker.lnc("topic", "create", topic, "--partitions", str(PARTITIONS))

    def start_class(self, place: str, name: str, *words: str) -> None:
        if self.process is None:
            tools.run("javac", "-proc:none", "-cp", f"{place}/*", "-d", self.path("classes"),
                      os.path.join(HERE, f"{name}.java"))
        self.start(["java", "-XX:TieredStopAtLevel=1", "-cp", f"{place}/*:{place}:classes", name,
                    self.broker.servers, *words])

    def give(self, number: int) -> None:
        self.producer.produce("input", str(number), partition=number % PARTITIONS)
        self.producer.poll(0)

    def feed(self) -> None:
        while not self.ending.wait(1 / self.RECORDS_PER_SECOND):
            self.give(self.fed)
            self.fed += 1

    def output(self, committed: bool = True) -> list[tuple[int, ...]]:
        with contextlib.closing(Reader(self.broker.servers, committed)) as reader:
            return [tuple(map(int, value.split())) for partition in range(PARTITIONS)
                    for value in reader.values("output", partition)]

    def wait_for_output(self, count: int) -> None:
        def complete() -> bool:
            assert self.process.poll() is None, f"the framework has ended:\n{self.log_tail(40)}"
            times = collections.Counter(row[0] for row in self.output())
            doubled = sorted(number for number in times if times[number] > 1)
            assert not doubled, f"the output has {doubled[:20]} more than once\n{self.log_tail()}"
            return all(number in times for number in range(count))

        wait_for(complete, what=f"the output has the first {count} numbers", **self.wait_options)

    def work(self, turn: int) -> None:
        if turn == 1:
            self.feeder.start()
        self.wait_for_output(self.fed + self.RECORDS_PER_SECOND)

    def wait_for_replicas(self) -> None:
        self.broker.cluster.wait_whole(behind=100)

    def judge(self) -> None:
        self.close()
        self.wait_for_output(self.fed)
        rows = self.output()
        assert len(rows) == self.fed, f"{self.fed} inputs have {len(rows)} outputs"
        for digit in range(10 if self.COUNTS else 0):
            counts = sorted(count for number, count in rows if number % 10 == digit)
            assert counts == list(range(1, len(counts) + 1)), f"the counts of {digit} are {counts}"
        print(f"{len(rows)} committed and {len(self.output(False)) - len(rows)} aborted records")

    def close(self) -> None:
        self.ending.set()
        if self.feeder.is_alive():
            self.feeder.join()


class ExactStreams(ExactlyOnce):
    """After the kill, Streams restores its state from the committed records of its changelog."""

    COUNTS = True

    def begin(self) -> None:
        self.start_class(jars("streams", f"org.apache.kafka:kafka-streams:{tools.KAFKA}", LOG),
                         "ExactCount")


class SpringTransactions(ExactlyOnce):
    RECORDS_PER_SECOND = 10  # Each record has a transaction of its own.

    def begin(self) -> None:
        self.start_class(jars("spring", f"org.springframework.kafka:spring-kafka:{SPRING_KAFKA}", LOG),
                         "Relay")

    def judge(self) -> None:
        super().judge()
        written = collections.Counter(self.output(committed=False))
        assert all(written[number,] > 1 for number in range(0, self.fed, 50)), "a rollback is missing"


class ExactSource(ExactlyOnce, Worker):
    """A Connect worker commits the lines of a file together with its position in that file."""

    def begin(self) -> None:
        first = self.process is None
        self.start_lines_worker("exactly.once.source.support=enabled")
        if first:
            with open(self.path("in"), "w", encoding="ascii"):
                pass
            self.add_connector("Source", {"connector.class": "Lines$Source", "topic": "output",
                                          "file": self.path("in"), "exactly.once.support": "required"})

    def give(self, number: int) -> None:
        with open(self.path("in"), "a", encoding="ascii") as file:
            file.write(f"{number}\n")


class Flink(ExactlyOnce):
    """The restored job commits the transactions of its checkpoint, and aborts the later ones. It finds
    these by probing transactional ids. Their time limit is an hour, so one that is missed shows."""

    COUNTS = True
    NAMING = "INCREMENTING"

    @staticmethod
    def jars() -> str:
        return jars("flink", f"org.apache.flink:flink-connector-kafka:{FLINK_CONNECTOR}", LOG, *(
            f"org.apache.flink:flink-{name}:{FLINK}"
            for name in ("clients", "streaming-java", "connector-base")))

    def begin(self) -> None:
        complete = sorted(glob.glob(self.path("checkpoints/*/chk-*/_metadata")), key=os.path.getmtime)
        assert complete or self.process is None, "the killed job has left no checkpoint"
        self.start_class(self.jars(), "FlinkCount", self.NAMING, self.path("checkpoints"), *complete[-1:])


class FlinkPooling(Flink):
    """The sink reuses its transactional ids, and finds open transactions with the admin client."""

    NAMING = "POOLING"
