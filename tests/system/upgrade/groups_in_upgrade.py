"""A cluster that a version before 0.5.0 made keeps its consumer groups, and names the setting."""

import json

from tests.system.lib.waiting import wait_for
from tests.system.upgrade import upgrade_feature

EXPIRY_LEVEL = 5


class GroupsNeverExpire(upgrade_feature.Feature):
    LEVELS = upgrade_feature.since(1)

    def remedies(self) -> list[str]:
        told = self.test.lnc("--json", "cluster", "health", code=None)
        problems = json.loads(told.text)["problems"] if told.text else []
        return [each["remedy"] for each in problems if each["kind"] == "groups_never_expire"]

    def check_before_finish(self) -> None:
        self.test.assertEqual(self.remedies(), [])

    def check_after_finish(self) -> None:
        if self.test.level >= EXPIRY_LEVEL:
            self.test.assertEqual(self.remedies(), [])
        else:
            wait_for(self.remedies, lambda found: "groups.retention_s" in "".join(found),
                     seconds=300, every=0.5)
