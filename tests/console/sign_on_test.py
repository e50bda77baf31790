"""A person logs in to the console at the mock issuer, in Chromium.

    sign_on_test.py <bindir> [TestClass[.test_name] ...]
"""

import json

from tests.console import browser
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for
from tests.system.security import lnc_login_test

REFRESH_IS_DUE = """for (const [key, text] of Object.entries(sessionStorage))
                      sessionStorage.setItem(key, text.replace(/"refreshAtMs":\\d+/, '"refreshAtMs":0'))"""
BUTTON = 'button:text-is("Log in with Company")'


class SignOn(lnc_login_test.WithSignOn, browser.Test):
    def setUp(self):
        browser.Test.setUp(self)
        super().setUp()
        self.issuer.client = ("console", "open")
        self.start(self.issuer.sign_on_config(public_client_secret="open"))
        self.url = browser.url_of(self.broker)
        wait_for(lambda: json.loads(self.broker.http("/api/session")[2])["issuers"][0],
                 lambda issuer: issuer["token_endpoint"], seconds=300)

    def test_login_download_refresh_and_logout(self):
        self.passes("produce", "-t", "orders", "--token-file", self.token_file, stdin=b"first order\n")
        self.visit("records", name="orders")
        self.check("login")
        self.page.click(BUTTON)
        self.expect("token:sso:ann", within="header")
        self.expect("first order")
        self.assertEqual(self.page.evaluate("location.href"), self.url + "#/records?name=orders")
        self.assertEqual([self.issuer.asked[0][name] for name in ("response_type", "scope", "audience")],
                         ["code", "openid profile", "a&b=c d"])
        name, content = self.page.download('a:text-is("Download")')
        self.assertIn("orders", name)
        self.assertIn("first order", content)

        self.issuer.person = "bob"
        self.make_refresh_due()
        self.expect("token:sso:bob", within="header")
        self.assertEqual(self.issuer.refreshes, 1)

        self.press("Log out", within="header")
        self.expect("Log in", within="h1")
        self.assertEqual(self.page.evaluate("sessionStorage.length"), 0)
        seen = self.broker.log() + " ".join(self.page.requests())
        for token in self.issuer.issued:
            self.assertNotIn(token[-40:], seen)

    def test_an_id_token_and_a_pasted_token_log_in(self):
        token = self.issuer.token
        self.issuer.overrides = {"access_token": token("ann", aud="api"), "id_token": token("ann")}
        self.page.goto(self.url)
        self.page.click(BUTTON)
        self.expect("token:sso:ann", within="header")
        self.issuer.overrides["id_token"] = token("bob")
        self.make_refresh_due()
        self.expect("token:sso:bob", within="header")

        self.press("Log out", within="header")
        self.expect("Log in", within="h1")
        self.log_in(token("ann"))
        self.expect("token:sso:ann", within="header")

    def make_refresh_due(self):
        """The open page refreshes, because a reload could interrupt a refresh that has begun."""
        self.page.evaluate(REFRESH_IS_DUE + '; document.dispatchEvent(new Event("visibilitychange"))')

    def test_each_failure_is_explained(self):
        self.page.goto(self.url + "?state=forged&code=foreign")
        self.expect("did not begin in this tab")
        self.issuer.error = "<img src=x>"
        self.page.click(BUTTON)
        self.expect("The issuer refused the login: <img src=x>")
        self.assertNotIn("/token", self.issuer.requests)
        self.issuer.error, self.issuer.claims = None, {"aud": "account"}
        self.page.click(BUTTON)
        self.expect("audience is 'account'")

        self.issuer.claims = {}
        self.page.click(BUTTON)
        self.expect("token:sso:ann", within="header")
        self.issuer.refresh_tokens.clear()
        self.make_refresh_due()
        self.expect("Your login has ended", "invalid_grant")
        self.assertEqual([each for each in self.page.errors() if "/token" not in each], [])


if __name__ == "__main__":
    harness.main()
