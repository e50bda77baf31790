"""A test writes keyed records to a compacted topic, waits for a pass, and reads the table.

    topic = KeyedTopic(broker, "users").create({"delete.retention.ms": 0})
    topic.write([(b"a", b"1"), (b"b", b"1"), (b"a", b"2"), (b"b", None)])
    topic.wait_clean()
    assert topic.table() == topic.expected() == {b"a": b"2"}

The requests are Kafka's, and are retried while nodes restart. A node that restarts needs NO_GRACE.
"""

import collections
import itertools

from tests.kafka import raw_transactions
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

NO_GRACE = "[retention]\ngrace_s = 0\n"
# With these settings a pass follows each write at once.
EAGER = {"max.compaction.lag.ms": 100, "min.cleanable.dirty.ratio": 0}
SECONDS = 20


def table_of(records):
    """Returns the newest value of each key that is not deleted. A record has offset, key and value."""
    newest = {key: value for _, key, value in records}
    return {key: value for key, value in newest.items() if value is not None}


class KeyedTopic:
    """`nodes` is a harness.Broker, a clusters.Cluster or a brokers.Lance."""

    def __init__(self, nodes, name):
        self.nodes, self.name = nodes, name
        self.written = collections.defaultdict(list)  # Each partition has its committed records here.
        self._producer = None

    @property
    def servers(self):
        """A harness.Broker has another port after each start."""
        return self.nodes.ready["lwp"] if isinstance(self.nodes, harness.Broker) else self.nodes.servers

    def _change(self, command, settings, *words):
        flags = [f"--setting={name}={value}" for name, value in settings.items()]
        outcome = harness.lnc("topic", command, self.name, *flags, *words, server=self.servers)
        assert outcome.code == 0, outcome
        return self

    def create(self, settings=None, *words):
        """The settings are added to EAGER. `words` are further flags of `lnc topic create`."""
        return self._change("create", EAGER | (settings or {}), "--compact", *words)

    def set(self, settings, *words):
        return self._change("set", settings, *words)

    def _note(self, keys, values, partition, first):
        self.written[partition] += zip(itertools.count(first), keys, values, strict=False)

    def write(self, pairs, partition=0, zipped=False):
        """Writes pairs of key and value as one idempotent batch. The value None is a tombstone."""
        fresh = raw_transactions.Producer(self.servers, None, protocol=1)
        if not self._producer or self._producer.addresses != fresh.addresses:
            self._producer = fresh.start()
        keys, values = zip(*pairs, strict=True)
        error = self._producer.produce(self.name, values, partition, keys=list(keys),
                                       attributes=raw_transactions.GZIP if zipped else 0)
        assert error == 0, f"Produce to {self.name}/{partition} failed with {error}"
        self._note(keys, values, partition, self._producer.offset)

    def transact(self, pairs, commit, partition=0):
        """Writes one batch in a transaction, and commits or aborts the transaction."""
        keys, values = zip(*pairs, strict=True)
        producer = raw_transactions.Producer(self.servers, f"writer of {self.name}").start()
        error = producer.send(self.name, values, partition, list(keys)) or producer.end(commit)
        producer.close()
        assert error == 0, f"a transaction in {self.name}/{partition} failed with {error}"
        if commit:
            self._note(keys, values, partition, producer.offset)

    def records(self, partition=0, offset=0, **how):
        """Returns offset, key and value of each record. `how` has options of raw_transactions.Reader."""
        reader = raw_transactions.Reader(self.servers, **how)
        try:
            # An answer is empty if a pass has replaced the file during the read.
            return reader.keyed_records(self.name, partition, offset, tries=4)
        finally:
            reader.close()

    def table(self, partition=0):
        return table_of(self.records(partition))

    def expected(self, partition=0):
        return table_of(self.written[partition])

    def status(self, partition=0):
        """Returns the member "compaction" of `lnc topic describe`, or {} while no leader answers."""
        outcome = harness.lnc("--json", "topic", "describe", self.name, server=self.servers)
        partitions = outcome.json_lines()[0].get("partitions", []) if outcome.code == 0 else []
        return partitions[partition].get("compaction", {}) if partition < len(partitions) else {}

    def wait_clean(self, partition=0, end=None, seconds=SECONDS):
        """Waits until the leader has compacted the records below `end`, by default all that were written."""
        end = self.written[partition][-1][0] + 1 if end is None else end
        wait_for(lambda: self.status(partition), lambda status: status.get("clean_end", -1) >= end,
                 what=f"{self.name}/{partition} is clean up to {end}",
                 seconds=harness.SLOWEST * seconds, every=0.1)
