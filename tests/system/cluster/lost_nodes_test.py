"""Nodes that are lost for good: each sentence of docs/recovery.md about them, in clusters of one, two,
three and five nodes."""

import hashlib
import json
import os
import pathlib
import re
import shutil
import subprocess

from tests.system.kafka import kafka_state_test
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for

LINES = [f"{number}\n" for number in range(1000)]


def new_cluster(node, *words, data_dir=None):
    """`lance new-cluster` on a node's data directory."""
    return harness.run(harness.program("lance"), "new-cluster", "--data-dir",
                       data_dir or node.data_dir, *words)


def everything_in(directory):
    """{path: digest} of all files below."""
    found = {}
    for there, _, names in os.walk(directory):
        for name in names:
            path = os.path.join(there, name)
            with open(path, "rb") as file:
                found[path] = hashlib.sha256(file.read()).hexdigest()
    return found


class Losses(clusters.Test):
    """self.cluster: what the test has started."""

    def start(self, count, **options):
        self.cluster = clusters.Cluster(count, **options)
        self.addCleanup(self.cluster.kill)
        return self.cluster

    def ask(self, node, *words, code=0, **options):
        outcome = node.lnc("--timeout", "20s", *words, **options)
        if code is not None:
            self.assertEqual(outcome.code, code, (words, outcome))
        return outcome

    def fill(self, node, topic, *policy):
        """Returns the offset behind the records."""
        self.ask(node, "topic", "create", topic, *policy)
        told = self.ask(node, "--json", "produce", "--topic", topic, "--idempotent",
                        stdin="".join(LINES).encode())
        return told.json_lines()[0]["end_offset"]

    def wait_replicated(self, topic, replicas, end):
        """A report from before the records shows no lag either, so the report must have their end."""
        self.wait_row(topic, lambda row: len(row["voters"]) == replicas and row["end"] >= end and
                      all(lag["batches"] == 0 for lag in row["lag"]))

    def wait_metadata(self, condition):
        """Waits until the row of __meta meets the condition."""
        wait_for(lambda: (self.cluster.status() or {}).get("cluster", {}).get("journal"),
                 lambda row: row and condition(row), show=self.cluster.status)

    def records(self, node, topic, *more):
        """As lines, in the order of their numbers."""
        return sorted(self.ask(node, "consume", "--topic", topic, *more).lines(), key=int)

    def assert_whole(self, node, topic):
        self.assertEqual(self.records(node, topic), "".join(LINES).split())

    def begin_anew(self, node):
        """The node, which was stopped or killed, becomes a cluster; what the command said."""
        told = new_cluster(node, "--yes", "--json")
        self.assertEqual(told.code, 0, told)
        node.start()
        return told.json_lines()[0]


class One(Losses):
    def test_a_node_that_runs_alone_has_nothing_to_give_up(self):
        with harness.Broker() as node:
            self.fill(node, "orders")
            refused = new_cluster(node, "--yes")
            self.assertEqual(refused.code, 2, refused)
            self.assertIn("stop it first", refused.errors)
            node.stop()
            before = everything_in(node.data_dir)
            told = new_cluster(node, "--yes")
            self.assertEqual(told.code, 0, told)
            self.assertIn("nothing to do", told.text)
            self.assertEqual(everything_in(node.data_dir), before)
            node.start()
            self.assert_whole(node, "orders")
        nothing = new_cluster(node, data_dir=harness.temp_dir())
        self.assertEqual(nothing.code, 2, nothing)
        self.assertIn("--data-dir", nothing.errors)

    def test_a_node_that_never_had_a_cluster_has_none_to_replace(self):
        """It waits for a second node, which never comes, and then works alone."""
        node = self.start(2)[1]
        node.launch()
        wait_for(lambda: "event=cluster_not_joined" in node.log(), show=node.log)
        node.kill()
        refused = new_cluster(node, "--yes")
        self.assertEqual(refused.code, 1, refused)
        self.assertIn("never belonged to a cluster", refused.errors)
        self.assertIn("replication.peers", refused.errors)
        node.configure(alone=True)
        node.start()
        self.fill(node, "orders")
        self.assert_whole(node, "orders")


class Two(Losses):
    def setUp(self):
        self.start(2, grows=True)
        self.cluster.start([1])
        self.old, self.new = self.cluster
        self.fill(self.old, "orders", "--replicas", "1")
        self.ask(self.old, "consume", "--topic", "orders", "--group", "readers", "--commit",
                 "-n", "10")
        self.cluster.add(2)

    def wait_second_learns(self):
        """Until the first node has the only vote: else it was never alone to begin with."""
        wait_for(lambda: self.cluster.status(self.old)["quorum_available"])

    def test_the_first_node_works_while_the_second_is_away_or_lost(self):
        self.wait_second_learns()
        self.fill(self.new, "both", "--replicas", "2", "--mode", "L2")
        self.ask(self.old, "cluster", "transfer", "both/0", "1")
        self.wait_row("both", lambda row: row.get("leader") == 1 and len(row["voters"]) == 2)
        self.ask(self.old, "topic", "create", "led", "--replicas", "2")
        self.ask(self.old, "cluster", "transfer", "led/0", "2")
        self.wait_row("led", lambda row: row.get("leader") == 2 and len(row["voters"]) == 2)
        # A replica that is becoming a voter could be missed: then its partition waits for it, too.
        self.wait_row("0", lambda row: len(row["voters"]) == 2)
        self.cluster.kill([2])
        self.assert_whole(self.old, "orders")
        self.ask(self.old, "produce", "--topic", "orders", "--data", "1000")
        self.assertEqual(len(self.records(self.old, "orders", "--group", "readers")), 991)
        self.ask(self.old, "topic", "create", "more", "--replicas", "1")
        self.assertNotIn("no majority", self.ask(self.old, "cluster", "status").text)
        # What has its replicas on both can be read, and waits with new records.
        self.assert_whole(self.old, "both")
        refused = self.old.lnc("--timeout", "3s", "produce", "--topic", "both", "--data", "1000")
        self.assertEqual(refused.code, 5, refused)
        self.assertNotIn("OUTCOME_UNKNOWN", refused.errors)
        # The second node is lost for good: then nothing waits for it any more.
        wait_for(lambda: self.old.lnc("cluster", "move", "both/0", "1", "--lost", "2"),
                 lambda outcome: outcome.code == 0, every=0.3)
        produce = ("--timeout", "5s", "produce", "--topic", "both", "--data", "1000")
        wait_for(lambda: self.old.lnc(*produce), lambda outcome: outcome.code == 0, every=0.3)
        # The refused record may be there: its producer sent it before the loss was noticed.
        self.assertEqual(len(set(self.records(self.old, "both"))), 1001)
        # Draining it waits for the partition that has no leader without it, and names it.
        errors = pathlib.Path(harness.temp_dir(), "errors")
        with errors.open("wb") as file:
            drain = subprocess.Popen([harness.program("lnc"), "-s", self.old.server, "--timeout", "20s",
                                      "cluster", "drain", "2", "--wait"],
                                     stdout=subprocess.DEVNULL, stderr=file)
        self.addCleanup(drain.kill)
        wait_for(errors.read_text, lambda text: "lnc cluster recover --lost 2" in text)
        self.assertIsNone(drain.poll())
        self.ask(self.old, "cluster", "recover", "--lost", "2")
        self.assertEqual(drain.wait(harness.SLOWEST * 20), 0, errors.read_text())
        self.assertIn("only replica on node 1", errors.read_text())
        wait_for(lambda: self.old.lnc("cluster", "remove", "2"), lambda outcome: outcome.code == 0,
                 every=0.3)

    def test_the_second_node_can_continue_without_the_first(self):
        self.wait_second_learns()
        self.ask(self.old, "topic", "set", "orders", "--replicas", "2", "--mode", "L2")
        self.wait_row("orders", lambda row: row["voters"] == [1, 2])
        self.wait_metadata(lambda row: [lag["batches"] for lag in row["lag"]] == [0])

        # The status lists no log of consumer groups, and readiness does not wait for them on a node
        # without a vote. Kafka's Metadata calls a node in sync only when it has these logs, too.
        def has_commits():
            told = kafka_state_test.metadata(self.old, ["orders"])
            return told and any(2 in row.in_sync for row in told.partitions["orders"])

        wait_for(has_commits, what="node 2 is in sync", every=0.1)
        self.cluster.kill()
        report = self.begin_anew(self.new)
        self.assertEqual((report["node"], report["lost_nodes"]), (2, [1]))
        # A uuid of version 12 keeps the defaults of a new cluster: subjects stay users.
        with open(os.path.join(self.new.data_dir, "node.json"), encoding="ascii") as file:
            self.assertEqual(json.load(file)["node_uuid"][14], "c")
        self.assert_whole(self.new, "orders")
        self.assertEqual(len(self.records(self.new, "orders", "--group", "readers")), 990)
        # The first node was not lost after all: it does not join with what it has.
        self.cluster.launch([1])
        wait_for(lambda: "belongs to another cluster" in self.old.log(), show=self.old.log)
        self.assertEqual(self.cluster.status(self.new)["node_count"], 1)

    def test_an_empty_directory_is_no_reason_to_begin_another_cluster(self):
        """The first node names only itself in its configuration, and loses its disk."""
        self.cluster.kill([1])
        shutil.rmtree(self.old.data_dir)
        self.cluster.launch([1])
        wait_for(lambda: "data_directory_empty" in self.old.log(), show=self.old.log)
        # It had the only vote: the second node has to go on without it, or nothing does.
        self.assertNotIn("event=serving", self.old.log().rpartition("\n--- ")[2])

    def test_files_and_keys_do_not_make_a_cluster(self):
        self.cluster.kill()
        os.unlink(os.path.join(self.old.data_dir, "cluster"))
        for alone in (True, False):
            self.old.configure(alone=alone)
            with self.assertRaises(harness.StartFailed) as caught:
                self.old.start()
            self.assertEqual(caught.exception.code, 2)
            self.assertIn("lance new-cluster", caught.exception.log)
        os.unlink(os.path.join(self.new.data_dir, "votes.log"))
        with self.assertRaises(harness.StartFailed) as caught:
            self.new.start()
        self.assertIn("votes.log is missing", caught.exception.log)
        # The command is the way out of both.
        self.begin_anew(self.old)
        self.assert_whole(self.old, "orders")


class Three(Losses):
    def test_one_of_three_that_are_left_has_everything(self):
        cluster = self.start(3).start()
        first = cluster[1]
        self.fill(first, "orders")
        self.fill(first, "elsewhere", "--replicas", "1")
        self.ask(first, "consume", "--topic", "orders", "--group", "readers", "--commit", "-n", "10")
        self.ask(first, "tee", "create", "orders", "--to", "copy")
        self.ask(first, "cluster", "move", "elsewhere/0", "2", "--wait")
        self.ask(first, "consume", "--topic", "elsewhere", "--group", "readers", "--commit", "-n",
                 "10")
        # The internal logs count, too: their majority may be the other two nodes.
        cluster.wait_whole(but=["elsewhere"])
        cluster.kill()
        # The report alone changes nothing, so it shows only what a replay has put into segments.
        self.assertEqual(harness.lnc("segment", "repair", first.data_dir).code, 0)
        before = everything_in(first.data_dir)
        told = new_cluster(first)
        self.assertEqual(told.code, 0, told)
        for words in ("nodes 2 and 3", "Nothing was changed", "elsewhere: no replica",
                      "1 consumer group,", "1 tee"):
            self.assertIn(words, told.text)
        after = everything_in(first.data_dir)
        after.pop(os.path.join(first.data_dir, "lance.lock"), None)
        before.pop(os.path.join(first.data_dir, "lance.lock"), None)
        self.assertEqual(after, before)
        report = self.begin_anew(first)  # its configuration names all three
        rows = {row["name"]: row for row in report["topics"]}
        self.assertEqual((rows["orders"]["records"], rows["elsewhere"]["missing"]), (1000, [0]))
        self.assert_whole(first, "orders")
        self.assertEqual(len(self.records(first, "orders", "--group", "readers")), 990)
        self.assertIn("copy", self.ask(first, "tee", "list").text)
        # A topic of which nothing is left takes records, and its consumers miss none of them.
        self.assertEqual(self.ask(first, "consume", "--topic", "elsewhere").text, "")
        self.ask(first, "produce", "--topic", "elsewhere", "--data", "7")
        self.assertEqual(self.records(first, "elsewhere", "--group", "readers"), ["7"])
        self.ask(first, "topic", "create", "later", "--replicas", "1")
        # It grows again with empty nodes, also after a restart; one with old data stays outside.
        first.restart()
        cluster.wipe(2)
        cluster.add(2)
        cluster.launch([3])
        self.wait_row("orders", lambda row: row["voters"] == [1, 2], 30)
        cluster.restart([1, 2])
        self.assert_whole(cluster[2], "orders")
        wait_for(lambda: "belongs to another cluster" in cluster[3].log(), show=cluster[3].log)
        self.assertEqual(cluster.status(first)["node_count"], 2)

    def test_the_command_can_be_interrupted_at_any_moment(self):
        if not shutil.which("strace") or harness.run("strace", "-o", "/dev/null", "true").code != 0:
            self.skipTest("strace cannot run here")
        cluster = self.start(2).start()
        first = cluster[1]
        self.wait_replicated("orders", 2, self.fill(first, "orders"))
        cluster.kill()
        whole = first.data_dir + ".whole"
        shutil.copytree(first.data_dir, whole, symlinks=True)
        for calls in (0, 2, 5, 9, 14, 20, 28, 40, 60, 100, 200):  # that change names, or sync
            shutil.rmtree(first.data_dir)
            shutil.copytree(whole, first.data_dir, symlinks=True)
            killed = harness.run("strace", "-qq", "-f", "-o", "/dev/null", "-e",
                                 "inject=rename,renameat,renameat2,unlink,unlinkat,fsync,fdatasync:"
                                 f"signal=KILL:when={calls + 1}",
                                 harness.program("lance"), "new-cluster", "--yes", "--data-dir",
                                 first.data_dir)
            decided = os.path.exists(os.path.join(first.data_dir, "new_cluster"))
            if decided:
                with self.assertRaises(harness.StartFailed) as caught:
                    first.start()
                self.assertIn("run it again", caught.exception.log)
            self.assertEqual(new_cluster(first, "--yes").code, 0)
            first.start()
            self.assert_whole(first, "orders")
            first.kill()
            if killed.code == 0:
                return
        self.fail("the command makes more calls than were tried")


class Grown(Losses):
    def test_the_first_of_three_loses_its_disk_and_joins_the_others_again(self):
        """Its configuration names only itself, as on the day when it was alone."""
        cluster = self.start(3, grows=True).start([1])
        self.fill(cluster[1], "orders")
        cluster.add(2)
        cluster.add(3)
        self.ask(cluster[1], "topic", "set", "orders", "--replicas", "3", "--mode", "L2", code=None)
        self.wait_row("orders", lambda row: len(row["voters"]) == 3, 30)
        # The other logs get their voters independently, and need a majority without node 1, too.
        self.wait_metadata(lambda row: len(row["voters"]) == 3)
        self.wait_row("0", lambda row: len(row["voters"]) == 3, 30)
        cluster.kill([1])
        cluster.wipe(1)
        cluster.start([1], 60)
        self.assert_logged("data_directory_empty", cluster[1])
        self.wait_row("orders", lambda row: len(row["voters"]) == 3, 30)
        self.assert_whole(cluster[1], "orders")
        self.assertEqual(cluster.status(cluster[1])["node_count"], 3)

    def test_the_last_of_three_loses_its_disk_and_names_no_other_node(self):
        cluster = self.start(3).start()
        self.fill(cluster[1], "orders")
        cluster.wait_healthy()
        cluster.kill([3])
        last = cluster[3]
        cluster.nodes[3] = clusters.Node(3, [f"3@{last.peer_address}"], last.client_address[1], clusters.SMALL_NODES)
        cluster.start([3], 60).wait_healthy()
        self.assert_whole(cluster[3], "orders")

    def test_an_added_address_that_peers_overrides_gets_a_warning(self):
        cluster = self.start(3).start()
        cluster.remove(3)
        added = wait_for(lambda: self.ask(cluster[1], "cluster", "add", "3", f"127.0.0.1:{clusters.free_ports(1)[0]}",
                                          code=None), lambda told: told.code == 0)
        self.assertIn(f"dial {cluster[3].peer_address} instead", added.errors)


class Five(Losses):
    def test_one_command_recovers_all_partitions_from_two_lost_nodes(self):
        cluster = self.start(5).start()
        first = cluster[1]
        places = {"both": "4,5,1", "pair": "4,2", "only": "5", "led": "1,2,4"}
        for topic, nodes in places.items():
            count = len(nodes.split(","))
            end = self.fill(first, topic, "--replicas", str(count))
            self.ask(first, "cluster", "move", f"{topic}/0", nodes, "--wait")
            self.wait_replicated(topic, count, end)
        self.assertIn("node 4 is running", self.ask(first, "cluster", "recover", "--lost", "4", code=1).errors)
        cluster.kill([4, 5])
        wait_for(lambda: self.ask(first, "cluster", "health", code=None).text, lambda text: "start nodes 4,5" in text)
        cluster.launch([4])
        self.assertIn("node 4 is running", self.ask(first, "cluster", "recover", "--lost", "4,5", code=1).errors)
        cluster.kill([4])
        advice = re.compile(r"start nodes 4,5\. Only if their disks are gone for good \(may lose all records outside "
                            r"a bucket of 1 partition, and the newest records of \d+ partitions\): "
                            r"lnc cluster recover --lost 4,5\n")
        wait_for(lambda: self.ask(first, "cluster", "health", code=None).text, advice.search, every=0.5)
        # Draining places the partitions elsewhere, and the command stays the same.
        errors = pathlib.Path(harness.temp_dir(), "errors")
        with errors.open("wb") as file:
            drain = subprocess.Popen([harness.program("lnc"), "-s", first.server, "--timeout", "20s",
                                      "cluster", "drain", "4", "--wait"],
                                     stdout=subprocess.DEVNULL, stderr=file)
        self.addCleanup(drain.kill)
        wait_for(errors.read_text, advice.search)
        part = self.ask(first, "--json", "cluster", "recover", "--lost", "4", code=1)
        self.assertIn("pair/0", part.json_lines()[0]["recovered"])
        self.assertIn("both/0", part.json_lines()[0]["waiting"])
        self.assertIn("start node 5", part.errors)
        whole = self.ask(first, "cluster", "recover", "--lost", "4,5")
        self.assertIn("all records of 1 partition", whole.errors)
        for topic in places:
            self.wait_row(topic, lambda row: row.get("leader") in (1, 2, 3), 120)
        for topic in ("both", "pair", "led"):
            self.assert_whole(first, topic)
        self.assertEqual(drain.wait(harness.SLOWEST * 60), 0, errors.read_text())

    def test_two_of_five_that_are_left(self):
        cluster = self.start(5).start()
        first, second = cluster[1], cluster[2]
        end = self.fill(first, "orders", "--replicas", "5")
        self.fill(first, "second-only", "--replicas", "3")
        self.ask(first, "cluster", "move", "second-only/0", "2,3,4", "--wait")
        for topic, count in (("orders", 5), ("second-only", 3)):
            self.wait_replicated(topic, count, end)
        # A minority is away, or lost: nothing has to be done but to drain and to remove it.
        cluster.kill([4, 5])
        self.assert_whole(first, "second-only")
        self.assert_whole(first, "orders")
        cluster.kill()
        # Three are lost. Each of the two that are left begins a cluster; the records that only the
        # second one has are copied, then it joins the first with an empty directory.
        for node in (first, second):
            self.begin_anew(node)
        self.assertEqual(self.ask(first, "consume", "--topic", "second-only").text, "")
        saved = os.path.join(harness.temp_dir(), "saved")
        self.ask(second, "backup", saved)
        self.ask(first, "topic", "delete", "second-only", "--yes")
        self.ask(first, "restore", saved, "--topic", "second-only", "--replicas", "1")
        cluster.kill([2])
        cluster.wipe(2)
        cluster.add(2)
        for topic in ("orders", "second-only"):
            self.assert_whole(first, topic)


if __name__ == "__main__":
    harness.main()
