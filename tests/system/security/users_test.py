"""Operators work with users and ACLs: the first administrator, defaults of lnc, and principals.

    users_test.py <bindir> [TestClass[.test_name] ...]"""

import itertools
import json
import pathlib
import tomllib

from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for
from tests.system.security import acl_test, auth_test

USAGE, NOT_FOUND, REFUSED = 2, 3, 4
ADMINISTRATOR = '[[rules]]\nidentity = "User:root"\nrights = "all"\ntopics = "*"\n'
OUTSIDERS = ADMINISTRATOR + """
[[rules]]
identity = "Group:Data Team"
rights = "consume"
topics = "*"

[[acls]]
principal = "User:CN=Jane Doe,O=Shop"
operations = "read"
resource = "topic"
name = "payroll"
permission = "deny"

[[quotas]]
identity = "User:CN=Jane Doe,O=Shop client:web"
fetch = 1000
"""


class WithoutFiles(acl_test.Node):
    def setUp(self):
        super().setUp()
        self.folder = harness.temp_dir()

    def run_here(self, *words, code=0):
        return self.lnc("root", *words, code=code, cwd=self.folder)

    def test_commands_that_read_ask_the_cluster(self):
        self.run_here("acl", "allow", "User:root", "all", "*", "--cluster")
        self.run_here("acl", "add", "User:ann", "read", "topic", "orders")
        self.run_here("token", "create", "ann", "--cluster")
        self.assertEqual(self.run_here("acl", "list").text,
                         "token:root  all  *\nUser:ann read topic orders\n")
        self.run_here("acl", "check", "User:ann", "consume", "orders")
        self.run_here("acl", "check", "User:ann", "produce", "orders", code=REFUSED)
        listed = self.run_here("token", "list")
        self.assertRegex(listed.text, r"^ann  created ")
        self.assertIn("asks the cluster", listed.errors)
        self.run_here("token", "list", "--file", "data/tokens", code=NOT_FOUND)

        self.assertIn("only nodes that read this file", self.run_here("token", "create", "bob").errors)
        self.assertRegex(self.run_here("token", "list").text, r"^bob  created [^\n]*\n$")

    def test_commands_that_change_say_how(self):
        self.run_here("token", "create", "ann", "--cluster")
        self.assertIn("lnc token revoke --cluster ann",
                      self.run_here("token", "revoke", "ann", code=NOT_FOUND).errors)
        self.assertIn("--cluster", self.run_here("acl", "allow", "*", "all", "*", code=USAGE).errors)
        self.run_here("acl", "allow", "User:ann*", "all", "*", "--cluster", code=USAGE)
        self.assertIn("ann", self.run_here("token", "list").text)
        self.assertEqual(self.run_here("acl", "list").text, "")


class Applying(acl_test.Node):
    def apply(self, text, *words, code=0):
        path = pathlib.Path(harness.temp_dir(), "cluster.toml")
        path.write_text(text, encoding="utf-8")
        return self.lnc("root", "apply", path, *words, code=code)


class Principals(Applying):
    def test_apply_takes_subjects_and_groups(self):
        self.assertNotIn("warning", self.apply(OUTSIDERS).errors)
        self.assertEqual(self.apply(OUTSIDERS).text, "")
        exported = self.lnc("root", "apply", "--export").text
        self.assertEqual([each["principal"] for each in tomllib.loads(exported)["acls"]],
                         ["User:CN=Jane Doe,O=Shop"])
        self.assertEqual(self.apply(exported, "--prune=acls,rules,quotas").text, "")
        self.lnc("root", "acl", "check", "--cluster", "Group:Data Team", "consume", "orders")
        quota = json.loads(self.lnc("root", "--json", "quota", "list").text)
        self.assertEqual(quota["identity"], "token:CN=Jane%20Doe,O=Shop client:web")
        self.lnc("root", "quota", "remove", "User:CN=Jane Doe,O=Shop client:web")
        self.assertEqual(self.lnc("root", "quota", "list").text, "")


class LegacyPrincipals(Applying):
    EXTRA = 'principals = "legacy"\n'

    def test_a_denial_for_a_subject_is_refused_where_it_denies_nothing(self):
        self.assertIn("auth.principals", self.apply(OUTSIDERS, code=None).errors)
        self.assertEqual(self.lnc("root", "acl", "list", "--cluster").text, "")
        self.apply(ADMINISTRATOR)
        self.assertIn("auth.principals",
                      self.lnc("root", "acl", "add", "Group:ops", "read", "topic", "a").errors)


class FirstAdministrator(harness.Test):
    def test_a_token_in_one_file_makes_an_administrator_for_all_nodes(self):
        folder = pathlib.Path(harness.temp_dir())
        access = auth_test.Access(folder)
        (folder / "setup").write_text(access.token("setup"), encoding="ascii")

        def of_node(number):
            return {"env": {"LANCE_AUTH_TOKEN_FILE": access.tokens}} if number == 3 else {}

        def succeeds(node, token, *words):
            return wait_for(lambda: node.lnc("--token-file", folder / token, *words),
                            lambda outcome: outcome.code == 0, every=0.2)

        def create_administrator():
            """Each attempt has a new name, because one that an election fails may take effect."""
            return nodes[3].lnc("--token-file", folder / "setup", "token", "create",
                                f"admin{next(numbers)}", "--cluster")

        numbers = itertools.count()
        with clusters.Cluster(3, more=clusters.SMALL_NODES + "[auth]\nenabled = true\n",
                              each=of_node) as nodes:
            succeeds(nodes[3], "setup", "token", "list", "--cluster")
            made = wait_for(create_administrator, lambda outcome: outcome.code == 0, every=0.2)
            (folder / "admin").write_text(made.text, encoding="ascii")
            balance = ("--token-file", folder / "setup", "cluster", "balance", "--dry-run")
            wait_for(lambda: nodes[3].lnc(*balance).errors,
                     lambda text: "refuses your login" in text, every=0.2)
            nodes[3].kill()
            for number in (1, 2):
                self.assertIn("admin", succeeds(nodes[number], "admin", "token", "list",
                                                "--cluster").text)


if __name__ == "__main__":
    harness.main()
