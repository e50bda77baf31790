"""A consumer with a rack reads from the follower there, and gets what the leader would give it.

    rack_reads_test.py <bindir> [TestClass[.test_name] ...]
"""

import contextlib
import itertools
import struct

from tests.fault import proxy
from tests.kafka import raw, raw_transactions
from tests.system.lib import clusters, harness, lwp
from tests.system.lib.waiting import wait_for

SECONDS = 60
WAIT_SECONDS = harness.SLOWEST * SECONDS
TOPIC = "orders"
OFFSET_LOOKUP, SENT_RANGES = 0x34, 8
DELETE_RECORDS = 21
OFFSET_OUT_OF_RANGE, NOT_LEADER = 1, 6


def rack_of(node):
    return f"rack-{node.number}"


def values_of(batches):
    return [value for batch in raw_transactions.decode_batches(batches)
            for _, value in batch.records]


class ThreeRacks(clusters.Test):
    """Each attempt finds the leader again, because a busy machine may have caused an election."""

    def setUp(self):
        self.between = proxy.Proxy()
        self.cluster = clusters.Cluster(more=clusters.PATIENT, way=self.between.way,
                                        each=lambda number: {
                                            "env": {"LANCE_CLUSTER_RACK": f"rack-{number}"}})
        self.addCleanup(self.cluster.kill)
        self.cluster.start()
        self.lnc("topic", "create", TOPIC, "--partitions", "1", "--replicas", "3")
        self.log = self.wait_row(TOPIC, lambda row: row["leader"] is not None)["log"]
        self.clients = (f"reader-{number}" for number in itertools.count())

    def roles(self):
        leader = self.cluster.wait_leader(self.log, SECONDS)
        return leader, next(node for node in self.cluster if node is not leader)

    def fetch(self, node, offset, rack, **more):
        return raw.fetch_in_rack(node.client_address, TOPIC, offset, rack, **more)

    def named_ranges(self, leader):
        """Returns the ranges that the leader knows to be sent. A forwarded fetch has no name."""
        found = set()
        with lwp.Client(leader.client_address) as client:
            for index in itertools.count():
                reply = client.command(OFFSET_LOOKUP,
                                       struct.pack("<IIQ", self.log, SENT_RANGES, index))
                reader, first, end = struct.unpack_from("<QQQ", reply.payload)
                if first == end:
                    return found
                if reader:
                    found.add((reader, first, end))

    def read_from_follower(self, offset, committed):
        """Returns the values of a fetch that a follower has served and reported to its leader."""
        def attempt():
            leader, follower = self.roles()
            with contextlib.suppress(lwp.Refused):
                before = self.named_ranges(leader)
                error, replica, batches = self.fetch(follower, offset, rack_of(follower),
                                                     committed=committed, client=next(self.clients))
                if error == 0 and batches:
                    self.assertEqual(replica, -1)
                    end = raw_transactions.decode_batches(batches)[-1].last + 1
                    return any(first == offset and sent_end >= end for _, first, sent_end
                               in self.named_ranges(leader) - before) and (values_of(batches), end)
            return None

        return wait_for(attempt, seconds=WAIT_SECONDS, every=0.1)

    def follower_has(self, offset, committed, expected):
        """A follower may be behind, but what it shows must be a beginning of `expected`."""
        found = []
        while found != expected:
            values, offset = self.read_from_follower(offset, committed)
            found += values
            self.assertEqual(found, expected[:len(found)])
        return offset

    def redirects(self):
        leader, follower = self.roles()
        return self.fetch(leader, 0, rack_of(follower)) == (0, follower.number, b"")

    def test_a_follower_serves_its_rack_until_it_is_cut_off(self):
        producer = raw_transactions.Producer(self.cluster.servers, "shop").start()
        self.addCleanup(producer.close)
        for value, end in ((b"aborted", producer.abort), (b"committed", producer.commit)):
            self.assertEqual((producer.send(TOPIC, [value]), end()), (0, 0))
        self.assertEqual(producer.send(TOPIC, [b"open"]), 0)
        open_offset = producer.offset

        wait_for(self.redirects, seconds=WAIT_SECONDS)
        for rack in ("", "elsewhere"):
            wait_for(lambda rack=rack: self.fetch(self.roles()[0], 0, rack)[2],
                     seconds=WAIT_SECONDS)
        self.follower_has(0, False, [b"aborted", b"committed", b"open"])
        offset = self.follower_has(0, True, [b"committed"])
        _, follower = self.roles()
        self.assertEqual(values_of(self.fetch(follower, offset, rack_of(follower),
                                              committed=True)[2]), [])
        self.assertEqual(producer.commit(), 0)
        self.follower_has(offset, True, [b"open"])
        wait_for(lambda: sum(node.metrics().value("lance_follower_read_bytes_total")
                             for node in self.cluster), seconds=WAIT_SECONDS)

        deletion = raw.one_partition(TOPIC, "q", open_offset) + struct.pack(">i", 60_000)
        self.assertEqual(producer.ask_leader(TOPIC, 0, (DELETE_RECORDS, 1, deletion),
                                             "iisiiq")[0], 0)
        self.follower_has(open_offset, True, [b"open"])
        for wrong_offset in (0, 1000):
            wait_for(lambda at=wrong_offset: self.errors_at_follower(at),
                     equals=[0, OFFSET_OUT_OF_RANGE], seconds=WAIT_SECONDS)

        _, follower = self.roles()
        others = [node for node in self.cluster if node is not follower]
        for other in others:
            self.between.line(follower.number, other.number).down()
        # franz-go stays with the follower unless the error names another node.
        wait_for(lambda: self.fetch(follower, open_offset, rack_of(follower))[:2],
                 lambda found: found in [(NOT_LEADER, other.number) for other in others],
                 seconds=WAIT_SECONDS)
        wait_for(lambda: all(self.fetch(node, open_offset, rack_of(follower))[2]
                             for node in others), seconds=WAIT_SECONDS)

    def errors_at_follower(self, offset):
        """Fetches twice on one connection: the follower has nothing, and then asks its leader."""
        _, follower = self.roles()
        body = raw.rack_fetch_body(TOPIC, offset, rack_of(follower))
        with contextlib.closing(raw_transactions.Client(follower.client_address)) as client:
            return [raw.read_rack_fetch(client.ask(follower.client_address, 1, 11, body))[0]
                    for _ in range(2)]


if __name__ == "__main__":
    harness.main()
