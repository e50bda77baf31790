"""Topics change their state in a planned migration, while producers write."""

import collections

from tests.procedures import preconditions
from tests.procedures.clients import SteadyProducer
from tests.procedures.model import FOLLOWING, FORWARDING, MIRRORED, SOURCE, TARGET, Topic
from tests.procedures.stage import Stage, step


def record_writes(stage: Stage, side: str, topic: Topic, *producers: SteadyProducer) -> None:
    """Requires each record of these producers, and takes only their interleaving from the log."""
    partition = topic.partitions[0]
    failed = [f"{each.name} has failed {len(each.errors)} of {len(each.sent)} records, first with "
              f"{each.errors[0]!r}" for each in producers if each.errors]
    assert not failed, f"in the cut-over of {topic.name}, {'; '.join(failed)}"

    def attempt() -> None:
        stored = [value for at, _, value in stage.site(side).records(topic.name)
                  if at >= len(partition.values)]
        counts = collections.Counter(stored)
        for each in producers:
            for value in each.sent:
                count = counts.pop(value, 0)
                assert count == 1 or (count > 1 and value in each.retried), (
                    f"{partition} has the record {value!r} {count} times")
        assert not counts, f"{partition} has records that no producer has sent: {counts}"
        partition.values += stored

    stage.eventually(attempt)


@step()
def forward(stage: Stage, topic: Topic | None = None) -> None:
    topic = topic or preconditions.mirrored_topic(stage)
    stage.operate("forward", [topic])
    topic.state = FORWARDING
    stage.write(topic)


@step()
def undo_forward(stage: Stage, topic: Topic | None = None) -> None:
    topic = topic or preconditions.forwarding_topic(stage)
    stage.operate("forward", [topic], "--undo")
    topic.state = FOLLOWING
    stage.write(topic)


@step(2)
def cut_over(stage: Stage, wave: list[Topic] | None = None) -> None:
    """Cuts over one wave. The producers have stopped, so --force saves the watch for them."""
    if not wave:
        preconditions.mirrored_topic(stage)
        topics = stage.model.topics_in(*MIRRORED)
        wave = stage.random.sample(topics, min(len(topics), stage.random.randint(1, 2)))
    for topic in wave:
        stage.write(topic)
    stage.operate("cutover", wave, "--force")
    for topic in wave:
        stage.model.fork(topic)
        stage.write(topic)


@step()
def cut_over_in_waves(stage: Stage) -> None:
    preconditions.mirrored_topic(stage)
    while stage.model.topics_in(*MIRRORED):
        stage.play("cut_over")
        stage.play("consume")


@step(2)
def cut_over_with_producers(stage: Stage) -> None:
    """One producer has acks=0, and one has Sarama's defaults. Neither may fail a record."""
    topic = preconditions.forwarding_topic(stage)
    stage.write(topic)
    with (SteadyProducer(stage.target, topic.name, stage.unique("no-acks"), acks=0) as first,
          SteadyProducer(stage.target, topic.name, stage.unique("few-retries"), acks=1,
                         retries=3) as second):
        stage.operate("cutover", [topic])
        first.wait_sent(3)
        second.wait_sent(3)
    record_writes(stage, TARGET, topic, first, second)
    stage.model.fork(topic)
    topic.partitions[0].fork = stage.source.end(topic.name)
    stage.write(topic)


@step()
def forget_producer(stage: Stage) -> None:
    """A slow producer still writes to the source, so the cut-over must fail and not fence it."""
    topic = preconditions.mirrored_topic(stage)
    with SteadyProducer(stage.source, topic.name, stage.unique("forgotten"), acks=-1,
                        pause=3) as producer:
        stage.wait_copied()
        producer.wait_sent(1)
        printed = stage.operate("cutover", [topic], code=None)
        producer.wait_sent(1)
    record_writes(stage, SOURCE, topic, producer)
    assert "still_written" in printed, f"the cut-over does not name its cause: {printed}"
    stage.write(topic)


@step()
def return_topic(stage: Stage, topic: Topic | None = None) -> None:
    preconditions.link_without_failover(stage)
    topic = topic or preconditions.own_topic(stage)
    readers = [each for each in stage.model.applications if topic in each.topics]
    for each in readers:
        # An application that has left commits behind would have two valid positions afterwards.
        if each.side == SOURCE and any(each.offsets[SOURCE][at] != each.offsets[TARGET][at]
                                       for at in topic.partitions):
            stage.play("move_application", each)
    stage.stop(*(each for each in readers if each.side == TARGET))
    stage.operate("return", [topic], "--force")
    stage.model.give_back(topic)
    stage.model.follow_access()
    stage.align_rights()
    stage.write(topic)
