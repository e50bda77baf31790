"""Tiered storage needs format level 5. upgrade_test.py calls this module.

The new version runs with a folder as its store, and with copy_all."""

import os

from tests.system.lib import harness
from tests.system.upgrade import upgrade_feature

TOPIC = "to-be-tiered"
TIERED = ("--setting=remote.storage.enable=true", "--setting=local.retention.ms=1")


class Remote(upgrade_feature.Feature):
    LEVELS = range(1, 5)

    def __init__(self, test: harness.Test, released_lnc: str) -> None:
        super().__init__(test, released_lnc)
        self.bucket = harness.temp_dir()
        self.keys = {"LANCE_REMOTE_URL": f"file://{self.bucket}", "LANCE_REMOTE_COPY_ALL": "true",
                     "LANCE_RETENTION_GRACE_S": "0"}
        self.lines = [f"line {number}" for number in range(100)]
        test.lnc("topic", "create", TOPIC)
        test.lnc("produce", "--topic", TOPIC, stdin="\n".join(self.lines).encode() + b"\n")

    def before_replace(self, node: harness.Broker) -> None:
        """Only the new version knows the keys."""
        others = {name: value for name, value in node.env.items() if name not in self.keys}
        node.env = others if node.binary == harness.program("lance") else others | self.keys

    def tier(self) -> harness.Outcome:
        return self.test.lnc("topic", "set", TOPIC, *TIERED, code=None)

    def objects(self, below: str = "") -> list[str]:
        return [name for _, _, names in os.walk(os.path.join(self.bucket, below)) for name in names]

    def check_before_finish(self) -> None:
        self.test.assertTrue(harness.wait_until(
            lambda: "lnc cluster upgrade --finish" in self.tier().errors, 30, 0.5), self.tier())
        self.test.assertEqual(self.objects(), [])

    def check_after_finish(self) -> None:
        def status() -> dict:
            told = self.test.lnc("--json", "remote", "status", TOPIC, code=None).json_lines()
            return told[0]["partitions"][0] if told and told[0].get("partitions") else {}

        self.test.assertTrue(harness.wait_until(lambda: self.tier().code == 0, 30, 0.5), self.tier())
        self.test.assertTrue(harness.wait_until(
            lambda: status().get("local_first_record") == len(self.lines), 30, 0.5), status())
        self.test.assertTrue(harness.wait_until(lambda: self.objects("state"), 30, 0.5))
        # The released lnc reads from the bucket what the released version has written.
        told = harness.run(self.released_lnc, "consume", "--topic", TOPIC,
                           env={"LANCE_SERVER": self.test.cluster.servers})
        self.test.assertEqual((told.code, told.lines()), (0, self.lines), told)

    def check_restored(self, broker: harness.Broker, counted: dict[str, int]) -> int:
        self.test.assertEqual(counted[TOPIC], len(self.lines))
        return len(self.lines)
