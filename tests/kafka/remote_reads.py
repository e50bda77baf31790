"""The committed reader of each library replays records that are only in the bucket: from a slow
store, and from a store that is away for longer than a node lets a fetch wait. A reader must get each
committed record once, with rising offsets. The programs are those of client_scene.py."""

import concurrent.futures
import contextlib
import threading
import time
from collections.abc import Callable

from tests.kafka import client_scene, tools
from tests.system.lib import s3_proxy, s3_server, tiered_sites

READERS: dict[str, Callable[[], tools.Call]] = {
    **{name: call for name, call in tools.SCENE_CLIENTS.items() if name != "rust-rdkafka"},
    "franz-go": lambda: tools.with_library(tools.go_program("scene"), "franz-go"),
    "java-4.4": lambda: tools.old_java(tools.KAFKA, "scene/Scene.java"),
}
# One run of aborted transactions is longer than a piece, and than a fetch.
COMMITS = (*[True, False, True] * 6, *[False] * 28, *[True] * 12)
SETTINGS = tiered_sites.TIERED | {"segment.bytes": 8 << 20}
SLOW_SECONDS = 2  # A request takes longer than the clients let a fetch wait.
AWAY_SECONDS = 50  # A node answers with KAFKA_STORAGE_ERROR after 30 s.


class Replay:
    """Each library has a topic of its own, so that it finds no piece that another one has loaded."""

    def __init__(self, site: tiered_sites.TieredSite, name: str, call: tools.Call) -> None:
        self.site, self.name, self.call = site, name, call
        self.topic = tiered_sites.TieredTopic(site, f"remote-{name}").create(SETTINGS)
        self.committed: list[int] = []
        count = client_scene.RECORDS_PER_TRANSACTION
        with contextlib.closing(client_scene.Program(
                tools.SCENE_CLIENTS["sarama"](), "write", site.servers, self.topic.name)) as writer:
            for number, commit in enumerate(COMMITS):
                for command in ("begin", f"send {number * count} {count}", "commit" if commit else "abort"):
                    writer.do(command)
                self.committed += range(number * count, (number + 1) * count) if commit else ()

    def read(self) -> str:
        with contextlib.closing(client_scene.Program(
                self.call, "read", self.site.servers, self.topic.name)) as reader:
            limit, last = threading.Timer(client_scene.STEP_SECONDS, reader.process.kill), -1
            limit.start()
            try:
                for wanted in self.committed:
                    offset, number = map(int, reader.line(f"record {wanted}").split())
                    assert offset > last, f"the reader goes back from {last} to {offset}"
                    assert number == wanted, f"offset {offset} has record {number}, expected {wanted}"
                    last = offset
            except AssertionError as error:
                print(f"{self.name}: FAILED: {error}", flush=True)
                return "FAILED"
            finally:
                limit.cancel()
        return "ok"


def play(calls: dict[str, tools.Call]) -> dict[str, list[str]]:
    """Returns the results of each library with the slow store, and with the absent one."""
    with s3_server.Server() as store, s3_proxy.Proxy(store) as proxy, \
            concurrent.futures.ThreadPoolExecutor(len(calls)) as threads, \
            contextlib.ExitStack() as stack:
        site = tiered_sites.TieredSite(store.section(via=proxy))
        stack.callback(site.kill)
        site.start()
        replays = [Replay(site, *each) for each in calls.items()]
        for each in replays:
            site.wait_stable(each.topic.name)
            each.topic.wait_offloaded()
        proxy.delay_seconds = SLOW_SECONDS
        slow = list(threads.map(Replay.read, replays))
        proxy.delay_seconds = 0
        store.kill()
        site.cluster.restart()  # The start empties the cache.
        away = threads.map(Replay.read, replays)
        time.sleep(AWAY_SECONDS)
        store.start()
        return {name: results for name, *results in zip(calls, slow, away, strict=True)}


def run(names: list[str]) -> set[str]:
    """Prints a table in Markdown, and returns the results that occur in it."""
    rows, calls = dict.fromkeys(names, ["skipped"] * 2), {}
    for name in names:
        try:
            calls[name] = READERS[name]()
        except tools.Missing as missing:
            print(f"{name}: skipped: {missing}", flush=True)
        except tools.Failed as error:
            print(f"{name}: FAILED: {error}", flush=True)
            rows[name] = ["FAILED"] * 2
    try:
        rows |= play(calls) if calls else {}
    except tools.Missing as reason:
        print(f"skipped: {reason}")
    print("\n| client | slow store | absent store |\n|---|---|---|")
    for name, results in rows.items():
        print(f"| {name} | {' | '.join(results)} |")
    return {result for results in rows.values() for result in results}
