"""Logins while the nodes of a cluster differ: one was down, or has no authentication yet.

    cluster_logins_test.py <bindir> [TestClass[.test_name] ...]"""

import concurrent.futures
import contextlib
import pathlib

from tests.fault import proxy
from tests.kafka import raw_line
from tests.system.lib import clusters, harness, lwp
from tests.system.lib.waiting import wait_for
from tests.system.security.auth_test import Access, authenticate


class Logins(clusters.Test):
    def setUp(self):
        self.root = pathlib.Path(harness.temp_dir())
        self.access = Access(self.root)
        self.admin = self.token_flags("admin", self.access.token("admin"))

    def token_flags(self, name, secret):
        (self.root / name).write_text(secret)
        return "--token-file", self.root / name

    def start(self, more, **options):
        self.cluster = clusters.Cluster(more=more, **options)
        self.addCleanup(self.cluster.kill)
        self.cluster.start()

    def new_user(self, name):
        return self.lnc(*self.admin, "token", "create", name, "--cluster").text.strip()

    def problems(self):
        outcome = harness.lnc(*self.admin, "--json", "cluster", "health", server=self.cluster[1].server)
        return {each["kind"]: each for line in outcome.json_lines() for each in line["problems"]}

    def test_a_returning_node_accepts_no_token_that_was_revoked_meanwhile(self):
        self.start(self.access.config(False, segments=clusters.SMALL_NODES))
        for user in ("ann", "bob", "cat"):
            secret = self.new_user(user)
            self.cluster.barrier()
            node = self.cluster[max({1, 2, 3} - {self.cluster.wait_leader(clusters.META).number})]
            node.kill()
            for number in range(30):
                self.lnc(*self.admin, "quota", "set", f"User:{user}{number}", "--fetch", "1MiB")
            self.lnc(*self.admin, "token", "revoke", user, "--cluster")

            def verdict(node=node, secret=secret):
                try:
                    with lwp.Client(node.client_address) as client:
                        return authenticate(client, secret)
                except (OSError, AssertionError):  # The node does not know the users yet.
                    return None

            node.launch()
            self.assertFalse(wait_for(verdict, every=0.001)[0])
            node.wait_ready()

    def start_with_proxy(self):
        """Returns the proxy, the controller, and the two other nodes."""
        between = proxy.Proxy()
        self.start(self.access.config(False, segments=clusters.SMALL_NODES), way=between.way)
        self.lnc(*self.admin, "acl", "allow", "User:admin", "all", "*", "--cluster")
        self.lnc(*self.admin, "acl", "allow", "User:ann", "all", "*", "--cluster")
        self.secret = self.new_user("ann")
        self.ann = self.token_flags("ann", self.secret)
        self.cluster.barrier()
        controller = self.cluster.wait_leader(clusters.META)
        return between, controller, *(node for node in self.cluster if node is not controller)

    def revoke_at(self, node):
        wait_for(lambda: node.lnc(*self.admin, "token", "revoke", "ann", "--cluster").code, lambda code: code != 5)

    def test_a_revocation_reaches_a_node_whose_link_to_the_controller_is_cut(self):
        between, controller, cut, third = self.start_with_proxy()
        between.line(controller.number, cut.number).down()
        self.revoke_at(third)
        wait_for(lambda: cut.lnc(*self.ann, "topic", "list").code, equals=4, every=0.5)

    def test_a_node_that_rejoins_carries_out_no_change_of_a_revoked_user(self):
        between, controller, isolated, third = self.start_with_proxy()
        line = self.enterContext(contextlib.closing(raw_line.Line(isolated.client_address)))
        line.log_in("ann", self.secret)
        for node in (controller, third):
            between.line(node.number, isolated.number).down()
        self.revoke_at(controller)
        wait_for(lambda: isolated.lnc(*self.admin, "--timeout", "1s", "topic", "list").code, equals=5)
        with concurrent.futures.ThreadPoolExecutor() as pool, lwp.Client(isolated.client_address) as client:
            self.assertTrue(authenticate(client, self.secret)[0])
            pool.submit(client.create, "revoked")
            pool.submit(line.create_acls, [raw_line.acl("revoked", "All", raw_line.TOPIC, "*")])
            isolated.lnc(*self.admin, "--timeout", "1s", "topic", "list")  # The requests arrive meanwhile.
            between.heal()
            pool.shutdown()
        for listed in ("topic", "acl"):
            self.assertNotIn("revoked", self.lnc(*self.admin, listed, "list").text)

    def test_a_kafka_client_above_its_quota_of_connections_is_disconnected(self):
        secret = self.access.token("ann")
        with harness.Broker(config=self.access.config(False, "[quota]\nconnections = 1\n")) as node:
            first, second = (self.enterContext(contextlib.closing(raw_line.Line(node.address()))) for _ in range(2))
            first.log_in("ann", secret)
            self.assertRaises(ConnectionError, second.log_in, "ann", secret)

    def test_a_removed_user_does_not_continue_as_anonymous(self):
        keys = 'authorizer = "kafka"\nsuper_users = "User:admin"\n'
        self.start(self.access.config(False, keys, clusters.SMALL_NODES))
        self.lnc(*self.admin, "acl", "add", "User:*", "read", "topic", "*")
        secret = self.new_user("ann")
        self.cluster.barrier()
        with lwp.Client(self.cluster[1].client_address) as client:
            self.assertTrue(authenticate(client, secret)[0])
            client.get(0)
            self.lnc(*self.admin, "token", "revoke", "ann", "--cluster")
            self.cluster.barrier()
            self.assertRaises(lwp.Refused, client.get, 0)

    def test_authentication_is_turned_on_while_clients_run(self):
        self.start(clusters.SMALL_NODES)
        self.lnc("topic", "create", "orders")
        self.access.allow("token:admin", "all", "*")
        self.access.allow("anonymous", "produce,consume,group", "*")
        for node in self.cluster:
            node.more = clusters.INSECURE + self.access.config(segments=clusters.SMALL_NODES)
            node.configure(alone=False)
            node.restart()
            self.lnc("produce", "--topic", "orders", "--data", "x", "--idempotent")
            if node is self.cluster[2]:
                wait_for(lambda: self.problems().get("auth_differs", {}).get("nodes"), equals=[3])

        shop = self.token_flags("shop", self.new_user("shop"))
        self.lnc(*self.admin, "acl", "allow", "User:shop", "all", "orders", "--cluster")
        self.cluster.barrier()
        self.access.lnc("acl", "remove", "--file", self.access.rules, "anonymous")
        for node in self.cluster:
            wait_for(lambda node=node: node.lnc("consume", "--topic", "orders").code, equals=4)
        self.assertEqual(self.lnc(*shop, "consume", "--topic", "orders").text, "x\n" * 3)
        self.lnc(*shop, "topic", "set", "orders", "--max-age", "1d")
        self.assertNotIn("auth_differs", self.problems())
        for node in self.cluster:
            self.assertNotRegex(node.log_tail(1000), "identity=token:shop .*not authorized")


if __name__ == "__main__":
    harness.main()
