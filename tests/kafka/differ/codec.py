"""Kafka's wire format, from the message definitions in its jar. Requests and responses are
dictionaries with keys in snake case."""

import functools
import glob
import json
import os
import re
import socket
import struct
import zipfile

from tests.kafka import tools

ZERO = bytes(16)
FIXED = dict(
    bool="?", int8="b", int16="h", uint16="H", int32="i", uint32="I", int64="q", float64="d"
)


@functools.cache
def definition(name):
    (jar,) = glob.glob(os.path.join(tools.kafka_jars(), "kafka-clients-*.jar"))
    text = zipfile.ZipFile(jar).read(f"common/message/{name}.json").decode()
    return json.loads(re.sub(r'(?m)^\s*//.*$|\s//[^"\n]*$', "", text))


def snake(name):
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", name).lower()


def within(span, version):
    if span in (None, "none"):
        return False
    first, _, last = span.rstrip("+").partition("-")
    return int(first) <= version <= (1 << 15 if span.endswith("+") else int(last or first))


def uvarint(n):
    out = b""
    while n > 127:
        out, n = out + bytes([n & 127 | 128]), n >> 7
    return out + bytes([n])


def varint(n):
    return uvarint((n << 1) ^ (n >> 63))


class Bytes:
    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, n):
        if not 0 <= n <= self.left():
            raise ValueError("the answer is too short")
        self.at += n
        return self.data[self.at - n : self.at]

    def left(self):
        return len(self.data) - self.at

    def fixed(self, form):
        return struct.unpack(">" + form, self.take(struct.calcsize(">" + form)))[0]

    def uvarint(self):
        n = shift = 0
        while True:
            b = self.take(1)[0]
            n, shift = n | (b & 127) << shift, shift + 7
            if b < 128:
                return n

    def varint(self):
        n = self.uvarint()
        return (n >> 1) ^ -(n & 1)

    def blob(self):
        n = self.varint()
        return None if n < 0 else self.take(n)


class Codec:
    def __init__(self, name, version):
        self.d, self.v = definition(name), version
        self.flexible = within(self.d["flexibleVersions"], version)
        self.common = {c["name"]: c["fields"] for c in self.d.get("commonStructs", [])}

    def usual(self, f):
        kind, given = f["type"], f.get("default")
        if given == "null" and within(f.get("nullableVersions"), self.v):
            return None
        if kind in FIXED:
            return str(given).lower() == "true" if kind == "bool" else int(str(given or 0), 0)
        return (
            []
            if kind.startswith("[]")
            else dict(string="", bytes=b"", records=b"", uuid=ZERO).get(kind, {})
        )

    def length(self, n, form):
        return uvarint(n + 1) if self.flexible else struct.pack(">" + form, n)

    def put(self, f, kind, x):
        if kind.startswith("[]"):
            return (
                self.length(-1, "i")
                if x is None
                else self.length(len(x), "i")
                + b"".join(self.put({**f, "nullableVersions": None}, kind[2:], y) for y in x)
            )
        if kind in FIXED:
            return struct.pack(">" + FIXED[kind], x)
        if kind == "uuid":
            return x
        if kind in ("string", "bytes", "records"):
            form, x = "h" if kind == "string" else "i", x.encode() if isinstance(x, str) else x
            return self.length(-1, form) if x is None else self.length(len(x), form) + x
        mark = (
            (b"\xff" if x is None else b"\1") if within(f.get("nullableVersions"), self.v) else b""
        )
        return mark + (b"" if x is None else self.encode(x, f.get("fields") or self.common[kind]))

    def encode(self, x, fields=None):
        """Keys that this version has no field for are left out; a key that no version has is a slip."""
        fields = self.d["fields"] if fields is None else fields
        assert not (odd := set(x) - {snake(f["name"]) for f in fields}), (
            f"{self.d['name']} has no {odd}"
        )
        return b"".join(
            self.put(f, f["type"], x.get(snake(f["name"]), self.usual(f)))
            for f in fields
            if within(f["versions"], self.v) and "tag" not in f
        ) + (b"\0" if self.flexible else b"")

    def get(self, f, kind, b):
        if kind in FIXED:
            return b.fixed(FIXED[kind])
        if kind == "uuid":
            return b.take(16)
        if kind.startswith("[]") or kind in ("string", "bytes", "records"):
            n = b.uvarint() - 1 if self.flexible else b.fixed("h" if kind == "string" else "i")
            if n < 0:
                return (
                    None
                    if within(f.get("nullableVersions"), self.v)
                    else "NULL WHERE NONE IS ALLOWED"
                )
            if kind.startswith("[]"):
                return [self.get({**f, "nullableVersions": None}, kind[2:], b) for _ in range(n)]
            return b.take(n).decode() if kind == "string" else b.take(n)
        if within(f.get("nullableVersions"), self.v) and b.fixed("b") < 0:
            return None
        return self.decode(b, f.get("fields") or self.common[kind])

    def decode(self, b, fields=None):
        fields = [
            f
            for f in (self.d["fields"] if fields is None else fields)
            if within(f["versions"], self.v)
        ]
        x = {snake(f["name"]): self.get(f, f["type"], b) for f in fields if "tag" not in f}
        for _ in range(b.uvarint() if self.flexible else 0):
            tag, data = b.uvarint(), Bytes(b.take(b.uvarint()))
            x.update(
                {
                    snake(f["name"]): self.get(f, f["type"], data)
                    for f in fields
                    if int(f.get("tag", -1)) == tag
                }
            )
        return x


class Connection:
    def __init__(self, address, client="differ", timeout=60):
        host, port = address.rsplit(":", 1)
        self.sock = socket.create_connection((host, int(port)), timeout)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.client, self.number, self.open = client.encode(), 0, []

    def send(self, api, version, body, answered=True):
        codec = Codec(api + "Request", version)
        self.number += 1
        frame = (
            struct.pack(">hhih", codec.d["apiKey"], version, self.number, len(self.client))
            + self.client
        )
        frame += (b"\0" if codec.flexible else b"") + codec.encode(body)
        self.sock.sendall(struct.pack(">i", len(frame)) + frame)
        if answered:
            self.open.append((api, version, self.number))

    def exactly(self, n):
        data = bytearray()
        while len(data) < n:
            if not (part := self.sock.recv(n - len(data))):
                raise ConnectionError("closed")
            data += part
        return bytes(data)

    def receive(self):
        api, version, number = self.open.pop(0)
        b, codec = (
            Bytes(self.exactly(struct.unpack(">i", self.exactly(4))[0])),
            Codec(api + "Response", version),
        )
        if b.fixed("i") != number:
            raise ValueError("the answer has another correlation id")
        if codec.flexible and api != "ApiVersions":
            b.uvarint()
        answer = codec.decode(b)
        if b.left():
            raise ValueError("bytes behind the answer")
        return answer

    def ask(self, api, version, **body):
        self.send(api, version, body)
        return self.receive()
