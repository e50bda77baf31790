"""Producers that reconnect, have unusual ids, come in crowds, or outlive a loss of entries.

    transaction_producers_test.py <bindir> [TestClass[.test_name] ...]
"""

import json
import os
import shutil
import signal
import socket
import subprocess

from tests.kafka import raw_transactions as kafka
from tests.kafka.raw import text
from tests.kafka.raw_line import pack
from tests.system.lib import flink_job, harness
from tests.system.lib.waiting import wait_for

SECONDS = 30.0
ONE_LOG = harness.SMALL_SEGMENTS + "[groups]\npartitions = 1\n"
END_TXN = 26


class OneNode(harness.Test):
    def start(self, config=harness.SMALL_SEGMENTS, env=None):
        self.node = harness.Broker(config=config, env=env).start()
        self.addCleanup(self.node.kill)
        self.lnc("topic", "create", "orders")

    def lnc(self, *words):
        outcome = self.node.lnc(*words)
        self.assertEqual(outcome.code, 0, outcome)
        return outcome

    def producer(self, name="shop", protocol=1):
        producer = kafka.Producer(self.node.address(), name, protocol)
        self.addCleanup(producer.close)
        return producer.start()

    def commit(self, producer, *values):
        for value in values:
            self.assertEqual((producer.send("orders", [value]), producer.commit()), (0, 0))

    def assert_committed(self, *values):
        reader = kafka.Reader(self.node.address())
        self.addCleanup(reader.close)
        wait_for(lambda: reader.values("orders"), equals=list(values))


class Clients(OneNode):
    def test_a_new_connection_commits_at_once_and_an_abandoned_one_ends_nothing(self):
        self.start()
        producer = self.producer()
        self.assertEqual(producer.send("orders", [b"first"]), 0)
        producer.seconds = 0
        for _ in range(3):  # A node that stands still for 5 s takes the request for a late copy.
            producer.close()
            if (error := producer.commit()) != kafka.CONCURRENT_TRANSACTIONS:
                break
        self.assertEqual(error, 0)
        producer.seconds = SECONDS

        self.assertEqual(producer.send("orders", [b"second"]), 0)
        late = (pack("hhih", END_TXN, 2, 1, -1) + text(producer.id) +
                pack("qh?", producer.producer_id, producer.epoch, True))
        with socket.create_connection(self.node.address(), SECONDS) as abandoned:
            harness.freeze(self.node.process)
            abandoned.sendall(pack("i", len(late)) + late)
            abandoned.shutdown(socket.SHUT_WR)
            self.node.process.send_signal(signal.SIGCONT)
            while abandoned.recv(100):
                pass
        self.assertEqual(producer.abort(), 0)
        self.assert_committed(b"first")

    def test_long_ids_that_differ_in_the_middle_are_two_producers(self):
        self.start()
        producers = [self.producer(f"Source: {'x' * 500} {protocol} {'y' * 500}-0", protocol)
                     for protocol in (1, 2)]
        for producer in producers:
            self.assertEqual(producer.send("orders", [b"row"]), 0)
            self.assertEqual(producer.send_offset("readers", "orders", 1), 0)
        self.assertEqual(self.lnc("--json", "transaction", "list").text.count("Source: x"), 2)
        self.assertEqual([each.commit() for each in producers], [0, 0])
        self.assert_committed(b"row", b"row")

    def test_producer_id_zero_has_its_last_five_batches_and_no_more(self):
        self.start()
        producer = self.producer(None)
        producer.producer_id = 0

        def send(sequence, value):
            producer.sequences["orders", 0] = sequence
            return producer.produce("orders", [value], attributes=0)

        self.assertEqual([send(each, b"old") for each in (0, 0, 1, 2, 3, 4, 5, 1)], [0] * 8)
        self.assertEqual(send(0, b"new"), kafka.OUT_OF_ORDER_SEQUENCE)
        self.assert_committed(*[b"old"] * 6)

    def test_a_topic_that_is_created_again_takes_the_rest_of_the_transaction(self):
        self.start()
        producer = self.producer()
        self.assertEqual(producer.send("orders", [b"old"]), 0)
        self.lnc("topic", "delete", "orders", "--yes")
        self.lnc("topic", "create", "orders")
        self.commit(producer, b"new")
        self.assert_committed(b"new")

    def test_a_job_with_ever_new_ids_does_not_fill_the_share_of_producers(self):
        # The share holds 16,384 rows, and the job makes 20,480.
        self.start(ONE_LOG, {"LANCE_NODE_MEMORY_BYTES": "64MiB"})
        job = flink_job.Job(self, self.node, subtasks=16, partitions=32)
        for number in range(40):
            job.checkpoint(number)
        self.commit(self.producer(), b"other")


class SetBack(OneNode):
    def lose_entries(self, protocol):
        """Ends with a running node. Returns an older copy of its `__groups`."""
        self.start(ONE_LOG, harness.WITHOUT_WAL)
        self.commit(self.producer(protocol=protocol), b"before")
        self.assertEqual(self.node.stop(), 0)
        older = shutil.copytree(self.groups(), os.path.join(harness.temp_dir(), "older"))
        self.node.start()
        self.commit(self.producer(protocol=protocol), b"during", b"during")
        self.assert_committed(b"before", b"during", b"during")
        return older

    def groups(self):
        return os.path.join(self.node.data_dir, "segments", "__groups")

    def replace_groups(self, older):
        shutil.rmtree(self.groups())
        shutil.move(older, self.groups())

    def copy_directory(self):
        born = subprocess.run(["stat", "-c", "%W", self.node.data_dir], capture_output=True,
                              check=True)
        if born.stdout.strip() in (b"0", b"-"):
            self.skipTest("the file system has no birth times")
        self.node.data_dir = shutil.copytree(self.node.data_dir, self.node.data_dir + ".copy")

    def test_the_first_instance_on_a_copy_of_a_running_node_commits(self):
        older = self.lose_entries(1)
        self.node.kill()
        self.copy_directory()
        self.replace_groups(older)
        self.node.start()
        self.assert_logged("event=transactions_set_back", self.node)
        self.assertEqual(self.node.stop(), 0)  # The next start finds no copy any more.
        self.node.start()
        self.commit(self.producer(), b"after")
        self.assert_committed(b"before", b"during", b"during", b"after")

    def test_a_copy_of_a_stopped_node_keeps_its_open_transaction(self):
        self.start()
        producer = self.producer()
        self.assertEqual(producer.send("orders", [b"open"]), 0)
        self.assertEqual(self.node.stop(), 0)
        self.copy_directory()
        producer.close()
        producer.addresses = [self.node.start().address()]
        self.assertEqual(producer.commit(), 0)
        self.assert_committed(b"open")

    def assert_no_coordinator(self):
        """Returns the remedy that health proposes."""
        def findings():
            health = json.loads(self.node.lnc("--json", "cluster", "health").text or "{}")
            return [each for each in health.get("findings", ())
                    if each["kind"] == "records_missing"]

        found = wait_for(findings)
        impatient = kafka.Producer(self.node.address(), "shop", 1, seconds=0)
        self.addCleanup(impatient.close)
        self.assertIn(impatient.init(), kafka.RETRIED_AT_COORDINATOR)
        return found[0]["remedy"]

    def test_deleted_files_stop_the_coordinator_and_an_older_copy_fences_its_producers(self):
        older = self.lose_entries(1)
        self.assertEqual(self.node.stop(), 0)
        shutil.rmtree(self.groups())
        self.node.start()
        self.assertIn("also delete the file extents", self.assert_no_coordinator())
        self.assertEqual(self.node.stop(), 0)

        shutil.move(older, self.groups())
        os.remove(os.path.join(self.node.data_dir, "extents"))
        self.node.start()
        self.assert_logged("event=transactions_set_back", self.node)
        self.commit(self.producer(), b"after")
        self.assert_committed(b"before", b"during", b"during", b"after")
        self.assertNotIn("records missing", self.lnc("cluster", "status").text)

    def test_a_partition_notices_what_the_start_cannot(self):
        for protocol in (1, 2):
            older = self.lose_entries(protocol)
            self.assertEqual(self.node.stop(), 0)
            self.replace_groups(older)
            # Without readable extents the start knows as little as soon after a crash.
            os.truncate(os.path.join(self.node.data_dir, "extents"), 0)
            self.node.start()
            first = self.producer(protocol=protocol)
            self.assertIn(first.send("orders", [b"lost"]),
                          (kafka.OUT_OF_ORDER_SEQUENCE, kafka.INVALID_PRODUCER_EPOCH))
            wait_for(lambda first=first: self.producer().producer_id != first.producer_id,
                     every=0.5)
            self.commit(self.producer(protocol=protocol), b"after")
            self.assert_committed(b"before", b"during", b"during", b"after")


if __name__ == "__main__":
    harness.main()
