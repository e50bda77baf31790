"""auth.authorizer = "kafka" and "none", and a DENY for a group with tokens that lack their groups.

    authorizers_test.py <bindir> [TestClass[.test_name] ...]"""

import json
import os
import re

from tests.kafka import raw_line
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test, oauth_test
from tests.system.security.oauth_test import DENY, TOPIC_FORBIDDEN

REFUSED = 4  # Exit code of lnc.
DESCRIBE_ACLS, SECURITY_DISABLED = 29, 54


class Authorizers(harness.Test):
    def gives(self, code, node, *words, **options):
        return wait_for(lambda: node.lnc(*words, **options), lambda told: told.code == code)

    def line(self, node):
        line = raw_line.Line(node.address())
        self.addCleanup(line.close)
        return line

    def test_none_serves_without_users_and_has_no_acls(self):
        with harness.Broker(config=harness.SMALL_SEGMENTS +
                            '[auth]\nenabled = true\nauthorizer = "none"\n') as node:
            self.gives(0, node, "topic", "create", "orders")
            self.gives(0, node, "produce", "--topic", "orders", "--data", "x")
            line = self.line(node)
            entry = raw_line.acl("shop", "All", raw_line.TOPIC, "*")
            self.assertEqual(line.create_acls([entry])[0][0], SECURITY_DISABLED)
            listed = line.ask(DESCRIBE_ACLS, 1, raw_line.encoded(raw_line.EVERY_ACL))
            self.assertEqual(listed.take("ih")[1], SECURITY_DISABLED)
            for path in ("/api/topics", "/admin/config"):
                self.assertEqual(node.http(path)[0], 401)

    def test_each_node_decides_as_kafka(self):
        root = harness.temp_dir()
        access = auth_test.Access(root)
        with open(path := os.path.join(root, "root.token"), "w", encoding="ascii") as file:
            file.write(access.token("root"))
        as_root = {"LANCE_TOKEN_FILE": path}
        keys = 'authorizer = "kafka"\nsuper_users = "User:a; User:root"\nallow_if_no_acl = true\n'
        with clusters.Cluster(more=access.config(False, keys, clusters.SMALL_NODES)) as cluster:
            first = cluster.nodes[1]
            for topic in ("orders", "payroll"):
                self.gives(0, first, "topic", "create", topic)
            self.gives(0, first, "acl", "add", "User:root", "all", "topic", "payroll", "--deny")
            cluster.barrier()
            for node in cluster.nodes.values():
                produce = (node, "produce", "--data", "x", "--topic")
                self.gives(0, *produce, "orders")
                self.gives(REFUSED, *produce, "payroll")
                self.gives(0, *produce, "payroll", env=as_root)
                self.assertNotIn("payroll", self.gives(0, node, "topic", "list").text)
                answer = self.line(node).ask(oauth_test.PRODUCE, 3,
                                             oauth_test.produce_body("payroll"))
                self.assertEqual(answer.one_partition("ih")[1], TOPIC_FORBIDDEN)
                told = self.gives(0, node, "--json", "acl", "check", "User:root", "produce",
                                  "payroll")
                self.assertEqual(json.loads(told.text)["cause"], "super_user")


class MissingGroups(oauth_test.WithIssuer):
    def start_denying(self, **keys):
        self.start(self.issuer.config(**keys))
        self.add_acl("User:*")
        self.add_acl("Group:sso:contractors", DENY)

    def assert_gives(self, error, user, groups=None):
        line = self.logged_in(self.issuer.token(user, groups=groups))
        self.assert_produce_gives(line, error)

    def told(self, *words):
        return self.broker.lnc(*words, env={"LANCE_TOKEN_FILE": self.token_file})

    def test_a_token_without_groups_is_denied_and_explained(self):
        self.start_denying(users_without_groups=["service-*"])
        self.assert_gives(0, "service-shop")
        self.assert_gives(0, "ann", [])
        self.assert_gives(0, "eve", "staff,dev")
        self.assert_gives(TOPIC_FORBIDDEN, "joe", "staff,contractors")
        self.assert_gives(TOPIC_FORBIDDEN, "bob")
        self.assert_gives(TOPIC_FORBIDDEN, "kim", ["contractors"])

        def row(user):
            return wait_for(
                lambda: self.told("--json", "client", "list", f"sso:{user}").json_lines(),
                lambda rows: any("last_error" in each for each in rows))[0]

        for user, group, cause in (("bob", "*", "groups_unknown"),
                                   ("kim", "contractors", "denied_by_acl")):
            self.assertEqual(row(user)["groups"], [f"group:sso:{group}"])
            self.assertIn("Group:sso:contractors", row(user)["last_error"]["acl"])
            told = self.told("--json", "acl", "check", f"User:sso:{user}", "produce", "orders")
            self.assertEqual((told.code, json.loads(told.text)["cause"]), (REFUSED, cause))
            path = f"/api/access/check?identity=token:sso:{user}&name=orders"
            self.assertIn(cause, self.http(path, self.secret)[1])
            self.assert_logged(f"event=audit identity=token:sso:{user} .* acl=.*Group:sso:contractors"
                               f".* groups=\"?group:sso:{re.escape(group)}", self.broker)
        check = ("acl", "check", "User:sso:new", "produce", "orders")
        self.assertIn("--member-of", self.told(*check).errors)
        self.assertEqual(self.told(*check, "--member-of", "sso:contractors").code, REFUSED)

        warning = self.told("acl", "add", "Group:sso:x", "read", "topic", "a", "--deny").errors
        self.assertIn("User:sso:bob", warning)
        self.assertNotIn("service-shop", warning)
        self.assertIn("Group:sso:x",
                      self.told("acl", "add", "Group:x", "read", "topic", "a", "--deny").errors)
        self.assert_problem("group_deny_skipped")

    def test_a_restore_keeps_the_choice_of_its_source(self):
        self.start_denying(missing_groups="empty", groups_separator=",")
        self.assert_gives(TOPIC_FORBIDDEN, "eve", '["contractors"]')
        self.assert_gives(TOPIC_FORBIDDEN, "joe", "staff, contractors")
        self.assert_gives(0, "bob")
        self.lnc("backup", backup := os.path.join(self.root, "backup"))
        self.broker.stop()
        self.root = harness.temp_dir()
        self.start()
        self.lnc("topic", "delete", "orders", "--yes")
        self.lnc("restore", backup)
        self.assert_gives(TOPIC_FORBIDDEN, "kim", ["contractors"])
        self.assert_gives(0, "bob")
        self.assert_problem("group_deny_skipped")


if __name__ == "__main__":
    harness.main()
