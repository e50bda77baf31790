"""What the soak needs root for: a network whose links can be cut, a disk that can be slow, and
CPU limits."""

import contextlib
import os
from collections.abc import Iterator

from tests.fault import cpu_limit, loop_disk, netns, throttle
from tests.system.lib import clusters

SLOW_NODE = 2  # Only this node has a file system of its own.


class Machinery:
    """`stack` removes all of it, which needs nodes that have ended. Until then the calling thread
    and all that it starts are clients in that network. Raises SkipTest where a part is missing."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        loop_disk.keep_mounts_private()
        cpu_limit.CpuLimit().close()  # A machine without the controller is reported at once.
        self._disk = stack.enter_context(loop_disk.loop_disk(in_memory=False))
        self._throttle = stack.enter_context(contextlib.closing(throttle.Throttle(self._disk)))
        self.network = stack.enter_context(contextlib.closing(netns.Network()))
        stack.enter_context(self.network.as_client())
        self.hosts = [self.network.host(number) for number in (1, 2, 3)]

    def options(self, number: int) -> dict[str, object]:
        """Returns those of harness.Broker for a node."""
        return {"wrapper": self.network.inside(number),
                "data_dir": os.path.join(self._disk, "data") if number == SLOW_NODE else None}

    @contextlib.contextmanager
    def slow_disk(self, node: clusters.Node) -> Iterator[None]:
        """The disk of SLOW_NODE takes one write a second."""
        self._throttle.add(node.process.pid)
        try:
            self._throttle.limit(0, 1)
            yield
        finally:
            self._throttle.release()

    @contextlib.contextmanager
    def cut_link(self, source: int, target: int) -> Iterator[None]:
        try:
            self.network.cut(source, target)
            yield
        finally:
            self.network.heal()

    @staticmethod
    @contextlib.contextmanager
    def cpu_limit(node: clusters.Node, cpus: float) -> Iterator[None]:
        """The limit also holds for a process of this node that starts meanwhile."""
        with contextlib.closing(cpu_limit.CpuLimit()) as group:
            group.limit(cpus)
            group.add(node.process.pid)
            node.before_exec = group.join
            try:
                yield
            finally:
                node.before_exec = None
