"""A site is killed under load, the other takes over, names the loss, and gives the topic back.

    mirror_failover_test.py <bindir> [OneNode | ThreeNodes]

LANCE_CYCLES (1) repeats the story. From the second time on, nodes of the mirror are killed too."""

import concurrent.futures
import contextlib
import os
import threading
import time

from tests.kafka import raw_line
from tests.kafka.mirror_sites import HANG_SECONDS, TOPIC_REFUSED, Site, fence, require_same
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

TOPIC, PARTITIONS = "orders", 2
CYCLES = int(os.environ.get("LANCE_CYCLES", "1"))
NO_READS = raw_line.acl("*", "Read", raw_line.TOPIC, TOPIC, permission=raw_line.DENY)


class Writer:
    """An idempotent producer writes batches of two records to one partition."""

    def __init__(self, site, partition):
        self.partition, self.producer = partition, site.producer()
        self.acknowledged = {}  # Each value has the time of its acknowledgement, in ms.

    def write_one(self):
        """A batch that has failed is sent again with the same sequence."""
        values = [b"%d-%d" % (self.partition, len(self.acknowledged) + each) for each in range(2)]
        error = self.producer.produce(TOPIC, values, self.partition, attributes=0)
        if error == 0:
            self.acknowledged |= dict.fromkeys(values, time.time() * 1000)
        return error

    def run(self, ending):
        self.producer.seconds = 0
        while not ending.wait(0.05):
            with contextlib.suppress(OSError):
                self.write_one()


class Failover(harness.Test):
    def play(self, nodes):
        for cycle in range(CYCLES):
            self.first, self.second = Site(nodes, secure=True), Site(nodes)
            try:
                self.lose_the_first_site(kills=cycle > 0)
                self.take_over()
                self.count_the_loss()
                self.go_back()
            finally:
                self.first.kill()
                self.second.kill()

    def wait_for_writes(self, records):
        goals = {writer: len(writer.acknowledged) + records for writer in self.writers}
        wait_for(lambda: all(len(writer.acknowledged) >= goal for writer, goal in goals.items()),
                 what="records are written", seconds=HANG_SECONDS)

    def nodes_with_acl(self, entry):
        """Counts the nodes of the first site that list the ACL, and so have applied it."""
        count = 0
        for node in self.first.cluster:
            with contextlib.closing(self.first.connect(node.client_address)) as line:
                count += entry in line.acls()
        return count

    def stop_the_copy(self):
        """The source denies the fetches. A frozen mirror would not do: a long freeze replaces its
        leaders, and their successors do not know up to which time the copy is complete."""
        self.first.grant(NO_READS)
        self.first.cluster.barrier()
        self.assertEqual(self.nodes_with_acl(NO_READS), len(self.first.cluster.nodes))
        self.second.wait_topic("old", TOPIC, lambda status: all(
            each.get("trouble", {}).get("cause") == "not_authorized"
            for each in status["partitions"]))

    def lose_the_first_site(self, kills):
        """The copy stops before the end, so it certainly lacks acknowledged records."""
        first, second = self.first.start(), self.second.start()
        first.create(TOPIC, PARTITIONS)
        second.follow("old", first, TOPIC, "--groups", "*")
        self.writers = [Writer(first, partition) for partition in range(PARTITIONS)]
        ending = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(PARTITIONS) as pool:
            running = [pool.submit(writer.run, ending) for writer in self.writers]
            try:
                self.wait_for_writes(10)
                for number in second.lance.numbers if kills else ():
                    second.wait_copied("old")
                    second.cluster.restart([number])
                job = first.producer("job")
                self.assertEqual(job.send(TOPIC, [b"of the job"]), 0)
                first.commit("readers", TOPIC, 4)
                first.join("readers", TOPIC)
                self.copied_ms = time.time() * 1000
                second.wait_copied("old")
                self.stop_the_copy()
                self.wait_for_writes(10)
                self.assertEqual(job.commit(), 0)
                first.cluster.kill()
            finally:
                ending.set()
            for each in running:
                each.result()

    def take_over(self):
        row = self.second.operate("failover", "old", TOPIC)["row"]
        self.assertEqual((row["state"], row["aborted_count"]), ("own", 1))
        self.assertEqual(self.second.position("readers", TOPIC)[0], 4)
        self.second.commit("readers", TOPIC, 6)
        jumped = 0
        for writer, fork in zip(self.writers, row["partitions"], strict=True):
            self.second.wait_stable(TOPIC, writer.partition)
            self.assertEqual(self.second.end(TOPIC, writer.partition),
                             fork["fork"] + (writer.partition == 0))  # The job has a marker.
            lost = writer.acknowledged.keys() - set(self.second.values(TOPIC, writer.partition))
            self.assertTrue(lost)
            self.assertGreaterEqual(fork["complete_ms"], self.copied_ms - 1)
            self.assertGreaterEqual(min(map(writer.acknowledged.get, lost)), fork["complete_ms"])
            jumped += len(lost)
            writer.producer = self.second.adopt(writer.producer)
            self.assertEqual([writer.write_one(), writer.write_one()], [0, 0])
        self.second.wait_topic("old", TOPIC, lambda each: each["jumped"] == jumped)
        self.assert_logged("event=mirror_sequence_jumped", *self.second.cluster)

    def count_the_loss(self):
        first = self.first.start()
        wait_for(lambda: self.nodes_with_acl(fence(TOPIC)), equals=len(first.cluster.nodes),
                 what="each node has the fence", seconds=HANG_SECONDS, every=0.2)
        self.assertEqual(first.refusal(TOPIC), TOPIC_REFUSED)
        first.revoke(NO_READS)
        first.cluster.barrier()
        self.assertEqual(self.nodes_with_acl(NO_READS), 0)
        expected = []
        for writer in self.writers:
            first.wait_stable(TOPIC, writer.partition)
            here = self.second.values(TOPIC, writer.partition)
            self.assertEqual(len(here), len(set(here)))
            only_there = [(writer.partition, offset, value) for offset, _, value in
                          first.records(TOPIC, writer.partition) if value not in here]
            self.assertLessEqual(writer.acknowledged.keys(),
                                 {*here, *(value for _, _, value in only_there)})
            expected += only_there
        self.assertIn(b"of the job", [value for _, _, value in expected])
        self.assertEqual(sorted(self.second.missing("old", TOPIC)), expected)

    def go_back(self):
        """The first site deletes its topic, mirrors that of the second one, and takes it over."""
        first, second = self.first, self.second
        second.lnc("mirror", "delete", "old", "--yes")
        first.lnc("topic", "delete", TOPIC, "--yes")
        first.revoke(fence(TOPIC))
        first.follow("back", second, TOPIC)
        first.wait_copied("back")
        first.operate("cutover", "back", TOPIC, "--fence", "none")
        for writer in self.writers:
            require_same(second, first, TOPIC, writer.partition)
            self.assertEqual(first.records(TOPIC, writer.partition),
                             second.records(TOPIC, writer.partition))
            writer.producer = first.adopt(writer.producer)
            wait_for(writer.write_one, equals=0, what="the producer continues",
                     seconds=HANG_SECONDS, every=0.2)
            self.assertEqual(writer.producer.offset, second.end(TOPIC, writer.partition))


class OneNode(Failover):
    def test_a_site_is_lost_and_returns(self):
        self.play(1)


class ThreeNodes(Failover):
    def test_a_site_is_lost_and_returns(self):
        self.play(3)


if __name__ == "__main__":
    harness.main()
