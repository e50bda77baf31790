"""Kafka's clients and tools where clients authenticate: SCRAM without TLS, ACLs, and what else an
administrator asks for.

    kafka_access_test.py <bindir> [TestClass[.test_name] ...]"""

import os
import time

from tests.kafka import raw, tools
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test

SECONDS = 30.0
PATIENT_MS = 25_000  # A client that has to succeed waits so long. A refused one gives up sooner.
MECHANISMS = ("SCRAM-SHA-256", "SCRAM-SHA-512")
QUIET = {"log_level": 0}  # what is refused here is expected


class Access(harness.Test):
    @classmethod
    def setUpClass(cls):
        tools.use_python_clients()

    def setUp(self):
        root = harness.temp_dir()
        access = auth_test.Access(root)
        self.secret = access.token("root")
        self.token_file = os.path.join(root, "root.token")
        with open(self.token_file, "w", encoding="ascii") as file:
            file.write(self.secret)
        self.broker = harness.Broker(config=access.config(with_rules=False), root=root)
        self.addCleanup(self.broker.kill)
        self.broker.start()
        self.servers = "{}:{}".format(*self.broker.address())

    def lnc(self, *words, code=0):
        told = self.broker.lnc(*words, env={"LANCE_TOKEN_FILE": self.token_file})
        self.assertEqual(told.code, code, told)
        return told.text.strip()

    def settings(self, user="root", secret=None, mechanism=MECHANISMS[0]):
        return {"bootstrap.servers": self.servers, "security.protocol": "SASL_PLAINTEXT",
                "sasl.mechanism": mechanism, "sasl.username": user,
                "sasl.password": secret or self.secret} | QUIET

    def kafka_python(self):
        from kafka import KafkaAdminClient

        admin = KafkaAdminClient(
            bootstrap_servers=self.servers, security_protocol="SASL_PLAINTEXT",
            sasl_mechanism=MECHANISMS[1], sasl_plain_username="root",
            sasl_plain_password=self.secret)
        self.addCleanup(admin.close)
        return admin

    def send(self, topic, timeout_ms=PATIENT_MS, **who):
        """The error of one record; none: it is stored."""
        from confluent_kafka import Producer

        told = []
        producer = Producer(self.settings(**who) | {"message.timeout.ms": timeout_ms})
        producer.produce(topic, "x", on_delivery=lambda error, _: told.append(error))
        producer.flush(SECONDS)
        return told[0]

    def test_scram(self):
        from confluent_kafka import KafkaException
        from confluent_kafka.admin import AdminClient

        shop = self.lnc("token", "create", "shop", "--cluster").splitlines()[0]
        for mechanism in MECHANISMS:
            for user, secret in (("root", self.secret), ("shop", shop)):
                with self.subTest(f"{mechanism} {user}"):
                    found = AdminClient(self.settings(user, secret, mechanism)).list_topics(
                        timeout=SECONDS)
                    self.assertTrue(found.brokers)
        for user, secret in (("root", shop), ("nobody", self.secret)):
            with self.subTest(f"wrong {user}"), self.assertRaises(KafkaException):
                AdminClient(self.settings(user, secret)).list_topics(timeout=2)
        self.lnc("token", "revoke", "shop", "--cluster")
        with self.assertRaises(KafkaException):
            AdminClient(self.settings("shop", shop)).list_topics(timeout=2)
        self.assertTrue(self.kafka_python().describe_cluster()["brokers"])

    def test_users_with_passwords(self):
        from confluent_kafka import admin as kinds

        of_256, of_512 = kinds.ScramMechanism.SCRAM_SHA_256, kinds.ScramMechanism.SCRAM_SHA_512

        def alter(*changes):
            admin = kinds.AdminClient(self.settings())
            for each in admin.alter_user_scram_credentials(list(changes)).values():
                each.result(SECONDS)

        def password(text, mechanism, user="alice", iterations=8192):
            return kinds.UserScramCredentialUpsertion(
                user, kinds.ScramCredentialInfo(mechanism, iterations), text.encode())

        def signs_in(secret, mechanism, timeout_ms=1000):
            from kafka import KafkaAdminClient
            from kafka.errors import KafkaError

            try:
                KafkaAdminClient(bootstrap_servers=self.servers, security_protocol="SASL_PLAINTEXT",
                                 sasl_mechanism=MECHANISMS[mechanism == of_512],
                                 sasl_plain_username="alice", sasl_plain_password=secret,
                                 bootstrap_timeout_ms=timeout_ms).close()
            except KafkaError:
                return False
            return True

        alter(password("one", of_256))
        self.assertFalse(signs_in("one", of_512))
        alter(password("two", of_512))
        alter(password("three", of_256))
        self.broker.restart()
        self.servers = "{}:{}".format(*self.broker.address())
        self.assertFalse(signs_in("one", of_256))
        for secret, mechanism in zip(("three", "two"), MECHANISMS, strict=True):
            self.assertIsNone(self.send("orders", user="alice", secret=secret, mechanism=mechanism))
        self.assertTrue(signs_in("two", of_512, PATIENT_MS))

        for changes, why in (([password("x", of_256, "root")], "a token with this name"),
                             ([password("x", of_256, "a=b")], "1 to 255"),
                             ([password("x", of_256, iterations=100)], "4096 to"),
                             ([password("x", of_256), password("x", of_512)], "each request"),
                             ([kinds.UserScramCredentialDeletion("bob", of_256)], "no such")):
            with self.subTest(why), self.assertRaisesRegex(Exception, why):
                alter(*changes)
        alter(kinds.UserScramCredentialDeletion("alice", of_256))
        admin = kinds.AdminClient(self.settings())
        (left,) = admin.describe_user_scram_credentials().result(SECONDS)[
            "alice"].scram_credential_infos
        self.assertEqual((left.mechanism, left.iterations), (of_512, 8192))
        alter(kinds.UserScramCredentialDeletion("alice", of_512))
        self.assertNotIn("alice", self.lnc("token", "list", "--cluster"))

    def test_acls(self):
        from confluent_kafka.admin import (AclBinding, AclBindingFilter, AclOperation,
                                           AclPermissionType, AdminClient, ResourcePatternType,
                                           ResourceType)

        shop = self.lnc("token", "create", "shop", "--cluster").splitlines()[0]
        self.lnc("acl", "allow", "token:root", "all", "*", "--cluster")
        self.lnc("topic", "create", "orders")
        admin = AdminClient(self.settings())

        def binding(kind, operation, name="ord", pattern=ResourcePatternType.PREFIXED, allow=True):
            return kind(ResourceType.TOPIC, name, pattern, "User:shop", "*", operation,
                        AclPermissionType.ALLOW if allow else AclPermissionType.DENY)

        def told(futures):
            return [each.result(SECONDS) for each in futures.values()]

        self.assertIsNotNone(self.send("orders", 3000, user="shop", secret=shop))
        wanted = [binding(AclBinding, operation)
                  for operation in (AclOperation.WRITE, AclOperation.DESCRIBE, AclOperation.CREATE)]
        told(admin.create_acls(wanted))
        told(admin.create_acls(wanted))  # once more changes nothing
        rules = self.lnc("acl", "list", "--cluster")
        self.assertIn("User:shop write topic ord --prefixed", rules)
        self.assertEqual(rules.count("User:shop"), 3)
        wait_for(lambda: self.send("orders", 3000, user="shop", secret=shop) is None)
        self.assertIsNone(self.send("orders-new", user="shop", secret=shop))  # makes the topic

        every = AclBindingFilter(ResourceType.ANY, None, ResourcePatternType.ANY, "User:shop", None,
                                 AclOperation.ANY, AclPermissionType.ANY)
        found = {each.operation for each in admin.describe_acls(every).result(SECONDS)}
        self.assertEqual({each.operation for each in wanted}, found)

        (gone,) = told(admin.delete_acls([binding(AclBindingFilter, AclOperation.WRITE)]))
        self.assertEqual([each.operation for each in gone], [AclOperation.WRITE])
        self.assertEqual(self.lnc("acl", "list", "--cluster").count("User:shop"), 2)
        wait_for(lambda: self.send("orders", 3000, user="shop", secret=shop) is not None)

    def test_log_directories_and_offsets(self):
        from kafka import TopicPartition

        self.lnc("topic", "create", "orders", "--partitions", "2")
        self.assertIsNone(self.send("orders"))
        self.lnc("group", "reset", "readers", "--topic", "orders", "--to", "latest", "--create")
        admin = self.kafka_python()
        (node,) = admin.describe_log_dirs()
        (directory,) = node["log_dirs"]
        self.assertEqual(directory["log_dir"], self.broker.data_dir)
        self.assertNotIn("0", [each["name"] for each in directory["topics"]])
        (topic,) = [each for each in directory["topics"] if each["name"] == "orders"]
        self.assertEqual(len(topic["partitions"]), 2)
        self.assertGreater(sum(each["partition_size"] for each in topic["partitions"]), 0)

        admin.delete_group_offsets("readers", [TopicPartition("orders", 0)])
        left = admin.list_group_offsets("readers")
        self.assertEqual([at.partition for at, _ in left["readers"].items()], [1], left)

    def test_quotas(self):
        self.lnc("quota", "set", "token:root", "--ingest", "100KiB")
        self.assertEqual(self.lnc("quota", "list"),
                         "token:root  ingest 100 KiB/s  fetch default")
        from confluent_kafka import Producer

        producer = Producer(self.settings())
        began = time.monotonic()
        for _ in range(5):
            for _ in range(10):
                producer.produce("limited", os.urandom(10_000))
            self.assertEqual(producer.flush(SECONDS), 0)
        self.assertGreater(time.monotonic() - began, 2)
        self.lnc("quota", "remove", "token:root")
        self.assertEqual(self.lnc("quota", "list"), "")

    def test_a_quota_of_a_user_with_a_client_id(self):
        self.lnc("quota", "set", "token:root client:slow", "--ingest", "10KiB")
        self.assertGreater(throttled_ms(self.settings() | {"client.id": "slow"}), 0)
        self.assertEqual(throttled_ms(self.settings() | {"client.id": "quick"}), 0)


def throttled_ms(settings):
    """The longest pause that a producer is asked for, which sends 150 kB. The node computes the
    pause after the flush, so a quota must leave a debt that outlasts a slow flush."""
    from confluent_kafka import Producer

    told = [0]
    producer = Producer(settings | {"throttle_cb": lambda event: told.append(event.throttle_time)})
    producer.produce("limited", os.urandom(150_000))
    assert producer.flush(SECONDS) == 0
    producer.poll(0)
    return 1000 * max(told)


class ClientIds(harness.Test):
    """Their quotas need no authentication."""

    setUpClass = classmethod(Access.setUpClass.__func__)

    def test_quotas(self):
        broker = harness.Broker()
        self.addCleanup(broker.kill)
        broker.start()
        slow, others = {"client-id": "slow one"}, {"client-id": None}
        rates = {"producer_byte_rate": 20_000, "consumer_byte_rate": 50_000}
        for entity, wanted in ((slow, rates), (others, {"producer_byte_rate": 1e9})):
            self.assertEqual(raw.alter_quota(broker.address(), entity, wanted)[0], 0)
        self.assertEqual(raw.alter_quota(broker.address(), {"client-id": "x"}, rates, True)[0], 0)
        for entity, why in (({"ip": None}, "addresses"), ({"user": "shop"} | slow, "auth.enabled")):
            self.assertIn(why, raw.alter_quota(broker.address(), entity, rates)[1])

        broker.restart()
        at = broker.address()
        self.assertEqual(raw.quotas(at, [("client-id", 0, "slow one")]), [(slow, rates)])
        self.assertEqual([entity for entity, _ in raw.quotas(at)], [others, slow])
        self.assertIn("client:slow%20one  ingest", broker.lnc("quota", "list").text)
        settings = {"bootstrap.servers": "{}:{}".format(*at)}
        self.assertEqual(throttled_ms(settings | {"client.id": "quick"}), 0)
        began = time.monotonic()
        pause_ms = throttled_ms(settings | {"client.id": "slow one"})
        # The batch takes 7.5 s of the quota, of which the first second is free.
        self.assertGreater(pause_ms, max(0, 6400 - 1000 * (time.monotonic() - began)))
        self.assertLess(pause_ms, 6600)

        self.assertEqual(raw.fetch(at, "limited", 1, client="quick"), (0, 0, [(1, 0)]))
        began = time.monotonic()
        self.assertAlmostEqual(raw.fetch(at, "limited", 1, client="slow one")[1], 2000, delta=100)
        raw.fetch(at, "limited", 2, client="slow one")  # it does not pause, so it is held
        self.assertGreater(time.monotonic() - began, 1.9)

        self.assertEqual(raw.alter_quota(at, slow, dict.fromkeys(rates))[0], 0)
        self.assertEqual([entity for entity, _ in raw.quotas(at)], [others])
        self.assertEqual(raw.fetch(at, "limited", 0, client="slow one")[:2], (0, 0))


if __name__ == "__main__":
    harness.main()
