"""These steps stop nodes, replace their disks, and move replicas and leaders."""

import json

from tests.mix import model
from tests.mix.stage import RETRYING, UNAVAILABLE, NotYet, Stage, final, step
from tests.system.lib.waiting import wait_for

CLUSTER = range(3, 10)
WITH_A_FREE_NODE = range(4, 10)
FAILED = 1  # lnc ends with this code when the cluster refuses a request for now.


def placements(stage: Stage) -> list[dict]:
    told = json.loads(stage.insist("cluster", "status", codes=(0, FAILED)).text)
    return told.get("cluster", {}).get("logs", [])


def wait_replicated(stage: Stage) -> None:
    """Waits until each log has all its replicas. A node is ready only when it votes in the internal
    logs, which the status does not list."""
    def attempt() -> bool:
        for node in stage.cluster:
            status, _, text = node.http("/health/ready")
            if status != 200:
                raise NotYet(f"node {node.number}: {text}")
        logs = placements(stage)
        for log in logs:
            if sorted(log["voters"]) != sorted(log["replicas"]):
                raise NotYet(log)
        return bool(logs)

    wait_for(attempt, what="each log has its replicas", **RETRYING)


def wait_dispensable(stage: Stage, number: int) -> None:
    """Waits until each log keeps its majority without the node."""
    wait_replicated(stage)
    stage.insist("cluster", "health", "--stop", number, again=(FAILED,))


def lead(stage: Stage, logs: list[model.Log], place: int) -> None:
    """Makes the replica at this place of each partition's list the leader. Each attempt reads the
    lists again, because the status may be older than the end of a move. The lists are sorted,
    because a transfer changes their order."""
    waiting = {(log.topic, log.partition): log for log in logs}

    def attempt() -> bool:
        refusals = []
        for each in placements(stage):
            if log := waiting.get(name := (each["topic"], each["partition"])):
                node = stage.cluster[sorted(each["replicas"])[place]]
                outcome = stage.lnc("cluster", "transfer", log, node.number,
                                    codes=(0, FAILED, UNAVAILABLE))
                if stage.reader.find_leader(*name) == (0, node.client_address):
                    stage.note(f"  node {node.number} leads {log}")
                    del waiting[name]
                else:
                    refusals.append(outcome)
        if waiting:
            raise NotYet(list(waiting), refusals)
        return True

    wait_for(attempt, what=f"the replicas at place {place} lead", **RETRYING)


@step(1)
def restart_all(stage: Stage) -> None:
    stage.stop(stage.lance.numbers)
    stage.lance.start()
    stage.verify_all()


@step(1, CLUSTER)
def miss_a_node(stage: Stage) -> None:
    number = stage.random.choice(stage.lance.numbers)
    wait_dispensable(stage, number)
    stage.stop([number])
    stage.meanwhile(30)
    stage.lance.start([number])


@step(1, CLUSTER)
def empty_disk(stage: Stage) -> None:
    def replacements() -> int:
        return sum(node.log().count("event=node_identity_changed") for node in stage.cluster)

    number = stage.random.choice(stage.lance.numbers)
    wait_dispensable(stage, number)
    before = replacements()
    stage.stop([number])
    stage.cluster.wipe(number)
    stage.meanwhile()
    stage.lance.start([number])
    stage.meanwhile()
    wait_for(replacements, lambda count: count > before,
             what=f"the cluster notices the new disk of node {number}", **RETRYING)
    wait_replicated(stage)


@step(2, WITH_A_FREE_NODE)
def move_replicas(stage: Stage) -> None:
    log = stage.any_log()
    nodes = ",".join(map(str, stage.random.sample(stage.lance.numbers, 3)))
    stage.note(f"  {log} to nodes {nodes}")
    stage.insist("cluster", "move", log, nodes, again=(FAILED,))
    stage.meanwhile()
    stage.insist("cluster", "move", log, nodes, "--wait")
    stage.verify(log)


@step(3, CLUSTER)
def move_leader(stage: Stage) -> None:
    lead(stage, [stage.any_log()], stage.random.randrange(3))


@final
def each_replica_serves_the_same(stage: Stage) -> None:
    """Each replica compacts its own files, and only a leader is read."""
    if len(stage.lance.numbers) in CLUSTER:
        for place in range(3):
            lead(stage, stage.logs(), place)
            for log in stage.logs():
                stage.verify(log)
