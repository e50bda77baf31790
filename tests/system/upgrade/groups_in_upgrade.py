"""A cluster that a released version made keeps its consumer groups, and names the setting."""

import json

from tests.system.lib import harness
from tests.system.upgrade import upgrade_feature


class GroupsNeverExpire(upgrade_feature.Feature):
    LEVELS = range(1, 5)

    def remedies(self) -> list[str]:
        told = self.test.lnc("--json", "cluster", "health", code=None)
        problems = json.loads(told.text)["problems"] if told.text else []
        return [each["remedy"] for each in problems if each["kind"] == "groups_never_expire"]

    def check_before_finish(self) -> None:
        self.test.assertEqual(self.remedies(), [])

    def check_after_finish(self) -> None:
        self.test.assertTrue(harness.wait_until(
            lambda: "groups.retention_s" in "".join(self.remedies()), 60, 0.5))
