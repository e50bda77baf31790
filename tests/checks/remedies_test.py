"""Plants remedies without a test in a small tree, and expects remedies.py to name each of them."""

import pathlib
import tempfile
import unittest

import remedies

TREE = {
    remedies.TABLE: """
        shows = ["lnc topic list"]
        [problems]
        full = {runs = ["lnc topic delete"], tests = ["a_test.py test_delete"]}
        [events]
        """,
    "tests/a_test.py": "def test_delete(self): ...",
    "cluster/health/a.cpp": 'about("full", "see lnc topic list, then: lnc topic "\n "delete T");',
}


class Plants(unittest.TestCase):
    def faults(self, changes, check=remedies.faults):
        with tempfile.TemporaryDirectory() as folder:
            for name, text in (TREE | changes).items():
                path = pathlib.Path(folder, name)
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_text(text, encoding="utf-8")
            return check(pathlib.Path(folder))

    def test_a_tree_whose_remedies_have_tests_passes(self):
        self.assertEqual(self.faults({}), [])

    def test_each_plant_is_named(self):
        for name, text, said in (
                ("client/health/b.cpp", 'problem made{.kind = "slow"};', "problem slow has no"),
                ("client/health/b.cpp", 'lnc_line("group kick", name);', "`lnc group kick`"),
                ("cluster/health/b.cpp", 'lnc_command("tee kick", name);', "`lnc tee kick`"),
                ("storage/b.cpp", 'log(error, "lost", {{"remedy", "run: lnc topic delete T"}});',
                 "after the event lost"),
                ("tests/a_test.py", "def test_other(self): ...", "there is no test"),
                ("cluster/health/a.cpp", "", "not in the sources"),
                (remedies.TABLE, TREE[remedies.TABLE].replace("tests =", "no_command ="),
                 "needs `tests`")):
            with self.subTest(said):
                (fault,) = self.faults({name: text})
                self.assertIn(said, fault)

    def test_each_plant_in_the_table_of_health_is_named(self):
        rows = {remedies.ROWS: '{.word = "full", .metric = "lance_disk"}', "docs/tools.md": "",
                "docs/monitoring.md": "`full`", "config/metrics.md": "`lance_disk`",
                "runtime/metrics.cpp": ""}
        self.assertEqual(self.faults(rows, remedies.row_faults), [])
        for name, text, said in (
                (remedies.ROWS, "", "has no row"),
                ("docs/monitoring.md", "", "the manual lacks"),
                ("config/metrics.md", "", "no metric lance_disk"),
                ("runtime/metrics.cpp", 'found(gauge::found_full, "full")', "gauge of full")):
            with self.subTest(said):
                (fault,) = self.faults(rows | {name: text}, remedies.row_faults)
                self.assertIn(said, fault)


if __name__ == "__main__":
    unittest.main()
