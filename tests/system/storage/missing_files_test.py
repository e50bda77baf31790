"""Files of a topic that another program deletes while the node is stopped: the node says which
records are missing, consumers pass over them as over what retention removes, producers continue,
and no number is given out again."""

import os
import shutil

from tests.kafka import tools
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

MIB = harness.MIB


def record(number):
    return b"%08d" % number + b"x" * (MIB - 9)


class MissingFiles(harness.Test):
    def setUp(self):
        self.broker = harness.Broker(config=harness.SMALL_SEGMENTS).start()
        self.addCleanup(self.broker.kill)
        # Segments of a topic with a limit are a quarter of that.
        self.lnc("topic", "create", "t", "--max-bytes", str(16 * MIB))
        self.produce(0, 12)

    def lnc(self, *words, code=0, **options):
        done = self.broker.lnc(*words, **options)
        self.assertIn(code, (done.code, None), done)
        return done

    def produce(self, first, count):
        for number in range(first, first + count):  # one write may be larger than a segment
            self.lnc("produce", "-t", "t", stdin=record(number) + b"\n")

    def numbers(self, *words, code=0):
        """Of the records that a consumer gets."""
        done = self.lnc("consume", "-t", "t", *words, code=code)
        return [int(line[:8]) for line in done.out.splitlines()], done

    def partition(self):
        return self.lnc("--json", "topic", "describe", "t").json_lines()[0]["partitions"][0]

    def directory(self):
        return os.path.join(self.broker.data_dir, "segments", "t", "0")

    def delete(self, *which, stop=None, indexes=True):
        """Stops the node, deletes these of the topic's segments, starts it."""
        (stop or self.broker.stop)()
        found = [sorted(path for path in self.broker.segments(ending) if "/t/" in path)
                 for ending in (".lnc", ".idx")]
        self.assertGreaterEqual(len(found[0]), 3, found)
        for at in which:
            os.unlink(found[0][at])
            if indexes:
                os.unlink(found[1][at])
        self.broker.start()

    def assert_told(self, count):
        self.assert_logged(r"event=records_missing .*topic=t partition=0 records=%d " % count,
                           self.broker)
        self.assert_metric(self.broker, "lance_missing_records", count)
        self.assertEqual(self.broker.metrics("/metrics/partitions").value(
            "lance_partition_missing_records", topic="t", partition="0"), count)
        described = self.partition()
        self.assertEqual((described["state"], described["missing_records"]), ("incomplete", count))
        self.assertIn("records missing: t/0", self.lnc("cluster", "status").text)

    def test_the_oldest_segments(self):
        self.assertEqual(self.numbers("--group", "g", "--commit", "--count", "1")[0], [0])
        before = self.partition()
        self.delete(0)
        after = self.partition()
        self.assertEqual(after["end"], before["end"])
        missing = after["first_record"]
        self.assertGreater(missing, 1)
        self.assert_told(missing)
        found, done = self.numbers("--group", "g", "--commit", code=6)
        self.assertEqual(found, list(range(missing, 12)))
        self.assertIn("t", done.errors)
        self.produce(12, 1)
        self.assertEqual(self.numbers()[0], list(range(missing, 13)))
        self.broker.restart()  # the log begins there now
        self.assertEqual(self.partition()["state"], "open")
        self.assertEqual(self.broker.metrics().value("lance_missing_records"), 0)

    def test_one_in_the_middle(self):
        self.delete(1)
        self.produce(12, 1)
        found, done = self.numbers(code=6)
        self.assertEqual((found[0], found[-1]), (0, 12))
        self.assertEqual(sorted(set(found)), found)
        self.assertLess(len(found), 13)
        self.assert_told(13 - len(found))
        self.assertIn("records", done.errors)
        self.broker.crash()
        self.assertEqual(self.numbers(code=6)[0], found)

    def assert_numbers_go_on(self, before):
        self.assert_logged("event=records_missing", self.broker)
        told = self.lnc("--json", "produce", "-t", "t", "--data", "more").json_lines()[0]
        self.assertGreaterEqual(told["end_offset"], before["end"] + 5)
        newest = self.lnc("consume", "-t", "t", "--offset", str(before["end"]), code=None)
        self.assertEqual(newest.out, b"more\n", newest)

    def test_the_newest(self):
        before = self.partition()
        self.delete(-1)
        self.assert_numbers_go_on(before)

    def test_a_kafka_consumer_reaches_the_end_without_a_new_record(self):
        tools.use_python_clients()
        from confluent_kafka import Consumer, KafkaError, TopicPartition

        self.delete(-1)
        for level in ("read_committed", "read_uncommitted"):
            consumer = Consumer({"bootstrap.servers": "%s:%d" % self.broker.address(), "group.id": "g",
                                 "isolation.level": level, "enable.partition.eof": True})
            self.addCleanup(consumer.close)
            consumer.assign([TopicPartition("t", 0, 0)])
            end = wait_for(lambda consumer=consumer: consumer.poll(1), lambda told: told is not None and told.error())
            self.assertEqual((end.error().code(), end.offset()), (KafkaError._PARTITION_EOF, 12))

    def test_all_segments_after_a_kill(self):
        before = self.partition()
        self.delete(0, 1, -1, stop=self.broker.kill, indexes=False)
        self.assert_numbers_go_on(before)

    def test_the_directory(self):
        before = self.partition()
        self.broker.stop()
        shutil.rmtree(os.path.dirname(self.directory()))
        self.broker.start()
        self.assert_told(12)
        self.assertEqual(self.partition()["end"], before["end"])
        self.assertEqual(self.numbers()[0], [])
        self.broker.restart()
        self.produce(12, 1)
        self.assertEqual(self.partition()["first_record"], 12)
        self.assertEqual(self.numbers()[0], [12])

    def test_retention_is_no_other_program(self):
        for again in self.broker.restart, self.broker.crash:
            self.produce(0, 12)
            wait_for(lambda: self.partition()["first_record"], lambda value: value > 0)
            again()
            self.assertNotIn("records_missing", self.broker.log())
            self.assertEqual(self.partition()["state"], "open")


if __name__ == "__main__":
    harness.main()
