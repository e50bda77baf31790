"""Consumer groups have gaps from format level 5 on. upgrade_test.py calls this."""

from tests.system.lib import harness
from tests.system.upgrade import upgrade_feature

NAME = "skipping"


class Gaps(upgrade_feature.Feature):
    LEVELS = (3, 4)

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

    def check_before_finish(self) -> None:
        self.test.assertTrue(harness.wait_until(lambda: self.skip() == [], 30, 0.5))

    def check_after_finish(self) -> None:
        self.test.assertTrue(harness.wait_until(lambda: self.skip() == ["reset"], 30, 0.5))
