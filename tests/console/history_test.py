"""The console's history: series and changes, over restarts, with rights, and in a cluster.

Nodes take a sample every ten seconds, so each test does all its work first and then waits."""

import json
import os

from tests.console.api import Api, Refused
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for

FULL_DISK = {"LANCE_DISK_WARN": "0.000001", "LANCE_DISK_STOP_WRITES": "0.000002"}


def records(api, path="history", **query):
    """Returns the number of records that the series of the last hour adds up to."""
    shown = api.get(path, **query)
    return round(sum(filter(None, shown["records_per_s"])) * shown["step_ms"] / 1000)


def changes(api, **query):
    return [each["text"] for each in api.get("history/changes", **query)["changes"]]


def highest_lag(api, group, unit="lag_records"):
    return max(filter(None, api.get("history/group", name=group)[unit]), default=0)


class HistoryTest(harness.Test):
    def command(self, node, *words, **options):
        done = node.lnc(*words, **options)
        self.assertEqual(done.code, 0, done)
        return done

    def fill(self, node, topic, **options):
        """Writes 500 records, of which the group with the topic's name has read 200."""
        line = b"x" * 100 + b"\n"
        self.command(node, "topic", "create", topic, **options)
        self.command(node, "produce", "--topic", topic, stdin=line * 200, **options)
        self.command(node, "consume", "--topic", topic, "--group", topic, "--commit", **options)
        self.command(node, "produce", "--topic", topic, stdin=line * 300, **options)

    def assert_status(self, status, api, path, **query):
        with self.assertRaises(Refused) as caught:
            api.get(path, **query)
        self.assertEqual(caught.exception.status, status, caught.exception)
        return caught.exception.reason


class Alone(HistoryTest):
    def test_series_and_changes_outlive_a_crash(self):
        with harness.Broker() as node, node.client() as client:
            api = Api(node)
            client.list()
            self.fill(node, "orders")
            for size in ("1000", ""):
                self.command(node, "topic", "set", "orders", "--setting", f"max.message.bytes={size}")
            node.http("/admin/config", "POST", body=json.dumps({"quota.connections": 50}).encode())
            wait_for(lambda: (records(api), highest_lag(api, "orders")), equals=(500, 300),
                     every=0.5)
            wait_for(lambda: len(changes(api, q="quota")), equals=1)

            node.crash()
            wait_for(lambda: len(changes(api, q="quota")), equals=2)
            wait_for(lambda: records(api), equals=500)
            self.assertEqual(records(api, "history/topic", name="orders"), 500)
            self.assertEqual(records(api, "history/topic", name="other"), 0)
            self.assertGreater(highest_lag(api, "orders", "lag_seconds"), 0)
            for span, steps in (("hour", 360), ("day", 288)):
                shown = api.get("history", range=span)
                self.assertEqual(len(shown["bytes_per_s"]), steps)
                self.assertTrue(any(shown["read_bytes_per_s"]))
                self.assertLessEqual({"total", "parse", "queue", "write", "ack"},
                                     {each["stage"] for each in shown["latency"] if any(each["p99_us"])})
                self.assertEqual(shown["nodes"][0]["disk"]["topic"], "orders")
                self.assertIsNone(shown["notice"])
            settings = ["Node 0: quota.connections changed from 50 to 0",
                        "Node 0: quota.connections changed from 0 to 50",
                        "Topic orders: max.message.bytes changed from 1000 to the default",
                        "Topic orders: max.message.bytes changed from the default to 1000",
                        "Topic orders was created with 1 partition"]
            self.assertEqual(changes(api, kind="setting"), settings)
            self.assertEqual([each["by"] for each in api.get("history/changes", q="Topic orders")["changes"]],
                             ["anonymous at 127.0.0.1"] * 3)
            self.assertEqual(changes(api, kind="setting", offset=1, limit=2), settings[1:3])
            self.assertIn("A client (anonymous) at 127.0.0.1 connected with LWP", changes(api, kind="client"))
            kinds = {each["kind"] for each in api.get("history/changes", clients=False)["changes"]}
            self.assertEqual(kinds & {"setting", "client"}, {"setting"})

            node.restart()
            # On a busy machine the node may also note that it has stood still.
            wait_for(
                lambda: [each for each in changes(api, kind="node") if "stood still" not in each],
                equals=["Node 0 started", "Node 0 stopped",
                        "Node 0 started; its previous run recorded no clean stop",
                        "Node 0 started"])

    def test_a_wrong_parameter_is_named(self):
        with harness.Broker() as node:
            for name, value in (("range", "week"), ("kind", "all"), ("limit", 1001), ("node", "x"),
                                ("offset", -1), ("q", "x" * 1001)):
                self.assertIn(name, self.assert_status(400, Api(node), "history/changes", **{name: value}))
            self.assertIn("name", self.assert_status(400, Api(node), "history/group"))

    def test_a_node_without_a_console_keeps_no_history(self):
        with harness.Broker(env={"LANCE_CONSOLE_ENABLED": "false"}) as node:
            self.assertEqual(node.stop(), 0)
            self.assertNotIn("history", os.listdir(node.data_dir))


class Cluster(HistoryTest):
    def setUp(self):
        root = harness.temp_dir()
        tokens, rules, own = (os.path.join(root, name) for name in ("tokens", "rules", "own"))
        self.tokens = {}
        for name, rights, names in (("ops", "all", "*"), ("shop", "consume,group", "shop*")):
            self.tokens[name] = harness.lnc("token", "create", name, "--file", tokens).text.strip()
            self.command(harness, "acl", "allow", f"token:{name}", rights, names, "--file", rules)
        with open(own, "w", encoding="ascii") as file:
            file.write(self.tokens["ops"])
        self.env = {"LANCE_TOKEN_FILE": own}
        self.cluster = clusters.Cluster(
            3, f'{clusters.SMALL_NODES}[auth]\nenabled = true\ntoken_file = "{tokens}"\nacl = "{rules}"\n')
        self.addCleanup(self.cluster.kill)
        self.cluster.start()

    def api(self, node, user="ops"):
        return Api(node, token=self.tokens[user])

    def test_any_node_shows_the_past_of_a_dead_one_within_the_rights_of_the_caller(self):
        self.fill(self.cluster[1], "payroll", env=self.env)
        self.command(self.cluster[1], "topic", "create", "shop", env=self.env)
        self.command(self.cluster[1], "group", "reset", "shop-mixed", "-t", "payroll", "--to", "earliest",
                     "--create", env=self.env)
        self.command(self.cluster[1], "token", "create", "payroll", "--cluster", env=self.env)
        for api in map(self.api, self.cluster):
            wait_for(lambda api=api: (records(api), highest_lag(api, "payroll")), equals=(500, 300))
            wait_for(lambda api=api: changes(api, q="payroll", kind="setting"),
                     equals=["The token or user payroll was created",
                             "Topic payroll was created with 1 partition"])
        self.check_rights(self.cluster[2])
        for node in self.cluster:  # The caller may describe this group, but not its topic.
            wait_for(lambda node=node: highest_lag(self.api(node), "shop-mixed"), equals=500)
            self.assert_status(403, self.api(node, "shop"), "history/group", name="shop-mixed")
        emptied, witness, dead = sorted(self.cluster, key=lambda node: records(api, node=node.number))
        written = records(api, node=dead.number)
        in_topic = records(api, "history/topic", name="payroll")
        self.assertGreater(in_topic, 0)

        dead.kill()
        taken = f"replaced node {dead.number} as the leader of partition 0 of payroll"
        wait_for(lambda: any(changes(self.api(node), q=taken) for node in (witness, emptied)))
        offline = f"Node {dead.number} went offline"
        wait_for(lambda: changes(self.api(witness)), lambda found: offline in found)

        # A node with a full disk and without its file gets the dead node's past from the third.
        emptied.kill()
        os.remove(os.path.join(emptied.data_dir, "history"))
        emptied.env = FULL_DISK
        api = self.api(emptied.start())
        wait_for(lambda: records(api, node=dead.number), equals=written)
        self.assertEqual(records(api, "history/topic", name="payroll"), in_topic)
        self.assertEqual(highest_lag(api, "payroll"), 300)
        (shown,) = api.get("history", node=emptied.number)["nodes"]
        self.assertEqual(shown["disk"]["full_ms"], shown["sampled_ms"])
        self.assertEqual(len(changes(api, q=f"Node {emptied.number} started")), 2)
        self.assertEqual(len(changes(api, q="out of disk space")), 1)

    def check_rights(self, node):
        shop = self.api(node, "shop")
        for path in ("history", "history/changes"):
            self.assertIn("payroll", json.dumps(self.api(node).get(path)))
            self.assertNotIn("payroll", json.dumps(shop.get(path)))
            self.assert_status(401, Api(node), path)
        self.assertEqual(shop.get("history/changes", q="payroll")["total"], 0)
        self.assertEqual(changes(shop, kind="setting"), ["Topic shop was created with 1 partition"])
        for path in ("history/topic", "history/group"):
            self.assertIn("step_ms", shop.get(path, name="shop"))
            self.assert_status(403, shop, path, name="payroll")


if __name__ == "__main__":
    harness.main()
