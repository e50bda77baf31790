"""Corrupted, truncated and deleted files on one node of three. That node must not make the other
two lose a record, also if it leads, and if a third node needs its vote.

    cluster_files_test.py <bindir>     LANCE_CYCLES and LANCE_SECONDS bound it, LANCE_SEED replays
"""

import os
import pathlib
import signal
import time

from tests.fault import cluster_campaign
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

EXIT_CODES = (1, 2, 10)  # The start has failed, lacks a file of the data directory, or has found corrupted data.
BLOCK = 4096
INDEX_SECONDS = 1  # A node has indexed its flushed batches within this time.
ELECTION_SECONDS = 4  # Two nodes elect a leader within this time, if they may.


def used_bytes(path):
    """Files are preallocated, and damage to the zeros at their end would change nothing."""
    return len(path.read_bytes().rstrip(b"\0"))


def flip_bit(path, at, rng):
    with path.open("r+b") as file:
        byte = os.pread(file.fileno(), 1, at)[0]
        os.pwrite(file.fileno(), bytes([byte ^ (1 << rng.randrange(8))]), at)


def overwrite_block(path, at, rng):
    first = at - at % BLOCK
    count = min(BLOCK, path.stat().st_size - first)
    with path.open("r+b") as file:
        os.pwrite(file.fileno(), rng.choice((bytes(count), rng.randbytes(count))), first)


def truncate(path, at, _):
    os.truncate(path, at)


def delete(path, *_):
    path.unlink()


def damage_files(run, node, is_last_copy, damaged):
    """Half of the choices hit the files that hold the workload's records.

    After a crash, only its index shows that a segment has lost its last seconds, and nothing shows
    that the write-ahead log has lost its end (docs/guarantees.md). So while the node has the last
    reachable copy of records, it keeps that log, and only one of its files is damaged. Corruption of
    a segment can stay unnoticed, so the index of a segment in the set `damaged` is spared, too."""
    spared = {"quarantine"}
    if is_last_copy:
        spared |= {"wal", *(each.with_suffix(".idx").name for each in damaged if each.suffix == ".lnc")}
    files = sorted(each for each in pathlib.Path(node.data_dir).rglob("*")
                   if each.is_file() and not spared & set(each.parts) and used_bytes(each))
    of_records = [each for each in files if {cluster_campaign.TOPIC, "wal"} & set(each.parts)]
    for path in sorted({run.rng.choice(run.rng.choice((files, of_records or files)))
                        for _ in range(1 if is_last_copy else run.rng.randint(1, 3))}):
        damage = run.rng.choice((flip_bit, overwrite_block, truncate, truncate, delete))
        used = used_bytes(path)
        at = run.rng.randrange(run.rng.choice((0, max(0, used - BLOCK))), used)
        print(f"node {node.number}: {damage.__name__} at {at} of {used} in "
              f"{path.relative_to(node.data_dir)}", flush=True)
        damage(path, at, run.rng)
        damaged.add(path)
        run.count(damage.__name__)


class ClusterFiles(harness.Test):
    def test_a_node_with_damaged_files_takes_no_record_from_the_others(self):
        run = cluster_campaign.Run(self, "files", cycles=2, seconds=20)
        # Damage can stay unnoticed for days, so only one node is a minority.
        self.victim, *self.others = run.rng.sample(list(run.cluster), 3)
        self.damaged = set()
        run.repeat(self.cycle)
        run.judge(before_comparison=lambda: self.rebuild(run))

    def cycle(self, run):
        cluster, victim = run.cluster, self.victim
        if run.rng.random() < 0.5:
            harness.lnc("cluster", "transfer", f"{cluster_campaign.TOPIC}/0", str(victim.number),
                        server=cluster.servers)  # It fails if the victim is still catching up.
        lagging, complete = run.rng.sample(self.others, 2)
        needs_vote = run.rng.random() < 0.5
        if needs_vote:  # Only the victim and one other node get the next records.
            lagging.kill()
            run.acknowledges()
            time.sleep(run.rng.random())
            complete.process.send_signal(signal.SIGSTOP)
            time.sleep(INDEX_SECONDS)
        if needs_vote or run.rng.random() < 0.5:
            victim.kill()
        else:
            self.assertEqual(victim.stop(), 0)
        damage_files(run, victim, needs_vote, self.damaged)
        victim.launch()
        if needs_vote:
            lagging.launch()
            run.count("votes")
            time.sleep(ELECTION_SECONDS)
            complete.process.send_signal(signal.SIGCONT)
            lagging.wait_ready()
        run.acknowledges()
        self.follow_advice(run)
        cluster.wait_whole(behind=cluster_campaign.RATE)

    def follow_advice(self, run):
        """A node that cannot repair itself says so, and gets an empty data directory."""
        def health():
            return harness.lnc("cluster", "health", server=self.others[0].server)

        def needs_operator(told):
            return not self.victim.running() or "on an empty data directory" in told.text

        told = wait_for(health, lambda told: told.code == 0 or needs_operator(told), every=0.5, seconds=60,
                        what="the node repairs itself or asks for help", show=self.victim.log_tail)
        if needs_operator(told):
            self.assertIn(self.victim.process.poll(), (None, *EXIT_CODES), self.victim.log_tail())
            run.count("refusals")
            self.rebuild(run)

    def rebuild(self, run):
        self.victim.kill()
        run.cluster.wipe(self.victim.number)
        run.cluster.start([self.victim.number])


if __name__ == "__main__":
    harness.main()
