"""From format level 5 on, OffsetCommit stores no place in bytes. The released `lnc` needs one.

upgrade_test.py calls this. Each record is a batch of LWP, within which no member counts records."""

from tests.kafka import raw
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for
from tests.system.upgrade import level_4_features, upgrade_feature

TOPIC, GROUP = "placed", "placers"
LINES = [f"record {number}" for number in range(6)]


class OffsetsWithoutPlace(upgrade_feature.Feature):
    LEVELS = upgrade_feature.since(3)

    def __init__(self, test: clusters.Test, released_lnc: str) -> None:
        super().__init__(test, released_lnc)
        test.lnc("topic", "create", TOPIC)
        for line in LINES:
            test.lnc("produce", "--topic", TOPIC, "--idempotent", stdin=f"{line}\n".encode())
        self.record = 0

    def commit(self, record: int) -> None:
        address = self.test.cluster[1].client_address
        error = wait_for(lambda: raw.commit(address, GROUP, TOPIC, record, -1),
                         lambda code: code not in level_4_features.RETRIED)
        self.test.assertEqual(error, 0)
        self.record = record

    def run_released(self, *words: str) -> harness.Outcome:
        return harness.run(self.released_lnc, *words,
                           env={"LANCE_SERVER": self.test.cluster.servers})

    def check_lag(self) -> None:
        """The lag is unknown while the partition has no leader."""
        def lag() -> tuple[int | None, bool] | None:
            told = self.run_released("--json", "group", "describe", GROUP)
            if told.code != 0:
                return None
            (partition,) = told.json_lines()[0]["partitions"]
            return partition.get("lag_records"), partition.get("lag_bytes") == 0

        wait_for(lag, equals=(len(LINES) - self.record, self.record == len(LINES)))

    def check_before_finish(self) -> None:
        for record in (2, len(LINES)):
            self.commit(record)
            self.check_lag()

    def before_last_upgrade(self) -> None:
        """The released version has read what the new one wrote."""
        self.check_lag()

    def check_after_finish(self) -> None:
        self.check_before_finish()
        self.commit(4)
        read = self.run_released("consume", "--topic", TOPIC, "--group", GROUP, "--commit")
        self.test.assertEqual((read.code, read.lines()), (0, LINES[4:]), read)

    def check_restored(self, broker: harness.Broker, counted: dict[str, int]) -> int:
        self.test.assertEqual(broker.lnc("consume", "--topic", TOPIC).lines(), LINES)
        return len(LINES)
