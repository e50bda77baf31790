"""Health and its commands work with a wrong clock, on a full node, and after a storm of producers.

    bad_day_test.py <bindir> [TestClass[.test_name] ...]"""

import contextlib
import json
import os
import shlex
import socket
import struct

from tests.kafka import raw
from tests.system.lib import clusters, harness, lwp
from tests.system.lib.waiting import wait_for
from tests.system.limits.node_limits_test import POLICY_VIOLATION, batch, produce, produce_body, request
from tests.system.security import auth_test

WAIT_SECONDS = harness.SLOWEST * 60
HOUR_MS = 3_600_000
INVALID_TIMESTAMP = 32
HELLO = 0x30
RESERVE = 32  # connections of each network lane
ONE_LANE = {"LANCE_LANES_NETWORK": "1"}


def api(node, path):
    return json.loads(node.http("/api/" + path)[2])


def of_kind(problems, kind):
    return next((each for each in problems if each["kind"] == kind), None)


def wait_problem(node, kind, condition=bool, **options):
    """Returns the problem as `lnc cluster health` has it."""
    def look():
        told = node.lnc("--json", "cluster", "health", **options)
        return of_kind(json.loads(told.text or "{}").get("problems", []), kind)

    return wait_for(look, lambda found: found and condition(found), seconds=WAIT_SECONDS, every=0.3)


class WrongClock(clusters.Test):
    def setUp(self):
        library = harness.program("shifted_clock.so")
        if not os.path.exists(library):
            self.skipTest(f"{library} is not built")
        shift = os.path.join(harness.temp_dir(), "shift")
        with open(shift, "wb") as file:
            file.write(struct.pack("=q", -2 * HOUR_MS * 10**6))
        wrong = {"env": {"LD_PRELOAD": library, "SHIFTED_CLOCK": shift}}
        self.cluster = clusters.Cluster(3, each=lambda number: wrong if number == 3 else {})
        self.addCleanup(self.cluster.kill)
        self.cluster.start()

    def test_each_node_names_the_clock_and_the_client_that_it_rejects(self):
        late = self.cluster[3]
        self.lnc("topic", "create", "t")
        self.lnc("cluster", "transfer", "t/0", "3")
        wait_for(lambda: produce(late, [(0, batch(b"x"))])[0][0], equals=INVALID_TIMESTAMP, every=0.2)
        for node in self.cluster:
            def look(node=node):
                produce(late, [(0, batch(b"x"))])
                return api(node, "now")

            now = wait_for(look, lambda now: of_kind(now["problems"], "client_fails") and
                           of_kind(now["problems"], "clock_differs"), seconds=WAIT_SECONDS, every=0.5)
            fails, clock = (of_kind(now["problems"], kind) for kind in ("client_fails", "clock_differs"))
            self.assertIn("INVALID_TIMESTAMP", fails["cause"])
            self.assertLess(abs(now["time_ms"] - fails["since_ms"]), HOUR_MS / 2)
            self.assertEqual((clock["nodes"], clock["severity"]), ([3], "advice"))
            self.assertIn("behind", clock["cause"])
        self.assertIn("The clock of node 3 differs", self.lnc("cluster", "health", code=None).errors)

        # Only node 3 stores a time for the acknowledgement that lies in the past of the others.
        self.lnc("cluster", "acknowledge", fails["id"], "--for", "30m")
        ends = {}
        for node in self.cluster:
            def acknowledged(node=node):
                produce(late, [(0, batch(b"x"))])
                now = api(node, "now")
                told = (of_kind(now["problems"], "client_fails") or {}).get("acknowledged")
                return told and told["until_ms"] - now["time_ms"]

            ends[node.number] = wait_for(acknowledged, seconds=WAIT_SECONDS, every=0.5)
        self.assertLess(max(ends.values()), HOUR_MS, ends)

        for node in self.cluster:
            wait_for(lambda node=node: [each["sampled_ms"] for each in api(node, "history")["nodes"]],
                     lambda times: len(times) == 3 and max(times) - min(times) < HOUR_MS / 2,
                     what=f"node {node.number} has recent samples of all", seconds=WAIT_SECONDS,
                     every=0.5)


class FullNode(harness.Test):
    LIMIT = 20

    def setUp(self):
        root = harness.temp_dir()
        access = auth_test.Access(root)
        self.token, path = access.token("root"), os.path.join(root, "root.token")
        with open(path, "w", encoding="ascii") as file:
            file.write(self.token)
        self.admin = {"env": {"LANCE_TOKEN_FILE": path}}
        access.allow("token:root", "all", "*")
        access.allow("anonymous", "consume", "*")
        self.broker = harness.Broker(
            config=access.config(extra=f"[network]\nmax_connections = {self.LIMIT}\n"), root=root,
            env=ONE_LANE)
        self.addCleanup(self.broker.kill)
        self.broker.start()

    def connect(self):
        line = socket.create_connection(self.broker.address(), WAIT_SECONDS)
        self.addCleanup(line.close)
        return line

    def is_served(self):
        """Opens a connection of the Kafka client `test`, and keeps it."""
        with contextlib.suppress(ConnectionError):
            line = self.connect()
            line.sendall(request(18, 0, b""))
            return bool(line.recv(4096))
        return False

    def greet(self, name):
        client = self.broker.client()
        self.addCleanup(client.close)
        client.command(HELLO, json.dumps({"client": "lance-client/0.5.0", "client_id": name}).encode())
        return client

    def test_the_holder_is_named_before_the_limit_and_at_it(self):
        for _ in range(self.LIMIT - 3):
            self.assertTrue(self.is_served())
        early = wait_problem(self.broker, "share_fills", lambda found: "'test at " in found["cause"],
                             **self.admin)
        self.assertIn("connections", early["title"])
        self.assertTrue(early["since_ms"])
        wait_for(lambda: self.is_served() or self.broker.connections() < self.LIMIT, equals=False)
        full = wait_problem(self.broker, "share_fills", lambda found: "100 %" in found["title"],
                            **self.admin)
        refused = wait_problem(self.broker, "login_refused", **self.admin)
        for each in full["commands"] + refused["commands"]:
            told = self.broker.lnc(*shlex.split(each["command"])[1:], **self.admin)
            self.assertEqual(told.code, 0, told)
        self.assertRegex(self.broker.lnc("client", "list", **self.admin).text, r"(?m)^test ")
        self.assertNotIn("test at", self.broker.lnc("--json", "cluster", "health").text)

    def test_clients_without_a_login_cannot_keep_the_reserve(self):
        for _ in range(self.LIMIT):
            self.connect()
        self.broker.wait_metric("lance_connection_saturation_ratio", 1)
        with self.assertRaises((lwp.Closed, ConnectionError)):
            self.greet("checkout")
        working = self.broker.client()
        self.addCleanup(working.close)
        self.assertTrue(auth_test.authenticate(working, self.token)[0])
        working.command(HELLO, json.dumps({"client": "lnc/0.5.0"}).encode())
        for _ in range(2 * RESERVE):
            self.greet("lnc")
        for _ in range(2 * RESERVE):
            self.connect()
        found = wait_problem(self.broker, "share_fills", lambda found: "no request" in found["cause"],
                             **self.admin)
        self.assertIn("127.0.0.1", found["cause"])
        working.keepalive()
        wait_for(self.broker.connections, lambda count: count <= self.LIMIT + RESERVE)


class ProducerStorm(harness.Test):
    SETTING = "lance.producer.id.expiration.ms"

    def write(self, producer, topic="t"):
        """Returns the error and the offset of the producer's first batch."""
        told = raw.ask(self.broker.address(), 0, 8, produce_body([(0, batch(b"x", producer))], topic=topic))
        assert told.take("i") == (1,) and told.text()
        return told.take("iihq")[2:]

    def test_the_printed_command_lets_a_new_producer_write(self):
        self.broker = harness.Broker(config=harness.SMALL_SEGMENTS + '[node]\nmemory_bytes = "64MiB"\n')
        self.addCleanup(self.broker.kill)
        self.broker.start()
        for topic in ("t", "other"):
            self.assertEqual(self.broker.lnc("topic", "create", topic).code, 0)
        self.assertEqual(self.write(7, "other"), (0, 0))
        for first in range(1, 20_000, 1000):
            produce(self.broker, [(0, batch(b"x", each)) for each in range(first, first + 1000)])
        self.assertEqual(self.write(10**9)[0], POLICY_VIOLATION)
        self.assertEqual(self.write(1), (0, 0))  # Without the command no retry is stored twice.
        wait_problem(self.broker, "share_fills")
        self.assertEqual(self.write(10**9)[0], POLICY_VIOLATION)
        problem = wait_problem(self.broker, "share_fills", lambda found: len(found["commands"]) == 2
                               and found["clients"]["names"] == ["127.0.0.1"])
        proposed = problem["commands"][1]
        self.assertIn("stored twice", proposed["label"])
        self.assertEqual(proposed["command"], f"lnc topic set t --setting {self.SETTING}=60000")
        told = self.broker.lnc(*shlex.split(proposed["command"])[1:])
        self.assertEqual(told.code, 0, told)
        self.assertIn("may be stored twice", told.errors)
        for value, accepted in ((999, False), (3_600_001, False), (1000, True)):  # a second, to be quick
            told = self.broker.lnc("topic", "set", "t", "--setting", f"{self.SETTING}={value}")
            self.assertEqual(told.code == 0, accepted, told)
        wait_for(lambda: self.write(10**9)[0], equals=0, seconds=WAIT_SECONDS, every=0.2)
        wait_for(lambda: self.broker.metrics().value("lance_client_state_saturation_ratio", kind="producers"),
                 lambda fill: fill < 0.6, seconds=WAIT_SECONDS, every=0.2)
        self.assertEqual(self.write(7, "other"), (0, 0))

        self.broker.kill()  # The setting also holds for a partition that is opened with it.
        self.broker.start()
        for first in range(20_001, 40_000, 1000):
            produce(self.broker, [(0, batch(b"x", each)) for each in range(first, first + 1000)])
        wait_for(lambda: self.write(10**9 + 1)[0], equals=0, seconds=WAIT_SECONDS, every=0.2)


if __name__ == "__main__":
    harness.main()
