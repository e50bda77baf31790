"""A migration from Kafka 2.8, which lists no transactions, and limits no timestamps. With the
protocol of 2.7 it has no topic ids either."""

import contextlib
import os
import socket
import subprocess
import time
from collections.abc import Iterator

from tests.kafka import tools
from tests.kafka.mirror_records import librdkafka
from tests.kafka.mirror_sites import HANG_SECONDS, Endpoint, Site
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for

VERSION = "2.8.2"


@contextlib.contextmanager
def server(main_class: str, port: int, settings: str) -> Iterator[None]:
    jars = tools.installed("java-zookeeper", f"Apache Kafka {VERSION}", lambda place: tools.jars(
        place, f"org.apache.kafka:kafka_2.13:{VERSION}"))
    path = os.path.join(harness.temp_dir(), "settings.properties")
    with open(path, "w", encoding="ascii") as file:
        file.write(settings)

    def listens() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    with subprocess.Popen(["java", "-Xmx400m", "-XX:TieredStopAtLevel=1", "-cp", f"{jars}/*",
                           main_class, path], stderr=subprocess.DEVNULL) as process:
        try:
            wait_for(listens, what=f"{main_class} listens", seconds=HANG_SECONDS)
            yield
        finally:
            process.kill()


@contextlib.contextmanager
def old_kafka() -> Iterator[str]:
    port, keeper = clusters.free_ports(2)
    with server("org.apache.zookeeper.server.ZooKeeperServerMain", keeper, f"""
dataDir={harness.temp_dir()}
clientPort={keeper}
clientPortAddress=127.0.0.1
admin.enableServer=false
"""), server("kafka.Kafka", port, f"""
zookeeper.connect=127.0.0.1:{keeper}
listeners=PLAINTEXT://127.0.0.1:{port}
log.dirs={harness.temp_dir()}
inter.broker.protocol.version=2.7
auto.create.topics.enable=false
log.cleaner.enable=false
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
"""):
        yield f"127.0.0.1:{port}"


def write(servers: str, topic: str, values: list[str], transactional: bool = False) -> None:
    """Each record is a batch, and is dated two hours ahead."""
    errors = []
    producer = librdkafka().Producer(
        {"bootstrap.servers": servers, "batch.num.messages": 1, "log_level": 0} |
        ({"transactional.id": topic} if transactional else {}))
    if transactional:
        producer.init_transactions(HANG_SECONDS)
        producer.begin_transaction()
    for value in values:
        producer.produce(topic, value, timestamp=int(time.time() + 7200) * 1000,
                         on_delivery=lambda error, _: errors.append(error))
    producer.flush(HANG_SECONDS)
    assert errors == [None] * len(values), errors
    if transactional:
        producer.commit_transaction(HANG_SECONDS)


def play(servers: str, site: Site) -> None:
    librdkafka()
    from confluent_kafka import admin

    client = admin.AdminClient({"bootstrap.servers": servers, "log_level": 0})

    def create(topic: str, **settings: str) -> None:
        wanted = [admin.NewTopic(topic, 1, 1, config=settings)]
        wait_for(lambda: client.create_topics(wanted)[topic].exception() is None,
                 what=f"{topic} is created", seconds=HANG_SECONDS)

    for topic in ("plain", "reloaded", "transactions"):
        create(topic)
        write(servers, topic, ["a", "b"], topic == "transactions")
    create("ancient", **{"message.format.version": "0.10.2"})
    write(servers, "ancient", ["a"])
    for each in client.alter_configs([admin.ConfigResource("topic", "ancient", {})]).values():
        each.result(HANG_SECONDS)
    wait_for(lambda: "partition 0 of ancient" in site.lnc(
        "mirror", "create", "old", "--from", servers, "--topics", "*", "--dry-run").text)

    site.follow("old", Endpoint(servers), "*,!ancient")
    site.wait_copied("old")
    site.kill()
    client.delete_topics(["reloaded"])["reloaded"].result(HANG_SECONDS)
    create("reloaded")
    write(servers, "reloaded", ["c", "d", "e"])
    assert site.start().wait_state("old", "reloaded", "stopped")["trouble"]["cause"] == "recreated"
    assert site.values("reloaded") == [b"a", b"b"]

    site.operate("cutover", "old", "plain", "--fence", "none")
    write(site.servers, "plain", ["c"])
    told = site.refused("mirror", "cutover", "old", "transactions", "--fence", "none")
    assert "--force" in told, told
    site.operate("cutover", "old", "transactions", "--fence", "none", "--force")
    assert site.values("transactions") == [b"a", b"b"]


def run() -> None:
    site = Site()
    try:
        with old_kafka() as servers:
            play(servers, site.start())
    finally:
        site.kill()
