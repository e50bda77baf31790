"""The soak's clients that use librdkafka, through confluent-kafka."""

import os
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

from tests.kafka import tools
from tests.soak import plan, with_tokens


def settings(servers, ca, user, password):
    return {"bootstrap.servers": servers, "security.protocol": "SASL_SSL", "ssl.ca.location": ca,
            "sasl.mechanism": "SCRAM-SHA-256", "sasl.username": user, "sasl.password": password,
            "reconnect.backoff.max.ms": 1000, "log_level": 0} | tools.KEEP_BROKERS


def settings_of(reporter, client):
    chosen = settings(reporter.servers, reporter.ca, client.user,
                      client.password) | {"client.id": client.name}
    if client.user in plan.OAUTH_USERS:
        del chosen["sasl.username"], chosen["sasl.password"]
        return chosen | {"sasl.mechanism": "OAUTHBEARER",
                         "oauth_cb": lambda _: with_tokens.fresh(reporter.tokens, client)}
    if client.user not in plan.CERTIFICATE_USERS:
        return chosen
    files = os.path.join(os.path.dirname(reporter.ca), client.user)
    return {key: value for key, value in chosen.items() if not key.startswith("sasl.")} | {
        "security.protocol": "SSL", "ssl.certificate.location": files + ".crt",
        "ssl.key.location": files + ".key"}


def produce(reporter, client):
    def delivered(error, record):
        if error:
            reporter.failed(client, error)
        else:
            offset = record.offset()
            reporter.acknowledged(client, record.topic(), record.partition(),
                                  -1 if offset is None else offset, record.value())

    producer = Producer(settings_of(reporter, client) | {
        "enable.idempotence": True, "compression.type": client.how, "on_delivery": delivered})
    for topic, partition, value, seconds in reporter.records(client):
        time.sleep(seconds)
        reporter.sending(topic, partition, value)
        producer.produce(topic, value, partition=partition)
        producer.poll(0)
    producer.flush()


def read_until(reporter, client, consumer, deadline=float("inf")):
    while time.monotonic() < deadline:
        read = []
        for each in consumer.consume(1000, 1.0):
            if each.error():
                reporter.failed(client, each.error())
            else:
                read.append(each)
        if read:
            reporter.read(client, [(each.topic(), each.partition(), each.offset()) for each in read])
        for last in {(each.topic(), each.partition()): each for each in read}.values():
            try:
                consumer.store_offsets(last)
            except KafkaException:
                pass  # The partition was revoked, and its next owner reads the records again.


def consume(reporter, client):
    """A consumer that is told "no commit" begins at the end, and so skips records."""
    common = settings_of(reporter, client) | {
        "group.id": client.group, "auto.offset.reset": "latest", "enable.auto.offset.store": False,
        "fetch.wait.max.ms": plan.FETCH_WAIT_MS, "client.rack": client.rack}
    while client.how == "assign":
        consumer = Consumer(common)
        consumer.assign([TopicPartition(topic, n) for topic, count in client.topics.items()
                         for n in range(count)])
        read_until(reporter, client, consumer, time.monotonic() + plan.LIFE_SECONDS)
        consumer.close()
        time.sleep(plan.REST_SECONDS)
    consumer = Consumer(common | ({"group.protocol": "consumer"} if client.how == "consumer" else {
        "partition.assignment.strategy": client.how,
        "session.timeout.ms": 1000 * plan.SESSION_SECONDS}))
    consumer.subscribe(list(client.topics))
    read_until(reporter, client, consumer)
