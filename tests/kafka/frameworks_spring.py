"""Spring's KafkaAdmin creates and changes the topics that frameworks/Topics.java declares. With
fail-fast, a request that the broker rejects keeps the application from starting."""

import json
import os
import time

from tests.kafka import brokers, tools
from tests.kafka.frameworks_base import HERE, LOG, Framework, jars
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for

SPRING_KAFKA = "4.2.1"
DAY_MS = 86_400_000
ASSIGNED = [[1, 2], [2, 3], [3, 1]]  # Topics.java assigns these replicas in a cluster.


class Spring(Framework):
    """KafkaAdmin acts only while the context starts, so each turn has a start of its own. Each
    start asks for one more partition and one more day of retention in the topic `growing`."""

    def __init__(self, broker: brokers.Lance) -> None:
        super().__init__(broker)
        self.starts = 0

    def begin(self) -> None:
        place = jars("spring", f"org.springframework.kafka:spring-kafka:{SPRING_KAFKA}", LOG)
        if self.process is None:
            tools.run("javac", "-proc:none", "-cp", f"{place}/*", "-d", self.path("classes"),
                      os.path.join(HERE, "Topics.java"))
        self.starts += 1
        self.start(["java", "-cp", f"{place}/*:{place}:classes", f"-Dservers={self.broker.servers}",
                    f"-Dnodes={self.broker.replicas}", f"-Dpartitions={self.starts}",
                    f"-Dretention={self.starts * DAY_MS}", "Topics"])
        wait_for(self.started, what="the application context starts", **self.wait_options)
        os.unlink(self.path("started"))

    def started(self) -> bool:
        assert self.process is not None and self.process.poll() is None, (
            f"the application failed at start {self.starts}:\n{self.log_tail(40)}")
        return os.path.exists(self.path("started"))

    def wait_for_replicas(self) -> None:
        """The base class waits for a replica on every node, but `default-partitions` has one."""
        def caught_up() -> bool:
            status = harness.lnc("--json", "cluster", "status", server=self.broker.cluster.servers)
            logs = json.loads(status.text)["cluster"]["logs"] if status.code == 0 else []
            return bool(logs) and all(
                [lag["batches"] for lag in log["lag"]] == [0] * (len(log["voters"]) - 1)
                for log in logs)

        time.sleep(2 * clusters.REPORT_SECONDS)  # The status shows the leaders' last reports.
        wait_for(caught_up, what="all replicas catch up", **self.wait_options)

    def replicas_of(self, topic: str) -> list[list[int]]:
        (described,) = self.broker.lnc("--json", "topic", "describe", topic).json_lines()
        # A single node lists no replicas.
        return [partition.get("replicas", [1]) for partition in described["partitions"]]

    def expect(self, topic: str, partitions: int, replicas: int, settings: dict[str, str]) -> None:
        wait_for(lambda: [len(nodes) for nodes in self.replicas_of(topic)],
                 equals=[replicas] * partitions,
                 what=f"{topic} has {partitions} partitions with {replicas} replicas",
                 **self.wait_options)
        wait_for(lambda: self.topic_settings(topic),
                 lambda found: settings.items() <= found.items(),
                 what=f"{topic} has the settings {settings}", **self.wait_options)

    def work(self, turn: int) -> None:
        if self.starts < turn:
            self.kill()
            self.begin()
        nodes = self.broker.replicas
        self.expect("compacted", 10, nodes, {"cleanup.policy": "compact"})
        self.expect("compressed", 10, nodes, {"compression.type": "zstd"})
        # In a cluster the next two topics ask for two replicas, and LANCE adds a third one.
        self.expect("growing", turn, nodes, {"retention.ms": str(turn * DAY_MS)})
        self.expect("assigned", 3, nodes, {"compression.type": "zstd"})
        if nodes > 1:
            placed = self.replicas_of("assigned")
            assert [replicas[:2] for replicas in placed] == ASSIGNED, f"replicas are on {placed}"
        self.expect("default-both", 1, nodes, {})
        self.expect("default-partitions", 1, 1, {})
        self.expect("default-replicas", 3, nodes, {})
