"""What a trial is given, and what it returns."""

import dataclasses
import unittest

from tests.failover import stage

PARTITIONS = 2000
MANY_PARTITIONS = 9000
NOT_WORSE = 0.2  # A figure is not worse while it is within this part of the released version's.


@dataclasses.dataclass(frozen=True)
class Given:
    stages: stage.Stages
    bindir: str
    released: str | None  # This directory has the programs of 0.4.0.
    partitions: int
    cpus: float | None
    seconds: float  # The trials with a kill measure for so long.

    @property
    def rate(self) -> int:
        """Returns the records a second."""
        return 500 if self.partitions < MANY_PARTITIONS else 1000

    def need_released(self) -> str:
        if self.released is None:
            raise unittest.SkipTest("the trial needs 0.4.0: name its programs with --released")
        return self.released


@dataclasses.dataclass(frozen=True)
class Row:
    figure: str
    condition: str
    passed: bool
