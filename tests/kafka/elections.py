"""Idempotent producers of librdkafka with several batches under way, while leaders change.

A batch that is rejected during an election must not let the batches behind it lose or repeat a
record. That needs a pause between two batches in which a leader appears, so many slow producers
run at different rates. Half of them are replaced after a few records, because a log takes any
sequence number from a producer that it does not know.
"""

import collections
import concurrent.futures
import functools
import random
import signal
import threading
import time

from tests.kafka import brokers, churn, tools
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

TOPIC = "elections"
PARTITIONS = 30
PRODUCERS = 36
PAUSES = (0.02, 0.1, 0.3)  # A producer waits so many seconds between its records, on average.
WIDTHS = (2, 3, 6, 20)  # A lasting producer writes to so many partitions.
SHORT_LIFE = 8  # The other producers are replaced after so many records.
FREEZE_SECONDS = 4.5  # A node that stands still for so long loses its leaderships.
PATIENCE = 120


def produce(servers: str, number: int, stop: threading.Event) -> list[bytes]:
    """Returns the values that were reported as delivered."""
    from confluent_kafka import KafkaException, Producer

    delivered: list[bytes] = []
    settings = tools.KEEP_BROKERS | {
        "bootstrap.servers": servers, "enable.idempotence": True, "linger.ms": 0, "log_level": 0,
        "reconnect.backoff.max.ms": 500,
        "on_delivery": lambda error, record: error or delivered.append(record.value())}
    is_short, sent = number % 2 == 1, 0
    while not stop.is_set():
        producer = Producer(settings)
        # This call fails if the node that it asks stops.
        wait_for(functools.partial(producer.list_topics, TOPIC, timeout=PATIENCE), seconds=PATIENCE,
                 retry_on=KafkaException, what="the producer has the topic's metadata")
        while not stop.is_set():
            partition = number % PARTITIONS if is_short else sent % WIDTHS[number // 2 % len(WIDTHS)]
            producer.produce(TOPIC, f"{number} {sent}", partition=partition)
            producer.poll(0)
            sent += 1
            time.sleep(random.uniform(0, 2 * PAUSES[number % len(PAUSES)]))
            if is_short and sent % SHORT_LIFE == 0:
                break
        producer.flush(PATIENCE)
    if len(delivered) != sent:
        raise AssertionError(f"producer {number} has delivered {len(delivered)} of {sent} records")
    return delivered


def disturb(broker: brokers.Lance, seconds: float, rng: random.Random) -> int:
    """Freezes one node, freezes two, and restarts one, in turn. Returns the number of faults."""
    ends, faults = time.monotonic() + seconds, 0
    while time.monotonic() < ends:
        time.sleep(2)
        faults += 1
        nodes = rng.sample(list(broker.cluster), faults % 3 or 1)
        if faults % 3 == 0:
            if (code := nodes[0].stop()) != 0:
                raise AssertionError(f"SIGTERM ended node {nodes[0].number} with {code}")
            nodes[0].start()
            continue
        for each in nodes:
            harness.freeze(each.process)
        time.sleep(FREEZE_SECONDS)
        for each in nodes:
            each.process.send_signal(signal.SIGCONT)
    return faults


def stored(servers: str) -> collections.Counter[bytes]:
    from confluent_kafka import Consumer, KafkaError, TopicPartition

    consumer = Consumer({"bootstrap.servers": servers, "group.id": "judge", "log_level": 0,
                         "enable.partition.eof": True, "enable.auto.commit": False})
    consumer.assign([TopicPartition(TOPIC, each, 0) for each in range(PARTITIONS)])
    found: collections.Counter[bytes] = collections.Counter()
    left, ends = set(range(PARTITIONS)), time.monotonic() + PATIENCE
    while left:
        if time.monotonic() > ends:
            raise AssertionError(f"the partitions {sorted(left)} were not read to their end")
        for each in consumer.consume(10_000, 1.0):
            if not each.error():
                found[each.value()] += 1
            elif each.error().code() == KafkaError._PARTITION_EOF:
                left.discard(each.partition())
    consumer.close()
    return found


def run(seconds: float, seed: int | None) -> bool:
    """Returns true if each record is stored once."""
    tools.use_python_clients()
    seed = random.getrandbits(32) if seed is None else seed
    print(f"--seed {seed} repeats the order of the faults", flush=True)
    stop = threading.Event()
    with brokers.Lance(3) as broker, concurrent.futures.ThreadPoolExecutor(PRODUCERS) as threads:
        churn.make_topic(broker.servers, TOPIC, PARTITIONS)
        producers = [threads.submit(produce, broker.servers, number, stop)
                     for number in range(PRODUCERS)]
        try:
            faults = disturb(broker, seconds, random.Random(seed))
        finally:
            stop.set()
        delivered = [value for each in producers for value in each.result()]
        found = stored(broker.servers)
    lost = [value for value in delivered if value not in found]
    repeated = [value for value, count in found.items() if count > 1]
    print(f"{faults} faults, {len(delivered)} records, {len(lost)} lost {lost[:5]}, "
          f"{len(repeated)} stored twice {repeated[:5]}")
    return not lost and not repeated
