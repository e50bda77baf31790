"""What the fault programs for clusters share: lance_workload, which writes and reads one topic
through everything and judges its history; the run with its bounds, its tally, and the files that
are kept when a promise was broken.
"""

import json
import os
import random
import shutil
import subprocess
import time

from tests.fault import campaign, l1_probe
from tests.system.lib import clusters, harness

TOPIC = "kept"
CLOSE_SECONDS = 60  # for answers that are still due, and for every node to show the whole log
RATE = 1500  # records per second: enough to be in flight at every fault, not enough to be the fault
LOST_BEFORE = {"sequence gap: an earlier batch is missing"}
# Events that say that a node found itself in a state that must not be.
NEVER = ("the end of the log differs from the Raft state",
         "a batch of the leader does not continue the log",
         "event=journal_entry_unsupported")


class Load:
    """lance_workload beside the faults. mode: none where the topic is there already, and keeps what
    was acknowledged. prefix: words before its command line."""

    def __init__(self, servers, seed, history, mode="L2", prefix=(), more=()):
        self.history = history
        words = [*prefix, harness.program("lance_workload"), "--servers", servers, "--topic", TOPIC,
                 *(("--mode", mode, "--replicas", "3") if mode else ()), "--rate", str(RATE),
                 "--seed", str(seed), "--history", history, "--close-seconds", str(CLOSE_SECONDS),
                 "--final-seconds", str(CLOSE_SECONDS), *more]
        self.process = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        text=True)
        self._line()

    def _line(self):
        line = self.process.stdout.readline()
        if not line:
            raise AssertionError(f"the workload ended with {self.process.wait()}")
        told = json.loads(line)
        if "error" in told:
            raise AssertionError(f"the workload says {told}")
        return told

    def _say(self, line):
        self.process.stdin.write(line + "\n")
        self.process.stdin.flush()

    def phase(self, name):
        """What happened since the last one; from now on it counts for `name`."""
        self._say(f"phase {name}")
        return self._line()

    def finish(self):
        """The judgement: of everything that was sent, acknowledged and read, on every node."""
        self._say("finish")
        try:
            out, _ = self.process.communicate(timeout=4 * CLOSE_SECONDS)
        except subprocess.TimeoutExpired:
            self.kill()
            raise AssertionError("the workload does not end") from None
        return json.loads(out.splitlines()[-1])

    def kill(self):
        if self.process.poll() is None:
            self.process.kill()
        self.process.wait()


class Run:
    """One kind of fault against one cluster. `cluster` is formed here. mode: of the topic; by
    chance when none is given."""

    def __init__(self, test, kind, cycles, seconds, mode="L2", prefix=(), **how):
        self.test, self.kind = test, kind
        self.cycles_max, self.seconds = campaign.bounds(cycles, seconds)
        self.seed = harness.seed()
        self.rng = random.Random(self.seed)
        self.mode = mode or self.rng.choice(("L1", "L2", "L2"))
        self.cluster = clusters.Cluster(**how)
        self.cycles, self.extra = 0, {}
        self.waits = []  # seconds without an acknowledgement, as acknowledges() saw them
        self.root = harness.temp_dir()
        self.load = self.probe = None
        self.started = time.monotonic()
        test.addCleanup(self._end)
        self.prefix = prefix
        self.guarded(self._begin, prefix)

    def _begin(self, prefix):
        self.cluster.start()
        self.load = Load(self.cluster.servers, self.seed, os.path.join(self.root, "history"),
                         self.mode, prefix)
        if self.mode == "L1":  # The workload's history has no times, and tolerates any such loss.
            self.probe = l1_probe.Probe(self.cluster)

    def _end(self):
        if self.probe is not None:
            self.probe.close()
        if self.load is not None:
            self.load.kill()
        self.cluster.kill()

    def repeat(self, deed, happened=lambda: True):
        """Calls deed(run) until a bound is met. If a fault takes effect only by chance, the run
        goes on beyond its bounds until happened() is true."""
        began = time.monotonic()

        def goes_on():
            spent = time.monotonic() - began
            if self.cycles < self.cycles_max and spent < self.seconds:
                return True
            return not happened() and spent < self.seconds + campaign.OVERTIME_SECONDS

        while goes_on():
            time.sleep(0.5 * self.rng.random())
            self.guarded(deed, self)
            self.cycles += 1

    def count(self, what, number=1):
        self.extra[what] = self.extra.get(what, 0) + number

    def acknowledges(self, seconds=15.0):
        """Waits for writes to go on."""
        began = time.monotonic()
        self.load.phase("waiting")
        if not harness.wait_until(lambda: self.load.phase("waiting")["acked"] > 0, seconds, 0.05):
            raise AssertionError(f"nothing is acknowledged for {seconds} s")
        self.waits.append(time.monotonic() - began)

    def judge(self, before_comparison=lambda: None):
        """Ends the load and the nodes; every promise is asked about. `before_comparison` runs after
        the records were read from all nodes, and before their files are compared."""
        return self.guarded(self._judge, before_comparison)

    def _judge(self, before_comparison):
        if self.probe is not None:
            lost, findings = self.probe.finish()
            self.count("lost_by_l1_probe", lost)
            self.test.assertEqual(findings, [])
        told = self.load.finish()
        self.test.assertEqual(told["anomalies"], 0, told["examples"])
        self.test.assertEqual(told["unread"] + told["behind"], [], "not every node shows all")
        # What follows in a producer's numbers on a value that an L1 topic lost cannot be stored.
        allowed = LOST_BEFORE if self.mode == "L1" else set()
        self.test.assertLessEqual(set(told["failures"]), allowed)
        self.test.assertGreater(told["acked"], 20 * self.cycles, "too little load to say anything")
        self.test.assertGreater(self.cycles, 0)
        before_comparison()
        codes = self.cluster.wait_whole(prefix=self.prefix).stop()
        self.test.assertEqual(set(codes.values()), {0}, f"SIGTERM ended nodes with {codes}")
        self.test.assertEqual(self.cluster.differences(), [])
        for node in self.cluster:
            for words in NEVER:
                self.test.assertFalse(words in node.log(), f"node {node.number} says: {words}")
        self._tell(told)
        return told

    def _tell(self, told):
        facts = {"kind": self.kind, "cycles": self.cycles, "acknowledged": told["acked"],
                 "found": told["log_records"], "unanswered": told["unknown"],
                 "refused": told["refused"],
                 "megabytes": sum(os.path.getsize(path) for node in self.cluster
                                  for path in node.segments()) // 1_000_000,
                 "longest_ms_without_ack": told["longest_ms_without_ack"],
                 "seconds": round(time.monotonic() - self.started, 1), **self.extra}
        if waits := sorted(self.waits):
            facts |= {f"waited_ms_p{part}": round(1000 * waits[len(waits) * part // 100])
                      for part in (50, 99)}
        print("TALLY " + json.dumps(facts), flush=True)

    def guarded(self, deed, *arguments):
        """When it finds a broken promise, the files and the history are kept."""
        try:
            return deed(*arguments)
        except (AssertionError, harness.StartFailed, subprocess.TimeoutExpired) as fault:
            kept = self.root + "-kept"
            self.cluster.kill()
            for node in self.cluster:
                shutil.copytree(node.root, os.path.join(kept, str(node.number)),
                                dirs_exist_ok=True)
                if not node.data_dir.startswith(node.root) and os.path.isdir(node.data_dir):
                    shutil.copytree(node.data_dir, os.path.join(kept, str(node.number), "data"),
                                    dirs_exist_ok=True)
            if self.load is not None and os.path.exists(self.load.history):
                shutil.copy(self.load.history, kept)
            self.test.fail(f"cycle {self.cycles} of seed {self.seed}: {type(fault).__name__}: "
                           f"{fault}\nfiles, logs and history are kept in {kept}")
