"""A lost partition gets its uploaded records back, whatever configuration and store its new node has.

    lost_uploads_test.py <bindir> [TestClass[.test_name] ...]"""

import pathlib
import re
import struct

from tests.kafka.mirror_sites import HANG_SECONDS
from tests.system.lib import harness
from tests.system.lib.tiered_sites import TIERED, UPLOADED_END_HEAD, TieredSite, TieredTopic, add_objects
from tests.system.lib.waiting import wait_for

FIRST_RECORD_KEPT = 0x3c
NO_COPY_ALL = {"LANCE_REMOTE_COPY_ALL": "false"}
QUICK_ELECTIONS = {"LANCE_CLUSTER_ELECTION_MS": "1000"}  # Each restart of all nodes waits for one.


class Bucket(harness.Test):
    def setUp(self):
        self.bucket = pathlib.Path(harness.temp_dir(), "bucket")
        self.bucket.mkdir()
        self.remote = {"LANCE_REMOTE_URL": f"file://{self.bucket}", "LANCE_REMOTE_COPY_ALL": "true",
                       "LANCE_REMOTE_SEGMENT_S": "1"}

    def new_site(self, nodes=1, **options):
        site = TieredSite("", nodes, self.remote | QUICK_ELECTIONS, **options)
        self.addCleanup(site.kill)
        return site

    def wait_entry(self, pattern, what):
        wait_for(lambda: any(re.search(pattern, state.read_bytes(), re.DOTALL)
                             for state in self.bucket.glob("state/*/__meta/*")),
                 what=f"{what} is recorded", retry_on=FileNotFoundError, seconds=HANG_SECONDS)

    def wait_uploaded_end(self, topic, end):
        self.wait_entry(re.escape(UPLOADED_END_HEAD + struct.pack("<I", topic.log())) + b".{8}" +
                        re.escape(struct.pack("<Q", end)), "the uploaded end")

    def wait_log_start(self, topic, offset):
        self.wait_entry(re.escape(struct.pack("<BIQ", FIRST_RECORD_KEPT, topic.log(), offset)),
                        "the log start offset")


class LostUploads(Bucket):
    def setUp(self):
        super().setUp()
        self.site = self.new_site(3).start()

    def upload(self, name, settings):
        """Returns a topic with two objects, whose only replica is on node 3."""
        topic = TieredTopic(self.site, name).create(settings, "--replicas", 1)
        self.site.lnc("cluster", "move", f"{name}/0", 3, "--wait")
        add_objects(2, topic)
        self.wait_uploaded_end(topic, 20)
        return topic

    def restart(self, remote, wipes=False):
        """Restarts all nodes with these keys of [remote]."""
        self.site.kill()
        if wipes:
            self.site.cluster.wipe(3)
        for node in self.site.cluster:
            node.env = {name: value for name, value in node.env.items() if name not in self.remote} | remote
        self.site.start()

    def wait_event(self, pattern):
        wait_for(lambda: any(re.search(pattern, node.log()) for node in self.site.cluster),
                 what=f"a node logs {pattern}", seconds=HANG_SECONDS)

    def test_a_misconfigured_node_waits(self):
        topic = self.upload("orders", {})
        self.restart({}, wipes=True)
        self.wait_event("has no remote.url.*is unavailable")
        away = self.bucket.rename(self.bucket.with_name("away"))
        self.bucket.mkdir()
        self.restart(self.remote | NO_COPY_ALL)
        self.wait_event("lacks remote.copy_all.*is unavailable")
        self.restart(self.remote | {"LANCE_REMOTE_URL": f"file://{away}"})
        topic.verify()

    def test_skipped_records_do_not_return_with_the_store(self):
        topic = self.upload("orders", {})
        objects = set((self.bucket / topic.folder()).iterdir())
        self.restart({}, wipes=True)
        self.wait_event("has no remote.url.*is unavailable")
        self.assertIn("orders/0", self.site.lnc("remote", "skip-unreadable", "--yes").text)
        self.assertEqual((self.site.start_of("orders"), self.site.end("orders")), (20, 20))
        self.restart(self.remote)
        topic.forget(20)
        topic = topic.at(self.site).verify().write().wait_uploaded().verify()
        self.site.wait_state_stored()
        restored = self.new_site()
        self.assertEqual(restored.restore("--yes").code, 0)
        topic.at(restored.start()).verify()
        self.assertTrue(all(each.exists() for each in objects))

    def test_a_cluster_that_has_left_its_store_does_not_wait(self):
        self.upload("orders", {})
        self.restart({})
        self.wait_event("event=uploads_forgotten")
        self.site.lnc("topic", "create", "later")  # Its commit includes all earlier entries.
        self.restart({}, wipes=True)
        self.site.write("orders", [b"new"])
        self.assertEqual(self.site.values("orders"), [b"new"])

    def test_an_empty_partition_begins_at_the_recorded_log_start_offset(self):
        topic = self.upload("orders", {})
        self.site.lnc("topic", "delete-records", "orders", "--partition", 0, "--before", 20, "--yes")
        self.wait_log_start(topic, 20)
        self.restart({}, wipes=True)
        self.assertEqual(self.site.write("orders", [b"new"]), 20)
        self.assertEqual(self.site.values("orders"), [b"new"])

    def test_the_last_object_is_awaited(self):
        topic = self.upload("orders", TIERED)
        objects = sorted((self.bucket / topic.folder()).iterdir())
        self.site.kill()
        first = next(at for at, path in enumerate(objects) if b"orders 10 " in path.read_bytes())
        late = {path: path.rename(self.bucket.with_name(path.name)) for path in objects[first:]}
        self.restart(self.remote, wipes=True)
        self.wait_event("before offset 20 is missing")
        for path, moved in late.items():
            moved.rename(path)
        topic.verify()


class Drill(Bucket):
    def test_each_form_of_the_restore_warns_of_the_advertised_address(self):
        running = self.new_site().start()
        TieredTopic(running, "orders").create().write().wait_uploaded()
        running.wait_state_stored()
        drill = self.new_site(advertised=running.servers)
        warning = f"sends all clients to {running.servers}"
        self.assertIn(warning, drill.restore().text)
        self.assertIn(warning, drill.restore("--json").errors)
        self.assertIn(warning, drill.restore("--yes").text)


if __name__ == "__main__":
    harness.main()
