"""One node differs from the others, or a topic's settings change. No record goes by surprise.

    remote_settings_test.py <bindir> [TestClass[.test_name] ...]"""

from tests.kafka.mirror_sites import HANG_SECONDS
from tests.system.lib import harness, s3_proxy, s3_server
from tests.system.lib.tiered_sites import TIERED, TieredSite, TieredTopic, add_objects
from tests.system.lib.waiting import wait_for

KEPT = {"remote.storage.enable": "true", "segment.ms": 1000}
ENDED = {"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"}


class Settings(harness.Test):
    def start(self, nodes, section=None, last_node=None):
        self.site = TieredSite(section or f'[remote]\nurl = "file://{harness.temp_dir()}"\n', nodes)
        self.addCleanup(self.site.kill)
        self.site.cluster[nodes].env.update(last_node or {})
        self.site.start()
        return self.site

    def topic(self, name, settings, *words, leader=1):
        topic = TieredTopic(self.site, name).create(settings, *words)
        self.site.lead(name, leader)
        return topic

    def wait_start(self, topic, start):
        wait_for(lambda: self.site.start_of(topic.name), equals=start,
                 what=f"{topic.name} starts at {start}", seconds=HANG_SECONDS)
        topic.forget(start)


class LowFollower(Settings):
    def setUp(self):
        self.start(3, last_node={"LANCE_DISK_WARN": "0.000001"})

    def wait_only_remote(self, topic):
        topic.wait_uploaded()
        wait_for(lambda: topic.local_bytes(3), equals=0, seconds=HANG_SECONDS)

    def test_the_end_of_tiering_keeps_the_local_retention_and_what_a_group_needs(self):
        site, clock = self.site, self.topic("clock", TIERED)
        young = self.topic("young", KEPT).write()
        led_low = self.topic("led-low", KEPT, leader=3).write()
        held = self.topic("held", TIERED, "--keep-for", "billing").write().wait_freed().write()
        site.commit("billing", held.name, 10)
        # Retention of this topic shows when the leader knows the group's offsets.
        probe = self.topic("probe", {}, "--keep-for", "billing", "--max-age", "1s").write()
        site.commit("billing", probe.name, 10)
        self.wait_start(probe, 10)
        held.wait_freed()
        for each in (young, led_low, held):
            self.wait_only_remote(each)
            each.set(ENDED)
        self.wait_start(held, 10)
        site.commit("billing", held.name, 20)
        for each in (young, held):
            site.lead(each.name, 3)
        add_objects(3, clock)
        for each in (young, led_low, held):
            each.verify()

    def test_retention_gives_up_a_group_only_where_that_frees_the_disk(self):
        limits = ("--keep-for", "billing", "--max-bytes", "2MiB")
        tiered = self.topic("tiered", KEPT, *limits).pour(4)
        self.wait_only_remote(tiered)
        # The low disk has only a few records of this topic, and the bucket has all the others.
        ended = self.topic("ended", KEPT, "--keep-for", "billing").pour(1)
        self.wait_only_remote(ended.wait_uploaded().write())
        ended.set(ENDED).write().set({}, "--max-age", "1s")
        paused = self.topic("paused", KEPT | {"remote.log.copy.disable": "true"},
                            "--keep-for", "billing", "--max-age", "1s").write()
        self.wait_start(paused, 10)
        add_objects(3, tiered, write=lambda topic: topic.pour(1))
        tiered.verify()
        ended.verify()


class RefusedLeader(Settings):
    def test_a_leader_that_the_store_refuses_hands_over_until_it_is_admitted_again(self):
        store = self.enterContext(s3_server.Server())
        proxy = self.enterContext(s3_proxy.Proxy(store))
        site = self.start(3, store.section(allow_plaintext=True),
                          {"LANCE_REMOTE_ENDPOINT": store.settings(via=proxy)["endpoint"]})
        topic = self.topic("orders", TIERED, leader=3).write().wait_freed()

        def third_leads():
            return site.committed.find_leader(topic.name, 0)[1] == site.cluster[3].client_address

        proxy.refuse(403, "InvalidAccessKeyId")
        wait_for(third_leads, equals=False, seconds=HANG_SECONDS, every=0.5)
        topic.verify()
        proxy.heal()
        wait_for(third_leads, seconds=HANG_SECONDS, every=0.5)


class Compaction(Settings):
    def test_health_names_the_records_that_block_a_new_setting(self):
        site = self.start(1)
        compact = {"cleanup.policy": "compact", "segment.ms": 1000, "max.compaction.lag.ms": 1000}
        topic = TieredTopic(site, "events").create(compact, "--keep-for", "billing")

        def write_twice():
            site.lnc("produce", "-t", topic.name, "--key", "k", stdin=b"old\nnew\n")

        def wait_compacted():
            wait_for(lambda: [each[2] for each in site.records(topic.name, 0)], equals=[b"new"],
                     seconds=HANG_SECONDS, every=0.2)

        def follow(kind):
            *preparations, deletion = (each["command"] for each in site.problem(kind)["commands"])
            for command in (*preparations, deletion + " --yes"):
                site.paste(command)
            site.wait_problem(kind, present=False)

        write_twice()
        wait_compacted()
        topic.set({"cleanup.policy": "delete"}).set(TIERED).write()
        follow("offload_waits")
        topic.wait_freed().verify()

        topic.set(ENDED).set(compact)
        write_twice()
        follow("compaction_waits")
        wait_compacted()


if __name__ == "__main__":
    harness.main()
