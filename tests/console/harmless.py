"""Applications that are unusual but healthy. Health must not warn of any of them.

Each function starts one on a stage, with topics and groups of its own."""

import contextlib
import itertools
import socket
import time

from tests.console.stage import kafka, order
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

SITUATIONS = []


def situation(start):
    SITUATIONS.append(start)
    return start


def assigned_consumer(stage, group, topic, **settings):
    consumer = stage.consumer(group, topic, enable_auto_commit=False, **settings)
    consumer.unsubscribe()
    consumer.assign([kafka().TopicPartition(topic, 0)])
    stage.callback(consumer.close)
    return consumer


def commit_if_possible(consumer, **what):
    """A commit fails while the coordinator moves, and the next one replaces it."""
    with contextlib.suppress(kafka().KafkaException):
        consumer.commit(asynchronous=False, **what)


@situation
def job_with_checkpoints(stage):
    """As Flink does, the job commits its transaction and its offsets only at each checkpoint."""
    for topic in ("trips", "fares"):
        stage.lnc("topic", "create", topic)
    stage.keep_writing("trips", "meters")
    stage.keep_reading("accounts", "fares")
    source = assigned_consumer(stage, "fare-job", "trips")
    sink = stage.producer("fare-job", transactional_id="fares-0", transaction_timeout_ms=900_000)
    sink.init_transactions(60)
    sink.begin_transaction()
    steps = itertools.count(1)

    def step():
        for message in source.consume(500, 0.1):
            sink.produce("fares", message.value())
        if next(steps) % 45 == 0:
            sink.commit_transaction(300)
            sink.begin_transaction()
            commit_if_possible(source)

    stage.repeat(step, 1)


@situation
def stateful_job(stage):
    """As Quix Streams does, the job subscribes to its changelog, and keeps it paused."""
    stage.lnc("topic", "create", "visits")
    stage.lnc("topic", "create", "visits-changelog", "--setting", "cleanup.policy=compact")
    stage.keep_writing("visits", "web")
    stage.keep_writing("visits-changelog", "counter")
    consumer = stage.consumer("counter", "visits")
    stage.callback(consumer.close)

    def pause_changelog(_, partitions):
        consumer.assign(partitions)
        consumer.pause([each for each in partitions if each.topic == "visits-changelog"])

    consumer.subscribe(["visits", "visits-changelog"], on_assign=pause_changelog)
    stage.repeat(lambda: consumer.consume(500, 0.01), 0.5)


@situation
def retry_topic(stage):
    """As Spring's @RetryableTopic does, the consumer holds each record until it is a minute old."""
    stage.lnc("topic", "create", "mails-retry")
    producer = stage.producer("mailer")
    stage.repeat(lambda: (producer.produce("mails-retry", order(0)), producer.poll(0)), 7)
    consumer = stage.consumer("mailer-retry", "mails-retry", enable_auto_commit=False)
    stage.callback(consumer.close)
    held = []

    def step():
        held.extend(each for each in consumer.consume(100, 0.01) if not each.error())
        while held and held[0].timestamp()[1] / 1000 + 60 <= time.time():
            commit_if_possible(consumer, message=held.pop(0))

    stage.repeat(step, 0.5)


@situation
def one_look(stage):
    stage.lnc("topic", "create", "sensors")
    stage.keep_writing("sensors", "gateway")
    harness.run("kcat", "-b", stage.lance.servers, "-G", "look", "-X", "auto.offset.reset=earliest",
                "-c", "20", "sensors")
    wait_for(lambda: any(each["committed"] for each in stage.api.get("group", name="look")["partitions"]),
             what="kcat has committed", every=1)


@situation
def last_offset_committed(stage):
    """The client commits the offset of the last record instead of the next one."""
    stage.lnc("topic", "create", "alarms")
    producer = stage.producer("siren")
    stage.write("alarms", map(order, range(5)))
    stage.repeat(lambda: (producer.produce("alarms", order(0)), producer.poll(0)), 100)
    consumer = stage.consumer("pager", "alarms", enable_auto_commit=False)
    stage.callback(consumer.close)

    def step():
        for message in consumer.consume(100, 0.01):
            if not message.error():
                commit_if_possible(consumer, offsets=[kafka().TopicPartition("alarms", 0, message.offset())])

    stage.repeat(step, 0.5)


@situation
def marker_at_the_end(stage):
    stage.lnc("topic", "create", "refunds")
    producer = stage.producer("refunder", transactional_id="refunder")
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce("refunds", order(0))
    producer.commit_transaction(60)
    stage.keep_reading("bank", "refunds")


@situation
def backfill_with_old_times(stage):
    stage.lnc("topic", "create", "history")
    stage.keep_writing("history", "backfill", late_s=3 * 86_400)
    stage.keep_reading("warehouse", "history")


@situation
def tcp_probes(stage):
    def probe():
        for node in stage.cluster:
            with contextlib.suppress(OSError):  # The node may be restarting.
                host, port = node.server.rsplit(":", 1)
                socket.create_connection((host, int(port)), 1).close()

    stage.repeat(probe, 2)


@situation
def spark_job(stage):
    """The driver subscribes only to learn the ends, and the executor reads without a commit."""
    stage.lnc("topic", "create", "clicks")
    stage.keep_writing("clicks", "web")
    stage.keep_reading("spark-kafka-source-1-driver-0", "clicks", enable_auto_commit=False)
    executor = assigned_consumer(stage, "spark-kafka-source-1-executor", "clicks")
    stage.repeat(lambda: executor.consume(5000, 1), 30)


@situation
def group_that_changed_its_topic(stage):
    for topic in ("stock-v1", "stock-v2"):
        stage.lnc("topic", "create", topic)
        stage.keep_writing(topic, "warehouse")
    consumer = stage.consumer("shelves", "stock-v1")
    stage.callback(consumer.close)
    consumer.commit(consumer.consume(10, 60)[-1], asynchronous=False)
    consumer.subscribe(["stock-v2"])
    stage.repeat(lambda: consumer.consume(500, 0.01), 0.5)
