"""Who may do what: tokens, certificates, rules. Every opcode is asked by every kind of caller."""

import json
import os
import re
import socket
import struct
import time

from tests.system.lib import certificates, clusters, harness, lwp

AUTHENTICATE, AUTHENTICATE_RESPONSE = 0x08, 0x09


class Access:
    """A broker's token and rule files, kept by the tool as an operator would."""

    def __init__(self, root):
        self.tokens, self.rules = os.path.join(root, "tokens"), os.path.join(root, "rules")

    def lnc(self, *words):
        told = harness.lnc(*words)
        if told.code != 0:
            raise AssertionError(repr(told))
        return told.text.strip()

    def token(self, name, *more):
        return self.lnc("token", "create", name, "--file", self.tokens, *more).splitlines()[0]

    def allow(self, identity, rights, *topics):
        self.lnc("acl", "allow", "--file", self.rules, identity, rights, *topics)

    def config(self, with_rules=True, extra="", segments=harness.SMALL_SEGMENTS):
        return (segments + f'[auth]\nenabled = true\ntoken_file = "{self.tokens}"\n' +
                (f'acl = "{self.rules}"\n' if with_rules else "") + extra)


def authenticate(client, token):
    """(accepted, message)"""
    token = token.encode() if isinstance(token, str) else token
    reply = client.exchange(lwp.control(AUTHENTICATE, token))
    if reply.code != AUTHENTICATE_RESPONSE:
        raise AssertionError(repr(reply))
    return reply.payload[0] == 1, reply.payload[1:].decode()


class Auth(harness.Test):
    WITH_RULES = True
    EXTRA = ""

    def setUp(self):
        self.root = harness.temp_dir()
        self.access = Access(self.root)
        self.root_token = self.access.token("root")
        self.access.allow("token:root", "all", "*")
        self.prepare()
        self.broker = harness.Broker(config=self.access.config(self.WITH_RULES, self.EXTRA),
                                     root=self.root)
        self.addCleanup(self.broker.kill)
        self.broker.start()

    def prepare(self):
        pass

    def client(self, token=None):
        client = self.broker.client()
        self.addCleanup(client.close)
        if token is not None:
            self.assertEqual(authenticate(client, token), (True, "Authenticated"))
        return client

    def try_client(self, token):
        client = self.client()
        return client if authenticate(client, token)[0] else None

    def failures(self, reason):
        return self.broker.metrics().value("lance_auth_failures_total", reason=reason)


def commands():
    """{name: code} of every command in the protocol's own table, wire/control.hpp."""
    with open(os.path.join(harness.source_dir(), "wire", "control.hpp"), encoding="utf-8") as file:
        table = re.search(r"enum class command : std::uint8_t \{(.*?)\n\};", file.read(), re.DOTALL)[1]
    return {name: int(code, 16) for name, code in re.findall(r"^ +(\w+) = (0x\w+),", table, re.M)}


# What only servers send; a client that does is refused like one that sends an unknown code.
REPLIES = {"authenticate_response", "fetch_response", "catching_up", "subscribe_ack", "commit_ack",
           "offset_reply", "batches_reply", "partitions_reply",
           "producer_registered", "topic_response", "group_status", "group_reply",
           "transaction_reply", "node_reports", "cluster_status_response", "error_response"}


class Matrix(Auth):
    """{opcode} x {no token, wrong token, expired token, the right token without the right, with it}:
    every cell is filled, for every command there is."""

    def prepare(self):
        self.expired = self.access.token("late", "--expires", "1s")
        self.made = time.monotonic()
        self.tokens = {}
        for name, rights in (("producer", "produce"), ("consumer", "consume"), ("keeper", "admin"),
                             ("member", "group"), ("nobody", None)):
            self.tokens[name] = self.access.token(name)
            if rights:
                self.access.allow(f"token:{name}", rights, "orders", "new-*")

    def requests(self, topic):
        """command -> (payload, who may, what they hear)"""
        consumer, u32 = 77, struct.pack("<I", topic)
        some = {"producer", "consumer", "keeper", "member"}
        everybody = some | {"nobody"}
        group = b"\x05new-g"  # named by rules as topics are
        return {
            "create_topic": (b"new-a", {"keeper"}, "done"),
            "list_topics": (b"", everybody, "done"),
            "get_topic": (u32, some, "done"),
            "set_retention": (lwp.retention_payload(topic, 0, 0), {"keeper"}, "done"),
            "create_topic_with_retention": (
                lwp.create_with_retention_payload("new-b", 0, 0), {"keeper"}, "done"),
            "get_cluster_status": (b"", everybody, "done"),
            "fetch": (lwp.fetch_payload(topic, 0, 100), {"consumer"}, "done"),
            "subscribe": (lwp.subscribe_payload(topic, 0, consumer), {"consumer"}, "done"),
            "unsubscribe": (lwp.unsubscribe_payload(topic, consumer), {"consumer"}, "done"),
            "commit_offset": (lwp.commit_payload(topic, consumer, 1), {"consumer"}, "done"),
            "hello": (b'{"client":"test"}', everybody, "done"),
            "create_topic_x": (b'{"name":"new-c"}', {"keeper"}, "done"),
            "describe_topic": (b'{"name":"orders"}', some, "done"),
            "set_topic": (b'{"name":"orders","max_bytes":0}', {"keeper"}, "done"),
            "offset_lookup": (u32 + bytes(12), some, "done"),
            "delete_records": (u32 + b"\x02" + bytes(11), {"keeper"}, "done"),
            "fetch_batches": (lwp.fetch_batches_payload(topic, 0, 100), {"consumer"}, "done"),
            "fetch_partitions": (lwp.fetch_partitions_payload([(topic, 0)]), {"consumer"}, "done"),
            "end_fetch": (bytes(8), set(), "done"),  # nodes tell it each other
            "register_producer": (bytes(16), everybody, "done"),
            "join_group": (group + b"\x01m" + struct.pack("<QIII", 1, 0, 0, 1) + b"\x06orders",
                           {"member"}, "done"),
            "heartbeat_group": (group + bytes(20), {"member"}, "UNKNOWN_MEMBER"),
            "commit_group": (group + struct.pack("<QQIIIQ", 0, 0, 1, topic, 0, 0), {"member"},
                             "UNKNOWN_MEMBER"),
            "leave_group": (group + bytes(8), {"member"}, "UNKNOWN_MEMBER"),
            "list_groups": (bytes(4), everybody, "done"),
            "describe_group": (group, some, "done"),
            "commit_group_positions": (
                group + struct.pack("<QQIIIQBQIH", 0, 0, 1, topic, 0, 0, 0, 0, 0, 0), {"member"},
                "UNKNOWN_MEMBER"),
            "set_group_positions": (
                group + struct.pack("<IIIQBQIH", 1, topic, 0, 0, 0, 0, 0, 0), {"keeper"},
                "INVALID_REQUEST"),
            "set_group_offsets": (group + struct.pack("<IIIQ", 1, topic, 0, 0), {"keeper"},
                                  "INVALID_REQUEST"),  # a member reads there
            # Kafka's clients: a heartbeat, whose answer has a code of its own; a position.
            "get_group_positions": (group + bytes(4), some, "done"),
            "classic_group": (
                group + struct.pack("<HHBB", 12, 0, 0, 0) + b"\x00\x05new-g" + bytes(6), {"member"},
                "done"),
            "commit_classic_group": (
                group + struct.pack("<BBIIIIQBQIH", 0, 0, 2**32 - 1, 1, topic, 0, 0, 0, 0, 0, 0),
                {"member"}, "done"),
            "delete_group_positions": (
                group + struct.pack("<III", 1, topic, 0), {"keeper"}, "INVALID_REQUEST"),
            "get_group_config": (group, some, "done"),
            "set_group_config": (group + bytes(9), {"keeper"}, "done"),
            "remove_group_member": (group + b"\x01m", {"keeper"}, "done"),
            "delete_group": (group, {"keeper"}, "INVALID_REQUEST"),  # until its session ends
            # Rules name a transactional id as they name a group.
            "transaction_request": (group + struct.pack("<Bqhi15x", 0, -1, -1, 1000), {"member"}, "done"),
            "commit_in_transaction": (
                group + struct.pack("<BBIIIIQBQIH", 0, 0, 2**32 - 1, 1, topic, 0, 0, 0, 0, 0, 0) +
                group + struct.pack("<qhB", 256, 0, 0), {"member"}, "done"),
            "list_transactions": (bytes(7), everybody, "done"),
            "describe_transaction": (group, some, "done"),
            "abort_transaction": (group, {"member"}, "done"),
            "describe_producers": (u32, {"consumer"}, "done"),
            "join_transaction": (bytes(28), set(), "done"),  # Only nodes send this and the next.
            "settle_offsets": (group + bytes(15), set(), "done"),
            "unfence_topic": (b'{"name":"orders"}', {"keeper"}, "INVALID_REQUEST"),  # it is well
            "describe_cluster": (b"{}", everybody, "UNSUPPORTED"),  # there is none
            "report_logs": (b"{}", set(), "done"),  # nodes tell it each other
            "create_tee": (b'{"topic":"orders","to":"tcp://127.0.0.1:1"}', set(), "done"),  # reads, too
            "list_tees": (b"{}", everybody, "done"),
            "change_tee": (b'{"topic":"orders","id":9,"paused":true}', {"keeper"},
                           "UNKNOWN_MEMBER"),
            "delete_tee": (b'{"topic":"orders","id":9}', {"keeper"}, "UNKNOWN_MEMBER"),
            "report_tee": (b"{}", set(), "done"),  # as report_logs
            "change_mirror": (b"{}", set(), "done"),
            "describe_mirrors": (b"{}", everybody, "done"),
            "ask_mirror": (b"{}", everybody, "INVALID_REQUEST"),
            "report_mirror": (b"", set(), "done"),
            "update_mirror": (b"", set(), "done"),
            "mirror_log": (b"", set(), "done"),
            "mirror_groups": (b"", set(), "done"),
            "import_transaction": (b"", set(), "done"),
            # For who administers every topic: the keeper does not.
            "transfer_leadership": (b'{"topic":"orders","partition":0,"node":1}', set(), "done"),
            "drain_node": (b'{"node":1}', set(), "done"),
            "add_node": (b'{"node":2,"peer":"a:1993"}', set(), "done"),
            "remove_node": (b'{"node":1}', set(), "done"),
            "move_replicas": (b'{"topic":"orders","partition":0,"replicas":[1]}', set(), "done"),
            "set_throttles": (b"{}", set(), "done"),
            "describe_storage": (b"", everybody, "done"),
            "get_node_reports": (b"\x07clients" + struct.pack("<IHH", 10_000, 0, 0), everybody, "done"),
            "describe_access": (b"", set(), "done"),
            "change_access": (b'{"deny":"token:a"}', set(), "done"),
            "finish_upgrade": (b"", set(), "done"),
            "change_bucket": (b'{"action":"adopt","dry_run":true}', set(), "done"),
            "delete_topic": (u32, {"keeper"}, "done"),
        }

    def outcome(self, client, frame):
        """'done', or the code of the refusal; the connection goes on."""
        reply = client.exchange(frame)
        client.keepalive()
        if reply.code == lwp.PARTITIONS_REPLY:  # each partition has its own answer
            (answer,) = lwp.partitions_reply(reply, 1)
            return answer.code if isinstance(answer, lwp.Refused) else "done"
        if reply.code != lwp.ERROR:
            return "done"
        return lwp.parse_error(lwp.error_text(reply))[0]

    def test_every_cell(self):
        with self.client(self.root_token) as root:
            topic = root.create("orders")["id"]
            root.ingest(b"first", topic)
            codes, requests = commands(), self.requests(topic)
            # The first group of all has the logs of groups made, and is asked to come again.
            first = lwp.control(codes["join_group"], b"\x05first" + requests["join_group"][0][6:])
            self.assertTrue(harness.wait_until(lambda: self.outcome(root, first) == "done", 10))
        self.assertEqual(set(requests), set(codes) - REPLIES - {"authenticate"},
                         "a new command needs its row here")
        rows = {"ingest": (lwp.ingest_frame(1, b"x", topic), {"producer"}, "done")}
        rows |= {name: (lwp.control(codes[name], payload), *rest)
                 for name, (payload, *rest) in requests.items()}
        time.sleep(max(0, self.made + 1.5 - time.monotonic()))
        cells = 0
        for command, (frame, allowed, heard) in rows.items():
            for caller in ("no token", "wrong token", "expired token"):
                with self.subTest(f"{command} by {caller}"):
                    client = self.client()
                    if caller == "wrong token":
                        self.assertEqual(authenticate(client, "x" * 43), (False, "Invalid token"))
                    elif caller == "expired token":
                        self.assertEqual(authenticate(client, self.expired),
                                         (False, "Token expired"))
                    self.assertEqual(self.outcome(client, frame), "NOT_AUTHENTICATED")
                    client.close()
                    cells += 1
            for name in ("nobody", "producer", "consumer", "keeper", "member"):
                with self.subTest(f"{command} by {name}"):
                    client = self.client(self.tokens[name])
                    expected = heard if name in allowed else "NOT_AUTHORIZED"
                    self.assertEqual(self.outcome(client, frame), expected)
                    client.close()
                    cells += 1
        self.assertEqual(cells, len(rows) * 8)
        self.assertEqual(command, "delete_topic", "deleting comes last, or the rest has no topic")
        for reason in ("unknown_token", "expired_token", "not_authenticated", "not_authorized"):
            self.assertGreater(self.failures(reason), 0, reason)

    def test_a_stranger_gets_nothing_for_any_code(self):
        client, known = self.client(), self.client(self.tokens["nobody"])
        named = set(commands().values()) - {commands()[name] for name in REPLIES}
        for code in set(range(256)) - {AUTHENTICATE}:
            self.assertEqual(self.outcome(client, lwp.control(code)), "NOT_AUTHENTICATED", hex(code))
            if code not in named:
                self.assertEqual(self.outcome(known, lwp.control(code)), "INVALID_REQUEST", hex(code))

    def test_lists_show_only_what_somebody_has_a_right_to(self):
        with self.client(self.root_token) as root:
            for name in ("orders", "secret", "new-x"):
                root.create(name)
            self.assertEqual(len(root.list()), 3)
        seen = [row["name"] for row in self.client(self.tokens["consumer"]).list()]
        self.assertEqual(sorted(seen), ["new-x", "orders"])
        self.assertEqual(self.client(self.tokens["nobody"]).list(), [])

    def test_a_topic_that_is_not_there_is_none_of_ones_business(self):
        client = self.client(self.tokens["consumer"])
        self.assert_refused("NOT_AUTHORIZED", client.fetch, 4000, 0)
        self.assert_refused("NOT_AUTHORIZED", client.ingest, b"x", 4000)
        self.assert_refused("NOT_AUTHORIZED", client.ingest, b"x", 0)

    def test_pipelined_refusals_keep_their_places(self):
        with self.client(self.root_token) as root:
            orders, secret = root.create("orders")["id"], root.create("secret")["id"]
        client = self.client(self.tokens["producer"])
        client.send(b"".join(lwp.ingest_frame(n + 1, b"x" * 10, secret if n % 3 == 0 else orders)
                             for n in range(300)))
        for n in range(300):
            reply = client.receive()
            if n % 3 == 0:
                self.assertEqual(lwp.parse_error(lwp.error_text(reply))[0], "NOT_AUTHORIZED")
            else:
                self.assertEqual((reply.kind, reply.batch_id), ("ack", n + 1))
        with self.client(self.root_token) as root:
            self.assertEqual(root.end(orders), 2000)
            self.assertEqual(root.end(secret), 0)

    def test_administration_and_refusals_are_told(self):
        self.client(self.tokens["keeper"]).create("new-told")
        self.assert_refused("NOT_AUTHORIZED", self.client(self.tokens["nobody"]).create, "new-not")

        def told(*words):
            return any("event=audit" in line and all(word in line for word in words)
                       for line in self.broker.log().splitlines())

        # The log is written by a thread of its own.
        self.assertTrue(harness.wait_until(lambda: told("token:keeper", "new-told", "allowed"), 5),
                        self.broker.log_tail())
        self.assertTrue(harness.wait_until(
            lambda: told("token:nobody", "new-not", "not authorized"), 5), self.broker.log_tail())
        for secret in (self.root_token, *self.tokens.values()):
            self.assertNotIn(secret, self.broker.log())


class Strangers(Auth):
    def test_long_frames_of_strangers_are_refused(self):
        client = self.client()
        self.assert_refused("NOT_AUTHENTICATED", client.ingest, b"x" * 9000, 0)
        self.assertEqual(authenticate(client, self.root_token), (True, "Authenticated"))
        client.ingest(b"x" * 9000, 0)
        client = self.client(self.root_token)
        client.ingest(b"x" * 9000, 0)

    def test_who_does_not_say_who_it_is_in_time_is_put_out(self):
        began = time.monotonic()
        client, known = self.client(), self.client(self.root_token)
        self.assertTrue(client.closed_silently(15))
        self.assertGreater(time.monotonic() - began, 5)
        known.keepalive()
        self.assertGreater(self.failures("too_late"), 0)

    def test_guessing_ends_the_connection(self):
        client = self.client()
        for n in range(10):
            self.assertEqual(authenticate(client, "guess-%d" % n), (False, "Invalid token"))
        self.assertTrue(client.closed_silently())

    def test_tokens_that_are_none(self):
        client = self.client()
        self.assertEqual(authenticate(client, b""), (False, "No token provided"))
        self.assertEqual(authenticate(client, b"\xff\xfe"), (False, "Invalid token encoding"))
        self.assertEqual(authenticate(client, self.root_token), (True, "Authenticated"))
        # A failed try later takes nothing away.
        self.assertEqual(authenticate(client, "wrong"), (False, "Invalid token"))
        client.list()


class Changes(Auth):
    def reloads(self, failed=False):
        return self.broker.metrics().value(
            "lance_auth_reload_failures_total" if failed else "lance_auth_reloads_total")

    def wait_reload(self, before, failed=False):
        self.assertTrue(harness.wait_until(lambda: self.reloads(failed) > before, 5, 0.05))

    def test_tokens_and_rules_change_while_the_broker_runs(self):
        before = self.reloads()
        token = self.access.token("shop")
        self.wait_reload(before)
        client = self.client(token)
        self.assert_refused("NOT_AUTHORIZED", client.create, "orders")
        before = self.reloads()
        self.access.allow("token:shop", "admin,produce", "orders")
        self.wait_reload(before)
        topic = client.create("orders")["id"]  # the same connection
        client.ingest(b"x", topic)
        before = self.reloads()
        self.access.lnc("acl", "remove", "--file", self.access.rules, "token:shop")
        self.wait_reload(before)
        self.assert_refused("NOT_AUTHORIZED", client.ingest, b"x", topic)
        before = self.reloads()
        self.access.lnc("token", "revoke", "--file", self.access.tokens, "shop")
        self.wait_reload(before)
        self.assertEqual(authenticate(self.client(), token), (False, "Invalid token"))
        self.assert_refused("NOT_AUTHENTICATED", client.list)  # the old connection too

    def test_how_long_frames_may_be_changes_on_open_connections(self):
        with self.client(self.root_token) as root:
            topic = root.create("public")["id"]
        stranger, shown = self.client(), self.access.token("shown")
        known = harness.wait_until(lambda: self.try_client(shown), 5, 0.1)
        before = self.reloads()
        self.access.allow("anonymous", "produce", "public")
        self.wait_reload(before)
        stranger.ingest(b"x" * 9000, topic)
        before = self.reloads()
        self.access.lnc("acl", "remove", "--file", self.access.rules, "anonymous")
        self.wait_reload(before)
        before = self.reloads()
        self.access.lnc("token", "revoke", "--file", self.access.tokens, "shown")
        self.wait_reload(before)
        for client in (stranger, known):
            self.assert_refused("NOT_AUTHENTICATED", client.ingest, b"x" * 9000, topic)

    def test_a_token_expires_under_its_connection(self):
        before = self.reloads()
        token = self.access.token("brief", "--expires", "10s")
        self.wait_reload(before)
        client = self.client(token)
        client.list()

        def refused():
            try:
                client.list()
                return False
            except lwp.Refused as caught:
                self.assertEqual(caught.code, "NOT_AUTHENTICATED")
                return True

        self.assertTrue(harness.wait_until(refused, 8, 0.2))

    def test_broken_files_change_nothing(self):
        with open(self.access.rules, "a", encoding="ascii") as file:
            file.write("rubbish\n")
        self.wait_reload(0, failed=True)
        self.client(self.root_token).create("still")
        self.assert_logged("access_not_reloaded", self.broker)


class WithoutRules(Auth):
    WITH_RULES = False

    def test_whoever_is_known_may_do_everything(self):
        other = self.access.token("other")
        client = harness.wait_until(lambda: self.try_client(other), 5, 0.1)
        topic = client.create("free")["id"]
        client.ingest(b"x", topic)
        self.assert_stream(client, topic, b"x")
        self.assert_refused("NOT_AUTHENTICATED", self.client().list)


class FewConnections(Auth):
    WITH_RULES = False
    EXTRA = "[quota]\nconnections = 1\n"

    def prepare(self):
        self.other = self.access.token("other")

    def test_who_may_not_be_somebody_else_stays_who_it_is(self):
        first, second = self.client(self.root_token), self.client(self.other)
        for client, token in ((second, self.root_token), (self.client(), self.other)):
            accepted, why = authenticate(client, token)
            self.assertFalse(accepted)
            self.assertIn("THROTTLED", why)
        for client in (first, second):
            client.list()


class WriteOnly(Auth):
    EXTRA = "write_only = true\n"

    def test_strangers_read_and_do_not_write(self):
        with self.client(self.root_token) as root:
            topic = root.create("open")["id"]
            root.ingest(b"for all", topic)
        stranger = self.client()
        self.assert_stream(stranger, topic, b"for all")
        self.assertEqual([row["name"] for row in stranger.list()], ["open"])
        self.assert_refused("NOT_AUTHENTICATED", stranger.ingest, b"x", topic)
        self.assert_refused("NOT_AUTHENTICATED", stranger.create, "mine")
        # Others go by these: a position that was moved skips records nobody has read.
        self.assert_refused("NOT_AUTHENTICATED", stranger.commit, topic, 7, 1)
        commit = b"\x05group" + struct.pack("<QQIIIQ", 0, 0, 1, topic, 0, 0)
        self.assertEqual(lwp.parse_error(lwp.error_text(stranger.exchange(
            lwp.control(commands()["commit_group"], commit))))[0], "NOT_AUTHENTICATED")
        time.sleep(11.5)
        stranger.list()  # and may stay


class Tees(Auth):
    def prepare(self):
        self.sink = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(self.sink.close)
        self.target = "127.0.0.1:%d" % self.sink.getsockname()[1]
        path = os.path.join(self.root, "tee-tokens")
        with open(path, "w", encoding="ascii") as file:
            file.write(self.target + " of-the-operator\n")
        self.EXTRA = f'write_only = true\n[tee]\ntoken_file = "{path}"\ntargets = "127.0.0.1"\n'
        self.keeper = self.access.token("keeper")
        self.access.allow("token:keeper", "admin,consume", "orders")

    def test_who_administers_one_topic_does_not_send_with_the_operator_s_token(self):
        payload = '{"topic":"orders","to":"http://%s/"}' % self.target
        with self.client(self.root_token) as root:
            root.create("orders")
        reply = self.client(self.keeper).exchange(
            lwp.control(commands()["create_tee"], payload.encode()))
        self.assertIn("tee.token_file has a token", lwp.error_text(reply))

    def test_who_has_a_tee_send_again_may_write_into_its_target(self):
        keeper, create, change = self.client(self.keeper), *(
            commands()[name] for name in ("create_tee", "change_tee"))
        with self.client(self.root_token) as root:
            root.create("orders")
            root.create("audit")
            made = root.exchange(lwp.control(create, b'{"topic":"orders","to":"audit"}'))
        tee = json.loads(made.payload)["id"]
        for more, refused in (('"paused":true', False), ('"offset":0', True)):
            payload = '{"topic":"orders","id":%d,%s}' % (tee, more)
            reply = keeper.exchange(lwp.control(change, payload.encode()))
            self.assertEqual(reply.code == lwp.ERROR, refused, reply)
        self.assertEqual(lwp.parse_error(lwp.error_text(reply))[0], "NOT_AUTHORIZED")


    def test_who_adds_partitions_to_a_topic_adds_none_to_those_of_others(self):
        create, describe, change, tees = (commands()[name] for name in (
            "create_tee", "describe_topic", "set_topic", "list_tees"))
        with self.client(self.root_token) as root:
            for topic in ("orders", "audit"):
                root.create(topic)
            root.command(create, b'{"topic":"orders","to":"audit"}')

            def partitions():
                return len(root.command(describe, b'{"name":"audit"}').json()["partitions"])

            self.client(self.keeper).command(change, b'{"name":"orders","partitions":2}')
            orders = root.command(describe, b'{"name":"orders"}').json()["partitions"]
            root.ingest(b"x", orders[1]["log_id"])
            self.assertTrue(harness.wait_until(lambda: "lnc topic add-partitions audit 1" in root.command(
                tees).payload.decode(), 30, 0.2))
            self.assertEqual(partitions(), 1)
            root.command(change, b'{"name":"orders","partitions":3}')
            self.assertTrue(harness.wait_until(lambda: partitions() == 3, 30, 0.2))


class Anonymous(Auth):
    """Clients that cannot show a token, as the published ones, have the rights of their own rules."""

    def prepare(self):
        self.access.allow("anonymous", "produce,consume", "public-*")

    def test_they_do_what_their_rules_say(self):
        with self.client(self.root_token) as root:
            public, secret = root.create("public-news")["id"], root.create("secret")["id"]
        stranger = self.client()
        stranger.ingest(b"x" * 9000, public)  # as long as anybody's
        self.assert_stream(stranger, public, b"x" * 9000)
        self.assertEqual([row["name"] for row in stranger.list()], ["public-news"])
        for deed in ((stranger.ingest, b"x", secret), (stranger.fetch, secret, 0),
                     (stranger.create, "mine"), (stranger.delete, public)):
            self.assert_refused("NOT_AUTHENTICATED", *deed)
        time.sleep(11.5)
        stranger.list()  # and may stay


class DataDirectory(harness.Test):
    """Without a word in the configuration tokens lie in the data directory, where lnc puts them."""

    def setUp(self):
        self.root = harness.temp_dir()

    def token(self, name):
        made = harness.lnc("token", "create", name, cwd=self.root)
        self.assertEqual(made.code, 0, made)
        return made.text.strip()

    def test_a_token_made_beside_the_broker_is_enough(self):
        first = self.token("first")
        self.assertEqual(sorted(os.listdir(os.path.join(self.root, "data"))), ["tokens", "tokens.lock"])
        with harness.Broker(config="[auth]\nenabled = true\n", root=self.root) as broker:
            with broker.client() as client:
                self.assertTrue(authenticate(client, first)[0])
                client.ingest(b"x", 0)
            second = self.token("second")

            def known(token):
                with broker.client() as client:
                    return authenticate(client, token)[0]

            self.assertTrue(harness.wait_until(lambda: known(second), 5, 0.2))
            # A file that vanishes is a mistake, and takes nothing away from anybody.
            os.unlink(os.path.join(self.root, "data", "tokens"))
            self.assertTrue(harness.wait_until(
                lambda: "access_not_reloaded" in broker.log(), 5, 0.1))
            self.assertTrue(known(first))

    def test_the_broker_s_own_variable_names_the_file_for_lnc_too(self):
        path = os.path.join(self.root, "elsewhere")
        self.assertEqual(harness.lnc("token", "create", "a", cwd=self.root,
                                     env={"LANCE_AUTH_TOKEN_FILE": path}).code, 0)
        self.assertEqual(sorted(os.listdir(self.root)), ["elsewhere", "elsewhere.lock"])
        self.assertEqual(harness.lnc("acl", "allow", "*", "all", "*", cwd=self.root).code, 2)


class Kept(harness.Test):
    """Tokens and rules that the server keeps (lnc ... --cluster), beside those in files."""

    @staticmethod
    def first_token():
        """A directory with a table of tokens, and the file with the secret."""
        root = harness.temp_dir()
        path = os.path.join(root, "first")
        with open(path, "w", encoding="utf-8") as file:
            file.write(harness.lnc("token", "create", "first", cwd=root).text)
        return root, path

    def test_they_last_and_go_at_once(self):
        root, first = self.first_token()
        with harness.Broker(config="[auth]\nenabled = true\n", root=root) as broker:
            def lnc(*words, code=0):
                done = broker.lnc("--token-file", first, *words)
                self.assertEqual(done.code, code, done)
                return done.text

            def known(token):
                with broker.client() as client:
                    return authenticate(client, token)[0]

            shop = lnc("token", "create", "shop", "--cluster").strip()
            self.assertTrue(known(shop))
            lnc("token", "create", "shop", "--cluster", code=1)
            self.assertIn("shop  created", lnc("token", "list", "--cluster"))
            # The first rule would leave nobody who could make a second one.
            lnc("acl", "allow", "token:shop", "produce", "orders", "--cluster", code=1)
            lnc("acl", "allow", "token:first", "all", "*", "--cluster")
            lnc("acl", "allow", "token:shop", "produce", "orders", "--cluster")
            lnc("topic", "create", "orders")
            with broker.client() as client:
                authenticate(client, shop)
                client.ingest(b"x", 1)
                with self.assertRaises(lwp.Refused):
                    client.create("mine")
            self.assertEqual(lnc("acl", "check", "token:shop", "produce", "orders", "--cluster"),
                             "allowed\n")
            lnc("acl", "check", "token:shop", "admin", "orders", "--cluster", code=4)
            lnc("acl", "remove", "token:first", "--cluster", code=1)
            broker.restart()
            self.assertTrue(known(shop))
            self.assertEqual(lnc("acl", "list", "--cluster").count("\n"), 2)
            lnc("token", "revoke", "shop", "--cluster")
            self.assertFalse(known(shop))
            lnc("token", "revoke", "shop", "--cluster", code=3)

    def test_rules_of_one_identity_that_are_given_at_once_all_hold(self):
        root, own = self.first_token()
        with harness.Broker(config="[auth]\nenabled = true\n", root=root) as broker:
            done = broker.lnc("--token-file", own, "acl", "allow", "token:first", "all", "*",
                              "--cluster")
            self.assertEqual(done.code, 0, done)
            with open(own, encoding="utf-8") as file:
                token = file.read().strip()
            clients = [broker.client() for _ in range(20)]
            for client in clients:
                self.addCleanup(client.close)
                self.assertTrue(authenticate(client, token)[0])
            for number, client in enumerate(clients):
                rule = {"identity": "token:shop", "rights": "produce", "topics": [f"t{number}"]}
                client.send(lwp.control(commands()["change_access"],
                                        json.dumps({"allow": rule}).encode()))
            for client in clients:
                self.assertNotEqual(client.receive().code, lwp.ERROR)
            listed = broker.lnc("--token-file", own, "acl", "list", "--cluster", "--json")
            topics = {topic for row in listed.json_lines() if row["identity"] == "token:shop"
                      for topic in row["topics"]}
            self.assertEqual(topics, {f"t{number}" for number in range(20)})

    def test_a_restarted_node_allows_nothing_before_it_knows_the_rules(self):
        access = Access(harness.temp_dir())
        root, shop = access.token("root"), access.token("shop")
        own = access.tokens + "-own"
        with open(own, "w", encoding="utf-8") as file:
            file.write(root)
        with clusters.Cluster(2, more=access.config(False, segments=clusters.SMALL_NODES)) as both:
            told = both[1].lnc("--token-file", own, "acl", "allow", "token:root", "all", "*",
                               "--cluster")
            self.assertEqual(told.code, 0, told)
            both.kill()
            both.launch([1])  # alone it is no majority, and cannot read the rules

            def connected(token):
                try:
                    client = lwp.Client(both[1].client_address)
                    self.addCleanup(client.close)
                    known, _ = authenticate(client, token)
                except OSError:  # also a connection that came before all lanes listened
                    return None
                self.assertTrue(known)
                return client

            shopper = harness.wait_until(lambda: connected(shop), 20, 0.1)
            self.assert_refused("FORWARD_FAILED", shopper.list)
            self.assert_refused("FORWARD_FAILED", shopper.ingest, b"x", 0)
            # Clients do not repeat these: they wait for the rules.
            keeper, began = connected(root), time.monotonic()
            for client, name in ((shopper, b"mine"), (keeper, b"kept")):
                client.send(lwp.control(commands()["create_topic"], name))
            both.launch([2])
            replies = [client.receive() for client in (shopper, keeper)]
            if time.monotonic() - began < 9:  # else the machine was too slow
                self.assertEqual(lwp.parse_error(lwp.error_text(replies[0]))[0], "NOT_AUTHORIZED")
                self.assertNotEqual(replies[1].code, lwp.ERROR, replies[1])

    def test_a_cluster_s_first_token_is_made_through_any_node(self):
        more = clusters.SMALL_NODES + "[auth]\nenabled = true\n"
        with clusters.Cluster(2, more=more) as cluster:
            for node in cluster:  # only one of them leads __meta, and no other node has its token
                own = os.path.join(node.root, "own")
                with open(own, "w", encoding="utf-8") as file:
                    file.write(harness.lnc("token", "create", f"own-{node.number}", "--file",
                                           os.path.join(node.data_dir, "tokens")).text)
                self.assertTrue(harness.wait_until(
                    lambda: node.lnc("--token-file", own, "topic", "list").code == 0, 5, 0.1))
                made = node.lnc("--token-file", own, "token", "create", f"shop-{node.number}",
                                "--cluster")
                self.assertEqual(made.code, 0, made)
                with open(own, "rb") as file, lwp.Client(node.client_address) as client:
                    self.assertTrue(authenticate(client, file.read().strip())[0])
                    told = client.command(commands()["describe_access"], b"").json()
                self.assertEqual(told["caller"], f"token:own-{node.number}")

    def test_without_authentication_nobody_lets_himself_in(self):
        with harness.Broker() as broker:
            done = broker.lnc("token", "create", "me", "--cluster")
            self.assertEqual((done.code, "auth.enabled" in str(done.errors)), (1, True), done)


class Certificates(harness.Test):
    def test_the_name_in_a_certificate_is_an_identity(self):
        root = harness.temp_dir()
        made = certificates.Certificates(root)
        made.authority("ca")
        made.make("server", "ca")
        made.make("shop", "ca", "URI:spiffe://tests/shop,DNS:shop.example")
        made.make("other", "ca", "DNS:other.example")
        access = Access(root)
        access.allow("cert:spiffe://tests/shop", "admin,produce", "orders")
        config = (harness.SMALL_SEGMENTS + f'[auth]\nenabled = true\nacl = "{access.rules}"\n'
                  f'[tls]\ncert = "{made.path("server.crt")}"\nkey = "{made.path("server.key")}"\n'
                  f'ca = "{made.path("ca.crt")}"\n')
        with harness.Broker(config=config, root=root) as broker:
            server = "localhost:%d" % broker.address()[1]

            def produce(name):
                words = ["--tls-ca", made.path("ca.crt")]
                if name:
                    words += ["--tls-cert", made.path(name + ".crt"), "--tls-key",
                              made.path(name + ".key")]
                return harness.lnc("produce", "--topic", "orders", "--data", "x", *words,
                                   server=server)

            self.assertEqual(produce("shop").code, 0)
            self.assertEqual(produce("other").code, 4)
            self.assertEqual(produce(None).code, 4)


class Tool(Auth):
    def test_the_tool_shows_its_token(self):
        path = os.path.join(self.root, "my-token")
        with open(path, "w", encoding="ascii") as file:
            file.write(self.root_token + "\n")
        words = ("--token-file", path)
        made = self.broker.lnc("produce", "--topic", "tool", *words, stdin=b"one\ntwo\n")
        self.assertEqual(made.code, 0, made)
        read = self.broker.lnc("consume", "--topic", "tool", env={"LANCE_TOKEN_FILE": path})
        self.assertEqual((read.code, read.out), (0, b"one\ntwo\n"), read)
        told = self.broker.lnc("topic", "list")
        self.assertEqual(told.code, 4, told)
        self.assertIn("NOT_AUTHENTICATED", told.errors)
        with open(path, "w", encoding="ascii") as file:
            file.write("wrong\n")
        told = self.broker.lnc("topic", "list", *words)
        self.assertEqual(told.code, 4, told)
        self.assertIn("Invalid token", told.errors)

    def test_who_may_not_make_a_topic_is_told_that_it_is_missing(self):
        path = os.path.join(self.root, "shop-token")
        with open(path, "w", encoding="ascii") as file:
            file.write(self.access.token("shop"))
        self.access.allow("token:shop", "produce", "orders")
        # The files may be read one after the other.
        self.assertTrue(harness.wait_until(lambda: "tokens=2 rules=2" in self.broker.log(), 5, 0.1))
        told = self.broker.lnc("produce", "--topic", "orders", "--data", "x", "--token-file", path)
        self.assertEqual(told.code, 4, told)
        self.assertIn("'orders': it does not exist and could not be created: ", told.errors)
        told = self.broker.lnc("bench", "produce", "--seconds", "1", "--token-file", path)
        self.assertEqual(told.code, 4, told)
        self.assertEqual(len(told.errors.splitlines()), 1, "nothing was made, nothing is left behind")

    def test_token_files(self):
        path = os.path.join(self.root, "more")
        first = harness.lnc("token", "create", "a", "--file", path, "--json")
        self.assertEqual(first.code, 0, first)
        secret = first.json_lines()[0]["token"]
        self.assertEqual(len(secret), 43)
        self.assertIn("not shown again", first.errors)
        with open(path, encoding="ascii") as file:
            self.assertNotIn(secret, file.read())
        self.assertEqual(harness.lnc("token", "create", "a", "--file", path).code, 1)
        self.assertEqual(harness.lnc("token", "create", "a b", "--file", path).code, 2)
        self.assertEqual(harness.lnc("token", "create", "b", "--file", path, "--expires",
                                     "7d").code, 0)
        for never_good in ("0", "0d", "500ms", "1500ms", "soon"):
            refused = harness.lnc("token", "create", "c", "--file", path, "--expires", never_good)
            self.assertEqual(refused.code, 2, refused)
            self.assertIn("--expires", refused.errors)
        rows = harness.lnc("token", "list", "--file", path, "--json").json_lines()
        self.assertEqual([(row["name"], row["expired"]) for row in rows],
                         [("a", False), ("b", False)])
        self.assertEqual(rows[1]["expires"] - rows[1]["created"], 7 * 24 * 3600)
        self.assertEqual(harness.lnc("token", "revoke", "a", "--file", path).code, 0)
        self.assertEqual(harness.lnc("token", "revoke", "a", "--file", path).code, 3)
        self.assertEqual(harness.lnc("token", "list", "--file", path + "-not").code, 3)
        with open(path, "a", encoding="ascii") as file:
            file.write("rubbish\n")
        told = harness.lnc("token", "list", "--file", path)
        self.assertEqual(told.code, 10, told)
        self.assertIn("line 4", told.errors)  # a token has two lines

    def test_what_people_wrote_in_these_files_stays(self):
        path = os.path.join(self.root, "edited")
        with open(path, "wb") as file:
            file.write(b"\xef\xbb\xbf# rules of the shop\r\n\r\ntoken:a\tproduce\tx  # Ann\r\n"
                       b"token:b consume x")
        lnc = lambda *words: self.assertEqual(harness.lnc("acl", *words).code, 0, words)
        lnc("allow", "--file", path, "token:c", "group", "billing.v2,team:*")
        lnc("remove", "--file", path, "token:b")
        with open(path, "rb") as file:
            self.assertEqual(file.read(), b"\xef\xbb\xbf# rules of the shop\r\n\r\n"
                             b"token:a\tproduce\tx  # Ann\r\ntoken:c group billing.v2,team:*\n")
        lnc("check", "--file", path, "token:c", "group", "team:orders")

    def test_token_files_as_people_save_them(self):
        path = os.path.join(self.root, "saved")
        for text in (b"\xef\xbb\xbf%s", b'"%s"\r\n', b"\t%s \n", b"# of the shop\n\n%s\nmore\n"):
            with open(path, "wb") as file:
                file.write(text % self.root_token.encode())
            told = self.broker.lnc("topic", "list", "--token-file", path)
            self.assertEqual(told.code, 0, (text, told))
        for text, says in ((self.root_token.encode("utf-16"), "UTF-16"), (b"# only\n", "only comments"),
                           (b'{"token":"x"}\n', "JSON"), (b"wrong\n", path)):
            with open(path, "wb") as file:
                file.write(text)
            told = self.broker.lnc("topic", "list", "--token-file", path)
            self.assertNotEqual(told.code, 0)
            self.assertIn(says, told.errors)
            self.assertIn(path, told.errors)

    def test_root_changes_files_of_the_broker_s_user(self):
        if os.geteuid() != 0:
            self.skipTest("only root can")
        home = os.path.join(self.root, "home")
        os.mkdir(home)
        os.chown(home, 12345, 12345)
        path = os.path.join(home, "tokens")
        for words in (("create", "a"), ("create", "b"), ("revoke", "a")):
            self.assertEqual(harness.lnc("token", *words, "--file", path).code, 0)
            for name in os.listdir(home):
                self.assertEqual(os.stat(os.path.join(home, name)).st_uid, 12345, name)

    def test_rule_files(self):
        path = os.path.join(self.root, "acl")
        allow = lambda *words: harness.lnc("acl", "allow", "--file", path, *words)
        self.assertEqual(allow("token:a", "produce,consume", "x", "y-*").code, 0)
        self.assertEqual(allow("*", "consume", "public").code, 0)
        for words in (("a", "produce", "x"), ("token:*", "produce", "x"), ("cert:*", "produce", "x"),
                      ("token:a", "fly", "x"), ("token:a", "produce", 'x"y')):
            self.assertEqual(allow(*words).code, 2, words)
        self.assertIn("already exists", allow("*", "consume", "public").errors)
        rows = harness.lnc("acl", "list", "--file", path, "--json").json_lines()
        self.assertEqual(len(rows), 2)
        self.assertEqual(rows[0], {"identity": "token:a", "rights": ["produce", "consume"],
                                   "topics": ["x", "y-*"]})
        check = lambda *words: harness.lnc("acl", "check", "--file", path, *words)
        self.assertEqual(check("token:a", "produce", "y-1").code, 0)
        self.assertEqual(check("token:a", "admin", "y-1").code, 4)
        self.assertEqual(check("token:b", "consume", "public").code, 0)
        self.assertEqual(harness.lnc("acl", "remove", "--file", path, "token:a").code, 0)
        self.assertEqual(harness.lnc("acl", "remove", "--file", path, "token:a").code, 3)
        self.assertEqual(check("token:a", "produce", "y-1").code, 4)


class FailClosed(harness.Test):
    def test_broken_settings(self):
        root = harness.temp_dir()
        access = Access(root)
        access.token("a")
        access.allow("token:a", "all", "*")
        empty, rubbish = os.path.join(root, "empty"), os.path.join(root, "rubbish")
        with open(empty, "w", encoding="ascii") as file:
            file.write("# lance tokens 1\n")
        with open(rubbish, "w", encoding="ascii") as file:
            file.write("rubbish here\n")
        newer = os.path.join(root, "newer")
        with open(newer, "w", encoding="ascii") as file:
            file.write("# lance tokens 2\n# lance access 2\n")
        tokens = f'token_file = "{access.tokens}"\n'
        cases = {
            "nothing to come in with": ("enabled = true\n", "auth.token_file"),
            "no token": (f'enabled = true\ntoken_file = "{empty}"\n', "no token"),
            "no such file": ('enabled = true\ntoken_file = "/no/such"\n', "/no/such"),
            "a directory": (f'enabled = true\ntoken_file = "{root}"\n', "auth.token_file"),
            "rubbish": (f'enabled = true\ntoken_file = "{rubbish}"\n', "line 1"),
            "newer": (f'enabled = true\ntoken_file = "{newer}"\n', "newer"),
            "no such rules": ("enabled = true\n" + tokens + 'acl = "/no/such"\n', "auth.acl"),
            "rules are rubbish": ("enabled = true\n" + tokens + f'acl = "{rubbish}"\n', "line 1"),
            "newer rules": ("enabled = true\n" + tokens + f'acl = "{newer}"\n', "newer"),
            "tokens without enabled": (tokens, "auth.enabled"),
            "rules without enabled": (f'acl = "{access.rules}"\n', "auth.enabled"),
            "write_only without enabled": ("write_only = true\n", "auth.enabled"),
        }
        for name, (text, says) in cases.items():
            with self.subTest(name):
                broker = harness.Broker(config="[auth]\n" + text)
                with self.assertRaises(harness.StartFailed) as caught:
                    broker.start(seconds=15)
                self.assertEqual(caught.exception.code, 2, caught.exception.log)
                self.assertIn(says, caught.exception.log.split("\n", 1)[1])
                checked = harness.run(harness.program("lance"), "--check", "--config",
                                      broker.config_path)
                self.assertEqual(checked.code, 2, checked)
                self.assertIn(says, checked.errors)

    def test_a_later_start_without_any_token_is_refused(self):
        root, auth = harness.temp_dir(), "[auth]\nenabled = true\n"
        with harness.Broker(root=root):
            pass
        shut = harness.Broker(config=auth, root=root)
        with self.assertRaises(harness.StartFailed) as caught:
            shut.start(seconds=15)
        self.assertEqual(caught.exception.code, 2, caught.exception.log)
        self.assertIn("lnc token create", caught.exception.log)
        # One that the server keeps is enough: the file may go.
        first = os.path.join(root, "first")
        with open(first, "w", encoding="utf-8") as file:
            file.write(harness.lnc("token", "create", "first", cwd=root).text)
        with harness.Broker(config=auth, root=root) as broker:
            kept = broker.lnc("--token-file", first, "token", "create", "kept", "--cluster")
            self.assertEqual(kept.code, 0, kept)
        os.unlink(os.path.join(root, "data", "tokens"))
        with harness.Broker(config=auth, root=root) as broker, broker.client() as client:
            self.assertTrue(authenticate(client, kept.text.strip())[0])

    def test_a_token_shown_to_a_server_that_does_not_ask_is_refused(self):
        with harness.Broker() as broker:
            with broker.client() as client:
                good, message = authenticate(client, "x" * 43)
                self.assertFalse(good)
                self.assertIn("is disabled", message)
                client.list()  # and all goes on


if __name__ == "__main__":
    harness.main()
