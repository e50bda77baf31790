"""The console accepts no certificate or password beyond what the listeners accept."""

import contextlib
import http.client
import json
import ssl
from pathlib import Path

from tests.system.lib import certificates, harness
from tests.system.lib.waiting import wait_for

AUTH = '[auth]\nenabled = true\nauthorizer = "none"\n'
REQUIRED = 'client_auth = "required"\n'


class Console(harness.Test):
    @classmethod
    def setUpClass(cls):
        cls.root = harness.temp_dir()
        made = certificates.Certificates(cls.root)
        for name in ("ca", "other"):
            made.authority(name)
        for name in ("server", "client"):
            made.make(name, "ca")
        cls.other_ca = f'ca = "{cls.root}/other.crt"\n'

    def node(self, auth, protocol, keys):
        return harness.Broker(
            f'{auth}[tls]\ncert = "{self.root}/server.crt"\nkey = "{self.root}/server.key"\n'
            f'ca = "{self.root}/ca.crt"\n[listener.{protocol}]\nbind = "127.0.0.1:0"\n{keys}',
            addresses=False, args=["--http", "127.0.0.1:0", "--metrics", "127.0.0.1:0"])

    def status_with_certificate(self, node):
        context = ssl.create_default_context(cafile=f"{self.root}/ca.crt")
        context.load_cert_chain(f"{self.root}/client.crt", f"{self.root}/client.key")
        with contextlib.closing(http.client.HTTPSConnection(
                *node.address("http"), context=context, timeout=20)) as connection:
            connection.request("GET", "/api/topics")
            return connection.getresponse().status

    def test_a_certificate_is_a_user_only_if_a_listener_agrees(self):
        for protocol, keys, status in (("SASL_SSL", REQUIRED, 401), ("SSL", self.other_ca, 401),
                                       ("SSL", 'client_auth = "none"\n', 401), ("SSL", "", 200)):
            with self.subTest(protocol=protocol, keys=keys), self.node(AUTH, protocol, keys) as node:
                self.assertEqual(self.status_with_certificate(node), status)

    def test_a_listener_that_requires_certificates_closes_the_console(self):
        for keys, status in (("", 200), (self.other_ca, 403)):
            with self.subTest(keys=keys), self.node("", "SSL", REQUIRED + keys) as node:
                refused, _, reason = node.http("/api/topics")
                self.assertEqual(refused, 403)
                self.assertIn("client_auth", reason)
                self.assertEqual(self.status_with_certificate(node), status)

    def test_known_and_unknown_jaas_users_get_the_same_hint(self):
        jaas = Path(self.root, "jaas")
        jaas.write_text("KafkaServer { org.apache.kafka.common.security.plain."
                        'PlainLoginModule required user_ann="sesame"; };')
        with self.node(AUTH, "SASL_SSL", f'jaas_file = "{jaas}"\n') as node:
            def log_in(user):
                body = json.dumps({"user": user, "password": "sesame"})
                return wait_for(lambda: node.http("/api/login", "POST", body=body,
                                                  headers={"Content-Type": "application/json"}),
                                lambda answer: answer[0] not in (429, 503))

            known = log_in("ann")
            self.assertRegex(known[2], "only on their listener.*lnc user set")
            self.assertEqual((known[0], known), (401, log_in("bob")))


if __name__ == "__main__":
    harness.main()
