"""The scenes of tiered storage, and the two brokers with a store that they are played against."""

import contextlib
import os
import typing
from collections.abc import Iterator

from tests.kafka import brokers, tools
from tests.system.lib import harness, keyed_topic
from tests.system.lib.waiting import wait_for

from .records import batch
from .side import T0, Side, tiering_scene

KAFKA_SETTINGS = """
remote.log.storage.system.enable=true
remote.log.storage.manager.class.name=MemoryStore
remote.log.storage.manager.class.path={classes}
remote.log.metadata.manager.listener.name=INNER
rlmm.config.remote.log.metadata.topic.replication.factor=1
rlmm.config.remote.log.metadata.topic.min.isr=1
rlmm.config.remote.log.metadata.topic.num.partitions=1
remote.log.manager.task.interval.ms=500
log.retention.check.interval.ms=500
log.initial.task.delay.ms=500
"""
EARLIEST, NEWEST, EARLIEST_LOCAL, LATEST_TIERED = -2, -3, -4, -5
TIERED = {"remote.storage.enable": "true"}
ENDED = {"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"}
NAMES = [*ENDED, "local.retention.ms", "local.retention.bytes", "remote.log.copy.disable",
         "remote.copy.lag.ms", "remote.copy.lag.bytes"]
LIMITS = {"retention.ms": "60000", "retention.bytes": "60000"}
CHANGES = [
    *({name: value} for name in NAMES for value in ("", "x", "TRUE", "false")),
    *({name: value} for name in NAMES if name.endswith((".ms", ".bytes"))
      for value in ("-3", "-2", "-1", "0", "60000", "60001")),
    *({"cleanup.policy": policy} for policy in ("compact", "compact,delete", "delete,compact")),
    *(change for unit in ("ms", "bytes") for change in (
        {f"retention.{unit}": "-1", f"local.retention.{unit}": "-1"},
        {f"retention.{unit}": "-1", f"local.retention.{unit}": "70000"},
        {f"retention.{unit}": "1000", f"local.retention.{unit}": "2000"},
        {f"local.retention.{unit}": "1000", f"remote.copy.lag.{unit}": "1000"},
        {f"local.retention.{unit}": "1000", f"remote.copy.lag.{unit}": "1001"},
        {f"local.retention.{unit}": "1000", "remote.log.copy.disable": "true"},
        {f"local.retention.{unit}": "60000", "remote.log.copy.disable": "true"})),
    ENDED,
    ENDED | {"cleanup.policy": "compact"},
]


@contextlib.contextmanager
def both_brokers(jars: str) -> Iterator[tuple[str, str]]:
    """Yields the addresses of LANCE and of Kafka."""
    bucket, classes = harness.temp_dir(), harness.temp_dir()
    tools.run("javac", "-proc:none", "-cp", f"{jars}/*", "-d", classes,
              os.path.join(os.path.dirname(__file__), "MemoryStore.java"))
    more = f'{keyed_topic.NO_GRACE}interval_s = 1\n[remote]\nurl = "file://{bucket}"\n'
    with brokers.Lance(more=more) as ours, \
            brokers.Reference(jars, more_settings=KAFKA_SETTINGS.format(classes=classes)) as theirs:
        yield ours.servers, theirs.servers


def listed(settings: dict[str, str]) -> list[dict[str, typing.Any]]:
    return [{"name": name, "value": value} for name, value in settings.items()]


def change(s: Side, case: str, topic: str, settings: dict[str, str], only: bool = False) -> None:
    """With `only` the broker just validates the change."""
    s.ask(case, "IncrementalAlterConfigs", validate_only=only, resources=[
        {"resource_type": 2, "resource_name": topic, "configs": listed(settings)}])
    if not only:
        s.settle()


@tiering_scene
def tiering_settings(s: Side) -> None:
    topics = {"plain": s.topic("plain", **LIMITS), "tiered": s.topic("tiered", **LIMITS, **TIERED)}
    for kind, topic in topics.items():
        s.configs(kind, topic, *NAMES)
        for settings in CHANGES:
            case = f"{kind} {settings}"
            change(s, case, topic, settings, only=True)
            whole = listed(LIMITS | (TIERED if kind == "tiered" else {}) | settings)
            s.ask(case, "AlterConfigs", validate_only=True, resources=[
                {"resource_type": 2, "resource_name": topic, "configs": whole}])
            s.ask(case, "CreateTopics", validate_only=True, timeout_ms=30000,
                  keep=lambda answer: {"error_code": answer["topics"][0]["error_code"]},
                  topics=[{"name": s.name("new"), "num_partitions": 1, "replication_factor": 1,
                           "configs": whole}])
    change(s, "a compacted topic", s.topic("keyed", cleanup_policy="compact"), TIERED)
    s.ask("replace all settings", "AlterConfigs", validate_only=True, resources=[
        {"resource_type": 2, "resource_name": topics["tiered"], "configs": listed(LIMITS)}])
    s.ask("remove the switch", "IncrementalAlterConfigs", validate_only=True, resources=[
        {"resource_type": 2, "resource_name": topics["tiered"],
         "configs": [{"name": "remote.storage.enable", "config_operation": 1, "value": None}]}])


@tiering_scene
def tiering_offsets(s: Side) -> None:
    topic = s.topic("t")

    def look(case: str) -> None:
        for time in (EARLIEST, NEWEST, EARLIEST_LOCAL, LATEST_TIERED, -1, T0 + 1):
            s.offsets(f"{case}: {time if time < 0 else 'a time'}", topic, time)

    def wait_offset(time: int, offset: int) -> None:
        wait_for(lambda: s.plain("ListOffsets", 9, replica_id=-1, topics=[
            {"name": topic, "partitions": [{"partition_index": 0, "timestamp": time,
                                            "current_leader_epoch": -1}]},
        ])["topics"][0]["partitions"][0]["offset"], equals=offset)

    s.produce("old records", topic, batch([b"a", b"b", b"c"], [T0, T0 + 1, T0 + 2]))
    look("not tiered")
    change(s, "tier", topic, TIERED)
    look("nothing is uploaded")
    change(s, "free the disk", topic, {"local.retention.ms": "1000"})
    wait_offset(EARLIEST_LOCAL, 3)
    look("only in the bucket")
    s.fetch("only in the bucket", s.wanted((topic, 0, 0)))
    change(s, "keep on the disk", topic, {"local.retention.ms": "-2"})
    s.produce("new records", topic, batch([b"d", b"e"], T0 + 3))
    look("in both parts")
    # Kafka also deletes remote records within a raised local retention, and LANCE keeps those.
    change(s, "free the disk again", topic, {"local.retention.ms": "1000"})
    wait_offset(EARLIEST_LOCAL, 5)
    change(s, "end", topic, ENDED)
    wait_offset(EARLIEST, 5)
    look("ended")
    s.fetch("ended", s.wanted((topic, 0, 0)))
    s.configs("ended", topic, *NAMES)
