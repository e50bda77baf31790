"""Produces and consumes with the tokens of an issuer, for tests/system/security/keycloak_test.py.

    python_oauth.py librdkafka|kafka-python SERVERS CA TOKEN_URL TOPIC

Until its input ends, the program produces the numbers from 0 on, and prints each value that its
consumer group reads. The last line is the number of records produced. Errors go to stderr."""

import json
import logging
import select
import sys
import urllib.parse
import urllib.request
from collections.abc import Callable

import confluent_kafka
import kafka
from kafka.net.sasl.oauth import AbstractTokenProvider

LIBRARY, SERVERS, CA, TOKEN_URL, TOPIC = sys.argv[1:]
Client = tuple[Callable[[bytes], object], Callable[[], list[bytes]], Callable[[], object]]


def report(error: object, _message: object = None) -> None:
    if error:
        print(error, file=sys.stderr)


def librdkafka() -> Client:
    common = {"bootstrap.servers": SERVERS, "security.protocol": "SASL_SSL", "ssl.ca.location": CA,
              "sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.method": "oidc",
              "sasl.oauthbearer.token.endpoint.url": TOKEN_URL,
              "sasl.oauthbearer.client.id": "shop", "sasl.oauthbearer.client.secret": "secret",
              "error_cb": report, "log_level": 3}
    producer = confluent_kafka.Producer(common | {"enable.idempotence": True})
    consumer = confluent_kafka.Consumer(
        common | {"group.id": TOPIC, "auto.offset.reset": "earliest"})
    consumer.subscribe([TOPIC])

    def send(value: bytes) -> None:
        producer.produce(TOPIC, value, on_delivery=report)
        producer.flush()

    def poll() -> list[bytes]:
        messages = consumer.consume(100, 0.05)
        for each in messages:
            report(each.error())
        return [each.value() for each in messages]

    return send, poll, consumer.close


class Tokens(AbstractTokenProvider):
    def token(self) -> str:
        form = {"grant_type": "client_credentials", "client_id": "shop", "client_secret": "secret"}
        with urllib.request.urlopen(TOKEN_URL, urllib.parse.urlencode(form).encode(), 60) as answer:
            return json.load(answer)["access_token"]


def kafka_python() -> Client:
    logging.basicConfig(level=logging.ERROR)
    common = {"bootstrap_servers": SERVERS, "security_protocol": "SASL_SSL", "ssl_cafile": CA,
              "sasl_mechanism": "OAUTHBEARER", "sasl_oauth_token_provider": Tokens()}
    producer = kafka.KafkaProducer(**common)
    consumer = kafka.KafkaConsumer(TOPIC, group_id=TOPIC, auto_offset_reset="earliest", **common)
    return (lambda value: producer.send(TOPIC, value).get(),
            lambda: [each.value for batch in consumer.poll(50).values() for each in batch],
            lambda: (consumer.close(), producer.close()))


def main() -> None:
    send, poll, close = {"librdkafka": librdkafka, "kafka-python": kafka_python}[LIBRARY]()
    sent = read = 0
    while (sending := not select.select([sys.stdin], [], [], 0.05)[0]) or read < sent:
        if sending:
            send(b"%d" % sent)
            sent += 1
        for value in poll():
            print(value.decode(), flush=True)
            read += 1
    close()
    print(sent)


if __name__ == "__main__":
    main()
