"""A node reads key stores and trust stores as openssl and keytool write them."""

import shutil
import subprocess
from pathlib import Path

from tests.system.lib import certificates, harness

PASSWORD = "open#sesame"


class KeyStores(harness.Test):
    @classmethod
    def setUpClass(cls):
        cls.root = Path(harness.temp_dir())
        made = certificates.Certificates(str(cls.root))
        made.make("server", made.authority("ca"))
        made.make("expired", "ca", end="20210101000000Z")
        (cls.root / "password").write_text(PASSWORD + "\r\n")
        (cls.root / "wrong").write_text("not sesame")

    def tool(self, line):
        subprocess.run(line.split(), cwd=self.root, check=True, capture_output=True)

    def export(self, options=""):
        export = f"openssl pkcs12 -export -passout pass:{PASSWORD} {options}"
        # The expired certificate is not in the chain, so the node must leave it out.
        self.tool(f"{export} -in server.crt -inkey server.key -certfile expired.crt -out key.p12")
        self.tool(f"{export} -in ca.crt -nokeys -out trust.p12")

    def node(self, store, trust, password="password"):
        files = {"cert": store, "key": store, "ca": trust, "key_password_file": password,
                 "ca_password_file": password}
        return harness.Broker(config=harness.SMALL_SEGMENTS + "[tls]\nrequire_client_cert = true\n" +
                              "".join(f'{key} = "{self.root / name}"\n' for key, name in files.items()))

    def assert_serves(self, store, trust):
        node = self.node(store, trust)
        with node:
            listed = node.lnc("--tls-ca", f"{self.root}/ca.crt", "--tls-cert", f"{self.root}/server.crt",
                              "--tls-key", f"{self.root}/server.key", "topic", "list")
            self.assertEqual(listed.code, 0, listed)
            self.assertNotRegex(node.log(), "sesame|certificate_out_of_date")

    def test_stores_of_openssl(self):
        for options in ("", "-legacy", "-nomac"):
            with self.subTest(options):
                self.export(options)
                self.assert_serves("key.p12", "trust.p12")

    def test_stores_of_keytool(self):
        if not shutil.which("keytool"):
            self.skipTest("keytool is missing")
        self.export()
        for store in ("key.p12", "java.truststore.jks"):
            self.tool(f"keytool -importcert -noprompt -alias root -file ca.crt -keystore {store} "
                      f"-storetype PKCS12 -storepass {PASSWORD}")
        self.assert_serves("key.p12", "java.truststore.jks")

    def test_an_encrypted_key_in_the_file_of_its_chain(self):
        self.tool(f"openssl pkcs8 -topk8 -in server.key -passout pass:{PASSWORD} -out both.pem")
        with open(self.root / "both.pem", "a", encoding="ascii") as file:
            file.write((self.root / "server.crt").read_text())
        self.assert_serves("both.pem", "ca.crt")

    def test_an_unusable_store_is_refused_with_its_cure(self):
        self.export()
        (self.root / "old.jks").write_bytes(bytes.fromhex("feedfeed00000002"))
        (self.root / "cut.p12").write_bytes((self.root / "key.p12").read_bytes()[:200])
        for store, password, says in (("key.p12", "wrong", "set tls.key_password_file"),
                                      ("key.p12", "sesame", "No such file"),
                                      ("trust.p12", "password", "not the trust store"),
                                      ("cut.p12", "password", "incomplete"),
                                      ("old.jks", "password", f"-srckeystore {self.root}/old.jks")):
            with self.subTest(says):
                checked = harness.run(harness.program("lance"), "--check", "--config",
                                      self.node(store, "ca.crt", password).config_path)
                self.assertEqual(checked.code, 2, checked)
                self.assertIn(says, checked.errors)
                self.assertNotIn("sesame", checked.errors)


if __name__ == "__main__":
    harness.main()
