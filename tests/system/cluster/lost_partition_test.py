"""One of three nodes is gone, and with it the only replica of some partitions: clients go on with the
others, and say which records wait, and for what."""

import json
import subprocess
import time

from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for

PARTITIONS = 3
LINES = 30
TIMEOUT = 5  # of lnc, in seconds


class LostPartition(clusters.Test):
    @classmethod
    def setUpClass(cls):
        cls.cluster = clusters.Cluster(3).start()
        cls.cluster.wait_healthy()
        cls.servers = ",".join(node.server for node in cls.cluster if node.number != 3)

    @classmethod
    def tearDownClass(cls):
        cls.cluster.kill()

    def tearDown(self):
        if not self.cluster[3].running():
            self.cluster.start([3])
        # A test may have started node 3 itself. New topics avoid it until the controller reaches it.
        self.cluster.wait_healthy()

    def lnc(self, *words, **options):
        return harness.lnc("--timeout", f"{TIMEOUT}s", *words, server=self.servers, **options)

    def lose_one_of(self, topic):
        """A topic with a record in each partition; the number of the one that has no leader now."""
        self.prepare("topic", "create", topic, "--partitions", str(PARTITIONS), "--replicas", "1")
        for partition in range(PARTITIONS):
            self.prepare("produce", "--topic", topic, "--partition", str(partition), "--data",
                         f"in {partition}")

        def rows():
            return self.prepare("--json", "topic", "describe", topic).json_lines()[0]["partitions"]

        lost = wait_for(lambda: [row["partition"] for row in rows() if row.get("leader") == 3],
                        show=rows)
        self.assertEqual(len(lost), 1, rows())
        self.lose_node()
        return lost[0]

    def lose_node(self):
        """TIMEOUT is meant for the lost partitions, and an election may take longer than that."""
        self.cluster[3].kill()
        self.cluster.wait_internal_leaders()

    def prepare(self, *words):
        """Runs a command before the loss, with the usual timeout of lnc."""
        outcome = harness.lnc(*words, server=self.servers)
        self.assertEqual(outcome.code, 0, outcome)
        return outcome

    def good(self, *words, **options):
        outcome = self.lnc(*words, **options)
        self.assertEqual(outcome.code, 0, outcome)
        return outcome

    def stored(self, topic, lost):
        """What the partitions that have a leader hold, but for the first record of each."""
        return [line for partition in range(PARTITIONS) if partition != lost
                for line in self.good("consume", "--topic", topic, "--partition",
                                      str(partition)).lines()[1:]]

    def begin(self, *words):
        process = subprocess.Popen(
            [harness.program("lnc"), "-s", self.servers, "--timeout", f"{TIMEOUT}s", *words],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def test_records_without_a_key_go_to_the_other_partitions(self):
        lost = self.lose_one_of("lines")
        for more in ([], ["--idempotent"]):
            with self.subTest(more):
                before = self.stored("lines", lost)
                producer = self.begin("produce", "--topic", "lines", *more)
                sent = [f"{more} {number}" for number in range(LINES)]
                for line in sent:  # a batch each
                    producer.stdin.write(line + "\n")
                    producer.stdin.flush()
                    time.sleep(0.02)
                out, errors = producer.communicate(timeout=60)
                self.assertEqual((producer.returncode, out), (0, f"acked {LINES}\n"), errors)
                after = self.stored("lines", lost)
                self.assertEqual(sorted(after), sorted(before + sent))

    def test_records_with_a_key_hold_up_no_other_partition(self):
        lost = self.lose_one_of("keyed")
        records = [json.dumps({"key": str(number), "value": f"line {number}"})
                   for number in range(LINES)]
        outcome = self.lnc("produce", "--topic", "keyed", "--from-json",
                           stdin="\n".join(records).encode(), timeout=60)
        self.assertEqual(outcome.code, 5, outcome)
        self.assertIn(f"partition {lost}: ", outcome.errors)
        stored = len(self.stored("keyed", lost))
        self.assertGreater(stored, 0)
        self.assertLess(stored, LINES)
        self.assertIn(f"acknowledged: {stored}, rejected: {LINES - stored}, ", outcome.errors)

    def test_a_reader_says_which_partition_it_does_not_get_and_when_it_does(self):
        lost = self.lose_one_of("read")
        readers = [self.begin("consume", "--topic", "read", "--follow", *more)
                   for more in ([], ["--group", "g", "--offset", "earliest", "--commit"])]
        for reader in readers:
            self.assertIn(f"partition {lost} cannot be read", reader.stderr.readline())
        self.cluster.start([3])
        for reader in readers:
            while "is read again" not in (line := reader.stderr.readline()):
                self.assertNotEqual(line, "")
            lines = {reader.stdout.readline().strip() for _ in range(PARTITIONS)}
            self.assertEqual(lines, {f"in {partition}" for partition in range(PARTITIONS)})

    def test_looks_end_in_time_and_a_reset_that_fails_shows_no_moves(self):
        self.prepare("topic", "create", "many", "--partitions", "12", "--replicas", "1")
        for partition in range(12):
            self.prepare("produce", "--topic", "many", "--partition", str(partition), "--data", "x")
        self.prepare("consume", "--topic", "many", "--group", "many", "--offset", "earliest",
                     "--commit")
        self.lose_node()
        for words in (("topic", "describe", "many"), ("group", "describe", "many"),
                      ("group", "list"), ("topic", "list"), ("cluster", "status")):
            with self.subTest(words):
                began = time.monotonic()
                self.good(*words, timeout=90)
                self.assertLess(time.monotonic() - began, 3 * TIMEOUT)
        moved = self.lnc("group", "reset", "many", "-t", "many", "--to", "earliest", timeout=90)
        self.assertEqual((moved.code, moved.text), (5, ""), moved)
        self.assertRegex(moved.errors, r"partition \d+: ")
        self.assertIn("no offset was changed", moved.errors)
        (told,) = self.good("--json", "group", "describe", "many").json_lines()
        self.assertEqual({row["committed_record"] for row in told["partitions"]}, {1})


if __name__ == "__main__":
    harness.main()
