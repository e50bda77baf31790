"""Valid inputs for the three targets of transactions, which first_seeds.py writes."""

import struct

from tests.system.lib import lwp


def pack(layout, *values):
    return struct.pack("<" + layout, *values)


def name(text):
    return bytes([len(text)]) + text


def counted(*items):
    return pack("I", len(items)) + b"".join(items)


PRODUCER = pack("qh", 512, 3)
MARKER = PRODUCER + pack("I?", 7, True)
PARTITION = pack("II", 1, 0)
POSITIONS = counted(PARTITION + pack("QBQIH", 4096, 3, 40, 2, 4) + b"note")
JOINED = counted(pack("I", 1), pack("I", 2)) + counted(name(b"readers"))


def record_batch(attributes, count, records):
    return struct.pack(">qiibIhiqqqhii", 0, 49 + len(records), 0, 2, 0, attributes, 0, 1, 1, 512, 3,
                       -1, count) + records


def commands():
    """The payloads stand in the order of the decoders in transaction_command_target.cpp."""
    topics = counted(name(b"orders") + counted(pack("I", 0)))
    info = name(b"shop") + b"\1" + PRODUCER + pack("iqQ", 9000, 1, 5) + topics + counted(name(b"g"))
    payloads = {
        "request": name(b"shop") + b"\1" + PRODUCER + pack("i??I?", 0, 0, 0, 7, 1) + JOINED,
        "reply": pack("H", 51) + PRODUCER + pack("I?", 7, True),
        "join": PRODUCER + pack("BQII", 1, 99, 0, 1) + name(b"readers"),
        "join-reply": pack("HI", 0, 7) + MARKER + b"\1",
        "settle": name(b"readers") + MARKER,
        "name": name(b"shop"),
        "list": pack("I??", 0, True, True) + name(b"shop"),
        "list-reply": pack("I", 4) + name(b"shop") + counted(info),
        "producers": pack("I", 1),
        "producers-reply": counted(pack("qiiqq", 512, 3, 9, 1, 40)),
        "commit": name(b"readers") + name(b"m") + name(b"") + pack("I", 1) + POSITIONS +
                  name(b"shop") + PRODUCER + b"\1",
        "positions": name(b"readers") + counted(PARTITION) + b"\1",
        "positions-reply": POSITIONS + counted(pack("II", 1, 1)),
        "marker": record_batch(48, 1, b"\x20\0\0\0\x08\0\0\0\1\x0c" + bytes(7)),
        "answer": lwp.control(0x77, bytes(17), lwp.crc32c),
    }
    for number, (title, payload) in enumerate(payloads.items()):
        yield title, bytes([number]) + payload
    yield "blank", bytes([list(payloads).index("marker")]) + record_batch(16, 0, bytes(20))


def entries():
    def entry(kind, fields):
        return name(bytes([1, kind]) + fields)

    def row(title, revision, state, joined=JOINED):
        return (name(title) + pack("QQ", revision, 9) + PRODUCER + pack("BiIqq", state, 9000, 7, 1, 2) +
                MARKER + b"\1" + PRODUCER + b"\1\1" + joined)

    def pending(producer):
        return entry(0x63, name(b"readers") + pack("qIhQ", producer, 7, 3, 0) + POSITIONS)

    idle = counted() + counted()
    yield "commit", (entry(0x60, row(b"shop", 1, 1)) + entry(0x60, row(b"shop", 2, 2)) +
                     entry(0x60, row(b"shop", 3, 4, idle)))
    yield "snapshot", (entry(0x61, counted(row(b"a", 5, 4, idle), row(b"b", 6, 1))) +
                       entry(0x62, counted(name(b"a") + pack("Q", 5))))
    yield "offsets", (pending(512) + pending(768) + entry(0x4F, name(b"readers") + POSITIONS) +
                      entry(0x64, name(b"readers") + pack("qI?", 512, 7, True)))


def files():
    row = (pack("QQII", 512, 1, 3, 1) + pack("QQQQ", 0, 4, 8, 40) + b"\3" +
           pack("QIIQQQQ", 512, 3, 7, 8, 4096, 40, 1) + pack("IQ?", 6, 5, False))
    yield "producers", (b"LNCPRD\0\4" + pack("IIQ", 1, 1, 10) + row + counted() +
                        counted(pack("QQQQ", 3, 100, 10, 5)))
    yield "outcomes", (b"LNCABT\0\1" + pack("IQQQ?II", 1, 1, 3, 9, False, 1, 1) +
                       counted(pack("Q", 0b10_00_01)) + pack("QI?", 512, 7, False) +
                       counted(pack("I", 2)) + pack("QI??", 512, 7, False, False))
