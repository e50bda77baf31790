"""A producer that writes throughout an upgrade, and keeps a ledger of what was acknowledged."""

import contextlib
import itertools
import threading
from collections.abc import Iterator

from tests.kafka.mirror_sites import Endpoint
from tests.system.lib import harness, mirror_pair

BATCH_RECORDS = 3
PAUSE_SECONDS = 0.2


class SteadyWriter:
    """A thread writes idempotent batches to partition 0. Each must succeed with the retries of
    Kafka's clients, so `ledger` has offset, key and value of exactly the topic's records."""

    def __init__(self, test: harness.Test, servers: str, topic: str) -> None:
        self.test, self.topic = test, topic
        self.ledger: list[tuple[int, None, bytes]] = []
        self._target = Endpoint(servers)
        self._producer = self._target.producer()
        self._turn, self._ending = threading.Lock(), threading.Event()
        self._fault: Exception | None = None
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()
        test.addCleanup(self._ending.set)

    def _write(self) -> None:
        values = mirror_pair.numbered(len(self.ledger), BATCH_RECORDS)
        first = self._target.write(self.topic, values, producer=self._producer)
        self.ledger += [(offset, None, value) for offset, value in enumerate(values, first)]

    def _run(self) -> None:
        while not self._ending.wait(PAUSE_SECONDS):
            with self._turn:
                try:
                    self._write()
                except Exception as fault:  # The test's own thread raises it.
                    self._fault = fault
                    return

    @contextlib.contextmanager
    def paused(self) -> Iterator[int]:
        """Writes one more batch, and yields the end offset. Raises the error of a failed thread."""
        with self._turn:
            if self._fault:
                raise self._fault
            self._write()
            yield self.ledger[-1][0] + 1

    def stop(self) -> None:
        self._ending.set()
        self._thread.join()
        self._target.disconnect()
        if self._fault:
            raise self._fault

    def _require(self, found: list[tuple], count: int) -> None:
        for got, wanted in itertools.zip_longest(found, self.ledger[:count]):
            self.test.assertEqual(got, wanted, self.topic)

    def _consume(self, lnc: str, servers: str) -> list[tuple]:
        read = harness.run(lnc, "--json", "consume", "--topic", self.topic,
                           env={"LANCE_SERVER": servers}, timeout=300)
        self.test.assertEqual(read.code, 0, read)
        return [(row["record"], row.get("key"), row["value"].encode()) for row in read.json_lines()]

    def verify(self, cluster: Endpoint, released_lnc: str) -> None:
        """A Kafka client and `lnc` of both versions read the ledger. The writer must be paused."""
        self._require(cluster.records(self.topic), len(self.ledger))
        for lnc in (released_lnc, harness.program("lnc")):
            self._require(self._consume(lnc, cluster.servers), len(self.ledger))

    def verify_restored(self, broker: harness.Broker, count: int) -> int:
        """A backup under load has the first `count` records of the ledger. Returns `count`."""
        self.test.assertGreater(count, 0)
        self._require(self._consume(harness.program("lnc"), broker.ready["lwp"]), count)
        return count
