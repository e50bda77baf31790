"""Records that a consumer group passes over are listed, and health warns before retention does it.

    gaps_test.py <bindir> [TestClass[.test_name] ...]"""

import json
import shlex
import struct

from tests.kafka import raw
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for

# A forecast needs 10 s of lag, a trend of 14 s, and a few looks of 5 s.
SECONDS = harness.SLOWEST * 40
QUICK = "[retention]\ninterval_s = 1\ngrace_s = 0\n"
DEFAULT_LIMIT = "max_bytes = 4194304\n"
DELETE_RECORDS = 21


class GapsTest(harness.Test):
    def lnc(self, *words, **options):
        told = harness.lnc(*words, server=self.servers(), **options)
        self.assertEqual(told.code, 0, told)
        return told

    def begin(self):
        """The group `billing` stands at record 10 of 100."""
        self.lnc("topic", "create", "orders")
        self.lnc("produce", "-t", "orders", stdin=b"a\n" * 100)
        self.lnc("group", "reset", "billing", "-t", "orders", "--to", "record:10", "--create")

    def gaps(self, group="billing"):
        told = harness.lnc("--json", "group", "describe", group, server=self.servers())
        if told.code != 0:
            return None
        return sorted((each["first_record"], each["end_record"], each["cause"])
                      for each in told.json_lines()[0].get("gaps", []))

    def problems(self, kind):
        """Returns None unless the cluster is healthy."""
        told = harness.lnc("--json", "cluster", "health", server=self.servers())
        if told.code != 0:
            return None
        return [each for each in json.loads(told.text)["problems"] if each["kind"] == kind]

    def await_problem(self, kind):
        return wait_for(lambda: self.problems(kind), what=f"health has {kind}", seconds=SECONDS,
                        every=1)[0]


class OneNode(GapsTest):
    def setUp(self):
        self.broker = harness.Broker(config=harness.SMALL_SEGMENTS + QUICK + DEFAULT_LIMIT,
                                     env={"LANCE_DISK_WARN": "0.98",
                                          "LANCE_DISK_STOP_WRITES": "0.99"}).start()
        self.addCleanup(self.broker.kill)
        self.begin()

    def servers(self):
        return self.broker.ready["lwp"]

    def test_each_cause_is_listed_and_survives_a_kill(self):
        self.lnc("group", "reset", "billing", "-t", "orders", "--to", "record:20")
        self.assertEqual(self.gaps(), [(10, 20, "reset")])
        self.assertIn("reset or skip of anonymous", self.lnc("group", "describe", "billing").text)

        deleted = raw.ask(self.broker.address(), DELETE_RECORDS, 1,
                          raw.one_partition("orders", "q", 30) + struct.pack(">i", 60_000))
        deleted.take("i")
        self.assertEqual(deleted.one_partition("iqh"), (0, 30, 0))
        expected = [(10, 20, "reset"), (20, 30, "delete_records")]
        wait_for(self.gaps, equals=expected, seconds=SECONDS, every=1)
        self.assertIn("up to 10 records", self.await_problem("group_missed_records")["cause"])
        self.assert_logged("event=group_records_missed group=billing records=10", self.broker)

        self.lnc("topic", "set", "orders", "--max-age", "1s")
        expected.append((30, 100, "retention"))
        wait_for(self.gaps, equals=expected, seconds=SECONDS, every=1)
        self.broker.kill()
        self.broker.start()
        wait_for(self.gaps, equals=expected, seconds=SECONDS, every=1)
        wait_for(lambda: self.broker.http("/metrics/groups", name="metrics")[2],
                 lambda page: 'lance_consumer_group_missed_records{group="billing"} 90\n' in page,
                 seconds=SECONDS, every=1)
        wait_for(lambda: json.loads(self.broker.http("/api/group?name=billing")[2]),
                 lambda group: group.get("missed_records") == 90, seconds=SECONDS, every=1)

    def test_health_warns_before_retention_overtakes_and_its_command_helps(self):
        # The backlog grows by a little with each look, and stays far below the node's limit.
        self.lnc("topic", "set", "orders", "--keep-for", "audit")
        self.lnc("produce", "-t", "orders", stdin=(b"x" * 1023 + b"\n") * 2200)

        def grows():
            self.lnc("produce", "-t", "orders", stdin=b"x" * 1023 + b"\n")
            return self.problems("group_near_retention")

        wait_for(grows, seconds=SECONDS, every=1)
        self.assertEqual(self.gaps(), [])
        wait_for(lambda: '"group_near_retention"' in self.broker.http("/api/group?name=billing")[2],
                 seconds=SECONDS, every=1)
        command = self.await_problem("group_near_retention")["commands"][0]["command"]
        self.assertIn("--keep-for audit --keep-for billing", command)
        self.lnc(*shlex.split(command)[1:])
        wait_for(grows, equals=[], seconds=SECONDS, every=1)


class ThreeNodes(GapsTest):
    def servers(self):
        return self.cluster.servers

    def test_the_next_coordinator_has_the_gaps(self):
        self.cluster = clusters.Cluster()
        self.addCleanup(self.cluster.kill)
        self.cluster.start()
        self.begin()
        self.lnc("group", "reset", "billing", "-t", "orders", "--to", "record:20")
        group = self.lnc("--json", "group", "describe", "billing").json_lines()[0]
        self.cluster[group["coordinator"]].kill()
        wait_for(self.gaps, equals=[(10, 20, "reset")], seconds=SECONDS, every=1)


if __name__ == "__main__":
    harness.main()
