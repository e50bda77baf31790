"""Counts the changes of leaders in a cluster from the logs of its nodes. Unlike the metrics, the
logs outlive a process, and reading them takes no CPU time from a node that has a limit."""

import dataclasses
import re

from tests.system.lib import clusters

_EVENT = re.compile(rb"^--- |event=leadership_(gained|lost) log=(\d+)"
                    rb"( term=\d+ cause=handed_over)?|"
                    rb"event=log_lines_lost count=(\d+)", re.MULTILINE)


@dataclasses.dataclass(frozen=True)
class Changes:
    elections: int = 0  # A handover ends with an election, too.
    lost: int = 0  # A node that is killed reports no lost leadership.
    handed_over: int = 0  # These are among the lost ones. 0.4.0 does not tell them apart.

    def __sub__(self, earlier: "Changes") -> "Changes":
        return Changes(self.elections - earlier.elections, self.lost - earlier.lost,
                       self.handed_over - earlier.handed_over)


class Leaderships:
    """Each call reads only the lines that are new."""

    def __init__(self, cluster: clusters.Cluster) -> None:
        self._cluster = cluster
        self._read_bytes = dict.fromkeys(cluster.nodes, 0)
        self._led: dict[int, set[bytes]] = {number: set() for number in cluster.nodes}
        self._elections = self._lost = self._handed_over = 0

    def changes(self) -> Changes:
        """Returns the sums of all nodes since their first start."""
        for node in self._cluster:
            self._read(node)
        return Changes(self._elections, self._lost, self._handed_over)

    def led_by(self, node: clusters.Node) -> int:
        """Returns the number of logs that a running node leads."""
        self._read(node)
        return len(self._led[node.number])

    def _read(self, node: clusters.Node) -> None:
        with open(node.log_path, "rb") as file:
            file.seek(self._read_bytes[node.number])
            text = file.read()
        text = text[:text.rfind(b"\n") + 1]
        self._read_bytes[node.number] += len(text)
        led = self._led[node.number]
        for event, log, handed_over, dropped_lines in _EVENT.findall(text):
            if event == b"gained":
                self._elections += 1
                led.add(log)
            elif event == b"lost":
                self._lost += 1
                self._handed_over += bool(handed_over)
                led.discard(log)
            elif dropped_lines:  # Each line that the node has dropped may have been either event.
                self._elections += int(dropped_lines)
                self._lost += int(dropped_lines)
            else:  # The harness has started a new process.
                led.clear()
