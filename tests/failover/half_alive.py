"""The trials in which nodes, their disks or their links stall, or work only in part."""

import contextlib
import math
import signal
import statistics
import threading
import time
import unittest
from collections.abc import Callable

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition, admin

from tests.failover import stage, traffic, trial
from tests.fault import netns, throttle
from tests.kafka import raw, raw_line, raw_transactions
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for

PAUSE_SECONDS = 4
AFTERMATH_SECONDS = 10  # Leaderships that a short fault costs are lost within this time.
RESETS = 3
SERVED_AGAIN_SECONDS = 30
WATCHED_SECONDS = 50  # The records of this time after the beginning of a fault are judged.
LATE_SECONDS = 2  # A record is late if it takes so much longer than the slowest before the fault.
RECONNECTIONS_SECONDS = 20  # A link that loses long packets ends several times in this time.
CUT_SECONDS = 15
TRANSACTION_IDS = 100  # So many ids are enough to find one for each coordinator.
SHORT_PAUSE_SECONDS = 2.5  # The cluster does not give a node up for a pause of this length.
COMMIT_MORE_SECONDS = 0.1
PROBE_BYTES = 100_000
METADATA = 3


def pause(given: trial.Given) -> trial.Row:
    with given.stages.open(given.bindir, given.partitions) as on:
        load = on.offer(given.rate)
        before, mark = on.leaders.changes(), load.mark()
        for node in on.cluster:
            harness.freeze(node.process)
        time.sleep(PAUSE_SECONDS)
        for node in on.cluster:
            node.process.send_signal(signal.SIGCONT)
        on.sleep(AFTERMATH_SECONDS)
        lost = (on.leaders.changes() - before).lost
        return trial.Row(f"{lost} lost leaderships, {load.served_since(mark):.0%} served",
                         "0 lost leaderships", lost == 0)


def lost_by_resets(given: trial.Given, bindir: str) -> int:
    with given.stages.open(bindir, given.partitions, network=True) as on:
        on.offer(given.rate)
        on.cluster.kill([3])
        on.settle()
        before = on.leaders.changes()
        for _ in range(RESETS):
            if not on.network.reset(1, 2):
                raise unittest.SkipTest("`ss -K` resets no connection on this kernel")
            on.sleep(AFTERMATH_SECONDS)
        return (on.leaders.changes() - before).lost


def reset(given: trial.Given) -> trial.Row:
    old, new = lost_by_resets(given, given.need_released()), lost_by_resets(given, given.bindir)
    return trial.Row(f"{new} lost leaderships in {RESETS} resets (0.4.0: {old})", "not worse",
                     new <= (1 + trial.NOT_WORSE) * old)


def served_again(on: stage.Stage, rate: int, begin_fault: Callable[[], None]) -> trial.Row:
    """Measures when the last late record was acknowledged and read, while node 1 has the fault."""
    load = on.offer(rate)
    load.start_reading()
    caught_up = len(load.sent_at)
    wait_for(lambda: len(load.read_at), lambda read: read >= caught_up + rate,
             what="the consumer reads", seconds=stage.SET_UP_SECONDS)
    on.settle()
    usual_from = time.monotonic()
    on.sleep(2 * stage.QUIET_SECONDS)
    usual = max(done - sent for sent, done
                in load.journeys(usual_from, usual_from + stage.QUIET_SECONDS))
    led = on.leaders.led_by(on.cluster[1])
    if math.isinf(usual) or not led:
        raise AssertionError(f"before the fault a record takes {usual} s, and node 1 leads {led}")
    begin_fault()
    began = time.monotonic()
    on.sleep(WATCHED_SECONDS + usual + LATE_SECONDS)
    late = [done for sent, done in load.journeys(began, began + WATCHED_SECONDS)
            if done - sent > usual + LATE_SECONDS]
    took = max(late, default=began) - began
    return trial.Row(
        f"{'never served again' if math.isinf(took) else f'served again after {took:.1f} s'}, "
        f"{len(late)} late records; node 1 led {led} logs, now {on.leaders.led_by(on.cluster[1])}",
        f"{SERVED_AGAIN_SECONDS} s", took <= SERVED_AGAIN_SECONDS)


def throttled(stack: contextlib.ExitStack, node: clusters.Node, disk: str) -> throttle.Throttle:
    """Returns an idle throttle of the node's writes to this disk. `stack` ends the node."""
    slow = stack.enter_context(contextlib.closing(throttle.Throttle(disk)))
    stack.callback(node.kill)
    stack.callback(slow.release)  # A process does not end while its writes wait.
    slow.add(node.process.pid)
    return slow


def slow_disk(given: trial.Given) -> trial.Row:
    with given.stages.open(given.bindir, given.partitions) as on:
        slow = throttled(on.stack, on.cluster[1], on.disks[1])
        return served_again(on, given.rate, lambda: slow.limit(0, 1))


def control_connections(on: stage.Stage) -> list[tuple[int, int]]:
    """Returns those of node 1's connections that carry none of some large records."""
    on.settle()
    before = on.network.sent_bytes(1)
    producer = Producer(traffic.settings(on.cluster.servers))
    for topic, partition in on.places[:stage.TOPIC_PARTITIONS]:
        producer.produce(topic, b"%*d" % (PROBE_BYTES, -1), partition=partition)
    producer.flush(stage.SET_UP_SECONDS)
    on.sleep(1)  # A majority has acknowledged, and the last replica follows.
    after = on.network.sent_bytes(1)
    found = [ports for ports, count in after.items() if count - before.get(ports, 0) < PROBE_BYTES]
    if not 2 <= len(found) <= len(after) - 2:
        raise AssertionError(f"no control and bulk connections: from {before} to {after} bytes")
    return found


def lost_batches(given: trial.Given) -> trial.Row:
    """The control connections keep their long packets, so the node looks alive."""
    return long_packets(given, spare_control=True)


def long_packets(given: trial.Given, spare_control: bool = False) -> trial.Row:
    with given.stages.open(given.bindir, given.partitions, network=True) as on:
        spared = control_connections(on) if spare_control else []
        row = served_again(on, given.rate, lambda: on.network.lose_long_packets(1, spared))
        if not on.network.lost_long_packets(1):
            raise AssertionError("no packet was lost")
        missing, end = 0, time.monotonic() + RECONNECTIONS_SECONDS
        while time.monotonic() < end:
            missing = max(missing, without_leader(on.cluster[1], on.places))
        return trial.Row(f"{row.figure}; its Metadata lacks {missing} leaders",
                         f"{row.condition}, and 0", row.passed and not missing)


def without_leader(node: clusters.Node, places: list[traffic.Place]) -> int:
    """Counts the partitions to which this node's Metadata shows a client no way."""
    answer = raw.ask(node.client_address, METADATA, 1, b"\xff" * 4)
    brokers = {number for number, *_ in answer.listed(
        lambda: (*answer.take("i"), answer.text(), answer.take("i"), answer.text()))}
    answer.take("i")

    def partition() -> tuple[int, int]:
        _, number, leader = answer.take("hii")
        for _ in ("replicas", "in sync"):
            answer.listed(lambda: answer.take("i"))
        return number, leader

    topics = answer.listed(
        lambda: (answer.take("h"), answer.text(), answer.take("b"), answer.listed(partition)))
    return len(set(places) - {(topic, number) for _, topic, _, partitions in topics
                              for number, leader in partitions if leader in brokers})


def unserved(node: clusters.Node, places: list[traffic.Place]) -> int:
    """Counts the partitions that acknowledge nothing to a new producer that begins here."""
    errors = []
    producer = Producer(traffic.settings(node.server) |
                        {"on_delivery": lambda error, _: errors.append(error)})
    for topic, partition in places:
        producer.produce(topic, b"x", partition=partition)
    producer.flush(CUT_SECONDS)
    producer.purge()
    return len(places) - sum(error is None for error in errors)


def connect(address: tuple[str, int]) -> raw_line.Line:
    return raw_line.Line(address, source=netns.CLIENTS)


def transaction_ids(on: stage.Stage) -> list[str]:
    """Returns one transactional id for each node that coordinates any, in the nodes' order."""
    with contextlib.closing(raw_transactions.Client(on.cluster.servers, connect)) as client:
        answers = {name: client.find_coordinator(name)
                   for name in (f"cut-{number}" for number in range(TRANSACTION_IDS))}
    ids = {address: name for name, (error, address) in answers.items() if not error}
    return [ids[address] for address in sorted(ids)]


def place_of_each_leader(on: stage.Stage) -> list[traffic.Place]:
    with contextlib.closing(raw_transactions.Client(on.cluster.servers, connect)) as client:
        answers = {place: client.find_leader(*place)
                   for place in on.places[:stage.TOPIC_PARTITIONS]}
    return list({address: place for place, (error, address) in answers.items()
                 if not error}.values())


def completes_transactions(servers: str, name: str, places: list[traffic.Place]) -> bool:
    """The second transaction cannot begin before all markers of the first one have arrived."""
    producer = raw_transactions.Producer(servers, name, connect=connect, seconds=CUT_SECONDS)
    with contextlib.closing(producer), contextlib.suppress(OSError):
        return not producer.init() and all(
            not any(producer.send(topic, [b"x"], number) for topic, number in places)
            and not producer.commit() for _ in range(2))
    return False


def cut_link(given: trial.Given) -> trial.Row:
    """What node 1 sends to node 2 is lost. Each log keeps a majority. Clients reach all nodes."""
    with given.stages.open(given.bindir, given.partitions, network=True) as on:
        on.offer(given.rate)
        first = raw_transactions.Producer(on.cluster.servers, "first", connect=connect)
        with contextlib.closing(first):
            first.start()  # The logs of the coordinators exist before the cut.
        on.settle()
        on.network.cut(1, 2)
        on.sleep(CUT_SECONDS)
        hidden = [without_leader(node, on.places) for node in on.cluster]
        refused = [unserved(node, on.places) for node in on.cluster]
        ids, places = transaction_ids(on), place_of_each_leader(on)
        stalled = sum(not completes_transactions(on.cluster.servers, name, places) for name in ids)
        health = [harness.lnc("--json", "cluster", "health", server=node.server)
                  for node in on.cluster]
    if silent := [each for each in health if not each.json_lines()]:
        raise AssertionError(f"health does not answer: {silent[0]}")
    if not any(hidden) and not len(ids) == len(places) == len(on.cluster.nodes):
        raise AssertionError(f"only {len(ids)} nodes coordinate, and {len(places)} lead partitions")
    offline = sum('"node_offline"' in each.text for each in health)
    return trial.Row(f"by node: {hidden} partitions without a leader, {refused} not served; "
                     f"transactions stall at {stalled} coordinators; "
                     f"{offline} nodes call one offline", "all 0",
                     not any(hidden) and not any(refused) and not stalled and not offline)


def commit_seconds(consumer: Consumer, places: list[traffic.Place]) -> float:
    began = time.monotonic()

    def committed() -> bool:
        return not any(each.error for each in consumer.commit(
            offsets=[TopicPartition(*place, 1) for place in places], asynchronous=False))

    # The first coordinator may still be elected.
    wait_for(committed, what="the group commits", retry_on=KafkaException,
             seconds=stage.SET_UP_SECONDS, every=0.1)
    return time.monotonic() - began


def commit(given: trial.Given) -> trial.Row:
    """A group commits the offsets of one topic, while a leader of some of them stands still."""
    with given.stages.open(given.bindir, given.partitions) as on:
        on.offer(given.rate)
        places = on.places[:stage.TOPIC_PARTITIONS]
        topic = places[0][0]
        consumer = traffic.consumer_of(on.cluster.servers, "group", [])
        on.stack.callback(consumer.close)
        client = admin.AdminClient(traffic.settings(on.cluster.servers))
        commit_seconds(consumer, places)
        usual, paused = [], []
        for _ in range(3):
            on.settle()
            coordinator = client.describe_consumer_groups(["group"])["group"].result(60).coordinator
            partitions = client.list_topics(topic, timeout=60).topics[topic].partitions.values()
            other = on.cluster[max({each.leader for each in partitions} - {coordinator.id})]
            commit_seconds(consumer, places)  # The consumer finds a coordinator that has moved.
            usual.append(commit_seconds(consumer, places))
            harness.freeze(other.process)
            resume = threading.Timer(SHORT_PAUSE_SECONDS, other.process.send_signal,
                                     [signal.SIGCONT])
            resume.start()
            time.sleep(0.1)
            paused.append(commit_seconds(consumer, places))
            resume.join()
    without, beside = statistics.median(usual), statistics.median(paused)
    return trial.Row(f"{beside:.3f} s, and {without:.3f} s without the pause (medians of three)",
                     f"{COMMIT_MORE_SECONDS} s more", beside <= without + COMMIT_MORE_SECONDS)
