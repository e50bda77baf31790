"""The tests of tiered storage see a cluster with a bucket, and its topics, through these classes.

    site = TieredSite(remote_section, nodes=3).start()
    topic = TieredTopic(site, "orders").create()
    topic.write(100)
    topic.wait_offloaded()
    topic.verify()

Each wait is for a condition, and gives up only after mirror_sites.HANG_SECONDS.
"""

import collections
import functools
import glob
import itertools
import json
import os
import time

from tests.kafka import mirror_sites
from tests.kafka.mirror_sites import HANG_SECONDS
from tests.kafka.raw_line import pack
from tests.kafka.raw_transactions import compact_partition
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

EARLIEST, MAX_TIMESTAMP, EARLIEST_LOCAL, LATEST_TIERED = -2, -3, -4, -5
OFFSET_OUT_OF_RANGE, INVALID_CONFIG, KAFKA_STORAGE_ERROR = 1, 40, 56

# A segment of such a topic ends after a second, and leaves the disks as soon as it is uploaded.
TIERED = {"remote.storage.enable": "true", "local.retention.ms": 1}
# These variables shorten each interval of tiered storage. The disk of the machine may be fuller than
# disk.warn, above which nodes offload early.
QUICK = {"LANCE_RETENTION_INTERVAL_S": "1", "LANCE_RETENTION_GRACE_S": "0",
         "LANCE_REMOTE_STATE_S": "1", "LANCE_DISK_WARN": "0.98", "LANCE_DISK_STOP_WRITES": "0.99"}
# Length, version and kind of the entry "uploaded end kept" in a state object.
UPLOADED_END_HEAD = bytes([22, 0, 0, 0, 1, 0x2d])


def is_audited(report):
    """Returns whether a node has listed the objects of all its replicas, and misses none."""
    return "listing_age_ms" in report and not report.get("unlisted_replicas") and not report["unreadable"]


class TieredSite(mirror_sites.Site):
    """`remote` is the section [remote] of all nodes, and `env` adds to QUICK or replaces its values.
    With `grows=True`, the test calls start([1]), and then cluster.add() for each further node."""

    def __init__(self, remote, nodes=1, env=None, **options):
        super().__init__(nodes, more=remote, each=lambda _: {"env": QUICK | (env or {})}, **options)

    def json(self, *words):
        """Returns the first object that the command prints, or {} if it prints none."""
        return next(iter(self.lnc("--json", *words, code=None).json_lines()), {})

    def reports(self):
        """Returns the report of `lnc remote status` for each node that answers, by its number."""
        return {each["node"]: each["report"]
                for each in self.json("remote", "status").get("nodes", []) if "report" in each}

    def wait_standing(self, standing, numbers=None):
        """Waits until these nodes, by default all that run, have this standing with the bucket."""
        numbers = numbers or [node.number for node in self.cluster.running()]

        def standings():
            reports = self.reports()
            return [reports.get(number, {}).get("standing") for number in numbers]

        wait_for(standings, equals=[standing] * len(numbers),
                 what=f"the standing of {numbers} is {standing}", seconds=HANG_SECONDS)

    def wait_state_stored(self):
        """Waits until the bucket has each change of topics, users and offsets that is committed now."""
        began = time.monotonic()

        def is_stored():
            passed_ms = 1000 * (time.monotonic() - began)
            reports = self.reports()  # A node that stalls gives no report, and its states are late.
            ages = [each["state_age_ms"] for each in reports.values() if "state_age_ms" in each]
            return len(reports) == len(self.cluster.running()) and ages and max(ages) + 1 < passed_ms

        wait_for(is_stored, what="the state is stored", seconds=HANG_SECONDS, show=self.reports)

    def restart(self):
        """Stops and starts one node after the other, which empties their caches."""
        for node in self.cluster.running():
            node.restart()
        self.disconnect()
        return self

    def metric(self, name, **labels):
        """Returns the sum of lance_remote_NAME over the running nodes."""
        return sum(node.metrics().value(f"lance_remote_{name}", **labels)
                   for node in self.cluster.running())

    def problem(self, kind, fits=lambda problem: True):
        """Waits until health has a problem of this kind that `fits`, and returns it."""
        def problems():
            return self.json("cluster", "health").get("problems", [])

        return wait_for(
            lambda: [each for each in problems() if each["kind"] == kind and fits(each)],
            what=f"health has {kind}", seconds=HANG_SECONDS, show=problems)[0]

    def paste(self, command):
        """Runs a proposed command in a shell."""
        path = harness.bindir() + os.pathsep + os.environ["PATH"]
        outcome = harness.run("sh", "-c", command, timeout=HANG_SECONDS,
                              env=self.environment | {"PATH": path, "LANCE_SERVER": self.servers})
        assert outcome.code == 0, f"{command}: {outcome}"
        return outcome

    def lead(self, topic, number, partition=0):
        """Makes this node the leader of the partition."""
        def leads():
            self.lnc("cluster", "transfer", f"{topic}/{partition}", number, code=None)
            return self.committed.find_leader(topic, partition)[1] == self.cluster[number].client_address

        wait_for(leads, what=f"node {number} leads {topic}/{partition}", seconds=HANG_SECONDS,
                 every=0.2)

    def list_offset(self, topic, timestamp, partition=0):
        """Returns the timestamp and the offset that ListOffsets answers in version 9."""
        body = pack("ib", -1, 0) + compact_partition(topic, pack("iiq", partition, -1, timestamp))
        error, answer = self.uncommitted.ask_leader(topic, partition, (2, 9, body), "ibSbi")
        assert error == 0, f"ListOffsets of {topic}/{partition} failed with {error}"
        return answer.take("qq")

    def restore(self, *flags):
        """Runs `lance new-cluster --from-bucket` for the first node, which has not started yet."""
        node = self.cluster[1]
        return harness.run(node.binary, "new-cluster", "--from-bucket", "--config", node.config_path,
                           "--data-dir", node.data_dir, *flags, env=node.env,
                           timeout=HANG_SECONDS)


class TieredTopic:
    """`written` has offset, key and value of each committed record, for each partition."""

    def __init__(self, site, name):
        self.site, self.name = site, name
        self.written = collections.defaultdict(list)
        self._numbers = itertools.count()
        self._producer = None

    def at(self, site):
        """Returns the same topic, with what was written so far, as another cluster should have it."""
        copy = TieredTopic(site, self.name)
        copy.written.update({partition: list(each) for partition, each in self.written.items()})
        return copy

    def _change(self, command, settings, words):
        flags = [f"--setting={name}={value}" for name, value in settings.items()]
        self.site.lnc("topic", command, self.name, *flags, *words)
        return self

    def create(self, settings=TIERED, *words):
        """`words` are further flags of `lnc topic create`."""
        return self._change("create", settings, words)

    def set(self, settings, *words):
        return self._change("set", settings, words)

    def values(self, count, size=0):
        """Returns values that the topic has not had yet, of at least `size` bytes."""
        return [(b"%s %d " % (self.name.encode(), next(self._numbers))).ljust(size, b".")
                for _ in range(count)]

    def note(self, first, values, partition=0):
        """Adds committed records that the test has written itself."""
        self.written[partition] += [(at, None, value) for at, value in enumerate(values, first)]
        self.written[partition].sort()

    def write(self, count=10, partition=0):
        """Writes one idempotent batch of Kafka's format."""
        self._producer = self._producer or self.site.producer()
        values = self.values(count)
        self.note(self.site.write(self.name, values, partition, self._producer), values, partition)
        return self

    def pour(self, mebibytes, partition=0):
        """Writes LWP records of 16 KiB with lnc, which is much faster than write()."""
        first, values = self.site.end(self.name, partition), self.values(64 * mebibytes, 16_384)
        self.site.lnc("produce", "-t", self.name, "--partition", partition, "--idempotent",
                      stdin=b"\n".join(values) + b"\n")
        self.note(first, values, partition)
        return self

    def forget(self, end, partition=0):
        """Notes that the records below `end` are deleted."""
        self.written[partition] = [each for each in self.written[partition] if each[0] >= end]

    def status(self, partition=0):
        """Returns the partition's row of `lnc remote status TOPIC`, or {} while no leader answers."""
        rows = self.site.json("remote", "status", self.name).get("partitions", [])
        return next((each for each in rows if each["partition"] == partition), {})

    def told(self, member, partition=0):
        """Returns a member of the status, which is null while the leader's answer is late."""
        return wait_for(lambda: self.status(partition), lambda row: row.get(member) is not None,
                        what=f"the status of {self.name}/{partition} has {member}",
                        seconds=HANG_SECONDS)[member]

    def _wait_offset(self, member, partition, end):
        end = self.site.end(self.name, partition) if end is None else end
        wait_for(lambda: self.status(partition), lambda row: (row.get(member) or 0) >= end,
                 what=f"{member} of {self.name}/{partition} is {end}", seconds=HANG_SECONDS,
                 every=0.2)
        return self

    def wait_uploaded(self, partition=0, end=None):
        """Waits until the bucket has the records below `end`, by default all."""
        return self._wait_offset("uploaded_end_record", partition, end)

    def wait_offloaded(self, partition=0, end=None):
        """Waits until the leader has the records below `end`, by default all, only in the bucket."""
        return self._wait_offset("local_first_record", partition, end)

    def wait_freed(self, *numbers):
        """Waits until these nodes, by default all that run, have no closed segment of partition 0."""
        self.wait_offloaded()
        for number in numbers or [node.number for node in self.site.cluster.running()]:
            wait_for(functools.partial(self.local_bytes, number), equals=0,
                     what=f"the size of {self.name} on node {number} is 0", seconds=HANG_SECONDS)
        return self

    def log(self, partition=0):
        """Returns the id of the partition's log."""
        def described():
            return self.site.json("topic", "describe", self.name).get("partitions")

        return wait_for(described, what=f"{self.name} is described",
                        seconds=HANG_SECONDS)[partition]["log_id"]

    def folder(self, partition=0):
        """Returns the folder of the partition's objects, below the prefix."""
        return f"logs/{self.log(partition):020}/"

    def local_bytes(self, number, partition=0):
        """Returns the size of the closed segments that a node has."""
        below = os.path.join(self.site.cluster[number].data_dir, "segments", self.name, str(partition))
        total = 0
        for path in glob.glob(f"{below}/*-*.lnc"):
            try:
                total += os.path.getsize(path)
            except FileNotFoundError:  # The node has just deleted the segment.
                continue
        return total

    def require(self, found, partition=0):
        """Requires that these offsets, keys and values are exactly the written ones."""
        for got, wanted in itertools.zip_longest(found, self.written[partition]):
            assert got == wanted, f"{self.name}/{partition} has {got!r:.80}, and not {wanted!r:.80}"

    def verify(self, partition=0):
        """Reads the partition from its start, as a committed reader of Kafka's protocol and by lnc."""
        self.require(self.site.records(self.name, partition), partition)
        told = self.site.lnc("--json", "consume", "-t", self.name, "--partition", partition)
        self.require([(each["record"], each.get("key"), each["value"].encode())
                      for each in map(json.loads, told.lines())], partition)
        return self


def add_objects(rounds, *topics, write=TieredTopic.write):
    """Gives each topic at least one further object in each round. A test that expects no event lets
    some rounds pass in another topic."""
    for _ in range(rounds):
        for topic in topics:
            write(topic)
        for topic in topics:
            topic.wait_uploaded()
