"""`lnc login`, `lnc logout`, and a token file that changes while lnc runs.

    lnc_login_test.py <bindir> [TestClass[.test_name] ...]"""

import concurrent.futures
import json
import os
import pathlib
import subprocess

from tests.system.lib import clusters, harness
from tests.system.lib.sign_on_issuer import USER_CODE, SignOnIssuer
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test, oauth_test

USAGE, REFUSED, UNAVAILABLE = 2, 4, 5


class WithSignOn(oauth_test.WithIssuer):
    """The issuer's user ann may do everything. The context `prod` names the node."""

    def new_issuer(self):
        issuer = SignOnIssuer(self.root).start()
        self.addCleanup(issuer.stop)
        return issuer

    def start(self, issuers=None, with_rules=True):
        auth_test.Access(self.root).allow("token:sso:ann", "all", "*")
        super().start(issuers or self.issuer.sign_on_config(), with_rules)
        self.logged_in(self.issuer.token("probe"))  # The node now has the issuer's keys.
        self.home = {"XDG_CONFIG_HOME": os.path.join(self.root, "home")}
        self.saved = pathlib.Path(self.root, "home", "lance", "logins", "prod.json")
        self.passes("context", "save", "prod", "--server", self.broker.ready["lwp"])
        self.passes("context", "use", "prod")

    def passes(self, *words, **options):
        done = harness.lnc(*words, env=self.home, **options)
        self.assertEqual(done.code, 0, done)
        return done

    def fails(self, code, text, *words):
        done = harness.lnc(*words, env=self.home)
        self.assertEqual(done.code, code, done)
        self.assertIn(text, done.errors)


class Login(WithSignOn):
    def let_pass(self, *times):
        """Moves these times of the saved login into the past."""
        self.saved.write_text(json.dumps(json.loads(self.saved.read_text()) |
                                         dict.fromkeys(times, 0)))

    def test_login_refresh_and_logout(self):
        self.start()
        self.fails(REFUSED, "uthentication", "topic", "list")
        self.issuer.pending_polls = 1
        login = self.passes("login")
        self.assertIn(f"{self.issuer.url}/enter and confirm the code {USER_CODE}", login.errors)
        self.assertEqual([self.issuer.asked[0][name] for name in ("scope", "audience")],
                         ["openid profile", "a&b=c d"])
        self.assertEqual(self.saved.stat().st_mode & 0o777, 0o600)
        self.assertIn("orders", self.passes("topic", "list").text)
        self.assertEqual(self.issuer.refreshes, 0)

        self.let_pass("refresh_at_ms", "end_ms")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda _: self.passes("topic", "list"), range(4)))
        self.assertEqual(self.issuer.refreshes, 1)
        self.assertEqual(self.saved.stat().st_mode & 0o777, 0o600)

        self.passes("logout")
        self.assertEqual((self.saved.exists(), self.issuer.refresh_tokens), (False, set()))
        self.fails(REFUSED, "uthentication", "topic", "list")
        for token in self.issuer.issued:
            self.assertNotIn(token[-40:], self.broker.log() + login.text + login.errors)

    def test_a_login_outlasts_an_outage_of_the_issuer_but_not_its_refusal(self):
        self.start()
        self.passes("login")
        self.issuer.away = True
        self.let_pass("refresh_at_ms")
        self.passes("topic", "list")
        self.let_pass("refresh_at_ms", "end_ms")
        self.fails(UNAVAILABLE, "503", "topic", "list")
        self.issuer.away = False
        self.issuer.refresh_tokens.clear()
        self.fails(REFUSED, "run 'lnc --context prod login'", "topic", "list")
        self.passes("topic", "list", "--token-file", self.token_file)
        self.saved.write_text("{")
        self.fails(1, "damaged", "topic", "list")
        self.passes("login")
        self.passes("topic", "list")

    def test_the_id_token_replaces_an_access_token_that_the_node_cannot_verify(self):
        issuer = self.issuer
        issuer.client = ("device", "open")
        issuer.add_key("internal", "ES256", published=False)
        self.start(issuer.sign_on_config(device_client_id="device", refresh_s=1,
                                         public_device_client_secret="open"))
        issuer.overrides = {"access_token": "opaque", "id_token": issuer.token("ann", aud="other")}
        self.fails(REFUSED, "audience is 'other'", "login")
        issuer.overrides = {"access_token": issuer.token("ann", key="internal"),
                            "id_token": issuer.token("ann")}
        self.assertIn("uses the ID token", self.passes("login").errors)

        issuer.overrides["id_token"] = issuer.token("ann", 600)
        self.let_pass("refresh_at_ms", "end_ms")
        self.passes("topic", "list")
        saved = json.loads(self.saved.read_text())
        self.assertEqual(saved["end_ms"] - saved["refresh_at_ms"], 300_000)

        del issuer.overrides["id_token"]
        self.let_pass("refresh_at_ms")
        self.passes("topic", "list")
        self.let_pass("refresh_at_ms", "end_ms")
        self.fails(REFUSED, "gave no ID token", "topic", "list")

    def test_a_redirect_is_not_followed_and_ends_no_login(self):
        self.start()
        self.passes("login")
        self.issuer.routes["POST", "/token"] = lambda _: (
            307, b"", {"Location": self.issuer.url + "/elsewhere"})
        self.let_pass("refresh_at_ms")
        self.passes("topic", "list")
        self.let_pass("refresh_at_ms", "end_ms")
        self.fails(UNAVAILABLE, "307", "topic", "list")
        self.assertNotIn("/elsewhere", self.issuer.requests)

    def test_the_tokens_go_to_no_other_servers_and_end_with_their_context(self):
        self.start()
        self.passes("login")
        same_node = self.broker.ready["lwp"].replace("127.0.0.1", "localhost")
        self.fails(REFUSED, "uthentication", "topic", "list", "--server", same_node)
        self.fails(USAGE, "belongs to a context", "login", "--server", same_node)
        self.passes("context", "save", "prod", "--server", same_node)
        self.fails(REFUSED, "the saved login is for", "topic", "list")
        self.passes("context", "delete", "prod")
        self.assertEqual((self.saved.exists(), self.issuer.refresh_tokens), (False, set()))

    def test_a_login_that_fails_says_why_and_saves_nothing(self):
        other = self.new_issuer()
        self.start(self.issuer.sign_on_config() + other.sign_on_config("other:"))
        self.logged_in(other.token("probe"))
        self.fails(USAGE, f"--issuer: {self.issuer.url}, {other.url}", "login")
        login = ("login", "--issuer", other.url)
        other.error = "access_denied"
        self.fails(REFUSED, "access_denied", *login)
        other.error, other.claims = None, {"aud": "account"}
        self.fails(REFUSED, "audience is 'account'", *login)
        other.error = "denied\x1b[2J\nlnc: forged"
        self.fails(REFUSED, r"denied\x1b[2J\x0alnc: forged", *login)
        other.discovery["device_authorization_endpoint"] = self.saved.as_uri()
        self.fails(1, "must begin with https://", *login)
        del other.discovery["device_authorization_endpoint"]
        self.fails(1, "does not offer the device flow", *login)
        self.assertFalse(self.saved.exists())

    def test_an_issuer_without_a_client_offers_no_login(self):
        self.start(self.issuer.config())
        self.fails(1, "client_id", "login")


class TokenFile(WithSignOn):
    def test_a_new_connection_reads_the_file_again(self):
        # No other test can take a reserved port while the node restarts.
        (port,) = clusters.free_ports(1)
        self.broker_options = {"addresses": False, "args": [
            "--listen", f"127.0.0.1:{port}", "--http", "127.0.0.1:0", "--metrics", "127.0.0.1:0"]}
        auth_test.Access(self.root).allow("token:sso:bob", "all", "*")
        self.start()
        token_file = pathlib.Path(self.root, "pod.token")
        token_file.write_text(self.issuer.token("ann", 3600))
        reader = self.enterContext(subprocess.Popen(
            [harness.program("lnc"), "consume", "-t", "orders", "--follow", "--timeout", "10m",
             "--token-file", token_file], env=self.home, stdout=subprocess.DEVNULL))
        self.addCleanup(reader.kill)

        def wait_connected(user):
            wait_for(lambda: self.lnc("client", "list"), lambda text: user in text, seconds=300,
                     every=0.2)

        wait_connected("sso:ann")
        token_file.write_text(self.issuer.token("bob", 3600))
        self.broker.restart()
        wait_connected("sso:bob")


if __name__ == "__main__":
    harness.main()
