"""A measurement of tiered storage has a store in memory, nodes that use it, and their topics."""

import argparse
import contextlib
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterable
from typing import Any

from broker import Broker, Metrics, program
from partition_load import Load, Loader, Target, build_load
from borrowed import s3_server, wait_for
from ports import free_ports

HANG_SECONDS = 600
DELAY = "30ms"
FILL_WINDOW = 1 << 16  # So many records are in flight, so that 1,000 partitions get batches too.
TIERED = {"remote.storage.enable": "true"}


class RemoteSite(contextlib.ExitStack):
    """All ends with the `with` block. Nodes and bare transfers reach a `distant` store through a
    relay that delays each request. A topic with the name N is N-0 to the nodes."""

    def __init__(self, chosen: argparse.Namespace, nodes: int = 1, distant: bool = False) -> None:
        super().__init__()
        self.chosen = chosen
        self._keyed, self._bare = build_load(), build_load("barestore")
        self.directory = self._temporary(chosen.dir)
        self.loader = Loader(self._keyed, self.directory)
        self.store = self.enter_context(s3_server.Server("versitygw", self._temporary(chosen.memory)))
        self.endpoint = self._relay() if distant else self.store.endpoint
        self._settings = {
            "REMOTE_URL": self.store.settings()["url"], "REMOTE_ENDPOINT": self.endpoint,
            "REMOTE_ALLOW_PLAINTEXT": "true", "REMOTE_CREDENTIALS_FILE": self.store.keys_file,
            "REMOTE_CACHE_BYTES": "1GiB", "RETENTION_GRACE_S": "0", "RETENTION_INTERVAL_S": "5",
        } | dict(chosen.set)
        self.peers = [f"127.0.0.1:{port}" for port in free_ports(nodes)]
        self.nodes: list[Broker] = []
        self.callback(self._kill_nodes)
        self.nodes += [self._launch(number) for number in range(1, nodes + 1)]
        for node in self.nodes[:3]:
            node.wait_ready()

    def _temporary(self, parent: str) -> str:
        return self.enter_context(tempfile.TemporaryDirectory(prefix="bench-", dir=parent))

    def _relay(self) -> str:
        address = f"127.0.0.1:{free_ports(1)[0]}"
        relay = self.enter_context(subprocess.Popen(
            [self._bare, "delay", address, f"127.0.0.1:{self.store.port}", DELAY],
            stdout=subprocess.PIPE))
        self.callback(relay.kill)
        if not (relay.stdout and relay.stdout.readline()):
            sys.exit("the relay does not start")
        return f"http://{address}"

    def _launch(self, number: int) -> Broker:
        """The first three nodes of a cluster are its founders."""
        founders = ",".join(f"{each}@{address}" for each, address in enumerate(self.peers[:3], 1))
        cluster = {"NODE_ID": str(number), "NETWORK_PEER_BIND": self.peers[number - 1],
                   "REPLICATION_PEERS": founders, "CLUSTER_INSECURE": "true",
                   "CLUSTER_MOVE_MIN_BYTES_PER_S": "1GiB"} if len(self.peers) > 1 else {}
        os.makedirs(place := os.path.join(self.directory, str(number)), exist_ok=True)
        return Broker(self.chosen.bindir, place, cluster | self._settings, wait=False)

    def _kill_nodes(self) -> None:
        for node in self.nodes:
            node.process.kill()
            node.process.wait()

    @property
    def node(self) -> Broker:
        return self.nodes[0]

    @property
    def target(self) -> Target:
        return Target(self.node.facts["lwp"], tuple(node.process.pid for node in self.nodes[:3]))

    def restart(self) -> None:
        """Empties the caches of a single node, and closes its segments."""
        self.node.stop()
        self.nodes[0] = self._launch(1)
        self.node.wait_ready()
        wait_for(lambda: self.metric("writable") > 0, what="the node owns the bucket",
                 seconds=HANG_SECONDS, every=0.25)
        self.target.settle(self.directory)

    def metric(self, name: str, node: Broker | None = None) -> float:
        return Metrics((node or self.node).scrape("/metrics")).value(f"lance_remote_{name}")

    def fill(self, name: str, mebibytes: int, partitions: int = 1) -> None:
        """Creates the topic with records of 1 KiB."""
        program(self._keyed, *Load(partitions=partitions).flags(name, self.target))(
            f"-fill={max(1, mebibytes << 10)}", f"-window={FILL_WINDOW}")
        self.target.settle(self.directory)

    def set(self, name: str, settings: dict[str, str]) -> None:
        self.node.lnc("topic", "set", f"{name}-0",
                      *(f"--setting={key}={value}" for key, value in settings.items()))

    def delete(self, name: str) -> None:
        self.node.lnc("topic", "delete", f"{name}-0", "--yes")
        self.target.settle(self.directory)

    def partitions(self, name: str) -> list[dict[str, Any]]:
        return list(self.node.lnc("remote", "status", f"{name}-0")["partitions"])

    def offload(self, name: str) -> int:
        """Moves all records of the topic to the bucket, and returns the bytes of its objects."""
        self.set(name, TIERED | {"local.retention.ms": "1"})
        wait_for(lambda: self.partitions(name),
                 lambda rows: all(row["end_record"] is not None
                                  and row["local_first_record"] == row["end_record"] for row in rows),
                 what=f"{name} is only in the bucket", seconds=HANG_SECONDS, every=2)
        return sum(each["remote_bytes"] for each in self.partitions(name))

    def bare_mb_s(self, verb: str, path: str, words: Iterable[str]) -> float:
        moved = program("env", f"AWS_ACCESS_KEY_ID={s3_server.KEY}", f"AWS_REGION={s3_server.REGION}",
                        f"AWS_SECRET_ACCESS_KEY={s3_server.SECRET}", self._bare)(
            verb, f"{self.endpoint}/{s3_server.BUCKET}/{s3_server.PREFIX}{path}", *words)
        return float(moved["bytes"] / moved["seconds"] / 1e6)

    def empty(self, folder: str) -> None:
        """Gives the memory of objects back that no node will read."""
        for key in self.store.objects(folder):
            self.store.delete(key)
