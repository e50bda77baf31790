"""`lnc apply` gives a node the topics, users, ACLs, rules and quotas of a file, and exports them.

    apply_test.py <bindir> [TestClass[.test_name] ...]"""

import json
import os
import pathlib
import re
import tomllib

from tests.system.lib import harness, lwp
from tests.system.security import acl_test, auth_test

USAGE, REFUSED = 2, 4
DESCRIBE_ACCESS = 0x58
MANUAL = pathlib.Path(harness.source_dir(), "docs", "apply.md").read_text(encoding="utf-8")
EXAMPLE = re.search(r"```toml\n(.*?)```", MANUAL, re.S)[1]
ADMINISTRATOR = '[[rules]]\nidentity = "token:root"\nrights = "all"\ntopics = "*"\n'
EVERYTHING = "--prune=topics,settings,users,acls,rules,quotas"


class Apply(acl_test.Node):
    def setUp(self):
        super().setUp()
        self.folder = pathlib.Path(harness.temp_dir())
        (self.folder / "checkout.password").write_bytes("grüße, 'x'\r\n \r\n".encode("utf-16"))
        self.variables = {"BILLING_PASSWORD": "first"}

    def apply(self, text, *words, code=0, user="root", broker=None):
        (self.folder / "cluster.toml").write_text(text, encoding="utf-8")
        (self.folder / "token").write_text(self.secrets[user], encoding="ascii")
        told = (broker or self.broker).lnc("apply", *words, self.folder / "cluster.toml", "--token-file",
                                          self.folder / "token", env=self.variables, timeout=300)
        self.assertEqual(told.code, code, told)
        return told

    def export(self, broker=None):
        return self.lnc("root", "apply", "--export", broker=broker).text

    def test_the_example_of_the_manual_is_shown_made_and_repeated(self):
        empty = self.export()
        shown = self.apply(EXAMPLE, "--dry-run").text
        self.assertIn(shown, MANUAL)
        self.assertEqual(self.export(), empty)
        self.assertEqual(self.apply(EXAMPLE).text, shown)
        self.assertTrue(self.line().log_in("checkout", "grüße, 'x'"))
        self.lnc("root", "acl", "check", "--cluster", "token:checkout", "produce", "orders")
        self.lnc("root", "acl", "check", "--cluster", "token:billing", "produce", "orders", code=REFUSED)
        self.broker.restart()
        self.assertEqual(self.apply(EXAMPLE, EVERYTHING).text, "")

        self.variables["BILLING_PASSWORD"] = "second"
        changed = EXAMPLE.replace("partitions = 6", "partitions = 8")
        self.assertEqual([(each["name"], each["details"]) for each in self.apply(changed, "--json").json_lines()],
                         [("orders", ["partitions = 6 -> 8"]), ("billing", ["password"])])
        self.assertTrue(self.line().log_in("billing", "second"))
        self.assertEqual(self.apply(changed).text, "")

    def test_an_export_rebuilds_the_entries_on_another_node(self):
        self.apply(EXAMPLE)
        exported, other = self.export(), self.start()
        self.assertEqual(self.apply(exported, EVERYTHING).text, "")
        self.assertIn("needs password_file", self.apply(exported, broker=other, code=USAGE).errors)
        self.apply(exported.replace("[[users]]", '[[users]]\npassword_env = "BILLING_PASSWORD"'), broker=other)
        self.assertEqual(self.export(other), exported)
        self.assertIn("needs --yes", self.apply(EXAMPLE, "--export", code=1).errors)
        self.apply(EXAMPLE, "--export", "--yes")
        self.assertEqual((self.folder / "cluster.toml").read_text(encoding="utf-8"), exported)

    def test_nothing_is_deleted_unless_asked(self):
        self.apply(EXAMPLE)
        self.lnc("root", "token", "create", "--cluster", "robot")
        before, little = self.export(), "topics = []\n" + ADMINISTRATOR
        self.assertEqual(self.apply(little, "--yes").text, "")
        self.assertIn("is empty", self.apply("", "--prune=users,acls,quotas", "--yes", code=2).errors)
        self.assertIn("- topic orders", self.apply(little, EVERYTHING, code=1).text)
        self.assertIn("deletes records", self.apply(EXAMPLE.replace('"7d"', '"7s"'), code=1).text)
        self.assertEqual(self.export(), before)
        self.apply(little, EVERYTHING, "--yes")
        self.assertIn("your own admin rights", self.apply("rules = []", "--prune=rules", "--yes", code=1).errors)
        self.assertEqual(tomllib.loads(self.export()),
                         {"topics": [], "rules": [{"identity": "token:root", "rights": ["all"], "topics": ["*"]}]})
        self.assertIn("robot", self.lnc("root", "token", "list", "--cluster").text)

    def test_a_mistake_names_its_line_and_changes_nothing(self):
        before, first = self.export(), '[[topics]]\nname = "a"\n'
        for rest, code, message in (
                ('[[topics]]\nname = "b"\nreplicas = 3', 1, ":3: topic b: .*one replica"),
                ('[[users]]\nname = "b"\npassword_env = "UNSET"', USAGE, ":5: .*UNSET is not set"),
                ('[[users]]\nname = "b"\npassword_file = "absent"', USAGE, ":5: .*No such file"),
                (f'[[users]]\nname = "b"\npassword_file = "{os.devnull}"', USAGE, ":5: .*is empty")):
            self.assertRegex(self.apply(first + rest, code=code).errors, "cluster.toml" + message)
        self.assertEqual(self.export(), before)
        with harness.Broker() as without_authentication:
            told = without_authentication.lnc("apply", "-", stdin=(first + ADMINISTRATOR).encode())
            self.assertRegex(told.errors, "stdin:3: .*auth.enabled")
            self.assertEqual(without_authentication.lnc("apply", "-", stdin=first.encode()).text, "+ topic a\n")

    def test_a_team_applies_its_topics_and_cannot_test_passwords(self):
        acl = '[[acls]]\nprincipal = "User:shop"\n'
        self.apply(EXAMPLE + acl + 'operations = "all"\nresource = "topic"\nname = "shop-"\npattern = "prefixed"')
        self.apply('[[topics]]\nname = "shop-a"', user="shop")
        self.apply('[[topics]]\nname = "other"', user="shop", code=REFUSED)
        self.apply(acl + 'operations = "describe"\nresource = "cluster"')
        replies = {}
        for user, secret in self.secrets.items():
            with self.broker.client() as client:
                auth_test.authenticate(client, secret)
                reply = client.exchange(lwp.control(DESCRIBE_ACCESS, b'{"password":{"name":"billing"}}'))
                replies[user] = json.loads(reply.payload)
        self.assertEqual(replies["shop"], {"tokens": [], "rules": []})
        self.assertRegex(replies["root"]["password_salt"], "^4096:[0-9a-f]+:0+:0+$")

    def test_a_denial_that_denies_nothing_is_not_added(self):
        before = self.export()
        acl = '[[acls]]\nprincipal = "User:shop"\noperations = "read"\nresource = "topic"\nname = "pay*"\n'
        self.assertIn("can never match", self.apply(ADMINISTRATOR + acl + 'permission = "deny"', code=USAGE).errors)
        self.assertEqual(self.export(), before)
        self.assertIn("can never match", self.apply(ADMINISTRATOR + acl).errors)
        self.assertIn("can never match",
                      self.lnc("root", "acl", "add", "token:shop", "read", "topic", "payroll", "--deny").errors)
        self.assertIn("the stored ACL token:shop", self.apply(ADMINISTRATOR).errors)
        self.assertEqual(self.apply(self.export(), EVERYTHING).text, "")

    def test_compaction_does_not_depend_on_what_the_topic_was(self):
        self.lnc("root", "topic", "create", "used", "--max-age", "7d")
        text = 'topics = [{name = "new", compact = true}, {name = "used", compact = true}]'
        self.apply(text, "--yes")
        self.assertEqual([each["settings"] for each in tomllib.loads(self.export())["topics"]],
                         [{"cleanup.policy": "compact"}] * 2)
        self.assertNotIn("warning", self.apply(text).errors)
        for _ in range(2):
            self.assertIn("no effect", self.apply(text.replace("true", 'true, max_age = "30d"')).errors)

    def test_the_export_of_a_user_who_sees_only_some_topics_prunes_no_others(self):
        acl = '[[acls]]\nprincipal = "User:shop"\n'
        self.apply(EXAMPLE + acl + 'operations = "all"\nresource = "topic"\nname = "orders"\n' +
                   acl + 'operations = "describe"\nresource = "cluster"')
        before, partial = self.export(), self.lnc("shop", "apply", "--export")
        self.assertIn("you may not see all topics", partial.errors)
        self.assertEqual(tomllib.loads(partial.text)["incomplete"], ["quotas", "topics"])
        for kind in ("topics", "quotas"):
            self.assertIn(f"did not see all {kind}",
                          self.apply(partial.text, f"--prune={kind}", "--yes", code=USAGE).errors)
        self.assertEqual(self.apply(partial.text).text, "")
        self.assertEqual(self.export(), before)

    def test_a_thousand_partitions_and_acls(self):
        text = ADMINISTRATOR + "".join(f'[[topics]]\nname = "t{n}"\npartitions = 10\n' for n in range(100))
        text += "".join(f'[[acls]]\nprincipal = "User:u{n}"\noperations = "read"\nresource = "topic"\n'
                        f'name = "t{n % 100}"\n' for n in range(1_000))
        self.assertEqual(len(self.apply(text).lines()), 1_101)
        self.assertEqual(self.apply(text, EVERYTHING).text, "")
        self.assertEqual(sum(each["partitions"] for each in tomllib.loads(self.export())["topics"]), 1_000)


if __name__ == "__main__":
    harness.main()
