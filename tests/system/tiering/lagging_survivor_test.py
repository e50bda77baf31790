"""A replica that survives a loss with fewer records than the bucket does not continue its partition.

    lagging_survivor_test.py <bindir> [TestClass[.test_name] ...]"""

import json
import pathlib

from tests.kafka.mirror_sites import HANG_SECONDS
from tests.system.lib import harness
from tests.system.lib.tiered_sites import TIERED, TieredSite, TieredTopic, add_objects
from tests.system.lib.waiting import wait_for
from tests.system.tiering.lost_uploads_test import QUICK_ELECTIONS, Bucket


def placed_topic(site, name, settings, nodes):
    topic = TieredTopic(site, name).create(settings, "--replicas", len(nodes.split(",")))
    site.lnc("cluster", "move", f"{name}/0", nodes, "--wait")
    return topic


def move(site, name, nodes, *flags):
    wait_for(lambda: site.lnc("cluster", "move", f"{name}/0", nodes, *flags, code=None),
             lambda outcome: outcome.code == 0, seconds=HANG_SECONDS, every=0.2)


def stop_with_first_records(site, number, *topics):
    """Stops the node as soon as it has the first records of these topics."""
    for topic in topics:
        site.lead(topic.write().name, number)
    site.cluster[number].stop()
    site.disconnect()


class DeclaredLoss(Bucket):
    def test_the_only_replica_was_moved_from_its_dead_node(self):
        site = self.new_site(3).start()
        topic = placed_topic(site, "orders", TIERED, "3")
        add_objects(2, topic)
        self.wait_uploaded_end(topic, 20)
        site.cluster.kill([3])
        site.disconnect()
        move(site, "orders", "1")
        move(site, "orders", "1", "--lost", 3)
        topic.at(site).verify().write().verify()
        site.problem("partition_lost")

    def test_without_a_bucket_no_group_skips_new_records(self):
        site = TieredSite("", 3, QUICK_ELECTIONS)
        self.addCleanup(site.kill)
        placed_topic(site.start(), "orders", {}, "3").write(30)
        site.commit("billing", "orders", 30)
        site.cluster.kill([3])
        site.disconnect()
        move(site, "orders", "2", "--lost", 3)
        self.assertEqual(site.write("orders", [b"new"]), 30)

    def test_a_group_that_has_committed_lost_records_is_rewound(self):
        site = TieredSite("", 5, QUICK_ELECTIONS)
        self.addCleanup(site.kill)
        topic = placed_topic(site.start(), "orders", {}, "2,3,4")
        stop_with_first_records(site, 3, topic)
        for number in (2, 4, 2):  # The survivor misses these terms.
            site.lead("orders", number)
        topic.write(20)
        site.commit("current", "orders", 30)
        site.commit("lagging", "orders", 5)
        epoch = site.describe("orders")[2]
        site.cluster.kill([2, 4])
        site.cluster[3].launch()
        site.disconnect()
        move(site, "orders", "3", "--lost", "2,4")
        self.assertEqual(site.write("orders", topic.values(40)), 10)
        wait_for(lambda: [site.position(each, "orders")[0] for each in ("current", "lagging")], equals=[10, 5])
        wait_for(lambda: site.describe("orders")[2], epoch.__lt__, what="the leader epoch has risen")

    def test_a_lagging_voter_is_quarantined_once_the_bucket_is_readable(self):
        site = self.new_site(5).start()
        topic = placed_topic(site, "orders", {}, "2,3,4")
        stop_with_first_records(site, 3, topic)
        add_objects(2, topic)
        self.wait_uploaded_end(topic, 30)
        site.cluster.kill([2, 4])
        away = self.bucket.rename(self.bucket.with_name("away"))
        self.bucket.mkdir()
        node = site.cluster[3]
        node.launch()
        site.disconnect()
        move(site, "orders", "3,1,5", "--lost", "2,4")
        self.assert_logged("the bucket has more records than this replica", node)
        quarantine = pathlib.Path(node.data_dir, "quarantine")
        self.assertFalse(list(quarantine.rglob("*.lnc")))
        self.bucket.rename(self.bucket.with_name("empty"))
        away.rename(self.bucket)
        topic = topic.at(site).verify().write()
        site.lead("orders", 5)
        topic.verify()
        self.assertTrue(list(quarantine.rglob("*.lnc")))


class NewCluster(Bucket):
    def test_partitions_that_lag_are_restored(self):
        site = self.new_site(3).start()
        node = site.cluster[3]
        orders, trimmed, idle, emptied = (TieredTopic(site, name).create({}, "--replicas", 3)
                                          for name in ("orders", "trimmed", "idle", "emptied"))
        stop_with_first_records(site, 3, orders, trimmed, idle, emptied)
        add_objects(2, orders, trimmed, TieredTopic(site, "later").create({}, "--replicas", 2))
        orders.set({}, "--max-age", "365d")
        for topic, start in ((trimmed, 15), (emptied, 10)):
            site.trim(topic.name, start)
            topic.forget(start)
            self.wait_log_start(topic, start)
        site.kill()

        def new_cluster(*flags, env=node.env, code=0):
            outcome = harness.run(node.binary, "new-cluster", "--data-dir", node.data_dir, *flags, env=env,
                                  timeout=HANG_SECONDS)
            self.assertEqual(outcome.code, code, outcome)
            return outcome.errors if code else outcome.text

        self.assertRegex(new_cluster(env={}), "the bucket was not read.*--config")
        wrong = node.env | {"LANCE_REMOTE_URL": f"file://{harness.temp_dir()}"}
        self.assertIn("add --skip-unreadable", new_cluster("--yes", env=wrong, code=1))
        self.assertIn("orders/0: end offset 30, and 10 on this node", new_cluster())
        report = json.loads(new_cluster("--json", "--yes"))
        self.assertEqual([each["partition"] for each in report["lagging_partitions"]], ["orders/0", "trimmed/0"])
        self.assertEqual(report["unknown_partitions"], ["later/0"])

        # The partitions wait at a wrong prefix, whose adoption would cut them off from their records.
        away = self.bucket.rename(self.bucket.with_name("away"))
        self.bucket.mkdir()
        node.start()
        self.assertIn("/0 may have remote segments", site.refused("remote", "adopt", "--yes"))
        node.stop()
        node.env["LANCE_REMOTE_URL"] = f"file://{away}"
        node.start()
        for topic in (orders, trimmed, idle, emptied):
            topic.at(site).verify().write().verify()
        self.assertIn(str(365 * 86_400), site.lnc("--json", "topic", "describe", "orders").text)


if __name__ == "__main__":
    harness.main()
