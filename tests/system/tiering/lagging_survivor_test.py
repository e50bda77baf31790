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
        move(site, "orders", "2")
        move(site, "orders", "2", "--lost", 3)
        self.assertEqual(site.write("orders", [b"new"]), 30)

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
        orders, trimmed, idle = (TieredTopic(site, name).create({}, "--replicas", 3)
                                 for name in ("orders", "trimmed", "idle"))
        stop_with_first_records(site, 3, orders, trimmed, idle)
        add_objects(2, orders, trimmed, TieredTopic(site, "later").create({}, "--replicas", 2))
        site.trim("trimmed", 15)
        trimmed.forget(15)
        self.wait_log_start(trimmed, 15)
        site.kill()

        def new_cluster(*flags, env=node.env):
            outcome = harness.run(node.binary, "new-cluster", "--data-dir", node.data_dir, *flags, env=env,
                                  timeout=HANG_SECONDS)
            self.assertEqual(outcome.code, 0, outcome)
            return outcome.text

        self.assertRegex(new_cluster(env={}), "the bucket was not read.*--config")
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
        for topic in (orders, trimmed, idle):
            topic.at(site).verify().write().verify()


if __name__ == "__main__":
    harness.main()
