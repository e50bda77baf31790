"""Each function plays the steps that lead to a state, so that every order of steps is valid."""

from tests.procedures.installation import TOPICS
from tests.procedures.model import (FOLLOWING, MIRRORED, OWN, SOURCE, TARGET, UNCOPIED, Application,
                                    Topic)
from tests.procedures.stage import Stage


def link(stage: Stage) -> None:
    if not stage.model.link:
        stage.play("create_link")


def link_without_failover(stage: Stage) -> None:
    if stage.model.link and stage.model.link.has_failed_over:
        stage.play("recreate_link")
    link(stage)


def _prefer(stage: Stage, names: tuple[str, ...], *states: str) -> Topic:
    topics = [stage.model.topics[each] for each in names]
    return stage.random.choice([each for each in topics if each.state in states] or topics)


def mirrored_topic(stage: Stage, names: tuple[str, ...] = TOPICS) -> Topic:
    """Returns one of these topics, following or forwarding."""
    link_without_failover(stage)
    topic = _prefer(stage, names, *MIRRORED)
    if topic.state == UNCOPIED:
        stage.play("widen_link", [topic])
    elif topic.state == OWN:
        stage.play("return_topic", topic)
    return topic


def forwarding_topic(stage: Stage) -> Topic:
    topic = mirrored_topic(stage)
    if topic.state == FOLLOWING:
        stage.play("forward", topic)
    return topic


def own_topic(stage: Stage) -> Topic:
    link(stage)
    topic = _prefer(stage, TOPICS, OWN)
    if topic.state != OWN:
        topic = mirrored_topic(stage)
        stage.play("cut_over", [topic])
    return topic


def application_at(stage: Stage, side: str) -> Application:
    link(stage)
    everyone = stage.model.applications
    chosen = stage.random.choice([each for each in everyone if each.side == side] or everyone)
    if chosen.side != side:
        stage.play({SOURCE: "restart_at_source", TARGET: "move_application"}[side], chosen)
    return chosen
