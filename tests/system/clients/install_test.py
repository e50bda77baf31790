"""The client library as a stranger's project meets it. What `cmake --install` leaves: headers that stand
alone, a library that shows only its own names, and the examples built four ways. And the source tree
as a dependency, by FetchContent and add_subdirectory. All programs talk to a live broker."""

import os
import re
import shutil
import subprocess
import unittest

from tests.system.lib import certificates, harness
from tests.system.security.auth_test import Access

TOOLS = ("cmake", "pkg-config", "g++", "git")
EXAMPLES = os.path.join(harness.source_dir(), "client", "examples")
FOREIGN = re.compile(r"(^|/)(caf|openssl|spdlog|prometheus|nlohmann)/|liburing|isa-l|/lz4|/snappy|/zstd")
STRANGERS = re.compile(r"lib(caf|uring|spdlog|prometheus|numa|civetweb)")
with open(os.path.join(harness.source_dir(), "CMakeLists.txt"), encoding="utf-8") as project:
    VERSION = re.search(r"(?m)^project\(lance VERSION (\S+) ", project.read())[1]


def run(*words, cwd=None, env=None):
    done = subprocess.run([str(word) for word in words], capture_output=True, text=True, cwd=cwd,
                          env={**os.environ, **(env or {})}, timeout=900, check=False)
    if done.returncode != 0:
        raise AssertionError(f"{' '.join(map(str, words))}\n{done.stdout[-4000:]}{done.stderr[-4000:]}")
    return done.stdout


def require(*tools):
    for tool in tools:
        if not shutil.which(tool):
            raise unittest.SkipTest(tool + " is missing")


class WithBroker(harness.Test):
    @classmethod
    def setUpClass(cls):
        require(*TOOLS)
        cls.root = harness.temp_dir()
        cls.broker = harness.Broker()
        cls.broker.start()

    @classmethod
    def tearDownClass(cls):
        if cls.broker.stop() != 0:
            raise AssertionError("SIGTERM ended badly\n" + cls.broker.log_tail())

    def built(self, name):
        return os.path.join(self.root, name)

    def server(self):
        return "%s:%d" % self.broker.address()

    def round_trip(self, directory, topic, env=None):
        sent = [f"record {n} of {topic}" for n in range(3)]
        told = run(os.path.join(directory, "produce"), self.server(), topic, *sent, env=env)
        self.assertEqual(told, "3 acknowledged\n")
        read = run(os.path.join(directory, "consume"), self.server(), topic, env=env)
        self.assertEqual(read.splitlines(), sent)


class Installed(WithBroker):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        # Built in one place and moved to another: nothing in it may know where it was.
        first, cls.prefix = os.path.join(cls.root, "first"), os.path.join(cls.root, "there")
        run("cmake", "--install", harness.bindir(), "--prefix", first)
        os.rename(first, cls.prefix)
        cls.lib = os.path.dirname(cls.files("liblance_client.a")[0])

    @classmethod
    def files(cls, name):
        return [os.path.join(where, each) for where, _, names in os.walk(cls.prefix)
                for each in names if each == name]

    def cmake(self, name, *options):
        directory = self.built(name)
        run("cmake", "-S", EXAMPLES, "-B", directory, "-G", "Ninja",
            "-DCMAKE_PREFIX_PATH=" + self.prefix, *options)
        run("cmake", "--build", directory)
        return directory

    def pkg_config(self, name, package):
        directory = self.built(name)
        os.mkdir(directory)
        flags = run("pkg-config", "--cflags", "--libs", package,
                    env={"PKG_CONFIG_PATH": os.path.join(self.lib, "pkgconfig")}).split()
        for example in ("produce", "consume"):
            run("g++", os.path.join(EXAMPLES, example + ".cpp"), "-o",
                os.path.join(directory, example), *flags)
        return directory

    def needs(self, program):
        return run("ldd", program, env={"LD_LIBRARY_PATH": self.lib})

    def test_cmake_shared(self):
        directory = self.cmake("cmake-shared")
        self.assertIn("liblance_client.so.", self.needs(os.path.join(directory, "produce")))
        self.round_trip(directory, "cmake-shared")
        told = run(os.path.join(directory, "asynchronous"), self.server(), "cmake-shared", 40)
        self.assertEqual(told, "20 by callback, 20 by future\n")
        handled = []  # it ends after some seconds without a record; a group goes on where it stopped
        while sum(handled) < 43 and len(handled) < 10:
            told = run(os.path.join(directory, "group"), self.server(), "cmake-shared", "readers", 2)
            self.assertRegex(told, r"^\d+ handled\n$")
            handled.append(int(told.split()[0]))
        told = run(os.path.join(directory, "group"), self.server(), "cmake-shared", "readers", 2)
        self.assertEqual((sum(handled), told), (43, "0 handled\n"))
        told = run(os.path.join(directory, "coroutine"), self.server(), "coroutine", 30)
        self.assertEqual(told, "30 there and back\n")
        self.secure(os.path.join(directory, "secure"))

    def test_cmake_static(self):
        directory = self.cmake("cmake-static", "-DSTATIC=ON")
        self.assertNotIn("liblance", self.needs(os.path.join(directory, "produce")))
        self.round_trip(directory, "cmake-static")

    def test_pkg_config_shared(self):
        directory = self.pkg_config("pc-shared", "lance")
        self.assertIn("liblance_client.so.", self.needs(os.path.join(directory, "produce")))
        self.round_trip(directory, "pc-shared", {"LD_LIBRARY_PATH": self.lib})

    def test_pkg_config_static(self):
        directory = self.pkg_config("pc-static", "lance-static")
        self.assertNotIn("liblance", self.needs(os.path.join(directory, "produce")))
        self.round_trip(directory, "pc-static")

    def secure(self, program):
        root = harness.temp_dir()
        made = certificates.Certificates(root)
        made.authority("ca")
        made.make("server", "ca")
        access = Access(root)
        for name in ("right", "wrong"):
            with open(os.path.join(root, name), "w", encoding="ascii") as file:
                file.write((access.token("app") if name == "right" else "nonsense") + "\n")
        tls = f'[tls]\ncert = "{made.path("server.crt")}"\nkey = "{made.path("server.key")}"\n'
        with harness.Broker(config=access.config(with_rules=False, extra=tls), root=root) as broker:
            def call(token):
                return subprocess.run([program, "%s:%d" % broker.address(), "secret",
                                       made.path("ca.crt"), os.path.join(root, token)],
                                      capture_output=True, text=True, timeout=60, check=False)

            done = call("right")
            self.assertEqual((done.returncode, done.stdout), (0, "over TLS\n"), done.stderr)
            done = call("wrong")
            self.assertEqual(done.returncode, 4, done.stderr)
            self.assertIn("NOT_AUTHENTICATED", done.stderr)

    def test_headers_stand_alone_and_know_nothing_of_what_is_inside(self):
        include = os.path.join(self.prefix, "include")
        headers = [os.path.relpath(os.path.join(where, name), include)
                   for where, _, names in os.walk(include) for name in names]
        self.assertIn("lance/client.hpp", headers)
        self.assertGreater(len(headers), 20)
        source = self.built("alone.cpp")
        for header in headers:
            with open(source, "w", encoding="ascii") as file:
                file.write(f"#include <{header}>\n")
            # Their own names only: nothing is found beside the prefix and the system.
            seen = run("g++", "-std=c++20", "-M", "-I", include, source)
            for path in seen.split():
                self.assertIsNone(FOREIGN.search(path.removeprefix("/usr/include/")),
                                  f"{header} includes {path}")
        with open(source, "w", encoding="ascii") as file:
            file.writelines(f"#include <{header}>\n" for header in sorted(headers))
            file.write("int main() {}\n")
        run("g++", "-std=c++20", "-Wall", "-Wextra", "-Werror", "-fsyntax-only", "-I", include, source)

    def test_the_library_shows_its_own_names_only(self):
        library = os.path.join(self.lib, "liblance_client.so")
        shown = run("nm", "-DC", "--defined-only", library).splitlines()
        names = [line.split(maxsplit=2)[2] for line in shown if len(line.split(maxsplit=2)) == 3]
        self.assertTrue(any("lance::client::producer::send" in name for name in names))
        self.assertEqual([name for name in names if "lance::" not in name], [])
        self.assertIsNone(STRANGERS.search(run("ldd", library)))
        self.assertIn("liblance_client.so." + VERSION.rpartition(".")[0], run("objdump", "-p", library))

    def test_programs_and_files(self):
        for name in ("lance", "lnc"):
            (program,) = [each for each in self.files(name) if os.access(each, os.X_OK)]
            self.assertIn(VERSION, run(program, "--version"))
        (file,) = self.files("lance.toml")
        run(self.files("lance")[0] if os.access(self.files("lance")[0], os.X_OK) else "lance",
            "--config", file, "--check")
        (service,) = self.files("lance.service")
        with open(service, encoding="utf-8") as unit:
            (started,) = re.findall(r"^ExecStart=(\S+) ", unit.read(), re.MULTILINE)
        self.assertEqual(started, os.path.join(self.root, "first", "bin", "lance"))
        self.assertEqual(len(self.files("LICENSE")), 1)
        for path in self.files("lance.pc") + self.files("lanceTargets.cmake"):
            with open(path, encoding="utf-8") as text:
                # A clone in /lance must not be found in ${prefix}/lib/cmake/lance.
                place = rf"(?:-[IL]|[\s\"=;:,]){re.escape(harness.source_dir())}\b"
                self.assertNotRegex(text.read(), place, "a place of the build")


PROJECT = """
cmake_minimum_required(VERSION 3.22)
project(stranger LANGUAGES CXX)
if(GIT_URL)
  include(FetchContent)
  FetchContent_Declare(lance GIT_REPOSITORY "${GIT_URL}" GIT_TAG tried)
  FetchContent_MakeAvailable(lance)
else()
  add_subdirectory(_deps/lance-src _deps/lance-build)
endif()
foreach(target lance lnc lance_runtime lance_storage unit_tests)
  if(TARGET ${target})
    message(FATAL_ERROR "${target} came with the client")
  endif()
endforeach()
foreach(program produce consume)
  add_executable(${program} "${EXAMPLES}/${program}.cpp")
  target_link_libraries(${program} PRIVATE lance::client)
endforeach()
install(TARGETS produce RUNTIME DESTINATION bin)
"""


def repository(place):
    """Makes a git repository of the tree as it is, changes that are not committed included."""
    source = harness.source_dir()
    if not os.path.exists(os.path.join(source, ".git")):
        raise unittest.SkipTest("this tree is no clone: git cannot name its files")
    os.mkdir(place)
    listed = run("git", "-C", source, "ls-files", "-z", "--cached", "--others",
                 "--exclude-standard").split("\0")
    for name in filter(None, listed):
        if os.path.isfile(os.path.join(source, name)):  # else deleted, and not yet committed
            os.makedirs(os.path.dirname(os.path.join(place, name)), exist_ok=True)
            shutil.copy(os.path.join(source, name), os.path.join(place, name))
    run("git", "init", "-q", "-b", "tried", place)
    run("git", "-C", place, "add", "--all", "--force")
    run("git", "-C", place, "-c", "user.name=test", "-c", "user.email=test@localhost",
        "commit", "-q", "-m", "as it is")
    return place


def make_project(root):
    """Writes root/project, and returns the URL of a repository from which it can fetch the tree."""
    os.mkdir(project := os.path.join(root, "project"))
    with open(os.path.join(project, "CMakeLists.txt"), "w", encoding="ascii") as file:
        file.write(PROJECT)
    return "file://" + repository(os.path.join(root, "repository"))


def build_project(root, url):
    """Builds root/project: by FetchContent, or without a URL by add_subdirectory. The library has to
    build with the distribution's own compiler, which is older than the server's."""
    project = os.path.join(root, "project")
    run("cmake", "-S", project, "-B", project, "-G", "Ninja", "-DGIT_URL=" + url,
        "-DCMAKE_C_COMPILER=/usr/bin/gcc", "-DCMAKE_CXX_COMPILER=/usr/bin/g++",
        "-DEXAMPLES=" + EXAMPLES, "-DCMAKE_CXX_COMPILER_LAUNCHER=" + (shutil.which("ccache") or ""))
    # A compiler cache has the client from the last run, wherever that took place.
    run("cmake", "--build", project, env={"CCACHE_BASEDIR": root, "CCACHE_NOHASHDIR": "1"})


class Dependency(WithBroker):
    """The tree within another project's build."""

    def test_fetch_content_and_add_subdirectory(self):
        # The second way finds the clone and the objects of the first: the client is compiled once.
        project = self.built("project")
        for way, url in (("fetch", make_project(self.root)), ("subdirectory", "")):
            with self.subTest(way):
                build_project(self.root, url)
                self.round_trip(project, way)
        run("cmake", "--install", project, "--prefix", self.built("installed"))
        self.assertEqual(os.listdir(self.built("installed")), ["bin"], "the client installs itself")


if __name__ == "__main__":
    harness.main()
