"""Leader epochs as Kafka's clients see them, while leaders change.

    kafka_epochs_test.py <bindir> [TestClass[.test_name] ...]"""

import time

from tests.kafka import raw, tools
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for

SECONDS = 30.0
TOPIC = "orders"
EARLIEST, LATEST = -2, -1
FENCED = 74


def commit(address, offset, epoch):
    """Retries, because a request may meet an election."""
    wait_for(lambda: raw.commit(address, "shop", TOPIC, offset, epoch), equals=0)


class Epochs(harness.Test):
    @classmethod
    def setUpClass(cls):
        tools.use_python_clients()

    def begin(self, cluster, *how):
        self.cluster = cluster
        self.addCleanup(cluster.kill)
        cluster.start()
        self.lnc("topic", "create", TOPIC, *how)

    def lnc(self, *words, **options):
        told = harness.lnc(*words, server=self.cluster.servers, **options)
        self.assertEqual(told.code, 0, told)

    def write(self):
        """A batch of each format, with one record each."""
        from confluent_kafka import Producer

        producer = Producer({"bootstrap.servers": self.cluster.servers, "enable.idempotence": True,
                             "log_level": 0})
        producer.produce(TOPIC, "kafka")
        self.assertEqual(producer.flush(SECONDS), 0)
        self.lnc("produce", "--topic", TOPIC, "--idempotent", stdin=b"lance\n")

    def leader(self, after=-1):
        """Number and epoch of the leader, when all running nodes tell the same."""
        def agreed():
            (*told,) = {raw.leader(node.client_address, TOPIC) for node in self.cluster.running()}
            return len(told) == 1 and told[0][0] > 0 and told[0][1] > after and told[0]

        return wait_for(agreed)

    def test_a_leader_dies(self):
        from confluent_kafka import Consumer, TopicPartition

        self.begin(clusters.Cluster(3, more=clusters.PATIENT))
        dying, first = self.leader(after=0)
        self.write()
        consumer = Consumer({"bootstrap.servers": self.cluster.servers, "group.id": "live",
                             "auto.offset.reset": "error", "enable.auto.commit": False,
                             "log_level": 0} | tools.KEEP_BROKERS)
        self.addCleanup(consumer.close)
        consumer.assign([TopicPartition(TOPIC, 0, 0)])

        def read():
            return [(one.offset(), one.leader_epoch()) for one in consumer.consume(2, SECONDS)]

        self.assertEqual(read(), [(0, first), (1, first)])
        commit(self.cluster[dying].client_address, 0, first)
        self.cluster.kill([dying])
        _, second = self.leader(after=first)
        time.sleep(0.002)
        between_ms = time.time_ns() // 10**6
        self.write()
        self.assertEqual(read(), [(2, second), (3, second)])

        for node in self.cluster.running():  # the leader, and a node that forwards
            at = node.client_address
            self.assertEqual(raw.fetch(at, TOPIC, 0, second), (0, 0, [(0, first), (1, first)]))
            for served in (-1, 0, second, second + 50):
                self.assertEqual(raw.fetch(at, TOPIC, 2, served), (0, 0, [(2, second), (3, second)]))
            self.assertEqual(raw.fetch(at, TOPIC, 2, first), (FENCED, 0, []))

            self.assertEqual(raw.list_offset(at, TOPIC, EARLIEST, second), (0, 0, first))
            self.assertEqual(raw.list_offset(at, TOPIC, between_ms), (0, 2, second))
            self.assertEqual(raw.list_offset(at, TOPIC, LATEST), (0, 4, second))
            self.assertEqual(raw.list_offset(at, TOPIC, LATEST, first), (FENCED, -1, -1))

            self.assertEqual(raw.end_of_epoch(at, TOPIC, first, second), (0, 2, first))
            self.assertEqual(raw.end_of_epoch(at, TOPIC, second), (0, 4, second))
            self.assertEqual(raw.end_of_epoch(at, TOPIC, first, first), (FENCED, -1, -1))
            self.assertEqual(raw.end_of_epoch(at, TOPIC, -1), (0, -1, -1))
            self.assertEqual(raw.end_of_epoch(at, "other", first), (3, -1, -1))
            # Epochs of another cluster move no position.
            self.assertEqual(raw.end_of_epoch(at, TOPIC, second + 50), (0, 4, second))
            self.assertEqual(raw.end_of_epoch(at, TOPIC, 0), (0, 4, 0))

        for offset, epoch, kept in ((1, first, first), (2, first, first), (2, second, second),
                                    (4, second, second), (3, first, -1), (1, second, -1),
                                    (4, 0, -1), (0, 0, -1), (4, second + 50, -1)):
            with self.subTest(offset=offset, epoch=epoch):
                commit(at, offset, epoch)
                # The coordinator validates the epoch seconds after the commit.
                self.assertIn(raw.committed(at, "shop", TOPIC)[1], (kept, second, -1))
                wait_for(lambda: raw.committed(at, "shop", TOPIC), equals=(offset, kept))

        self.lnc("topic", "delete", TOPIC, "--yes")
        self.cluster.barrier()
        self.assertEqual(raw.leader(at, TOPIC), (-1, -1))

    def test_nodes_without_a_replica_and_behind_one_address(self):
        """A node without a replica tells the leader's epoch. Behind one address no node does."""
        ports = dict(enumerate(clusters.free_ports(3), start=1))
        self.begin(clusters.Cluster(3, more=clusters.PATIENT, each=lambda number: {"env": {
            "LANCE_KAFKA_BIND": f"127.0.0.1:{ports[number]}",
            "LANCE_KAFKA_ALONE": f"127.0.0.1:{ports[number]}"}}), "--replicas", "1")
        self.write()
        leader, first = self.leader(after=0)
        others = [node.number for node in self.cluster if node.number != leader]

        self.cluster.kill([leader])
        for number in others:
            wait_for(lambda node=self.cluster[number]: raw.leader(node.client_address, TOPIC),
                     equals=(-1, first))
        self.cluster.start([leader])
        own = self.cluster[leader].client_address
        wait_for(lambda: raw.leader(own, TOPIC)[1], lambda value: value > first)
        self.assertEqual(raw.fetch(own, TOPIC, 0, first)[0], FENCED)
        alone = ("127.0.0.1", ports[leader])
        for port in ports.values():  # All nodes give the one broker the same id.
            at = ("127.0.0.1", port)
            self.assertEqual(raw.leader(at, TOPIC), (1, -1))
            metadata = raw.ask(at, 3, 1, raw.listed([]))
            self.assertEqual((metadata.take("ii"), metadata.text(), metadata.take("ihi")),
                             ((1, 1), "127.0.0.1", (port, -1, 1)))
            self.assertEqual(raw.ask(at, 10, 0, raw.text("shop")).take("hi"), (0, 1))
        for at in (alone, *(self.cluster[number].client_address for number in others)):
            wait_for(lambda at=at: raw.fetch(at, TOPIC, 0, first),
                     equals=(0, 0, [(0, first), (1, first)]))
            wait_for(lambda at=at: raw.end_of_epoch(at, TOPIC, first, first),
                     equals=(0, 2, first) if at == alone else (FENCED, -1, -1))
            commit(at, 2, first)
            wait_for(lambda at=at: raw.committed(at, "shop", TOPIC), equals=(2, first))

    def test_a_single_node_keeps_its_epoch(self):
        cluster = clusters.Cluster(1)
        node = cluster[1]
        node.configure(alone=True)
        self.begin(cluster)
        self.write()
        cluster.restart()
        self.assertEqual(self.leader(), (1, 0))
        self.assertEqual(raw.fetch(node.client_address, TOPIC, 0, 0), (0, 0, [(0, 0), (1, 0)]))

        node.configure(alone=False)  # with peers, each start begins a term
        cluster.restart()
        _, later = self.leader(after=0)
        self.write()
        node.configure(alone=True)
        cluster.restart()
        self.assertEqual(self.leader(after=later - 1), (1, later))
        self.assertEqual(raw.end_of_epoch(node.client_address, TOPIC, 0, later), (0, 2, 0))


if __name__ == "__main__":
    harness.main()
