"""The soak's checks of progress and sessions find what is planted, and its options choose the size.

    progress_test.py <bindir> [TestClass]
"""

import pathlib

from tests.soak import progress, run, sessions
from tests.soak.progress import Wait
from tests.system.lib import harness

FIRST, SECOND = ("t", 0), ("t", 1)


class Partitions(harness.Test):
    def setUp(self):
        self.backlogs = progress.Backlogs()
        self.backlogs.add({"t": 2}, "producer", "member")

    def write(self, place, offset, now):
        self.backlogs.sent(place, offset, now)
        self.backlogs.acknowledged(place, offset, offset, now)

    def waits(self, since):
        return self.backlogs.without_progress(since)[0]

    def test_a_partition_without_a_record_does_not_wait(self):
        self.write(FIRST, 0, now=1)
        self.backlogs.read(FIRST, "member", 0, now=2)
        self.assertEqual(self.backlogs.without_progress(10), ([], 4))

    def test_a_working_partition_does_not_hide_a_stuck_one(self):
        self.write(SECOND, 0, now=1)
        self.backlogs.sent(SECOND, 1, now=2)
        self.backlogs.sent(SECOND, 2, now=11)
        self.write(FIRST, 0, now=11)
        self.backlogs.read(FIRST, "member", 0, now=12)
        self.assertEqual(self.waits(10), [Wait("producer", "t/1", 2), Wait("member", "t/1", 1)])

    def test_a_second_read_is_no_progress(self):
        self.write(FIRST, 0, now=1)
        self.write(FIRST, 1, now=2)
        self.backlogs.read(FIRST, "member", 0, now=3)
        self.backlogs.read(FIRST, "successor", 0, now=11)
        self.assertEqual(self.waits(10), [Wait("successor", "t/0", 3)])

    def test_a_read_may_precede_the_acknowledgement(self):
        self.backlogs.read(FIRST, "member", 0, now=1)
        self.write(FIRST, 0, now=2)
        self.assertEqual(self.waits(10), [])

    def test_only_the_newest_record_ends_a_producers_wait(self):
        for record in "abc":
            self.backlogs.sent(FIRST, record, now=1)
        self.backlogs.acknowledged(FIRST, "b", -1, now=2)
        self.assertEqual(self.waits(10), [Wait("producer", "t/0", 2)])
        self.backlogs.acknowledged(FIRST, "c", -1, now=3)
        self.assertEqual(self.waits(10), [])


class Deadlines(harness.Test):
    def test_each_client_is_reported_once_when_its_time_is_over(self):
        deadline = progress.Deadline(since=100, allowed=15)
        waits = [Wait("old", "t/0", 50), Wait("new", "t/1", 105), Wait("job", "t/2", 100, 25),
                 Wait("idle member", "any success", 100, has_limit=False)]
        reported = [(now, name) for now in range(100, 300)
                    for name in deadline.newly_late(waits, now)]
        self.assertEqual(reported, [(116, "old"), (121, "new"), (141, "job")])
        self.assertEqual(deadline.longest, (199, "old, t/0"))

    def test_the_check_lasts_until_the_remaining_clients_are_stuck(self):
        deadline = progress.Deadline(since=0, allowed=15)
        self.assertTrue(deadline.is_over([], idle=0, now=1))
        self.assertFalse(deadline.is_over([], idle=1, now=15))
        self.assertTrue(deadline.is_over([], idle=1, now=16))
        waits = [Wait("one", "t/0", 0), Wait("two", "t/1", 5)]
        self.assertFalse(deadline.is_over(waits, idle=0, now=95))
        self.assertTrue(deadline.is_over(waits, idle=0, now=96))


class Sessions(harness.Test):
    def test_each_ended_session_is_found_once_across_restarts(self):
        line = "time=T level=debug event=group_rebalanced group={} generation=2 cause={} member=m\n"
        text = (line.format("a", "session_ended") + "--- lance\n" +
                line.format("b", "member_joined") + line.format("c", "member_joined") +
                line.format("c", "partitions_changed") + line.format("d", "session_ended"))
        log = pathlib.Path(harness.temp_dir(), "log")
        found = sessions.Sessions({1: log})
        log.write_text(text[:-20], encoding="ascii")
        self.assertEqual([group for group, _ in found.ended({"c"})], ["a", "c"])
        log.write_text(text, encoding="ascii")
        self.assertEqual(found.ended(), [("d", "node 1 logs session_ended for m at T")])


class Options(harness.Test):
    def test_sizes(self):
        names = ("scale", "rate", "compacted", "minutes", "progress_seconds", "judge_sessions")
        for words, expected in {"": [0.5, 200, 50, 60, 15, True],
                                "--scale 1 --minutes 5": [1, None, None, 5, 15, True],
                                "--overload": [1, None, None, 15, 60, False],
                                "--cores 16": [0.25, None, None, 20, 120, False]}.items():
            size = run.parse_arguments(["bin", *words.split()])
            self.assertEqual([size[name] for name in names], expected, words)


if __name__ == "__main__":
    harness.main()
