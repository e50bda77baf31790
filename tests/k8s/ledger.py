"""The program is a Kafka client that writes 50 records a second, reads them in a group, and counts.

Its arguments are its name and settings of librdkafka. It answers each line on its standard input
with a line of JSON, and ends with that input.
"""

import itertools
import json
import select
import sys
import time

from confluent_kafka import Consumer, Producer, TopicPartition

TOPIC, PARTITIONS = "orders", 6


class Ledger:
    def __init__(self, name, settings):
        self.settings = {**settings, "group.id": f"shop-{name}", "auto.offset.reset": "earliest"}
        self.prefix = f"{name}:".encode()
        self.producer = Producer({**settings, "enable.idempotence": True, "linger.ms": 20})
        self.producer.list_topics(TOPIC, timeout=60)
        self.group = Consumer(self.settings)
        self.group.subscribe([TOPIC])
        self.numbers = itertools.count()
        self.acknowledged, self.read = set(), set()
        self.failed, self.slowest = 0, 0.0

    def delivered(self, error, record):
        if error:
            self.failed += 1
            return
        self.acknowledged.add(record.value())
        if record.latency() > max(self.slowest + 0.1, 1):
            print(time.strftime("%T"), f"partition {record.partition()} took {record.latency()} s",
                  file=sys.stderr)
        self.slowest = max(self.slowest, record.latency())

    def produce(self):
        for number in itertools.islice(self.numbers, 10):
            self.producer.produce(TOPIC, self.prefix + b"%d" % number, partition=number % PARTITIONS,
                                  on_delivery=self.delivered)
        # The latency of a record ends when its callback runs, so the pause must serve callbacks.
        deadline = time.monotonic() + 0.2
        while (left := deadline - time.monotonic()) > 0.001:
            self.producer.poll(left)

    def consume(self, seconds):
        self.read.update(each.value() for each in self.group.consume(5000, seconds)
                         if not each.error())

    def stored(self):
        reader = Consumer({**self.settings, "enable.partition.eof": True,
                           "enable.auto.commit": False})
        reader.assign([TopicPartition(TOPIC, partition, 0) for partition in range(PARTITIONS)])
        # The reader may never see an end while another client writes, so a newer record counts as one.
        began_ms = time.time() * 1000
        values, ended = [], set()
        while len(ended) < PARTITIONS and (record := reader.poll(60)) is not None:
            if record.error() or record.timestamp()[1] > began_ms:
                ended.add(record.partition())
            elif record.value().startswith(self.prefix):
                values.append(record.value())
        reader.close()
        return values

    def verdict(self):
        waiting, deadline = self.producer.flush(120), time.monotonic() + 120
        while self.acknowledged - self.read and time.monotonic() < deadline:
            self.consume(0.2)
        stored = self.stored()
        slowest, self.slowest = self.slowest, 0.0
        return {"acknowledged": len(self.acknowledged), "slowest": slowest, "faults": {
            "lost": len(self.acknowledged - set(stored)), "twice": len(stored) - len(set(stored)),
            "unread": len(self.acknowledged - self.read), "failed": self.failed, "waiting": waiting}}


def main():
    ledger = Ledger(sys.argv[1], dict(word.split("=", 1) for word in sys.argv[2:]))
    while True:
        ledger.produce()
        ledger.consume(0)
        if select.select([sys.stdin], [], [], 0)[0]:
            if not sys.stdin.readline():
                return
            print(json.dumps(ledger.verdict()), flush=True)


if __name__ == "__main__":
    main()
