"""Tiered topics go to a real S3 server, leave the disks, are read back, and are deleted.

    remote_test.py <bindir> [TestClass[.test_name] ...]"""

import contextlib
import os
import pathlib
import struct
import subprocess
import time

from tests.console.api import Api
from tests.kafka import mirror_sites, tools, topic_requests
from tests.kafka.differ.records import batch
from tests.kafka.mirror_sites import HANG_SECONDS
from tests.system.lib import harness, s3_server
from tests.system.lib.tiered_sites import (EARLIEST, EARLIEST_LOCAL, INVALID_CONFIG, LATEST_TIERED,
                                           MAX_TIMESTAMP, OFFSET_OUT_OF_RANGE, TIERED, TieredSite,
                                           TieredTopic, add_objects)
from tests.system.lib.waiting import wait_for

MIB = harness.MIB
OFFSET_LOOKUP, BY_RECORD = 0x34, 2
ENABLED = {"remote.storage.enable": "true"}
# The segments of such a topic are uploaded each second, and stay on the disks.
COPIED = ENABLED | {"segment.ms": 1000}
CACHE_BYTES = 16 * MIB
TRAILER_BYTES_MAX = 4096  # The bound holds for the segments of these tests.


class Shared(harness.Test):
    """The tests of a class share a store, and a cluster with these keys of [remote]."""

    NODES, KEYS = 1, {}

    @classmethod
    def setUpClass(cls):
        cls.store = cls.enterClassContext(s3_server.Server())
        cls.site = TieredSite(cls.store.section(**cls.KEYS), cls.NODES)
        cls.addClassCleanup(cls.site.kill)
        cls.site.start().wait_standing("owner")

    def topic(self, name, settings=TIERED, *words):
        return TieredTopic(self.site, name).create(settings, *words)

    def assert_only_rows_have_objects(self, topic):
        def agree():
            sizes, status = self.store.objects(topic.folder()).values(), topic.status()
            return (len(sizes) == status.get("remote_segments") and
                    0 <= sum(sizes) - status["remote_bytes"] <= TRAILER_BYTES_MAX * len(sizes))

        wait_for(agree, what=f"{topic.name} has no other objects", seconds=HANG_SECONDS, every=0.2,
                 show=lambda: (self.store.objects(topic.folder()), topic.status()))


class Reads(Shared):
    KEYS = {"cache_bytes": CACHE_BYTES}

    @property
    def node(self):
        return self.site.cluster[1]

    def assert_offload_changes_no_answer(self, topic, readers):
        """Each reader finds the cache empty, so that its first request has to wait for the store."""
        before = {name: read() for name, read in readers.items()}
        topic.set(TIERED).wait_freed()
        for name, read in readers.items():
            with self.subTest(name):
                self.site.restart()
                self.assertTrue(before[name])
                self.assertEqual(read(), before[name])
                self.node.wait_metric("lance_remote_loaded_pieces_total", 1)

    def console(self, topic, **query):
        """Returns the records of all pages."""
        records, page = [], {"more": True}
        while page["more"]:
            cursor = {"cursor": page["cursor"]} if "cursor" in page else {}
            page = Api(self.node).post("records", topic=topic.name, **query, **cursor)
            records += page["records"]
        return records

    def by_librdkafka(self, topic, isolation):
        tools.use_python_clients()
        import confluent_kafka as kafka

        consumer = kafka.Consumer({
            "bootstrap.servers": self.site.servers, "log_level": 0, "group.id": "any",
            "check.crcs": True, "enable.partition.eof": True, "enable.auto.commit": False,
            "auto.offset.reset": "error", "isolation.level": isolation})
        self.addCleanup(consumer.close)
        consumer.assign([kafka.TopicPartition(topic.name, 0, 0)])
        end, read = self.site.end(topic.name), []
        while not (message := consumer.poll(HANG_SECONDS)).error():
            read.append((message.offset(), message.value()))
        self.assertEqual((message.error().name(), message.offset()), ("_PARTITION_EOF", end))
        consumer.unassign()
        return read

    def test_max_timestamp_skips_a_deleted_record_inside_a_batch(self):
        site, base = self.site, time.time_ns() // 1_000_000 - 600_000
        for name, settings in (("cut-local", {}), ("cut-remote", TIERED)):
            topic = self.topic(name, settings)
            site.end(topic.name)
            for seconds in ((90, 10), (20, 30), (80, 60), (50, 40)):
                records = batch(topic.values(2), [base + 1000 * each for each in seconds])
                self.assertEqual(topic_requests.produce(self.node.client_address, topic.name, records)[0], 0)
            if settings:
                topic.wait_offloaded()
            for start, second, offset in ((1, 80, 4), (5, 60, 5), (7, 40, 7)):
                site.trim(topic.name, start)
                self.assertEqual(site.list_offset(topic.name, MAX_TIMESTAMP), (base + 1000 * second, offset))

    def test_each_reader_gets_the_same_from_the_bucket_as_from_the_disk(self):
        site, topic = self.site, self.topic("times", COPIED)
        base = time.time_ns() // 1_000_000 - 60_000
        for times in ((10, 20), (40, 30), None, (90, 50), (60, 70), None, (80, 75), None):
            if times:
                values, first = topic.values(2), site.end(topic.name)
                records = batch(values, [base + each for each in times])
                self.assertEqual(topic_requests.produce(self.node.client_address, topic.name, records)[0], 0)
                topic.note(first, values)
            else:
                topic.wait_uploaded()
        log = topic.log()
        appended = self.console(topic, **{"from": "record:4", "limit": 1})[0]["append_time_ms"]
        stamp = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(appended // 1000))
        self.assertEqual([site.committed.end(topic.name, 0, base + each) for each in (0, 11, 35, 41, 91)],
                         [0, 1, 2, 4, -1])
        self.assertEqual(site.list_offset(topic.name, MAX_TIMESTAMP), (base + 90, 4))

        def by_lwp(ask):
            with self.node.client() as client:
                return ask(client)

        def consumed(*words):
            return site.lnc("--json", "consume", "-t", topic.name, *words).json_lines()

        def as_a_group():
            site.lnc("group", "reset", "late", "-t", topic.name, "--create", "--to", "record:5")
            return consumed("--group", "late")

        self.assert_offload_changes_no_answer(topic, {
            "Fetch": lambda: [site.committed.records(topic.name, 0, at) for at in (9, 5, 3, 0)],
            "ListOffsets by time": lambda: [site.list_offset(topic.name, base + each)
                                            for each in (91, 41, 35, 11, 0)],
            "ListOffsets of the greatest time": lambda: site.list_offset(topic.name, MAX_TIMESTAMP),
            "LWP batches": lambda: by_lwp(lambda client: client.batches(log)),
            "LWP lookup": lambda: by_lwp(lambda client: client.command(
                OFFSET_LOOKUP, struct.pack("<IIQ", log, BY_RECORD, 7)).payload),
            "lnc from a time": lambda: consumed("--offset", f"@{stamp}"),
            "lnc from the end": lambda: consumed("--last", 7),
            "a consumer group": as_a_group,
            "the console, forward": lambda: self.console(topic, **{"from": "earliest"}),
            "the console, backward": lambda: self.console(topic)})

    def test_a_committed_reader_gets_no_aborted_record_from_the_bucket(self):
        site, topic, clock = self.site, self.topic("transactions", COPIED), self.topic("tick")
        add_objects(1, topic)
        stable = site.end(topic.name)
        long, aborted = site.producer("long"), site.producer("aborted", 2)
        for _ in range(2):  # Both transactions have records in several segments.
            closed, values = topic.local_bytes(1), topic.values(3)
            self.assertEqual((long.send(topic.name, values), aborted.send(topic.name, [b"no"])), (0, 0))
            topic.note(long.offset, values)
            topic.write()
            wait_for(lambda closed=closed: topic.local_bytes(1) > closed, what="the segment ends",
                     seconds=HANG_SECONDS)
        self.assertEqual(aborted.abort(), 0)
        add_objects(1, clock)
        self.assertEqual(topic.told("uploaded_end_record"), stable)
        self.assertEqual(long.commit(), 0)
        site.wait_stable(topic.name)
        topic.wait_uploaded()
        self.assertEqual(site.uncommitted.values(topic.name).count(b"no"), 2)
        self.assert_offload_changes_no_answer(topic, {
            "committed": topic.verify,
            "from an aborted record": lambda: site.committed.records(topic.name, 0, aborted.offset),
            "uncommitted": lambda: site.uncommitted.records(topic.name),
            "librdkafka": lambda: self.by_librdkafka(topic, "read_committed")})

    def test_list_offsets_tells_the_local_part_and_the_uploaded_end(self):
        def answers(topic):
            return [self.site.list_offset(topic.name, each)[1]
                    for each in (EARLIEST, EARLIEST_LOCAL, LATEST_TIERED)]

        self.assertEqual(answers(self.topic("plain", {}).write()), [0, 0, -1])
        topic = self.topic("parts", ENABLED).write()
        self.assertEqual(answers(topic), [0, 0, -1])
        topic.set(TIERED).wait_offloaded()
        topic.set(COPIED | {"local.retention.ms": -2}).write().wait_uploaded()
        topic.set({"segment.ms": ""}).write()
        for _ in range(2):
            wait_for(lambda: answers(topic), equals=[0, 10, 19], seconds=HANG_SECONDS)
            topic.verify()
            self.site.kill()
            self.site.start()

    def test_a_full_topic_becomes_tiered_and_is_read_through_a_smaller_cache(self):
        topic = self.topic("full", {}).pour(40)
        data = pathlib.Path(self.node.data_dir)
        segment = wait_for(lambda: sorted(data.glob("segments/full/0/*-*.lnc")),
                           what="a segment is closed", seconds=HANG_SECONDS)[0]
        content = segment.read_bytes()
        self.assertEqual(self.store.objects(topic.folder()), {})
        topic.set(TIERED).wait_freed()
        objects = self.store.objects(topic.folder())
        self.assertTrue(self.store.get(next(iter(objects))).startswith(content))
        self.assert_only_rows_have_objects(topic)
        topic.verify()
        with self.node.client() as client:
            self.assertEqual(client.read(topic.log(), 0, MIB).count(b"full "), 64)

        def cached():  # The node may still replace pieces with those that it loads ahead.
            with contextlib.suppress(FileNotFoundError):
                return {each: each.stat().st_size for each in data.glob("remote-cache/**/*") if each.is_file()}
            return {}

        sizes = wait_for(lambda: (found := cached()) == cached() and found,
                         what="two listings of the cache agree", seconds=HANG_SECONDS)
        self.assertLessEqual(sum(sizes.values()), CACHE_BYTES)

    def test_chunks_are_streamed_and_a_corrupted_one_is_loaded_again(self):
        topic = self.topic("streamed", {})
        for _ in range(96):
            values = topic.values(4, 32_768)
            topic.note(self.site.write(topic.name, values), values)
        topic.set(TIERED).wait_freed()
        self.site.restart()
        topic.require(self.site.records(topic.name))
        self.assertGreater(self.node.metrics().value("lance_streamed_read_bytes_total"), 11 * MIB)

        chunks = [each for each in pathlib.Path(self.node.data_dir).glob("remote-cache/*")
                  if each.stat().st_size > MIB]
        self.assertGreater(len(chunks), 1)
        for each in chunks:
            with each.open("r+b") as file:
                file.seek(MIB)
                file.write(b"rot")

        def read():  # The node closes the connection at the first corrupted batch.
            with contextlib.suppress(ConnectionError):
                return self.site.records(topic.name)
            return []

        topic.require(wait_for(read, what="the topic is readable", seconds=HANG_SECONDS))

    def test_a_fetch_of_more_chunks_than_a_shard_keeps_open_is_streamed(self):
        partitions = range(48)
        topic = self.topic("wide", {}, "--partitions", len(partitions))
        for partition in [*partitions] * 3:
            values = topic.values(4, 32_768)
            topic.note(self.site.write(topic.name, values, partition), values, partition)
        topic.set(TIERED)
        for partition in partitions:
            topic.wait_offloaded(partition)
        self.site.restart()
        lines = subprocess.run(
            ["kcat", "-C", "-e", "-q", "-b", self.site.servers, "-t", topic.name, "-X", "check.crcs=true",
             "-f", "%p %o %s\n"], capture_output=True, check=True, timeout=HANG_SECONDS).stdout.splitlines()
        self.assertTrue(sorted(lines) == sorted(b"%d %d %s" % (partition, offset, value) for partition in partitions
                                                for offset, _, value in topic.written[partition]))
        self.assertGreater(self.node.metrics().value("lance_streamed_read_bytes_total"), 8 * MIB)

    def test_a_tee_a_mirror_and_a_backup_copy_the_remote_part(self):
        site, topic = self.site, self.topic("source")
        add_objects(1, topic)
        topic.pour(1).wait_freed()
        other = mirror_sites.Site()
        self.addCleanup(other.kill)
        other.start()

        site.restart().lnc("tee", "create", "source", "--to", "teed")
        wait_for(lambda: site.end("teed"), equals=site.end("source"), seconds=HANG_SECONDS)
        topic.require(site.records("teed"))

        backup = os.path.join(harness.temp_dir(), "backup")
        others = [each["name"] for each in site.lnc("--json", "topic", "list").json_lines()]
        site.restart().lnc("backup", backup, "--strict",
                           *(f"--except={name}" for name in others if name != "source"))
        restored = other.lnc("restore", backup, "--topic", "source", "--strict")
        self.assertIn("remote.storage.enable", restored.text + restored.errors)
        topic.at(other).verify()
        other.lnc("topic", "delete", "source", "--yes")

        other.follow("link", site.restart(), "source")
        other.wait_copied("link")
        topic.at(other).verify()

    def test_the_settings_answer_as_kafka_does(self):
        address = self.node.client_address
        for settings in ({"cleanup.policy": "compact"}, {"cleanup.policy": "delete,compact"},
                         {"retention.ms": "1000", "local.retention.ms": "1001"},
                         {"retention.bytes": "1000", "local.retention.bytes": "-1"},
                         {"remote.log.copy.disable": "true", "local.retention.ms": "1"}):
            self.assertEqual(self.site.try_create("refused", 1, ENABLED | settings), INVALID_CONFIG, settings)
        topic = self.topic("settled")
        for name, value in (("cleanup.policy", "compact"), ("remote.storage.enable", "false")):
            self.assertEqual(topic_requests.alter_setting(address, topic.name, name, value), INVALID_CONFIG)
        self.assertIn("remote.log.delete.on.disable=true", self.site.refused(
            "topic", "set", topic.name, "--setting", "remote.storage.enable=false"))
        self.assertEqual(topic_requests.describe_broker(address, 1)["remote.log.storage.system.enable"][0],
                         "true")

        topic.write().wait_offloaded()
        topic.set({"remote.log.copy.disable": "true", "local.retention.ms": -2, "segment.ms": 1000})
        objects = self.store.objects(topic.folder())
        topic.write()
        add_objects(2, self.topic("tock"))
        self.assertEqual(self.store.objects(topic.folder()), objects)
        topic.verify()


class OneNode(Shared):
    KEYS = {"segment_s": 2}

    def test_each_way_to_delete_records_deletes_their_objects_and_no_others(self):
        site, store = self.site, self.store
        quiet = self.topic("quiet", ENABLED).write()
        aged, trimmed, ended, kept = map(self.topic, ("aged", "trimmed", "ended", "kept"))
        sized, dropped = self.topic("sized"), self.topic("dropped", TIERED, "--partitions", 2)
        dropped.write(partition=1)
        add_objects(3, aged, trimmed, ended, kept, dropped, sized,
                    write=lambda each: each.pour(1) if each is sized else each.write())
        for each in (aged, trimmed, ended, kept, dropped, sized):
            each.wait_freed()
        dropped.wait_uploaded(1)
        quiet.wait_uploaded()
        untouched = {each: store.objects(each.folder()) for each in (quiet, kept)}
        gone = [aged.folder(), ended.folder(), dropped.folder(0), dropped.folder(1)]
        orphans = [next(iter(store.objects(each.folder()))) for each in (dropped, trimmed)]
        # No node has written these: a folder whose id is not given out, another name, another prefix.
        name = orphans[0].rpartition("/")[2]
        strangers = [(f"logs/{5000:020}/{name}", s3_server.PREFIX), (gone[2] + "notes", s3_server.PREFIX),
                     (orphans[0], s3_server.PREFIX.rstrip("/") + "2/")]
        for key, prefix in strangers:
            store.put(key, b"foreign", prefix)

        aged.set({}, "--max-age", "1s")
        sized.set({}, "--max-bytes", "1536KiB")
        site.trim(trimmed.name, 15)
        ended.set({"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
        site.lnc("topic", "delete", dropped.name, "--yes")
        wait_for(lambda: [key for each in gone for key in store.objects(each)],
                 equals=[gone[2] + "notes"], seconds=HANG_SECONDS, every=0.2)
        wait_for(lambda: site.start_of(sized.name), lambda start: start >= 64,
                 what="retention deletes by size", seconds=HANG_SECONDS)
        wait_for(lambda: orphans[1] not in store.objects(trimmed.folder()),
                 what="the first object goes", seconds=HANG_SECONDS, every=0.2)
        aged.set({}, "--max-age", "1d")

        # A PUT that has timed out may arrive behind the sweep. The next leader lists all folders.
        for key in orphans:
            store.put(key, b"late")
        site.restart()
        wait_for(lambda: not set(orphans) & set(store.objects("logs/")), what="the orphans go",
                 seconds=HANG_SECONDS, every=0.2)
        for each, start in ((aged, 30), (ended, 30), (trimmed, 15), (kept, 0)):
            wait_for(lambda each=each: site.start_of(each.name), equals=start,
                     what=f"the start of {each.name} is {start}", seconds=HANG_SECONDS)
            each.forget(start)
            each.verify()
        self.assertEqual(site.committed.fetch(trimmed.name, 0, 14).error, OFFSET_OUT_OF_RANGE)
        for each in (trimmed, sized):
            self.assert_only_rows_have_objects(each)
        sized.forget(site.start_of(sized.name))
        self.assertTrue(sized.verify().written[0])
        aged.write().wait_offloaded().verify()
        ended.write().verify()
        self.assertEqual({each: store.objects(each.folder()) for each in untouched}, untouched)
        self.assertEqual([store.get(*each) for each in strangers], [b"foreign"] * 3)


class ThreeNodes(OneNode):
    NODES = 3

    def test_a_new_replica_copies_only_the_local_part_and_serves_all(self):
        site, cluster = self.site, self.site.cluster
        topic = self.topic("copied").pour(6).wait_freed()
        topic.set({"local.retention.ms": -2}).write().wait_uploaded()
        cluster.kill([3])
        cluster.wipe(3)
        site.start([3])
        cluster.wait_whole()
        site.lead(topic.name, 3)
        self.assertLess(topic.local_bytes(3), MIB)
        self.assertEqual(cluster[3].metrics().value("lance_remote_loaded_pieces_total"), 0)
        topic.verify()
        cluster[3].wait_metric("lance_remote_loaded_pieces_total", 2)

    def test_a_node_with_a_wrong_prefix_offloads_nothing(self):
        site, node = self.site, self.site.cluster[2]
        topic = self.topic("mistyped")
        node.env["LANCE_REMOTE_URL"] = f"s3://{s3_server.BUCKET}/typo"
        node.restart()
        site.wait_standing("missing", [2])
        self.assertIn("typo", site.problem("remote_not_configured")["cause"])
        # Such a node gets a partition only from a transfer that changes the preferred leader.
        site.lead(topic.name, 1)
        site.lead(topic.name, 2)
        topic.pour(1)
        wait_for(lambda: topic.local_bytes(2), lambda size: size >= MIB, what="the segment ends",
                 seconds=HANG_SECONDS)
        site.lead(topic.name, 1)
        add_objects(2, topic)
        topic.wait_freed(1, 3)
        self.assertGreaterEqual(topic.local_bytes(2), MIB)
        self.assertEqual(self.store.objects(prefix="typo"), {})
        del node.env["LANCE_REMOTE_URL"]
        node.restart()
        topic.wait_freed().verify()
        site.wait_problem("remote_not_configured", present=False)


class Dev(harness.Test):
    def test_a_folder_serves_as_the_store(self):
        folder = pathlib.Path(harness.temp_dir())
        dev = self.enterContext(subprocess.Popen(
            [harness.program("lance"), "dev", "--remote-dir", folder], text=True,
            env={"TMPDIR": harness.temp_dir()}, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL))
        self.addCleanup(dev.terminate)
        server = next(line for line in dev.stdout if line.startswith("export ")).partition("=")[2].strip()

        def lnc(*words):
            outcome = harness.lnc(*words, server=server)
            self.assertEqual(outcome.code, 0, outcome)
            return outcome

        lnc("topic", "create", "t", *(f"--setting={name}={value}" for name, value in TIERED.items()))
        lnc("produce", "-t", "t", "--data", "in a folder")
        wait_for(lambda: lnc("--json", "remote", "status", "t").json_lines()[0]["partitions"][0],
                 lambda row: row.get("local_first_record"),
                 what="the record is offloaded", seconds=HANG_SECONDS)
        self.assertTrue(any(b"in a folder" in each.read_bytes() for each in folder.glob("logs/*/*")))
        self.assertEqual(lnc("consume", "-t", "t").text, "in a folder\n")


if __name__ == "__main__":
    harness.main()
