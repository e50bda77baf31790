"""Named listeners: each gives its own addresses, and accepts no less than its protocol."""

import json
import ssl
import subprocess
from pathlib import Path

from tests.console.api import Api
from tests.system.lib import certificates, clusters, harness, lwp
from tests.system.lib.waiting import wait_for

HELLO = 0x30
PLAIN = ("sasl.mechanism=PLAIN", "sasl.username=ann", "sasl.password=sesame")


def address_of(node, name):
    return next(each["address"] for each in node.ready["listeners"] if each["name"] == name)


def connect(address):
    host, port = address.split(":")
    return lwp.Client((host, int(port)))


def console_of(node, root, certificate):
    context = ssl.create_default_context(cafile=f"{root}/ca.crt")
    context.load_cert_chain(f"{root}/{certificate}.crt", f"{root}/{certificate}.key")
    return Api(node, tls=context)


def brokers_at(address, *settings, seconds=20, topic=None):
    """Returns the addresses in a Metadata response, or None if the client gets none."""
    done = subprocess.run(["kcat", "-LJ", "-m", str(seconds), "-b", address, *(("-t", topic) if topic else ()),
                           *(f"-X{each}" for each in settings)], capture_output=True, check=False)
    return None if done.returncode else {each["name"] for each in json.loads(done.stdout)["brokers"]}


class Addresses(harness.Test):
    def test_clients_of_both_protocols_stay_on_their_listener(self):
        def listeners(number):
            names = ("OUTSIDE", "ONLY_HERE") if number == 1 else ("OUTSIDE",)
            return {"env": {f"LANCE_LISTENER_{name}_BIND": "127.0.0.1:0" for name in names}}

        with clusters.Cluster(each=listeners) as cluster:
            self.assertEqual(cluster[1].lnc("topic", "create", "t", "--partitions=6").code, 0)
            cluster.restart([3])  # Its listener gets another port.
            for name in ("CLIENTS", "OUTSIDE"):
                expected = {node.number: address_of(node, name) for node in cluster}
                for address in expected.values():
                    self.check_addresses(address, expected)

            # The one node with this listener forwards to the leaders.
            only = address_of(cluster[1], "ONLY_HERE")
            self.assertEqual(brokers_at(only), {only})
            for partition in range(6):
                subprocess.run(["kcat", "-P", "-b", only, "-t", "t", "-p", str(partition)],
                               input=b"line\n", check=True, timeout=60)
            self.assertEqual(harness.lnc("consume", "--topic", "t", server=only).lines(), ["line"] * 6)

    def check_addresses(self, address, expected):
        def ask(*words):
            return harness.lnc("--json", *words, server=address).json_lines()[0]

        wait_for(lambda: brokers_at(address), lambda seen: seen == set(expected.values()))
        nodes = ask("cluster", "status")["cluster"]["nodes"]
        self.assertEqual({each["id"]: each["client"] for each in nodes},
                         expected)
        partitions = wait_for(lambda: ask("topic", "describe", "t")["partitions"],
                              lambda rows: all("leader" in each for each in rows))
        for each in partitions:
            self.assertEqual(each["leader_address"], expected[each["leader"]])
        hello = json.dumps({"client": "test", "features": [],
                            "logs": [each["log_id"] for each in partitions]}).encode()
        with connect(address) as client:
            for each in wait_for(lambda: client.command(HELLO, hello).json().get("leaders")):
                self.assertEqual(each["address"], expected[each["node"]])

    def test_a_node_that_starts_gives_no_address_of_a_node_that_is_down(self):
        cluster = clusters.Cluster(each=lambda _: {"env": {"LANCE_LISTENER_OUTSIDE_BIND": "127.0.0.1:0"}})
        # The table of nodes has this address, but it is not that of the listener CLIENTS.
        cluster[3].env |= {"LANCE_NETWORK_BIND": "", "LANCE_LISTENER_INSIDE_BIND": cluster[3].server}
        with cluster:
            self.assertEqual(cluster[1].lnc("topic", "create", "t", "--partitions=3").code, 0)
            cluster.kill([3])
            cluster.restart([1])
            for name in ("CLIENTS", "OUTSIDE"):
                expected = {number: address_of(cluster[number], name) for number in (1, 2)}

                def listed(known=expected):
                    seen = brokers_at(known[1], topic="t") or set()
                    self.assertLessEqual(seen, set(known.values()))
                    return seen

                wait_for(listed, equals=set(expected.values()))
                told = wait_for(
                    lambda at=expected[1]: harness.lnc("--json", "cluster", "status", server=at).json_lines(),
                    lambda lines: lines and lines[0].get("cluster"))
                self.assertEqual({each["id"]: each["client"] for each in told[0]["cluster"]["nodes"]},
                                 expected | {3: ""})

    def test_a_listener_with_alone_shows_one_broker_that_serves_all_partitions(self):
        address = f"127.0.0.1:{clusters.free_ports(1)[0]}"
        cluster = clusters.Cluster(each=lambda _: {"env": {"LANCE_LISTENER_ONE_BIND": "127.0.0.1:0"}})
        cluster[2].env |= {"LANCE_LISTENER_ONE_BIND": address, "LANCE_LISTENER_ONE_ALONE": "true",
                           "LANCE_LISTENER_ONE_ADVERTISED": address}
        with cluster:
            self.assertEqual(cluster[1].lnc("topic", "create", "t", "--partitions=3").code, 0)
            wait_for(lambda: brokers_at(cluster[2].server), equals={node.server for node in cluster})
            self.assertEqual(brokers_at(address), {address})
            for partition in range(3):
                subprocess.run(["kcat", "-P", "-b", address, "-t", "t", "-p", str(partition)],
                               input=b"line\n", check=True, timeout=60)
            self.assertEqual(cluster[1].lnc("consume", "--topic", "t").lines(), ["line"] * 3)

    def test_a_node_on_all_addresses_advertises_its_host_among_the_peers(self):
        hosts = ["127.0.0.2", "127.0.0.3", "127.0.0.4"]
        ports = clusters.free_ports(3)
        with clusters.Cluster(hosts=hosts, each=lambda number: {
                "env": {"LANCE_LISTENER_ALL_BIND": f"0.0.0.0:{ports[number - 1]}"}}):
            expected = {f"{host}:{port}" for host, port in zip(hosts, ports, strict=True)}
            wait_for(lambda: brokers_at(f"127.0.0.1:{ports[0]}"), lambda seen: seen == expected)


class Protocols(harness.Test):
    """Clients without a login may do everything here, so only the listeners stop them."""

    @classmethod
    def setUpClass(cls):
        root = Path(harness.temp_dir())
        made = certificates.Certificates(str(root))
        authority = made.authority("ca")
        for name in ("server", "client"):
            made.make(name, authority)
        (root / "jaas").write_text("KafkaServer { org.apache.kafka.common.security.plain."
                                   'PlainLoginModule required user_ann="sesame"; };')
        sasl = f'mechanisms = ["PLAIN"]\njaas_file = "{root}/jaas"\n'
        tls = f'cert = "{root}/server.crt"\nkey = "{root}/server.key"\nca = "{root}/ca.crt"\n'
        tables = {"PLAINTEXT": "", "SASL_PLAINTEXT": sasl, "SASL_SSL": sasl + tls,
                  "SSL": tls + 'client_auth = "required"\n'}
        cls.node = harness.Broker(
            '[auth]\nenabled = true\nauthorizer = "none"\n' + "".join(
                f'[listener.{name}]\nbind = "127.0.0.1:0"\n{keys}' for name, keys in tables.items()),
            addresses=False, args=["--http", "127.0.0.1:0", "--metrics", "127.0.0.1:0"]).start()
        cls.addClassCleanup(cls.node.kill)
        cls.trust = f"ssl.ca.location={root}/ca.crt"
        own = (cls.trust, f"ssl.certificate.location={root}/client.crt",
               f"ssl.key.location={root}/client.key")
        cls.clients = {"PLAINTEXT": (), "SASL_PLAINTEXT": PLAIN, "SSL": own, "SASL_SSL": own + PLAIN}

    def test_a_listener_serves_only_clients_of_its_protocol(self):
        self.assertEqual({each["name"] for each in self.node.ready["listeners"]}, set(self.clients))
        for listener in self.clients:
            address = address_of(self.node, listener)
            for protocol, settings in self.clients.items():
                with self.subTest(listener=listener, client=protocol):
                    fits = protocol == listener
                    self.assertEqual(brokers_at(address, f"security.protocol={protocol}", *settings,
                                                seconds=20 if fits else 1),
                                     {address} if fits else None)

    def test_wrong_credentials_are_refused(self):
        for name, settings in (("SASL_PLAINTEXT", (*PLAIN, "sasl.password=other")),
                               ("SASL_PLAINTEXT", (*PLAIN, "sasl.mechanism=SCRAM-SHA-256")),
                               ("SSL", (self.trust,))):
            self.assertIsNone(brokers_at(address_of(self.node, name), f"security.protocol={name}",
                                         *settings, seconds=2), settings)
        self.assert_logged("offers only PLAIN", self.node)
        self.assertNotIn("sesame", self.node.log())

    def test_a_listener_with_its_own_users_and_no_scram_refuses_stored_passwords(self):
        opened, guarded = (address_of(self.node, name) for name in ("PLAINTEXT", "SASL_PLAINTEXT"))
        password = {"LANCE_PASSWORD": "bob-s-secret"}
        told = harness.lnc("user", "set", "bob", "--from", "-", server=opened, stdin=b"bob-s-secret\n")
        self.assertEqual(told.code, 0, told)
        self.assertIsNone(brokers_at(guarded, "security.protocol=SASL_PLAINTEXT", *PLAIN, "sasl.username=bob",
                                     "sasl.password=bob-s-secret", seconds=2))
        self.assertNotEqual(harness.lnc("--user", "bob", "topic", "list", server=guarded, env=password).code, 0)
        self.assert_logged("only its own users", self.node)
        # The console needs a stored user, and operators give it the name that they already have.
        told = harness.lnc("user", "set", "ann", "--from", "-", server=opened, stdin=b"bob-s-secret\n")
        self.assertEqual(told.code, 0, told)
        self.addCleanup(harness.lnc, "user", "remove", "ann", server=opened)
        words = ("--user", "ann", "topic", "list")
        self.assertEqual(harness.lnc(*words, server=guarded, env={"LANCE_PASSWORD": "sesame"}).code, 0)
        self.assertNotEqual(harness.lnc(*words, server=guarded, env=password).code, 0)

    def test_lwp_needs_a_login_on_a_listener_with_sasl(self):
        opened, guarded = (address_of(self.node, name) for name in ("PLAINTEXT", "SASL_PLAINTEXT"))
        with connect(opened) as client:
            client.ingest(b"record")
        with connect(guarded) as client:
            for request in (client.list, client.cluster_status, lambda: client.ingest(b"record"),
                            lambda: client.fetch(0, 0), lambda: client.create("t")):
                with self.assertRaisesRegex(lwp.Refused, "Authentication required"):
                    request()
        words, password = ("--user", "ann", "topic", "list"), {"LANCE_PASSWORD": "sesame"}
        self.assertEqual(harness.lnc(*words, server=guarded, env=password).code, 0)
        self.assertIn("has no SASL", harness.lnc(*words, server=opened, env=password).errors)


class Subjects(harness.Test):
    def test_a_certificate_that_no_rule_maps_is_not_anonymous(self):
        root = harness.temp_dir()
        made = certificates.Certificates(root)
        authority = made.authority("ca")
        for name in ("server", "client", "guest"):
            made.make(name, authority)
        made.make("bare", authority, names=None)  # It would be User:ANONYMOUS, as would "mail".
        made.make("spiffe", authority, names="critical,URI:spiffe://shop/eve", subject="/")
        made.make("mail", authority, names="critical,email:eve@shop.example", subject="/")
        enabled = "[auth]\nenabled = true\nauthorizer = "
        for auth in ("", enabled + '"none"\n', enabled + '"kafka"\nsuper_users = "User:ANONYMOUS;User:client"\n',
                     enabled + '"kafka"\nallow_if_no_acl = true\n'):
            with self.subTest(auth=auth), harness.Broker(
                    f'{auth}[tls]\ncert = "{root}/server.crt"\nkey = "{root}/server.key"\nca = "{root}/ca.crt"\n'
                    "principal_rules = 'RULE:^.*CN=(client).*$/$1/'\n"
                    '[listener.SSL]\nbind = "127.0.0.1:0"\nclient_auth = "required"\n',
                    addresses=False, args=["--http", "127.0.0.1:0", "--metrics", "127.0.0.1:0"]) as node:
                address = address_of(node, "SSL")
                for name in ("client", "guest", "bare", "spiffe", "mail"):
                    is_served = name == "client"
                    told = harness.lnc("--timeout", "20s" if is_served else "2s", "topic", "create", name, server=address, env={
                        "LANCE_TLS_CA": f"{root}/ca.crt", "LANCE_TLS_CERT": f"{root}/{name}.crt",
                        "LANCE_TLS_KEY": f"{root}/{name}.key"})
                    self.assertEqual(told.code == 0, is_served, told)
                    sent = subprocess.run(
                        ["kcat", "-P", "-t", "client", "-b", address, "-Xsecurity.protocol=SSL",
                         f"-Xssl.ca.location={root}/ca.crt", f"-Xssl.certificate.location={root}/{name}.crt",
                         f"-Xssl.key.location={root}/{name}.key",
                         f"-Xmessage.timeout.ms={20_000 if is_served else 2_000}"],
                        input=b"record", capture_output=True, check=False)
                    self.assertEqual(sent.returncode == 0, is_served, sent.stderr)
                    reply = console_of(node, root, name).request("GET", "/api/topics")
                    self.assertEqual(reply.status, 200 if is_served else 401 if auth else 403, reply.body)

    def test_without_rules_a_certificate_needs_no_subject(self):
        root = harness.temp_dir()
        made = certificates.Certificates(root)
        made.make("server", made.authority("ca"))
        made.make("spiffe", "ca", names="critical,URI:spiffe://shop/eve", subject="/")
        with harness.Broker(f'[tls]\ncert = "{root}/server.crt"\nkey = "{root}/server.key"\nca = "{root}/ca.crt"\n'
                            '[listener.SSL]\nbind = "127.0.0.1:0"\nclient_auth = "required"\n',
                            addresses=False, args=["--http", "127.0.0.1:0", "--metrics", "127.0.0.1:0"]) as node:
            told = harness.lnc("topic", "create", "orders", server=address_of(node, "SSL"), env={
                "LANCE_TLS_CA": f"{root}/ca.crt", "LANCE_TLS_CERT": f"{root}/spiffe.crt",
                "LANCE_TLS_KEY": f"{root}/spiffe.key"})
            self.assertEqual(told.code, 0, told)
            self.assertEqual(len(console_of(node, root, "spiffe").get("topics")["topics"]), 1)


if __name__ == "__main__":
    harness.main()
