"""Topics move from a source to its mirror and back: forward, cutover and return.

    mirror_move_test.py <bindir> [TestClass[.test_name] ...]"""

import concurrent.futures
import contextlib
import threading

from tests.kafka import raw
from tests.kafka.mirror_sites import HANG_SECONDS, NOT_STORED, TOPIC_REFUSED, fence
from tests.kafka.raw_transactions import (INVALID_PRODUCER_ID_MAPPING, INVALID_TXN_STATE,
                                          PRODUCER_FENCED)
from tests.system.lib import harness
from tests.system.lib.mirror_pair import Pair, numbered
from tests.system.lib.waiting import wait_for


class Move(Pair):
    SECURE_SOURCE = True

    @contextlib.contextmanager
    def writing(self, side, first):
        """A producer writes numbered records in the block, one before it and one after it.
        Yields the list of their offsets."""
        producer, offsets, ending = side.producer(), [], threading.Event()

        def write_one():
            value = numbered(first + len(offsets), 1)
            offsets.append(side.write(self.name, value, producer=producer))

        def write():
            while not ending.wait(0.05):
                write_one()

        write_one()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            writer = pool.submit(write)
            try:
                yield offsets
            finally:
                ending.set()
            writer.result()
        write_one()

    def fail_cutover(self, cause):
        """Returns the trouble. A slow machine may reach the time limit at an earlier step."""
        limits = iter(range(4, HANG_SECONDS, 4))

        def attempt():
            self.site.refused("mirror", "cutover", self.name, self.name, "--yes", "--timeout",
                              f"{next(limits)}s")
            trouble = self.site.wait_state(self.name, self.name, "following")["row"]["trouble"]
            return trouble["cause"] == cause and trouble

        return wait_for(attempt, what=f"a cut-over fails with {cause}", seconds=HANG_SECONDS,
                        every=0.2, show=lambda: self.site.status(self.name))


class Cutover(Move):
    def test_producers_and_groups_continue_behind_the_fork(self):
        self.source.create(self.name)
        producer = self.source.producer()
        self.source.write(self.name, numbered(0, 5), producer=producer)
        repeater = self.site.adopt(producer)
        self.source.write(self.name, numbered(5, 5), producer=producer)
        self.source.commit(group := self.name + "-readers", self.name, 4)
        self.source.join(group, self.name)
        self.follow()
        their_epoch = self.source.describe(self.name)[2]

        row = self.operate("cutover", "--with-groups")["row"]
        self.assertEqual((row["state"], row["partitions"][0]["fork"]), ("own", 10))
        self.assertIn(fence(self.name), self.source.acls())
        self.assertEqual(self.source.refusal(self.name), TOPIC_REFUSED)
        # The acknowledgement of the second batch was lost, so the producer sends it again.
        self.assertEqual(self.site.write(self.name, numbered(5, 5), producer=repeater), 5)
        self.assertEqual(self.site.write(self.name, numbered(10, 5), producer=repeater), 10)
        self.assertEqual(self.site.values(self.name), numbered(0, 15))
        self.assertEqual(self.site.position(group, self.name), (4, ""))
        self.site.commit(group, self.name, 15)
        self.assertEqual(self.site.missing(self.name, self.name), [])
        address = self.site.cluster[1].client_address
        self.assertEqual(raw.end_of_epoch(address, self.name, their_epoch)[:2], (0, 10))

        self.site.lnc("mirror", "delete", self.name, "--yes")
        self.site.kill()
        self.site.start().lnc("topic", "set", self.name, "--max-age", "30d")
        self.assertEqual(self.site.describe(self.name)[1], self.source.describe(self.name)[1])
        self.assertEqual(self.site.write(self.name, [b"without a link"]), 15)

    def test_a_producer_at_the_source_loses_nothing(self):
        """The cut-over is refused, unless the machine stops the producer for a second."""
        self.fill()
        self.follow()
        producer, acknowledged = self.source.producer(), numbered(0, 10)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            cutover = pool.submit(self.site.lnc, "mirror", "cutover", self.name, self.name, "--yes",
                                  "--timeout", "15s", code=None)
            while not concurrent.futures.wait([cutover], 0.05).done:
                value = numbered(len(acknowledged), 1)
                if producer.produce(self.name, value, attributes=0) == 0:
                    acknowledged += value
        status = self.site.wait_topic(self.name, self.name, lambda each: (
            each["row"]["step"] == "none" and each["row"]["ordered_ms"] > 0))
        if status["row"]["state"] != "own":
            self.assertNotEqual(cutover.result().code, 0)
            trouble = status["row"]["trouble"]
            self.assertIn(trouble["cause"], ("still_written", "timed_out"))
            if trouble["cause"] == "still_written":
                self.assertIn(str(producer.producer_id), trouble["detail"])
            self.assertNotIn(fence(self.name), self.source.acls())
            self.operate("cutover", "--force")
        self.assertEqual(self.site.values(self.name), acknowledged)
        self.assert_same()

    def test_an_open_transaction_undoes_it_and_is_aborted_only_by_name(self):
        self.fill()
        producer = self.source.producer(job := self.name + "-job")
        self.assertEqual(producer.send(self.name, [b"committed later"]), 0)
        self.follow()
        self.assertIn(job, self.fail_cutover("open_transactions")["detail"])
        self.assertNotIn(fence(self.name), self.source.acls())
        self.assertEqual(producer.commit(), 0)

        self.assertEqual(producer.send(self.name, [b"aborted"]), 0)
        self.operate("cutover", "--abort-transactions", job)
        self.assertNotEqual(producer.commit(), 0)
        self.assert_same()
        self.assertEqual(self.site.values(self.name), [*numbered(0, 10), b"committed later"])

    def test_a_repeated_commit_gets_the_answer_of_the_source(self):
        self.source.create(self.name)
        jobs = {commit: self.source.producer(f"{self.name}-{commit}") for commit in (True, False)}
        for commit, job in jobs.items():
            self.assertEqual((job.send(self.name, [b"%d" % commit]), job.end(commit)), (0, 0))
        self.source.wait_stable(self.name)
        self.follow()
        self.operate("cutover")

        self.assertEqual(self.site.adopt(jobs[True]).commit(), 0)
        self.assertEqual(self.site.adopt(jobs[False]).commit(), INVALID_TXN_STATE)
        self.assertIn(self.site.adopt(jobs[True]).add_partition(self.name),
                      (INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED))
        restarted = self.site.producer(jobs[True].id)
        self.assertEqual((restarted.send(self.name, [b"2"]), restarted.commit()), (0, 0))
        self.site.wait_stable(self.name)
        self.assertEqual(self.site.values(self.name), [b"1", b"2"])


class Forward(Move):
    def test_the_source_stores_first_and_forwarding_can_be_undone(self):
        self.fill()
        self.follow()
        self.assertEqual(self.operate("forward")["row"]["state"], "forwarding")
        producer = self.site.producer()
        repeater = self.site.adopt(producer)
        self.assertEqual(self.site.write(self.name, numbered(10, 2), producer=producer), 10)
        self.assertEqual(self.source.end(self.name), 12)
        self.assertEqual(self.source.write(self.name, numbered(12, 2)), 12)
        self.assertEqual(self.site.write(self.name, numbered(10, 2), producer=repeater), 10)
        self.assert_same()
        self.site.cluster[1].wait_metric("lance_mirror_forwarded_bytes_total", 1, link=self.name)

        self.assertEqual(self.operate("forward", "--undo")["row"]["state"], "following")
        wait_for(lambda: self.site.refusal(self.name), equals=NOT_STORED,
                 what="the node forwards no more", seconds=HANG_SECONDS, every=0.2)
        self.assert_same()

    def test_a_refusal_of_the_source_makes_the_client_wait(self):
        self.fill()
        self.follow()
        self.operate("forward")
        self.source.grant(fence(self.name))
        self.assertEqual(self.site.refusal(self.name), NOT_STORED)
        self.source.revoke(fence(self.name))
        self.assertEqual(self.site.write(self.name, numbered(10, 1)), 10)

    def test_a_producer_writes_through_the_cut_over_and_the_return(self):
        self.fill()
        self.follow()
        self.operate("forward")
        with self.writing(self.site, 10) as offsets:
            fork = self.operate("cutover")["row"]["partitions"][0]["fork"]
            wait_for(lambda: offsets[-1], lambda offset: offset >= fork + 3,
                     what="records are stored here", seconds=HANG_SECONDS)
            self.assertEqual(self.source.end(self.name), fork)
            self.assertEqual(self.operate("return")["row"]["state"], "forwarding")
        self.assertEqual(offsets, list(range(10, 10 + len(offsets))))
        self.assertEqual(self.source.values(self.name), numbered(0, 10 + len(offsets)))
        self.assert_same()


class Return(Move):
    def cut_over(self):
        self.fill()
        self.group = self.name + "-readers"
        self.source.commit(self.group, self.name, 4)
        self.follow()
        self.operate("cutover", "--with-groups")

    def test_plain_records_go_back_with_their_offsets(self):
        self.cut_over()
        self.site.write(self.name, numbered(10, 5), keys=[b"k"] * 5)
        self.site.commit(self.group, self.name, 12)
        plan = self.site.lnc("mirror", "return", self.name, self.name, "--dry-run")
        self.assertEqual(plan.lines(), [f"note: topic {self.name}: 5 offsets lie beyond the forks"])
        self.assertEqual(self.source.end(self.name), 10)

        self.assertEqual(self.operate("return")["row"]["state"], "forwarding")
        self.assertNotIn(fence(self.name), self.source.acls())
        self.assertEqual(self.source.position(self.group, self.name)[0], 12)
        self.assertEqual(self.source.write(self.name, numbered(15, 1)), 15)
        self.assert_same()
        self.assertEqual(self.operate("cutover")["row"]["partitions"][0]["fork"], 16)

    def test_transactions_need_a_renumbering_that_translates_offsets(self):
        self.cut_over()
        job = self.site.producer(self.name + "-job")
        for values, commit in (([b"aborted"] * 3, False), (numbered(10, 4), True)):
            self.assertEqual((job.send(self.name, values), job.end(commit)), (0, 0))
        self.site.wait_stable(self.name)
        self.site.commit(self.group, self.name, job.offset + 2)
        epoch = self.site.describe(self.name)[2]
        self.assertIn("--renumber", self.site.refused("mirror", "return", self.name, self.name))
        self.site.wait_state(self.name, self.name, "own")
        self.assertIn("--yes", self.site.refused("mirror", "return", self.name, self.name,
                                                 "--renumber"))
        self.assertEqual(self.source.end(self.name), 10)
        self.assertIn(fence(self.name), self.source.acls())

        self.operate("return", "--renumber")
        self.site.wait_copied(self.name)
        self.assertEqual(self.source.records(self.name),
                         [(at, None, value) for at, value in enumerate(numbered(0, 14))])
        self.assert_same()
        for side in (self.source, self.site):
            self.assertEqual(side.position(self.group, self.name)[0], 12)
        self.assertGreater(self.site.describe(self.name)[2], epoch)


class WithoutAuthorizer(Pair):
    def test_writes_behind_a_cut_over_without_a_fence_are_found(self):
        self.fill()
        self.follow()
        self.assertIn("--fence none", self.site.refused("mirror", "cutover", self.name, self.name))
        self.site.wait_state(self.name, self.name, "following")
        early = self.site.lnc("mirror", "missing", self.name, self.name, code=1)
        self.assertIn("only after a cut-over", early.errors)
        self.operate("cutover", "--fence", "none")
        self.site.write(self.name, [b"here"])
        self.source.write(self.name, [b"late", b"later"])

        self.site.wait_topic(self.name, self.name, lambda each: each["beyond_fork"] == 2)
        self.site.wait_problem("mirror_diverged")
        self.assert_metric(self.site.cluster[1], "lance_mirror_beyond_fork_records", 2)
        self.assertEqual(self.site.missing(self.name, self.name),
                         [(0, 10, b"late"), (0, 11, b"later")])
        self.assertIn("--renumber", self.site.refused("mirror", "return", self.name, self.name))
        self.site.wait_state(self.name, self.name, "own")

        self.operate("return", "--renumber")
        self.site.wait_copied(self.name)
        self.assertEqual(self.source.values(self.name)[10:], [b"late", b"later", b"here"])
        self.assert_same()
        self.site.wait_problem("mirror_diverged", present=False)


if __name__ == "__main__":
    harness.main()
