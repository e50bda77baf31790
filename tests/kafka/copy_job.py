"""A job that copies one topic into two others exactly once, and the faults of its instances.

Two instances share a consumer group. Each transaction has some records for both outputs and the
group's offsets, and every fifth one is aborted. A record's key names its transaction.

An instance is a process. It reads its settings as a line of JSON, and ends with its standard input.
It prints `ended TRANSACTION RECORDS` after each commit or abort, and `failed REASON` if it gives up.
The job then starts another one with the same transactional id.
"""

import collections
import itertools
import json
import os
import signal
import subprocess
import threading

from tests.kafka import copy_verdict, tools
from tests.system.lib.waiting import wait_for

PROGRAMS = {"librdkafka": lambda: tools.python_program("confluent_copier.py"),
            "franz-go": lambda: tools.go_program("copier")}
PARTITIONS = 4
INSTANCES = 2
RECORDS_PER_SECOND = 40
PATIENCE = 180  # A wait fails after so many seconds.


def topics_of(name):
    """Returns the input and the two outputs of a job."""
    return [f"{name}.{word}" for word in ("input", "left", "right")]


class Instance:
    def __init__(self, job, slot):
        self.job, self.commits = job, 0
        words, environment = job.program
        self.process = subprocess.Popen(words, text=True, stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, env=os.environ | environment)
        own = {"id": f"{job.name}.{slot}", "name": f"instance{next(job.starts)}"}
        print(json.dumps(job.settings | own), file=self.process.stdin, flush=True)
        self.listener = threading.Thread(target=self.listen, daemon=True)
        self.listener.start()

    def listen(self):
        for line in self.process.stdout:
            word, _, rest = line.strip().partition(" ")
            if word == "ended" and line.endswith("\n"):
                transaction, count = rest.split()
                self.job.outcomes[transaction] = int(count)
                self.commits += count != "0"
            else:
                self.job.failures[rest[:200]] += 1

    def ended(self):
        return self.process.poll() is not None

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.listener.join()
        self.process.stdin.close()


class CommittedReader:
    """`records` has the pairs of key and value that were read, by topic and partition."""

    def __init__(self, client, name):
        from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition

        self.records = {topic: [[] for _ in range(PARTITIONS)] for topic in topics_of(name)}
        self.unfinished = set(itertools.product(self.records, range(PARTITIONS)))
        self.consumer = Consumer(client | {
            "group.id": f"{name}.judge", "enable.auto.commit": False, "check.crcs": True,
            "isolation.level": "read_committed", "enable.partition.eof": True,
            "auto.offset.reset": "earliest"})
        self.consumer.assign([TopicPartition(*place, OFFSET_BEGINNING) for place in self.unfinished])

    def poll(self):
        while (each := self.consumer.poll(0)) is not None:
            if not each.error():
                self.records[each.topic()][each.partition()].append(
                    ((each.key() or b"").decode(), int(each.value())))
            elif each.error().name() == "_PARTITION_EOF":
                self.unfinished.discard((each.topic(), each.partition()))


class CopyJob:
    """The caller creates topics_of(name) with PARTITIONS each. `client` has librdkafka's settings for
    a connection. Groups and transactional ids begin with `name`. An instance stays `open_ms` in each
    transaction, so that most faults meet an open one. `timeout_ms` must be above `session_ms`: franz-go
    keeps its transaction open while a rebalance waits for a dead member."""

    def __init__(self, library, name, client, session_ms, timeout_ms, open_ms=30):
        tools.use_python_clients()
        self.program, self.name = PROGRAMS[library](), name
        self.client = {"log_level": 0, "reconnect.backoff.max.ms": 500} | tools.KEEP_BROKERS | client
        self.input, *self.outputs = topics_of(name)
        self.settings = {"client": self.client, "group": f"{name}.copiers", "input": self.input,
                         "outputs": self.outputs, "session_ms": session_ms, "timeout_ms": timeout_ms,
                         "open_ms": open_ms, "most_records": 500, "abort_every": 5}
        self.outcomes, self.failures = {}, collections.Counter()
        self.starts, self.instances = itertools.count(1), []
        self.fed = 0  # Each input partition gets the numbers below this one.
        self.feeding, self.closing = True, threading.Event()
        self.lock = threading.Lock()  # The lock guards `instances`, `fed` and `feeding`.
        self.thread = threading.Thread(target=self.attend, daemon=True)
        self.reader = None
        self.wait_options = {"seconds": PATIENCE, "every": 0.05, "show": self.progress}

    def start(self):
        self.reader = CommittedReader(self.client, self.name)
        self.instances = [Instance(self, slot) for slot in range(INSTANCES)]
        self.thread.start()
        return self

    def close(self):
        self.closing.set()
        if self.thread.is_alive():
            self.thread.join()
        for each in self.instances:
            each.kill()

    def attend(self):
        """Writes the input, reads the outputs, and replaces instances that have ended."""
        from confluent_kafka import Producer

        producer = Producer(self.client | {"enable.idempotence": True, "message.timeout.ms": 0})
        sent = 0
        while not self.closing.wait(PARTITIONS / RECORDS_PER_SECOND):
            with self.lock:
                if self.feeding:
                    self.fed += 1
                for slot, each in enumerate(self.instances):
                    if each.ended():
                        each.kill()
                        self.instances[slot] = Instance(self, slot)
            producer.poll(0)
            # The threads of an idempotent librdkafka spin while records wait behind five unanswered ones.
            # They would take the CPUs from brokers that are slow already, so the input waits here.
            if len(producer) == 0:
                for number, partition in itertools.product(range(sent, self.fed), range(PARTITIONS)):
                    producer.produce(self.input, str(number), partition=partition)
                sent = self.fed
            self.reader.poll()
        self.reader.consumer.close()

    def supervise(self):
        assert self.thread.is_alive(), f"the job's thread has ended. {self.progress()}"

    def progress(self):
        last = {topic: [each[-1:] for each in partitions]
                for topic, partitions in self.reader.records.items()}
        return f"{self.summary()}; last read: {last}"

    def lacking(self, wanted):
        """Returns the output partitions in which a committed reader has not reached this input."""
        return [f"{topic}/{partition}" for topic in self.outputs
                for partition, records in enumerate(self.reader.records[topic])
                if not records or records[-1][1] < wanted]

    def replace_instances(self):
        with self.lock:
            for each in self.instances:
                each.process.kill()

    def wait_copied(self):
        """Waits until a committed reader has the copies of the next input, or of the last one."""
        wanted = self.fed if self.feeding else self.fed - 1

        def is_copied():
            self.supervise()
            return not self.lacking(wanted)

        wait_for(is_copied, what=f"input {wanted} is in all outputs", **self.wait_options)

    # -- faults -----------------------------------------------------------------------------------

    def working_instance(self, slot):
        before = {each: each.commits for each in self.instances}

        def has_committed():
            self.supervise()
            return self.instances[slot].commits > before.get(self.instances[slot], 0)

        wait_for(has_committed, what=f"instance {slot} commits", **self.wait_options)
        return self.instances[slot]

    def kill_instance(self, slot):
        self.working_instance(slot).process.kill()
        self.wait_copied()

    def pause_instance(self, slot):
        """The other instance takes over, after the time limit of a transaction that is left open."""
        paused = self.working_instance(slot).process
        paused.send_signal(signal.SIGSTOP)
        self.wait_copied()
        paused.send_signal(signal.SIGCONT)

    def fence_instance(self, slot):
        """A second instance starts with the same transactional id, so the first one must fail."""
        self.working_instance(slot)
        with self.lock:
            fenced, self.instances[slot] = self.instances[slot], Instance(self, slot)
        try:
            wait_for(fenced.ended, what="the fenced instance fails", **self.wait_options)
        finally:
            fenced.kill()
        self.wait_copied()

    # -- the verdict ------------------------------------------------------------------------------

    def summary(self):
        counts = list(self.outcomes.values())
        return (f"{self.name}: {self.fed * PARTITIONS} inputs, {len(counts) - counts.count(0)} commits, "
                f"{counts.count(0)} aborts, instances failed with {dict(self.failures)}")

    def finish(self):
        """Ends the job, and returns the broken promises."""
        wait_for(lambda: 0 in list(self.outcomes.values()), what="a transaction is aborted",
                 **self.wait_options)
        with self.lock:
            self.feeding = False
        self.wait_copied()
        final = CommittedReader(self.client, self.name)
        wait_for(lambda: final.poll() or not final.unfinished, what="all partitions are read again",
                 **self.wait_options)
        final.consumer.close()
        self.close()
        inputs = [[value for _, value in records] for records in final.records.pop(self.input)]
        found = copy_verdict.findings(inputs, final.records, self.reader.records, self.outcomes)
        if inputs != [list(range(self.fed))] * PARTITIONS:
            found.append(f"{self.input} does not have what was written")
        return found
