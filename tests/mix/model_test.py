"""The model accepts what a correct broker may deliver, and finds each planted fault."""

import itertools
import random
import unittest

from tests.mix.model import (RECORDS_MISSED, TOMBSTONES_MISSED, History, Log, Transaction, View,
                             confirmed)


def kinds(findings):
    return [(each.kind, each.offset) for each in findings]


class Story(unittest.TestCase):
    def begin(self, **how):
        self.log, self.history = Log("t", 0, **how), History()

    def write(self, keys, commit=True, at=0.0, position=None):
        """Writes a record for each letter, and a tombstone for a capital one. The value of a record
        has its offset. With `commit=None` the transaction stays open."""
        first, transaction = self.log.end, Transaction("job", position)
        pairs = [(key.lower().encode(), None if key.isupper() else b"%d" % offset)
                 for offset, key in enumerate(keys, start=first)]
        self.assertEqual(self.log.append(first, pairs, transaction, at), [])
        return transaction if commit is None else self.history.end(transaction, commit)

    def seen(self, *offsets):
        return [self.log.records[each][:3] for each in offsets]

    def read(self, *offsets, start=None, end=None, now=0.0):
        view = View(self.log.start if start is None else start,
                    self.log.stable_end() if end is None else end, self.seen(*offsets))
        return kinds(self.log.judge(view, now))


class Plain(Story):
    def setUp(self):
        self.begin()
        self.write("aab")
        self.write("c", commit=False)
        self.write("d")

    def test_each_committed_record_is_read_once_and_in_order(self):
        self.assertEqual(self.read(0, 1, 2, 4), [])
        self.assertEqual(self.read(1, 2, 4), [("lost", 0)])
        self.assertEqual(self.read(0, 1, 2), [("lost", 4)])
        self.assertEqual(self.read(0, 1, 1, 2, 4), [("order", 1)])
        self.assertEqual(self.read(0, 2, 1, 4), [("order", 1)])
        self.assertEqual(self.read(0, 1, 2, 3, 4), [("aborted", 3)])

    def test_a_changed_or_foreign_record_is_found(self):
        view = View(0, 6, [*self.seen(0, 1, 2), (4, b"d", b"other"), (5, b"e", b"5")])
        self.assertEqual(kinds(self.log.judge(view, 0)),
                         [("unknown", 4), ("unknown", 5), ("lost", 4)])

    def test_an_offset_is_not_acknowledged_twice(self):
        self.assertEqual(kinds(self.log.append(4, [(b"e", b"new")], Transaction(), 0)),
                         [("reused", 4)])

    def test_readers_stop_at_an_open_transaction(self):
        self.write("e", commit=None)
        self.write("f")
        self.assertEqual(self.log.stable_end(), 5)
        self.assertEqual(self.read(0, 1, 2, 4), [])
        self.assertEqual(self.read(0, 1, 2, 4, 6, end=7), [("unstable", 7)])
        self.assertEqual(self.read(0, 1, 2, 4, 5), [("open", 5)])
        self.log.start = 6
        self.assertEqual(self.read(end=6), [])

    def test_the_start_is_where_delete_records_has_put_it(self):
        self.log.start = 1
        self.assertEqual(self.read(1, 2, 4), [])
        self.assertEqual(self.read(0, 1, 2, 4), [("deleted", 0)])
        self.assertEqual(self.read(1, 2, 4, start=0), [("start", 0)])
        self.assertEqual(self.read(2, 4, start=2, now=1e9), [("lost", 1)])


class Retention(Story):
    def setUp(self):
        self.begin(max_age=4)
        self.write("ab", at=100)
        self.write("c", at=110)

    def test_old_records_may_stay_or_be_deleted_however_late_the_reader_is(self):
        for now in (105, 1e9):
            self.assertEqual(self.read(0, 1, 2, now=now), [])
            self.assertEqual(self.read(2, start=2, now=now), [])
        self.assertEqual(self.read(start=9, end=9, now=114), [])

    def test_young_records_stay(self):
        self.assertEqual(self.read(start=3, now=112), [("lost", 2)])

    def test_retention_leaves_no_hole(self):
        self.assertEqual(self.read(0, 2, now=1e9), [("lost", 1)])


class Compaction(Story):
    def setUp(self):
        self.begin(compacted=True)
        self.write("abaBc")

    def test_older_values_and_then_tombstones_may_be_removed(self):
        for offsets in ((0, 1, 2, 3, 4), (1, 2, 3, 4), (2, 3, 4), (2, 4)):
            self.assertEqual(self.read(*offsets), [])

    def test_the_newest_value_stays(self):
        self.assertEqual(self.read(0, 4), [("lost", 2)])
        self.assertEqual(self.read(2), [("lost", 4)])

    def test_a_value_does_not_outlast_its_tombstone(self):
        self.assertEqual(self.read(1, 2, 4), [("revived", 1)])

    def test_only_a_stable_and_committed_record_replaces_a_value(self):
        self.write("A", commit=False)
        self.write("a", commit=None)
        self.write("A")
        self.assertEqual(self.read(2, 4), [])
        self.assertEqual(self.read(4), [("lost", 2)])

    def test_a_slow_reader_may_miss_a_tombstone_once(self):
        def reads(*each_read):
            views = (View(0, 5, self.seen(*offsets)) for offsets in each_read)
            return kinds(confirmed(lambda: self.log.judge(next(views), 0)))

        self.assertEqual(reads((1, 2, 4), (2, 4)), [])
        self.assertEqual(reads((1, 2, 4), (1, 2, 4)), [("revived", 1)])
        self.assertEqual(reads((1, 2, 4), (2,)), [("lost", 4)])
        self.assertEqual(reads((2,), (2, 4)), [("lost", 4)])

    def test_a_read_is_accepted_exactly_if_it_gives_the_table(self):
        def table(records):
            newest = {key: value for _, key, value in records}
            return {key: value for key, value in newest.items() if value is not None}

        for seed in range(20):
            self.begin(compacted=True)
            self.write(random.Random(seed).choices("aabbAB", k=6))
            for kept in itertools.product((False, True), repeat=6):
                offsets = list(itertools.compress(range(6), kept))
                right = table(self.seen(*offsets)) == table(self.seen(*range(6)))
                self.assertEqual(not self.read(*offsets), right, (seed, offsets))


class Backup(Story):
    def setUp(self):
        """The job commits behind an open transaction, then a backup begins, then both commit."""
        self.begin()
        other = self.write("a", commit=None)
        self.write("b", position=10)
        self.moment = self.history.moment
        self.history.end(other, True)
        self.write("c", position=20)
        self.write("d", commit=False, position=30)

    def restored(self, position, *offsets):
        positions = {"job": position}
        view = View(0, max(offsets, default=-1) + 1, self.seen(*offsets))
        return kinds(self.history.judge_positions(positions, self.moment) +
                     self.log.judge_copy(view, 0, self.history.due(self.moment, positions)))

    def test_later_commits_may_be_in_it(self):
        for position, *offsets in ((10, 1), (10, 0, 1), (10, 0, 1, 2), (20, 0, 1, 2)):
            self.assertEqual(self.restored(position, *offsets), [])

    def test_a_commit_behind_an_open_transaction_is_in_it(self):
        self.assertEqual(self.restored(10), [("lost", 1)])

    def test_no_offset_is_ahead_of_its_output(self):
        self.assertEqual(self.restored(20, 0, 1), [("lost", 2)])

    def test_the_offset_is_a_committed_one_and_not_older_than_the_backup(self):
        self.assertEqual(self.restored(30, 0, 1, 2), [("position", 30)])
        self.assertEqual(self.restored(-1, 0, 1), [("position", -1)])

    def test_aborted_and_deleted_records_do_not_return(self):
        self.log.start = 1
        self.assertEqual(self.restored(20, 0, 1, 2, 3),
                         [("start", 0), ("deleted", 0), ("aborted", 3)])

    def test_a_value_that_compaction_removes_meanwhile_needs_its_successor(self):
        self.begin(compacted=True)
        self.write("ab")
        due = self.history.due(self.history.moment, {})
        self.write("aB")
        self.assertEqual(self.log.judge_copy(View(0, 2, self.seen(0, 1)), 0, due), [])
        self.assertEqual(self.log.judge_copy(View(0, 4, self.seen(2)), 0, due), [])
        self.assertEqual(kinds(self.log.judge_copy(View(0, 2, []), 0, due)),
                         [("lost", 0), ("lost", 1)])


class Tee(Story):
    def target(self, *offsets, first=0, warnings=()):
        records = [(100 + place, *each[1:]) for place, each in enumerate(self.seen(*offsets))]
        return kinds(self.log.judge_tee(records, first, 0, warnings))

    def test_a_target_gets_each_committed_record_once(self):
        self.begin()
        self.write("ab")
        self.write("c", commit=False)
        self.assertEqual(self.target(0, 1), [])
        self.assertEqual(self.target(0), [("behind", 1)])
        self.assertEqual(self.target(0, 1, 1), [("order", 1)])
        self.assertEqual(self.target(0, 1, 2), [("aborted", 2)])
        self.assertEqual(kinds(self.log.judge_tee([(7, b"a", b"x")], 0, 0, ()))[0],
                         ("unknown", 7))

    def test_a_tee_that_has_missed_records_may_repeat_others_but_keeps_their_order(self):
        self.begin()
        self.write("abc")
        self.assertEqual(self.target(0, 1, 2, 1, 2, warnings=[RECORDS_MISSED]), [])
        self.assertEqual(self.target(0, 2, 1, 2, warnings=[RECORDS_MISSED]), [("order", 1)])
        self.assertEqual(self.target(0, 1, 1, warnings=[RECORDS_MISSED]), [("behind", 2)])

    def test_an_old_record_may_follow_newer_ones_if_the_tee_has_repeated_it(self):
        self.begin(max_age=10)
        self.write("a", at=-100.0)
        self.write("bc")
        self.assertEqual(self.target(1, 2, 0, 1, warnings=[RECORDS_MISSED]), [])
        self.assertEqual(self.target(1, 2, 0), [("order", 0)])
        self.assertEqual(self.target(2, 1, warnings=[RECORDS_MISSED]), [("order", 1)])

    def test_only_records_that_were_deleted_after_its_creation_may_be_in_it(self):
        self.begin()
        self.write("abc")
        self.log.start = 2
        self.assertEqual(self.target(1, 2, first=1), [])
        self.assertEqual(self.target(2, first=1), [])
        self.assertEqual(self.target(0, 1, 2, first=1), [("deleted", 0)])

    def test_a_compacted_target_keeps_a_deleted_key_only_with_a_warning(self):
        self.begin(compacted=True)
        self.write("abAb")
        self.write("B", commit=False)
        self.assertEqual(self.target(0, 1, 0, 1, 2, 3), [])
        self.assertEqual(self.target(0, 3), [("behind", 2)])
        self.assertEqual(self.target(0, 3, warnings=[TOMBSTONES_MISSED]), [])
        self.assertEqual(self.target(0, 1, warnings=[TOMBSTONES_MISSED]), [("behind", 3)])
        self.assertEqual(self.target(3, 4), [("unknown", 101), ("behind", 3)])


if __name__ == "__main__":
    unittest.main()
