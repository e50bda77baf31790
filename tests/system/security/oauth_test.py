"""Logins with the tokens of an issuer: SASL OAUTHBEARER, LWP, the console's JSON and /admin.

    oauth_test.py <bindir> [TestClass[.test_name] ...]"""

import contextlib
import glob
import hmac
import json
import os
import select
import socket
import ssl
import struct
import threading
import time

from tests.kafka import raw, raw_line, tools
from tests.system.lib import certificates, clusters, harness, lwp
from tests.system.lib.mock_issuer import MockIssuer, encoded
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test

SECONDS = 60.0
WAIT_SECONDS = harness.SLOWEST * SECONDS
# Errors of an attempt during a node's start or an election.
NOT_READY = (OSError, lwp.Refused)
PRODUCE, FETCH, HANDSHAKE, CREATE_ACLS, AUTHENTICATE = 0, 1, 17, 30, 36
TOPIC_FORBIDDEN, LOGIN_FAILED = 29, 58
DENY, ALLOW = 2, 3
UNKNOWN_TOPIC, LEADER_NOT_AVAILABLE, NOT_LEADER = 3, 5, 6


def produce_body(topic, acks=-1):
    record = b"\x0e\0\0\0\x01\x02x\0"
    now_ms = int(time.time() * 1000)
    checked = struct.pack(">hiqqqhii", 0, 0, now_ms, now_ms, -1, -1, -1, 1) + record
    batch = struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, lwp.crc32c(checked)) + checked
    return (raw.text(None) + struct.pack(">hi", acks, 30_000) +
            raw.one_partition(topic, f"i{len(batch)}s", len(batch), batch))


def accepts(client, token):
    """Logs in by LWP. A node that cannot decide yet raises lwp.Refused."""
    return client.command(auth_test.AUTHENTICATE, token.encode()).payload[0] == 1


class Connection:
    """A connection of Kafka's protocol over TLS. A closed one raises an OSError."""

    def __init__(self, address, ca):
        self.socket = ssl.create_default_context(cafile=ca).wrap_socket(
            socket.create_connection(address, SECONDS), server_hostname="localhost")

    @staticmethod
    def frame(key, version, body):
        request = struct.pack(">hhi", key, version, 1) + raw.text("test") + body
        return struct.pack(">i", len(request)) + request

    def read(self, count):
        data = b""
        while len(data) < count:
            if not (piece := self.socket.recv(count - len(data))):
                raise ConnectionError("the node has closed the connection")
            data += piece
        return data

    def answer(self):
        return raw.Answer(self.read(*struct.unpack(">i", self.read(4)))[4:])

    def ask(self, key, version, body):
        self.socket.sendall(self.frame(key, version, body))
        return self.answer()

    def authenticate(self, mechanism, message):
        """Returns the error, its message, and the lifetime of the login in milliseconds."""
        assert self.ask(HANDSHAKE, 1, raw.text(mechanism)).take("h") == (0,)
        answer = self.ask(AUTHENTICATE, 1, struct.pack(">i", len(message)) + message.encode())
        return *answer.take("h"), answer.text(), answer.take("iq")[1]

    def log_in(self, token):
        return self.authenticate("OAUTHBEARER", f"n,,\1auth=Bearer {token}\1traceId=7\1\1")

    def produce(self, topic="orders"):
        return self.ask(PRODUCE, 3, produce_body(topic)).one_partition("ih")[1]


class WithIssuer(harness.Test):
    """A node has TLS, the administrator `root`, and two issuers that start() may configure."""

    broker_options = {}
    repetitions = 0  # The method answered() has repeated so many requests.

    @classmethod
    def setUpClass(cls):
        certificates.need_openssl()
        cls.made = certificates.Certificates(harness.temp_dir())
        cls.made.authority("ca")
        cls.made.make("node", "ca")

    def setUp(self):
        self.root = harness.temp_dir()
        self.issuer = self.new_issuer()

    def new_issuer(self):
        issuer = MockIssuer(self.root).start()
        self.addCleanup(issuer.stop)
        return issuer

    def start(self, issuers=None, with_rules=True):
        access = auth_test.Access(self.root)
        self.secret = access.token("root")
        access.allow("token:root", "all", "*")
        self.token_file = os.path.join(self.root, "root.token")
        with open(self.token_file, "w", encoding="ascii") as file:
            file.write(self.secret)
        tls = (f'[tls]\ncert = "{self.made.path("node.crt")}"\n'
               f'key = "{self.made.path("node.key")}"\nallow_plaintext = true\n')
        self.broker = harness.Broker(
            config=access.config(with_rules, (issuers or self.issuer.config()) + tls),
            root=self.root, **self.broker_options)
        self.addCleanup(self.broker.kill)
        self.broker.start()
        self.lnc("topic", "create", "orders")

    def lnc(self, *words):
        done = self.broker.lnc(*words, env={"LANCE_TOKEN_FILE": self.token_file})
        self.assertEqual(done.code, 0, done)
        return done.text

    def connect(self):
        line = Connection(self.broker.address(), self.made.path("ca.crt"))
        self.addCleanup(line.socket.close)
        return line

    def answered(self, request):
        """Like a client, the method repeats a request whose connection fails. The node closes a
        connection if it lacks the token's key, and if the login takes ten seconds."""
        def counted():
            try:
                return request()
            except OSError:
                self.repetitions += 1
                raise

        return wait_for(counted, lambda _: True, what="the node answers", every=0.1,
                        retry_on=OSError)

    def attempt(self, token):
        """Returns a connection and the answer to its login."""
        return self.answered(lambda: (line := self.connect(), line.log_in(token)))

    def attempt_lwp(self, token):
        """Returns a client, whether its login is accepted, and the node's message."""
        def log_in():
            client = self.enterContext(self.broker.client())
            return client, *auth_test.authenticate(client, token)

        return self.answered(log_in)

    def logged_in(self, token):
        line, (error, message, _) = self.attempt(token)
        self.assertEqual(error, 0, message)
        return line

    def assert_login_refused(self, token, reason):
        _, (error, message, _) = self.attempt(token)
        self.assertEqual(error, LOGIN_FAILED)
        self.assertIn(reason, message)

    def as_root(self):
        line, (error, message, _) = self.answered(lambda: (
            new := self.connect(), new.authenticate("PLAIN", f"\0root\0{self.secret}")))
        self.assertEqual(error, 0, message)
        return line

    def add_acl(self, principal, permission=ALLOW):
        """The ACL is for all operations on the topic orders."""
        answer = self.as_root().ask(CREATE_ACLS, 1, raw.listed([
            b"\2" + raw.text("orders") + b"\3" + raw.text(principal) + raw.text("*") +
            bytes([2, permission])]))
        self.assertEqual(answer.take("iih")[2], 0, answer.text())

    def assert_produce_gives(self, line, error):
        wait_for(line.produce, equals=error, seconds=WAIT_SECONDS)

    def http(self, path, token):
        """Returns status and body. The node answers 503 while it fetches keys."""
        def request():
            return self.broker.http(path, headers={"Authorization": f"Bearer {token}"})

        return wait_for(lambda: self.answered(request), lambda answer: answer[0] != 503,
                        every=0.1)[::2]

    def assert_problem(self, kind, present=True):
        def listed():
            status, body = self.http("/api/now", self.secret)
            return status == 200 and present == any(
                each["id"].partition(":")[0] == kind for each in json.loads(body)["problems"])

        wait_for(listed, what=f"{kind} is {'listed' if present else 'not listed'}",
                 seconds=WAIT_SECONDS, every=0.2)


class Tokens(WithIssuer):
    def test_wrong_tokens_are_refused_with_their_reason_and_stand_in_no_log(self):
        other = self.new_issuer()
        self.issuer.add_key("curve", "ES256")
        self.issuer.add_key("padded", "PS256")
        # Each wrong signature waits for the next fetch of the keys.
        self.start(self.issuer.config(require={"sub": ["shop", "system:serviceaccount:shop:*"]},
                                      refresh_s=1) + other.config("other:"))
        make = self.issuer.token
        header, claims, signature = (good := make("shop", key="first")).split(".")
        hmac_text = f"{encoded({'alg': 'HS256', 'kid': 'first'})}.{claims}"
        public_key = self.issuer.published["first"]["n"].encode()
        wrong = {
            "expired": make("shop", -5),
            "no expiry": make("shop", exp=None),
            "becomes valid in": make("shop", 9000, nbf=time.time() + 3600),
            "audience is 'account', not 'lance'": make("shop", aud=["account"]),
            "issuer is 'https://elsewhere'": make("shop", iss="https://elsewhere"),
            "was altered": f"{header}.{make('root').split('.')[1]}.{signature}",
            "has not signed it": other.token("shop", iss=self.issuer.url),
            "signature is wrong": make("shop", key="curve", header={"kid": "first"}),
            "unsigned": f"{encoded({'alg': 'none'})}.{claims}.",
            "algorithm is 'HS256'":
                f"{hmac_text}.{encoded(hmac.digest(public_key, hmac_text.encode(), 'sha256'))}",
            "crit": make("shop", header={"crit": ["b64"]}),
            "reports a logout": make("shop", header={"typ": "logout+jwt"}),
            "names no user": make(None),
            "require does not admit": make("system:serviceaccount:other:shop"),
            "only refers to its groups": make("shop", _claim_names={"groups": "src1"})}
        for token in (good, make("shop", key="curve"), make("shop", key="padded"),
                      make("system:serviceaccount:shop:web", aud=["other", "lance"])):
            self.logged_in(token)
        self.logged_in(other.token("shop"))
        self.repetitions = 0
        for reason, token in wrong.items():
            with self.subTest(reason):
                self.assert_login_refused(token, reason)
                _, accepted, message = self.attempt_lwp(token)
                self.assertFalse(accepted)
                self.assertIn(reason, message)
                for path in ("/api/topics", "/admin/config"):
                    status, body = self.http(path, token)
                    self.assertEqual(status, 401)
                    self.assertIn(reason, body)
        self.assert_login_refused("opaque", "no signed JWT")
        counts = range(4, 5 + self.repetitions)  # The node may have counted a repeated login twice.
        wait_for(lambda: self.answered(self.broker.metrics).value(
            "lance_auth_failures_total", reason="expired_token"), lambda count: count in counts)
        self.assert_logged("token:sso:shop.*login failed", self.broker)
        self.broker.stop()
        for token in (good, *wrong.values()):
            for part in filter(None, token.split(".")[1:]):
                self.assertNotIn(part[:40], self.broker.log())

    def test_a_token_with_200_groups_works_in_all_protocols(self):
        self.start()
        token = self.issuer.token("Jane Doe", groups=[f"/Team {n:090}" for n in range(200)])
        self.assertGreater(len(token), 20_000)
        self.assertEqual(self.http("/admin/config", token)[0], 403)
        self.lnc("acl", "allow", f"group:sso:/Team%20{199:090}", "all", "*", "--cluster")
        self.assert_produce_gives(self.logged_in(token), 0)
        client, accepted, message = self.attempt_lwp(token)
        self.assertTrue(accepted, message)
        self.assertIn("orders", str(client.list()))
        self.assertIn("[[auth.issuer]]", self.http("/admin/config", token)[1])
        self.assertEqual(json.loads(self.http("/api/session", token)[1])["identity"],
                         "token:sso:Jane%20Doe")
        self.assertIn("orders", self.http("/api/topics", token)[1])
        self.assertNotIn("orders", self.http("/api/topics", self.issuer.token("Jane Doe"))[1])


class Rights(WithIssuer):
    def test_no_login_before_the_first_acl(self):
        self.start(with_rules=False)
        self.assert_login_refused(self.issuer.token("shop"), "no ACL or rule")

    def test_names_and_groups_belong_to_their_issuer(self):
        other = self.new_issuer()
        self.start(self.issuer.config() + other.config("other:"))
        self.assertEqual(self.logged_in(self.issuer.token("root")).produce(), TOPIC_FORBIDDEN)
        self.add_acl("User:sso:shop")
        self.add_acl("Group:sso:writers")
        self.assert_produce_gives(self.logged_in(self.issuer.token("ann", groups=["writers"])), 0)
        self.assert_produce_gives(self.logged_in(self.issuer.token("shop")), 0)
        for user, groups in (("shop", ["writers"]), ("sso:shop", ["sso:writers"])):
            self.assertEqual(self.logged_in(other.token(user, groups=groups)).produce(),
                             TOPIC_FORBIDDEN)

    def test_only_an_empty_prefix_joins_names(self):
        self.start(self.issuer.config("") + self.new_issuer().config("other:"))
        self.assert_produce_gives(self.logged_in(self.issuer.token("root")), 0)
        self.assert_problem("issuer_shares_users")
        for name in ("*", "ANONYMOUS", "CN=shop", "other:shop"):
            self.assert_login_refused(self.issuer.token(name), "reserved name")
        self.assert_login_refused(self.issuer.token("a", groups=["other:admins"]), "reserved name")

    def test_a_deny_for_any_group_counts(self):
        self.start()
        self.add_acl("User:sso:ann")
        groups = [f"g{number:03}" for number in range(200)]
        line = self.logged_in(self.issuer.token("ann", groups=groups))
        self.assert_produce_gives(line, 0)
        self.add_acl("Group:sso:g199", DENY)
        self.assert_produce_gives(self.logged_in(self.issuer.token("ann", groups=["g199"])),
                                  TOPIC_FORBIDDEN)
        self.assertEqual(self.logged_in(self.issuer.token("ann", groups=groups)).produce(),
                         TOPIC_FORBIDDEN)
        self.assert_produce_gives(line, TOPIC_FORBIDDEN)

    def test_an_administrator_cannot_deny_its_own_group(self):
        def deny(group):
            answer = line.ask(CREATE_ACLS, 1, raw.listed([
                b"\4" + raw.text("kafka-cluster") + b"\3" + raw.text(f"Group:sso:{group}") +
                raw.text("*") + bytes([2, DENY])]))
            return answer.take("iih")[2], answer.text()

        self.start()
        self.lnc("acl", "allow", "User:sso:ann", "all", "*", "--cluster")
        line = self.logged_in(self.issuer.token("ann", groups=["ops"]))
        self.assert_produce_gives(line, 0)
        error, message = deny("ops")
        self.assertNotEqual(error, 0)
        self.assertIn("your own admin rights", message)
        self.assertEqual(deny("interns")[0], 0)

    def test_a_second_login_keeps_the_user_and_replaces_the_groups(self):
        self.start()
        self.add_acl("Group:sso:writers")
        line = self.logged_in(self.issuer.token("ann", groups=["writers"]))
        self.assert_produce_gives(line, 0)
        error, _, lifetime_ms = line.log_in(self.issuer.token("ann", 86_400))
        self.assertEqual(error, 0)
        self.assertTrue(3_000_000 < lifetime_ms <= 3_600_000, lifetime_ms)
        self.assertEqual(line.produce(), TOPIC_FORBIDDEN)
        error, message, _ = line.log_in(self.issuer.token("bob", groups=["writers"]))
        self.assertEqual(error, LOGIN_FAILED)
        self.assertIn("the same user", message)


class Expiry(WithIssuer):
    def setUp(self):
        super().setUp()
        self.start()
        self.add_acl("User:sso:shop")
        self.assert_produce_gives(self.logged_in(self.issuer.token("shop")), 0)

    def with_short_login(self, story):
        """Runs the story with a connection and the end of its login. A slow machine may pass that
        end before the story has begun its request, so the story is repeated with longer logins."""
        for lifetime_s in (1, 4, 16):
            line, (error, _, lifetime_ms) = self.attempt(
                self.issuer.token("shop", exp=time.time() + lifetime_s))
            try:
                if error == 0:
                    self.assertTrue(0 < lifetime_ms <= 1000 * lifetime_s, lifetime_ms)
                    return story(line, time.monotonic() + lifetime_ms / 1000 + 0.1)
            except OSError:
                pass
        return self.fail("the node has ended each connection")

    @staticmethod
    def sleep_until(end):
        time.sleep(max(0, end - time.monotonic()))

    def test_an_idle_connection_may_only_log_in_again(self):
        def renew(line, end):
            self.sleep_until(end)
            return line.log_in(self.issuer.token("shop"))[0], line.produce()

        def go_on(line, end):
            self.sleep_until(end)
            self.assertRaises(OSError, line.produce)

        self.assertEqual(self.with_short_login(renew), (0, 0))
        self.with_short_login(go_on)

    def test_records_that_are_lost_with_acks_0_are_reported(self):
        def story(line, end):
            self.sleep_until(end)
            self.assertRaises(OSError, line.ask, PRODUCE, 3, produce_body("orders", acks=0))

        self.with_short_login(story)
        self.assert_logged("acks=0 were lost", self.broker)

    def test_a_produce_that_has_begun_is_served(self):
        def story(line, end):
            frame = line.frame(PRODUCE, 3, produce_body("orders"))
            line.socket.sendall(frame[:24])  # The topic is in the remaining bytes.
            self.sleep_until(end + 2.1)  # The node looks at all logins every second.
            line.socket.sendall(frame[24:])
            return line.answer().one_partition("ih")[1]

        self.assertEqual(self.with_short_login(story), 0)

    def test_a_waiting_fetch_ends_empty(self):
        def story(line, end):
            writer = self.as_root()
            offset = writer.ask(PRODUCE, 3, produce_body("orders")).one_partition("ihq")[2] + 1
            line.socket.sendall(line.frame(
                FETCH, 4, struct.pack(">iiiib", -1, 20_000, 1, 1 << 20, 0) +
                raw.one_partition("orders", "qi", offset, 1 << 20)))
            ended = select.select([line.socket], [], [], max(0, end + 10 - time.monotonic()))[0]
            self.assertEqual(writer.produce(), 0)
            answer = line.answer()
            answer.take("i")
            _, error, _, _, _, length = answer.one_partition("ihqqii")
            return ended, (error, max(length, 0))

        for _ in range(3):  # A node that stands still may not end the fetch before the late record.
            ended, outcome = self.with_short_login(story)
            if ended:
                break
        self.assertEqual(outcome, (0, 0))

    def test_lwp_serves_no_request_after_the_end(self):
        for lifetime_s in (1, 4, 16):
            end = time.time() + lifetime_s
            token = self.issuer.token("shop", exp=end)
            (renewing, first, _), (late, second, _) = (self.attempt_lwp(token) for _ in range(2))
            if not (first and second):
                continue
            time.sleep(lifetime_s + 0.1)
            self.assertTrue(auth_test.authenticate(renewing, self.issuer.token("shop"))[0])
            self.assertIn("orders", str(renewing.list()))
            self.assertRaises(ConnectionError, late.list)
            return
        self.fail("no login has succeeded")

    def test_lnc_bench_outlives_its_token(self):
        self.lnc("acl", "allow", "User:sso:shop", "all", "*", "--cluster")
        path, ended = os.path.join(self.root, "shop.token"), threading.Event()

        def write_token(lifetime_s):
            with open(path + ".new", "w", encoding="ascii") as file:
                file.write(self.issuer.token("shop", exp=time.time() + lifetime_s))
            os.replace(path + ".new", path)

        def renew(lifetime_s):
            while not ended.wait(0.3):
                write_token(lifetime_s)

        for lifetime_s in (3, 12, 48):  # A slow machine may pass the end of a short token.
            write_token(lifetime_s)
            ended.clear()
            (renewal := threading.Thread(target=renew, args=(lifetime_s,))).start()
            try:
                done = self.broker.lnc("--token-file", path, "bench", "e2e", "--rate", "100",
                                       "--seconds", f"{lifetime_s + 1}s", timeout=2 * SECONDS)
            finally:
                ended.set()
                renewal.join()
            if done.code == 0:
                return
        self.fail(done)

    def test_librdkafka_writes_through_several_tokens_and_a_new_key(self):
        tools.use_python_clients()
        from confluent_kafka import KafkaException, Producer

        issued, outcomes = [], []

        def fresh_token(_):
            # A token that expires on its way is refused, and librdkafka then retries with the next.
            # The library rejects an expiry in the past, so its lifetime begins after the signing.
            issued.append(self.issuer.token("shop", exp=time.time() + 3))
            return issued[-1], time.time() + 3

        def bootstrapped():
            """librdkafka may abandon its bootstrap address after a refusal, so each attempt has a
            new producer."""
            issued.clear()
            with contextlib.suppress(KafkaException):
                new = Producer(settings)
                new.poll(0)
                new.list_topics("orders", timeout=10)
                return [new]  # A producer without queued records is false.
            return None

        settings = tools.KEEP_BROKERS | {
            "bootstrap.servers": "{}:{}".format(*self.broker.address()), "log_level": 0,
            "security.protocol": "SASL_SSL", "ssl.ca.location": self.made.path("ca.crt"),
            "sasl.mechanism": "OAUTHBEARER", "oauth_cb": fresh_token,
            "on_delivery": lambda error, _: outcomes.append(error)}
        (producer,) = wait_for(bootstrapped, every=0.1)
        self.issuer.add_key("second")
        sent = 0

        def produce_more():
            nonlocal sent
            if len(issued) < 4:
                producer.produce("orders", "x")
                sent += 1
            producer.poll(0)
            return len(issued) >= 4 and len(outcomes) >= sent

        wait_for(produce_more, seconds=2 * SECONDS, every=0.1,
                 show=lambda: f"{len(issued)} tokens, {sent} records, outcomes: {outcomes}")
        self.assertEqual(outcomes, [None] * sent)


class Keys(WithIssuer):
    def test_a_new_key_is_fetched_and_an_unpublished_one_refused(self):
        self.start()
        self.logged_in(self.issuer.token("shop"))
        self.issuer.withdraw("first")  # No fetch may see both keys.
        self.issuer.add_key("second", "ES256")
        self.logged_in(self.issuer.token("shop"))
        self.assert_login_refused(self.issuer.token("shop", key="first"), "does not publish")

    def test_an_empty_key_set_withdraws_all_keys(self):
        self.start(self.issuer.config(refresh_s=1))
        token = self.issuer.token("shop")
        self.logged_in(token)
        self.issuer.withdraw("first")
        # The problem alone may be left from the time before the first fetch.
        wait_for(lambda: self.attempt(token)[1][0], seconds=WAIT_SECONDS, every=0.2)
        self.assert_problem("issuer_without_keys")
        self.assert_login_refused(token, "does not publish")
        self.issuer.away = True
        self.broker.restart()
        self.assertRaises(OSError, self.answered(self.connect).log_in, token)

    def test_a_node_restarts_while_its_issuer_is_away(self):
        self.start(self.issuer.config(refresh_s=1))
        self.logged_in(self.issuer.token("shop"))  # A file from before this may lack the keys.
        wait_for(lambda: glob.glob(os.path.join(self.broker.data_dir, "issuer-*.json")),
                 seconds=WAIT_SECONDS)
        self.issuer.away = True
        self.issuer.answers.clear()
        self.broker.restart()
        self.logged_in(self.issuer.token("shop"))
        self.issuer.answers.set()
        self.assert_problem("issuer_unreached")
        self.logged_in(self.issuer.token("shop"))
        self.issuer.away = False
        self.assert_problem("issuer_unreached", present=False)

    def test_a_node_without_keys_starts_and_lets_clients_retry(self):
        self.issuer.away = True
        self.start(self.issuer.config(refresh_s=1))
        self.assert_problem("issuer_without_keys")
        self.assertRaises(OSError, self.answered(self.connect).log_in, self.issuer.token("shop"))
        self.answered(
            lambda: self.broker.wait_metric("lance_issuer_fetch_failures_total", 1, SECONDS))
        self.issuer.away = False
        self.logged_in(self.issuer.token("shop"))

    def test_keys_behind_a_token_and_in_a_file(self):
        def for_the_node(request):
            if request.headers["Accept"] == "application/json":
                return 406, b""
            allowed = request.headers["Authorization"] == "Bearer second"
            return (200, self.issuer.jwks()) if allowed else (403, b"")

        def write(name, text):
            with open(path := os.path.join(self.root, name), "w", encoding="ascii") as file:
                file.write(text)
            return path

        self.issuer.routes["GET", "/openid/v1/jwks"] = for_the_node
        other = self.new_issuer()
        self.start(self.issuer.config("k8s:", url="api", jwks_token_file=write("own", "first\n"),
                                      jwks_url=self.issuer.url + "/openid/v1/jwks", refresh_s=1) +
                   other.config(jwks_file=write("jwks", json.dumps(other.jwks()))))
        self.logged_in(other.token("shop"))
        self.assertEqual(other.requests, [])
        self.assert_problem("issuer_without_keys")
        write("own", "second\n")
        self.logged_in(self.issuer.token("system:serviceaccount:shop:web", iss="api"))


class ThreeNodes(clusters.Test):
    """Each node has its own rack. The user `shop` may read `orders`, by token and by issuer."""

    def setUp(self):
        root = harness.temp_dir()
        self.issuer = MockIssuer(root).start()
        self.addCleanup(self.issuer.stop)
        access = auth_test.Access(root)
        self.secrets = {name: access.token(name) for name in ("root", "shop", "guest")}
        access.allow("token:root", "all", "*")
        for identity in ("token:shop", "token:sso:shop"):
            access.allow(identity, "consume", "orders")
        self.token_file = os.path.join(root, "root.token")
        with open(self.token_file, "w", encoding="ascii") as file:
            file.write(self.secrets["root"])
        self.cluster = clusters.Cluster(
            more=clusters.PATIENT + access.config(extra=self.issuer.config(), segments=""),
            each=lambda number: {"env": {"LANCE_CLUSTER_RACK": f"rack-{number}"}})
        self.addCleanup(self.cluster.kill)
        self.cluster.start()
        self.lnc("topic", "create", "orders", "--partitions", "1", "--replicas", "3")
        self.log = self.wait_row("orders", lambda row: row["leader"] is not None)["log"]
        self.lnc("produce", "--topic", "orders", "--data", "first")

    def lnc(self, *words, **options):
        return super().lnc("--token-file", self.token_file, *words, **options)

    def follower(self):
        leader = self.cluster.wait_leader(self.log, SECONDS)
        return next(node for node in self.cluster if node is not leader)

    def test_a_forwarded_fetch_ends_with_its_login(self):
        def attempt():
            address = self.follower().client_address
            with lwp.Client(address) as root, lwp.Client(address) as reader:
                if not accepts(root, self.secrets["root"]):
                    return None
                end = lwp.Batches(root.command(
                    lwp.FETCH_BATCHES, lwp.fetch_batches_payload(self.log, 0, 1 << 20)).payload).end
                login_end = time.time() + 2
                if not end or not accepts(reader, self.issuer.token("shop", exp=login_end)):
                    return None
                reader.send(lwp.control(lwp.FETCH_BATCHES,
                                        lwp.fetch_batches_payload(self.log, end, 1 << 20, 1, 20_000)))
                ended = select.select([reader.sock], [], [],
                                      max(0, login_end + 15 - time.time()))[0]
                self.lnc("produce", "--topic", "orders", "--data", "late")
                reply = reader.receive()
                return reply.code == lwp.BATCHES_REPLY and (ended, lwp.Batches(reply.payload))

        for _ in range(3):  # A node that stands still may not end the fetch before the late record.
            ended, batches = wait_for(attempt, seconds=WAIT_SECONDS, every=0.1, retry_on=NOT_READY)
            if ended:
                break
        self.assertEqual(batches.payloads, [])

    def test_a_follower_serves_its_rack_only_what_the_acls_allow(self):
        def fetch(user):
            """Returns the error, and whether the answer has records."""
            node = self.follower()
            with contextlib.closing(raw_line.Line(node.client_address)) as line:
                self.assertTrue(line.log_in(user, self.secrets[user]))
                error, _, batches = raw.read_rack_fetch(
                    line.ask(FETCH, 11, raw.rack_fetch_body("orders", 0, f"rack-{node.number}")))
                return error, bool(batches)

        wait_for(lambda: fetch("shop") == (0, True) and any(
            node.metrics().value("lance_follower_read_bytes_total") for node in self.cluster),
            seconds=WAIT_SECONDS, retry_on=NOT_READY)
        retried = [(error, False) for error in (UNKNOWN_TOPIC, LEADER_NOT_AVAILABLE, NOT_LEADER)]
        answer = wait_for(lambda: fetch("guest"), lambda got: got not in retried,
                          seconds=WAIT_SECONDS, retry_on=NOT_READY)
        self.assertEqual(answer, (TOPIC_FORBIDDEN, False))
        self.lnc("acl", "add", "User:shop", "read", "topic", "orders", "--deny")
        self.cluster.barrier()
        self.assertEqual(fetch("shop"), (TOPIC_FORBIDDEN, False))


if __name__ == "__main__":
    harness.main()
