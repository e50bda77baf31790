"""Runs the commands of the manual as a reader does: every ```sh block of the pages in
PAGES, as it stands and in the order in which it stands, in an interactive shell.

Directory, home and network are the test's own. So the ports that the manual names are free, whatever
runs on this machine, and nothing outside can be reached. A page that takes a node or a cluster for
granted gets one. Commands that cannot run here are in ELSEWHERE with the reason.

A ```text block is what the previous block must print: lines that hold `...` match anything in its place;
order counts, lines in between do not.
"""

import os
import pty
import re
import select
import shutil
import signal
import subprocess
import termios
import textwrap
import time

from tests.k8s import confined
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for

SECONDS = 120
MISTAKES = re.compile(r"command not found|No such file or directory|syntax error|No such process")
COMMANDS = re.compile(r"^ *(lnc|lance|systemctl|apt|kubectl|openssl|curl|cmake|\./dev) ", re.MULTILINE)
TUTORIAL = "docs/tutorial.md"
PAGES = ("README.md", TUTORIAL,
         "docs/tools.md", "docs/operation.md", "docs/security.md", "docs/configuration.md",
         "docs/monitoring.md", "docs/client.md", "docs/kafka.md", "docs/upgrades.md",
         "docs/gaps.md", "docs/schemas.md", "docs/remote.md", "docs/restore.md",
         "docs/recovery.md", "docs/backups.md",
         "docs/production.md")  # The last one is run by production_test.py.

HOSTS = ("10.0.0.1", "10.0.0.2", "10.0.0.3")  # of the manual's clusters
# The places of an installation are below the test's directory.
PLACES = re.compile(r"/(etc/lance|var/lib/lance|backups)\b")

# What cannot run here: page, how the command begins, why.
BUILDS = "builds for minutes; other tests use the result"
PACKAGES = "installs packages"
SYSTEMD = "needs systemd: packages_test.py"
ELSEWHERE = (
    ("README.md", "./dev", BUILDS),
    ("README.md", "docker build", "needs Docker; ./dev image runs its steps"),
    ("README.md", "docker compose", "needs Docker: ./dev containers"),
    (TUTORIAL, "./dev build", BUILDS),
    ("docs/operation.md", "apt install", PACKAGES),
    ("docs/operation.md", "tar -C /usr/local", "needs a release, and installs it"),
    ("docs/operation.md", "gpg --verify", "needs a signed release"),
    ("docs/operation.md", "./dev build", BUILDS),
    ("docs/operation.md", "cmake --install", "installs for all users: install_test.py"),
    ("docs/operation.md", "useradd", "makes a user"),
    ("docs/operation.md", "cp /usr/local/share/lance/lance.service", SYSTEMD),
    ("docs/operation.md", "systemctl enable", SYSTEMD),
    ("docs/recovery.md", "lnc cluster recover --lost", "needs a lost disk: lost_nodes_test.py"),
    ("docs/recovery.md", "lnc --server SECOND", "needs two clusters: lost_nodes_test.py"),
    ("docs/recovery.md", "lnc --server FIRST", "needs two clusters: lost_nodes_test.py"),
    ("docs/backups.md", "lnc topic create orders --partitions 3", "is for another cluster"),
    ("docs/backups.md", "lnc export orders --partition 0 -o - | ssh", "needs another machine"),
    ("docs/operation.md", "lance --data-dir new", "needs the older server"),
    ("docs/operation.md", "lnc --server 127.0.0.1:1992 consume", "needs the older server"),
    ("docs/production.md", "./dev build", BUILDS),
    ("docs/schemas.md", "APICURIO_STORAGE_KIND", "needs Apicurio's archive and Java"),
    ("docs/client.md", "apt install", PACKAGES),
    ("docs/restore.md", "lnc remote", "needs a loss: remote_recovery_test.py, remote_restore_test.py"),
    ("docs/restore.md", "lance new-cluster", "needs a lost cluster: remote_restore_test.py"),
    ("docs/restore.md", "systemctl", SYSTEMD),
    ("docs/client.md", "cmake", "installs the library: install_test.py"),
)
# Exit codes that are right, where 0 is not the only one.
ENDS_WITH = (
    ("docs/tools.md", "lance doctor", (0, 1)),  # this machine may deserve a warning
    ("docs/tools.md", "lnc cluster health", (0, 1)),  # replicas lag on a busy machine
    ("docs/tools.md", "lnc segment diff", (0, 1)),  # A running node defers its newest batches.
)


def noted(table, name, command):
    """The last column of the row for this command; None without one."""
    return next((row[2] for row in table if row[0] == name and command.lstrip().startswith(row[1])), None)


def blocks(text):
    """[(line number, kind, text)] of the fenced blocks."""
    fence = re.compile(r"^( *)```(\w*)[^\n]*\n(.*?)^ *```\s*$", re.MULTILINE | re.DOTALL)
    return [(text.count("\n", 0, match.start()) + 2, match[2], match[3])
            for match in fence.finditer(text)]


def commands(block):
    """[(lines before it, command)]: as many lines together as the shell needs."""
    found, waiting, at = [], "", 0
    for number, line in enumerate(block.splitlines(keepends=True)):
        waiting += line
        parsed = subprocess.run(["bash", "-n"], input=waiting, capture_output=True, text=True, check=False)
        if not line.endswith("\\\n") and parsed.returncode == 0 and not parsed.stderr:
            if waiting.strip():
                found.append((at, waiting))
            waiting, at = "", number + 1
    if waiting:
        raise AssertionError(f"the shell does not understand:\n{waiting}")
    return found


def page(name):
    with open(os.path.join(harness.source_dir(), name), encoding="utf-8") as file:
        return blocks(file.read())


def tutorial_examples():
    """[(place, commands, what they print)] of the blocks that can run here."""
    found = []
    for line, kind, text in page(TUTORIAL):
        if kind == "sh":
            found.append((f"{TUTORIAL}:{line}", text, ""))
        elif kind == "text":
            found[-1] = (*found[-1][:2], text)
    return [each for each in found if noted(ELSEWHERE, TUTORIAL, each[1]) is None]


class Shell:
    """An interactive shell on a terminal of its own."""

    BASH = ("bash", "--norc", "--noprofile", "--noediting", "-i")

    def __init__(self, directory, words=BASH, more=None):
        environment = {k: v for k, v in os.environ.items() if not k.startswith(("LANCE_", "XDG_"))}
        environment |= {"PS1": "", "PS2": "", "TERM": "dumb", "HOME": directory,
                        "TMPDIR": directory}  # for what is killed before it can clean up
        self.terminal, inner = pty.openpty()
        settings = termios.tcgetattr(inner)
        settings[3] = settings[3] & ~termios.ECHO | termios.NOFLSH  # Ctrl-C keeps what is typed ahead
        termios.tcsetattr(inner, termios.TCSANOW, settings)
        self.process = subprocess.Popen(words, cwd=directory, env=environment | (more or {}), stdin=inner,
                                        stdout=inner, stderr=inner, start_new_session=True)
        os.close(inner)
        self.pasted = 0

    def paste(self, text, seconds=SECONDS, endless=False):
        """What was printed until all of it was done, and the exit code; None: it does not end."""
        self.pasted += 1
        waiting = f"{text.rstrip()}\nprintf '\\npasted-%s-%s\\n' {self.pasted} $?\n".encode()
        end = re.compile(rf"^pasted-{self.pasted}-(\d+)\r?$".encode(), re.MULTILINE)
        output, began = b"", time.monotonic()
        while not (ended := end.search(output)):
            if time.monotonic() > began + seconds:
                return None
            if endless and self.runs_lnc_that_catches_interrupts():
                os.write(self.terminal, b"\x03")
                endless = False
            readable, writable, _ = select.select([self.terminal], [self.terminal] * bool(waiting),
                                                  [], 0.2)
            if writable:  # a line at a time: terminals take no more than 4096 bytes of one
                line = waiting[:waiting.index(b"\n") + 1]
                waiting = waiting[os.write(self.terminal, line):]
            if readable:
                output += os.read(self.terminal, 65536)
        printed = output[:ended.start()].decode(errors="replace").replace("\r", "")
        return printed, int(ended[1])

    def runs_lnc_that_catches_interrupts(self):
        """Before lnc has installed its handler, Ctrl-C would kill it instead of ending it."""
        try:
            with open(f"/proc/{os.tcgetpgrp(self.terminal)}/status", encoding="utf-8") as file:
                status = dict(line.rstrip("\n").split(":\t", 1) for line in file if ":\t" in line)
        except OSError:  # The previous command has just ended.
            return False
        return status["Name"] == "lnc" and int(status["SigCgt"], 16) >> (signal.SIGINT - 1) & 1

    def end(self):
        """Ends the shell, and whatever runs in its session."""
        for name in os.listdir("/proc"):
            try:
                if name.isdigit() and os.getsid(int(name)) == self.process.pid:
                    os.kill(int(name), signal.SIGKILL)
            except ProcessLookupError:
                pass
        self.process.wait()
        if self.terminal is not None:
            os.close(self.terminal)
        self.terminal = None


class Test(harness.Test):
    def setUp(self):
        confined.need()

    def shell(self, directory, *words, **more):
        made = Shell(directory, *words, **more)
        self.addCleanup(made.end)
        return made

    def check_output(self, place, expected, printed):
        remaining = printed.splitlines()
        for wanted in expected.splitlines():
            parts = wanted.rstrip().split("...")
            pattern = re.compile(".*".join(re.escape(part) for part in parts))
            while remaining and not pattern.fullmatch(remaining[0].rstrip()):
                remaining.pop(0)
            self.assertTrue(remaining, f"{place} promises the line {wanted!r}, "
                                       f"but the commands print:\n{printed}")
            remaining.pop(0)


class Tutorial(Test):
    """Its blocks are pasted as a whole, in a directory that looks like a fresh clone after `./dev build`.
    The programs are in PATH only where a block puts them there."""

    def setUp(self):
        super().setUp()
        if not shutil.which("kcat"):
            self.skipTest("kcat is missing")

    def clone(self, built=True):
        directory = harness.temp_dir()
        os.mkdir(os.path.join(directory, "build"))
        if built:
            os.symlink(harness.bindir(), os.path.join(directory, "build", "release"))
        return directory

    def paste(self, shell, example):
        place, text, expected = example
        ended = shell.paste(text)
        self.assertIsNotNone(ended, f"{place} does not end")
        self.assertIsNone(MISTAKES.search(ended[0]), f"{place} prints:\n{ended[0]}")
        self.check_output(place, expected, ended[0])

    def test_blocks_work_in_one_shell(self):
        shell = self.shell(self.clone())
        for example in tutorial_examples():
            self.paste(shell, example)

    def test_blocks_work_in_a_shell_each_and_again_after_all_was_killed(self):
        directory = self.clone()
        for _ in range(2):
            shells = []
            for example in tutorial_examples():
                shells.append(self.shell(directory))
                self.paste(shells[-1], example)
            for shell in shells:
                shell.end()

    def test_blocks_work_in_zsh(self):
        if not shutil.which("zsh"):
            self.skipTest("zsh is missing")
        options = ("interactivecomments", "nozle", "nopromptsp", "nopromptcr")
        words = ["zsh", "-f", "-i", *(word for each in options for word in ("-o", each))]
        shell = self.shell(self.clone(), words)
        for example in tutorial_examples():
            self.paste(shell, example)

    def test_blocks_end_where_the_programs_are_missing(self):
        shell = self.shell(self.clone(built=False))
        shell.paste("EXECIGNORE='*/lance:*/lnc'")  # They may be installed on this machine.
        for place, text, _ in tutorial_examples():
            ended = shell.paste(text, seconds=30)
            self.assertIsNotNone(ended, f"{place} waits for ever without the programs")
            self.assertIn("command not found", ended[0])


class PageTest(Test):
    """Each command by itself, with its exit code."""

    def run_blocks(self, shell, name, instead=None):
        """instead: what the test does in place of commands, by their first words."""
        printed = ""
        for line, kind, text in page(name):
            if kind == "text":
                self.check_output(f"{name}:{line}", text, printed)
            if kind != "sh":
                continue
            printed = ""
            for before, command in commands(textwrap.dedent(text)):
                act = next((act for words, act in (instead or {}).items() if command.startswith(words)), None)
                if act:
                    act()
                elif noted(ELSEWHERE, name, command) is None:
                    printed += self.run_command(shell, name, f"{name}:{line + before}", command)

    def run_command(self, shell, name, place, command):
        ended = shell.paste(command, endless="--follow" in command)
        self.assertIsNotNone(ended, f"{place} does not end:\n{command}")
        right = noted(ENDS_WITH, name, command) or (0,)
        self.assertIn(ended[1], right, f"{place}\n{command}\nprints:\n{ended[0]}")
        return ended[0]


class Pages(PageTest):
    def setUp(self):
        super().setUp()
        self.directory = harness.temp_dir()
        for place in ("etc/lance", "var/lib/lance", "backups"):
            os.makedirs(os.path.join(self.directory, place))

    def run_page(self, name, instead=None, **environment):
        shell = self.shell(self.directory, more=environment | {
            "PATH": f"{harness.bindir()}:{os.environ['PATH']}"})
        self.run_blocks(shell, name, instead)

    def run_command(self, shell, name, place, command):
        return super().run_command(shell, name, place, PLACES.sub(rf"{self.directory}/\1", command))

    def node(self, *words, **environment):
        """One as the Debian package starts it, on the default port."""
        node = harness.Broker(config=None, args=words, addresses=False, env=environment, root=self.directory,
                              data_dir=os.path.join(self.directory, "var/lib/lance"))
        self.addCleanup(node.kill)
        return node.start()

    def test_tools(self):
        self.run_page("docs/tools.md")

    def test_configuration(self):
        if not shutil.which("curl"):
            self.skipTest("curl is missing")
        self.node()
        self.run_page("docs/configuration.md")

    def test_security(self):
        # The page makes the first token, then turns authentication on.
        self.run_page("docs/security.md", {
            "export LANCE_TOKEN_FILE": lambda: self.node(LANCE_AUTH_ENABLED="true")},
            LANCE_TOKEN_FILE="admin.token")
        self.check_certificates()

    def check_certificates(self):
        """Those that the page made serve a cluster at the addresses that it names."""
        def files(number):
            return {"secure": True, "env": {
                "LANCE_TLS_CERT": os.path.join(self.directory, f"broker-{number}.crt"),
                "LANCE_TLS_KEY": os.path.join(self.directory, f"broker-{number}.key"),
                "LANCE_TLS_CA": os.path.join(self.directory, "ca.crt")}}

        with clusters.Cluster(3, hosts=HOSTS, each=files) as nodes:
            told = nodes[1].lnc("--tls-ca", os.path.join(self.directory, "ca.crt"), "cluster", "nodes")
            self.assertEqual(told.code, 0, told)
            self.assertEqual(told.text.count(" up "), 3, told)

    def test_operation_recovery_and_backups(self):
        """Each page continues with the cluster, topic and files that the previous page leaves."""
        with clusters.Cluster(4) as nodes:
            wait_for(lambda: nodes[1].lnc("cluster", "health"), lambda outcome: outcome.code == 0,
                     every=0.2)

            def stop(number):
                def is_down():  # The leader of __meta gives these rows, and judges the removal.
                    rows = nodes[1].lnc("--json", "cluster", "nodes").json_lines()
                    return any(row["id"] == number and not row["connected"] for row in rows)

                nodes[number].stop()
                wait_for(is_down)

            def lose_the_others():
                nodes[2].kill()
                nodes[1].stop()
                os.rmdir(os.path.join(self.directory, "var/lib/lance"))
                os.symlink(nodes[1].data_dir, os.path.join(self.directory, "var/lib/lance"))

            self.run_page("docs/operation.md", {
                "systemctl stop lance          # on node 3": lambda: stop(3),
                "systemctl stop lance          # on node 4": lambda: stop(4)}, LANCE_SERVER=nodes.servers)
            self.run_page("docs/recovery.md", {
                "systemctl stop lance                                        # on the node": lose_the_others,
                "systemctl start lance": nodes[1].start}, LANCE_SERVER=nodes.servers)
            self.run_page("docs/backups.md", LANCE_SERVER=nodes.servers)

    def test_what_needs_a_node_with_a_group(self):
        node = self.node()
        for words in ("topic create orders", "group reset billing -t orders --to earliest --create"):
            told = node.lnc(*words.split())
            self.assertEqual(told.code, 0, told)
        for name in ("docs/monitoring.md", "docs/gaps.md", "docs/schemas.md"):
            self.run_page(name)

    def test_remote(self):
        self.run_page("docs/remote.md")

    def test_what_needs_nothing(self):
        for name in ("docs/client.md", "docs/kafka.md"):
            self.run_page(name)


class Tables(harness.Test):
    def test_every_entry_has_its_command(self):
        found = {name: [command for _, kind, text in page(name) if kind == "sh"
                        for _, command in commands(textwrap.dedent(text))] for name in PAGES}
        for name, words, _ in ELSEWHERE + ENDS_WITH:
            self.assertTrue(any(command.startswith(words) for command in found[name]),
                            f"{name} has no command that begins with '{words}': delete its entry")

    def test_the_readme_has_no_command_that_lacks_an_entry(self):
        for line, kind, text in page("README.md"):
            for _, command in commands(text) if kind == "sh" else ():
                self.assertIsNotNone(noted(ELSEWHERE, "README.md", command),
                                     f"README.md:{line}: no test runs this block: move it to {TUTORIAL}")

    def test_blocks_of_commands_say_so(self):
        for name in PAGES:
            for line, kind, text in page(name):
                if kind != "sh":
                    self.assertIsNone(COMMANDS.search(text), f"{name}:{line}: write ```sh before commands")


def main():
    if confined.enter(as_anyone=True):
        confined.loopback_up()
        for number, host in enumerate(HOSTS):
            confined.loopback_address(number, host)
    harness.main()


if __name__ == "__main__":
    main()
