"""A serving lane never waits for the disk of the data directory, with io_uring and with epoll.

    lane_disk_test.py <bindir> [TestClass[.test_name] ...]

The classes Hang* need the right to mount, and the others the right to trace a process."""

import concurrent.futures
import contextlib
import glob
import os
import re
import signal
import struct
import threading
import time

from tests.kafka import raw, topic_requests
from tests.kafka.differ.records import batch
from tests.system.lib import disk_work, harness, lwp, s3_server
from tests.system.lib.disk_work import MIB, DiskWork, RollingTopic
from tests.system.lib.hanging_disk import HangingDisk
from tests.system.lib.system_calls import Trace
from tests.system.lib.tiered_sites import TieredSite, TieredTopic
from tests.system.lib.waiting import wait_for

API_VERSIONS, NOT_LEADER_OR_FOLLOWER = 18, 6
RECENT_BATCHES = 8192  # An active index drops the pages before so many batches from memory.
HANG_SECONDS, RESPONSE_SECONDS = 1.6, 1.0
DELAY_SECONDS = 30  # Such a delay ends early, with the trace.


class Lanes(harness.Test):
    EPOLL = False

    def start(self, nodes=1, remote="", data_dir=None, **env):
        self.site = TieredSite(remote, nodes, {
            "LANCE_IO_BACKEND": "pwritev" if self.EPOLL else "auto",
            "LANCE_IO_TAIL_CACHE_BYTES": "1MiB", "LANCE_GROUPS_PARTITIONS": "1"} | env)
        self.addCleanup(self.site.kill)
        self.cluster, self.node = self.site.cluster, self.site.cluster[1]
        self.node.data_dir = os.path.realpath(data_dir or self.node.data_dir)
        self.site.start()
        self.assert_logged("backend=", self.node)
        if "event=io_uring_not_used" in self.node.log():
            self.skipTest("no io_uring here")


class Calls(Lanes):
    """strace sees neither page faults nor the work within io_uring_enter: class Hang has these."""

    def setUp(self):
        self.calls = []

    @contextlib.contextmanager
    def traced(self):
        with Trace(self.node, "trace=%file,%desc,munmap", "verbose=none") as trace:
            yield
        self.calls += trace.calls()

    def assert_only_other_threads_use_files(self, *patterns):
        """Each pattern must match a call of another thread, or the trace would prove nothing."""
        of_lanes = [each for each in self.calls if each.thread.startswith("lance-lane")]
        waiting = "epoll_" if self.EPOLL else "io_uring_enter"
        self.assertTrue(any(each.name.startswith(waiting) for each in of_lanes), waiting)
        if found := [each for each in of_lanes if self.node.data_dir in each.text]:
            kinds = {re.sub(r"0x\w+|\d+", "", each.text): each.text for each in found}
            self.fail(f"{len(found)} calls of lanes, such as:\n" + "\n".join(kinds.values()))
        others = "\n".join(each.text for each in self.calls if self.node.data_dir in each.text)
        self.assertEqual([each for each in patterns if not re.search(f"(?m)^{each}", others)], [])

    def write_and_compact(self, work):
        work.write_history()
        for _ in range(2):
            work.update_table()
            work.table.wait_clean()
            work.verify_table()
        work.limited.write(2 * disk_work.SEGMENT_RECORDS)
        wait_for(lambda: self.site.start_of(work.limited.name) or work.limited.write(1),
                 what="retention has deleted a segment", every=0.3)
        oldest = f"{self.node.data_dir}/segments/{work.limited.name}/0/{1:020}_*"
        wait_for(lambda: glob.glob(oldest), equals=[])

    def read(self, work):
        work.history.verify_lookups()
        work.history.verify()
        work.verify_table()

    def delete(self, work):
        start, oldest = work.history.end - 200, min(work.history.segments(self.node))
        self.site.trim(work.history.name, start)
        work.history.verify(start)
        wait_for(lambda: not os.path.exists(oldest))
        for name in work.names:
            self.site.lnc("topic", "delete", name, "--yes")
            wait_for(lambda name=name: not os.path.exists(f"{self.node.data_dir}/segments/{name}"))

    def test_one_node(self):
        self.start()
        with self.traced():
            work = DiskWork(self.site)
            self.write_and_compact(work)
            work.history.write(RECENT_BATCHES, 10)
            work.history.verify_lookups()
        self.node.restart()
        with self.traced():
            self.read(work)
            self.delete(work)
        self.assert_only_other_threads_use_files(
            r"open.*\.lnc", r"close.*\.lnc", r"unlink.*/limited", r"rename.*/compacted/",
            r"munmap.*\.idx", r"pread.*/history-1/0/[^-]*\.idx")

    def test_a_leader_and_follower(self):
        self.start(3)
        with self.traced():
            led, followed = DiskWork(self.site), DiskWork(self.site, leader=2)
            self.write_and_compact(followed)
            harness.freeze(self.node.process)
            followed.limited.write(disk_work.SEGMENT_RECORDS)
            self.node.process.send_signal(signal.SIGCONT)
            self.cluster.stop([3])
            self.write_and_compact(led)
        self.node.restart()
        with self.traced():
            for name in led.names:
                self.site.lead(name, 1)
            self.cluster.start([3]).wait_whole()  # Node 3 catches up from cold files.
            self.read(led)
            self.delete(led)
            self.delete(followed)
        self.assert_only_other_threads_use_files(
            r"close.*\.lnc", r"unlink.*/limited-1", r"unlink.*/limited-2", r"munmap.*\.idx")

    def test_tiered_storage(self):
        self.start(remote=self.enterContext(s3_server.Server()).section())
        with self.traced():
            topic = TieredTopic(self.site, "tiered").create().write().wait_freed().verify()
        self.node.restart()
        with self.traced():
            self.assertEqual(self.site.committed.end(topic.name, 0, 1), 0)
            topic.verify()
            self.site.trim(topic.name, 10)
            self.site.lnc("topic", "delete", topic.name, "--yes")
            wait_for(lambda: not os.path.exists(f"{self.node.data_dir}/segments/{topic.name}"))
        self.assert_only_other_threads_use_files(r"unlink.*/tiered/", r"open.*cache")


class Delays(Lanes):
    def commit_during_slow(self, calls):
        """No connection ends meanwhile, because strace would delay the close of its socket too."""
        self.start()
        limited, old = RollingTopic(self.site, "limited", 6 * MIB), RollingTopic(self.site, "old")
        old.roll()
        limited.roll()
        writer = self.enterContext(self.node.client(timeout=DELAY_SECONDS / 2))
        admin = self.enterContext(self.node.client())
        writer.keepalive()
        admin.keepalive()
        closed = limited.segments(self.node)

        def write():
            limited.write_on(writer)
            closed.update(limited.segments(self.node))
            return len(closed)

        with Trace(self.node, f"trace={calls}",
                   f"inject={calls}:delay_enter={DELAY_SECONDS}s") as trace:
            admin.send(lwp.control(lwp.DELETE_TOPIC, struct.pack("<I", old.log)))
            try:
                wait_for(lambda: write() and any(
                    re.search("/(segments|trash)/", each.text) for each in trace.calls()),
                    seconds=DELAY_SECONDS, what="a call is delayed")
                wanted = len(closed) + 3
                wait_for(write, lambda count: count >= wanted, every=0.05,
                         seconds=DELAY_SECONDS / 2, what="three more segments have ended")
            except (AssertionError, OSError) as error:
                self.fail("\n".join([repr(error), *map(str, trace.calls())]))
        self.assertEqual(admin.receive().json(), {"deleted": old.log})
        wait_for(lambda: len(limited.segments(self.node)) <= 1 and not old.segments(self.node))

    def test_a_slow_close_delays_no_commit(self):
        self.commit_during_slow("close")

    def test_a_slow_unlink_delays_no_commit(self):
        self.commit_during_slow("/^unlink")


class Hang(Lanes):
    def lane_stacks(self):
        return harness.run("sh", "-c", "grep -l lance-lane */comm | sed s/comm/stack/ | xargs cat",
                           cwd=f"/proc/{self.node.process.pid}/task").text

    def assert_responds(self, threads, topic):
        """Each request has a new connection, so all lanes get some."""
        def ask():
            address = self.node.client_address
            return *raw.ask(address, API_VERSIONS, 0, b"").take("h"), raw.leader(address, topic)[0]

        end = time.monotonic() + HANG_SECONDS
        while time.monotonic() < end:
            try:
                self.assertEqual(threads.submit(ask).result(RESPONSE_SECONDS), (0, 1))
            except TimeoutError:
                self.fail(f"no response; the lanes are in:\n{self.lane_stacks()}")
            time.sleep(0.05)

    def test_a_node_responds_while_its_disk_hangs(self):
        disk = HangingDisk(self.enterContext(contextlib.ExitStack()))
        self.start(data_dir=os.path.join(disk.root, "data"))
        work, kept = DiskWork(self.site), RollingTopic(self.site, "kept")
        work.write_history()
        work.update_table()
        work.table.wait_clean()
        self.node.restart()
        disk.drop_caches()
        threads = self.enterContext(concurrent.futures.ThreadPoolExecutor(8))
        done = threading.Event()
        self.addCleanup(done.set)

        def repeat(step):
            while not done.wait(0.05):
                step()

        with disk.hang():
            cold = [threads.submit(each) for each in (
                work.history.verify_lookups, work.table.records,
                lambda: self.site.records(work.history.name))]
            loads = [threads.submit(repeat, each) for each in (
                work.update_table, lambda: work.limited.write(1), lambda: kept.write(2, 100))]
            self.assert_responds(threads, work.history.name)
            self.assertFalse(any(each.done() for each in cold), "a read has needed no disk")
        for each in cold:
            each.result()

        # The next hangs begin just after a roll, a deletion by retention, and a step of compaction.
        compacted = f"{self.node.data_dir}/segments/{work.table.name}/0/compacted"
        for state in (lambda: work.limited.segments(self.node),
                      lambda: self.site.start_of(work.limited.name), lambda: os.listdir(compacted)):
            disk.drop_caches()
            wait_for(state, state().__ne__, every=0.005, show=lambda: loads)
            with disk.hang():
                read = threads.submit(work.history.verify)
                self.assert_responds(threads, work.history.name)
            read.result()
        done.set()
        for each in loads:
            each.result()
        work.table.wait_clean()
        work.verify_table()
        kept.verify()
        self.site.lnc("topic", "set", work.limited.name, "--max-bytes", "1GB")
        work.limited.write(1)
        work.limited.verify(self.site.start_of(work.limited.name))


class HangAtLeaderChange(Lanes):
    def test_a_node_that_cannot_save_a_term_sends_producers_to_the_new_leader(self):
        disk = HangingDisk(self.enterContext(contextlib.ExitStack()))
        self.start(3, data_dir=os.path.join(disk.root, "data"), LANCE_CLUSTER_ELECTION_MS="2000")
        topic = RollingTopic(self.site, "moved")
        topic.write(1, 100)
        self.cluster.wait_whole()
        own, other = self.node.client_address, self.cluster[2].client_address
        harness.freeze(self.node.process)
        wait_for(lambda: raw.leader(other, topic.name)[0] in (2, 3), what="another node leads")
        with disk.hang():
            self.node.process.send_signal(signal.SIGCONT)
            wait_for(lambda: raw.leader(own, topic.name) == raw.leader(other, topic.name),
                     what="node 1 names the new leader")
            error, *_ = topic_requests.produce(own, topic.name, batch([b"value"], 0))
            self.assertEqual(error, NOT_LEADER_OR_FOLLOWER)
            topic.write(1, 100)  # Node 1 forwards LWP.


class HangOfAWrite(Lanes):
    def test_a_write_that_waits_for_the_disk_is_a_stall_also_after_a_pause(self):
        disk = HangingDisk(self.enterContext(contextlib.ExitStack()))
        self.start(data_dir=os.path.join(disk.root, "data"))
        topic = RollingTopic(self.site, "waiting")
        topic.write(1, 100)
        time.sleep(2.5)  # The shard stops watching a partition for which no producer waits.
        threads = self.enterContext(concurrent.futures.ThreadPoolExecutor(1))
        with disk.hang():
            written = threads.submit(topic_requests.produce, self.node.client_address, topic.name,
                                     batch([b"value"], 0))
            self.node.wait_metric("lance_stall_seconds", 12, 30, cause="disk_writes")
        self.assertEqual(written.result()[0], 0)
        self.assert_logged("event=stall_ended cause=disk_writes", self.node)


class CallsWithEpoll(Calls):
    EPOLL = True


class DelaysWithEpoll(Delays):
    EPOLL = True


class HangWithEpoll(Hang):
    EPOLL = True


if __name__ == "__main__":
    harness.main()
