"""Kafka's requests about topics and their records as single calls, for fields that clients hide."""

import struct

from tests.kafka.raw import ask, listed, text

SET, REMOVE = 0, 1
TOPIC_SOURCE, BROKER_SOURCE, CLUSTER_SOURCE = 1, 2, 3


def numbers(values):
    return listed([struct.pack(">i", each) for each in values])


def new_topic(name, partitions=1, replicas=1, settings=None, assigned=()):
    counts = (-1, -1) if assigned else (partitions, replicas)
    return (text(name) + struct.pack(">ih", *counts) +
            listed([struct.pack(">i", at) + numbers(nodes) for at, nodes in enumerate(assigned)]) +
            listed([text(key) + text(value) for key, value in (settings or {}).items()]))


def results(answer):
    answer.take("i")
    return answer.listed(lambda: (answer.text(), *answer.take("h"), answer.text()))


def create_topics(address, topics, validate_only=False):
    """Returns name, error code and message for each topic."""
    return results(ask(address, 19, 4, listed(topics) + struct.pack(">i?", 60000, validate_only)))


def create_partitions(address, name, count, assigned=None, validate_only=False):
    """Returns the error code."""
    nodes = listed([numbers(each) for each in assigned]) if assigned else struct.pack(">i", -1)
    body = listed([text(name) + struct.pack(">i", count) + nodes])
    return results(ask(address, 37, 1, body + struct.pack(">i?", 60000, validate_only)))[0][1]


def alter_setting(address, topic, name, value, operation=SET, validate_only=False):
    """Returns the error code."""
    setting = text(name) + bytes([operation]) + text(value)
    body = listed([b"\2" + text(topic) + listed([setting])]) + bytes([validate_only])
    return ask(address, 44, 0, body).take("iih")[2]


def alter_broker(address, broker, name, value):
    """Returns the error code. The broker "" stands for all, and the value None removes one."""
    setting = text(name) + bytes([REMOVE if value is None else SET]) + text(value)
    body = listed([b"\4" + text(str(broker)) + listed([setting])]) + b"\0"
    return ask(address, 44, 0, body).take("iih")[2]


def describe_broker(address, broker):
    """Returns {name: (value, source)}."""
    return describe_configs(address, [str(broker)], kind=b"\4")[0][1]


def describe_configs(address, topics, keys=None, kind=b"\2"):
    """Returns for each result its error code and {name: (value, source)}. `keys` has for each topic
    the names that are wanted."""
    resources = [kind + text(topic) + listed([text(name) for name in names])
                 for topic, names in zip(topics, keys or [()] * len(topics), strict=True)]
    answer = ask(address, 32, 1, listed(resources) + b"\0")
    answer.take("i")

    def setting():
        return answer.text(), (answer.text(), answer.take("?b?i")[1])

    def result():
        (error,), _, _, _ = answer.take("h"), answer.text(), answer.take("b"), answer.text()
        return error, dict(answer.listed(setting))

    return answer.listed(result)


def produce(address, topic, batch):
    """Returns error code, append time and the positions of faulty records, for partition 0."""
    records = listed([struct.pack(">ii", 0, len(batch)) + batch])
    body = text(None) + struct.pack(">hi", -1, 30000) + listed([text(topic) + records])
    answer = ask(address, 0, 8, body)
    _, error, _, append_time, _ = answer.one_partition("ihqqq")
    return error, append_time, answer.listed(lambda: (*answer.take("i"), answer.text())[0])


def fetch_records(address, topic):
    """Returns the bytes of the first batches of partition 0."""
    wanted = listed([text(topic) + listed([struct.pack(">iqi", 0, 0, 1 << 20)])])
    answer = ask(address, 1, 4, struct.pack(">iiiib", -1, 1000, 1, 1 << 20, 0) + wanted)
    answer.take("i")
    return answer.read(answer.one_partition("ihqqii")[-1])
