"""A copy lag delays uploads, and a low disk waits neither for it nor for the local retention.

    remote_lag_test.py <bindir>"""

from tests.kafka.mirror_sites import HANG_SECONDS
from tests.system.lib import harness, s3_proxy, s3_server
from tests.system.lib.tiered_sites import TieredSite, TieredTopic, add_objects
from tests.system.lib.waiting import wait_for

HOUR_MS = 3_600_000
KEPT = {"remote.storage.enable": "true", "local.retention.ms": 24 * HOUR_MS, "segment.ms": 1000}


class LagAndLowDisk(harness.Test):
    def setUp(self):
        self.store = self.enterContext(s3_server.Server())
        self.proxy = self.enterContext(s3_proxy.Proxy(self.store))
        self.site = TieredSite(self.store.section(via=self.proxy), 3)
        self.addCleanup(self.site.kill)
        self.site.start()

    def topic(self, name, settings=None):
        return TieredTopic(self.site, name).create(KEPT | (settings or {}))

    def wait_closed(self, topic):
        wait_for(lambda: all(topic.local_bytes(number) > 0 for number in (1, 2, 3)),
                 what=f"all nodes have a closed segment of {topic.name}", seconds=HANG_SECONDS)

    def test_uploads_wait_for_the_lag_and_a_low_disk_only_for_the_objects(self):
        site, low = self.site, self.site.cluster[3]
        prompt = self.topic("prompt")
        by_age = self.topic("by-age", {"remote.copy.lag.ms": HOUR_MS}).write()
        by_size = self.topic("by-size", {"remote.copy.lag.ms": -1,
                                         "remote.copy.lag.bytes": 2 * harness.MIB}).write()
        held = self.topic("held")
        held_folder = held.folder()
        self.wait_closed(by_age)
        self.wait_closed(by_size)
        by_size.pour(1)
        add_objects(2, prompt)
        self.assertEqual([self.store.objects(each.folder()) for each in (by_age, by_size)], [{}, {}])
        # Health sees only the backlog, so a segment that waits for its lag raises no alarm.
        wait_for(lambda: [(each["backlog_segments"], each.get("oldest_waiting"))
                          for each in site.reports().values()],
                 equals=[(0, None)] * 3, seconds=HANG_SECONDS)

        by_age.set({"remote.copy.lag.ms": 1000}).wait_uploaded()
        by_size.pour(1).wait_uploaded(end=10)
        self.proxy.hang(lambda each: each.verb == "PUT" and each.key.startswith(held_folder))
        self.wait_closed(held.write())
        self.wait_closed(prompt)

        low.env["LANCE_DISK_WARN"] = "0.000001"
        low.restart()
        site.disconnect()
        site.lead(by_size.name, 1)  # The leader waits for the lag, so its follower has to upload.
        for each in (prompt, by_age, by_size):
            wait_for(lambda each=each: each.local_bytes(3), equals=0,
                     what=f"the size of {each.name} on node 3 is 0", seconds=HANG_SECONDS)
        self.assertGreater(held.local_bytes(3), 0)

        self.proxy.heal()
        wait_for(lambda: held.local_bytes(3), equals=0, seconds=HANG_SECONDS)
        for each in (prompt, by_age, by_size, held):
            self.assertTrue(each.local_bytes(1) > 0 and each.local_bytes(2) > 0, each.name)
        for each in (by_size, held):
            site.lead(each.name, 3)
            each.wait_offloaded().verify()


if __name__ == "__main__":
    harness.main()
