"""Sends the requests of Kafka's tools to each node of a cluster, and the commands of transactions
as a client of LWP, also with wrong payloads.

    transaction_requests_test.py <bindir> [TestClass[.test_name] ...]
"""

import struct

from tests.fuzz import transaction_seeds
from tests.fuzz.transaction_seeds import counted, name, pack
from tests.kafka import brokers, raw_transactions as kafka
from tests.kafka.raw_line import after, few, short
from tests.system.lib import harness, lwp
from tests.system.lib.waiting import wait_for

DESCRIBE_PRODUCERS, REQUEST, JOIN, COMMIT, SETTLE = 0x3E, 0x71, 0x72, 0x73, 0x74
LIST, ABORT, REPLY, DESCRIBE = 0x75, 0x76, 0x77, 0x78
NO_LOGS_OF_CLIENTS = (0x7000_0000, 0xFFFF_0000, 0xFFFF_FFFF)
PAYLOADS = {title: data[1:] for title, data in transaction_seeds.commands()}


def reply_to(client, code, payload):
    return client.exchange(lwp.control(code, payload))


class Requests(harness.Test):
    @classmethod
    def setUpClass(cls):
        cls.lance = brokers.Lance(3, patient=True)
        cls.addClassCleanup(cls.lance.kill)
        cls.cluster = cls.lance.start().cluster
        cls.lance.lnc("topic", "create", "orders")
        cls.cluster.barrier()

    def begin(self, transactional_id, protocol=2):
        producer = kafka.Producer(self.lance.servers, transactional_id, protocol)
        self.addCleanup(producer.close)
        self.assertEqual(producer.start().send("orders", [b"a"]), 0)
        return producer

    def test_one_node_lists_an_id_and_every_node_describes_it(self):
        ids = [f"listed-{number}" for number in range(8)]
        producers = [self.begin(each) for each in ids]
        self.assertEqual(producers[0].commit(), 0)

        def answers(*request):
            return [producers[0].ask(node.client_address, *request) for node in self.cluster]

        def listed():
            lists = b"".join(each.read() for each in answers(66, 0, few([short("Ongoing")]) + few([])))
            return [lists.count(short(each)) for each in ids] == [0] + [1] * 7

        def described():
            return all(after(answer, "ib") == 0 and answer.read().count(short("orders")) == 7
                       for answer in answers(65, 0, few([short(each) for each in ids[1:]])))

        # The leaders of new logs may still move.
        wait_for(listed)
        wait_for(described)

    def test_only_nodes_join_and_settle_although_nothing_is_authenticated(self):
        for node in self.cluster:
            with node.client() as client:
                for code, title in ((JOIN, "join"), (SETTLE, "settle")):
                    self.assertIn("NOT_AUTHORIZED", lwp.error_text(reply_to(client, code, PAYLOADS[title])))

    def test_internal_and_unknown_logs_join_no_transaction(self):
        producer = self.begin("foreign-logs", protocol=1)
        step = name(b"foreign-logs") + pack("Bqhi??I?", 1, producer.producer_id, producer.epoch, 0, 0, 0, 0, 0)
        with self.cluster[1].client() as client:
            def is_added(log):
                reply = reply_to(client, REQUEST, step + counted(pack("I", log)) + counted())
                return reply.code == REPLY and struct.unpack_from("<H", reply.payload) == (0,)

            orders = client.create("more-orders")["id"]
            wait_for(lambda: is_added(orders), every=0.1)
            for log in NO_LOGS_OF_CLIENTS:
                self.assertFalse(is_added(log), hex(log))
                self.assertEqual(reply_to(client, DESCRIBE_PRODUCERS, pack("I", log)).code, lwp.ERROR)
        self.assertEqual(producer.commit(), 0)

    def test_torn_and_changed_payloads_are_answered(self):
        producer = self.begin("bystander")
        commands = {REQUEST: "request", COMMIT: "commit", LIST: "list", ABORT: "name", DESCRIBE: "name",
                    DESCRIBE_PRODUCERS: "producers"}
        for node in self.cluster:
            with node.client() as client:
                for code, title in commands.items():
                    whole = PAYLOADS[title]
                    for at in range(len(whole)):
                        self.assertEqual(reply_to(client, code, whole[:at]).code, lwp.ERROR, (title, at))
                        for byte in (b"\0", b"\xff"):
                            reply_to(client, code, whole[:at] + byte + whole[at + 1:])
        self.assertEqual(len(self.cluster.running()), 3)
        self.assertEqual(producer.commit(), 0)


if __name__ == "__main__":
    harness.main()
