"""Health as operators and monitoring see it: exit codes of `lnc cluster health`, the same from every
node, in metrics and in the status; and whether a node may be stopped."""

import json
import re

from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for

HEALTHY, DEGRADED, USAGE, NO_ANSWER = 0, 1, 2, 5


def kinds(outcome):
    """Of what is degraded, as `--json` tells it."""
    return {each["kind"] for each in json.loads(outcome.text)["findings"] if each["degraded"]}


class OneNode(harness.Test):
    def test_it_is_healthy_and_may_be_stopped(self):
        with harness.Broker() as broker:
            self.assertEqual(broker.lnc("topic", "create", "t").code, 0)
            self.assertEqual(broker.lnc("cluster", "health").text, "healthy: 1 node\n")
            number = str(json.loads(broker.lnc("--json", "cluster", "status").text)["node_id"])
            may = broker.lnc("cluster", "health", "--stop", number)
            self.assertEqual(may.code, HEALTHY, may)
            self.assertIn("unavailable while the only node is stopped: all topics", may.text)
            self.assertEqual(broker.lnc("cluster", "health", "--stop", "77").code, USAGE)
            server = broker.address()
        gone = harness.lnc("cluster", "health", "--timeout", "1s", server="%s:%d" % server)
        self.assertEqual((gone.code, gone.text), (NO_ANSWER, ""))


class ThreeNodes(clusters.Test):
    @classmethod
    def setUpClass(cls):
        cls.cluster = clusters.Cluster(3).start()

    @classmethod
    def tearDownClass(cls):
        cls.cluster.kill()

    def setUp(self):
        self.lnc("topic", "create", "t", code=None)
        self.lnc("produce", "-t", "t", stdin=b"a\n" * 10)
        self.wait_health(HEALTHY)

    def health(self, *words):
        """From each running node, since the answer must not depend on who is asked."""
        return [node.lnc("cluster", "health", *words) for node in self.cluster.running()]

    def wait_health(self, code, *words, says="", seconds=60):
        """Until all nodes answer so: reports take a second."""
        return wait_for(lambda: self.health(*words),
                        lambda told: all(each.code == code and says in each.text for each in told),
                        seconds=harness.SLOWEST * seconds, every=0.2)

    def wait_shown(self, pattern, *words):
        wait_for(lambda: self.lnc(*words).text, lambda text: re.search(pattern, text),
                 what=f"lnc shows {pattern}", every=0.2)

    def test_each_node_may_be_stopped_and_has_a_version(self):
        for number in "123":
            self.wait_health(HEALTHY, "--stop", number, says=f"yes: node {number} may be stopped\n")
        nodes = self.lnc("--json", "cluster", "nodes").json_lines()
        self.assertEqual(len({(node["version"], node.get("commit")) for node in nodes}), 1, nodes)
        version = nodes[0]["version"]
        self.assertRegex(self.lnc("cluster", "nodes").text, rf"(?m)VERSION\n1 .* {re.escape(version)}( |$)")
        self.assertEqual(self.cluster[1].metrics().value("lance_build_info", version=version), 1)

    def test_a_dead_node_is_told_everywhere_and_keeps_the_others(self):
        self.cluster.kill([3])
        status = self.lnc("cluster", "status").text  # in the middle of the failover
        self.assertNotIn("--lost", status)
        self.wait_health(DEGRADED, says="offline: node 3")
        self.assertIn("node_offline", kinds(self.lnc("--json", "cluster", "health", code=DEGRADED)))
        self.assertNotIn("all well", self.lnc("cluster", "status").text)
        # The count needs a report of the topic's leader, which may come later after an election.
        self.wait_shown(r"(?m)^t .* 2 of 3 ", "topic", "list")
        self.wait_shown(r"(?m)^replicas +2 of 3$", "topic", "describe", "t")
        for number in "12":
            told = self.wait_health(DEGRADED, "--stop", number, says="node 3 is offline")
            self.assertIn(f"no: node {number} must not be stopped now\n", told[0].text)
        self.wait_health(HEALTHY, "--stop", "3", says="is offline already")
        wait_for(lambda: [node.metrics().value("lance_health_findings", kind="node_offline")
                          for node in self.cluster.running()], lambda counts: 1 in counts)
        for node in self.cluster.running():  # they serve all the same
            self.assertEqual(node.http("/health/ready")[0], 200)
        self.cluster.start([3])
        self.wait_health(HEALTHY)
        self.wait_health(HEALTHY, "--stop", "1")

    def test_a_topic_with_one_replica_is_healthy_and_told_before_a_stop(self):
        self.lnc("topic", "create", "single", "--replicas", "1")
        row = self.wait_row("single", lambda row: row["voters"])
        self.wait_health(HEALTHY)
        self.wait_health(HEALTHY, "--stop", str(row["voters"][0]), says="is stopped: single, which")
        self.lnc("topic", "delete", "single", "--yes")

    def test_a_full_disk_of_another_node_is_a_reason(self):
        node = self.cluster[2]
        before, node.more = node.more, node.more + "warn = 0.0001\nstop_writes = 0.0002\n"
        node.configure(alone=False)
        self.cluster.restart([2])
        self.wait_health(DEGRADED, says="disk full: node 2 is read-only")
        self.wait_health(DEGRADED, "--stop", "1", says="node 2 is out of disk space")
        node.more = before
        node.configure(alone=False)
        self.cluster.restart([2])
        self.wait_health(HEALTHY)


class WaitingNode(clusters.Test):
    """The others run, and do not know it."""

    def test_its_status_has_the_command_that_lets_it_in(self):
        self.cluster = clusters.Cluster(2, grows=True)
        self.addCleanup(self.cluster.kill)
        self.cluster.start([1])
        node = self.cluster[2].launch()

        def ask(*words):
            return harness.lnc("cluster", *words, server=node.server)

        wait_for(lambda: ask("status").text, lambda text: "belongs to no cluster yet" in text,
                 every=0.2)
        told = ask("health")
        self.assertEqual(told.code, DEGRADED, told)
        command = re.search(r"lnc (cluster add 2 \S+) --server", told.text)[1]
        self.assertEqual(self.cluster[1].lnc(*command.split()).code, 0)
        node.wait_ready(60)
        wait_for(lambda: ask("health"), lambda outcome: outcome.code == HEALTHY, seconds=300,
                 every=0.2)


if __name__ == "__main__":
    harness.main()
