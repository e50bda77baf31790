"""Starts the servers that loads.py and copies.py measure: LANCE, Apache Kafka and the bare fetch
server. Each ends with its `with` block."""

import contextlib
import dataclasses
import json
import os
import pathlib
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence

from borrowed import wait_for
from certificate import make_certificates
from partition_load import Target, kafka_node, kafka_target
from partition_questions import target_of
from scale import PATIENCE_SECONDS, Nodes


@dataclasses.dataclass(frozen=True)
class Build:
    bindir: str
    settings: dict[str, str] = dataclasses.field(default_factory=dict)


@dataclasses.dataclass(frozen=True)
class Lance:
    nodes: Nodes
    ca: str  # empty without TLS

    @property
    def target(self) -> Target:
        return dataclasses.replace(target_of(self.nodes), ca=self.ca)

    def lnc(self, *words: str, lines: bytes = b"") -> bytes:
        return subprocess.check_output(
            [os.path.join(self.nodes.brokers[0].bindir, "lnc"), "--quiet", "--server",
             self.target.servers, *(["--tls-ca", self.ca] if self.ca else []), *words],
            input=lines, timeout=PATIENCE_SECONDS)

    def restart(self, topic: str) -> None:
        """Empties the caches, and returns when the topic's logs are open."""
        for each in self.nodes.brokers:
            each.stop()
            evict(pathlib.Path(each.data_dir), "*.lnc")
        self.nodes.start()
        wait_for(lambda: json.loads(self.lnc("--json", "topic", "describe", topic))["partitions"],
                 lambda partitions: all(each["state"] == "open" for each in partitions),
                 what="all partitions are open", seconds=PATIENCE_SECONDS)


def evict(directory: pathlib.Path, pattern: str) -> None:
    """Removes the matching files below the directory from the page cache."""
    for path in directory.rglob(pattern):
        with path.open("rb") as file:
            os.fdatasync(file)
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class Servers:
    """All files lie below `directory`."""

    def __init__(self, directory: str) -> None:
        self._directory = pathlib.Path(directory)
        self._ca = str(self._directory / "ca.crt")
        self.kafka_directory = self._directory / "kafka"
        make_certificates(directory)

    @contextlib.contextmanager
    def lance(self, build: Build, count: int = 1, tls: bool = False,
              under: Sequence[str] = ()) -> Iterator[Lance]:
        secure = {"TLS_CERT": str(self._directory / "server.crt"),
                  "TLS_KEY": str(self._directory / "server.key")} if tls else {}
        with tempfile.TemporaryDirectory(dir=self._directory) as root:
            nodes = Nodes(build.bindir, root, count, build.settings | secure, under)
            try:
                yield Lance(nodes, self._ca if tls else "")
            finally:
                nodes.kill()

    @contextlib.contextmanager
    def kafka(self) -> Iterator[dict[bool, Target]]:
        """Yields two listeners of one process, by whether they have TLS."""
        store = self._directory / "both.pem"
        store.write_bytes(b"".join((self._directory / each).read_bytes()
                                   for each in ("server.key", "server.crt")))
        self.kafka_directory.mkdir()
        with kafka_node(
                str(self.kafka_directory),
                "listener.security.protocol.map=CLIENTS:SSL,INNER:PLAINTEXT,CONTROLLER:PLAINTEXT\n"
                f"ssl.keystore.type=PEM\nssl.keystore.location={store}\n"
                "offsets.topic.num.partitions=5\n") as kafka:
            target = kafka_target(kafka)
            yield {False: dataclasses.replace(target, servers="{}:{}".format(*kafka.inner_address)),
                   True: dataclasses.replace(target, ca=self._ca)}


@contextlib.contextmanager
def bare_fetch_server(floor: str, data_dir: str, topic: str) -> Iterator[Target]:
    """`floor` is the path of lance_floor, and `data_dir` belongs to a stopped node."""
    words = [floor, "fetch", "--data-dir", data_dir, "--topic", topic]
    with subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as process:
        try:
            if not (line := process.stdout and process.stdout.readline()):
                sys.exit("failed: " + " ".join(words))
            yield Target(json.loads(line)["address"], (process.pid,))
        finally:
            process.kill()
