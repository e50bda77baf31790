"""Logins while the nodes of a cluster differ: one was down, or has no authentication yet.

    cluster_logins_test.py <bindir> [TestClass[.test_name] ...]"""

import pathlib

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

    def start(self, more):
        self.cluster = clusters.Cluster(more=more)
        self.addCleanup(self.cluster.kill)
        self.cluster.start()

    def new_user(self, name):
        return self.lnc(*self.admin, "token", "create", name, "--cluster").text.strip()

    def problems(self):
        told = harness.lnc(*self.admin, "--json", "cluster", "health", server=self.cluster[1].server)
        return {each["kind"]: each for line in told.json_lines() for each in line["problems"]}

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
