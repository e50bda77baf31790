"""Mirrors need format level 5. upgrade_test.py calls this module."""

from tests.kafka.mirror_sites import HANG_SECONDS, PATIENCE, Endpoint, Site, require_same
from tests.system.lib import clusters, harness, mirror_pair
from tests.system.lib.waiting import wait_for
from tests.system.upgrade import leaders, steady_writer, upgrade_feature

TOPIC, GROUP, TARGETS = "mirrored", "mirrored-readers", "LANCE_MIRROR_TARGETS"
ROLLED_BACK = "rolled-back-readers"


class Mirrors(upgrade_feature.Feature):
    """The released version has no mirrors, so a link is refused until the finish."""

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
        wait_for(self.create, lambda told: "lnc cluster upgrade --finish" in told.errors,
                 seconds=HANG_SECONDS, every=0.2)

    def check_after_finish(self) -> None:
        wait_for(self.create, lambda told: told.code == 0 or
                 self.source.servers in self.lnc("--json", "mirror", "list").text,
                 what="the link exists", seconds=HANG_SECONDS, every=0.2)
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


class MirrorAtWork(upgrade_feature.Feature):
    """The released version creates a link, which copies records and a group's offset throughout.
    The source runs the released version too, as a second site does that is upgraded later."""

    LEVELS = upgrade_feature.since(5)

    @classmethod
    def environment(cls) -> dict[str, str]:
        return {TARGETS: "127.0.0.1"}

    def __init__(self, test: clusters.Test, released_lnc: str) -> None:
        super().__init__(test, released_lnc)
        self.source = Site(each=lambda _: {"binary": test.cluster[1].binary})
        test.addCleanup(self.source.kill)
        self.source.start().create(TOPIC)
        self.writer = steady_writer.SteadyWriter(test, self.source.servers, TOPIC)
        self.copy = Endpoint(test.cluster.servers)
        test.addCleanup(self.copy.disconnect)
        test.lnc("mirror", "create", "old", "--from", self.source.servers, "--topics", TOPIC,
                 "--groups", f"{GROUP},{ROLLED_BACK}")
        self.check_replaced(test.cluster[1])
        # The released version never copies this group again, although it runs at the source.
        self.copy.commit(ROLLED_BACK, TOPIC, 0)
        self.source.commit(ROLLED_BACK, TOPIC, 1)

    def check_replaced(self, node: clusters.Node) -> None:
        """The leader of a partition fetches it from the source."""
        leaders.transfer(self.test, node, TOPIC)
        with self.writer.paused() as end:
            self.source.commit(GROUP, TOPIC, end)
            require_same(self.source, self.copy, TOPIC)
            self.writer.verify(self.copy, self.released_lnc)
        wait_for(lambda: self.copy.position(GROUP, TOPIC)[0], equals=end)

    def check_before_finish(self) -> None:
        for words in (("rollback", "old", GROUP), ("status", "old", "--check")):
            wait_for(lambda words=words: self.test.lnc("mirror", *words, code=None),
                     lambda told: "lnc cluster upgrade --finish" in told.errors)

    def check_after_finish(self) -> None:
        for node in self.test.cluster:
            self.check_replaced(node)
        wait_for(lambda: self.copy.position(ROLLED_BACK, TOPIC)[0], equals=1)
        self.copy.commit(ROLLED_BACK, TOPIC, 2)
        self.test.lnc("mirror", "rollback", "old", ROLLED_BACK)
        self.test.assertEqual(self.source.position(ROLLED_BACK, TOPIC)[0], 2)
        self.test.lnc("mirror", "status", "old", "--check", *PATIENCE, timeout=300)
        self.writer.stop()
        self.test.lnc("mirror", "cutover", "old", TOPIC, "--fence", "none", *PATIENCE, timeout=300)
        self.writer.verify(self.copy, self.released_lnc)
        self.test.assertEqual(self.copy.write(TOPIC, [b"local"]), len(self.writer.ledger))
        print(f"{len(self.writer.ledger)} records mirrored", flush=True)

    def check_restored(self, broker: harness.Broker, counted: dict[str, int]) -> int:
        return self.writer.verify_restored(broker, counted[TOPIC])
