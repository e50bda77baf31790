"""Transactions stay complete through kill -9 and power cuts, also in mode L1. Copy jobs with
librdkafka and franz-go run meanwhile (copy_job.py).

    exactly_once_test.py <bindir> [TestClass]     LANCE_CYCLES repeats the faults, LANCE_SEED replays
"""

import concurrent.futures
import os
import random
import time

from tests.fault import dropfs
from tests.kafka import brokers, copy_job, copy_verdict
from tests.kafka.raw_transactions import UNSTABLE_OFFSET_COMMIT, Producer, Reader
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

CYCLES = int(os.environ.get("LANCE_CYCLES", "1"))
SESSION_MS, TIMEOUT_MS = 6000, 8000


class Verdict(harness.Test):
    """The verdict finds what is planted."""

    GOOD = [("a", 0), ("c", 1)]

    def findings(self, left, right=None, seen=None):
        outputs = {"left": [left], "right": [right or left]}
        return "\n".join(copy_verdict.findings([[0, 1]], outputs, outputs | {"left": [seen or left]},
                                               {"a": 1, "b": 0}))

    def test_lost_doubled_and_reordered_records(self):
        self.assertEqual(self.findings(self.GOOD), "")
        for records in (self.GOOD[:1], self.GOOD + [("d", 1)], self.GOOD[::-1]):
            self.assertIn("is no copy", self.findings(records))

    def test_exact_copies_by_the_wrong_transactions(self):
        self.assertIn("of a, which committed 1", self.findings([("c", 0), ("c", 1)]))
        self.assertIn("of b, which was aborted", self.findings([("a", 0), ("b", 1)]))
        self.assertIn("different transactions", self.findings(self.GOOD, right=[("a", 0), ("d", 1)]))
        self.assertIn("has changed", self.findings(self.GOOD, seen=[("a", 0), ("d", 1)]))


class WithJobs(harness.Test):
    def begin(self, nodes, **how):
        self.rng = random.Random(harness.seed())
        self.broker = brokers.Lance(nodes, **how)
        self.addCleanup(self.broker.kill)
        self.jobs = [copy_job.CopyJob(library, library, {"bootstrap.servers": self.broker.servers},
                                      SESSION_MS, TIMEOUT_MS) for library in copy_job.PROGRAMS]
        self.broker.start()
        for job in self.jobs:
            self.create(job.input)
            self.create(job.outputs[0])
            self.create(job.outputs[1], "--mode", "L1")
            self.addCleanup(job.close)
            job.start()
        self.in_all_jobs(copy_job.CopyJob.wait_copied)

    def create(self, topic, *words):
        self.broker.lnc("topic", "create", topic, "--partitions", str(copy_job.PARTITIONS), *words)

    def in_all_jobs(self, step, *arguments):
        with concurrent.futures.ThreadPoolExecutor() as threads:
            return list(threads.map(lambda job: step(job, *arguments), self.jobs))

    def judge(self):
        for job, found in zip(self.jobs, self.in_all_jobs(copy_job.CopyJob.finish), strict=True):
            print(job.summary())
            self.assertEqual(found, [])
            self.assertEqual(self.broker.lnc("consume", "-t", job.outputs[1], "--partition", "0").lines(),
                             [str(number) for number in range(job.fed)])


class Instances(WithJobs):
    def test_each_input_is_copied_once_by_killed_paused_and_fenced_instances(self):
        self.begin(1)
        job = copy_job.CopyJob
        for fault in (job.kill_instance, job.pause_instance, job.fence_instance) * CYCLES:
            self.in_all_jobs(fault, self.rng.randrange(copy_job.INSTANCES))
        self.judge()


class Kills(WithJobs):
    NODES = 3

    def node_options(self, _):
        return {}

    def crash(self, numbers):
        self.broker.kill(numbers)

    def transaction(self, name, protocol):
        """Returns a producer whose open transaction has its name in each partition, and an offset."""
        producer = Producer(self.broker.servers, name, protocol).start()
        self.addCleanup(producer.close)
        for partition in range(copy_job.PARTITIONS):
            self.assertEqual(producer.send("steps", [name.encode()], partition), 0)
        self.assertEqual(producer.send_offset(name, "steps", 1), 0)
        return producer

    def assert_committed(self, producer):
        """EndTxn may be answered before the markers are written, so the reader waits for them."""
        self.committed.append(producer.id.encode())

        def visible():
            return ([self.reader.values("steps", each) for each in range(copy_job.PARTITIONS)],
                    self.reader.group_offset(producer.id, "steps"))

        wait_for(visible, equals=([self.committed] * copy_job.PARTITIONS, (0, 1)))

    def crash_after_a_commit(self, turn, numbers):
        """The nodes fail right after a commit, beside an aborted and an open transaction."""
        aborted, committed, still_open = (self.transaction(f"{word}-{turn}", self.rng.choice((1, 2)))
                                          for word in ("aborted", "committed", "open"))
        time.sleep(0.1 * self.rng.random())
        self.assertEqual((aborted.abort(), committed.commit()), (0, 0))
        self.crash(numbers)
        if len(numbers) == self.NODES:
            self.broker.start()
        self.assert_committed(committed)
        self.assertEqual(self.reader.group_offset(still_open.id, "steps")[0], UNSTABLE_OFFSET_COMMIT)
        self.assertEqual(still_open.commit(), 0)
        self.assert_committed(still_open)
        wait_for(lambda: self.reader.group_offset(aborted.id, "steps"), equals=(0, -1))
        self.in_all_jobs(copy_job.CopyJob.wait_copied)
        if len(numbers) < self.NODES:
            self.broker.start(numbers)

    def test_an_acknowledged_commit_is_complete_and_stays(self):
        self.begin(self.NODES, each=self.node_options)
        self.create("steps", "--mode", "L1")
        self.reader, self.committed = Reader(self.broker.servers), []
        self.addCleanup(self.reader.close)
        for cycle in range(CYCLES):
            self.crash_after_a_commit(2 * cycle, self.broker.numbers)
            self.crash_after_a_commit(2 * cycle + 1, [self.rng.choice(self.broker.numbers)])
        self.judge()


class PowerCuts(Kills):
    def setUp(self):
        self.disks = {}
        for number in range(1, self.NODES + 1):
            self.disks[number] = dropfs.DropFs()
            self.addCleanup(self.disks[number].close)

    def node_options(self, number):
        return {"data_dir": os.path.join(self.disks[number].path, "data")}

    def crash(self, numbers):
        for number in numbers:
            self.disks[number].cut(self.rng.choice((None, self.rng.getrandbits(32))))
        self.broker.kill(numbers)
        for number in numbers:
            self.disks[number].revive()


class PowerCutsOfOneNode(PowerCuts):
    NODES = 1


if __name__ == "__main__":
    harness.main()
