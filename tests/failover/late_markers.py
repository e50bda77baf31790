"""The trial in which the markers of many transactions wait for a disk. It has one node."""

import concurrent.futures
import contextlib
import os
import pathlib
import re
import threading

from tests.failover import half_alive, stage, traffic, trial
from tests.fault import loop_disk, real_fs
from tests.kafka import raw, raw_transactions
from tests.kafka.raw_line import pack
from tests.system.lib import harness
from tests.system.lib.waiting import Timeout, wait_for

MEMORY_BYTES = 256 * harness.MIB
MARKERS = 30_000  # Each producer has all partitions in its transaction.
STALL_SECONDS = 40
END_SECONDS = 60
ADD_PARTITIONS_TO_TXN = 24


def peak_bytes(node: harness.Broker) -> int:
    status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text(encoding="ascii")
    return 1024 * int(re.findall(r"VmHWM:\s*(\d+)", status)[0])


def open_transaction(servers: str, name: str, topics: dict[str, int]) -> raw_transactions.Producer:
    producer = raw_transactions.Producer(servers, name, protocol=1).start()
    body = raw.text(name) + pack("qh", producer.producer_id, producer.epoch) + raw.listed([
        raw.text(topic) + raw.listed([pack("i", number) for number in range(count)])
        for topic, count in topics.items()])
    error, _ = producer.ask_coordinator(name, raw_transactions.TRANSACTION_KEY,
                                        (ADD_PARTITIONS_TO_TXN, 2, body), "iisii")
    if error:
        raise AssertionError(f"AddPartitionsToTxn of {name} failed with {error}")
    return producer


def commit(producer: raw_transactions.Producer, ending: threading.Event) -> bool:
    """Repeats the request as Kafka's clients do, but only until the trial ends."""
    producer.seconds = 0
    while True:
        with contextlib.suppress(OSError):
            if (error := producer.commit()) not in raw_transactions.RETRIED_AT_COORDINATOR:
                return error == 0
        if ending.wait(1.0):
            return False


def move_to_own_disk(on: stage.Stage, topics: dict[str, int]) -> str:
    """Restarts the node with these topics on another disk, and returns that. The coordinator's log
    stays on the first one, and no write-ahead log stands in for the topics' files."""
    node = on.cluster[1]
    if (code := node.stop()) != 0:
        raise AssertionError(f"SIGTERM ended the node with {code}")
    disk = on.stack.enter_context(loop_disk.loop_disk(in_memory=True))
    for topic in topics:
        directory = os.path.join(node.data_dir, "segments", topic)
        real_fs.command("cp", "-a", directory, disk)
        on.stack.enter_context(loop_disk.mounted(directory, "--bind", os.path.join(disk, topic)))
    node.env = harness.WITHOUT_WAL | {"LANCE_NODE_MEMORY_BYTES": str(MEMORY_BYTES)}
    node.start()
    return disk


def markers(given: trial.Given) -> trial.Row:
    """All producers commit at once, as Flink's subtasks do at a checkpoint."""
    with given.stages.open(given.bindir, given.partitions, count=1) as on:
        node, topics = on.cluster[1], {topic: number + 1 for topic, number in on.places}
        with contextlib.closing(traffic.Traffic(node.server, on.places, 0)) as load:
            load.start(stage.SET_UP_SECONDS)  # Each partition gets a record, and so its files.
        disk = move_to_own_disk(on, topics)
        count = max(1, MARKERS // given.partitions)
        producers = [on.stack.enter_context(contextlib.closing(
            open_transaction(node.server, f"task-{number}", topics))) for number in range(count)]
        threads = on.stack.enter_context(concurrent.futures.ThreadPoolExecutor(count))
        slow, ending = half_alive.throttled(on.stack, node, disk), threading.Event()
        on.stack.callback(ending.set)
        slow.limit(0, 1)
        commits = [threads.submit(commit, each, ending) for each in producers]

        def is_far_above_limit() -> bool:  # The trial must not take the memory of the machine.
            return peak_bytes(node) > 2 * MEMORY_BYTES

        with contextlib.suppress(Timeout):  # A correct node stays below the limit.
            wait_for(is_far_above_limit, seconds=STALL_SECONDS, every=1.0)
        stalled = on.metric("lance_transactions_open")
        slow.release()
        with contextlib.suppress(Timeout):  # The row reports the transactions that stay open.
            wait_for(lambda: is_far_above_limit() or not on.metric("lance_transactions_open"),
                     seconds=END_SECONDS, every=1.0)
        left, peak = on.metric("lance_transactions_open"), peak_bytes(node)
        concurrent.futures.wait(commits, 0 if left else END_SECONDS)
        committed = sum(each.done() and each.result() for each in commits)
    if not stalled:
        raise AssertionError("no transaction has waited for the disk")
    return trial.Row(f"peak of {peak // harness.MIB} MiB; {committed} of {count} commits "
                     f"succeeded, {left:.0f} transactions stay open",
                     f"{MEMORY_BYTES // harness.MIB} MiB, and all end",
                     peak <= MEMORY_BYTES and committed == count and not left)
