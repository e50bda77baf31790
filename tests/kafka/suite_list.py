"""What is expected of each test of a client's suite (suite_lists/), and the verdict on a run.

The base of a suite is every test that passes against Apache Kafka, less those whose source uses
share groups. A line of a list has a test, its standing, and a reason:

    pass      in the base, and on the allow-list: it must pass
    missing   in the base, and LANCE does not pass it yet
    extra     its source uses such a feature, and it is on the allow-list all the same
    racy      it is on the allow-list; against Apache Kafka its result depends on timing
    cluster   it is on the allow-list, and runs on three nodes; Apache Kafka has only one here
    feature   its source uses such a feature; it is not run
    kafka     it fails or skips itself against Apache Kafka

The allow-list only grows. A test that skips itself, or does not end, has not passed.
"""

import os

FOLDER = os.path.join(os.path.dirname(os.path.abspath(__file__)), "suite_lists")
PASSED = "passed"
BASE = ("pass", "missing")
ALLOW_LIST = ("pass", "extra", "racy", "cluster")
STANDINGS = ("pass", "missing", "extra", "racy", "cluster", "feature", "kafka")


class SuiteList:
    def __init__(self, name: str, text: str) -> None:
        self.name = name
        self.standings: dict[str, str] = {}
        self.reasons: dict[str, str] = {}
        for line in text.splitlines():
            if not line or line.startswith("#"):
                continue
            test, standing, reason = (*line.split(None, 2), "", "")[:3]
            if standing not in STANDINGS or test in self.standings:
                raise ValueError(f"{name}: {test} is listed twice, or with none of {STANDINGS}")
            if standing != "pass" and not reason:
                raise ValueError(f"{name}: {test} needs a reason")
            self.standings[test], self.reasons[test] = standing, reason

    @classmethod
    def read(cls, name: str) -> "SuiteList":
        with open(os.path.join(FOLDER, name + ".txt"), encoding="utf-8") as file:
            return cls(name, file.read())

    def tests(self, *standings: str) -> list[str]:
        return [test for test, standing in self.standings.items() if standing in standings]

    def share(self, passed: set[str]) -> str:
        base = self.tests(*BASE)
        count = len(passed.intersection(base))
        return f"{count} of {len(base)} ({100 * count / max(len(base), 1):.1f} %)"

    def judge(self, results: dict[str, str], reference: bool) -> tuple[list[str], list[str]]:
        """The lines of a report, and the faults. results: what became of each test that ran."""
        passed = {test for test, result in results.items() if result == PASSED}
        wanted = self.tests(*BASE, "extra") if reference else self.tests(*ALLOW_LIST)
        faults = [f"{test} must pass: {results.get(test, 'no result')}"
                  for test in wanted if test not in passed]
        faults += [f"{test} is not listed: {result}"
                   for test, result in results.items() if test not in self.standings]
        report = []
        if reference:
            faults += [f"{test} passes against Kafka: it belongs to the base"
                       for test in self.tests("kafka") if test in passed]
        else:
            report = [f"{test} passes now: add it to the allow-list" if test in passed
                      else f"{test} is missing: {self.reasons[test]}"
                      for test in self.tests("missing")]
        return [*report, f"{self.name}: {self.share(passed)} of the base pass"], faults
