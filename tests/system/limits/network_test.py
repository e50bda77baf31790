"""Connections to a broker, and what is connected beside them: ports, probes, a log that nobody
reads, clients that vanish, tees, and quotas that several share."""

import fcntl
import http.client
import json
import os
import resource
import socket
import threading
import time

from tests.system.lib import harness, lwp
from tests.system.lib.waiting import wait_for

_PIPE_SIZE = 1031  # F_SETPIPE_SZ
_TCP_REPAIR = 19  # a socket that is closed in this mode says nothing to its peer


def ask(address, text):
    """What the HTTP port answers to these bytes, to its end."""
    with socket.create_connection(address, 30) as connection:
        connection.sendall(text)
        answer = b""
        while part := connection.recv(65536):
            answer += part
        return answer


def zeros(size):
    """So many bytes in a compressed payload of four bytes for each 128 KiB."""
    blocks = b""
    for start in range(0, size, 128 << 10):
        length = min(size - start, 128 << 10)
        last = start + length == size
        blocks += (length << 3 | 1 << 1 | last).to_bytes(3, "little") + b"\0"
    frame = b"\x28\xb5\x2f\xfd\xa0" + size.to_bytes(4, "little") + blocks
    return lwp.envelope(2, size, frame)


class Ports(harness.Test):
    def test_a_second_broker_on_a_port_is_refused(self):
        lanes = harness.SMALL_SEGMENTS + "[lanes]\nnetwork = 3\ningest = 1\nio = 1\n"
        first = harness.Broker(config=lanes)
        self.addCleanup(first.kill)
        first.start()
        for flag, name in (("--listen", "lwp"), ("--http", "http"), ("--metrics", "metrics")):
            addresses = {"--listen": "127.0.0.1:0", "--http": "127.0.0.1:0",
                         "--metrics": "127.0.0.1:0", flag: "%s:%d" % first.address(name)}
            second = harness.Broker(config=lanes, addresses=False,
                                    args=[word for pair in addresses.items() for word in pair])
            self.addCleanup(second.kill)
            with self.assertRaises(harness.StartFailed, msg=flag) as failed:
                second.start()
            self.assertIn("Address already in use", failed.exception.log)
        with first.client() as client:
            client.keepalive()


class Probes(harness.SharedBroker):
    def test_they_are_answered_whatever_else_is_connected(self):
        address = self.broker.address("http")
        silent = [socket.create_connection(address, 30) for _ in range(300)]
        for each in silent[::2]:
            each.sendall(b"GET /health/li")
        for _ in range(3):
            self.assertEqual(self.broker.http("/health/live")[0], 200)
        for each in silent:
            each.close()

    def test_every_form_that_load_balancers_use(self):
        address = self.broker.address("http")
        whole = b"http://%s:%d/health/ready" % (address[0].encode(), address[1])
        for line, end in ((b"GET /health/ready HTTP/1.0", b"\r\n\r\n"),
                          (b"GET /health/ready HTTP/1.0", b"\n\n"),
                          (b"HEAD /health/ready HTTP/1.0", b"\r\n\r\n"),
                          (b"OPTIONS /health/ready HTTP/1.0", b"\r\n\r\n"),
                          (b"OPTIONS / HTTP/1.0", b"\r\n\r\n"),
                          (b"GET /health/ready/ HTTP/1.0", b"\r\n\r\n"),
                          (b"GET /health/ready?x=1 HTTP/1.0", b"\r\n\r\n"),
                          (b"GET " + whole + b" HTTP/1.1", b"\r\nConnection: close\r\n\r\n")):
            request = line + end
            self.assertTrue(ask(address, request).startswith(b"HTTP/1.1 200 "), request)

    def test_a_connection_is_kept_between_probes(self):
        connection = http.client.HTTPConnection(*self.broker.address("http"), timeout=30)
        connection.connect()
        before = connection.sock.getsockname()
        for _ in range(3):
            connection.request("GET", "/health/live")
            reply = connection.getresponse()
            self.assertEqual((reply.status, json.loads(reply.read())), (200, {"status": "alive"}))
            time.sleep(0.7)
        self.assertEqual(connection.sock.getsockname(), before)
        connection.close()

    def test_nothing_is_changed_for_a_web_page(self):
        host = "127.0.0.1:%d" % self.broker.address("http")[1]
        for headers in ({"Host": "evil.example"}, {"Origin": "http://evil.example"},
                        {"Host": "evil.example", "Origin": "http://evil.example"},
                        {"Sec-Fetch-Site": "cross-site"}, {"X-Forwarded-For": "192.0.2.1"}):
            for method, path, body in (("DELETE", "/admin/ready", None),
                                       ("POST", "/admin/config", '{"log.level":"off"}')):
                status, _, text = self.broker.http(path, method, body=body, headers=headers)
                self.assertEqual(status, 403, (headers, path, text))
        headers = {"Host": "evil.example"}
        self.assertEqual(self.broker.http("/health/ready", headers=headers)[0], 200)
        for headers in ({}, {"Host": "localhost"}, {"Origin": "http://" + host}):
            self.assertEqual(self.broker.http("/admin/ready", "POST", headers=headers)[0], 200)


class Unread(harness.Test):
    """Nobody reads the log."""

    def start(self, *words):
        read, write = os.pipe()
        self.addCleanup(os.close, read)
        fcntl.fcntl(write, _PIPE_SIZE, 4096)
        broker = harness.Broker(env={"LANCE_LOG_LEVEL": "debug"})
        broker.before_exec = lambda: (os.dup2(write, 1), os.dup2(write, 2))
        self.addCleanup(broker.kill)
        broker.start()
        os.close(write)
        return broker, read

    def test_the_broker_serves_and_ends(self):
        broker, read = self.start()
        with broker.client(timeout=60) as client:
            for n in range(200):
                client.delete(client.create(f"topic-{n}")["id"])
            client.ingest(b"record", 0)
        self.assertEqual(broker.http("/health/live")[0], 200)
        self.assertEqual(broker.stop(), 0)

    def test_the_log_goes_on_when_it_is_read_again(self):
        broker, read = self.start()
        with broker.client(timeout=60) as client:
            for n in range(100):
                client.create(f"topic-{n}")
        text = []
        reader = threading.Thread(
            target=lambda: text.extend(iter(lambda: os.read(read, 65536), b"")))
        reader.start()
        # A process that ends waits only half a second for its log, so the backlog is read first.
        wait_for(lambda: b"topic-99" in b"".join(text))
        self.assertEqual(broker.stop(), 0)
        reader.join(60)
        self.assertIn(b"event=serving", b"".join(text))
        self.assertIn(b"event=stopped", b"".join(text))


class Vanished(harness.Test):
    def timers(self, broker):
        """What the kernel waits for on the node's connections to clients: 2 is a keepalive."""
        port = "%04X" % broker.address()[1]
        with open("/proc/net/tcp", encoding="ascii") as file:
            rows = [line.split() for line in file.readlines()[1:]]
        return [row[5].split(":")[0] for row in rows
                if row[1].endswith(":" + port) and row[3] == "01"]

    def test_the_kernel_asks_silent_clients_whether_they_are_there(self):
        broker = harness.Broker()
        self.addCleanup(broker.kill)
        broker.start()
        with broker.client() as client:
            client.keepalive()
            wait_for(lambda: self.timers(broker), equals=["02"])

    def test_places_of_vanished_clients_are_free_again(self):
        broker = harness.Broker(config=harness.SMALL_SEGMENTS + "[network]\nmax_connections = 8\n")
        self.addCleanup(broker.kill)
        broker.start()
        crowd = [socket.create_connection(broker.address(), 30) for _ in range(8)]
        try:
            for each in crowd:
                each.setsockopt(socket.IPPROTO_TCP, _TCP_REPAIR, 1)
        except PermissionError:
            self.skipTest("sockets end without a word for administrators only")
        wait_for(lambda: self.full(broker))
        for each in crowd:
            each.close()

        def let_in():
            try:
                with broker.client(timeout=5) as client:
                    client.keepalive()
                    return True
            except (OSError, lwp.ProtocolFault):
                return False

        wait_for(let_in, seconds=100, every=0.5)

    def test_clients_that_are_idle_keep_their_places_in_a_full_node(self):
        broker = harness.Broker(config=harness.SMALL_SEGMENTS + "[network]\nmax_connections = 8\n")
        self.addCleanup(broker.kill)
        broker.start()
        clients = [broker.client() for _ in range(8)]
        clients[0].keepalive()
        wait_for(lambda: self.full(broker))
        time.sleep(12)  # longer than the kernel waits for an answer under pressure
        for client in clients:
            client.keepalive()
            client.close()

    @staticmethod
    def full(broker):
        """One more client asks; whether the node has noticed that it is full."""
        try:
            with broker.client(timeout=1) as client:
                client.keepalive()
        except (OSError, lwp.ProtocolFault):
            pass
        return "connections_full" in broker.log()


class Neighbours(harness.Test):
    def start(self, more):
        broker = harness.Broker(config=harness.SMALL_SEGMENTS + more)
        self.addCleanup(broker.kill)
        return broker.start()

    def test_tees_take_no_place_of_a_client(self):
        broker = self.start("[network]\nmax_connections = 4\n")
        for name in ("a", "b"):
            self.assertEqual(broker.lnc("topic", "create", name, "--partitions", "8").code, 0)
        self.assertEqual(broker.lnc("tee", "create", "a", "--to", "b").code, 0)
        broker.wait_metric("lance_tees", 8)
        clients = [broker.client() for _ in range(4)]
        for client in clients:
            client.keepalive()
            client.close()

    def test_a_tee_without_a_thread_says_so_and_leaves_the_others_alone(self):
        broker = self.start("")
        for name in ("a", "b", "c"):
            self.assertEqual(broker.lnc("topic", "create", name).code, 0)
        self.assertEqual(broker.lnc("tee", "create", "a", "--to", "b").code, 0)
        broker.wait_metric("lance_tees", 1)
        with open(f"/proc/{broker.process.pid}/statm", encoding="ascii") as file:
            size = int(file.read().split()[0]) * resource.getpagesize()
        # No room for another stack.
        before = resource.prlimit(broker.process.pid, resource.RLIMIT_AS,
                                  (size + 4 * harness.MIB, resource.RLIM_INFINITY))
        self.assertEqual(broker.lnc("tee", "create", "a", "--to", "c").code, 0)

        def states():
            rows = broker.lnc("tee", "list", "--json").json_lines()
            return {row["to"]: (row["state"], "thread" in row.get("problem", "")) for row in rows}

        wanted = {"b": ("running", False), "c": ("retrying", True)}
        wait_for(states, equals=wanted, every=0.2)
        resource.prlimit(broker.process.pid, resource.RLIMIT_AS, before)
        wanted["c"] = ("running", False)
        wait_for(states, equals=wanted, every=0.2)

    def test_the_operator_says_where_tees_may_send_to(self):
        broker = self.start('[tee]\ntargets = "collector.example, 10.0.0.0/8"\n')
        broker.lnc("topic", "create", "a")
        done = broker.lnc("tee", "create", "a", "--to", "http://127.0.0.1:9/")
        self.assertNotEqual(done.code, 0)
        self.assertIn("tee.targets", done.errors)
        self.assertEqual(broker.lnc("tee", "list", "--json").json_lines(), [])

    def test_a_quota_counts_what_is_stored(self):
        broker = self.start("[quota]\ningest_bytes_per_s = 524288\n")
        with broker.client(timeout=60) as client:
            topic = client.create("zeros")["id"]
            packed = zeros(8 << 20)
            self.assertLess(len(packed), 1024)
            client.ingest(packed, topic, flags=lwp.BATCH | lwp.COMPRESSED)  # owed for 15 seconds
            self.assertEqual(client.end(topic), 8 << 20)
            self.assert_refused("THROTTLED", client.ingest, b"x", topic)


if __name__ == "__main__":
    harness.main()
