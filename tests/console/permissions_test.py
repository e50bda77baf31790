"""Checks the console's lists of users, rules, ACLs and quotas, and its explanation of a denial.

    permissions_test.py <bindir> [TestClass[.test_name] ...]"""

import pathlib

from tests.console.api import Api, Refused
from tests.console.records_test import Tools
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test


class Permissions(Tools, auth_test.Auth):
    def prepare(self):
        self.shop_token = self.access.token("shop")
        self.access.allow("token:shop", "consume", "ord*")
        self.token_file = pathlib.Path(self.root, "root.token")
        self.token_file.touch(0o600)
        self.token_file.write_text(self.root_token)

    def setUp(self):
        super().setUp()
        self.admin, self.shop = Api(self.broker, self.root_token), Api(self.broker, self.shop_token)
        self.admin.post("topic/create", name="orders")

    def as_root(self, *words):
        self.lnc("--token-file", self.token_file, *words)

    def verdict(self, action, cause, address="127.0.0.1"):
        """Waits until the node gives this cause for an action of token:shop on the topic orders."""
        def ask():
            check = self.admin.get("access/check", identity="shop", address=address, name="orders")
            return next(each for each in check["actions"] if each["action"] == action)

        return wait_for(ask, lambda found: found["cause"] == cause, what=f"the cause is {cause}")

    def follow(self, verdict):
        [command] = verdict["commands"]
        self.paste(f"LANCE_TOKEN_FILE={self.token_file} {command}")

    def test_each_explanation_is_true_and_its_command_ends_the_denial(self):
        record = {"topic": "orders", "value": "v"}
        self.assertEqual(self.verdict("consume", "granted")["rules"],
                         [{"identity": "token:shop", "rights": "consume", "names": ["ord*"]}])
        self.refused(403, "", "topic/send", self.shop, **record)
        self.follow(self.verdict("produce", "not_granted"))
        self.assertTrue(self.verdict("produce", "granted")["allowed"])
        self.assertEqual(self.shop.post("topic/send", **record)["record"], 0)

        self.as_root("acl", "add", "User:*", "write", "topic", "or", "--prefixed", "--deny",
                     "--host", "127.0.0.1")
        denied = self.verdict("produce", "denied_by_acl")
        self.assertEqual([each["name"] for each in denied["acls"]], ["or"])
        self.refused(403, "", "topic/send", self.shop, **record)
        self.verdict("produce", "granted", address="192.0.2.1")
        self.follow(denied)
        self.verdict("produce", "granted")
        self.assertEqual(self.shop.post("topic/send", **record)["record"], 1)

        self.as_root("acl", "add", "User:shop", "delete", "topic", "orders", "--host", "192.0.2.1")
        self.assertFalse(self.verdict("delete_topic", "other_host")["allowed"])
        self.refused(403, "", "topic/delete", self.shop, name="orders")

    def test_unknown_tokens_and_wrong_questions_are_named(self):
        check = self.admin.get("access/check", identity="User:gone", resource="cluster")
        self.assertIn("token:gone", check["login_problem"])
        for wrong in ({"identity": "*"}, {"address": "host"}, {"resource": "any"}, {"name": ""}):
            with self.subTest(wrong), self.assertRaisesRegex(Refused, f"400.*'{[*wrong][0]}'"):
                self.admin.get("access/check", **{"identity": "shop", "name": "orders", **wrong})

    def test_only_an_administrator_sees_the_lists(self):
        self.as_root("quota", "set", "token:shop", "--ingest", "1MiB")
        self.as_root("acl", "add", "User:shop", "read", "group", "billing")
        wait_for(lambda: self.admin.get("access/acls")["total"], equals=1)
        for name, member, expected in (("users", "kind", "token"), ("rules", "names", ["ord*"]),
                                       ("acls", "name", "billing"),
                                       ("quotas", "ingest_bytes_per_s", 1 << 20)):
            [row] = self.admin.get(f"access/{name}", q="shop")["rows"]
            self.assertEqual(row[member], expected)
            with self.assertRaisesRegex(Refused, "403"):
                self.shop.get(f"access/{name}")
        with self.assertRaisesRegex(Refused, "403"):
            self.shop.get("access/check", identity="root", name="orders")

    def test_a_caller_learns_its_own_rights(self):
        changes = {"produce", "create_topic", "configure_topic", "resize_topic", "delete_topic",
                   "move_offsets", "alter_cluster"}
        self.assertLess(changes, set(self.admin.get("rights", name="orders")["allowed"]))
        allowed = set(self.shop.get("rights", name="orders")["allowed"])
        self.assertEqual(allowed & {"consume", *changes}, {"consume"})
        self.assertNotIn("create_topic", self.shop.get("rights")["allowed"])
        self.as_root("acl", "allow", "token:shop", "create", "shop-*", "--cluster")
        wait_for(lambda: self.shop.get("rights")["allowed"], lambda now: "create_topic" in now)


if __name__ == "__main__":
    harness.main()
