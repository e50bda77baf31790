"""A topic names groups for its retention from format level 5 on. upgrade_test.py calls this."""

from tests.system.lib import harness
from tests.system.lib.waiting import wait_for
from tests.system.upgrade import upgrade_feature

TOPIC = "kept-for-billing"


class KeepFor(upgrade_feature.GatedFeature):
    LEVELS = upgrade_feature.since(3)
    NEEDS = 5

    def create(self) -> harness.Outcome:
        return harness.lnc("topic", "create", TOPIC, "--keep-for", "billing",
                           server=self.test.cluster.servers)

    def check_refused(self) -> None:
        wait_for(self.create, lambda told: "lnc cluster upgrade --finish" in told.errors)

    def check_served(self) -> None:
        def lnc(*words: str) -> harness.Outcome:
            return harness.lnc("topic", *words, server=self.test.cluster.servers)

        def has_list() -> bool:
            self.create()
            return "keep.for.groups=billing" in lnc("describe", TOPIC).text

        wait_for(has_list, every=0.5, show=self.create)
        self.test.assertEqual(lnc("delete", TOPIC, "--yes").code, 0)
