"""A source gives bad answers, loses records, or moves. Health says so, and the remedy helps.

    mirror_faults_test.py <bindir> [TestClass[.test_name] ...]"""

import os
import shutil
import struct

from tests.kafka import raw
from tests.kafka.mirror_relay import FETCH, METADATA, Relay, unaltered
from tests.kafka.mirror_sites import NOT_STORED, Endpoint, Site, require_same
from tests.system.lib import clusters, harness, keyed_topic
from tests.system.lib.mirror_pair import Pair, numbered
from tests.system.lib.waiting import wait_for

BYTES_BEFORE_VALUE = 67  # The only record of a batch has its value here, if it has no key.
# Each fault has a place in a batch, the bytes that are put there, and the causes that may be named.
FAULTS = {
    "checksum": (BYTES_BEFORE_VALUE, b"?", {"corrupt_batch"}),
    "magic": (16, b"\1", {"old_format"}),
    "huge": (8, struct.pack(">i", 1 << 30), {"batch_too_large"}),
    "negative": (8, struct.pack(">i", -5), {"bad_answer", "corrupt_batch"}),
}


def poison(fault):
    return f"poison {fault}".encode()


def with_bad_batches(key, frame):
    for fault, (place, wrong, _) in FAULTS.items():
        if key == FETCH and poison(fault) in frame:
            at = frame.index(poison(fault)) - BYTES_BEFORE_VALUE + place
            frame = frame[:at] + wrong + frame[at + len(wrong):]
    return frame


class Sites(harness.Test):
    def started(self, **options):
        site = Site(**options)
        self.addCleanup(site.kill)
        return site.start()


class BadAnswers(Sites):
    """The mirror reaches its source through a relay."""

    def setUp(self):
        self.relay = Relay()
        self.addCleanup(self.relay.close)
        self.source, self.site = self.started(advertised=self.relay.address), self.started()
        self.relay.lead_to(self.source.node)
        for topic in ("good", *FAULTS):
            self.source.create(topic)
            self.source.write(topic, numbered(0, 3))
        self.site.lnc("mirror", "create", "old", "--from", self.relay.address, "--topics", "*")
        self.site.wait_copied("old")

    def test_a_bad_batch_stops_only_its_topic(self):
        self.relay.alter = with_bad_batches
        for fault in FAULTS:
            self.source.write(fault, [poison(fault)])
        for fault, (_, _, causes) in FAULTS.items():
            status = self.site.wait_state("old", fault, "stopped")
            self.assertIn(status["trouble"]["cause"], causes, fault)
            self.assertEqual(self.site.values(fault), numbered(0, 3))
        self.source.write("good", numbered(3, 3))
        self.site.wait_copied("old", "good")
        self.assertEqual(require_same(self.source, self.site, "good"), 2)
        self.assertEqual(self.site.refusal("magic"), NOT_STORED)
        self.assertIn("magic", self.site.refused("mirror", "status", "old", "magic", "--wait"))
        self.site.wait_problem("mirror_stopped")
        self.assert_logged("event=mirror_topic_stopped", self.site.cluster[1])

        self.site.operate("failover", "old", *FAULTS)
        self.assertEqual(self.site.write("magic", [b"local"]), 3)
        self.site.wait_problem("mirror_stopped", present=False)

    def test_broken_answers_pause_the_copy_in_bounded_memory(self):
        def framed(body):
            return struct.pack(">i", len(body)) + body

        longest_array = b"\xff\xff\xff\xff\x07"
        before = self.site.cluster[1].rss()
        for number, broken in enumerate((
                lambda frame: struct.pack(">i", 0x7FFF_FFFF) + frame[4:],
                lambda frame: framed(frame[4:20]),
                lambda frame: framed(frame[4:13] + longest_array * 8))):
            self.relay.alter = lambda key, frame, broken=broken: (
                broken(frame) if key in (FETCH, METADATA) else frame)
            self.site.wait_link("old", lambda each: each["facts"]["trouble"]["cause"] != "none")
            self.source.write("good", numbered(3 + number, 1))
            self.assertLess(self.site.cluster[1].rss(), before + 256 * harness.MIB)
            self.relay.alter = unaltered
            self.relay.lead_to(self.source.node)
            self.site.wait_copied("old")
            self.site.wait_link("old", lambda each: each["facts"]["trouble"]["cause"] == "none")
        self.assertEqual(require_same(self.source, self.site, "good"), 4)

    def test_another_cluster_at_the_address_is_not_copied(self):
        other = self.started(advertised=self.relay.address)
        other.create("good")
        other.write("good", [b"foreign"] * 9)
        self.relay.lead_to(other.node)
        self.site.wait_link("old",
                            lambda each: each["facts"]["trouble"]["cause"] == "other_cluster")

        self.relay.lead_to(self.source.node)
        self.source.write("good", numbered(3, 1))
        self.site.wait_copied("old")
        self.assertEqual(self.site.values("good"), numbered(0, 4))


class Losses(Pair):
    def test_retention_overtakes_the_copy(self):
        self.fill()
        self.follow()
        self.site.kill()
        for first in (10, 20):
            self.source.write(self.name, numbered(first, 10))
        self.source.trim(self.name, 20)
        self.site.start().wait_copied(self.name)
        self.assert_same()
        row = self.site.wait_topic(self.name, self.name, lambda each: each["row"]["gaps"])["row"]
        self.assertEqual([(each["from"], each["to"]) for each in row["gaps"]], [(10, 20)])
        self.assertEqual(row["gap_offsets"], 10)
        self.assert_metric(self.site.cluster[1], "lance_mirror_gap_records_total", 10,
                           link=self.name)
        self.site.wait_problem("mirror_gap")

    def test_a_topic_that_is_created_again_stops_until_a_recopy(self):
        self.fill()
        self.follow()
        epoch = self.site.describe(self.name)[2]
        self.source.lnc("topic", "delete", self.name, "--yes")
        self.source.create(self.name)
        self.source.write(self.name, [b"new"] * 20)
        status = self.site.wait_state(self.name, self.name, "stopped")
        self.assertEqual(status["trouble"]["cause"], "recreated")
        self.assertIn("lnc mirror recopy", self.site.lnc("mirror", "status", self.name,
                                                         code=None).text)
        self.site.wait_problem("mirror_stopped")
        self.assertEqual(self.site.values(self.name), numbered(0, 10))

        self.assertEqual(self.operate("recopy")["row"]["state"], "following")
        self.site.wait_copied(self.name)
        self.assert_same()
        _, uuid, new_epoch = self.site.describe(self.name)
        self.assertEqual(uuid, self.source.describe(self.name)[1])
        self.assertGreater(new_epoch, epoch)
        self.site.wait_problem("mirror_stopped", present=False)

    def test_a_truncated_source_deletes_nothing_here(self):
        self.fill()
        node, saved = self.source.cluster[1], os.path.join(self.source.directory, "saved")
        node.stop()
        self.assertEqual(harness.run("cp", "-a", "--sparse=always", node.data_dir, saved).code, 0)
        self.source.start().write(self.name, numbered(10, 5))
        self.follow()
        self.site.commit(group := self.name + "-readers", self.name, 14)
        epoch = self.site.describe(self.name)[2]

        self.source.kill()
        shutil.rmtree(node.data_dir)
        os.rename(saved, node.data_dir)
        self.source.start()
        status = self.site.wait_state(self.name, self.name, "stopped")
        self.assertEqual(status["trouble"]["cause"], "truncated")
        self.assertEqual(self.site.values(self.name), numbered(0, 15))

        self.source.write(self.name, [b"instead"] * 8)
        self.operate("recopy")
        self.site.wait_copied(self.name)
        self.assert_same()
        self.assertEqual(self.site.position(group, self.name)[0], 10)
        address = self.site.cluster[1].client_address
        self.assertEqual(raw.end_of_epoch(address, self.name, epoch)[:2], (0, 10))

    def fail_over_and_lose(self, write):
        """The source's disk returns to its state before `write`, whose records were copied."""
        node, saved = self.source.cluster[1], os.path.join(self.source.directory, "earlier")
        node.stop()
        self.assertEqual(harness.run("cp", "-a", "--sparse=always", node.data_dir, saved).code, 0)
        self.source.start()
        write()
        self.follow()
        self.source.kill()
        shutil.rmtree(node.data_dir)
        os.rename(saved, node.data_dir)
        self.operate("failover")

    def test_a_return_names_the_values_that_a_restored_and_compacted_source_lacks(self):
        topic = keyed_topic.KeyedTopic(self.source.lance, self.name).create()
        topic.write([(b"a", b"saved")])
        self.fail_over_and_lose(lambda: topic.write([(b"b", b"lost"), (b"c", b"lost")]))
        self.source.start()
        topic = keyed_topic.KeyedTopic(self.source.lance, self.name)
        topic.write([(b"d", b"1"), (b"d", b"2"), (b"d", b"3")])
        topic.wait_clean()  # No offset of a lost record has a record at the source any more.
        self.assertRegex(self.site.refused("mirror", "return", self.name, self.name, "--renumber", "--yes"),
                         "lacks values in partition 0 .* from offset 1 on")
        self.operate("return", "--renumber", "--force")
        self.assertEqual(topic.table(), {b"a": b"saved", b"d": b"3"})

    def test_a_restored_source_gets_the_values_of_a_compacted_topic_back(self):
        topic = keyed_topic.KeyedTopic(self.source.lance, self.name).create()
        self.fail_over_and_lose(lambda: topic.write([(b"b", b"lost"), (b"c", b"lost")]))
        self.source.start()
        topic = keyed_topic.KeyedTopic(self.source.lance, self.name)
        topic.write([(b"d", b"1"), (b"d", b"2"), (b"e", b"1")])
        topic.wait_clean()
        self.operate("return", "--renumber")
        self.assertEqual(topic.table(), {b"b": b"lost", b"c": b"lost", b"d": b"2", b"e": b"1"})

    def test_missing_prints_the_partitions_that_only_the_source_has(self):
        self.fill()
        self.follow()
        self.operate("failover")
        self.source.lnc("topic", "add-partitions", self.name, "2")
        self.source.write(self.name, [b"further"], partition=2)
        self.assertEqual([each[-1] for each in self.site.missing(self.name, self.name)], [b"further"])
        self.site.lnc("mirror", "missing", self.name, self.name, "--partition", "3", code=3)

    def test_a_restored_source_of_the_same_length_needs_new_offsets(self):
        self.fill()
        self.fail_over_and_lose(lambda: self.source.write(self.name, numbered(10, 5)))
        self.source.start().write(self.name, [b"instead"] * 5)
        self.assertIn("other records at the source from offset 10 on",
                      self.site.refused("mirror", "return", self.name, self.name, "--yes"))

    def test_a_source_that_returns_truncated_after_a_failover_gets_its_records_back(self):
        self.fill()
        self.fail_over_and_lose(lambda: self.source.write(self.name, numbered(10, 5)))
        self.site.write(self.name, numbered(15, 2))
        self.site.commit(group := self.name + "-readers", self.name, 12)

        self.source.start().write(self.name, stray := [b"instead"] * 3)
        wait_for(lambda: self.site.lnc("mirror", "status", self.name, "--check", code=None).text,
                 lambda text: "3 offsets" in text)
        self.assertEqual([each[-1] for each in self.site.missing(self.name, self.name)], stray)
        self.operate("return", "--renumber")
        self.site.wait_copied(self.name)
        self.assertEqual(self.source.values(self.name), [*numbered(0, 10), *stray, *numbered(10, 7)])
        self.assert_same()
        self.assertEqual(self.source.position(group, self.name)[0], 10)


class Away(Sites):
    def test_a_source_that_has_moved_is_found_at_its_new_address(self):
        source, site = self.started(), self.started()
        source.create("orders")
        source.write("orders", numbered(0, 3))
        site.follow("old", source, "orders")
        site.wait_copied("old")
        source.kill()
        site.wait_link("old", lambda each: each["facts"]["trouble"]["cause"] == "unreachable")
        site.wait_problem("mirror_source")
        self.assert_logged("event=mirror_source_failed", site.cluster[1])
        site.cluster[1].wait_metric("lance_mirror_age_seconds", 2, link="old")
        self.assertEqual(site.values("orders"), numbered(0, 3))

        node = source.cluster[1]
        node.client_address = ("127.0.0.1", *clusters.free_ports(1))
        node.env["LANCE_NETWORK_ADVERTISED"] = node.server
        node.configure(alone=True)
        node.start()
        moved = Endpoint(node.server)
        self.addCleanup(moved.disconnect)
        moved.write("orders", numbered(3, 3))
        site.lnc("mirror", "set", "old", "--from", node.server)
        site.wait_copied("old")
        self.assertEqual(require_same(moved, site, "orders"), 2)
        site.wait_problem("mirror_source", present=False)


if __name__ == "__main__":
    harness.main()
