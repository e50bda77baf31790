"""The soak's clients that use kafka-python."""

import functools
import logging
import time

import plan
from kafka import KafkaConsumer, KafkaProducer
from kafka.errors import KafkaError

logging.disable()  # Refused connections are expected.


def settings(reporter, client):
    return {"bootstrap_servers": reporter.servers.split(","), "client_id": client.name,
            "security_protocol": "SASL_SSL", "ssl_cafile": reporter.ca,
            "sasl_mechanism": "SCRAM-SHA-256", "sasl_plain_username": client.user,
            "sasl_plain_password": plan.PASSWORD.format(client.user),
            "reconnect_backoff_max_ms": 1000, "metrics_enabled": False}


def produce(reporter, client):
    def delivered(value, where):
        reporter.acknowledged(client, where.topic, where.partition, where.offset, value)

    producer = KafkaProducer(**settings(reporter, client), enable_idempotence=True,
                             compression_type=None if client.how == "none" else client.how)
    for topic, partition, value, seconds in reporter.records(client):
        time.sleep(seconds)
        sent = producer.send(topic, value, partition=partition)
        sent.add_callback(functools.partial(delivered, value))
        sent.add_errback(functools.partial(reporter.failed, client))
    producer.close()


def consume(reporter, client):
    consumer = KafkaConsumer(*client.topics, **settings(reporter, client), group_id=client.group,
                             auto_offset_reset="latest", fetch_max_wait_ms=plan.FETCH_WAIT_MS,
                             session_timeout_ms=1000 * plan.SESSION_SECONDS)
    while True:
        try:
            read = consumer.poll(timeout_ms=1000)
        except KafkaError as error:
            reporter.failed(client, error)
            time.sleep(1)
            continue
        if read:
            reporter.read(client, [(each.topic, each.partition, each.offset)
                                   for some in read.values() for each in some])
