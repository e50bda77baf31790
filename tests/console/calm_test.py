"""Checks that health raises no false alarm: what `./dev calm` runs.

    calm_test.py <bindir> [--minutes N]

Steady clients, and the applications of harmless.py, must raise no warning for N minutes. Then come a
rolling restart, a balance, a deployment of consumers and a batch job, none of whose warnings may last
a minute beyond it. Other programs must not fill the disk meanwhile, because health warns of that."""

import argparse
import contextlib
import threading
import time

from tests.console import harmless
from tests.console.stage import Stage, order
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

STEADY_SECONDS = 3600
GRACE_SECONDS = 60
# The watch outlasts the longest wait of a rule, which is that for a first transaction.
WATCH_SECONDS = 150


class Calm(harness.Test):
    def warnings(self):
        return [each for each in self.stage.api.get("now")["problems"] if each["severity"] != "advice"]

    def watch(self, seconds, when):
        print(f"watching for {seconds:.0f} s {when}", flush=True)
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self.assertEqual(self.warnings(), [], when)
            self.assertEqual(self.stage.failures, [], when)
            time.sleep(3)

    def start_consumer(self, group, **settings):
        """Returns the function that ends the consumer in an orderly way."""
        consumer, stopped = self.stage.consumer(group, "orders", **settings), threading.Event()

        def read():
            with contextlib.closing(consumer):
                while not stopped.wait(0.5):
                    consumer.consume(500, 0.01)

        def stop():
            stopped.set()
            thread.join()

        thread = threading.Thread(target=read, daemon=True)
        thread.start()
        self.stage.callback(stop)
        return stop

    def restart_nodes(self):
        def may_stop(node):
            return harness.lnc("cluster", "health", "--stop", str(node.number),
                               server=self.stage.lance.servers).code == 0

        for node in self.stage.cluster:
            wait_for(lambda node=node: may_stop(node), what=f"node {node.number} may stop",
                     seconds=300, every=1)
            node.restart()
        self.stage.cluster.wait_healthy()

    def balance(self):
        def nodes_of_audit():
            rows = self.stage.cluster.status()["cluster"]["logs"]
            return {node for row in rows if row["topic"] == "audit" for node in row["replicas"]}

        self.stage.lnc("topic", "create", "audit", "--partitions", "6", "--replicas", "1")
        for partition in range(6):
            self.stage.lnc("cluster", "move", f"audit/{partition}", "1", "--wait")
        self.stage.keep_writing("audit", "auditor")
        self.stage.lnc("cluster", "balance", "--yes")
        self.assertGreater(len(nodes_of_audit()), 1)

    def deploy_consumers(self):
        for group, settings in self.groups.items():
            for stop in self.members[group]:
                self.start_consumer(group, **settings)
                time.sleep(5)
                stop()

    def run_batch_job(self):
        self.stage.lnc("topic", "create", "imports")
        producer = self.stage.producer("importer")
        with contextlib.closing(self.stage.consumer("import", "imports")) as consumer:
            read = 0
            for number in range(60):
                producer.produce("imports", order(number))
                self.assertEqual(producer.flush(60), 0)
                read += len(consumer.consume(10, 1))
            while read < 60:
                read += len(consumer.consume(10, 1))

    def test_ordinary_days_raise_no_alarm(self):
        self.groups = {"billing": {}, "shipping": {"group_protocol": "consumer"}}
        with Stage(3) as self.stage:
            self.stage.lnc("topic", "create", "orders", "--partitions", "6")
            self.stage.lnc("topic", "create", "prices", "--partitions", "3")
            wait_for(self.warnings, equals=[], seconds=300, every=1)
            self.stage.keep_writing("orders")
            self.stage.keep_writing("prices", "pricer")
            self.stage.keep_reading("search", "prices", auto_commit_interval_ms=25_000)
            self.members = {group: [self.start_consumer(group, **settings) for _ in range(3)]
                            for group, settings in self.groups.items()}
            for start in harmless.SITUATIONS:
                start(self.stage)
            self.watch(STEADY_SECONDS, "with steady clients")
            for step in (self.restart_nodes, self.balance, self.deploy_consumers, self.run_batch_job):
                step()
                time.sleep(GRACE_SECONDS)
                self.watch(min(WATCH_SECONDS, STEADY_SECONDS), f"after {step.__name__}")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bindir")
    parser.add_argument("--minutes", type=float, default=60, help="how long the clients are steady")
    given = parser.parse_args()
    if given.minutes <= 0:
        parser.error("--minutes must be above 0")
    STEADY_SECONDS = 60 * given.minutes
    harness.main([given.bindir])
