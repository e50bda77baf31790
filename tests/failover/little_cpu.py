"""The trials in which a node is killed and returns while all nodes have a tight CPU limit.

The limit is a quota for each node under which 0.4.0 serves 95 % of the load without an election,
and less than half after the kill. So the speed of the machine does not count.
"""

import dataclasses
import os
import time
import unittest

from tests.failover import stage, traffic, trial
from tests.system.lib import clusters
from tests.system.lib.waiting import Timeout, wait_for

CALM_SECONDS = 15
CALM_PART = 0.95
HANDBACKS_UNDER_WAY = 16  # Two nodes may have begun so many before a period, which end in it.
DOWN_SECONDS = 5
STORM_PART = 0.5
ELECTIONS_PER_LOG = 2.5  # A failover and a handback are two.
STORM_END_SECONDS = 300  # They include the start of the last node under the limit.
# The search begins at this multiple of the CPU time of a fixed loop, for 2,000 partitions.
FIRST_QUOTA_PER_LOOP_SECOND = 0.55
QUOTA_STEP = 1.3
QUOTA_STEPS = 6


@dataclasses.dataclass(frozen=True)
class Kill:
    cpus: float
    served: float
    elections_per_log: float

    def __str__(self) -> str:
        return f"{self.served:.0%} served, {self.elections_per_log:.1f} elections a log"


# The trials of one run share what 0.4.0 did, by the number of partitions.
_released_kills: dict[int, Kill] = {}


def first_quota(partitions: int) -> float:
    def loop_seconds() -> float:
        began = time.thread_time()
        sum(number * number for number in range(1_000_000))
        return time.thread_time() - began

    loop = min(loop_seconds() for _ in range(5))
    return FIRST_QUOTA_PER_LOOP_SECOND * loop * max(partitions / trial.PARTITIONS, 0.5)


def is_calm(on: stage.Stage, load: traffic.Traffic) -> bool:
    """Handbacks are no storm, and under a limit they go on for minutes."""
    mark = load.mark()
    changes = on.sleep(CALM_SECONDS)
    served = load.served_since(mark)
    stage.note(f"{served:.0%} served in {CALM_SECONDS} s, with {changes.elections} elections and "
               f"{changes.handed_over} handbacks")
    return (served >= CALM_PART and changes.lost == changes.handed_over
            and changes.elections <= changes.handed_over + HANDBACKS_UNDER_WAY * bool(changes.lost))


def limit(on: stage.Stage, load: traffic.Traffic, cpus: float) -> bool:
    """Returns whether the cluster serves its load under this limit without an election."""
    stage.note(f"each node gets {cpus:.3f} CPUs")
    on.limit(cpus)
    return is_calm(on, load)


def kill_and_return(on: stage.Stage, load: traffic.Traffic, cpus: float, seconds: float) -> Kill:
    node = on.cluster[3]
    led, before, mark = on.leaders.led_by(node), on.leaders.changes(), load.mark()
    if not led:
        raise AssertionError("node 3 leads no log, so its kill would show nothing")
    node.kill()
    on.sleep(DOWN_SECONDS)
    node.launch()
    on.sleep(mark[0] + seconds - time.monotonic())
    kill = Kill(cpus, load.served_since(mark), (on.leaders.changes() - before).elections / led)
    stage.note(f"node 3 led {led} logs; in {seconds:.0f} s after its kill: {kill}; it is "
               f"{'' if os.path.exists(node.ready_path) else 'not '}ready, "
               f"and leads {on.leaders.led_by(node)}")
    return kill


def search_quota(given: trial.Given) -> Kill:
    """Raises the quota until 0.4.0 serves the load, and lowers it until the kill starts a storm. A
    cluster that has had too low a quota may need more than a new one, and so overshoot."""
    cpus, lowered = first_quota(given.partitions), False
    for _ in range(QUOTA_STEPS):
        with given.stages.open(given.need_released(), given.partitions, limited=True) as on:
            load, raised = on.offer(given.rate), 0
            while not limit(on, load, cpus):
                if lowered or raised == QUOTA_STEPS:
                    raise unittest.SkipTest(f"no quota found: 0.4.0 does not serve its load with "
                                            f"{cpus:.3f} CPUs; name one with --cpus")
                cpus, raised = cpus * QUOTA_STEP, raised + 1
                on.limit(None)
                on.settle()
            kill = kill_and_return(on, load, cpus, given.seconds)
        if kill.served < STORM_PART:
            return kill
        cpus, lowered = cpus / QUOTA_STEP, True
    raise unittest.SkipTest(f"no quota found: with {kill.cpus:.3f} CPUs 0.4.0 survives the kill "
                            f"({kill}); name one with --cpus")


def measure(given: trial.Given, bindir: str, cpus: float) -> Kill:
    with given.stages.open(bindir, given.partitions, limited=True) as on:
        load = on.offer(given.rate)
        limit(on, load, cpus)
        return kill_and_return(on, load, cpus, given.seconds)


def released_kill(given: trial.Given) -> Kill:
    if given.partitions not in _released_kills:
        stage.note("0.4.0:")
        _released_kills[given.partitions] = (
            measure(given, given.need_released(), given.cpus) if given.cpus
            else search_quota(given))
    return _released_kills[given.partitions]


def kill(given: trial.Given) -> trial.Row:
    old = None if given.cpus and not given.released else released_kill(given)
    stage.note("this build:")
    new = measure(given, given.bindir, given.cpus or released_kill(given).cpus)
    figure = f"{new.cpus:.3f} CPUs: {new}" + (f" (0.4.0: {old})" if old else "")
    if given.partitions >= trial.MANY_PARTITIONS:
        return trial.Row(figure, "80% served", new.served >= 0.8)
    return trial.Row(figure, f"90% served, {ELECTIONS_PER_LOG} elections a log",
                     new.served >= 0.9 and new.elections_per_log <= ELECTIONS_PER_LOG)


def upgrade(node: clusters.Node, bindir: str) -> None:
    """Starts the other build on a node's data, and does not wait for it."""
    node.kill()
    node.binary = os.path.join(bindir, "lance")
    node.launch()


def mixed(given: trial.Given) -> trial.Row:
    """Node 1 stays old while node 3 is killed, so the survivors are of both versions. Then node 1
    is upgraded under the same limit, and nothing finishes the upgrade."""
    old = released_kill(given)
    stage.note("the mixed cluster:")
    with given.stages.open(given.need_released(), given.partitions, limited=True) as on:
        for number in (2, 3):
            upgrade(on.cluster[number], given.bindir)
            on.cluster[number].wait_ready(stage.SET_UP_SECONDS)
            wait_for(lambda node=on.cluster[number]: on.leaders.led_by(node),
                     what=f"node {number} leads again", seconds=stage.SET_UP_SECONDS, every=1.0)
            on.settle()
        # An earlier producer would keep sending to the node of 0.4.0, which forwards batches for
        # the logs that it has handed back. The run of 0.4.0 alone has no such work.
        load = on.offer(given.rate)
        limit(on, load, old.cpus)
        new = kill_and_return(on, load, old.cpus, given.seconds)
        upgrade(last := on.cluster[1], given.bindir)
        began = time.monotonic()
        try:
            ended = wait_for(lambda: is_calm(on, load) and os.path.exists(last.ready_path),
                             seconds=STORM_END_SECONDS, every=0)
        except Timeout:
            ended = False
        took = time.monotonic() - began - CALM_SECONDS
    return trial.Row(
        f"{old.cpus:.3f} CPUs: {new.served:.0%} served (0.4.0: {old.served:.0%}); with all nodes "
        f"new, {f'calm after {took:.0f} s' if ended else 'never calm'}",
        f"not worse; calm within {STORM_END_SECONDS} s",
        new.served >= (1 - trial.NOT_WORSE) * old.served and ended and took <= STORM_END_SECONDS)
