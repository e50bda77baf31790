"""The soak's clients that use kafka-python."""

import functools
import logging
import time

from kafka import KafkaConsumer, KafkaProducer
from kafka.errors import KafkaConnectionError, KafkaError
from kafka.net.sasl.oauth import AbstractTokenProvider
from kafka.net.transport import KafkaSSLTransport

from tests.soak import plan, with_tokens

logging.disable()  # Refused connections are expected.


def with_kafka_errors(begin_tls):
    """In kafka-python 3.0.13 a connection that is reset before its TLS handshake raises an OSError,
    which ends the client's refresh of metadata for good, whatever the broker."""
    @functools.wraps(begin_tls)
    def begin(*arguments, **options):
        try:
            begin_tls(*arguments, **options)
        except OSError as error:
            raise KafkaConnectionError(error) from error
    return begin


KafkaSSLTransport.__init__ = with_kafka_errors(KafkaSSLTransport.__init__)


class Tokens(AbstractTokenProvider):
    def __init__(self, reporter, client):
        self.tokens, self.client = reporter.tokens, client

    def token(self):
        return with_tokens.fresh(self.tokens, self.client)[0]


def settings(reporter, client):
    oauth = {"sasl_mechanism": "OAUTHBEARER", "sasl_oauth_token_provider": Tokens(reporter, client)}
    return {"bootstrap_servers": reporter.servers.split(","), "client_id": client.name,
            "security_protocol": "SASL_SSL", "ssl_cafile": reporter.ca,
            "sasl_mechanism": "SCRAM-SHA-256", "sasl_plain_username": client.user,
            "sasl_plain_password": client.password,
            "reconnect_backoff_max_ms": 1000, "metrics_enabled": False} | (
                oauth if client.user in plan.OAUTH_USERS else {})


def produce(reporter, client):
    def delivered(value, where):
        reporter.acknowledged(client, where.topic, where.partition, where.offset, value)

    producer = KafkaProducer(**settings(reporter, client), enable_idempotence=True,
                             compression_type=None if client.how == "none" else client.how)
    for topic, partition, value, seconds in reporter.records(client):
        time.sleep(seconds)
        reporter.sending(topic, partition, value)
        sent = producer.send(topic, value, partition=partition)
        sent.add_callback(functools.partial(delivered, value))
        sent.add_errback(functools.partial(reporter.failed, client))
    producer.close()


def consume(reporter, client):
    consumer = KafkaConsumer(*client.topics, **settings(reporter, client), group_id=client.group,
                             auto_offset_reset="latest", fetch_max_wait_ms=plan.FETCH_WAIT_MS,
                             session_timeout_ms=1000 * plan.SESSION_SECONDS)
    while True:
        time.sleep(0.5)  # Polls without a pause take an eighth of a small machine.
        try:
            read = consumer.poll(timeout_ms=1000)
        except KafkaError as error:
            reporter.failed(client, error)
            time.sleep(1)
            continue
        if read:
            reporter.read(client, [(each.topic, each.partition, each.offset)
                                   for some in read.values() for each in some])
