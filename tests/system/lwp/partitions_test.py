"""Topics of several partitions: made, grown, written and read, kept over crashes; on one node and in
a cluster."""

import collections
import json
import os

from tests.system.lib import clusters, harness


class Partitions:
    """What holds of one node and of a cluster. `server` is where lnc goes."""

    def lnc(self, *words, code=0, **options):
        outcome = harness.lnc(*words, server=self.server, **options)
        self.assertEqual(outcome.code, code, f"lnc {' '.join(map(str, words))}: {outcome}")
        return outcome

    def describe(self, topic):
        return self.lnc("--json", "topic", "describe", topic).json_lines()[0]["partitions"]

    def produce(self, topic, lines, *words):
        self.lnc("produce", "--topic", topic, *words,
                 stdin="".join(f"{line}\n" for line in lines).encode())

    def consume(self, topic, *words):
        return self.lnc("consume", "--topic", topic, *words).text.splitlines()

    def test_each_partition_is_a_log_of_its_own(self):
        self.lnc("topic", "create", "several", "--partitions", "3")
        rows = self.describe("several")
        self.assertEqual([row["partition"] for row in rows], [0, 1, 2])
        self.assertEqual(len({row["log_id"] for row in rows}), 3)
        for number in range(3):
            self.produce("several", [f"{number}-{n}" for n in range(5)], "--partition", number)
        for number in range(3):
            self.assertEqual(self.consume("several", "--partition", number),
                             [f"{number}-{n}" for n in range(5)])
        self.assertEqual(sorted(self.consume("several")),
                         [f"{number}-{n}" for number in range(3) for n in range(5)])
        self.assertEqual([row["records"] for row in self.describe("several")], [5, 5, 5])
        self.lnc("consume", "--topic", "several", "--partition", "3", code=3)
        self.lnc("produce", "--topic", "several", "--partition", "3", "--data", "x", code=3)
        self.lnc("consume", "--topic", "several", "--offset", "7", code=2)  # of which partition?

    def test_keys_keep_their_partition_and_their_order(self):
        self.lnc("topic", "create", "keyed", "--partitions", "4")
        for key, expected in (("21", 0), ("foobar", 2), ("abc", 3)):  # the hashes of Kafka's clients
            self.produce("keyed", [f"{key} {n}" for n in range(20)], "--key", key)
            rows = [json.loads(line) for line in
                    self.consume("keyed", "--json", "--partition", expected)]
            self.assertEqual([row["value"] for row in rows if row["key"] == key],
                             [f"{key} {n}" for n in range(20)])

    def test_records_without_a_key_are_spread(self):
        self.lnc("topic", "create", "spread", "--partitions", "3")
        lines = [f"{n:06d}" for n in range(20_000)]
        self.produce("spread", lines, "--batch-bytes", "4KiB")
        rows = [json.loads(line) for line in self.consume("spread", "--json")]
        self.assertEqual(sorted(row["value"] for row in rows), lines)
        counts = collections.Counter(row["partition"] for row in rows)
        self.assertEqual(sorted(counts), [0, 1, 2])
        self.assertGreater(min(counts.values()), 3000)

    def test_a_replay_is_the_same_each_time(self):
        self.lnc("topic", "create", "replayed", "--partitions", "3")
        for turn in range(5):
            self.produce("replayed", [f"{turn} {n}" for n in range(300)], "--batch-bytes", "256")
        first = self.consume("replayed", "--json")
        rows = [json.loads(line) for line in first]
        self.assertEqual(len(rows), 1500)
        self.assertEqual([row["time_ns"] for row in rows], sorted(row["time_ns"] for row in rows))
        bound = rows[900]["time_ns"]
        until = f"@{bound // 10**9}.{bound % 10**9:09d}"
        self.produce("replayed", ["behind the bound"])
        again = self.consume("replayed", "--json", "--until", until)
        self.assertEqual(again, first[:[row["time_ns"] for row in rows].index(bound)])
        self.assertEqual(again, self.consume("replayed", "--json", "--until", until))

    def test_a_topic_grows_and_never_shrinks(self):
        self.lnc("topic", "create", "grows")
        self.produce("grows", ["before"])
        self.lnc("topic", "add-partitions", "grows", "2")
        self.assertEqual(len(self.describe("grows")), 3)
        self.produce("grows", ["after"], "--partition", "2")
        self.assertEqual(self.consume("grows"), ["before", "after"])
        told = self.lnc("topic", "set", "grows", "--partitions", "2", code=1)
        self.assertIn("not removed", told.errors)
        self.lnc("topic", "add-partitions", "grows", "1022", code=2)
        self.assertEqual(len(self.describe("grows")), 3)

    def test_a_partition_is_exported_and_comes_back(self):
        self.lnc("topic", "create", "carried", "--partitions", "2")
        self.produce("carried", ["one", "two"], "--partition", "1")
        path = os.path.join(self.directory, "carried.topic")
        self.lnc("export", "carried", "-o", path, code=2)
        self.lnc("export", "carried", "--partition", "1", "-o", path)
        self.lnc("import", path, "--topic", "landed")
        self.assertEqual(self.consume("landed", "--partition", "1"), ["one", "two"])
        self.assertEqual(self.consume("landed", "--partition", "0"), [])


class OneNode(Partitions, harness.Test):
    @classmethod
    def setUpClass(cls):
        cls.broker = harness.Broker().start()
        cls.server = "%s:%d" % cls.broker.address()
        cls.directory = cls.broker.root

    @classmethod
    def tearDownClass(cls):
        cls.broker.kill()

    def test_a_client_of_lwp_v1_sees_partition_0(self):
        self.lnc("topic", "create", "old", "--partitions", "3")
        with self.broker.client() as client:
            topic = next(row["id"] for row in client.list() if row["name"] == "old")
            client.ingest(b"\x01\x07\0\0\0for all", topic)
            self.assertGreater(client.end(topic), 0)
        self.assertEqual(self.consume("old", "--partition", "0"), ["for all"])


class AfterACrash(harness.Test):
    def test_partitions_are_there_again_and_go_with_their_topic(self):
        with harness.Broker() as broker:
            def lnc(*words, **options):
                outcome = broker.lnc(*words, **options)
                self.assertEqual(outcome.code, 0, outcome)
                return outcome

            lnc("topic", "create", "kept", "--partitions", "5")
            lnc("topic", "create", "gone", "--partitions", "5")
            for number in range(5):
                lnc("produce", "--topic", "kept", "--partition", number, "--data", f"in {number}")
            logs = [row["log_id"] for row in
                    lnc("--json", "topic", "describe", "kept").json_lines()[0]["partitions"]]
            broker.crash()
            told = lnc("--json", "topic", "describe", "kept").json_lines()[0]["partitions"]
            self.assertEqual([row["log_id"] for row in told], logs)
            for number in range(5):
                self.assertEqual(lnc("consume", "--topic", "kept", "--partition", number).text,
                                 f"in {number}\n")
            lnc("topic", "delete", "gone", "--yes")
            below = os.path.join(broker.data_dir, "segments", "gone")
            self.assertTrue(harness.wait_until(
                lambda: not os.path.exists(below) or not os.listdir(below)))
            # The name is free, and numbers are never used again.
            lnc("topic", "create", "gone", "--partitions", "2")
            again = lnc("--json", "topic", "describe", "gone").json_lines()[0]["partitions"]
            self.assertEqual([row["records"] for row in again], [0, 0])
            self.assertFalse({row["log_id"] for row in again} & set(logs))


class InACluster(Partitions, harness.Test):
    @classmethod
    def setUpClass(cls):
        cls.cluster = clusters.Cluster(3, more=clusters.PATIENT).start()
        cls.server = cls.cluster.servers
        cls.directory = cls.cluster[1].root

    @classmethod
    def tearDownClass(cls):
        cls.cluster.kill()

    def lnc(self, *words, **options):
        # Who reads at once sees what L2 acknowledged, however long the others' disks take.
        if words[:2] == ("topic", "create") and "--mode" not in words:
            words += ("--mode", "L2")
        return super().lnc(*words, **options)

    def test_leaders_are_spread_and_the_only_copies_too(self):
        self.lnc("topic", "create", "wide", "--partitions", "6", "--replicas", "1")
        self.assertTrue(harness.wait_until(
            lambda: collections.Counter(row.get("leader") for row in self.describe("wide")) ==
            {1: 2, 2: 2, 3: 2}), self.describe("wide"))
        self.produce("wide", range(600), "--batch-bytes", "64")
        self.assertEqual(sorted(map(int, self.consume("wide"))), list(range(600)))
        # Whoever is asked, also of partitions that it has no copy of.
        for node in self.cluster:
            told = json.loads(node.lnc("--json", "topic", "describe", "wide").text)
            self.assertEqual(sum(row["records"] for row in told["partitions"]), 600)

    def test_the_loss_of_a_node_moves_its_leaders(self):
        self.lnc("topic", "create", "safe", "--partitions", "6", "--replicas", "3", "--mode", "L2")
        self.produce("safe", range(600), "--batch-bytes", "64")
        self.cluster.kill([2])
        try:
            self.produce("safe", range(600, 1200), "--batch-bytes", "64")
            self.assertEqual(sorted(map(int, self.consume("safe"))), list(range(1200)))
        finally:
            self.cluster.start([2])
            self.cluster.wait_healthy()


class ManyInACluster(harness.Test):
    """Each copy of a log takes a buffer for its newest batches, and nodes have few."""

    def test_there_may_be_more_partitions_than_buffers(self):
        count = 60  # twelve buffers of 2 MiB in each node
        cluster = clusters.Cluster(3, more="[io]\nbuffer_bytes = 50331648\nbatch_size = 2097152\n"
                                           "[disk]\nballast_bytes = 0\n")
        self.addCleanup(cluster.kill)
        cluster.start()
        env = {"LANCE_SERVER": cluster.servers}
        made = harness.run(harness.program("lnc"), "topic", "create", "many", "--partitions",
                           str(count), "--replicas", "3", env=env)
        self.assertEqual(made.code, 0, made.text)

        def leaders():
            answers = cluster[1].lnc("--json", "topic", "describe", "many").json_lines()
            return {row.get("leader") for told in answers for row in told["partitions"]}

        self.assertTrue(harness.wait_until(lambda: leaders() == {1, 2, 3}), leaders())


if __name__ == "__main__":
    harness.main()
