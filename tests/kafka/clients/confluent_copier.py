"""An instance of the copy job (copy_job.py) with librdkafka, which speaks the older protocol."""

import contextlib
import itertools
import json
import os
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition


def retried(call, *arguments):
    while True:
        try:
            return call(*arguments)
        except KafkaException as failure:
            if not failure.args[0].retriable():
                raise


class Copier:
    def __init__(self, given):
        self.given, self.records, self.membership = given, [], None
        self.producer = Producer(given["client"] | {"transactional.id": given["id"],
                                                    "transaction.timeout.ms": given["timeout_ms"]})
        retried(self.producer.init_transactions)
        self.consumer = Consumer(given["client"] | {
            "group.id": given["group"], "enable.auto.commit": False, "auto.offset.reset": "earliest",
            "session.timeout.ms": given["session_ms"], "heartbeat.interval.ms": 300,
            "fetch.wait.max.ms": 100})
        self.consumer.subscribe([given["input"]], on_assign=self.assigned,
                                on_revoke=lambda *_: self.records.clear())

    def assigned(self, *_):
        """Offsets are committed with the generation in which their records were read."""
        self.membership = self.consumer.consumer_group_metadata()

    def read(self):
        self.records.clear()
        while len(self.records) < self.given["most_records"]:
            record = self.consumer.poll(0 if self.records else 1)
            if record is None and self.records:
                return
            if record is not None and not record.error():
                self.records.append(record)

    def copy(self, attempt, commit):
        """Returns whether the transaction is committed. An unknown outcome raises."""
        self.producer.begin_transaction()
        ends = {each.partition(): each.offset() + 1 for each in self.records}
        try:
            for each, topic in itertools.product(self.records, self.given["outputs"]):
                self.producer.produce(topic, each.value(), attempt, each.partition())
            retried(self.producer.send_offsets_to_transaction,
                    [TopicPartition(self.given["input"], *end) for end in ends.items()], self.membership)
            self.producer.flush()
            time.sleep(self.given["open_ms"] / 1000)
            if commit:
                retried(self.producer.commit_transaction)
                return True
        except KafkaException as failure:
            if not failure.args[0].txn_requires_abort():
                raise
        retried(self.producer.abort_transaction)
        for start in {each.partition(): each.offset() for each in reversed(self.records)}.items():
            self.consumer.seek(TopicPartition(self.given["input"], *start))
        return False

    def run(self):
        for number in itertools.count(1):
            self.read()
            attempt = f"{self.given['name']}.{number}"
            committed = self.copy(attempt, number % self.given["abort_every"] != 0)
            print("ended", attempt, len(self.records) if committed else 0, flush=True)


def main():
    given = json.loads(sys.stdin.readline())
    threading.Thread(target=lambda: (sys.stdin.read(), os._exit(0)), daemon=True).start()
    try:
        copier = Copier(given)
        with contextlib.closing(copier.consumer):
            copier.run()
    except (KafkaException, SystemError) as failure:  # flush() wraps a fatal error in a SystemError.
        print("failed", failure.__cause__ or failure, flush=True)
        os._exit(1)


if __name__ == "__main__":
    main()
