"""This module runs a distributed Connect worker, for the frameworks that are connectors."""

import os
from collections.abc import Sequence

from tests.kafka import brokers, tools
from tests.kafka.frameworks_base import HERE, LOG, Framework, answer, jars
from tests.system.lib import clusters
from tests.system.lib.waiting import wait_for


def worker_jars() -> str:
    return jars("connect", f"org.apache.kafka:connect-runtime:{tools.KAFKA}",
                f"org.apache.kafka:connect-json:{tools.KAFKA}", LOG)


class Worker(Framework):
    """The worker keeps connectors and offsets in topics, so it resumes them after a restart."""

    def __init__(self, broker: brokers.Lance) -> None:
        super().__init__(broker)
        (self.port,) = clusters.free_ports(1)
        self.url = f"http://127.0.0.1:{self.port}/connectors"

    def start_worker(self, *properties: str, class_path: Sequence[str] = ()) -> None:
        """Starts the worker with these additional properties, and waits for its REST API."""
        place = worker_jars()
        kinds = ("config", "offset", "status")
        with open(self.path("worker.properties"), "w", encoding="utf-8") as file:
            file.write("\n".join([
                f"bootstrap.servers={self.broker.servers}", "group.id=connect",
                *(f"{kind}.storage.topic=connect.{kind}" for kind in kinds),
                *(f"{kind}.storage.replication.factor={self.broker.replicas}" for kind in kinds),
                f"listeners=http://127.0.0.1:{self.port}", "offset.flush.interval.ms=500",
                "scheduled.rebalance.max.delay.ms=0", "plugin.discovery=service_load",
                *properties, ""]))
        self.start(["java", "-cp", ":".join([f"{place}/*", place, *class_path]),
                    "org.apache.kafka.connect.cli.ConnectDistributed", "worker.properties"])
        wait_for(lambda: answer(self.url) is not None, what="the worker answers",
                 **self.wait_options)

    def start_lines_worker(self, *properties: str) -> None:
        """Starts a worker that has the connectors of frameworks/Lines.java."""
        plugins = self.path("plugins")
        if self.process is None:
            tools.run("javac", "-cp", f"{worker_jars()}/*", "-d", plugins,
                      os.path.join(HERE, "Lines.java"))
            services = os.path.join(plugins, "META-INF", "services")
            os.makedirs(services)
            for kind in ("Source", "Sink"):
                name = f"org.apache.kafka.connect.{kind.lower()}.{kind}Connector"
                with open(os.path.join(services, name), "w", encoding="ascii") as file:
                    file.write(f"Lines${kind}\n")
        self.start_worker("key.converter=org.apache.kafka.connect.storage.StringConverter",
                          "value.converter=org.apache.kafka.connect.storage.StringConverter",
                          *properties, class_path=[plugins])

    def add_connector(self, name: str, settings: dict[str, str]) -> None:
        wait_for(lambda: answer(f"{self.url}/{name}/config", settings, "PUT") is not None,
                 what=f"the worker accepts {name}", **self.wait_options)
