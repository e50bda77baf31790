"""Causes problems on real nodes, pastes the commands that health and the log propose into a shell,
and checks that the problems end. tests/checks/remedies.toml names the tests of all other remedies.

    remedies_test.py <bindir> [TestClass[.test_name] ...]"""

import itertools
import json
import os
import pathlib
import re
import shutil

from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test

HEALTHY, DEGRADED = 0, 1
RECORDS = ["first", "second", "third"]


def corrupt_first(directory, text):
    """Changes the first batch with this text in place, and returns its segment."""
    (segment,) = (path for path in directory.rglob("*.lnc") if text in path.read_bytes())
    with segment.open("r+b") as file:
        file.seek(file.read().index(text))
        file.write(text.upper())
    return segment


class Operator(harness.Test):
    """A subclass provides `servers`."""

    def lnc(self, *words, code=0):
        outcome = harness.lnc(*words, server=self.servers)
        self.assertIn(code, (outcome.code, None), outcome)
        return outcome

    def commit(self, group, record, *words, code=0):
        self.lnc(*words, "group", "reset", group, "-t", "t", "--create", "--to", f"record:{record}",
                 code=code)

    def unread(self, group):
        return self.lnc("consume", "-t", "t", "--group", group).lines()

    def findings(self, kind):
        """Returns None while health has no answer."""
        told = self.lnc("--json", "cluster", "health", code=None)
        if told.code not in (HEALTHY, DEGRADED):
            return None
        return [each for each in json.loads(told.text)["findings"] if each["kind"] == kind]

    def finding(self, kind):
        return wait_for(lambda: self.findings(kind), what=f"health finds {kind}", every=0.2,
                        show=lambda: self.lnc("cluster", "health", code=None))[0]

    def assert_ends(self, *kinds):
        def ended():
            return (self.lnc("cluster", "health", code=None).code == HEALTHY and
                    all(self.findings(kind) == [] for kind in kinds))

        wait_for(ended, every=0.2, show=lambda: self.lnc("cluster", "health", code=None))

    def paste(self, remedy, verb):
        """Runs the command of the remedy that begins with `lnc` and this verb."""
        command = re.search(rf'lnc {verb} [^,;"\n]+', remedy)
        self.assertTrue(command, remedy)
        path = harness.bindir() + os.pathsep + os.environ["PATH"]
        outcome = harness.run("sh", "-c", command[0], timeout=300,
                              env={"PATH": path, "LANCE_SERVER": self.servers})
        self.assertEqual(outcome.code, 0, (command[0], outcome))


class LoneNode(Operator):
    """The node has the topic `t`, and four logs for consumer groups."""

    def setUp(self):
        self.broker = harness.Broker(config=harness.SMALL_SEGMENTS + "[groups]\npartitions = 4\n",
                                     env=harness.WITHOUT_WAL).start()
        self.addCleanup(self.broker.kill)
        self.lnc("topic", "create", "t")
        for record in RECORDS:
            self.lnc("produce", "-t", "t", "--data", record)

    @property
    def servers(self):
        return "%s:%d" % self.broker.address()

    def directory(self, *names):
        return pathlib.Path(self.broker.data_dir, "segments", *names)

    def stop(self):
        self.assertEqual(self.broker.stop(), 0)

    def event(self, name):
        """Returns the newest line of this event."""
        self.assert_logged(f"event={name} ", self.broker)
        return re.findall(rf"event={name} .*", self.broker.log())[-1]


class ReadOnly(LoneNode):
    def fence(self, directory, write):
        """Moves the log's directory away until a write notices it, and then puts it back."""
        away = directory.rename(pathlib.Path(self.broker.root, "away"))

        def fenced():
            write()
            return re.search(f"event=log_directory_lost .*{re.escape(str(directory))}",
                             self.broker.log())

        wait_for(fenced, every=0.2)
        away.rename(directory)

    def test_a_log_of_consumer_groups_is_unfenced(self):
        self.assertIn("is not fenced", self.lnc("topic", "unfence", "__groups", code=None).errors)
        groups = [f"g{number}" for number in range(4)]  # Each of the four logs gets one of them.
        for group in groups:
            self.commit(group, 0)
        self.assertIn("is not fenced", self.lnc("topic", "unfence", "__groups", code=None).errors)
        records = itertools.cycle((1, 0))

        def commit_all():
            record = next(records)
            for group in groups:
                self.commit(group, record, "--timeout", "1s", code=None)

        self.fence(self.directory("__groups", "2"), commit_all)
        finding = self.finding("read_only")
        self.assertEqual(finding["concerns"], ["__groups/2"])
        self.paste(finding["remedy"], "topic unfence")
        self.assert_ends("read_only")
        for group in groups:
            self.commit(group, 2)
        self.broker.crash()
        for group in groups:
            self.assertEqual(self.unread(group), RECORDS[2:], group)

    def test_topics_with_unusual_names_are_unfenced(self):
        self.lnc("topic", "create", "--", "-dash")
        for topic, source in (("0", "health"), ("-dash", "health"), ("t", "log")):
            def produce(*words, topic=topic, code=None):
                self.lnc(*words, "produce", f"--topic={topic}", "--data", "x", code=code)

            produce(code=0)
            self.fence(self.directory(topic, "0"), lambda write=produce: write("--timeout", "1s"))
            remedy = self.finding("read_only")["remedy"]
            self.paste(remedy if source == "health" else self.event("log_directory_lost"),
                       "topic unfence")
            self.assert_ends("read_only")
            produce(code=0)

    def test_a_user_who_may_not_see_the_topic_gets_no_command_for_it(self):
        access = auth_test.Access(self.broker.root)
        guest = pathlib.Path(self.broker.root, "guest.token")
        guest.write_text(access.token("guest"))
        access.allow("token:guest", "consume", "other")
        access.allow("anonymous", "all", "*")
        self.broker.env = self.broker.env | {
            "LANCE_AUTH_ENABLED": "true", "LANCE_AUTH_TOKEN_FILE": access.tokens,
            "LANCE_AUTH_ACL": access.rules}
        self.broker.restart()
        self.lnc("produce", "-t", "t", "--data", "x")
        self.fence(self.directory("t", "0"),
                   lambda: self.lnc("--timeout", "1s", "produce", "-t", "t", "--data", "x", code=None))
        self.assertIn("lnc topic unfence t", self.finding("read_only")["remedy"])

        for words in (("cluster", "health"), ("cluster", "status"), ("--json", "cluster", "health")):
            told = self.broker.lnc(*words, env={"LANCE_TOKEN_FILE": str(guest)})
            self.assertRegex(told.text + told.errors, "heck the disk, then: ask a user who may")
            self.assertNotIn("unfence", told.text + told.errors)

    def test_a_torn_end_is_cut_when_the_quarantine_has_room_again(self):
        self.broker.kill()
        (segment,) = self.directory("t", "0").glob("*.lnc")
        with segment.open("r+b") as file:
            file.seek(len(file.read().rstrip(b"\0")))
            file.write(b"torn" * 100)
        quarantine = pathlib.Path(self.broker.data_dir, "quarantine")
        quarantine.mkdir(exist_ok=True)
        older = [quarantine / f"older-{number}.tail" for number in range(1000)]
        for path in older:
            path.touch()
        self.broker.start()
        self.finding("read_only")
        for path in older:
            path.unlink()
        self.paste(self.event("tail_waits_for_space"), "topic unfence")
        self.assert_ends("read_only")
        self.lnc("produce", "-t", "t", "--data", "more")
        self.assertEqual(self.lnc("consume", "-t", "t").lines(), [*RECORDS, "more"])


class LostBytes(LoneNode):
    def corrupt(self, log, text):
        """Stops the node, and changes the first batch with this text. Returns the segment, and the
        function that puts an intact copy of that segment's log back."""
        self.stop()
        directory = self.directory(log)
        copy = shutil.copytree(directory, pathlib.Path(self.broker.root, "copy"))
        segment = corrupt_first(directory, text)

        def put_back():
            shutil.rmtree(segment.parent)
            shutil.copytree(copy / segment.parent.relative_to(directory), segment.parent)

        return segment, put_back

    def corrupt_a_log_of_groups(self):
        segment, put_back = self.corrupt("__groups", b"billing")
        self.broker.start()
        finding = self.finding("corrupted")
        self.assertEqual(finding["concerns"], [f"__groups/{segment.parent.name}"])
        self.assertIn("put an intact copy of segments/__groups back", finding["remedy"])
        self.assertIn("only the affected logs", finding["remedy"])
        return segment, put_back

    def test_a_copy_of_a_corrupted_log_of_groups_is_put_back(self):
        for record in (1, 2):
            self.commit("billing", record)
        _, put_back = self.corrupt_a_log_of_groups()
        self.commit("search", 1)  # This group is in another log, which is now newer than its copy.
        self.stop()
        put_back()
        self.broker.start()
        self.assertEqual(self.unread("billing"), RECORDS[2:])
        self.assertEqual(self.unread("search"), RECORDS[1:])
        self.assert_ends("corrupted")

    def test_a_corrupted_log_of_groups_without_a_copy_needs_a_restore(self):
        backup, exported = (os.path.join(self.broker.root, name) for name in ("backup", "t.lnct"))
        for record in (1, 2):
            self.commit("billing", record)
        self.lnc("backup", backup)
        segment, _ = self.corrupt_a_log_of_groups()
        self.stop()
        self.assertEqual(harness.lnc("segment", "repair", segment).code, 0)
        self.broker.start()
        remedy = self.finding("corrupted")["remedy"]  # The repair must not hide the problem.
        self.lnc("export", "t", "-o", exported)
        self.stop()
        shutil.rmtree(self.broker.data_dir)
        self.broker.start()
        self.paste(remedy.replace("DIR", backup), "restore")
        self.assertEqual(self.unread("billing"), RECORDS[2:])
        self.assert_ends("corrupted")

    def test_a_copy_of_the_corrupted_metadata_is_put_back(self):
        for topic in ("invoices", "later"):
            self.lnc("topic", "create", topic)
        _, put_back = self.corrupt("__meta", b"invoices")
        with self.assertRaises(harness.StartFailed) as caught:
            self.broker.start()
        self.assertIn("put an intact copy of the directory back", caught.exception.log)
        put_back()
        self.broker.start()
        self.lnc("topic", "describe", "invoices")
        self.assertEqual(self.lnc("consume", "-t", "t").lines(), RECORDS)

    def test_a_node_with_corrupted_metadata_is_saved_while_it_runs(self):
        backup = os.path.join(self.broker.root, "backup")
        self.commit("billing", 2)
        for topic in ("invoices", "later"):
            self.lnc("topic", "create", topic)
        self.broker.restart()  # The index of the log is complete now.
        self.assertEqual(self.unread("billing"), RECORDS[2:])
        corrupt_first(self.directory("__meta"), b"invoices")
        self.lnc("backup", backup)
        self.stop()
        with self.assertRaises(harness.StartFailed) as caught:
            self.broker.start()
        shutil.rmtree(self.broker.data_dir)
        self.broker.start()
        self.paste(caught.exception.log.replace("DIR", backup), "restore")
        self.lnc("topic", "describe", "invoices")
        self.assertEqual(self.unread("billing"), RECORDS[2:])

    def test_an_older_copy_of_the_metadata_starts_without_the_file_extents(self):
        self.stop()
        older = shutil.copytree(self.directory("__meta"), pathlib.Path(self.broker.root, "older"))
        self.broker.start()
        self.lnc("topic", "create", "later")
        self.stop()
        shutil.rmtree(self.directory("__meta"))
        older.rename(self.directory("__meta"))
        with self.assertRaises(harness.StartFailed) as caught:
            self.broker.start()
        os.remove(re.search(r"or delete (\S+) to start", caught.exception.log)[1])
        self.broker.start()
        self.assertEqual(self.lnc("consume", "-t", "t").lines(), RECORDS)
        self.assert_ends("records_missing")

    def test_missing_logs_of_groups_are_named_at_each_start_until_they_are_put_back(self):
        self.commit("billing", 2)
        self.stop()
        away = self.directory("__groups").rename(pathlib.Path(self.broker.root, "away"))
        for _ in range(2):
            self.broker.start()
            self.assertIn("copy of segments/__groups", self.finding("records_missing")["remedy"])
            self.stop()
        self.assertIn("copy of segments/__groups", self.event("records_missing"))
        shutil.copytree(away, self.directory("__groups"), dirs_exist_ok=True)
        self.broker.start()
        self.assertEqual(self.unread("billing"), RECORDS[2:])
        self.assert_ends("records_missing")

    def test_a_corrupted_segment_is_found_and_repaired(self):
        self.corrupt("t", b"second")
        self.broker.start()
        self.lnc("consume", "-t", "t", code=None)
        remedy = self.finding("corrupted")["remedy"]
        self.assertIn("lnc segment verify DATA_DIR", remedy)
        self.stop()
        verified = harness.lnc("--json", "segment", "verify", self.broker.data_dir).json_lines()
        (path,) = (each["path"] for each in verified if each["state"] == "damaged")
        self.paste(remedy.replace("FILE", path), "segment repair")
        self.broker.start()
        self.assertEqual(self.lnc("consume", "-t", "t", "--offset", "record:2").lines(), ["third"])
        self.assert_ends("corrupted")

    def test_missing_files_are_put_back(self):
        self.stop()
        away = self.directory("t").rename(pathlib.Path(self.broker.root, "away"))
        self.broker.start()
        self.assertIn("put the files back", self.finding("records_missing")["remedy"])
        self.stop()
        shutil.copytree(away, self.directory("t"), dirs_exist_ok=True)
        self.broker.start()
        self.assertEqual(self.lnc("consume", "-t", "t").lines(), RECORDS)
        self.assert_ends("records_missing")


class CorruptedLeader(Operator):
    """Node 1 cannot read its replica of an internal log, and is elected all the same: node 2 is
    down, and node 3 lacks the newest batches."""

    def elect_corrupted(self, log, text):
        cluster = clusters.Cluster(3, each=lambda _: {"env": harness.WITHOUT_WAL})
        self.enterContext(cluster).wait_healthy()
        self.servers = cluster.servers
        self.lnc("topic", "create", "t")
        self.lnc("topic", "create", "invoices")
        for record in RECORDS:
            self.lnc("produce", "-t", "t", "--idempotent", "--data", record)
        self.commit("billing", 1)
        segments = {node.number: pathlib.Path(node.data_dir, "segments", log) for node in cluster}
        wait_for(lambda: any(text in path.read_bytes() for path in segments[3].rglob("*.lnc")))
        self.assertEqual(cluster[3].stop(), 0)
        for change in (("topic", "set", "invoices", "--max-age", "90d"),
                       ("group", "reset", "billing", "-t", "t", "--to", "record:2")):
            wait_for(lambda change=change: self.lnc(*change, code=None).code, equals=0, every=0.2)
        cluster.kill([2])
        self.assertEqual(cluster[1].stop(), 0)
        corrupt_first(segments[1], text)
        cluster.launch([1, 3])
        self.assert_logged("event=batch_damaged", cluster[1])
        self.servers = cluster[3].server
        return cluster

    def assert_serves_and_is_repaired(self, cluster, log):
        cluster.launch([2])
        wait_for(lambda: self.lnc("consume", "-t", "t", "--group", "billing", code=None).lines(),
                 equals=RECORDS[2:], every=0.2)

        def proposes_to_empty():
            return any(each["partitions"][0]["topic"] == log and
                       "node 1, and start it on an empty data directory" in each["remedy"]
                       for each in self.findings("corrupted") or [])

        wait_for(proposes_to_empty, every=0.2, show=lambda: self.findings("corrupted"))
        cluster.kill([1])
        cluster.wipe(1)
        cluster.start([1])
        self.assert_ends("corrupted")

    def test_the_controller_moves_to_an_intact_node(self):
        cluster = self.elect_corrupted("__meta", b"invoices")
        wait_for(lambda: cluster.leader_of(clusters.META) is cluster[3], show=cluster[1].log_tail)
        self.assert_serves_and_is_repaired(cluster, "__meta")

    def test_the_coordinator_moves_to_an_intact_node(self):
        cluster = self.elect_corrupted("__groups", b"billing")
        log = int(re.search(r"event=batch_damaged log=(\d+)", cluster[1].log())[1])
        wait_for(lambda: cluster.leader_of(log) is cluster[3], show=cluster[1].log_tail)
        self.assert_serves_and_is_repaired(cluster, "__groups")


class Nodes(Operator):
    """The nodes are patient. Otherwise health calls a node offline that stands still for seconds,
    and an election fails the commands that lnc does not repeat, such as `cluster remove`."""

    def test_a_node_with_a_corrupted_log_of_groups_starts_on_an_empty_directory(self):
        cluster = clusters.Cluster(3, clusters.PATIENT, each=lambda _: {"env": harness.WITHOUT_WAL})
        self.enterContext(cluster).wait_healthy()
        self.servers = cluster.servers
        self.lnc("topic", "create", "t")
        for record in RECORDS:
            self.lnc("produce", "-t", "t", "--data", record)
        for record in (1, 2):
            self.commit("billing", record)
        directory = pathlib.Path(cluster[3].data_dir, "segments", "__groups")

        def has_both_commits():
            return any(path.read_bytes().count(b"billing") > 1 for path in directory.rglob("*.lnc"))

        wait_for(has_both_commits, every=0.2)
        self.assert_ends()
        cluster.stop([3])
        corrupt_first(directory, b"billing")
        cluster.launch([3])
        self.assert_logged("event=batch_damaged .*start it on an empty data directory", cluster[3])

        def proposes_to_empty():
            return any(each["partitions"][0]["topic"] == "__groups" and
                       "node 3, and start it on an empty data directory" in each["remedy"]
                       for each in self.findings("corrupted") or [])

        wait_for(proposes_to_empty, every=0.2, show=lambda: self.findings("corrupted"))

        def may_stop():
            return [self.lnc("cluster", "health", "--stop", node, code=None).code for node in "13"]

        wait_for(may_stop, equals=[DEGRADED, HEALTHY], every=0.2)
        cluster.kill([3])
        cluster.wipe(3)
        cluster.start([3])
        self.assert_ends()
        wait_for(has_both_commits, every=0.2)
        self.assertEqual(self.unread("billing"), RECORDS[2:])

    def test_replicas_are_added_and_absent_nodes_are_removed(self):
        cluster = self.enterContext(clusters.Cluster(4, clusters.PATIENT)).wait_healthy()
        self.servers = cluster.servers
        self.lnc("topic", "create", "pair", "--replicas", "2", "--compact")
        self.paste(self.finding("two_replicas")["remedy"], "topic set")
        self.assert_ends("two_replicas")

        (unused_port,) = clusters.free_ports(1)
        self.lnc("cluster", "add", "9", f"127.0.0.1:{unused_port}")
        self.paste(self.finding("node_missing")["remedy"], "cluster remove")
        self.assert_ends("node_missing")

        def voters():
            logs = (cluster.status() or {}).get("cluster", {}).get("logs", [])
            return next((log["voters"] for log in logs
                         if log["topic"] == "pair" and len(log["voters"]) == 3), None)

        gone = wait_for(voters, every=0.2)[-1]
        cluster.kill([gone])
        self.servers = ",".join(node.server for node in cluster.running())
        offline = self.finding("node_offline")["remedy"]
        self.paste(self.finding("tombstones_held")["remedy"], "cluster drain")
        self.paste(offline, "cluster drain")
        self.assert_ends("node_offline", "tombstones_held")
        self.paste(self.finding("node_drained")["remedy"], "cluster remove")
        self.assert_ends("node_drained")

    def test_a_node_without_peers_at_the_address_of_a_member_is_named(self):
        cluster = self.enterContext(clusters.Cluster(3, clusters.PATIENT)).wait_healthy()
        cluster.kill([3])
        self.servers = cluster[1].server
        self.assertIn("cluster drain", self.finding("node_offline")["remedy"])

        shutil.rmtree(cluster[3].data_dir)
        cluster[3].configure(alone=True)
        cluster[3].start()
        harm = f"a node without peers answers at its address {cluster[3].server}"
        wait_for(lambda: harm in self.finding("node_offline")["problem"], every=0.2)
        self.assertNotIn("cluster drain", self.finding("node_offline")["remedy"])
        wait_for(lambda: harm in self.lnc("cluster", "drain", "3", "--wait").errors, every=0.2)
        wait_for(lambda: harm in self.lnc("cluster", "health", code=DEGRADED).text, every=0.2)

        cluster.kill([3])
        self.assert_ends("node_offline")


if __name__ == "__main__":
    harness.main()
