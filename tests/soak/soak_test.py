"""An installation with Kafka's clients keeps its promises while nodes and members fail. README.md
beside this file says what runs, and what is judged.

    soak_test.py <bindir> [TestClass]

By default it runs a tenth of the real size for two minutes, without the faults that need root.
run.py passes other sizes in LANCE_SOAK.
"""

import contextlib
import json
import os
import random
import signal
import sys

from tests.kafka import tools
from tests.soak import election_budget, ledger, machinery, plan
from tests.system.lib import harness, s3_server

SHORT = {"scale": 0.1, "minutes": 2, "progress_seconds": 120, "cores": None, "rate": 500,
         "compacted": None, "no_root": True, "judge_sessions": False}


class Judgement(harness.Test):
    """The ledger finds what is planted."""

    def setUp(self):
        self.book = ledger.Ledger()
        self.book.backlogs.add({"t": 1}, "one", "m")
        self.book.take({"acknowledged": [("t", 0, 0, "a"), ("t", 0, 2, "c")],
                        "read": [("m", "g", "t", 0, 0), ("m", "g", "t", 0, 2)],
                        "progress": {"one": 5.0}})

    def test_lost_moved_and_doubled_records(self):
        self.assertEqual(self.book.judge_log({("t", 0): ["a", "b", "c"]}), [])
        for records, word in ((["a", "b"], "lost: c"), (["a", "c", "b"], "lost: c"),
                              (["a", "b", "c", "b"], "stored 2 times: b")):
            self.assertIn(word, "".join(self.book.judge_log({("t", 0): records})))
        self.book.take({"acknowledged": [("t", 0, 2, "d")]})
        self.assertIn("both acknowledged", self.book.judge_log({("t", 0): ["a", "b", "c"]})[0])

    def test_skipped_and_unread_records(self):
        self.assertEqual(self.book.unread({"t": "g"}, {("t", 0): "abc"}), ["skipped: t/0/1 by g"])
        self.book.take({"read": [("m", "g", "t", 0, 1)]})
        self.assertEqual(self.book.unread({"t": "g"}, {("t", 0): "abc"}), [])
        self.assertEqual(self.book.unread({"t": "g"}, {("t", 0): "abcd"}), ["never read: t/0/3 by g"])

    def test_clients_without_progress(self):
        self.assertEqual(self.book.without_progress(["one", "two"], 4.0), ["two"])
        self.assertEqual(self.book.without_progress(["one"], 6.0), ["one"])

    def test_errors_of_a_producer_count_from_its_first_success(self):
        self.book.take({"errors": [("two", "no login")], "progress": {"two": 6.0}})
        self.book.take({"errors": [("one", "timed out")] * 2})
        self.assertEqual(self.book.judge_producers(["two"]), [])
        self.assertEqual(self.book.judge_producers(["one"]), ["one failed 2 times: timed out"])

    def test_late_handbacks_are_allowed_and_a_storm_is_not(self):
        budget = election_budget.ElectionBudget(logs=300, nodes=3)
        self.assertIsNone(budget.spend(300))
        budget.allow(led=100)
        self.assertIsNone(budget.spend(100))
        self.assertIsNone(budget.spend(100))
        self.assertEqual(budget.spend(51), "51 elections, and 50 are allowed")
        for _ in range(50):
            budget.allow(led=100)
            self.assertIsNone(budget.spend(200))
        budget.allow(led=100)
        self.assertEqual(budget.spend(1300), "1300 elections, and 550 are allowed")

    def test_the_real_size(self):
        whole = plan.Plan(1.0)
        self.assertEqual((len(whole.topics), sum(whole.topics.values())), (200, 2000))
        self.assertEqual(sum(whole.tables.values()), 500)
        self.assertEqual(len(whole.clients + whole.vanishing), 300)
        self.assertEqual(sum(each.rate for each in whole.clients), 500)

    def test_fewer_compacted_partitions_get_the_same_load_each(self):
        whole, fewer = plan.Plan(1.0), plan.Plan(1.0, compacted=20)
        self.assertEqual(sum(fewer.tables.values()), 20)
        self.assertEqual((whole.table_batches_per_second, fewer.table_batches_per_second), (25, 1))
        self.assertEqual((fewer.topics, fewer.table_settings), (whole.topics, whole.table_settings))


class Installation(harness.Test):
    def test_it_keeps_its_promises(self):
        tools.use_python_clients()
        for name in ("soak", "copier"):  # The soak's own network does not reach Go's modules.
            tools.go_program(name)
        s3_server.versitygw()
        from tests.soak import soak

        size = SHORT | json.loads(os.environ.get("LANCE_SOAK", "{}"))
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # The machinery is still removed.
        with contextlib.ExitStack() as stack:
            machines = None if size["no_root"] else machinery.Machinery(stack)
            soak.Soak(plan.Plan(size["scale"], size["rate"], size["compacted"]),
                      random.Random(harness.seed()), size["progress_seconds"], size["cores"],
                      machines, size["judge_sessions"]).run(60 * size["minutes"])


if __name__ == "__main__":
    harness.main()
