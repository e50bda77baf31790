"""Consumers of Java, librdkafka and franz-go read from the followers in their rack.

Three nodes are in three racks, and the consumer is in that of node 1. Only partitions that the
other nodes lead get records. The trial judges times, so it needs a machine without other load.
"""

import collections
import contextlib
import os
import statistics
import subprocess
import threading
import time
from collections.abc import Iterator

from tests.fault import proxy
from tests.kafka import tools
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for

TOPIC, PARTITIONS, RECORD_BYTES = "zones", 6, 1000
NEAR, RACK = 1, "rack-1"
# Each load has its number of records, and the seconds between two of them.
LOADS = {"busy": (3000, 0.004), "quiet": (30, 0.5)}
CROSSING_MAX, GROWTH_MAX_MS = 0.01, 5.0
STALL_MAX_MS = 3000 + 2000  # A silent link ends after 3 s.
PATIENCE = 120
METRICS_SECONDS = 2.5  # A node refreshes its metrics each second.


def readers() -> dict[str, tools.Call]:
    jars = tools.kafka_jars()
    java = ["java", f"-Dlog4j2.configurationFile={jars}/log4j2.properties", "-cp", f"{jars}/*",
            os.path.join(tools.PROGRAMS, "RackReader.java")]
    return {"Java": (java, {}), "librdkafka": tools.python_program("confluent_rack_reader.py"),
            "franz-go": tools.go_program("rack")}


class Flow:
    """A producer writes to the topic of a new cluster, and a consumer's process reads it."""

    def __init__(self, cluster: clusters.Cluster, lines: Iterator[str]) -> None:
        from confluent_kafka import Producer

        self.cluster = cluster
        self.producer = Producer({"bootstrap.servers": cluster.servers, "linger.ms": 0,
                                  "enable.idempotence": True, "log_level": 0})
        self.far: list[int] = []  # Other nodes than NEAR lead these partitions.
        self.delays_ms: list[float] = []
        self.offsets: dict[int, list[int]] = collections.defaultdict(list)
        wait_for(self.find_far_partitions, what="the replicas are in sync",
                 seconds=harness.SLOWEST * PATIENCE)
        threading.Thread(target=self.listen, args=(lines,), daemon=True).start()

    def find_far_partitions(self) -> bool:
        rows = self.producer.list_topics(TOPIC, timeout=PATIENCE).topics[TOPIC].partitions.values()
        self.far = [row.id for row in rows if row.leader != NEAR]
        return len(rows) == PARTITIONS and all(
            len(row.isrs) == len(self.cluster.nodes) and row.leader == row.replicas[0]
            for row in rows)

    def listen(self, lines: Iterator[str]) -> None:
        for line in lines:
            partition, offset, delay = map(int, line.split())
            self.offsets[partition].append(offset)
            self.delays_ms.append(delay / 1000)

    def deliver(self, count: int, pause: float) -> list[float]:
        """Returns the delay of each record, when the consumer has all of them once and in order."""
        before = len(self.delays_ms)
        for number in range(count):
            value = str(time.time_ns() // 1000).ljust(RECORD_BYTES)
            self.producer.produce(TOPIC, value, partition=self.far[number % len(self.far)])
            self.producer.poll(0)
            time.sleep(pause)
        wait_for(lambda: len(self.delays_ms) - before, lambda read: read >= count,
                 what=f"the consumer has {count} records", seconds=harness.SLOWEST * PATIENCE)
        assert all(each == list(range(len(each))) for each in self.offsets.values()), (
            "the consumer has skipped or repeated records")
        return self.delays_ms[before:]

    def sent_bytes(self) -> dict[int, float]:
        """A forwarded fetch counts at the leader, which has read its records."""
        time.sleep(METRICS_SECONDS)
        return {node.number: node.metrics().value("lance_read_bytes_total")
                for node in self.cluster}


@contextlib.contextmanager
def flow_to(reader: tools.Call, rack: str, between: proxy.Proxy | None = None) -> Iterator[Flow]:
    ways = {"way": between.way} if between else {}
    with clusters.Cluster(each=lambda number: {"env": {"LANCE_CLUSTER_RACK": f"rack-{number}"}},
                          **ways) as cluster:
        made = harness.lnc("topic", "create", TOPIC, "--partitions", str(PARTITIONS),
                           "--replicas", "3", server=cluster.servers)
        assert made.code == 0, made
        with subprocess.Popen([*reader[0], cluster.servers, TOPIC, str(PARTITIONS), rack],
                              env=os.environ | reader[1], stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, text=True) as process:
            try:
                assert process.stdout is not None
                flow = Flow(cluster, process.stdout)
                flow.deliver(PARTITIONS, 0.1)  # The consumer has started when these have arrived.
                yield flow
            finally:
                process.kill()


def measure(reader: tools.Call, rack: str) -> tuple[dict[str, float], float]:
    """Returns the median delay of each load, and the part of the bytes that crossed racks."""
    with flow_to(reader, rack) as flow:
        medians = {name: statistics.median(flow.deliver(*load)) for name, load in LOADS.items()}
        sent = flow.sent_bytes()
    return medians, 1 - sent[NEAR] / sum(sent.values())


def longest_stall_ms(reader: tools.Call) -> float:
    """The links of the consumer's follower fall silent, and clients still reach that node."""
    between = proxy.Proxy()
    with flow_to(reader, RACK, between) as flow:
        flow.deliver(200, 0.01)
        sent = flow.sent_bytes()
        assert sent[NEAR] > sum(sent.values()) / 2, f"the follower does not serve: {sent}"
        for other in flow.cluster.nodes:
            if other != NEAR:
                between.line(NEAR, other).silent()
        return max(flow.deliver(300, 0.05))


def run() -> bool:
    """Prints a table, and returns true if every figure is within its limit."""
    tools.use_python_clients()
    passed = True
    for name, reader in readers().items():
        from_leaders, _ = measure(reader, "")
        from_followers, crossing = measure(reader, RACK)
        rows = [("bytes across racks, %", 100 * crossing, 100 * CROSSING_MAX)]
        rows += [(f"growth of the {load} median from {median:.1f} ms",
                  from_followers[load] - median, GROWTH_MAX_MS)
                 for load, median in from_leaders.items()]
        rows.append(("longest delay with a cut-off follower, ms", longest_stall_ms(reader),
                     STALL_MAX_MS))
        for what, figure, limit in rows:
            print(f"{name:12}{what:45}{figure:9.2f}  limit {limit:g}"
                  f"{'' if figure < limit else '  FAILED'}", flush=True)
            passed = passed and figure < limit
    return passed
