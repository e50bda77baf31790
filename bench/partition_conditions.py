"""Turns the rounds of partitions.py into a table: each figure, its ratio, the condition and the aim
for that ratio, and a verdict."""

import dataclasses
import statistics
from collections.abc import Iterator, Sequence
from typing import Any

from ratios import ratio_of

USUAL_PARTITIONS = (1, 16, 100, 1_000)  # Only these have conditions.
LANCE, KAFKA, BARE_LOOP, OTHER_BUILD = "LANCE", "Kafka", "bare loop", "other build"
LATENCIES = {"ack_p50_ms": "acknowledgement p50", "ack_p99_ms": "acknowledgement p99",
             "delivery_p50_ms": "delivery p50", "delivery_p99_ms": "delivery p99"}
THREE_NODES = {100: (0.35, 0.6), 1_000: (0.1, 0.3)}  # the condition and the aim, by partitions
NOISE_ROUNDS_MIN = 3  # Fewer rounds do not show the noise.
AIM_MET, MET, MISSED, NOT_JUDGED = "aim met", "met", "MISSED", "not judged"
MET_OTHERWISE = "met by the other ratio"

# One run of one broker: its "part", its "partitions", its "subject", and its figures.
Round = dict[str, Any]


@dataclasses.dataclass(frozen=True)
class Goal:
    at_least: bool
    condition: float
    aim: float | None = None

    def verdict(self, value: float | None) -> str:
        if value is None:
            return NOT_JUDGED
        for limit, said in ((self.aim, AIM_MET), (self.condition, MET)):
            if limit is not None and (value >= limit if self.at_least else value <= limit):
                return said
        return MISSED

    def shown(self, limit: float | None) -> str:
        return "" if limit is None else f"{'>=' if self.at_least else '<='} {limit:.3g}"


@dataclasses.dataclass(frozen=True)
class Row:
    """The goal applies to the ratio if the row names a `reference`, and else to LANCE's figure."""

    title: str
    partitions: int
    ours: float | None
    goal: Goal | None = None
    reference: str = ""
    theirs: float | None = None
    excused: bool = False  # Another row meets the same condition.

    @property
    def ratio(self) -> float | None:
        return self.ours / self.theirs if self.ours is not None and self.theirs else None

    @property
    def verdict(self) -> str:
        if self.goal is None:
            return ""
        said = self.goal.verdict(self.ratio if self.reference else self.ours)
        return MET_OTHERWISE if said == MISSED and self.excused else said


def values(rounds: Sequence[Round], part: str, partitions: int, subject: str,
           figure: str) -> list[float]:
    return [each[figure] for each in rounds if figure in each and
            (each["part"], each["partitions"], each["subject"]) == (part, partitions, subject)]


def median(rounds: Sequence[Round], part: str, partitions: int, subject: str,
           figure: str) -> float | None:
    found = values(rounds, part, partitions, subject, figure)
    return statistics.median(found) if found else None


def compared(rounds: Sequence[Round], part: str, partitions: int, figure: str, title: str,
             reference: str, goal: Goal | None) -> Row:
    return Row(title, partitions, median(rounds, part, partitions, LANCE, figure), goal, reference,
               median(rounds, part, partitions, reference, figure))


def full_rows(rounds: Sequence[Round], partitions: int) -> Iterator[Row]:
    # Throughput has one condition, which either of two ratios can meet.
    both = [compared(rounds, "full", partitions, "mb_s", "throughput, MB/s", reference, goal)
            for reference, goal in ((KAFKA, Goal(True, 1.3, 2.5)),
                                    (BARE_LOOP, Goal(True, 0.8, 0.9)))]
    met = any(row.verdict in (MET, AIM_MET) for row in both)
    yield dataclasses.replace(both[0], excused=met)
    # Without Kafka, a low ratio to the bare loop does not show that the condition is missed.
    undecided = not met and both[0].ratio is None
    yield dataclasses.replace(both[1], excused=met, goal=None if undecided else both[1].goal)
    yield compared(rounds, "full", partitions, "cpu_s_per_gb", "broker's CPU, s/GB", KAFKA,
                   Goal(False, 0.4, 0.2))
    yield Row("device bytes for each byte", partitions,
              median(rounds, "full", partitions, LANCE, "device_bytes_per_byte"),
              Goal(False, 2.8, 2.3))


def steady_rows(rounds: Sequence[Round], partitions: int) -> Iterator[Row]:
    goal = Goal(False, 0.7 if partitions == 1_000 else 1.25, 0.5)
    for figure, title in LATENCIES.items():
        yield compared(rounds, "steady", partitions, figure, f"{title}, ms", KAFKA, goal)


def cluster_rows(rounds: Sequence[Round], partitions: int) -> Iterator[Row]:
    if partitions > 1:
        goal = Goal(True, *THREE_NODES[partitions]) if partitions in THREE_NODES else None
        yield Row("three nodes, MB/s", partitions,
                  median(rounds, "cluster", partitions, LANCE, "mb_s"), goal, "1 partition",
                  median(rounds, "cluster", 1, LANCE, "mb_s"))
    yield Row("three nodes, CPU, s/GB", partitions,
              median(rounds, "cluster", partitions, LANCE, "cpu_s_per_gb"))


def killed_rows(rounds: Sequence[Round], partitions: int) -> Iterator[Row]:
    # LANCE must not be slower than the other build by more than the noise of these rounds.
    ours, others = (values(rounds, "killed", partitions, subject, "longest_wait_s")
                    for subject in (LANCE, OTHER_BUILD))
    ratio = ratio_of(ours, others)
    goal = Goal(False, ratio.noise if ratio else 1)
    yield compared(rounds, "killed", partitions, "longest_wait_s", "leader killed: no ack, s",
                   OTHER_BUILD, None if 0 < len(others) < NOISE_ROUNDS_MIN else goal)


def paused_rows(rounds: Sequence[Round], partitions: int) -> Iterator[Row]:
    yield Row("leader paused: elections, s", partitions,
              median(rounds, "paused", partitions, LANCE, "elections_s"), Goal(False, 5))
    yield Row("leader paused: no ack, s", partitions,
              median(rounds, "paused", partitions, LANCE, "longest_wait_s"))


def restart_rows(rounds: Sequence[Round], partitions: int) -> Iterator[Row]:
    yield Row("ready after kill -9, s", partitions,
              median(rounds, "restart", partitions, LANCE, "ready_s"), Goal(False, 2))
    yield Row("all open after kill -9, s", partitions,
              median(rounds, "restart", partitions, LANCE, "all_open_s"))


PARTS = {"full": full_rows, "steady": steady_rows, "cluster": cluster_rows, "killed": killed_rows,
         "paused": paused_rows, "restart": restart_rows}


def rows_of(rounds: Sequence[Round], usual_load: bool) -> list[Row]:
    """The rows of the parts that ran. Only the usual load has conditions."""
    ran = {(each["part"], each["partitions"]) for each in rounds}
    return [row if usual_load and partitions in USUAL_PARTITIONS
            else dataclasses.replace(row, goal=None)
            for part, rows in PARTS.items()
            for partitions in sorted(count for name, count in ran if name == part)
            for row in rows(rounds, partitions)]


def missed(rows: Sequence[Row]) -> list[Row]:
    return [row for row in rows if row.verdict == MISSED]


def number(value: float | None) -> str:
    if value is None:
        return "-"
    return f"{value:,.0f}" if value >= 100 else f"{value:.1f}" if value >= 10 else f"{value:.2f}"


def table(rows: Sequence[Row]) -> str:
    layout = "{:28}{:>11}{:>9}  {:12}{:>8}{:>7}{:>11}{:>9}  {}"
    lines = [layout.format("", "partitions", LANCE, "beside", "", "ratio", "condition", "aim", "")]
    kinds = list(dict.fromkeys((row.title, row.reference) for row in rows))
    for row in sorted(rows, key=lambda each: kinds.index((each.title, each.reference))):
        beside = (number(row.theirs), number(row.ratio)) if row.reference else ("", "")
        goal = row.goal
        limits = (goal.shown(goal.condition), goal.shown(goal.aim)) if goal else ("", "")
        lines.append(layout.format(row.title, f"{row.partitions:,}", number(row.ours),
                                   row.reference, *beside, *limits, row.verdict))
    verdicts = [row.verdict for row in rows if row.goal]
    if verdicts:
        lines += ["", f"of {len(verdicts)} rows with a condition: {verdicts.count(MISSED)} missed, "
                      f"{verdicts.count(NOT_JUDGED)} not judged for lack of a figure"]
    return "\n".join(line.rstrip() for line in lines)
