"""The verdict on a run of a client's suite, and the lists themselves."""

import os
import re
import unittest

from tests.kafka.suite_list import ALLOW_LIST, FOLDER, SuiteList

LISTED = SuiteList("suite", """# a comment
a  pass
b  missing  no patterns
c  extra    compaction
d  feature  transactions
e  kafka    skips itself
""")
LANCE = {"a": "passed", "b": "failed", "c": "passed", "e": "skipped"}
KAFKA = LANCE | {"b": "passed"}


class Verdict(unittest.TestCase):
    def test_the_share_counts_the_base(self):
        self.assertEqual(LISTED.judge(LANCE, reference=False), (
            ["b is missing: no patterns", "suite: 1 of 2 (50.0 %) of the base pass"], []))
        self.assertIn("b passes now", LISTED.judge(KAFKA, reference=False)[0][0])

    def test_a_test_of_the_allow_list_must_pass(self):
        for results in (LANCE | {"a": "skipped"}, LANCE | {"c": "failed"}, {"c": "passed"}):
            (fault,) = LISTED.judge(results, reference=False)[1]
            self.assertIn("must pass", fault)

    def test_kafka_confirms_the_base(self):
        self.assertEqual(LISTED.judge(KAFKA, reference=True)[1], [])
        for results in (LANCE, KAFKA | {"e": "passed"}, KAFKA | {"new": "passed"}):
            self.assertEqual(len(LISTED.judge(results, reference=True)[1]), 1)

    def test_a_racy_test_may_fail_only_against_kafka(self):
        listed = SuiteList("suite", "a racy reads too early")
        for result in ("passed", "failed"):
            self.assertEqual(listed.judge({"a": result}, reference=True)[1], [])
        self.assertEqual(len(listed.judge({"a": "failed"}, reference=False)[1]), 1)

    def test_a_faulty_list_is_refused(self):
        for text in ("a missing", "a passes", "a pass\na pass"):
            self.assertRaises(ValueError, SuiteList, "suite", text)

    def test_the_manual_has_the_shares_of_the_lists(self):
        with open(os.path.join(FOLDER, "..", "..", "..", "docs", "kafka.md"), encoding="utf-8") as file:
            manual = file.read()
        for name in os.listdir(FOLDER):
            listed = SuiteList.read(name.removesuffix(".txt"))
            share = listed.share(set(listed.tests(*ALLOW_LIST)))
            self.assertRegex(manual, f"`{listed.name}`.*{re.escape(share)}")


if __name__ == "__main__":
    unittest.main()
