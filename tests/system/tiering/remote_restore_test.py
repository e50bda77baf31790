"""A cluster returns from its bucket alone, and only one cluster at a time changes that bucket.

    remote_restore_test.py <bindir> [TestClass[.test_name] ...]"""

import contextlib
import json
import os
import shutil
import time

from tests.kafka import raw_line
from tests.kafka.mirror_sites import HANG_SECONDS, PATIENCE
from tests.system.lib import harness, s3_proxy, s3_server
from tests.system.lib.keyed_topic import EAGER, table_of
from tests.system.lib.tiered_sites import TIERED, TieredSite, TieredTopic, add_objects
from tests.system.lib.waiting import wait_for

READS = {"GET", "HEAD", "LIST"}
ANN_READS = raw_line.acl("ann", "Read", raw_line.TOPIC, "orders")


class Clusters(harness.Test):
    """Each cluster reaches the store through a proxy of its own, which is its member `proxy`."""

    def setUp(self):
        self.store = self.enterContext(s3_server.Server())

    def new_site(self, nodes=1, copy_all=True, **options):
        proxy = self.enterContext(s3_proxy.Proxy(self.store))
        site = TieredSite(self.store.section(via=proxy, copy_all=copy_all, segment_s=2), nodes, **options)
        self.addCleanup(site.kill)
        site.proxy = proxy
        return site

    def restore(self, site):
        """Returns the report, with the partitions by name and number."""
        outcome = site.restore("--yes", "--json")
        self.assertEqual(outcome.code, 0, outcome)
        report = json.loads(outcome.text)
        return report | {"partitions": {(each["topic"], each["partition"]): each
                                        for each in report["partitions"]}}

    def assert_only_reads(self, site, topic):
        """The cluster gets a closed segment, and then runs for three further intervals."""
        first, closed = len(site.proxy.requests), topic.local_bytes(1)
        topic.write()
        wait_for(lambda: topic.local_bytes(1), lambda size: size > closed, what="the segment ends",
                 seconds=HANG_SECONDS)
        reads = site.proxy.count("GET", "owner") + 3
        wait_for(lambda: site.proxy.count("GET", "owner"), lambda count: count >= reads,
                 what="the node reads the owner", seconds=HANG_SECONDS)
        self.assertEqual([each for each in site.proxy.requests[first:] if each.verb not in READS], [])
        self.assertGreater(topic.local_bytes(1), closed)


class Restore(Clusters):
    def fill(self, old):
        """The bucket gets the records 15 to 29 of `orders`, and `holey` loses its records 10 to 19."""
        orders = TieredTopic(old, "orders").create(TIERED | {"max.message.bytes": 90_000}, "--partitions", 2)
        holey, dropped = (TieredTopic(old, name).create() for name in ("holey", "dropped"))
        plain = TieredTopic(old, "plain").create({})
        TieredTopic(old, "prices").create(EAGER, "--compact")
        orders.write(partition=1)
        aborted = old.producer("aborted")
        self.assertEqual((aborted.send("orders", [b"no"], 1), aborted.abort()), (0, 0))
        old.write("prices", [b"1", b"1", b"2", b"1", None], keys=[b"a", b"b", b"a", b"c", b"c"])
        add_objects(3, orders, holey, dropped, plain)
        wait_for(lambda: any("/compacted/" in key for key in self.store.objects()),
                 what="a compacted part is stored", seconds=HANG_SECONDS, every=0.2)
        old.write("prices", [b"1"], keys=[b"d"])
        orders.wait_uploaded(1)

        old.lnc("user", "set", "ann", "--from", old.save("password", "her password"))
        old.grant(ANN_READS)
        old.commit("billing", "orders", 20, "a note")
        first = next(iter(self.store.objects(orders.folder())))
        old.trim("orders", 15)
        orders.forget(15)
        wait_for(lambda: first not in self.store.objects(), what="the first object goes",
                 seconds=HANG_SECONDS, every=0.2)
        holey.wait_freed()
        self.store.delete(next(key for key in self.store.objects(holey.folder())
                               if b"holey 15 " in self.store.get(key)))
        holey.written[0][10:20] = []
        return orders, holey, plain, dropped

    def assert_has_all(self, site, topics, offset_ahead):
        orders, holey, plain = topics
        for topic, partition in ((orders, 0), (orders, 1), (plain, 0)):
            topic.verify(partition)
        holey.require(site.records("holey"))
        self.assertEqual(table_of(site.records("prices")), {b"a": b"2", b"b": b"1", b"d": b"1"})
        self.assertEqual(site.position("billing", "orders"), (20, "a note"))
        self.assertEqual(site.position("ahead", "orders")[0], offset_ahead)
        self.assertIn("90000", site.lnc("topic", "describe", "orders").text)
        self.assertIn(ANN_READS, site.acls())
        with contextlib.closing(raw_line.Line(site.cluster[1].client_address)) as line:
            self.assertTrue(line.log_in("ann", "her password"))

    def test_drill_adoption_growth_and_a_second_restore(self):
        store, began_ms = self.store, time.time_ns() // 1_000_000
        old, new = self.new_site(secure=True), self.new_site(3, secure=True, grows=True)
        self.assertIn("has no state of a cluster", new.restore().errors)
        *old_topics, dropped = self.fill(old.start())
        old.wait_state_stored()
        wait_for(lambda: [each["end_record"]
                          for each in json.loads(new.restore("--json").text)["partitions"]
                          if each["topic"] == "prices"],
                 equals=[6], seconds=HANG_SECONDS, every=0.2)
        topics = orders, _, _ = [each.at(new) for each in old_topics]

        # The bucket gets a committed offset and an open transaction, but not their records.
        old.proxy.refuse(only=lambda each: each.verb == "PUT" and each.key.startswith("logs/"))
        old_topics[0].write()
        old.commit("ahead", "orders", 38)
        self.assertEqual(old.producer("open").send("orders", [b"open"], 1), 0)
        old.wait_state_stored()
        shown = new.restore()
        self.assertRegex(shown.text, r"(?s)orders/0 +15 +29 .*holey/0: gap: the offsets 10 to 19 ")
        self.assertFalse(os.path.exists(new.cluster[1].data_dir))
        report = self.restore(new)
        first = report["partitions"]["orders", 0]
        self.assertEqual([first[each] for each in ("first_record", "last_offset", "gaps", "moved_offsets")],
                         [15, 29, [], 1])
        self.assertLessEqual(began_ms, first["newest_ms"])
        self.assertEqual(report["partitions"]["holey", 0]["gaps"], [{"first_record": 10, "end_record": 20}])
        # A group that is newer than the checkpoint may have read the deleted records.
        for warning in report["warnings"]:
            self.assertRegex(warning, "'(ahead|billing)' cannot repeat .* up to 15 records")
        self.assertEqual(report["open_transactions"], 1)
        self.assertIn("is not empty", new.restore("--yes").errors)
        old.proxy.heal()

        # A drill only reads, whatever happens in it.
        new.start([1]).wait_standing("restored")
        self.assert_has_all(new, topics, 30)
        folder = dropped.folder()
        new.lnc("topic", "delete", "dropped", "--yes")
        orders.values(100)  # The two histories differ from here on.
        self.assert_only_reads(new, orders)
        self.assertEqual({each.verb for each in new.proxy.requests} - READS, set())
        late = TieredTopic(old, "late").create().write().wait_uploaded().folder()
        old_topics[0].write().wait_freed()  # No offload may be under way when its size is compared.
        dropped.wait_freed().verify()

        # After the adoption the old cluster only reads. The new one keeps what it does not know.
        self.assertEqual(new.problem("remote_read_only")["commands"][0]["command"], report["adopt_command"])
        new.paste(report["adopt_command"] + " --yes")
        old.wait_standing("foreign")
        self.assert_only_reads(old, old_topics[0])
        old_topics[0].verify()
        old.kill()
        wait_for(lambda: store.objects(folder), equals={}, seconds=HANG_SECONDS, every=0.2)
        kept = new.problem("remote_folders_kept")
        self.assertNotEqual(TieredTopic(new, "later").create().folder(), late)
        self.assertTrue(store.objects(late))
        # Health cannot know whether the objects are needed, so only its text names the deletion.
        self.assertEqual([each["command"] for each in kept["commands"]], ["lnc remote status"])
        self.assertIn("lnc remote give-up", kept["remedy"])
        new.paste("lnc remote give-up --yes")
        wait_for(lambda: store.objects(late), equals={}, seconds=HANG_SECONDS, every=0.2)
        new.wait_problem("remote_folders_kept", present=False)

        orders.wait_freed()
        for number in (2, 3):
            new.cluster.add(number, env=new.environment)
        new.lnc("topic", "set", "--all", "--replicas", 3, "--mode", "L2", *PATIENCE)
        new.cluster.wait_whole(prefix=("env", *map("=".join, new.environment.items())))
        for topic in topics:
            new.lead(topic.name, 3)
        orders.write(3).wait_uploaded()
        new.commit("ahead", "orders", 41)
        self.assert_has_all(new, topics, 41)
        new.wait_state_stored()
        new.kill()

        # The bucket has two histories of `orders`, and the longer one is dead.
        last = self.new_site(secure=True)
        report = self.restore(last)
        self.assertEqual(report["partitions"]["orders", 0]["last_offset"], 42)
        self.assertEqual({name for name, _ in report["partitions"]},
                         {"orders", "holey", "plain", "prices", "later"})
        self.assert_has_all(last.start(), [each.at(last) for each in topics], 41)


class Copies(Clusters):
    def test_a_copied_directory_only_reads_until_it_adopts(self):
        original, copy = self.new_site(), self.new_site()
        topic = TieredTopic(original.start(), "orders").create().write().wait_freed()
        self.assertEqual(original.cluster.stop(), {1: 0})
        shutil.copytree(original.cluster[1].data_dir, copy.cluster[1].data_dir)
        original.disconnect()
        original.start().wait_standing("owner")

        copied = topic.at(copy)
        copy.start().wait_standing("copied")
        copy.restart().wait_standing("copied")
        copied.verify()
        copy.trim("orders", 10)
        copied.forget(10)
        self.assert_only_reads(copy, copied)
        self.assertEqual({each.verb for each in copy.proxy.requests} - READS, set())
        topic.verify()

        self.assertIn("--yes", copy.refused("remote", "adopt"))
        copy.lnc("remote", "adopt", "--yes")
        copied.wait_freed().verify()
        original.wait_standing("foreign")
        self.assert_only_reads(original, topic)

    def test_a_second_cluster_does_not_take_the_bucket(self):
        first, second = self.new_site(), self.new_site()
        topic = TieredTopic(first.start(), "orders").create().write().wait_freed()
        second.start().wait_standing("foreign")
        self.assert_only_reads(second, TieredTopic(second, "orders").create())
        second.lnc("topic", "delete", "orders", "--yes")
        self.assert_only_reads(second, TieredTopic(second, "other").create())
        self.assertEqual({each.verb for each in second.proxy.requests} - READS, set())
        topic.verify()


class Losses(Clusters):
    def test_an_only_replica_that_is_lost_returns_from_the_bucket(self):
        site = self.new_site(3).start()
        cluster = site.cluster
        topic = TieredTopic(site, "orders").create(TIERED, "--replicas", 1, "--mode", "L1")
        add_objects(2, topic)
        site.wait_state_stored()
        (node,) = (each for each in cluster if each.client_address == site.committed.find_leader("orders")[1])
        cluster.kill([node.number])
        cluster.wipe(node.number)
        site.start([node.number])
        self.assert_logged("event=lost_log_restored", *cluster)
        topic.verify().write().set({}, "--replicas", 3).wait_freed()
        site.lead("orders", node.number % 3 + 1)
        topic.verify()

    def test_a_survivor_that_ends_in_front_of_the_start_keeps_its_new_records(self):
        site = self.new_site(5, env={"LANCE_CLUSTER_ELECTION_MS": "3000"}).start()
        cluster = site.cluster
        moved, renewed = topics = [TieredTopic(site, name).create(TIERED, "--replicas", 3)
                                   for name in ("moved", "renewed")]
        for topic in topics:
            site.lnc("cluster", "move", f"{topic.name}/0", "2,3,4", "--wait")
            topic.write()
        cluster[3].stop()
        site.disconnect()
        for topic in topics:
            for _ in range(20):
                topic.write(1)
            topic.wait_uploaded().forget(30)
        # A later object may stay, which has only the control batch of the deletion.
        with_records = set(self.store.objects("logs/"))
        for topic in topics:
            site.lnc("topic", "delete-records", topic.name, "--partition", 0, "--before", 30, "--yes")
        wait_for(lambda: with_records & set(self.store.objects("logs/")), equals=set(),
                 seconds=HANG_SECONDS, every=0.2)
        renewed.write().wait_uploaded()
        cluster.kill([2, 4])
        cluster[3].launch()
        site.disconnect()

        wait_for(
            lambda: site.lnc("cluster", "move", "moved/0", "3", "--lost", "2,4", code=None).code,
            equals=0, what="the loss is declared", seconds=HANG_SECONDS, every=0.2)
        moved.at(site).write().wait_freed(3).verify()
        self.assertEqual(site.end("moved"), 40)

        cluster.kill()
        outcome = harness.run(cluster[3].binary, "new-cluster", "--data-dir", cluster[3].data_dir, "--yes")
        self.assertEqual(outcome.code, 0, outcome)
        cluster[3].start()
        site.disconnect()
        renewed.at(site).verify().write().verify()
        self.assertEqual(site.end("renewed"), 50)

    def test_a_repair_takes_the_rows_of_a_lost_list_from_a_restore(self):
        site, scratch = self.new_site(), self.new_site()
        topic = TieredTopic(site.start(), "orders").create()
        add_objects(2, topic)
        topic.wait_freed()
        site.wait_state_stored()
        node = site.cluster[1]
        own, restored = (os.path.join(each.cluster[1].data_dir, "segments", "orders", "0", "remote")
                         for each in (site, scratch))

        def repair(*flags):
            node.stop()
            outcome = site.lnc("segment", "repair", own, *flags)
            node.start()
            site.disconnect()
            return outcome

        os.remove(os.path.join(own, "list"))
        self.assertIn("--from", repair().errors)
        add_objects(1, topic)
        self.assertEqual(site.records("orders")[0][0], 20)
        site.wait_state_stored()
        self.restore(scratch)
        self.assertIn("begins with record 0", repair("--from", restored).text)
        topic.verify()

    def test_an_interrupted_restore_starts_no_node_and_is_repeated(self):
        """The operator has also forgotten `copy_all`, which must not cost the records of `plain`."""
        old, new = self.new_site(), self.new_site(copy_all=False)
        topic = TieredTopic(old.start(), "orders").create().write()
        plain = TieredTopic(old, "plain").create({}).write().wait_uploaded()
        topic.wait_uploaded()
        old.wait_state_stored()
        old.kill()
        new.proxy.refuse(403, "AccessDenied", lambda each: each.verb == "GET" and each.key.startswith("logs/"))
        self.assertIn("AccessDenied", new.restore("--yes").errors)
        with self.assertRaisesRegex(harness.StartFailed, "--from-bucket"):
            new.start()
        new.proxy.heal()
        report = self.restore(new)
        self.assertIn("lacks remote.copy_all", report["warnings"][0])
        topic.at(new.start()).verify()
        new.paste(report["adopt_command"] + " --yes")
        new.wait_standing("owner")
        plain.at(new).write().verify()


if __name__ == "__main__":
    harness.main()
