"""These steps save records with lnc, and restore them: on the spare node, or in place."""

import os
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from tests.mix import model
from tests.mix.stage import (INCOMPLETE, RETRYING, UNAVAILABLE, NotYet, Site, Stage, Topic, require,
                             step)
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

ONE_NODE = ("--replicas", 1, "--mode", "L1")
DOUBT = "the state may lack"  # A backup says so if the markers of a commit are late.


def directory(stage: Stage) -> str:
    """All backups of a run have one directory, so that each builds on the previous one."""
    return os.path.join(stage.directory, "backup")


def back_up(stage: Stage, beside: Callable[[], None] = lambda: None) -> int:
    """Calls `beside` while a backup runs, and returns the moment at which that has begun. A backup
    that reports a doubt is repeated, as it advises."""
    def run() -> harness.Outcome:
        return stage.lnc("backup", directory(stage), "--strict", "--keep", 2,
                         codes=(0, UNAVAILABLE, INCOMPLETE))

    def is_complete(outcome: harness.Outcome) -> bool:
        if outcome.code == UNAVAILABLE or DOUBT in outcome.errors:
            return False
        if outcome.code == INCOMPLETE and not outcome.json_lines()[0]["passed_over"]:
            raise AssertionError(f"the backup names no reason for its exit code: {outcome}")
        return True

    def repeat() -> bool:
        if not is_complete(outcome := run()):
            raise NotYet(outcome)
        return True

    moment = stage.history.moment
    with ThreadPoolExecutor(1) as pool:
        first = pool.submit(run)
        beside()
    if not is_complete(first.result()):
        stage.note(f"  the backup is repeated after {first.result()}")
        wait_for(repeat, what="a backup is complete", **RETRYING)
    stage.verify_positions()  # Before the backup, this would wait for the markers in its place.
    return moment


def restore(stage: Stage, site: Site, topics: list[Topic], *words: object) -> None:
    """Restores topics that the site lacks. A client may have created one of them just before, with
    Kafka's defaults; such a topic can take only a partition that begins at 0."""
    for topic in topics:
        if not topic.deletes and stage.random.random() < 0.5:
            stage.note(f"  a client creates {topic.name}")
            site.create_topic(topic.name, len(topic.logs), {})
    command = ("restore", directory(stage), *(f"--topic={each.name}" for each in topics), *words)
    if site.lnc(*command, codes=(0, UNAVAILABLE)).code != 0:
        site.insist(*command, "--resume")
    for topic in topics:
        site.require_settings(topic.name, topic)


def verify_copy(site: Site, name: str, log: model.Log, due: Callable[[model.Record], bool]) -> None:
    require(f"the copy {name} of {log}", model.confirmed(
        lambda: log.judge_copy(site.view(name, log.partition), time.time(), due)))


@step(2)
def back_up_and_restore(stage: Stage) -> None:
    """Transactions are open when the backup begins, and others commit while it runs."""
    moment = back_up(stage, lambda: stage.meanwhile(40))
    topics = [*stage.topics.values(), stage.input]
    restore(stage, stage.spare, topics, *ONE_NODE)
    positions = {job.name: stage.spare.position(job.name) for job in stage.jobs}
    stage.note(f"  restored offsets: {positions}")
    require("the restored offsets", stage.history.judge_positions(positions, moment))
    for log in stage.logs():
        verify_copy(stage.spare, log.topic, log, stage.history.due(moment, positions))
    for topic in topics:
        stage.spare.delete_topic(topic.name)


@step(1)
def restore_in_place(stage: Stage) -> None:
    """Replaces a topic with its backup. The model stays, so the next steps judge the result."""
    topic = stage.any_topic()
    stage.note(f"  {topic.name}")
    stage.end_all()
    stage.wait_markers()
    back_up(stage)
    stage.remove_topic(topic)
    restore(stage, stage, [topic])
    for log in topic.logs:
        stage.verify(log)


@step(2)
def export_and_import(stage: Stage) -> None:
    # An import keeps a start above 0 only in a topic with one partition.
    log = stage.any_log(lambda topic: len(topic.logs) == 1 or not topic.deletes)
    stage.note(f"  {log}")
    path = os.path.join(stage.directory, "export.lnct")
    stage.wait_markers()
    stage.insist("export", log.topic, "--partition", log.partition, "-o", path)
    stage.spare.lnc("import", path, "--topic", "imported", *ONE_NODE)
    stage.spare.require_settings("imported", stage.topics[log.topic])
    verify_copy(stage.spare, "imported", log, lambda _: True)
    stage.spare.delete_topic("imported")
    os.remove(path)
