"""The soak's clients that use aiokafka. Each has an event loop of its own."""

import asyncio
import functools
import logging

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.abc import AbstractTokenProvider
from aiokafka.errors import KafkaError
from aiokafka.helpers import create_ssl_context

from tests.soak import plan, with_tokens

logging.disable()  # Refused connections are expected.


class Tokens(AbstractTokenProvider):
    def __init__(self, reporter, client):
        self.tokens, self.client = reporter.tokens, client

    async def token(self):
        return with_tokens.fresh(self.tokens, self.client)[0]


def settings(reporter, client):
    oauth = {"sasl_mechanism": "OAUTHBEARER", "sasl_oauth_token_provider": Tokens(reporter, client)}
    return {"bootstrap_servers": reporter.servers, "client_id": client.name,
            "security_protocol": "SASL_SSL", "ssl_context": create_ssl_context(cafile=reporter.ca),
            "sasl_mechanism": "SCRAM-SHA-512", "sasl_plain_username": client.user,
            "sasl_plain_password": client.password} | (
                oauth if client.user in plan.OAUTH_USERS else {})


async def send_all(reporter, client):
    def delivered(value, future):
        if future.exception():
            reporter.failed(client, future.exception())
        else:
            where = future.result()
            reporter.acknowledged(client, where.topic, where.partition, where.offset, value)

    async with AIOKafkaProducer(**settings(reporter, client), enable_idempotence=True,
                                compression_type=None if client.how == "none" else client.how
                                ) as producer:
        for topic, partition, value, seconds in reporter.records(client):
            await asyncio.sleep(seconds)
            reporter.sending(topic, partition, value)
            sent = await producer.send(topic, value, partition=partition)
            sent.add_done_callback(functools.partial(delivered, value))


async def read_all(reporter, client):
    async with AIOKafkaConsumer(*client.topics, **settings(reporter, client), group_id=client.group,
                                auto_offset_reset="latest", fetch_max_wait_ms=plan.FETCH_WAIT_MS,
                                session_timeout_ms=1000 * plan.SESSION_SECONDS) as consumer:
        while True:
            try:
                read = await consumer.getmany(timeout_ms=1000)
            except KafkaError as error:
                reporter.failed(client, error)
                await asyncio.sleep(1)
                continue
            if read:
                reporter.read(client, [(each.topic, each.partition, each.offset)
                                       for some in read.values() for each in some])


def produce(reporter, client):
    asyncio.run(send_all(reporter, client))


def consume(reporter, client):
    asyncio.run(read_all(reporter, client))
