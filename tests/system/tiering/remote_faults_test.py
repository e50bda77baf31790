"""The store hangs, is away, refuses, lies, and loses or corrupts objects. The cluster goes on, no
consumer loses its position, health names the cause, and its remedies work.

    remote_faults_test.py <bindir> [TestClass[.test_name] ...]"""

import concurrent.futures
import os

from tests.console.api import Api
from tests.kafka.mirror_sites import HANG_SECONDS, NOT_READY
from tests.kafka.raw import listed, text
from tests.kafka.raw_line import pack
from tests.kafka.raw_transactions import Reader, decode_batches
from tests.system.lib import harness, s3_proxy, s3_server
from tests.system.lib.tiered_sites import (EARLIEST, KAFKA_STORAGE_ERROR, TIERED, TieredSite,
                                           TieredTopic, add_objects)
from tests.system.lib.waiting import wait_for
from tests.system.storage.disk_full_test import mount_small_disk

HEALTHY, DEGRADED, UNAVAILABLE = 0, 1, 5


def is_segment(request):
    return request.key.startswith("logs/")


class Faults(harness.Test):
    def setUp(self):
        self.store = self.enterContext(s3_server.Server())
        self.proxy = self.enterContext(s3_proxy.Proxy(self.store))

    def new_site(self, nodes=1):
        self.site = TieredSite(self.store.section(via=self.proxy), nodes)
        self.addCleanup(self.site.kill)
        return self.site

    def first_answer(self, topic, offset):
        """Returns the leader's first answer to a fetch that cannot succeed: 0 or an error code."""
        reader = Reader(self.site.servers, seconds=0)
        self.addCleanup(reader.close)
        fetched = wait_for(lambda: reader.fetch(topic.name, 0, offset, 500),
                           lambda each: each.error not in NOT_READY, what="a leader answers",
                           seconds=HANG_SECONDS)
        reader.close()
        self.assertEqual(fetched.batches, [])
        self.assertIn(fetched.error, (0, KAFKA_STORAGE_ERROR))
        return fetched.error

    def wait_requests(self, verb, below, count=1):
        """Waits for so many further requests."""
        wanted = self.proxy.count(verb, below) + count
        wait_for(lambda: self.proxy.count(verb, below), lambda count: count >= wanted,
                 what=f"the node sends {verb} {below}", seconds=HANG_SECONDS)

    def follow(self, problem):
        """Pastes the problem's command, and answers its question."""
        self.site.paste(problem["commands"][0]["command"] + " --yes")
        self.site.wait_problem(problem["kind"], present=False)

    def wait_health(self, code):
        """Health leaves out the report of a node that stalls, so one answer proves nothing."""
        wait_for(lambda: self.site.lnc("cluster", "health", code=None).code, equals=code,
                 seconds=HANG_SECONDS)


class Outage(Faults):
    def fetch_both(self, topic, number):
        """Asks a node for both partitions from their start. Returns the error and the batches of each,
        or None while the node does not lead both, or has not yet read the second one."""
        for partition in (0, 1):
            self.site.lead(topic.name, number, partition)
        wanted = listed([text(topic.name) + listed([pack("iqi", each, 0, 1 << 20) for each in (0, 1)])])
        answer = self.site.committed.ask(self.site.cluster[number].client_address, 1, 4,
                                         pack("iiii?", -1, 1000 * HANG_SECONDS, 1, 1 << 20, True) + wanted)
        answer.take("ii"), answer.text()
        found = answer.listed(lambda: (answer.take("ihqqi")[1], decode_batches(answer.read(*answer.take("i")))))
        return None if any(error in NOT_READY for error, _ in found) or found[1] == (0, []) else found

    def consume_gives_up(self, topic, *words):
        """The command must end by its own timeout, and not by the node's error after 30 s."""
        stopped = self.site.lnc("consume", "-t", topic.name, "--timeout", "1s", *words, code=UNAVAILABLE)
        self.assertRegex(stopped.errors, "no records within --timeout|in time")

    def test_the_cluster_goes_on_while_the_store_hangs_or_is_away(self):
        site, cluster = self.new_site(3).start(), self.site.cluster
        topic = TieredTopic(site, "orders").create(TIERED, "--partitions", 2).write().wait_freed()
        site.wait_state_stored()
        self.proxy.hang()
        topic.write(partition=1)
        wait_for(lambda: site.metric("backlog_bytes") > 0, what="an upload hangs",
                 seconds=HANG_SECONDS)
        for words in ((), ("--partition", 0), ("--partition", 0, "--until", 100)):
            self.consume_gives_up(topic, *words)

        def goes_on(leader):
            for partition in (0, 1):
                topic.write(partition=partition)
            (remote_error, remote), (error, local) = wait_for(
                lambda: self.fetch_both(topic, leader), what=f"node {leader} answers",
                seconds=HANG_SECONDS, every=0.2)
            self.first_answer(topic, 0)
            self.assertIn(remote_error, (0, KAFKA_STORAGE_ERROR))
            self.assertEqual((remote, error, local[0].first), ([], 0, 0))
            self.assertEqual(site.committed.end(topic.name, 0, EARLIEST), 0)
            self.assertEqual(site.committed.values(topic.name, 0, 10),
                             [value for _, _, value in topic.written[0][10:]])
            topic.verify(1)

        goes_on(1)
        cluster.kill([1])
        goes_on(2)
        site.start([1])
        site.create("new")
        cluster[2].restart()  # Neither the stop nor the start waits for the requests that hang.
        self.store.kill()
        self.proxy.heal()
        goes_on(3)

        self.store.start()
        for partition in (0, 1):
            topic.wait_offloaded(partition).verify(partition)

    def test_an_export_that_a_deletion_overtakes_asks_for_another_try(self):
        site = self.new_site().start()
        topic = TieredTopic(site, "orders").create().write().wait_freed()
        self.proxy.hang(lambda each: each.verb == "GET" and is_segment(each))
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            export = pool.submit(site.lnc, "export", topic.name, "-o", harness.temp_dir() + "/file",
                                 "--timeout", f"{HANG_SECONDS}s", code=UNAVAILABLE)
            wait_for(lambda: self.proxy.count("GET", "logs/") > 0,
                     what="the export waits for a piece", seconds=HANG_SECONDS)
            site.trim(topic.name, 10)
            wait_for(lambda: topic.told("first_record"), equals=10, seconds=HANG_SECONDS)
            self.proxy.heal()
        self.assertIn("retention deleted offset 0", export.result().errors)


class Refusal(Faults):
    def test_health_names_the_answer_and_the_day_of_the_full_disk(self):
        disk = mount_small_disk(harness.temp_dir(), self.addCleanup, 512 * harness.MIB)
        site, node = self.new_site(), self.site.cluster[1]
        node.data_dir = os.path.join(disk, "data")
        site.start()
        topic = TieredTopic(site, "orders").create(TIERED | {"segment.bytes": harness.MIB})
        topic.write().wait_freed()
        site.wait_state_stored()
        self.proxy.refuse(403, "AccessDenied")

        def forecast():
            topic.pour(1)
            self.first_answer(topic, 0)
            return next((each for each in site.json("cluster", "health").get("problems", [])
                         if each["kind"] == "remote_store_fails" and "is full on" in each["cause"]), None)

        problem = wait_for(forecast, seconds=HANG_SECONDS, every=1,
                           show=lambda: site.json("cluster", "health"))
        self.assertRegex(problem["cause"], r"AccessDenied.*records 10 to \d+ of orders/0.*"
                                           r"node 1 is full on 20\d\d-\d\d-\d\d")
        wait_for(lambda: "AccessDenied" in site.lnc("remote", "status").text,
                 what="the status has the store's answer", seconds=HANG_SECONDS)
        doctor = harness.run(node.binary, "doctor", "--config", node.config_path, "--data-dir",
                             harness.temp_dir(), timeout=HANG_SECONDS)
        self.assertIn("AccessDenied", doctor.text)
        self.assertNotIn(s3_server.SECRET, node.log() + str(problem) + doctor.text)

        self.proxy.refuse(403, "AccessDenied", lambda each: each.verb == "GET" and is_segment(each))
        wait_for(lambda: self.first_answer(topic, 0), equals=KAFKA_STORAGE_ERROR,
                 seconds=HANG_SECONDS, every=0.2)
        self.proxy.heal()
        topic.wait_freed().verify()
        site.wait_problem("remote_store_fails", present=False)


class Objects(Faults):
    def setUp(self):
        super().setUp()
        self.topic = TieredTopic(self.new_site().start(), "orders").create()

    def test_no_segment_leaves_the_disk_before_its_object_is_intact(self):
        def only(each):
            return each.verb == "PUT" and is_segment(each)

        def swallow():
            self.proxy.disturb(lambda _: (200, {"etag": '"0"'}, b""), only)

        for disturb in (swallow, lambda: self.proxy.corrupt(only)):
            disturb()
            end, puts = self.site.end("orders"), self.proxy.count("PUT", "logs/")
            self.topic.write()
            wait_for(lambda puts=puts: self.proxy.count("PUT", "logs/") >= puts + 2,
                     what="the upload is repeated", seconds=HANG_SECONDS)
            self.assertEqual(self.topic.told("local_first_record"), end)
            self.proxy.heal()
            self.topic.wait_freed()
        self.proxy.lose_answers(only)
        self.topic.write().wait_freed().verify()

    def test_a_missing_and_a_corrupted_object(self):
        site, store, topic = self.site, self.store, self.topic
        add_objects(3, topic)
        topic.wait_freed()
        key = next(each for each in store.objects(topic.folder()) if b"orders 15 " in store.get(each))
        content = store.get(key)

        def assert_unreadable(cause):
            wait_for(lambda: self.first_answer(topic, 15), equals=KAFKA_STORAGE_ERROR,
                     seconds=HANG_SECONDS, every=0.2)
            # The first report lacks the name of the topic if the shard's answer is late.
            problem = site.problem("remote_unreadable", lambda each: (
                cause in each["cause"] and "records 10 to 19 of orders/0" in each["cause"]))
            self.wait_health(DEGRADED)
            self.assertEqual(site.committed.fetch("orders", 0, 0, 20_000).batches[0].first, 0)
            self.assertEqual(len(site.committed.records("orders", 0, 20)), 10)
            stopped = site.lnc("consume", "-t", "orders", "--timeout", "2s", code=UNAVAILABLE)
            self.assertLessEqual(len(stopped.lines()), 10)
            return problem

        store.delete(key)
        assert_unreadable("missing")
        store.put(key, content)
        topic.verify()
        site.wait_problem("remote_unreadable", present=False)

        store.put(key, content.replace(b"orders 15 ", b"orders 51 "))
        site.restart()
        self.follow(assert_unreadable("corrupted"))
        topic.forget(20)
        topic.verify()
        self.wait_health(HEALTHY)

    def test_a_low_disk_takes_no_records_from_a_group_if_only_the_bucket_has_them(self):
        site, node = self.site, self.site.cluster[1]
        topic = self.topic.set({}, "--keep-for", "billing").write().wait_freed()
        TieredTopic(site, "local").create({}, "--keep-for", "billing").write()
        node.env.update(LANCE_DISK_WARN="0.000001", LANCE_RETENTION_GRACE_S="3600")
        site.restart().problem("disk_low")

        def announces(name):
            return "will be lost" in site.lnc("topic", "set", name, "--max-age", "1s").errors

        self.assertEqual((announces("orders"), announces("local")), (False, True))
        node.env["LANCE_RETENTION_GRACE_S"] = "0"
        site.restart()
        wait_for(lambda: site.committed.end("local", 0, EARLIEST), equals=10, seconds=HANG_SECONDS)

        self.proxy.hang("GET")
        preview = Api(node).post("topic/set", name="orders", max_age="1d", dry_run=True)
        self.assertIn("could not be counted", " ".join(preview["warnings"]))
        self.proxy.heal()
        topic.verify()

        def has_tiered_topics():
            return wait_for(site.reports, what="the node reports",
                            seconds=HANG_SECONDS)[1]["has_tiered_topics"]

        self.assertTrue(has_tiered_topics())
        site.lnc("topic", "delete", "orders", "--yes")
        wait_for(has_tiered_topics, equals=False, seconds=HANG_SECONDS)

    def test_a_missing_owner_stops_all_changes_until_an_adoption(self):
        site, topic = self.site, self.topic.write().wait_freed()
        dropped = TieredTopic(site, "dropped").create().write().wait_uploaded()
        folder = dropped.folder()
        self.store.delete("owner")
        problem = site.problem("remote_read_only")
        self.assertIn("owner is missing", problem["cause"])
        objects = self.store.objects("logs/")
        topic.write()
        site.lnc("topic", "delete", "dropped", "--yes")
        wait_for(lambda: topic.local_bytes(1), what="the segment ends", seconds=HANG_SECONDS)
        self.wait_requests("GET", "owner", 3)
        self.assertEqual((self.store.objects("logs/"), self.store.objects("owner")), (objects, {}))
        topic.verify()
        self.follow(problem)
        topic.wait_freed().verify()
        wait_for(lambda: self.store.objects(folder), equals={}, seconds=HANG_SECONDS, every=0.2)


if __name__ == "__main__":
    harness.main()
