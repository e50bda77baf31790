"""These steps remove records: by DeleteRecords, retention and compaction, and with their topic."""

import collections

from tests.kafka.raw import listed, text
from tests.kafka.raw_line import pack
from tests.mix import model
from tests.mix.stage import RETRYING, NotYet, Stage, final, step, succeed
from tests.system.lib.waiting import wait_for

DELETE_RECORDS = 21
OFFSET_OUT_OF_RANGE = 1


@step(4)
def delete_records(stage: Stage) -> None:
    """Moves the start to any record, also inside a batch or an open transaction, or to the end."""
    log = stage.any_log(lambda topic: topic.deletes)
    offsets = [*(offset for offset in log.records if offset >= log.start), log.end]
    offset = offsets[-1] if stage.random.random() < 0.15 else stage.random.choice(offsets)
    stage.note(f"  {log} before {offset}")
    partitions = listed([pack("iq", log.partition, offset)])
    body = listed([text(log.topic) + partitions]) + pack("i", 20_000)

    def attempt() -> bool:
        error, _ = stage.reader.ask_leader(log.topic, log.partition, (DELETE_RECORDS, 1, body),
                                           "iisiiq")
        if error == OFFSET_OUT_OF_RANGE:  # A new leader may not yet know what is committed.
            raise NotYet("the offset is out of range")
        succeed(f"DeleteRecords of {log}", error)
        return True

    wait_for(attempt, what=f"{log} begins at {offset}", **RETRYING)
    log.start = offset


@step(1)
def make_topic_again(stage: Stage) -> None:
    """Open transactions lose their records in the topic, and may write to its successor."""
    topic = stage.any_topic()
    stage.note(f"  {topic.name}")
    stage.remove_topic(topic)
    stage.make_topic(topic.name)


@step(1)
def suspend_compaction(stage: Stage) -> None:
    topic = stage.any_topic(lambda each: each.compacted)
    stage.note(f"  {topic.name}")
    stage.insist("topic", "set", topic.name, "--no-compact")
    stage.meanwhile()
    stage.insist("topic", "set", topic.name, "--compact")


def wait_compacted(stage: Stage, log: model.Log) -> None:
    def attempt() -> bool:
        records = stage.view(log.topic, log.partition).records
        keys = collections.Counter(key for _, key, _ in records)
        if repeated := [key for key, count in keys.items() if count > 1]:
            raise NotYet(f"these keys have several records: {repeated}")
        return True

    wait_for(attempt, what=f"{log} is compacted", **RETRYING)


@step(1)
def await_compaction(stage: Stage) -> None:
    """Lets a pass end, so that a fast machine too has compacted files for the next steps."""
    log = stage.any_log(lambda topic: topic.compacted and not topic.expires)
    stage.end_all()
    stage.verify(log)
    wait_compacted(stage, log)


@final
def compaction_and_retention_end(stage: Stage) -> None:
    for log in stage.logs():
        if log.max_age:
            wait_for(lambda log=log: not stage.view(log.topic, log.partition).records,
                     what=f"retention has emptied {log}", **RETRYING)
        elif log.compacted:
            wait_compacted(stage, log)
