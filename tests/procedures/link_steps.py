"""The operator creates, changes, checks and deletes the link."""

import time

from tests.kafka.mirror_sites import PATIENCE, fence
from tests.procedures import clients, preconditions
from tests.procedures.installation import DAY_SECONDS, ORDERS, TOPICS, create_topic
from tests.procedures.model import COPIED, FOLLOWING, MIRRORED, OWN, SOURCE, UNCOPIED, Link, Topic
from tests.procedures.stage import LINK, Stage, step

OPTIONAL = tuple(each for each in TOPICS if each != ORDERS)


def patterns(topics: list[Topic]) -> str:
    return ",".join(["late-*", *(each.name for each in topics if each.name in TOPICS)])


def require_check(stage: Stage, code: int, *names: str) -> None:
    """Requires this exit code of `status --check`, and the names in its output."""
    outcome = stage.target.lnc("mirror", "status", LINK, "--check", *PATIENCE, code=code)
    for name in names:
        assert name in outcome.text + outcome.errors, f"the check does not name {name}: {outcome}"


@step()
def create_link(stage: Stage, whole: bool = False, *flags: str) -> None:
    model = stage.model
    if model.link:
        stage.play("delete_link")
    left_out = [] if whole else stage.random.sample(OPTIONAL, stage.random.randint(0, 2))
    topics = [each for each in model.topics.values() if each.name not in left_out]
    words = ("mirror", "create", LINK, *stage.target.source_flags(stage.source), "--topics",
             patterns(topics), "--groups", "app-*", "--acls", *["--users"] * stage.from_lance)
    stage.lnc(*words, *flags, "--dry-run")
    stage.lnc(*words, *flags)
    model.link = Link()
    for topic in topics:
        model.copy(topic)
    model.follow_access()
    stage.align_rights()


@step()
def create_link_since(stage: Stage) -> None:
    """Only the compacted topic has older records, so the copy must be complete."""
    week_ago = time.gmtime(time.time() - 7 * DAY_SECONDS)
    create_link(stage, True, "--since", time.strftime("%Y-%m-%dT%H:%M:%SZ", week_ago))


@step()
def delete_link(stage: Stage) -> None:
    """Ends a rehearsal. The target keeps its groups, users and ACLs, and loses its topics."""
    preconditions.link(stage)
    model = stage.model
    stage.stop(*(each for each in model.applications if each.side != SOURCE))
    stage.lnc("mirror", "set", LINK, "--topics", "nothing", "--yes")
    for topic in model.topics_in(*MIRRORED):
        stage.lnc("topic", "delete", topic.name, "--yes")
    stage.lnc("mirror", "delete", LINK, "--yes")
    for topic in model.topics_in(OWN):
        stage.lnc("topic", "delete", topic.name, "--yes")
        stage.source.revoke(fence(topic.name))
    for topic in model.topics_in(*COPIED):
        model.delete_copy(topic)
        if topic.name not in TOPICS:
            clients.delete_topic(stage.source, model.topics.pop(topic.name).name)
    model.link = None
    for each in model.applications:
        each.side, each.follows = SOURCE, False


@step()
def recreate_link(stage: Stage) -> None:
    stage.play("delete_link")
    stage.play("consume")
    stage.play("create_link")


@step()
def widen_link(stage: Stage, topics: list[Topic] | None = None) -> None:
    model = stage.model
    preconditions.link_without_failover(stage)
    if not model.topics_in(UNCOPIED):
        stage.play("narrow_link")
    topics = topics or [stage.random.choice(model.topics_in(UNCOPIED))]
    for topic in topics:
        model.copy(topic)
    stage.lnc("mirror", "set", LINK, "--topics", patterns(model.topics_in(*COPIED)), "--yes")
    if deleted := [each for each in topics if each.name in model.link.deleted]:
        stage.operate("recopy", deleted)
    model.follow_access()
    stage.align_rights()


@step()
def narrow_link(stage: Stage) -> None:
    topic = preconditions.mirrored_topic(stage, OPTIONAL)
    if topic.state != FOLLOWING:
        stage.play("undo_forward", topic)
    stage.model.delete_copy(topic)
    stage.lnc("mirror", "set", LINK, "--topics", patterns(stage.model.topics_in(*COPIED)), "--yes")
    stage.lnc("topic", "delete", topic.name, "--yes")


@step()
def add_topic(stage: Stage) -> None:
    """The source gets a topic that the link's patterns select."""
    preconditions.link(stage)
    topic = create_topic(stage, stage.unique("late"))
    stage.write(topic)
    stage.model.copy(topic)


@step(3)
def check_status(stage: Stage) -> None:
    """The check passes unless a failover has left records at the source."""
    preconditions.link(stage)
    model = stage.model
    # An own group with a member at the source may count as split. A member there that reads an own
    # topic gets no more records, which the check reports too.
    stage.stop(*(each for each in model.applications
                 if each.side == SOURCE and (not each.must_wait() or each.partitions(OWN))))
    lost = [topic.name for topic in model.topics_in(OWN) if topic.partitions[0].lost]
    if model.topics_in(*MIRRORED) and not model.link.access_follows:
        lost.append("ceased to follow")
    stage.eventually(require_check, stage, 1 if lost else 0, *lost)
    groups = {each.group for each in model.applications}
    stage.target.wait_link(LINK, lambda link: groups <= {each["name"] for each in link["groups"]})


@step()
def forget_group(stage: Stage) -> None:
    """A group reads a topic of the link, and --groups does not select it."""
    topic, group = preconditions.mirrored_topic(stage), stage.unique("forgotten")
    stage.source.commit(group, topic.name, len(topic.partitions[0].values))
    stage.eventually(require_check, stage, 1, group)
    clients.delete_group(stage.source, group)
