"""Byte offsets of the first site lead to the same records at the second, also after a failover.

    mirror_translate_test.py <bindir>"""

from tests.kafka.mirror_sites import HANG_SECONDS, Site
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

TOPICS = ("intact", "trimmed-before", "trimmed-after")
START, END = 333, 2_010
RECORDS = (400, 1_000, 1_005, 1_010, 1_500, END - 1)


def fill(site, topic):
    """Writes LWP's records with keys, a batch of Kafka's protocol, and LWP's without keys."""
    lines = "".join(f"order {each}\n" for each in range(1_000)).encode()
    site.create(topic)
    site.lnc("produce", "-t", topic, "--key", "customer", "--batch-bytes", "4KiB", stdin=lines)
    site.write(topic, [b"x" * each for each in range(10)])
    site.lnc("produce", "-t", topic, "--batch-bytes", "4KiB", stdin=lines)


def read(site, topic, place):
    return site.lnc("consume", "-t", topic, "--json", "--count", 1,
                    "--offset", place).json_lines()[0]


class Translate(harness.Test):
    def translate(self, topic, offset):
        return self.second.lnc("--json", "mirror", "translate", "main", topic,
                               offset).json_lines()[0]

    def require_exact(self, stored):
        for (topic, record), offset in stored.items():
            found = self.translate(topic, offset)
            self.assertEqual((found["record"], found["exact"]), (record, True), (topic, found))
            self.assertEqual(read(self.second, topic, found["offset"])["record"], record)

    def test_consumers_resume_at_their_records(self):
        first, second = Site(), Site()
        self.second = second
        for site in (first, second):
            self.addCleanup(site.kill)
            site.start()
        for topic in TOPICS:
            fill(first, topic)
        first.create("wide", 2)
        stored = {(topic, record): read(first, topic, f"record:{record}")["offset"]
                  for topic in TOPICS for record in RECORDS}
        first.trim("trimmed-before", START)
        second.follow("main", first, "*")
        second.wait_copied("main")
        first.trim("trimmed-after", START)
        wait_for(lambda: second.start_of("trimmed-after"), equals=START,
                 what="the deletion is copied", seconds=HANG_SECONDS)
        second.wait_copied("main")
        self.require_exact(stored)
        self.assertIn("--partition", second.refused("mirror", "translate", "main", "wide", 0))

        first.kill()
        second.operate("failover", "main", "*")
        second.write("intact", [b"after the fork"])
        self.require_exact(stored)
        for topic, offset, record in (("intact", 10**9, END), ("trimmed-before", 0, START),
                                      ("intact", stored["intact", 400] + 1, 400)):
            found = self.translate(topic, offset)
            self.assertEqual((found["record"], found["exact"]), (record, False), (topic, found))


if __name__ == "__main__":
    harness.main()
