"""The bounds of counted figures, on made-up ones: what fails, what can be lowered, and what
callgrind's output says."""

import os
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "bench"))
import bounds  # noqa: E402
import counters  # noqa: E402
import counts  # noqa: E402

COUNTED = {"produce": {"instructions": 30_000, "allocations": 0},
           "fetch": {"instructions": 18_000, "allocations": 41}}

DUMP = """part: 2
thread: 10
events: Ir
fn=(1) lance::runtime::lane::run()
0 12
cfn=(2) operator new(unsigned long)
calls=3 0
0 90
cfn=(3) malloc
calls=1 0
0 20
fn=(2)
0 30
cfn=(3)
calls=3 0
0 60
cfn=(4) malloc_usable_size
calls=9 0
0 9
fn=(1)
0 7
cfn=(5) lance::runtime::lane::work_once()
calls=2 0
0 100
cfn=(6) lance::runtime::lane::expire_timers()
calls=1 0
0 50
totals: 331
"""


def scaled(factor):
    return {request: {what: value * factor for what, value in row.items()}
            for request, row in COUNTED.items()}


class BoundsOfFigures(unittest.TestCase):
    def test_a_bound_lowered_by_three_percent_is_broken(self):
        found = bounds.worse(scaled(0.97), COUNTED)
        self.assertEqual(len(found), 3, found)  # no allocations are no more than none
        self.assertIn("produce: instructions 30000, bound 29100 by 3.1%", found)

    def test_the_noise_breaks_no_bound_and_lowers_none(self):
        for factor in (0.992, 1.008):
            self.assertEqual(bounds.worse(scaled(factor), COUNTED), [])
            table = bounds.Bounds("")
            table.sections["gcc"] = scaled(factor)
            self.assertEqual(table.lower("gcc", COUNTED), [])

    def test_the_first_allocation_breaks_a_bound_of_none(self):
        more = {"produce": {"allocations": 1}}
        self.assertEqual(len(bounds.worse(COUNTED, more)), 1)

    def test_lower_never_raises(self):
        table = bounds.Bounds("")
        table.sections["gcc"] = scaled(1)
        lowered = table.lower("gcc", {"produce": {"instructions": 25_000, "allocations": 3}})
        self.assertEqual(len(lowered), 1)
        self.assertEqual(table.sections["gcc"]["produce"], {"instructions": 25_000, "allocations": 0})

    def test_a_new_request_gets_its_first_bound(self):
        table = bounds.Bounds("")
        self.assertEqual(len(table.lower("gcc", COUNTED)), 4)
        self.assertEqual(table.sections["gcc"], COUNTED)

    def test_the_table_is_read_as_it_was_written(self):
        table = bounds.Bounds("# about it\n")
        table.lower("gcc 12, caf 0.17", COUNTED)
        table.lower("linux 6", {"produce": {"system calls": 6.03}})
        again = bounds.Bounds(table.text())
        self.assertEqual((again.head, again.sections), (table.head, table.sections))
        self.assertEqual(again.text(), table.text())

    def test_a_dump_has_the_work_of_actors_and_each_call_of_malloc(self):
        self.assertEqual(counters.counts_of(DUMP), (100, 4))

    def test_completions_count_neither_in_the_lane_nor_in_an_actor(self):
        completions = "cfn=(7) lance::runtime::polled_runner::deliver()\ncalls=1 0\n0 30\n"
        self.assertEqual(counters.counts_of(DUMP + completions), (100, 4))
        self.assertEqual(counters.counts_of(f"{DUMP}fn=(8) poll()\n{completions}"), (70, 4))

    def test_a_call_counts_for_the_request_during_which_it_began(self):
        trace = ["0.900000 futex(0x1) = 0", "1.100000 io_uring_enter(0x5) = 0x1",
                 "1.200000 --- SIGURG {si_signo=SIGURG} ---", "1.900000 sendmsg(0x9) = 0x40",
                 "3.500000 io_uring_enter(0x5 <detached ...>"]
        self.assertEqual(counters.calls_between(trace, [1.0, 2.0, 3.0, 4.0]), [2, 0, 1])

    def test_a_slow_disk_changes_no_figure_and_a_call_in_each_request_does(self):
        on_a_slow_disk = [3] * 10 + [4] * 90 + [7] * 150
        self.assertEqual(counts.undisturbed(on_a_slow_disk), 4)
        self.assertEqual(counts.undisturbed([each + 1 for each in on_a_slow_disk]), 5)


if __name__ == "__main__":
    unittest.main()
