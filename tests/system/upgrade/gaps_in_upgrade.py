"""Consumer groups have gaps from format level 5 on. upgrade_test.py calls this."""

from tests.system.lib import harness
from tests.system.lib.waiting import wait_for
from tests.system.upgrade import upgrade_feature

NAME = "skipping"


class Gaps(upgrade_feature.GatedFeature):
    LEVELS = upgrade_feature.since(3)
    NEEDS = 5

    def lnc(self, *words: str) -> harness.Outcome:
        return harness.lnc(*words, server=self.test.cluster.servers)

    def skip(self) -> list | None:
        """Moves a new group over a record, and returns its gaps. Returns None after an error."""
        self.lnc("group", "delete", NAME, "--yes")
        for target in ("record:0", "record:1"):
            if self.lnc("group", "reset", NAME, "-t", "idle", "--to", target, "--create").code:
                return None
        told = self.lnc("--json", "group", "describe", NAME)
        self.lnc("group", "delete", NAME, "--yes")
        return None if told.code else [gap["cause"] for gap in told.json_lines()[0].get("gaps", [])]

    def check_refused(self) -> None:
        wait_for(self.skip, equals=[], every=0.5)

    def check_served(self) -> None:
        wait_for(self.skip, equals=["reset"], every=0.5)
