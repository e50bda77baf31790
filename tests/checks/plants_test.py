"""Each check finds a fault that is planted in a small made-up tree, and passes without it.

    plants_test.py TOOLS_DIRECTORY [TestClass ...]

TOOLS_DIRECTORY is build/tools, into which ./dev fetches the linters. The exit code is 77 if a test
was skipped because its tool is missing.
"""

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent
SOURCE = HERE.parents[1]
sys.path.insert(0, str(HERE))
import changes  # noqa: E402  (the path first)
import headers  # noqa: E402
import layout  # noqa: E402
import lint  # noqa: E402
import record_steps  # noqa: E402

TOOLS = SOURCE / "build" / "tools"
# The settings of the user's git, and a repository that runs this test from a hook, have no effect.
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")} | {
    "GIT_CONFIG_GLOBAL": os.devnull, "GIT_CONFIG_SYSTEM": os.devnull}
CLEAN = "int twice(int a) { return 2 * a; }\n"
REDUNDANT = "bool same(int a) { return a > 1 && a > 1; }\n"
NULL = "int read(int a) {\n  int* p = nullptr;\n  return a > 3 ? *p : 0;\n}\n"


class Tree(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("dev", ".clang-format", ".clang-tidy", ".ruff.toml", ".mypy.ini"):
            shutil.copy(SOURCE / name, self.root)
        self.file(".gitignore", "/build/\n.*_cache/\n")
        self.file(changes.OLDER, "")

    def file(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
        return path

    def git(self, *words):
        if shutil.which("git") is None:
            self.skipTest("git is missing")
        return subprocess.check_output(
            ["git", "-c", "user.name=test", "-c", "user.email=test@example.org", *words],
            cwd=self.root, env=ENVIRONMENT, text=True).strip()

    def commit(self):
        self.git("init", "-q")
        self.git("add", "-A")
        self.git("commit", "-q", "--allow-empty", "-m", "a step")
        return self.git("rev-parse", "HEAD")

    def mark_as_checked(self):
        self.file(changes.MARK, self.commit() + "\n")

    def check(self, code, program, *words, **environment):
        """Runs a check on the tree, expects its exit code, and returns what it has printed."""
        ran = subprocess.run([sys.executable, "-B", HERE / program, *words, self.root],
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                             env=ENVIRONMENT | environment, check=False)
        self.assertEqual(ran.returncode, code, ran.stdout)
        return ran.stdout


class Linted(Tree):
    def setUp(self):
        super().setUp()
        if not (TOOLS / "lint").is_dir():
            self.skipTest(f"{TOOLS} has no linters: ./dev check fetches them")
        (self.root / "build").mkdir()
        (self.root / "build" / "tools").symlink_to(TOOLS)

    def findings(self, *words):
        """Returns "file check" for each finding of clang-tidy, of which there must be one."""
        return sorted(f"{path} {name}" for path, name in re.findall(
            r"(?m)^(\S+?):\d+:\d+: error: .* \[([^],]+)", self.check(1, "lint.py", *words)))


class Programs(Tree):
    """checks_test.py has the rules of these checks. Here a fault must reach the exit code."""

    def test_includes(self):
        self.file("storage/log/log.hpp", "#pragma once\n")
        self.check(0, "includes.py")
        self.file("wire/frame.hpp", '#pragma once\n#include "storage/log/log.hpp"\n')
        self.assertIn("wire/frame.hpp:2", self.check(1, "includes.py"))

    def test_record_steps(self):
        steps = [f"{way} {step}/{length}" for way, length in record_steps.WAYS.items()
                 for step in range(1, length + 1)]
        self.file(record_steps.PAGE, "".join(f"| {each} | x | `runtime/way` |\n" for each in steps))
        self.file("runtime/way.cpp", "".join(f"// {each}\n" for each in steps))
        self.check(0, "record_steps.py")
        self.file("runtime/way.cpp", "".join(f"// {each}\n" for each in steps[1:]))
        self.assertIn(steps[0], self.check(1, "record_steps.py"))

    def test_config_keys(self):
        self.file("config/keys.cpp", '{"io", "depth", kind::integer}')
        self.file("actors/node/system.cpp", "use(values.io.depth);")
        self.check(0, "config_keys.py")
        self.file("actors/node/system.cpp", "use(values.io.depths);")
        self.assertIn("io.depth is a key", self.check(1, "config_keys.py"))

    def test_registered(self):
        text = ("import unittest\nclass One(unittest.TestCase):\n    def test_it(self): pass\n"
                'if __name__ == "__main__": unittest.main()\n')
        program = self.file("tests/one_test.py", text)
        build = self.file("build/CTestTestfile.cmake",
                          f'add_test(one "{sys.executable}" "{program}")').parent
        self.check(0, "registered.py", build)
        self.file("tests/two_test.py", text)
        self.assertIn("tests/two_test.py never runs", self.check(1, "registered.py", build))

    def test_coverage(self):
        """The tools of LLVM are stand-ins, which report one function with one condition."""
        script = (HERE / "coverage.py").read_text(encoding="utf-8")
        program = self.file("tests/checks/coverage.py", script)
        for tool in re.findall(r'"(llvm-[\w-]+)"', script):
            self.file(f"bin/{tool}", f"#!/bin/sh\ncat '{self.root}/report.json'\n").chmod(0o755)

        def run(code, condition, line_count, false_count):
            source = self.file("cluster/vote.cpp", f"{condition}\n  vote();\n")
            self.file("report.json", json.dumps({"data": [{"files": [{
                "filename": str(source), "branches": [[1, 5, 1, 9, 1, false_count]],
                "segments": [[1, 1, 1, True, True, False],
                             [2, 3, line_count, True, True, False]]}]}]}))
            return self.check(code, program, "--unreached", "--least", "100", "100",
                              PATH=f"{self.root}/bin:{os.environ['PATH']}")

        run(0, "if (ready)", 1, 1)
        self.assertRegex(run(1, "if (ready)", 0, 1), r"2 line +vote\(\);")
        self.assertRegex(run(1, "if (ready)", 1, 0), r"1 false ready")


class Layout(Tree):
    def test_a_file_out_of_shape_is_found_and_fixed(self):
        if layout.clang_format() is None:
            self.skipTest("clang-format 14 is missing")
        for number in range(layout.FILES_PER_CALL):
            self.file(f"actors/file_{number}.cpp", "int a;\n")
        self.file("build/generated.cpp", "int   a;\n")
        self.check(0, "layout.py")
        planted = self.file("wire/frame.hpp", "int   a;\n")
        self.assertIn("wire/frame.hpp:1", self.check(1, "layout.py"))
        self.check(0, "layout.py", "--fix")
        self.assertEqual(planted.read_text(encoding="utf-8"), "int a;\n")

    def test_a_missing_formatter_is_a_skip(self):
        self.assertIn("is missing", self.check(77, "layout.py", PATH=str(self.root)))


class Headers(Tree):
    def setUp(self):
        super().setUp()
        if shutil.which(headers.COMPILER) is None:
            self.skipTest(f"{headers.COMPILER} is missing")
        self.header("runtime/size.hpp", "#include <cstddef>\nusing size = std::size_t;")
        self.header("wire/frame.hpp", '#include "runtime/size.hpp"\nstruct frame {};')

    def header(self, name, text):
        self.file(name, f"#pragma once\n{text}\n")

    def test_a_forgotten_include_is_found_wherever_the_header_stands(self):
        users = [f"storage/user_{number}.hpp" for number in range(8)]
        for number, name in enumerate(users):
            self.header(name, f'#include "wire/frame.hpp"\nstruct user_{number} {{ size s; }};')
        self.header("actors/top.hpp", '#include "storage/user_3.hpp"\nuser_3 top();')
        seen = headers.closures(str(self.root))
        (group,) = (each for each in headers.groups(seen, sorted(seen)) if users[0] in each)
        self.assertGreater(len(group), headers.PRECOMPILING)
        self.assertIn("runtime/size.hpp", headers.common(seen, group))
        self.assertGreater(max(map(len, headers.chains(seen, group))), 1)
        self.assertIn("11 of 11 headers", self.check(0, "headers.py", "--all"))
        # Each plant needs a declaration from a header that the check compiles too.
        for name, line in (("runtime/size.hpp", "frame a();"), ("wire/frame.hpp", "user_0 a();"),
                           (users[7], "user_0 a();"), (users[0], "user_7 a();"),
                           (users[3], "decltype(top()) a();"), ("actors/top.hpp", "user_4 a();")):
            with self.subTest(name):
                text = changes.read(str(self.root), name)
                self.file(name, f"{text}{line}\n")
                report = self.check(1, "headers.py", "--all")
                self.file(name, text)
                self.assertEqual(re.findall(r"(?m)^(\S+?):\d+:\d+: error", report), [name])

    def test_a_header_that_relied_on_a_changed_one_is_found(self):
        self.header("storage/log.hpp", '#include "wire/frame.hpp"')
        self.header("actors/shard.hpp", '#include "storage/log.hpp"\nsize length();')
        self.mark_as_checked()
        self.assertIn("0 of 4 headers", self.check(0, "headers.py"))
        self.header("wire/frame.hpp", "struct frame {};")
        self.assertIn("actors/shard.hpp:3", self.check(1, "headers.py"))

    def test_a_header_that_includes_a_renamed_one_is_found(self):
        self.mark_as_checked()
        self.git("mv", "runtime/size.hpp", "runtime/sizes.hpp")
        self.assertIn("wire/frame.hpp:2", self.check(1, "headers.py"))

    def test_an_unchanged_header_is_judged_only_with_all_or_without_a_known_commit(self):
        self.header("storage/log.hpp", "size length();")
        self.mark_as_checked()
        self.header("storage/new.hpp", "")
        self.assertIn("1 of 4 headers", self.check(0, "headers.py"))
        self.assertIn("storage/log.hpp:2", self.check(1, "headers.py", "--all"))
        self.file(changes.MARK, "1" * 40)
        self.assertIn("storage/log.hpp:2", self.check(1, "headers.py"))

    def test_headers_that_include_each_other_are_found(self):
        self.header("runtime/size.hpp", '#include "wire/frame.hpp"')
        self.assertIn("include each other", self.check(1, "headers.py", "--all"))

    def test_a_missing_compiler_is_a_skip(self):
        self.assertIn("is missing", self.check(77, "headers.py", "--all", PATH=str(self.root)))


class Linters(Linted):
    def test_clang_tidy_judges_sources_headers_and_tests(self):
        self.file("wire/frame.cpp", CLEAN)
        self.assertIn("clang-tidy: 1 files", self.check(0, "lint.py", "--all"))
        names = ["storage/log.hpp", "tests/wire/frame_test.cpp", "tests/wire/shared.hpp",
                 "wire/frame.cpp"]
        for number, name in enumerate(names):
            self.file(name, REDUNDANT.replace("same", f"same_{number}"))
        self.assertEqual(self.findings("--all"),
                         [f"{name} misc-redundant-expression" for name in names])

    def test_the_analyzer_judges_a_source(self):
        self.file("storage/log.cpp", NULL)
        self.file("storage/other.cpp", CLEAN)
        self.assertEqual(self.findings("--all"),
                         ["storage/log.cpp clang-analyzer-core.NullDereference"])

    def test_the_analyzer_judges_an_inline_function_that_nothing_calls(self):
        """A header earlier in the alphabet reaches the plant first, through an older header."""
        self.file(changes.OLDER, "storage/older.hpp\n")
        self.file("storage/z.hpp", f"#pragma once\ninline {NULL}")
        self.file("storage/older.hpp", '#pragma once\n#include "storage/z.hpp"\n')
        self.file("storage/a.hpp", '#pragma once\n#include "storage/older.hpp"\n')
        self.file("storage/a.cpp", '#include "storage/z.hpp"\n')
        self.assertEqual(self.findings("--all"),
                         ["storage/z.hpp clang-analyzer-core.NullDereference"])

    def test_the_budget_of_the_analyzer_reaches_behind_a_loop_over_a_container(self):
        self.file("storage/log.cpp", """#include <vector>
            int mean(const std::vector<int>& sizes) {
              std::vector<int> large;
              int sum = 0, count = 0;
              for (const int size : sizes)
                if (size > 9) {
                  large.push_back(size);
                  sum += size;
                  ++count;
                }
              return sum / count;
            }""")
        self.assertEqual(self.findings("--all"), ["storage/log.cpp clang-analyzer-core.DivideZero"])

    def test_the_analyzer_survives_the_bit_cast_of_a_pointer(self):
        self.file("storage/log.cpp", """#include <bit>
            constexpr unsigned block = 4096;
            struct view { const char* at; const char* data() const { return at; } };
            bool aligned(view bytes) {
              return std::bit_cast<unsigned long>(bytes.data()) % block == 0;
            }
            static_assert(std::bit_cast<unsigned>(1.0F) == 0x3f800000);""")
        self.check(0, "lint.py", "--all")

    def test_a_source_that_does_not_compile_fails(self):
        self.file("wire/frame.cpp", "unknown a;\n")
        self.assertEqual(self.findings("--all"), ["wire/frame.cpp clang-diagnostic-error"])

    def test_ruff_judges_also_an_unchanged_test(self):
        self.file("tests/system/a_test.py", "import os\n")
        self.mark_as_checked()
        self.assertIn("F401", self.check(1, "lint.py"))

    def test_mypy_judges_programs_and_not_tests(self):
        untyped = "def twice(a):\n    return 2 * a\n"
        self.file("tests/system/a_test.py", untyped)
        self.check(0, "lint.py", "--all")
        self.file("bench/run.py", untyped)
        self.assertRegex(self.check(1, "lint.py", "--all"), r"bench/run.py:1: .*no-untyped-def")

    def test_an_older_file_is_not_judged_and_must_exist(self):
        self.file(changes.OLDER, "bench/run.py\nwire/frame.hpp\n")
        self.file("bench/run.py", "import os\n")
        self.file("wire/frame.hpp", REDUNDANT)
        self.file("wire/user.cpp", '#include "wire/frame.hpp"\n')
        self.check(0, "lint.py", "--all")
        (self.root / "bench" / "run.py").unlink()
        self.assertIn("bench/run.py is not there", self.check(1, "lint.py", "--all"))

    def test_a_missing_linter_is_a_skip_unless_another_one_finds_something(self):
        dev = changes.read(str(self.root), "dev")
        for name in ("clang-tidy", "ruff", "mypy"):
            self.file("dev", dev.replace(f"{name}=={lint.version(dev, name)}", f"{name}==0.1"))
            self.assertIn(f"{name} 0.1 is missing", self.check(77, "lint.py", "--all"))
        self.file("bench/run.py", "import os\n")
        self.check(1, "lint.py", "--all")
        (self.root / "build" / "tools").unlink()
        self.assertEqual(self.check(77, "lint.py", "--all").count("is missing"), 3)


class Choice(Linted):
    """A fault lies in a file that has not changed since the last full check."""

    FOUND = ["wire/old.cpp misc-redundant-expression"]

    def setUp(self):
        super().setUp()
        self.file("wire/old.cpp", REDUNDANT)
        self.file("storage/log.cpp", CLEAN)
        self.mark_as_checked()

    def test_an_unchanged_file_is_judged_only_with_all(self):
        self.assertIn("clang-tidy: 0 files", self.check(0, "lint.py"))
        self.assertEqual(self.findings("--all"), self.FOUND)

    def test_a_new_or_changed_file_is_judged_before_and_after_its_commit(self):
        self.file("storage/log.cpp", REDUNDANT)
        self.file("cluster/new.cpp", REDUNDANT)
        found = [f"{name} misc-redundant-expression"
                 for name in ("cluster/new.cpp", "storage/log.cpp")]
        self.assertEqual(self.findings(), found)
        self.git("add", "-A")
        self.assertEqual(self.findings(), found)
        self.commit()
        self.assertEqual(self.findings(), found)

    def test_a_renamed_file_is_judged_and_a_deleted_one_is_not(self):
        self.git("mv", "wire/old.cpp", "wire/moved.cpp")
        self.git("rm", "-q", "storage/log.cpp")
        self.commit()
        self.assertEqual(self.findings(), ["wire/moved.cpp misc-redundant-expression"])

    def test_a_file_that_leaves_the_list_of_older_files_is_judged(self):
        self.file(changes.OLDER, "wire/old.cpp\n")
        self.mark_as_checked()
        self.file(changes.OLDER, "")
        self.assertEqual(self.findings(), self.FOUND)

    def test_new_settings_concern_all_files_and_a_new_comment_does_not(self):
        config = changes.read(str(self.root), ".clang-tidy")
        self.file(".clang-tidy", f"# A comment.\n{config}")
        self.check(0, "lint.py")
        self.file(".clang-tidy", config.replace("-*,", "-*,misc-no-recursion,", 1))
        self.assertEqual(self.findings(), self.FOUND)

    def test_a_new_version_of_clang_tidy_concerns_all_files(self):
        dev = changes.read(str(self.root), "dev")
        self.file("dev", "pip install clang-tidy==15.0.2\n")
        self.mark_as_checked()
        self.file("dev", dev)
        self.assertEqual(self.findings(), self.FOUND)

    def expect_all_files(self):
        report = self.check(1, "lint.py")
        self.assertIn("all files count as changed", report)
        self.assertIn("wire/old.cpp:1", report)

    def test_an_unknown_or_missing_commit_concerns_all_files(self):
        for text in ("1" * 40, "", "HEAD"):
            self.file(changes.MARK, text)
            self.expect_all_files()

    def test_a_shallow_clone_and_a_tree_without_a_repository_have_all_files_judged(self):
        self.commit()
        self.git("clone", "-q", "--depth=1", f"file://{self.root}", "build/clone")
        self.root /= "build/clone"
        (self.root / "build").mkdir()
        (self.root / "build" / "tools").symlink_to(TOOLS)
        self.expect_all_files()
        # The repository around the tree knows the commit, and ignores the tree.
        shutil.rmtree(self.root / ".git")
        self.expect_all_files()


class Advance(Tree):
    def advance(self):
        return self.check(0, "changes.py", "--advance"), changes.read(str(self.root), changes.MARK)

    def test_the_commit_moves_to_head_once(self):
        self.mark_as_checked()
        self.file("wire/frame.cpp", CLEAN)
        head = self.commit()
        self.file("README.md", "No check judges this file.")
        self.assertEqual(self.check(0, "changes.py"), "wire/frame.cpp\n")
        self.assertEqual(self.advance()[1], head + "\n")
        self.assertEqual(self.check(0, "changes.py"), "")
        self.git("commit", "-q", "-m", "a full check", changes.MARK)
        self.assertEqual(self.advance()[1], head + "\n")

    def test_the_commit_stays_while_a_judged_file_differs_from_head(self):
        self.file("wire/frame.cpp", CLEAN)
        self.mark_as_checked()
        before = changes.read(str(self.root), changes.MARK)
        for name in ("wire/frame.cpp", "wire/new.hpp", "bench/run.py", ".clang-tidy"):
            self.file(name, "changed")
            said, mark = self.advance()
            self.assertEqual(mark, before)
            self.assertIn(name, said)
            self.commit()

    def test_the_commit_stays_without_a_repository(self):
        said, mark = self.advance()
        self.assertEqual(mark, "")
        self.assertIn("not in a git repository", said)


if __name__ == "__main__":
    TOOLS = pathlib.Path(sys.argv.pop(1)).resolve()
    result = unittest.main(exit=False, verbosity=2).result
    sys.exit(1 if not result.wasSuccessful() else changes.SKIP if result.skipped else 0)
