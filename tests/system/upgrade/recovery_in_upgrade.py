"""Checkpoints and the decisions after a loss need format level 6. upgrade_test.py calls this module."""

import glob

from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for
from tests.system.upgrade import upgrade_feature


class Recovery(upgrade_feature.Feature):
    """Rewinds and skipped objects are refused until the finish."""

    LEVELS = range(1, 6)

    def preview(self) -> harness.Outcome:
        return self.test.lnc("remote", "rewind", "--all", "--dry-run", code=None)

    def check_before_finish(self) -> None:
        wait_for(self.preview, lambda told: "lnc cluster upgrade --finish" in told.errors)

    def check_after_finish(self) -> None:
        wait_for(self.preview, lambda told: told.code == 0, every=0.5)


class Checkpoints(upgrade_feature.Feature):
    """The bucket of TieringAtWork gets checkpoints only after the finish. A reset mark before it
    would block `__groups` after the rollback."""

    LEVELS = range(5, 6)

    def stored(self, pattern: str) -> list[str]:
        bucket = self.test.cluster[1].env["LANCE_REMOTE_URL"].removeprefix("file://")
        return glob.glob(f"checkpoints/{pattern}", root_dir=bucket)

    def check_replaced(self, node: clusters.Node) -> None:
        self.test.assertEqual(self.stored("*"), [])

    def check_after_finish(self) -> None:
        wait_for(lambda: self.stored("*/nodes/*") and self.stored("*/__groups-*/*"),
                 what="the bucket has checkpoints of uploads and of offsets")
