"""A topic of 5 GiB on three disks of 512 MiB is written and read whole, while nodes and the store are
killed. Then all disks are wiped, and the cluster returns from the bucket. `./dev remote` runs this.

    remote_large_test.py <bindir>     LANCE_GIB sets the size, LANCE_S3 the store (s3_server.py), and
                                      LANCE_SEED repeats the faults

The disks need root. The records are those of tests/kafka/clients/go/numbered.
"""

import json
import os
import random
import shutil
import subprocess
import threading
import time

from tests.fault import loop_disk
from tests.kafka import raw_line, tools
from tests.kafka.mirror_sites import HANG_SECONDS, UNKNOWN_TOPIC
from tests.system.lib import harness, s3_server, tiered_sites
from tests.system.lib.waiting import wait_for
from tests.system.storage import disk_full_test

TOPIC, PARTITIONS, RECORD_BYTES = "large", 4, 8192
RECORDS = int(float(os.environ.get("LANCE_GIB", "5")) * (1 << 30)) // RECORD_BYTES // PARTITIONS
WRITTEN_PER_SECOND = 64 * harness.MIB // RECORD_BYTES
SEGMENT_SECONDS, STATE_SECONDS = 10, 5
# The disks are full before an outage ends, so the nodes refuse writes and then resume.
OUTAGE_SECONDS = 8
USER, STRANGER, PASSWORD = "app", "stranger", "the password"
SETTINGS = {"remote.storage.enable": "true", "retention.ms": "-1",
            "local.retention.bytes": str(32 * harness.MIB)}
# The test keeps the defaults of the watermarks and of retention.
ENVIRONMENT = {"LANCE_DISK_WARN": "0.85", "LANCE_DISK_STOP_WRITES": "0.95",
               "LANCE_RETENTION_INTERVAL_S": "60", "LANCE_REMOTE_STATE_S": str(STATE_SECONDS),
               "LANCE_DISK_BALLAST_BYTES": "64MiB"}


class Client:
    """The client writes or reads each partition from an offset of `firsts` to one of `ends`.
    `history` has each report of its offsets, with a time at which they had been reached."""

    def __init__(self, test, role, firsts, ends, rate=WRITTEN_PER_SECOND):
        self.role, self.firsts, self.ends = role, firsts, ends
        self.history = [(time.monotonic(), firsts)]
        self.process = subprocess.Popen(
            [*test.program, f"-brokers={test.site.servers}", f"-topic={TOPIC}", f"-user={USER}",
             f"-password={PASSWORD}", f"-size={RECORD_BYTES}", f"-rate={rate}", role,
             *(f"{first}:{end}" for first, end in zip(firsts, ends, strict=True))],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)
        self.listener = threading.Thread(target=self.listen, daemon=True)
        self.listener.start()
        test.addCleanup(self.kill)

    def listen(self):
        for line in self.process.stdout:
            self.history.append((time.monotonic(), json.loads(line)))

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.listener.join()

    def count(self):
        return sum(self.history[-1][1]) - sum(self.firsts)

    def wait_done(self, share=1.0):
        """Returns when this share of the records is done. Only a standstill ends the wait."""
        while (before := self.count()) < share * (sum(self.ends) - sum(self.firsts)):
            wait_for(lambda before=before: self.count() > before or not self.listener.is_alive(),
                     what=f"the client continues to {self.role}", seconds=HANG_SECONDS,
                     show=lambda: self.history[-1][1])
            assert self.count() > before, f"the client to {self.role} has ended with {self.process.wait()}"
        if share == 1:
            assert self.process.wait(HANG_SECONDS) == 0

    def reached_at(self, moment):
        return next(offsets for at, offsets in reversed(self.history) if at <= moment)


class Large(harness.Test):
    def setUp(self):
        self.program = tools.go_program("numbered")[0]
        self.random, self.began = random.Random(harness.seed()), time.monotonic()
        loop_disk.keep_mounts_private()
        self.store = self.enterContext(s3_server.Server())
        self.site = tiered_sites.TieredSite(
            self.store.section(segment_s=SEGMENT_SECONDS, cache_bytes="64MiB"), nodes=3,
            env=ENVIRONMENT, secure=True)
        self.cluster = self.site.cluster
        for node in self.cluster:
            node.data_dir = os.path.join(disk_full_test.mount_small_disk(node.root, self.addCleanup), "data")
        self.addCleanup(self.site.kill)
        self.site.start()

    def say(self, text):
        used = [shutil.disk_usage(os.path.dirname(node.data_dir)).used >> 20 for node in self.cluster]
        print(f"{time.monotonic() - self.began:6.1f} s  {text}; the disks have {used} MiB", flush=True)

    # -- faults -----------------------------------------------------------------------------------

    def kill_a_node(self, wipe=False):
        number = self.random.choice(list(self.cluster.nodes))

        def health():
            return self.site.lnc("cluster", "health", "--stop", number, code=None)

        wait_for(health, lambda outcome: outcome.code == 0, what=f"node {number} is dispensable",
                 seconds=HANG_SECONDS, every=0.2)
        self.cluster.kill([number])
        if wipe:
            self.cluster.wipe(number)
        time.sleep(2 * self.random.random())
        self.cluster.start([number])

    def replace_a_disk(self):
        self.kill_a_node(wipe=True)

    def kill_the_store(self):
        self.store.kill()
        time.sleep(OUTAGE_SECONDS)
        self.say("the store returns")
        self.store.start()

    def kill_everything(self):
        """The nodes start without their store."""
        self.store.kill()
        self.cluster.restart()
        self.store.start()

    def disturb(self, client, *faults):
        for number, fault in enumerate(self.random.sample(faults, len(faults)), 1):
            client.wait_done(number / (len(faults) + 1))
            self.assertEqual(len(self.cluster.running()), 3, "a node has ended")
            self.say(f"{fault.__name__} after {client.count() * RECORD_BYTES >> 20} MiB")
            fault()
        client.wait_done()
        self.say(f"the client has ended to {client.role} {client.count() * RECORD_BYTES >> 20} MiB")

    # -- the story --------------------------------------------------------------------------------

    def bounds(self):
        return [[ask(TOPIC, each) for each in range(PARTITIONS)]
                for ask in (self.site.start_of, self.site.end)]

    def set_up_users_and_topics(self):
        with self.site.line() as line:
            line.create_users([USER, STRANGER], PASSWORD)
        self.site.grant(*(raw_line.acl(USER, operation, raw_line.TOPIC, TOPIC)
                          for operation in ("Read", "Write")))
        self.site.create(TOPIC, PARTITIONS, SETTINGS, replicas=3)
        return tiered_sites.TieredTopic(self.site, "deleted").create().pour(4).wait_uploaded()

    def lose_the_cluster(self):
        """Partition 0 stays quiet, and the others take records until the nodes die. Returns the ends
        that the bucket must have."""
        firsts = [RECORDS] * PARTITIONS
        writer = Client(self, "write", firsts, [RECORDS + 1, *[1 << 40] * (PARTITIONS - 1)], rate=300)
        wait_for(writer.count, lambda count: count > PARTITIONS, what="the writer has begun",
                 seconds=HANG_SECONDS)
        time.sleep((1.5 + self.random.random()) * SEGMENT_SECONDS)
        lost_at = time.monotonic()
        self.site.kill()
        writer.kill()
        self.store.restart()
        for number in self.cluster.nodes:
            self.cluster.wipe(number)
        return writer.reached_at(lost_at - SEGMENT_SECONDS)

    def restore(self):
        restored = self.site.restore("--yes")
        self.assertEqual(restored.code, 0, restored)
        print(restored.text)
        self.cluster.start([1])
        self.site.lnc("remote", "adopt", "--yes")
        for number in (2, 3):
            self.cluster.launch([number])
            self.site.lnc("cluster", "add", number, self.cluster[number].peer_address)
            self.cluster.wait_ready([number])
        self.site.wait_standing("owner")

    def require_rights(self, acls):
        """The clients prove the password and the rights of USER."""
        self.assertEqual(self.site.acls(), acls)
        for password, is_right in ((PASSWORD, True), ("another", False)):
            line = raw_line.Line(self.cluster[3].client_address)
            self.addCleanup(line.close)
            self.assertEqual(line.log_in(STRANGER, password), is_right)

    def test_a_topic_outgrows_the_disks_and_outlives_the_cluster(self):
        deleted, whole = self.set_up_users_and_topics(), ([0] * PARTITIONS, [RECORDS] * PARTITIONS)
        self.disturb(Client(self, "write", *whole), self.kill_a_node, self.replace_a_disk,
                     self.kill_the_store, self.kill_everything)
        self.disturb(Client(self, "read", *whole), self.kill_a_node, self.kill_the_store,
                     self.kill_everything)

        # Each start lies within an object, and a restore must not revive the rest of that object.
        starts = [self.random.randrange(RECORDS // 8) if each < 2 else 0 for each in range(PARTITIONS)]
        for partition, start in enumerate(starts[:2]):
            self.site.trim(TOPIC, start, partition)
        folder, acls = deleted.folder(), self.site.acls()
        self.site.lnc("topic", "delete", deleted.name, "--yes")
        positions = {"halfway": RECORDS // 2, "done": RECORDS}
        for group, offset in positions.items():
            self.site.commit(group, TOPIC, offset, "of " + group)
        wait_for(lambda: self.store.objects(folder), equals={}, seconds=HANG_SECONDS, every=0.2)
        least = self.lose_the_cluster()
        self.restore()

        firsts, ends = self.bounds()
        self.say(f"the cluster has returned with the offsets {firsts} to {ends}; {least} were due")
        self.assertEqual(firsts, starts)
        self.assertEqual(list(map(max, least, ends, strict=True)), ends,
                         "records older than segment_s are lost")
        self.assertEqual(self.site.describe(deleted.name)[0], UNKNOWN_TOPIC)
        self.require_rights(acls)
        for group, offset in positions.items():
            self.assertEqual(self.site.position(group, TOPIC), (offset, "of " + group))
        # The new history outgrows the disks too, and follows the old one without a gap.
        later = [end + min(RECORDS, disk_full_test.DISK // RECORD_BYTES // PARTITIONS) for end in ends]
        self.disturb(Client(self, "write", ends, later))
        self.disturb(Client(self, "read", firsts, later), self.kill_a_node)


if __name__ == "__main__":
    harness.main()
