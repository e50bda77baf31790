"""Data directories that released versions wrote (tests/released) open whole: every record, group
and producer is there, more can be written, and the older program could still open a directory whose
upgrade is not finished."""

import hashlib
import json
import os
import tarfile

from tests.kafka import stored_data, stored_level_4, tools
from tests.system.lib import busy_partitions, clusters, harness
from tests.system.lib.waiting import wait_for

RELEASED = os.path.join(harness.source_dir(), "tests", "released")
# Format level of each released commit.
LEVELS = {"b5a2e1e": 1, "ab4d1c9": 2, "7cc3a4d": 3, "2b7aa40": 4, "76962d8": 5}
PIECE = 1 << 20
MEMBERS = ("partition", "offset", "record", "time_ns", "key", "value")


def unpack(name, target):
    """Blocks of zeros, as files are allocated ahead, become holes."""
    with tarfile.open(os.path.join(RELEASED, name)) as archive:
        for member in archive:
            path = os.path.join(target, member.name)
            if member.isdir():
                os.makedirs(path, exist_ok=True)
            elif member.isfile():
                source = archive.extractfile(member)
                with open(path, "wb") as file:
                    while piece := source.read(PIECE):
                        if piece.count(0) == len(piece):
                            file.seek(len(piece), os.SEEK_CUR)
                        else:
                            file.write(piece)
                    file.truncate(member.size)


def expected(path):
    with open(path, encoding="ascii") as file:
        return {topic: (int(count), digest) for topic, count, digest in map(str.split, file)}


def digest_of(outcome, added=None):
    """A record with the value `added` is the test's own, and is left out."""
    digest, count = hashlib.sha256(), 0
    for record in outcome.json_lines():
        if added and record.get("value") == added:
            continue
        digest.update(json.dumps([record.get(member) for member in MEMBERS]).encode())
        count += 1
    return count, digest.hexdigest()


def committed(text):
    """{(topic, partition): committed} of what `lnc group describe` prints."""
    rows = text[text.index("TOPIC"):].splitlines()[1:]
    return {tuple(row.split()[:2]): row.split()[2] for row in rows}


class Released(harness.Test):
    COMMIT = "ab4d1c9"

    @property
    def level(self):
        return LEVELS[self.COMMIT]

    def file(self, name):
        return os.path.join(RELEASED, self.COMMIT, name)

    def check_all(self, lnc, name, added=None):
        for topic, facts in expected(self.file(name + ".expected")).items():
            with self.subTest(topic=topic):
                read = lnc("--json", "consume", "--topic", topic)
                self.assertEqual(digest_of(read, added), facts)

    def check_group(self, lnc, name):
        with open(self.file(name + ".group"), encoding="ascii") as file:
            before = file.read()
        group = before.split()[1]
        self.assertEqual(committed(lnc("group", "describe", group).text), committed(before))

    def check_seen(self, name, seen):
        """`seen` asks with Kafka's clients, and returns the text that the file has."""
        with self.subTest(name), open(self.file(name), encoding="ascii") as file:
            tools.use_python_clients()
            self.assertEqual(seen(), file.read())

    def check_kafka(self, servers, name):
        """Kafka's clients find what they stored, in the versions that served them."""
        if self.level >= 3:
            self.check_seen(name + ".kafka", lambda: stored_data.seen(servers))
        if self.level >= 4:
            self.check_seen(name + ".level4", lambda: stored_level_4.seen(servers))

    def format_version(self, data_dir):
        with open(os.path.join(data_dir, "node.json"), encoding="ascii") as file:
            return json.load(file)["format_version"]

    def finish(self, lnc):
        """`lnc cluster upgrade`, before and after the operator ends the upgrade. The newest level."""
        newest = lnc("--json", "cluster", "upgrade").json_lines()[0]["newest_formats"]
        for words, finished in (((), self.level == newest), (("--finish",), True)):
            told = lnc("cluster", "upgrade", *words)
            self.assertEqual(told.code, 0, told)
            self.assertEqual(told.text.startswith("not finished"), not finished, told)
        # The node that answers may hear of it a moment later.
        wait_for(lambda: lnc("cluster", "upgrade"), lambda told: told.text.startswith("finished"))
        return newest


class OneNode(Released):
    def setUp(self):
        root = harness.temp_dir()
        unpack(f"{self.COMMIT}/lone.tar.xz", root)
        self.broker = harness.Broker(root=root, data_dir=os.path.join(root, "lone")).start()
        self.addCleanup(self.broker.kill)

    def test_everything_is_there_and_goes_on(self):
        self.check_all(self.broker.lnc, "lone")
        self.check_group(self.broker.lnc, "lone")
        self.check_kafka(self.broker.ready["lwp"], "lone")
        more = self.broker.lnc("produce", "--topic", "plain", stdin=b"one more\n")
        self.assertEqual(more.code, 0, more)
        self.assertEqual(self.format_version(self.broker.data_dir), self.level)
        self.broker.crash()
        last = self.broker.lnc("consume", "--topic", "plain", "--offset", "record:5000")
        self.assertEqual(last.text, "one more\n", last)

    def test_a_finished_upgrade_stays_finished(self):
        newest = self.finish(self.broker.lnc)
        self.assertEqual(self.format_version(self.broker.data_dir), newest)
        self.broker.crash()
        told = self.broker.lnc("cluster", "upgrade")
        self.assertTrue(told.text.startswith("finished"), told)
        self.check_all(self.broker.lnc, "lone")
        self.check_group(self.broker.lnc, "lone")
        self.check_kafka(self.broker.ready["lwp"], "lone")


class OneNodeOfLevel1(OneNode):
    COMMIT = "b5a2e1e"


class OneNodeOfLevel3(OneNode):
    COMMIT = "7cc3a4d"


class OneNodeOfLevel4(OneNode):
    COMMIT = "2b7aa40"

    def test_nothing_that_it_served_is_said_to_wait_for_the_finish(self):
        self.assert_logged("event=upgrade_not_finished .*with all its features", self.broker)
        health = self.broker.lnc("cluster", "health")
        self.assertEqual(health.code, 0, health)
        self.assertRegex(self.broker.lnc("cluster", "status").text,
                         "upgrade not finished.*with all its features")
        finished = self.broker.lnc("cluster", "upgrade", "--finish")
        self.assertEqual(finished.code, 0, finished)
        self.assertNotIn("write-ahead log", finished.errors)


class OneNodeOfLevel5(OneNodeOfLevel4):
    COMMIT = "76962d8"


class Secured(Released):
    COMMIT = "2b7aa40"

    def setUp(self):
        root = harness.temp_dir()
        unpack(f"{self.COMMIT}/secured.tar.xz", root)
        root = os.path.join(root, "secured")
        self.token_file = os.path.join(root, "root.token")
        self.broker = harness.Broker(config=None, root=root, args=["--config", "lance.toml"])
        self.addCleanup(self.broker.start().kill)

    def lnc(self, *words):
        return self.broker.lnc(*words, env={"LANCE_TOKEN_FILE": self.token_file})

    def check_rights(self):
        with open(self.token_file, encoding="ascii") as file:
            token = file.read().strip()
        self.check_seen("secured.level4",
                        lambda: stored_level_4.seen_rights(self.broker.ready["lwp"], token))
        self.assertEqual(self.lnc("--json", "quota", "list").json_lines(),
                         [{"identity": "token:shop", "ingest_bytes_per_s": 50 * harness.MIB}])
        self.assertNotEqual(self.broker.lnc("topic", "list").code, 0)

    def test_acls_the_user_and_the_quota_are_there_before_and_after_the_finish(self):
        self.check_rights()
        self.assertEqual(self.format_version(self.broker.data_dir), self.level)
        newest = self.finish(self.lnc)
        self.assertEqual(self.format_version(self.broker.data_dir), newest)
        self.check_rights()
        self.broker.crash()
        self.check_rights()


class SecuredOfLevel5(Secured):
    COMMIT = "76962d8"


class Tiered(Released):
    """A node after kill -9 with its bucket, a tiered topic, a mirror link and a group's gap."""

    COMMIT = "76962d8"
    TOPICS = ("archive", "orders", "orders-own", "missed")

    def setUp(self):
        root = harness.temp_dir()
        unpack(f"{self.COMMIT}/tiered.tar.xz", root)
        self.site = os.path.join(root, "tiered")
        with open(self.file("tiered.level5"), encoding="ascii") as file:
            self.stored = file.read().splitlines()

    def make_broker(self, directory):
        """The stored link names a port of 127.0.0.1 that any program may have now. So
        `mirror.targets` leaves that address out, and the node does not connect to it."""
        config = (f'[remote]\nurl = "file://{self.site}/bucket"\nsegment_s = 2\ncopy_all = true\n'
                  '[mirror]\ntargets = "127.0.0.2"\n[retention]\ninterval_s = 1\ngrace_s = 0\n')
        broker = harness.Broker(config=config, data_dir=os.path.join(self.site, directory))
        self.addCleanup(broker.kill)
        return broker

    def records(self, broker):
        for topic in self.TOPICS:
            read = broker.lnc("--json", "consume", "--topic", topic)
            self.assertEqual(read.code, 0, read)
            rows = sorted([record.get(field) for field in ("partition", "record", "key", "value")]
                          for record in read.json_lines())
            yield f"{topic} {len(rows)} {hashlib.sha256(repr(rows).encode()).hexdigest()}"

    def check_stored(self, broker):
        records = list(self.records(broker))
        (group,) = broker.lnc("--json", "group", "describe", "late").json_lines()
        states = sorted(line.split()[:2] for line in broker.lnc("mirror", "status", "old").lines()
                        if line.startswith(("orders ", "orders-own ")))
        self.assertEqual([*records, f"missed by late: {group['missed_records']}",
                          f"link old: {states}"], self.stored)

    def test_records_the_link_and_the_gap_are_there_before_and_after_the_finish(self):
        broker = self.make_broker("data").start()
        self.check_stored(broker)
        self.assertEqual(self.format_version(broker.data_dir), self.level)
        newest = self.finish(broker.lnc)
        self.assertEqual(self.format_version(broker.data_dir), newest)
        self.check_stored(broker.crash())

    def test_a_node_is_restored_from_the_bucket_alone(self):
        broker = self.make_broker("restored")
        made = harness.run(broker.binary, "new-cluster", "--from-bucket", "--config",
                           broker.config_path, "--data-dir", broker.data_dir, "--yes")
        self.assertEqual(made.code, 0, made)
        self.assertEqual(list(self.records(broker.start())), self.stored[:len(self.TOPICS)])


class ThreeNodes(Released):
    def test_everything_is_there_and_goes_on(self):
        root = harness.temp_dir()
        unpack(f"{self.COMMIT}/three.tar.xz", root)
        nodes = os.path.join(root, "three")
        with clusters.Cluster(
                each=lambda number: {"data_dir": os.path.join(nodes, f"node-{number}")}) as cluster:
            def lnc(*words, **options):
                return harness.lnc(*words, server=cluster.servers, **options)

            cluster.wait_healthy()
            if self.level >= 4:  # The last batches before the kill are in the write-ahead logs.
                self.assertGreater(sum(map(busy_partitions.replayed_logs, cluster)), 0)
            self.check_all(lnc, "three")
            self.check_group(lnc, "three")
            self.check_kafka(cluster.servers, "three")
            topic = next(iter(expected(self.file("three.expected"))))
            self.assertEqual(lnc("produce", "--topic", topic, stdin=b"one more\n").code, 0)
            # Founded by the released version: nothing newer is written unasked.
            self.assertEqual({self.format_version(node.data_dir) for node in cluster}, {self.level})
            newest = self.finish(lnc)
            wait_for(lambda: {self.format_version(node.data_dir) for node in cluster},
                     equals={newest})
            cluster.restart()
            self.assertTrue(lnc("cluster", "upgrade").text.startswith("finished"))
            self.check_all(lnc, "three", added="one more")
            self.check_group(lnc, "three")
            self.check_kafka(cluster.servers, "three")


class ThreeNodesOfLevel1(ThreeNodes):
    COMMIT = "b5a2e1e"


class ThreeNodesOfLevel3(ThreeNodes):
    COMMIT = "7cc3a4d"


class ThreeNodesOfLevel4(ThreeNodes):
    COMMIT = "2b7aa40"


class ThreeNodesOfLevel5(ThreeNodes):
    COMMIT = "76962d8"


def commits_of(kind):
    return {kind.COMMIT}.union(*map(commits_of, kind.__subclasses__()))


class Folders(harness.Test):
    def test_each_folder_has_a_level_and_tests(self):
        folders = {entry.name for entry in os.scandir(RELEASED) if entry.is_dir()}
        self.assertEqual(folders, set(LEVELS))
        for kind, first in ((OneNode, 1), (ThreeNodes, 1), (Secured, 4), (Tiered, 5)):
            self.assertEqual(commits_of(kind), {each for each in folders if LEVELS[each] >= first})


if __name__ == "__main__":
    harness.main()
