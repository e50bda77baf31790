"""Acknowledgements of problems are stored from format level 5 on. upgrade_test.py calls this."""

import os

from tests.system.lib import harness
from tests.system.upgrade import upgrade_feature


class Acknowledgements(upgrade_feature.Feature):
    LEVELS = range(1, 5)

    def acknowledge(self) -> harness.Outcome:
        return harness.lnc("cluster", "acknowledge", "slow_acks:1", "--for", "1m",
                           server=self.test.cluster.servers)

    def stored(self) -> list[bool]:
        return ["acknowledgements" in os.listdir(node.data_dir) for node in self.test.cluster]

    def check_before_finish(self) -> None:
        self.test.assertTrue(harness.wait_until(
            lambda: "lnc cluster upgrade --finish" in self.acknowledge().errors, 30, 0.5))
        self.test.assertFalse(any(self.stored()))

    def check_after_finish(self) -> None:
        self.test.assertTrue(harness.wait_until(
            lambda: self.acknowledge().code == 0 and all(self.stored()), 30, 0.5))
