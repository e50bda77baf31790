"""These steps copy topics with tees, which then run beside all other steps."""

import contextlib
import itertools
import re
import time

from tests.mix import model
from tests.mix.stage import RETRYING, UNAVAILABLE, NotYet, Stage, Tee, Topic, final, require, step
from tests.system.lib.waiting import Timeout, wait_for

TEES_MAX = 3


def all_tees(stage: Stage) -> list[tuple[Topic, Tee]]:
    return [(topic, tee) for topic in stage.topics.values() for tee in topic.tees]


def set_paused(stage: Stage, tee: Tee, paused: bool) -> None:
    stage.note(f"  {tee.target} is {'paused' if paused else 'resumed'}")
    for each in tee.ids:
        stage.insist("tee", "pause" if paused else "resume", each)
    tee.paused = paused


def verify(stage: Stage, topic: Topic, tee: Tee) -> None:
    """Waits until the tee has copied all that committed readers get."""
    def has_arrived(log: model.Log) -> bool:
        records = stage.view(tee.target, log.partition).records
        now = time.time()
        warning = re.compile(rf"event=(tee_\w+_missed) tee={tee.ids[log.partition]}\b")

        def judge() -> list[model.Finding]:
            warnings = {event for node in stage.cluster for event in warning.findall(node.log())}
            return log.judge_tee(records, tee.firsts[log.partition], now, warnings)

        # Another thread writes a node's log, so the warning may follow the records that it excuses.
        with contextlib.suppress(Timeout):  # require() then lists the findings.
            wait_for(lambda: all(each.kind != "order" for each in judge()), every=0.1)
        found = judge()
        require(f"the target {tee.target} of {log}",
                [each for each in found if each.kind != "behind"])
        if found:
            raise NotYet(f"{len(found)} findings, the first: {found[0]}")
        return True

    if tee.paused:
        set_paused(stage, tee, False)
    for log in topic.logs:
        wait_for(lambda log=log: has_arrived(log), what=f"{tee.target} has the records of {log}",
                 **RETRYING)


@step(2)
def create_tee(stage: Stage) -> None:
    if len(tees := all_tees(stage)) >= TEES_MAX:
        topic, tee = stage.random.choice(tees)
        verify(stage, topic, tee)
        topic.tees.remove(tee)
        stage.remove_tee(tee.target)
    topic, serial = stage.any_topic(), stage.serial()
    targets = (f"tee-{serial}-{number}" for number in itertools.count())

    def attempt() -> Tee:
        target = next(targets)
        outcome = stage.lnc("tee", "create", topic.name, "--to", target, codes=(0, UNAVAILABLE))
        if outcome.code != 0:  # Some partitions may have a tee now, which has begun to copy.
            stage.remove_tee(target)
            raise NotYet(outcome)
        ids = {each["partition"]: each["id"] for each in outcome.json_lines()}
        return Tee(target, [ids[log.partition] for log in topic.logs],
                   [log.start for log in topic.logs])

    tee = wait_for(attempt, what=f"{topic.name} has a new tee", **RETRYING)
    topic.tees.append(tee)
    stage.note(f"  {topic.name}: {tee}")
    stage.require_settings(tee.target, topic)


@step(1)
def pause_or_resume_tee(stage: Stage) -> None:
    if tees := all_tees(stage):
        _, tee = stage.random.choice(tees)
        set_paused(stage, tee, not tee.paused)


@step(1)
def read_tee(stage: Stage) -> None:
    if tees := all_tees(stage):
        verify(stage, *stage.random.choice(tees))


@final
def tees_end(stage: Stage) -> None:
    for topic, tee in all_tees(stage):
        verify(stage, topic, tee)
