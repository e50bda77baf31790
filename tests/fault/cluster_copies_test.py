"""Copies of a log that a node misses out on for a while, and has again: because its disk took none or
damaged them, or because they were elsewhere. And what is read while all disks are full, or the others
away.

    cluster_copies_test.py <bindir>
"""

import glob
import os
import pathlib
import shutil
import signal
import struct
import time

from tests.fault import dropfs
from tests.system.lib import clusters, harness, lwp


class Copies(clusters.Test):
    def start(self, **how):
        self.cluster = clusters.Cluster(3, **how)
        self.addCleanup(self.cluster.kill)
        self.cluster.start()

    def wait_copy(self, topic, node, seconds=20):
        """Until the node has all of the topic, a record more than before."""
        told = self.lnc("--json", "produce", "--topic", topic, "--idempotent", "--data", "one more")
        end = told.json_lines()[0]["end_offset"]
        self.wait_row(topic, lambda row: row["end"] >= end and (row.get("leader") == node or any(
            lag["node"] == node and lag["batches"] == 0 for lag in row["lag"])), seconds)


class Refused(Copies):
    def test_a_disk_that_takes_no_new_copy_has_it_when_it_does(self):
        disk = dropfs.DropFs()
        self.addCleanup(disk.close)
        self.start(each=lambda number: {"data_dir": os.path.join(disk.path, "data")}
                   if number == 3 else {})
        for trouble in ("ENOSPC", "EIO"):
            topic = "late-" + trouble
            disk.fail("mkdir", trouble, f"*{topic}*")
            self.lnc("topic", "create", topic)
            self.lnc("produce", "--topic", topic, "--data", "without the third")
            self.assertTrue(harness.wait_until(lambda topic=topic: any(
                "event=no_space_for_log" in line and topic in line
                for line in self.cluster[3].log().splitlines())))
            disk.clear()
            self.wait_copy(topic, 3)
            self.cluster.restart([3])
            self.wait_copy(topic, 3)


class Full(Copies):
    def test_a_topic_is_read_while_all_disks_are_full(self):
        disks = {number: dropfs.DropFs() for number in (1, 2, 3)}
        for disk in disks.values():
            self.addCleanup(disk.close)
        # Another leader could not write the beginning of its term.
        self.start(each=lambda number: {"data_dir": os.path.join(disks[number].path, "data"),
                                        "env": harness.WITHOUT_WAL},
                   more="election_ms = 4000\n" + clusters.SMALL_NODES)
        self.lnc("topic", "create", "full")
        (told,) = self.lnc("--json", "produce", "--topic", "full", "--data", "before").json_lines()
        # A handback to the preferred leader must not be under way when the disks become full.
        self.wait_row("full", lambda row: row["end"] >= told["end_offset"] and
                      row.get("leader") in row["replicas"][:1])
        self.cluster.wait_whole()
        for disk in disks.values():
            for deed in ("write", "fallocate"):
                disk.fail(deed, "ENOSPC", "*segments/full/*")
        refused = harness.lnc("--timeout", "3s", "produce", "--topic", "full", "--data", "too much",
                              server=self.cluster.servers)
        self.assertNotEqual(refused.code, 0)
        began = time.monotonic()
        while time.monotonic() - began < 15:  # for longer than it takes to hand the log round
            self.assertEqual(self.lnc("--timeout", "3s", "consume", "--topic", "full",
                                      "-n", "1").text, "before\n")
        for disk in disks.values():
            disk.clear()
        self.assertTrue(harness.wait_until(lambda: harness.lnc(
            "--timeout", "3s", "produce", "--topic", "full", "--data", "after",
            server=self.cluster.servers).code == 0, 20, 0.5))
        self.assertIn("after", self.lnc("consume", "--topic", "full").lines())


class Gone(Copies):
    def test_what_was_deleted_while_a_node_was_down_goes_into_its_quarantine(self):
        self.start()
        for topic in ("kept", "gone"):
            self.lnc("topic", "create", topic)
            self.lnc("produce", "--topic", topic, "--data", topic)
            # A report from before the record shows no lag, even if node 3 has no files yet.
            self.wait_row(topic, lambda row: row["end"] > 0)
        self.cluster.wait_whole()
        node = self.cluster[3]
        segments = os.path.join(node.data_dir, "segments")
        node.kill()
        self.lnc("topic", "delete", "gone", "--yes")
        # In a new term the node reads of the deletion before it opens anything.
        self.cluster.restart([self.cluster.wait_leader(clusters.META).number])
        node.start()
        self.assertTrue(harness.wait_until(
            lambda: not os.path.exists(os.path.join(segments, "gone"))))
        self.assertEqual(os.listdir(os.path.join(node.data_dir, "quarantine")), ["topic-gone-0"])
        self.assertTrue(os.path.exists(os.path.join(segments, "kept", "0")))


class Unmounted(Copies):
    def test_the_only_copy_on_a_disk_that_returns_is_kept(self):
        self.start()
        self.lnc("topic", "create", "only", "--replicas", "1")
        self.lnc("produce", "--topic", "only", "--idempotent", "--data", "irreplaceable")
        number = self.wait_row("only", lambda row: row.get("leader"))["leader"]
        node, disk = self.cluster[number], os.path.join(harness.temp_dir(), "disk")
        self.cluster.stop([number])
        os.rename(node.data_dir, disk)
        self.cluster.start([number])
        self.wait_row("only", lambda row: row.get("leader") and number not in row["replicas"], 60)
        self.cluster.stop([number])
        shutil.rmtree(node.data_dir)
        os.rename(disk, node.data_dir)
        self.cluster.start([number])
        self.assertTrue(harness.wait_until(
            lambda: not os.path.exists(os.path.join(node.data_dir, "segments", "only", "0")), 60))
        kept = pathlib.Path(node.data_dir, "quarantine").rglob("*.lnc")
        self.assertTrue(any(b"irreplaceable" in each.read_bytes() for each in kept))


class Moved(Copies):
    def move(self, topic, nodes):
        """The command fails while the leader of __meta changes, as after a restart or a stall."""
        self.assertTrue(harness.wait_until(
            lambda: self.cluster[1].lnc("cluster", "move", topic, nodes).code == 0, 60, 0.2))

    def test_a_copy_that_went_and_came_back_is_one_after_a_restart(self):
        self.start(more=clusters.PATIENT)  # An election would interrupt the leadership, too.
        self.lnc("topic", "create", "moved", "--replicas", "2")
        row = self.wait_row("moved", lambda row: len(row["voters"]) == 2 and row.get("leader"))
        leader = row["leader"]
        follower = next(node for node in row["voters"] if node != leader)
        other = 6 - leader - follower
        for second in (other, follower):
            self.lnc("cluster", "move", "moved", f"{leader},{second}")
            self.assertTrue(self.row("moved").get("leader"))  # it goes on leading meanwhile
            self.wait_row("moved", lambda row, second=second: row.get("leader") == leader and
                          sorted(row["voters"]) == sorted((leader, second)))
            # A replica that returns before its deletion would wait for three election timeouts.
            left = os.path.join(self.cluster[6 - leader - second].data_dir, "segments", "moved")
            self.assertTrue(harness.wait_until(lambda left=left: not os.path.exists(left), 30))
        self.cluster.restart([follower])
        self.wait_copy("moved", follower)

    def test_a_replica_returns_after_a_crash_and_is_rebuilt_if_it_returns_corrupted(self):
        self.start()
        self.lnc("topic", "create", "back", "--replicas", "2")
        self.lnc("produce", "--topic", "back", "--idempotent", "--data", "first")
        row = self.wait_row("back", lambda row: len(row["voters"]) == 2)
        stays, moves = row["replicas"]
        node = self.cluster[moves]
        directory = os.path.join(node.data_dir, "segments", "back")
        extents = os.path.join(node.data_dir, "extents")

        def move_to(second):
            self.move("back", f"{stays},{second}")
            self.wait_row("back", lambda row: row.get("replicas") == [stays, second] and
                          sorted(row["voters"]) == sorted((stays, second)), 60)

        def move_away():
            move_to(6 - stays - moves)
            self.assertTrue(harness.wait_until(lambda: not os.path.exists(directory), 30, 0.01))

        def read_extents():
            with open(extents, "rb") as file:
                data = file.read()
            return data, [log for (log,) in struct.iter_unpack("<I52x", data[24:-4])]

        self.wait_copy("back", moves)
        self.assertEqual(node.stop(), 0)  # Now the file has the end of the replica.
        old_files = shutil.copytree(directory, os.path.join(node.data_dir, "old files"))
        node.start()
        old_extents, logs = read_extents()
        self.assertIn(row["log"], logs)
        move_away()
        node.kill()
        self.assertNotIn(row["log"], read_extents()[1])
        with open(extents, "wb") as file:  # A full disk or an earlier version leaves this file.
            file.write(old_extents)
        node.start()
        move_to(moves)
        self.assertNotIn("event=log_damaged", node.log())

        # The node has forgotten the terms of the old files, so they open as a corrupted learner.
        move_away()
        os.rename(old_files, directory)
        move_to(moves)
        self.assert_logged("event=damaged_replica_quarantined", node)
        self.assertEqual(self.lnc("consume", "--topic", "back").lines(), ["first", "one more"])

    def test_a_replica_that_its_node_has_yet_to_delete_gets_no_vote(self):
        disk = dropfs.DropFs()
        self.addCleanup(disk.close)
        self.start(each=lambda number: {"data_dir": os.path.join(disk.path, "data"),
                                        "env": harness.WITHOUT_WAL} if number == 3 else {})
        self.lnc("topic", "create", "late", "--replicas", "2")
        self.lnc("produce", "--topic", "late", "--idempotent", "--data", "first")
        self.move("late", "1,3")
        self.wait_row("late", lambda row: row.get("leader") == 1 and row["voters"] == [1, 3], 60)
        self.wait_copy("late", 3)
        # Node 3 reads no further entry of __meta, but its replica of the topic still answers.
        disk.fail("write", "ENOSPC", "*segments/__meta/*")
        self.move("late", "1,2")
        self.wait_row("late", lambda row: row["voters"] == [1, 2], 60)
        self.move("late", "1,3")
        row = self.wait_row("late", lambda row: 3 in row["voters"] or (
            row.get("learners") and "event=replica_return_delayed" in self.cluster[3].log()), 60)
        self.assertEqual(row["voters"], [1, 2])
        disk.clear()
        self.wait_row("late", lambda row: row["voters"] == [1, 3], 60)
        self.wait_copy("late", 3)
        self.assertEqual(self.lnc("consume", "--topic", "late").lines(),
                         ["first", "one more", "one more"])


class Lost(Copies):
    """One of two copies: the other has everything, and no majority."""

    def setUp(self):
        self.start()
        self.lnc("topic", "create", "pair", "--replicas", "2")
        self.text = "".join(f"record {number} of a pair\n" for number in range(5000))
        (told,) = self.lnc("--json", "produce", "--topic", "pair", "--idempotent",
                           stdin=self.text.encode()).json_lines()
        row = self.wait_row("pair", lambda row: len(row["voters"]) == 2 and row.get("leader") and
                            row["end"] >= told["end_offset"])
        self.gone = row["leader"]
        self.left = next(node for node in row["voters"] if node != self.gone)
        self.third = 6 - self.gone - self.left
        self.go_on = ("cluster", "move", "pair", f"{self.left},{self.third}", "--lost", str(self.gone))

    def wait_stuck(self):
        self.wait_row("pair", lambda row: not row.get("leader"))

        def stuck():  # While __meta elects its leader, the status has no partitions at all.
            text = self.lnc("cluster", "status").text
            return "no leader: pair/0" in text and text

        status = harness.wait_until(stuck, 20, 0.2)
        self.assertTrue(status, "the status does not name the partition")
        self.assertRegex(status, r"no leader: pair/0.*\n  start node \d")  # Most nodes return.

    def test_a_log_goes_on_without_a_copy_that_is_gone_for_good(self):
        self.assertIn("is connected", self.lnc(*self.go_on, code=1).errors)
        self.cluster.kill([self.gone])
        self.cluster.wipe(self.gone)
        self.wait_stuck()
        self.cluster.launch([self.gone])  # Its empty directory shows that the replica is lost.
        self.assertTrue(harness.wait_until(
            lambda: f"--lost {self.gone}" in self.lnc("cluster", "status").text, 20, 0.5))
        self.lnc(*self.go_on, "--wait")
        self.lnc(*self.go_on)  # as when the first answer was lost
        self.assertEqual(self.lnc("consume", "--topic", "pair").text, self.text)
        # No group counts on the lost node's vote any more: it is let in, with nothing.
        self.cluster.wait_ready([self.gone])
        self.wait_copy("pair", self.third)

    def test_a_leader_without_followers_is_none(self):
        self.cluster.kill([self.left])  # the other runs, and cannot lead
        self.wait_stuck()

    def test_a_copy_that_turns_up_after_all_is_set_aside(self):
        self.cluster.kill([self.gone])
        self.wait_stuck()
        self.lnc(*self.go_on, "--wait")
        self.cluster.start([self.gone])
        node = self.cluster[self.gone]
        self.assertTrue(harness.wait_until(
            lambda: glob.glob(os.path.join(node.data_dir, "quarantine", "**", "*.lnc"), recursive=True)))
        self.assertEqual(node.lnc("consume", "--topic", "pair").text, self.text)


class Alone(Copies):
    def test_a_leader_that_lost_the_others_does_not_say_that_there_is_no_more(self):
        self.start()
        self.lnc("topic", "create", "asked")
        self.lnc("produce", "--topic", "asked", "--data", "before")
        # Reports come every second: this one has the record.
        row = self.wait_row("asked", lambda row: row.get("leader") and row["end"] > 0)
        others = [node for node in self.cluster if node.number != row["leader"]]
        with self.cluster[row["leader"]].client() as client:
            ask = lwp.fetch_payload(row["log"], row["end"], 1 << 20)
            self.assertEqual(client.command(lwp.FETCH, ask).code, lwp.FETCH_RESPONSE)
            for node in others:
                harness.freeze(node.process)
            try:  # by now they might have gone on without it
                with self.assertRaises(lwp.Refused):
                    client.command(lwp.FETCH, ask)
            finally:
                for node in others:
                    node.process.send_signal(signal.SIGCONT)


class Damaged(Copies):
    def damage_leader(self):
        """Returns the preferred leader of the topic "hurt", and the text of its records."""
        self.start()
        self.lnc("topic", "create", "hurt")
        text = "".join(f"record {number} of a log\n" for number in range(20_000))
        self.lnc("produce", "--topic", "hurt", "--idempotent", stdin=text.encode())
        self.cluster.wait_whole()
        # Only the preferred leader gets the log back after its restart, and serves the reads.
        row = self.wait_row("hurt", lambda row: row.get("leader") and
                            row["leader"] == row["replicas"][0])
        node = self.cluster[row["leader"]]
        self.assertEqual(node.stop(), 0)
        path = max((path for path in node.segments() if "/hurt/" in path), key=os.path.getsize)
        with open(path, "r+b") as file:
            file.seek(200_000)
            file.write(b"\xa5" * 4096)
        node.start()
        return node, text

    def test_a_new_disk_is_filled_although_the_leader_has_a_damaged_batch(self):
        node, text = self.damage_leader()
        self.wait_row("hurt", lambda row: row.get("leader") == node.number, 60)
        other = node.number % 3 + 1
        self.cluster.kill([other])
        self.cluster.wipe(other)
        self.cluster.launch([other])
        self.assertTrue(harness.wait_until(
            lambda: "event=damaged_replica_quarantined" in node.log(), 90))
        self.cluster.wait_ready([other])
        self.cluster.wait_whole()
        self.assertEqual(node.lnc("consume", "--topic", "hurt").text, text)

    def test_a_damaged_copy_is_replaced(self):
        node, text = self.damage_leader()

        def replaced():  # who reads notices the damage, once the node leads again
            self.lnc("--timeout", "3s", "consume", "--topic", "hurt", code=None)
            return any("event=damaged_replica_replaced" in each.log() for each in self.cluster)

        self.assertTrue(harness.wait_until(replaced, 40, 0.5))
        self.assertTrue(harness.wait_until(
            lambda: "event=damaged_replica_quarantined" in node.log(), 30))
        self.cluster.wait_whole()
        self.assertEqual(node.lnc("consume", "--topic", "hurt").text, text)

    def test_a_copy_whose_files_another_program_deleted_is_replaced(self):
        self.start()
        self.lnc("topic", "create", "lost")
        text = "".join(f"record {number} of a log\n" for number in range(20_000))
        self.lnc("produce", "--topic", "lost", "--idempotent", stdin=text.encode())
        self.cluster.wait_whole()
        node = self.cluster[self.wait_row("lost", lambda row: row.get("leader"))["leader"]]
        self.assertEqual(node.stop(), 0)
        shutil.rmtree(os.path.join(node.data_dir, "segments", "lost"))
        node.start()
        self.assertTrue(harness.wait_until(lambda: any(
            "event=damaged_replica_replaced" in each.log() for each in self.cluster), 40, 0.5))
        self.cluster.wait_whole()
        self.assertEqual(node.lnc("consume", "--topic", "lost").text, text)


if __name__ == "__main__":
    harness.main()
