"""Kafka's clients are sent to the leader, and get Kafka's heartbeat interval and idle timeout.

    kafka_timing_test.py <bindir> [TestClass[.test_name] ...]"""

import contextlib
import time

from tests.kafka import raw, topic_requests
from tests.kafka.differ.records import batch
from tests.kafka.mirror_sites import Site
from tests.kafka.raw_line import Line, after, few, pack
from tests.kafka.raw_transactions import GROUP_KEY, Client, Reader, compact, compact_partition
from tests.system.lib import disk_work, harness
from tests.system.lib.waiting import wait_for

PRODUCE, API_VERSIONS, CONSUMER_GROUP_HEARTBEAT = 0, 18, 68
NOT_LEADER_OR_FOLLOWER = 6


def produce_body(topic, acks):
    records = compact(batch([b"value"], time.time_ns() // 1_000_000))
    return compact(None) + pack("hi", acks, 20_000) + compact_partition(topic, bytes(4) + records)


def produce(address, topic, acks=-1, version=10):
    """Returns the error code, and the response from the partition's tagged fields on."""
    with contextlib.closing(Line(address)) as line:
        response = line.ask(PRODUCE, version, produce_body(topic, acks))
    error = after(response, "bSbi")
    response.read(max(response.take("qqqbB")[-1] - 1, 0))  # the error message
    return error, response.read()


def tagged(value):
    """Encodes tagged fields of which only tag 0 is set."""
    return bytes([1, 0, len(value)]) + value


class ProduceAtAFollower(harness.Test):
    """Node 3 advertises node 1's address, as behind a load balancer."""

    @classmethod
    def setUpClass(cls):
        cls.site = Site(3)
        cls.follower, cls.leader, cls.hidden = cls.site.cluster.with_alone_ports()
        cls.leader.env["LANCE_CLUSTER_RACK"] = "west"
        cls.hidden.env["LANCE_NETWORK_ADVERTISED"] = cls.follower.server
        cls.addClassCleanup(cls.site.kill)
        cls.site.start()

    def setUp(self):
        self.name, self.address = self._testMethodName, self.follower.client_address
        self.topic = disk_work.RollingTopic(self.site, self.name, leader=2)

    def assert_stored(self):
        wait_for(lambda: self.site.values(self.name), equals=[b"value"])

    def test_the_response_names_the_leader_from_version_10_on(self):
        host, port = self.leader.client_address
        leader = tagged(pack("iib", *raw.leader(self.address, self.name), 0))
        endpoints = tagged(few([pack("i", 2) + compact(host) + pack("i", port) + compact("west") +
                                b"\0"]))
        between = bytes(5)  # the topic's tagged fields, and the throttle time
        for acks in (1, -1):
            self.assertEqual(produce(self.address, self.name, acks),
                             (NOT_LEADER_OR_FOLLOWER, leader + between + endpoints))
        self.assertEqual(produce(self.address, self.name, version=9),
                         (NOT_LEADER_OR_FOLLOWER, b"\0" + between + b"\0"))
        self.assertEqual(produce((host, port), self.name)[0], 0)
        self.assert_stored()

    def test_acks_0_is_forwarded(self):
        frame = pack("hhihb", PRODUCE, 10, 1, -1, 0) + produce_body(self.name, 0) + b"\0"
        with contextlib.closing(Line(self.address)) as line:
            line.socket.sendall(pack("i", len(frame)) + frame)
            self.assert_stored()

    def test_the_port_that_shows_one_broker_forwards(self):
        self.assertEqual(produce(self.follower.alone_address, self.name)[0], 0)
        self.assert_stored()

    def test_lwp_is_forwarded(self):
        with self.follower.client() as client:
            client.ingest(disk_work.record(b"value"), self.topic.log)
        self.assert_stored()

    def test_after_a_transfer_only_a_node_with_the_leaders_address_forwards(self):
        def leaders():
            self.site.lnc("cluster", "transfer", f"{self.name}/0", 3, code=None)
            return {raw.leader(node.client_address, self.name)[0] for node in self.site.cluster}

        wait_for(leaders, equals={3}, every=0.2)
        self.assertEqual(self.site.end(self.name), 0)
        self.assertEqual(produce(self.leader.client_address, self.name)[0], NOT_LEADER_OR_FOLLOWER)
        self.assertEqual(produce(self.address, self.name)[0], 0)
        self.assert_stored()


class LeaderWithoutAddress(harness.Test):
    def test_produce_is_forwarded(self):
        site = Site(2)
        self.addCleanup(site.kill)
        follower, leader = site.cluster
        leader.env["LANCE_NETWORK_ADVERTISED"] = f"0.0.0.0:{leader.client_address[1]}"
        site.start()
        topic_requests.create_topics(follower.client_address,
                                     [topic_requests.new_topic("orders", assigned=[[2]])])
        wait_for(lambda: produce(follower.client_address, "orders")[0], equals=0)
        self.assertEqual(leader.lnc("consume", "--topic", "orders").lines(), ["value"])


class Heartbeats(harness.Test):
    def start(self, **env):
        node = self.enterContext(harness.Broker(env=env))
        self.assertEqual(node.lnc("topic", "create", "orders", "--partitions", 4).code, 0)
        self.client = self.enterContext(contextlib.closing(Client(node.address())))

    def join(self, group, member, pattern=None):
        """Returns the heartbeat interval, and the number of assigned partitions."""
        body = (compact(group) + compact(member) + pack("ibbi", 0, 0, 0, 60_000) +
                few([] if pattern else [compact("orders")]) + compact(pattern) + compact(None) +
                few([]))
        error, response = self.client.ask_coordinator(
            group, GROUP_KEY, (CONSUMER_GROUP_HEARTBEAT, 1, body), "i")
        self.assertEqual(error, 0)
        interval_ms, is_assigned, topics = response.take(f"x{len(compact(member))}x4xibb")
        return interval_ms, response.take("16xb")[0] - 1 if is_assigned > 0 and topics > 1 else 0

    def test_the_first_member_waits_no_heartbeat_and_the_second_keeps_the_interval(self):
        self.start()
        for group, pattern in (("by name", None), ("by pattern", "ord.*")):
            with self.subTest(group):
                self.assertEqual(self.join(group, "first", pattern), (5000, 4))
                self.assertEqual(self.join(group, "second", pattern), (5000, 0))

    def test_a_configured_interval_holds(self):
        self.start(LANCE_GROUPS_HEARTBEAT_MS="3000")
        self.assertEqual(self.join("shop", "first"), (3000, 4))
        self.assertEqual(self.join("shop", "second"), (3000, 0))


class IdleConnections(harness.Test):
    def connect(self, idle_timeout_ms):
        node = self.enterContext(
            harness.Broker(env={"LANCE_KAFKA_IDLE_TIMEOUT_MS": str(idle_timeout_ms)}))
        line = self.enterContext(contextlib.closing(Line(node.address())))
        asked = time.monotonic()
        line.ask(API_VERSIONS, 0, b"")
        return node, line, asked

    def test_only_an_idle_connection_of_kafka_is_closed(self):
        _, unlimited, _ = self.connect(0)
        node, idle, asked = self.connect(1000)
        with node.client() as of_lwp:
            of_lwp.create("quiet")
            self.assertEqual(idle.file.read(1), b"")
            self.assertGreater(time.monotonic() - asked, 0.9)
            with contextlib.closing(Reader(node.address(), node=node.address(), seconds=0)) as once:
                self.assertEqual(once.fetch("quiet", wait_ms=3000).error, 0)
            of_lwp.keepalive()
        self.assertEqual(unlimited.ask(API_VERSIONS, 0, b"").take("h"), (0,))


if __name__ == "__main__":
    harness.main()
