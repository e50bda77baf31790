"""The bound on the acknowledged records that mode L1 may lose in a log with three voters.

The leader decides on an acknowledgement between a record's `sent` and `acknowledged`. Each rule
takes the one of these times that favours the leader, so a slow client or node causes no finding.
"""

import dataclasses
from collections.abc import Iterable, Mapping

ELECTION_SECONDS = 1.0  # Default of cluster.election_ms.
# A leader times only one uncommitted end. Later batches are timed from the commit of that end.
PERIODS_MAX = 2


@dataclasses.dataclass(frozen=True)
class Write:
    """An acknowledged record."""

    value: bytes
    offset: int
    sent: float
    acknowledged: float
    streak: int  # Shared by the writes of one connection without an error or a rest between them.


@dataclasses.dataclass(frozen=True)
class Read:
    """The first read of an offset. Consumers get only committed records."""

    value: bytes
    received: float


def lost(writes: Iterable[Write], log: Mapping[int, Read]) -> list[Write]:
    return [each for each in writes if log[each.offset].value != each.value]


def lost_tails(writes: Iterable[Write], log: Mapping[int, Read]) -> list[list[Write]]:
    """Groups the lost writes that one leader has appended in a row."""
    tails: list[list[Write]] = []
    for each in sorted(lost(writes, log), key=lambda each: (each.streak, each.sent)):
        if tails and (tails[-1][-1].streak, tails[-1][-1].offset + 1) == (each.streak, each.offset):
            tails[-1].append(each)
        else:
            tails.append([each])
    return tails


def periods(tail: list[Write]) -> int:
    """Returns the least number of election timeouts that cover these acknowledgements."""
    count, end = 0, float("-inf")
    for each in tail:
        if each.sent > end:
            count, end = count + 1, each.acknowledged + ELECTION_SECONDS
    return count


def findings(writes: Iterable[Write], log: Mapping[int, Read]) -> list[str]:
    found = []
    for tail in lost_tails(writes, log):
        first, last = tail[0], tail[-1]
        offsets = f"L1 lost the offsets {first.offset} to {last.offset}"
        # A successor has committed another record there, so a majority had left the leader's term.
        if (late := last.sent - log[first.offset].received) > ELECTION_SECONDS:
            found.append(f"{offsets}: a deposed leader acknowledged a record that was sent "
                         f"{late:.1f} s after a consumer had read its successor's")
        elif periods(tail) > PERIODS_MAX:
            found.append(f"{offsets}: the leader acknowledged for "
                         f"{last.sent - first.acknowledged:.1f} s without a majority")
    return found
