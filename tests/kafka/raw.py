"""Single requests of Kafka's protocol to one node, in versions without tagged fields: for what
clients decide themselves, or do not show."""

import io
import socket
import struct

SECONDS = 30.0


def text(value):
    if value is None:
        return struct.pack(">h", -1)
    return struct.pack(">h", len(value.encode())) + value.encode()


def listed(items):
    return struct.pack(">i", len(items)) + b"".join(items)


def one_partition(topic, layout, *values):
    """The list of topics that names partition 0, with these values behind its number."""
    return listed([text(topic) + listed([struct.pack(">i" + layout, 0, *values)])])


class Answer(io.BytesIO):
    def take(self, layout):
        return struct.unpack(">" + layout, self.read(struct.calcsize(">" + layout)))

    def text(self):
        (length,) = self.take("h")
        return None if length < 0 else self.read(length).decode()

    def listed(self, read):
        return [read() for _ in range(*self.take("i"))]

    def one_partition(self, layout):
        """Behind the throttle time, or what else was read: the fields of the only partition."""
        assert self.take("i") == (1,) and self.text() and self.take("i") == (1,)
        return self.take(layout)


def ask(address, key, version, body, client=None):
    frame = struct.pack(">hhi", key, version, 1) + text(client) + body
    with socket.create_connection(address, SECONDS) as line, line.makefile("rb") as answer:
        line.sendall(struct.pack(">i", len(frame)) + frame)
        return Answer(answer.read(*struct.unpack(">i", answer.read(4)))[4:])


def leader(address, topic):
    """Of partition 0: the leader and its epoch."""
    told = ask(address, 3, 7, listed([text(topic)]) + b"\0")
    told.take("i")
    told.listed(lambda: (told.take("i"), told.text(), told.take("i"), told.text()))
    told.text()
    told.take("iih")
    told.text()
    _, partitions = told.take("bi")
    return told.take("hiii")[2:] if partitions else (-1, -1)


def fetch(address, topic, offset, epoch=-1, client=None):
    """Error, throttle time, and first offset and epoch of each batch."""
    told = ask(address, 1, 9, struct.pack(">iiiibii", -1, 0, 1, 1 << 20, 0, 0, -1) +
               one_partition(topic, "iqqi", epoch, offset, -1, 1 << 20) + listed([]), client)
    throttle_ms, _, _ = told.take("ihi")
    _, error, _, _, _, _, length = told.one_partition("ihqqqii")
    records, batches = told.read(length), []
    while len(records) >= 16:
        first, length, of_epoch = struct.unpack_from(">qii", records)
        batches.append((first, of_epoch))
        records = records[12 + length:]
    return error, throttle_ms, batches


def rack_fetch_body(topic, offset, rack, committed=False):
    """Returns a Fetch of version 11 that does not wait."""
    return (struct.pack(">iiii?ii", -1, 0, 1, 1 << 20, committed, 0, -1) +
            one_partition(topic, "iqqi", -1, offset, -1, 1 << 20) + listed([]) + text(rack))


def read_rack_fetch(told):
    """Returns the error, the preferred read replica, and the bytes of the batches."""
    told.take("ihi")
    _, error, _, _, _, _, replica, length = told.one_partition("ihqqqiii")
    return error, replica, told.read(length)


def fetch_in_rack(address, topic, offset, rack, committed=False, client=None):
    body = rack_fetch_body(topic, offset, rack, committed)
    return read_rack_fetch(ask(address, 1, 11, body, client))


def list_offset(address, topic, time, epoch=-1):
    """Error, offset and its epoch."""
    told = ask(address, 2, 4, struct.pack(">ib", -1, 0) + one_partition(topic, "iq", epoch, time))
    told.take("i")
    _, error, _, offset, of_epoch = told.one_partition("ihqqi")
    return error, offset, of_epoch


def end_of_epoch(address, topic, wanted, epoch=-1):
    """Error, the offset at which an epoch ends, and which one that is."""
    told = ask(address, 23, 2, one_partition(topic, "ii", epoch, wanted))
    told.take("i")
    error, _, of_epoch, offset = told.one_partition("hiiq")
    return error, offset, of_epoch


def commit(address, group, topic, offset, epoch):
    """The error."""
    told = ask(address, 8, 6, text(group) + struct.pack(">i", -1) + text("") +
               one_partition(topic, "qih", offset, epoch, 0))
    told.take("i")
    return told.one_partition("ih")[1]


def committed(address, group, topic):
    """Offset and epoch."""
    told = ask(address, 9, 5, text(group) + one_partition(topic, ""))
    told.take("i")
    return told.one_partition("iqi")[1:]


def alter_quota(address, entity, rates, validate_only=False):
    """entity: {type: name or None}; rates: {key: bytes per second, or None}. Error and message."""
    told = ask(address, 49, 0, listed([
        listed([text(kind) + text(name) for kind, name in entity.items()]) +
        listed([text(key) + struct.pack(">d?", rate or 0, rate is None)
                for key, rate in rates.items()])]) + bytes([validate_only]))
    return told.take("iih")[2], told.text()


def quotas(address, components=(), strict=False):
    """components: (type, kind of match, name). The entities with their rates."""
    told = ask(address, 48, 0, listed([text(kind) + bytes([how]) + text(name)
                                       for kind, how, name in components]) + bytes([strict]))
    error, message = told.take("ih")[1], told.text()
    assert error == 0, message
    return told.listed(lambda: (dict(told.listed(lambda: (told.text(), told.text()))),
                                dict(told.listed(lambda: (told.text(), *told.take("d"))))))
