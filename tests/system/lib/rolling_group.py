"""A consumer group of librdkafka's consumers with both protocols, and the settings of groups."""

import struct

from tests.kafka import raw
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

GROUP_RESOURCE = b"\x20"
SESSION, HEARTBEAT = "consumer.session.timeout.ms", "consumer.heartbeat.interval.ms"


def alter(address, group, settings, incremental=True):
    """Returns the error code and the message. The value None deletes a setting."""
    entries = [raw.text(name) + (struct.pack("b", value is None) if incremental else b"") + raw.text(value)
               for name, value in settings.items()]
    answer = raw.ask(address, 44 if incremental else 33, 0,
                     raw.listed([GROUP_RESOURCE + raw.text(group) + raw.listed(entries)]) + b"\0")
    return answer.take("iih")[2], answer.text()


def own_settings(address, group):
    """Returns the settings whose source is the group."""
    answer = raw.ask(address, 32, 1,
                     raw.listed([GROUP_RESOURCE + raw.text(group) + struct.pack(">i", -1)]) + b"\0")
    code, message = answer.take("iih")[2], answer.text()
    assert code == 0, (code, message)
    answer.take("b")
    answer.text()
    rows = answer.listed(lambda: (answer.text(), answer.text(), answer.take("bbbi")[1]))
    return {name: value for name, value, source in rows if source == 8}


class RollingGroup:
    """The group reads the topic of its own name. One thread polls all members, so the callbacks
    show whether a partition has two owners."""

    def __init__(self, test, servers, name, partitions, assignor="range", static=False):
        self.servers, self.name, self.partitions = servers, name, partitions
        self.assignor, self.static = assignor, static
        self.members, self.owners, self.errors = {}, {}, []
        test.addCleanup(self.close)

    def close(self):
        while self.members:
            self.members.popitem()[1].close()

    def start(self, slot, protocol):
        """Starts a member, after it has stopped the one in this slot."""
        from confluent_kafka import Consumer

        def assigned(_, partitions):
            for each in partitions:
                if self.owners.setdefault(each.partition, slot) != slot:
                    self.errors.append(f"partition {each.partition} has two owners")

        def revoked(_, partitions):
            for each in partitions:
                self.owners.pop(each.partition, None)

        if slot in self.members:
            self.members.pop(slot).close()
            self.owners = {at: owner for at, owner in self.owners.items() if owner != slot}
        settings = {"bootstrap.servers": self.servers, "group.id": self.name, "log_level": 0,
                    "group.protocol": protocol, "enable.auto.commit": False}
        if protocol == "classic":
            settings |= {"partition.assignment.strategy": self.assignor, "heartbeat.interval.ms": 200}
        if self.static:
            settings["group.instance.id"] = f"instance-{slot}"
        self.members[slot] = Consumer(settings)
        self.members[slot].subscribe([self.name], on_assign=assigned, on_revoke=revoked,
                                     on_lost=lambda _, lost: self.errors.append(f"lost {lost}"))

    def poll_until(self, condition):
        def polled():
            for member in self.members.values():
                if (message := member.poll(0.01)) is not None and message.error():
                    self.errors.append(message.error().str())
            return self.errors or condition()

        wait_for(polled, seconds=harness.SLOWEST * 60, every=0.01)
        assert not self.errors, self.errors

    def wait_until_fair(self):
        fair = sorted(list(self.members) * (self.partitions // len(self.members)))
        self.poll_until(lambda: sorted(self.owners.values()) == fair)
