"""The soak's three nodes with TLS, SCRAM and ACLs, and what their operator does with Kafka's tools."""

import json
import os
import re
import time


from confluent_kafka import (Consumer, ConsumerGroupTopicPartitions, KafkaError, KafkaException,
                             Producer, TopicPartition, admin)

from tests.fault import netns
from tests.kafka import brokers
from tests.soak import plan, with_librdkafka, with_tokens
from tests.system.lib import clusters, harness, keyed_topic, mock_issuer, s3_server
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test

MEMORY_BYTES = 1 << 30
SECONDS = 120
HEALTHY, DEGRADED = 0, 1


def done(futures):
    for each in futures.values():
        each.result(SECONDS)


def allow(user, operation, kind, name, pattern=admin.ResourcePatternType.LITERAL):
    principal = user if user.startswith("Group:") else f"User:{user}"
    return admin.AclBinding(kind, name, pattern, principal, "*", operation,
                            admin.AclPermissionType.ALLOW)


class Installation:
    def __init__(self, planned, cores=None, machinery=None):
        self.plan = planned
        hosts = machinery.hosts if machinery else ["127.0.0.1"] * 3
        made = brokers.node_certificate(names=",".join(f"IP:{host}" for host in sorted(set(hosts))))
        self.ca = made.path("ca.crt")
        for user in plan.CERTIFICATE_USERS:
            made.make(user, "ca", names=None, subject=plan.SUBJECT.format(user))
        access = auth_test.Access(made.directory)
        self.tokens = {name: access.token(name) for name in ("root", "deaf")}
        with open(made.path("token"), "w", encoding="ascii") as file:
            file.write(self.tokens["root"])
        self.for_lnc = {"LANCE_TLS_CA": self.ca, "LANCE_TOKEN_FILE": made.path("token")}
        issuer = mock_issuer.MockIssuer(made.directory)
        issuer.stop()
        self.tokens[with_tokens.KEY_FILE] = issuer.key_file("first")
        with open(made.path("jwks"), "w", encoding="ascii") as file:
            json.dump(issuer.jwks(), file)
        self.store = s3_server.Server("versitygw", host=netns.CLIENTS if machinery else "127.0.0.1")
        session_ms = 1000 * plan.SESSION_SECONDS
        config = access.config(with_rules=False, segments="[disk]\nballast_bytes = 0\n", extra=(
            issuer.config(with_tokens.PREFIX, url=with_tokens.ISSUER, jwks_file=made.path("jwks")) +
            f'[tls]\ncert = "{made.path("node.crt")}"\nkey = "{made.path("node.key")}"\n'
            f'ca = "{self.ca}"\nprincipal_rules = "{plan.PRINCIPAL_RULES}"\n'
            f"[groups]\nsession_timeout_ms = {session_ms}\n" +
            self.store.section(state_s=None) + keyed_topic.NO_GRACE))
        env = {"LANCE_NODE_MEMORY_BYTES": str(MEMORY_BYTES),
               "LANCE_LOG_LEVEL": "debug"}  # Only this level shows ended sessions.
        if cores:
            library = harness.program("many_cpus.so")
            assert os.path.exists(library), f"--cores needs {library}"  # The loader would only warn.
            env |= {"LD_PRELOAD": library, "PRETENDED_CPUS": str(cores)}
        self.cluster = clusters.Cluster(3, more=config, hosts=hosts, each=lambda number: (
            {"env": env | {"LANCE_CLUSTER_RACK": f"rack-{number}"}} |
            (machinery.options(number) if machinery else {})))
        for node in self.cluster:
            node.wrapper.insert(0, "setsid")  # Each node gets a CPU share, as each worker does.
        self.peak_bytes = dict.fromkeys(self.cluster.nodes, 0)
        self.as_root = with_librdkafka.settings(self.cluster.servers, self.ca, "root",
                                                self.tokens["root"])

    def lnc(self, *words, node=None):
        return harness.lnc(*words, server=node.server if node else self.cluster.servers,
                           env=self.for_lnc)

    def set_up(self):
        self.store.start()
        self.cluster.start()
        first = self.lnc("acl", "allow", "token:root", "all", "*", "--cluster")
        assert first.code == 0, first
        client = admin.AdminClient(self.as_root)
        settings = dict.fromkeys(self.plan.tables, self.plan.table_settings)
        settings |= dict.fromkeys(self.plan.tiered, self.plan.tiered_settings)
        done(client.create_topics([admin.NewTopic(name, count, 3, config=settings.get(name, {}))
                                   for name, count in self.plan.all_topics.items()],
                                  operation_timeout=SECONDS, request_timeout=SECONDS))
        for mechanism in (admin.ScramMechanism.SCRAM_SHA_256, admin.ScramMechanism.SCRAM_SHA_512):
            done(client.alter_user_scram_credentials([
                admin.UserScramCredentialUpsertion(user, admin.ScramCredentialInfo(mechanism, 4096),
                                                   plan.PASSWORD.format(user).encode())
                for user in ("monitor", plan.COPY_USER,
                             *(each.user for each in self.plan.applications))]))
        done(client.create_acls(list(self.acls())))
        for each in self.plan.applications:
            self.commit_start(client, each)
        self.write_backlogs()

    def acls(self):
        may, kind, prefixed = admin.AclOperation, admin.ResourceType, admin.ResourcePatternType.PREFIXED
        yield allow("deaf", may.READ, kind.TOPIC, "*")
        yield allow("monitor", may.DESCRIBE, kind.TOPIC, "*")
        yield allow("monitor", may.DESCRIBE, kind.GROUP, "*")
        for operation, resource in ((may.READ, kind.TOPIC), (may.WRITE, kind.TOPIC),
                                    (may.READ, kind.GROUP), (may.WRITE, kind.TRANSACTIONAL_ID)):
            yield allow(plan.COPY_USER, operation, resource, plan.COPY_USER + ".", prefixed)
        for each in self.plan.applications:
            group = f"Group:{with_tokens.PREFIX}{each.user}"
            for principal in (each.user, group) if each.user in plan.OAUTH_USERS else (each.user,):
                yield allow(principal, may.WRITE, kind.TOPIC, each.user + ".", prefixed)
                yield allow(principal, may.READ, kind.TOPIC, each.user + ".", prefixed)
                yield allow(principal, may.READ, kind.GROUP, each.group)

    @staticmethod
    def commit_start(client, application):
        """Each group has committed offset 0, so every later "no commit" is wrong."""
        starts = [TopicPartition(topic, n, 0) for topic, count in application.topics.items()
                  for n in range(count)]

        def committed():
            (answer,) = client.alter_consumer_group_offsets(
                [ConsumerGroupTopicPartitions(application.group, starts)]).values()
            return not any(each.error for each in answer.result().topic_partitions)

        wait_for(committed, what=f"{application.group} commits", retry_on=KafkaException, every=0.5)

    def write_backlogs(self):
        failures = []
        producer = Producer(self.as_root | {"enable.idempotence": True, "linger.ms": 50,
                                            "on_delivery": lambda error, _: failures.append(error),
                                            "delivery.report.only.error": True})
        for each in self.plan.applications:
            topic, count = next(iter(each.topics.items()))
            for n in range(each.backlog * plan.BACKLOG_BYTES // plan.BACKLOG_RECORD_BYTES):
                producer.produce(topic, f"{topic} {n}|".encode().ljust(plan.BACKLOG_RECORD_BYTES),
                                 partition=n % count)
            assert producer.flush(SECONDS) == 0 and not failures, failures[:3]

    def note_memory(self):
        for node in self.cluster.running():
            with open(os.path.join("/proc", str(node.process.pid), "status"), encoding="ascii") as file:
                peak = 1024 * int(re.search(r"VmHWM:\s*(\d+)", file.read())[1])
            self.peak_bytes[node.number] = max(self.peak_bytes[node.number], peak)

    def in_sync(self):
        """Returns the brokers, and the in-sync replicas of each partition, as a new client hears them."""
        try:
            told = admin.AdminClient(self.as_root).list_topics(timeout=10)
        except KafkaException:
            return None
        return set(told.brokers), [set(each.isrs) for topic in told.topics.values()
                                   for each in topic.partitions.values()]

    def shows_only(self, numbers):
        """With all nodes this is what `kafka-topics.sh --under-replicated-partitions` checks."""
        return self.in_sync() == (numbers, [numbers] * sum(self.plan.all_topics.values()))

    def health(self):
        return [self.lnc("cluster", "health", node=node) for node in self.cluster.running()]

    def without_remote_part(self):
        """Returns the tiered topics of which a partition has no record in its remote part."""
        def is_tiered(topic):
            told = self.lnc("--json", "remote", "status", topic)
            return told.code == 0 and all(each.get("local_first_record")
                                          for each in told.json_lines()[0]["partitions"])

        return [topic for topic in self.plan.tiered if not is_tiered(topic)]

    def stored(self):
        """Returns the ids of all records by topic and partition, in the order of their offsets."""
        found = {(topic, n): [] for topic, count in self.plan.topics.items() for n in range(count)}
        for each in self.read_all(found):
            place = each.topic(), each.partition()
            assert each.offset() == len(found[place]), f"{place} has a gap at {each.offset()}"
            found[place].append(each.value().partition(b"|")[0].decode())
        return found

    def read_all(self, places):
        """Yields all records of these pairs of topic and partition."""
        consumer = Consumer(self.as_root | {"group.id": "judge", "enable.auto.commit": False,
                                            "enable.partition.eof": True, "check.crcs": True})
        consumer.assign([TopicPartition(*place, 0) for place in places])
        left, last = set(places), time.monotonic()
        while left:
            assert time.monotonic() < last + SECONDS, f"no end of {sorted(left)[:5]}"
            for each in consumer.consume(10_000, 1.0):
                place, last = (each.topic(), each.partition()), time.monotonic()
                if each.error():
                    assert each.error().code() == KafkaError._PARTITION_EOF, each.error()
                    left.discard(place)
                else:
                    yield each
        consumer.close()
