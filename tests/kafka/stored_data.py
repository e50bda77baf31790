"""What Kafka's clients store in a broker (`fill`), and what they find there again (`seen`).

tests/released keeps the text of `seen` for the data of each released version in its *.kafka files.
The caller puts tools.python_packages() on the path first."""

import hashlib
import json

SECONDS = 60
TOPICS = {"shop.orders": (3, {"retention.ms": "-1", "max.message.bytes": "2000000"}),
          "shop.trimmed": (1, {"retention.ms": "-1"}),
          "shop.table": (2, {"cleanup.policy": "compact"})}
GROUPS = {"old protocol": "classic", "new.protocol": "consumer"}
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")


def done(futures):
    return {key: future.result(SECONDS) for key, future in futures.items()}


def fill(servers):
    """Stores all codecs, headers, own timestamps, tombstones, deleted records and offsets."""
    from confluent_kafka import Consumer, Producer, TopicPartition
    from confluent_kafka.admin import AdminClient, NewTopic

    admin = AdminClient({"bootstrap.servers": servers})
    done(admin.create_topics([NewTopic(name, partitions, config=settings)
                              for name, (partitions, settings) in TOPICS.items()]))
    for turn, codec in enumerate(CODECS):
        producer = Producer({"bootstrap.servers": servers, "compression.type": codec,
                             "enable.idempotence": True, "batch.num.messages": 50})
        for i in range(300):
            producer.produce("shop.orders", f"{codec} order {i}" if i % 50 else None, f"k{i % 31}",
                             partition=i % 3, timestamp=1700000000000 + 1000 * (i ^ 5),
                             headers=[("n", str(i)), ("n", None)])
            producer.produce("shop.trimmed", f"{codec} {i}")
            producer.produce("shop.table", None if (i + turn) % 7 == 0 else f"{codec} {i}",
                             f"row{i % 40}", partition=i % 2)
        assert producer.flush(SECONDS) == 0
    done(admin.delete_records([TopicPartition("shop.trimmed", 0, 137)]))
    for group, protocol in GROUPS.items():
        consumer = Consumer({"bootstrap.servers": servers, "group.id": group,
                             "group.protocol": protocol, "auto.offset.reset": "earliest",
                             "enable.auto.commit": False})
        consumer.subscribe(["shop.orders"])
        assert consumer.poll(SECONDS) is not None
        consumer.commit(offsets=[TopicPartition("shop.orders", n, 10 + n, f"note {n}")
                                 for n in range(3)], asynchronous=False)
        consumer.close()


def records(servers, topic, partitions):
    from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition

    consumer = Consumer({"bootstrap.servers": servers, "group.id": "none", "check.crcs": True,
                         "enable.auto.commit": False, "enable.partition.eof": True})
    consumer.assign([TopicPartition(topic, n, OFFSET_BEGINNING) for n in range(partitions)])
    rows, ended = [], set()
    while len(ended) < partitions:
        one = consumer.poll(SECONDS)
        assert one is not None, f"{topic}: only the partitions {ended} have reached their end"
        if one.error():
            assert one.error().code() == KafkaError._PARTITION_EOF, one.error()
            ended.add(one.partition())
        else:
            rows.append((one.partition(), one.offset(), one.timestamp()[1], one.key(), one.value(),
                         one.headers()))
    consumer.close()
    return sorted(rows)


def seen(servers):
    """Returns a line for each topic, with a checksum and its settings, and one for each group."""
    from confluent_kafka import ConsumerGroupTopicPartitions
    from confluent_kafka.admin import AdminClient, ConfigResource

    admin, lines = AdminClient({"bootstrap.servers": servers}), []
    for topic, (partitions, given) in TOPICS.items():
        rows = records(servers, topic, partitions)
        if "cleanup.policy" in given:  # Compaction may leave only the newest value of each key.
            rows = sorted(row for row in {row[3]: row for row in rows}.values()
                          if row[4] is not None)
        (settings,) = done(admin.describe_configs([ConfigResource("topic", topic)])).values()
        lines.append(f"{topic} {len(rows)} {hashlib.sha256(repr(rows).encode()).hexdigest()} "
                     + json.dumps({name: settings[name].value for name in given}))
    for group in GROUPS:
        found = done(admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)]))
        offsets = sorted((each.topic, each.partition, each.offset, each.metadata)
                         for each in found[group].topic_partitions)
        lines.append(f"{group}: {offsets}")
    return "\n".join(lines) + "\n"
