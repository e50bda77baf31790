"""Clients that send single requests, so that no library's retries hide an error."""

import contextlib
import itertools
import threading
import time

from tests.kafka.differ.records import batch
from tests.kafka.mirror_sites import HANG_SECONDS, TOPIC_REFUSED, Endpoint
from tests.kafka.raw import listed, text
from tests.kafka.raw_line import Line, after, pack
from tests.kafka.raw_transactions import GROUP_KEY
from tests.system.lib.waiting import wait_for

SESSION_MS = 1_800_000  # Kafka's maximum, so that a consumer needs no heartbeats.
NO_SUCH_PARTITION = 999
RETRY_BACKOFF_SECONDS = 0.1  # Sarama's default.


def sized(data: bytes) -> bytes:
    return pack("i", len(data)) + data


def produce_request(topic: str, partition: int, values: list[bytes], acks: int = -1,
                    age_seconds: int = 0) -> tuple[int, int, bytes]:
    """Returns a Produce without idempotence. Each value is also its record's key."""
    records = batch(values, int((time.time() - age_seconds) * 1000), values)
    return 0, 7, (text(None) + pack("hi", acks, HANG_SECONDS * 1000) +
                  listed([text(topic) + listed([pack("i", partition) + sized(records)])]))


def is_authorized(line: Line, operation: str, topic: str) -> bool:
    """Tries a Read or a Write. The Write names a partition that does not exist: a broker
    authorizes it first, and then stores nothing."""
    if operation == "Write":
        response = line.ask(*produce_request(topic, NO_SUCH_PARTITION, [b"probe"]))
        return after(response, "isii") != TOPIC_REFUSED
    body = pack("iiiib", -1, 0, 0, 1, 0) + listed([text(topic) + listed([pack("iqi", 0, 0, 1)])])
    return after(line.ask(1, 4, body), "iisii") != TOPIC_REFUSED


def delete_topic(site: Endpoint, topic: str) -> None:
    with site.line() as line:
        error = after(line.ask(20, 3, listed([text(topic)]) + pack("i", 20_000)), "iis")
    assert error == 0, f"DeleteTopics of {topic} failed with {error}"


def delete_group(site: Endpoint, group: str) -> None:
    request = (42, 1, listed([text(group)]))
    error, _ = site.committed.ask_coordinator(group, GROUP_KEY, request, "iis")
    assert error == 0, f"DeleteGroups of {group} failed with {error}"


def alter_setting(site: Endpoint, topic: str, name: str, value: str) -> int:
    """Returns the error code."""
    body = listed([b"\2" + text(topic) + listed([text(name) + b"\0" + text(value)])]) + b"\0"
    with site.line() as line:
        return after(line.ask(44, 0, body), "ii")


def setting(site: Endpoint, topic: str, name: str) -> str | None:
    body = listed([b"\2" + text(topic) + listed([text(name)])]) + b"\0"
    error, response = site.committed.ask_leader(topic, 0, (32, 1, body), "ii")
    assert error == 0, f"DescribeConfigs of {topic} failed with {error}"
    response.text(), response.take("b"), response.text()
    return dict(response.listed(lambda: (response.text(), response.text()))).get(name)


class Consumer:
    """The only member of a classic consumer group."""

    def __init__(self, site: Endpoint, group: str, topics: list[str]) -> None:
        self.site, self.group = site, group
        subscription = pack("h", 0) + listed([text(each) for each in topics]) + pack("i", -1)
        self._join = (pack("ii", SESSION_MS, SESSION_MS) + text("") + text("consumer") +
                      listed([text("range") + sized(subscription)]))
        self._member, self._identity = "", b""

    def _ask(self, key: int, version: int, body: bytes, before_error: str = "i"):
        error, response = self.site.committed.ask_coordinator(
            self.group, GROUP_KEY, (key, version, text(self.group) + body), before_error)
        assert error == 0, f"request {key} of {self.group} failed with {error}"
        return response

    def try_join(self) -> int:
        """Returns the error code of one JoinGroup."""
        with self.site.line() as line:
            return after(line.ask(11, 2, text(self.group) + self._join), "i")

    def join(self) -> "Consumer":
        response = self._ask(11, 2, self._join)
        (generation,), _, _ = response.take("i"), response.text(), response.text()
        self._member = response.text()
        self._identity = pack("i", generation) + text(self._member)
        assignment = pack("hii", 0, 0, -1)
        self._ask(14, 1, self._identity + listed([text(self._member) + sized(assignment)]))
        return self

    def commit(self, topic: str, partition: int, offset: int) -> None:
        offsets = listed([text(topic) + listed([pack("iqi", partition, offset, -1) + text("")])])
        self._ask(8, 6, self._identity + offsets, "iisii")

    def leave(self) -> None:
        """The coordinator responds before it has stored the change, so a kill could bring the
        member back for its long session. A second request waits for that write."""
        self.site.leave(self.group, self._member)
        self.site.committed.ask_coordinator(
            self.group, GROUP_KEY, (13, 1, text(self.group) + text(self._member)), "i")


class SteadyProducer:
    """Writes single records to partition 0 from a thread, for the length of a `with` block."""

    def __init__(self, site: Endpoint, topic: str, name: str, acks: int, retries: int = 0,
                 pause: float = 0.02) -> None:
        self.name = name
        self.sent: list[bytes] = []
        self.retried: set[bytes] = set()
        self.errors: list[object] = []  # Last error of each record that the producer gave up.
        self._site, self._topic = site, topic
        self._acks, self._retries, self._pause = acks, retries, pause
        self._connections = contextlib.ExitStack()
        self._line: Line | None = None
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self) -> "SteadyProducer":
        self._thread.start()
        self.wait_sent(1)
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set()
        self._thread.join()
        self._connections.close()

    def wait_sent(self, more: int) -> None:
        count = len(self.sent) + more
        wait_for(lambda: len(self.sent) >= count, what=f"{self.name} writes")

    def _run(self) -> None:
        for number in itertools.count():
            value = f"{self.name}:{number}".encode()
            error = self._send(value)
            for _ in range(self._retries):
                if error:
                    time.sleep(RETRY_BACKOFF_SECONDS)
                    self.retried.add(value)
                    error = self._send(value)
            if error:
                self.errors.append(error)
            self.sent.append(value)
            if self._stopped.wait(self._pause):
                return

    def _send(self, value: bytes) -> int | OSError:
        key, version, body = produce_request(self._topic, 0, [value], self._acks)
        try:
            if self._line is None:
                self._line = self._connections.enter_context(self._site.line())
                self._line.socket.settimeout(HANG_SECONDS)
            if self._acks != 0:
                return after(self._line.ask(key, version, body), "isii")
            self._line.socket.sendall(sized(pack("hhi", key, version, 1) + text(None) + body))
            # A broker reports an error of acks=0 by closing the connection. ApiVersions shows
            # that, and keeps this producer from running ahead of a slow broker.
            return after(self._line.ask(18, 0, b""), "")
        except OSError as error:
            self._line = None
            return error
