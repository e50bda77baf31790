"""The model of a migration: the records, offsets, rights and users that each side must have.

It follows from the operator's commands and the clients' acknowledgements, and does no I/O.
"""

import dataclasses
from collections.abc import Iterable

from tests.kafka.raw_line import ALLOW, OPERATIONS, PREFIXED, TOPIC

SOURCE, TARGET = "source", "target"
UNCOPIED, FOLLOWING, FORWARDING, OWN = "uncopied", "following", "forwarding", "own"
MIRRORED = (FOLLOWING, FORWARDING)
COPIED = (*MIRRORED, OWN)


def applies(entry: tuple, topic: str) -> bool:
    resource, name, pattern = entry[:3]
    return resource == TOPIC and (
        topic.startswith(name) if pattern == PREFIXED else name in (topic, "*"))


def is_allowed(acls: Iterable[tuple], user: str, operation: str, topic: str) -> bool:
    """Decides as Kafka's authorizer does: a request needs an ALLOW, and no DENY."""
    return {entry[6] for entry in acls
            if applies(entry, topic) and entry[3] in (f"User:{user}", "User:*")
            and entry[5] in (OPERATIONS[operation], OPERATIONS["All"])} == {ALLOW}


class Partition:
    """The ledger of one partition. Each value is unique, and its index is its offset."""

    def __init__(self, topic: "Topic", number: int) -> None:
        self.topic, self.number = topic, number
        self.values: list[bytes] = []  # The log of the side that takes the writes.
        self.start = {SOURCE: 0, TARGET: 0}  # First offset that each side must keep.
        self.fork: int | None = None
        self.lost: list[bytes] = []  # Records that only the source has after a failover.

    def __repr__(self) -> str:
        return f"{self.topic.name}/{self.number}"

    def log(self, side: str) -> list[bytes]:
        return self.values if side == TARGET else self.values[:self.fork] + self.lost

    def validate(self, side: str, records: list[tuple[int, bytes]]) -> None:
        """`records` has the offset and value of all that a consumer gets at that side."""
        expected = list(enumerate(self.log(side)))
        wrong = sorted(set(records) - set(expected))
        assert not wrong, f"{self} at the {side} has records that the ledger lacks: {wrong[:5]}"
        kept = expected[self.start[side]:]
        missing = sorted(set(kept) - set(records))
        assert not missing, (f"{self} at the {side} lacks {len(missing)} of {len(kept)} "
                             f"acknowledged records, from offset {missing[0][0]} on")
        assert records == sorted(set(records)), f"{self} at the {side} repeats or reorders records"


class Topic:
    def __init__(self, name: str, partitions: int) -> None:
        self.name, self.state = name, UNCOPIED
        self.partitions = [Partition(self, each) for each in range(partitions)]
        self.settings: dict[str, dict[str, str]] = {SOURCE: {}, TARGET: {}}
        self.own_acls: set[tuple] = set()  # ACLs that decide at the target once the topic is own.
        self.has_known_rights = True


class Application:
    """A consumer group that runs at one side at a time."""

    def __init__(self, group: str, topics: list[Topic]) -> None:
        self.group, self.topics, self.side = group, topics, SOURCE
        self.offsets: dict[str, dict[Partition, int]] = {SOURCE: {}, TARGET: {}}
        self.committed_at_target: set[Partition] = set()
        self.follows = True  # Whether the link is known to treat the group as the source's.

    def partitions(self, *states: str) -> list[Partition]:
        return [each for topic in self.topics if topic.state in states for each in topic.partitions]

    def settled(self) -> list[Partition]:
        """Returns the partitions whose offsets at the target no link may overwrite."""
        return [each for each in self.partitions(OWN) if each in self.committed_at_target]

    def assignment(self) -> list[Partition]:
        if self.side == TARGET:
            return self.partitions(*COPIED)
        return [each for each in self.partitions(UNCOPIED, *COPIED) if each not in self.settled()]

    def must_wait(self) -> bool:
        """Returns whether the target must reject joins while the source has a member."""
        return self.follows and bool(self.partitions(*MIRRORED)) and not self.settled()

    def commit(self, partition: Partition, offset: int) -> None:
        self.offsets[self.side][partition] = offset
        if self.side == TARGET:
            self.committed_at_target.add(partition)
        elif partition.topic.state != UNCOPIED:
            self.offsets[TARGET][partition] = offset

    def validate(self, side: str, partition: Partition, offset: int) -> None:
        """`offset` is the response to OffsetFetch. Without one, a consumer starts at the end."""
        expected = self.offsets[side].get(partition, -1)
        if offset == expected:
            return
        resumed = len(partition.log(side)) if offset < 0 else offset
        raise AssertionError(
            f"{self.group} at the {side} {'repeats' if resumed < expected else 'skips'} "
            f"{abs(resumed - expected)} records of {partition}: its offset is {offset}, "
            f"not {expected}")


@dataclasses.dataclass
class Link:
    has_failed_over: bool = False
    access_follows: bool = True  # False once all topics have been own.
    has_missed_acls: bool = False  # Whether the source's ACLs have changed since then.
    deleted: set[str] = dataclasses.field(default_factory=set)  # Topics that need a recopy.


class Model:
    def __init__(self) -> None:
        self.topics: dict[str, Topic] = {}
        self.applications: list[Application] = []
        self.link: Link | None = None
        self.acls: set[tuple] = set()  # The source's ACLs, without fences.
        # Each user's last password, and whether the user still exists.
        self.users: dict[str, dict[str, tuple[str, bool]]] = {SOURCE: {}, TARGET: {}}

    def topics_in(self, *states: str) -> list[Topic]:
        return [each for each in self.topics.values() if each.state in states]

    def allows(self, user: str, operation: str, topic: Topic) -> bool:
        """Returns the decision that the target must make."""
        acls = topic.own_acls if topic.state == OWN else self.acls
        return is_allowed(acls, user, operation, topic.name)

    def copy(self, topic: Topic) -> None:
        topic.state, topic.has_known_rights = FOLLOWING, not self.link.has_missed_acls
        topic.settings[TARGET] = dict(topic.settings[SOURCE])
        for partition in topic.partitions:
            partition.start[TARGET] = partition.start[SOURCE]
            for each in self.applications:
                if partition in each.offsets[SOURCE]:
                    each.offsets[TARGET][partition] = each.offsets[SOURCE][partition]

    def delete_copy(self, topic: Topic) -> None:
        """Discards all that only the target has, as the end of a rehearsal does."""
        topic.state = UNCOPIED
        for partition in topic.partitions:
            partition.values, partition.fork, partition.lost = partition.log(SOURCE), None, []
            for each in self.applications:
                each.offsets[TARGET].pop(partition, None)
                each.committed_at_target.discard(partition)
        self.link.deleted.add(topic.name)
        self.link.access_follows &= bool(self.topics_in(*MIRRORED))

    def fork(self, topic: Topic) -> None:
        topic.state = OWN
        topic.own_acls = {each for each in self.acls if applies(each, topic.name)}
        for partition in topic.partitions:
            partition.fork = len(partition.values)
        self.link.access_follows &= bool(self.topics_in(*MIRRORED))

    def give_back(self, topic: Topic) -> None:
        """A return appends the target's records after those that only the source has."""
        topic.state = FORWARDING
        topic.settings[TARGET] = dict(topic.settings[SOURCE])
        for partition in topic.partitions:
            for each in self.applications:
                if each.side == TARGET and topic in each.topics:
                    if each.offsets[TARGET][partition] > partition.fork:
                        each.offsets[TARGET][partition] += len(partition.lost)
                    each.offsets[SOURCE][partition] = each.offsets[TARGET][partition]
            partition.values[partition.fork:partition.fork] = partition.lost
            partition.fork, partition.lost = None, []

    def follow_access(self) -> None:
        """Rights and users follow from now on. No promise covers a user that already differs
        between the sides, so the model forgets it."""
        self.link.access_follows, self.link.has_missed_acls = True, False
        for topic in self.topics_in(*MIRRORED):
            topic.has_known_rights = True
        for name, login in list(self.users[SOURCE].items()):
            if self.users[TARGET].setdefault(name, login) != login:
                del self.users[SOURCE][name], self.users[TARGET][name]

    def set_acls(self, acls: set[tuple]) -> None:
        """No promise covers a topic that appeared after the rights had stopped following."""
        self.acls = acls
        if self.link and not self.link.access_follows:
            self.link.has_missed_acls = True
            for topic in self.topics_in(*MIRRORED):
                topic.has_known_rights = False

    def set_user(self, side: str, name: str, password: str, exists: bool) -> None:
        self.users[side][name] = password, exists
        if side == SOURCE and self.link and self.link.access_follows:
            self.users[TARGET][name] = password, exists

    def swap_sides(self, acls: set[tuple]) -> None:
        """The target, with these ACLs and all topics and applications, becomes the source."""
        self.users = {SOURCE: self.users[TARGET], TARGET: self.users[SOURCE]}
        for each in self.applications:
            each.side, each.offsets[SOURCE] = SOURCE, dict(each.offsets[TARGET])
        for topic in self.topics.values():
            topic.settings[SOURCE] = topic.settings[TARGET]
            for partition in topic.partitions:
                partition.fork, partition.lost = None, []
                partition.start[SOURCE] = partition.start[TARGET]
            self.delete_copy(topic)
        self.link, self.acls = None, acls
