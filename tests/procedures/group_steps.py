"""Applications consume, migrate and roll back, and the operator changes their groups."""

from tests.kafka.mirror_sites import LOADING, NOT_READY
from tests.procedures import checks, clients, preconditions
from tests.procedures.installation import ORDERS
from tests.procedures.model import MIRRORED, OWN, SOURCE, TARGET, Application
from tests.procedures.stage import LINK, Stage, step
from tests.system.lib.waiting import wait_for


@step(3, needs_source=False)
def consume(stage: Stage) -> None:
    """Some applications stop afterwards, as nightly jobs do."""
    for each in stage.model.applications:
        stage.consume(each)
        if stage.random.random() < 0.3:
            stage.stop(each)


@step(3)
def move_application(stage: Stage, application: Application | None = None) -> None:
    """In a rolling restart, the new instance tries to join while the old one still commits."""
    application = application or preconditions.application_at(stage, SOURCE)
    if application.must_wait():
        stage.start(application)
        error = wait_for(stage.new_consumer(application, TARGET).try_join,
                         lambda code: code not in NOT_READY, what="the coordinator responds")
        assert error == LOADING, (f"{application.group} has a member at the source, and JoinGroup "
                                  f"at the target gets {error}")
        stage.consume(application)
    stage.stop(application)
    application.side, application.follows = TARGET, False
    stage.consume(application)


@step()
def restart_at_source(stage: Stage, application: Application | None = None) -> None:
    """The application resumes at the source's offsets, and the target must follow these again."""
    application = application or preconditions.application_at(stage, TARGET)
    stage.stop(application)
    application.side = SOURCE
    application.follows = bool(application.partitions(*MIRRORED)) and not application.settled()
    stage.consume(application)


@step(2)
def roll_back_application(stage: Stage) -> None:
    """The command refuses a group that runs, or that has read beyond a fork."""
    preconditions.link_without_failover(stage)
    application = preconditions.application_at(stage, TARGET)
    command = ("mirror", "rollback", LINK, application.group)
    stage.consume(application)
    stage.lnc(*command, code=1)
    stage.stop(application)
    for topic in application.topics:
        if topic.state == OWN:
            stage.lnc(*command, code=1)
            stage.play("return_topic", topic)
    stage.lnc(*command)
    application.offsets[SOURCE] |= application.offsets[TARGET]
    restart_at_source(stage, application)


def rewind(stage: Stage, side: str) -> None:
    application = preconditions.application_at(stage, side)
    stage.start(application)
    for each in application.assignment():
        offset = application.offsets[side][each] - stage.random.randint(1, 5)
        stage.commit(application, each, max(offset, *each.start.values()))


@step()
def rewind_at_source(stage: Stage) -> None:
    rewind(stage, SOURCE)


@step(needs_source=False)
def rewind_at_target(stage: Stage) -> None:
    rewind(stage, TARGET)


@step()
def delete_group_at_source(stage: Stage) -> None:
    topic = preconditions.mirrored_topic(stage)
    job, partition = Application(stage.unique("app-job"), [topic]), topic.partitions[0]
    stage.consume(job)
    stage.stop(job)
    stage.eventually(checks.offset, stage.target, TARGET, job, partition)
    clients.delete_group(stage.source, job.group)
    job.offsets[TARGET].clear()
    stage.eventually(checks.offset, stage.target, TARGET, job, partition)


@step()
def commit_beside_transaction(stage: Stage) -> None:
    """A busy exactly-once job always has a pending offset. Its committed ones must be copied."""
    preconditions.mirrored_topic(stage, (ORDERS,))
    application = preconditions.application_at(stage, SOURCE)
    producer = stage.source.producer(stage.unique("transaction"))
    assert producer.send_offset(application.group, ORDERS, 0) == 0
    stage.consume(application)
    for each in application.partitions(*MIRRORED):
        stage.eventually(checks.offset, stage.target, TARGET, application, each)
    assert producer.abort() == 0
    producer.close()
