"""Compares what clients get from the clusters with the model. Each check makes one attempt, and
raises AssertionError with the harm that it has found."""

import contextlib

from tests.kafka.mirror_sites import Endpoint, Site
from tests.kafka.raw_line import Line
from tests.procedures import clients
from tests.procedures.model import Application, Model, Partition, Topic

# These users exist for the whole run. Only the target grants rights to GUEST.
TEAM, GUEST, PASSWORD = ("ann", "bob"), "guest", "open-sesame"
OPERATIONS = ("Read", "Write")


def connect(site: Site) -> contextlib.closing[Line]:
    return contextlib.closing(Line(site.cluster[1].client_address))


def records(site: Endpoint, side: str, topic: Topic) -> None:
    for each in topic.partitions:
        each.validate(side, [(at, value) for at, _, value in site.records(topic.name, each.number)])


def settings(site: Endpoint, side: str, topic: Topic) -> None:
    for name, value in topic.settings[side].items():
        found = clients.setting(site, topic.name, name)
        assert found == value, f"{topic.name} at the {side} has {name}={found}, not {value}"


def offset(site: Endpoint, side: str, application: Application, partition: Partition) -> None:
    error, found = site.uncommitted.group_offset(application.group, partition.topic.name,
                                                 partition.number)
    assert error == 0, f"OffsetFetch of {application.group} at the {side} failed with {error}"
    application.validate(side, partition, found)


def rights(target: Site, model: Model, topics: list[Topic]) -> None:
    wrong = []
    for user in (*TEAM, GUEST):
        with connect(target) as line:
            assert line.log_in(user, PASSWORD), f"{user} cannot log in at the target"
            for topic in (each for each in topics if each.has_known_rights):
                for operation in OPERATIONS:
                    found = clients.is_authorized(line, operation, topic.name)
                    if found != model.allows(user, operation, topic):
                        wrong.append(f"{user} has {'gained' if found else 'lost'} {operation} on "
                                     f"{topic.name} ({topic.state})")
    assert not wrong, f"at the target, {'; '.join(wrong)}"


def users(target: Site, expected: dict[str, tuple[str, bool]]) -> None:
    for name, (password, exists) in expected.items():
        with connect(target) as line:
            assert line.log_in(name, password) == exists, (
                f"{name} cannot log in at the target" if exists
                else f"the removed user {name} logs in at the target")
