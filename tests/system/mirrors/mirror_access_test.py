"""A link logs in at its source, copies ACLs and users, and keeps its credentials to itself.

    mirror_access_test.py <bindir> [TestClass[.test_name] ...]"""

import contextlib
import functools
import os

from tests.kafka import raw_line, subjects
from tests.kafka.mirror_sites import HANG_SECONDS, ROOT, Site, fence, full_rights
from tests.kafka.raw_line import CLUSTER, DENY, GROUP, PREFIXED, TOPIC, TRANSACTIONAL_ID, acl
from tests.system.lib import harness
from tests.system.lib.mirror_pair import Pair, numbered
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test

REFUSED = 4  # lnc exits with this code.


class Logins(harness.Test):
    """The source speaks TLS, and knows root by a token and by a certificate."""

    @classmethod
    def setUpClass(cls):
        cls.files = subjects.make_files()
        cls.files.authority("other")
        access = auth_test.Access(cls.files.directory)
        cls.token, cls.stranger = access.token(ROOT), access.token("stranger")
        cls.source = harness.Broker(config=subjects.node_config(
            cls.files, auth=f'token_file = "{access.tokens}"\n'))
        cls.site = Site()
        for each in (cls.source, cls.site):
            cls.addClassCleanup(each.kill)
            each.start()
        cls.ca = cls.files.path("ca.crt")

    def produce(self, topic):
        told = self.source.lnc("--tls-ca", self.ca, "--token-file",
                               self.site.save("source.token", self.token), "produce", "-t", topic,
                               "--data", "hello")
        self.assertEqual(told.code, 0, told)

    def creation(self, name, **credentials):
        self.site.save_credentials(name, **credentials)
        return ("mirror", "create", name, "--from", self.source.ready["lwp"], "--credentials", name,
                "--topics", name)

    def test_each_kind_of_login_copies(self):
        kinds = {mechanism: {"mechanism": mechanism, "user": ROOT, "password": self.token}
                 for mechanism in ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")}
        kinds["certificate"] = {"cert": self.files.path("root.crt"), "server_name": "localhost",
                                "key": self.files.path("root.key")}
        for name, credentials in kinds.items():
            with self.subTest(name):
                self.produce(name)
                self.site.lnc(*self.creation(name, ca=self.ca, **credentials))
                self.site.wait_copied(name)
                self.assertEqual(self.site.values(name), [b"hello"])

    def test_open_connections_follow_a_rewritten_credentials_file(self):
        self.produce(name := "rewritten")
        login = {"ca": self.ca, "mechanism": "PLAIN", "user": ROOT}
        self.site.lnc(*self.creation(name, password=self.token, **login))
        self.site.wait_copied(name)
        self.site.save_credentials(name, password="wrong", **login)
        self.site.wait_link(name, lambda link: "login_refused" in str(link))
        self.site.save_credentials(name, password=self.token, **login)
        self.produce(name)
        wait_for(lambda: self.site.values(name), equals=[b"hello"] * 2)

    def test_a_dry_run_names_a_wrong_login_and_missing_rights(self):
        self.produce("wrong")
        right = {"mechanism": "SCRAM-SHA-256", "user": ROOT, "password": self.token, "ca": self.ca}
        for wrong, named in (
                ({"password": self.stranger}, "login_refused"),
                ({"user": "stranger", "password": self.stranger}, "Describe"),
                ({"mechanism": self.token}, "bad_credentials"),
                ({"ca": self.files.path("other.crt")}, "unreachable|login_refused"),
                ({"server_name": "another-name"}, "unreachable|login_refused")):
            with self.subTest(sorted(wrong)):
                words = self.creation("wrong", **right | wrong)
                told = self.site.lnc(*words, "--dry-run", code=None)
                self.assertRegex(told.text + told.errors, named)
                for secret in (self.token, self.stranger):
                    self.assertNotIn(secret, told.text + told.errors + self.site.cluster[1].log())
        self.assertNotIn("wrong", self.site.lnc("mirror", "list").text)


class WithoutRules(harness.Test):
    def test_users_and_acls_are_copied_only_into_a_site_with_rules(self):
        """Without rules each user is an administrator, and the first ACL locks the caller out."""
        source, site = Site(secure=True), Site(secure=True)
        for each in (source, site):
            self.addCleanup(each.kill)
        source.start().create("orders")
        site.cluster.start()  # Site.start() would store the first rule.
        link = (*site.source_flags(source), "--topics", "orders")
        site.lnc("mirror", "create", "old", *link)
        for flag, danger in (("--users", "an administrator"), ("--acls", "lock you out")):
            for words in (("create", "new", *link), ("create", "new", *link, "--dry-run"),
                          ("set", "old")):
                with self.subTest(flag=flag, words=words):
                    self.assertRegex(site.refused("mirror", *words, flag),
                                     f"(?s){danger}.*no rules yet")

        def links():
            (told,) = site.lnc("--json", "mirror", "list").json_lines()
            return [(each["link"]["name"], each["link"]["users"], each["link"]["acls"])
                    for each in told["links"]]

        self.assertEqual(links(), [("old", False, False)])
        site.grant(*full_rights(ROOT))
        wait_for(lambda: site.lnc("mirror", "set", "old", "--users", code=None).code, equals=0,
                 what="the rules count", seconds=HANG_SECONDS, every=0.2)
        self.assertEqual(links(), [("old", True, False)])


class Rights(Pair):
    SECURE_SOURCE = SECURE_SITE = True

    def logs_in(self, user, password):
        with contextlib.closing(raw_line.Line(self.site.cluster[1].client_address)) as line:
            return line.log_in(user, password)

    def test_acls_follow_but_not_the_fence_or_those_of_the_cluster(self):
        self.fill()
        self.source.create(other := self.name + "-other")
        copied = [acl("shop", "Read", TOPIC, self.name), acl("shop", "Read", GROUP, "s-", PREFIXED),
                  acl("shop", "Write", TRANSACTIONAL_ID, "job"),
                  acl("guest", "Read", TOPIC, self.name, permission=DENY)]
        of_cluster = acl("shop", "Alter", CLUSTER, "kafka-cluster")
        both = acl("ann", "Read", TOPIC, "a")
        self.source.grant(*copied, of_cluster, both)
        self.site.grant(both)
        self.follow("--acls")
        self.assertLessEqual(set(copied), set(self.site.acls()))
        self.assertNotIn(of_cluster, self.site.acls())

        self.site.operate("cutover", self.name, other)
        for entry in (copied[0], both):
            self.source.revoke(entry)
        self.site.wait_copied(self.name)
        self.assertIn(fence(other), self.source.acls())
        self.assertEqual({copied[0], both, fence(other)} & set(self.site.acls()), {both})
        self.assertEqual(self.site.write(other, [b"local"]), 0)

    def test_users_tokens_and_quotas_follow_and_leave_local_users_alone(self):
        self.fill()
        token = self.source.lnc("token", "create", "web", "--cluster").lines()[0]
        self.source.lnc("quota", "set", "token:web", "--ingest", "5MiB")
        for side, user, password in ((self.source, "ann", b"first"), (self.source, "bob", b"other"),
                                     (self.site, "bob", b"ours")):
            side.lnc("user", "set", user, "--from", "-", stdin=password + b"\n")
        self.follow("--users")
        for user, password in (("web", token), ("ann", "first"), ("bob", "ours")):
            wait_for(functools.partial(self.logs_in, user, password), what=f"{user} logs in",
                     seconds=HANG_SECONDS, every=0.2)
        self.assertEqual([(each["identity"], each["ingest_bytes_per_s"]) for each in
                          self.site.lnc("--json", "quota", "list").json_lines()],
                         [("token:web", 5 * harness.MIB)])

        for user in ("web", "bob"):
            self.source.lnc("token", "revoke", user, "--cluster")
        self.source.lnc("user", "set", "ann", "--from", "-", stdin=b"second\n")
        self.site.wait_copied(self.name)
        wait_for(lambda: not self.logs_in("web", token), what="the token is revoked",
                 seconds=HANG_SECONDS, every=0.2)
        wait_for(lambda: self.logs_in("ann", "second"), what="the new password holds",
                 seconds=HANG_SECONDS, every=0.2)
        self.assertTrue(self.logs_in("bob", "ours"))

    def test_only_an_administrator_changes_links(self):
        self.fill()
        self.follow()
        token = self.site.lnc("token", "create", "reader", "--cluster").lines()[0]
        self.site.grant(acl("reader", "Describe", TOPIC, "another"))
        as_reader = ("--token-file", self.site.save("reader.token", token), "mirror")
        link = (*self.site.source_flags(self.source), "--topics", "x")
        for words in (("create", "new", *link), ("create", "new", *link, "--dry-run")):
            self.site.lnc(*as_reader, *words, code=REFUSED)
        for verb in ("forward", "cutover", "failover", "missing"):
            self.site.refused(*as_reader, verb, self.name, self.name,
                              *["--yes"] * (verb != "missing"))
        self.assertEqual(self.site.lnc("--json", *as_reader, "list").json_lines()[0]["topics"], [])
        self.site.wait_state(self.name, self.name, "following")

    def test_no_file_of_the_node_and_no_output_has_the_password(self):
        self.fill()
        self.follow()
        node, saved = self.site.cluster[1], harness.temp_dir()
        self.site.lnc("backup", os.path.join(saved, "backup"))
        self.site.lnc("support", "-o", os.path.join(saved, "support.txt"), "--config",
                      node.config_path, "--log", node.log_path)
        shown = [self.site.lnc(*words).text for words in (
            ("--json", "mirror", "list"), ("mirror", "status"), ("apply", "--export"))]
        self.assertNotIn(self.source.token, "".join(shown) + node.metrics().text)
        self.assertEqual(node.stop(), 0)

        def files_with(wanted):
            return harness.run("grep", "-rlF", "-e", wanted, node.root, saved).lines()

        self.assertEqual(files_with(self.source.token), [])
        self.assertTrue(any("__meta" in path for path in files_with(self.source.servers)))
        self.site.start().wait_copied(self.name)
        self.assertEqual(self.site.values(self.name), numbered(0, 10))


if __name__ == "__main__":
    harness.main()
