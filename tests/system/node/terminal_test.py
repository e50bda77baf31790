"""The window of a terminal is closed: what ran in its foreground ends as with Ctrl-C and leaves nothing
behind; what a shell was told to keep, with `&` or nohup, runs on."""

import json
import os
import pathlib
import pty
import select
import signal
import time

from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

ENDS_SECONDS = 100.0
GREETING = b"LANCE_SERVER="


class Window:
    """A terminal and the program that it was opened with, the leader of its session."""

    def __init__(self, *words, **variables):
        self.seen = b""
        environment = {k: v for k, v in os.environ.items() if not k.startswith("LANCE_")}
        environment.update(variables, PS1="$ ")
        self.process, self.terminal = pty.fork()
        if self.process == 0:
            os.execvpe(words[0], words, environment)

    def wait_shown(self, text):
        def shown():
            if text not in self.seen and select.select([self.terminal], [], [], 1)[0]:
                self.seen += os.read(self.terminal, 1 << 16)
            return self.seen

        wait_for(shown, lambda seen: text in seen, every=0)

    def type(self, line):
        os.write(self.terminal, line.encode() + b"\n")

    def close(self):
        os.close(self.terminal)

    def ended(self):
        if self.process and os.waitpid(self.process, os.WNOHANG)[0]:
            self.process = 0
        return self.process == 0

    def clean_up(self):
        if not self.ended():
            os.kill(self.process, signal.SIGKILL)
            os.waitpid(self.process, 0)


class Closed(harness.Test):
    def setUp(self):
        self.temporary = harness.temp_dir()  # what programs keep for the time that they run

    def window(self, *words, **variables):
        window = Window(*words, TMPDIR=self.temporary, **variables)
        self.addCleanup(window.clean_up)
        return window

    def assert_ends(self, window):
        window.close()
        wait_for(window.ended, what="the program ends", seconds=ENDS_SECONDS)
        self.assertEqual(os.listdir(self.temporary), [])

    def test_a_temporary_node_or_cluster_ends_and_deletes_its_data(self):
        for words in ((), ("-n", "3")):
            with self.subTest(words):
                window = self.window(harness.program("lance"), "dev", *words)
                window.wait_shown(GREETING)
                self.assert_ends(window)

    def test_a_window_that_is_closed_at_once(self):
        for words in ((), ("-n", "3")):
            with self.subTest(words):
                window = self.window(harness.program("lance"), "dev", *words)
                wait_for(lambda: os.listdir(self.temporary), every=0.001)
                self.assert_ends(window)

    def test_a_node_below_a_shell_ends_too(self):
        """Whose end the shell may not live to see to."""
        for kill in (False, True):
            with self.subTest(kill=kill):
                window = self.window("bash", "--norc", "--noprofile", "-i")
                window.type(f"{harness.program('lance')} dev")
                window.wait_shown(GREETING)
                if kill:
                    os.kill(window.process, signal.SIGKILL)
                window.close()
                wait_for(lambda: os.listdir(self.temporary), equals=[], seconds=ENDS_SECONDS)

    def test_a_demonstration_ends_with_its_broker(self):
        lines = os.path.join(harness.temp_dir(), "lines")
        with open(lines, "w", encoding="ascii") as file:
            file.writelines(f"line {number}\n" for number in range(3_000_000))
        window = self.window(harness.program("lance"), "demo", lines)
        window.wait_shown(b"broker on ")
        (directory,) = os.listdir(self.temporary)
        with open(os.path.join(self.temporary, directory, "ready.json"), encoding="ascii") as file:
            broker = json.load(file)["pid"]
        self.assert_ends(window)
        self.assertFalse(runs(broker))

    def test_a_consumer_ends_and_leaves_its_group(self):
        with harness.Broker() as broker:
            broker.lnc("produce", "--topic", "t", "--data", "one")
            for words in ((), ("--group", "readers")):
                with self.subTest(words):
                    window = self.window(harness.program("lnc"), "consume", "--topic", "t", "--follow",
                                         *words, LANCE_SERVER="%s:%d" % broker.address())
                    window.wait_shown(b"one")
                    self.assert_ends(window)
            told = broker.lnc("--json", "group", "describe", "readers")
            self.assertEqual(told.json_lines()[0]["members"], [], told)

    def test_what_a_shell_was_told_to_keep_runs_on(self):
        root = harness.temp_dir()
        broker = harness.Broker(root=root)
        node = " ".join(broker.command_line())
        dev = f"{harness.program('lance')} dev"
        for command, ready, words in ((f"{node} >{root}/said 2>&1 &", broker.ready_path, b"pid"),
                                      (f"{dev} >{root}/dev 2>&1 &", f"{root}/dev", GREETING),
                                      (f"nohup {dev} >{root}/kept 2>&1", f"{root}/kept", GREETING)):
            with self.subTest(command):
                self.check_kept(command, ready, words)

    def check_kept(self, command, ready, words):
        """The program serves once the file `ready` has `words`. Other output proves nothing: nohup writes
        its notice before it ignores SIGHUP."""
        window = self.window("bash", "--norc", "--noprofile", "-i")
        window.type(command)
        wait_for(lambda: os.path.exists(ready) and words in pathlib.Path(ready).read_bytes())
        (kept,) = children(window.process)
        window.close()
        wait_for(window.ended, seconds=ENDS_SECONDS)
        time.sleep(3)  # longer than between two looks at the terminal
        self.assertTrue(runs(kept))
        os.kill(kept, signal.SIGTERM)
        wait_for(lambda: not runs(kept))


def children(process):
    with open(f"/proc/{process}/task/{process}/children", encoding="ascii") as file:
        return [int(each) for each in file.read().split()]


def runs(process):
    """Also false for one that has ended and that nobody has asked about."""
    try:
        with open(f"/proc/{process}/stat", encoding="ascii") as file:
            return file.read().rpartition(")")[2].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


if __name__ == "__main__":
    harness.main()
