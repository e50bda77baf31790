"""The operator changes ACLs and users on either side, and pastes the commands of status."""

from tests.kafka.raw_line import ALLOW, DENY, LITERAL, PREFIXED, TOPIC, acl
from tests.procedures import checks, preconditions
from tests.procedures.checks import GUEST, OPERATIONS, PASSWORD, TEAM
from tests.procedures.installation import TOPICS
from tests.procedures.model import MIRRORED, OWN, SOURCE, TARGET, applies
from tests.procedures.stage import Stage, step
from tests.system.lib.waiting import wait_for

RESOURCES = (("*", LITERAL), ("shop-", PREFIXED), *((each, LITERAL) for each in TOPICS))


def any_acl(stage: Stage, name: str, pattern: int = LITERAL, permission: int = ALLOW) -> tuple:
    return acl(stage.random.choice(TEAM), stage.random.choice(OPERATIONS), TOPIC, name, pattern,
               permission=permission)


def team_grants(acls: set[tuple]) -> list[tuple]:
    return sorted(each for each in acls
                  if each[3].removeprefix("User:") in TEAM and each[6] == ALLOW)


def set_source_acls(stage: Stage, acls: set[tuple]) -> None:
    """Changes the source's ACLs, which must leave the rights on own topics as they are."""
    model = stage.model
    for entry in sorted(acls - model.acls):
        stage.note(f"source: creates the ACL {entry}")
        stage.source.grant(entry)
    for entry in sorted(model.acls - acls):
        stage.note(f"source: deletes the ACL {entry}")
        stage.source.revoke(entry)
    model.set_acls(acls)
    if own := model.topics_in(OWN):
        stage.wait_copied()
        checks.rights(stage.target, model, own)


@step(3)
def grant_at_source(stage: Stage, resource: tuple[str, int] | None = None) -> None:
    entry = any_acl(stage, *(resource or stage.random.choice(RESOURCES)))
    set_source_acls(stage, stage.model.acls | {entry})


@step()
def revoke_at_source(stage: Stage, entry: tuple | None = None) -> None:
    """A user loses an operation. On own topics it does so only by the printed commands."""
    model = stage.model
    if not team_grants(model.acls):
        stage.play("grant_at_source")
    entry = entry or stage.random.choice(team_grants(model.acls))
    revoked = {each for each in model.acls if each[3:] == entry[3:]}
    set_source_acls(stage, model.acls - revoked)
    for topic in model.topics_in(OWN):
        topic.own_acls -= revoked
    if model.link:
        stage.align_rights()


@step()
def clean_up_source(stage: Stage) -> None:
    """A team removes its ACL at the source after the cut-over of its topic."""
    topic = preconditions.mirrored_topic(stage)
    if not any(applies(each, topic.name) for each in team_grants(stage.model.acls)):
        stage.play("grant_at_source", (topic.name, LITERAL))
    stage.play("cut_over", [topic])
    revoke_at_source(stage, stage.random.choice(team_grants(topic.own_acls)))


@step()
def deny_at_source(stage: Stage) -> None:
    """Replaces the DENYs of mirrored topics by a new one on any topic."""
    preconditions.link(stage)
    model = stage.model
    topic = model.topics[stage.random.choice(TOPICS)]
    entry = any_acl(stage, topic.name, permission=DENY)
    lifted = {each for each in model.acls
              if each[6] == DENY and model.topics[each[1]].state in MIRRORED}
    set_source_acls(stage, model.acls - lifted | {entry})
    if topic.state == OWN:
        topic.own_acls.add(entry)
        stage.align_rights()


def grant_to_guest(stage: Stage, topic: str) -> tuple:
    entry = acl(GUEST, stage.random.choice(OPERATIONS), TOPIC, topic)
    stage.note(f"target: creates the ACL {entry}")
    stage.target.grant(entry)
    return entry


@step(needs_source=False)
def grant_on_own_topic(stage: Stage) -> None:
    topic = preconditions.own_topic(stage)
    topic.own_acls.add(grant_to_guest(stage, topic.name))


@step()
def grant_on_mirrored_topic(stage: Stage) -> None:
    """The sides now decide differently, so status must print the command that ends this."""
    grant_to_guest(stage, preconditions.mirrored_topic(stage).name)
    stage.align_rights()


def existing_users(stage: Stage, side: str) -> list[str]:
    return [name for name, (_, exists) in stage.model.users[side].items() if exists]


def set_user(stage: Stage, side: str, name: str) -> None:
    password = stage.unique(PASSWORD)
    stage.lnc("user", "set", name, "--from", "-", side=side, stdin=f"{password}\n".encode())
    stage.model.set_user(side, name, password, exists=True)


def remove_user(stage: Stage, side: str, name: str) -> None:
    stage.lnc("user", "remove", name, side=side)
    stage.model.set_user(side, name, stage.model.users[side][name][0], exists=False)


@step(2, sources=("lance",))
def set_user_at_source(stage: Stage) -> None:
    """Creates a user, or changes a password."""
    names = [*existing_users(stage, SOURCE), stage.unique("user")]
    set_user(stage, SOURCE, stage.random.choice(names))


@step(sources=("lance",))
def remove_user_at_source(stage: Stage) -> None:
    """If users no longer follow, the target keeps the user, and status must name it."""
    preconditions.link(stage)
    if not existing_users(stage, SOURCE):
        stage.play("set_user_at_source")
    name = stage.random.choice(existing_users(stage, SOURCE))
    remove_user(stage, SOURCE, name)
    if name in existing_users(stage, TARGET):
        stage.verify()
        notes = wait_for(lambda: [each for each in stage.notes() if name in each],
                         what=f"status names the removed user {name}", seconds=stage.timeout)
        if stage.paste(notes):
            stage.model.set_user(TARGET, name, stage.model.users[TARGET][name][0], exists=False)
        else:
            remove_user(stage, TARGET, name)


@step(needs_source=False)
def set_user_at_target(stage: Stage) -> None:
    set_user(stage, TARGET, stage.unique("user"))


@step()
def remove_user_at_target(stage: Stage) -> None:
    """The user leaves after the takeover. A new topic at the old site must not restore it."""
    preconditions.mirrored_topic(stage)
    name = stage.unique("user")
    set_user(stage, SOURCE if stage.from_lance else TARGET, name)
    stage.verify()
    stage.play(stage.random.choice(("fail_over", "cut_over_in_waves")))
    remove_user(stage, TARGET, name)
    stage.play("add_topic")
