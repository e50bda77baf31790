"""These steps start nodes on copies of their data directories."""

import contextlib
import os
import pathlib
import random
import shutil
import signal
import time
from collections.abc import Callable

from tests.mix import model
from tests.mix.stage import HANG_SECONDS, Job, Site, Stage, require, step, succeed
from tests.system.lib import harness

PHASES = 3  # The parts of a running node's directory are copied at so many different moments.
COMMITS = 3  # Each job commits so many transactions on the copy.


def copy_files(source: os.PathLike | str, target: os.PathLike | str) -> None:
    outcome = harness.run("cp", "-a", "--sparse=always", source, target, timeout=HANG_SECONDS)
    if outcome.code != 0:
        raise AssertionError(f"{source} cannot be copied: {outcome}")


@step(1)
def continue_on_copies(stage: Stage) -> None:
    """All nodes stop or crash, and the run continues on copies of their directories. The copy of a
    crashed node fences the transactional producers. Copies only read the bucket until they adopt it."""
    in_order = stage.stop(stage.lance.numbers)
    for node in stage.cluster:
        copy_files(node.data_dir, node.data_dir + ".copy")
        shutil.rmtree(node.data_dir)
        os.rename(node.data_dir + ".copy", node.data_dir)
    stage.lance.start()
    if not in_order:
        for job in stage.jobs:
            stage.replace(job)
    stage.wait_standing("copied")
    stage.verify_all()
    stage.insist("remote", "adopt", "--yes")
    stage.wait_standing("owner")


def copy_in_phases(stage: Stage, target: pathlib.Path) -> None:
    """Copies each topic, each internal log and each other entry of the directory at one of several
    moments, between which the clients continue. The node stands still during a phase, because a
    pass of compaction would otherwise damage the copy of its partition, as the manual warns."""
    node, salt = stage.cluster[1], stage.random.getrandbits(32)
    source = pathlib.Path(node.data_dir)
    (target / "segments").mkdir(parents=True)
    for phase in range(PHASES):
        if phase > 0:
            stage.replace(stage.random.choice(stage.jobs))
            for _ in range(3):
                stage.meanwhile(20)
        harness.freeze(node.process)
        try:
            for path in sorted([*source.iterdir(), *(source / "segments").iterdir()]):
                name = path.relative_to(source).as_posix()
                its_phase = random.Random(f"{salt} {name}").randrange(PHASES)
                if name != "segments" and its_phase == phase:
                    stage.note(f"  {name} is copied")
                    copy_files(path, target / name)
        finally:
            node.process.send_signal(signal.SIGCONT)


def commit_on_copy(stage: Stage, site: Site) -> list[model.Log]:
    """New instances of the jobs commit in all partitions. Returns a model of only these records for
    each of the stage's logs, because the copy gives offsets that the original has used."""
    logs = [model.Log(each.topic, each.partition, max_age=each.max_age) for each in stage.logs()]
    history = model.History()
    for original in stage.jobs:
        job = Job(site.servers, original.name, original.producer.protocol)
        with contextlib.closing(job.producer) as producer:
            producer.start()
            for _ in range(COMMITS):
                transaction = model.Transaction()
                for log in logs:
                    text, sent_at = b"copy-%d" % stage.serial(), time.time()
                    succeed(f"Produce of {job.name} to the copy of {log}",
                            producer.send(log.topic, [text], log.partition, [text]))
                    require(f"the copy of {log}",
                            log.append(producer.offset, [(text, text)], transaction, sent_at))
                succeed(f"EndTxn of {job.name} on the copy", producer.commit())
                history.end(transaction, True)
    return logs


def verify_copy(site: Site, copied: model.Log, later: model.Log,
                due: Callable[[model.Record], bool]) -> None:
    border = min(later.records)

    def judge_a_read() -> list[model.Finding]:
        view, now = site.view(later.topic, later.partition), time.time()
        before = [each for each in view.records if each[0] < border]
        behind = [each for each in view.records if each[0] >= border]
        return (copied.judge_copy(model.View(view.start, border, before), now, due) +
                later.judge(view._replace(records=behind), now))

    site.wait_stable(later.topic, later.partition, later.stable_end())
    require(f"the file copy of {copied}", model.confirmed(judge_a_read))


@step(1, nodes=range(1, 2))
def copy_a_running_node(stage: Stage) -> None:
    """A node on such a copy has what was in the segments when the copy began, has nothing that was
    not committed, and stores each commit that it acknowledges."""
    stage.wait_markers()
    stage.cluster[1].restart()  # An orderly stop leaves nothing in the write-ahead log.
    due = stage.history.due(stage.history.moment, {})
    target = pathlib.Path(stage.directory, "copy")
    copy_in_phases(stage, target)
    site = Site(1, stage.remote(), str(target))
    with contextlib.closing(site):
        site.lance.start()
        for copied, later in zip(stage.logs(), commit_on_copy(stage, site), strict=True):
            verify_copy(site, copied, later, due)
    shutil.rmtree(target)
