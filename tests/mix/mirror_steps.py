"""The stage is the source of a mirror in one step, and mirrors the spare node in the other."""

import contextlib
import os
import time

from tests.kafka import raw_transactions as kafka
from tests.mix import backup_steps, model, node_steps
from tests.mix.client_steps import new_pairs, note_batch
from tests.mix.stage import (FOR_EVER, HANG_SECONDS, NOT_FOUND, RETRYING, NotYet, Site, Stage,
                             Topic, require, step, succeed)
from tests.system.lib.waiting import wait_for

FAILED = node_steps.FAILED
PATIENCE = ("--timeout", f"{HANG_SECONDS // 3}s")


def follow(site: Site, link: str, source: Site, topic: str) -> None:
    """An attempt with an unknown outcome may have created the link."""
    def attempt() -> bool:
        made = site.lnc("mirror", "create", link, "--from", source.servers, "--topics", topic,
                        codes=range(7))
        if made.code != 0 and f'"{link}"' not in site.insist("mirror", "list").text:
            raise NotYet(made)
        return True

    wait_for(attempt, what=f"the link {link} exists", **RETRYING)


def wait_copied(site: Site, link: str, topic: Topic) -> None:
    """A mirror that is more than delete.retention.ms behind may stop, and then needs a recopy. On a
    slow machine the recopy may fail for the same reason, which the next attempt finds."""
    def attempt() -> bool:
        waited = site.lnc("mirror", "status", link, "--wait", *PATIENCE, codes=range(7))
        if waited.code == 0:
            return True
        for status in site.insist("mirror", "list").json_lines()[0]["topics"]:
            if (status["row"]["name"], status["row"]["state"]) == (topic.name, "stopped"):
                if not topic.compacted or status["trouble"]["cause"] != "compaction_overtook":
                    raise AssertionError(f"the mirror has stopped: {status}")
                site.insist("mirror", "recopy", link, topic.name, "--yes", *PATIENCE,
                            codes=(0, FAILED))
        raise NotYet(waited)

    wait_for(attempt, what=f"{link} has copied {topic.name}", **RETRYING)


def verify(site: Site, log: model.Log) -> None:
    wait_for(lambda: site.start_of(log.topic, log.partition), lambda start: start >= log.start,
             what=f"the mirror of {log} begins at {log.start}", **RETRYING)
    site.wait_stable(log.topic, log.partition, log.stable_end())
    require(f"the mirror of {log}", model.confirmed(
        lambda: log.judge(site.view(log.topic, log.partition), time.time())))


@step(1)
def mirror_to_another_site(stage: Stage) -> None:
    """The mirror must show what the topic shows, also with open transactions and after a kill."""
    topic, other = stage.any_topic(), Site(1)
    stage.note(f"  {topic.name}")
    with contextlib.closing(other):
        other.lance.start()
        follow(other, "stage", stage, topic.name)
        stage.meanwhile(30)
        other.cluster.restart()
        stage.meanwhile(30)
        stage.wait_markers()
        wait_copied(other, "stage", topic)
        other.require_settings(topic.name, topic)
        for log in topic.logs:
            verify(other, log)


def write(stage: Stage, producer: kafka.Producer, log: model.Log) -> None:
    """Writes some transactions, of which the last one commits."""
    for commit in (*(stage.random.random() < 0.6 for _ in range(3)), True):
        pairs, sent_at, transaction = new_pairs(stage, False), time.time(), model.Transaction()
        succeed(f"Produce to {log}", producer.send(
            log.topic, [value for _, value in pairs], log.partition, [key for key, _ in pairs]))
        note_batch(stage, log, producer.offset, pairs, transaction, sent_at)
        succeed(f"EndTxn in {log}", producer.end(commit))
        stage.history.end(transaction, commit)


def writer(site: Site, name: str, protocol: int) -> contextlib.closing[kafka.Producer]:
    producer = kafka.Producer(site.servers, name, protocol, seconds=HANG_SECONDS)
    return contextlib.closing(producer.start())


@step(1)
def move_a_topic_here(stage: Stage) -> None:
    """The mirrored topic is moved, restarted and saved while it follows, and is then cut over."""
    name, protocol = f"moved-{stage.serial()}", stage.random.randint(1, 2)
    topic = Topic(name, {"cleanup.policy": "delete"} | FOR_EVER, 1)
    (log,) = topic.logs
    stage.spare.create_topic(name, 1, topic.settings)
    with writer(stage.spare, name, protocol) as producer:
        write(stage, producer, log)
        follow(stage, name, stage.spare, name)
        wait_copied(stage, name, topic)
        stage.require_settings(name, topic)
        if len(stage.lance.numbers) in node_steps.WITH_A_FREE_NODE:
            nodes = ",".join(map(str, stage.random.sample(stage.lance.numbers, 3)))
            stage.insist("cluster", "move", log, nodes, again=(FAILED,))
            write(stage, producer, log)
            stage.insist("cluster", "move", log, nodes, "--wait")
            node_steps.lead(stage, [log], stage.random.randrange(3))
        else:
            node_steps.restart_all(stage)
        write(stage, producer, log)
    stage.spare.wait_markers()
    wait_copied(stage, name, topic)
    stage.verify(log)
    saved = os.path.join(stage.directory, name + ".lnct")
    stage.insist("export", name, "-o", saved)
    moment = backup_steps.back_up(stage)

    stage.insist("mirror", "cutover", name, name, "--fence", "none", *PATIENCE)
    stage.insist("mirror", "delete", name, "--yes", codes=(0, NOT_FOUND))
    stage.spare.delete_topic(name)
    backup_steps.restore(stage, stage.spare, [topic], *backup_steps.ONE_NODE)
    stage.spare.lnc("import", saved, "--topic", "imported", *backup_steps.ONE_NODE)
    for copy in (name, "imported"):
        backup_steps.verify_copy(stage.spare, copy, log, stage.history.due(moment, {}))
        stage.spare.delete_topic(copy)
    with writer(stage, name, protocol) as producer:
        write(stage, producer, log)
    stage.verify(log)
    stage.delete_topic(name)
