"""ACLs are stored as given and hold in every protocol; logins are audited and slowed down.

    acl_test.py <bindir> [TestClass[.test_name] ...]"""

import concurrent.futures
import json
import os
import struct
import time

from tests.kafka import raw_line
from tests.kafka.raw import listed, one_partition, text
from tests.kafka.raw_line import CLUSTER, DENY, GROUP, PREFIXED, TOPIC, acl, after, few, pack, short
from tests.system.lib import certificates, clusters, harness, keyed_topic, lwp
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test
from tests.system.upgrade import released_data_test

REFUSED = 4  # This is the exit code of lnc.
ROOT = [acl("root", "All", CLUSTER, "kafka-cluster"), acl("root", "All", TOPIC, "*"),
        acl("root", "All", GROUP, "*")]


def fetch(topic):
    return 1, 4, pack("iiiib", -1, 0, 0, 1000, 0) + one_partition(topic, "qi", 0, 1000)


class Node(harness.Test):
    """One node with the tokens root and shop in its file."""

    EXTRA = ""

    def setUp(self):
        self.access = auth_test.Access(harness.temp_dir())
        self.secrets = {name: self.access.token(name) for name in ("root", "shop")}
        self.broker = self.start()

    def start(self):
        broker = harness.Broker(config=self.access.config(False, self.EXTRA))
        self.addCleanup(broker.kill)
        return broker.start()

    def line(self, user=None, broker=None, **options):
        line = raw_line.Line((broker or self.broker).address(), **options)
        self.addCleanup(line.close)
        if user:
            self.assertTrue(line.log_in(user, self.secrets[user]))
        return line

    def lnc(self, user, *words, code=0, broker=None, **options):
        path = os.path.join(os.path.dirname(self.access.tokens), f"{user}.token")
        with open(path, "w", encoding="ascii") as file:
            file.write(self.secrets[user])
        told = (broker or self.broker).lnc(*words, env={"LANCE_TOKEN_FILE": path}, **options)
        if code is not None:
            self.assertEqual(told.code, code, told)
        return told

    def grant(self, *acls):
        self.assertEqual({error for error, _ in self.line("root").create_acls([*ROOT, *acls])}, {0})


class Storage(Node):
    def test_acls_read_back_after_a_restart_and_a_restore(self):
        special = [acl("shop", "Read", TOPIC, "a*b, \"c\""), acl("shop", "All", GROUP, "grüße", PREFIXED),
                   acl("CN=x,O=y", "Write", raw_line.TRANSACTIONAL_ID, "tx", host="::1"),
                   acl("shop", "DescribeConfigs", TOPIC, "orders"),
                   acl("shop", "Describe", TOPIC, "orders", permission=DENY),
                   (TOPIC, "orders", raw_line.LITERAL, "Group:ops", "*", 3, raw_line.ALLOW)]
        many = [acl(f"user{at % 7}", "Read", TOPIC, f"topic-{at}") for at in range(1100)]
        self.grant(*special, *many, *special)
        everything = sorted([*ROOT, *special, *many])
        self.broker.restart()
        self.assertEqual(self.line("root").acls(), everything)
        shown = self.lnc("root", "acl", "list", "--cluster").lines()
        self.assertEqual(len(shown), len(everything))
        self.assertIn("User:shop describe topic orders --deny", shown)

        backup, other = harness.temp_dir(), self.start()
        self.lnc("root", "backup", backup)
        self.lnc("root", "restore", backup, broker=other)
        self.assertEqual(self.line("root", other).acls(), everything)

        self.assertEqual(self.line("root").delete_acls(special[3]), [special[3]])
        self.assertEqual(self.line("root").acls(), [each for each in everything if each != special[3]])

    def test_no_change_locks_its_author_out(self):
        root = self.line("root")
        ((error, message),) = root.create_acls([acl("shop", "Read", TOPIC, "orders")])
        self.assertEqual(error, 42)
        self.assertIn("your own admin rights", message)
        self.grant()
        denial = acl("*", "Alter", CLUSTER, "kafka-cluster", host="127.0.0.1", permission=DENY)
        self.assertEqual(root.create_acls([denial])[0][0], 42)
        self.assertEqual(root.delete_acls(raw_line.EVERY_ACL), [])
        self.assertEqual(root.acls(), sorted(ROOT))

    def test_lnc_adds_checks_and_removes_acls(self):
        self.grant()
        self.lnc("root", "acl", "add", "User:shop", "read", "topic", "ord", "--prefixed")
        denial = ("User:shop", "read", "topic", "orders-eu", "--deny", "--host", "10.0.0.1")
        self.lnc("root", "acl", "add", *denial)
        for name, host, code in (("orders", "10.0.0.1", 0), ("orders-eu", "10.0.0.1", REFUSED),
                                 ("orders-eu", "10.0.0.2", 0), ("other", "10.0.0.2", REFUSED)):
            self.lnc("root", "acl", "check", "token:shop", "consume", name, "--host", host,
                     "--cluster", code=code)
        self.lnc("root", "acl", "remove", "token:shop", "--cluster")
        (left,) = set(self.line("root").acls()) - set(ROOT)
        self.assertEqual(left[-1], DENY)
        self.lnc("root", "acl", "delete", *denial)
        self.assertEqual(self.line("root").acls(), sorted(ROOT))

    def test_kafkas_tools_see_and_delete_rules(self):
        self.grant()
        self.lnc("root", "acl", "allow", "token:shop", "produce,consume", "ord*", "--cluster")
        written = acl("shop", "Write", TOPIC, "ord", PREFIXED)
        self.assertEqual(self.line("root").delete_acls(written), [written])
        self.assertIn("token:shop  consume  ord*", self.lnc("root", "acl", "list", "--cluster").lines())


class Upgrade(Node):
    def start(self):
        root = harness.temp_dir()
        released_data_test.unpack("7cc3a4d/lone.tar.xz", root)
        broker = harness.Broker(config=self.access.config(False), root=root,
                                data_dir=os.path.join(root, "lone"))
        self.addCleanup(broker.kill)
        return broker.start()

    def test_acls_become_rules_until_the_upgrade_is_finished(self):
        root = self.line("root")
        read, denial = acl("shop", "Read", TOPIC, "x"), acl("shop", "All", TOPIC, "x", permission=DENY)
        results = root.create_acls([ROOT[0], read, denial])
        self.assertEqual([error for error, _ in results], [0, 0, 42])
        self.assertIn("lnc cluster upgrade --finish", results[2][1])
        self.assertIn("lnc cluster upgrade --finish", self.lnc(
            "root", "acl", "add", "User:shop", "read", "topic", "y", code=None).errors)
        self.lnc("root", "cluster", "upgrade", "--finish")
        self.assertIn("token:shop  consume  x", self.lnc("root", "acl", "list", "--cluster").lines())
        self.assertEqual(after(self.line("shop").ask(*fetch("x")), "iisii"), 3)
        self.assertEqual(root.create_acls([denial])[0][0], 0)
        self.assertEqual(after(self.line("shop").ask(*fetch("x")), "iisii"), 29)


class Protocols(Node):
    EXTRA = "[http]\nnames_need_token = true\n"

    def setUp(self):
        super().setUp()
        self.line("root").create_topics(["orders", "payroll", "copy"])
        self.lnc("root", "produce", "-t", "orders", stdin=b"an order\n")

    def http(self, path, method="GET", body=None):
        return self.broker.http(path, method, body=body,
                                headers={"Authorization": "Bearer " + self.secrets["shop"]})[0]

    def test_an_acl_allows_its_operation_and_no_other_in_lwp(self):
        self.grant(acl("shop", "Read", GROUP, "*"), acl("shop", "AlterConfigs", TOPIC, "orders"),
                   acl("shop", "Read", TOPIC, "orders"))
        self.lnc("root", "group", "reset", "orders", "--topic", "payroll", "--to", "latest", "--create")
        self.assertNotIn("payroll", self.lnc("shop", "topic", "list").text)
        self.assertIn("an order", self.lnc("shop", "consume", "-t", "orders").text)
        self.lnc("shop", "topic", "set", "orders", "--max-age", "30d")
        self.assertNotIn("payroll", self.lnc("shop", "group", "describe", "orders").text)
        for words in (("topic", "set", "orders", "--partitions", "2"),
                      ("topic", "delete", "orders", "--yes"), ("group", "delete", "orders", "--yes"),
                      ("produce", "-t", "orders"), ("acl", "list", "--cluster")):
            with self.subTest(words):
                self.lnc("shop", *words, stdin=b"x\n", code=REFUSED)

    def test_a_member_of_lwp_needs_its_topics(self):
        self.grant(acl("shop", "Read", GROUP, "g"), acl("shop", "Describe", TOPIC, "orders"))
        with self.broker.client() as client:
            self.assertTrue(auth_test.authenticate(client, self.secrets["shop"])[0])
            codes = auth_test.commands()
            orders = json.loads(client.exchange(
                lwp.control(codes["describe_topic"], b'{"name":"orders"}')).payload)["id"]
            heartbeat = (short("g") + short("m") + pack("ibbi", 0, 0, 0, 1000) +
                         few([short("payroll")]) + short(None) + few([]) + b"\0")
            for command, payload in (
                    ("join_group", b"\x01g\x01m" + struct.pack("<QIII", 1, 0, 0, 1) + b"\x07payroll"),
                    ("classic_group", b"\x01g" + struct.pack("<HHBB", 68, 0, 0, 0) + heartbeat),
                    ("set_group_offsets", b"\x01g" + struct.pack("<IIIQ", 1, orders, 0, 0))):
                reply = client.exchange(lwp.control(codes[command], payload))
                self.assertIn("NOT_AUTHORIZED", lwp.error_text(reply), command)

    def test_an_id_beside_a_forbidden_name_does_not_tell_whose_it_is(self):
        def metadata(line, *topics):
            return line.ask(3, 12, few([uuid + short(name) + b"\0" for name, uuid in topics]) +
                            b"\0\0").read()

        told = metadata(self.line("root"), ("payroll", bytes(16)))
        payroll = told.partition(short("payroll"))[2][:16]
        self.grant()
        for name in ("payroll", "missing"):
            told = metadata(self.line("shop"), (name, bytes(16)), (None, payroll), (None, payroll))
            self.assertEqual((told.count(pack("h", 29) + short(name)),
                              told.count(pack("h", 29) + short(None) + payroll)), (1, 1), name)

    def test_a_denial_comes_before_rules_in_lwp_http_and_tees(self):
        self.grant()
        self.lnc("root", "acl", "allow", "token:shop", "all", "*", "--cluster")
        self.assertEqual([self.http("/groups"), self.http("/admin/config")], [200, 200])
        self.grant(acl("shop", "All", TOPIC, "payroll", permission=DENY),
                   acl("shop", "Write", TOPIC, "copy", permission=DENY),
                   acl("shop", "Create", TOPIC, "new", permission=DENY),
                   acl("shop", "All", CLUSTER, "kafka-cluster", host="127.0.0.1", permission=DENY))
        self.assertEqual(after(self.line("shop").ask(*fetch("payroll")), "iisii"), 29)
        self.assertNotIn("payroll", self.lnc("shop", "topic", "list").text)
        self.lnc("shop", "produce", "-t", "orders", stdin=b"x\n")
        for words in (("produce", "-t", "copy"), ("topic", "create", "new"),
                      ("tee", "create", "orders", "--to", "copy"),
                      ("tee", "create", "payroll", "--to", "orders")):
            with self.subTest(words):
                self.lnc("shop", *words, stdin=b"x\n", code=REFUSED)
        self.assertEqual([self.http("/groups"), self.http("/admin/config"),
                          self.http("/admin/ready", "DELETE")], [403, 403, 403])

    def test_the_rule_describe_looks_up_offsets_and_reads_nothing(self):
        self.grant()
        self.lnc("root", "acl", "allow", "token:shop", "describe", "orders", "--cluster")
        shop = self.line("shop")
        ends = shop.ask(2, 1, pack("i", -1) + one_partition("orders", "q", -1))
        self.assertEqual((after(ends, "isii"), ends.take("qq")[1]), (0, 1))
        self.assertEqual(after(shop.ask(*fetch("orders")), "iisii"), 29)
        self.assertNotIn(self.broker.data_dir.encode(), shop.ask(35, 1, pack("i", -1)).read())
        with self.broker.client() as client:
            self.assertTrue(auth_test.authenticate(client, self.secrets["shop"])[0])
            codes = auth_test.commands()
            storage = client.exchange(lwp.control(codes["describe_storage"], b""))
            self.assertEqual(json.loads(storage.payload)["data_dir"], "")
            orders = json.loads(client.exchange(
                lwp.control(codes["describe_topic"], b'{"name":"orders"}')).payload)["id"]
            # A fetch of no bytes only looks up offsets, and the next one may not continue it.
            for payload, refused in (
                    (lwp.fetch_partitions_payload([(orders, 0)], max_bytes=0), False),
                    (lwp.fetch_partitions_payload([(0, 0)], goes_on=True), True)):
                reply = client.exchange(lwp.control(codes["fetch_partitions"], payload))
                self.assertNotIn(b"an order", reply.payload)
                self.assertNotIn(b"NOT_AUTHORIZED", reply.payload)
                self.assertEqual(reply.code == lwp.ERROR, refused)
        self.lnc("shop", "consume", "-t", "orders", code=REFUSED)


class Compaction(Node):
    EXTRA = keyed_topic.NO_GRACE

    def status(self):
        told = self.lnc("root", "--json", "topic", "describe", "users").json_lines()[0]
        return told["partitions"][0].get("compaction", {})

    def test_acls_guard_the_policy_and_the_compacted_part(self):
        self.line("root").create_topics(["users"])
        for city in ("London", "Paris"):
            self.lnc("root", "produce", "-t", "users", "--key", "ada", "--data", city)
        settings = keyed_topic.EAGER | {"cleanup.policy": "compact"}

        def alter(key, operation):
            configs = listed([text(name) + operation + text(str(value))
                              for name, value in settings.items()])
            body = listed([pack("b", TOPIC) + text("users") + configs]) + b"\0"
            return after(self.line("shop").ask(key, 0, body), "ii")

        whole, incremental = (33, b""), (44, b"\0")
        self.grant(*(acl("shop", each, TOPIC, "users") for each in ("Write", "Alter", "Delete")))
        self.assertEqual((alter(*whole), alter(*incremental), self.status()), (29, 29, {}))
        self.grant(acl("shop", "AlterConfigs", TOPIC, "users"))
        self.assertEqual(alter(*incremental), 0)
        wait_for(lambda: self.status().get("clean_end"), equals=2)

        self.assertEqual(after(self.line("shop").ask(*fetch("users")), "iisii"), 29)
        self.lnc("shop", "consume", "-t", "users", code=REFUSED)
        self.grant(acl("shop", "Read", TOPIC, "users"))
        records = self.line("shop").ask(*fetch("users")).read()
        self.assertIn(b"Paris", records)
        self.assertNotIn(b"London", records)


class Readers(Node):
    EXTRA = "write_only = true\n"

    def test_kafkas_clients_read_without_a_login_unless_it_is_denied(self):
        self.line("root").create_topics(["orders", "payroll"])
        self.lnc("root", "produce", "-t", "orders", stdin=b"an order\n")
        self.grant(acl("*", "Read", TOPIC, "payroll", permission=DENY))
        stranger = self.line()
        self.assertIn(b"an order", stranger.ask(*fetch("orders")).read())
        self.assertEqual(after(stranger.ask(*fetch("payroll")), "iisii"), 29)
        self.assertEqual(after(stranger.ask(20, 1, listed([text("orders")]) + pack("i", 0)), "iis"), 29)
        self.assertEqual(after(stranger.ask(29, 1, raw_line.encoded(raw_line.EVERY_ACL)), "i"), 31)


class Logins(Node):
    def test_refusals_and_failed_logins_name_user_client_and_address(self):
        self.grant()
        options = {"source": "127.0.0.7", "client": "billing-1"}
        self.assertFalse(self.line(**options).log_in("shop", "wrong"))
        self.assertFalse(self.line(**options).log_in("stranger", "wrong"))
        shop = self.line("shop", **options)
        shop.ask(3, 1, listed([text("payroll")]))
        shop.ask(10, 0, text("readers"))
        with self.assertRaises(ConnectionError):
            self.line(**options).ask(3, 1, listed([]))
        for event in ("anonymous.*Metadata.*not authenticated",
                      "token:shop.*login failed", "token:stranger.*login failed",
                      "token:shop.*Metadata.*payroll.*not authorized.*topic.*describe",
                      "token:shop.*FindCoordinator.*readers.*not authorized.*group.*describe"):
            self.assert_logged(f"audit.*{event}.*billing-1.*127.0.0.7", self.broker)

    def test_many_connections_try_no_more_passwords_than_one(self):
        lines = [self.line() for _ in range(4)]
        began = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            self.assertFalse(any(pool.map(lambda line: line.log_in("shop", "wrong"), lines)))
        self.assertGreater(time.monotonic() - began, 0.1 + 0.2 + 0.4)
        self.line("shop")

    def test_a_client_may_repeat_its_nonce(self):
        self.assertTrue(self.line().log_in("shop", self.secrets["shop"], nonce_prefix="abc"))

    def test_a_token_that_is_replaced_loses_its_connections(self):
        old, other = self.line("shop"), self.line("root")
        copy = self.access.tokens + ".new"
        with open(self.access.tokens, encoding="ascii") as file, open(copy, "x", encoding="ascii") as to:
            to.write(file.read())
        self.access.lnc("token", "revoke", "shop", "--file", copy)
        secret = self.access.lnc("token", "create", "shop", "--file", copy).splitlines()[0]
        os.replace(copy, self.access.tokens)
        wait_for(lambda: self.line().log_in("shop", secret))
        with self.assertRaises(ConnectionError):
            old.ask(3, 1, listed([]))
        other.ask(3, 1, listed([]))


class Plain(Node):
    def start(self):
        self.made = certificates.Certificates(harness.temp_dir())
        self.made.authority("ca")
        self.made.make("node", "ca")
        self.EXTRA = (f'[tls]\ncert = "{self.made.path("node.crt")}"\n'
                      f'key = "{self.made.path("node.key")}"\n')
        return super().start()

    def test_failed_logins_are_audited_and_late(self):
        def logs_in(user, token):
            return self.line(authority=self.made.path("ca.crt")).log_in_plainly(user, token)

        self.assertTrue(logs_in("shop", self.secrets["shop"]))
        for user, token in (("shop", "wrong"), ("root", self.secrets["shop"])):
            began = time.monotonic()
            self.assertFalse(logs_in(user, token))
            self.assertGreater(time.monotonic() - began, 0.09)
            self.assert_logged(f"audit.*token:{user}.*login failed.*raw-line", self.broker)


class Forwarded(Node):
    def start(self):
        self.cluster = clusters.Cluster(more=self.access.config(False, segments=clusters.PATIENT))
        self.addCleanup(self.cluster.kill)
        self.cluster.start()
        leader = self.cluster.wait_leader(clusters.META)
        return next(node for node in self.cluster if node is not leader)

    def test_the_leader_judges_by_the_address_of_the_client(self):
        # The leader refuses an ACL that locks its author out, so it has to know the address.
        only_there = acl("root", "All", CLUSTER, "kafka-cluster", host="127.0.0.5")
        there = self.line("root", source="127.0.0.5")
        wait_for(lambda: there.ask(18, 0, b"").take("hi")[1], lambda value: value > 10)
        self.assertEqual(self.line("root").create_acls([only_there])[0][0], 42)
        self.assertEqual(there.create_acls([only_there])[0][0], 0)
        self.cluster.barrier()
        for node in self.cluster:
            self.assertEqual(self.line("root", node).create_acls([ROOT[1]])[0][0], 31)
            self.assertIn(only_there, self.line("root", node, source="127.0.0.5").acls())


class RulesOfOneNode(Node):
    def start(self):
        # Only the file of node 1 has a rule for shop, as while new files are rolled out.
        self.access.allow("token:root", "all", "*")
        own = auth_test.Access(harness.temp_dir())
        own.allow("token:root", "all", "*")
        own.allow("token:shop", "consume,group", "*")
        self.cluster = clusters.Cluster(
            more=self.access.config(False, segments=clusters.PATIENT),
            each=lambda number: {"env": {"LANCE_AUTH_ACL": (own if number == 1 else self.access).rules}})
        self.addCleanup(self.cluster.kill)
        return self.cluster.start()[1]

    def test_a_coordinator_with_other_rules_hides_no_commit(self):
        wait_for(lambda: self.line().ask(18, 0, b"").take("hi")[1], lambda value: value > 10)
        self.line("root").create_topics(["orders"])
        shop = self.line("shop")

        def commits(group):
            return after(shop.ask(8, 2, text(group) + pack("i", -1) + text("") + pack("q", -1) +
                                  one_partition("orders", "qh", 0, 0)), "isii") == 0

        def is_coordinated_elsewhere(group):
            return commits(group) and shop.ask(10, 0, text(group)).take("hi") in ((0, 2), (0, 3))

        group = wait_for(lambda: next(filter(is_coordinated_elsewhere, "abcdefghijkl"), None))

        def committed():
            """Returns None while the coordinator changes, which a client retries."""
            told = shop.ask(9, 1, text(group) + one_partition("orders", ""))
            found = told.one_partition("iq")
            return None if after(told, "s") in (14, 15, 16) else found

        self.assertEqual(wait_for(committed), (0, 0))


if __name__ == "__main__":
    harness.main()
