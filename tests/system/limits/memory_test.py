"""A broker takes memory when load comes, and gives it back afterwards.

    memory_test.py <bindir>"""

from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

IDLE = 30 * harness.MIB
LOADED = 60 * harness.MIB
LINE = b"x" * 1023 + b"\n"


def on_cores(cores):
    return harness.Broker(env={"LD_PRELOAD": harness.program("many_cpus.so"),
                               "PRETENDED_CPUS": str(cores), "LANCE_LANES_IDLE": "park"})


class Memory(harness.Test):
    def carry(self, broker, topic, line):
        made = broker.lnc("produce", "--topic", topic, stdin=line * 150_000)
        self.assertEqual(made.code, 0, made)
        self.assertTrue(broker.lnc("consume", "--topic", topic).out == line * 150_000)

    def test_it_comes_with_load_and_leaves_after_it(self):
        brokers = [on_cores(cores).start() for cores in (1, 12)]  # one lane, and three for a shard
        for broker, lanes in zip(brokers, ("1 ", r"(?!1 )\d"), strict=True):
            self.addCleanup(broker.kill)
            self.assert_logged(f"event=serving .* lanes={lanes}", broker)
            self.assertLess(broker.rss(), IDLE)
            for topic in ("before", "after"):
                self.assertEqual(broker.lnc("topic", "create", topic, "--partitions", "40").code, 0)
            self.carry(broker, "before", LINE)
            self.assertGreater(broker.rss(), LOADED)
        for broker in brokers:
            wait_for(broker.rss, lambda rss: rss < LOADED, seconds=375, every=1)
        for broker in brokers:  # what the new memory holds reaches the disk
            other = LINE.replace(b"x", b"y")
            self.carry(broker, "after", other)
            broker.kill()
            broker.start()
            self.assertTrue(broker.lnc("consume", "--topic", "after").out == other * 150_000)


if __name__ == "__main__":
    harness.main()
