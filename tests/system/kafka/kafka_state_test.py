"""A node says only what it knows, and Metadata shows the state of the cluster: while nodes start,
die, are paused, have no majority, or belong to no cluster.

    kafka_state_test.py <bindir> [TestClass[.test_name] ...]
"""

import collections
import concurrent.futures
import contextlib
import signal
import socket
import struct
import time

from tests.kafka import raw
from tests.system.lib import busy_partitions, clusters, harness, lwp
from tests.system.lib.waiting import wait_for

BROKER_SESSION_S = 9.0
LIST_OFFSETS, METADATA, OFFSET_COMMIT, OFFSET_FETCH, FIND_COORDINATOR = 2, 3, 8, 9, 10
API_VERSIONS, ELECT_LEADERS = 18, 43
UNKNOWN_TOPIC, LEADER_NOT_AVAILABLE, NOT_LEADER, LOAD_IN_PROGRESS = 3, 5, 6, 14
ELECTION_NOT_NEEDED = 84

Partition = collections.namedtuple("Partition", "leader epoch replicas in_sync offline")
Metadata = collections.namedtuple("Metadata", "racks errors partitions")


def numbers(values):
    return raw.listed([struct.pack(">i", value) for value in values])


def send(line, key, version, body):
    frame = struct.pack(">hhi", key, version, 1) + raw.text(None) + body
    line.sendall(struct.pack(">i", len(frame)) + frame)


def receive(line):
    """Returns the next response, or None if the node closes the connection."""
    with contextlib.suppress(ConnectionError), line.makefile("rb") as answer:
        if length := answer.read(4):
            return raw.Answer(answer.read(*struct.unpack(">i", length))[4:])
    return None


def ask(node, key, version, body):
    with socket.create_connection(node.client_address, raw.SECONDS) as line:
        send(line, key, version, body)
        return receive(line)


def metadata_request(topics):
    names = struct.pack(">i", -1) if topics is None else raw.listed([*map(raw.text, topics)])
    return METADATA, 7, names + b"\0"


def read_metadata(told):
    """Returns racks by broker, errors as (topic, code), and partitions by topic."""
    if told is None:
        return None

    def brokers():
        return told.listed(lambda: told.take("i")[0])

    def partition():
        return Partition(*told.take("hiii")[2:], brokers(), brokers(), brokers())

    told.take("i")
    nodes = told.listed(lambda: (*told.take("i"), told.text(), told.take("i"), told.text()))
    told.text()
    told.take("i")
    topics = told.listed(lambda: (*told.take("h"), told.text(), told.take("b"),
                                  told.listed(partition)))
    return Metadata({node[0]: node[3] for node in nodes}, [(row[1], row[0]) for row in topics],
                    {row[1]: row[3] for row in topics})


def metadata(node, topics=None):
    return read_metadata(ask(node, *metadata_request(topics)))


def offset_request(group, topic, partitions=(0,)):
    return OFFSET_FETCH, 1, raw.text(group) + raw.listed([raw.text(topic) + numbers(partitions)])


def read_offset(told):
    """Returns the error and the offset of the only partition; a closed connection is an error."""
    if told is None:
        return -1, -1
    _, offset = told.one_partition("iq")
    told.text()
    return told.take("h")[0], offset


def listens(node):
    with socket.socket() as line:
        return line.connect_ex(node.client_address) == 0


class State(clusters.Test):
    def begin(self, cluster, numbers=None):
        self.cluster = cluster
        self.addCleanup(cluster.kill)
        cluster.start(numbers)

    def wait_partitions(self, node, topic, condition):
        def met(told):
            rows = told.partitions[topic] if told else []
            return rows and all(map(condition, rows))

        return wait_for(lambda: metadata(node, [topic]), met, every=0.05)

    def commit(self, node, topic, offset):
        wait_for(lambda: raw.commit(node.client_address, "shop", topic, offset, -1), equals=0)

    def coordinator(self):
        """Returns the number of the node that node 1 names as the group's coordinator."""
        def named():
            error, number = ask(self.cluster[1], FIND_COORDINATOR, 0, raw.text("shop")).take("hi")
            return 0 if error else number

        return wait_for(named)


class Replicas(State):
    def test_every_node_shows_leaders_replicas_and_brokers(self):
        self.begin(clusters.Cluster(4, more=clusters.PATIENT, each=lambda number: {
            "env": {"LANCE_CLUSTER_RACK": f"rack-{number}"}}))
        self.lnc("topic", "create", "orders", "--partitions", "4", "--replicas", "3")
        for node in self.cluster:
            told = self.wait_partitions(node, "orders", lambda row: row.in_sync == row.replicas)
            self.assertEqual(told.racks, {number: f"rack-{number}" for number in range(1, 5)})
            for row in told.partitions["orders"]:
                self.assertGreater(row.epoch, 0)
                self.assertEqual((len(row.replicas), row.offline), (3, []))

        killed_at = time.monotonic()
        self.cluster.kill([4])
        for node in self.cluster.running():
            # A leader's report may arrive before this node sees its connection to node 4 end.
            told = self.wait_partitions(node, "orders", lambda row: row.leader in row.in_sync and
                                        row.in_sync == [one for one in row.replicas if one != 4] and
                                        (4 in row.offline or 4 not in row.replicas))
            if time.monotonic() - killed_at < BROKER_SESSION_S:
                self.assertEqual(sorted(told.racks), [1, 2, 3, 4])
            # A node closes the connection instead of listing all topics while __meta has no leader.
            listed = wait_for(lambda node=node: metadata(node))
            self.assertEqual(sorted(listed.racks), [1, 2, 3])  # An admin client asks each.
            for row in told.partitions["orders"]:
                self.assertGreater(row.epoch, 0)
                self.assertEqual(row.offline, [4] if 4 in row.replicas else [])
        for node in self.cluster.running():
            wait_for(lambda node=node: sorted(metadata(node, ["orders"]).racks), equals=[1, 2, 3])

    def test_a_node_that_hangs_leaves_the_brokers_after_its_session(self):
        self.begin(clusters.Cluster(3))
        self.lnc("topic", "create", "orders", "--partitions", "3", "--replicas", "3")
        self.wait_partitions(self.cluster[1], "orders", lambda row: row.in_sync == row.replicas)
        paused_at = time.monotonic()
        self.cluster[3].process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.cluster[3].process.send_signal, signal.SIGCONT)
        wait_for(lambda: sorted(metadata(self.cluster[1], ["orders"]).racks), equals=[1, 2])
        self.assertGreater(time.monotonic() - paused_at, BROKER_SESSION_S)

    def test_exporters_that_ask_at_the_same_time_get_all_ends(self):
        """Each end is confirmed by the followers, and the rounds of the requests overlap."""
        self.begin(clusters.Cluster(3, more=clusters.PATIENT))
        self.lnc("topic", "create", "wide", "--partitions", "900")
        node = self.cluster[1]
        told = self.wait_partitions(node, "wide", lambda row: len(row.in_sync) == 3)
        ends = [struct.pack(">iq", number, -1)
                for number, row in enumerate(told.partitions["wide"]) if row.leader == 1]
        body = struct.pack(">i", -1) + raw.listed([raw.text("wide") + raw.listed(ends)])

        def errors(_):
            answer = ask(node, LIST_OFFSETS, 1, body)
            answer.take("i")
            answer.text()
            return {row[1] for row in answer.listed(lambda: answer.take("ihqq"))}

        with concurrent.futures.ThreadPoolExecutor(4) as exporters:
            wait_for(lambda: all(each == {0} for each in [*exporters.map(errors, range(16))]))

        def messages_of_a_request():
            before = node.metrics().value("lance_raft_messages_sent_total")
            self.assertEqual(errors(None), {0})
            return node.metrics().value("lance_raft_messages_sent_total") - before

        self.assertGreater(len(ends), 100)
        wait_for(messages_of_a_request, lambda count: count < 50)
        self.assertGreater(
            node.metrics().value("lance_raft_messages_sent_total", kind="term_query"), 0)

    def test_a_restarted_replica_is_in_sync_when_it_has_the_records(self):
        self.begin(clusters.Cluster(3, more=clusters.PATIENT))
        self.lnc("topic", "create", "orders")
        first, _, restarted = self.cluster
        self.wait_partitions(first, "orders", lambda row: len(row.in_sync) == 3)
        self.cluster.kill([3])
        self.wait_partitions(first, "orders", lambda row: sorted(row.in_sync) == [1, 2])
        last = b"the last record"
        self.lnc("produce", "--topic", "orders", "--idempotent",
                 stdin=(b"x" * 9999 + b"\n") * 3000 + last + b"\n")
        restarted.launch()
        wait_for(lambda: metadata(first, ["orders"]).partitions["orders"][0].in_sync,
                 lambda found: 3 in found, every=0)
        harness.freeze(restarted.process)
        stored = False
        for path in restarted.segments() + busy_partitions.wal_files(restarted):
            with open(path, "rb") as file:
                stored = stored or last in file.read()
        self.assertTrue(stored)


class Tables(State):
    def test_a_node_that_starts_denies_neither_topic_nor_commit(self):
        self.begin(clusters.Cluster(3))
        self.lnc("topic", "create", "orders")
        self.commit(self.cluster[1], "orders", 5)
        self.cluster.kill()
        node = self.cluster[3].launch()
        wait_for(lambda: listens(node))
        with contextlib.ExitStack() as stack:  # The requests wait side by side.
            lines = []
            for request in (metadata_request(["orders"]), metadata_request(None),
                            offset_request("shop", "orders")):
                lines.append(stack.enter_context(socket.create_connection(node.client_address)))
                send(lines[-1], *request)
            self.assertEqual([receive(line) for line in lines], [None] * 3)

        def committed():
            error, offset = read_offset(ask(node, *offset_request("shop", "orders")))
            self.assertTrue(error or offset == 5)
            return not error

        self.cluster.launch([1, 2])
        wait_for(committed, every=0.05)
        wait_for(lambda: read_offset(ask(node, *offset_request("shop", "none"))), equals=(0, -1))

    def test_a_paused_node_does_not_answer_from_its_old_tables(self):
        self.begin(clusters.Cluster(3))
        self.lnc("topic", "create", "orders")
        self.commit(self.cluster[1], "orders", 1)
        paused = self.cluster[self.coordinator()]
        other = self.cluster[paused.number % 3 + 1]
        with contextlib.ExitStack() as stack:
            offsets, named, listed = (
                stack.enter_context(socket.create_connection(paused.client_address, raw.SECONDS))
                for _ in range(3))
            client = stack.enter_context(paused.client())
            client.list()
            for line in (offsets, named, listed):
                send(line, *metadata_request([]))
                receive(line)
            harness.freeze(paused.process)
            wait_for(lambda: metadata(other, []).racks, lambda found: paused.number not in found)
            self.commit(other, "orders", 2)
            # A creation that ends with an error may still have been stored.
            wait_for(lambda: any(other.lnc("topic", verb, "later").code == 0
                                 for verb in ("create", "describe")))
            send(offsets, *offset_request("shop", "orders"))
            send(named, *metadata_request(["later"]))
            send(listed, *metadata_request(None))
            client.send(lwp.control(lwp.LIST_TOPICS))
            paused.process.send_signal(signal.SIGCONT)

            error, offset = read_offset(receive(offsets))
            self.assertTrue(error or offset == 2, offset)
            self.assertNotEqual(read_metadata(receive(named)).errors, [("later", UNKNOWN_TOPIC)])
            if told := read_metadata(receive(listed)):
                self.assertIn("later", told.partitions)
            self.assertRegex(client.receive().payload, rb"later|FORWARD_FAILED")

    def test_a_replaced_coordinator_asks_its_followers_before_it_answers(self):
        """The tables' lease does not help here: the coordinator runs, and its followers are paused.
        It cannot tell that from a network in which they have elected another one."""
        self.begin(clusters.Cluster(3))
        self.lnc("topic", "create", "orders")
        self.commit(self.cluster[1], "orders", 1)
        number = self.coordinator()
        for node in self.cluster:
            if node.number != number:
                harness.freeze(node.process)
        request = offset_request("shop", "orders")
        self.assertIn(read_offset(ask(self.cluster[number], *request))[0], (LOAD_IN_PROGRESS, -1))
        wait_for(lambda: ask(self.cluster[number], *request) is None)

    def test_without_a_majority_partitions_with_their_own_stay_usable(self):
        self.begin(clusters.Cluster(3))
        self.lnc("topic", "create", "orders", "--replicas", "1")
        told = self.wait_partitions(self.cluster[1], "orders", lambda row: row.leader > 0)
        node = self.cluster[told.partitions["orders"][0].leader]
        wait_for(lambda: metadata(node, ["none"]).errors, equals=[("none", UNKNOWN_TOPIC)])
        self.cluster.kill([number for number in (1, 2, 3) if number != node.number])
        wait_for(lambda: metadata(node, ["none"]).errors, equals=[("none", LEADER_NOT_AVAILABLE)])

        # The node lists all brokers once it misses both others: it may be the one that is cut off.
        told = wait_for(lambda: metadata(node), lambda now: now and sorted(now.racks) == [1, 2, 3])
        self.assertEqual(told.partitions["orders"][0].in_sync, [node.number])
        with node.client() as client:
            (topic,) = client.list()
            client.ingest(b"a record", topic["id"])
            self.assert_refused("FORWARD_FAILED", client.subscribe, topic["id"] + 1, 0, 1)
        at = node.client_address
        self.assertEqual(len(raw.fetch(at, "orders", 0)[2]), 1)
        self.assertEqual(raw.fetch(at, "none", 0)[0], NOT_LEADER)
        self.assertEqual(raw.list_offset(at, "none", -1)[0], NOT_LEADER)
        self.assertEqual(raw.commit(at, "shop", "none", 0, -1), LOAD_IN_PROGRESS)
        self.assertEqual(read_offset(ask(node, *offset_request("shop", "none")))[0],
                         LOAD_IN_PROGRESS)

    def test_a_node_describes_no_cluster_before_it_is_added_or_after_its_removal(self):
        self.begin(clusters.Cluster(2, grows=True), [1])
        self.lnc("topic", "create", "orders", "--replicas", "1")
        node = self.cluster[2].launch()
        wait_for(lambda: listens(node))
        self.assertIsNone(metadata(node))
        self.lnc("cluster", "add", "2", node.peer_address)
        self.wait_partitions(node, "orders", lambda row: row.leader == 1)
        self.cluster.remove(2)
        node.launch()
        wait_for(lambda: listens(node))
        self.assertIsNone(metadata(node, ["orders"]))
        self.assertEqual(list(metadata(self.cluster[1]).racks), [1])

    def test_a_node_without_tables_resets_connections(self):
        """After an orderly end of a new connection, franz-go fails the records that it buffers."""
        cluster = clusters.Cluster(3)
        self.addCleanup(cluster.kill)
        cluster[2].env = {**cluster[2].env, "LANCE_IO_BACKEND": "pwritev"}
        with contextlib.ExitStack() as stack:
            lines = []
            for node in (cluster[1].launch(), cluster[2].launch()):  # They wait for the third node.
                wait_for(lambda it=node: listens(it))
                for request in ((API_VERSIONS, 0, b""), metadata_request(None),
                                offset_request("shop", "orders", [0])):
                    lines.append(stack.enter_context(
                        socket.create_connection(node.client_address, raw.SECONDS)))
                    send(lines[-1], *request)
            for line in lines:
                self.assertRaises(ConnectionResetError, line.recv, 1)
        cluster[3].launch()
        wait_for(lambda: metadata(cluster[1]) and metadata(cluster[2]))
        self.assertEqual([cluster[1].stop(), cluster[2].stop()], [0, 0])


class Names(State):
    def setUp(self):
        cluster = clusters.Cluster(1)
        self.node = cluster[1]
        self.node.configure(alone=True)
        self.begin(cluster)
        self.lnc("topic", "create", "orders", "--partitions", "8")

    def test_a_topic_is_found_by_its_id_with_an_empty_name_or_none(self):
        def described(*topics):  # The request is Metadata 12, with compact lengths.
            body = b"".join(topic_id + name + b"\0" for topic_id, name in topics)
            return ask(self.node, METADATA, 12,
                       b"\0" + bytes([len(topics) + 1]) + body + b"\0\0\0").read()

        by_name = described((bytes(16), b"\x07orders"))
        topic_id = by_name.partition(b"\x07orders")[2][:16]
        self.assertEqual(described((topic_id, b"\1")), by_name)
        self.assertEqual(described((topic_id, b"\0"), (topic_id, b"\1"),
                                   (bytes(16), b"\x07orders")), by_name)
        self.assertIn(struct.pack(">hb", 100, 0) + b"?" * 16, described((b"?" * 16, b"\1")))

    def test_a_repeated_name_is_answered_once(self):
        self.assertEqual(metadata(self.node, ["orders", "none"] * 5000).errors,
                         [("orders", 0), ("none", UNKNOWN_TOPIC)])
        told = ask(self.node, ELECT_LEADERS, 0,
                   raw.listed([raw.text("orders") + numbers([7] * 1000)]) + bytes(4))
        told.take("i")
        self.assertEqual(told.one_partition("ih"), (7, ELECTION_NOT_NEEDED))

    def test_repeated_offsets_are_bounded_in_bytes(self):
        note = "n" * 4000
        commit = raw.text("shop") + struct.pack(">i", -1) + raw.text("") + bytes(8) + raw.listed(
            [raw.text("orders") +
             raw.listed([struct.pack(">iq", index, 0) + raw.text(note) for index in range(8)])])
        wait_for(lambda: ask(self.node, OFFSET_COMMIT, 2, commit).read()[-2:] == bytes(2))
        for partitions, least in (([0, 0], 2), ([0] * 20_000 + [7], 4000)):
            told = ask(self.node, *offset_request("shop", "orders", partitions)).read()
            self.assertLess(len(told), 17 * harness.MIB)
            self.assertGreaterEqual(told.count(note.encode()), least)
            self.assertTrue(told.endswith(struct.pack(">iq", partitions[-1], 0) + raw.text(note) +
                                          bytes(2)))
        # OffsetFetch 8 names the group 2,000 times, for all its topics: 64 MB without a bound.
        groups = b"\xd1\x0f" + b"\x05shop\0\0" * 2000
        told = ask(self.node, OFFSET_FETCH, 8, b"\0" + groups + b"\0\0").read()
        self.assertLess(len(told), 17 * harness.MIB)
        self.assertGreater(told.count(note.encode()), 8 * 400)
        self.assertTrue(told.endswith(struct.pack(">hbb", LOAD_IN_PROGRESS, 0, 0)))


if __name__ == "__main__":
    harness.main()
