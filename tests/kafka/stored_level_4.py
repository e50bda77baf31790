"""What Kafka's clients store from format level 4 on, and what they find there again.

`fill` and `fill_last` store transactions, a compacted topic and many small batches, and
`fill_rights` stores ACLs and a user. tests/released keeps the texts of `seen` and `seen_rights` in
its *.level4 files. The caller puts tools.python_packages() on the path first."""

import hashlib

from tests.kafka.stored_data import CODECS, SECONDS, done
from tests.system.lib.waiting import wait_for

COMPACT = {"cleanup.policy": "compact", "segment.ms": "1000", "max.compaction.lag.ms": "1000",
           "min.cleanable.dirty.ratio": "0.01"}
TOPICS = {"bank.moves": (2, {}),
          "bank.balances": (2, COMPACT),
          "bank.stamped": (1, {"message.timestamp.type": "LogAppendTime"}),
          "bank.wide": (100, {})}
ACCOUNTS = 40
GROUP = "in transactions"
USER, PASSWORD = "shop", "not a secret"
ACLS = ("TOPIC bank. PREFIXED * READ ALLOW", "TOPIC bank.moves LITERAL 127.0.0.9 WRITE DENY",
        "GROUP shop LITERAL * READ ALLOW", "TRANSACTIONAL_ID teller- PREFIXED * WRITE ALLOW")


def records(servers, topic, isolation="read_committed"):
    from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition

    partitions = TOPICS[topic][0]
    consumer = Consumer({"bootstrap.servers": servers, "group.id": "none", "check.crcs": True,
                         "enable.auto.commit": False, "enable.partition.eof": True,
                         "isolation.level": isolation})
    consumer.assign([TopicPartition(topic, n, OFFSET_BEGINNING) for n in range(partitions)])
    rows, ended = [], set()
    while len(ended) < partitions:
        one = consumer.poll(SECONDS)
        assert one is not None, f"{topic}: only the partitions {ended} have reached their end"
        if one.error():
            assert one.error().code() == KafkaError._PARTITION_EOF, one.error()
            ended.add(one.partition())
        else:
            rows.append((one.partition(), one.offset(), one.timestamp(), one.key(), one.value()))
    consumer.close()
    return sorted(rows)


def fill(servers):
    """Commits and aborts transactions with offsets, and returns when a pass has compacted them."""
    from confluent_kafka import Consumer, Producer, TopicPartition
    from confluent_kafka.admin import AdminClient, NewTopic

    admin = AdminClient({"bootstrap.servers": servers})
    done(admin.create_topics([NewTopic(name, partitions, config={"retention.ms": "-1"} | settings)
                              for name, (partitions, settings) in TOPICS.items()]))
    group = Consumer({"bootstrap.servers": servers, "group.id": GROUP})
    for turn, codec in enumerate(CODECS):
        producer = Producer({"bootstrap.servers": servers, "compression.type": codec,
                             "transactional.id": f"teller-{turn % 2}"})
        producer.init_transactions(SECONDS)
        for number in range(6):
            producer.begin_transaction()
            for i in range(ACCOUNTS):
                value = f"{codec} {number} {i}"
                producer.produce("bank.moves", value, partition=i % 2)
                producer.produce("bank.balances", None if (i + turn) % 9 == 0 else value,
                                 f"account{i}", partition=i % 2)
            producer.send_offsets_to_transaction(
                [TopicPartition("bank.moves", 0, 10 * turn + number)],
                group.consumer_group_metadata(), SECONDS)
            assert producer.flush(SECONDS) == 0
            end = producer.abort_transaction if number % 3 == 2 else producer.commit_transaction
            end(SECONDS)
    group.close()
    wait_for(lambda: len(records(servers, "bank.balances")), lambda count: count <= ACCOUNTS,
             what="bank.balances is compacted", every=1)


def fill_last(servers):
    """Stores small batches for many partitions. After a kill only the write-ahead log has them."""
    from confluent_kafka import Producer

    producer = Producer({"bootstrap.servers": servers, "enable.idempotence": True})
    for i in range(2000):
        producer.produce("bank.wide", f"w{i}", partition=i % 100)
        if i % 500 == 0:
            producer.produce("bank.stamped", f"s{i}", timestamp=1)
            assert producer.flush(SECONDS) == 0
    assert producer.flush(SECONDS) == 0


def seen(servers):
    """Returns a line with a checksum for each topic and isolation level, and one for the group."""
    from confluent_kafka import ConsumerGroupTopicPartitions
    from confluent_kafka.admin import AdminClient

    lines = []
    for topic, isolation in (*((name, "read_committed") for name in TOPICS),
                             ("bank.moves", "read_uncommitted")):
        rows = records(servers, topic, isolation)
        if TOPICS[topic][1] is COMPACT:  # Tombstones expire.
            rows = [row for row in rows if row[4] is not None]
        checksum = hashlib.sha256(repr(rows).encode()).hexdigest()
        lines.append(f"{topic} {isolation} {len(rows)} {checksum}")
    admin = AdminClient({"bootstrap.servers": servers})
    found = done(admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(GROUP)]))[GROUP]
    offsets = sorted((each.topic, each.partition, each.offset) for each in found.topic_partitions)
    return "\n".join([*lines, f"{GROUP}: {offsets}"]) + "\n"


def login(servers, user, password):
    from confluent_kafka.admin import AdminClient

    return AdminClient({"bootstrap.servers": servers, "security.protocol": "SASL_PLAINTEXT",
                        "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": user,
                        "sasl.password": password})


def fill_rights(servers, root_token):
    from confluent_kafka import admin as kafka

    admin = login(servers, "root", root_token)
    done(admin.create_topics([kafka.NewTopic("bank.moves", 1), kafka.NewTopic("private", 1)]))
    done(admin.create_acls([
        kafka.AclBinding(kafka.ResourceType[resource], name, kafka.ResourcePatternType[pattern],
                         f"User:{USER}", host, kafka.AclOperation[operation],
                         kafka.AclPermissionType[permission])
        for resource, name, pattern, host, operation, permission in map(str.split, ACLS)]))
    scram = kafka.ScramCredentialInfo(kafka.ScramMechanism.SCRAM_SHA_512, 4096)
    done(admin.alter_user_scram_credentials(
        [kafka.UserScramCredentialUpsertion(USER, scram, PASSWORD.encode())]))


def seen_rights(servers, root_token):
    """Returns the user's ACLs, the kinds of its passwords, and the topics that it may see."""
    from confluent_kafka import admin as kafka

    admin, user = login(servers, "root", root_token), login(servers, USER, PASSWORD)
    of_user = kafka.AclBindingFilter(kafka.ResourceType.ANY, None, kafka.ResourcePatternType.ANY,
                                     f"User:{USER}", None, kafka.AclOperation.ANY,
                                     kafka.AclPermissionType.ANY)
    lines = sorted(f"{acl.restype.name} {acl.name} {acl.resource_pattern_type.name} {acl.host} "
                   f"{acl.operation.name} {acl.permission_type.name}"
                   for acl in admin.describe_acls(of_user).result(SECONDS))
    passwords = done(admin.describe_user_scram_credentials([USER]))[USER].scram_credential_infos
    lines.append(f"{USER}: {[(each.mechanism.name, each.iterations) for each in passwords]}")
    lines.append(f"{USER} sees {sorted(user.list_topics(timeout=SECONDS).topics)}")
    return "\n".join(lines) + "\n"
