"""The console's server: assets, guards, logins, rights, proxies and TLS, without a browser."""

import concurrent.futures
import hashlib
import hmac
import json
import os
import re
import socket
import ssl
import subprocess

from tests.console.api import Api, Refused
from tests.system.lib import certificates, clusters, harness, lwp
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test

CHANGE_ACCESS = 0x59
PROXY = "127.0.0.9"
JSON = {"Content-Type": "application/json"}
REMOTE = {"X-Forwarded-For": "192.0.2.7"}


class Case(harness.Test):
    def node(self, settings=""):
        """Returns a node without authentication that has one record in the topic `orders`."""
        broker = harness.Broker(harness.SMALL_SEGMENTS + settings)
        self.addCleanup(broker.kill)
        self.assertEqual(broker.start().lnc("topic", "create", "orders").code, 0)
        self.assertEqual(broker.lnc("produce", "-t", "orders", stdin=b"classified\n").code, 0)
        return broker

    def refused(self, status, words, call, *arguments, **named):
        with self.assertRaises(Refused) as caught:
            call(*arguments, **named)
        self.assertEqual(caught.exception.status, status, caught.exception)
        self.assertIn(words, caught.exception.reason)


def topic_names(client):
    return [each["name"] for each in client.get("topics")["topics"]]


class WithoutAuthentication(Case):
    def test_assets_are_the_sources_with_a_strict_policy(self):
        client = Api(self.node())
        page = client.request("GET", "/")
        with open(os.path.join(harness.source_dir(), "actors/console/dygraph-license.txt"),
                  "rb") as file:
            self.assertEqual(client.request("GET", "/console/dygraph-license.txt").body, file.read())
        self.assertEqual(page.headers["Content-Type"], "text/html; charset=utf-8")
        for reply in (page, client.download("topics"), client.request("GET", "/api/topic")):
            self.assertIn("default-src 'none'", reply.headers["Content-Security-Policy"])
            self.assertNotIn("unsafe", reply.headers["Content-Security-Policy"])
            self.assertEqual(reply.headers["X-Content-Type-Options"], "nosniff")
        again = client.request("GET", "/", headers={"If-None-Match": page.headers["ETag"]})
        self.assertEqual((again.status, again.body), (304, b""))
        self.assertEqual(json.loads(client.request("OPTIONS", "/").body)["status"], "ready")
        for path in ("/console/", "/console/../route.hpp", "/api/", "/api/none"):
            self.assertEqual(client.request("GET", path).body, b'{"error":"not_found"}')

    def test_malformed_requests_name_their_cause(self):
        client = Api(self.node())
        create = "/api/topic/create"
        for status, words, *request in (
                (400, "hexadecimal", "GET", "/api/topics?q=%4"),
                (400, "'limit'", "GET", "/api/topics?limit=-1"),
                (400, "'name'", "GET", "/api/topic"),
                (404, "topic_not_found", "GET", "/api/topic?name=none"),
                (405, "POST", "GET", create + "?name=a"),
                (415, "Content-Type", "POST", create, '{"name":"a"}', {"Content-Type": "text/plain"}),
                (400, "JSON object", "POST", create, "[]", JSON),
                (400, "16 levels", "POST", create, '{"name":' + "[" * 30000 + "]" * 30000 + "}", JSON),
                (413, "64 KiB", "POST", create, " " * 65537, JSON),
                (400, "auth.enabled", "POST", "/api/login", '{"token":"a"}', JSON)):
            reply = client.request(*request)
            self.assertEqual(reply.status, status, reply.body)
            self.assertIn(words, reply.body.decode())
        self.assertEqual(topic_names(client), ["orders"])

    def test_other_sites_neither_read_nor_change(self):
        broker = self.node('[console]\nallow_remote = true\nhosts = "*.corp.example"\n')
        rebound = {"Host": "other.example", "Origin": "http://other.example"}
        for headers in (rebound, {"Host": "other.example"}, {"Origin": "http://other.example"},
                        {"Origin": "null"}, {"Sec-Fetch-Site": "same-site"}):
            client = Api(broker, headers=headers)
            self.refused(403, "", client.get, "topics")
            self.refused(403, "", client.post, "topic/delete", name="orders")
        self.assertEqual(broker.http("/groups", headers=rebound)[0], 403)
        self.assertEqual(broker.http("/groups", headers={"Host": "other.example"})[0], 200)
        known = Api(broker, headers={"Host": "a.corp.example", **REMOTE})
        self.assertIn("classified", str(known.get("records", topic="orders")))

    def test_other_machines_get_no_records_and_change_nothing(self):
        broker = self.node()
        self.assertIn("classified", str(Api(broker).get("records", topic="orders")))
        for headers in (REMOTE, {"X-Forwarded-For": "127.0.0.1"}, {"Via": "1.1 proxy"}):
            client = Api(broker, headers=headers)
            self.refused(403, "console.allow_remote", client.get, "records", topic="orders")
            self.refused(403, "console.allow_remote", client.post, "topic/delete", name="orders")
            self.assertIn("own machine", client.get("session")["records_refusal"])
            self.assertEqual(topic_names(client), ["orders"])

    def test_the_console_and_the_admin_paths_see_the_same_proxies(self):
        broker = self.node()

        def status(target, head, body=""):
            with socket.create_connection(broker.address("http"), 30) as line:
                line.sendall(f"{target} {head}Content-Length: {len(body)}\r\n\r\n{body}".encode())
                with line.makefile("rb") as answer:
                    return int(answer.readline().split()[1])

        direct = "HTTP/1.1\r\nHost: localhost\r\n"
        for expected, head in ((403, "HTTP/1.0\r\nHost: localhost\r\nConnection: close\r\n"),
                               (403, direct + "X-Forwarded-Proto: https\r\n"),
                               (403, direct + "X-Forwarded-Host: localhost\r\n"), (200, direct)):
            statuses = [status("GET /api/records?topic=orders", head),
                        status("POST /admin/config", head, '{"log.level": "info"}'),
                        status("POST /admin/ready", head)]
            self.assertEqual(statuses, [expected] * 3, head)
        for script in ("HTTP/1.0\r\n", "HTTP/1.0\r\nHost: localhost\r\n"):  # nc, curl --http1.0
            statuses = [status("GET /api/records?topic=orders", script),
                        status("POST /admin/config", script, '{"log.level": "info"}'),
                        status("POST /admin/ready", script)]
            self.assertEqual(statuses, [403, 200, 200], script)
        self.assertEqual(status("GET /api/topics", "HTTP/1.1\r\n"), 400)
        self.assertEqual(status("GET /health/live", "HTTP/1.1\r\n"), 200)

    def test_a_body_may_come_in_chunks(self):
        client = Api(self.node())
        reply = client.request("POST", "/api/topic/create", iter([b'{"name":', b'"parts"}']), JSON)
        self.assertEqual(reply.status, 200, reply.body)
        self.assertEqual(topic_names(client), ["orders", "parts"])

    def test_read_only_with_hidden_payloads(self):
        client = Api(self.node("[console]\nread_only = true\nhide_payloads = true\n"))
        self.refused(403, "console.read_only", client.post, "topic/delete", name="orders")
        shown = client.post("records", topic="orders")
        self.assertEqual(len(shown["records"]), 1)
        self.assertNotIn("classified", str(shown))

    def test_switched_off(self):
        broker = self.node("[console]\nenabled = false\n")
        for path in ("/", "/api/session", "/api/topics"):
            self.assertEqual(broker.http(path)[::2], (404, '{"error":"not_found"}'))

    def test_a_change_shows_at_once_and_its_command_works(self):
        client = Api(self.node())
        self.assertEqual(topic_names(client), ["orders"])
        client.post("topic/create", name="second")
        self.assertEqual(topic_names(client), ["orders", "second"])
        command = client.post("topic/create", name="third", dry_run=True)["command"]
        subprocess.run(command, shell=True, check=True, capture_output=True,
                       env={"PATH": os.path.dirname(harness.program("lnc"))})
        self.assertEqual(client.get("topics", q="third")["total"], 1)

    def test_dev_prints_the_address(self):
        for words in ([], ["-n", "3"]):
            with subprocess.Popen([harness.program("lance"), "dev", *words], text=True,
                                  stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
                try:
                    line = next(x for x in process.stdout if x.startswith(("# console", "export")))
                    shown = harness.Broker()
                    shown.ready = {"http": re.search(r"http://(\S+)/$", line)[1]}
                    self.assertEqual(topic_names(Api(shown)), [])
                finally:
                    process.terminate()


class WithAuthentication(Case):
    def setUp(self):
        self.root = harness.temp_dir()
        self.access = auth_test.Access(self.root)
        self.admin, self.shop = self.access.token("admin"), self.access.token("shop")
        self.access.allow("token:admin", "all", "*")
        self.access.allow("token:shop", "describe", "orders")

    def node(self, settings=""):
        broker = harness.Broker(self.access.config(extra=settings))
        self.addCleanup(broker.kill)
        broker.start()
        for name in ("orders", "payroll"):
            Api(broker, self.admin).post("topic/create", name=name)
        return broker

    def lnc(self, broker, *words, **options):
        token_file = os.path.join(self.root, "admin.token")
        with open(token_file, "w", encoding="ascii") as file:
            file.write(self.admin)
        self.assertEqual(broker.lnc("--token-file", token_file, *words, **options).code, 0)

    def change_access(self, broker, **change):
        with broker.client() as client:
            auth_test.authenticate(client, self.admin)
            reply = client.exchange(lwp.control(CHANGE_ACCESS, json.dumps(change).encode()))
            self.assertEqual(reply.payload, b"{}")

    def set_password(self, broker, password):
        salt = os.urandom(16)
        salted = hashlib.pbkdf2_hmac("sha512", password.encode(), salt, 4096)
        stored = hashlib.sha512(hmac.digest(salted, b"Client Key", "sha512")).hexdigest()
        keys = f"4096:{salt.hex()}:{stored}:{hmac.digest(salted, b'Server Key', 'sha512').hex()}"
        self.change_access(broker, password={"name": "ann", "sha512": True, "keys": keys})

    def test_all_documented_json_needs_a_login(self):
        self.access.allow("anonymous", "all", "*")
        client = Api(self.node("write_only = true\n"))
        paths = set()
        for page in os.scandir(os.path.join(harness.source_dir(), "docs/api")):
            with open(page, encoding="utf-8") as file:
                paths.update(re.findall(r"/api/[a-z_/]*[a-z]", file.read()))
        self.assertGreater(len(paths), 15)
        for path in paths - {"/api/session", "/api/login", "/api/logout"}:
            statuses = {client.request(method, path, "{}", JSON).status for method in ("GET", "POST")}
            self.assertEqual(statuses - {405}, {401}, path)
        self.assertEqual(client.get("session"), {"authentication": True, "identity": None,
                                                 "expires_ms": None, "login_refusal": None})

    def test_a_session_has_the_rights_of_its_token_until_that_is_revoked(self):
        broker = self.node()
        self.lnc(broker, "produce", "-t", "orders", stdin=b"classified\n")
        client = Api(broker, source="127.0.0.5")
        self.refused(401, "unknown token", client.login, token="wrong")
        cookie = client.login(token=self.shop)
        self.assertTrue(cookie.endswith("; Path=/; Max-Age=3600; HttpOnly; SameSite=Strict"), cookie)
        self.assertEqual(topic_names(Api(broker, self.admin)), ["orders", "payroll"])
        self.assertEqual(topic_names(client), ["orders"])
        self.refused(403, "", client.get, "records", topic="orders")
        self.refused(403, "", client.post, "topic/delete", name="orders")
        self.assert_logged(r"audit.*token:shop.*not authorized.*console.*127\.0\.0\.5", broker)
        self.access.lnc("token", "revoke", "shop", "--file", self.access.tokens)
        renewed = Api(broker, self.access.token("shop"))
        wait_for(lambda: renewed.request("GET", "/api/topics").status, equals=200)
        self.refused(401, "log in again", client.get, "topics")

    def test_passwords(self):
        broker = self.node()
        self.set_password(broker, "pässword 1")
        client = Api(broker)
        self.refused(401, "wrong user or password", client.login, user="ann", password="other")
        self.refused(401, "wrong user or password", client.login, user="bob", password="other")
        client.login(user="ann", password="pässword 1")
        self.assertEqual(client.get("session")["identity"], "token:ann")
        refusals = Api(broker, self.admin).get("clients/refused")["refusals"]
        self.assertEqual({(each["user"], each["reason"]) for each in refusals},
                         {("ann", "wrong_password"), ("bob", "unknown_user")})
        self.assert_logged(r"audit.*token:ann.*login failed: wrong password", broker)
        self.set_password(broker, "second")
        self.refused(401, "log in again", client.get, "topics")

    def test_a_session_expires(self):
        client = Api(self.node("[console]\nsession_s = 1\n"))
        self.assertIn("Max-Age=1;", client.login(user="shop", password=self.shop))
        wait_for(lambda: client.get("session")["identity"], equals=None)
        self.refused(401, "log in again", client.get, "topics")

    def test_an_ingress_in_front_of_three_nodes(self):
        settings = f'[console]\ntrusted_proxies = "{PROXY}"\npath_prefix = "/console"\n'
        more = self.access.config(extra=settings, segments=clusters.SMALL_NODES)
        headers = {**REMOTE, "X-Forwarded-Proto": "https", "X-Forwarded-Host": "ops.example",
                   "Origin": "https://ops.example"}
        with clusters.Cluster(more=more) as cluster:
            client = Api(cluster[1], headers=headers, source=PROXY)
            self.assertRegex(client.login(token=self.admin), r"Path=/console/;.*; Secure$")
            self.assertEqual(client.request("GET", "/console").headers["Location"], "/console/")
            for path in ("/", "/console/dygraph.min.js", "/api/topics"):
                for client.broker in cluster:
                    self.assertEqual(client.request("GET", path).status, 200)
                    self.assertEqual(client.request("GET", "/console" + path).status, 200)
            client.post("topic/create", name="orders")
            self.assert_logged(r"audit.*token:admin.*orders.*allowed.*192\.0\.2\.7", cluster[3])
            for source, scheme in ((PROXY, "http"), ("127.0.0.1", "https")):
                other = Api(cluster[1], source=source, headers={
                    **REMOTE, "X-Forwarded-Proto": scheme, "Cookie": client.headers["Cookie"]})
                self.refused(401, "only over TLS", other.get, "topics")
                self.refused(403, "console.trusted_proxies", other.login, token=self.admin)
            self.assertTrue(client.post("logout")["on_all_nodes"])
            for client.broker in cluster:
                self.refused(401, "log in again", client.get, "topics")

    def test_an_acl_sees_the_address_behind_a_trusted_proxy(self):
        broker = self.node(f'[console]\ntrusted_proxies = "{PROXY}"\n')
        self.lnc(broker, "acl", "add", "User:shop", "all", "topic", "orders", "--deny", "--host",
                 "192.0.2.7")
        for address, names in (("192.0.2.8", ["orders"]), ("192.0.2.8, 192.0.2.7", [])):
            headers = {"X-Forwarded-For": address, "X-Forwarded-Proto": "https"}
            self.assertEqual(topic_names(Api(broker, self.shop, headers, source=PROXY)), names)

    def test_tls_beside_plain_http(self):
        files = certificates.Certificates(self.root)
        files.authority("ca")
        files.make("node", "ca")
        files.make("ann", "ca", "DNS:ann")
        self.access.allow("cert:ann", "describe", "payroll")
        broker = self.node(f'[tls]\ncert = "{files.path("node.crt")}"\n'
                           f'key = "{files.path("node.key")}"\nca = "{files.path("ca.crt")}"\n')
        context = ssl.create_default_context(cafile=files.path("ca.crt"))
        client = Api(broker, tls=context, headers={"Host": "broker.example"})
        self.assertTrue(client.login(token=self.shop).endswith("; Secure"))
        self.assertEqual(topic_names(client), ["orders"])
        self.assertIn(b"lance_", client.request("GET", "/metrics").body)
        self.assertEqual(client.request("POST", "/api/logout", "{" + " " * 60000 + "}", JSON).status, 200)
        library = Api(broker).request("GET", "/console/dygraph.min.js").body

        # The answers fill the socket, so the node has to continue in the middle of a TLS record.
        connection = client.connect()
        self.addCleanup(connection.close)
        connection.send(b"GET /console/dygraph.min.js HTTP/1.1\r\n\r\n" * 80 +
                        b"GET /health HTTP/1.1\r\nConnection: close\r\n\r\n")
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            probes = pool.map(lambda _: client.request("GET", "/health/live").status, range(40))
            self.assertEqual(set(probes), {200})
        self.assertEqual(connection.sock.makefile("rb").read().count(library), 80)

        context.load_cert_chain(files.path("ann.crt"), files.path("ann.key"))
        self.assertEqual(topic_names(Api(broker, tls=context)), ["payroll"])
        self.refused(401, "log in", Api(broker, tls=context, headers=REMOTE).get, "topics")


if __name__ == "__main__":
    harness.main()
