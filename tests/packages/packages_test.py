"""`./dev package --test`: the packages as users meet them. Each story begins in a clean Debian, made by
debootstrap: install, the first commands of the tutorial, upgrade, remove and purge; a program against the
client library; the tarball; the wheel.

    packages_test.py build/packages [TestClass[.test_name] ...]

Ends with 77 where a root, namespaces or debootstrap cannot be had.
"""

import glob
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
import zipfile

from tests.packages.machine import NAMESPACES, Machine
from tests.system.clients import install_test
from tests.system.manual import manual_test

SOURCE = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

SKIP = 77
GLIBC = {"libc.so.6", "libm.so.6", "ld-linux-x86-64.so.2", "ld-linux-aarch64.so.1"}
# As the unit starts it, where there is no systemd.
SERVICE = """
rm -rf /run/lance && install -d -o lance -g lance /run/lance
setpriv --reuid lance --regid lance --clear-groups --no-new-privs env {environment} {command} &
for i in $(seq 600); do [ -s /run/lance/ready.json ] && break; sleep 0.1; done
"""

packages = ""


def one(pattern):
    (found,) = glob.glob(os.path.join(packages, pattern))
    return found


def needed(program):
    """The shared libraries that a program names."""
    told = subprocess.run(["readelf", "-d", program], check=True, capture_output=True, text=True).stdout
    return set(re.findall(r"\(NEEDED\).*\[(.*)\]", told))


def first_block():
    """The commands of the tutorial that a new user runs first, and the lines that they print."""
    _, commands, expected = manual_test.tutorial_examples()[0]
    return commands, expected.splitlines()


def newer(package, place):
    """The same package with a higher version, as the next release would be."""
    tree, made = os.path.join(place, "tree"), os.path.join(place, "newer.deb")
    subprocess.run(["dpkg-deb", "-R", package, tree], check=True)
    control = os.path.join(tree, "DEBIAN", "control")
    with open(control, encoding="utf-8") as file:
        text = re.sub(r"^(Version: .*)$", r"\1.1", file.read(), flags=re.MULTILINE)
    with open(control, "w", encoding="utf-8") as file:
        file.write(text)
    subprocess.run(["dpkg-deb", "--root-owner-group", "-b", tree, made], check=True, stdout=subprocess.DEVNULL)
    shutil.rmtree(tree)
    return made


class Stories(unittest.TestCase):
    def setUp(self):
        self.place = tempfile.mkdtemp(prefix="test-", dir=os.path.join(packages, "work"))
        self.addCleanup(shutil.rmtree, self.place)

    def check_first_commands(self, machine, before=""):
        commands, expected = first_block()
        printed = machine.run(before + "cd $(mktemp -d)\n" + commands).splitlines()
        places = [printed.index(line) for line in expected]
        self.assertEqual(places, sorted(places), printed)

    def service(self, machine):
        """The commands that start the service, from the installed unit."""
        unit = machine.run("cat /usr/lib/systemd/system/lance.service")
        self.assertIn("User=lance\n", unit)
        return SERVICE.format(environment=re.search("^Environment=(.*)$", unit, re.MULTILINE)[1],
                              command=re.search("^ExecStart=(.*)$", unit, re.MULTILINE)[1])


class Server(Stories):
    def check(self, release):
        package = one(f"debian-{release}/lance_*.deb")
        machine = Machine(release, self.place)
        machine.install(package)

        # The programs work at once, without and with the service.
        self.check_first_commands(machine)
        service = self.service(machine)
        self.check_first_commands(machine, service)
        machine.run("lance --config /etc/lance/lance.toml --check && lance --version && "
                    "test -s /usr/share/bash-completion/completions/lnc && "
                    "test -s /usr/share/man/man1/lnc.1.gz && test -s /usr/share/man/man8/lance.8.gz")
        self.assertEqual(machine.run("stat -c '%U %a' /var/lib/lance").strip(), "lance 750")
        machine.run("test -e /usr/lib/$(uname -m)-linux-gnu/libcurl.so.4")  # A registry needs it.
        machine.run("test -e /lib/$(uname -m)-linux-gnu/libexpat.so.1")  # A bucket needs it.

        # An upgrade keeps what the operator wrote and what clients sent.
        machine.run("echo '# ours' >> /etc/lance/lance.toml")
        machine.install(newer(package, self.place))
        self.assertIn(".1\n", machine.run("dpkg-query -W -f '${Version}\\n' lance"))
        machine.run("tail -n 1 /etc/lance/lance.toml | grep -x '# ours'")
        self.assertIn("hello\n", machine.run(service + "lnc consume --topic greetings"))

        # Removed: only the programs are gone.
        machine.apt("remove", "lance")
        machine.run("test ! -e /usr/bin/lance && test ! -e /usr/lib/systemd/system/lance.service")
        machine.run("grep -qx '# ours' /etc/lance/lance.toml && test -d /var/lib/lance/segments")

        # Purged: the data stays, and the command names its folder.
        self.assertIn("rm -r /var/lib/lance\n", machine.apt("purge", "lance"))
        machine.run("test ! -e /etc/lance && test -d /var/lib/lance/segments")

        # Installed again, it continues with that data.
        machine.install(package)
        self.assertIn("hello\n", machine.run(service + "lnc consume --topic greetings"))
        machine.run("find /var/lib/lance -mindepth 1 -delete")
        self.assertNotIn("rm -r", machine.apt("purge", "lance"))
        machine.run("test ! -e /var/lib/lance")

    def test_debian_12(self):
        self.check("12")

    def test_debian_13(self):
        self.check("13")

    def test_the_tool_needs_little(self):
        directory = os.path.join(self.place, "unpacked")
        subprocess.run(["dpkg-deb", "-x", one("debian-12/lance_*.deb"), directory], check=True)
        allowed = GLIBC | {"libssl.so.3", "libcrypto.so.3"}
        self.assertEqual(needed(os.path.join(directory, "usr", "bin", "lnc")) - allowed, set())


# Commands of the stories of the service. `soon` repeats a command for as long as a restart may take.
COMMANDS = """
soon() { for i in $(seq 300); do "$@" >/dev/null 2>&1 && return; sleep 0.1; done; echo "never: $*"; return 1; }
fails() { if "$@" 2>&1; then echo "worked: $*"; return 1; fi; }
of() { systemctl show --value --property "$1" lance; }
serves() { lnc topic list; }
restarted() { [ "$(of NRestarts)" -gt 0 ]; }
ended_with() { [ "$(of ActiveState) $(of ExecMainStatus)" = "failed $1" ]; }
logged() { journalctl --unit lance --output cat --since "$1" | grep -e "$2"; }
"""


class Service(Stories):
    """The service under systemd, as docs/operation.md describes it."""

    def setUp(self):
        super().setUp()
        self.machine = None

    def install_systemd(self, release):
        self.machine = Machine(release, self.place)
        self.machine.apt("update")
        self.machine.apt("install", "systemd")
        try:
            self.machine.boot("true")
        except AssertionError as error:
            self.skipTest(f"systemd does not run in a container here: {error}")

    def booted(self, script):
        return self.machine.boot(COMMANDS + script)

    def check(self, release):
        self.install_systemd(release)
        package = one(f"debian-{release}/lance_*.deb")
        lance = self.machine.take(package)
        # The booted machine has no network, and its apt-get also installs what is recommended.
        self.machine.apt("install", "--download-only", "--install-recommends", lance)

        # Installed, it serves at once. A reload reads the log level.
        self.booted(f"""
            apt-get -y install {lance}
            soon serves
            systemctl is-enabled lance
            echo hello | lnc produce --topic greetings
            first=$(of MainPID)
            printf '[log]\nlevel = "debug"\n' >>/etc/lance/lance.toml
            systemctl reload lance
            soon logged today 'event=reloaded .*debug'
            [ $(of MainPID) = $first ]
            """)

        # Started with the system. After kill -9 it is started again, and has its records.
        self.booted("""
            soon serves
            first=$(of MainPID)
            systemctl kill --signal KILL lance
            soon restarted
            soon serves
            [ $(of MainPID) != $first ]
            lnc consume --topic greetings | grep -x hello
            """)
        self.check_sandbox()
        self.check_no_restart()

        # An upgrade restarts it; removed, it is stopped.
        newer_one = self.machine.take(newer(package, self.place))
        self.booted(f"""
            soon serves
            first=$(of MainPID)
            apt-get -y install {newer_one}
            soon serves
            [ $(of MainPID) != $first ]
            last=$(of MainPID)
            apt-get -y remove lance
            fails test -e /proc/$last
            [ "$(of LoadState)" = not-found ]
            apt-get -y purge lance | grep 'rm -r /var/lib/lance'
            """)

    def check_sandbox(self):
        """The process has no rights, and writes only where its files are."""
        status = self.booted("""
            soon serves
            inside() { nsenter --target $(of MainPID) --mount "$@"; }
            for place in /var/lib/lance /run/lance /tmp; do inside touch $place/new; done
            for place in /etc /usr /home /root /dev /sys; do fails inside touch $place/new; done
            test ! -e /tmp/new
            cat /proc/$(of MainPID)/status
            """)
        for line in ("NoNewPrivs:\t1", "Seccomp:\t2", "CapBnd:\t0000000000000000"):
            self.assertIn(line, status)

    def check_no_restart(self):
        """After these exit codes the operator acts first."""
        self.booted("""
            restarts_not() { sleep 5; ended_with $1; fails restarted; }  # longer than RestartSec
            soon serves
            cp /etc/lance/lance.toml /root/
            echo 'no configuration' >>/etc/lance/lance.toml
            fails systemctl restart lance
            soon ended_with 2
            restarts_not 2
            mv /root/lance.toml /etc/lance/

            mount -t tmpfs -o size=1M tmpfs /var/lib/lance
            chown lance: /var/lib/lance
            dd if=/dev/zero of=/var/lib/lance/other bs=4k || true
            fails systemctl restart lance
            soon ended_with 10
            restarts_not 10
            umount /var/lib/lance
            systemctl restart lance
            soon serves
            """)

    def test_debian_12(self):
        self.check("12")

    def test_debian_13(self):
        self.check("13")

    def test_the_commands_for_the_tarball(self):
        """The manual's commands start a node that takes a first topic."""
        self.install_systemd("12")
        archive = self.machine.take(one("lance-*.tar.gz"))
        with open(os.path.join(SOURCE, "docs", "operation.md"), encoding="utf-8") as file:
            section = file.read().partition("\n## Start a node\n")[2]
        commands = re.search("^```(?:sh)?\n(.*?)^```$", section, re.MULTILINE | re.DOTALL)[1]
        self.assertIn("systemctl enable --now lance\n", commands)
        self.booted(f"tar -C /usr/local --strip-components=1 -xf {archive}\n{commands}"
                    "lnc topic create orders\nlnc topic list | grep orders\n")


# FetchContent, then add_subdirectory, which finds the clone and the objects of the first.
SOURCES = """set -e
mkdir -p {compiler}/{{project,fetched,subdirectory}}
cp /mnt/CMakeLists.txt {compiler}/project/
build() {{ # way URL
  cmake -S {compiler}/project -B {compiler}/project -DCMAKE_CXX_COMPILER={compiler} -DEXAMPLES={examples} -DGIT_URL=$2
  cmake --build {compiler}/project --target produce -j $(nproc)
  mv {compiler}/project/produce {compiler}/$1/
}}
build fetched file:///mnt/lance
build subdirectory ""
"""


class Client(Stories):
    """The examples, built by both compilers against the package and against the sources."""

    def check(self, release):
        machine = Machine(release, self.place)
        machine.install(one(f"debian-{release}/liblance-client-dev_*.deb"),
                        one(f"debian-{release}/lance_*.deb"))
        machine.apt("install", "g++", "clang", "cmake", "make", "git", "pkg-config", "libssl-dev",
                    "libisal-dev", "liblz4-dev", "libsnappy-dev", "libzstd-dev", "nlohmann-json3-dev")
        install_test.repository(machine.file("lance"))
        with open(machine.file("CMakeLists.txt"), "w", encoding="ascii") as file:
            file.write(install_test.PROJECT)
        examples = "/usr/share/doc/liblance-client-dev/examples"
        service = self.service(machine)
        for compiler in ("g++", "clang++"):
            with self.subTest(compiler):
                machine.run(f"""set -e
                    cmake -S {examples} -B {compiler}/cmake -DCMAKE_CXX_COMPILER={compiler}
                    cmake --build {compiler}/cmake --target produce
                    cmake -S {examples} -B {compiler}/static -DCMAKE_CXX_COMPILER={compiler} -DSTATIC=ON
                    cmake --build {compiler}/static --target produce
                    mkdir {compiler}/pc
                    {compiler} {examples}/produce.cpp -o {compiler}/pc/produce $(pkg-config --cflags --libs lance)
                    """)
                machine.run(SOURCES.format(compiler=compiler, examples=examples))
                for way in ("cmake", "static", "pc", "fetched", "subdirectory"):
                    self.assertIn("1 acknowledged\n", machine.run(
                        f"{service}{compiler}/{way}/produce 127.0.0.1:1992 built hello"))

    def test_debian_12(self):
        self.check("12")

    def test_debian_13(self):
        self.check("13")


class Tarball(Stories):
    def test_it_needs_nothing_but_glibc(self):
        directory = os.path.join(self.place, "unpacked")
        os.mkdir(directory)
        subprocess.run(["tar", "-C", directory, "--strip-components=1", "-xf", one("lance-*.tar.gz")], check=True)
        brought = set(os.listdir(os.path.join(directory, "lib", "lance")))
        self.assertEqual(needed(os.path.join(directory, "bin", "lance")) - brought - GLIBC, set())
        self.assertEqual(needed(os.path.join(directory, "bin", "lnc")) - GLIBC, set())
        machine = Machine("12", self.place)
        archive = machine.take(one("lance-*.tar.gz"))
        self.check_first_commands(
            machine, f"tar -C /opt --strip-components=1 -xf {archive} && export PATH=/opt/bin:$PATH\n")


class Licenses(unittest.TestCase):
    def test_each_server_has_the_plot_library_and_its_license(self):
        def from_tar(archive, ending):
            return subprocess.run(["tar", "-xO", "--wildcards", "*" + ending], input=archive, check=True,
                                  capture_output=True).stdout

        def check(server, licenses):
            self.assertTrue(library in server)
            self.assertTrue(b"---- libjs-dygraphs" in licenses)

        with open("/usr/share/javascript/dygraphs/dygraph.min.js", "rb") as file:
            library = file.read()
        for words, licenses in ((["dpkg-deb", "--fsys-tarfile", one("debian-12/lance_*.deb")], "/copyright"),
                                (["dpkg-deb", "--fsys-tarfile", one("debian-13/lance_*.deb")], "/copyright"),
                                (["zcat", one("lance-*.tar.gz")], "/COPYRIGHT")):
            archive = subprocess.run(words, check=True, capture_output=True).stdout
            check(from_tar(archive, "/bin/lance"), from_tar(archive, licenses))
        with zipfile.ZipFile(one("lance_broker-*.whl")) as archive:
            check(archive.read("lance_broker/programs/bin/lance"),
                  archive.read(next(name for name in archive.namelist() if name.endswith("/COPYRIGHT"))))


class Wheel(Stories):
    def test_a_suite_runs_where_nothing_else_of_lance_is(self):
        machine = Machine("12", self.place)
        made = machine.take(one("lance_broker-*.whl"))
        suite = machine.take(os.path.join(SOURCE, "tests", "packages", "user_suite.py"))
        machine.apt("update")
        machine.apt("install", "python3-venv", "python3-pytest")
        machine.run(f"""set -e
            python3 -m venv --system-site-packages suite
            suite/bin/pip install --no-index --no-deps {made}
            suite/bin/python -m pytest {suite}
            """)


def main():
    global packages
    if len(sys.argv) < 2:
        sys.exit(f"usage: {os.path.basename(sys.argv[0])} build/packages [TestClass[.test_name] ...]")
    packages = os.path.abspath(sys.argv[1])
    if os.geteuid() != 0 or subprocess.run([*NAMESPACES, "--net", "true"], check=False,
                                           capture_output=True).returncode:
        print("SKIPPED: root, and a right to make namespaces, are needed")
        sys.exit(SKIP)
    if not shutil.which("debootstrap"):
        print("SKIPPED: debootstrap is missing")
        sys.exit(SKIP)
    result = unittest.main(argv=[sys.argv[0], *sys.argv[2:]], verbosity=2, exit=False).result
    sys.exit(1 if not result.wasSuccessful() else SKIP if result.skipped else 0)


if __name__ == "__main__":
    main()
