"""Subjects of certificates are users, and users have Kafka's names and chosen passwords.

    principals_test.py <bindir> [TestClass[.test_name] ...]"""

import contextlib
import functools
import json
import time
import urllib.request

from tests.kafka import raw, raw_line, subjects
from tests.system.lib import certificates, harness
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test

USAGE, REFUSED = 2, 4  # lnc exits with these codes.
LOGIN_SECONDS = 10  # The node closes a connection that has no user for so long.


def within_login_time(story):
    """Runs a story on a stranger's connection, and repeats it if that time has ended it."""
    for _ in range(2):
        began = time.monotonic()
        try:
            return story()
        except OSError:
            if time.monotonic() - began < LOGIN_SECONDS:
                raise
    return story()


class Secured(harness.Test):
    """A node with TLS, the token `root`, and the certificates root and shop without other names."""

    def setUp(self):
        self.files = certificates.Certificates(harness.temp_dir())
        self.files.authority("ca")
        self.files.make("node", "ca")
        for name in ("root", "shop"):
            self.files.make(name, "ca", names=None)
        self.access = auth_test.Access(self.files.directory)
        with open(self.files.path("token"), "w", encoding="ascii") as file:
            file.write(self.access.token("root"))

    def config(self, tls="", auth=""):
        return subjects.node_config(self.files, tls, f'token_file = "{self.access.tokens}"\n{auth}')

    def start(self, tls="", auth="", **options):
        self.broker = harness.Broker(config=self.config(tls, auth), **options)
        self.addCleanup(self.broker.kill)
        self.broker.start()

    def lnc(self, *words, **options):
        return self.broker.lnc("--tls-ca", self.files.path("ca.crt"), *words, **options)

    def as_root(self, *words, **options):
        done = self.lnc("--token-file", self.files.path("token"), *words, **options)
        self.assertEqual(done.code, 0, done)
        return done

    def with_certificate(self, name, *words):
        return self.lnc("--tls-cert", self.files.path(name + ".crt"), "--tls-key",
                        self.files.path(name + ".key"), *words)

    def line(self, name="shop"):
        return subjects.connect(self.broker.address(), self.files, name)


class Subjects(Secured):
    def test_acls_name_subjects_as_kafka_spells_them(self):
        self.files = subjects.make_files()
        self.start(f"principal_rules = '{subjects.RULES}'\n")
        self.assertEqual(subjects.play(self.broker.address(), self.files), subjects.expected())
        produce = ("produce", "--data", "x", "--topic")
        self.assertEqual(self.with_certificate("umlauts", *produce, "umlauts").code, 0)
        self.assertEqual(self.with_certificate("umlauts", *produce, "payroll").code, REFUSED)

    def test_a_login_replaces_the_subject_for_good(self):
        self.start()
        self.as_root("topic", "create", "orders")
        self.as_root("user", "set", "ann", "--from", "-", stdin=b"secret\n")
        self.as_root("acl", "add", "User:*", "read", "topic", "public")
        with self.line("root") as line:
            self.assertEqual(subjects.describe(line, "orders"), 0)
            self.assertTrue(line.log_in("ann", "secret"))
            self.assertEqual(subjects.describe(line, "orders"), subjects.TOPIC_REFUSED)
            self.as_root("user", "remove", "ann")
            with self.assertRaises(OSError):  # The connection is a stranger's, so it is closed.
                wait_for(lambda: subjects.describe(line, "orders"), equals=0, seconds=300)

    def allow_all_users(self):
        self.as_root("topic", "create", "orders")
        self.as_root("acl", "add", "User:*", "read", "topic", "orders")

    def assert_learns_why(self, reason):
        wait_for(lambda: self.as_root("client", "refused", "--json").text,
                 lambda text: "certificate_without_user" in text, seconds=300, every=0.2)
        refused = self.with_certificate("shop", "topic", "list")
        self.assertEqual(refused.code, REFUSED, refused)
        self.assertIn("'CN=shop' names no user", refused.errors)
        self.assertIn(reason, refused.errors)

    def test_a_client_whose_subject_no_rule_maps_learns_why(self):
        self.start("principal_rules = 'RULE:^CN=(root)$/$1/'\n")
        self.assertEqual(self.with_certificate("root", "user", "list").code, 0)
        self.allow_all_users()

        def story():
            with self.line() as line:
                self.assertEqual(subjects.describe(line, "orders"), subjects.TOPIC_REFUSED)
                self.assertEqual(line.ask(10, 0, raw.text("g")).take("h"),
                                 (subjects.GROUP_REFUSED,))
                with self.assertRaises(OSError):
                    subjects.read(line, "orders")

        within_login_time(story)
        self.assert_learns_why("tls.principal_rules")

    def test_a_client_under_the_old_meaning_gets_no_metadata(self):
        self.start(auth='principals = "legacy"\n')
        self.allow_all_users()

        def story():
            with self.line() as line:
                subjects.describe(line, "orders")

        self.assertRaises(OSError, within_login_time, story)
        self.assert_learns_why("auth.principals")

    def test_a_wrong_rule_stops_the_start(self):
        with self.assertRaises(harness.StartFailed) as caught:
            self.start("principal_rules = 'DEFAULT,RULE:(/x/'\n")
        self.assertIn("tls.principal_rules: rule 2", caught.exception.log)


class Passwords(Secured):
    def ask_console(self, user, password, path):
        """Logs in, and asks with the cookie."""
        url = "http://%s:%d/api/" % self.broker.address("http")
        browser = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        login = urllib.request.Request(url + "login", headers={"Content-Type": "application/json"},
                                       data=json.dumps(dict(user=user, password=password)).encode())
        with browser.open(login, timeout=60) as answer:
            cookie = answer.headers["Set-Cookie"].partition(";")[0]
        with browser.open(urllib.request.Request(url + path, headers={"Cookie": cookie}),
                          timeout=60) as answer:
            return json.load(answer)

    def test_a_user_with_kafkas_name_logs_in_everywhere(self):
        def story(log_in, user, password, good):
            with contextlib.closing(raw_line.Line(
                    self.broker.address(), authority=self.files.path("ca.crt"))) as line:
                self.assertEqual(log_in(line, user, password), good)
                if good:
                    self.assertEqual(subjects.describe(line, "orders"), 0)

        self.start()
        self.as_root("topic", "create", "orders")
        produce = ("produce", "--topic", "orders", "--data", "x")
        for user, identity in (("ann@example.com", "token:ann@example.com"),
                               ("Jürgen; ~", "token:J%C3%BCrgen;%20~")):
            self.as_root("user", "set", user, "--from", "-", stdin=b"open sesame\n")
            self.as_root("acl", "add", "User:" + user, "write", "topic", "orders")
            for password, good in (("open sesame", True), ("wrong", False)):
                for log_in in (raw_line.Line.log_in, raw_line.Line.log_in_plainly):
                    within_login_time(functools.partial(story, log_in, user, password, good))
                done = self.lnc("--user", user, *produce, env={"LANCE_PASSWORD": password})
                self.assertEqual((done.code, "wrong user or password" in done.errors),
                                 (0, False) if good else (REFUSED, True), done)
            self.assertEqual(self.ask_console(user, "open sesame", "session")["identity"], identity)
        self.assertEqual(self.lnc("--user", "ann@example.com", *produce).code, USAGE)
        self.assertNotIn("open sesame", self.broker.log())

    def test_support_and_the_commands_of_the_console_work_with_a_password(self):
        def support():
            return self.lnc("--user", "Ann Lee", "support", "-o", "-", "--log", self.files.path("no"),
                            env={"LANCE_PASSWORD": "open sesame"}).text

        self.start()
        self.as_root("topic", "create", "orders")
        self.as_root("user", "set", "Ann Lee", "--from", "-", stdin=b"open sesame\n")
        self.as_root("acl", "add", "User:Ann Lee", "all", "topic", "orders")
        self.assertNotIn("Of the running node", support())
        self.as_root("acl", "allow", "User:Ann Lee", "all", "*", "--cluster")
        wait_for(support, lambda text: "Of the running node" in text, seconds=300, every=0.5)
        self.assertIn("--user 'Ann Lee'",
                      json.dumps(self.ask_console("Ann Lee", "open sesame", "topic?name=orders")))

    def test_no_user_has_the_name_of_a_subject_or_of_an_outside_user(self):
        self.start()
        for name in ("CN=root", "sso:ann"):
            done = self.lnc("--token-file", self.files.path("token"), "user", "set", name, "--from",
                            "-", stdin=b"x\n")
            self.assertNotEqual(done.code, 0)
            self.assertIn("without ':', '='", done.errors)


if __name__ == "__main__":
    harness.main()
