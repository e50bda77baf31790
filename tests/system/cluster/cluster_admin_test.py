"""What operators do with a cluster: protect it, look at it, move its logs, add, drain, wipe and remove
nodes; and what a node refuses to start as."""

import json
import os
import re
import signal
import socket
import subprocess
import time

from tests.system.lib import certificates, clusters, harness, lwp

SET_TOPIC = 0x33


class Administration(clusters.Test):
    @classmethod
    def setUpClass(cls):
        cls.cluster = clusters.Cluster(3, more=clusters.PATIENT).start()

    @classmethod
    def tearDownClass(cls):
        cls.cluster.kill()

    def test_status_tells_who_has_and_leads_what(self):
        self.lnc("topic", "create", "told")
        self.wait_row("told", lambda row: sorted(row["voters"]) == [1, 2, 3] and row.get("leader"))
        nodes = self.lnc("cluster", "nodes").text
        for number in (1, 2, 3):
            self.assertRegex(nodes, rf"(?m)^{number}\s+active\s+up")

    def test_leadership_and_replicas_go_where_they_are_sent(self):
        self.lnc("topic", "create", "moved")
        leader = self.wait_row("moved", lambda row: row.get("leader"))["leader"]
        other = leader % 3 + 1
        self.lnc("cluster", "transfer", "moved", str(other))
        self.wait_row("moved", lambda row: row.get("leader") == other, 5)
        # A producer that never pauses is told that another node leads, never that a fate is unknown.
        for _ in range(5):
            leader = self.wait_row("moved", lambda row: row.get("leader"))["leader"]
            load = subprocess.Popen(
                [harness.program("lnc"), "-s", self.cluster.servers, "bench", "produce", "--topic",
                 "moved", "--seconds", "3s"], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
            time.sleep(0.3)
            self.lnc("cluster", "transfer", "moved", str(leader % 3 + 1))
            self.assertNotIn(b"OUTCOME_UNKNOWN", load.communicate(timeout=30)[1])
            self.wait_row("moved", lambda row: row.get("leader") == leader % 3 + 1)
        # The one copy moves: it stays readable, and is gone from the disk it was on.
        self.lnc("topic", "create", "lone", "--replicas", "1")
        other = self.wait_row("lone", lambda row: row.get("leader"))["leader"] % 3 + 1
        harness.lnc("produce", "--topic", "lone", "--data", "before", server=self.cluster.servers)
        self.lnc("cluster", "move", "lone", str(other))
        self.wait_row("lone", lambda row: row["voters"] == [other])
        for node in self.cluster:
            directory = os.path.join(node.data_dir, "segments", "lone", "0")
            self.assertTrue(harness.wait_until(
                lambda: os.path.exists(directory) == (node.number == other)), directory)
        for node in self.cluster:
            self.assertEqual(node.lnc("consume", "--topic", "lone").text, "before\n")

    def test_a_node_may_be_added_again_where_it_is(self):
        nodes = self.lnc("--json", "cluster", "nodes").json_lines()
        peers = {node["id"]: node["peer"] for node in nodes}
        self.lnc("cluster", "add", "2", peers[2])
        self.lnc("cluster", "add", "2", peers[3], code=1)

    def test_what_cannot_be_is_refused(self):
        self.lnc("topic", "create", "there")
        for code, *words in ((3, "drain", "7"), (1, "remove", "1"),
                             (3, "transfer", "absent", "1"), (3, "move", "there/0", "1,2,9"),
                             (1, "move", "there/0", "1,2")):
            outcome = harness.lnc("cluster", *words, server=self.cluster.servers)
            self.assertEqual(outcome.code, code, (words, outcome))


class Newcomer(harness.Test):
    def test_a_node_that_nobody_added_says_what_to_do(self):
        with clusters.Cluster(3) as cluster:
            known = [f"{row['id']}@{row['peer']}"
                     for row in cluster[1].lnc("--json", "cluster", "nodes").json_lines()]
            peer_port, client_port = clusters.free_ports(2)
            own = f"127.0.0.1:{peer_port}"
            newcomer = clusters.Node(4, [*known, f"4@{own}"], client_port, clusters.SMALL_NODES)
            self.addCleanup(newcomer.kill)
            newcomer.launch()
            self.assertTrue(harness.wait_until(lambda: "cluster_not_joined" in newcomer.log(), 10))
            self.assert_logged(f"lnc cluster add 4 {own}", newcomer)
            self.assertEqual(cluster[1].lnc("cluster", "add", "4", own).code, 0)
            newcomer.wait_ready()


    def test_a_node_that_failed_to_start_alone_writes_old_formats_until_it_is_added(self):
        with clusters.Cluster(2) as cluster:
            peer_port, client_port = clusters.free_ports(2)
            newcomer = clusters.Node(3, [*cluster[1].peers, f"3@127.0.0.1:{peer_port}"], client_port,
                                     clusters.SMALL_NODES)
            self.addCleanup(newcomer.kill)

            def formats():
                with open(os.path.join(newcomer.data_dir, "node.json"), encoding="ascii") as file:
                    return json.load(file)["format_version"]

            newcomer.configure(alone=True)
            with socket.create_server(newcomer.client_address), \
                    self.assertRaises(harness.StartFailed):
                newcomer.start()
            self.assertEqual(formats(), cluster.status(cluster[1])["newest_formats"])
            newcomer.configure(alone=False)
            newcomer.launch()
            self.assert_logged("cluster_not_joined", newcomer)
            self.assertEqual(formats(), 1)


class Growth(clusters.Test):
    """One node that becomes three, as docs/operation.md has it."""

    def setUp(self):
        self.cluster = clusters.Cluster(3, grows=True, first=0)
        self.addCleanup(self.cluster.kill)
        self.cluster.start([0])
        self.lnc("topic", "create", "orders", "--replicas", "1", "--partitions", "2")

    def status(self):
        return self.lnc("cluster", "status").text

    def wait_well(self):
        """The status, soon: what it shows are the leaders' reports."""
        self.assertTrue(harness.wait_until(lambda: ", all well\n" in self.status()), self.status())

    def do_as_told(self, status):
        """Runs the command that the status names for the topics' replicas."""
        self.lnc(*re.search(r": lnc (topic set [^\n]*)\n", status)[1].split())

    def test_the_status_says_what_is_on_one_disk_and_how_to_change_it(self):
        lines = "".join(f"{number}\n" for number in range(1000)).encode()
        self.lnc("produce", "--topic", "orders", stdin=lines)
        self.wait_well()
        self.assertNotIn("one disk", self.status())
        refused = self.lnc("topic", "set", "orders", "--replicas", "3", code=1)
        self.assertIn("lnc cluster add", refused.errors)
        self.cluster.add(1)
        self.cluster.add(2)
        self.assert_logged("peers_name_only_this_node .*nodes=2", self.cluster[0])
        status = self.status()
        self.assertIn("one disk: orders has a single replica, though the cluster has 3", status)
        self.do_as_told(status)
        for log in json.loads(self.lnc("--json", "cluster", "status").text)["cluster"]["logs"]:
            if log["topic"] == "orders":
                self.assertEqual((log["mode"], log["replicas_wanted"]), ("L2", 3))
                self.assertGreaterEqual(len(log["voters"]), 2)
        self.wait_row("orders", lambda row: len(row["voters"]) == 3)
        self.assertNotIn("one disk", self.status())
        for number in (2, 1):
            self.cluster.remove(number)
        status = self.status()
        self.assertIn("fewer replicas than wanted: orders (1 of 3)", status)
        self.assertRegex(self.lnc("topic", "list").text, r"(?m)^orders .* 1 of 3 +\S+ B/s$")
        self.do_as_told(status)
        self.wait_well()
        self.assertEqual(sorted(self.lnc("consume", "--topic", "orders").lines(), key=int),
                         lines.decode().split())

    def test_a_removed_node_stays_out_when_the_others_restart(self):
        self.cluster.add(1)
        first = self.cluster[0]
        first.peers = [f"{node.number}@{node.peer_address}" for node in self.cluster]
        first.configure(alone=False)  # as the manual says; and the entry is still there later
        self.cluster.remove(1)
        self.cluster.restart([0])
        self.cluster.launch([1])
        self.cluster.add(2)  # takes longer than the other one would
        nodes = self.lnc("cluster", "nodes").text
        self.assertRegex(nodes, "(?m)^2 ")
        self.assertNotRegex(nodes, "(?m)^1 ")

    def test_a_change_to_l2_is_answered_when_it_holds(self):
        self.cluster.add(1)
        change = json.dumps({"name": "orders", "replicas": 2, "mode": "L2"}).encode()
        refusals = []

        def answered():
            try:
                with lwp.Client(self.cluster[0].client_address) as client:
                    return client.command(SET_TOPIC, change).json()
            except lwp.Refused as refused:
                refusals.append(refused)
                return None

        told = harness.wait_until(answered, 20, 0.1)
        self.assertEqual((told["mode"], told["replicas"]), ("L2", 2))
        self.assertEqual(self.row("orders")["voters"], [0, 1])
        self.assertEqual({refused.code for refused in refusals}, {"FORWARD_FAILED"})
        self.assertIn("partition 0 has 1 of 2 voters", refusals[0].text)


class Access(harness.Test):
    def test_a_token_of_the_cluster_s_counts_on_every_node(self):
        root = harness.temp_dir()
        first = os.path.join(root, "first")
        tokens = os.path.join(root, "tokens")
        with open(first, "w", encoding="utf-8") as file:
            file.write(harness.lnc("token", "create", "first", "--file", tokens).text)
        more = clusters.SMALL_NODES + f'[auth]\nenabled = true\ntoken_file = "{tokens}"\n'
        with clusters.Cluster(3, more=more) as cluster:
            made = cluster[2].lnc("--token-file", first, "token", "create", "shop", "--cluster")
            self.assertEqual(made.code, 0, made)
            shop = os.path.join(root, "shop")
            with open(shop, "w", encoding="utf-8") as file:
                file.write(made.text)

            def known(node):
                return node.lnc("--token-file", shop, "topic", "list").code == 0

            for node in cluster:
                self.assertTrue(harness.wait_until(lambda: known(node), 5, 0.1), node.number)
            # The status names the topics that a client has a right on, as the list does.
            for words in (("acl", "allow", "token:first", "all", "*", "--cluster"),
                          ("topic", "create", "payroll")):
                told = cluster[1].lnc("--token-file", first, *words)
                self.assertEqual(told.code, 0, told)
            for token, seen in ((first, True), (shop, False)):
                status = cluster[2].lnc("--token-file", token, "--json", "cluster", "status")
                self.assertEqual((status.code, "payroll" in status.text), (0, seen), status)
            cluster.kill([3])
            cluster.launch([3])  # asked before it has read the journal it says so, and lnc waits
            self.assertTrue(harness.wait_until(cluster[3].running, 5))
            self.assertTrue(harness.wait_until(lambda: known(cluster[3]), 20, 0.1))
            cluster[1].lnc("--token-file", first, "token", "revoke", "shop", "--cluster")
            for node in cluster:
                self.assertTrue(harness.wait_until(lambda: not known(node), 5, 0.1), node.number)


    def test_a_node_that_nobody_can_enter_says_so_and_how_to(self):
        with clusters.Cluster(2, more=clusters.SMALL_NODES + "[auth]\nenabled = true\n") as cluster:
            for node in cluster:
                self.assertTrue(harness.wait_until(lambda: "no_valid_credentials" in node.log()))
                self.assert_logged("lnc token create", node)
            first = os.path.join(cluster[1].root, "first")
            with open(first, "w", encoding="utf-8") as file:
                file.write(harness.lnc("token", "create", "first", "--file",
                                       os.path.join(cluster[1].data_dir, "tokens")).text)
            self.assertTrue(harness.wait_until(
                lambda: cluster[1].lnc("--token-file", first, "topic", "list").code == 0, 5, 0.1))


class Nodes(harness.Test):
    def test_a_wiped_node_is_copied_anew(self):
        with clusters.Cluster(3) as cluster:
            harness.lnc("topic", "create", "kept", server=cluster.servers)
            text = "".join(f"{number}\n" for number in range(5000)).encode()
            outcome = harness.lnc("produce", "--topic", "kept", "--idempotent", stdin=text,
                                  server=cluster.servers)
            self.assertEqual(outcome.code, 0, outcome)
            cluster.kill([2])
            harness.run("rm", "-rf", cluster[2].data_dir)
            cluster.start([2], 60)
            cluster.wait_whole()
            self.assertEqual(cluster.stop(), {1: 0, 2: 0, 3: 0})
            self.assertEqual(cluster.differences(), [])
            self.assertTrue(os.listdir(os.path.join(cluster[2].data_dir, "segments", "kept", "0")))

    def test_a_log_comes_back_to_where_it_was(self):
        """With records on the way everywhere, and in segments that are shorter than this node's own
        would be now."""
        with clusters.Cluster(3, more="election_ms = 10000\n[disk]\nballast_bytes = 0\n") as cluster:
            sent = []

            def lnc(*words, **options):
                outcome = harness.lnc(*words, server=cluster.servers, **options)
                self.assertEqual(outcome.code, 0, (words, outcome))
                return outcome

            def produce(count):
                lines = [f"{len(sent) + number} {'x' * 10_000}" for number in range(count)]
                lnc("produce", "--topic", "back", "--idempotent", "--batch-bytes", "100KB",
                    stdin="".join(line + "\n" for line in lines).encode())
                sent.extend(lines)

            def row():
                logs = json.loads(lnc("--json", "cluster", "status").text)["cluster"]["logs"]
                return next(log for log in logs if log["topic"] == "back")

            lnc("topic", "create", "back", "--replicas", "1", "--max-bytes", "16MiB")
            produce(1000)  # segments of 4 MiB
            lnc("topic", "set", "back", "--max-bytes", "1GiB")
            first = harness.wait_until(lambda: row().get("leader"), 20, 0.2)
            for to in (first % 3 + 1, first, first % 3 + 1):
                lnc("cluster", "move", "back", str(to))
                produce(20)
                self.assertTrue(harness.wait_until(
                    lambda: row()["voters"] == [to] and row().get("leader") == to, 20, 0.2), row())
                produce(20)
            for node in cluster:
                self.assertEqual(node.lnc("consume", "--topic", "back").lines(), sent)

    def test_a_node_is_drained_while_another_is_down(self):
        with clusters.Cluster(4, more=clusters.PATIENT) as cluster:
            cluster.wait_healthy()
            cluster.kill([4])
            for node in cluster.running():  # Any node may be the one that places the topics.
                self.assertTrue(harness.wait_until(
                    lambda node=node: (told := cluster.status(node)) and told["healthy_nodes"] == 3,
                    20, 0.3))

            def lnc(*words):
                outcome = harness.lnc(*words, server=cluster.servers)
                self.assertEqual(outcome.code, 0, (words, outcome))

            names = [f"t{number}" for number in range(8)]
            for name in names:
                lnc("topic", "create", name, "--replicas", "2")
            lnc("cluster", "drain", "3")

            def moved():
                logs = json.loads(harness.lnc("--json", "cluster", "status",
                                              server=cluster.servers).text)
                logs = logs.get("cluster", {}).get("logs", [])
                voters = [sorted(log["voters"]) for log in logs if log["topic"] in names]
                return voters == [[1, 2]] * len(names)

            self.assertTrue(harness.wait_until(moved, 60, 0.5), "logs wait for the node that is down")
            for number in (1, 2, 4):
                lnc("cluster", "drain", str(number))
            refused = harness.lnc("topic", "create", "one-more", server=cluster.servers)
            self.assertIn("all nodes are draining", refused.errors)

    def edit(self, node, old, new):
        """Puts text in the place of another one, or at the end."""
        with open(node.config_path, encoding="utf-8") as file:
            text = file.read()
        with open(node.config_path, "w", encoding="utf-8") as file:
            file.write(text.replace(old, new) if old else text + new)

    def test_nodes_speak_mutual_tls(self):
        made = certificates.Certificates(harness.temp_dir())
        made.authority("ca")
        made.authority("strangers")
        made.make("node", "ca")
        made.make("other", "strangers")

        def section(name):
            return (f"[tls]\ncert = \"{made.path(name + '.crt')}\"\nkey = "
                    f"\"{made.path(name + '.key')}\"\nca = \"{made.path('ca.crt')}\"\n")
        cluster = clusters.Cluster(3, each=lambda number: {"secure": True})
        self.addCleanup(cluster.kill)
        for node in cluster:
            self.edit(node, "", section("other" if node.number == 3 else "node"))
        cluster.launch()
        self.assert_logged("issuer|unknown ca", cluster[1], cluster[3])
        self.assertFalse(harness.wait_up_to(lambda: os.path.exists(cluster[1].ready_path), 3),
                         "a cluster with a stranger")
        cluster.kill([3])
        self.edit(cluster[3], section("other"), section("node"))
        cluster.launch([3])
        cluster.wait_ready(seconds=30)
        options = ("--tls-ca", made.path("ca.crt"))
        self.assertEqual(cluster[1].lnc(*options, "topic", "create", "safe").code, 0)
        self.assertEqual(cluster[2].lnc(*options, "produce", "--topic", "safe", "--data",
                                        "hello").code, 0)
        self.assertEqual(cluster[3].lnc(*options, "consume", "--topic", "safe").text, "hello\n")


class Starting(harness.Test):
    PEERS = '[replication]\npeers = ["0@127.0.0.1:19931", "1@127.0.0.1:19932"]\n'

    def refused(self, config, **options):
        with self.assertRaises(harness.StartFailed) as caught:
            harness.Broker(config=config, **options).start()
        self.assertEqual(caught.exception.code, 2, caught.exception.log)
        return caught.exception.log

    def test_unprotected_nodes_need_the_operator_s_word(self):
        self.assertIn("tls.cert, tls.key and tls.ca", self.refused(self.PEERS))
        self.assertIn("cluster.insecure = true", self.refused(self.PEERS + "[cluster]\ntls = false\n"))

    def test_a_node_of_a_cluster_needs_to_know_its_peers(self):
        with clusters.Cluster(2) as cluster:
            cluster.stop()
            log = self.refused("[node]\nid = 1\n", data_dir=cluster[1].data_dir)
            self.assertIn("set replication.peers", log)

    def test_dev_runs_a_cluster_that_leaves_nothing(self):
        process = subprocess.Popen([harness.program("lance"), "dev", "-n", "3"], text=True,
                                   stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        try:
            said = []
            while not said or not said[-1].startswith("export"):
                said.append(process.stdout.readline())
                self.assertTrue(said[-1], "it ended")
            server = said[-1].split("=", 1)[1].strip()
            self.assertEqual(server.count(","), 2)
            self.assertEqual(harness.lnc("topic", "create", "t", server=server).code, 0)
            directory = said[0].rsplit(" ", 1)[1].strip()
            self.assertTrue(os.path.isdir(directory))
            process.send_signal(signal.SIGINT)
            self.assertEqual(process.wait(40), 0)
            self.assertFalse(os.path.exists(directory))
        finally:
            process.kill()
            process.wait()


if __name__ == "__main__":
    harness.main()
