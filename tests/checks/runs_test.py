"""The programs around test runs do their jobs, shown on made-up trees."""

import contextlib
import io
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

from tests.kafka import tools
from tests.system.lib import harness

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE))
import failures  # noqa: E402  (the path first)
import registered  # noqa: E402
import release_check  # noqa: E402
import tally  # noqa: E402
import whole_run  # noqa: E402

MAIN = 'if __name__ == "__main__": unittest.main()\n'
CLASSES = """import unittest
class Base(unittest.TestCase):
    ABSTRACT = True
    def test_it(self): pass
class One(Base): pass
class Two(One):
    def test_more(self): pass
"""
TWO_CLASSES = CLASSES + MAIN


class Tree(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def file(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
        path.chmod(0o755)
        return str(path)


class Registered(Tree):
    def test_a_program_or_class_that_nothing_runs_is_named(self):
        self.file("dev", "python3 -m tests.long_test")
        self.file("tests/long_test.py", TWO_CLASSES)
        program = self.file("tests/kafka/a_test.py", TWO_CLASSES)
        self.assertRegex("".join(registered.unregistered(self.root, [])),
                         r"^tests/kafka/a_test.py never runs[^/]*$")
        first = ["python3", program, "build", "One"]
        self.assertRegex("".join(registered.unregistered(self.root, [first])), "Two.test_it never")
        for commands in ([first, [*first[:3], "Two"]], [first[:3]]):
            self.assertEqual(registered.unregistered(self.root, commands), [])

    def test_each_way_to_lose_a_case_is_named(self):
        self.file("dev", "")
        for text, selection, fault in (
                (CLASSES, [], "must end with"),
                (TWO_CLASSES + "class Late(One): pass", [], "must end with"),
                ("raise SystemExit(0)\n" + TWO_CLASSES, [], "defines no test"),
                ("class Plain:\n def test_it(self): pass\n" + TWO_CLASSES, [], "Plain never runs"),
                (TWO_CLASSES.replace("test_it", "testIt"), ["Two"], "One.testIt never runs"),
                (TWO_CLASSES, ["Two"], "One.test_it never runs"),
                (TWO_CLASSES, ["One", "Two.test_it"], "Two.test_more never runs")):
            command = [self.file("tests/a_test.py", text), "build", *selection]
            (found,) = registered.unregistered(self.root, [command])
            self.assertIn(fault, found)


class Failures(Tree):
    def test_the_kept_command_repeats_the_failed_test_alone_with_its_seed(self):
        self.file("build/release/CTestTestfile.cmake", """
            add_test("a (b)" sh -c "echo LANCE_SEED=\\${LANCE_SEED:-7} then \\$LANCE_SEED; exit 1")
            add_test("a b" true)""")
        build = self.root / "build" / "release"
        subprocess.run(["ctest", "--test-dir", build, "--output-junit", "junit.xml"],
                       capture_output=True, check=False)
        (kept,) = failures.keep(build, build / "junit.xml")
        again = subprocess.run(kept.read_text(encoding="utf-8").partition("\n")[0], shell=True,
                               capture_output=True, text=True, check=False).stdout
        self.assertIn("LANCE_SEED=7 then 7", again)
        self.assertIn("1 tests failed out of 1", again)

    def test_a_test_that_fails_within_a_broker_leaves_its_log(self):
        for name in ("lance", "lnc"):  # This stand-in logs a line, and writes its ready file.
            self.file(f"bin/{name}", '#!/bin/sh\necho the cause\necho {} >"$2.new"\n'
                                     'mv "$2.new" "$2"\nexec sleep 60\n')
        program = self.file("x_test.py", """from tests.system.lib import harness
class Story(harness.Test):
    def test_it(self):
        harness.seed()
        with harness.Broker(), self.subTest("part"):
            self.fail()
harness.main()
""")
        ran = subprocess.run([sys.executable, "-B", program, self.root / "bin"], text=True,
                             capture_output=True, check=False, env=os.environ | {
                                 "PYTHONPATH": str(HERE.parents[1]), "LANCE_SEED": "42",
                                 "LANCE_FAILURES": str(self.root / "kept")})
        self.assertIn("the cause", ran.stdout)
        kept = self.root / "kept" / "x_test.Story.test_it"
        self.assertIn("the cause", (kept / "broker-1.log").read_text(encoding="utf-8"))
        self.assertRegex((kept / "command.txt").read_text(encoding="utf-8"),
                         r"^LANCE_SEED=42 .*x_test.py \S+bin Story.test_it\n")


class Tally(Tree):
    """ctest runs small programs, so that the tally reads what ctest and unittest really write."""

    CASES = """import unittest
class Cases(unittest.TestCase):
    def test_one(self): pass
    def test_two(self): pass
    def test_three(self): {}
unittest.main(verbosity={})"""

    def tally(self, program, *choice):
        self.file("CTestTestfile.cmake", f"""
            add_test(plain true)
            add_test(tried "{sys.executable}" "{self.file("program.py", program)}")
            set_tests_properties(tried PROPERTIES SKIP_RETURN_CODE 77)""")
        subprocess.run(["ctest", "--test-dir", self.root, "--output-junit", "junit.xml", *choice],
                       capture_output=True, check=False)
        with contextlib.redirect_stdout(io.StringIO()) as printed:
            code = tally.main([self.root / "junit.xml"], tally.registered(self.root))
        return code, printed.getvalue().splitlines()[-1]

    def test_the_cases_of_a_program_are_counted(self):
        self.assertEqual(self.tally(self.CASES.format("pass", 2)),
                         (0, "4 passed, 0 failed, 0 skipped"))
        self.assertEqual(self.tally(self.CASES.format("self.fail()", 2)),
                         (1, "3 passed, 1 failed, 0 skipped"))

    def test_a_skip_in_a_program_that_passes_needs_a_listed_reason(self):
        self.assertEqual(self.tally(self.CASES.format("self.skipTest('only root can')", 2)),
                         (0, "3 passed, 0 failed, 1 skipped"))
        for reason, verbosity in (("go is missing", 2), ("only root can", 1)):
            self.assertEqual(self.tally(self.CASES.format(f"self.skipTest({reason!r})", verbosity)),
                             (1, "3 passed, 1 failed, 0 skipped"))

    def test_each_other_form_of_a_skip_is_seen(self):
        for form in ("print('SKIPPED setUpClass (A): {}'); exit(77)", "print('skipped: {}')",
                     r"print('a_test.cpp:7: warning:\n  {}\n')"):
            self.assertEqual(self.tally(form.format("only root can")),
                             (0, "1 passed, 0 failed, 1 skipped"), form)
            self.assertEqual(self.tally(form.format("kcat is missing"))[0], 1, form)
        self.assertEqual(self.tally("exit(77)")[0], 1)

    def test_the_harness_counts_the_cases_that_a_set_up_keeps_from_running(self):
        for name in ("lance", "lnc"):
            self.file(name, "")
        for action, code, counts in (
                ("raise unittest.SkipTest('only root can')", 0, "2 passed, 0 failed, 2 skipped"),
                ("raise unittest.SkipTest('go is missing')", 77, "2 passed, 2 failed, 0 skipped"),
                ("sys.exit(0)", 1, "1 passed, 1 failed, 0 skipped")):
            program = f"""import sys, unittest
sys.path.append("{HERE.parents[1]}")
from tests.system.lib import harness
class One(harness.Test):
    def test_it(self): pass
class Two(One):
    @classmethod
    def setUpClass(cls): {action}
    def test_more(self): pass
harness.main(["{self.root}"])"""
            self.assertEqual(self.tally(program), (min(code, 1), counts))
            self.assertEqual(subprocess.run([sys.executable, "-B", "-c", program], check=False,
                                            capture_output=True).returncode, code)

    def test_a_registered_test_that_did_not_run_fails_the_run(self):
        self.assertEqual(self.tally("", "-R", "plain")[0], 1)


class Helpers(Tree):
    def test_a_misspelt_metric_does_not_read_as_zero(self):
        self.assertEqual(harness.Metrics("").value("lance_connections_active"), 0)
        self.assertRaises(KeyError, harness.Metrics("").value, "lance_conections_active")

    def test_a_helper_program_that_does_not_compile_fails_with_the_compilers_message(self):
        self.file("go/go.mod", "module broken\n")
        self.file("go/copier/main.go", "package main\nfunc main() { ) }\n")
        with (mock.patch.multiple(tools, PROGRAMS=self.root, PLACE=self.root / "tools"),
              self.assertRaisesRegex(AssertionError, "main.go:2")):
            tools.go_program("copier")


class WholeRun(Tree):
    def run_stages(self, *stages, keep_going=False):
        with contextlib.redirect_stdout(io.StringIO()) as printed:
            return whole_run.main(self.root, [whole_run.Stage(*each) for each in stages], 90,
                                  keep_going), printed.getvalue()

    def test_steps_of_a_stage_run_side_by_side_and_each_has_its_time(self):
        os.mkfifo(self.root / "pipe")
        code, table = self.run_stages(([("reader", "timeout 500 cp pipe read")],
                                       [("writer", "timeout 500 sh -c 'echo word | tee pipe'")]),
                                      ([("later", "grep -q word read")],))
        self.assertEqual(code, 0)
        for row in ("^word$", "^packages +0.0 +1.5  passed",
                    *(rf"^{name} +\d+\.\d +\d+\.\d  passed" for name in ("reader", "writer", "all"))):
            self.assertRegex(table, "(?m)" + row)

    def test_a_failure_in_either_list_fails_the_run_and_ends_it(self):
        planted = [("planted", "false"), ("next", "touch ran")]
        for stage in ((planted, []), ([], planted)):
            code, table = self.run_stages(stage, ([("later", "touch ran")],))
            self.assertEqual(code, 1)
            self.assertRegex(table, r"planted .* FAILED: false\nall .* FAILED")
            self.assertFalse((self.root / "ran").exists())

    def test_keep_going_runs_the_later_steps_and_fails_all_the_same(self):
        code, table = self.run_stages(([("planted", "false")],), ([("later", "touch ran")],),
                                      keep_going=True)
        self.assertEqual(code, 1)
        self.assertRegex(table, r"planted .* FAILED: false\nlater .* passed\nall .* FAILED")


class ReleaseCheck(Tree):
    def check(self, *parts):
        self.file("dev", '#!/bin/sh\necho ran "$@"\ncase $1 in image) exit 77;; upgrade) exit 1;; esac\n')
        with contextlib.redirect_stdout(io.StringIO()) as printed:
            return release_check.main(self.root, list(parts)), printed.getvalue()

    def test_all_parts_run_after_a_failure_and_stand_in_one_table(self):
        code, table = self.check()
        self.assertEqual(code, 1)
        for row in ("packages +passed", "image +skipped", "upgrades +FAILED", "failover +passed",
                    "soak +passed"):
            self.assertRegex(table, row)
        self.assertNotRegex(table, r"running (unit|wheel)\n")

    def test_a_part_runs_alone_and_a_skipped_one_has_not_passed(self):
        self.assertEqual(self.check("clients")[0], 0)
        logs = self.root / "build" / "release-check"
        self.assertEqual({each.name for each in logs.iterdir()}, {"clients.log", "clients.json"})
        self.assertIn("ran kafka --nodes 3", (logs / "clients.log").read_text(encoding="utf-8"))
        self.assertEqual(self.check("image")[0], 1)


class ResumedReleaseCheck(Tree):
    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.object(release_check, "PARTS", {"a": ["a"], "b": ["b"]}))
        self.file("dev", '#!/bin/sh\ncd "${0%/*}"\n[ ! -e "build/$1" ] || . "build/$1"\n')
        self.file(".gitignore", "/build/\n")
        self.file("tests/checks/checked_commit.txt", "old")
        self.git("init", "-q")
        self.first = self.commit()

    def git(self, *words):
        return subprocess.check_output(
            ["git", "-c", "user.name=test", "-c", "user.email=test@example.org",
             "-c", "commit.gpgsign=false", *words], cwd=self.root, text=True)

    def commit(self):
        self.git("add", ".")
        self.git("commit", "-q", "--allow-empty", "-m", "change")
        return self.git("rev-parse", "HEAD")[:8]

    def check(self, *words):
        """Returns the exit code and the parts that ran."""
        with contextlib.redirect_stdout(io.StringIO()) as printed:
            code = release_check.main(self.root, list(words))
        self.table = printed.getvalue()
        return code, re.findall(r"running (\w+)", self.table)

    def test_a_passed_part_runs_again_only_if_it_is_named(self):
        self.file("build/b", "exit 1")
        self.assertEqual(self.check(), (1, ["a", "b"]))
        self.file("build/b", "exit 77")
        self.assertEqual(self.check(), (1, ["b"]))
        self.file("build/b", "echo new >tests/checks/checked_commit.txt")
        self.assertEqual(self.check(), (0, ["b"]))
        self.assertEqual(self.check("--status"), (0, []))
        self.assertEqual(self.check("a"), (0, ["a"]))

    def test_a_part_that_repeats_others_runs_only_if_it_is_named(self):
        self.assertEqual(self.check(), (0, ["a", "b"]))
        self.assertEqual(self.check("--status"), (0, []))
        self.assertEqual(self.check("wheel", "unit"), (0, ["wheel", "unit"]))

    def test_each_result_keeps_its_commit(self):
        self.check()
        second = self.commit()
        self.check("b")
        self.assertEqual(self.check("--status"), (1, []))
        self.assertRegex(self.table, rf"a +passed +{self.first} .*\nb +passed +{second} ")
        self.assertEqual(self.check(), (0, ["a"]))

    def test_uncommitted_changes_prevent_the_reuse_of_results(self):
        self.file("build/b", "touch new.cpp")
        self.check()
        self.assertRegex(self.table, rf"b +passed +{self.first}-dirty")
        (self.root / "new.cpp").unlink()
        self.assertEqual(self.check(), (0, ["b"]))
        self.assertEqual(self.check(), (0, ["a", "b"]))

    def test_a_part_runs_again_after_an_interruption_or_a_torn_record(self):
        self.check()
        with mock.patch.object(release_check, "run_part", side_effect=KeyboardInterrupt):
            self.assertRaises(KeyboardInterrupt, self.check, "a")
        self.file("build/release-check/b.json", '{"result": "pas')
        self.assertEqual(self.check(), (0, ["a", "b"]))


if __name__ == "__main__":
    unittest.main()
