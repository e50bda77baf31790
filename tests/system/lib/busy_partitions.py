"""Small batches for many partitions at once, which is the load that uses the write-ahead log, and a
check that all acknowledged ones are there."""

import contextlib
import glob
import itertools
import os
import random
import re
import threading
import zlib

from tests.system.lib import harness, lwp, selftelling
from tests.system.lib.waiting import Timeout, wait_for

GROUPS = "lance_wal_groups_total"
SIZES = (10, 100, 100, 300, 1000, 5000)
DIRECT_BYTES = 40_000  # A batch of this size goes to its segment, behind the deferred ones.
WINDOW = 250
SECONDS = 60
_REPLAYED = re.compile(r"event=wal_replayed .*?\blogs=(\d+)")
_producers = itertools.count(1)


def wal_files(node: harness.Broker) -> list[str]:
    return sorted(glob.glob(os.path.join(node.data_dir, "wal", "*.wal")))


def replayed_logs(node: harness.Broker) -> int:
    """Returns of how many logs the node's last start replayed batches."""
    def last_start() -> str:
        return str(node.log().rpartition("\n--- ")[2])

    # A thread of the node writes its log, and this event follows that of the replay.
    wait_for(lambda: "event=serving" in last_start(), what="the node serves", show=node.log_tail)
    return sum(map(int, _REPLAYED.findall(last_start())))


class Producer(threading.Thread):
    """Sends a batch to each of its logs in turn, until it is ended or its node is gone. A refused
    batch is not repeated: it may be stored or not."""

    def __init__(self, node: harness.Broker, logs: list[int], seed: int) -> None:
        super().__init__(daemon=True)
        self.address, self.rng = node.address(), random.Random(seed)
        self.number = next(_producers)
        self.acked: dict[int, list[int]] = {log: [] for log in logs}
        self.refused = self.sent = self.bytes = 0
        self.ending = threading.Event()
        self.fault: AssertionError | None = None

    def run(self) -> None:
        logs = itertools.cycle(self.acked)
        try:
            with lwp.Client(self.address, timeout=harness.SLOWEST * SECONDS) as client:
                while not self.ending.is_set():
                    self.exchange(client, list(itertools.islice(logs, min(WINDOW, len(self.acked)))))
        except ConnectionError:
            pass  # The node has crashed.
        except (AssertionError, TimeoutError) as fault:
            self.fault = AssertionError(f"producer {self.number}: {fault!r}")

    def exchange(self, client: lwp.Client, logs: list[int]) -> None:
        batches = list(enumerate(logs, self.sent + 1))
        self.sent += len(batches)
        frames = []
        for sequence, log in batches:
            length = DIRECT_BYTES if self.rng.random() < 0.002 else self.rng.choice(SIZES)
            frames.append(lwp.ingest_frame(
                sequence, selftelling.batch(log, self.number, sequence, length), log))
            self.bytes += length
        client.send(b"".join(frames))
        refused_before = self.refused
        for sequence, log in batches:
            while (reply := client.receive()).kind == "backpressure":
                pass
            if reply.code == lwp.ERROR:
                self.refused += 1
            elif reply.kind == "ack" and reply.batch_id == sequence:
                self.acked[log].append(sequence)
            else:
                raise AssertionError(f"expected the answer to batch {sequence}, got {reply!r}")
        self.ending.wait(0.1 if self.refused > refused_before else 0.005)


class BusyTopic:
    """One topic, its producers, and what the nodes have acknowledged to them."""

    def __init__(self, nodes: list[harness.Broker], partitions: int, seed: int) -> None:
        self.nodes, self.rng = nodes, random.Random(seed)
        for words in (("create", "busy", "--partitions", str(partitions)), ("describe", "busy")):
            done = nodes[0].lnc("--json", "--timeout", "120s", "topic", *words, timeout=300)
            if done.code != 0:
                raise AssertionError(done)
        self.logs = [row["log_id"] for row in done.json_lines()[0]["partitions"]]
        self.producers: list[Producer] = []
        # These batches, as (producer, sequence), are acknowledged and have not been read yet.
        self.unread: dict[int, set[tuple[int, int]]] = {log: set() for log in self.logs}
        # Each log has been read up to this offset, and had this checksum.
        self.verified = dict.fromkeys(self.logs, (0, 0))
        self.tally = dict.fromkeys(("acknowledged", "found", "unanswered", "refused", "bytes"), 0)

    def begin(self, through_wal: bool = True) -> None:
        """Starts a producer for each node. Returns when each partition has acknowledged several
        batches, and each node has put as many groups into its write-ahead log as there are
        partitions. The producers go on."""
        before = [node.metrics().value(GROUPS) for node in self.nodes]
        self.producers = [Producer(node, self.logs[at::len(self.nodes)], self.rng.getrandbits(32))
                          for at, node in enumerate(self.nodes)]
        for producer in self.producers:
            producer.start()
        with contextlib.suppress(Timeout):  # The failure below ends the producers first.
            wait_for(lambda: self.least() >= 3 or
                     not all(each.is_alive() for each in self.producers),
                     seconds=harness.SLOWEST * SECONDS, every=0.05)
        if self.least() < 3:
            self.end()
            raise AssertionError(f"some partitions acknowledge nothing: {self.tally}")
        for node, groups in zip(self.nodes, before, strict=True):
            if through_wal:
                node.wait_metric(GROUPS, groups + len(self.logs), SECONDS)

    def least(self) -> int:
        """Returns the fewest batches that a partition has acknowledged to the running producers."""
        return min(len(acked) for each in self.producers for acked in each.acked.values())

    def end(self) -> None:
        producers, self.producers = self.producers, []
        for producer in producers:
            producer.ending.set()
        for producer in producers:
            producer.join()
            if producer.fault:
                raise producer.fault
            acknowledged = sum(map(len, producer.acked.values()))
            self.tally["acknowledged"] += acknowledged
            self.tally["refused"] += producer.refused
            self.tally["unanswered"] += producer.sent - acknowledged - producer.refused
            self.tally["bytes"] += producer.bytes
            for log, sequences in producer.acked.items():
                self.unread[log].update((producer.number, each) for each in sequences)

    def verify(self, whole: bool = False) -> None:
        """Checks the new batches of each log, and with `whole` also the earlier ones. A log that
        still opens or elects its leader is asked again, which no lost batch survives."""
        with self.rng.choice(self.nodes).client() as client:
            for log in self.logs:
                wait_for(lambda log=log: self.check(client, log, whole), equals="",
                         what=f"log {log} is complete", every=0.1)

    def check(self, client: lwp.Client, log: int, whole: bool) -> str:
        """Returns what is missing, or nothing."""
        start, checksum = self.verified[log]
        try:
            end = client.end(log)
            if end < start:
                return f"it has shrunk from {start} to {end} bytes"
            if whole and zlib.crc32(client.read(log, 0, start)) != checksum:
                raise AssertionError(f"log {log}: its first {start} bytes have changed")
            stream = client.read(log, start, end)
        except (lwp.Refused, lwp.ProtocolFault) as refusal:
            return f"it cannot be read: {refusal}"
        found = [(producer, sequence) for _, producer, sequence in selftelling.parse(stream, log, start)]
        if len(set(found)) < len(found):
            raise AssertionError(f"log {log} has a batch twice")
        if lost := self.unread[log].difference(found):
            return f"{len(lost)} acknowledged batches are lost, among them {min(lost)}"
        acknowledged = [each for each in found if each in self.unread[log]]
        if acknowledged != sorted(acknowledged):
            raise AssertionError(f"log {log} has its batches in another order")
        self.unread[log].clear()
        self.verified[log] = end, zlib.crc32(stream, checksum)
        self.tally["found"] += len(found)
        return ""

    def accept_loss(self) -> None:
        """Forgets the acknowledged batches that have not been read."""
        self.unread = {log: set() for log in self.logs}
