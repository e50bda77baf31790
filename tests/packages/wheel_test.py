"""The wheel for test suites, made from the programs of a build, as a user meets it: installed into a
virtual environment, where pytest runs a suite with it.

    wheel_test.py <bindir> [TestClass[.test_name] ...]
"""

import glob
import os
import re
import shutil
import signal
import subprocess
import sys
import zipfile

from tests.kafka import tools
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

SOURCE = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(SOURCE, "config", "packages"))
import wheel  # noqa: E402

PYTEST = "pytest==9.2.0"
HOLDS = """
import json, os, signal, lance_broker
broker = lance_broker.start()
place = os.path.dirname(broker.data_dir)
with open(os.path.join(place, "ready.json")) as file:
    print(place, json.load(file)["pid"], broker._guard.pid, flush=True)
signal.pause()
"""


def tree(place, lance, lnc):
    """What the tarball has of these programs. Those of a build find their libraries in the system."""
    for folder in ("bin", "lib/lance"):
        os.makedirs(os.path.join(place, folder))
    for name, program in (("lance", lance), ("lnc", lnc)):
        subprocess.run(["strip", "-o", os.path.join(place, "bin", name), program], check=True)
        told = subprocess.run(["ldd", program], check=True, capture_output=True, text=True).stdout
        for library in re.findall(r" => (/\S+)", told):
            if not wheel.GLIBC.fullmatch(os.path.basename(library)):
                shutil.copy(library, os.path.join(place, "lib", "lance"))
    for name in wheel.LICENSES:
        shutil.copy(os.path.join(SOURCE, "LICENSE"), os.path.join(place, name))
    return place


class File(harness.Test):
    """What does not depend on the programs: some of the system's stand for them."""

    def setUp(self):
        os.environ["SOURCE_DATE_EPOCH"] = "1700000000"
        self.addCleanup(os.environ.pop, "SOURCE_DATE_EPOCH")
        self.tree = tree(os.path.join(harness.temp_dir(), "tree"), shutil.which("ls"), shutil.which("true"))

    def test_the_same_input_gives_the_same_bytes(self):
        made = [wheel.write("1.2.0+20261222.090000", self.tree, harness.temp_dir()) for _ in range(2)]
        self.assertEqual(*(wheel.read(each) for each in made))
        self.assertRegex(os.path.basename(made[0]),
                         r"^lance_broker-1\.2\.0\+20261222\.90000-py3-none-manylinux_2_\d+_\w+\.whl$")

    def test_programs_may_run_and_all_files_are_listed(self):
        with zipfile.ZipFile(wheel.write("1.2.0", self.tree, harness.temp_dir())) as made:
            listed = made.read("lance_broker-1.2.0.dist-info/RECORD").decode().splitlines()
            self.assertEqual([line.split(",")[0] for line in listed], made.namelist())
            modes = {each.filename: each.external_attr >> 16 for each in made.infolist()}
        self.assertEqual({name for name, mode in modes.items() if mode & 0o111},
                         {"lance_broker/programs/bin/lance", "lance_broker/programs/bin/lnc"})

    def test_a_library_that_is_missing_is_named(self):
        gone = os.path.basename(glob.glob(os.path.join(self.tree, "lib", "lance", "libselinux*"))[0])
        os.unlink(os.path.join(self.tree, "lib", "lance", gone))
        with self.assertRaisesRegex(SystemExit, re.escape(gone)):
            wheel.write("1.2.0", self.tree, harness.temp_dir())


class Installed(harness.Test):
    @classmethod
    def setUpClass(cls):
        pytest = tools.installed("pytest", PYTEST, lambda place: tools.run(
            sys.executable, "-m", "pip", "install", "-q", "--target", place, PYTEST))
        # The last two would end the broker and the tool if they reached them.
        cls.environment = os.environ | {"PYTHONPATH": pytest, "TMPDIR": harness.temp_dir(),
                                        "LANCE_IO_SEGMENT_BYTES": "none", "LANCE_TOKEN_FILE": "/missing"}
        made = tree(os.path.join(harness.temp_dir(), "tree"), harness.program("lance"), harness.program("lnc"))
        os.environ.setdefault("SOURCE_DATE_EPOCH", "1700000000")
        place = harness.temp_dir()
        cls.python = os.path.join(place, "bin", "python")
        for words in (["venv", "--system-site-packages", "--without-pip", place],
                      ["pip", "--python", cls.python, "install", "--quiet", "--no-index", "--no-deps",
                       wheel.write("1.2.0", made, place)]):
            subprocess.run([sys.executable, "-m", *words], check=True)

    def run_suite(self, path, *packages):
        places = os.pathsep.join((self.environment["PYTHONPATH"], *packages))
        done = harness.run(self.python, "-m", "pytest", "-q", "-p", "no:cacheprovider", path,
                           env=self.environment | {"PYTHONPATH": places}, cwd=harness.temp_dir(), timeout=60)
        self.assertEqual(done.code, 0, done.text + done.errors)
        self.assertEqual(os.listdir(self.environment["TMPDIR"]), [])  # nothing stays
        return done.text

    def test_a_suite(self):
        self.run_suite(os.path.join(SOURCE, "tests", "packages", "user_suite.py"))

    def test_the_suite_of_its_readme(self):
        clients = tools.python_packages()
        text = wheel.read(wheel.CODE, "README.md").decode()
        path = os.path.join(harness.temp_dir(), "test_readme.py")
        with open(path, "w", encoding="utf-8") as file:
            file.write(re.search(r"```python\n(.*?)```", text, re.DOTALL)[1])
        self.assertIn("1 passed", self.run_suite(path, clients))

    def test_its_commands(self):
        for name in ("lance", "lnc"):
            command = os.path.join(os.path.dirname(self.python), name)
            self.assertIn(name, harness.run(command, "--version").text)

    def hold(self):
        """A process that has started a broker; the directory of that, its process and its guard."""
        process = subprocess.Popen([self.python, "-c", HOLDS], stdout=subprocess.PIPE, text=True,
                                   env=self.environment)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        self.addCleanup(process.stdout.close)
        place, broker, guard = process.stdout.readline().split()
        self.assertTrue(os.path.exists(f"/proc/{broker}"))
        return process, place, broker, int(guard)

    def assert_gone(self, path):
        wait_for(lambda: not os.path.exists(path), what=f"{path} is gone")

    def test_a_killed_suite_leaves_nothing(self):
        process, place, broker, _ = self.hold()
        process.kill()
        self.assert_gone(f"/proc/{broker}")
        self.assert_gone(place)

    def test_a_broker_ends_with_its_guard(self):
        _, place, broker, guard = self.hold()
        os.kill(guard, signal.SIGKILL)
        self.assert_gone(f"/proc/{broker}")
        shutil.rmtree(place)


if __name__ == "__main__":
    harness.main()
