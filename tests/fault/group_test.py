"""A consumer group through everything that befalls members: they come, leave, die by kill -9 and come
back, one to six of them, while twelve partitions are written to.

    group_test.py <bindir>       LANCE_CYCLES and LANCE_SECONDS bound it, LANCE_SEED replays it

Judged is what each member printed. Nothing produced is missing. What comes twice was printed by a
member that was killed, before it could say so. A partition changes hands only when its reader is gone or
somebody came: the gaps in the delivery of all others are told, beside the length of a heartbeat.
"""

import collections
import json
import random
import signal
import subprocess
import threading
import time

from tests.fault import campaign
from tests.system.lib import harness

CYCLES, SECONDS = campaign.bounds(cycles=12, seconds=25)
PARTITIONS = 12
MEMBERS_MAX = 6
HEARTBEAT_S = 0.5
SESSION_S = 8.0
RECORDS_PER_SECOND = 300
PATIENCE = 60.0
CONFIG = harness.SMALL_SEGMENTS + (
    f"[groups]\nsession_timeout_ms = {int(1000 * SESSION_S)}\n"
    f"heartbeat_ms = {int(1000 * HEARTBEAT_S)}\n")

Delivery = collections.namedtuple("Delivery", "at member partition value")


class Member:
    """`lnc consume --group` that tells `seen` of every record."""

    def __init__(self, server, name, seen):
        self.name, self.killed = name, False
        self.process = subprocess.Popen(
            [harness.program("lnc"), "-s", server, "--json", "consume", "--topic", "work", "--group",
             "workers", "--commit", "--follow", "--member", name],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.reader = threading.Thread(target=self.read, args=(seen,))
        self.reader.start()

    def read(self, seen):
        for line in self.process.stdout:
            if line.endswith(b"\n"):  # else it died in the middle of it
                row = json.loads(line)
                seen.append(Delivery(time.monotonic(), self, row["partition"], int(row["value"])))

    def end(self, kill):
        self.killed = kill
        self.process.send_signal(signal.SIGKILL if kill else signal.SIGTERM)
        code = self.process.wait(PATIENCE)
        self.reader.join()
        errors = self.process.stderr.read().decode()
        self.process.stdout.close()
        self.process.stderr.close()
        return code, errors


class Writer(threading.Thread):
    """Numbered records with keys, spread evenly over time and partitions."""

    def __init__(self, server):
        super().__init__()
        self.stopping, self.count = threading.Event(), 0
        self.process = subprocess.Popen(
            [harness.program("lnc"), "-s", server, "produce", "--topic", "work", "--idempotent",
             "--from-json", "--file", "-"],
            stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)

    def run(self):
        while not self.stopping.wait(1 / RECORDS_PER_SECOND):
            row = {"key": f"key-{self.count % 500}", "value": str(self.count)}
            self.process.stdin.write(json.dumps(row).encode() + b"\n")
            self.process.stdin.flush()
            self.count += 1
        self.process.stdin.close()

    def finish(self):
        """(how many records there are, exit code, errors)"""
        self.stopping.set()
        self.join()
        code = self.process.wait(PATIENCE)
        errors = self.process.stderr.read().decode()
        self.process.stderr.close()
        return self.count, code, errors


class GroupMembers(harness.Test):
    def setUp(self):
        self.rng = random.Random(harness.seed())
        self.broker = harness.Broker(config=CONFIG).start()
        self.addCleanup(self.broker.kill)
        self.server = "%s:%d" % self.broker.address()
        made = self.broker.lnc("topic", "create", "work", "--partitions", str(PARTITIONS))
        self.assertEqual(made.code, 0, made)
        self.members, self.seen, self.number = [], [], 0
        self.addCleanup(lambda: [each.process.kill() for each in self.members])

    def join(self):
        self.number += 1
        self.members.append(Member(self.server, f"member-{self.number}", self.seen))

    def part(self, kill):
        member = self.members.pop(self.rng.randrange(len(self.members)))
        code, errors = member.end(kill)
        self.assertIn(code, (-signal.SIGKILL,) if kill else (0, -signal.SIGTERM), errors)

    def described(self):
        told = self.broker.lnc("--json", "group", "describe", "workers")
        return told.json_lines()[0] if told.code == 0 else None

    def settled(self):
        """Each partition is read by who is to read it, and by one of those that live."""
        told = self.described()
        names = {member.name for member in self.members}
        return told and {one["name"] for one in told["members"]} == names and all(
            one["owner"] in names and one["owner"] == one["target"] for one in told["partitions"])

    def test_members_come_and_go(self):
        writer = Writer(self.server)
        writer.start()
        self.addCleanup(writer.stopping.set)
        self.join()
        began, cycles, changes, moved = time.monotonic(), 0, [], []
        while cycles < CYCLES and time.monotonic() - began < SECONDS:
            # Up to six and down again, a death among every three changes.
            growing = cycles // (MEMBERS_MAX - 1) % 2 == 0
            changed = time.monotonic()
            if self.rng.random() < 1 / 3 and len(self.members) > 1:
                self.part(kill=True)
                self.join()
                changes.append("killed")
            elif len(self.members) == 1 or (growing and len(self.members) < MEMBERS_MAX):
                self.join()
                changes.append("joined")
            else:
                self.part(kill=False)
                changes.append("left")
            self.assertTrue(harness.wait_until(self.settled, PATIENCE, 0.1), self.described())
            moved.append((changes[-1], changed, time.monotonic()))
            cycles += 1
        produced, code, errors = writer.finish()
        self.assertEqual(code, 0, errors)
        self.assertTrue(harness.wait_until(
            lambda: len({each.value for each in list(self.seen)}) == produced, PATIENCE, 0.2),
            f"{produced - len({each.value for each in self.seen})} of {produced} never came")
        while self.members:
            self.part(kill=False)
        self.judge(produced, cycles, changes, moved)

    def judge(self, produced, cycles, changes, moved):
        first, twice = {}, 0
        for each in self.seen:
            before = first.setdefault(each.value, each)
            if before is not each:
                twice += 1
                self.assertTrue(before.member.killed or before.member is each.member,
                                f"{each.value} came from {each.member.name}, and before from "
                                f"{before.member.name}, who was not killed")
        self.assertEqual(set(first), set(range(produced)))
        gaps = sorted(self.gaps(moved))
        takes = sorted(end - began for what, began, end in moved if what == "killed")
        print(f"{cycles} changes ({dict(collections.Counter(changes))}), {produced} records, {twice} "
              f"came twice; a killed member's place was taken after "
              f"{takes[len(takes) // 2] if takes else 0:.1f} s (session {SESSION_S} s); the longest gaps "
              f"of partitions that stayed: median {gaps[len(gaps) // 2]:.2f} s, "
              f"p99 {gaps[len(gaps) * 99 // 100]:.2f} s, heartbeat {HEARTBEAT_S} s")

    def gaps(self, moved):
        """The longest silence of each partition within each change that left it with its reader."""
        by_partition = collections.defaultdict(list)
        for each in self.seen:
            by_partition[each.partition].append(each)
        for _, began, end in moved:
            for deliveries in by_partition.values():
                some = [each for each in deliveries if began - HEARTBEAT_S < each.at < end]
                if len({each.member for each in some}) == 1 and len(some) > 1:
                    yield max(b.at - a.at for a, b in zip(some, some[1:]))


if __name__ == "__main__":
    harness.main()
