"""The tests of mirrors see a source and a mirror through these classes.

An Endpoint is any cluster that speaks Kafka's protocol. A Site is a LANCE, which also takes lnc.
Each wait is for a condition, and gives up only after HANG_SECONDS.
"""

import concurrent.futures
import contextlib
import json
import os
import struct
import time
from collections.abc import Callable, Iterable
from typing import Any

from tests.kafka import brokers, raw_line, topic_requests
from tests.kafka.differ.codec import Bytes
from tests.kafka.raw import listed, text
from tests.kafka.raw_line import (CLUSTER, DENY, GROUP, TOPIC, TRANSACTIONAL_ID, acl, after, few,
                                  pack)
from tests.kafka.raw_transactions import GROUP_KEY, Producer, Reader, compact
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test

HANG_SECONDS = 180
EARLIEST = -2
CONTROL = 0x20  # This attribute of a batch makes it a marker.
UNKNOWN_TOPIC, LOADING, NOT_STORED, TOPIC_REFUSED, TOPIC_EXISTS = 3, 14, 19, 29, 36
BEYOND_THE_COPY = 78
# A client gets one of the next errors until it has found a ready leader or coordinator.
NOT_READY = {UNKNOWN_TOPIC, 5, 6, 15, 16}
LOOPBACK = '[mirror]\ntargets = "127.0.0.1,localhost"\n'
PATIENCE = ("--timeout", f"{HANG_SECONDS - 20}s")
WITH_PATIENCE = {"cutover", "failover", "return", "recopy"}
ROOT = "root"

Json = dict[str, Any]
Address = tuple[str, int]


def full_rights(user: str) -> list[tuple]:
    return [acl(user, "All", CLUSTER, "kafka-cluster"),
            *(acl(user, "All", kind, "*") for kind in (TOPIC, GROUP, TRANSACTIONAL_ID))]


def fence(topic: str) -> tuple:
    return acl("*", "Write", TOPIC, topic, permission=DENY)


def split_batches(data: bytes) -> Iterable[tuple[int, int, bytes]]:
    """Yields the first offset, the last offset and the bytes of each complete batch."""
    at = 0
    while len(data) - at >= 61:
        first, length = struct.unpack_from(">qi", data, at)
        if at + 12 + length > len(data):
            return
        yield first, first + struct.unpack_from(">i", data, at + 23)[0], data[at:at + 12 + length]
        at += 12 + length


class Endpoint:
    """With `node`, all requests go to that address instead of the advertised ones."""

    def __init__(self, servers: str, node: Address | None = None) -> None:
        self.servers, self.node = servers, node
        self._clients: list[Any] = []
        self.committed = self._client(Reader)
        self.uncommitted = self._client(Reader, False)

    def connect(self, address: Address) -> raw_line.Line:
        return raw_line.Line(address)

    def _client(self, kind: type, *words: object, seconds: float = HANG_SECONDS) -> Any:
        self._clients.append(kind(self.servers, *words, connect=self.connect, seconds=seconds,
                                  node=self.node))
        return self._clients[-1]

    def disconnect(self) -> None:
        for client in self._clients:
            client.close()

    def line(self) -> contextlib.closing[raw_line.Line]:
        """Returns a new connection to the first node that takes one."""
        def attempt() -> raw_line.Line | None:
            for address in self.committed.addresses:
                with contextlib.suppress(OSError):
                    return self.connect(address)
            return None

        return contextlib.closing(
            wait_for(attempt, what=f"{self.servers} takes a connection", seconds=HANG_SECONDS))

    def producer(self, transactional_id: str | None = None, protocol: int = 1) -> Producer:
        return self._client(Producer, transactional_id, protocol).start()

    def initialize_ids(self, subtasks: int, checkpoints: int) -> None:
        """Leaves the transactional ids of a Flink sink at a cluster of one broker."""
        self.producer("sink-0-0").close()

        def of_subtask(subtask: int) -> None:
            with self.line() as line:
                for number in range(checkpoints):
                    body = text(f"sink-{subtask}-{number}") + pack("i", 60_000)
                    wait_for(lambda body=body: line.ask(22, 1, body).take("ih")[1], equals=0)

        with concurrent.futures.ThreadPoolExecutor(subtasks) as pool:
            list(pool.map(of_subtask, range(subtasks)))

    def adopt(self, producer: Producer) -> Producer:
        """Returns a producer of this cluster with the id, epoch and sequences of another one."""
        moved = self._client(Producer, producer.id, producer.protocol)
        moved.producer_id, moved.epoch = producer.producer_id, producer.epoch
        moved.sequences = producer.sequences.copy()
        return moved

    def write(self, topic: str, values: list[bytes], partition: int = 0,
              producer: Producer | None = None, **options: Any) -> int:
        """Writes one idempotent batch, and returns its offset."""
        writer = producer or self.producer()
        error = writer.produce(topic, values, partition, **{"attributes": 0} | options)
        assert error == 0, f"Produce to {topic}/{partition} failed with {error}"
        if not producer:
            writer.close()
        return writer.offset

    def refusal(self, topic: str, producer: Producer | None = None) -> int:
        """Returns the leader's first answer to a batch."""
        writer = self.adopt(producer or self.producer())
        writer.seconds = 0

        with contextlib.closing(writer):
            return wait_for(lambda: writer.produce(topic, [b"probe"], attributes=0),
                            lambda error: error not in NOT_READY, retry_on=OSError,
                            what=f"the leader of {topic} answers", seconds=HANG_SECONDS)

    def try_create(self, topic: str, partitions: int = 1, settings: dict[str, str] | None = None,
                   replicas: int = -1) -> int:
        wanted = topic_requests.new_topic(topic, partitions, replicas, settings)
        with self.line() as line:
            answer = line.ask(19, 4, listed([wanted]) + pack("i?", 20_000, False))
            return topic_requests.results(answer)[0][1]

    def create(self, topic: str, partitions: int = 1, settings: dict[str, str] | None = None,
               replicas: int = -1) -> None:
        """An attempt whose answer was late may have created the topic."""
        wait_for(lambda: self.try_create(topic, partitions, settings, replicas),
                 lambda error: error in (0, TOPIC_EXISTS), what=f"{topic} is created",
                 seconds=HANG_SECONDS)
        for partition in range(partitions):
            self.end(topic, partition)

    def describe(self, topic: str, create: bool = False) -> tuple[int, bytes, int]:
        """Returns the error code, the topic id, and the leader epoch of the first partition."""
        with self.line() as line:
            body = few([bytes(16) + compact(topic) + b"\0"]) + pack("??", create, False)
            rest = Bytes(line.ask(3, 12, body).read())

        def skip_text() -> None:
            rest.take(max(rest.uvarint() - 1, 0))

        rest.take(4)
        for _ in range(rest.uvarint() - 1):
            rest.take(4), skip_text(), rest.take(4), skip_text(), rest.uvarint()
        skip_text(), rest.take(4), rest.uvarint()
        error, _, uuid, _ = rest.fixed("h"), skip_text(), rest.take(16), rest.take(1)
        epoch = struct.unpack(">10xi", rest.take(14))[0] if rest.uvarint() > 1 else -1
        return error, uuid, epoch

    def start_of(self, topic: str, partition: int = 0) -> int:
        return self.uncommitted.end(topic, partition, EARLIEST)

    def end(self, topic: str, partition: int = 0) -> int:
        return self.uncommitted.end(topic, partition)

    def values(self, topic: str, partition: int = 0) -> list[bytes]:
        return [value for _, _, value in self.records(topic, partition)]

    def records(self, topic: str, partition: int = 0) -> list[tuple[int, bytes, bytes]]:
        """Returns offset, key and value of each committed record."""
        return self.committed.keyed_records(topic, partition, self.start_of(topic, partition), 4)

    def wait_stable(self, topic: str, partition: int = 0) -> None:
        """Waits for the markers of ended transactions. No transaction may be open."""
        wait_for(lambda: self.committed.end(topic, partition) == self.end(topic, partition),
                 what=f"{topic}/{partition} has its markers", seconds=HANG_SECONDS)

    def batches(self, topic: str, partition: int = 0) -> dict[int, bytes]:
        """Returns the batches that have records, by their first offset, without leader epochs.
        LANCE serves a batch that compaction has emptied as a marker without a producer, so such a
        marker is left out too."""
        offset, end, found = self.start_of(topic, partition), self.end(topic, partition), {}
        deadline = time.monotonic() + HANG_SECONDS
        while offset < end:
            assert time.monotonic() < deadline, f"{topic}/{partition} gives nothing at {offset}"
            wanted = listed([text(topic) + listed([pack("iiqqi", partition, -1, offset, -1,
                                                        1 << 20)])])
            body = pack("iiii?ii", -1, 500, 1, 1 << 20, False, 0, -1) + wanted
            error, answer = self.uncommitted.ask_leader(
                topic, partition, (1, 11, body + listed([]) + text("")), "ihiisii")
            assert error == 0, f"Fetch of {topic}/{partition}/{offset} failed with {error}"
            answer.take("qqq"), answer.listed(lambda answer=answer: answer.take("qq"))
            for first, last, batch in split_batches(answer.read(answer.take("ii")[1])):
                is_filler = batch[22] & CONTROL and batch[43:51] == pack("q", -1)
                if last >= offset and any(batch[57:61]) and not is_filler:
                    found[first] = batch[:12] + batch[16:]
                offset = max(offset, last + 1)
        return found

    def trim(self, topic: str, offset: int, partition: int = 0) -> None:
        body = listed([text(topic) + listed([pack("iq", partition, offset)])]) + pack("i", 20_000)
        error, _ = self.uncommitted.ask_leader(topic, partition, (21, 1, body), "iisiiq")
        assert error == 0, f"DeleteRecords of {topic}/{partition} failed with {error}"

    def try_commit(self, group: str, topic: str, offset: int, metadata: str = "") -> int:
        """Commits for partition 0 without a member, and returns the first answer."""
        body = (text(group) + pack("i", -1) + text("") +
                listed([text(topic) + listed([pack("iqi", 0, offset, -1) + text(metadata)])]))
        with contextlib.closing(self._client(Reader, seconds=0)) as once:
            return once.ask_coordinator(group, GROUP_KEY, (8, 6, body), "iisii")[0]

    def commit(self, group: str, topic: str, offset: int, metadata: str = "") -> None:
        wait_for(lambda: self.try_commit(group, topic, offset, metadata), equals=0,
                 what=f"{group} commits {offset}", seconds=HANG_SECONDS)

    def position(self, group: str, topic: str) -> tuple[int, str]:
        """Returns the offset and the metadata that the group has for partition 0."""
        found = []

        def read_error(answer: Any) -> int:
            answer.take("i")
            found[:] = answer.listed(lambda: (answer.text(), answer.listed(
                lambda: (answer.take("iqi")[1], answer.text(), *answer.take("h"))))[1][0])
            return after(answer, "") or found[0][2]

        body = text(group) + listed([text(topic) + listed([pack("i", 0)])])
        error, _ = self.committed.ask_coordinator(group, GROUP_KEY, (9, 5, body), read_error)
        assert error == 0, f"OffsetFetch of {group} failed with {error}"
        return found[0][0], found[0][1] or ""

    def join(self, group: str, topic: str) -> str:
        """Returns the id of a new member, which needs no heartbeat for five minutes."""
        subscription = pack("h", 0) + listed([text(topic)]) + pack("i", -1)
        body = (text(group) + pack("ii", 300_000, 300_000) + text("") + text("consumer") +
                listed([text("range") + pack("i", len(subscription)) + subscription]))
        error, answer = self.committed.ask_coordinator(group, GROUP_KEY, (11, 2, body), "i")
        assert error == 0, f"JoinGroup of {group} failed with {error}"
        answer.take("i"), answer.text(), answer.text()
        return answer.text()

    def leave(self, group: str, member: str) -> None:
        request = (13, 1, text(group) + text(member))
        error, _ = self.committed.ask_coordinator(group, GROUP_KEY, request, "i")
        assert error == 0, f"LeaveGroup of {group} failed with {error}"

    def acls(self) -> list[tuple]:
        with self.line() as line:
            return line.acls()

    def grant(self, *acls: tuple) -> None:
        with self.line() as line:
            results = line.create_acls(acls)
        assert not any(error for error, _ in results), results
        wait_for(self.acls, set(acls).issubset, what="the ACLs are stored", seconds=HANG_SECONDS)

    def revoke(self, entry: tuple) -> None:
        with self.line() as line:
            assert line.delete_acls(entry) == [entry], f"there is no ACL {entry}"


def require_same(source: Endpoint, copy: Endpoint, topic: str, partition: int = 0) -> int:
    """Requires the same start, end and batches on both sides, and returns the number of batches.
    The source must stand still."""
    def bounds() -> list[tuple[int, int]]:
        return [(each.start_of(topic, partition), each.end(topic, partition))
                for each in (source, copy)]

    wait_for(bounds, lambda both: both[0] == both[1],
             what=f"{topic}/{partition} has the same bounds", seconds=HANG_SECONDS)
    theirs, ours = source.batches(topic, partition), copy.batches(topic, partition)
    differing = sorted(at for at in {*theirs, *ours} if theirs.get(at) != ours.get(at))
    assert not differing, (
        f"{topic}/{partition} differs in {len(differing)} batches, first at {differing[0]}:\n"
        f"source {theirs.get(differing[0], b'')[:120].hex()}\n"
        f"copy   {ours.get(differing[0], b'')[:120].hex()}")
    return len(theirs)


class Site(Endpoint):
    """A `secure` site has authentication and ACLs, and its clients are the user ROOT. `advertised`
    is the address that a single node gives to clients, while the test keeps its real one.
    `options` are further ones of brokers.Lance."""

    def __init__(self, nodes: int = 1, secure: bool = False, more: str = "",
                 advertised: str | None = None, targets: str = LOOPBACK, **options: Any) -> None:
        self.directory = harness.temp_dir()
        self.token = ""
        self.environment: dict[str, str] = {}
        config = f'{targets}credentials_dir = "{self.directory}"\n{more}'
        if secure:
            access = auth_test.Access(self.directory)
            self.token = access.token(ROOT)
            self.environment = {"LANCE_TOKEN_FILE": self.save("root.token", self.token)}
            config += access.config(with_rules=False, segments="")
        self.lance = brokers.Lance(nodes, more=config, patient=True,
                                   way=lambda address: advertised or address, **options)
        self.cluster: clusters.Cluster = self.lance.cluster
        super().__init__(self.cluster.servers,
                         self.cluster[1].client_address if advertised else None)

    def connect(self, address: Address) -> raw_line.Line:
        line = raw_line.Line(address)
        if self.token and not line.log_in(ROOT, self.token):
            line.close()
            raise ConnectionError("the node has refused the login")
        return line

    def start(self, numbers: list[int] | None = None) -> "Site":
        is_first = not any(node.ready for node in self.cluster)
        self.cluster.start(numbers)
        if is_first and self.token:
            self.grant(*full_rights(ROOT))
            self.cluster.barrier()
        return self

    def kill(self) -> None:
        self.cluster.kill()
        self.disconnect()

    def save(self, name: str, content: str) -> str:
        path = os.path.join(self.directory, name)
        with open(path + ".new", "w", encoding="utf-8") as file:
            file.write(content)
        os.chmod(path + ".new", 0o600)
        os.replace(path + ".new", path)
        return path

    def save_credentials(self, name: str, **keys: object) -> None:
        self.save(f"{name}.toml", "".join(f"{key} = {json.dumps(value)}\n"
                                          for key, value in keys.items()))

    def lnc(self, *words: object, code: int | None = 0, **options: Any) -> harness.Outcome:
        """`code` is the exit code that the command must have, or None for any."""
        outcome = harness.lnc(*words, server=self.servers, env=self.environment,
                              timeout=2 * HANG_SECONDS, **options)
        assert code in (None, outcome.code), f"lnc {' '.join(map(str, words))}: {outcome}"
        return outcome

    def refused(self, *words: object) -> str:
        """Returns all that a command prints which must fail."""
        outcome = self.lnc(*words, code=None)
        assert outcome.code > 0, f"lnc {' '.join(map(str, words))} did not fail: {outcome}"
        return outcome.text + outcome.errors

    def source_flags(self, source: Endpoint, credentials: str = "old") -> list[str]:
        """Returns the flags with which a link reaches the source, and saves its credentials."""
        if not (token := getattr(source, "token", "")):
            return ["--from", source.servers]
        self.save_credentials(credentials, mechanism="SCRAM-SHA-256", user=ROOT, password=token)
        return ["--from", source.servers, "--credentials", credentials]

    def follow(self, link: str, source: Endpoint, topics: str, *flags: object) -> None:
        self.lnc("mirror", "create", link, *self.source_flags(source), "--topics", topics, *flags)

    def wait_copied(self, link: str, *topics: str) -> None:
        self.lnc("mirror", "status", link, *topics, "--wait", *PATIENCE)

    def operate(self, verb: str, link: str, *words: object) -> Json:
        """Runs an operation that must succeed, and returns the status of its first topic."""
        patience = PATIENCE if verb in WITH_PATIENCE else ()
        told = self.lnc("--json", "mirror", verb, link, *words, "--yes", *patience)
        return told.json_lines()[-1]["topics"][0]

    def status(self, link: str, *topics: str) -> Json:
        """Returns an empty list while no leader answers, or no topic matches."""
        told = self.lnc("--json", "mirror", "status", link, *topics, "--partitions", code=None)
        return told.json_lines()[0] if told.out else {"links": [], "topics": [], "error": told}

    def wait_topic(self, link: str, topic: str, condition: Callable[[Json], object]) -> Json:
        return wait_for(lambda: next(filter(condition, self.status(link, topic)["topics"]), None),
                        what=f"the status of {topic} fits", seconds=HANG_SECONDS, every=0.2,
                        show=lambda: self.status(link))

    def wait_state(self, link: str, topic: str, state: str) -> Json:
        return self.wait_topic(link, topic, lambda each: (
            each["row"]["state"], each["row"]["step"]) == (state, "none"))

    def wait_link(self, link: str, condition: Callable[[Json], object]) -> Json:
        return wait_for(lambda: next(filter(condition, self.status(link)["links"]), None),
                        what=f"the status of {link} fits", seconds=HANG_SECONDS, every=0.2,
                        show=lambda: self.status(link))

    def wait_problem(self, kind: str, present: bool = True) -> None:
        def kinds() -> list[str] | None:
            told = self.lnc("--json", "cluster", "health", code=None)
            return [each["kind"] for each in json.loads(told.out)["problems"]] if told.out else None

        wait_for(kinds, lambda found: found is not None and (kind in found) == present,
                 what=f"health {'has' if present else 'lacks'} {kind}", seconds=HANG_SECONDS,
                 every=0.2)

    def missing(self, link: str, topic: str) -> list[tuple[int, int, bytes]]:
        """Returns partition, offset and value of each record that only the source has."""
        told = self.lnc("--json", "mirror", "missing", link, topic)
        return [(each["partition"], each["record"], each["value"].encode())
                for each in told.json_lines()]
