"""Starts, supervises and replaces the processes of the soak's clients."""

import contextlib
import dataclasses
import functools
import itertools
import json
import os
import subprocess
import sys
import threading

from tests.kafka import tools
from tests.soak import plan

HERE = os.path.dirname(os.path.abspath(__file__))
TIMES = {"start": plan.START_SECONDS, "session": plan.SESSION_SECONDS, "life": plan.LIFE_SECONDS,
         "rest": plan.REST_SECONDS, "poll": plan.POLL_SECONDS, "answer": plan.ANSWER_SECONDS,
         "fetch_wait": plan.FETCH_WAIT_MS / 1000}
LAST_REPORT_SECONDS = 10
CRASHES_MAX = 20  # More crashes end the run, because replacements evidently do not help.
VANISHING = "vanishing"  # Key of the process with the members that vanish.

_numbers = itertools.count(1)  # Record ids contain the number of their process.


@functools.cache
def program_of(library):
    if library != "franz-go":
        return [sys.executable, "-B", os.path.join(HERE, "worker.py")], tools.python_environment()
    words, environment = tools.go_program("soak")
    return words, environment | {"GOMAXPROCS": "1", "GOGC": "400"}  # The nodes need the CPUs.


class Worker:
    """A process of worker.py, or of its twin in Go."""

    def __init__(self, clients, site, book, journal):
        self.clients, self.produced = clients, threading.Event()
        words, environment = program_of(clients[0].library)
        # In an installation, clients and nodes have machines of their own. Here each process has a
        # session, and thus an equal share of the CPUs, however many threads it has (sched(7), "The
        # autogroup feature"). Without that feature, `nice` protects the few threads of the nodes.
        self.process = subprocess.Popen(["nice", "-n", "5", *words], text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        env=os.environ | environment, start_new_session=True)
        self.say({"servers": site.cluster.servers, "ca": site.ca, "tokens": site.tokens,
                  "times": TIMES, "record_bytes": plan.RECORD_BYTES, "number": next(_numbers),
                  "partitions": sum(site.plan.all_topics.values()),
                  "clients": [dataclasses.asdict(each) for each in clients]})
        self.listener = threading.Thread(target=self.listen, args=(book, journal), daemon=True)
        self.listener.start()

    def say(self, what):
        with contextlib.suppress(BrokenPipeError):  # Workers.supervise() reports the crash.
            print(json.dumps(what), file=self.process.stdin, flush=True)

    def listen(self, book, journal):
        for line in self.process.stdout:
            if line.endswith("\n"):  # A killed worker may leave half a line.
                book.take(report := json.loads(line))
                if "errors" in report:
                    journal.write(*{f"{name}: {error}" for name, error in report["errors"]})
                if "produced" in report:
                    self.produced.set()

    def stop(self):
        """Waits for the last report, without which committed records would count as skipped."""
        with contextlib.suppress(BrokenPipeError, subprocess.TimeoutExpired):
            self.process.stdin.close()
            self.process.wait(LAST_REPORT_SECONDS)
        self.kill()
        self.listener.join()

    def kill(self):
        self.process.kill()
        self.process.wait()


class Workers:
    def __init__(self, site, book, journal):
        self.site, self.book, self.journal = site, book, journal
        self.running = {}  # Workers by plan.Client.process, or VANISHING.
        self.producing, self.crashes = True, 0

    def start(self):
        clients = self.site.plan.clients
        for key in sorted({each.process for each in clients}):
            self.launch(key, [each for each in clients if each.process == key])
        self.launch(VANISHING, self.site.plan.vanishing)

    def launch(self, key, clients):
        self.running[key] = Worker(clients, self.site, self.book, self.journal)

    def restart(self, key):
        self.running[key].stop()
        clients = [each for each in self.running.pop(key).clients
                   if self.producing or each.role != "produce"]
        if clients:
            self.book.restarted(each.name for each in clients)
            self.launch(key, clients)
            if not self.producing:
                self.running[key].produced.set()

    def replace(self, names):
        """Restarts the processes of these clients, since a stuck client may not close. Any member
        of a consumer group may own its stuck partition, so all of them are replaced."""
        groups = {each.group for worker in self.running.values() for each in worker.clients
                  if each.name in names and each.group}
        for key, worker in list(self.running.items()):
            if any(each.name in names or each.group in groups for each in worker.clients):
                self.journal.say(f"a process with {len(worker.clients)} clients of "
                                 f"{worker.clients[0].library} is replaced")
                self.restart(key)

    def supervise(self):
        for key, worker in list(self.running.items()):
            if (code := worker.process.poll()) is not None:
                self.journal.add_finding(f"the process of {worker.clients[0]} exited with {code}")
                self.crashes += 1
                assert self.crashes <= CRASHES_MAX, "the clients keep crashing"
                self.restart(key)

    def stop_producing(self):
        self.producing = False
        for each in self.running.values():
            each.say("stop producing")

    def unfinished_producers(self):
        """Returns the names of all producers in the processes in which one has not ended."""
        return [each.name for worker in self.running.values() if not worker.produced.is_set()
                for each in worker.clients if each.role == "produce"]

    def kill(self):
        for each in self.running.values():
            each.kill()
