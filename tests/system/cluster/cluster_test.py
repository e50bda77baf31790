"""Several real nodes: a topic is usable through each of them at once, what one node acknowledges the
others have, and the loss of one is a matter of a second.

    cluster_test.py <bindir> [TestClass[.test_name] ...]
"""

import os
import select
import signal
import struct
import subprocess
import threading
import time

from tests.system.lib import clusters, harness, lwp
from tests.system.lwp import producer_test, protocol_test
from tests.system.security import auth_test

ENOUGH_SECONDS = 20.0  # for an election on a busy machine; one takes one to two seconds
TRY_AGAIN = 5  # what lnc ends with when a retry may help
OFFSET_LOOKUP = 0x34


class ClusterTest(harness.Test):
    def assert_through(self, node, topic, *expected):
        """The topic's stream through a node, which may say for a while that it is to be tried
        again. More than one: whichever."""

        def shown():
            try:
                with node.client() as client:
                    return client.read_all(topic) in expected
            except lwp.Refused as refused:
                self.assertEqual(refused.code, "FORWARD_FAILED", refused.text)
                return False

        self.assertTrue(harness.wait_until(shown, ENOUGH_SECONDS), f"node {node.number}")


class SharedCluster(ClusterTest):
    """One cluster per class; a test leaves all of its nodes running."""
    MORE = clusters.SMALL_NODES
    ENV = None

    @classmethod
    def setUpClass(cls):
        cls.cluster = clusters.Cluster(more=cls.MORE, each=lambda _: {"env": cls.ENV}).start()

    @classmethod
    def tearDownClass(cls):
        try:
            codes = cls.cluster.wait_whole().stop()
            if codes != {1: 0, 2: 0, 3: 0}:
                raise AssertionError(f"SIGTERM ended the nodes with {codes}")
            if found := cls.cluster.differences():
                raise AssertionError("the nodes' files differ: " + "; ".join(found))
        finally:
            cls.cluster.kill()

    def make(self, *options, through=1):
        """(name, id) of a new topic."""
        name = f"made-{time.monotonic_ns()}"
        words = ("--json", "topic", "create", name, *options)

        def create():
            done = self.cluster[through].lnc(*words)
            return None if done.code == TRY_AGAIN else done

        made = harness.wait_until(create, ENOUGH_SECONDS)
        self.assertTrue(made, "no topic can be made")
        self.assertEqual(made.code, 0, made)
        return name, made.json_lines()[0]["id"]

    def delete(self, topic):
        """Until every node knows it."""
        unsure = []  # A deletion that an election interrupts may still take effect.

        def deleted():
            try:
                with self.cluster[1].client() as client:
                    client.delete(topic)
            except lwp.Refused as refused:
                if refused.code in ("NOT_LEADER", "FORWARD_FAILED"):
                    unsure.append(refused.text)
                    return False
                if not (unsure and refused.code == "TOPIC_NOT_FOUND"):
                    raise
            return True

        self.assertTrue(harness.wait_until(deleted, ENOUGH_SECONDS, 0.1), unsure)

        def gone(node):
            try:
                with node.client() as client:
                    client.ingest(b"late", topic)
            except lwp.Refused as refused:
                return refused.code == "TOPIC_NOT_FOUND"
            return False

        for node in self.cluster:
            self.assertTrue(harness.wait_until(lambda: gone(node), ENOUGH_SECONDS),
                            f"node {node.number}")

    def setUp(self):
        """What a test that failed has left behind is not the next one's."""
        down = [node.number for node in self.cluster if not node.running()]
        if down:
            self.cluster.start(down)


class Together(SharedCluster):
    def test_all_nodes_tell_the_same_cluster(self):
        self.cluster.wait_healthy()
        told = []

        def agree():  # The nodes learn of an election one after the other.
            told[:] = [self.cluster.status(node) for node in self.cluster]
            return (all(told) and len({each["leader_id"] for each in told}) == 1 and
                    sum(each["is_leader"] for each in told) == 1)

        self.assertTrue(harness.wait_until(agree, ENOUGH_SECONDS, 0.1), told)
        self.assertEqual([each["node_id"] for each in told], [1, 2, 3])

    def test_lnc_produces_and_consumes_through_each_node(self):
        name, _ = self.make("--mode", "L2")
        for node in self.cluster:
            self.assertEqual(node.lnc("produce", "--topic", name, "--data",
                                      f"from {node.number}").code, 0)
        for node in self.cluster:
            self.assertEqual(node.lnc("consume", "--topic", name).lines(),
                             ["from 1", "from 2", "from 3"])
            file, copy = os.path.join(harness.temp_dir(), "file"), f"{name}-{node.number}"
            self.assertEqual(node.lnc("export", name, "-o", file).code, 0)
            self.assertEqual(node.lnc("import", file, "--topic", copy).code, 0)
            self.assertEqual(node.lnc("consume", "--topic", copy).lines(),
                             ["from 1", "from 2", "from 3"])

    def test_a_lost_follower_is_not_noticed(self):
        _, topic = self.make("--mode", "L2", "--replicas", "3")
        leader = self.cluster.wait_leader(topic)
        follower = next(node for node in self.cluster if node is not leader)
        with leader.client() as client:
            clusters.ingest(client, b"before;", topic)
            follower.kill()
            began = time.monotonic()
            client.ingest(b"without;", topic)
            self.assertLess(time.monotonic() - began, ENOUGH_SECONDS)
            follower.start()
        self.assert_through(follower, topic, b"before;without;")

    def test_new_topics_do_not_go_to_a_node_that_is_down(self):
        self.cluster.wait_healthy()
        self.cluster.kill([3])
        for node in self.cluster.running():  # Either node may be the one that places the topics.
            self.assertTrue(harness.wait_until(
                lambda node=node: (told := self.cluster.status(node)) and
                told["healthy_nodes"] == 2 and told["leader_id"] in (1, 2), ENOUGH_SECONDS))
        made = [self.make("--replicas", "1") for _ in range(4)]
        for name, _ in made:
            sent = self.cluster[2].lnc("produce", "--topic", name, "--data", "x")
            self.assertEqual(sent.code, 0, sent)
        self.cluster.start([3])
        for _, topic in made:
            self.delete(topic)

    def test_a_node_that_stands_still_keeps_nobody_from_the_others(self):
        self.cluster.wait_healthy()
        name, _ = self.make()
        # On a busy machine the others wait up to 9 s for a silent node before they elect.
        words = ("--timeout", f"{ENOUGH_SECONDS:.0f}s", "-s", self.cluster.servers)
        still = self.cluster[1].process  # the first address that is tried
        harness.freeze(still)
        try:
            listed = harness.lnc(*words, "topic", "list")
            self.assertEqual(listed.code, 0, listed)
            sent = harness.lnc(*words, "produce", "--topic", name, "--data", "x")
            self.assertEqual((sent.code, sent.text), (0, "acked 1\n"), sent)
        finally:
            still.send_signal(signal.SIGCONT)
        self.cluster.wait_healthy()

    def test_a_lost_leader_costs_an_idempotent_producer_nothing(self):
        name, topic = self.make("--mode", "L2", "--replicas", "3")
        leader = self.cluster.wait_leader(topic)
        producer = subprocess.Popen(
            [harness.program("lnc"), "--json", "produce", "--topic", name, "--idempotent",
             "--linger-ms", "1"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            env={**os.environ, "LANCE_SERVER": self.cluster.servers})
        lines = [f"record {number}" for number in range(3000)]

        def feed():
            for line in lines:
                producer.stdin.write(line + "\n")
                producer.stdin.flush()
                time.sleep(0.001)
            producer.stdin.close()

        feeding = threading.Thread(target=feed)
        feeding.start()
        time.sleep(0.5)
        leader.kill()
        killed = time.monotonic()
        other = self.cluster.wait_leader(topic, ENOUGH_SECONDS)
        self.assertIsNot(other, leader)
        self.make("--mode", "L2", through=other.number)  # the metadata has a leader, too
        self.assertLess(time.monotonic() - killed, ENOUGH_SECONDS)
        feeding.join()
        self.assertEqual(producer.wait(60), 0)
        producer.stdout.close()
        leader.start()
        for node in self.cluster:
            self.assertEqual(node.lnc("consume", "--topic", name).lines(), lines,
                             f"through node {node.number}")

    def test_a_restart_of_all_keeps_everything(self):
        _, topic = self.make("--mode", "L2", "--replicas", "3", through=2)
        with self.cluster[1].client() as client:
            clusters.ingest(client, b"kept", topic)
        self.assertEqual(self.cluster.stop(), {1: 0, 2: 0, 3: 0})
        self.cluster.start()
        self.cluster.wait_leader(topic)
        for node in self.cluster:
            self.assert_through(node, topic, b"kept")

    def test_a_wiped_node_gets_everything_back(self):
        _, topic = self.make("--mode", "L2", "--replicas", "3")
        with self.cluster[1].client() as client:
            clusters.ingest(client, b"copied again", topic)
        self.cluster.kill([3])
        self.cluster.wipe(3)
        self.cluster.start([3], 60)
        self.assert_through(self.cluster[3], topic, b"copied again")


class AtOnce(SharedCluster):
    MORE = clusters.PATIENT
    # Answers of other nodes get 44 MiB of this memory, and above 33 MiB a node closes slow readers.
    # Two answers of 15 MiB stay below that mark and a third has no room, however slowly they come.
    ENV = {"LANCE_NODE_MEMORY_BYTES": str(704 * harness.MIB)}

    def test_a_topic_made_through_one_node_is_usable_through_each_at_once(self):
        for mode, replicas in (("L1", "1"), ("L1", "3"), ("L2", "3")):
            for through in (1, 2, 3):
                name, topic = self.make("--mode", mode, "--replicas", replicas, through=through)
                for node in self.cluster:
                    with node.client() as client:
                        client.ingest(b"%d;" % node.number, topic)
                for node in self.cluster:
                    # L1 acknowledges before the others have it, and readers wait for them.
                    self.assert_through(node, topic, b"1;2;3;")
                    with node.client() as client:
                        self.assertIn(name, [each["name"] for each in client.list()])
                if replicas == "1":  # in the end the nodes' files are compared
                    self.delete(topic)

    def test_what_was_acknowledged_is_seen_through_each_node_at_once(self):
        """Also when followers had it on disk before the leader did."""
        self.cluster.wait_healthy()
        asked = 0
        for mode in ("L1", "L2"):
            _, topic = self.make("--mode", mode)
            latest = lwp.control(OFFSET_LOOKUP, struct.pack("<IIQ", topic, 1, 0))
            with self.cluster[1].client() as writer:

                def write():
                    try:
                        writer.ingest(b"0123456789", topic)
                        return True
                    except lwp.Refused as refused:  # another node begins to lead
                        self.assertEqual(refused.code, "FORWARD_FAILED", refused.text)
                        return False

                readers = [node.client() for node in self.cluster]
                for written in range(10, 3000, 10):
                    self.assertTrue(harness.wait_until(write, ENOUGH_SECONDS))
                    for reader in readers:
                        began = time.monotonic()
                        reply = reader.exchange(latest)
                        if reply.code == lwp.ERROR:  # the leader's disk takes long
                            self.assertIn("FORWARD_FAILED", lwp.error_text(reply))
                            continue
                        end = struct.unpack_from("<Q", reply.payload)[0]
                        # L1 acknowledges first, and readers are not kept for ever.
                        if mode == "L2" or time.monotonic() - began < 0.2:
                            self.assertGreaterEqual(end, written)
                        asked += 1
                for reader in readers:
                    reader.close()
        self.assertGreater(asked, 0)


    def test_answers_that_wait_for_slow_readers_are_bounded(self):
        """They come from the leader as a whole, and lie here until they are read."""
        _, topic = self.make("--replicas", "1")
        self.addCleanup(self.delete, topic)  # in the end the nodes' files are compared
        piece = os.urandom(15 * harness.MIB)
        leader = self.cluster.wait_leader(topic)
        other = next(node for node in self.cluster if node is not leader)
        with leader.client(timeout=60) as client:
            clusters.ingest(client, piece, topic)
        ask = lwp.control(lwp.FETCH_BATCHES, lwp.fetch_batches_payload(topic, 0, 1))

        def is_served():
            with other.client(timeout=60) as client:
                reply = client.exchange(ask)
                return reply.code == lwp.BATCHES_REPLY and len(reply.payload) > len(piece)

        self.assertTrue(harness.wait_until(is_served, every=0.2), "the batch is not forwarded")
        readers = [other.client(timeout=60) for _ in range(6)]
        for reader in readers:
            self.addCleanup(reader.close)
            reader.send(ask)
        # An answer that is read makes room, so none is read before all have arrived.
        sockets = [reader.sock for reader in readers]
        self.assertTrue(harness.wait_until(
            lambda: len(select.select(sockets, [], [], 0)[0]) == len(sockets), ENOUGH_SECONDS))
        refused, sizes = [], []
        for reader in readers:
            try:
                reply = reader.receive()
                sizes.append(len(reply.payload))
                refused += [lwp.error_text(reply)] if reply.code == lwp.ERROR else []
            except (ConnectionError, lwp.ProtocolFault):  # too slow, while others wanted the room
                pass
            reader.close()
        self.assertTrue(refused, f"no reader is refused; the answers have {sizes} bytes")
        self.assertRegex(refused[0], "THROTTLED: too many replies")
        self.assertTrue(other.wait_metric("lance_errors_total", 1, type="backpressure"))
        self.assertTrue(harness.wait_until(is_served, every=0.2), "the room does not return")


class Alone(ClusterTest):
    def test_a_node_without_a_majority_acknowledges_nothing(self):
        with clusters.Cluster() as cluster:
            made = cluster[1].lnc("--json", "topic", "create", "t", "--mode", "L2", "--replicas",
                                  "3")
            self.assertEqual(made.code, 0, made)
            topic = made.json_lines()[0]["id"]
            leader = cluster.wait_leader(topic)
            with leader.client() as client:
                clusters.ingest(client, b"with all", topic)
            cluster.kill([node.number for node in cluster if node is not leader])
            with leader.client(timeout=30) as client:
                # It took this one while it led; nobody can say what the others will make of it.
                self.assert_refused("FORWARD_FAILED OUTCOME_UNKNOWN", client.ingest, b"alone",
                                    topic)
                self.assert_refused("FORWARD_FAILED", client.ingest, b"later", topic)
                self.assert_refused("FORWARD_FAILED", client.create, "another")
            cluster.start([node.number for node in cluster if node is not leader])
            self.assert_through(cluster[1], topic, b"with all", b"with allalone")

    def test_a_producer_that_makes_its_topic_waits_for_the_metadata_to_be_led(self):
        with clusters.Cluster() as cluster:
            cluster.wait_healthy()
            cluster.kill([1, 2])
            self.assertTrue(harness.wait_until(  # and it does not wait for a leader to tell that
                lambda: (told := cluster.status(cluster[3])) and told["leader_id"] is None))
            producer = subprocess.Popen([harness.program("lnc"), "-s", cluster[3].server, "produce",
                                         "--topic", "new", "--data", "x"], stdout=subprocess.PIPE)
            time.sleep(0.5)
            self.assertIsNone(producer.poll())
            cluster.start([2])
            self.assertEqual((producer.communicate(timeout=60)[0], producer.returncode),
                             (b"acked 1\n", 0))

    def test_a_batch_sent_again_waits_for_its_majority_like_the_first_time(self):
        with clusters.Cluster(more=clusters.PATIENT) as cluster:
            made = cluster[1].lnc("--json", "topic", "create", "t", "--mode", "L2", "--replicas",
                                  "3")
            self.assertEqual(made.code, 0, made)
            topic = made.json_lines()[0]["id"]
            leader = cluster.wait_leader(topic)
            others = [node.process for node in cluster if node is not leader]
            with leader.client(timeout=30) as client:
                producer_test.register(client)
                self.assertEqual(producer_test.send(client, topic, 1), "acked")
                for process in others:
                    harness.freeze(process)
                try:
                    self.assertEqual(producer_test.send(client, topic, 2), "OUTCOME_UNKNOWN")
                    client.send(lwp.ingest_frame(2, b"batch 2;", topic))
                    self.assertTrue(client.nothing_more(0.5))
                finally:
                    for process in others:
                        process.send_signal(signal.SIGCONT)
                self.assertEqual(client.receive().kind, "ack")
            self.assert_through(leader, topic, b"batch 1;batch 2;")


class Protected(ClusterTest):
    def test_a_new_topic_is_not_forbidden_by_a_node_that_has_yet_to_hear_of_it(self):
        access = auth_test.Access(harness.temp_dir())
        token = access.token("maker")
        access.allow("token:maker", "all", "*")
        # Topics that the node that stands still is to lead wait for an election.
        patient = "election_ms = 4000\n" + clusters.SMALL_NODES
        with clusters.Cluster(more=access.config(segments=patient)) as cluster:
            def client_of(node):
                client = node.client(timeout=30)
                self.assertTrue(auth_test.authenticate(client, token)[0])
                return client

            for turn in range(3):
                judge = cluster.wait_leader(clusters.META)
                late = next(node for node in cluster if node is not judge)
                with client_of(judge) as maker, client_of(late) as user:
                    harness.freeze(late.process)
                    try:
                        topic = maker.create(f"new-{turn}")["id"]
                        user.send(lwp.ingest_frame(1, b"x", topic))
                        user.send(lwp.control(lwp.FETCH, lwp.fetch_payload(topic, 0, 100)))
                    finally:
                        late.process.send_signal(signal.SIGCONT)
                    for reply in (user.receive(), user.receive()):
                        if reply.code == lwp.ERROR:
                            self.assertIn("FORWARD_FAILED", lwp.error_text(reply))
                self.assertNotIn("not authorized", late.log())


class Nine(ClusterTest):
    def test_nine_nodes_bear_the_loss_of_four(self):
        with clusters.Cluster(9) as cluster:
            made = cluster[1].lnc("--json", "topic", "create", "t", "--replicas", "9")
            self.assertEqual(made.code, 0, made)
            topic = made.json_lines()[0]["id"]
            self.produce(cluster, "all nine")
            lost = [cluster.wait_leader(topic).number]
            lost += [node.number for node in cluster if node.number not in lost][:3]
            cluster.kill(lost)
            self.produce(cluster, "five of them")
            cluster.start(lost, 60)
            for node in cluster:
                self.assertEqual(node.lnc("consume", "--topic", "t").lines(),
                                 ["all nine", "five of them"], f"through node {node.number}")

    def produce(self, cluster, line):
        done = cluster.running()[-1].lnc("produce", "--topic", "t", "--idempotent", "--data", line)
        self.assertEqual(done.code, 0, done)


class ThroughAFollower(SharedCluster):
    """The rules of the published client hold on a node that leads none of the topics."""
    MORE = clusters.PATIENT

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.broker = cls.cluster[1]

    def setUp(self):
        super().setUp()
        self.client = self.broker.client(timeout=30)
        self.addCleanup(self.client.close)

    def topic(self, client=None):
        while True:
            topic = (client or self.client).create(f"far-{time.monotonic_ns()}")["id"]
            if self.cluster.wait_leader(topic) is not self.broker:
                return topic

    def tearDown(self):
        self.assertTrue(self.broker.running(), "the node died in this test")


class IngestThroughAFollower(ThroughAFollower, protocol_test.Ingest):
    pass


class CompressedIngestThroughAFollower(ThroughAFollower, protocol_test.CompressedIngest):
    pass


class FrameLimits(harness.Test):
    def test_a_leader_that_takes_less_than_the_node_that_forwards(self):
        cluster = clusters.Cluster(3, more=clusters.PATIENT, each=lambda number: {"env": {
            "LANCE_NETWORK_MAX_FRAME_BYTES": "16MiB" if number == 1 else "1MiB"}})
        self.addCleanup(cluster.kill)
        cluster.start()
        with cluster.nodes[1].client(timeout=30) as client:
            for number in range(20):  # until another node leads one
                topic = client.create(f"t{number}")["id"]
                leader = cluster.wait_leader(topic).number
                if leader != 1:
                    break
            self.assertNotEqual(leader, 1)
            refused = self.assert_refused("TOO_LARGE", client.ingest, b"x" * (2 << 20), topic)
            for word in (f"node {leader}", "2097152", "1048576", "network.max_frame_bytes"):
                self.assertIn(word, refused.text)
            client.ingest(b"x", topic)  # on the same connection


class RecordCounts(ThroughAFollower):
    def test_numbers_of_records_outlive_the_leader_and_a_restart_of_all(self):
        """Whatever counts a published client has claimed."""
        topic, records = self.topic(), b"\x01\x05\0\0\0hello" * 2
        for said in (39, 0, 2**32 - 1):
            self.client.ingest(records, topic, said)
        expected = [(len(records) * i, 2 * i, 2, records) for i in range(3)]
        self.assertEqual(self.client.batches(topic), expected)

        def told():
            try:
                with self.broker.client(timeout=30) as client:
                    return client.batches(topic)
            except lwp.Refused as refused:
                self.assertEqual(refused.code, "FORWARD_FAILED", refused.text)
                return None

        leader = self.cluster.wait_leader(topic)
        leader.kill()
        self.assertEqual(harness.wait_until(told, ENOUGH_SECONDS), expected)
        self.cluster.start([leader.number])
        self.cluster.restart()
        self.assertEqual(harness.wait_until(told, ENOUGH_SECONDS), expected)


class PipeliningThroughAFollower(ThroughAFollower, protocol_test.Pipelining):
    pass


if __name__ == "__main__":
    harness.main()
