"""The console and `lnc client` list the clients of all nodes, and the logins that were refused.

    clients_test.py <bindir> [TestClass[.test_name] ...]"""

import contextlib
import json
import os
import shlex
import signal
import socket
import struct
import unittest

from tests.console import api
from tests.kafka import raw, raw_line, tools
from tests.system.lib import certificates, clusters, harness, lwp
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test, tls_test

SECONDS = 30.0
HELLO, GET_NODE_REPORTS = 0x30, 0x5C
RELEASED = os.environ.get("LANCE_RELEASED")


def ask_metadata(line, topic):
    line.ask(3, 4, raw.listed([raw.text(topic)]) + b"\0")


def topics(flow):
    return [each["name"] for each in flow["topics"]]


def report_statuses(client, kind, nodes=(), timeout_ms=10_000):
    """Sends GetNodeReports with an empty query, and returns the status of each node."""
    request = bytes([len(kind)]) + kind + struct.pack(f"<IH{len(nodes)}HH", timeout_ms, len(nodes),
                                                      *nodes, 0)
    rest, found = client.command(GET_NODE_REPORTS, request).payload[2:], {}
    while rest:
        node, status, length = struct.unpack_from("<HBI", rest)
        found[node], rest = status, rest[7 + length:]
    return found


class Listing(harness.Test):
    """`options` are those with which `lnc` reaches `broker`."""

    options = ()

    def start(self, config=harness.SMALL_SEGMENTS):
        self.broker = harness.Broker(config=config)
        self.addCleanup(self.broker.kill)
        self.broker.start()

    def lnc(self, *words, code=0, **more):
        outcome = self.broker.lnc(*self.options, *words, **more)
        self.assertEqual(outcome.code, code, outcome)
        return outcome

    def rows(self, *words):
        return self.lnc("--json", "client", *words).json_lines()

    def wait_row(self, words, condition):
        found = wait_for(lambda: self.rows(*words), lambda rows: any(map(condition, rows)),
                         every=0.25)
        return next(filter(condition, found))

    def client(self, name, condition=lambda row: True):
        return self.wait_row(["list", "--all"], lambda r: r["client_id"] == name and condition(r))

    def error(self, name, code):
        return self.client(name, lambda r: r.get("last_error", {}).get("code") == code)["last_error"]

    def refusal(self, reason):
        return self.wait_row(["refused"], lambda row: row["reason"] == reason)

    def lwp_client(self, name, node=None):
        client = (node or self.broker).client()
        self.addCleanup(client.close)
        client.command(HELLO, json.dumps({"client": "probe/1.2", "client_id": name}).encode())
        return client

    def line(self, name):
        line = raw_line.Line(self.broker.address(), client=name)
        self.addCleanup(line.close)
        return line


class OneNode(Listing):
    def setUp(self):
        self.start(harness.SMALL_SEGMENTS + "[quota]\ningest_bytes_per_s = 120000\n")
        self.topic = self.lwp_client("setup").create("orders")["id"]

    def test_lwp_clients_with_topics_and_errors(self):
        writer, reader = self.lwp_client("writer"), self.lwp_client("reader")
        for _ in range(5):
            writer.ingest(b"x" * 100, self.topic)
        reader.fetch(self.topic, 0)
        row = self.client("writer", lambda row: row["writes"]["records"] == 5)
        self.assertEqual([row[k] for k in ("address", "identity", "protocol", "library", "version")],
                         ["127.0.0.1", "anonymous", "lwp", "probe", "1.2"])
        self.assertEqual((row["writes"]["bytes"], topics(row["writes"]), topics(row["reads"])),
                         (500, ["orders"], []))
        self.assertNotIn("last_error", row)
        self.client("reader", lambda row: row["reads"]["bytes"] == 500)
        self.assertEqual([row["client_id"] for row in self.rows("list", "-t", "orders")],
                         ["reader", "writer"])

        self.assertRaises(lwp.Refused, writer.ingest, b"x", 999)
        reader.fetch_partitions([(self.topic, 1 << 40, 1000)])
        writer.close()
        self.assertEqual(self.error("writer", "TOPIC_NOT_FOUND")["request"], "ingest")
        self.assertEqual(self.error("reader", "OFFSET_OUT_OF_RANGE")["name"], "orders")
        self.client("writer", lambda row: row["connections"] == 0)
        self.assertEqual(self.rows("list", "WRIT"), [])
        self.assertRegex(self.lnc("client", "list", "--errors").text,
                         r"writer .* left .* orders.* TOPIC_NOT_FOUND")
        self.assertEqual(self.client("lnc")["library"], "lance-client")

    def test_errors_of_kafka_requests_name_their_topic(self):
        ask_metadata(self.line("typo"), "odrers")
        raw.fetch(self.broker.address(), "orders", 77, client="ahead")
        self.assertEqual(self.error("typo", "UNKNOWN_TOPIC_OR_PARTITION")["name"], "odrers")
        self.assertEqual(self.error("ahead", "OFFSET_OUT_OF_RANGE")["name"], "orders")

    def test_librdkafka_with_a_quota(self):
        tools.use_python_clients()
        from confluent_kafka import Consumer, Producer

        self.lnc("topic", "create", "quiet")
        servers = {"bootstrap.servers": "{}:{}".format(*self.broker.address())}
        consumer = Consumer(servers | {"client.id": "billing", "group.id": "billing",
                                       "auto.offset.reset": "earliest"})
        self.addCleanup(consumer.close)
        consumer.subscribe(["orders", "quiet"])
        producer = Producer(servers | {"client.id": "shop"})
        for _ in range(2):
            producer.produce("orders", b"x" * 150_000)
            self.assertEqual(producer.flush(SECONDS), 0)
        self.assertIsNotNone(consumer.poll(SECONDS))
        row = self.client("shop", lambda row: row["writes"]["records"] == 2 and "throttled" in row)
        self.assertEqual((row["protocol"], row["library"]), ("kafka", "confluent-kafka-python"))
        self.client("billing", lambda row: topics(row["reads"]) == ["orders", "quiet"]
                    and row["reads"]["bytes"] > 300_000)

    def test_routes_page_and_filter(self):
        names = ["-app\x1b[31m <b>'", "-app2", "-app3"]
        for name in names:
            self.lwp_client(name).ingest(b"x" * (100_000 if name == "-app3" else 1), self.topic)
        self.client("-app3", lambda row: row["writes"]["bytes"] > 0)
        console = api.Api(self.broker)
        self.assertEqual(console.get("clients", sort="writes")["clients"][0]["client_id"], "-app3")
        page = console.get("clients", q="-APP", topic="orders", offset=1, limit=1)
        self.assertEqual((page["total"], [c["client_id"] for c in page["clients"]]), (3, ["-app2"]))
        pasted = harness.lnc(*shlex.split(page["command"])[1:])
        self.assertEqual(len(pasted.lines()), 4, pasted)
        self.assertNotIn("\x1b", pasted.text)
        for empty in ({"q": "-app", "state": "disconnected"}, {"troubled": 60}, {"q": "console"}):
            self.assertEqual(console.get("clients", **empty)["clients"], [], empty)
        for bad in ({"sort": "x"}, {"state": "x"}, {"limit": 1001}, {"q": "x" * 256}):
            with self.subTest(bad), self.assertRaisesRegex(api.Refused, "^400"):
                console.get("clients", **bad)

        self.assertNotEqual(self.broker.lnc("--tls", "--timeout", "1s", "topic", "list").code, 0)
        self.refusal("tls_not_enabled")
        self.assertEqual(console.get("clients/refused", q="tls")["total"], 1)


class Logins(Listing):
    def start_with_users(self, with_rules=True, extra=""):
        root = harness.temp_dir()
        access = auth_test.Access(root)
        self.secrets = {name: access.token(name) for name in ("root", "shop", "watch")}
        access.allow("token:root", "all", "*")
        access.allow("token:shop", "produce", "orders")
        self.options = ("--token-file", os.path.join(root, "root.token"))
        with open(self.options[1], "w", encoding="ascii") as file:
            file.write(self.secrets["root"])
        self.start(access.config(with_rules, extra))

    def logged_in(self, user):
        line = self.line(f"{user}-app")
        self.assertTrue(line.log_in(user, self.secrets[user]))
        return line

    def test_refused_logins_name_their_cause(self):
        self.start_with_users()
        for user in ("shop", "shop", "shpo"):
            self.assertFalse(self.line("till").log_in(user, "hunter2"))
        self.assertFalse(self.line("plain").log_in_plainly("shop", "hunter2"))
        self.assertRaises(ConnectionError, ask_metadata, self.line("forgetful"), "orders")
        with self.broker.client() as client:
            auth_test.authenticate(client, "hunter2")
        rows = self.rows("refused")
        self.assertCountEqual([(row["reason"], row["user"], row["client_id"]) for row in rows], [
            ("wrong_password", "shop", "till"), ("unknown_user", "shpo", "till"),
            ("login_failed", "", "plain"), ("no_login", "", "forgetful"), ("unknown_token", "", "")])
        self.assertEqual(self.refusal("wrong_password")["count"], 2)
        self.assertNotIn("hunter2", str(rows))
        self.assertEqual(self.rows("list", "--all", "till"), [])

    def test_callers_see_what_their_rights_allow(self):
        self.start_with_users()
        self.lnc("topic", "create", "salaries")
        self.lnc("produce", "-t", "salaries", stdin=b"1\n")
        self.logged_in("root").create_acls(
            [raw_line.acl("watch", "Describe", raw_line.CLUSTER, "kafka-cluster")])
        self.line("till").log_in("nobody", "x")
        ask_metadata(self.logged_in("shop"), "salaries")
        denial = self.error("shop-app", "TOPIC_AUTHORIZATION_FAILED")
        self.assertEqual((denial["name"], denial["operation"], denial["count"]),
                         ("salaries", "describe", 1))

        shop, watch = (api.Api(self.broker, self.secrets[user]) for user in ("shop", "watch"))
        own = shop.get("clients")
        self.assertEqual((own["own_only"], [c["client_id"] for c in own["clients"]]),
                         (True, ["shop-app"]))
        self.assertEqual([who.get("clients/refused")["total"] for who in (shop, watch)], [0, 1])
        self.assertIn("token:root", str(watch.get("clients")))
        self.assertNotIn("salaries", str(watch.get("clients")))
        self.assertEqual(watch.get("clients", q="sala")["total"], 0)
        with self.broker.client() as stranger, self.assertRaisesRegex(lwp.Refused, "NOT_AUTHENTIC"):
            report_statuses(stranger, b"clients")

    def test_write_only_shows_a_stranger_no_client(self):
        self.start_with_users(with_rules=False, extra="write_only = true\n")
        self.client("lnc")
        self.options = ()
        self.assertEqual(self.rows("list", "--all"), [])
        self.assertIn("NOT_AUTHORIZED", self.broker.lnc("client", "refused").errors)

    def test_failed_handshakes_name_their_cause(self):
        made = certificates.Certificates(harness.temp_dir())
        made.authority("ca")
        made.authority("other")
        made.make("server", "ca")
        made.make("late", "ca", begin="20200101000000Z", end="20210101000000Z")
        self.start(tls_test.config(made, f'ca = "{made.path("ca.crt")}"\n'))
        self.options = ("--tls-ca", made.path("ca.crt"))
        socket.create_connection(self.broker.address()).close()  # A TCP probe is no refusal.
        expired = tls_test.trusting(made)
        expired.load_cert_chain(made.path("late.crt"), made.path("late.key"))
        for context in (expired, tls_test.trusting(made, "other")):
            with self.assertRaises(OSError), tls_test.SecureClient(self.broker.address(), context) as c:
                c.keepalive()
        with contextlib.suppress(OSError), self.broker.client() as plain:
            plain.send(tls_test.PLAIN_HELLO)
        self.assertEqual(self.refusal("tls_expired")["address"], "127.0.0.1")
        self.assertIn("unknown ca", self.refusal("tls_refused")["message"])
        self.refusal("tls_plaintext")
        self.assertEqual(len(self.rows("refused")), 3)
        self.assertTrue(self.client("lnc")["tls"])


class ThreeNodes(Listing):
    def start_cluster(self, **options):
        cluster = clusters.Cluster(**options)
        self.addCleanup(cluster.kill)
        cluster.start()
        self.broker = cluster[1]
        return cluster

    def test_any_node_lists_all_clients_also_without_a_leader(self):
        cluster = self.start_cluster()
        connections = [self.lwp_client("shop", node) for node in cluster]
        topic = connections[0].create("orders")["id"]
        cluster.wait_whole()
        for each in connections:
            clusters.ingest(each, b"x" * 100, topic)
        for node in (3, 2, 1):
            self.broker = cluster[node]
            row = self.client("shop", lambda row: row["writes"]["bytes"] == 300)
            self.assertEqual((row["nodes"], row["connections"], row["writes"]["topics"][0]["bytes"]),
                             ([1, 2, 3], 3, 300))

        unreachable, timed_out, unsupported, invalid = 1, 2, 3, 6
        asker = connections[0]
        self.assertEqual(report_statuses(asker, b"weather"), dict.fromkeys((1, 2, 3), unsupported))
        self.assertEqual(report_statuses(asker, b"clients", (2, 2, 9)), {2: invalid, 9: unreachable})
        self.assertRaisesRegex(lwp.Refused, "INVALID_REQUEST", asker.command, GET_NODE_REPORTS, b"x")
        harness.freeze(cluster[3].process)
        self.assertIn(report_statuses(asker, b"clients", timeout_ms=100)[3], (timed_out, unreachable))
        cluster[3].process.send_signal(signal.SIGCONT)

        cluster.kill([2, 3])
        self.client("shop", lambda row: row["nodes"] == [1])
        self.assertIn("node 2 is left out", self.lnc("client", "list").errors)
        self.assertEqual([each["node"] for each in api.Api(self.broker).get("clients")["missing"]],
                         [2, 3])
        cluster.kill([1])
        cluster.launch([1])
        wait_for(lambda: harness.lnc("client", "list", server=cluster[1].server).errors,
                 lambda errors: "node 3 is left out" in errors, every=0.25)

    @unittest.skipUnless(RELEASED, "LANCE_RELEASED names no directory with the released programs")
    def test_an_older_node_is_named(self):
        older = {"binary": os.path.join(RELEASED, "lance")}
        version = harness.run(older["binary"], "--version").text.split()[1]
        if tuple(map(int, version.split(".")[:2])) >= (0, 4):
            self.skipTest("the released version reports its clients")
        cluster = self.start_cluster(each=lambda number: older if number == 3 else {})
        cluster.wait_healthy()
        self.lwp_client("shop", cluster[2])
        self.assertEqual(self.client("shop")["nodes"], [2])
        self.assertRegex(self.lnc("client", "list").errors, "node 3 .* before 0.4.0")
        self.assertIn("older than 0.4.0", cluster[3].lnc("client", "list").errors)


if __name__ == "__main__":
    harness.main()
