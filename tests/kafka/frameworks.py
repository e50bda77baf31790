"""What people run around Kafka, against LANCE: Kafka Streams, Kafka Connect, MirrorMaker 2, a
schema registry, Debezium, Spring and Flink. Each must continue its work while one node after the
other dies, and after it was killed itself."""

import glob
import json
import os
import re
import time

from tests.kafka import brokers, tools, topic_requests
from tests.kafka.every_setting import EVERY_SETTING
from tests.kafka.frameworks_base import HERE, LOG, SECONDS, Framework, answer, jars
from tests.kafka.frameworks_compaction import AfterPasses
from tests.kafka.frameworks_debezium import Debezium
from tests.kafka.frameworks_exactly_once import (ExactSource, ExactStreams, Flink, FlinkPooling,
                                                 SpringTransactions)
from tests.kafka.frameworks_spring import Spring
from tests.kafka.frameworks_worker import Worker
from tests.system.lib import clusters, harness, keyed_topic
from tests.system.lib.waiting import wait_for

MIRROR_CLASSES = "org.apache.kafka.connect.mirror"
REGISTRY = "3.3.3"
LINES = [f"word{number} and more" for number in range(20)]


class Streams(Framework):
    """A word count with state, at least once."""

    def begin(self):
        if self.process is None:
            for topic in ("lines", "counts"):
                self.broker.lnc("topic", "create", topic)
        place = jars("streams", f"org.apache.kafka:kafka-streams:{tools.KAFKA}", LOG)
        self.start(["java", "-cp", f"{place}/*:{place}", os.path.join(HERE, "WordCount.java"),
                    self.broker.servers, self.path("state")])

    def work(self, turn):
        self.broker.lnc("produce", "-t", "lines", "--idempotent",
                        stdin="".join(f"turn{turn} {line}\n" for line in LINES).encode())
        wanted = {"and": turn * len(LINES), "word7": turn, f"turn{turn}": len(LINES)}

        def last():
            rows = self.broker.lnc("--json", "consume", "-t", "counts").json_lines()
            return {row["key"]: int(row["value"]) for row in rows}

        def counted():
            counts = last()
            return all(counts.get(word, 0) >= least for word, least in wanted.items())

        wait_for(counted, what=f"the counts reach {wanted}", **self.wait_options)


class Connect(Worker):
    """A distributed worker with a source and a sink."""

    def begin(self):
        self.start_lines_worker()

    def piped(self, lines):
        with open(self.path("in"), "a", encoding="ascii") as file:
            file.write("".join(line + "\n" for line in lines))

        def arrived():
            try:
                with open(self.path("out"), encoding="ascii") as file:
                    return set(lines) <= set(file.read().splitlines())
            except OSError:
                return False

        wait_for(arrived, what=f"the sink has {len(lines)} lines", **self.wait_options)

    def add_connectors(self):
        with open(self.path("in"), "w", encoding="ascii"):
            pass  # the source does not wait for it
        for name, more in (("Source", {"topic": "piped", "file": self.path("in")}),
                           ("Sink", {"topics": "piped", "file": self.path("out")})):
            self.add_connector(name, {"connector.class": f"Lines${name}", "tasks.max": "1"} | more)

    def work(self, turn):
        if turn == 1:
            self.add_connectors()
        self.piped([f"turn{turn} {line}" for line in LINES])


class Mirror(Framework):
    """MirrorMaker 2 with the manual's file copies topics, their settings, records and the offsets
    of a group from Kafka."""

    # The topic with the first name has every setting at once.
    CONFIGURED = {"orders.all": EVERY_SETTING, "orders.plain": {},
                  "orders.for-ever": {"cleanup.policy": "", "retention.ms": "604800000"}}

    def __init__(self, broker):
        super().__init__(broker)
        self.kafka = brokers.Reference(tools.kafka_jars()).start()

    def close(self):
        self.kafka.kill()

    @staticmethod
    def manual_file():
        with open(os.path.join(harness.source_dir(), "docs", "kafka.md"), encoding="utf-8") as page:
            return re.search(r"^clusters=.*?(?=^```)", page.read(), re.MULTILINE | re.DOTALL)[0]

    @staticmethod
    def address_of(broker):
        host, port = broker.servers.split(",")[0].rsplit(":", 1)
        return host, int(port)

    def create_configured(self):
        topics = [topic_requests.new_topic(name, 2, settings=settings)
                  for name, settings in self.CONFIGURED.items()]
        answer = topic_requests.create_topics(self.address_of(self.kafka), topics)
        assert not any(code for _, code, _ in answer), answer
        ((_, known),) = topic_requests.describe_configs(self.address_of(self.kafka), ["orders.all"])
        assert not known or set(known) == set(EVERY_SETTING), set(known) ^ set(EVERY_SETTING)

    def compare_configured(self):
        excluded = re.search(r"exclude=(.*)", re.sub(r"\\\n *", "", self.manual_file()))[1]

        # MirrorMaker also copies what is set for all brokers, as min.insync.replicas is in Kafka 4.
        copied = (topic_requests.TOPIC_SOURCE, topic_requests.CLUSTER_SOURCE)

        def set_on(broker, left_out):
            results = topic_requests.describe_configs(self.address_of(broker), list(self.CONFIGURED))
            return [error or {name: value for name, (value, source) in settings.items()
                              if source in copied and not re.fullmatch(left_out, name)}
                    for error, settings in results]

        wanted = set_on(self.kafka, excluded.replace(",", "|"))
        wait_for(lambda: set_on(self.broker, ""), equals=wanted, what="the settings are copied",
                 **self.wait_options)
        for name in self.CONFIGURED:
            (topic,) = self.broker.lnc("--json", "topic", "describe", name).json_lines()
            assert (len(topic["partitions"]), topic["replicas"]) == (2, min(self.broker.replicas, 3))

    def begin(self):
        if self.process is None:
            self.create_configured()
        place = jars("mirror", f"org.apache.kafka:connect-mirror:{tools.KAFKA}",
                     f"org.apache.kafka:connect-json:{tools.KAFKA}", LOG)
        with open(self.path("mirror.properties"), "w", encoding="ascii") as file:
            file.write("\n".join([
                self.manual_file(), f"kafka.bootstrap.servers={self.kafka.servers}",
                f"lance.bootstrap.servers={self.broker.servers}",
                # MirrorMaker's own topics lie on both clusters, and Kafka has one node here.
                *(f"{kind}.replication.factor=-1" for kind in (
                    "offset-syncs.topic", "checkpoints.topic", "heartbeats.topic", "offset.storage",
                    "config.storage", "status.storage")),
                *(["replication.factor=1"] if self.broker.replicas < 3 else []),
                "sync.topic.configs.interval.seconds=2",
                "refresh.topics.interval.seconds=2", "refresh.groups.interval.seconds=2",
                "sync.group.offsets.interval.seconds=2", "emit.checkpoints.interval.seconds=2",
                "offset.lag.max=0", "scheduled.rebalance.max.delay.ms=0", ""]))
        self.start(["java", "-cp", f"{place}/*:{place}",
                    f"{MIRROR_CLASSES}.MirrorMaker", "mirror.properties"])

    def moved(self, before, more):
        tools.use_python_clients()
        from confluent_kafka import Consumer, Producer

        producer = Producer({"bootstrap.servers": self.kafka.servers})
        for number in range(before, before + more):
            producer.produce("orders", str(number), partition=0)
        producer.flush(SECONDS)
        reader = Consumer({"bootstrap.servers": self.kafka.servers, "group.id": "shop",
                           "auto.offset.reset": "earliest", "enable.auto.commit": False})
        reader.subscribe(["orders"])
        read, ends = 0, time.monotonic() + SECONDS
        while read < more and time.monotonic() < ends:
            read += len(reader.consume(more - read, 1.0))
        reader.commit(asynchronous=False)
        reader.close()

        def copied():
            group = harness.lnc("--json", "group", "describe", "shop",
                                server=self.broker.cluster.servers)
            rows = harness.lnc("consume", "-t", "orders", server=self.broker.cluster.servers)
            places = group.json_lines()[0]["partitions"] if group.code == 0 else []
            # Some may be copied again after a kill.
            return (rows.code == 0 and set(rows.lines()) >= {str(n) for n in range(before + more)}
                    and any(one.get("committed_record") and one.get("lag_records") == 0
                            for one in places))

        wait_for(copied, what="records and offsets are copied", **self.wait_options)

    def work(self, turn):
        self.moved(50 * (turn - 1), 50)
        if len(self.broker.cluster.running()) == len(self.broker.numbers):
            self.compare_configured()


class Registry(Framework):
    """Apicurio keeps its schemas in a topic."""

    def __init__(self, broker):
        super().__init__(broker)
        self.port, self.management = clusters.free_ports(2)
        self.url = f"http://127.0.0.1:{self.port}/apis/registry/v3"

    @staticmethod
    def install(place):
        name = f"io.apicurio:apicurio-registry-app:{REGISTRY}:tar.gz:all"
        tools.run("mvn", "-q", "-B", "dependency:get", f"-Dartifact={name}", "-Dtransitive=false")
        tools.run("mvn", "-q", "-B", "dependency:copy", f"-Dartifact={name}",
                  f"-DoutputDirectory={place}")
        (archive,) = glob.glob(os.path.join(place, "*.tar.gz"))
        tools.run("tar", "xzf", archive, "-C", place)
        os.unlink(archive)

    def begin(self):
        place = tools.installed("registry", f"Apicurio {REGISTRY}", self.install)
        self.start(["java", "-XX:TieredStopAtLevel=1", "-jar",
                    os.path.join(place, "quarkus-run.jar")],
                   APICURIO_STORAGE_KIND="kafkasql", QUARKUS_HTTP_HOST="127.0.0.1",
                   QUARKUS_MANAGEMENT_HOST="127.0.0.1",
                   APICURIO_KAFKASQL_BOOTSTRAP_SERVERS=self.broker.servers,
                   QUARKUS_HTTP_PORT=str(self.port), QUARKUS_MANAGEMENT_PORT=str(self.management))
        wait_for(lambda: answer(f"{self.url}/system/info") is not None, what="the registry answers",
                 **self.wait_options)

    def work(self, turn):
        artifacts = f"{self.url}/groups/default/artifacts"
        schema = {"artifactId": f"order{turn}", "artifactType": "JSON", "firstVersion": {"content": {
            "content": json.dumps({"title": f"turn {turn}"}), "contentType": "application/json"}}}
        # A request that took too long may have been carried out.
        wait_for(lambda: answer(artifacts, schema) or answer(f"{artifacts}/order{turn}"),
                 what=f"schema {turn} is stored", **self.wait_options)
        wait_for(lambda: all(answer(f"{artifacts}/order{each}") for each in range(1, turn + 1)),
                 what="all schemas are known", **self.wait_options)


class CompactedStreams(AfterPasses, ExactStreams):
    STATE_TOPICS = ("exact-KSTREAM-AGGREGATE-STATE-STORE-0000000002-changelog",)


class CompactedConnect(AfterPasses, ExactSource):
    """An old offset of the source would repeat lines. Each turn also deletes a connector, which must not
    return."""

    STATE_TOPICS = ("connect.config", "connect.offset", "connect.status")

    def work(self, turn):
        super().work(turn)
        name = f"Passing{turn}"
        self.add_connector(name, {"connector.class": "Lines$Sink", "topics": "input", "file": self.path("out")})

        def is_deleted():
            answer(f"{self.url}/{name}", method="DELETE")
            return answer(self.url) == ["Source"]

        wait_for(is_deleted, what="only the source is left", **self.wait_options)


class CompactedRegistry(AfterPasses, Registry):
    """Apicurio refuses to start with cleanup.policy=compact, so compaction is on only while it is down. Each
    change has a key of its own, and passes remove only the tombstone that the registry writes at each start."""

    STATE_TOPICS = ("kafkasql-journal",)

    def compact(self, name):
        self.broker.lnc("topic", "set", name, "--compact")
        gaps = super().compact(name)
        self.broker.lnc("topic", "set", name, "--setting", "cleanup.policy=delete")
        return gaps


ALL = {"streams": Streams, "connect": Connect, "mirror": Mirror, "registry": Registry,
       "debezium": Debezium, "spring": Spring, "streams-exact": ExactStreams,
       "spring-exact": SpringTransactions, "connect-exact": ExactSource, "flink": Flink,
       "flink-pooling": FlinkPooling, "streams-compacted": CompactedStreams,
       "connect-compacted": CompactedConnect, "registry-compacted": CompactedRegistry}


def run(nodes, names):
    """Prints the result of each framework, and returns the results that occur."""
    results = set()
    for name in names:
        began = time.monotonic()
        with brokers.Lance(nodes, more=keyed_topic.NO_GRACE) as broker:
            try:
                ALL[name](broker).run()
                verdict = "ok"
            except tools.Missing as missing:
                verdict = f"skipped: {missing}"
            except AssertionError as error:
                verdict = f"FAILED: {error}\n{broker.log_tail()}"
        print(f"{name}: {verdict} ({time.monotonic() - began:.0f} s)", flush=True)
        results.add(verdict.partition(":")[0])
    return results
