"""A cluster is restored from Debian's Ceph, and adopts its bucket. `./dev remote --ceph` runs this.

    remote_ceph_test.py <bindir> [TestClass[.test_name] ...]"""

import hashlib

from tests.system.lib import ceph_server, harness, s3_server
from tests.system.lib.tiered_sites import TieredSite, TieredTopic, add_objects
from tests.system.lib.waiting import wait_for


class Ceph(harness.Test):
    def setUp(self):
        self.store = self.enterContext(ceph_server.Server())

    def new_site(self, settings):
        site = TieredSite(s3_server.section(**settings))
        self.addCleanup(site.kill)
        return site

    def restore_and_adopt(self, settings):
        site = self.new_site(settings)
        outcome = site.restore("--yes")
        self.assertEqual(outcome.code, 0, outcome)
        site.start().wait_standing("restored")
        site.lnc("remote", "adopt", "--yes")
        site.wait_standing("owner")
        return site

    def lose_two_clusters(self, **keys):
        """Returns doctor's warnings about the bucket, by the names of their checks."""
        settings = self.store.settings(**keys)
        site = self.new_site(settings).start()
        orders = TieredTopic(site, "orders").create()
        for _ in range(2):
            add_objects(2, orders)
            orders.pour(6).wait_offloaded().verify()
            site.wait_state_stored()
            site.kill()
            site = self.restore_and_adopt(settings)
            orders = orders.at(site).verify()
        folder = orders.folder()
        first = next(iter(self.store.objects(folder)))
        site.trim("orders", 15)
        orders.forget(15)
        wait_for(lambda: first not in self.store.objects(folder), what="the new owner deletes", every=0.2)
        orders.verify()
        found = s3_server.doctor(settings, site.cluster[1].data_dir)
        for name in ("bucket_restore", "bucket_objects"):
            self.assertEqual(found[name]["status"], "ok", found)
        self.assertEqual(self.store.objects("doctor/"), {})
        return {name: each for name, each in found.items() if each["status"] == "warn"}

    def test_without_versioning(self):
        self.assertEqual(self.lose_two_clusters(), {})

    def test_with_versioning(self):
        self.store.enable_versioning()
        warnings = self.lose_two_clusters()
        # Ceph 16 refuses each If-Match in a versioned bucket. Doctor must say what this Ceph does.
        self.store.put("probe", b"")
        status, _ = self.store.request("PUT", f"/{s3_server.PREFIX}probe",
                                       headers={"if-match": hashlib.md5(b"").hexdigest()})
        self.assertEqual("refuses a valid If-Match" in warnings.pop("bucket_guards", {}).get("what", ""),
                         status == 412)
        self.assertEqual(warnings, {})

    def test_with_a_kms_key(self):
        unknown = self.store.settings(server_side_encryption="aws:kms", kms_key_id="unknown")
        self.assertIn("remote.kms_key_id",
                      s3_server.doctor(unknown, harness.temp_dir())["bucket_objects"]["fix"])
        self.assertEqual(
            self.lose_two_clusters(server_side_encryption="aws:kms", kms_key_id=ceph_server.KMS_KEY), {})


if __name__ == "__main__":
    harness.main()
