"""A topic names groups for its retention from format level 5 on. upgrade_test.py calls this."""

from tests.system.lib import harness
from tests.system.upgrade import upgrade_feature

TOPIC = "kept-for-billing"


class KeepFor(upgrade_feature.Feature):
    LEVELS = (3, 4)

    def create(self) -> harness.Outcome:
        return harness.lnc("topic", "create", TOPIC, "--keep-for", "billing",
                           server=self.test.cluster.servers)

    def check_before_finish(self) -> None:
        self.test.assertTrue(harness.wait_until(
            lambda: "lnc cluster upgrade --finish" in self.create().errors, 30, 0.5))

    def check_after_finish(self) -> None:
        def lnc(*words: str) -> harness.Outcome:
            return harness.lnc("topic", *words, server=self.test.cluster.servers)

        def has_list() -> bool:
            self.create()
            return "keep.for.groups=billing" in lnc("describe", TOPIC).text

        self.test.assertTrue(harness.wait_until(has_list, 30, 0.5))
        self.test.assertEqual(lnc("delete", TOPIC, "--yes").code, 0)
