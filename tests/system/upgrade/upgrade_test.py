"""A cluster is upgraded from a released version node by node, and taken back, while clients of both
versions work; a single node's data directory is opened by both versions in turns. `./dev upgrade`
builds that version and runs this. Without it there is a skip.

    upgrade_test.py <bindir> [TestClass ...]     LANCE_CYCLES sets how often the cluster is upgraded
                                                 and taken back (2)
"""

import functools
import glob
import json
import os
import subprocess
import threading
import time
import unittest

from tests.kafka import attached_clients, topic_requests
from tests.system.groups import group_test
from tests.system.lib import busy_partitions, clusters, harness
from tests.system.lib.waiting import wait_for
from tests.system.lwp import producer_test
from tests.system.security import auth_test, principals_test
from tests.system.upgrade import (acknowledgements_in_upgrade, apply_in_upgrade, backlog_in_upgrade,
                                  bounds_in_upgrade, console_in_upgrade, factor_in_upgrade,
                                  gaps_in_upgrade, listeners_in_upgrade,
                                  groups_in_upgrade, issuers_in_upgrade, keep_for_in_upgrade,
                                  level_4_features, long_ids_in_upgrade, mirrors_in_upgrade,
                                  offsets_in_upgrade, racks_in_upgrade, recovery_in_upgrade,
                                  remote_in_upgrade, retention_rule_in_upgrade, streams_in_upgrade,
                                  throttles_in_upgrade, transactions_in_upgrade)

RELEASED = os.environ.get("LANCE_RELEASED", "")
CYCLES = int(os.environ.get("LANCE_CYCLES", "2"))
TOPIC, GROUP, PARTITIONS = "load", "readers", 3
PAUSE_SECONDS = 0.002
UUID_VERSION = 14  # Position of the digit that tells which version began the data.
KAFKA_LEVEL = 3  # From this format level on, Kafka's clients are served and work here, too.
WAL_LEVEL = 4  # From this format level on, nodes have write-ahead logs.
PRINCIPALS_LEVEL = 5  # In a cluster founded at this level or later, subjects are users.
# Each of these takes part if the released version has one of its LEVELS: see upgrade_feature.py.
FEATURES = (level_4_features.Level4Features, transactions_in_upgrade.TransactionsAndCompaction,
            offsets_in_upgrade.OffsetsWithoutPlace, throttles_in_upgrade.Throttles,
            long_ids_in_upgrade.LongTransactionalIds, groups_in_upgrade.GroupsNeverExpire,
            groups_in_upgrade.MixedGroupsAndSettings,
            keep_for_in_upgrade.KeepFor, issuers_in_upgrade.Issuers,
            retention_rule_in_upgrade.RetentionRule,
            factor_in_upgrade.PartitionFactor, listeners_in_upgrade.NamedListener,
            gaps_in_upgrade.Gaps, racks_in_upgrade.RackReads, mirrors_in_upgrade.Mirrors,
            streams_in_upgrade.ConcatenatedStreams, acknowledgements_in_upgrade.Acknowledgements,
            recovery_in_upgrade.Recovery, remote_in_upgrade.Remote, mirrors_in_upgrade.MirrorAtWork,
            remote_in_upgrade.TieringAtWork, remote_in_upgrade.EndOfTiering,
            recovery_in_upgrade.Checkpoints, bounds_in_upgrade.LogBounds, backlog_in_upgrade.Replays)


def released(name):
    return os.path.join(os.path.abspath(RELEASED), name)


def identity(node):
    with open(os.path.join(node.data_dir, "node.json"), encoding="ascii") as file:
        return json.load(file)


def format_version(node):
    return identity(node)["format_version"]


@functools.cache
def released_level():
    """Returns the newest format level of the released version."""
    with harness.Broker(binary=released("lance")) as node:
        return format_version(node)


def end(node, kill):
    if kill:
        node.kill()
    elif (code := node.stop()) != 0:
        raise AssertionError(f"SIGTERM ended the node with {code}:\n{node.log_tail()}")


class Producer:
    """`lnc produce` of one version, fed line by line until it is ended. With a key, as records without
    one go to other partitions while theirs has no leader."""

    def __init__(self, binary, servers, name):
        self.sent = 0
        self.name = name
        self.log = os.path.join(harness.temp_dir(), "errors")
        with open(self.log, "wb") as errors:
            self.process = subprocess.Popen(
                [binary, "produce", "--topic", TOPIC, "--idempotent", "--key", name],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE, stderr=errors, env={"LANCE_SERVER": servers})
        self.ending = threading.Event()
        self.thread = threading.Thread(target=self.feed)
        self.thread.start()

    def feed(self):
        while not self.ending.is_set():
            self.process.stdin.write(b"%s %d\n" % (self.name.encode(), self.sent))
            self.process.stdin.flush()
            self.sent += 1
            time.sleep(PAUSE_SECONDS)

    def end(self):
        """(exit code, what it said)"""
        self.ending.set()
        self.thread.join()
        out, _ = self.process.communicate()
        with open(self.log, encoding="utf-8") as errors:
            return self.process.returncode, out.decode() + errors.read()

    def kill(self):
        """Ends the thread and the process of a test that has failed."""
        self.ending.set()
        self.process.kill()
        self.thread.join()


@unittest.skipUnless(RELEASED, "LANCE_RELEASED names no directory with the released programs")
class Upgrade(clusters.Test):
    def replace(self, node, binary, kill):
        """The other version on the same data, when the nodes replaced before it have caught up."""
        wait_for(lambda: self.lnc("cluster", "health", "--stop", node.number, code=None),
                 lambda told: told.code == 0, seconds=300, every=0.5)
        end(node, kill)
        if format_version(node) < WAL_LEVEL:  # The other version would not replay it.
            self.assertEqual(busy_partitions.wal_files(node), [])
        node.binary = binary
        node.start()
        self.cluster.wait_healthy()
        self.cluster.wait_whole(behind=1000)

    def lag(self):
        """None: that of some partition is not known now, as while it has no leader."""
        told = self.lnc("--json", "group", "describe", GROUP, code=None)
        if told.code != 0:
            return None
        lags = [one.get("lag_records") for one in told.json_lines()[0]["partitions"]]
        return None if None in lags else sum(lags)

    def write_idle(self):
        """To a topic that nothing happens to while nodes are replaced."""
        self.idle.append(f"line {len(self.idle)}")
        self.lnc("produce", "--topic", "idle", stdin=self.idle[-1].encode() + b"\n")
        self.assertEqual(self.lnc("consume", "--topic", "idle").lines(), self.idle)

    def format_versions(self):
        return {format_version(node) for node in self.cluster}

    def replace_all(self, binary, kill):
        for node in self.cluster:
            for feature in self.features:
                feature.before_replace(node)
            self.replace(node, binary, kill)
            self.assertEqual(self.format_versions(), {self.level})
            self.write_idle()
            for feature in self.features:
                feature.check_replaced(node)
            self.lnc("backup", self.saved)
            if self.level < console_in_upgrade.HISTORY_LEVEL:
                console_in_upgrade.check_before_finish(self, TOPIC, GROUP)
            else:
                console_in_upgrade.check_with_history(self, TOPIC)
            if node.number == 1 and not kill:  # The cluster has nodes of both versions now.
                apply_in_upgrade.check(self, "idle")
            if self.kafka:
                self.kafka.check_data_at_rest()

    def check_backup(self, records, idle):
        """Its states were saved while nodes of both versions answered. `records` are all that the
        topic has now, and `idle` the lines of the other one at the last backup."""
        with harness.Broker() as other:
            restored = other.lnc("--json", "restore", self.saved, "--replicas", "1", "--mode", "L1")
            self.assertEqual(restored.code, 0, restored)
            self.assertEqual(other.lnc("consume", "--topic", "idle").lines(), idle)
            saved = [line for part in range(PARTITIONS) for line in
                     other.lnc("consume", "--topic", TOPIC, "--partition", part, timeout=300).lines()]
            of_kafka = sum(len(other.lnc("--json", "consume", "--topic", topic, timeout=300).lines())
                           for topic in (attached_clients.TOPICS if self.kafka else ()))
            counted = {row["topic"]: row["records"] for row in restored.json_lines()
                       if "topic" in row}
            of_kafka += sum(feature.check_restored(other, counted) for feature in self.features)
            self.assertEqual(len(saved), restored.json_lines()[-1]["records"] - len(idle) - of_kafka)
            self.assertGreater(len(saved), 1000)
            self.assertLessEqual(set(saved), records)
            told = other.lnc("--json", "group", "describe", GROUP)
            self.assertEqual(told.code, 0, told)

    def check_records(self, producers):
        """Each line is there once, in its partition behind those that were sent before it. All that
        the topic has."""
        read = [self.lnc("consume", "--topic", TOPIC, "--partition", part, timeout=300).lines()
                for part in range(PARTITIONS)]
        for producer in producers:
            found = []
            for lines in read:
                own = [int(line.split()[1]) for line in lines if line.startswith(producer.name)]
                self.assertEqual(own, sorted(own), f"reordered: {producer.name}")
                found += own
            self.assertEqual(sorted(found), list(range(producer.sent)), producer.name)
        return {line for lines in read for line in lines}

    def test_there_and_back_and_there_again(self):
        old, new = released("lance"), harness.program("lance")
        self.idle = []  # lines of the idle topic
        self.saved = os.path.join(harness.temp_dir(), "saved")
        self.level = released_level()
        features = [feature for feature in FEATURES if self.level in feature.LEVELS]
        env = {name: value for each in features for name, value in each.environment().items()}
        with clusters.Cluster(each=lambda number: {"binary": old, "env": env | {
                "LANCE_CLUSTER_RACK": racks_in_upgrade.rack_of(number)}}) as self.cluster:
            wait_for(self.format_versions, equals={self.level})
            self.lnc("topic", "create", TOPIC, "--partitions", PARTITIONS)
            self.lnc("topic", "create", "idle")
            self.write_idle()
            self.kafka = None
            if self.level >= KAFKA_LEVEL:
                self.kafka = attached_clients.AttachedClients(self.cluster.servers)
                self.addCleanup(self.kafka.kill)
            self.features = [feature(self, released("lnc")) for feature in features]
            tools = {"old": released("lnc"), "new": harness.program("lnc")}
            producers = [Producer(tool, self.cluster.servers, name) for name, tool in tools.items()]
            members = [group_test.Member(self.cluster.servers, TOPIC, GROUP, binary=tool)
                       for tool in tools.values()]
            try:
                for cycle in range(CYCLES):
                    kill = cycle % 2 == 1
                    self.replace_all(new, kill)
                    for feature in self.features:
                        feature.check_before_finish()
                    self.replace_all(old, kill)
                    print(f"upgraded and taken back {cycle + 1} of {CYCLES} times, "
                          f"{'kill -9' if kill else 'SIGTERM'}, "
                          f"{sum(producer.sent for producer in producers)} records", flush=True)
                for feature in self.features:
                    feature.before_last_upgrade()
                self.replace_all(new, kill=False)
                with self.cluster[1].client() as client:
                    newest = client.cluster_status()["newest_formats"]
                told = self.lnc("cluster", "upgrade", "--finish").errors
                self.assertEqual("write-ahead log" in told, self.level < WAL_LEVEL, told)
                wait_for(self.format_versions, equals={newest})
                self.cluster.barrier()
                for feature in self.features:
                    feature.check_after_finish()
                console_in_upgrade.check_after_finish(self, TOPIC)
                apply_in_upgrade.check(self, "idle")
                ends = [producer.end() for producer in producers]
                wait_for(self.lag, equals=0)
            finally:
                for producer in producers:
                    producer.kill()
                consumed = [line for member in members for line in member.lines()]
            if self.kafka:
                print(f"{self.kafka.finish()} records of Kafka's clients", flush=True)
            idle_saved = self.idle[:]
            self.write_idle()
            for producer, (code, said) in zip(producers, ends, strict=True):
                self.assertEqual(code, 0, said)
                self.assertGreater(producer.sent, 1000)
            records = self.check_records(producers)
            self.assertEqual(set(consumed), records)
            self.check_backup(records, idle_saved)
            self.check_wal()
            self.check_way_back(old, newest)

    def check_wal(self):
        """The nodes use write-ahead logs since the upgrade was finished, without a restart."""
        topic = busy_partitions.BusyTopic(list(self.cluster), 30, harness.seed())
        topic.begin()
        self.cluster.kill()
        topic.end()
        self.cluster.start()
        self.assertGreater(sum(map(busy_partitions.replayed_logs, self.cluster)), 0)
        topic.verify()

    def check_way_back(self, old, newest):
        """There is none when the formats are newer, and the older program says so."""
        last = self.cluster[3]
        if newest == self.level:
            self.replace(last, old, kill=False)
            return self.write_idle()
        self.assertEqual(last.stop(), 0)
        last.binary = old
        with self.assertRaises(harness.StartFailed) as caught:
            last.start()
        self.assertIn(f"format version {newest}", caught.exception.log)


@unittest.skipUnless(RELEASED, "LANCE_RELEASED names no directory with the released programs")
class Principals(principals_test.Secured):
    def restart(self, auth=""):
        self.broker.stop()
        with open(self.broker.config_path, "w", encoding="utf-8") as file:
            file.write(self.config(auth=auth))
        self.broker.binary = harness.program("lance")
        self.broker.start()

    def subject_counts(self):
        """The file of rules gives CN=root all rights."""
        done = self.with_certificate("root", "topic", "list")
        self.assertIn(done.code, (0, principals_test.REFUSED), done)
        return done.code == 0

    def warns_of(self, subject):
        done = self.lnc("--token-file", self.files.path("token"), "cluster", "health")
        return f"principals are off for {subject}" in done.text + done.errors

    def set_user(self):
        return self.lnc("--token-file", self.files.path("token"), "user", "set", "ann@example.com",
                        "--from", "-", stdin=b"x\n")

    def test_subjects_keep_their_meaning(self):
        self.start(binary=released("lance"))
        if released_level() < PRINCIPALS_LEVEL:
            self.check_subjects_need_the_finish_and_the_setting()
        else:
            self.check_subjects_stay_users()

    def check_subjects_stay_users(self):
        self.assertTrue(self.subject_counts())

        self.restart()
        self.assertTrue(self.subject_counts())
        self.assertEqual(self.set_user().code, 0)

        self.as_root("cluster", "upgrade", "--finish")
        self.restart()
        self.assertTrue(self.subject_counts())
        self.assertFalse(self.warns_of("ACLs"))

    def check_subjects_need_the_finish_and_the_setting(self):
        self.assertFalse(self.subject_counts())

        self.restart('principals = "kafka"\n')
        self.assertFalse(self.subject_counts())
        self.assertIn("lnc cluster upgrade --finish", self.set_user().errors)

        self.restart()
        self.as_root("cluster", "upgrade", "--finish")
        wait_for(self.set_user, lambda told: told.code == 0, seconds=300)
        self.assertFalse(self.subject_counts())
        wait_for(lambda: self.warns_of("ACLs") and self.warns_of("CN=root"),
                 what="health warns that principals are off", seconds=300, every=0.5)

        self.restart('principals = "kafka"\n')
        self.assertTrue(self.subject_counts())
        self.assertFalse(self.warns_of("ACLs"))


@unittest.skipUnless(RELEASED, "LANCE_RELEASED names no directory with the released programs")
class Alone(clusters.Test):
    """Both versions write records, offsets, producers and tokens into one directory, and find what
    the other wrote."""

    def setUp(self):
        self.root = harness.temp_dir()
        self.token_file = os.path.join(self.root, "token")
        tokens = os.path.join(self.root, "tokens")
        told = harness.lnc("token", "create", "first", "--file", tokens)
        self.assertEqual(told.code, 0, told)
        with open(self.token_file, "wb") as file:
            file.write(told.out)
        self.cluster = clusters.Cluster(
            2, f'{clusters.SMALL_NODES}[auth]\nenabled = true\ntoken_file = "{tokens}"\n',
            first=0, grows=True)
        self.addCleanup(self.cluster.kill)
        self.node = self.cluster[0]
        self.tokens = []  # that the node itself keeps
        self.lines = []  # of the topic "plain"
        self.batches = []  # of the topic "once"
        self.producer = 0

    def command(self, *words, **options):
        return self.lnc(*words, env={"LANCE_TOKEN_FILE": self.token_file}, **options)

    def work(self):
        self.write_lines()
        self.write_batches()
        self.tokens.append(self.command("token", "create", f"token-{len(self.tokens)}",
                                        "--cluster").text.strip())

    def write_lines(self):
        """What the group has not read yet is exactly what is new."""
        new = [f"line {len(self.lines) + i}" for i in range(100)]
        self.lines += new
        self.command("produce", "--topic", "plain", "--idempotent",
                     stdin="".join(f"{line}\n" for line in new).encode())
        read = self.command("consume", "--topic", "plain", "--group", "workers", "--commit")
        self.assertEqual(sorted(read.lines()), sorted(new))
        read = self.command("consume", "--topic", "plain")
        self.assertEqual(sorted(read.lines()), sorted(self.lines))

    def write_batches(self):
        """The last batch is repeated, as after a lost acknowledgement, and then there are more."""
        with self.node.client() as client:
            for token in self.tokens:
                self.assertEqual(auth_test.authenticate(client, token), (True, "Authenticated"))
            if not self.tokens:
                with open(self.token_file, encoding="ascii") as file:
                    auth_test.authenticate(client, file.read().strip())
            topic = next(row["id"] for row in client.list() if row["name"] == "once")
            self.producer = producer_test.register(client, self.producer)
            last = len(self.batches)
            for number in range(max(last, 1), last + 4):
                payload = b"batch %d;" % number
                self.send(client, topic, number, payload)
                if number > last:
                    self.batches.append(payload)
            self.assertEqual(client.read_all(topic), b"".join(self.batches))

    def send(self, *batch):
        """Nodes that have just started may still elect the topic's leader."""
        told = wait_for(lambda: producer_test.send(*batch), lambda told: told != "FORWARD_FAILED",
                        every=0.1)
        self.assertEqual(told, "acked")

    def start(self, binary, alone):
        self.node.binary = binary
        self.node.configure(alone)
        self.node.start()

    def test_a_directory_goes_from_one_version_to_the_other(self):
        old, new = released("lance"), harness.program("lance")
        self.start(old, alone=True)
        self.command("topic", "create", "plain", "--partitions", "3")
        self.command("topic", "create", "once")
        self.command("topic", "create", "passing")
        self.work()
        always_alone = True
        for binary, alone in ((new, True), (old, True), (new, False), (old, True), (new, False)):
            always_alone = always_alone and alone
            for kill in (False, True):
                with self.subTest(binary=binary, alone=alone, kill=kill):
                    end(self.node, kill)
                    self.start(binary, alone)
                    self.work()
                    if always_alone:
                        self.replace_topic()
        self.add_second()
        # The older version runs it as well, but not one of the nodes alone.
        self.cluster.stop()
        with self.assertRaises(harness.StartFailed) as caught:
            self.start(old, alone=True)
        self.assertIn("belongs to a node of a cluster", caught.exception.log)
        both = [f"{node.number}@{node.peer_address}" for node in self.cluster]
        for binary in (old, new):
            self.cluster.stop()
            for node in self.cluster:
                node.binary, node.peers = binary, both
                node.configure(alone=False)
            self.cluster.start()
            self.work()

    def test_a_busy_node_goes_back_after_a_kill_until_the_upgrade_is_finished(self):
        old, new = released("lance"), harness.program("lance")
        with harness.Broker(binary=old) as node:
            has_wal = format_version(node) >= WAL_LEVEL  # Then the released version replays it.
            topic = busy_partitions.BusyTopic([node], 30, harness.seed())
            node.binary = new
            node.restart()
            topic.begin(through_wal=has_wal)
            node.kill()
            topic.end()
            self.assertEqual(busy_partitions.wal_files(node) != [], has_wal)
            node.binary = old
            node.start()
            if has_wal:
                self.assertGreater(busy_partitions.replayed_logs(node), 0)
            topic.verify()

            node.binary = new
            finished = node.restart().lnc("cluster", "upgrade", "--finish")
            self.assertEqual(finished.code, 0, finished)
            self.assertEqual("write-ahead log" in finished.errors, not has_wal, finished)
            topic.begin()
            node.kill()
            topic.end()
            self.assertGreater(busy_partitions.replayed_logs(node.start()), 0)
            topic.verify(whole=True)

    def replace_topic(self):
        """The older version waits for each log that the journal names, and for partition 0."""
        self.command("topic", "delete", "passing", "--yes")
        self.command("topic", "create", "passing", "--partitions", "2")

    def add_second(self):
        second = self.cluster[1].launch()
        self.command("cluster", "add", "1", second.peer_address)
        second.wait_ready()
        self.command("topic", "set", "--all", "--replicas", "2", "--mode", "L2")
        self.work()


@unittest.skipUnless(RELEASED, "LANCE_RELEASED names no directory with the released programs")
class Founders(clusters.Test):
    """A cluster that the released version has run keeps that version's level until the operator
    finishes the upgrade, whichever version made its data directories."""

    @classmethod
    def setUpClass(cls):
        cls.old, cls.new = released("lance"), harness.program("lance")
        cls.level = released_level()
        if cls.level < KAFKA_LEVEL:
            raise unittest.SkipTest("the released version does not know newer founders")

    def make(self, *binaries, **how):
        self.cluster = clusters.Cluster(len(binaries),
                                        each=lambda number: {"binary": binaries[number - 1]}, **how)
        self.addCleanup(self.cluster.kill)
        return self.cluster

    def check_level(self):
        """A leader raises the level before it places the logs of a new topic."""
        nodes = self.cluster.running()
        wait_for(lambda: {(self.cluster.status(node) or {}).get("healthy_nodes") for node in nodes},
                 equals={len(nodes)}, every=0.2)
        topic = f"topic-{time.monotonic_ns()}"
        self.lnc("topic", "create", topic)
        self.lnc("produce", "--topic", topic, "--data", "line")
        wait_for(lambda: min(map(format_version, nodes)), lambda level: level >= self.level)
        self.assertEqual({format_version(node) for node in nodes}, {self.level})

    def restart_all(self, binary):
        self.assertEqual(set(self.cluster.stop().values()), {0})
        for node in self.cluster:
            node.binary = binary
        self.cluster.start()
        self.check_level()

    def check_finish_refused(self, follower):
        """Each node names one of the released version, while another node than `follower` leads."""
        follower.stop()
        self.cluster.wait_leader(clusters.META, 30)
        follower.start()
        self.check_level()
        for node in self.cluster:
            self.assertIn("node 3 still runs an older version", node.lnc("cluster", "upgrade").text)
            refused = node.lnc("cluster", "upgrade", "--finish")
            self.assertNotEqual(refused.code, 0, refused)
            self.assertRegex(refused.errors, r"node [23] runs an older version")

    def test_both_versions_found_a_cluster(self):
        cluster = self.make(self.new, self.old, self.old).start()
        self.check_level()
        self.check_finish_refused(follower=cluster[1])
        cluster[2].binary = self.new
        cluster[2].restart()
        cluster.wait_whole()
        self.check_finish_refused(follower=cluster[3])
        self.restart_all(self.new)
        self.restart_all(self.old)

    def test_a_new_node_joins_a_cluster_of_the_released_version(self):
        cluster = self.make(self.old, self.new, grows=True).start([1])
        self.check_level()
        cluster.add(2)
        self.check_level()
        self.restart_all(self.new)
        self.restart_all(self.old)

    def test_the_released_version_founds_a_cluster_on_new_directories(self):
        for node in self.make(self.new, self.new, self.new):  # A node alone founds nothing.
            self.assert_logged("event=listening", node.launch())
            node.kill()
            node.binary = self.old
        self.cluster.start()
        self.check_level()
        self.restart_all(self.new)

    def test_a_node_of_the_released_version_holds_new_founders_at_its_level(self):
        cluster = self.make(self.new, self.new, self.new)
        self.assert_logged("event=listening", cluster[3].launch())
        cluster[3].kill()
        cluster[3].binary = self.old
        cluster.start()
        self.check_level()
        self.restart_all(self.new)

    def test_new_cluster_does_not_finish_the_upgrade(self):
        cluster = self.make(self.old, self.old, self.old).start()
        self.check_level()
        cluster.wait_whole().stop()
        left = cluster[1]
        age = identity(left)["cluster_uuid"][UUID_VERSION]
        made = harness.run(self.new, "new-cluster", "--data-dir", left.data_dir, "--yes")
        self.assertEqual(made.code, 0, made)
        self.assertEqual(identity(left)["node_uuid"][UUID_VERSION], age)
        left.binary, left.peers = self.new, [f"1@{left.peer_address}"]
        left.configure(alone=False)
        left.start()
        self.check_level()


@unittest.skipUnless(RELEASED, "LANCE_RELEASED names no directory with the released programs")
class LostReplica(clusters.Test):
    def test_no_drain_keeps_a_partition_from_its_bucket(self):
        tiering = remote_in_upgrade.TieringAtWork
        if released_level() not in tiering.LEVELS:
            self.skipTest("the released version has no tiered storage")
        options = {"binary": released("lance"), "env": tiering.environment()}
        self.cluster = self.enterContext(clusters.Cluster(each=lambda number: options))
        wait_for(lambda: self.lnc("topic", "create", TOPIC, "--replicas=1", "--setting=remote.storage.enable=true",
                                  "--setting=local.retention.ms=1000", "--setting=segment.ms=1000",
                                  code=None).code, equals=0)
        self.lnc("cluster", "move", f"{TOPIC}/0", "3", "--wait")
        self.lnc("produce", "--topic", TOPIC, "--data", "uploaded")
        wait_for(lambda: self.lnc("--json", "remote", "status", TOPIC).text,
                 lambda text: '"local_first_record":1' in text, every=0.5)
        for node in self.cluster:
            end(node, kill=False)
            node.binary = harness.program("lance")
        self.cluster.start().wait_healthy()

        self.cluster.kill([3])
        wait_for(lambda: self.lnc("cluster", "health", code=None).text, lambda text: "offline: node 3" in text)
        self.assertIn("empty data directory", self.lnc("cluster", "drain", "3", code=1).errors)
        self.cluster.wipe(3)
        self.cluster.start([3])
        wait_for(lambda: self.lnc("consume", "--topic", TOPIC, code=None).text, equals="uploaded\n")


@unittest.skipUnless(RELEASED, "LANCE_RELEASED names no directory with the released programs")
class Lineage(harness.Test):
    """`lance new-cluster` and an adoption store no lineage before the finish. A later restore still
    recognizes both clusters in the prefix as related."""

    def command(self, *words):
        return wait_for(lambda: self.node.lnc(*words), lambda told: told.code == 0, every=0.5)

    def wait_state_stored(self):
        bucket = self.node.env["LANCE_REMOTE_URL"].removeprefix("file://")
        wait_for(lambda: glob.glob(f"state/{identity(self.node)['cluster_uuid']}/__meta/*",
                                   root_dir=bucket), what="the bucket has the cluster's state")

    def restart(self, binary):
        end(self.node, kill=False)
        self.node.binary = binary
        self.node.start()

    def continue_as_new_cluster(self):
        end(self.node, kill=False)
        self.node.binary = harness.program("lance")
        made = harness.run(self.node.binary, "new-cluster", "--data-dir", self.node.data_dir, "--yes")
        self.assertEqual(made.code, 0, made)
        self.node.peers = [f"1@{self.node.peer_address}"]
        self.node.configure(alone=False)
        self.node.start()
        self.command("remote", "adopt", "--yes")
        self.wait_state_stored()

    def restore_from_bucket(self):
        end(self.node, kill=False)
        node = self.node = harness.Broker(env=self.node.env)
        made = harness.run(node.binary, "new-cluster", "--from-bucket", "--config", node.config_path,
                           "--data-dir", node.data_dir, "--yes", env=node.env)
        self.assertEqual(made.code, 0, made)
        self.enterContext(node)
        self.command("remote", "adopt", "--yes")

    def test_an_adoption_keeps_the_rollback_possible(self):
        tiering = remote_in_upgrade.TieringAtWork
        if released_level() not in tiering.LEVELS:
            self.skipTest("the released version has no tiered storage")
        options = {"binary": released("lance"), "env": tiering.environment()}
        cluster = self.enterContext(clusters.Cluster(each=lambda number: options))
        self.node = cluster[1]
        self.command("produce", "--topic", TOPIC, "--data", "line")
        self.wait_state_stored()
        cluster.wait_whole().kill([2, 3])
        self.continue_as_new_cluster()

        self.restart(released("lance"))
        self.command("topic", "create", "later")  # An entry of a newer level would block `__meta`.

        self.restart(harness.program("lance"))
        self.command("cluster", "upgrade", "--finish")
        self.restore_from_bucket()
        self.command("topic", "describe", TOPIC)


@unittest.skipUnless(RELEASED, "LANCE_RELEASED names no directory with the released programs")
class TopicDefaults(harness.Test):
    """Only topics from after the finish inherit. Earlier ones keep the default of their creation."""

    def start(self, binary, seconds):
        if self.node.running():
            end(self.node, kill=False)
        self.node.binary, self.node.env = binary, {"LANCE_KAFKA_RETENTION_S": str(seconds)}
        if binary == harness.program("lance"):
            self.node.env["LANCE_KAFKA_INHERIT_DEFAULTS"] = "true"
        self.node.start()

    def create(self, name):
        made = topic_requests.create_topics(self.node.address(), [topic_requests.new_topic(name)])
        self.assertEqual(made[0][1], 0, made)

    def retention(self, name):
        return self.node.lnc("--json", "topic", "describe", name).json_lines()[0]["max_age_secs"]

    def test_topics_inherit_after_the_finish(self):
        if released_level() not in range(KAFKA_LEVEL, 6):
            self.skipTest("the released version has no Kafka clients, or inherits too")
        old, new = released("lance"), harness.program("lance")
        self.node = harness.Broker()
        self.addCleanup(self.node.kill)
        self.start(old, 5000)
        self.create("released")
        self.start(new, 4000)
        self.create("unfinished")
        told = self.node.lnc("topic", "set", "released", "--setting", "retention.ms=inherit")
        self.assertIn("lnc cluster upgrade --finish", told.errors)
        self.start(old, 3000)
        self.assertEqual(self.retention("unfinished"), 4000)

        self.start(new, 2000)
        self.assertEqual(self.node.lnc("cluster", "upgrade", "--finish").code, 0)
        self.create("finished")
        self.start(new, 1000)
        wait_for(lambda: self.retention("finished"), equals=1000)
        self.assertEqual((self.retention("released"), self.retention("unfinished")), (5000, 4000))


@unittest.skipUnless(RELEASED, "LANCE_RELEASED names no directory with the released programs")
class GroupEvents(harness.Test):
    def start(self, binary):
        if self.node.running():
            end(self.node, kill=False)
        self.node.binary = binary
        self.node.start()

    def reset(self, *words):
        return self.node.lnc("group", "reset", "billing", *words)

    def offset(self, lnc):
        host, port = self.node.address()
        told = harness.run(lnc, "--server", f"{host}:{port}", "--json", "group", "describe", "billing")
        return told.json_lines()[0]["partitions"][0]["committed_record"]

    def test_a_reset_can_be_undone_after_the_finish(self):
        if released_level() not in range(KAFKA_LEVEL, 6):
            self.skipTest("the released version has no record numbers in resets, or has events too")
        old, new = released("lance"), harness.program("lance")
        self.node = harness.Broker()
        self.addCleanup(self.node.kill)
        self.start(old)
        self.node.lnc("topic", "create", "orders")
        self.node.lnc("produce", "-t", "orders", stdin=b"a\n" * 30)
        self.reset("-t", "orders", "--to", "record:20", "--create")
        self.start(new)
        self.reset("-t", "orders", "--to", "record:10")
        self.assertIn("lnc cluster upgrade --finish", self.reset("--undo").errors)
        self.start(old)
        self.assertEqual(self.offset(released("lnc")), 10)

        self.start(new)
        self.assertEqual(self.node.lnc("cluster", "upgrade", "--finish").code, 0)
        self.start(new)
        self.reset("-t", "orders", "--to", "record:5")
        self.assertEqual(self.reset("--undo").code, 0)
        self.assertEqual(self.offset(released("lnc")), 10)


if __name__ == "__main__":
    harness.main()
