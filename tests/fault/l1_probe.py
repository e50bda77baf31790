"""Writes and reads an L1 topic at every node, and notes the times that l1_bound.py needs. Unlike a
real client, a writer stays with its node, so it also reaches a deposed leader."""

import contextlib
import itertools
import re
import signal
import struct
import threading
import time

from tests.fault import l1_bound
from tests.kafka import raw, raw_line
from tests.kafka.differ import records
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

TOPIC = "probe"
PRODUCE, FETCH = 0, 1
PAUSE_SECONDS = 0.05  # Between two requests of a connection.
IDLE_SECONDS = 3  # A Raft group without requests becomes idle within this time.


def produce(line, value, topic=TOPIC):
    """Returns the error code and the offset."""
    batch = records.batch([value], time.time_ns() // 1_000_000)
    response = line.ask(PRODUCE, 3, struct.pack(">hhi", -1, -1, 30_000) +
                        raw.one_partition(topic, "i", len(batch)) + batch)
    return response.one_partition("ihq")[1:]


def fetch(line, offset):
    """Yields offsets and values."""
    response = line.ask(FETCH, 4, struct.pack(">iiiib", -1, 0, 1, 1 << 20, 0) +
                        raw.one_partition(TOPIC, "qi", offset, 1 << 20))
    response.take("i")
    *_, length = response.one_partition("ihqqii")
    batches = response.read(max(0, length))
    while len(batches) >= 12:
        first, length = struct.unpack_from(">qi", batches)
        # The records follow a header of 61 bytes.
        yield from enumerate(re.findall(rb"<value \d+>", batches[61:12 + length]), first)
        batches = batches[12 + length:]


class Probe:
    """The creating thread must reach the nodes. Nodes in `resting` get no request."""

    def __init__(self, cluster):
        self.cluster, self.resting = cluster, set()
        self.writes, self.log = [], {}
        self.numbers, self.closed = itertools.count(), threading.Event()
        created = harness.lnc("topic", "create", TOPIC, "--mode", "L1", "--replicas", "3",
                              server=cluster.servers)
        assert created.code == 0, created
        cluster.barrier()
        for arguments in itertools.product(cluster, (self.write, self.read)):
            threading.Thread(target=self.repeat, args=arguments, daemon=True).start()

    def close(self):
        self.closed.set()

    def repeat(self, node, request):
        while not self.closed.wait(PAUSE_SECONDS):
            with (contextlib.suppress(OSError, struct.error),
                  contextlib.closing(raw_line.Line(node.client_address, source="")) as line):
                streak = next(self.numbers)
                while not self.closed.wait(PAUSE_SECONDS):
                    if node.number in self.resting or not request(line, streak):
                        streak = next(self.numbers)

    def write(self, line, streak):
        value, sent = b"<value %d>" % next(self.numbers), time.monotonic()
        error, offset = produce(line, value)
        if not error:
            self.writes.append(l1_bound.Write(value, offset, sent, time.monotonic(), streak))
        return not error

    def read(self, line, _streak):
        for offset, value in fetch(line, len(self.log)):
            self.log.setdefault(offset, l1_bound.Read(value, time.monotonic()))
        return True

    def await_commit(self):
        """Waits until a record that is sent from now on has been read."""
        now, known = time.monotonic(), len(self.writes)
        wait_for(lambda: any(each.sent > now and each.offset in self.log and
                             self.log[each.offset].value == each.value
                             for each in self.writes[known:]), what="a new record is committed")

    def depose_leader(self, fault, idle):
        """Writes to the leader long after it has a successor. `fault(node)` is a context in which
        the other nodes do not hear that node. An `idle` leader gets no request until then."""
        self.await_commit()
        if idle:
            self.resting = set(self.cluster.nodes)
            time.sleep(IDLE_SECONDS)
        leader = wait_for(lambda: raw.leader(self.cluster[1].client_address, TOPIC)[0],
                          lambda number: number in self.cluster.nodes, what="a leader is known")
        with fault(self.cluster[leader]):
            self.resting = {leader} if idle else set()
            self.await_commit()
            time.sleep(1.5 * l1_bound.ELECTION_SECONDS)
            self.resting = set()
            time.sleep(10 * PAUSE_SECONDS)
        self.cluster.wait_healthy()

    def finish(self):
        """Returns the number of lost records, and the findings."""
        self.await_commit()
        writes = self.writes[:]
        end = 1 + max(each.offset for each in writes)
        wait_for(lambda: len(self.log) >= end, what=f"the log is read up to offset {end}")
        self.close()
        return len(l1_bound.lost(writes, self.log)), l1_bound.findings(writes, self.log)


@contextlib.contextmanager
def paused(node):
    harness.freeze(node.process)
    try:
        yield
    finally:
        node.process.send_signal(signal.SIGCONT)
