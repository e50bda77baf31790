"""librdkafka plays its roles of mirror_clients.py.

    confluent_move.py ROLE SERVERS TOPIC NAME RATE
"""

import itertools
import select
import sys

from confluent_kafka import Consumer, KafkaError, Message, Producer


def input_has_ended(seconds: float) -> bool:
    return bool(select.select([sys.stdin], [], [], seconds)[0])


def report(error: KafkaError | None, record: Message) -> None:
    if error:
        sys.exit(f"a delivery has failed: {error}")
    print(record.value().decode(), flush=True)


def write(servers: str, topic: str, name: str, rate: str) -> None:
    producer = Producer({"bootstrap.servers": servers, "enable.idempotence": True})
    for number in itertools.count():
        if input_has_ended(1 / int(rate)):
            break
        producer.produce(topic, f"{name}-{number}", str(number), on_delivery=report)
        producer.poll(0)
    producer.flush()


def read(servers: str, topic: str, group: str, _rate: str) -> None:
    consumer = Consumer({"bootstrap.servers": servers, "group.id": group,
                         "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    while not input_has_ended(0):
        if (record := consumer.poll(0.2)) is None:
            continue
        if record.error():
            print(record.error(), file=sys.stderr)
        else:
            print(record.value().decode(), flush=True)
    consumer.close()


if __name__ == "__main__":
    {"write": write, "read": read}[sys.argv[1]](*sys.argv[2:])
