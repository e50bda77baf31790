"""Apache Kafka is the source of a move: one broker or three, in either version, with an authorizer.

Clients are anonymous, and are no super users, so the fence of a cut-over holds for them. Each
broker has two addresses for them. `servers` has the direct ones. `relayed` has those of relays,
which a test can lead to LANCE instead. A `secure` Kafka has a third one, `secured`, which needs
TLS, a certificate and the login of USER.
"""

import os
import subprocess

from tests.kafka import brokers, mirror_sites, tools
from tests.kafka.mirror_relay import Relay
from tests.system.lib import certificates, clusters

OLDER = "3.9.2"
LOG4J_1 = """log4j.rootLogger=ERROR, out
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.layout=org.apache.log4j.SimpleLayout
"""
LOGIN = ("org.apache.kafka.common.security.plain.PlainLoginModule required "
         'username="broker" password="secret" user_broker="secret";')
USER, PASSWORD = "mirror", "open, sesame"
MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")


def install_older(place: str) -> None:
    tools.jars(place, f"org.apache.kafka:kafka_2.13:{OLDER}",
               f"org.apache.kafka:kafka-tools:{OLDER}", "org.slf4j:slf4j-reload4j:1.7.36")
    with open(os.path.join(place, "log4j.properties"), "w", encoding="ascii") as file:
        file.write(LOG4J_1)


def jars_of(version: str) -> str:
    if version == tools.KAFKA:
        return tools.kafka_jars()
    return tools.installed("java-older", f"Apache Kafka {OLDER}", install_older)


def secured_settings(made: certificates.Certificates) -> str:
    with open(made.path("both.pem"), "w", encoding="ascii") as both:
        for name in ("node.key", "node.crt"):
            with open(made.path(name), encoding="ascii") as part:
                both.write(part.read())
    modules = "org.apache.kafka.common.security"
    return "".join(f"listener.name.secured.{each}\n" for each in (
        "ssl.keystore.type=PEM", f"ssl.keystore.location={made.path('both.pem')}",
        "ssl.truststore.type=PEM", f"ssl.truststore.location={made.path('ca.crt')}",
        "ssl.client.auth=required", f"sasl.enabled.mechanisms={','.join(MECHANISMS)}",
        (f"plain.sasl.jaas.config={modules}.plain.PlainLoginModule required "
         f'user_{USER}="{PASSWORD}";'),
        *(f"{each.lower()}.sasl.jaas.config={modules}.scram.ScramLoginModule required;"
          for each in MECHANISMS[1:])))


class Broker(brokers.Reference):
    """The broker 1 is also the controller, at the port `controller`."""

    def __init__(self, jars: str, number: int, count: int, controller: int,
                 made: certificates.Certificates | None) -> None:
        direct, relayed, inner, secured = clusters.free_ports(4)
        self.secured = f"127.0.0.1:{secured}"
        self.relay, self.direct = Relay(), ("127.0.0.1", direct)
        self.relay.lead_to(("127.0.0.1", relayed))
        both = f"CLIENTS://127.0.0.1:{direct},INNER://127.0.0.1:{inner}"
        both += f",SECURED://{self.secured}" if made else ""
        own = f",CONTROLLER://127.0.0.1:{controller}" if number == 1 else ""
        super().__init__(jars, session_ms=10_000, jvm=(
            "-XX:TieredStopAtLevel=1", f"-Dlog4j.configuration=file:{jars}/log4j.properties"),
            more_settings=f"""node.id={number}
process.roles={"broker,controller" if number == 1 else "broker"}
controller.quorum.voters=1@127.0.0.1:{controller}
listeners={both},RELAYED://127.0.0.1:{relayed}{own}
advertised.listeners={both},RELAYED://{self.relay.address}
listener.security.protocol.map=CLIENTS:PLAINTEXT,RELAYED:PLAINTEXT,INNER:SASL_PLAINTEXT,\
CONTROLLER:SASL_PLAINTEXT,SECURED:SASL_SSL
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
sasl.mechanism.controller.protocol=PLAIN
listener.name.inner.plain.sasl.jaas.config={LOGIN}
listener.name.controller.plain.sasl.jaas.config={LOGIN}
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:broker
allow.everyone.if.no.acl.found=true
default.replication.factor={count}
min.insync.replicas={count // 2 + 1}
offsets.topic.replication.factor={count}
offsets.topic.num.partitions=4
transaction.state.log.replication.factor={count}
transaction.state.log.num.partitions=4
transaction.max.timeout.ms=3600000
leader.imbalance.check.interval.seconds=5
log.cleaner.backoff.ms=200
{secured_settings(made) if made else ""}""")
        self._ports[0] = direct  # The start waits until this port takes connections.

    def stop(self) -> None:
        """The broker hands its leaderships over before it ends."""
        self._process.terminate()
        try:
            self._process.wait(mirror_sites.HANG_SECONDS)
        except subprocess.TimeoutExpired:
            raise AssertionError(f"Kafka does not stop:\n{self.log_tail()}") from None


class Kafka(mirror_sites.Endpoint):
    def __init__(self, version: str = tools.KAFKA, count: int = 1, secure: bool = False) -> None:
        self.version = version
        self.certificates = brokers.node_certificate() if secure else None
        (controller,) = clusters.free_ports(1)
        self.brokers = [Broker(jars_of(version), number, count, controller, self.certificates)
                        for number in range(1, count + 1)]
        self.secured = ",".join(each.secured for each in self.brokers)
        self.relayed = ",".join(each.relay.address for each in self.brokers)
        super().__init__(",".join("%s:%d" % each.direct for each in self.brokers))

    def __enter__(self) -> "Kafka":
        try:
            for each in self.brokers:
                each.start()
            self.create("ready")  # The topic needs all brokers.
            self.grant(*mirror_sites.full_rights("*"))
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.disconnect()
        for each in self.brokers:
            each.kill()
            each.relay.close()

    def crash(self) -> None:
        """Kills the first broker, and starts it again."""
        self.brokers[0].kill()
        self.brokers[0].start()
        self.end("ready")

    def lead_clients_to(self, site: mirror_sites.Site) -> None:
        for broker, node in zip(self.brokers, site.cluster, strict=False):
            broker.relay.lead_to(node.client_address)

    def log_tail(self) -> str:
        return "".join(f"--- Kafka {number}\n{each.log_tail()}"
                       for number, each in enumerate(self.brokers, start=1))
