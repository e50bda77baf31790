"""The functional suites of sarama and kafka-go, on brokers with the settings of their compose files.

Both suites have fixed ports such as 9092, and delete topics there. So each runs with its brokers in
a network namespace of its own, in which run() starts this module as a program.
"""

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

from tests import ROOT
from tests.k8s import confined
from tests.kafka import compose_nodes, suites, tools
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

SARAMA = "github.com/IBM/sarama@v1.63.0"
TOXIPROXY = "github.com/Shopify/toxiproxy/v2/cmd/server@v2.13.0"
KAFKA_GO = "github.com/segmentio/kafka-go@v0.4.51"
KAFKA_GO_PACKAGES = (".", "compress", "sasl", "topics")  # The other packages use no broker.
SKIPPED_SUBTESTS = (
    # These two expect that the Metadata request which creates a topic does not return it yet.
    "^TestConn$/^test_delete_topics",
    # These three dereference nil in their own helper, with any broker.
    "^TestReaderConsumerGroup$/(verify_offset_committed|commits_on_close)",
    # This one expects two readers to get equal shares of three partitions.
    "^TestReaderConsumerGroup$/^consumer_group_rebalance$",
)
TOXIPROXY_PORT = 8474
SUITE_SECONDS = 3600

# Toxiproxy forwards port 2909N to 1909N.
SARAMA_NODE = """process.roles=broker,controller
node.id={n}
broker.rack={n}
controller.quorum.voters={voters}
controller.listener.names=CONTROLLER
inter.broker.listener.name=LISTENER_INTERNAL
listeners=LISTENER_INTERNAL://127.0.0.1:1809{n},LISTENER_LOCAL://127.0.0.1:1909{n},\
CONTROLLER://127.0.0.1:1709{n}
advertised.listeners=LISTENER_INTERNAL://127.0.0.1:1809{n},LISTENER_LOCAL://localhost:2909{n}
listener.security.protocol.map=LISTENER_INTERNAL:PLAINTEXT,LISTENER_LOCAL:PLAINTEXT,\
CONTROLLER:PLAINTEXT
default.replication.factor=2
offsets.topic.replication.factor=2
transaction.state.log.replication.factor=2
transaction.state.log.min.isr=1
replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector
delete.topic.enable=true
auto.create.topics.enable=false
group.initial.rebalance.delay.ms=0
"""
# As in docker-compose-400.yml, with the JAAS file and the factors that its image adds.
KAFKA_GO_NODE = """process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:17091
controller.listener.names=CONTROLLER
inter.broker.listener.name=PLAIN
listeners=PLAIN://:9092,SASL://:9093,CONTROLLER://127.0.0.1:17091
advertised.listeners=PLAIN://localhost:9092,SASL://localhost:9093
listener.security.protocol.map=PLAIN:PLAINTEXT,SASL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
super.users=User:adminscram256;User:adminscram512;User:adminplain
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
allow.everyone.if.no.acl.found=true
delete.topic.enable=true
auto.create.topics.enable=true
message.max.bytes=200000000
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
group.initial.rebalance.delay.ms=0
"""
KAFKA_GO_JAAS = """KafkaServer {
  org.apache.kafka.common.security.scram.ScramLoginModule required;
  org.apache.kafka.common.security.plain.PlainLoginModule required
    username="adminplain" password="admin-secret" user_adminplain="admin-secret";
};
"""


def build_tests(place, module, packages):
    """Copies the module, whose tests read files beside them, and builds each package's tests."""
    tools.run("go", "mod", "download", module, cwd=place)
    found = subprocess.check_output(["go", "mod", "download", "-json", module], cwd=place)
    tools.run("cp", "-rT", "--no-preserve=mode", json.loads(found)["Dir"], place)
    for package in packages:
        tools.run("go", "test", "-mod=mod", "-vet=off", "-tags=functional", "-c", "-o", "suite.test",
                  cwd=os.path.join(place, package))


def install_sarama(place):
    tools.run("env", f"GOBIN={place}", "go", "install", TOXIPROXY, cwd=place)
    build_tests(place, SARAMA, ["."])


def run_tests(folder, files, environment):
    """Runs the tests in the matching files. A panic ends the program, so another run takes the
    remaining tests."""
    remaining = {name for path in folder.glob(files)
                 for name in re.findall(r"^func (Test\w+)\(\w+ \*testing\.T\)", path.read_text(),
                                        re.MULTILINE)}
    while remaining:
        output = suites.output_of(
            ["./suite.test", "-test.v", "-test.skip", "|".join(SKIPPED_SUBTESTS),
             "-test.run", f"^({'|'.join(sorted(remaining))})$"], folder,
            environment | {"KAFKA_VERSION": tools.KAFKA}, SUITE_SECONDS // 2)
        print(output, flush=True)
        if not (ended := suites.results_in(output, suites.GO_RESULT)):
            break
        remaining -= set(ended)


def sarama(place, jars):
    numbers = range(1, 6)
    voters = ",".join(f"{n}@127.0.0.1:1709{n}" for n in numbers)
    nodes = {f"kafka-{n}": compose_nodes.Node(jars, 19090 + n, SARAMA_NODE.format(n=n, voters=voters))
             for n in numbers}
    proxies = pathlib.Path(harness.temp_dir(), "proxies.json")
    proxies.write_text(json.dumps([{"name": f"kafka{n}", "listen": f"127.0.0.1:2909{n}",
                                    "upstream": f"127.0.0.1:1909{n}", "enabled": True}
                                   for n in numbers]))
    with compose_nodes.running(nodes.values()), subprocess.Popen(
            [place / "server", "-host", "127.0.0.1", "-config", proxies],
            stdout=subprocess.DEVNULL) as toxiproxy:
        try:
            wait_for(lambda: compose_nodes.is_listening(TOXIPROXY_PORT), what="Toxiproxy listens")
            run_tests(place, "functional_*test.go",
                      {"TOXIPROXY_ADDR": f"http://127.0.0.1:{TOXIPROXY_PORT}",
                       "PATH": compose_nodes.serve_compose(nodes)})
        finally:
            toxiproxy.kill()


def add_scram_users(jars):
    for bits in (256, 512):
        tools.run(*compose_nodes.java(
            jars, "org.apache.kafka.tools.ConfigCommand", "--bootstrap-server", "127.0.0.1:9092",
            "--alter", "--user", f"adminscram{bits}",
            "--add-config", f"SCRAM-SHA-{bits}=[password=admin-secret-{bits}]"))


def kafka_go(place, jars):
    with compose_nodes.running([compose_nodes.Node(jars, 9092, KAFKA_GO_NODE, KAFKA_GO_JAAS)]):
        add_scram_users(jars or tools.kafka_jars())
        for package in KAFKA_GO_PACKAGES:
            # The client's own CI also leaves out these subtests, which fail with Kafka.
            run_tests(place / package, "*_test.go", {"KAFKA_SKIP_NETTEST": "1"})


ALL = {"sarama": sarama, "kafka-go": kafka_go}


def install(name):
    if name == "sarama":
        return tools.installed("sarama-suite", f"{SARAMA} {TOXIPROXY}", install_sarama)
    return tools.installed("kafka-go-suite", KAFKA_GO,
                           lambda place: build_tests(place, KAFKA_GO, KAFKA_GO_PACKAGES))


def run(name, jars):
    """Returns the faults, and prints them. With `jars`, the brokers are Apache Kafka's."""
    # The namespace of process ids ends the brokers together with their parent.
    unshare = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child"]
    if os.geteuid() != 0:
        unshare.append("--map-root-user")
    if not shutil.which("unshare") or subprocess.run([*unshare, "true"], check=False).returncode:
        raise tools.Missing("the suite needs a network namespace: run it as root")
    place = install(name)
    if name == "kafka-go" and not jars:
        tools.kafka_jars()  # The namespace cannot download them.
    output = suites.output_of([*unshare, sys.executable, "-B", "-m", __name__,
                               os.path.abspath(harness.bindir()), name, place, jars],
                              ROOT, {}, SUITE_SECONDS)
    return suites.report(name, bool(jars), output, suites.results_in(output, suites.GO_RESULT))


def main(bindir, name, place, jars):
    harness.set_bindir(bindir)
    confined.loopback_up()
    ALL[name](pathlib.Path(place), jars)


if __name__ == "__main__":
    main(*sys.argv[1:])
