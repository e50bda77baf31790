"""Nodes start from Kafka's configuration, and serve Kafka's clients as it says."""

import signal
import subprocess
from pathlib import Path

from tests.kafka import tools
from tests.system.lib import certificates, clusters, harness
from tests.system.lib.waiting import wait_for

SECONDS = 30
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
        from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

        file = self.root / "server.properties"
        file.write_text("listeners = \\\r\n  PLAINTEXT://127.0.0.1:0\r\nnum.partitions=5\r\n"
                        "zookeeper.connect=127.0.0.1:2181\r\nlog.retention.hours=1\r\n"
                        "log.retention.bytes=99000000\r\ndelete.topic.enable=false\r\n", "utf-8-sig")
        node = self.node("--kafka-config", str(file), NUM_PARTITIONS=2).start()
        self.assertIsNone(send(client(node)))
        admin = AdminClient(client(node))
        self.assertEqual(len(admin.list_topics(timeout=SECONDS).topics["orders"].partitions), 2)
        admin.create_topics([NewTopic("own", 1, config={"retention.bytes": "-1"})])["own"].result()
        for topic, size in (("orders", "99000000"), ("own", "-1")):
            (described,) = admin.describe_configs([ConfigResource("topic", topic)]).values()
            self.assertEqual(described.result()["retention.bytes"].value, size)
            self.assertEqual(described.result()["retention.ms"].value, "3600000")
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
            (altered,) = alter([ConfigResource("topic", "orders", **change)]).values()
            altered.result()
            (described,) = admin.describe_configs([ConfigResource("topic", "orders")]).values()
            self.assertEqual(described.result()["cleanup.policy"].value, "compact")

    def test_the_authorizer_admits_only_super_users_without_acls(self):
        node = self.node(
            LISTENERS="SASL_PLAINTEXT://127.0.0.1:0", SUPER_USERS="User:admin", **self.sasl,
            AUTHORIZER_CLASS_NAME="org.apache.kafka.metadata.authorizer.StandardAuthorizer").start()
        self.assertIsNone(send(client(node, **login("admin"))))
        self.assertEqual(send(client(node, **login("ann"))), "TOPIC_AUTHORIZATION_FAILED")
        self.assert_hides_password(node)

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
