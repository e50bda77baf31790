"""Topics that make a node use its disk in each way, and that know their acknowledged records."""

import glob
import struct
import time

from tests.kafka import topic_requests
from tests.kafka.mirror_sites import Endpoint, Site
from tests.system.lib import harness, keyed_topic, lwp
from tests.system.lib.waiting import wait_for

MIB = harness.MIB
SEGMENT_RECORDS = 9  # So many large records fill a segment of a topic with a limit up to 16 MiB.
LARGE_BYTES = MIB // 2
PIPELINE_BATCHES = 256


def create(site: Site, name: str, settings: dict[str, object], leader: int = 1) -> None:
    """Creates one partition with a replica on each node, and waits for its preferred leader."""
    replicas = sorted(site.cluster.nodes, key=lambda number: number != leader)
    wanted = topic_requests.new_topic(name, assigned=[replicas],
                                      settings={key: str(each) for key, each in settings.items()})
    (result,) = topic_requests.create_topics(site.cluster[leader].client_address, [wanted])
    assert result[1] == 0, result
    site.cluster.barrier()
    wait_leader(site, name, leader)


def wait_leader(site: Site, name: str, leader: int) -> None:
    wait_for(lambda: site.committed.find_leader(name), retry_on=OSError,
             equals=(0, site.cluster[leader].client_address))
    site.end(name)


def record(value: bytes) -> bytes:
    """Returns a batch of LWP with one record. Python is too slow for large batches of Kafka."""
    return struct.pack("<BI", 1, len(value)) + value


class RollingTopic:
    """The topic has segments of 4 MiB, and connections of its own for use by one thread."""

    def __init__(self, site: Site, name: str, max_bytes: int = 16 * MIB, leader: int = 1) -> None:
        create(site, name, {"retention.bytes": max_bytes, "lance.retention.rule": "at-most"}, leader)
        self.name, self.leader = name, site.cluster[leader]
        self.kafka = Endpoint(self.leader.server)
        self.written: dict[int, bytes] = {}  # committed values by offset
        self.times: dict[int, int] = {}  # times in ms by the first offset that is not older
        self.end = 0
        with self.leader.client() as client:
            (self.log,) = (each["id"] for each in client.list() if each["name"] == name)

    def write(self, count: int, size: int = LARGE_BYTES) -> None:
        """Writes one batch for each record."""
        time.sleep(0.002)
        self.times[self.end] = time.time_ns() // 1_000_000
        time.sleep(0.002)
        with self.leader.client() as client:
            step = 1 if size == LARGE_BYTES else PIPELINE_BATCHES
            for done in range(0, count, step):
                self.write_on(client, min(step, count - done), size)

    def write_on(self, client: lwp.Client, count: int = 1, size: int = LARGE_BYTES) -> None:
        values = {at: (b"%d" % at).ljust(size) for at in range(self.end, self.end + count)}
        client.send(b"".join(lwp.ingest_frame(at + 1, record(value), self.log)
                             for at, value in values.items()))
        for _ in values:
            reply = client.receive()
            assert reply.kind == "ack", reply.payload
        self.written |= values
        self.end += count

    def roll(self, segments: int = 1) -> None:
        """Writes until so many segments have ended. A roll needs the next file to be ready."""
        for _ in range(segments):
            before = self.segments(self.leader)
            self.write(SEGMENT_RECORDS)
            wait_for(lambda before=before: self.segments(self.leader) - before or self.write(1),
                     what=f"{self.name} has rolled", every=0.3)

    def transact(self, commit: bool) -> None:
        producer = self.kafka.producer(self.name)
        assert producer.send(self.name, [b"transaction"]) == producer.end(commit) == 0
        self.kafka.wait_stable(self.name)
        if commit:
            self.written[producer.offset] = b"transaction"
        self.end = self.kafka.end(self.name)

    def segments(self, node: harness.Broker) -> set[str]:
        """Returns the paths of the closed segments."""
        return set(glob.glob(f"{node.data_dir}/segments/{self.name}/0/*-*.lnc"))

    def verify_lookups(self) -> None:
        """Finds records by time and by offset, from the newest to the oldest."""
        reader = self.kafka.committed
        for offset, time_ms in reversed(self.times.items()):
            assert (found := reader.end(self.name, 0, time_ms)) == offset, (found, offset)
            batches = reader.fetch(self.name, 0, offset, 20_000, 1).batches
            assert batches and batches[0].records[0] == (offset, self.written[offset]), offset

    def verify(self, start: int = 0) -> None:
        """Reads all committed records from this offset on."""
        found = dict(self.kafka.committed.records(self.name, 0, start))
        wanted = {at: value for at, value in self.written.items() if at >= start}
        assert found == wanted, f"{self.name} differs; offsets: {found.keys() ^ wanted.keys()}"


class DiskWork:
    """Retention deletes from `limited`, compaction from `table`, and nothing from `history`."""

    def __init__(self, site: Site, leader: int = 1) -> None:
        self.history = RollingTopic(site, f"history-{leader}", leader=leader)
        self.limited = RollingTopic(site, f"limited-{leader}", 6 * MIB, leader)
        self.table = keyed_topic.KeyedTopic(site.cluster, f"table-{leader}")
        create(site, self.table.name, keyed_topic.EAGER | {"cleanup.policy": "compact"}, leader)
        self.names = [self.history.name, self.limited.name, self.table.name]

    def write_history(self) -> None:
        """A closed and the active segment each get transactions, and several pages of index."""
        for rolls in (1, 0):
            for commit in (False, True):
                self.history.write(150, 10)
                self.history.transact(commit)
            self.history.roll(rolls)

    def update_table(self) -> None:
        count = len(self.table.written[0])
        self.table.write([(b"%d" % (at % 7), b"%d" % at) for at in range(count, count + 4)])

    def verify_table(self) -> None:
        assert self.table.table() == self.table.expected()
