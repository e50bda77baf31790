"""Plays Flink's exactly-once sink on one node. At each checkpoint every subtask takes a new
transactional id, writes a record to each partition, and commits."""

import concurrent.futures
import time

from tests.kafka import raw_transactions as kafka
from tests.kafka.differ.records import batch
from tests.kafka.raw import listed, text
from tests.kafka.raw_line import pack
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

TOPIC = "sink"
SECONDS = 120.0


class Job:
    def __init__(self, test: harness.Test, node: harness.Broker, subtasks: int,
                 partitions: int) -> None:
        self.test, self.address, self.partitions = test, node.address(), partitions
        made = node.lnc("topic", "create", TOPIC, "--partitions", str(partitions))
        test.assertEqual(made.code, 0, made)
        self.subtasks = [kafka.Producer(self.address, "", 1, node=self.address, seconds=SECONDS)
                         for _ in range(subtasks)]
        self.pool = concurrent.futures.ThreadPoolExecutor(subtasks)
        for each in self.subtasks:
            test.addCleanup(each.close)
        test.addCleanup(self.pool.shutdown)

    def checkpoint(self, number: int) -> None:
        for subtask, producer in enumerate(self.subtasks):
            producer.id = f"orders-sink-{subtask}-{number}"
        list(self.pool.map(self._commit, self.subtasks))

    def _commit(self, producer: kafka.Producer) -> None:
        producer.start()
        indexes = [pack("i", each) for each in range(self.partitions)]
        added = (text(producer.id) + pack("qh", producer.producer_id, producer.epoch) +
                 listed([text(TOPIC) + listed(indexes)]))
        error, _ = producer.ask_coordinator(producer.id, kafka.TRANSACTION_KEY, (24, 2, added),
                                            "iisii")
        self.test.assertEqual(error, 0, producer.id)

        records = batch([b"x"], time.time_ns() // 1_000_000, attributes=kafka.TRANSACTIONAL,
                        producer=(producer.producer_id, producer.epoch, 0))
        waiting = list(range(self.partitions))

        def produce_remaining() -> list[int]:
            waiting[:] = self._produce(producer, records, waiting)
            return waiting

        wait_for(produce_remaining, equals=[], what=f"{producer.id} has written", every=0.02)
        self.test.assertEqual(producer.commit(), 0, producer.id)

    def _produce(self, producer: kafka.Producer, records: bytes,
                 partitions: list[int]) -> list[int]:
        """Returns the partitions whose errors a client retries."""
        body = text(producer.id) + pack("hi", -1, 30_000) + listed([text(TOPIC) + listed(
            [pack("ii", each, len(records)) + records for each in partitions])])
        answer = producer.ask(self.address, 0, 3, body)
        answer.take("i")
        answer.text()
        errors = dict(answer.listed(lambda: answer.take("ihqq")[:2]))
        self.test.assertLessEqual(set(errors.values()), {0, *kafka.RETRIED_AT_LEADER}, producer.id)
        return [each for each, error in errors.items() if error]
