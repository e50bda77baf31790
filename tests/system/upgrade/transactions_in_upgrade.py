"""Transactions and compaction go on while upgrade_test.py replaces the nodes, there and back.

Each transaction writes to both partitions of a plain topic and to a compacted topic, and commits an
offset. Two writers, one for each protocol, commit and abort without a rest. A third one keeps a
transaction open while a node is replaced, so the two versions share its coordination."""

import contextlib
import threading

from tests.kafka import raw_transactions
from tests.system.lib import harness, keyed_topic
from tests.system.lib.waiting import wait_for
from tests.system.upgrade import leaders, upgrade_feature

LEDGER, TABLE = "ledger", "balances"
PARTITIONS = (0, 1)
KEYS = 5  # Each writer has so many keys in each partition of TABLE.
SECONDS = 60
HANG_SECONDS = harness.SLOWEST * SECONDS
PAUSE_SECONDS = 0.05
REMOVED = "lance_compaction_removed_records_total"
SETTINGS = {"max.compaction.lag.ms": 500, "delete.retention.ms": 1000}


class Writer:
    """A writer notes what its transactions must leave. Every request must succeed with the retries
    of Kafka's clients, so the outcome of each transaction is known."""

    def __init__(self, servers, name, protocol, table_partitions=PARTITIONS):
        self.name, self.table_partitions = name, table_partitions
        self.producer = raw_transactions.Producer(servers, name, protocol,
                                                  seconds=HANG_SECONDS).start()
        self.number = 0  # The transaction that began last has this number.
        self.committed = []
        self.table = {partition: [] for partition in PARTITIONS}  # These records are committed.
        self._pending = {}

    def lines(self, number, partition):
        return [f"{self.name} {number} {partition} {half}".encode() for half in (0, 1)]

    def _expect(self, error, request):
        assert error == 0, f"{request} of {self.name}'s transaction {self.number}: error {error}"

    def _send_half(self, half):
        for partition in PARTITIONS:
            line = self.lines(self.number, partition)[half]
            self._expect(self.producer.send(LEDGER, [line], partition), "Produce")

    def begin(self):
        self.number += 1
        self._send_half(0)
        key = f"{self.name} {self.number % KEYS}".encode()
        value = None if self.number % 7 == 0 else f"{self.name} {self.number}".encode()
        for partition in self.table_partitions:
            self._expect(self.producer.send(TABLE, [value], partition, [key]), "Produce")
            self._pending[partition] = self.producer.offset, key, value
        self._expect(self.producer.send_offset(self.name, LEDGER, self.number), "TxnOffsetCommit")

    def end(self, commit):
        self._send_half(1)
        self._expect(self.producer.end(commit), "EndTxn")
        if commit:
            self.committed.append(self.number)
            for partition, record in self._pending.items():
                self.table[partition].append(record)


class BusyWriter(Writer):
    """A thread aborts every third transaction and commits the others, each under `turn`."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.turn, self.ending = threading.Lock(), threading.Event()
        self.fault = None
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def _run(self):
        while not self.ending.wait(PAUSE_SECONDS):
            with self.turn:
                try:
                    self.begin()
                    self.end(commit=self.number % 3 != 0)
                except Exception as fault:  # The test's own thread raises it.
                    self.fault = fault
                    return

    def check(self):
        if self.fault:
            raise self.fault

    def stop(self):
        self.ending.set()
        self.thread.join()
        self.check()


class TransactionsAndCompaction(upgrade_feature.Feature):
    LEVELS = upgrade_feature.since(4)

    def __init__(self, test, released_lnc):
        super().__init__(test, released_lnc)
        servers = test.cluster.servers
        for node in test.cluster:  # After each start, compaction would wait for the grace.
            node.env = node.env | {"LANCE_RETENTION_GRACE_S": "0"}
        test.lnc("topic", "create", LEDGER, "--partitions", len(PARTITIONS))
        self.table = keyed_topic.KeyedTopic(test.cluster, TABLE).create(
            SETTINGS, "--partitions", len(PARTITIONS))
        self.busy = [BusyWriter(servers, f"busy-{protocol}", protocol) for protocol in (1, 2)]
        for writer in self.busy:
            test.addCleanup(writer.ending.set)
        # An open transaction holds up the passes of its partition, so slow writers spare one.
        self.slow = [Writer(servers, f"slow-{protocol}", protocol, PARTITIONS[:1])
                     for protocol in (1, 2)]
        self.writers = self.busy + self.slow
        self.replaced = 0
        self.wait_for_passes()

    def before_replace(self, node):
        for writer in self.slow:
            writer.begin()

    def check_replaced(self, node):
        self.replaced += 1
        for turn, writer in enumerate(self.slow):
            writer.end(commit=(self.replaced + turn) % 2 == 0)
        self.wait_for_passes()
        with self.paused():
            self.lead_table(node)
            self.judge()

    def check_after_finish(self):
        self.wait_for_passes()
        for writer in self.busy:
            writer.stop()
        for node in self.test.cluster:
            self.lead_table(node)
            self.judge()
        for tool in (self.released_lnc, harness.program("lnc")):
            for partition in PARTITIONS:
                read = harness.run(tool, "consume", "--topic", LEDGER, "--partition", partition,
                                   env={"LANCE_SERVER": self.test.cluster.servers})
                self.test.assertEqual(read.code, 0, read)
                self.test.assertTrue(self.is_whole(read.out.splitlines(), partition))
        committed = sum(len(writer.committed) for writer in self.writers)
        print(f"{committed} transactions committed and "
              f"{sum(writer.number for writer in self.writers) - committed} aborted", flush=True)

    def check_restored(self, broker, counted):
        """The backup was made under load, so it has a beginning of each partition."""
        in_ledger = in_table = 0
        for partition in PARTITIONS:
            read = broker.lnc("consume", "--topic", LEDGER, "--partition", partition)
            lines = read.out.splitlines()
            self.test.assertGreater(len(lines), 0)
            self.is_whole(lines, partition)
            saved = keyed_topic.KeyedTopic(broker, TABLE).records(partition)
            self.test.assertGreater(len(saved), 0)
            self.test.assertLessEqual(set(saved), set(self.committed_records(partition)))
            in_ledger, in_table = in_ledger + len(lines), in_table + len(saved)
        self.test.assertEqual(in_ledger, counted[LEDGER])
        self.test.assertLessEqual(in_table, counted[TABLE])  # This broker compacts the topic too.
        return counted[LEDGER] + counted[TABLE]

    @contextlib.contextmanager
    def paused(self):
        """No transaction is open meanwhile."""
        with contextlib.ExitStack() as turns:
            for writer in self.busy:
                turns.enter_context(writer.turn)
                writer.check()
            yield

    def wait_for_passes(self):
        """Each busy writer commits and aborts, and a pass removes records on each node."""
        numbers = {writer: writer.number for writer in self.busy}
        removed = {node: node.metrics().value(REMOVED) for node in self.test.cluster}

        def waiting():
            for writer in self.busy:
                writer.check()
            return ([each.name for each, number in numbers.items() if each.number < number + 4] +
                    [f"node {node.number}" for node, before in removed.items()
                     if node.metrics().value(REMOVED) <= before])

        wait_for(waiting, equals=[], seconds=HANG_SECONDS, every=0.2)

    def lead_table(self, node):
        """Each replica compacts its own files, and only those of the leader are read."""
        for partition in PARTITIONS:
            leaders.transfer(self.test, node, TABLE, partition)

    def committed_records(self, partition):
        return sorted(record for writer in self.writers for record in writer.table[partition])

    def is_whole(self, lines, partition):
        """Returns whether no committed line is missing at the end. Fails for a line that is
        aborted, repeated or out of order, and for a gap."""
        known, whole = 0, True
        for writer in self.writers:
            own = [line for line in lines if line.startswith(f"{writer.name} ".encode())]
            wanted = [line for number in writer.committed
                      for line in writer.lines(number, partition)]
            self.test.assertEqual(own, wanted[:len(own)])
            known, whole = known + len(own), whole and len(own) == len(wanted)
        self.test.assertEqual(known, len(lines))
        return whole

    def judge(self):
        """The markers of the last transactions may be under way, so their records are awaited."""
        test = self.test
        with contextlib.closing(raw_transactions.Reader(test.cluster.servers)) as reader:
            for partition in PARTITIONS:
                wait_for(lambda at=partition: self.is_whole(reader.values(LEDGER, at), at),
                         what=f"{LEDGER}/{partition} has all committed records",
                         seconds=HANG_SECONDS, every=0.2)
            for writer in self.writers:
                wanted = 0, writer.committed[-1] if writer.committed else -1
                found = wait_for(lambda name=writer.name: reader.group_offset(name, LEDGER),
                                 lambda answer: answer[0] == 0, seconds=HANG_SECONDS)
                test.assertEqual(found, wanted, writer.name)
        for partition in PARTITIONS:
            self.judge_table(partition)

    def judge_table(self, partition):
        """After a pass, a key has only its last committed record. Tombstones may have expired."""
        committed = self.committed_records(partition)
        self.table.wait_clean(partition, committed[-1][0] + 1, SECONDS)
        last = set({key: (offset, key, value) for offset, key, value in committed}.values())
        found = self.table.records(partition)
        self.test.assertLessEqual(set(found), last)
        self.test.assertEqual([record for record in found if record[2] is not None],
                              sorted(record for record in last if record[2] is not None))
