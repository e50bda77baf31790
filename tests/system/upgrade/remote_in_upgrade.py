"""Tiered storage needs format level 5. upgrade_test.py calls this module.

The nodes run with a folder as their store, and with copy_all."""

import os
import pathlib

from tests.kafka.mirror_sites import Endpoint
from tests.system.lib import clusters, harness, tiered_sites
from tests.system.lib.waiting import wait_for
from tests.system.upgrade import leaders, steady_writer, upgrade_feature

TOPIC = "to-be-tiered"
TIERED = ("--setting=remote.storage.enable=true", "--setting=local.retention.ms=1")
ENDED = ("--setting=remote.storage.enable=false", "--setting=remote.log.delete.on.disable=true")


def wait_offloaded(test: clusters.Test, end: int, topic: str = TOPIC) -> None:
    """Waits until the leader has the records before `end` only in the bucket."""
    def status() -> dict:
        told = test.lnc("--json", "remote", "status", topic, code=None).json_lines()
        return told[0]["partitions"][0] if told and told[0].get("partitions") else {}

    wait_for(status, lambda row: row.get("local_first_record") == end, every=0.5,
             what=f"the local log starts at {end}",
             show=lambda: test.lnc("remote", "status", code=None).text)


class Remote(upgrade_feature.Feature):
    """The released version has no tiered storage, so it is refused until the finish."""

    LEVELS = range(1, 5)

    def __init__(self, test: harness.Test, released_lnc: str) -> None:
        super().__init__(test, released_lnc)
        self.bucket = harness.temp_dir()
        self.keys = {"LANCE_REMOTE_URL": f"file://{self.bucket}", "LANCE_REMOTE_COPY_ALL": "true",
                     "LANCE_RETENTION_GRACE_S": "0"}
        self.lines = [f"line {number}" for number in range(100)]
        test.lnc("topic", "create", TOPIC)
        test.lnc("produce", "--topic", TOPIC, stdin="\n".join(self.lines).encode() + b"\n")

    def before_replace(self, node: harness.Broker) -> None:
        """Only the new version knows the keys."""
        others = {name: value for name, value in node.env.items() if name not in self.keys}
        node.env = others if node.binary == harness.program("lance") else others | self.keys

    def tier(self) -> harness.Outcome:
        return self.test.lnc("topic", "set", TOPIC, *TIERED, code=None)

    def objects(self, below: str = "") -> list[str]:
        return [name for _, _, names in os.walk(os.path.join(self.bucket, below)) for name in names]

    def check_before_finish(self) -> None:
        wait_for(self.tier, lambda told: "lnc cluster upgrade --finish" in told.errors)
        self.test.assertEqual(self.objects(), [])

    def check_after_finish(self) -> None:
        wait_for(self.tier, lambda told: told.code == 0, every=0.5)
        wait_offloaded(self.test, len(self.lines))
        wait_for(lambda: self.objects("state"), what="the bucket has the cluster's state")
        # The released lnc reads from the bucket what the released version has written.
        told = harness.run(self.released_lnc, "consume", "--topic", TOPIC,
                           env={"LANCE_SERVER": self.test.cluster.servers})
        self.test.assertEqual((told.code, told.lines()), (0, self.lines), told)

    def check_restored(self, broker: harness.Broker, counted: dict[str, int]) -> int:
        self.test.assertEqual(counted[TOPIC], len(self.lines))
        return len(self.lines)


class TieringAtWork(upgrade_feature.Feature):
    """The released version creates a tiered topic, which is uploaded and offloaded throughout.
    A start empties a node's cache, so each version reads the objects that the other one wrote."""

    LEVELS = upgrade_feature.since(5)

    @classmethod
    def environment(cls) -> dict[str, str]:
        return tiered_sites.QUICK | {"LANCE_REMOTE_URL": f"file://{harness.temp_dir()}",
                                     "LANCE_REMOTE_COPY_ALL": "true"}

    def __init__(self, test: clusters.Test, released_lnc: str) -> None:
        super().__init__(test, released_lnc)
        test.lnc("topic", "create", TOPIC, *TIERED)
        self.writer = steady_writer.SteadyWriter(test, test.cluster.servers, TOPIC)
        self.reader = Endpoint(test.cluster.servers)
        test.addCleanup(self.reader.disconnect)
        self.check_replaced(test.cluster[1])

    def check_replaced(self, node: clusters.Node) -> None:
        """The leader of a partition uploads it, and serves it from the bucket."""
        leaders.transfer(self.test, node, TOPIC)
        with self.writer.paused() as end:
            wait_offloaded(self.test, end)
            self.writer.verify(self.reader, self.released_lnc)

    def has_uploaded_ends(self) -> bool:
        bucket = pathlib.Path(self.test.cluster[1].env["LANCE_REMOTE_URL"].removeprefix("file://"))
        return any(tiered_sites.UPLOADED_END_HEAD in state.read_bytes()
                   for state in bucket.glob("state/*/__meta/*"))

    def check_after_finish(self) -> None:
        for node in self.test.cluster:
            self.check_replaced(node)
        wait_for(self.has_uploaded_ends, retry_on=FileNotFoundError, every=0.5,
                 what="the cluster records the uploaded ends")
        wait_for(lambda: self.test.lnc("--json", "remote", "status").json_lines()[0]["nodes"],
                 lambda nodes: all(tiered_sites.is_audited(each.get("report", {})) for each in nodes),
                 what="the listings have the objects of both versions", every=0.5)
        self.writer.stop()
        print(f"{len(self.writer.ledger)} records tiered", flush=True)

    def check_restored(self, broker: harness.Broker, counted: dict[str, int]) -> int:
        return self.writer.verify_restored(broker, counted[TOPIC])


class EndOfTiering(upgrade_feature.GatedFeature):
    """Each version ends the tiering of a topic, and the other one keeps that topic's later records.
    The bucket is that of TieringAtWork."""

    LEVELS = TieringAtWork.LEVELS
    NEEDS = 5

    def __init__(self, test: clusters.Test, released_lnc: str) -> None:
        super().__init__(test, released_lnc)
        self.topics = []

    def wait_lines(self, topic: str, lines: list[str]) -> None:
        wait_for(lambda: self.test.lnc("consume", "--topic", topic, code=None),
                 lambda told: (told.code, told.lines()) == (0, lines), every=0.5)

    def check_served(self) -> None:
        topic = f"untiered-{len(self.topics)}"
        self.topics.append(topic)
        self.test.lnc("topic", "create", topic, *TIERED)
        self.test.lnc("produce", "--topic", topic, stdin=b"offloaded\n")
        wait_offloaded(self.test, 1, topic)
        self.test.lnc("topic", "set", topic, *ENDED)
        self.wait_lines(topic, [])
        self.test.lnc("produce", "--topic", topic, stdin=b"kept\n")
        for each in self.topics:
            self.wait_lines(each, ["kept"])

    def check_restored(self, broker: harness.Broker, counted: dict[str, int]) -> int:
        saved = self.topics[:-1]
        self.test.assertEqual([counted[each] for each in saved], [1] * len(saved))
        return len(saved)
