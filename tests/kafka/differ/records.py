"""Builds and reads Kafka's record batches."""

import functools
import gzip
import struct

from .codec import Bytes, varint

CRC = [
    functools.reduce(lambda c, _: (c >> 1) ^ (0x82F63B78 if c & 1 else 0), range(8), n)
    for n in range(256)
]


def crc32c(data):
    c = 0xFFFFFFFF
    for b in data:
        c = CRC[(c ^ b) & 255] ^ (c >> 8)
    return c ^ 0xFFFFFFFF


def batch(
    values,
    times,
    key=None,
    headers=(),
    producer=(-1, -1, -1),
    zipped=False,
    max_time=None,
    base=0,
    attributes=0,
):
    """A record batch; `times`: one for all records, or one each; `producer`: id, epoch, first sequence."""
    times = [times] * len(values) if isinstance(times, int) else times
    keys = key if isinstance(key, list) else [key] * len(values)

    def blob(x):
        return varint(-1) if x is None else varint(len(x)) + x

    records = b""
    for i, (value, at) in enumerate(zip(values, times, strict=False)):
        r = (
            b"\0"
            + varint(at - times[0])
            + varint(i)
            + blob(keys[i])
            + blob(value)
            + varint(len(headers))
            + b"".join(blob(k) + blob(v) for k, v in headers)
        )
        records += varint(len(r)) + r
    checked = struct.pack(
        ">hiqqqhii",
        attributes | zipped,
        len(values) - 1,
        times[0],
        max(times) if max_time is None else max_time,
        *producer,
        len(values),
    )
    checked += gzip.compress(records, mtime=0) if zipped else records
    return struct.pack(">qiibI", base, len(checked) + 9, -1, 2, crc32c(checked)) + checked


def batches(data):
    """The whole batches of an answer; clients pass over a last one that is cut."""
    b, found = Bytes(data or b""), []
    while b.left() >= 12 and struct.unpack_from(">i", b.data, b.at + 8)[0] + 12 <= b.left():
        base, one = b.fixed("q"), b.take(b.fixed("i"))
        epoch, _, crc, attributes, _, first, latest, producer, producer_epoch, sequence, count = (
            struct.unpack_from(">ibIhiqqqhii", one)
        )
        rs, records = Bytes(gzip.decompress(one[49:]) if attributes & 7 == 1 else one[49:]), []
        for _ in range(count):
            r = Bytes(rs.blob()[1:])
            at, delta, key, value = r.varint(), r.varint(), r.blob(), r.blob()
            records.append(
                (
                    base + delta,
                    first + at,
                    key,
                    value and value[:16],
                    [(r.blob(), r.blob()) for _ in range(r.varint())],
                )
            )
        found.append(
            dict(
                base_offset=base,
                leader_epoch=epoch,
                intact=crc == crc32c(one[9:]),
                attributes=attributes,
                max_timestamp=latest,
                producer_id=producer,
                producer_epoch=producer_epoch,
                sequence=sequence,
                content=repr(records),
            )
        )
    return found
