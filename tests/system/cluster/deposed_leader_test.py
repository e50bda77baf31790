"""A leader of quiet L1 partitions that wakes from a pause acknowledges nothing that is lost.

    deposed_leader_test.py <bindir>
"""

import concurrent.futures
import contextlib
import time

from tests.fault import l1_bound, l1_probe
from tests.kafka import raw, raw_line
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for

# Each Produce races with the news of the election, so the test needs several partitions.
TOPICS = [f"quiet{number}" for number in range(18)]


class DeposedLeader(clusters.Test):
    def connect(self, node):
        return self.enterContext(contextlib.closing(raw_line.Line(node.client_address)))

    def store(self, nodes, topic):
        """Returns the offset of a new record, as soon as one of these nodes leads the topic."""
        def attempt():
            leader, _ = raw.leader(self.cluster[min(nodes)].client_address, topic)
            if leader not in nodes:
                return None
            with contextlib.closing(raw_line.Line(self.cluster[leader].client_address)) as line:
                return l1_probe.produce(line, b"new", topic)

        return wait_for(attempt, lambda result: result and result[0] == 0,
                        what=f"one of the nodes {nodes} leads {topic}")[1]

    def test_it_acknowledges_no_offset_of_its_successor(self):
        self.cluster = self.enterContext(clusters.Cluster())
        for topic in TOPICS:
            self.lnc("topic", "create", topic, "--mode", "L1")
        self.cluster.barrier()
        for topic in TOPICS:
            self.store({1, 2, 3}, topic)
        leaders = {topic: raw.leader(self.cluster[1].client_address, topic)[0] for topic in TOPICS}
        old = self.cluster[max(self.cluster.nodes, key=list(leaders.values()).count)]
        lines = {topic: self.connect(old) for topic in TOPICS if leaders[topic] == old.number}
        self.assertTrue(lines)
        for topic, line in lines.items():
            l1_probe.produce(line, b"first", topic)
        time.sleep(l1_probe.IDLE_SECONDS)

        with concurrent.futures.ThreadPoolExecutor(len(lines)) as threads, l1_probe.paused(old):
            taken = {topic: self.store({1, 2, 3} - {old.number}, topic) for topic in lines}
            time.sleep(l1_bound.ELECTION_SECONDS)
            late = {topic: threads.submit(l1_probe.produce, line, b"old", topic)
                    for topic, line in lines.items()}
            time.sleep(0.5)  # The requests reach the sockets of the paused node.

        for topic, response in late.items():
            with contextlib.suppress(ConnectionError):  # The node may close its old connections.
                error, offset = response.result()
                self.assertTrue(error or offset > taken[topic],
                                f"two leaders have acknowledged offset {offset} of {topic}")


if __name__ == "__main__":
    harness.main()
