"""From format level 5 on, the records of a batch may lie in several gzip streams.

upgrade_test.py calls this."""

import contextlib
import gzip
import struct
import time

from tests.kafka import raw, raw_transactions
from tests.kafka.differ import records
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for
from tests.system.upgrade import upgrade_feature

TOPIC = "two-streams"
VALUES = [b"first", b"second"]
CHECKED_FROM, RECORDS_FROM = 21, 61  # A batch's checksummed part and its records begin here.
INVALID_RECORD = 87


def batch_of_two_streams() -> bytes:
    plain = records.batch(VALUES, time.time_ns() // 1_000_000, attributes=raw_transactions.GZIP)
    checked = (plain[CHECKED_FROM:RECORDS_FROM] + gzip.compress(plain[RECORDS_FROM:-3]) +
               gzip.compress(plain[-3:]))
    return struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, records.crc32c(checked)) + checked


class ConcatenatedStreams(upgrade_feature.GatedFeature):
    LEVELS = upgrade_feature.since(3)
    NEEDS = 5

    def __init__(self, test, released_lnc: str) -> None:
        super().__init__(test, released_lnc)
        test.lnc("topic", "create", TOPIC, "--partitions", 1)

    def produce(self) -> int:
        batch = batch_of_two_streams()
        body = (struct.pack(">hhi", -1, -1, 20_000) +
                raw.one_partition(TOPIC, "i", len(batch)) + batch)
        with contextlib.closing(raw_transactions.Client(self.test.cluster.servers)) as client:
            return client.ask_leader(TOPIC, 0, (0, 8, body), "isii")[0]

    def check_refused(self) -> None:
        self.test.assertEqual(self.produce(), INVALID_RECORD)

    def check_served(self) -> None:
        before = len(self.test.lnc("consume", "--topic", TOPIC).lines())
        wait_for(self.produce, equals=0, every=0.2)
        added = self.test.lnc("consume", "--topic", TOPIC).out.splitlines()[before:]
        # A request whose outcome is unknown is repeated, and may be stored twice.
        self.test.assertEqual(added[:2], VALUES)

    def check_restored(self, broker: harness.Broker, counted: dict[str, int]) -> int:
        stored = broker.lnc("consume", "--topic", TOPIC).out.splitlines()
        self.test.assertEqual(set(stored), set(VALUES if self.test.level >= self.NEEDS else ()))
        return len(stored)
