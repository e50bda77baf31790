"""`./dev containers` runs these tests of the image inside engine.sh."""

import os
import re
import subprocess
from pathlib import Path

from tests.containers import java_libraries
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

HERE = Path(__file__).resolve().parent


class Engine(harness.Test):
    def setUp(self):
        # The clean-up removes all containers, so it must never reach a developer's own engine.
        self.assertIn("/lance-engine-", os.environ.get("DOCKER_CONFIG", ""), "run ./dev containers")
        self.addCleanup(self.shell, "docker ps -aq | xargs -r docker rm -f; docker volume prune -f")

    def shell(self, command, code=0):
        done = subprocess.run(["bash", "-ec", command], capture_output=True, text=True, timeout=240,
                              check=False)
        self.assertEqual(done.returncode, code, done)
        return done.stderr if code else done.stdout

    def start(self, options, arguments=""):
        node = self.shell(f"docker run -d {options} lance:test {arguments}").strip()
        status = "{{.State.Status}}/{{.State.Health.Status}}"
        wait_for(lambda: self.shell(f"docker inspect -f {status} {node}; docker logs {node} 2>&1"),
                 lambda text: text.startswith("running/healthy"))
        return node

    def round_trip(self, server):
        self.shell(f"echo hello | kcat -b {server} -P -t orders")
        self.assertEqual(self.shell(f"kcat -b {server} -X auto.offset.reset=earliest -c 1 -G g orders"),
                         "hello\n")


class Start(Engine):
    def test_without_arguments_it_serves_9092_and_the_console_and_stops_cleanly(self):
        node = self.start("-p 9092:9092 -p 8080:8080 -e KAFKA_PORT=tcp://127.0.0.1:1")
        self.round_trip("localhost:9092")
        self.shell("curl -fsSL localhost:8080/")
        self.shell(f"docker exec {node} sh -c 'nc -z localhost 9092 && lnc topic list | grep orders'")
        self.assertEqual(self.shell(f"docker stop {node} >&2; docker wait {node}"), "0\n")

    def test_its_own_settings_open_no_further_port(self):
        for options, arguments in (("-e LANCE_NETWORK_BIND=0.0.0.0:2000", ""),
                                   ("", "--listen 0.0.0.0:1992 --http 127.0.0.1:81")):
            node = self.start(f"{options} -e KAFKA_PORT=tcp://127.0.0.1:9092", arguments)
            self.shell(f"docker exec {node} lnc topic list")
            self.shell(f"docker exec {node} sh -c 'nc -z $(hostname -i) 9092 8080'", 1)

    def test_a_mounted_file_configures_the_node(self):
        file = Path(harness.temp_dir()) / "server.properties"
        file.write_text("listeners=PLAINTEXT://:9090\nadvertised.listeners=PLAINTEXT://localhost:9090")
        self.start(f"-p 9090:9090 -v {file}:/mnt/shared/config/server.properties")
        self.round_trip("localhost:9090")


class Volumes(Engine):
    def test_records_survive_a_new_container_of_any_user(self):
        for number, mount in enumerate((
                "/var/lib/lance", "/var/lib/kafka/data", "/bitnami", "/bitnami/kafka", "/kafka",
                "/tmp/kraft-combined-logs -e KAFKA_LOG_DIRS=/tmp/kraft-combined-logs")):
            options = f"--read-only --user {1000 + number} -v data-{number}:{mount}"
            node = self.start(options)
            self.shell(f"docker exec {node} lnc produce -t a --data kept; docker rm -f {node}")
            self.assertEqual(self.shell(f"docker exec {self.start(options)} lnc consume -t a"), "kept\n")

    def test_a_node_with_its_own_settings_finds_the_volume_too(self):
        for number, (options, arguments) in enumerate((("-e LANCE_KAFKA_BIND=0.0.0.0:9092", ""),
                                                       ("", "--listen 0.0.0.0:1992"))):
            for command in ("produce -t a --data kept", "consume -t a"):
                node = self.start(f"{options} -v data-{number}:/var/lib/kafka/data", arguments)
                output = self.shell(f"docker exec {node} lnc {command}; docker rm -f {node} >&2")
            self.assertEqual(output, "kept\n")

    def test_a_volume_keeps_its_records_at_another_mount_path(self):
        for number, mounts in enumerate((("/var/lib/kafka/data", "/var/lib/lance"), ("/bitnami", "/var/lib/kafka/data"))):
            for mount, command in zip(mounts, ("produce -t a --data kept", "consume -t a"), strict=True):
                node = self.start(f"-v data-{number}:{mount}")
                output = self.shell(f"docker exec {node} lnc {command}; docker rm -f {node} >&2")
            self.assertEqual(output, "kept\n")

    def test_a_volume_that_is_added_later_hides_no_records(self):
        first = self.start("")
        self.shell(f"docker exec {first} lnc produce -t a --data kept; docker stop {first}")
        options = f"--volumes-from {first} -v data:/var/lib/lance"
        refusal = self.shell(f"docker run --name second {options} lance:test", 2)
        command = re.search(r"run: (docker run .*?)\. To start", refusal)[1]
        self.shell(command.replace("CONTAINER IMAGE", "second lance:test"))
        self.assertEqual(self.shell(f"docker exec {self.start(options)} lnc consume -t a"), "kept\n")

    def test_a_volume_of_another_user_stops_the_start(self):
        self.assertIn("chown -R 1992:1992",
                      self.shell(f"docker run -v {harness.temp_dir()}:/bitnami/kafka lance:test", 2))

    def test_data_of_kafka_stops_the_start_and_stays_untouched(self):
        for mount, folder in (("/var/lib/kafka", "data"), ("/kafka", "kafka-logs-1f2e")):
            logs = Path(harness.temp_dir()) / folder
            logs.mkdir()
            (logs / "meta.properties").write_text("version=1\n")
            self.assertIn("Kafka", self.shell(f"docker run -u 0 -v {logs.parent}:{mount} lance:test", 2))
            self.assertEqual(sorted(logs.parent.rglob("*")), [logs, logs / "meta.properties"])


class Compose(Engine):
    def up(self, name):
        compose = f"LANCE_IMAGE=lance:test docker compose -f {HERE}/../../k8s/compose/{name}.yaml"
        self.addCleanup(self.shell, f"{compose} down")
        self.shell(f"{compose} up --wait --wait-timeout 120 || {{ {compose} logs; exit 1; }}")
        return compose

    def test_one_node_and_an_init_container(self):
        self.up("one-node")
        self.round_trip("localhost:9092")
        self.assertEqual(self.shell(
            "docker run --network compose_default lance:test bash -ec '"
            "cub kafka-ready -b kafka:19092 1 30; "
            "kafka-topics --bootstrap-server kafka:19092 --create --topic a >&2; "
            "/opt/kafka/bin/kafka-topics.sh --bootstrap-server kafka:19092 --list'"), "a\norders\n")

    def test_records_without_a_volume_survive_a_changed_variable(self):
        file = Path(harness.temp_dir()) / "compose.yaml"
        compose = f"docker compose -p plain -f {file}"
        self.addCleanup(self.shell, f"{compose} down -v")
        for hours, command in ((1, "produce -t a --data kept"), (2, "consume -t a")):
            file.write_text("services: {kafka: {image: 'lance:test', environment: "
                            f"{{KAFKA_LOG_DIRS: /var/lib/kafka/data, KAFKA_LOG_RETENTION_HOURS: {hours}}}}}}}")
            output = self.shell(f"{compose} up --wait >&2; {compose} exec -T kafka lnc {command}")
        self.assertEqual(output, "kept\n")

    def test_lnc_reaches_a_node_without_a_majority(self):
        compose = f"LANCE_IMAGE=lance:test docker compose -f {HERE}/../../k8s/compose/three-nodes.yaml"
        self.addCleanup(self.shell, f"{compose} down")
        self.shell(f"{compose} up -d kafka-3")
        wait_for(lambda: self.shell(f"{compose} exec -T kafka-3 lnc cluster status 2>&1 || true"),
                 lambda text: "node 3" in text)

    def test_three_nodes_survive_the_loss_of_one(self):
        compose = self.up("three-nodes")
        self.shell(f"{compose} exec -T kafka-2 cub kafka-ready -b kafka-3:19092 3 30")
        self.shell(f"{compose} stop kafka-1")
        self.round_trip("localhost:9093")


class Testcontainers(Engine):
    def test_the_modules_for_java(self):
        # The start-up checks of Testcontainers would pull an image.
        self.assertEqual(self.shell(f"TESTCONTAINERS_CHECKS_DISABLE=true java -Duser.home=$DOCKER_CONFIG "
                                    f"-cp '{java_libraries.PLACE}/*' {HERE}/RoundTrip.java"),
                         "hello\nhello\n")

    def test_a_script_that_edits_the_steps_of_confluent_as_in_go_and_python(self):
        node = self.start("-w /etc/confluent/docker -e KAFKA_LISTENERS=PLAINTEXT://:9093", """sh -ec '
            export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://$(hostname -i | cut -d" " -f1):9093
            . ./bash-config; sed -i /ZOOKEEPER/d configure; echo >ensure
            echo "kafka-storage format -t $(kafka-storage random-uuid)" >>configure
            ./configure; ./launch'""")
        self.assertIn("Kafka Server started", self.shell(f"docker logs {node}"))


if __name__ == "__main__":
    harness.main()
