"""Status and health report what the bucket has, before a consumer or a restore needs it.

    remote_audit_test.py <bindir> [TestClass[.test_name] ...]"""

from tests.kafka.mirror_sites import HANG_SECONDS
from tests.system.lib import harness, s3_proxy, s3_server
from tests.system.lib.keyed_topic import EAGER
from tests.system.lib.tiered_sites import TieredSite, TieredTopic, is_audited
from tests.system.lib.waiting import wait_for


def copy_objects(source, target):
    for key in source.objects().keys() - target.objects().keys():
        status, content = source.request("GET", f"/{s3_server.PREFIX}{key}")
        assert status == 200 or key.startswith(("state/", "checkpoints/")), key  # The nodes delete old states.
        if status == 200:
            target.put(key, content)


class Audits(harness.Test):
    def start(self, section, nodes=1):
        site = TieredSite(section, nodes)
        self.addCleanup(site.kill)
        return site.start()

    def test_the_steps_of_the_manual_change_the_store(self):
        old, new = (self.enterContext(s3_server.Server()) for _ in range(2))
        site = self.start(old.section(), 3)
        topic = TieredTopic(site, "orders").create().write().wait_freed()
        copy_objects(old, new)
        topic.write().wait_freed()

        def switch(node):
            node.more = node.more.replace(old.section(), new.section())
            node.configure(alone=False)
            node.restart()
            site.disconnect()

        site.lead("orders", 1)
        switch(site.cluster[3])
        problem = site.problem("remote_unreadable", lambda each: (
            "records 10 to 19 of orders/0" in each["cause"] and f"{new.endpoint} on node 3" in each["cause"]))
        self.assertNotIn("delete-records", str(problem))
        wait_for(lambda: site.lnc("remote", "status").text, seconds=HANG_SECONDS,
                 until=lambda text: "node 3: the bucket lacks 1 object" in text and "node 3: uses" in text)
        for number in (2, 1):
            topic.write()
            switch(site.cluster[number])
        wait_for(lambda: topic.told("uploaded_end_record"), equals=10, seconds=HANG_SECONDS)

        copy_objects(old, new)
        wait_for(site.reports, lambda reports: [
            each["standing"] for each in reports.values() if is_audited(each) and not each["backlog_bytes"]
        ] == ["owner"] * 3, seconds=HANG_SECONDS, every=0.5)
        old.kill()
        topic.write().wait_freed().verify()
        site.wait_problem("remote_unreadable", present=False)

    def test_a_compacted_part_is_backlog_until_it_is_uploaded(self):
        store = self.enterContext(s3_server.Server())
        proxy = self.enterContext(s3_proxy.Proxy(store))
        proxy.refuse(413, "EntityTooLarge", lambda each: each.verb == "PUT" and each.key.startswith("logs/"))
        site = self.start(store.section(via=proxy, copy_all=True))
        topic = TieredTopic(site, "prices").create(EAGER, "--compact")
        site.write("prices", [b"1", b"2", b"3"], keys=[b"a", b"a", b"b"])
        wait_for(lambda: site.reports().get(1, {}).get("oldest_waiting", {}).get("problem"),
                 equals="the upload of the compacted part fails", seconds=HANG_SECONDS, every=0.2)
        self.assertGreater(site.metric("backlog_bytes"), 0)
        self.assertEqual(topic.told("uploaded_end_record"), 0)

        proxy.heal()
        topic.wait_uploaded()
        self.assertTrue(any(key.endswith(".list") for key in store.objects()))
        site.restart()
        topic.wait_uploaded()
        wait_for(lambda: site.metric("backlog_bytes"), equals=0, seconds=HANG_SECONDS)


if __name__ == "__main__":
    harness.main()
