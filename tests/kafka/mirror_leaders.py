"""The leaders of a topic change all the time in an Apache Kafka with three brokers."""

import concurrent.futures
import contextlib
import itertools
import threading

from tests.kafka import mirror_kafka
from tests.kafka.mirror_sites import HANG_SECONDS, Endpoint
from tests.kafka.raw import listed, text
from tests.kafka.raw_line import few, pack, short
from tests.system.lib.waiting import wait_for

ELECT_LEADERS, ALTER_REASSIGNMENTS = 43, 45
ELECTION_SECONDS, RESTART_SECONDS = 1, 5


class LeaderChanges:
    """One thread moves the leadership of a partition each second. Another one restarts the brokers
    without the controller in turns. Both run until close()."""

    def __init__(self, kafka: mirror_kafka.Kafka, topic: str, partitions: int) -> None:
        self.kafka, self.topic, self.partitions = kafka, topic, partitions
        self.changes = self.restarts = 0
        self._ending = threading.Event()
        self._pool = concurrent.futures.ThreadPoolExecutor(2)
        self._running = [self._pool.submit(work) for work in (self._elect, self._restart)]

    def close(self) -> None:
        self._ending.set()
        self._pool.shutdown()
        for each in self._running:
            each.result()

    def wait_changed(self, changes: int, restarts: int) -> None:
        def has_reached(restarted: int) -> bool:
            for each in self._running:
                if each.done():
                    each.result()
            return self.restarts >= restarted and (restarted < restarts or self.changes >= changes)

        for count in range(1, restarts + 1):
            wait_for(lambda count=count: has_reached(count), what="the leaders have changed",
                     seconds=HANG_SECONDS, show=self.__str__)

    def __str__(self) -> str:
        return f"{self.changes} changes of leaders, {self.restarts} restarts of brokers"

    def _leaders(self, watcher: Endpoint) -> list[tuple[str, int] | None]:
        return [watcher.committed.find_leader(self.topic, partition)[1]
                for partition in range(self.partitions)]

    def _prefer(self, watcher: Endpoint, partition: int, first: int) -> None:
        """Kafka refuses the election while that broker is not in sync, which does no harm."""
        count = len(self.kafka.brokers)
        replicas = few([pack("i", (first + each) % count + 1) for each in range(count)])
        wanted = short(self.topic) + few([pack("i", partition) + replicas + b"\0"]) + b"\0"
        elected = listed([text(self.topic) + listed([pack("i", partition)])])
        with watcher.line() as line:
            line.ask(ALTER_REASSIGNMENTS, 0, pack("i", 20_000) + few([wanted]))
            line.ask(ELECT_LEADERS, 1, b"\0" + elected + pack("i", 20_000))

    def _elect(self) -> None:
        watcher = Endpoint("%s:%d" % self.kafka.brokers[0].direct)
        before = self._leaders(watcher)
        for turn in itertools.count():
            if self._ending.wait(ELECTION_SECONDS):
                break
            with contextlib.suppress(TimeoutError):
                self._prefer(watcher, turn % self.partitions, turn // self.partitions + turn)
                now = self._leaders(watcher)
                self.changes += sum(old != new for old, new in zip(before, now, strict=True))
                before = now
        watcher.disconnect()

    def _restart(self) -> None:
        watcher = Endpoint("%s:%d" % self.kafka.brokers[0].direct)
        for broker in itertools.cycle(self.kafka.brokers[1:]):
            if self._ending.wait(RESTART_SECONDS):
                break
            broker.stop()
            broker.start()
            self.restarts += 1
            # Only a broker that is in sync again can lead.
            wait_for(lambda at=broker.direct: self._ending.is_set() or at in self._leaders(watcher),
                     what="the broker leads a partition", seconds=HANG_SECONDS)
        watcher.disconnect()
