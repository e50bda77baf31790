"""The brokers that Kafka's clients are tried on: LANCE with one node or several, Apache Kafka as
the reference, or one that runs already. All have the same members:

servers       addresses for clients, with commas between them
environment   what the clients' programs are told by their environment (clients/story.py)
replicas      how many a topic may have
numbers       of the nodes that kill() and start() take
"""

import os
import socket
import subprocess

from tests.kafka import tools
from tests.system.lib import certificates, clusters, harness
from tests.system.lib.waiting import Timeout, wait_for
from tests.system.security import auth_test

USER = "tester"
START_SECONDS = 300


def node_certificate(**names):
    """An authority `ca` and a certificate `node` of it. `names`: as for Certificates.make()."""
    made = certificates.Certificates(harness.temp_dir())
    made.authority("ca")
    made.make("node", "ca", **names)
    return made


def credentials(made, password):
    return {"KAFKA_USER": USER, "KAFKA_PASSWORD": password, "KAFKA_CA": made.path("ca.crt")}


class Broker:
    """What all have in common; `with` starts and ends them."""

    replicas = 1

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.kill()


class Lance(Broker):
    """secure: SASL PLAIN over TLS; session_ms: of groups whose partitions the broker assigns; way:
    a function from a node's address to the one that clients are given instead; patient: a node that
    stands still for some seconds causes no election; each, grows: as for clusters.Cluster."""

    def __init__(self, nodes=1, secure=False, way=lambda address: address, session_ms=30_000,
                 more="", patient=False, each=lambda number: {}, grows=False):
        self.replicas = nodes
        self.environment = {"KAFKA_REPLICAS": str(nodes)}
        self._for_lnc = {}
        config = (clusters.PATIENT if patient else clusters.SMALL_NODES) + (
            f"[groups]\nsession_timeout_ms = {session_ms}\nheartbeat_ms = {session_ms // 10}\n") + more
        if secure:
            made = node_certificate()
            access = auth_test.Access(made.directory)
            token = access.token(USER)
            config = access.config(with_rules=False, segments=config, extra=(
                f'[tls]\ncert = "{made.path("node.crt")}"\nkey = "{made.path("node.key")}"\n'))
            self.environment |= credentials(made, token)
            with open(made.path("token"), "w", encoding="ascii") as file:
                file.write(token)
            self._for_lnc = {"LANCE_TLS_CA": made.path("ca.crt"),
                             "LANCE_TOKEN_FILE": made.path("token")}
        self.cluster = clusters.Cluster(nodes, more=config, each=each, grows=grows)
        if nodes == 1:
            self.cluster[1].configure(alone=True)
        shown = {node.number: way(node.server) for node in self.cluster}
        for number, address in shown.items():
            self.cluster[number].env = self.cluster[number].env | {"LANCE_NETWORK_ADVERTISED": address}
        self.servers = ",".join(shown.values())
        self.numbers = list(self.cluster.nodes)

    def start(self, numbers=None):
        self.cluster.start(numbers)
        return self

    def kill(self, numbers=None):
        self.cluster.kill(numbers)

    def lnc(self, *words, **options):
        outcome = harness.lnc(*words, server=self.cluster.servers, env=self._for_lnc, **options)
        if outcome.code != 0:
            raise AssertionError(f"lnc {' '.join(words)}: {outcome}")
        return outcome

    def judge(self):
        """Ends the nodes; replicas must have the same bytes."""
        if self.replicas > 1:
            settings = (f"{name}={value}" for name, value in self._for_lnc.items())
            self.cluster.wait_whole(prefix=("env", *settings))
        codes = self.cluster.stop()
        if set(codes.values()) != {0}:
            raise AssertionError(f"SIGTERM ended the nodes with {codes}")
        if self.replicas > 1 and (found := self.cluster.differences()):
            raise AssertionError(f"the nodes' files differ: {found}")

    def log_tail(self):
        return "\n".join(f"--- node {node.number}\n{node.log_tail(15)}" for node in self.cluster)


class Reference(Broker):
    """Apache Kafka, one node. It acknowledges from the page cache, so kill -9 costs it nothing.
    jars: as tools.kafka_jars() gives them; root: an empty directory for its files; jvm: further
    options of Java."""

    numbers = (1,)

    def __init__(self, jars, secure=False, way=lambda address: address, session_ms=45_000,
                 partitions=1, more_settings="", root=None, jvm=()):
        self._root = root or harness.temp_dir()
        self._jars, self._jvm = jars, jvm
        self._process = None
        self._ports = clusters.free_ports(3)
        port, inner, controller = self._ports
        self.servers = way(f"127.0.0.1:{port}")
        self.inner_address = ("127.0.0.1", inner)
        self.environment = {}
        more = ""
        if secure:
            made = node_certificate()
            self.environment = credentials(made, "secret")
            with open(made.path("both.pem"), "w", encoding="ascii") as both:
                for ending in (".key", ".crt"):
                    with open(made.path("node" + ending), encoding="ascii") as part:
                        both.write(part.read())
            more = (f"ssl.keystore.type=PEM\nssl.keystore.location={made.path('both.pem')}\n"
                    "sasl.enabled.mechanisms=PLAIN\nlistener.name.clients.plain.sasl.jaas.config="
                    "org.apache.kafka.common.security.plain.PlainLoginModule required "
                    f'user_{USER}="secret";\n')
        self._config = os.path.join(self._root, "server.properties")
        with open(self._config, "w", encoding="ascii") as file:
            file.write(f"""process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:{controller}
listeners=CLIENTS://127.0.0.1:{port},INNER://127.0.0.1:{inner},CONTROLLER://127.0.0.1:{controller}
advertised.listeners=CLIENTS://{self.servers},INNER://127.0.0.1:{inner}
listener.security.protocol.map=CLIENTS:{"SASL_SSL" if secure else "PLAINTEXT"},INNER:PLAINTEXT,\
CONTROLLER:PLAINTEXT
inter.broker.listener.name=INNER
controller.listener.names=CONTROLLER
log.dirs={self._root}/logs
group.consumer.min.session.timeout.ms=1000
group.consumer.session.timeout.ms={session_ms}
group.consumer.min.heartbeat.interval.ms=100
group.consumer.heartbeat.interval.ms={session_ms // 10}
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
group.initial.rebalance.delay.ms=0
num.partitions={partitions}
{more}{more_settings}""")
        self._run("kafka.tools.StorageTool", "format", "-t", "AAAAAAAAAAAAAAAAAAAAAQ", "-c",
                  self._config)

    @property
    def pid(self):
        return self._process.pid

    def _java(self, *words):
        return ["java", "-Xmx1g", "-XX:+UseG1GC", *self._jvm, "-Djava.awt.headless=true",
                f"-Dlog4j2.configurationFile={self._jars}/log4j2.properties", "-cp",
                f"{self._jars}/*", *words]

    def _run(self, *words):
        done = subprocess.run(self._java(*words), capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise AssertionError(f"{words[0]} failed: {done.stdout}{done.stderr}")

    def _answers(self):
        if self._process.poll() is not None:
            raise AssertionError(f"Kafka ended:\n{self.log_tail()}")
        try:
            socket.create_connection(("127.0.0.1", self._ports[0]), 1).close()
        except OSError:
            return False
        return True

    def start(self, _=None):
        with open(os.path.join(self._root, "log"), "ab") as log:
            self._process = subprocess.Popen(self._java("kafka.Kafka", self._config),
                                             stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        try:
            wait_for(self._answers, what="Kafka answers", seconds=START_SECONDS, show=self.log_tail)
        except Timeout:
            self.kill()
            raise
        return self

    def kill(self, _=None):
        if self._process is not None:
            self._process.kill()
            self._process.wait()

    def judge(self):
        self.kill()

    def log_tail(self):
        with open(os.path.join(self._root, "log"), encoding="utf-8", errors="replace") as log:
            return "".join(log.readlines()[-30:])


class Given(Broker):
    """One that runs already. The environment says how clients authenticate (clients/story.py)."""

    numbers = ()

    def __init__(self, servers):
        self.servers = servers
        self.environment = {}

    def start(self, _=None):
        return self

    def kill(self, _=None):
        pass

    def log_tail(self):
        return ""


def chosen(nodes=1, **how):
    """LANCE, or the reference where KAFKA_REFERENCE names the folder with its jars: so tests can be
    judged themselves."""
    jars = os.environ.get("KAFKA_REFERENCE")
    return Reference(tools.kafka_jars(jars), **how) if jars else Lance(nodes, **how)
