"""What each trial begins with: nodes on disks in memory, their topics, and a steady load."""

import contextlib
import os
import time
from collections.abc import Iterator

from confluent_kafka import admin

from tests.failover import traffic
from tests.fault import cpu_limit, leaderships, loop_disk, netns
from tests.system.lib import clusters, evidence, harness
from tests.system.lib.waiting import wait_for

TOPIC_PARTITIONS = 100
SET_UP_SECONDS = 180  # One step of the set-up may take so long.
QUIET_SECONDS = 5  # Leaders have settled when none has changed for so long.


def note(text: str) -> None:
    print(f"    {text}", flush=True)


class Stage:
    """`stack` ends all that belongs to the stage. Nodes listen on 127.0.0.1, or with `network` in
    network namespaces. With `limited`, each node has a control group for limit()."""

    def __init__(self, stack: contextlib.ExitStack, bindir: str, count: int, network: bool,
                 limited: bool) -> None:
        self.stack = stack
        numbers = range(1, count + 1)
        self.disks = {number: stack.enter_context(loop_disk.loop_disk(in_memory=True))
                      for number in numbers}
        options = {number: {"binary": os.path.join(bindir, "lance"),
                            "data_dir": os.path.join(self.disks[number], "data")}
                   for number in numbers}
        self._limits = [stack.enter_context(contextlib.closing(cpu_limit.CpuLimit()))
                        for _ in numbers if limited]
        for number, limit in enumerate(self._limits, start=1):
            options[number]["before_exec"] = limit.join
        hosts = None
        if network:
            self.network = stack.enter_context(contextlib.closing(netns.Network(count)))
            stack.enter_context(self.network.as_client())
            hosts = [self.network.host(number) for number in numbers]
            for number in numbers:
                options[number]["wrapper"] = self.network.inside(number)
        self.cluster = clusters.Cluster(count, more="", hosts=hosts, each=options.get)
        if count == 1:
            self.cluster[1].configure(alone=True)
        stack.callback(self.cluster.kill)
        stack.callback(self.limit, None)  # A process needs CPU time even to end.
        self.leaders = leaderships.Leaderships(self.cluster)
        self.places: list[traffic.Place] = []

    def start(self, partitions: int) -> None:
        self.cluster.start()
        # The cluster itself waits for this only if its nodes are of the tested build.
        if len(self.cluster.nodes) > 1:
            wait_for(lambda: all("event=formats_raised" in node.log() for node in self.cluster),
                     what="the new cluster has raised its format level")
        client = admin.AdminClient(traffic.settings(self.cluster.servers))
        for first in range(0, partitions, TOPIC_PARTITIONS):
            name, count = f"t{first // TOPIC_PARTITIONS}", min(TOPIC_PARTITIONS, partitions - first)
            client.create_topics([admin.NewTopic(name, count, len(self.cluster.nodes))],
                                 request_timeout=SET_UP_SECONDS)[name].result()
            self.places += [(name, number) for number in range(count)]

    def offer(self, rate: float) -> traffic.Traffic:
        """Starts the load, and returns when the leaders have settled under it."""
        load = traffic.Traffic(self.cluster.servers, self.places, rate)
        self.stack.callback(load.close)
        self.stack.callback(self.limit, None)  # The clients close sooner if the nodes answer.
        load.start(SET_UP_SECONDS)
        self.settle()
        return load

    def limit(self, cpus: float | None) -> None:
        for each in self._limits:
            each.limit(cpus)

    def sleep(self, seconds: float) -> leaderships.Changes:
        """Returns how leaders have changed meanwhile. No node may end unasked."""
        before = self.leaders.changes()
        time.sleep(max(0.0, seconds))
        for node in self.cluster:
            if node.process is not None and not node.running():
                raise AssertionError(f"node {node.number} has ended:\n{node.log_tail()}")
        return self.leaders.changes() - before

    def settle(self) -> None:
        wait_for(lambda: self.sleep(QUIET_SECONDS), equals=leaderships.Changes(),
                 what="no leader changes", seconds=SET_UP_SECONDS, every=0)

    def metric(self, name: str, **labels: str) -> float:
        return sum(node.metrics().value(name, **labels) for node in self.cluster)


class Stages:
    """Makes the stages of one trial, and remembers their nodes for their logs."""

    def __init__(self) -> None:
        self.nodes: list[harness.Broker] = []

    @contextlib.contextmanager
    def open(self, bindir: str, partitions: int, count: int = 3, network: bool = False,
             limited: bool = False) -> Iterator[Stage]:
        with contextlib.ExitStack() as stack:
            stage = Stage(stack, bindir, count, network, limited)
            self.nodes += stage.cluster
            stage.start(partitions)
            yield stage

    def keep_logs(self, trial: str, words: list[str]) -> str:
        """Returns the folder. `words` are the arguments that repeat the trial."""
        return evidence.keep(trial, words, self.nodes, None)
