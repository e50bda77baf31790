"""This module has what all frameworks share: their jars, their process, and the order in which
the nodes and the framework are killed."""

import abc
import itertools
import json
import os
import subprocess
import typing
import urllib.error
import urllib.request
from collections.abc import Iterator

from tests.kafka import brokers, tools, topic_requests
from tests.system.lib import harness

HERE = os.path.join(tools.HERE, "frameworks")
LOG = tools.LOG4J_BINDING
SECONDS = 90


def jars(name: str, *artifacts: str) -> str:
    """Returns a folder with these artifacts, their dependencies and a log configuration."""
    def install(place: str) -> None:
        tools.jars(place, *artifacts)
        with open(os.path.join(place, "log4j2.properties"), "w", encoding="ascii") as file:
            file.write(tools.LOG4J.replace("error", "warn", 1))

    return tools.installed(name, " ".join(artifacts), install)


def answer(url: str, data: object = None, method: str | None = None) -> typing.Any:
    """Returns the JSON of an HTTP response, or None if the request fails."""
    request = urllib.request.Request(
        url, json.dumps(data).encode() if data is not None else None, method=method,
        headers={"Content-Type": "application/json"})
    try:
        with urllib.request.urlopen(request, timeout=10) as response:
            return json.load(response)
    except (urllib.error.URLError, OSError, json.JSONDecodeError):
        return None


class Framework(abc.ABC):
    """A framework is a program that run() starts, gives work, kills and restarts."""

    def __init__(self, broker: brokers.Lance) -> None:
        self.broker = broker
        self.directory: str = harness.temp_dir()
        self.process: subprocess.Popen[bytes] | None = None

    @abc.abstractmethod
    def begin(self) -> None:
        """Starts the program. `self.process` is None before the first start."""

    @abc.abstractmethod
    def work(self, turn: int) -> None:
        """Gives the program new work, and waits for the results of all turns."""

    def path(self, name: str) -> str:
        return os.path.join(self.directory, name)

    def start(self, words: list[str], **environment: str) -> None:
        with open(self.path("log"), "ab") as log:
            self.process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            cwd=self.directory, env=os.environ | environment)

    def kill(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def log_tail(self, lines: int = 15) -> str:
        with open(self.path("log"), encoding="utf-8", errors="replace") as log:
            return "".join(log.readlines()[-lines:])

    @property
    def wait_options(self) -> dict[str, typing.Any]:
        """Options of wait_for. A JVM starts slowly, and most probes start a process."""
        return {"seconds": harness.SLOWEST * SECONDS, "every": 0.5, "show": self.log_tail}

    def topic_settings(self, topic: str) -> dict[str, str]:
        """Returns the settings of a topic as DescribeConfigs shows them on a running node."""
        host, port = self.broker.cluster.running()[0].server.rsplit(":", 1)
        ((_, settings),) = topic_requests.describe_configs((host, int(port)), [topic])
        return {name: value for name, (value, _) in settings.items()}

    def wait_for_replicas(self) -> None:
        """Waits until a restarted node has caught up."""
        self.broker.cluster.wait_whole()

    def judge(self) -> None:  # noqa: B027  (most frameworks are judged in each turn)
        """Checks the results after the last turn, while the program still runs."""

    def close(self) -> None:  # noqa: B027  (most frameworks start one program only)
        """Ends the other programs that the framework started."""

    def restart_node(self, node: int, turns: Iterator[int]) -> None:
        """Kills a node and starts it again. In a cluster the program works meanwhile."""
        self.broker.kill([node])
        if self.broker.replicas > 1:
            self.work(next(turns))
        self.broker.start([node])
        if self.broker.replicas > 1:
            self.wait_for_replicas()

    def work_through_faults(self) -> None:
        turns = itertools.count(1)
        self.work(next(turns))
        for node in self.broker.numbers:  # Each leader and coordinator dies once.
            self.restart_node(node, turns)
        self.work(next(turns))
        self.kill()
        self.begin()
        self.work(next(turns))

    def run(self) -> None:
        try:
            self.begin()
            self.work_through_faults()
            self.judge()
        finally:
            self.kill()
            self.close()
