"""A small shop gives the pages their data: topics, Kafka's clients at work, and a consumer that
crashes on one record."""

import contextlib
import itertools
import json
import math
import threading
import time

from tests.console.stage import kafka
from tests.system.lib import clusters, harness

MARKUP = "<img src=x onerror=alert(1)><marquee>'\"&amp;</script>"
BAD_RECORD = 41


@contextlib.contextmanager
def running_nodes(count, config=""):
    if count == 1:
        with harness.Broker(clusters.SMALL_NODES + config) as node:
            yield [node]
    else:
        with clusters.Cluster(count, clusters.PATIENT + config) as cluster:
            yield list(cluster)


def order(number, **changes):
    return json.dumps({"order": 70_000 + number, "customer": f"customer-{number % 23}",
                       "total": round(9.9 + number * 7.31 % 180, 2), "currency": "EUR", **changes})


class Shop(contextlib.AbstractContextManager):
    def __init__(self, nodes):
        self.node = nodes[0]
        self.settings = {"bootstrap.servers": ",".join(node.ready["lwp"] for node in nodes), "log_level": 0}
        self.kafka = kafka()
        self.closing = threading.Event()
        self.threads = []

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.closing.set()
        for thread in self.threads:
            thread.join()

    def lnc(self, *words, **options):
        outcome = self.node.lnc(*words, **options)
        assert outcome.code == 0, outcome
        return outcome

    def write(self, topic, records, client="importer"):
        """Creates a topic with one partition. A record is a dict of arguments for produce()."""
        self.lnc("topic", "create", topic)
        producer = self.kafka.Producer(self.settings | {"client.id": client, "enable.idempotence": True})
        for record in records:
            producer.produce(topic, **record)
        assert producer.flush(100) == 0

    def _start(self, work, *arguments):
        self.threads.append(threading.Thread(target=work, args=arguments, daemon=True))
        self.threads[-1].start()

    def _produce(self, client, topic, burst):
        producer = self.kafka.Producer(self.settings | {"client.id": client})
        numbers = itertools.count()
        while not self.closing.wait(0.25):
            for number in itertools.islice(numbers, round(burst * (1 + 0.3 * math.sin(time.time() / burst)))):
                producer.produce(topic, order(number), f"customer-{number % 23}", headers={"source": client})
            producer.poll(0)

    def _consume(self, group, client, topic, crashes_on):
        while not self.closing.wait(1):
            consumer = self.kafka.Consumer(self.settings | {
                "group.id": group, "client.id": client, "auto.offset.reset": "earliest",
                "enable.auto.offset.store": False, "auto.commit.interval.ms": 1000})
            consumer.subscribe([topic])
            while not self.closing.is_set():
                if (record := consumer.poll(0.2)) is None or record.error():
                    continue
                if record.offset() == crashes_on:
                    break
                with contextlib.suppress(self.kafka.KafkaException):  # A rebalance may take the partition.
                    consumer.store_offsets(record)
            consumer.close()

    def start_consumer(self, group, client, topic, crashes_on=None):
        self._start(self._consume, group, client, topic, crashes_on)

    def start_trade(self):
        self.lnc("topic", "create", "orders", "--partitions", "6", "--max-age", "7d")
        self.lnc("topic", "create", "page-views", "--partitions", "3", "--max-age", "1d")
        self._start(self._produce, "checkout", "orders", 9)
        self._start(self._produce, "storefront", "page-views", 30)
        self.start_consumer("shipping", "shipping-1", "orders")
        self.start_consumer("shipping", "shipping-2", "orders")

    def start_crashing_consumer(self):
        self.write("payments", [
            {"key": f"customer-{n % 23}", "headers": {"source": "importer"},
             "value": order(n, total="12,50") if n == BAD_RECORD else order(n)} for n in range(1000)])
        self.start_consumer("billing", "billing-1", "payments", crashes_on=BAD_RECORD)

    def start_markup(self):
        """Markup fills records, and names a client and a group."""
        record = {"key": MARKUP, "value": MARKUP, "headers": {MARKUP: MARKUP}}
        self.write("markup", [record | {"value": MARKUP * 500}, record], client=MARKUP)
        self.start_consumer(MARKUP, MARKUP, "markup")
