"""The operator changes settings and retention on either side."""

from tests.procedures import clients, preconditions
from tests.procedures.installation import ARCHIVE, AUDIT, ORDERS, PAYMENTS
from tests.procedures.model import MIRRORED, OWN, SOURCE, TARGET, Topic
from tests.procedures.stage import Stage, step
from tests.system.lib.waiting import wait_for

SHORT_RETENTION_MS = "1000"


def alter(stage: Stage, side: str, topic: Topic, name: str, value: str) -> None:
    stage.note(f"{side}: {topic.name} gets {name}={value}")
    error = clients.alter_setting(stage.site(side), topic.name, name, value)
    assert error == 0, f"{name}={value} for {topic.name} at the {side} failed with {error}"
    topic.settings[side][name] = value
    if topic.state != OWN:
        topic.settings[TARGET][name] = value


def any_setting(stage: Stage) -> tuple[str, str]:
    return "max.message.bytes", str(stage.random.randint(500_000, 1_000_000))


def wait_for_retention(stage: Stage) -> None:
    """Waits until the target's retention has deleted a record that is newer than all others."""
    stage.wait_copied()
    witness = stage.unique("witness")
    stage.target.create(witness, settings={"retention.ms": SHORT_RETENTION_MS})
    stage.target.write(witness, [b"expires"])
    wait_for(lambda: stage.target.start_of(witness), what="retention runs at the target")
    clients.delete_topic(stage.target, witness)


@step()
def alter_at_source(stage: Stage) -> None:
    for topic in stage.model.topics.values():
        alter(stage, SOURCE, topic, *any_setting(stage))


@step(needs_source=False)
def alter_at_target(stage: Stage) -> None:
    """Only an own topic accepts the change."""
    alter(stage, TARGET, preconditions.own_topic(stage), *any_setting(stage))
    for topic in stage.model.topics_in(*MIRRORED):
        error = clients.alter_setting(stage.target, topic.name, *any_setting(stage))
        assert error != 0, f"{topic.name} is {topic.state}, and accepts a setting"


@step()
def trim_at_source(stage: Stage) -> None:
    """The source deletes what all applications have read, and the copy must do the same."""
    topic = preconditions.mirrored_topic(stage, (ORDERS, PAYMENTS))
    partition = stage.random.choice(topic.partitions)
    start = min(offsets[partition] for each in stage.model.applications if topic in each.topics
                for offsets in each.offsets.values())
    stage.note(f"source: deletes the records before {partition}/{start}")
    stage.source.trim(topic.name, start, partition.number)
    partition.start = {SOURCE: start, TARGET: start}
    wait_for(lambda: stage.target.start_of(topic.name, partition.number), equals=start,
             what=f"the copy of {partition} starts where the source does", seconds=stage.timeout)


@step(sources=("lance",))
def keep_for_at_source(stage: Stage) -> None:
    """From now on, only --keep-for protects the topic's records, also after a cut-over."""
    topic = preconditions.mirrored_topic(stage, (AUDIT,))
    stage.write(topic)
    stage.lnc("topic", "set", AUDIT, "--keep-for", ARCHIVE, side=SOURCE)
    alter(stage, SOURCE, topic, "retention.ms", SHORT_RETENTION_MS)
    wait_for_retention(stage)


@step()
def keep_for_at_target(stage: Stage) -> None:
    """The copy keeps the group's unread records when the source deletes them."""
    topic = preconditions.mirrored_topic(stage, (AUDIT,))
    (partition,) = topic.partitions
    stage.lnc("topic", "set", AUDIT, "--keep-for", ARCHIVE)
    stage.wait_copied()
    partition.start[SOURCE] = len(partition.values)
    stage.source.trim(AUDIT, partition.start[SOURCE])
    stage.write(topic)
    wait_for_retention(stage)


@step(sources=("kafka",))
def limit_size_at_source(stage: Stage) -> None:
    """Kafka keeps its active segment, which has all records, beyond retention.bytes."""
    topic = preconditions.mirrored_topic(stage, (PAYMENTS,))
    alter(stage, SOURCE, topic, "retention.bytes", "100")
    stage.write(topic)
    wait_for_retention(stage)
