"""config/toolchain.sh and CMakeLists.txt on a machine whose compiler is too old.

    toolchain_test.py
"""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

SOURCE = pathlib.Path(__file__).resolve().parents[2]
BASE_TOOLS = ("bash", "cat", "dirname", "env", "head", "mkdir", "mktemp", "readlink", "rm", "sort",
              "tail", "uname")


class Fetching(unittest.TestCase):
    """The search path has a made-up compiler, and no micromamba."""

    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ("config", "bin"):
            (self.root / folder).mkdir()
        shutil.copy(SOURCE / "config" / "toolchain.sh", self.root / "config")
        for name in BASE_TOOLS:
            (self.root / "bin" / name).symlink_to(shutil.which(name))

    def install_gcc(self, version, **variables):
        compiler = self.root / "bin" / "c++"
        compiler.write_text(f"#!/bin/sh\necho {version}\n")
        compiler.chmod(0o755)
        return subprocess.run([self.root / "config" / "toolchain.sh", "gcc"], text=True,
                              env={"PATH": str(self.root / "bin"), **variables},
                              capture_output=True, check=False)

    def test_a_current_compiler_is_used(self):
        ran = self.install_gcc("16")
        self.assertEqual(ran.returncode, 0, ran)

    def test_an_older_compiler_is_rejected_with_a_remedy(self):
        ran = self.install_gcc("12")
        self.assertEqual(ran.returncode, 1, ran)
        self.assertIn("LANCE needs GCC 16. Install it, or install micromamba", ran.stderr)

    def test_a_failed_download_shows_its_cause(self):
        micromamba = self.root / "bin" / "micromamba"
        # With -q, the real program prints no errors either.
        micromamba.write_text('#!/bin/bash\n[[ $* == *" -q "* ]] || echo no route; exit 1\n')
        micromamba.chmod(0o755)
        ran = self.install_gcc("12")
        self.assertEqual(ran.returncode, 1, ran)
        self.assertEqual(ran.stderr, "no route\ngcc could not be installed\n")

    def test_an_older_default_is_replaced_although_cxx_names_it(self):
        ran = self.install_gcc("12", CXX="c++")
        self.assertIn("LANCE needs GCC 16. Install it, or install micromamba", ran.stderr)

    def test_a_chosen_compiler_is_used_beside_an_older_default(self):
        ran = self.install_gcc("12", CXX="g++-16")
        self.assertEqual(ran.returncode, 0, ran)

    def test_a_wrapper_has_the_time_of_its_compiler_which_the_compiler_cache_compares(self):
        compiler = shutil.which("c++")
        subprocess.run(["bash", "-c", '. "$1" && wrap_compiler wrapper "$2" "$2"', "bash",
                        self.root / "config" / "toolchain.sh", compiler], check=True)
        self.assertEqual((self.root / "build" / "tools" / "wrapper").stat().st_mtime_ns,
                         pathlib.Path(compiler).stat().st_mtime_ns)


class Configuring(unittest.TestCase):
    def test_cmake_names_the_required_compiler(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        pretence = folder / "older.cmake"
        pretence.write_text("set(CMAKE_CXX_COMPILER_VERSION 15.2.0)\n")
        ran = subprocess.run(["cmake", "-G", "Ninja", "-S", SOURCE, "-B", folder / "build",
                              f"-DCMAKE_PROJECT_lance_INCLUDE={pretence}"],
                             capture_output=True, text=True, check=False)
        self.assertNotEqual(ran.returncode, 0)
        self.assertIn("LANCE needs GCC 16 or clang 22", ran.stderr)


if __name__ == "__main__":
    unittest.main()
