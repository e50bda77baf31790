"""The data directory while a node runs on it: deleted, moved away, replaced, copied file by file, on a
disk that does not answer; and the descriptors its files take."""

import contextlib
import mmap
import os
import shutil
import signal
import subprocess
import time
import unittest

from tests.kafka import raw_transactions as kafka
from tests.system.lib import harness, lwp
from tests.system.lib.waiting import wait_for
from tests.system.storage import disk_full_test

LOST = 2  # the documented exit code: somebody has to do something first


class DataDirLost(harness.Test):
    def setUp(self):
        self.broker = harness.Broker().start()
        self.addCleanup(self.broker.kill)

    @contextlib.contextmanager
    def frozen(self):
        """The node sees only the result of a change that has several steps, and adds no file to it."""
        harness.freeze(self.broker.process)
        try:
            yield
        finally:
            self.broker.process.send_signal(signal.SIGCONT)

    def assert_ends(self, client, topic, word):
        """Within seconds nothing is acknowledged any more, and the node says why."""
        self.assertEqual(self.broker.wait(30), LOST, self.broker.log_tail())
        self.assert_logged("data_directory_lost", self.broker)
        self.assertIn(word, self.broker.log_tail())
        self.assertFalse(os.path.exists(self.broker.ready_path))
        with self.assertRaises((OSError, lwp.Closed)):
            client.ingest(b"x", topic)

    def test_a_node_ends_when_its_directory_is_deleted(self):
        with self.broker.client() as client:
            topic = client.create("t")["id"]
            client.ingest(b"before", topic)
            with self.frozen():
                shutil.rmtree(self.broker.data_dir)
            self.assert_ends(client, topic, "deleted")

    def test_a_node_ends_when_its_directory_is_moved_and_goes_on_where_it_is_put_back(self):
        with self.broker.client() as client:
            topic = client.create("t")["id"]
            client.ingest(b"before", topic)
            os.rename(self.broker.data_dir, self.broker.data_dir + ".moved")
            self.assert_ends(client, topic, "moved away")
        os.rename(self.broker.data_dir + ".moved", self.broker.data_dir)
        self.broker.start()
        with self.broker.client() as client:
            self.assert_stream(client, topic, b"before")
            client.ingest(b"after", topic)

    def test_a_node_ends_when_another_directory_takes_the_place_of_its_own(self):
        with self.broker.client() as client:
            topic = client.create("t")["id"]
            with self.frozen():
                os.rename(self.broker.data_dir, self.broker.data_dir + ".moved")
                shutil.copytree(self.broker.data_dir + ".moved", self.broker.data_dir)
            self.assert_ends(client, topic, "replaced")

    def test_a_lock_file_that_was_deleted_is_made_again(self):
        lock = os.path.join(self.broker.data_dir, "lance.lock")
        os.unlink(lock)
        wait_for(lambda: os.path.exists(lock))
        second = harness.Broker(data_dir=self.broker.data_dir)
        with self.assertRaises(harness.StartFailed):
            second.start()
        self.assertTrue(self.broker.running())

    def test_an_identity_that_is_missing_is_missed(self):
        self.assertNotIn("node_identity_missing", self.broker.log())
        with self.broker.client() as client:
            topic = client.create("t")["id"]
            client.ingest(b"before", topic)
        self.broker.stop()
        os.unlink(os.path.join(self.broker.data_dir, "node.json"))
        self.broker.start()
        self.assert_logged("node_identity_missing", self.broker)
        with self.broker.client() as client:
            self.assert_stream(client, topic, b"before")

    def test_a_topic_whose_files_are_gone_takes_nothing_and_the_others_go_on(self):
        with self.broker.client() as client:
            gone, stays = client.create("gone")["id"], client.create("stays")["id"]
            for topic in gone, stays:
                client.ingest(b"before", topic)
            shutil.rmtree(os.path.join(self.broker.data_dir, "segments", "gone"))
            time.sleep(1)  # under load it is looked for every half second
            with self.assertRaises(lwp.Refused):
                client.ingest(b"after", gone)
            client.ingest(b"after", stays)
            self.assert_stream(client, stays, b"beforeafter")
        self.assert_logged("log_directory_lost", self.broker)

    def test_a_topic_whose_files_are_put_back_goes_on_when_it_is_unfenced(self):
        place = os.path.join(self.broker.data_dir, "segments", "t")
        with self.broker.client() as client:
            topic = client.create("t")["id"]
            client.ingest(b"before", topic)
            os.rename(place, place + ".moved")
            time.sleep(1)
            with self.assertRaises(lwp.Refused):
                client.ingest(b"lost", topic)
            os.rename(place + ".moved", place)
            done = self.broker.lnc("topic", "unfence", "t")
            self.assertEqual(done.code, 0, done.errors)
            client.ingest(b"after", topic)
            self.assertEqual(client.fetch(topic, 0, 6)[1], b"before")


class Copied(harness.Test):
    def test_a_copy_made_while_records_come_in_opens_and_takes_more(self):
        first = harness.Broker(config=harness.SMALL_SEGMENTS, env=harness.WITHOUT_WAL).start()
        self.addCleanup(first.kill)
        copy = os.path.join(harness.temp_dir(), "data")
        with first.client() as client:
            topic = client.create("t")["id"]
            for i in range(200):
                client.ingest(b"%06d" % i, topic)
            shutil.copytree(first.data_dir, copy)
            # The index comes last, and vouches for what the copied segment has not.
            for i in range(200, 400):
                client.ingest(b"%06d" % i, topic)
            first.wait_indexed("t", 400)
            for path in first.segments(".idx"):
                shutil.copy(path, copy + path[len(first.data_dir):])
        first.kill()
        second = harness.Broker(data_dir=copy).start()
        self.addCleanup(second.kill)
        self.assert_logged("data_directory_copied", second)
        self.assert_logged("copied_log_ends_early", second)
        whole = b"".join(b"%06d" % i for i in range(200))
        with second.client() as client:
            self.assert_stream(client, topic, whole)
            client.ingest(b"more", topic)
        second.restart()
        self.assertEqual(second.log().count("data_directory_copied"), 1)
        with second.client() as client:
            self.assert_stream(client, topic, whole + b"more")


class SilentDisk(harness.Test):
    def thaw(self):
        subprocess.run(["fsfreeze", "-u", self.disk], check=False, stderr=subprocess.DEVNULL)

    def test_a_node_is_not_ready_while_its_disk_does_not_answer(self):
        root = harness.temp_dir()
        self.disk = disk_full_test.mount_small_disk(root, self.addCleanup)
        broker = harness.Broker(root=root, data_dir=os.path.join(self.disk, "data")).start()
        self.addCleanup(broker.kill)
        self.addCleanup(self.thaw)  # before the broker is killed: it hangs in the kernel
        with broker.client() as client:
            topic = client.create("t")["id"]
            client.ingest(b"before", topic)
            self.assertEqual(broker.http("/health/ready")[0], 200)
            frozen = subprocess.run(["fsfreeze", "-f", self.disk], capture_output=True, check=False)
            if frozen.returncode != 0:
                raise unittest.SkipTest("this file system cannot be frozen")
            client.send(lwp.Frame(lwp.BATCH, client.next_batch_id(), b"after", record_count=1,
                                  topic_id=topic).encode())
            wait_for(lambda: broker.http("/health/ready")[0], equals=503, seconds=300)
            self.assertEqual(broker.http("/health/live")[0], 200, "a silent disk is no dead broker")
            self.assert_logged("disk_hangs", broker)
            self.thaw()
            self.assertEqual(client.receive().kind, "ack")
            wait_for(lambda: broker.http("/health/ready")[0], equals=200, seconds=300)
            self.assert_logged("disk_recovered", broker)
            self.assert_stream(client, topic, b"beforeafter")
        self.assertEqual(broker.stop(), 0)


class UnreadableBlock(harness.Test):
    """btrfs gives no block whose checksum does not fit; here a bit of it turns over on the device."""

    def setUp(self):
        root = harness.temp_dir()
        self.image, self.disk = os.path.join(root, "image"), os.path.join(root, "disk")
        paths = "/usr/sbin:/sbin:" + os.environ.get("PATH", "")
        mkfs = shutil.which("mkfs.btrfs", path=paths)
        if mkfs is None:
            raise unittest.SkipTest("mkfs.btrfs is missing")
        os.mkdir(self.disk)
        with open(self.image, "wb") as file:
            file.truncate(1 << 30)
        self.run_or_skip([mkfs, "-q", self.image])
        self.mount()
        self.addCleanup(subprocess.run, ["umount", "-l", self.disk], check=False)
        self.broker = harness.Broker(root=root, data_dir=os.path.join(self.disk, "data"),
                                     env=harness.WITHOUT_WAL)
        self.addCleanup(self.broker.kill)

    def run_or_skip(self, command):
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise unittest.SkipTest(f"{command[0]}: {done.stderr.strip()}")

    def mount(self):
        self.run_or_skip(["mount", "-o", "loop", self.image, self.disk])

    def damage(self, content):
        """Turns a bit over wherever the device holds these bytes."""
        subprocess.run(["umount", self.disk], check=True)
        found = 0
        with open(self.image, "r+b") as file:
            with mmap.mmap(file.fileno(), 0) as image:
                at = image.find(content)
                while at >= 0:
                    image[at] ^= 1
                    found += 1
                    at = image.find(content, at + 1)
        self.assertGreater(found, 0)
        self.mount()

    def test_the_last_block_costs_what_is_in_it_and_unfencing_goes_on(self):
        first, last = os.urandom(5000), os.urandom(500)
        self.broker.start()
        with self.broker.client() as client:
            topic = client.create("t")["id"]
            client.ingest(first[:2500], topic)
            client.ingest(first[2500:], topic)
            client.ingest(last, topic)
            self.broker.wait_indexed("t", 3)
        self.broker.kill()
        self.damage(last)

        self.broker.start()
        with self.broker.client() as client:
            self.assertEqual(client.fetch(topic, 0, 2500)[1], first[:2500])
            with self.assertRaises(lwp.Refused):
                client.ingest(b"more", topic)
        self.assert_logged("tail_unreadable", self.broker)
        done = self.broker.lnc("topic", "unfence", "t")
        self.assertEqual(done.code, 0, done.errors)
        with self.broker.client() as client:
            client.ingest(b"more", topic)
            self.assertEqual(client.fetch(topic, 0, 2500)[1], first[:2500])
            self.assertEqual(client.fetch(topic, len(first) + len(last), 100)[1], b"more")
        self.broker.restart()
        with self.broker.client() as client:
            self.assertEqual(client.fetch(topic, len(first) + len(last), 100)[1], b"more")

    def test_an_unfence_that_cuts_the_log_of_transactions_fences_their_producers(self):
        def producer(name):
            one = kafka.Producer(self.broker.address(), name)
            self.addCleanup(one.close)
            return one.start()

        self.broker = harness.Broker(data_dir=os.path.join(self.disk, "one-log"),
                                     config="[groups]\npartitions = 1\n", env=harness.WITHOUT_WAL)
        self.addCleanup(self.broker.kill)
        self.broker.start()
        self.assertEqual(self.broker.lnc("topic", "create", "t").code, 0)
        before, last = producer("shop"), os.urandom(16).hex()
        self.assertEqual((before.send("t", [b"before"]), before.commit()), (0, 0))
        for number in range(30):  # These entries keep the first ones out of the last block.
            producer(f"{number}{'x' * 200}")
        producer(last)
        self.broker.kill()
        self.damage(last.encode())

        self.broker.start()
        self.assert_logged("event=log_opened .*__groups", self.broker)
        self.assert_logged("tail_unreadable", self.broker)
        done = self.broker.lnc("topic", "unfence", "__groups")
        self.assertEqual(done.code, 0, done.errors)
        self.assert_logged("event=transactions_set_back", self.broker)
        after = producer("shop")
        self.assertNotEqual(after.producer_id, before.producer_id)
        self.assertGreater(after.epoch, before.epoch)  # The id's row has outlasted the cut.
        self.assertEqual((after.send("t", [b"after"]), after.commit()), (0, 0))
        reader = kafka.Reader(self.broker.address())
        self.addCleanup(reader.close)
        wait_for(lambda: reader.values("t"), equals=[b"before", b"after"])


class OpenFiles(harness.Test):
    def test_segments_are_closed_and_a_log_outlives_a_limit_of_open_files(self):
        broker = harness.Broker(config="[io]\nsegment_bytes = 33554432\n",
                                wrapper=["prlimit", "--nofile=80:80"]).start()
        self.addCleanup(broker.kill)
        blob = os.urandom(1 << 20) * 15
        with broker.client() as client:
            topic = client.create("t")["id"]
            for _ in range(44):  # 22 segments
                client.ingest(blob, topic)
            # The last one that was full may still be closing.
            wait_for(lambda: self.open_segments(broker), lambda count: count <= 18, seconds=50)
            self.assertEqual(client.fetch(topic, 0, 100)[1], blob[:100])
            # Clients take the rest: what has to be opened waits, and is not given up.
            taken = []
            try:
                for _ in range(80):
                    taken.append(broker.client(timeout=5))
            except (OSError, lwp.Closed):
                pass
            for _ in range(4):
                try:
                    client.ingest(blob, topic, timeout=2)
                except (lwp.Refused, OSError, lwp.Closed):
                    break
            for each in taken:
                each.close()
        wait_for(lambda: self.takes_one(broker, topic), seconds=300, every=0.5)
        self.assertNotIn("log_fenced", broker.log())

    def open_segments(self, broker):
        open_now = []
        for each in os.scandir(f"/proc/{broker.process.pid}/fd"):
            with contextlib.suppress(FileNotFoundError):  # The node has just closed this file.
                open_now.append(os.readlink(each.path))
        return sum(path.endswith(".lnc") for path in open_now)

    def takes_one(self, broker, topic):
        try:
            with broker.client() as client:
                client.ingest(b"x", topic, timeout=10)
            return True
        except (lwp.Refused, lwp.Closed, OSError):
            return False

    def test_the_soft_limit_of_open_files_is_raised(self):
        broker = harness.Broker(wrapper=["prlimit", "--nofile=64:500"]).start()
        self.addCleanup(broker.kill)
        told = subprocess.run(["prlimit", "--nofile", "--noheadings", "--output=SOFT",
                               f"--pid={broker.process.pid}"], capture_output=True, check=True)
        self.assertEqual(int(told.stdout), 500)


if __name__ == "__main__":
    harness.main()
