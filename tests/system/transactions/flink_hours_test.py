"""Two hours of a Flink job on a node of 1 GiB whose wall clock is put forward: what `./dev flink`
runs. 100 subtasks write to 128 partitions, and each takes a new transactional id every 10 s.

    flink_hours_test.py <bindir>
"""

import os
import struct

from tests.kafka import raw_transactions as kafka
from tests.system.lib import flink_job, harness

SUBTASKS, PARTITIONS = 100, 128
CHECKPOINT_SECONDS, CHECKPOINTS_PER_HOUR = 10, 360
MIB = 1 << 20
# An active segment keeps 1.3 bytes for each batch and marker, in vectors that grow by doubling.
ACTIVE_SEGMENT_BYTES_PER_BATCH = 4


class TwoHours(harness.Test):
    def set_clock(self, seconds):
        with open(self.clock, "r+b" if os.path.exists(self.clock) else "wb") as file:
            file.write(struct.pack("=q", seconds * 10 ** 9))

    def producer(self, name):
        producer = kafka.Producer(self.node.address(), name)
        self.addCleanup(producer.close)
        return producer.start()

    def test_the_memory_is_level_and_other_producers_are_served(self):
        self.clock = os.path.join(harness.temp_dir(), "clock")
        self.set_clock(0)
        self.node = harness.Broker(env={
            "LD_PRELOAD": harness.program("shifted_clock.so"), "SHIFTED_CLOCK": self.clock,
            "LANCE_NODE_MEMORY_BYTES": "1GiB", "LANCE_RETENTION_INTERVAL_S": "1",
            "LANCE_RETENTION_GRACE_S": "1"}).start()
        self.addCleanup(self.node.kill)
        job = flink_job.Job(self, self.node, SUBTASKS, PARTITIONS)
        self.assertEqual(self.node.lnc("topic", "create", "invoices").code, 0)
        quiet, stopped = self.producer("invoices-1"), self.producer("stopped-sink-0-41")
        savepoint = stopped.producer_id, stopped.epoch
        for each in (quiet, stopped):
            self.assertEqual((each.send("invoices", [b"first"]), each.commit()), (0, 0))

        memory = []
        for number in range(2 * CHECKPOINTS_PER_HOUR):
            self.set_clock(number * CHECKPOINT_SECONDS)
            job.checkpoint(number)
            memory.append(self.node.rss())
            if number % 60 == 59:
                print(f"minute {(number + 1) // 6}: {memory[-1] // MIB} MiB", flush=True)

        # The table of ids is full after about an hour. Then only the active segments grow.
        batches_per_hour = 2 * SUBTASKS * PARTITIONS * CHECKPOINTS_PER_HOUR
        after_75_minutes = max(memory[:CHECKPOINTS_PER_HOUR * 5 // 4])
        self.assertLess(max(memory),
                        after_75_minutes + ACTIVE_SEGMENT_BYTES_PER_BATCH * batches_per_hour)
        self.assertLess(max(memory), 1024 * MIB)
        self.assert_logged("event=transactional_ids_evicted", self.node)
        stopped.producer_id, stopped.epoch = savepoint
        self.assertEqual(stopped.end(True, version=4), 0)
        for each in (quiet, self.producer("newcomer")):
            self.assertEqual((each.send("invoices", [b"second"]), each.commit()), (0, 0))


if __name__ == "__main__":
    harness.main()
