"""Nodes that believe to have 16 cores and 1 GiB: each shard replicates over its own connections, with
TLS too, after kills, on a slow link, and beside nodes with fewer shards.

    shard_pairs_test.py <bindir>"""

import os
import signal

from tests.fault import proxy
from tests.system.lib import certificates, clusters, harness
from tests.system.lib.waiting import wait_for

RECEIVED = "lance_shard_peer_bytes_in_total"
SENT = "lance_shard_peer_bytes_out_total"
PARTITIONS = 12
ROUND_BYTES = 500_000  # Each partition gets so much at a time.
SEGMENTS = "[io]\nsegment_bytes = 33554432\n[disk]\nballast_bytes = 0\n"
TOPIC = "spread"


def on_cores(cores):
    return {"LD_PRELOAD": harness.program("many_cpus.so"), "PRETENDED_CPUS": str(cores),
            "LANCE_LANES_IDLE": "park", "LANCE_NODE_MEMORY_BYTES": str(1024 * harness.MIB)}


def bytes_by_shard(node, name):
    """Returns the counter of each shard, and nothing for a node with one shard."""
    return {int(labels["shard"]): value for sample, labels, value in node.metrics().samples
            if sample == name and labels["shard"] != "none"}


def shards_of(node):
    return max(len(bytes_by_shard(node, SENT)), 1)


class Shards(clusters.Test):
    options = ()  # of lnc
    prefix = ()  # These words give the same options to the lnc of Cluster.wait_whole().

    def lnc(self, *words, **options):
        return super().lnc(*self.options, *words, **options)

    def start(self, cores=(16, 16, 16), more=SEGMENTS, secure=False, **options):
        self.cluster = clusters.Cluster(
            3, more=more, **options,
            each=lambda number: {"env": on_cores(cores[number - 1]), "secure": secure})
        self.addCleanup(self.cluster.kill)
        self.cluster.start()
        self.lnc("topic", "create", TOPIC, "--partitions", str(PARTITIONS), "--mode", "L2",
                 "--replicas", "3")
        (told,) = self.lnc("--json", "topic", "describe", TOPIC).json_lines()
        self.logs = [partition["log_id"] for partition in told["partitions"]]
        self.produced = [b""] * PARTITIONS
        self.wait_connected()

    def pairs(self, one, other):
        fewer = min(shards_of(one), shards_of(other))
        return fewer if fewer > 1 else 0

    def wait_connected(self):
        for node in self.cluster:
            wanted = sum(2 + 2 * self.pairs(node, other) for other in self.cluster if other is not node)
            wait_for(lambda it=node: it.metrics().value("lance_peer_connections"), equals=wanted,
                     what=f"node {node.number} has all its connections")
        wait_for(lambda: self.lnc("cluster", "health", code=None),
                 lambda outcome: outcome.code == 0, seconds=300, every=0.5)

    def produce(self, partitions=range(PARTITIONS)):
        for partition in partitions:
            lines = b"".join(os.urandom(500).hex().encode()[1:] + b"\n"
                             for _ in range(ROUND_BYTES // 1000))
            self.lnc("--timeout", "2m", "produce", "--topic", TOPIC, "--partition", str(partition),
                     "--idempotent", stdin=lines, timeout=180)
            self.produced[partition] += lines

    def assert_nothing_is_lost(self):
        for partition, lines in enumerate(self.produced):
            read = self.lnc("consume", "--topic", TOPIC, "--partition", str(partition)).out
            self.assertTrue(read == lines, f"partition {partition}")

    def bytes_beside(self, shard, shards):
        """Produces to the partitions of one shard, and waits until its connections have carried the
        bytes. Returns what the other shards have carried meanwhile, by metric and shard."""
        def totals():
            each = {name: [bytes_by_shard(node, name) for node in self.cluster]
                    for name in (SENT, RECEIVED)}
            return {(name, number): sum(found[number] for found in each[name])
                    for name in each for number in range(shards)}

        def grown():
            return {key: count - before[key] for key, count in totals().items()}

        def is_carried():
            now = grown()
            return min(now[SENT, shard], now[RECEIVED, shard]) >= 2 * ROUND_BYTES * len(partitions)

        partitions = [number for number, log in enumerate(self.logs) if log % shards == shard]
        self.assertTrue(partitions)
        before = totals()
        self.produce(partitions)
        wait_for(is_carried, show=lambda: (shard, grown()))
        return {key: count for key, count in grown().items() if key[1] != shard}

    def assert_each_shard_carries_its_bytes(self):
        shards = shards_of(self.cluster[1])
        self.assertGreater(shards, 2)
        for shard in range(shards):
            # The counters include resent batches, so they do not show that the followers of the
            # previous shard have caught up.
            self.cluster.wait_whole(prefix=self.prefix)
            others = self.bytes_beside(shard, shards)
            self.assertLess(max(others.values()), ROUND_BYTES, (shard, others))

    def assert_kills_change_nothing(self):
        self.assert_each_shard_carries_its_bytes()
        for number in (1, 3):  # Node 1 dials all its connections, and node 3 none.
            self.cluster.kill([number])
            self.produce()
            self.cluster.start([number])
            self.wait_connected()
            wait_for(lambda it=self.cluster[number]: sum(bytes_by_shard(it, RECEIVED).values()),
                     lambda received: received >= PARTITIONS * ROUND_BYTES, seconds=300)
        self.assert_each_shard_carries_its_bytes()
        self.assert_nothing_is_lost()
        self.cluster.wait_whole(prefix=self.prefix)
        self.assertEqual(self.cluster.stop(), {1: 0, 2: 0, 3: 0})
        self.assertEqual(self.cluster.differences(), [])


class Kills(Shards):
    def test_each_shard_carries_its_bytes(self):
        self.start()
        self.assert_kills_change_nothing()

    def test_each_shard_carries_its_bytes_with_tls(self):
        certificates.need_openssl()
        made = certificates.Certificates(harness.temp_dir())
        made.authority("ca")
        made.make("node", "ca")
        self.options = ("--tls-ca", made.path("ca.crt"))
        self.prefix = ("env", f"LANCE_TLS_CA={made.path('ca.crt')}")
        self.start(secure=True, more=f'{SEGMENTS}[tls]\ncert = "{made.path("node.crt")}"\n'
                   f'key = "{made.path("node.key")}"\nca = "{made.path("ca.crt")}"\n')
        self.assert_kills_change_nothing()


class Neighbours(Shards):
    def test_a_paused_node_loses_all_connections_and_its_partitions(self):
        self.start()
        self.produce()
        paused = self.cluster[3]
        harness.freeze(paused.process)
        try:
            for node in (self.cluster[1], self.cluster[2]):
                left = 2 + 2 * shards_of(node)
                wait_for(lambda it=node: it.metrics().value("lance_peer_connections"), equals=left,
                         seconds=50)
            self.produce()
        finally:
            paused.process.send_signal(signal.SIGCONT)
        self.wait_connected()
        self.assert_nothing_is_lost()

    def test_nodes_with_different_numbers_of_shards_work_together(self):
        """A node with one shard offers no pairs, as an older version does."""
        self.start(cores=(16, 4, 1))
        self.assertEqual([shards_of(self.cluster[number]) for number in (2, 3)], [2, 1])
        self.produce()
        for cores in (16, 1):
            self.cluster.stop([3])
            self.produce()
            self.cluster[3].env = on_cores(cores)
            self.cluster.start([3])
            self.wait_connected()
        self.assert_nothing_is_lost()

    def test_a_slow_link_carries_each_byte_of_a_backlog_about_once(self):
        between = proxy.Proxy()
        self.start(way=between.way)
        self.cluster.stop([3])
        self.produce()
        for other in (1, 2):  # The proxy narrows each connection: 16 Mbit/s in all.
            between.line(other, 3).narrow(1_000_000 // shards_of(self.cluster[1]))
        self.cluster.start([3], 300)
        wait_for(lambda: self.cluster[3].http("/health/ready")[0], equals=200, seconds=1500,
                 every=0.5)
        self.cluster.wait_whole()  # Readiness does not wait for a partition without a leader.
        received = sum(bytes_by_shard(self.cluster[3], RECEIVED).values())
        self.assertGreater(received, PARTITIONS * ROUND_BYTES)
        self.assertLess(received, 1.3 * PARTITIONS * ROUND_BYTES)


if __name__ == "__main__":
    harness.main()
