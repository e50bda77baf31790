"""A node catches up, or gets a new disk: what crosses the link, what its probe and `--stop` say
meanwhile, and whether the commands of `lnc cluster status` lead out when a second disk is lost.

LANCE_PARTITIONS spreads the backlog over so many partitions (24). LANCE_CYCLES tries so many moments
for the loss of the second disk (1); 40 tries all of them."""

import contextlib
import json
import os
import random
import re
import signal

from tests.fault import proxy
from tests.kafka import raw_transactions
from tests.system.lib import clusters, harness, lwp
from tests.system.lib.waiting import Timeout, wait_for

PARTITIONS = int(os.environ.get("LANCE_PARTITIONS", "24"))
BACKLOG_BYTES = max(7_200_000, 50_000 * PARTITIONS)
LINE_BYTES_PER_SECOND = 1_000_000  # from each of two nodes: 16 Mbit/s in all
LINES = [str(number) for number in range(100)]
GROUPS = [f"readers-{number}" for number in range(6)]
JOBS = [f"job-{number}" for number in range(16)]
RECOVER = re.compile(r"lnc (cluster recover --lost \d+(?:,\d+)*)")
# Each of these events is a step of the repair of a replaced disk.
STEP = re.compile(r"event=(?:node_identity_changed|replicas_changed)")


def ingest(client, payload, log):
    """Retries while the partition changes its leader. A batch may then be stored twice."""
    def stored():
        try:
            return client.ingest(payload, log)
        except lwp.Refused as refused:
            if refused.code != "FORWARD_FAILED":
                raise
            return None

    wait_for(stored, what=f"log {log} has a leader", every=0.1)


class Repair(clusters.Test):
    def start(self, **options):
        self.cluster = clusters.Cluster(3, **options).start()
        self.addCleanup(self.cluster.kill)

    def wait_healthy(self):
        wait_for(lambda: self.lnc("cluster", "health", code=None).code, equals=0, seconds=600,
                 every=0.5, show=lambda: self.lnc("cluster", "status", code=None))

    def replace_disk(self, number):
        self.cluster.kill([number])
        self.cluster.wipe(number)
        self.cluster.launch([number])


class SlowLink(Repair):
    def setUp(self):
        self.between = proxy.Proxy()
        self.start(way=self.between.way)
        self.lnc("--timeout", "5m", "topic", "create", "bulk", "--partitions", str(PARTITIONS),
                 timeout=300)
        self.wait_healthy()

    def fill(self):
        (told,) = self.lnc("--json", "topic", "describe", "bulk").json_lines()
        size = min(100_000, BACKLOG_BYTES // PARTITIONS)
        record = (size - 5).to_bytes(4, "little") + os.urandom(size - 5)
        rounds = BACKLOG_BYTES // PARTITIONS // size
        with self.cluster[1].client() as client:
            for _ in range(rounds):
                for partition in told["partitions"]:
                    ingest(client, b"\x01" + record, partition["log_id"])
        for other in (1, 2):
            self.between.line(other, 3).narrow(LINE_BYTES_PER_SECOND)
        return rounds * PARTITIONS * size

    def received(self):
        return self.cluster[3].metrics().value("lance_peer_bytes_in_total")

    def is_ready(self):
        return self.cluster[3].http("/health/ready")[0] == 200

    def may_stop(self):
        return self.cluster[1].lnc("cluster", "health", "--stop", "2").code == 0

    def test_a_node_that_was_away_gets_each_byte_about_once(self):
        self.cluster.stop([3])
        wait_for(lambda: self.lnc("cluster", "health", code=None).text,
                 lambda text: "no leader" not in text, seconds=300, every=0.5)
        backlog = self.fill()
        self.cluster.start([3], 300)
        wait_for(self.is_ready, seconds=1500, every=0.5)
        print(f"{self.received() / backlog:.2f} times the backlog of {backlog} bytes")
        self.assertGreater(self.received(), backlog)
        self.assertLess(self.received(), 1.3 * backlog)

    def test_a_node_with_a_new_disk_is_relied_on_only_when_it_has_the_records(self):
        backlog = self.fill()
        self.cluster.stop([3])
        wait_for(lambda: not self.may_stop())
        self.replace_disk(3)

        def is_accepted():
            if os.path.exists(self.cluster[3].ready_path):
                return True
            self.assertFalse(self.may_stop())
            return False

        def checked_answers():
            answers = (self.is_ready(), self.may_stop())
            if any(answers):
                self.assertGreater(self.received(), backlog, answers)
            return answers

        wait_for(is_accepted, seconds=300, every=0.05)
        self.cluster.wait_ready([3])
        wait_for(checked_answers, all, seconds=300, every=0.2)
        print(f"{self.received() / backlog:.2f} times the backlog of {backlog} bytes")
        self.assertLess(self.received(), 1.3 * backlog)


class Leaderless(Repair):
    def test_a_partition_without_a_majority_does_not_keep_a_node_from_being_ready(self):
        """Node 3 has heard of no leader of that partition since its start. It waits 30 s for one."""
        self.start()
        self.lnc("topic", "create", "pair", "--replicas", "2")
        self.lnc("cluster", "move", "pair/0", "2,3")
        self.wait_row("pair", lambda row: sorted(row["voters"]) == [2, 3], 60)
        self.wait_healthy()
        self.cluster.stop([2, 3])
        self.cluster.start([3])
        wait_for(lambda: self.cluster[3].http("/health/ready")[0], equals=200, seconds=300,
                 every=0.5)


class SecondDisk(Repair):
    """The disk of node 3 is replaced, and another one is lost before the repair has ended."""

    def begin(self):
        self.start()
        self.lnc("topic", "create", "orders", "--partitions", "2")
        self.lnc("produce", "--topic", "orders", "--partition", "0", "--idempotent",
                 stdin="".join(line + "\n" for line in LINES).encode())
        for group in GROUPS:
            self.assertEqual(self.read(group, "-n", "10"), LINES[:10])
        self.wait_healthy()

    def read(self, group, *more):
        return self.lnc("consume", "--topic", "orders", "--group", group, "--commit", *more).lines()

    def follow_advice(self, intact):
        """Runs what the status of this node names until the cluster is healthy.

        Returns the recovered logs, and `new-cluster` if that command was needed."""
        node, done = self.cluster[intact], []

        def follow_once():
            """Returns whether the cluster is healthy, and its problems."""
            told = node.lnc("--timeout", "3s", "--json", "cluster", "status")
            status = json.loads(told.text) if told.code == 0 else {"problems": []}
            remedies = [each["remedy"] for each in status["problems"] if each["degraded"]]
            nodes = status.get("cluster", {}).get("nodes", [])
            if not remedies and len(nodes) == 3 and all(each["connected"] for each in nodes):
                return True, []
            for command in set(RECOVER.findall("\n".join(remedies))):
                outcome = node.lnc("--json", *command.split())
                self.assertEqual(outcome.code, 0, (command, outcome))
                done.extend(outcome.json_lines()[0]["recovered"])
            if any("lance new-cluster" in remedy for remedy in remedies):
                self.begin_new_cluster(node)
                done.append("new-cluster")
            return False, status["problems"]

        wait_for(follow_once, lambda result: result[0], every=0.5, show=lambda: done)
        return done

    def begin_new_cluster(self, node):
        self.cluster.kill()
        told = harness.run(harness.program("lance"), "new-cluster", "--data-dir", node.data_dir,
                           "--yes")
        self.assertEqual(told.code, 0, told)
        node.start()
        for other in self.cluster:
            if other is not node:
                self.cluster.wipe(other.number)
                self.cluster.add(other.number)

    def assert_nothing_is_missing(self):
        self.cluster.wait_ready()
        for node in self.cluster:
            wait_for(lambda node=node: node.http("/health/ready")[0], equals=200,
                     what=f"node {node.number} is ready", seconds=300)
        for group in GROUPS:
            self.assertEqual(self.read(group), LINES[10:], group)
        for topic, partitions in (("0", 1), ("orders", 2)):
            for partition in range(partitions):
                self.lnc("produce", "--topic", topic, "--partition", str(partition), "--data", "x")

    def test_the_logs_of_consumer_groups_and_the_default_topic_are_recovered(self):
        self.begin()
        earlier = {name: self.transactional_producer(name) for name in JOBS}
        third = self.cluster[3]
        third.kill()
        self.cluster.wipe(3)
        # While node 3 is refused, a file takes the place of each directory that it will need. So it
        # gets its vote in __meta only, and the repair of the other logs stays unfinished.
        for other in (1, 2):
            harness.freeze(self.cluster[other].process)
        third.launch()
        segments = os.path.join(third.data_dir, "segments")
        wait_for(lambda: "event=listening" in third.log().rpartition("\n--- ")[2])
        os.makedirs(segments, exist_ok=True)
        obstacles = [os.path.join(segments, name) for name in ("__groups", "0")]
        for path in obstacles:
            os.symlink(os.devnull, path)
        for other in (1, 2):
            self.cluster[other].process.send_signal(signal.SIGCONT)
        third.wait_ready(120)
        wait_for(lambda: (self.cluster.status(third) or {}).get("cluster", {}).get("journal", {}),
                 lambda journal: journal.get("voters") == [1, 2, 3], seconds=300, every=0.2)
        self.lnc("topic", "create", "pair", "--partitions", "3", "--replicas", "2")
        wait_for(lambda: self.lnc("cluster", "health", code=None).text,
                 lambda text: "two replicas: pair takes" in text, every=0.2)
        self.cluster.kill([1, 3])
        for path in obstacles:
            if os.path.islink(path):
                os.unlink(path)
        self.replace_disk(1)
        third.launch()
        done = self.follow_advice(2)
        self.assertLessEqual({"__groups", "0", "pair"}, {log.partition("/")[0] for log in done})
        self.assertNotIn("new-cluster", done)
        self.assert_nothing_is_missing()
        # The id's row may have gone back, and then an epoch of the same producer would be used twice.
        # A log that node 2 still leads when node 3 returns loses nothing, and needs no move.
        recovered = [name for name in JOBS if f"__groups/{earlier[name] & 0xff}" in done]
        self.assertTrue(recovered, done)
        for name in recovered:
            self.assertNotEqual(self.transactional_producer(name), earlier[name], name)

    def transactional_producer(self, name):
        """Returns the producer id, whose low byte is the number of its coordinator's log."""
        with contextlib.closing(raw_transactions.Producer(self.cluster[2].ready["lwp"], name)) as job:
            return job.start().producer_id

    def test_a_new_cluster_copies_partitions_whose_replicas_had_changed(self):
        self.begin()
        self.replace_disk(3)
        self.cluster.wait_ready([3])
        self.wait_healthy()
        self.cluster.kill([1, 3])
        for number in (1, 3):
            self.replace_disk(number)
        self.assertEqual(self.follow_advice(2), ["new-cluster"])
        self.assert_nothing_is_missing()

    def test_the_advice_leads_out_at_any_step(self):
        moments = [(step, second) for step in range(1, 61, 3) for second in (1, 2)]
        random.Random(harness.seed()).shuffle(moments)
        for step, second in moments[:int(os.environ.get("LANCE_CYCLES", "1"))]:
            with self.subTest(step=step, second=second):
                self.begin()

                def steps():
                    return sum(len(STEP.findall(node.log())) for node in self.cluster)

                until = steps() + step
                self.replace_disk(3)
                with contextlib.suppress(Timeout):  # The repair may have fewer steps.
                    wait_for(lambda until=until: steps() >= until, seconds=10, every=0.005)
                self.replace_disk(second)
                print(step, second, self.follow_advice(3 - second))
                self.assert_nothing_is_missing()
            self.cluster.kill()


if __name__ == "__main__":
    harness.main()
