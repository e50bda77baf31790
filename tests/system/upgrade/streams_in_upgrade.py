"""From format level 5 on, the records of a batch may lie in several gzip streams.

upgrade_test.py calls this."""

import contextlib
import gzip
import struct
import time

from tests.kafka import raw, raw_transactions
from tests.kafka.differ import records
from tests.system.lib import harness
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


class ConcatenatedStreams(upgrade_feature.Feature):
    LEVELS = (3, 4)

    def __init__(self, test, released_lnc: str) -> None:
        super().__init__(test, released_lnc)
        test.lnc("topic", "create", TOPIC, "--partitions", 1)

    def produce(self) -> int:
        batch = batch_of_two_streams()
        body = (struct.pack(">hhi", -1, -1, 20_000) +
                raw.one_partition(TOPIC, "i", len(batch)) + batch)
        with contextlib.closing(raw_transactions.Client(self.test.cluster.servers)) as client:
            return client.ask_leader(TOPIC, 0, (0, 8, body), "isii")[0]

    def check_before_finish(self) -> None:
        self.test.assertEqual(self.produce(), INVALID_RECORD)

    def check_after_finish(self) -> None:
        self.test.assertTrue(harness.wait_until(lambda: self.produce() == 0, 30, 0.2))
        stored = self.test.lnc("consume", "--topic", TOPIC).lines()
        # A request whose outcome is unknown is repeated, and may be stored twice.
        self.test.assertEqual(stored[:2], [each.decode() for each in VALUES])
