"""The manual's table for each identity provider admits a mock's token in that provider's format.

    providers_test.py <bindir> [TestClass[.test_name] ...]"""

import json
import pathlib
import re
import tomllib

from tests.system.lib import harness
from tests.system.security import oauth_test

MANUAL = pathlib.Path(__file__).parents[3] / "docs/oauth.md"
MAIL = {"email": "ann@example.com", "email_verified": True}
# By prefix: the claims of a token whose subject is 17, and its user.
TOKENS = {
    "keycloak:": ({"aud": ["lance", "account"], "preferred_username": "ann"}, "ann"),
    "entra:": ({"aud": "API_ID", "oid": "42", "roles": ["writers"]}, "42"),
    "okta:": ({"aud": "NATIVE_ID", "groups": ["Everyone"]}, "17"),
    "google:": ({"aud": "DEVICE_ID", "hd": "example.com"} | MAIL, MAIL["email"]),
    "auth0:": ({"aud": ["lance", "https://example.com/userinfo"]}, "17"),
    "cognito:": ({"aud": None, "client_id": "BILLING_ID", "token_use": "access"}, "17"),
    "dex:": ({"groups": ["writers"]} | MAIL, MAIL["email"])}


class Providers(oauth_test.WithIssuer):
    def test_the_tables_of_the_manual(self):
        section = MANUAL.read_text().partition("\n## Providers")[2].partition("\n## ")[0]
        tables = tomllib.loads("".join(re.findall(r"(?s)```toml\n(.*?)```", section)))
        mocks, config = {}, ""
        for table in tables["auth"]["issuer"]:
            mock = mocks[table["prefix"]] = self.new_issuer()
            config += mock.config(**{"groups_claim": ""} | table | {"url": mock.url})
        self.assertEqual(mocks.keys(), TOKENS.keys())
        self.start(config)
        for prefix, (claims, user) in TOKENS.items():
            with self.subTest(prefix):
                _, body = self.http("/api/session", mocks[prefix].token("17", **claims))
                self.assertEqual(json.loads(body).get("identity"), f"token:{prefix}{user}", body)
                foreign = claims | {"aud": "other", "client_id": "other"}
                self.assert_login_refused(mocks[prefix].token("17", **foreign), "audience")

    def test_a_new_key_under_an_old_id_is_fetched(self):
        self.start()
        self.logged_in(self.issuer.token("shop"))
        self.issuer.add_key("first")
        self.logged_in(self.issuer.token("shop"))

    def check(self, **keys):
        config = pathlib.Path(self.root, "lance.toml")
        config.write_text('[auth]\nenabled = true\nauthorizer = "kafka"\n' +
                          self.issuer.config(**keys))
        return harness.run(harness.program("lance"), "--check", "--config", str(config))

    def test_check_rejects_wrong_keys_about_groups(self):
        for keys, cause in (({"missing_groups": "allow"}, 'must be "deny"'),
                            ({"groups_claim": "", "groups_separator": ","}, "have no effect"),
                            ({"users_without_groups": "User:shop"}, "without User:")):
            done = self.check(**keys)
            self.assertEqual((done.code, cause in done.errors), (2, True), done)

    def test_check_reads_the_files_of_an_issuer(self):
        keys = pathlib.Path(self.root, "keys")
        keys.write_text(json.dumps(self.issuer.jwks(), indent=1))
        pem, absent = self.made.path("ca.crt"), self.root + "/absent"
        for key, path, code in (("ca", pem, 0), ("ca", absent, 2), ("ca", keys, 2),
                                ("jwks_file", keys, 0), ("jwks_file", pem, 2),
                                ("jwks_token_file", absent, 2)):
            done = self.check(**{key: str(path)})
            self.assertEqual((done.code, f"auth.issuer.{key} {path}" in done.errors),
                             (code, code != 0), done)


if __name__ == "__main__":
    harness.main()
