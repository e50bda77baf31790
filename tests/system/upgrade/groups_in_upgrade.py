"""A cluster that a version before 0.5.0 made keeps its consumer groups, and names the setting.
Settings of groups, and groups with both of Kafka's protocols, need format level 6."""

import json
import struct

from tests.kafka import raw, tools
from tests.system.lib import rolling_group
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


class MixedGroupsAndSettings(upgrade_feature.GatedFeature):
    LEVELS = upgrade_feature.since(3)
    NEEDS = 6

    def address(self):
        return next(iter(self.test.cluster)).client_address

    def alter(self):
        return rolling_group.alter(self.address(), "mixed", {rolling_group.HEARTBEAT: "500"})

    def classic_group(self):
        tools.use_python_clients()
        self.test.lnc("topic", "create", "mixed", "--partitions", "2", code=None)
        group = rolling_group.RollingGroup(self.test, self.test.cluster.servers, "mixed", 2)
        group.start(0, "classic")
        group.wait_until_fair()
        return group

    def check_refused(self) -> None:
        self.test.assertIn("lnc cluster upgrade --finish", self.alter()[1])
        group = self.classic_group()
        # ConsumerGroupHeartbeat: the member "m" joins with the topic "mixed".
        join = b"\0\6mixed\2m" + struct.pack(">ibbi", 0, 0, 0, 60_000) + b"\2\6mixed\0\1\0"
        wait_for(lambda: [raw.ask(node.client_address, 68, 0, join).read() for node in self.test.cluster],
                 lambda answers: b"lnc cluster upgrade --finish" in b"".join(answers), every=0.2)
        self.end(group)

    def check_served(self) -> None:
        wait_for(self.alter, equals=(0, None), every=0.2)
        group = self.classic_group()
        group.start(1, "consumer")
        group.wait_until_fair()
        self.end(group)

    def end(self, group) -> None:
        group.close()
        self.test.lnc("topic", "delete", "mixed", "--yes")
