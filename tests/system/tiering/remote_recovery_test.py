"""What consumer groups and operators do after a loss: rewinds, lost partitions, and adoptions.

    remote_recovery_test.py <bindir> [TestClass[.test_name] ...]"""

import json
import time

from tests.kafka import tools
from tests.kafka.mirror_sites import HANG_SECONDS
from tests.system.lib import harness, s3_proxy, s3_server
from tests.system.lib.tiered_sites import TIERED, TieredSite, TieredTopic, add_objects
from tests.system.lib.waiting import wait_for


class Sites(harness.Test):
    def setUp(self):
        self.store = self.enterContext(s3_server.Server())
        self.proxy = self.enterContext(s3_proxy.Proxy(self.store))

    def new_site(self, nodes=1, has_bucket=True):
        site = TieredSite(self.store.section(via=self.proxy) if has_bucket else "", nodes)
        self.addCleanup(site.kill)
        return site

    def restore(self, site, *flags):
        outcome = site.restore("--json", *flags)
        self.assertEqual(outcome.code, 0, outcome)
        return json.loads(outcome.text)


class Rewinds(Sites):
    def test_a_lagging_job_repeats_the_input_whose_results_are_lost(self):
        old, new = self.new_site().start(), self.new_site()
        orders, invoices = (TieredTopic(old, name).create() for name in ("orders", "invoices"))
        TieredTopic(old, "plain").create({}).write()
        orders.write(30).wait_uploaded()
        invoices.write(10).wait_uploaded()
        groups = ("billing", "done", "export", "replay", "reset")
        for group in groups:
            old.commit(group, "orders", 10)
        old.wait_state_stored()
        idle_ms = time.time_ns() // 1_000_000
        # Two rounds of checkpoints pass, although no partition gets a record.
        for _ in range(2):
            idle_ms = wait_for(lambda: self.restore(new)["complete_ms"], idle_ms.__lt__,
                               seconds=HANG_SECONDS, every=0.5)
        self.proxy.refuse(only=lambda each: each.verb == "PUT" and each.key.startswith("logs/"))
        invoices.write(20)
        for group in ("billing", "export", "reset"):
            old.commit(group, "orders", 30)
        for offset in (0, 10):  # This group catches up before the next checkpoint.
            old.commit("replay", "orders", offset)
        old.wait_state_stored()
        old.kill()
        self.proxy.heal()

        self.assertIn("no consumer group 'biling'", new.restore("--rewind", "biling").errors)
        self.assertRegex(new.restore("--rewind", "billing").text, r"(?s)rewind +20 +billing.*repeats that input")
        report = self.restore(new, "--yes")
        self.assertEqual(report["empty_topics"], ["plain"])
        self.assertEqual([(each["group"], each["records"]) for each in report["later_groups"]],
                         [("billing", 20), ("export", 20), ("replay", 10), ("reset", 20)])
        shown = new.paste(new.start().problem("restore_offsets_ahead")["commands"][0]["command"])
        self.assertIn("'billing' would repeat 20 records", shown.text)
        new.commit("reset", "orders", 5)
        self.assertIn("--yes", new.refused("remote", "rewind", "billing"))
        new.lnc("remote", "rewind", "billing", "replay", "reset", "--yes")
        self.assertIn("awaits no decision", new.refused("remote", "rewind", "billing", "--yes"))
        new.restart().problem("restore_offsets_ahead")
        new.lnc("remote", "keep-offsets", "--all", "--yes")
        new.wait_problem("restore_offsets_ahead", present=False)
        self.assertEqual([new.position(group, "orders")[0] for group in groups], [10, 10, 30, 0, 5])

    def test_keep_for_holds_the_input_of_an_undecided_rewind(self):
        old, new = self.new_site().start(), self.new_site()
        kept = TieredTopic(old, "kept").create(TIERED, "--keep-for", "job")
        # The expiry of this topic shows that retention knows the offsets of both groups.
        other = TieredTopic(old, "other").create(TIERED, "--keep-for", "later")
        add_objects(1, kept, other)
        TieredTopic(old, "results").create({"remote.storage.enable": "true"}).write()
        for name in ("kept", "other"):
            old.commit("job", name, 10)
        old.wait_state_stored()
        old.kill()
        self.restore(new, "--yes")
        new.start().commit("later", "other", 10)
        for topic in (kept, other):
            topic.at(new).set({}, "--max-age", "1s")
        wait_for(lambda: new.start_of("other"), equals=10, seconds=HANG_SECONDS)
        done = new.json("remote", "rewind", "job", "--yes")
        self.assertEqual((done["records"], done["deleted_records"]), (10, 10))
        kept.at(new).verify()


class Adoptions(Sites):
    def test_an_empty_cluster_is_sent_to_the_restore(self):
        old, empty, new = self.new_site().start(), self.new_site(), self.new_site()
        topic = TieredTopic(old, "orders").create().write().wait_freed()
        old.wait_state_stored()
        old.kill()
        problem = empty.start().problem("remote_read_only")
        self.assertIn("--from-bucket", problem["remedy"])
        self.assertNotIn("adopt", json.dumps(problem))
        self.assertIn("--from-bucket", empty.refused("remote", "adopt", "--yes"))
        empty.kill()
        self.restore(new, "--yes")
        topic.at(new.start()).verify()

        # An empty prefix lacks the remote segments.
        for key in self.store.objects():
            self.store.delete(key)
        self.assertIn("orders/0 has its records before offset 10", new.refused("remote", "adopt", "--yes"))
        new.lnc("topic", "delete-records", "orders", "--partition", 0, "--before", 10, "--yes")
        wait_for(lambda: new.lnc("remote", "adopt", "--yes", code=None), lambda told: told.code == 0,
                 seconds=HANG_SECONDS, every=0.5)
        new.wait_standing("owner")


class LostPartitions(Sites):
    def lose(self, site):
        """Two groups read `orders`, whose only replica is then lost."""
        site.commit("current", "orders", 30)
        site.commit("lagging", "orders", 15)
        leader = site.committed.find_leader("orders")[1]
        (number,) = (each.number for each in site.cluster if each.client_address == leader)
        site.cluster.kill([number])
        site.cluster.wipe(number)
        site.start([number])
        problem = site.problem("partition_lost")
        self.assertEqual(problem["partitions"], [{"topic": "orders", "partition": 0}])
        return problem

    def test_without_a_bucket_no_group_skips_new_records(self):
        site = self.new_site(3, has_bucket=False).start()
        TieredTopic(site, "orders").create({}, "--replicas", 1).write(30)
        self.lose(site)
        self.assertEqual(site.write("orders", [b"new"]), 30)
        self.assertEqual([site.position(each, "orders")[0] for each in ("current", "lagging")], [30, 30])

    def test_an_open_transaction_is_aborted(self):
        tools.use_python_clients()
        import confluent_kafka as kafka

        site = self.new_site(3, has_bucket=False).start()
        TieredTopic(site, "orders").create({}, "--replicas", 1).write(30)
        producer = kafka.Producer({"bootstrap.servers": site.servers, "log_level": 0,
                                   "transactional.id": "job", "transaction.timeout.ms": 600_000})
        producer.init_transactions(HANG_SECONDS)
        producer.begin_transaction()
        producer.produce("orders", b"lost")
        self.assertEqual(producer.flush(HANG_SECONDS), 0)
        self.lose(site)
        site.end("orders")
        with self.assertRaisesRegex(kafka.KafkaException, "(?i)fenced|epoch"):
            producer.commit_transaction(HANG_SECONDS)

    def test_running_clients_follow_the_new_leader(self):
        tools.use_python_clients()
        import confluent_kafka as kafka

        site = self.new_site(3, has_bucket=False).start()
        TieredTopic(site, "orders").create({}, "--replicas", 1).write(29)
        for number in (1, 2, 3):  # Each move raises the leader epoch.
            site.lnc("cluster", "move", "orders/0", number, "--wait")
        settings = {"bootstrap.servers": site.servers, "log_level": 0}
        producer = kafka.Producer(settings)
        consumer = kafka.Consumer(settings | {"group.id": "any", "enable.auto.commit": False,
                                              "auto.offset.reset": "error"})
        self.addCleanup(consumer.close)
        consumer.assign([kafka.TopicPartition("orders", 0, 29)])

        def pass_record(value):
            producer.produce("orders", value)
            self.assertEqual(producer.flush(HANG_SECONDS), 0)
            self.assertEqual(consumer.poll(HANG_SECONDS).value(), value)

        pass_record(b"before")
        self.lose(site)
        pass_record(b"after")

    def test_a_missing_object_is_awaited(self):
        site = self.new_site(3).start()
        topic = TieredTopic(site, "orders").create(TIERED, "--replicas", 1)
        add_objects(3, topic)
        topic.wait_offloaded()
        late = next(key for key in self.store.objects(topic.folder()) if b"orders 10 " in self.store.get(key))
        content = self.store.get(late)
        self.store.delete(late)
        self.lose(site)
        self.assert_logged("before offset 20 is missing", *site.cluster)
        self.store.put(late, content)
        topic.verify()

    def test_an_archived_object_waits_for_the_operator(self):
        site = self.new_site(3).start()
        topic = TieredTopic(site, "orders").create(TIERED, "--replicas", 1)
        add_objects(2, topic)
        archived = next(key for key in self.store.objects(topic.folder()) if b"orders 0 " in self.store.get(key))
        self.proxy.refuse(403, "InvalidObjectState", lambda each: (each.verb, each.key) == ("GET", archived)
                          or (each.verb == "PUT" and each.key.startswith("logs/")))
        topic.write()
        problem = self.lose(site)
        self.assert_logged("event=lost_log_not_restored", *site.cluster)
        self.assertIn("orders/0", site.paste(problem["remedy"].rpartition(": ")[2] + " --yes").text)
        self.assertEqual(site.write("orders", [b"new"]), 30)
        self.assertEqual([each[0] for each in site.records("orders")], [*range(10, 20), 30])
        self.assertEqual([site.position(each, "orders")[0] for each in ("current", "lagging")], [30, 15])
        site.problem("remote_folders_kept")
        self.assertIn(archived, self.store.objects())

    def assert_backup_and_export_have(self, site, offsets, directory):
        site.lnc("backup", f"{directory}/backup", "--strict")
        site.lnc("export", "orders", "-o", f"{directory}/export")
        other = self.new_site(has_bucket=False).start()
        single = ("--replicas", 1, "--mode", "L1")
        other.lnc("restore", f"{directory}/backup", *single)
        other.lnc("import", f"{directory}/export", "--topic", "imported", *single)
        for name in ("orders", "imported"):
            self.assertEqual([(offset, int(value.split()[1])) for offset, _, value in other.records(name)],
                             [(offset, offset) for offset in offsets])
        return other

    def test_a_backup_passes_the_gap_behind_the_restored_records(self):
        site, directory = self.new_site(3).start(), harness.temp_dir()
        topic = TieredTopic(site, "orders").create(TIERED, "--replicas", 1)
        add_objects(2, topic)
        self.proxy.refuse(only=lambda each: each.verb == "PUT" and each.key.startswith("logs/"))
        topic.write()
        self.lose(site)
        self.assertEqual(site.end("orders"), 30)
        other = self.assert_backup_and_export_have(site, range(20), directory)
        self.assertEqual(other.position("current", "orders")[0], other.end("orders"))
        site.write("orders", [b"orders 30"])
        other = self.assert_backup_and_export_have(site, [*range(20), 30], directory)
        self.assertEqual([other.position(each, "orders")[0] for each in ("current", "lagging")], [30, 15])

    def test_a_backup_passes_the_gap_of_a_missing_object(self):
        old, new = self.new_site().start(), self.new_site()
        topic = TieredTopic(old, "orders").create()
        add_objects(3, topic)
        missing = next(key for key in self.store.objects(topic.folder()) if b"orders 10 " in self.store.get(key))
        old.wait_state_stored()
        old.kill()
        self.store.delete(missing)
        self.restore(new, "--yes")
        self.assert_backup_and_export_have(new.start(), [*range(10), *range(20, 30)], harness.temp_dir())


if __name__ == "__main__":
    harness.main()
