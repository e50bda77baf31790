"""How fast a consumer reads over a way that takes 10 ms in each direction, as between cities."""

import os
import subprocess
import sys

from tests.fault import proxy
from tests.kafka import tools

DELAY_MS = 10


def measure(make, megabytes):
    """MB/s. make: a broker from a function that says, for a node's address, the one that clients
    are to be given."""
    relay = proxy.Proxy()
    relay.line("client", "node").late(DELAY_MS)
    # A process of its own: it shares no interpreter with the relay.
    with make(lambda address: relay.way("client", "node", address)) as broker:
        done = subprocess.run(
            [sys.executable, "-B", os.path.join(tools.HERE, "far_reader.py"), broker.servers,
             str(megabytes)],
            env=os.environ | tools.python_environment(), stdout=subprocess.PIPE,
            text=True, check=False)
        if done.returncode != 0:
            raise AssertionError(f"the client failed; the broker says:\n{broker.log_tail()}")
    return float(done.stdout)
