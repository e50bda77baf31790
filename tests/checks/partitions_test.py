"""The verdicts and options of `./dev bench --only partitions`, on made-up figures, and the counted
request that spreads its batches over many partitions."""

import contextlib
import io
import os
import struct
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "bench"))
import count_requests
import partition_conditions as conditions
import partition_elections
import partition_plot
import partitions
from partition_conditions import (
    AIM_MET,
    BARE_LOOP,
    KAFKA,
    LANCE,
    MET,
    MET_OTHERWISE,
    MISSED,
    NOT_JUDGED,
    OTHER_BUILD,
)
from partition_load import Load, Target


def rounds(part, count, subject, figure, *values):
    return [{"part": part, "partitions": count, "subject": subject, figure: value}
            for value in values]


def verdicts(measured, title, usual_load=True):
    return [row.verdict for row in conditions.rows_of(measured, usual_load)
            if row.title.startswith(title)]


def throughput(lance, kafka, bare_loop, count=100):
    return (rounds("full", count, LANCE, "mb_s", lance) +
            rounds("full", count, KAFKA, "mb_s", *[kafka] * bool(kafka)) +
            rounds("full", count, BARE_LOOP, "mb_s", bare_loop))


class Verdicts(unittest.TestCase):
    def test_a_ratio_is_that_of_the_medians(self):
        measured = (rounds("full", 1, LANCE, "cpu_s_per_gb", 1, 30, 2) +
                    rounds("full", 1, KAFKA, "cpu_s_per_gb", 8, 8, 1))
        (row,) = (each for each in conditions.rows_of(measured, True) if "CPU" in each.title)
        self.assertEqual((row.ratio, row.verdict), (0.25, MET))

    def test_either_ratio_meets_the_condition_of_throughput(self):
        self.assertEqual(verdicts(throughput(260, 100, 900), "throughput"),
                         [AIM_MET, MET_OTHERWISE])
        self.assertEqual(verdicts(throughput(85, 100, 100), "throughput"), [MET_OTHERWISE, MET])
        self.assertEqual(verdicts(throughput(120, 100, 200), "throughput"), [MISSED, MISSED])

    def test_without_kafka_throughput_is_not_missed(self):
        rows = conditions.rows_of(throughput(100, None, 900), True)
        self.assertEqual(conditions.missed(rows), [])
        self.assertEqual(rows[0].verdict, NOT_JUDGED)

    def test_latencies_have_a_stricter_condition_with_1000_partitions(self):
        measured = [each for count in (100, 1_000) for subject in (LANCE, KAFKA)
                    for each in rounds("steady", count, subject, "delivery_p99_ms", 5)]
        self.assertEqual(verdicts(measured, "delivery p99"), [MET, MISSED])

    def test_three_nodes_are_compared_with_their_own_single_partition(self):
        measured = [each for count, rate in ((1, 200), (16, 10), (100, 60), (1_000, 60))
                    for each in rounds("cluster", count, LANCE, "mb_s", rate)]
        self.assertEqual(verdicts(measured, "three nodes, MB/s"), ["", MISSED, AIM_MET])

    def test_a_killed_leader_is_judged_by_another_build_and_the_noise(self):
        def said(*others):
            return verdicts(rounds("killed", 1, LANCE, "longest_wait_s", 0.50, 0.52, 0.54) +
                            rounds("killed", 1, OTHER_BUILD, "longest_wait_s", *others), "leader")
        self.assertEqual(said(), [NOT_JUDGED])
        self.assertEqual(said(0.49, 0.51, 0.53), [MET])
        self.assertEqual(said(0.30, 0.31, 0.32), [MISSED])
        self.assertEqual(said(0.30), [""])  # One round does not show the noise.

    def test_elections_end_with_the_first_successor_of_the_last_log(self):
        line = "time=1970-01-01T00:00:0{}.000000Z level=info event=leadership_{} log={} term={}\n"
        paused = "".join(line.format(1, "gained", log, 2) for log in (1, 2, 3))
        paused += line.format(2, "lost", 3, 2)
        others = [line.format(0, "gained", 2, 1), line.format(4, "gained", 1, 3)]
        self.assertIsNone(partition_elections.last_succession(paused, others))
        others += [line.format(9, "gained", 2, 4), line.format(5, "gained", 2, 3)]
        self.assertEqual(partition_elections.last_succession(paused, others), 5)

    def test_times_have_absolute_conditions(self):
        measured = (rounds("paused", 1, LANCE, "elections_s", 5.1) +
                    rounds("restart", 1_000, LANCE, "ready_s", 1.9))
        self.assertEqual(verdicts(measured, "leader paused: elections"), [MISSED])
        self.assertEqual(verdicts(measured, "ready"), [MET])

    def test_other_loads_have_no_conditions(self):
        self.assertEqual(verdicts(throughput(1, 100, 100), "throughput", False), ["", ""])
        self.assertEqual(verdicts(throughput(1, 100, 100, 10_000), "throughput"), ["", ""])

    def test_the_table_has_the_condition_and_the_aim_beside_the_ratio(self):
        lines = conditions.table(conditions.rows_of(throughput(120, 100, 200), True)).splitlines()
        self.assertEqual(" ".join(lines[1].split()),
                         "throughput, MB/s 100 120 Kafka 100 1.20 >= 1.3 >= 2.5 MISSED")
        self.assertIn("of 4 rows with a condition: 2 missed, 2 not judged", lines[-1])

    def test_there_is_no_plot_without_its_figures(self):
        self.assertIn("needs Kafka", partition_plot.obstacle(throughput(100, 100, 100, 1)))


class Options(unittest.TestCase):
    def test_a_tuning_round(self):
        chosen = partitions.arguments(
            "bin --only partitions --alone --partitions 1000 --rounds 1 --set io.backend=a".split())
        plan = partitions.plan_of(chosen, "place")
        self.assertEqual((plan.partitions, plan.rounds, plan.with_kafka, plan.settings),
                         ((1_000,), 1, False, {"IO_BACKEND": "a"}))
        self.assertTrue(partitions.is_usual(chosen))
        self.assertFalse(partitions.is_usual(partitions.arguments(["bin", "--skew", "1.2"])))

    def test_bad_options_are_rejected(self):
        for words in ("--partitions 0", "--parts nothing", "--topics 3 --partitions 100",
                      "--skew 0.5", "--record-bytes 7", "--set novalue"):
            with (self.subTest(words), self.assertRaises(SystemExit),
                  contextlib.redirect_stderr(io.StringIO())):
                partitions.arguments(["bin", *words.split()])

    def test_topics_share_the_partitions(self):
        flags = Load(partitions=1_000, topics=250).flags("name", Target("a,b,c", (1, 2, 3)))
        self.assertLessEqual({"-topics=250", "-partitions=4", "-replicas=3"}, set(flags))


class SpreadRequest(unittest.TestCase):
    def test_each_request_has_100_batches_and_all_reach_every_partition_once(self):
        reached = []
        for request in count_requests.spread_requests("t"):
            at = request.index(b"\0\1t") + 3
            self.assertEqual(struct.unpack_from(">i", request, at), (100,))
            at += 4
            for _ in range(100):
                partition, size = struct.unpack_from(">ii", request, at)
                reached.append(partition)
                at += 8 + size
            self.assertEqual(at, len(request))
        self.assertEqual(sorted(reached), list(range(1_000)))

    def test_a_rejected_batch_is_noticed(self):
        reply = (struct.pack(">iih1si", 1, 1, 1, b"t", 2) + struct.pack(">ihqqq", 0, 0, 5, -1, 0) +
                 struct.pack(">ihqqq", 10, 56, -1, -1, -1) + struct.pack(">i", 0))
        self.assertEqual(count_requests.produce_errors(reply, "t"), {56})


if __name__ == "__main__":
    unittest.main()
