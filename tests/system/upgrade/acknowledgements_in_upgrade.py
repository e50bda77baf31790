"""Acknowledgements of problems are stored from format level 5 on. upgrade_test.py calls this."""

import os

from tests.system.lib import harness
from tests.system.lib.waiting import wait_for
from tests.system.upgrade import upgrade_feature


class Acknowledgements(upgrade_feature.GatedFeature):
    LEVELS = upgrade_feature.since(1)
    NEEDS = 5

    def acknowledge(self) -> harness.Outcome:
        return harness.lnc("cluster", "acknowledge", "slow_acks:1", "--for", "1m",
                           server=self.test.cluster.servers)

    def stored(self) -> list[bool]:
        return ["acknowledgements" in os.listdir(node.data_dir) for node in self.test.cluster]

    def check_refused(self) -> None:
        wait_for(self.acknowledge, lambda told: "lnc cluster upgrade --finish" in told.errors)
        self.test.assertFalse(any(self.stored()))

    def check_served(self) -> None:
        wait_for(self.acknowledge, lambda told: told.code == 0 and all(self.stored()), every=0.5,
                 show=self.stored)
