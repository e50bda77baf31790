"""The steady load of the trials: one producer of librdkafka, and consumers of all partitions."""

import math
import threading
import time

from confluent_kafka import Consumer, KafkaError, Message, Producer, TopicPartition

from tests.kafka import tools

RECORD_BYTES = 300
# The producer wakes so seldom that it leaves the CPUs to the nodes.
TICK_SECONDS = 0.05
QUEUED_RECORDS_MAX = 2_000_000  # A cluster that serves nothing must not stop the producer.

Place = tuple[str, int]  # These are a topic and a partition.


def settings(servers: str) -> dict[str, object]:
    return {"bootstrap.servers": servers, "log_level": 0} | tools.KEEP_BROKERS


def consumer_of(servers: str, group: str, starts: list[TopicPartition],
                **more: object) -> Consumer:
    consumer = Consumer(settings(servers) | {"group.id": group, "enable.auto.commit": False} | more)
    consumer.assign(starts)
    return consumer


class Traffic:
    """Offers `rate` records a second to the partitions in turn, however many are acknowledged.
    A record's value is its number, which is its index in the lists of times."""

    def __init__(self, servers: str, places: list[Place], rate: float) -> None:
        self.servers, self.places, self.rate = servers, places, rate
        self.sent_at: list[float] = []
        self.acknowledged_at: dict[int, float] = {}
        self.read_at: dict[int, float] = {}
        self._producer = Producer(settings(servers) | {
            "message.timeout.ms": 0, "queue.buffering.max.messages": QUEUED_RECORDS_MAX,
            "on_delivery": self._delivered})
        self._consumer: Consumer | None = None
        self._ending = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def start(self, seconds: float) -> None:
        """Each partition first gets one record, so that all logs are open and have their files."""
        for _ in self.places:
            self._send()
        self._producer.flush(seconds)
        if missing := len(self.places) - len(self.acknowledged_at):
            raise AssertionError(f"{missing} partitions do not acknowledge their first record")
        self._thread.start()

    def start_reading(self) -> None:
        """Each fetch waits its whole half second, because more fetches would only cost CPU time."""
        self._consumer = consumer_of(
            self.servers, "reader", [TopicPartition(*place, 0) for place in self.places],
            **{"fetch.min.bytes": 1 << 20})

    def close(self) -> None:
        self._ending.set()
        if self._thread.is_alive():
            self._thread.join()
        self._producer.purge()
        self._producer.close()
        if self._consumer is not None:
            self._consumer.close()

    def mark(self) -> tuple[float, int]:
        """Returns the beginning of a period for served_since()."""
        return time.monotonic(), len(self.acknowledged_at)

    def served_since(self, mark: tuple[float, int]) -> float:
        """Returns the acknowledgements of a period, as a part of the records that it offered."""
        self._check_running()
        now, acknowledged = self.mark()
        return (acknowledged - mark[1]) / (self.rate * (now - mark[0]))

    def journeys(self, begin: float, end: float) -> list[tuple[float, float]]:
        """Returns for each record that was sent in a period when that was, and when it had been
        both acknowledged and read. The second time is infinite if one of the two is missing."""
        self._check_running()
        return [(sent, max(self.acknowledged_at.get(number, math.inf),
                           self.read_at.get(number, math.inf)))
                for number, sent in enumerate(self.sent_at[:]) if begin <= sent < end]

    def _check_running(self) -> None:
        if not self._thread.is_alive():
            raise AssertionError("the thread of the clients has ended")

    def _send(self) -> None:
        number = len(self.sent_at)
        topic, partition = self.places[number % len(self.places)]
        self.sent_at.append(time.monotonic())
        self._producer.produce(topic, b"%*d" % (RECORD_BYTES, number), partition=partition)

    def _delivered(self, error: KafkaError | None, record: Message) -> None:
        if error is None:
            self.acknowledged_at[int(record.value())] = time.monotonic()

    def _run(self) -> None:
        began, first = time.monotonic(), len(self.sent_at)
        while not self._ending.wait(TICK_SECONDS):
            due = first + int((time.monotonic() - began) * self.rate)
            for _ in range(len(self.sent_at), due):
                self._send()
            self._producer.poll(0)
            for record in [] if self._consumer is None else self._consumer.consume(10_000, 0):
                if not record.error():
                    self.read_at.setdefault(int(record.value()), time.monotonic())
