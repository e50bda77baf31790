"""A framework restores its state from topics that were compacted while it was down."""

import contextlib
import itertools
import shutil

from tests.kafka.frameworks_base import Framework
from tests.kafka.raw_transactions import Reader
from tests.system.lib import keyed_topic

PASSES = 3
SETTINGS = {"max.compaction.lag.ms": 1000, "delete.retention.ms": 5000}


class AfterPasses(Framework):
    """The class is mixed into a framework. In each round a node is killed, the framework is killed and loses
    its local state, and passes reach the stable end of STATE_TOPICS. Then the framework starts again."""

    STATE_TOPICS: tuple[str, ...] = ()

    def compact(self, name: str) -> int:
        """Returns how many record numbers of the topic have no record after the passes."""
        topic, gaps = keyed_topic.KeyedTopic(self.broker, name), 0
        (described,) = self.broker.lnc("--json", "topic", "describe", name).json_lines()
        with contextlib.closing(Reader(self.broker.servers)) as reader:
            for partition in range(len(described["partitions"])):
                end = reader.end(name, partition)
                topic.wait_clean(partition, end)
                keys = [key for offset, key, _ in reader.keyed_records(name, partition) if offset < end]
                assert len(keys) == len(set(keys)), f"{name}/{partition} keeps old values: {keys}"
                gaps += end - len(keys)
        return gaps

    def work_through_faults(self) -> None:
        turns = itertools.count(1)
        self.work(next(turns))
        for name in self.STATE_TOPICS:
            keyed_topic.KeyedTopic(self.broker, name).set(SETTINGS)
        gaps = []
        for node in itertools.islice(itertools.cycle(self.broker.numbers), PASSES):
            self.restart_node(node, turns)
            self.kill()
            shutil.rmtree(self.path("state"), ignore_errors=True)
            gaps.append(sum(map(self.compact, self.STATE_TOPICS)))
            self.begin()
            self.work(next(turns))
        assert gaps[-1] > gaps[0], f"the passes have removed nothing: {gaps}"
        print(f"at the restarts, the state topics lacked {gaps} records")
