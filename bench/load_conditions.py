"""The loads of loads.py, and the verdicts on their rounds. The functions are pure."""

import dataclasses
import statistics
from collections.abc import Iterator, Sequence

from partition_conditions import (
    AIM_MET,
    KAFKA,
    LANCE,
    LATENCIES,
    MET,
    MET_OTHERWISE,
    MISSED,
    NOISE_ROUNDS_MIN,
    NOT_JUDGED,
    OTHER_BUILD,
    Goal,
    Round,
    number,
)
from partition_load import Load
from ratios import ratio_of

FLOOR = "floor"
THROUGHPUT_TO_KAFKA, BYTES_TO_DISK = Goal(True, 0.9, 1.3), Goal(True, 0.8, 0.95)


@dataclasses.dataclass(frozen=True)
class Case:
    load: Load
    # The broker's CPU time has to meet one of these two goals.
    to_kafka: Goal | None = None
    to_other: Goal | None = None
    filled_gb: float = 0  # A replay reads a topic of this size.
    tls: bool = False
    judges_latencies: bool = False


def cpu_case(load: Load, condition: float, aim: float, to_other: float,
             filled_gb: float = 0) -> Case:
    return Case(load, Goal(False, condition, aim), Goal(False, to_other), filled_gb)


CASES = {
    "replay-1": cpu_case(Load(replay=1), 0.6, 0.35, 0.65, filled_gb=1.5),
    "replay-100": cpu_case(Load(100, replay=1), 0.7, 0.5, 0.65, filled_gb=1),
    "replay-1000": cpu_case(Load(1_000, replay=2), 0.5, 0.3, 0.65, filled_gb=0.5),
    "fanout-100": cpu_case(Load(100, consumers=10, groups=10, rate=3_000), 0.35, 0.2, 0.65),
    "full-lz4": cpu_case(Load(16, codec="lz4"), 0.5, 0.3, 0.85),
    "full-zstd": cpu_case(Load(16, codec="zstd"), 0.6, 0.5, 0.95),
    "full-16": cpu_case(Load(16), 0.33, 0.2, 0.85),
    "full-100": cpu_case(Load(100), 0.35, 0.2, 0.85),
    "full-1000": cpu_case(Load(1_000), 0.3, 0.2, 0.85),
    "steady-100": Case(Load(100, consumers=2, rate=12_000), judges_latencies=True),
    "tls-write": Case(Load(), tls=True),
    "tls-replay": Case(Load(replay=1), filled_gb=1, tls=True),
}


@dataclasses.dataclass(frozen=True)
class Row:
    """One figure of one load: the medians by subject, and LANCE's ratios to the other subjects."""

    load: str
    figure: str
    medians: dict[str, float]
    ratios: dict[str, float]
    condition: str
    verdict: str


def values(rounds: Sequence[Round], load: str, subject: str, figure: str) -> list[float]:
    return [each[figure] for each in rounds
            if figure in each and (each["load"], each["subject"]) == (load, subject)]


def medians_of(rounds: Sequence[Round], load: str, figure: str) -> dict[str, float]:
    return {subject: statistics.median(found) for subject in (LANCE, KAFKA, OTHER_BUILD, FLOOR)
            if (found := values(rounds, load, subject, figure))}


def ratios_of(medians: dict[str, float]) -> dict[str, float]:
    return {subject: medians[LANCE] / theirs for subject, theirs in medians.items()
            if subject != LANCE and LANCE in medians and theirs > 0}


def judged(load: str, figure: str, medians: dict[str, float], ratios: dict[str, float],
           goals: dict[str, Goal | None]) -> Row:
    """Each goal is for the ratio to its subject, and any one of them meets the condition."""
    given = {subject: goal for subject, goal in goals.items() if goal}
    said = [goal.verdict(ratios.get(subject)) for subject, goal in given.items()]
    verdict = next((each for each in (AIM_MET, MET, MISSED, NOT_JUDGED) if each in said), "")
    if verdict in (AIM_MET, MET) and said[0] == MISSED:
        verdict = MET_OTHERWISE
    return Row(load, figure, medians, ratios,
               " or ".join(f"{subject} {goal.shown(goal.condition)}"
                           for subject, goal in given.items()), verdict)


def throughput_row(rounds: Sequence[Round], name: str, case: Case) -> Row:
    medians = medians_of(rounds, name, "mb_s")
    ratios = ratios_of(medians)
    if not case.load.replay and FLOOR in ratios:  # The disk gets other bytes than producers send.
        factors = medians_of(rounds, name, "device_bytes_per_byte")
        to_disk = ratios.pop(FLOOR)
        if LANCE in factors:
            ratios[FLOOR] = to_disk * factors[LANCE]
    return judged(name, "MB/s", medians, ratios, {} if case.tls else {
        KAFKA: THROUGHPUT_TO_KAFKA, FLOOR: None if case.load.replay else BYTES_TO_DISK})


def latency_rows(rounds: Sequence[Round], name: str) -> Iterator[Row]:
    for figure, title in LATENCIES.items():
        ours, others = (values(rounds, name, subject, figure) for subject in (LANCE, OTHER_BUILD))
        ratio = ratio_of(ours, others) if len(others) >= NOISE_ROUNDS_MIN else None
        medians = medians_of(rounds, name, figure)
        row = judged(name, title + ", ms", medians, ratios_of(medians),
                     {OTHER_BUILD: Goal(False, ratio.noise) if ratio else None})
        yield row if ratio else dataclasses.replace(row, verdict=NOT_JUDGED)


def rows_of(rounds: Sequence[Round]) -> list[Row]:
    cases = {each["load"]: CASES[each["load"]] for each in rounds}
    rows = []
    for name, case in cases.items():
        medians = medians_of(rounds, name, "cpu_s_per_gb")
        rows.append(judged(name, "CPU, s/GB", medians, ratios_of(medians),
                           {KAFKA: case.to_kafka, OTHER_BUILD: case.to_other}))
    rows += [throughput_row(rounds, name, case) for name, case in cases.items()
             if case.load.rate == 0]
    for name, case in cases.items():
        if case.judges_latencies:
            rows += latency_rows(rounds, name)
    return rows


def table(rows: Sequence[Row]) -> str:
    others = (KAFKA, OTHER_BUILD, FLOOR)
    lines = [["figure", "load", LANCE, *others, *(f"to {each}" for each in others), "condition", ""]]
    for row in rows:
        lines.append([row.figure, row.load,
                      *(number(row.medians[each]) if each in row.medians else "-"
                        for each in (LANCE, *others)),
                      *(f"{row.ratios[each]:.2f}" if each in row.ratios else "-" for each in others),
                      row.condition, row.verdict])
    widths = [max(map(len, column)) for column in zip(*lines, strict=True)]
    numbers = range(2, len(widths) - 2)
    return "\n".join("  ".join(cell.rjust(widths[at]) if at in numbers else cell.ljust(widths[at])
                               for at, cell in enumerate(line)).rstrip() for line in lines)
