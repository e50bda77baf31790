"""These steps move records to the bucket, take the store away, and restore a cluster from it."""

import contextlib
import glob
import json
import os
import time

from tests.mix.backup_steps import verify_copy
from tests.mix.stage import HANG_SECONDS, INPUT, RETRYING, NotYet, Site, Stage, Topic, final, step
from tests.system.lib import harness, s3_proxy
from tests.system.lib.waiting import wait_for


def rows(stage: Stage, topic: Topic) -> list[dict]:
    """Returns the status of each partition, without the members that are unknown (null)."""
    found = stage.insist("remote", "status", topic.name).json_lines()[0]["partitions"]
    return [{name: value for name, value in each.items() if value is not None} for each in found]


def wait_for_all_records(stage: Stage, topic: Topic, member: str) -> None:
    """Waits until this member of each partition's status has reached the partition's end."""
    def attempt() -> bool:
        found = rows(stage, topic)
        if len(found) < len(topic.logs) or any(
                each.get(member, -1) < max(each.get("end_record", 0), log.end)
                for each, log in zip(found, topic.logs, strict=False)):
            raise NotYet(found)
        return True

    wait_for(attempt, what=f"{member} of {topic.name} is its end", **RETRYING)


def end_transactions(stage: Stage) -> None:
    """An open transaction delays uploads."""
    stage.end_all()
    stage.wait_markers()


@step(2)
def offload(stage: Stage) -> None:
    """Lets all records leave the leaders' disks, so that a fast machine too reads from the bucket."""
    topic = stage.any_topic(lambda each: each.tiered)
    stage.note(f"  {topic.name}")
    end_transactions(stage)
    wait_for_all_records(stage, topic, "local_first_record")
    for log in topic.logs:
        stage.verify(log)


@step(1)
def miss_the_store(stage: Stage) -> None:
    """Writers, local readers and starts do not need the store."""
    hangs = stage.random.random() < 0.5
    stage.note(f"  the store {'hangs' if hangs else 'is killed'}")
    (stage.store.pause if hangs else stage.store.kill)()
    stage.meanwhile(30)
    if stage.random.random() < 0.5:
        stage.stop(stage.lance.numbers)
        stage.lance.start()
    stage.meanwhile(30)
    stage.verify(stage.any_log(lambda topic: not topic.tiered))
    (stage.store.resume if hangs else stage.store.start)()
    stage.verify(stage.any_log(lambda topic: topic.tiered))


@step(1)
def end_tiering(stage: Stage) -> None:
    """The partitions then begin at their local parts, which the step has emptied on all replicas."""
    topic = stage.any_topic(lambda each: each.tiered and not each.expires)
    end_transactions(stage)
    wait_for_all_records(stage, topic, "local_first_record")
    closed = os.path.join("segments", topic.name, "*", "*-*.lnc")
    wait_for(lambda: [glob.glob(closed, root_dir=node.data_dir) for node in stage.cluster],
             lambda paths: not any(paths),
             what=f"no replica has a closed segment of {topic.name}", **RETRYING)
    stage.insist("topic", "set", topic.name, "--setting=remote.storage.enable=false",
                 "--setting=remote.log.delete.on.disable=true")
    for log in topic.logs:
        wait_for(lambda log=log: stage.start_of(log.topic, log.partition) >= log.end,
                 what=f"{log} begins at {log.end}", **RETRYING)
        log.start = log.end
    stage.insist("topic", "set", topic.name, "--setting=remote.storage.enable=true")


def wait_state_stored(stage: Stage) -> None:
    """Waits until the bucket has the topics and offsets of this moment."""
    since = time.monotonic()

    def attempt() -> bool:
        asked = time.monotonic()
        reports = stage.reports()
        ages = [each["state_age_ms"] for each in reports if "state_age_ms" in each]
        # A node that stalls gives no report, and its states are late.
        if len(reports) < len(stage.cluster.nodes) or not ages or asked - max(ages) / 1000 < since:
            raise NotYet(reports)
        return True

    wait_for(attempt, what="the bucket has the state", **RETRYING)


def restore(site: Site, *flags: str) -> harness.Outcome:
    """Without --yes the command only reports what the bucket has."""
    node = site.cluster[1]
    outcome = harness.run(node.binary, "new-cluster", "--from-bucket", "--config", node.config_path,
                          "--data-dir", node.data_dir, *flags, env=node.env, timeout=HANG_SECONDS)
    if outcome.code != 0:
        raise AssertionError(f"the restore from the bucket has failed: {outcome}")
    return outcome


def wait_restorable(stage: Stage, site: Site, topics: list[Topic]) -> None:
    """Waits for two things that no status shows. A leader reports its first record to `__meta` some
    time after a deletion. And the uploaded end of a compacted partition includes its compacted part,
    whose upload may be pending, after an outage of the store for many seconds."""
    ends = {(topic.name, each["partition"]): each.get("end_record", 0)
            for topic in topics if topic.compacted for each in rows(stage, topic)}

    def attempt() -> bool:
        found = {(each["topic"], each["partition"]): each
                 for each in json.loads(restore(site, "--json").text)["partitions"]}
        for log in (log for topic in topics for log in topic.logs):
            row = found[name := (log.topic, log.partition)]
            lacks_records = (log.compacted and log.kept_from(time.time()) < log.end and
                             row["end_record"] < max(ends[name], log.end))
            if lacks_records or row["first_record"] < log.start:
                raise NotYet(row)
        return True

    wait_for(attempt, what="the bucket has each start and each compacted part", **RETRYING)


@step(1)
def drill(stage: Stage) -> None:
    """A node is restored from the bucket beside the living cluster, and sends it only reads."""
    topics = [*stage.topics.values(), stage.input]
    copied = [each for each in topics if each.tiered or stage.copies_all]
    end_transactions(stage)
    for topic in copied:
        wait_for_all_records(stage, topic, "uploaded_end_record")
    wait_state_stored(stage)
    with s3_proxy.Proxy(stage.store) as proxy, contextlib.closing(Site(1, stage.remote(proxy))) as site:
        wait_restorable(stage, site, copied)
        stage.note(restore(site, "--yes").text)
        site.lance.start()
        for topic in topics:
            site.require_settings(topic.name, topic)
        for log in (log for topic in copied for log in topic.logs):
            verify_copy(site, log.topic, log, lambda _: True)
        verify_positions(stage, site)
        if writes := [each for each in proxy.requests if each.verb in ("PUT", "DELETE", "POST")]:
            raise AssertionError(f"the drill has changed the bucket: {writes}")


def verify_positions(stage: Stage, site: Site) -> None:
    """A restore sets an offset beyond the end of a log to that end, and all offsets of an empty log."""
    end, is_empty = site.reader.end(INPUT), not (stage.input.tiered or stage.copies_all)
    for job in stage.jobs:
        committed = stage.history.position(job.name)
        wanted = end if is_empty and committed >= 0 else min(committed, end)
        if (got := site.position(job.name)) != wanted:
            raise AssertionError(f"the restored {job.name} has the offset {got}, and not {wanted}")


@final
def deleted_topics_leave_the_bucket(stage: Stage) -> None:
    """An upload may have arrived behind the sweep of its topic. A new leader of `__meta` lists all
    folders, as it does once a day."""
    stage.stop(stage.lance.numbers)
    stage.lance.start()
    names = [INPUT, *stage.topics, *(tee.target for each in stage.topics.values() for tee in each.tees)]
    living = {each["log_id"] for name in names
              for each in stage.insist("topic", "describe", name).json_lines()[0]["partitions"]}

    def attempt() -> bool:
        if orphans := [key for key in stage.store.objects("logs/") if int(key.split("/")[1]) not in living]:
            raise NotYet(orphans)
        return True

    wait_for(attempt, what="the bucket has only objects of living logs", **RETRYING)
