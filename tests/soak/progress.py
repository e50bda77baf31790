"""Judges progress for each partition. Times are those of time.monotonic(), and are passed in."""

import collections
import dataclasses
import datetime
import time

STUCK_SECONDS = 90  # A client is stuck after this time, or after twice its limit if that is more.


def wall_clock(when):
    """Returns a time in the format of the nodes' logs."""
    utc = datetime.datetime.fromtimestamp(when + time.time() - time.monotonic(), datetime.UTC)
    return utc.isoformat(timespec="milliseconds").replace("+00:00", "Z")


@dataclasses.dataclass(frozen=True)
class Wait:
    """Something that a client has not done yet."""

    client: str
    what: str  # A partition, or a request.
    began: float
    extra_seconds: float = 0.0  # Addition to the limit.
    has_limit: bool = True  # Without a limit the client can be stuck, but not late.


@dataclasses.dataclass
class Backlog:
    """The records of one partition that wait for its producer, or for its consumer group."""

    client: str  # In a consumer group: the member that read the partition last.
    waits_since: float | None = None
    progressed: float = float("-inf")

    def grow(self, now):
        if self.waits_since is None:
            self.waits_since = now

    def shrink(self, now, is_empty):
        self.progressed, self.waits_since = now, None if is_empty else now


class Backlogs:
    """A record waits for its producer until it is acknowledged, and then for the consumer group
    until it is read. A place is a pair of topic and partition. The owner locks."""

    def __init__(self):
        self.unacknowledged, self.unread = {}, {}  # Backlogs by place.
        self.newest_sent = {}
        self.acknowledged_end, self.read_end = collections.Counter(), collections.Counter()

    def add(self, topics, producer, consumer=None):
        for topic, count in topics.items():
            for partition in range(count):
                self.unacknowledged[topic, partition] = Backlog(producer)
                if consumer:
                    self.unread[topic, partition] = Backlog(consumer)

    def sent(self, place, record, now):
        self.newest_sent[place] = record
        self.unacknowledged[place].grow(now)

    def acknowledged(self, place, record, offset, now):
        self.unacknowledged[place].shrink(now, record == self.newest_sent.get(place))
        self.acknowledged_end[place] = max(self.acknowledged_end[place], offset + 1)
        if place in self.unread and offset >= self.read_end[place]:
            self.unread[place].grow(now)

    def read(self, place, client, offset, now):
        """A record that the group reads a second time is no progress."""
        self.unread[place].client = client
        if offset >= self.read_end[place]:
            self.read_end[place] = offset + 1
            self.unread[place].shrink(now, offset + 1 >= self.acknowledged_end[place])

    def without_progress(self, since):
        """Returns the waits of the partitions without progress since then, and the number of those
        that have had neither progress nor a waiting record."""
        found = [(place, each) for backlogs in (self.unacknowledged, self.unread)
                 for place, each in backlogs.items() if each.progressed < since]
        waits = [Wait(each.client, f"{topic}/{partition}", each.waits_since)
                 for (topic, partition), each in found if each.waits_since is not None]
        return waits, len(found) - len(waits)


def by_client(waits):
    found = collections.defaultdict(list)
    for each in waits:
        found[each.client].append(each)
    return found


class Deadline:
    """Each wait has `allowed` seconds from `since`, or from its own beginning if that is later."""

    def __init__(self, since, allowed):
        self.since, self.allowed = since, allowed
        self.late = {}  # By client: the last time at which it was seen to be late.
        self.longest = (0.0, "none")  # Among the waits with the plain limit.

    def waited(self, wait, now):
        return now - max(self.since, wait.began) - wait.extra_seconds

    def newly_late(self, waits, now):
        """Returns all waits of the clients that are late for the first time, by client."""
        limited = [each for each in waits if each.has_limit]
        if plain := [each for each in limited if not each.extra_seconds]:
            oldest = min(plain, key=lambda each: each.began)
            self.longest = max(self.longest,
                               (self.waited(oldest, now), f"{oldest.client}, {oldest.what}"))
        late = {each.client for each in limited if self.waited(each, now) > self.allowed}
        new = late - self.late.keys()
        self.late |= dict.fromkeys(late, now)
        return by_client(each for each in limited if each.client in new)

    def is_over(self, waits, idle, now):
        """Returns whether only stuck waits remain. `idle` partitions may still get a record."""
        if idle and now <= self.since + self.allowed:
            return False
        return all(self.waited(each, now) > max(STUCK_SECONDS, 2 * self.allowed) for each in waits)
