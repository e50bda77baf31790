"""The write-ahead log as an operator meets it: stops, crashes, its setting, file copies, corruption,
and the offline tools. tests/fault/wal_crash_test.py has the campaigns.

    wal_test.py <bindir> [TestClass ...]
"""

import collections
import glob
import os
import shutil
import struct

from tests.system.lib import busy_partitions, clusters, harness
from tests.system.lib.busy_partitions import replayed_logs, wal_files
from tests.system.lib.waiting import wait_for

PARTITIONS = 60
DAMAGED, UNAVAILABLE = 10, 5
BLOCK, WRITE_HEADER = 4096, 44
Write = collections.namedtuple("Write", "salt position start flushed record_bytes")
WAITING = "a write-ahead log is waiting"
# The tests end long before a write-ahead log of this size begins its second lap.
WAL = {"LANCE_IO_WAL_BYTES": "128MiB", "LANCE_IO_PREALLOCATE": "0"}


def shards(count):
    """A node has no more lanes than CPUs, so it is told that it has enough."""
    return {"LD_PRELOAD": harness.program("many_cpus.so"), "PRETENDED_CPUS": "8",
            "LANCE_LANES_IDLE": "park", "LANCE_LANES_INGEST": str(count),
            "LANCE_LANES_IO": str(count), "LANCE_LANES_NETWORK": "1"}


def wait_for_several_writes(node):
    """A replay takes a corrupted last write for a torn one, so corrupt() needs earlier writes. A
    write has at most one commit group of each log."""
    node.wait_metric(busy_partitions.GROUPS, 3 * PARTITIONS, busy_partitions.SECONDS)


def corrupt(path):
    """Changes a byte in the records of each write that a replay reads, if a later header says that
    the write was flushed. Each write begins with the salt of the file's head."""
    with open(path, "r+b") as file:
        salt = file.read(16)[8:]
        writes = {}
        for at in range(BLOCK, os.path.getsize(path), BLOCK):
            header = os.pread(file.fileno(), WRITE_HEADER, at)
            if header.startswith(salt):
                writes[at] = Write(*struct.unpack_from("<QQQQI", header))
        start = max((write.start for write in writes.values()), default=0)
        flushed = max((write.flushed for write in writes.values()), default=0)
        chosen = [at for at, write in writes.items()
                  if start <= write.position < flushed and write.record_bytes > 0]
        if not chosen:
            raise AssertionError(f"cannot corrupt {path}: none of its {len(writes)} writes has "
                                 f"records between start={start} and flushed={flushed}")
        for at in chosen:
            (byte,) = os.pread(file.fileno(), 1, at + WRITE_HEADER)
            os.pwrite(file.fileno(), bytes([byte ^ 1]), at + WRITE_HEADER)


def repair(*words):
    return harness.lnc("--json", "segment", "repair", *words)


class Busy(harness.Test):
    def begin(self, through_wal=True, **env):
        self.node = harness.Broker(env=WAL | shards(1) | env).start()
        self.addCleanup(self.node.kill)
        self.topic = busy_partitions.BusyTopic([self.node], PARTITIONS, harness.seed())
        self.topic.begin(through_wal)

    def crash(self):
        self.node.kill()
        self.topic.end()

    def segment(self):
        return next(path for path in self.node.segments() if "/busy/" in path)

    def assert_goes_on(self):
        self.topic.begin()
        self.crash()
        self.node.start()
        self.topic.verify(whole=True)


class Starts(Busy):
    def test_an_orderly_stop_under_load_leaves_no_write_ahead_log(self):
        self.begin()
        self.assertTrue(wal_files(self.node))
        self.assertEqual(self.node.stop(), 0)
        self.topic.end()
        self.assertEqual(os.listdir(os.path.join(self.node.data_dir, "wal")), [])
        verified = harness.lnc("segment", "verify", self.node.data_dir)
        self.assertEqual((verified.code, verified.errors), (0, ""))
        self.assertEqual(replayed_logs(self.node.start()), 0)
        self.topic.verify()

    def test_a_node_starts_with_another_number_of_shards_after_a_crash(self):
        self.begin(**shards(3))
        wait_for(lambda: len(wal_files(self.node)), equals=3)
        for count in (1, 2):
            self.crash()
            self.node.env = WAL | shards(count)
            self.assertGreater(replayed_logs(self.node.start()), 0)
            self.topic.verify(whole=True)
            self.topic.begin()
            self.assertLessEqual(len(wal_files(self.node)), count)

    def test_a_size_of_zero_turns_it_off(self):
        self.begin(through_wal=False, **harness.WITHOUT_WAL)
        self.crash()
        self.assertEqual(wal_files(self.node), [])
        self.node.start()
        self.topic.verify()

    def test_a_node_that_has_it_turned_off_replays_what_a_crash_left(self):
        self.begin()
        self.crash()
        self.node.env = harness.WITHOUT_WAL
        self.assertGreater(replayed_logs(self.node.start()), 0)
        self.assertEqual(wal_files(self.node), [])
        self.topic.verify()

    def test_a_file_copy_of_a_crashed_node_has_everything(self):
        self.begin()
        self.crash()
        self.node.data_dir = shutil.copytree(self.node.data_dir, self.node.data_dir + ".copy")
        self.assertGreater(replayed_logs(self.node.start()), 0)
        self.topic.verify()


class Tools(Busy):
    def test_commands_that_read_say_that_it_is_waiting(self):
        self.begin()
        self.assertEqual(repair(self.node.data_dir).code, UNAVAILABLE)
        self.crash()
        path = self.segment()
        for words in (("verify", self.node.data_dir), ("verify", path), ("dump", path),
                      ("diff", path, path), ("repair", "--dry-run", path)):
            self.assertIn(WAITING, harness.lnc("segment", *words).errors, words)
        (plan,) = repair("--dry-run", self.node.data_dir).json_lines()
        self.assertEqual((plan["needed"], plan["done"]), ("replay", False))
        self.assertTrue(wal_files(self.node))

    def test_commands_that_change_files_replay_first(self):
        self.begin()
        for command, whole in (("repair", True), ("repair", False), ("rebuild-index", False)):
            self.crash()
            self.assertTrue(wal_files(self.node))
            done = harness.lnc("segment", command, self.node.data_dir if whole else self.segment())
            self.assertEqual(done.code, 0, done)
            self.assertEqual(wal_files(self.node), [])
            self.node.start()
            self.topic.verify()
            self.topic.begin()

    def test_a_corrupted_one_stops_the_start_until_it_is_repaired(self):
        self.begin()
        self.topic.end()
        self.node.restart()  # The topic itself must not be among the losses.
        self.topic.verify()
        self.topic.begin()
        wait_for_several_writes(self.node)
        self.crash()
        (wal,) = wal_files(self.node)
        corrupt(wal)
        with self.assertRaises(harness.StartFailed) as caught:
            self.node.start()
        self.assertGreater(caught.exception.code, 0)
        self.assertIn(f"lnc segment repair {wal}", caught.exception.log)
        # The repair of a segment does not accept a loss in other partitions.
        for words in ((self.segment(),), ("--dry-run", wal)):
            self.assertEqual(repair(*words).code, DAMAGED, words)
        self.assertEqual(wal_files(self.node), [wal])

        done = repair(wal)
        self.assertEqual(done.code, 0, done)
        self.assertIn("will be lost", done.errors)
        self.assertIn("offsets of the lost ones", done.errors)
        (report,) = done.json_lines()
        self.assertEqual((report["needed"], report["corrupted"]), ("data", [wal]))
        self.assertEqual([os.path.exists(path) for path in (wal, *report["originals"])], [False, True])
        self.assertEqual(repair(self.node.data_dir).json_lines()[0]["needed"], "none")
        self.node.start()
        self.topic.accept_loss()
        self.topic.verify(whole=True)
        self.assert_goes_on()

    def test_a_file_deferred_that_does_not_fit_goes_to_the_quarantine(self):
        self.begin()
        self.crash()
        self.assertEqual(repair(self.node.data_dir).code, 0)
        for path in (self.segment(), self.node.data_dir):
            deferred = os.path.join(os.path.dirname(self.segment()), "deferred")
            with open(deferred, "wb") as file:
                file.write(b"no batches")
            done = repair(path)
            self.assertEqual(done.code, 0, done)
            self.assertIn("will be lost", done.errors)
            self.assertFalse(os.path.exists(deferred))
        self.assertEqual(
            len(glob.glob(os.path.join(self.node.data_dir, "quarantine", "busy-0.deferred*"))), 2)
        self.node.start()
        self.topic.verify()
        self.assert_goes_on()


class Cluster(clusters.Test):
    def setUp(self):
        self.cluster = clusters.Cluster(3, each=lambda number: {"env": WAL | shards(1)})
        self.addCleanup(self.cluster.kill)
        self.cluster.start().wait_healthy()
        self.topic = busy_partitions.BusyTopic(list(self.cluster), PARTITIONS, harness.seed())
        self.cluster.wait_whole()  # A majority acknowledges before node 1 has all its replicas.
        self.topic.begin()
        self.node = self.cluster[1]
        wait_for_several_writes(self.node)

    def new_cluster(self, *words):
        done = harness.run(harness.program("lance"), "new-cluster", "--data-dir", self.node.data_dir,
                           *words)
        self.assertEqual(done.code, 0, done)
        return done

    def test_a_node_with_a_corrupted_one_is_replaced_and_not_repaired(self):
        self.cluster.kill()
        self.topic.end()
        (wal,) = wal_files(self.node)
        corrupt(wal)
        refused = repair(wal)
        self.assertEqual(refused.code, DAMAGED, refused)
        self.assertIn("must not vote", refused.errors)
        with self.assertRaises(harness.StartFailed):
            self.node.start()
        # With the other two, the cluster has every batch that a majority acknowledged.
        self.cluster.wipe(1)
        self.cluster.start()
        self.topic.verify()

    def test_a_file_deferred_is_given_up_only_by_its_name(self):
        self.cluster.kill()
        self.topic.end()
        self.assertEqual(repair(self.node.data_dir).code, 0)
        deferred = os.path.join(self.node.data_dir, "segments", "busy", "0", "deferred")
        with open(deferred, "wb") as file:
            file.write(b"no batches")
        self.assertEqual((repair(self.node.data_dir).code, os.path.exists(deferred)), (DAMAGED, True))
        self.assertEqual((repair(deferred).code, os.path.exists(deferred)), (0, False))

    def test_a_new_cluster_has_the_batches_of_the_write_ahead_log(self):
        self.topic.end()
        self.cluster.wait_whole().kill()
        self.assertIn(WAITING, self.new_cluster().errors)
        self.assertTrue(wal_files(self.node))
        self.new_cluster("--yes")
        self.assertEqual(wal_files(self.node), [])
        self.topic.nodes = [self.node.start()]
        self.topic.verify()

    def test_a_new_cluster_accepts_the_loss_of_a_corrupted_one(self):
        self.cluster.kill()
        self.topic.end()
        (wal,) = wal_files(self.node)
        with open(wal, "rb") as file:
            intact = file.read(BLOCK)
        # The replay makes the tables complete. The file that then returns has lost its writes.
        self.assertEqual(repair(wal).code, 0)
        with open(wal, "wb") as file:
            file.write(intact)
        self.assertIn("is corrupted", self.new_cluster().errors)
        self.assertEqual(wal_files(self.node), [wal])
        self.assertIn("is corrupted", self.new_cluster("--yes").errors)
        self.topic.nodes = [self.node.start()]
        self.topic.accept_loss()
        self.topic.verify()
        self.assertGreaterEqual(self.topic.tally["found"], PARTITIONS)


if __name__ == "__main__":
    harness.main()
