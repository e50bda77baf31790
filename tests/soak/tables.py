"""The soak's compacted topics: their producer, their size on each node, and the verdict on their keys."""

import contextlib
import functools
import glob
import itertools
import os
import random
import threading


from confluent_kafka import Producer

from tests.soak import installation, plan
from tests.system.lib import keyed_topic

VALUE_BYTES = 1000
STEADY_KEYS = 8  # Each batch has a new value for all but one of these keys.
# A replica may hold what is written to it in twice max.compaction.lag.ms, however long the soak runs.
PARTITION_BYTES = 2 * plan.TABLE_BATCHES_PER_PASS * STEADY_KEYS * VALUE_BYTES


class Tables:
    def __init__(self, site, book):
        self.book = book
        book.backlogs.add(site.plan.tables, "the producer of the compacted topics (librdkafka)")
        self.site, self.ending = site, threading.Event()
        self.expected = {(topic, n): {} for topic, count in site.plan.tables.items() for n in range(count)}
        self.failures, self.written_bytes = [], 0
        self.sizes = []  # After each fault, the size on the fullest node is added.
        self.bytes_max = len(self.expected) * PARTITION_BYTES
        self.thread = threading.Thread(target=self.produce, daemon=True)

    @staticmethod
    def batch(turn):
        """Each batch also deletes a key for good and adds one. One key is written in the first turn only."""
        keys = [b"steady %d" % number for number in range(turn > 0, STEADY_KEYS)] + [b"passing %d" % turn]
        return [(b"passing %d" % (turn - 1), None), *((key, random.randbytes(VALUE_BYTES)) for key in keys)]

    def delivered(self, batch, error, record):
        """The ledger judges only the progress of these records, so it gets no offset."""
        if error:
            self.failures.append(f"a keyed record has failed: {error}")
        else:
            place = record.topic(), record.partition()
            self.book.take({"acknowledged": [(*place, -1, (batch, record.key()))]})

    def produce(self):
        producer = Producer(self.site.as_root | {"enable.idempotence": True,
                                                 "compression.type": "snappy"})
        for number, (topic, partition) in enumerate(itertools.cycle(self.expected)):
            if self.ending.wait(1 / self.site.plan.table_batches_per_second):
                break
            table = self.expected[topic, partition]
            for key, value in self.batch(number // len(self.expected)):
                self.book.take({"sent": [(topic, partition, (number, key))]})
                producer.produce(topic, value, key, partition,
                                 on_delivery=functools.partial(self.delivered, number))
                table.pop(key, None)
                if value is not None:
                    table[key] = value
                    self.written_bytes += len(value)
            producer.poll(0)
        if left := producer.flush(installation.SECONDS):
            self.failures.append(f"{left} keyed records are not acknowledged")

    def stop(self):
        assert self.thread.is_alive(), "the producer of the compacted topics has ended"
        self.ending.set()
        self.thread.join()

    def stored_bytes(self, node):
        """Returns the size of the compacted parts and closed segments. Active segments are preallocated."""
        total = 0
        for topic, pattern in itertools.product(self.site.plan.tables, ("compacted/*", "*-*.lnc")):
            for path in glob.glob(os.path.join(node.data_dir, "segments", topic, "*", pattern)):
                with contextlib.suppress(FileNotFoundError):
                    total += os.path.getsize(path)
        return total

    def are_small(self):
        size = max(map(self.stored_bytes, self.site.cluster))
        if size <= self.bytes_max:
            self.sizes.append(size)
        return size <= self.bytes_max

    def summary(self):
        stored = [self.stored_bytes(node) >> 10 for node in self.site.cluster]
        return (f"{len(self.expected)} compacted partitions got {self.written_bytes >> 10} KiB and may hold "
                f"{self.bytes_max >> 10}; the nodes have {stored}, and had after the faults "
                f"{[each >> 10 for each in self.sizes]}")

    def judge(self):
        """Returns the partitions with wrong keys, too many old values, or an old tombstone."""
        stored = {place: [] for place in self.expected}
        for each in self.site.read_all(stored):
            stored[each.topic(), each.partition()].append((each.offset(), each.key(), each.value()))
        found = self.failures[:5]
        for place, records in stored.items():
            if wrong := keyed_topic.table_of(records).items() ^ self.expected[place].items():
                found.append(f"{place} has lost or revived the keys {sorted({key for key, _ in wrong})}")
            if sum(len(value or b"") for *_, value in records) > PARTITION_BYTES:
                found.append(f"{place} is not compacted: it has {len(records)} records")
            if any(key == b"passing -1" for _, key, _ in records):
                found.append(f"{place} keeps its first tombstone")
        return found
