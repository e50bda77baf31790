"""The course of the soak: clients work while nodes are restarted, killed, replaced and slowed."""

import concurrent.futures
import contextlib
import signal
import time

from tests.fault import cpu_limit, leaderships
from tests.kafka import copy_job
from tests.soak import (election_budget, installation, journal, ledger, machinery, plan, progress,
                        sessions, tables, with_librdkafka, workers)
from tests.system.lib.waiting import Timeout, wait_for

PATIENCE = 300  # These seconds end a wait that has no promise of its own.
NOTICE_SECONDS = 30  # Within them health and Metadata show a node that is down.
# A session that a fault has ended is in a node's log within this time after the fault.
EXPIRY_SECONDS = plan.SESSION_SECONDS + 5
# A fault may end an instance of a copy job. Its session and its transaction then have to time out.
COPY_EXTRA_SECONDS = plan.SESSION_SECONDS + plan.TRANSACTION_SECONDS
CHECK_SECONDS = 0.25  # Interval of the checks of progress.
SHOWN_FINDINGS = 20  # Of each kind about records, where one bug causes thousands.
SLOW_PROGRESS_SECONDS = 45  # Clients get at least so long with a CPU limit, slow disk or cut link.
ONSET_SECONDS = 15  # One of these faults lasts so long before progress counts.
CPU_SAMPLE_SECONDS = 10
CPU_HEADROOM = 1.5  # A node's limit is this multiple of what the busiest node has just used.


class Broken(AssertionError):
    """A promise was not kept."""


class Soak:
    def __init__(self, planned, rng, progress_seconds, cores=None, machines=None,
                 judge_sessions=False):
        """Without `machines`, a machinery.Machinery, the faults that need root are left out."""
        self.plan, self.rng, self.progress_seconds = planned, rng, progress_seconds
        self.slow_progress_seconds = max(progress_seconds, SLOW_PROGRESS_SECONDS)
        self.machines, self.judge_sessions = machines, judge_sessions
        self.site = installation.Installation(planned, cores, machines)
        self.cluster = self.site.cluster
        self.leaders = leaderships.Leaderships(self.cluster)
        self.budget = election_budget.ElectionBudget(sum(planned.all_topics.values()),
                                                     len(self.cluster.nodes))
        self.judged_elections = 0
        self.sessions = sessions.Sessions({node.number: node.log_path for node in self.cluster})
        self.journal, self.book = journal.Journal(), ledger.Ledger()
        self.clients = {each.name: each for each in planned.clients + planned.vanishing}
        self.member_of = {each.group: each for each in planned.clients if each.group}
        for each in planned.applications:
            self.book.backlogs.add(each.topics, f"{each.user}.producer",
                                   self.member_of[each.group].name)
        self.tables = tables.Tables(self.site, self.book)
        self.workers = workers.Workers(self.site, self.book, self.journal)
        as_copier = with_librdkafka.settings(self.cluster.servers, self.site.ca, plan.COPY_USER,
                                             plan.PASSWORD.format(plan.COPY_USER))
        self.jobs = [copy_job.CopyJob(library, name, as_copier, 1000 * plan.SESSION_SECONDS,
                                      1000 * plan.TRANSACTION_SECONDS, plan.TRANSACTION_OPEN_MS)
                     for library, name in plan.COPY_JOBS.items()]
        self.faults, self.fault = 0, "the start"  # Number and description of the current fault.
        self.longest = {"during": 0.0, "after": 0.0}  # Waits for progress, in seconds.

    def say(self, text):
        self.journal.say(text)

    def wait_options(self, seconds=PATIENCE):
        """A probe looks at all partitions, so long waits pause longer where there are many."""
        pause = max(0.5, sum(self.plan.all_topics.values()) / 1000) if seconds == PATIENCE else 0.5
        return {"seconds": seconds, "every": pause}

    def start_clients(self):
        self.workers.start()
        for job in self.jobs:
            job.start()
        self.tables.thread.start()

    def in_all_jobs(self, step, *arguments):
        with concurrent.futures.ThreadPoolExecutor() as threads:
            return list(threads.map(lambda job: step(job, *arguments), self.jobs))

    def supervise(self):
        self.workers.supervise()
        for job in self.jobs:
            job.supervise()

    # -- progress ---------------------------------------------------------------------------------

    def describe(self, name, waits):
        oldest = min(each.began for each in waits)
        text = (f"{self.clients.get(name, name)} waits since {progress.wall_clock(oldest)} for "
                f"{', '.join(each.what for each in waits)}")
        if name in self.book.last_error:
            when, error = self.book.last_error[name]
            text += f"; its last error, at {progress.wall_clock(when)}: {error[:300]}"
        return text

    @staticmethod
    def name_of(job):
        return f"copy job {job.name} (group {job.settings['group']})"

    def names(self, *roles):
        return [name for name, each in self.clients.items() if each.role in roles]

    def progress_probe(self, roles):
        """Returns a function that lists what has made no progress from now on, and counts the idle
        partitions. Clients with these roles must succeed too: no partition waits for a consumer
        that has dropped out of its group, or for a producer that has ended."""
        since, inputs = time.monotonic(), {job: job.fed for job in self.jobs}
        pollers, others = self.names("poll"), self.names(*roles)

        def probe():
            waits, idle = self.book.partitions_without_progress(since)
            waits += [progress.Wait(name, "any end offset", since)
                      for name in self.book.without_progress(pollers, since)]
            waits += [progress.Wait(name, "any success", since, has_limit=False)
                      for name in self.book.without_progress(others, since)]
            waits += [progress.Wait(self.name_of(job), place, since, COPY_EXTRA_SECONDS)
                      for job, wanted in inputs.items() for place in job.lacking(wanted)]
            return waits, idle

        return probe

    def watch(self, probe, allowed, when):
        """Reports late clients at once. Returns the longest wait, and the stuck waits by client."""
        deadline = progress.Deadline(time.monotonic(), allowed)
        while True:
            self.supervise()
            now = time.monotonic()
            waits, idle = probe()
            for name, own in deadline.newly_late(waits, now).items():
                self.journal.add_finding(
                    f"late at {progress.wall_clock(now)}, {when} {self.fault}, with "
                    f"{allowed + own[0].extra_seconds:g} s from "
                    f"{progress.wall_clock(deadline.since)}: {self.describe(name, own)}")
            if deadline.is_over(waits, idle, now):
                break
            time.sleep(CHECK_SECONDS)
        stuck = progress.by_client(waits)
        for name, last in deadline.late.items():
            self.say(f"{name} {'still waits' if name in stuck else 'has resumed'} after "
                     f"{last - deadline.since:.1f} s, at {progress.wall_clock(last)}")
        return deadline.longest, stuck

    def replace(self, stuck):
        for name, waits in stuck.items():
            self.journal.add_finding(f"stuck at {progress.wall_clock(time.monotonic())}, after "
                                     f"{self.fault}: {self.describe(name, waits)}")
        self.workers.replace(stuck)
        for job in self.jobs:
            if self.name_of(job) in stuck:
                job.replace_instances()

    def recover(self, stuck):
        """Replaces stuck clients. The next fault must not be blamed for their start."""
        if stuck:
            self.replace(stuck)
            time.sleep(EXPIRY_SECONDS)
            self.watch(self.progress_probe(("produce", "consume")), self.slow_progress_seconds,
                       "with the clients that were replaced after")
            self.sessions.ended()

    def await_progress(self, allowed, when, roles=()):
        """Returns the stuck waits by client."""
        (seconds, what), stuck = self.watch(self.progress_probe(roles), allowed, when)
        self.longest[when] = max(self.longest[when], seconds)
        self.say(f"longest wait {when} fault {self.faults}: {seconds:.1f} s ({what})")
        return stuck

    def await_pollers(self, since):
        def probe():
            return [progress.Wait(name, "all groups and end offsets", since)
                    for name in self.names("poll")
                    if self.book.without_progress([f"{name}.complete"], since)], 0

        return self.watch(probe, self.progress_seconds, "in the healthy cluster after")[1]

    def step_or_replace(self, job, step, *arguments):
        """Returns the result of a step of a copy job, or None if the job was stuck."""
        try:
            return step(job, *arguments)
        except Timeout as timeout:
            self.journal.add_finding(
                f"stuck at {progress.wall_clock(time.monotonic())}, in {step.__name__} with "
                f"{self.fault}: {self.name_of(job)}: {timeout}")
            job.replace_instances()
            return None

    # -- the cluster ------------------------------------------------------------------------------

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
            self.journal.add_finding(f"with {self.fault}: {finding}")

    def note_sessions(self, must_last):
        """Returns the number of sessions that have ended since the previous call."""
        classic = {group for group, each in self.member_of.items() if each.how != "consumer"}
        ended = self.sessions.ended(classic if must_last else ())
        report = (self.journal.add_finding if must_last and self.judge_sessions
                  else self.journal.write)
        for group, text in ended:
            member = self.member_of.get(group)
            kind = f" ({member.library}, {member.how})" if member else ""
            report(f"a session of {group}{kind} ended with {self.fault}: {text}")
        if ended:
            self.say(f"{len(ended)} sessions have ended")
        return len(ended)

    def fault_begins(self, what):
        self.note_sessions(must_last=False)
        self.faults += 1
        self.fault = f"fault {self.faults} ({what})"
        self.say(f"{self.fault} begins")

    def fault_ended(self, sessions_last=False):
        ended = time.monotonic()
        self.say(f"fault {self.faults} has ended")
        stuck = self.await_progress(self.progress_seconds, "after", ("produce", "consume"))
        self.note_sessions(sessions_last)
        self.recover(stuck)
        self.await_in_sync(set(self.cluster.nodes), PATIENCE)
        self.await_health(installation.HEALTHY, PATIENCE)
        stuck = self.await_pollers(ended)
        time.sleep(max(0.0, ended + EXPIRY_SECONDS - time.monotonic()))
        self.note_sessions(sessions_last)
        self.recover(stuck)
        wait_for(lambda: self.supervise() or self.tables.are_small(),
                 what="the tables are compacted", show=self.tables.summary, **self.wait_options())
        self.judge_elections()
        self.site.note_memory()
        if (peak := max(self.site.peak_bytes.values())) > installation.MEMORY_BYTES:
            raise Broken(f"a node has taken {peak} bytes of memory")

    # -- faults -----------------------------------------------------------------------------------

    def restart_in_turn(self):
        """The next node stops as soon as Metadata shows no partition as under-replicated."""
        self.fault_begins("rolling restart")
        for node in self.cluster:
            self.await_in_sync(set(self.cluster.nodes), PATIENCE)
            self.before_hit(node)
            self.say(f"node {node.number} stops")
            if (code := node.stop()) != 0:
                raise Broken(f"SIGTERM ended node {node.number} with {code}")
            node.start()
        self.fault_ended(sessions_last=True)

    def kill_node(self, wipe=False):
        number = self.rng.choice(list(self.cluster.nodes))
        self.fault_begins(f"{'rebuild' if wipe else 'kill'} of node {number}")
        self.before_hit(self.cluster[number])
        self.cluster.kill([number])
        notice = max(NOTICE_SECONDS, self.progress_seconds)
        self.await_health(installation.DEGRADED, notice)
        self.await_in_sync(set(self.cluster.nodes) - {number}, notice)
        time.sleep(5 * self.rng.random())
        if wipe:
            self.cluster.wipe(number)
        self.cluster.start([number])
        self.fault_ended(sessions_last=wipe)

    def replace_node(self):
        self.kill_node(wipe=True)

    def let_members_vanish(self):
        """Their connections stay open and silent, as after a power cut of their machine. The store
        is down meanwhile, which no client may notice once it has read its backlog from there."""
        ends = self.book.acknowledged_ends(self.plan.tiered)
        wait_for(lambda: self.supervise() or self.book.not_read_up_to(ends), equals=[],
                 what="groups read their backlogs", **self.wait_options(PATIENCE))
        self.fault_begins("members of groups and the store vanish")
        self.site.store.kill()
        vanishing = self.workers.running[workers.VANISHING]
        vanishing.process.send_signal(signal.SIGSTOP)
        time.sleep(plan.SESSION_SECONDS)
        self.await_progress(self.progress_seconds, "during")
        if not self.note_sessions(must_last=False) and self.judge_sessions:
            self.journal.add_finding(f"no node logs an ended session with {self.fault}, so the "
                                     "check of sessions may be blind")
        self.site.store.start()
        vanishing.kill()
        self.workers.restart(workers.VANISHING)
        self.fault_ended()

    def disturb_copy_jobs(self):
        self.fault_begins("instances of the copy jobs are killed, paused and fenced")
        job = copy_job.CopyJob
        for fault in (job.kill_instance, job.pause_instance, job.fence_instance):
            self.in_all_jobs(self.step_or_replace, fault, self.rng.randrange(copy_job.INSTANCES))
        self.fault_ended()

    def kill_under_cpu_limits(self):
        def cpu_seconds():
            return [cpu_limit.cpu_seconds(node.process.pid) for node in self.cluster]

        before = cpu_seconds()
        time.sleep(CPU_SAMPLE_SECONDS)
        used = max(now - then for then, now in zip(before, cpu_seconds(), strict=True))
        cpus = CPU_HEADROOM * used / CPU_SAMPLE_SECONDS
        killed = self.rng.choice(list(self.cluster))
        self.fault_begins(f"kill of node {killed.number} while each node has {cpus:.2f} CPUs")
        with contextlib.ExitStack() as limits:
            for node in self.cluster:
                limits.enter_context(self.machines.cpu_limit(node, cpus))
            self.before_hit(killed)
            killed.kill()
            time.sleep(5)
            killed.start()
            time.sleep(ONSET_SECONDS)
            self.await_progress(self.slow_progress_seconds, "during")
        self.fault_ended()

    def endure(self, node, fault, what):
        """A majority is healthy, so the clients make progress while the fault lasts, too."""
        self.fault_begins(what)
        self.before_hit(node)
        with fault:
            time.sleep(ONSET_SECONDS)
            self.await_progress(self.slow_progress_seconds, "during")
        self.fault_ended()

    def slow_disk(self):
        node = self.cluster[machinery.SLOW_NODE]
        self.endure(node, self.machines.slow_disk(node), f"slow disk of node {node.number}")

    def cut_link(self):
        source, target = self.rng.sample(list(self.cluster.nodes), 2)
        self.endure(self.cluster[source], self.machines.cut_link(source, target),
                    f"cut link from node {source} to node {target}")

    # -- the whole --------------------------------------------------------------------------------

    def finish_job(self, job):
        """Returns the findings about its records. A stuck job gets a second attempt."""
        for _ in range(2):
            if (found := self.step_or_replace(job, copy_job.CopyJob.finish)) is not None:
                return found
        return [f"the records of {self.name_of(job)} are not checked"]

    def finish_producers(self):
        self.workers.stop_producing()
        try:
            wait_for(lambda: self.workers.supervise() or self.workers.unfinished_producers(),
                     equals=[], **self.wait_options())
        except Timeout as timeout:
            self.journal.add_finding(f"one of these producers does not end: {timeout.last}")
            waits, _ = self.book.partitions_without_progress(time.monotonic())
            self.replace(progress.by_client(each for each in waits if each.client in timeout.last))
            self.workers.replace(self.workers.unfinished_producers())

    def finish_consumers(self, stored):
        """Waits until the groups have reached these ends. Stuck ones get a second attempt."""
        def remaining():
            try:
                return wait_for(lambda: self.workers.supervise() or self.book.before_end(stored),
                                equals=[], every=1.0,
                                seconds=max(progress.STUCK_SECONDS, self.progress_seconds))
            except Timeout as timeout:
                return timeout.last

        if waits := remaining():
            self.replace(progress.by_client(waits))
            remaining()

    def add_findings(self, found):
        for each in found[:SHOWN_FINDINGS]:
            self.journal.add_finding(each)
        if more := found[SHOWN_FINDINGS:]:
            self.journal.add_finding(f"{len(more)} more of this kind are in soak.log")
            self.journal.write(*more)

    def judge(self):
        self.tables.stop()
        # The verdicts below then read from the bucket.
        wait_for(lambda: self.supervise() or self.site.without_remote_part(),
                 lambda topics: not topics, what="each tiered topic has a remote part",
                 **self.wait_options())
        for job, found in zip(self.jobs, self.in_all_jobs(self.finish_job), strict=True):
            self.add_findings(found)
            self.say(job.summary())
        self.finish_producers()
        stored = self.site.stored()
        self.finish_consumers(stored)
        self.site.note_memory()
        self.judge_elections()
        with self.book.lock:
            errors = self.book.errors.most_common(8)
        for error, count in errors:
            self.say(f"clients saw {count} times: {error}")
        self.say(f"{sum(map(len, stored.values()))} records, peak memory in MiB: "
                 f"{[each >> 20 for each in self.site.peak_bytes.values()]}")
        groups = {topic: each.group for each in self.plan.applications for topic in each.topics}
        self.add_findings(self.book.judge_log(stored))
        self.add_findings(self.book.unread(groups, stored))
        self.add_findings(self.book.judge_producers(self.names("produce")))
        # The last passes may still be due. No pass repairs a lost or a revived key.
        try:
            wait_for(self.tables.judge, lambda findings: not findings, seconds=PATIENCE, every=5.0)
        except Timeout as timeout:
            self.add_findings(timeout.last)
        self.say(self.tables.summary())
        self.add_findings([f"node {number} has taken {peak} bytes of memory"
                           for number, peak in self.site.peak_bytes.items()
                           if peak > installation.MEMORY_BYTES])

    def inject_faults(self, kinds, ends):
        idle_in_all = journal.IdleCpu()
        try:
            while self.faults < len(kinds) or time.monotonic() < ends:
                if self.faults % len(kinds) == 0:
                    self.rng.shuffle(kinds)
                idle = journal.IdleCpu()
                kinds[self.faults % len(kinds)]()
                self.say(f"{idle} with fault {self.faults}")
        finally:
            self.say(f"{self.faults} faults, {idle_in_all}; longest wait for progress: "
                     f"{self.longest['after']:.1f} s after a fault, "
                     f"{self.longest['during']:.1f} s during one")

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
            probe = self.progress_probe(("produce", "consume", "never_read"))
            self.start_clients()
            ends = time.monotonic() + seconds
            self.recover(self.watch(probe, PATIENCE, "after")[1])
            self.judged_elections = self.leaders.changes().elections
            self.inject_faults(kinds, ends)
            self.judge()
        finally:
            self.say("\n".join([f"{len(self.journal.findings)} findings", *self.journal.findings]))
            self.tables.ending.set()
            self.workers.kill()
            for job in self.jobs:
                job.close()
            self.cluster.kill()
            self.site.store.kill()
        if found := self.journal.findings:
            raise Broken(f"{len(found)} findings are listed above; the first one: {found[0]}")
