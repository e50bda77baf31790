"""What clients and nodes do when an address becomes another's, and what they may expect of a node that
has just started and of a topic that is being created.

    addresses_test.py <bindir> [TestClass[.test_name] ...]
"""

import json
import os
import signal
import subprocess
import threading
import time

from tests.system.lib import clusters, harness, lwp
from tests.system.lib.waiting import wait_for

HELLO = 0x30


def node_at(port, **options):
    """A broker of its own, with a data directory of its own, at a client port that was free."""
    return harness.Broker(config=f'[network]\nbind = "127.0.0.1:{port}"\n' + clusters.SMALL_NODES,
                          addresses=False,
                          args=["--http", "127.0.0.1:0", "--metrics", "127.0.0.1:0"], **options)


class AnotherCluster(harness.Test):
    """The address of a broker goes to one of another cluster, whose first topic has the same number."""

    def setUp(self):
        self.port = clusters.free_ports(1)[0]
        self.first = node_at(self.port).start()
        self.first.lnc("topic", "create", "orders")

    def replace(self):
        self.first.kill()
        other = node_at(self.port).start()
        self.assertEqual(other.lnc("topic", "create", "payments").code, 0)
        return other

    def start_lnc(self, *words):
        process = subprocess.Popen([harness.program("lnc"), "-s", f"127.0.0.1:{self.port}", *words],
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                   stderr=subprocess.PIPE, text=True)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def test_a_producer_writes_nothing_there(self):
        sender = self.start_lnc("produce", "-t", "orders")
        sender.stdin.write("before\n")
        sender.stdin.flush()
        wait_for(lambda: self.first.lnc("consume", "-t", "orders").lines(), equals=["before"])
        other = self.replace()
        try:
            sender.stdin.write("after\n")
            sender.stdin.flush()
        except BrokenPipeError:
            pass  # it has ended already
        _, errors = sender.communicate(timeout=60)
        self.assertNotEqual(sender.returncode, 0)
        self.assertIn("cluster", errors)
        self.assertEqual(other.lnc("consume", "-t", "payments").lines(), [])

    def test_a_reader_reads_nothing_there(self):
        self.first.lnc("produce", "-t", "orders", "--data", "order")
        reader = self.start_lnc("consume", "-t", "orders", "--follow")
        self.assertEqual(reader.stdout.readline(), "order\n")
        other = self.replace()
        other.lnc("produce", "-t", "payments", "--data", "a-longer-payment")
        out, errors = reader.communicate(timeout=60)
        self.assertEqual(out, "")
        self.assertNotEqual(reader.returncode, 0)
        self.assertIn("cluster", errors)


def first_client(address):
    """Connects as soon as the node listens."""
    return wait_for(lambda: lwp.Client(address), every=0.001, retry_on=ConnectionError)


class JustStarted(harness.Test):
    def test_the_first_change_is_made(self):
        """Whoever is let in is answered, also before the node has read its topics."""
        data = os.path.join(harness.temp_dir(), "data")
        # The kernel may keep the socket of a process that was killed for a moment: a port for each.
        for number, port in enumerate(clusters.free_ports(6)):
            broker = node_at(port, data_dir=data).launch()
            with first_client(("127.0.0.1", port)) as client:
                self.assertEqual(client.create(f"made-{number}")["name"], f"made-{number}")
            broker.kill()

    def test_so_it_is_in_a_cluster(self):
        cluster = clusters.Cluster()
        self.addCleanup(cluster.kill)
        cluster.launch()

        def create():
            began = time.monotonic()
            try:
                return client.create("first")
            except lwp.Refused as refused:  # a busy machine takes longer than the node waits
                self.assertEqual(refused.code, "FORWARD_FAILED", refused.text)
                self.assertGreater(time.monotonic() - began, 1.5)
                raise

        with first_client(cluster[2].client_address) as client:
            self.assertEqual(wait_for(create, retry_on=lwp.Refused)["name"], "first")


class ManyAtOnce(harness.SharedBroker):
    def test_a_topic_that_exists_takes_records(self):
        """Producers of LWP v1 that begin together: one creates the topic, the others hear that it
        exists, look its number up, and send."""
        refused = []

        def produce(name):
            with self.broker.client() as client:
                try:
                    topic = client.create(name)["id"]
                except lwp.Refused:
                    found = [each["id"] for each in client.list() if each["name"] == name]
                    if not found:
                        refused.append(f"{name} is in no list")
                        return
                    topic = found[0]
                try:
                    client.ingest(b"x", topic)
                except lwp.Refused as why:
                    refused.append(why.text)

        for number in range(20):
            name = f"together-{number}"
            threads = [threading.Thread(target=produce, args=(name,)) for _ in range(8)]
            for each in threads:
                each.start()
            for each in threads:
                each.join()
        self.assertEqual(refused, [])


class LostQuorum(clusters.Test):
    def test_only_newer_clients_hear_that_an_outcome_is_unknown(self):
        """Those of LWP v1 would take it for the end of the batch."""
        self.cluster = cluster = clusters.Cluster().start()
        self.addCleanup(cluster.kill)
        topic = json.loads(self.lnc("--json", "topic", "create", "t", "--mode", "L2",
                                    "--replicas", "3").text)["id"]
        leader = cluster.wait_leader(topic)
        told = {}
        with leader.client() as published, leader.client() as newer:
            newer.command(HELLO, b"{}")
            for client in (published, newer):
                clusters.ingest(client, b"before", topic)
            others = [node for node in cluster if node is not leader]
            for node in others:
                harness.freeze(node.process)
            for client in (published, newer):
                client.send(lwp.ingest_frame(99, b"in hand", topic))
            for name, client in (("published", published), ("newer", newer)):
                reply = client.receive(60)
                self.assertEqual(reply.code, lwp.ERROR, reply)
                told[name] = lwp.error_text(reply)
            for node in others:
                node.process.send_signal(signal.SIGCONT)
        self.assertTrue(told["newer"].startswith("OUTCOME_UNKNOWN: "), told)
        self.assertTrue(told["published"].startswith("FORWARD_FAILED: "), told)
        self.assertFalse(told["published"].endswith("not stored"), told)


class Ready(clusters.Test):
    def test_a_node_that_was_away_is_ready_when_it_has_caught_up(self):
        self.cluster = cluster = clusters.Cluster(more=clusters.PATIENT).start()
        self.addCleanup(cluster.kill)
        self.lnc("topic", "create", "t", "--mode", "L2", "--replicas", "3")
        cluster.barrier()
        cluster.kill([3])
        with cluster[1].client() as client:
            topic = next(each["id"] for each in client.list() if each["name"] == "t")
            for _ in range(60):
                client.ingest(b"x" * (1 << 20), topic)
        node = cluster[3].start()
        wait_for(lambda: node.http("/health/ready")[0], equals=200, seconds=300, every=0.02,
                 show=node.log_tail)
        end = node.metrics("/metrics/partitions").value(
            "lance_partition_end_offset_bytes", topic="t", partition="0")
        self.assertEqual(end, 60 << 20)


class ReplacedNode(clusters.Test):
    def test_a_new_number_at_the_old_address(self):
        self.cluster = cluster = clusters.Cluster(more=clusters.PATIENT).start()
        self.addCleanup(cluster.kill)
        cluster.wait_healthy()
        self.lnc("topic", "create", "t")
        lost = cluster[3]
        lost.kill()

        def peer_address(node):
            with open(node.config_path, encoding="utf-8") as file:
                return file.read().partition('peer_bind = "')[2].partition('"')[0]

        address = peer_address(lost)
        entries = [f"4@{address}", *(f"{number}@{peer_address(cluster[number])}" for number in (1, 2))]
        del cluster.nodes[3]
        cluster.nodes[4] = clusters.Node(4, entries, clusters.free_ports(1)[0],
                                         clusters.PATIENT).launch()
        self.lnc("cluster", "add", "4", address)
        self.lnc("cluster", "drain", "3")
        wait_for(lambda: self.lnc("cluster", "remove", "3", code=None),
                 lambda outcome: outcome.code == 0, seconds=300, every=0.3)
        cluster.wait_ready([4])
        wait_for(lambda: self.lnc("cluster", "nodes", code=None).text, lambda text: "4" in text,
                 every=0.2)
        self.wait_row("t", lambda row: 4 in row["voters"], 60)
        cluster.wait_healthy()
        # Its links stay: the others do not look for the old number there.
        links = [node.log().count("event=peer_disconnected node=4") for node in (cluster[1], cluster[2])]
        time.sleep(4)
        self.assertEqual(
            links, [node.log().count("event=peer_disconnected node=4") for node in (cluster[1], cluster[2])])


if __name__ == "__main__":
    harness.main()
