"""`lnc cluster balance` fills new nodes and empties leaving ones, and no record is lost.

    balance_test.py <bindir> [TestClass[.test_name] ...]

LANCE_PARTITIONS=1000 scales a cluster with so many partitions."""

import collections
import concurrent.futures
import json
import os
import shutil
import subprocess
import threading
import time

from tests.kafka import raw, topic_requests as kafka
from tests.kafka.raw_line import after, few, pack, short
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for
from tests.system.storage.disk_full_test import mount_small_disk

UNAVAILABLE = 5
ALTER_REASSIGNMENTS = 45


class Balancing(clusters.Test):
    def begin(self, count, founders, environment=lambda number: {}, keys=""):
        """`keys` are further lines of the section [cluster]."""
        self.cluster = clusters.Cluster(count, keys + clusters.PATIENT,
                                        each=lambda number: {"env": environment(number)})
        # A balance keeps a tenth of each disk free. Mounting needs root, so the nodes get a file
        # system of their own only if the machine's is near that limit. Its image is sparse.
        usage = shutil.disk_usage(self.cluster[1].root)
        if usage.free < 0.15 * (usage.used + usage.free):
            disk = mount_small_disk(harness.temp_dir(), self.addCleanup, 16 * 1024 * harness.MIB)
            for node in self.cluster:
                node.data_dir = os.path.join(disk, str(node.number))
        self.addCleanup(self.cluster.kill)
        for node in self.cluster:
            node.peers = node.peers[:founders]
            node.configure(alone=False)
        self.cluster.start(range(1, founders + 1))
        # The founders may be ready before all are connected and have raised the format level.
        for node in self.cluster.running():
            self.assert_logged("event=formats_raised", node)

    def balance(self, *words, code=0):
        return self.lnc("cluster", "balance", "--timeout=2m", *words, code=code, timeout=1_500)

    def plan(self, *words):
        return self.balance("--dry-run", "--json", *words).json_lines()[0]

    def logs(self):
        return wait_for(lambda: (self.cluster.status() or {}).get("cluster"), every=0.2)["logs"]

    def placements(self):
        return [log["replicas"] for log in self.logs()]

    def produce(self, topic, values):
        self.lnc("produce", "-t", topic, "--from-json", "--timeout=2m", timeout=300,
                 stdin="".join(json.dumps({"key": value[:20], "value": value}) + "\n" for value in values).encode())
        return values

    def consume(self, topic, *words):
        return sorted(self.lnc("consume", "-t", topic, "--timeout=2m", *words, timeout=300).lines())

    def throttle(self, number, name, rate):
        """Sets or removes a rate of one node, and waits until every node knows."""
        def shown():
            return {kafka.describe_broker(node.client_address, number).get(name, [None])[0] for node in self.cluster}

        address = self.cluster[1].client_address
        wait_for(lambda: kafka.alter_broker(address, number, name, rate), equals=0, seconds=300,
                 every=0.2)
        self.cluster.barrier()
        self.assertEqual(shown(), {rate})

    def assert_even(self, nodes):
        # A new controller knows the voters of a log only from its leader's next report.
        logs = wait_for(self.logs, lambda found: all(log["voters"] for log in found), every=0.2)
        for counts in (collections.Counter(node for log in logs for node in log["voters"] + log["learners"]),
                       collections.Counter(log["replicas"][0] for log in logs)):
            self.assertEqual(sorted(counts), nodes)
            self.assertLessEqual(max(counts.values()) - min(counts.values()), 1, counts)
        self.assertEqual(self.plan()["moves"], [])

    def remove(self, numbers):
        self.cluster.kill(numbers)
        for number in numbers:
            del self.cluster.nodes[number]
            wait_for(lambda number=number: self.lnc("cluster", "remove", number, code=None),
                     lambda outcome: outcome.code == 0, every=0.2)


class Scaling(Balancing):
    PARTITIONS = int(os.environ.get("LANCE_PARTITIONS", "20"))

    def test_three_to_five_to_three_nodes(self):
        self.begin(5, 3)
        self.lnc("apply", "-", "--timeout=2m", timeout=300, stdin=(
            f'topics = [{{name = "wide", partitions = {self.PARTITIONS}}}, '
            '{name = "single", partitions = 5, replicas = 1}]').encode())
        written = self.produce("wide", [f"old-{n}" for n in range(5 * self.PARTITIONS)])
        single = sorted(self.produce("single", [str(n) for n in range(100)]))
        self.assertEqual(self.consume("single", "--group", "readers", "--commit"), single)
        self.cluster.add(4)
        self.cluster.add(5)
        before = self.placements()
        self.assertIn("needs --yes", self.balance(code=1).errors)
        self.assertEqual(self.placements(), before)

        stop = threading.Event()

        def keep_producing():
            while not stop.wait(0.5):
                written.extend(self.produce("wide", [f"new-{len(written) + n}" for n in range(20)]))

        with concurrent.futures.ThreadPoolExecutor() as pool:
            producer = pool.submit(keep_producing)
            try:
                self.kill_a_run_after_its_first_move(before)
                self.balance("--yes", "--interval=0")
                self.assert_even([1, 2, 3, 4, 5])
                self.balance("--yes", "--interval=0", "--drain=1,5")
            finally:
                stop.set()
            producer.result()
        self.remove([1, 5])
        self.assert_even([2, 3, 4])
        self.cluster.stop([2])  # The internal logs need a majority of the three remaining nodes only.
        self.assertEqual(self.consume("wide"), sorted(written))
        self.cluster.start([2])
        self.assertEqual(self.consume("single"), single)
        self.assertEqual(self.consume("single", "--group", "readers"), [])

    def kill_a_run_after_its_first_move(self, before):
        words = [harness.program("lnc"), "-s", self.cluster.servers, "cluster", "balance", "-y", "--interval=1h"]
        with subprocess.Popen(words, stdout=subprocess.DEVNULL) as run:
            try:
                wait_for(lambda: self.placements() != before, every=0.2)
            finally:
                run.kill()


class Limits(Balancing):
    def test_a_last_replica_is_never_deleted(self):
        self.begin(3, 3)
        self.lnc("topic", "create", "triple")
        self.lnc("topic", "create", "single", "--partitions=3", "--replicas=1")
        self.lnc("cluster", "move", "single/0", "3", "--wait")
        values = sorted(self.produce("triple", self.produce("single", [str(n) for n in range(50)])))
        before = self.placements()
        self.assertIn("more replicas: triple;", self.balance("-y", "--drain=3", code=1).errors)
        forced = ("-y", "--allow-fewer-replicas")
        self.assertIn("no node would remain", self.balance(*forced, "--drain=1,2,3", code=1).errors)
        self.cluster.stop([3])
        dry_run = ("cluster", "balance", "--dry-run", "--timeout=1s")
        wait_for(lambda: self.lnc(*dry_run, code=None).errors,
                 lambda text: "node 3 is not connected" in text)
        self.assertIn("single/0", self.balance(*forced, "--drain=3", code=UNAVAILABLE).errors)
        self.assertEqual(self.placements(), before)
        self.cluster.start([3]).wait_healthy()  # A balance does not wait for a node that it drains.
        self.balance(*forced, "--drain=2,3")
        self.remove([2, 3])
        self.assertEqual((self.consume("single"), self.consume("triple")), (values, values))

    def test_a_partition_serves_while_all_its_replicas_move(self):
        self.begin(3, 3)
        self.lnc("topic", "create", "single", "--replicas=1")
        self.lnc("cluster", "move", "single/0", "1", "--wait")
        self.cluster.stop([3])  # The move cannot end while its target is down.
        self.lnc("cluster", "move", "single/0", "3")
        wait_for(self.placements, lambda found: [3] in found, every=0.2)
        values = sorted(self.produce("single", [str(n) for n in range(50)]))
        self.assertEqual(self.consume("single"), values)
        self.cluster.start([3])
        wait_for(lambda: [log["voters"] for log in self.logs()], lambda found: [3] in found,
                 seconds=300, every=0.2)
        self.assertEqual(self.consume("single"), values)

    def test_a_throttle_holds_the_moves_of_its_node_until_it_is_removed(self):
        self.begin(3, 3)
        values = sorted(f"{n:020}" + "x" * 10_000 for n in range(200))
        for topic, node in (("sent", 1), ("received", 2), ("free", 2)):
            self.lnc("topic", "create", topic, "--replicas=1")
            self.lnc("cluster", "move", f"{topic}/0", str(node), "--wait")
            self.produce(topic, values)
        throttles = [(1, f"{role}.replication.throttled.rate") for role in ("leader", "follower")]
        for node, name in throttles:
            self.throttle(node, name, "0")
        for topic, node in (("sent", 3), ("received", 1)):
            self.lnc("cluster", "move", f"{topic}/0", str(node))
            self.wait_row(topic, lambda row, node=node: row.get("learners") == [node], 60)
        # A move of the same size begins later and ends, while the throttled ones have not.
        self.lnc("cluster", "move", "free/0", "3", "--wait", timeout=120)
        for topic, node in (("sent", 1), ("received", 2)):
            self.assertEqual(self.wait_row(topic, lambda row: row["voters"], 60)["voters"], [node])

        def moves_are_advice():
            told = self.lnc("--json", "cluster", "health", code=None)
            return told.code == 0 and "replica is being moved" in told.text

        wait_for(moves_are_advice, seconds=300, every=0.5)
        for node, name in throttles:
            self.throttle(node, name, None)
        for topic, node in (("sent", 3), ("received", 1)):
            self.wait_row(topic, lambda row, node=node: row["voters"] == [node], 60)
            self.assertEqual(self.consume(topic), values)

    def test_a_move_takes_at_least_as_long_as_its_throttle_demands(self):
        # The pace alone would let the copy run at full speed.
        self.begin(3, 3, keys=f"move_min_bytes_per_s = {512 * harness.MIB}\n")
        name, rate = "leader.replication.throttled.rate", 200_000
        self.lnc("topic", "create", "slow", "--replicas=1")
        self.lnc("cluster", "move", "slow/0", "1", "--wait", timeout=120)
        values = [os.urandom(25_000).hex() for _ in range(24)]
        for at in range(0, len(values), 2):  # A batch is copied whole, so each is small.
            self.produce("slow", values[at:at + 2])
        self.throttle(1, name, str(rate))
        began = time.monotonic()
        self.lnc("cluster", "move", "slow/0", "2", "--wait", "--timeout=2m", timeout=300)
        # The throttle saves up for 0.2 s and may be overdrawn by a batch, so half is a safe bound.
        self.assertGreater(time.monotonic() - began, sum(map(len, values)) / rate / 2)
        self.wait_row("slow", lambda row: row["voters"] == [2], 60)
        self.assertEqual(self.consume("slow"), sorted(values))

    def test_kafka_cancels_a_move_that_is_half_done(self):
        self.begin(5, 3)
        self.lnc("topic", "create", "triple")
        self.lnc("cluster", "transfer", "triple/0", "3")
        self.cluster.add(4)
        self.cluster.add(5)
        self.cluster.stop([4])
        self.lnc("cluster", "move", "triple/0", "3,4,5")
        self.wait_row("triple", lambda row: (row.get("leader"), row["voters"]) == (3, [1, 2, 3, 5]), 60)
        self.assertIn("moving away", self.lnc("cluster", "transfer", "triple/0", "2", code=None).errors)
        no_tags = no_replicas = b"\0"
        topics = few([short("triple") + few([pack("i", 0) + no_replicas + no_tags]) + no_tags])
        answer = raw.ask(self.cluster[3].client_address, ALTER_REASSIGNMENTS, 0,
                         no_tags + pack("i", 20_000) + topics + no_tags)
        self.assertEqual(after(answer, "bihSbSbi"), 0)
        self.wait_row("triple", lambda row: (row["replicas"], row["voters"]) == ([3, 1, 2], [1, 2, 3]), 60)

    def test_zones_large_partitions_and_nodes_that_are_down(self):
        self.begin(5, 3, lambda number: {"LANCE_CLUSTER_RACK": "aabcc"[number - 1],
                                         "LANCE_CLUSTER_MOVE_MIN_BYTES_PER_S": "1MiB"})
        self.lnc("topic", "create", "large")
        values = sorted(self.produce("large", [f"{n:<9999}." for n in range(1_200)]))
        self.cluster.add(4)
        began = time.monotonic()
        self.lnc("cluster", "move", "large/0", "1,2,4", "--wait")
        # The rate doubles at most four times in a second, so no machine copies the 12 MB sooner.
        self.assertGreater(time.monotonic() - began, 0.75)
        self.assertAlmostEqual(sum(move["bytes"] for move in self.plan()["moves"]), 12e6, delta=1e6)
        self.balance("--yes")
        for log in self.logs():
            self.assertEqual(sorted("aabcc"[node - 1] for node in log["voters"]), ["a", "b", "c"])
        self.lnc("cluster", "add", 5, self.cluster[5].peer_address)  # Node 5 never starts.
        self.cluster.stop([4])
        self.balance("--yes", "--drain=4,5")
        self.remove([4, 5])
        self.assertEqual([sorted(log["voters"]) for log in self.logs()], [[1, 2, 3]] * 2)
        self.assertEqual(self.consume("large"), values)


if __name__ == "__main__":
    harness.main()
