"""A leader returns with a corrupted batch among its newest ones, or without some of its files. The
other replicas are intact, so the partition must go on, and have each record once.

    cluster_corruption_test.py <bindir> [TestClass[.test_name] ...]
"""

import concurrent.futures
import contextlib
import pathlib
import re
import shutil
import struct
import time
import zlib

from tests.fault.cluster_files_test import ELECTION_SECONDS, INDEX_SECONDS
from tests.kafka import raw
from tests.kafka.differ.records import batch
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for

TOPIC = "hurt"
PRODUCER = 0x0123456789ABCDEF
RETRIABLE = {3, 5, 6, 7, 19, 20, 56}  # Kafka's codes for a missing partition, leader, replica or disk.
SECONDS = 60


def produce(node, value, sequence=None):
    """Returns the error code and the offset. A record without a sequence is the only one of another
    producer, so that it can be retried too."""
    producer = (zlib.crc32(value.encode()), 0, 0) if sequence is None else (PRODUCER, 0, sequence)
    records = batch([value.encode()], time.time_ns() // 1_000_000, producer=producer)
    body = struct.pack(">hhi", -1, -1, 2000) + raw.one_partition(TOPIC, "i", len(records))
    return raw.ask(node.client_address, 0, 3, body + records).one_partition("ihq")[1:]


def segment_of(node):
    (path,) = (pathlib.Path(each) for each in node.segments() if f"/{TOPIC}/" in each)
    return path


class CorruptedLeader(clusters.Test):
    def begin(self, replicas=3):
        """The preferred leader, `victim`, has two records of PRODUCER, and one more after them:
        each start verifies the last batch."""
        self.cluster = clusters.Cluster(3, each=lambda _: {"env": harness.WITHOUT_WAL})
        self.addCleanup(self.cluster.kill)
        self.cluster.start()
        self.lnc("topic", "create", TOPIC, "--replicas", str(replicas))
        self.assertEqual([self.store("first", 0), self.store("second", 1), self.store("third")], [0, 1, 2])
        row = self.wait_row(TOPIC, lambda row: row.get("leader") and row["leader"] == row["replicas"][0]
                            and len(row["voters"]) == replicas, SECONDS)
        self.log = row["log"]
        self.victim, *self.others = (self.cluster[number] for number in row["replicas"])

    def offer(self, value, sequence=None):
        """Returns the record's offset, or None if the producer should retry."""
        for node in self.cluster.running():
            with contextlib.suppress(ConnectionRefusedError):
                code, offset = produce(node, value, sequence)
                if code == 0:
                    return offset
                self.assertIn(code, RETRIABLE)
        return None

    def store(self, value, sequence=None):
        return wait_for(lambda: self.offer(value, sequence), lambda offset: offset is not None,
                        seconds=SECONDS, every=0.2, what=f"the record {value!r} is acknowledged")

    def crash_victim(self, corrupted):
        """Changes the last place in its segment that has the bytes `corrupted`."""
        time.sleep(INDEX_SECONDS)
        self.victim.kill()
        with segment_of(self.victim).open("r+b") as file:
            file.seek(file.read().rindex(corrupted))
            file.write(b"\xa5")

    def crash_with_corrupted_header(self):
        """The header of the record "second" has the producer's id, and the sequence 1 after it."""
        self.crash_victim(struct.pack("<QQ", PRODUCER, 1))

    def launch_victim(self):
        self.victim.launch()
        wait_for(lambda: "event=serving" in self.victim.log().rpartition("\n--- ")[2],
                 seconds=SECONDS, what="the node serves", show=self.victim.log_tail)

    def assert_records(self, *values):
        self.cluster.wait_whole()
        self.assertEqual(self.victim.lnc("consume", "--topic", TOPIC).lines(),
                         ["first", "second", "third", *values])

    def test_a_corrupted_header_makes_no_duplicate(self):
        self.begin()
        lagging, complete = self.others
        wait_for(lambda: b"third" in segment_of(lagging).read_bytes(), retry_on=ValueError,
                 what="the follower has all records")
        lagging.kill()
        self.assertEqual(self.store("fourth"), 3)
        complete.kill()
        self.crash_with_corrupted_header()
        lagging.launch()  # Of these two, only the victim's log is long enough to win.
        for _ in range(2):  # A clean stop must not hide the corruption from the next start.
            self.launch_victim()
            until = time.monotonic() + ELECTION_SECONDS
            while time.monotonic() < until:
                self.assertIn(self.offer("second", 1), (None, 1))
                time.sleep(0.2)
            self.assertEqual(self.victim.stop(), 0)
        self.cluster.start([self.victim.number, complete.number])
        self.assertEqual([self.store("second", 1), self.store("fifth", 2)], [1, 4])
        wait_for(lambda: "event=damaged_replica_quarantined" in self.victim.log(), seconds=SECONDS,
                 what="the replica is replaced", show=self.victim.log_tail)
        self.assert_records("fourth", "fifth")

    def test_one_of_two_replicas_reports_a_corrupted_header_and_goes_on(self):
        self.begin(replicas=2)
        self.crash_with_corrupted_header()
        self.launch_victim()
        self.assertEqual(self.store("fourth"), 3)
        wait_for(lambda: "event=batch_damaged" in self.victim.log(), seconds=SECONDS,
                 what="the node reports the batch", show=self.victim.log_tail)

    def test_a_corrupted_batch_that_no_follower_has_does_not_block_the_partition(self):
        self.begin()
        for node in self.others:
            harness.freeze(node.process)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for value in ("unacknowledged", "last"):
                pool.submit(produce, self.victim, value)
                wait_for(lambda value=value: value.encode() in segment_of(self.victim).read_bytes(),
                         what="the leader has the record")
            self.cluster.kill([node.number for node in self.others])
            self.crash_victim(b"unacknowledged")
        self.cluster.launch([self.victim.number, self.others[0].number])
        self.assertIs(self.cluster.wait_leader(self.log, SECONDS), self.victim)  # Its log is longer.
        self.others[1].launch()
        self.assertEqual(self.store("fourth", 2), 3)
        self.assert_records("fourth")

    def test_health_names_the_way_out_when_one_of_two_replicas_is_unusable(self):
        self.begin(replicas=2)
        self.crash_victim(b"third")
        self.launch_victim()
        command = wait_for(lambda: re.search(r"lnc (cluster move \S+ \d --lost \d)",
                                             self.lnc("cluster", "health", code=None).text),
                           seconds=SECONDS, every=0.5, what="health prints the command")[1]
        self.assertEqual(self.victim.stop(), 0)
        wait_for(lambda: self.lnc(*command.split(), code=None).code, equals=0, seconds=SECONDS, every=0.5,
                 what="the command is accepted")
        self.assertEqual([self.store("second", 1), self.store("fourth", 2)], [1, 3])
        self.cluster.start([self.victim.number])
        self.wait_row(TOPIC, lambda row: len(row["voters"]) == 2, SECONDS)
        self.assertEqual(self.lnc("consume", "--topic", TOPIC).lines(), ["first", "second", "third", "fourth"])


class MissingPart(clusters.Test):
    def test_a_replica_without_its_compacted_files_and_its_start_is_rebuilt(self):
        self.cluster = clusters.Cluster(3, more=clusters.SMALL_NODES + "[retention]\ngrace_s = 0\n")
        self.addCleanup(self.cluster.kill)
        self.cluster.start()
        self.lnc("topic", "create", TOPIC, "--compact", "--setting", "max.compaction.lag.ms=1000")
        for value in ("old", "new"):
            self.lnc("produce", "--topic", TOPIC, "--idempotent", "--key", "k", "--data", value)
        victim = self.cluster[self.wait_row(TOPIC, lambda row: row.get("leader"))["replicas"][0]]
        directory = pathlib.Path(victim.data_dir, "segments", TOPIC, "0")
        wait_for(lambda: (directory / "log.start").exists() and any(directory.glob("compacted/*.cmp")),
                 seconds=SECONDS, what="the partition is compacted", show=victim.log_tail)
        self.assertEqual(victim.stop(), 0)
        shutil.rmtree(directory / "compacted")
        (directory / "log.start").unlink()
        victim.launch()
        wait_for(lambda: "event=damaged_replica_quarantined" in victim.log(), seconds=SECONDS,
                 what="the replica is replaced", show=victim.log_tail)
        self.cluster.wait_whole()
        self.assertEqual(victim.lnc("consume", "--topic", TOPIC).lines()[-1:], ["new"])


if __name__ == "__main__":
    harness.main()
