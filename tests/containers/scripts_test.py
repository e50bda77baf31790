"""The tests run the image's scripts without a container, against nodes on 127.0.0.1."""

import os
import subprocess
from pathlib import Path

from tests.system.lib import certificates, harness
from tests.system.lib.waiting import wait_for

SCRIPTS = Path(__file__).resolve().parents[2] / "k8s/image"


class Scripts(harness.Test):
    def setUp(self):
        self.place = Path(harness.temp_dir())
        programs = Path(harness.program("lance")).resolve().parent
        self.environment = {"PATH": f"{self.place}:{SCRIPTS}:{programs}:{os.defpath}",
                            "IMAGE_STATE": str(self.place / "state")}
        for name in ("cub", "kafka-cluster", "kafka-broker-api-versions.sh", "kafka-storage"):
            (self.place / name).symlink_to(SCRIPTS / "kafka-tool")

    def shell(self, command, code=0):
        done = subprocess.run(["bash", "-c", command], env=self.environment, cwd=self.place,
                              capture_output=True, text=True, timeout=100, check=False)
        self.assertEqual(done.returncode, code, done)
        return done.stderr if code else done.stdout


class Wrappers(Scripts):
    def test_topics_get_the_defaults_of_the_node_and_their_own_settings(self):
        with harness.Broker(env={"LANCE_KAFKA_NUM_PARTITIONS": "4"}) as node:
            server = node.ready["lwp"]
            topics = f"kafka-topics --bootstrap-server=PLAINTEXT://{server} "
            self.assertEqual(self.shell(topics + "--list"), "")
            self.shell(topics + "--create --topic b --partitions 2 --replication-factor 1 "
                       "--config retention.ms=99000 --config cleanup.policy=compact,delete")
            self.assertEqual(self.shell(topics + "--create --topic a"), "Created topic a.\n")
            self.assertIn("already exists", self.shell(topics + "--create --topic a", 1))
            self.shell(topics + "--create --if-not-exists --topic a")
            self.assertIn("typo", self.shell(topics + "--create --topic c --config typo=1", 1))
            self.assertIn("does not exist", self.shell(topics + "--describe --topic c", 1))
            self.assertEqual(self.shell(topics + "--list"), "a\nb\n")
            self.assertRegex(self.shell(topics + "--describe"),
                             "(?s)a\tPartitionCount: 4.*b\tPartitionCount: 2\tReplicationFactor: 1"
                             ".*cleanup.policy=compact,delete.*retention.ms=99000")

            self.assertRegex(self.shell(f"kafka-broker-api-versions.sh --bootstrap-server {server}"),
                             r"(?s)\(id: 0 .*Produce\(0\)")
            self.assertRegex(self.shell(f"kafka-cluster cluster-id -b {server}"), r"Cluster ID: \S+")
            self.shell(f"cub kafka-ready -b {server} 1 30")
            self.shell(f"cub kafka-ready -b {server} 2 1", 1)

    def test_wrong_usage_names_the_cure(self):
        for command, cure in {"kafka-topics --delete --topic a": "lnc topic delete",
                              "kafka-topics --list": "--bootstrap-server",
                              "kafka-topics --list --zookeeper localhost": "--bootstrap-server",
                              "kafka-topics --create --partitions 1+1": "takes a number",
                              "kafka-topics --list --command-config none": "cannot read",
                              "kafka-configs --alter --user a --add-config request_percentage=1": "lnc quota",
                              "kafka-storage format --add-scram x": "lnc user"}.items():
            self.assertIn(cure, self.shell(command, 2))

    def test_tls_verifies_the_node_and_shows_a_certificate(self):
        files = certificates.Certificates(str(self.place))
        files.authority("ca")
        files.authority("other")
        files.make("node", "ca")
        self.shell("openssl pkcs12 -export -in node.crt -inkey node.key -out own.p12 -passout pass:p")
        with harness.Broker(env={
                "LANCE_TLS_CERT": files.path("node.crt"), "LANCE_TLS_KEY": files.path("node.key"),
                "LANCE_TLS_CA": files.path("ca.crt"), "LANCE_TLS_REQUIRE_CLIENT_CERT": "1"}) as node:
            for authority, code in (("ca", 0), ("other", 1)):
                (self.place / "client").write_bytes(
                    "\ufeffsecurity.protocol = SSL\r\nssl.truststore.type=PEM\r\n"
                    f"ssl.truststore.location=\\\r\n  {authority}.crt\r\n"
                    "ssl.keystore.location=own.p12\r\nssl.keystore.password=p".encode())
                self.shell("kafka-topics --create --if-not-exists --topic a --command-config client "
                           f"--bootstrap-server {node.ready['lwp']}", code)


class Entrypoint(Scripts):
    def test_arguments_and_own_settings_reach_lance_unchanged(self):
        (self.place / "lance").write_text('#!/bin/sh\necho "[$*]$LANCE_HTTP_BIND" >&2; exit 2\n')
        (self.place / "lance").chmod(0o755)
        for command, expected in {"entrypoint --config=/x": "[--config=/x]\n",
                                  "entrypoint doctor": "[doctor]\n",
                                  "LANCE_AUTH_ENABLED=1 entrypoint": "[]\n",
                                  "LANCE_LISTENER_A_BIND=127.0.0.1:0 entrypoint": "[]\n",
                                  "LANCE_CLUSTER_INSECURE=true entrypoint": "[--kafka-env ",
                                  "LANCE_TLS_PORT=tcp://127.0.0.1:1 entrypoint": "[--kafka-env "}.items():
            self.assertIn(expected, self.shell(command, 2))
        self.assertEqual(self.shell("entrypoint bash -c 'echo init'"), "init\n")

    def start(self, awaited, **variables):
        log = self.place / "log"
        with log.open("w") as output:
            node = subprocess.Popen(SCRIPTS / "entrypoint", stdout=output, stderr=output, env={
                "KAFKA_LISTENERS": "PLAINTEXT://127.0.0.1:0", "LANCE_METRICS_BIND": "127.0.0.1:0",
                "LANCE_HTTP_BIND": "127.0.0.1:0", "KAFKA_LOG_DIRS": str(self.place / "data"),
                **self.environment, **variables})
        self.addCleanup(node.wait)
        self.addCleanup(node.kill)
        wait_for(log.read_text, lambda text: awaited in text)

    def test_a_healthy_node_has_its_topics(self):
        self.start("RECOVERY to RUNNING", KAFKA_CREATE_TOPICS="a:2:1:delete:500,\n b:1:1:compact --config=segment.ms=9000,",
                   KAFKA_LISTENERS="PLAINTEXT://_{HOSTNAME_COMMAND}:0",
                   HOSTNAME_COMMAND="echo 127.0.0.1")
        self.shell("until health; do sleep 0.1; done")
        self.assertRegex(self.shell("kafka-topics --zookeeper localhost --describe"),
                         "(?s)a\tPartitionCount: 2.*b\t.*cleanup.policy=compact.*segment.ms=9000")

    def test_a_listener_on_the_loopback_address_gets_a_notice(self):
        self.start("For clients outside the container, use PLAINTEXT://0.0.0.0:")

    def test_a_certificate_that_the_other_nodes_reject_stops_the_start(self):
        files = certificates.Certificates(str(self.place))
        files.authority("ca")
        files.make("node", "ca", names=None)
        self.environment.update(
            KAFKA_NODE_ID="1", KAFKA_LOG_DIRS="logs",
            KAFKA_CONTROLLER_QUORUM_VOTERS="1@127.0.0.1:1,2@127.0.0.1:2,3@127.0.0.1:3",
            KAFKA_LISTENERS="PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:1",
            KAFKA_LISTENER_SECURITY_PROTOCOL_MAP="CONTROLLER:SSL",
            KAFKA_SSL_KEYSTORE_LOCATION="node.pem", KAFKA_SSL_TRUSTSTORE_LOCATION="ca.crt")
        self.shell("cat node.key node.crt >node.pem")
        self.assertIn("issue it with IP:127.0.0.1", self.shell("entrypoint", 2))

    def test_a_topic_that_cannot_be_created_fails_the_health_check(self):
        self.start("without the topics a", KAFKA_CREATE_TOPICS="a:1:3,b:1:1")
        self.assertIn("KAFKA_CREATE_TOPICS", self.shell("health", 1))

    def test_a_node_with_only_sasl_is_healthy_and_the_wrapper_logs_in(self):
        module = "org.apache.kafka.common.security.plain.PlainLoginModule required"
        self.start("RECOVERY to RUNNING", KAFKA_LISTENERS="IN://127.0.0.1:0",
                   KAFKA_LISTENER_SECURITY_PROTOCOL_MAP="IN:SASL_PLAINTEXT",
                   KAFKA_INTER_BROKER_LISTENER_NAME="IN", KAFKA_SASL_ENABLED_MECHANISMS="PLAIN",
                   KAFKA_LISTENER_NAME_IN_PLAIN_SASL_JAAS_CONFIG=f'{module} user_ann="s3 cret";')
        self.shell("until health; do sleep 0.1; done")
        topics = "kafka-topics --bootstrap-server $(<state/server) --list"
        self.assertIn("--command-config", self.shell(topics, 1))
        for password, code in (("s3 cret", 0), ("mistaken", 1)):
            (self.place / "client").write_text(
                "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
                f'sasl.jaas.config={module} username="ann" password="{password}";\n')
            self.assertNotIn(password, self.shell(topics + " --command-config client", code))

    def test_bitnamis_users_replace_its_generated_file_and_the_wrapper_adds_one_for_scram(self):
        module = "org.apache.kafka.common.security.plain.PlainLoginModule required"
        self.start("RECOVERY to RUNNING", KAFKA_LISTENERS="SASL_PLAINTEXT://127.0.0.1:0",
                   KAFKA_CFG_SASL_ENABLED_MECHANISMS="PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
                   KAFKA_CLIENT_USERS="ann", KAFKA_CLIENT_PASSWORDS="secret",
                   KAFKA_OPTS="-Djava.security.auth.login.config=/opt/bitnami/kafka/config/kafka_jaas.conf")
        (self.place / "client").write_text("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
                                           f'sasl.jaas.config={module} username="ann" password="secret";\n')
        add = ("kafka-configs --bootstrap-server $(<state/server) --command-config client --alter "
               "--entity-type users --entity-name bob --add-config ")
        self.shell(add + "'SCRAM-SHA-256=[iterations=8192,password=o,n e],SCRAM-SHA-512=[password=two]'")
        self.assertIn("iterations", self.shell(add + "'SCRAM-SHA-256=[iterations=1000,password=x]'", 1))
        for bits, password, code in ((256, "o,n e", 0), (512, "two", 0), (512, "three", 1)):
            self.shell("kcat -L -m 3 -b $(<state/server) -X security.protocol=SASL_PLAINTEXT -X sasl.username=bob "
                       f"-X sasl.mechanism=SCRAM-SHA-{bits} -X 'sasl.password={password}'", code)


if __name__ == "__main__":
    harness.main()
