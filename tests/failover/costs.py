"""The trials that measure what replication costs without any fault."""

import contextlib
import os
import subprocess
import time

from confluent_kafka import TopicPartition

from tests.failover import stage, traffic, trial
from tests.fault import cpu_limit
from tests.system.lib import harness

IDLE_CONSUMERS = 4
IDLE_BYTES_FACTOR = 3
BUSY_RATE = 5000
WARM_SECONDS = 10
MEASURED_SECONDS = 30


def bytes_and_fetches(on: stage.Stage) -> tuple[float, float]:
    """Returns the bytes between the nodes, and the fetches of clients, in a second."""
    def counters() -> tuple[float, float, float]:
        return (on.metric("lance_peer_bytes_out_total"),
                on.metric("lance_kafka_requests_total", request="Fetch"), time.monotonic())

    on.sleep(WARM_SECONDS)
    before = counters()
    on.sleep(MEASURED_SECONDS)
    sent, fetches, seconds = (now - then for then, now in zip(before, counters(), strict=True))
    return sent / seconds, fetches / seconds


def bytes_beside_kafka_consumers(on: stage.Stage) -> float:
    with contextlib.ExitStack() as stack:
        for number in range(IDLE_CONSUMERS):
            stack.callback(traffic.consumer_of(
                on.cluster.servers, f"idle-{number}",
                [TopicPartition(*place, 0) for place in on.places]).close)
        sent, fetches = bytes_and_fetches(on)
    if fetches < IDLE_CONSUMERS:
        raise AssertionError(f"the consumers send only {fetches:.1f} fetches a second")
    return sent


def bytes_beside_lwp_consumers(on: stage.Stage, bindir: str) -> float:
    """One `lnc consume` follows each topic. A last record proves that it has been reading."""
    lnc, server = os.path.join(bindir, "lnc"), on.cluster.servers
    with contextlib.ExitStack() as stack:
        consumers = {}
        for topic in sorted({topic for topic, _ in on.places}):
            consumers[topic] = stack.enter_context(subprocess.Popen(
                [lnc, "consume", "--topic", topic, "--offset", "earliest", "--follow", "-n", "1"],
                env={**os.environ, "LANCE_SERVER": server}, stdout=subprocess.PIPE))
            stack.callback(consumers[topic].kill)
        sent, _ = bytes_and_fetches(on)
        for topic, consumer in consumers.items():
            harness.run(lnc, "produce", "--topic", topic, stdin=b"last\n",
                        env={"LANCE_SERVER": server})
            if b"last" not in consumer.communicate(timeout=stage.SET_UP_SECONDS)[0]:
                raise AssertionError(f"lnc consume has not followed the topic {topic}")
    return sent


def idle_consumers(given: trial.Given) -> trial.Row:
    with given.stages.open(given.bindir, given.partitions) as on:
        on.settle()
        alone, _ = bytes_and_fetches(on)
        kafka = bytes_beside_kafka_consumers(on)
        lwp = bytes_beside_lwp_consumers(on, given.bindir)
    return trial.Row(f"{kafka / alone:.1f} times with Kafka's consumers, {lwp / alone:.1f} with "
                     f"LWP's; {alone / 1000:.1f} kB/s without consumers",
                     f"{IDLE_BYTES_FACTOR} times", max(kafka, lwp) <= IDLE_BYTES_FACTOR * alone)


def cpus_used(given: trial.Given, bindir: str, count: int) -> float:
    with given.stages.open(bindir, given.partitions, count) as on:
        def cpu_seconds() -> float:
            return sum(cpu_limit.cpu_seconds(node.process.pid) for node in on.cluster)

        load = on.offer(BUSY_RATE)
        before, mark = cpu_seconds(), load.mark()
        on.sleep(MEASURED_SECONDS)
        cpus, served = (cpu_seconds() - before) / MEASURED_SECONDS, load.served_since(mark)
    stage.note(f"{count} of {bindir}: {cpus:.3f} CPUs, {served:.0%} served")
    if served < 0.95:
        raise AssertionError(f"only {served:.0%} of {BUSY_RATE} records a second are served")
    return cpus


def cpu(given: trial.Given) -> trial.Row:
    old, new = (cpus_used(given, bindir, 3) / cpus_used(given, bindir, 1)
                for bindir in (given.need_released(), given.bindir))
    return trial.Row(f"three nodes take {new:.1f} times the CPU of one (0.4.0: {old:.1f})",
                     "not worse; the aim is 3.6", new <= (1 + trial.NOT_WORSE) * old)
