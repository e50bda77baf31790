"""The source is lost, returns, and takes its topics back."""

from tests.kafka.mirror_sites import fence
from tests.kafka.raw_line import DENY
from tests.procedures import preconditions
from tests.procedures.installation import ORDERS, PAYMENTS
from tests.procedures.model import MIRRORED, OWN, SOURCE, TARGET, UNCOPIED
from tests.procedures.stage import LINK, Stage, step
from tests.system.lib.waiting import wait_for


@step()
def fail_over(stage: Stage) -> None:
    """In half of the failovers, the source has acknowledged records that the copy lacks."""
    model = stage.model
    lagging = preconditions.mirrored_topic(stage, (ORDERS, PAYMENTS))
    if uncopied := model.topics_in(UNCOPIED):
        stage.play("widen_link", uncopied)
    stage.stop(*model.applications)
    lost = stage.new_values() if stage.random.random() < 0.5 else []
    if lost:
        stage.note(f"only the source gets {len(lost)} records of {lagging.name}")
        stage.target.kill()
        stage.source.write(lagging.name, lost, keys=lost)
    stage.source.kill()
    stage.source_runs = False
    if lost:
        stage.target.start()
    topics = model.topics_in(*MIRRORED)
    stage.operate("failover", topics)
    for topic in topics:
        model.fork(topic)
    lagging.partitions[0].lost = lost
    model.link.has_failed_over = True
    for each in model.applications:
        each.side, each.follows = TARGET, False
        stage.consume(each)


@step(needs_source=False)
def restart_source(stage: Stage) -> None:
    """The link must fence the old site, and `missing` must print what the failover has lost."""
    if stage.source_runs:
        stage.play("fail_over")
    stage.source.start()
    stage.source_runs = True
    topics = stage.model.topics_in(OWN)
    wait_for(stage.source.acls, {fence(each.name) for each in topics}.issubset,
             what="the old site is fenced", seconds=stage.timeout, retry_on=AssertionError)
    for topic in topics:
        lost = [(each.number, offset, value) for each in topic.partitions
                for offset, value in enumerate(each.lost, each.fork)]
        printed = wait_for(lambda topic=topic: stage.target.missing(LINK, topic.name),
                           lambda _: True, retry_on=AssertionError, seconds=stage.timeout)
        assert printed == lost, f"{topic.name} has lost {lost}, and `missing` prints {printed}"


def take_everything_over(stage: Stage) -> None:
    if topics := stage.model.topics_in(*MIRRORED):
        stage.play("cut_over", topics)
    for each in stage.model.applications:
        if each.side == SOURCE:
            stage.play("move_application", each)


def mirror_back(stage: Stage) -> None:
    """The old LANCE follows the new one, and takes over. The two keep these roles afterwards."""
    stage.lnc("mirror", "delete", LINK, "--yes")
    for name in stage.model.topics:
        stage.lnc("topic", "delete", name, "--yes", side=SOURCE)
    for entry in stage.source.acls():
        if entry[6] == DENY:
            stage.source.revoke(entry)
    stage.source, stage.target = stage.target, stage.source
    stage.note("source and target have changed places", shown=True)
    # The model has checked the decisions of these ACLs. Their form is the product's choice.
    stage.model.swap_sides(set(stage.source.acls()))
    stage.play("create_link", True)
    take_everything_over(stage)


def return_to_kafka(stage: Stage) -> None:
    for topic in stage.model.topics_in(OWN):
        stage.operate("return", [topic], "--force", *["--renumber"] * bool(topic.partitions[0].lost))
        stage.model.give_back(topic)
    stage.play("delete_link")
    stage.play("consume")


@step()
def fail_back(stage: Stage) -> None:
    if not (stage.model.link and stage.model.link.has_failed_over):
        stage.play("restart_source")
    take_everything_over(stage)
    for each in stage.model.applications:
        stage.consume(each)
        stage.stop(each)
    if stage.from_lance:
        mirror_back(stage)
    else:
        return_to_kafka(stage)
