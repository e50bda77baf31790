"""The stage has the nodes, the clients and the model of one run, and the list of the steps that
features bring along. README.md says how a feature joins."""

import collections
import dataclasses
import functools
import os
import random
import time
import typing
from collections.abc import Callable, Iterable

from tests.kafka import brokers, raw_transactions as kafka, topic_requests
from tests.mix import model
from tests.system.lib import evidence, harness, s3_proxy, s3_server
from tests.system.lib.waiting import wait_for

HANG_SECONDS = 240  # A condition that stays false for so long is a hang, on any machine.
UNAVAILABLE, NOT_FOUND, INCOMPLETE = 5, 3, 6  # lnc ends with these exit codes.
SLOW_DRAIN = (1, None)  # A node that drains too slowly ends with 1, or the harness kills it.
TOPIC_ALREADY_EXISTS, NOT_CONTROLLER = 36, 41
EARLIEST = -2
RETENTION = "[retention]\ngrace_s = 0\ninterval_s = 1\n"
MIRRORS = '[mirror]\ntargets = "127.0.0.1"\n'
# With the default timeout a saturated machine elects leaders all the time.
PATIENT = {"LANCE_CLUSTER_ELECTION_MS": "3000"}
SMALL_WAL = {"LANCE_IO_WAL_BYTES": "16MiB"}  # File copies read all of it.
LONGEST_TRANSACTION_MS = 3_600_000  # No transaction of a run ends by its timeout.
JOBS = 4
ANY_SIZE = range(1, 10)  # A stage has one of these numbers of nodes.
COMPACTION = {"max.compaction.lag.ms": "300", "segment.ms": "200", "delete.retention.ms": "1500",
              "min.cleanable.dirty.ratio": "0.01"}
FOR_EVER, SHORT = {"retention.ms": "-1"}, {"retention.ms": "4000"}
TIERED = {"remote.storage.enable": "true", "local.retention.ms": "1"}
SEGMENT_SECONDS = 4  # The bucket has each record of a copied topic after this time.
# A run always has one topic with each of these names and settings.
TOPICS = {
    "plain": {"cleanup.policy": "delete"} | FOR_EVER,
    "brief": {"cleanup.policy": "delete"} | SHORT,
    "table": {"cleanup.policy": "compact"} | COMPACTION,
    "cut-table": {"cleanup.policy": "compact,delete"} | COMPACTION | FOR_EVER,
    "brief-table": {"cleanup.policy": "compact,delete"} | COMPACTION | SHORT,
    "tiered": {"cleanup.policy": "delete"} | TIERED | FOR_EVER,
    "brief-tiered": {"cleanup.policy": "delete"} | TIERED | SHORT,
}
INPUT = "input"  # The jobs commit offsets in this topic, which no step changes.

Play = Callable[["Stage"], None]


class Step(typing.NamedTuple):
    play: Play
    times: int
    nodes: range
    light: bool


STEPS: list[Step] = []
FINALS: list[Play] = []


def step(times: int, nodes: range = ANY_SIZE, light: bool = False) -> Callable[[Play], Play]:
    """Registers a step that each round plays so many `times`, if the stage has one of these numbers
    of `nodes`. A `light` step is also played in the middle of other steps: it must work while a
    node is down, and must neither delete nor stop anything."""
    def register(play: Play) -> Play:
        STEPS.append(Step(play, times, nodes, light))
        return play

    return register


def final(play: Play) -> Play:
    """Registers a check for the end of a run, when no transaction is open any more."""
    FINALS.append(play)
    return play


@dataclasses.dataclass
class Tee:
    """A tee of the model stands for the tees of all partitions that have one target."""

    target: str
    ids: list[int]
    firsts: list[int]  # The partitions began at these offsets when the tee was created.
    paused: bool = False


class Topic:
    def __init__(self, name: str, settings: dict[str, str], partitions: int) -> None:
        self.name, self.settings = name, settings
        self.compacted = "compact" in settings["cleanup.policy"]
        self.deletes = "delete" in settings["cleanup.policy"]
        self.tiered = "remote.storage.enable" in settings
        age_ms = int(settings.get("retention.ms", -1))
        self.expires = age_ms > 0
        self.logs = [model.Log(name, each, self.compacted, age_ms / 1000 if self.expires else None)
                     for each in range(partitions)]
        self.tees: list[Tee] = []


class Job:
    """A job reads INPUT exactly once: its transactions have records and an offset of its group."""

    def __init__(self, servers: str, name: str, protocol: int) -> None:
        self.name = name  # The name is the transactional id and the group.
        self.producer = kafka.Producer(servers, name, protocol, LONGEST_TRANSACTION_MS,
                                       seconds=HANG_SECONDS)
        self.transaction: model.Transaction | None = None


class NotYet(Exception):
    """A probe of wait_for() raises this exception to say why it has failed."""


# Options of wait_for() for the steps. A lost connection is retried, because steps stop nodes.
RETRYING = {"seconds": HANG_SECONDS, "every": 0.1, "retry_on": (OSError, NotYet)}


def require(what: str, findings: list[model.Finding]) -> None:
    if findings:
        raise AssertionError(f"{what}, {len(findings)} findings:\n" +
                             "\n".join(f"  {each}" for each in findings[:10]))


def succeed(what: str, error: int) -> None:
    if error != 0:
        raise AssertionError(f"{what} failed with Kafka's error {error}")


class Site:
    """A site is a cluster or a single node, with the clients that ask it. `remote` is its section
    [remote]. Without one, the site has a folder of its own as its store."""

    def __init__(self, nodes: int, remote: str = "", data_dir: str | None = None) -> None:
        remote = remote or s3_server.section(url=f"file://{harness.temp_dir()}")
        options = {"env": PATIENT | SMALL_WAL, "data_dir": data_dir}
        self.lance = brokers.Lance(nodes, more=RETENTION + MIRRORS + remote, each=lambda _: options)
        self.cluster, self.servers = self.lance.cluster, self.lance.servers
        self.reader = kafka.Reader(self.servers, seconds=HANG_SECONDS)

    def close(self) -> None:
        self.reader.close()
        self.lance.kill()

    def lnc(self, *words: object, codes: Iterable[int] = (0,),
            stdin: bytes = b"") -> harness.Outcome:
        """Runs lnc once, with JSON as its output."""
        outcome = harness.lnc("--json", "--timeout", f"{HANG_SECONDS // 2}s", *words, stdin=stdin,
                              server=self.servers, timeout=HANG_SECONDS)
        if outcome.code not in codes:
            raise AssertionError(f"lnc {' '.join(map(str, words))}: {outcome}")
        return outcome

    def insist(self, *words: object, codes: Iterable[int] = (0,),
               again: Iterable[int] = ()) -> harness.Outcome:
        """Repeats a command while the cluster is unavailable, or the exit code is in `again`."""
        def attempt() -> harness.Outcome:
            outcome = self.lnc(*words, codes=(*codes, *again, UNAVAILABLE))
            if outcome.code not in codes:
                raise NotYet(outcome)
            return outcome

        return wait_for(attempt, what=f"lnc {' '.join(map(str, words))} succeeds", **RETRYING)

    def create_topic(self, name: str, partitions: int, settings: dict[str, str]) -> None:
        replicas = min(3, len(self.cluster.nodes))

        def attempt() -> bool:
            ((_, error, message),) = topic_requests.create_topics(
                self.cluster.running()[0].client_address,
                [topic_requests.new_topic(name, partitions, replicas, settings)])
            if error in kafka.RETRIED_AT_LEADER or error == NOT_CONTROLLER:
                raise NotYet(message)
            if error not in (0, TOPIC_ALREADY_EXISTS):  # An earlier attempt may have succeeded.
                raise AssertionError(f"CreateTopics of {name} failed with {error}: {message}")
            return True

        wait_for(attempt, what=f"{name} is created", **RETRYING)

    def delete_topic(self, name: str) -> None:
        """Returns when no node knows the topic. Until then a node may take records for it."""
        self.insist("topic", "delete", name, "--yes", codes=(0, NOT_FOUND))
        for node in self.cluster.running():
            client = kafka.Client(node.client_address)
            wait_for(lambda client=client: client.find_leader(name)[0], equals=kafka.UNKNOWN_TOPIC,
                     what=f"node {node.number} forgets {name}", **RETRYING)
            client.close()

    def start_of(self, topic: str, partition: int) -> int:
        return self.reader.end(topic, partition, EARLIEST)

    def wait_stable(self, topic: str, partition: int, end: int) -> None:
        wait_for(lambda: self.reader.end(topic, partition), lambda offset: offset >= end,
                 what=f"committed readers of {topic}/{partition} reach {end}", **RETRYING)

    def view(self, topic: str, partition: int) -> model.View:
        """Reads a partition as a committed consumer does. Retention may move its start."""
        def attempt() -> model.View:
            end, start = self.reader.end(topic, partition), self.start_of(topic, partition)
            try:
                records = self.reader.keyed_records(topic, partition, start, tries=4)
            except AssertionError as error:
                if self.start_of(topic, partition) > start:
                    raise NotYet(error) from error
                raise
            return model.View(max(start, self.start_of(topic, partition)), end, records)

        return wait_for(attempt, what=f"{topic}/{partition} is read", **RETRYING)

    def consumed(self, log: model.Log) -> list[model.Seen]:
        """Reads with lnc. Retention or the removal of tombstones may overtake the reader."""
        codes = (0, INCOMPLETE) if log.compacted or log.max_age else (0,)
        outcome = self.insist("consume", "--topic", log.topic, "--partition", log.partition,
                              codes=codes)
        return [(each["record"], each["key"].encode(),
                 None if each["value"] is None else each["value"].encode())
                for each in outcome.json_lines()]

    def position(self, group: str) -> int:
        """Returns the group's offset in INPUT, or -1. No offset of the group may be pending."""
        def attempt() -> tuple[int]:
            error, offset = self.reader.group_offset(group, INPUT)
            if error == kafka.UNSTABLE_OFFSET_COMMIT:
                raise NotYet("the offset is pending")
            succeed(f"OffsetFetch of {group}", error)
            return (offset,)

        return wait_for(attempt, what=f"{group} has a stable offset", **RETRYING)[0]

    def require_settings(self, name: str, original: Topic) -> None:
        """Requires that the topic `name` reads back the settings that its original was given. Each
        node is asked, so that the next command finds the topic on whichever node it reaches."""
        def attempt(address: tuple[str, int]) -> bool:
            ((error, told),) = topic_requests.describe_configs(address, [name],
                                                               [list(original.settings)])
            if error in kafka.RETRIED_AT_LEADER:
                raise NotYet(error)
            succeed(f"DescribeConfigs of {name}", error)
            if {key: value for key, (value, _) in told.items()} != original.settings:
                raise NotYet(told)  # The node may not have applied the last change yet.
            return True

        for node in self.cluster.running():
            wait_for(functools.partial(attempt, node.client_address),
                     what=f"{name} has the settings {original.settings} on node {node.number}",
                     **RETRYING)

    def reports(self) -> list[dict]:
        """Returns what the nodes that answer say of the bucket."""
        told = self.insist("remote", "status", codes=(0, 1)).json_lines()
        return [node["report"] for each in told for node in each["nodes"] if "report" in node]

    def wait_standing(self, standing: str) -> None:
        wait_for(lambda: [each["standing"] for each in self.reports()],
                 equals=[standing] * len(self.cluster.nodes),
                 what=f"each node is {standing} to its bucket", **RETRYING)

    def wait_markers(self) -> None:
        """Waits until each transaction that has ended has its markers, also behind an open one."""
        wait_for(lambda: not any(each["state"] in ("committing", "aborting")
                                 for each in self.insist("transaction", "list").json_lines()),
                 what="all markers are stored", **RETRYING)


class Stage(Site):
    """A step takes each choice from `random`, and lets no choice depend on an answer of a node.
    So a seed repeats the steps, whatever the timing is."""

    def __init__(self, nodes: int, seed: int) -> None:
        self.random = random.Random(seed)
        self.store, self.copies_all = s3_server.Server(), self.random.random() < 0.5
        super().__init__(nodes, self.remote())
        self.spare = Site(1)  # Restores and imports go to this node.
        self.directory = harness.temp_dir()
        self.history = model.History()
        self.topics: dict[str, Topic] = {}
        self.input = Topic(INPUT, TOPICS["plain"], 1)
        self.jobs = [Job(self.servers, f"job-{each}", 1 + each % 2) for each in range(JOBS)]
        self.writer = kafka.Producer(self.servers, None, 1, seconds=HANG_SECONDS)
        self.steps = [each for each in STEPS if nodes in each.nodes]
        self.played: collections.Counter[str] = collections.Counter()
        self._serial = 0
        self._journal = open(os.path.join(self.directory, "steps.log"), "w", encoding="utf-8",
                             buffering=1)
        evidence.CLIENT_LOGS[:] = [self._journal.name]

    def remote(self, via: s3_proxy.Proxy | None = None) -> str:
        """Returns the section [remote] of a node that uses the stage's bucket."""
        return self.store.section(via=via, segment_s=SEGMENT_SECONDS, copy_all=self.copies_all)

    def start(self) -> None:
        self.note(f"copy_all is {self.copies_all}")
        self.store.start()
        self.lance.start()
        self.spare.lance.start()
        self.create_topic(INPUT, 1, self.input.settings)
        self.require_settings(INPUT, self.input)
        for name in TOPICS:
            self.make_topic(name)
        for producer in self.producers():
            producer.start()

    def close(self) -> None:
        for producer in self.producers():
            producer.close()
        self.spare.close()
        super().close()
        self.store.kill()
        self._journal.close()

    def note(self, text: str) -> None:
        """Adds a line to steps.log, which a failed run keeps beside the logs of the nodes."""
        now = time.time()
        stamp = time.strftime("%H:%M:%S", time.gmtime(now))
        print(f"{stamp}.{int(now % 1 * 1000):03} {text}", file=self._journal)

    def play(self, chosen: Step) -> None:
        self.note(chosen.play.__name__)
        chosen.play(self)
        self.played[chosen.play.__name__] += 1
        for node in (*self.cluster, *self.spare.cluster):
            if node.process is not None and not node.running():
                raise AssertionError(f"a node ended with {node.process.poll()}: {node.log_tail()}")

    def round(self) -> list[Step]:
        """Returns each step as often as it was registered, in a random order."""
        deck = [each for each in self.steps for _ in range(each.times)]
        self.random.shuffle(deck)
        return deck

    def meanwhile(self, most: int = 12) -> None:
        """Plays some light steps."""
        light = [each for each in self.steps if each.light]
        for each in self.random.choices(light, [each.times for each in light],
                                        k=self.random.randint(1, most)):
            self.play(each)

    def serial(self) -> int:
        """Returns a number that no other call returns."""
        self._serial += 1
        return self._serial

    def producers(self) -> list[kafka.Producer]:
        return [self.writer, *(job.producer for job in self.jobs)]

    def logs(self) -> list[model.Log]:
        return [log for topic in (*self.topics.values(), self.input) for log in topic.logs]

    def any_topic(self, fits: Callable[[Topic], bool] = lambda _: True) -> Topic:
        return self.random.choice([each for each in self.topics.values() if fits(each)])

    def any_log(self, fits: Callable[[Topic], bool] = lambda _: True) -> model.Log:
        return self.random.choice(self.any_topic(fits).logs)

    def make_topic(self, name: str) -> None:
        topic = self.topics[name] = Topic(name, TOPICS[name], self.random.randint(1, 2))
        self.create_topic(name, len(topic.logs), topic.settings)
        self.require_settings(name, topic)

    def remove_topic(self, topic: Topic) -> None:
        """Deletes a topic while its tees run, and then the tees and their targets. The producers
        begin the next topic of that name with the sequence 0."""
        self.delete_topic(topic.name)
        while topic.tees:
            self.remove_tee(topic.tees.pop().target)
        for producer in self.producers():
            for log in topic.logs:
                del producer.sequences[log.topic, log.partition]

    def remove_tee(self, target: str) -> None:
        for each in self.insist("tee", "list").json_lines():
            if each["to"] == target:
                self.insist("tee", "delete", each["id"], codes=(0, NOT_FOUND))
        self.delete_topic(target)

    def stop(self, numbers: list[int]) -> bool:
        """Ends nodes by SIGKILL or by SIGTERM. Returns whether all have stopped in order."""
        if self.random.random() < 0.65:
            self.note(f"  SIGKILL to {numbers}")
            self.cluster.kill(numbers)
            return False
        self.note(f"  SIGTERM to {numbers}")
        codes = set(self.cluster.stop(numbers).values())
        if not codes <= {0, *SLOW_DRAIN}:
            raise AssertionError(f"SIGTERM ended the nodes {numbers} with {codes}")
        return codes == {0}

    def end(self, job: Job, commit: bool) -> None:
        """Ends the job's transaction, if it has one."""
        if job.transaction:
            self.note(f"  {job.name} {'commits' if commit else 'aborts'}")
            succeed(f"EndTxn of {job.name}", job.producer.end(commit))
            self.history.end(job.transaction, commit)
            job.transaction = None

    def end_all(self) -> None:
        for job in self.jobs:
            self.end(job, self.random.random() < 0.7)

    def replace(self, job: Job) -> None:
        """Starts a new instance of the job, which aborts the transaction of the previous one."""
        self.note(f"  {job.name} starts again")
        job.producer.start()
        if job.transaction:
            self.history.end(job.transaction, False)
            job.transaction = None

    def verify(self, log: model.Log) -> None:
        self.wait_stable(log.topic, log.partition, log.stable_end())
        require(str(log), model.confirmed(
            lambda: log.judge(self.view(log.topic, log.partition), time.time())))

    def verify_positions(self) -> None:
        """Judges the offsets of the jobs that have no open transaction."""
        for job in self.jobs:
            wanted = self.history.position(job.name)
            if not job.transaction and (got := self.position(job.name)) != wanted:
                raise AssertionError(f"{job.name} has the offset {got}, and has committed {wanted}")

    def verify_all(self) -> None:
        for log in self.logs():
            self.verify(log)
        self.verify_positions()
