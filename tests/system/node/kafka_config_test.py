"""Nodes start from Kafka's configuration, and serve Kafka's clients as it says."""

import contextlib
import http.client
import json
import signal
import socket
import ssl
import struct
import subprocess
import time
from pathlib import Path

from tests.kafka import raw, raw_line, tools
from tests.kafka.mirror_sites import Endpoint
from tests.system.lib import certificates, clusters, harness
from tests.system.lib.waiting import wait_for

SECONDS = 30
OF_TOPIC, OF_BROKER, BUILT_IN = 1, 4, 5  # Sources of settings.
PASSWORD = "open-sesame"
JAAS = ("KafkaServer {\r\n org.apache.kafka.common.security.plain.PlainLoginModule required\r\n"
        f' user_admin="{PASSWORD}" user_ann="{PASSWORD}";\r\n}};\r\n')


def client(node, **more):
    return {"bootstrap.servers": node.ready["listeners"][0]["address"], "log_level": 0} | more


def login(user):
    return {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
            "sasl.username": user, "sasl.password": PASSWORD}


def send(settings):
    """Produces one record, and returns the name of its error or None."""
    from confluent_kafka import Producer

    errors = []
    producer = Producer(settings | {"message.timeout.ms": SECONDS * 1000})
    producer.produce("orders", b"value", b"key", on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    return errors[0] and errors[0].name()


def described(node, name, topic="orders"):
    """Returns the value of a topic's setting and the number of its source."""
    from confluent_kafka.admin import AdminClient, ConfigResource

    admin = AdminClient(client(node))
    (result,) = admin.describe_configs([ConfigResource("topic", topic)]).values()
    entry = result.result()[name]
    return entry.value, entry.source


def lnc(node, *words, **options):
    told = harness.lnc(*words, server=client(node)["bootstrap.servers"], **options)
    assert told.code == 0, told
    return told


def restart(node, **variables):
    node.env |= {name: str(value) for name, value in variables.items()}
    node.restart()


def run(node, *words):
    done = subprocess.run([*node.command_line(), *words], env=node.env, text=True, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=SECONDS)
    return done.returncode, done.stdout


class KafkaConfiguration(harness.Test):
    def setUp(self):
        tools.use_python_clients()
        self.root = Path(harness.temp_dir())
        (self.root / "jaas.conf").write_text(JAAS)
        self.sasl = {"OPTS": f"-Xss1m -Djava.security.auth.login.config={self.root}/jaas.conf",
                     "SASL_ENABLED_MECHANISMS": "PLAIN"}

    def node(self, *args, **variables):
        node = harness.Broker(
            addresses=False, env={f"KAFKA_{name}": str(value) for name, value in variables.items()},
            args=["--kafka-env", "--http", "127.0.0.1:0", "--metrics", "127.0.0.1:0", *args])
        self.addCleanup(node.kill)
        return node

    def assert_hides_password(self, node):
        code, printed = run(node, "--print-config")
        self.assertEqual(code, 0, printed)
        self.assertNotIn(PASSWORD, printed + run(node, "--check")[1] + node.log())

    def test_topics_get_the_defaults_of_file_and_variables(self):
        from confluent_kafka import KafkaException
        from confluent_kafka.admin import AdminClient, NewTopic

        file = self.root / "server.properties"
        file.write_text("listeners = \\\r\n  PLAINTEXT://127.0.0.1:0\r\nnum.partitions=5\r\n"
                        "zookeeper.connect=127.0.0.1:2181\r\nlog.retention.hours=1\r\n"
                        "log.retention.bytes=99000000\r\ndelete.topic.enable=false\r\n", "utf-8-sig")
        node = self.node("--kafka-config", str(file), NUM_PARTITIONS=2).start()
        self.assertIsNone(send(client(node)))
        admin = AdminClient(client(node))
        self.assertEqual(len(admin.list_topics(timeout=SECONDS).topics["orders"].partitions), 2)
        admin.create_topics([NewTopic("own", 1, config={"retention.bytes": "-1"})])["own"].result()
        for topic, size in (("orders", ("99000000", OF_BROKER)), ("own", ("-1", OF_TOPIC))):
            self.assertEqual(described(node, "retention.bytes", topic), size)
            self.assertEqual(described(node, "retention.ms", topic), ("3600000", OF_BROKER))
            self.assertEqual(described(node, "cleanup.policy", topic), ("delete", BUILT_IN))
        with self.assertRaisesRegex(KafkaException, "TOPIC_DELETION_DISABLED"):
            admin.delete_topics(["orders"])["orders"].result()
        self.assertEqual(node.log().count("zookeeper.connect"), 1)

        file.write_text("listeners=PLAINTEXT://127.0.0.1:0\nlog.cleanup.policy=shred\n")
        self.assertEqual(run(node, "--check")[0], 2)
        node.process.send_signal(signal.SIGHUP)
        wait_for(lambda: "kafka.topic_settings" in node.log(), seconds=SECONDS)

    def test_a_removed_setting_returns_to_the_default_of_the_broker(self):
        from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource

        node = self.node(LISTENERS="PLAINTEXT://127.0.0.1:0", LOG_CLEANUP_POLICY="compact").start()
        self.assertIsNone(send(client(node)))
        admin = AdminClient(client(node))
        removal = ConfigEntry("cleanup.policy", None, incremental_operation=AlterConfigOpType.DELETE)
        for alter, change in ((admin.alter_configs, {"set_config": {"max.message.bytes": "9000"}}),
                              (admin.incremental_alter_configs, {"incremental_configs": [removal]})):
            lnc(node, "topic", "set", "orders", "--setting", "cleanup.policy=delete")
            self.assertEqual(described(node, "cleanup.policy"), ("delete", OF_TOPIC))
            (altered,) = alter([ConfigResource("topic", "orders", **change)]).values()
            altered.result()
            self.assertEqual(described(node, "cleanup.policy"), ("compact", OF_BROKER))

    def test_settings_that_a_tool_writes_back_keep_the_built_in_values(self):
        from confluent_kafka.admin import AdminClient, ConfigResource

        node = self.node(LISTENERS="PLAINTEXT://127.0.0.1:0", LOG_CLEANUP_POLICY="compact",
                         LOG_RETENTION_BYTES=1000).start()
        lnc(node, "topic", "create", "orders", "--max-bytes", "0", "--setting", "cleanup.policy=")
        admin = AdminClient(client(node))
        (result,) = admin.describe_configs([ConfigResource("topic", "orders")]).values()
        own = {name: each.value for name, each in result.result().items() if each.source == OF_TOPIC}
        (altered,) = admin.alter_configs(
            [ConfigResource("topic", "orders", set_config=own | {"max.message.bytes": "9000"})]).values()
        altered.result()
        for name, value in (("cleanup.policy", "delete"), ("retention.bytes", "-1"),
                            ("max.message.bytes", "9000")):
            self.assertEqual(described(node, name)[0], value)

    def test_a_restore_ends_the_inheritance_of_an_existing_topic(self):
        source, target = (self.node(LISTENERS="PLAINTEXT://127.0.0.1:0", LOG_RETENTION_HOURS=2,
                                    LOG_RETENTION_BYTES=99000000).start() for _ in range(2))
        self.assertIsNone(send(client(source)))
        lnc(source, "backup", self.root / "saved")
        lnc(target, "topic", "create", "orders")
        lnc(target, "restore", self.root / "saved")
        restart(target, KAFKA_LOG_RETENTION_HOURS=1, KAFKA_LOG_RETENTION_BYTES=1000,
                KAFKA_LOG_CLEANUP_POLICY="compact")
        lnc(target, "topic", "create", "later")  # The controller has now seen the defaults.
        for name, value in (("retention.ms", "7200000"), ("retention.bytes", "99000000"),
                            ("cleanup.policy", "delete")):
            self.assertEqual(described(target, name)[0], value)
        self.assertIn("at-least", lnc(target, "topic", "describe", "orders").text)

    def test_a_raised_default_holds_from_the_start(self):
        node = self.node(LISTENERS="PLAINTEXT://127.0.0.1:0", LOG_RETENTION_MS=-1,
                         LOG_RETENTION_CHECK_INTERVAL_MS=1000).start()
        self.assertIsNone(send(client(node)))
        lnc(node, "produce", "--topic", "own", "--data", "value")
        restart(node, KAFKA_LOG_RETENTION_MS=1000, LANCE_RETENTION_GRACE_S=3600)
        wait_for(lambda: described(node, "retention.ms"), equals=("1000", OF_BROKER))
        lnc(node, "topic", "set", "own", "--max-age", "1s")

        restart(node, KAFKA_LOG_RETENTION_MS=3600000, LANCE_RETENTION_GRACE_S=0)
        wait_for(lambda: lnc(node, "consume", "--topic", "own").lines(), equals=[])
        self.assertEqual(len(lnc(node, "consume", "--topic", "orders").lines()), 1)
        self.assertEqual(described(node, "retention.ms"), ("3600000", OF_BROKER))
        self.assertEqual(described(node, "retention.ms", "own"), ("1000", OF_TOPIC))

        restart(node, KAFKA_LOG_RETENTION_MS=1000)
        wait_for(lambda: lnc(node, "consume", "--topic", "orders").lines(), equals=[])

    def test_lnc_creates_topics_with_the_defaults_and_copies_keep_their_values(self):
        source = self.node(LISTENERS="PLAINTEXT://127.0.0.1:0", NUM_PARTITIONS=2,
                           LOG_RETENTION_HOURS=2).start()
        made = lnc(source, "--json", "topic", "create", "orders").json_lines()[0]
        self.assertEqual((made["partitions"], made["max_age_secs"]), (2, 7200))
        self.assertIn("inherited", lnc(source, "topic", "describe", "orders").text)
        lnc(source, "backup", self.root / "saved")
        exported = lnc(source, "apply", "--export").out

        target = self.node(LISTENERS="PLAINTEXT://127.0.0.1:0", LOG_RETENTION_HOURS=1).start()
        lnc(target, "restore", self.root / "saved")
        lnc(target, "apply", "-", stdin=exported.replace(b"orders", b"applied"))
        lnc(source, "apply", "-", stdin=exported)
        for node, topic in ((target, "orders"), (target, "applied"), (source, "orders")):
            self.assertEqual(described(node, "retention.ms", topic), ("7200000", OF_TOPIC))
        lnc(target, "topic", "set", "orders", "--setting", "retention.ms=inherit")
        self.assertEqual(described(target, "retention.ms"), ("3600000", OF_BROKER))

    def test_without_the_key_a_topic_keeps_the_retention_of_its_creation(self):
        node = harness.Broker(env={"LANCE_KAFKA_NUM_PARTITIONS": "2"}).start()
        self.addCleanup(node.kill)
        self.assertIsNone(send(client(node)))
        made = lnc(node, "--json", "topic", "create", "plain").json_lines()[0]
        self.assertEqual((made["partitions"], made.get("max_age_secs")), (1, None))
        for inherits in ("false", "true"):
            restart(node, LANCE_KAFKA_RETENTION_S=1, LANCE_KAFKA_INHERIT_DEFAULTS=inherits)
            lnc(node, "topic", "create", inherits)  # The controller has now seen the defaults.
            self.assertEqual(described(node, "retention.ms"), ("604800000", OF_TOPIC))

    def test_the_authorizer_admits_only_super_users_without_acls(self):
        node = self.node(
            LISTENERS="SASL_PLAINTEXT://127.0.0.1:0", SUPER_USERS="User:admin", **self.sasl,
            AUTHORIZER_CLASS_NAME="org.apache.kafka.metadata.authorizer.StandardAuthorizer").start()
        self.assertIsNone(send(client(node, **login("admin"))))
        self.assertEqual(send(client(node, **login("ann"))), "TOPIC_AUTHORIZATION_FAILED")
        self.assert_hides_password(node)

    def test_only_the_password_of_the_offered_scram_mechanism_logs_in(self):
        from confluent_kafka.admin import AdminClient, ScramCredentialInfo, ScramMechanism, UserScramCredentialUpsertion

        node = self.node(LISTENERS="SASL_PLAINTEXT://127.0.0.1:0",
                         **self.sasl | {"SASL_ENABLED_MECHANISMS": "PLAIN,SCRAM-SHA-512"}).start()
        lnc(node, "--user", "admin", "user", "set", "bob", "--from", "-", stdin=b"old\n",
            env={"LANCE_PASSWORD": PASSWORD})
        admin = AdminClient(client(node, **login("admin")))
        change = UserScramCredentialUpsertion("bob", ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096), b"new")
        admin.alter_user_scram_credentials([change])["bob"].result(SECONDS)
        host, port = client(node)["bootstrap.servers"].split(":")

        def by_lnc(password):
            return harness.lnc("--user", "bob", "topic", "list", server=f"{host}:{port}",
                               env={"LANCE_PASSWORD": password}).code == 0

        def by_plain(password):
            with contextlib.closing(raw_line.Line((host, int(port)))) as line:
                return line.log_in_plainly("bob", password)

        def by_console(password):
            def status():
                with contextlib.closing(http.client.HTTPConnection(*node.address("http"), timeout=SECONDS)) as page:
                    page.request("POST", "/api/login", json.dumps({"user": "bob", "password": password}),
                                 {"Content-Type": "application/json"})
                    return page.getresponse().status

            return wait_for(status, lambda code: code != http.HTTPStatus.TOO_MANY_REQUESTS) == http.HTTPStatus.OK

        wait_for(lambda: by_lnc("new"))
        for log_in in (by_lnc, by_plain, by_console):
            self.assertEqual([log_in("new"), log_in("old")], [True, False], log_in.__name__)

    def test_a_starting_node_rejects_a_certificate_that_no_rule_maps(self):
        made = certificates.Certificates(str(self.root))
        made.make("node", made.authority("ca"))
        made.make("stranger", "ca", names=None)
        (self.root / "node.pem").write_text(
            (self.root / "node.key").read_text() + (self.root / "node.crt").read_text())
        port, *peers = clusters.free_ports(4)
        self.node(
            NODE_ID=1, PROCESS_ROLES="broker,controller", CONTROLLER_LISTENER_NAMES="CONTROLLER",
            CONTROLLER_QUORUM_VOTERS=",".join(f"{at}@127.0.0.1:{each}" for at, each in enumerate(peers, 1)),
            LISTENERS=f"SSL://127.0.0.1:{port},CONTROLLER://127.0.0.1:{peers[0]}", INTER_BROKER_LISTENER_NAME="SSL",
            LISTENER_SECURITY_PROTOCOL_MAP="SSL:SSL,CONTROLLER:SSL", SSL_CLIENT_AUTH="required",
            SSL_KEYSTORE_LOCATION=self.root / "node.pem", SSL_TRUSTSTORE_LOCATION=made.path("ca.crt"),
            SSL_PRINCIPAL_MAPPING_RULES="RULE:^CN=(node)$/$1/").launch()

        def create():
            return harness.lnc("--tls-ca", made.path("ca.crt"), "--tls-cert", made.path("stranger.crt"), "--tls-key",
                               made.path("stranger.key"), "--timeout", "2s", "topic", "create", "orders",
                               server=f"127.0.0.1:{port}").errors

        wait_for(create, lambda errors: "closed the connection" in errors)  # It does not wait for the other nodes.

    def start_three(self, protocols, **variables):
        ports = dict(enumerate(clusters.free_ports(3), 1))
        voters = ",".join(f"{number}@127.0.0.1:{port}" for number, port in ports.items())
        nodes = [self.node(NODE_ID=number, PROCESS_ROLES="broker,controller",
                           CONTROLLER_QUORUM_VOTERS=voters, CONTROLLER_LISTENER_NAMES="CONTROLLER",
                           LISTENERS=f"INSIDE://127.0.0.1:0,CONTROLLER://127.0.0.1:{port}",
                           LISTENER_SECURITY_PROTOCOL_MAP=protocols,
                           INTER_BROKER_LISTENER_NAME="INSIDE", **variables).launch()
                 for number, port in ports.items()]
        return [node.wait_ready() for node in nodes]

    def test_three_nodes_restart_one_by_one_with_a_new_default(self):
        nodes = self.start_three("INSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT", LOG_RETENTION_HOURS=2)
        self.assertIsNone(send(client(nodes[0])))

        def hours(node):
            told = harness.lnc("--json", "topic", "describe", "orders",
                               server=client(node)["bootstrap.servers"])
            return told.code == 0 and told.json_lines()[0]["max_age_secs"] // 3600

        for node, configured, inherited in ((nodes[0], 3, 3), (nodes[1], 3, 3), (nodes[0], 1, 3),
                                            (nodes[1], 1, 2), (nodes[2], 1, 1)):
            restart(node, KAFKA_LOG_RETENTION_HOURS=configured)
            wait_for(lambda: [hours(each) for each in nodes], equals=[inherited] * 3)
        self.assertTrue(any("topic_defaults_differ" in node.log() for node in nodes))

    def test_three_combined_nodes_with_sasl(self):
        from confluent_kafka.admin import AdminClient

        node, _, _ = self.start_three("INSIDE:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
                                      DEFAULT_REPLICATION_FACTOR=1, **self.sasl)
        settings = client(node, **login("ann"))
        self.assertIsNone(send(settings))
        admin = AdminClient(settings)
        listed = wait_for(lambda: admin.list_topics(timeout=SECONDS),
                          lambda seen: len(seen.brokers) == 3 and "orders" in seen.topics,
                          seconds=SECONDS)
        self.assertEqual(len(listed.topics["orders"].partitions[0].replicas), 1)
        self.assertIn("inter-broker login unused", node.log())

    def test_three_combined_nodes_with_pkcs12(self):
        made = certificates.Certificates(str(self.root))
        made.make("server", made.authority("ca"))
        subprocess.run(["openssl", "pkcs12", "-export", "-passout", f"pass:{PASSWORD}", "-in",
                        "server.crt", "-inkey", "server.key", "-out", "key.p12"],
                       cwd=self.root, check=True)
        node, _, _ = self.start_three(
            "INSIDE:SSL,CONTROLLER:PLAINTEXT", SSL_KEYSTORE_LOCATION=self.root / "key.p12",
            SSL_KEYSTORE_PASSWORD=PASSWORD,
            SSL_TRUSTSTORE_CERTIFICATES=(self.root / "ca.crt").read_text().replace("\n", " \\\n"))
        self.assertIsNone(send(client(node) | {"security.protocol": "SSL",
                                               "ssl.ca.location": made.path("ca.crt")}))
        self.assertIn("insecure = false", run(node, "--print-config")[1])
        self.assert_hides_password(node)

    def test_three_nodes_speak_only_the_suite_of_kafkas_list(self):
        made = certificates.Certificates(str(self.root))
        made.make("node", made.authority("ca"))
        (self.root / "node.pem").write_text(
            (self.root / "node.key").read_text() + (self.root / "node.crt").read_text())
        node, _, _ = self.start_three(
            "INSIDE:SSL,CONTROLLER:SSL", SSL_KEYSTORE_LOCATION=self.root / "node.pem",
            SSL_TRUSTSTORE_LOCATION=made.path("ca.crt"),
            SSL_CIPHER_SUITES="TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256")
        settings = client(node) | {"security.protocol": "SSL", "ssl.ca.location": made.path("ca.crt")}
        self.assertIsNone(send(settings))
        host, port = settings["bootstrap.servers"].split(":")
        context = ssl.create_default_context(cafile=made.path("ca.crt"))
        with context.wrap_socket(socket.create_connection((host, int(port))), server_hostname=host) as spoken:
            self.assertEqual(spoken.cipher()[:2], ("ECDHE-ECDSA-CHACHA20-POLY1305", "TLSv1.2"))

    def test_a_node_certificate_without_the_host_stops_only_a_configuration_of_kafka(self):
        made = certificates.Certificates(str(self.root))
        made.make("node", made.authority("ca"), names="DNS:other")
        cure = "issue it with IP:127.0.0.1"
        tls = (f'[tls]\ncert = "{made.path("node.crt")}"\nkey = "{made.path("node.key")}"\n'
               f'ca = "{made.path("ca.crt")}"\n')
        own = clusters.Cluster(more=tls, each=lambda _: {"secure": True})[1]
        self.addCleanup(own.kill)
        code, text = run(own, "--check")
        self.assertEqual((code, cure in text), (0, True), text)
        self.assertIn(cure, " ".join(run(own, "doctor")[1].split()))
        self.assert_logged(f"peer_certificate_rejected .*{cure}", own.launch())
        self.assertTrue(own.running())

        (self.root / "node.pem").write_text(
            (self.root / "node.key").read_text() + (self.root / "node.crt").read_text())
        ports = clusters.free_ports(3)
        node = self.node(
            NODE_ID=0, LISTENERS=f"PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{ports[0]}",
            CONTROLLER_QUORUM_VOTERS=",".join(f"{at}@127.0.0.1:{port}" for at, port in enumerate(ports)),
            LISTENER_SECURITY_PROTOCOL_MAP="CONTROLLER:SSL",
            SSL_KEYSTORE_LOCATION=self.root / "node.pem", SSL_TRUSTSTORE_LOCATION=made.path("ca.crt"))
        for words in (("--check",), ()):
            code, text = run(node, *words)
            self.assertEqual((code, cure in text), (2, True), text)

    def test_the_certificates_in_bitnamis_folder_serve_tls(self):
        folder = self.root / "opt/bitnami/kafka/config/certs"
        folder.mkdir(parents=True)
        made = certificates.Certificates(str(self.root))
        made.make("client", made.authority("ca"))
        made.make("server", "ca")
        for name, file in (("keystore.pem", "server.crt"), ("keystore.key", "server.key"),
                           ("truststore.pem", "ca.crt")):
            (folder / f"kafka.{name}").write_text((self.root / file).read_text())
        node = self.node(CFG_LISTENERS="SSL://127.0.0.1:0", TLS_TYPE="PEM")
        node.wrapper = ["unshare", "-m", "sh", "-c", 'mount --bind "$0" /opt && exec "$@"',
                        str(self.root / "opt")]
        if harness.run(*node.wrapper, node.binary, "--version").code != 0:
            self.skipTest("this user cannot make a mount namespace")
        self.assertIsNone(send(client(node.start()) | {
            "security.protocol": "SSL", "ssl.ca.location": made.path("ca.crt"),
            "ssl.certificate.location": made.path("client.crt"),
            "ssl.key.location": made.path("client.key")}))
        self.assertIn('client_auth = "required"', run(node, "--print-config")[1])

    def test_a_new_group_waits_for_the_initial_rebalance_delay(self):
        node = self.node(LISTENERS="PLAINTEXT://127.0.0.1:0", GROUP_INITIAL_REBALANCE_DELAY_MS=4500)
        clients = Endpoint(client(node.start())["bootstrap.servers"])
        self.addCleanup(clients.disconnect)
        began = time.monotonic()
        clients.join("g", "orders")
        self.assertGreater(time.monotonic() - began, 4.4)  # The default is 3 s.

    def test_a_single_node_accepts_its_first_join(self):
        member_id_required = 79
        host, port = client(self.node(LISTENERS="PLAINTEXT://127.0.0.1:0").start())["bootstrap.servers"].split(":")
        join = (raw.text("first") + struct.pack(">ii", 45_000, 45_000) + raw.text("") + raw.text("consumer") +
                raw.listed([raw.text("range") + struct.pack(">ih", 10, 0) + struct.pack(">ii", 0, 0)]))
        self.assertEqual(raw.ask((host, int(port)), 11, 4, join).take("ih")[1], member_id_required)

    def test_a_directory_of_kafka_stays_untouched(self):
        node = self.node(LISTENERS="PLAINTEXT://127.0.0.1:0")
        directory = Path(node.data_dir)
        directory.mkdir()
        (directory / "meta.properties").write_text("version=1\n")
        before = directory.stat().st_mtime_ns
        for words in ((), ("--check",), ("doctor",)):
            code, text = run(node, *words)
            self.assertEqual(code, 2, text)
            self.assertRegex(text, r"Kafka's\s+data")
        self.assertEqual(directory.stat().st_mtime_ns, before)


if __name__ == "__main__":
    harness.main()
