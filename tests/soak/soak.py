"""The course of the soak: clients work while nodes are restarted, killed, replaced and slowed."""

import concurrent.futures
import contextlib
import dataclasses
import json
import os
import signal
import subprocess
import sys
import threading
import time

from tests.fault import cpu_limit, leaderships
from tests.kafka import copy_job, tools
from tests.soak import (election_budget, installation, ledger, machinery, plan, tables,
                        with_librdkafka)
from tests.system.lib.waiting import Timeout, wait_for

HERE = os.path.dirname(os.path.abspath(__file__))
TIMES = {"start": plan.START_SECONDS, "session": plan.SESSION_SECONDS, "life": plan.LIFE_SECONDS,
         "rest": plan.REST_SECONDS, "poll": plan.POLL_SECONDS, "answer": plan.ANSWER_SECONDS,
         "fetch_wait": plan.FETCH_WAIT_MS / 1000}
PATIENCE = 300  # These seconds end a wait that has no promise of its own.
NOTICE_SECONDS = 30  # Within them health and Metadata show a node that is down.
SMALL_WORKER_CLIENTS = 100
SLOW_PROGRESS_SECONDS = 45  # Clients get at least so long with a CPU limit, slow disk or cut link.
ONSET_SECONDS = 15  # One of these faults lasts so long before progress counts.
CPU_SAMPLE_SECONDS = 10
CPU_HEADROOM = 1.5  # A node's limit is this multiple of what the busiest node has just used.


class Broken(AssertionError):
    """A promise was not kept."""


class Worker:
    """A process of worker.py, or of its twin in Go."""

    def __init__(self, clients, site, book):
        self.clients, self.produced = clients, threading.Event()
        if clients[0].library == "franz-go":
            words, environment = tools.go_program("soak")
            environment |= {"GOMAXPROCS": "1", "GOGC": "400"}  # The nodes need the CPUs.
        else:
            words = [sys.executable, "-B", os.path.join(HERE, "worker.py")]
            environment = tools.python_environment()
        # Clients have machines of their own in an installation. Here their hundreds of threads would
        # leave the few of the nodes little CPU time. A small worker would starve behind the nodes, and
        # miss its own deadlines. Its session gives it a share (sched(7), "The autogroup feature").
        self.process = subprocess.Popen(["nice", "-n", "5", *words], text=True, stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, env=os.environ | environment,
                                        start_new_session=len(clients) <= SMALL_WORKER_CLIENTS)
        self.say({"servers": site.cluster.servers, "ca": site.ca, "tokens": site.tokens,
                  "times": TIMES, "record_bytes": plan.RECORD_BYTES,
                  "partitions": sum(site.plan.all_topics.values()),
                  "clients": [dataclasses.asdict(each) for each in clients]})
        threading.Thread(target=self.listen, args=(book,), daemon=True).start()

    def say(self, what):
        print(json.dumps(what), file=self.process.stdin, flush=True)

    def listen(self, book):
        for line in self.process.stdout:
            if line.endswith("\n"):  # A killed worker may leave half a line.
                book.take(report := json.loads(line))
                if "produced" in report:
                    self.produced.set()

    def kill(self):
        self.process.kill()
        self.process.wait()


class Soak:
    def __init__(self, planned, rng, progress_seconds, cores=None, machines=None):
        """Without `machines`, a machinery.Machinery, the faults that need root are left out."""
        self.plan, self.rng, self.progress_seconds = planned, rng, progress_seconds
        self.slow_progress_seconds = max(progress_seconds, SLOW_PROGRESS_SECONDS)
        self.machines = machines
        self.site = installation.Installation(planned, cores, machines)
        self.cluster = self.site.cluster
        self.leaders = leaderships.Leaderships(self.cluster)
        self.budget = election_budget.ElectionBudget(sum(planned.all_topics.values()),
                                                     len(self.cluster.nodes))
        self.judged_elections, self.election_findings = 0, []
        self.book = ledger.Ledger()
        self.tables = tables.Tables(self.site)
        self.workers, self.vanishing = [], None
        as_copier = with_librdkafka.settings(self.cluster.servers, self.site.ca, plan.COPY_USER,
                                             plan.PASSWORD.format(plan.COPY_USER))
        self.jobs = [copy_job.CopyJob(library, name, as_copier, 1000 * plan.SESSION_SECONDS,
                                      1000 * plan.TRANSACTION_SECONDS, plan.TRANSACTION_OPEN_MS)
                     for library, name in plan.COPY_JOBS.items()]
        self.faults, self.slowest = 0, 0.0
        self.last_waiting = []  # The last wait for progress ended with these clients.
        self.late = []  # Progress that came too late is reported at the end.
        self.began = time.monotonic()

    def say(self, text):
        print(f"{time.monotonic() - self.began:7.1f} s  {text}", flush=True)

    def wait_options(self, seconds=PATIENCE):
        """A probe looks at all partitions, so long waits pause longer where there are many."""
        pause = max(0.5, sum(self.plan.all_topics.values()) / 1000) if seconds == PATIENCE else 0.5
        return {"seconds": seconds, "every": pause}

    def start_clients(self):
        for process in sorted({each.process for each in self.plan.clients}):
            some = [each for each in self.plan.clients if each.process == process]
            self.workers.append(Worker(some, self.site, self.book))
        self.vanishing = Worker(self.plan.vanishing, self.site, self.book)
        for job in self.jobs:
            job.start()
        self.tables.thread.start()

    def in_all_jobs(self, step, *arguments):
        with concurrent.futures.ThreadPoolExecutor() as threads:
            return list(threads.map(lambda job: step(job, *arguments), self.jobs))

    def await_copies(self, since, allowed):
        """A fault may end an instance. Its session and its transaction then have to time out."""
        self.in_all_jobs(copy_job.CopyJob.wait_copied)
        took = time.monotonic() - since
        if took > allowed + plan.SESSION_SECONDS + plan.TRANSACTION_SECONDS:
            self.late.append(f"the copy jobs took {took:.1f} s after fault {self.faults}")
            self.say(self.late[-1])

    def supervise(self):
        for each in self.workers:
            if (code := each.process.poll()) is not None:
                raise Broken(f"the process of {each.clients[0].name} has ended with {code}")

    def await_progress(self, allowed, absent=(), deaf=False, when="after"):
        """Each client succeeds in something from now on. The deaf ones only have to log in once."""
        since = time.monotonic()
        names = [each.name for each in self.plan.clients + self.plan.vanishing
                 if each not in absent and (deaf or each.role != "never_read")]
        return self.await_success(names, since, allowed, when)

    def await_success(self, names, since, allowed, when="after"):
        def waiting():
            self.supervise()
            found = self.book.without_progress(names, since)
            self.last_waiting = found or self.last_waiting
            return found

        def complaint():
            return f"no progress of {len(waiting())} clients: " + "; ".join(
                f"{name} ({self.book.last_error.get(name.removesuffix('.complete'))!r})"
                for name in waiting()[:5])

        try:
            wait_for(lambda: not waiting(), seconds=allowed, every=0.2)
        except Timeout:
            self.late.append(f"{allowed} s {when} fault {self.faults + (when == 'into')}: "
                             f"{complaint()}")
            self.say(self.late[-1])
            wait_for(lambda: not waiting(), show=complaint, **self.wait_options())
        return time.monotonic() - since

    def await_health(self, code, seconds):
        wait_for(lambda: self.supervise() or {each.code for each in self.site.health()},
                 equals={code}, what=f"health exits with {code}", show=self.site.health,
                 **self.wait_options(seconds))

    def await_in_sync(self, numbers, seconds):
        wait_for(lambda: self.supervise() or self.site.shows_only(numbers),
                 what=f"Metadata shows only {numbers}", show=lambda: str(self.site.in_sync())[:300],
                 **self.wait_options(seconds))

    def before_hit(self, node):
        """Notes what is lost with a node's process, and allows for the elections of its logs."""
        self.site.note_memory()
        self.budget.allow(self.leaders.led_by(node))

    def judge_elections(self):
        elections = self.leaders.changes().elections - self.judged_elections
        self.judged_elections += elections
        self.say(f"{elections} elections")
        if finding := self.budget.spend(elections):
            self.election_findings.append(f"with fault {self.faults}: {finding}")
            self.say(self.election_findings[-1])

    def fault_ended(self, what, allowed=None):
        self.faults += 1
        ended, allowed = time.monotonic(), allowed or self.progress_seconds
        took = self.await_progress(allowed)
        self.slowest = max(self.slowest, took)
        self.say(f"{what}: all clients have made progress after {took:.1f} s; the last were "
                 f"{', '.join(self.last_waiting[:3])}")
        self.await_copies(ended, allowed)
        self.await_in_sync(set(self.cluster.nodes), PATIENCE)
        self.await_health(installation.HEALTHY, PATIENCE)
        pollers = [f"{each.name}.complete" for each in self.plan.clients if each.role == "poll"]
        self.await_success(pollers, ended, allowed)
        wait_for(lambda: self.supervise() or self.tables.are_small(),
                 what="the tables are compacted", show=self.tables.summary, **self.wait_options())
        self.judge_elections()
        self.site.note_memory()
        if (peak := max(self.site.peak_bytes.values())) > installation.MEMORY_BYTES:
            raise Broken(f"a node has taken {peak} bytes of memory")

    # -- faults -----------------------------------------------------------------------------------

    def restart_in_turn(self):
        """The next node stops as soon as Metadata shows no partition as under-replicated."""
        for node in self.cluster:
            self.await_in_sync(set(self.cluster.nodes), PATIENCE)
            self.before_hit(node)
            if (code := node.stop()) != 0:
                raise Broken(f"SIGTERM ended node {node.number} with {code}")
            node.start()
        self.fault_ended("the nodes were restarted in turn")

    def kill_node(self, wipe=False):
        number = self.rng.choice(list(self.cluster.nodes))
        self.before_hit(self.cluster[number])
        self.cluster.kill([number])
        notice = max(NOTICE_SECONDS, self.progress_seconds)
        self.await_health(installation.DEGRADED, notice)
        self.await_in_sync(set(self.cluster.nodes) - {number}, notice)
        time.sleep(5 * self.rng.random())
        if wipe:
            self.cluster.wipe(number)
        self.cluster.start([number])
        self.fault_ended(f"node {number} was {'replaced by an empty one' if wipe else 'killed'}")

    def replace_node(self):
        self.kill_node(wipe=True)

    def let_members_vanish(self):
        """Their connections stay open and silent, as after a power cut of their machine. The store
        is down meanwhile, which no client may notice."""
        self.site.store.kill()
        self.vanishing.process.send_signal(signal.SIGSTOP)
        time.sleep(plan.SESSION_SECONDS)
        self.await_progress(self.progress_seconds, absent=self.plan.vanishing, when="into")
        self.site.store.start()
        self.vanishing.kill()
        self.vanishing = Worker(self.plan.vanishing, self.site, self.book)
        self.fault_ended("members of groups and the store vanished")

    def disturb_copy_jobs(self):
        job = copy_job.CopyJob
        for fault in (job.kill_instance, job.pause_instance, job.fence_instance):
            self.in_all_jobs(fault, self.rng.randrange(copy_job.INSTANCES))
        self.fault_ended("instances of the copy jobs were killed, paused and fenced")

    def kill_under_cpu_limits(self):
        def cpu_seconds():
            return [cpu_limit.cpu_seconds(node.process.pid) for node in self.cluster]

        before = cpu_seconds()
        time.sleep(CPU_SAMPLE_SECONDS)
        used = max(now - then for then, now in zip(before, cpu_seconds(), strict=True))
        cpus = CPU_HEADROOM * used / CPU_SAMPLE_SECONDS
        killed = self.rng.choice(list(self.cluster))
        with contextlib.ExitStack() as limits:
            for node in self.cluster:
                limits.enter_context(self.machines.cpu_limit(node, cpus))
            self.before_hit(killed)
            killed.kill()
            time.sleep(5)
            killed.start()
            time.sleep(ONSET_SECONDS)
            self.await_progress(self.slow_progress_seconds, when="into")
        self.fault_ended(f"node {killed.number} was killed while each node had {cpus:.2f} CPUs",
                         self.slow_progress_seconds)

    def endure(self, node, fault, what):
        """A majority is healthy, so the clients make progress while the fault lasts, too."""
        self.before_hit(node)
        with fault:
            time.sleep(ONSET_SECONDS)
            self.await_progress(self.slow_progress_seconds, when="into")
        self.fault_ended(what, self.slow_progress_seconds)

    def slow_disk(self):
        node = self.cluster[machinery.SLOW_NODE]
        self.endure(node, self.machines.slow_disk(node), f"the disk of node {node.number} was slow")

    def cut_link(self):
        source, target = self.rng.sample(list(self.cluster.nodes), 2)
        self.endure(self.cluster[source], self.machines.cut_link(source, target),
                    f"the link from node {source} to node {target} was cut")

    # -- the whole --------------------------------------------------------------------------------

    def judge(self):
        self.tables.stop()
        # The verdicts below then read from the bucket.
        wait_for(lambda: self.supervise() or self.site.without_remote_part(),
                 lambda topics: not topics, what="each tiered topic has a remote part",
                 **self.wait_options())
        of_jobs = [each for found in self.in_all_jobs(copy_job.CopyJob.finish) for each in found]
        for job in self.jobs:
            self.say(job.summary())
        for each in self.workers:
            each.say("stop producing")
        wait_for(lambda: self.supervise() or all(each.produced.is_set() for each in self.workers),
                 what="the producers have all acknowledgements", **self.wait_options())
        stored = self.site.stored()
        groups = {topic: each.group for each in self.plan.applications for topic in each.topics}
        with contextlib.suppress(Timeout):  # Unread records are among the findings below.
            wait_for(lambda: not self.book.unread(groups, stored),
                     seconds=max(60, self.progress_seconds), every=1.0)
        self.site.note_memory()
        self.judge_elections()
        for error, count in self.book.errors.most_common(8):
            self.say(f"clients saw {count} times: {error}")
        self.say(f"{self.faults} faults, {sum(map(len, stored.values()))} records, progress after "
                 f"{self.slowest:.1f} s at most, peak memory in MiB: "
                 f"{[each >> 20 for each in self.site.peak_bytes.values()]}")
        found = self.book.judge_log(stored) + self.book.unread(groups, stored) + of_jobs + self.late
        found += self.election_findings + self.book.judge_producers(
            each.name for each in self.plan.clients if each.role == "produce")
        # The last passes may still be due. No pass repairs a lost or a revived key.
        try:
            wait_for(self.tables.judge, lambda findings: not findings, seconds=PATIENCE, every=5.0)
        except Timeout as timeout:
            found += timeout.last
        self.say(self.tables.summary())
        found += [f"node {number} has taken {peak} bytes of memory"
                  for number, peak in self.site.peak_bytes.items()
                  if peak > installation.MEMORY_BYTES]
        if found:
            raise Broken("\n".join([f"{len(found)} findings:", *found[:20]]))

    def run(self, seconds):
        """Each kind of fault comes at least once, however short the time is."""
        kinds = [self.restart_in_turn, self.kill_node, self.replace_node, self.let_members_vanish,
                 self.disturb_copy_jobs]
        if self.machines:
            kinds += [self.kill_under_cpu_limits, self.slow_disk, self.cut_link]
        try:
            self.site.set_up()
            self.say(f"{len(self.plan.topics)} topics with {sum(self.plan.topics.values())} "
                     f"partitions; {len(self.plan.clients + self.plan.vanishing)} clients start")
            self.start_clients()
            ends = time.monotonic() + seconds
            self.await_progress(PATIENCE, deaf=True)
            self.judged_elections = self.leaders.changes().elections
            while self.faults < len(kinds) or time.monotonic() < ends:
                if self.faults % len(kinds) == 0:
                    self.rng.shuffle(kinds)
                kinds[self.faults % len(kinds)]()
            self.judge()
        finally:
            self.tables.ending.set()
            for each in filter(None, [*self.workers, self.vanishing]):
                each.kill()
            for job in self.jobs:
                job.close()
            self.cluster.kill()
            self.site.store.kill()
