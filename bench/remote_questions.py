"""Each part of `./dev bench --only remote` is a method here, and has a store and nodes of its own."""

import argparse
import contextlib
import dataclasses
import os
import pathlib
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from statistics import median

from borrowed import wait_for
from broker import Broker
from memory_questions import IDLE_GOAL_MB
from partition_load import Load
from remote_site import HANG_SECONDS, TIERED, RemoteSite

PARTS = ("beside", "hanging", "replay", "many", "upload", "join", "idle")
PRODUCER = Load(rate=12_000_000 // 1024, warm_up=1, seconds=5, existing=True, each_second=True)
# A period beside a backlog spans whole uploads: the hashing of a segment, and its request.
LONG_PRODUCER = dataclasses.replace(PRODUCER, seconds=12)
# The producer fills more than one such segment in each second.
OWN_SEGMENTS = TIERED | {"segment.bytes": str(8 << 20)}
BACKLOG_MIB = REPLAY_MIB = UPLOAD_MIB = JOIN_MIB = 1024
JOIN_LOCAL_MIB, SEGMENT_MIB = 256, 128
MANY_PARTITIONS, MANY_MIB = 1000, 4096
IDLE_SECONDS = 32  # A node has then given the buffers of its start back.


@dataclasses.dataclass(frozen=True)
class Figure:
    title: str
    value: float
    least: float | None = None
    most: float | None = None

    def is_missed(self) -> bool:
        return (self.least is not None and self.value < self.least or
                self.most is not None and self.value > self.most)

    def verdict(self) -> str:
        if self.least is None and self.most is None:
            return ""
        bound = f"at least {self.least:g}" if self.most is None else f"at most {self.most:g}"
        return f"{bound}: {'MISSED' if self.is_missed() else 'met'}"


def p99_of_seconds(site: RemoteSite, name: str, begin: Callable[[], object] = lambda: None,
                   backlog: int = 0, load: Load = PRODUCER) -> list[float]:
    """Runs the producer for one period. Returns the p99 in ms of each second at whose end at least
    `backlog` bytes wait for their upload."""
    found = []
    with site.loader.started(load, site.target, name) as next_line:
        next_line()
        begin()
        for _ in range(int(load.seconds)):
            second = next_line().get("ack_p99_ms", 1000.0)  # A stalled second has no samples.
            if site.metric("backlog_bytes") >= backlog:
                found.append(second)
    return found


def compare(title: str, seconds: list[float], alone: list[float], most: float) -> Iterator[Figure]:
    yield Figure(f"  {title}, ms", median(seconds))
    yield Figure(f"    the worst of {len(seconds)} seconds, ms", max(seconds))
    yield Figure("    to the typical second alone", median(seconds) / median(alone), most=most)


def forget(paths: list[str]) -> None:
    """Removes the files from the page cache."""
    for path in paths:
        with open(path, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class RemoteQuestions:
    def __init__(self, chosen: argparse.Namespace) -> None:
        self.chosen, self.rounds = chosen, range(chosen.rounds)

    @contextlib.contextmanager
    def _producing(self) -> Iterator[RemoteSite]:
        """A real store has CPUs of its own, so this one gets only those that are idle."""
        with RemoteSite(self.chosen) as site:
            for thread in os.listdir(f"/proc/{site.store.process.pid}/task"):
                os.sched_setscheduler(int(thread), os.SCHED_IDLE, os.sched_param(0))
            for name in ("plain", "own"):
                site.fill(name, 0)
            site.set("own", OWN_SEGMENTS)
            p99_of_seconds(site, "plain")
            yield site

    @staticmethod
    def _beside_backlog(site: RemoteSite, name: str) -> list[float]:
        """A second counts only if the backlog has outlasted it."""
        site.fill(name, BACKLOG_MIB)
        before = site.metric("uploaded_segments_total")
        found = p99_of_seconds(site, "plain", lambda: site.set(name, TIERED), 1, LONG_PRODUCER)
        if site.metric("uploaded_segments_total") == before:
            sys.exit("the node has uploaded nothing of the backlog:\n" + site.node.log_tail())
        site.delete(name)
        site.empty("logs/")
        return found

    def beside(self) -> Iterator[Figure]:
        alone: list[float] = []
        own: list[float] = []
        backlog: list[float] = []
        with self._producing() as site:
            for number in self.rounds:
                alone += p99_of_seconds(site, "plain")
                before = site.metric("uploaded_segments_total")
                own += p99_of_seconds(site, "own")
                if site.metric("uploaded_segments_total") < before + PRODUCER.seconds:
                    sys.exit("the node has not uploaded the producer's segments:\n" + site.node.log_tail())
                backlog += self._beside_backlog(site, f"backlog{number}")
            alone += p99_of_seconds(site, "plain")
        if not backlog:
            sys.exit("no second of the producer lay within the upload of a backlog")
        yield Figure("a producer at 12 MB/s: p99 of a typical second without uploads, ms", median(alone))
        yield from compare("beside uploads of its own segments", own, alone, 1.5)
        yield from compare("beside the upload of a backlog", backlog, alone, 1.5)

    def hanging(self) -> Iterator[Figure]:
        alone: list[float] = []
        hanging: list[float] = []
        with self._producing() as site:
            for _ in self.rounds:
                alone += p99_of_seconds(site, "plain")
                site.store.pause()
                hanging += p99_of_seconds(site, "own")
                if site.metric("backlog_bytes") == 0:
                    sys.exit("no segment has waited for the store:\n" + site.node.log_tail())
                site.store.resume()
                wait_for(lambda: site.metric("backlog_bytes"), equals=0,
                         what="the backlog is uploaded", seconds=HANG_SECONDS, every=0.25)
                site.target.settle(site.directory)
            alone += p99_of_seconds(site, "plain")
        yield Figure("a producer at 12 MB/s: p99 of a typical second without uploads, ms", median(alone))
        yield from compare("with a hanging store", hanging, alone, 1.25)

    def replay(self) -> Iterator[Figure]:
        """The local replay is the second one after the start, so it comes from memory."""
        load, rounds = Load(replay=1), []
        with RemoteSite(self.chosen, distant=True) as site:
            site.fill("local", REPLAY_MIB)
            site.fill("remote", REPLAY_MIB)
            stored = site.offload("remote")
            objects = [f"{key}:{size}" for key, size in site.store.objects("logs/").items()]
            for _ in self.rounds:
                site.restart()
                remote = site.loader.measure(load, site.target, "remote")
                if site.metric("received_bytes_total") < 0.99 * stored:
                    sys.exit("the replay has not come from the bucket")
                bare = site.bare_mb_s("download", "logs", (each[len("logs/"):] for each in objects))
                site.loader.measure(load, site.target, "local")
                local = site.loader.measure(load, site.target, "local")["mb_s"]
                rounds.append((local, bare, remote["mb_s"], remote["process_s_per_gb"],
                               remote["first_record_s"]))
        local, bare, rate, cpu, first = map(median, zip(*rounds, strict=True))
        yield Figure("one consumer: local replay, MB/s", local)
        yield Figure("  bare download with 30 ms for each request, MB/s", bare)
        yield Figure("  replay from the bucket, MB/s", rate)
        yield Figure("    CPU seconds per GB", cpu)
        yield Figure("    to the lesser of both", rate / min(local, bare), least=0.7)
        yield Figure("    first record, s", first, most=0.5)

    def many(self) -> Iterator[Figure]:
        with RemoteSite(self.chosen, distant=True) as site:
            site.fill("many", MANY_MIB, MANY_PARTITIONS)
            site.offload("many")
            stored = sum(site.store.objects("logs/").values())
            site.restart()
            read = site.loader.measure(Load(partitions=MANY_PARTITIONS, replay=1), site.target, "many")
            loads = site.metric("received_bytes_total") / stored
            yield Figure("1,000 partitions with 4 GiB through a cache of 1 GiB, MB/s", read["mb_s"])
            yield Figure("  loaded pieces", site.metric("loaded_pieces_total"))
            yield Figure("  bytes that were loaded, to those of the objects", loads, most=1.2)

    @staticmethod
    def _upload_round(site: RemoteSite, name: str) -> tuple[float, float, float]:
        """Both uploads read the same files from the disk. Returns the bare rate, the node's rate,
        and the node's CPU seconds per GB."""
        site.fill(name, UPLOAD_MIB)
        closed = [path for path in site.node.segments(f"{name}-0") if "-" in os.path.basename(path)]
        size = sum(map(os.path.getsize, closed))
        forget(closed)
        bare = site.bare_mb_s("upload", "bare", closed)
        site.empty("bare/")
        forget(closed)
        wanted = site.metric("uploaded_segments_total") + len(closed)
        cpu, began = site.node.cpu_seconds(), time.monotonic()
        site.set(name, TIERED)
        wait_for(lambda: site.metric("uploaded_segments_total") >= wanted,
                 what=f"{name} is uploaded", seconds=HANG_SECONDS, every=0.1)
        seconds, cpu = time.monotonic() - began, site.node.cpu_seconds() - cpu
        site.delete(name)
        site.empty("logs/")
        return bare, size / seconds / 1e6, cpu / size * 1e9

    def upload(self) -> Iterator[Figure]:
        with RemoteSite(self.chosen) as site:
            rounds = [self._upload_round(site, f"full{number}") for number in self.rounds]
        bare, rate, cpu = map(median, zip(*rounds, strict=True))
        yield Figure("bare upload of four objects at a time with their MD5, MB/s", bare)
        yield Figure("  the node uploads a full topic, MB/s", rate)
        yield Figure("    CPU seconds per GB", cpu)
        yield Figure("    to the bare upload", rate / bare, least=0.5)

    def join(self) -> Iterator[Figure]:
        """The count has all that the new node has received from the others and from the store."""
        with RemoteSite(self.chosen, nodes=4) as site:
            site.fill("grown", JOIN_MIB)
            site.set("grown", TIERED | {"local.retention.bytes": str(JOIN_LOCAL_MIB << 20)})

            def is_offloaded() -> bool:
                """Retention keeps less than one segment beyond its limit."""
                return all(len(node.segments("grown-0")) <= JOIN_LOCAL_MIB // SEGMENT_MIB + 2
                           for node in site.nodes[:3])

            wait_for(is_offloaded, what="the replicas have freed their disks", seconds=HANG_SECONDS,
                     every=0.25)
            time.sleep(10)  # Retention runs once more, for the bytes of the active segment.
            (before,), new = site.partitions("grown"), site.nodes[3]
            if before["remote_bytes"] < before["local_bytes"]:
                sys.exit(f"the remote part is too small to show anything: {before}")
            site.node.lnc("cluster", "add", "4", site.peers[3])
            new.wait_ready()
            site.node.lnc("cluster", "move", "grown-0/0", "2,3,4", "--wait")
            time.sleep(2)  # The node refreshes its metrics each second.
            copied = (new.metrics().value("lance_peer_bytes_in_total") +
                      site.metric("received_bytes_total", new))
        yield Figure("a partition: remote part, MiB", before["remote_bytes"] / (1 << 20))
        yield Figure("  local part, MiB", before["local_bytes"] / (1 << 20))
        yield Figure("  a new node receives, to the local part", copied / before["local_bytes"],
                     most=1.05)

    def idle(self) -> Iterator[Figure]:
        builds = [self.chosen.bindir, *filter(None, [self.chosen.beside])]
        with contextlib.ExitStack() as stack:
            nodes = []
            for build in builds:
                place = stack.enter_context(tempfile.TemporaryDirectory(dir=self.chosen.dir))
                nodes.append(Broker(os.path.abspath(build), place))
                stack.callback(nodes[-1].stop)
            time.sleep(IDLE_SECONDS)
            own, *other = (pathlib.Path("/proc", str(node.process.pid)) for node in nodes)
            threads = [each.read_text() for each in own.glob("task/*/comm")]
            mapped = (own / "maps").read_text()
            yield Figure("an idle node without a bucket, MB", nodes[0].rss() / 1e6, most=IDLE_GOAL_MB)
            yield Figure("  threads", len(threads))
            yield Figure("  threads and libraries of tiered storage", most=0, value=(
                sum("remote" in name for name in threads) + ("libcurl" in mapped) +
                ("libexpat" in mapped)))
            for process, node in zip(other, nodes[1:], strict=True):
                yield Figure("  the other build, MB", node.rss() / 1e6)
                yield Figure("    threads", len(list(process.glob("task/*"))))
