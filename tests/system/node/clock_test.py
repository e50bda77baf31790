"""A machine's clock is wrong for a while: no data is lost by that, nothing that comes after it is
wrong, and the operator is told."""

import os
import struct
import time

from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

YEAR = 365 * 24 * 3600
CONFIG = (harness.SMALL_SEGMENTS +
          "[disk]\nballast_bytes = 0\n[retention]\ninterval_s = 1\ngrace_s = 1\n")


class WrongClock(harness.Test):
    def setUp(self):
        library = harness.program("shifted_clock.so")  # of tests/fault
        if not os.path.exists(library):
            self.skipTest(f"{library} is not built")
        root = harness.temp_dir()
        self.shift = os.path.join(root, "shift")
        with open(self.shift, "wb") as file:
            file.write(bytes(8))
        self.broker = harness.Broker(config=CONFIG, root=root,
                                     env={"LD_PRELOAD": library, "SHIFTED_CLOCK": self.shift})
        self.addCleanup(self.broker.kill)

    def set_clock(self, ahead_by):
        with open(self.shift, "r+b") as file:
            file.write(struct.pack("=q", ahead_by * 10**9))

    def lnc(self, *words, **options):
        outcome = self.broker.lnc(*words, **options)
        self.assertEqual(outcome.code, 0, outcome)
        return outcome

    def produce(self, topic, text):
        self.lnc("produce", "-t", topic, stdin=text.encode() + b"\n")

    def values(self, topic, *words):
        return self.lnc("consume", "-t", topic, *words).lines()

    def look_at_retention(self):
        """Some looks, so that what may go has gone."""
        time.sleep(4)

    def wrong_while_running(self, ahead_by):
        self.broker.start()
        self.lnc("topic", "create", "kept", "--max-age", "1h")
        self.lnc("topic", "create", "short", "--max-age", "3s")
        self.produce("kept", "before")
        self.set_clock(ahead_by)
        self.broker.wait_metric("lance_clock_steps_total", 1, 30)
        self.assert_logged("clock_set", self.broker)
        self.produce("kept", "meanwhile")
        self.produce("short", "meanwhile")
        self.look_at_retention()
        self.assertEqual(self.values("kept"), ["before", "meanwhile"])
        self.broker.crash()
        self.look_at_retention()
        self.assertEqual(self.values("kept"), ["before", "meanwhile"])
        self.set_clock(0)
        since = time.time()
        self.produce("kept", "after")
        self.look_at_retention()
        records = self.lnc("consume", "-t", "kept", "--json").json_lines()
        self.assertEqual([each["value"] for each in records], ["before", "meanwhile", "after"])
        self.assertLess(abs(records[-1]["time_ns"] / 1e9 - since), 600)
        wait_for(lambda: self.values("short"), equals=[], seconds=200, every=0.5)

    def test_ahead_while_running(self):
        self.wrong_while_running(YEAR)

    def test_behind_while_running(self):
        self.wrong_while_running(-YEAR)

    def wrong_at_first_start(self, ahead_by):
        self.set_clock(ahead_by)
        self.broker.start()
        self.lnc("topic", "create", "kept", "--max-age", "1h")
        self.lnc("topic", "create", "short", "--max-age", "3s")
        self.produce("kept", "first")
        self.produce("short", "first")
        self.set_clock(0)
        self.broker.restart()
        since = time.time()
        self.produce("kept", "second")
        wait_for(lambda: self.values("short"), equals=[], seconds=200, every=0.5)
        records = self.lnc("consume", "-t", "kept", "--json").json_lines()
        self.assertEqual([each["value"] for each in records], ["first", "second"])
        self.assertLess(abs(records[1]["time_ns"] / 1e9 - since), 600)
        self.assert_logged("clock_set", self.broker)

    def test_ahead_at_the_first_start(self):
        self.wrong_at_first_start(YEAR)

    def test_behind_at_the_first_start(self):
        self.wrong_at_first_start(-YEAR)


if __name__ == "__main__":
    harness.main()
