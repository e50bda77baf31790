"""Mirrors need format level 5. upgrade_test.py calls this module."""

from tests.kafka.mirror_sites import PATIENCE, Endpoint, Site, require_same, until
from tests.system.lib import harness, mirror_pair
from tests.system.upgrade import upgrade_feature

TOPIC, TARGETS = "mirrored", "LANCE_MIRROR_TARGETS"


class Mirrors(upgrade_feature.Feature):
    LEVELS = range(1, 5)

    def __init__(self, test: harness.Test, released_lnc: str) -> None:
        super().__init__(test, released_lnc)
        self.source = Site()
        test.addCleanup(self.source.kill)
        self.source.start().create(TOPIC)
        self.source.write(TOPIC, mirror_pair.numbered(0, 10))

    def lnc(self, *words: str) -> harness.Outcome:
        return harness.lnc(*words, server=self.test.cluster.servers, timeout=300)

    def create(self) -> harness.Outcome:
        return self.lnc("mirror", "create", "old", "--from", self.source.servers, "--topics", TOPIC)

    def before_replace(self, node: harness.Broker) -> None:
        """Only the new version knows the key."""
        others = {name: value for name, value in node.env.items() if name != TARGETS}
        is_new = node.binary == harness.program("lance")
        node.env = others if is_new else others | {TARGETS: "127.0.0.1"}

    def check_before_finish(self) -> None:
        until("a link is refused", lambda: "lnc cluster upgrade --finish" in self.create().errors,
              self.create)

    def check_after_finish(self) -> None:
        until("the link exists", lambda: self.create().code == 0 or
              self.source.servers in self.lnc("--json", "mirror", "list").text, self.create)
        self.test.lnc("mirror", "status", "old", "--wait", *PATIENCE, timeout=300)
        cluster = Endpoint(self.test.cluster.servers)
        self.test.addCleanup(cluster.disconnect)
        self.test.assertEqual(require_same(self.source, cluster, TOPIC), 1)
        self.test.lnc("mirror", "cutover", "old", TOPIC, "--fence", "none", *PATIENCE, timeout=300)
        self.test.assertEqual(cluster.write(TOPIC, [b"local"]), 10)
        # The released lnc reads copied batches.
        told = harness.run(self.released_lnc, "consume", "--topic", TOPIC,
                           env={"LANCE_SERVER": self.test.cluster.servers})
        self.test.assertEqual(told.code, 0, told)
        self.test.assertIn(b"record-9", told.out)
        self.test.lnc("mirror", "delete", "old", "--yes")
        self.test.lnc("topic", "delete", TOPIC, "--yes")
