"""The modules of the tests that the benchmarks use too."""

import pathlib
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))
from tests.kafka import brokers, mirror_sites, tools  # noqa: E402
from tests.system.lib import clusters, lwp, s3_server  # noqa: E402
from tests.system.lib.waiting import Timeout, wait_for  # noqa: E402

__all__ = ["Timeout", "brokers", "clusters", "lwp", "mirror_sites", "s3_server", "tools",
           "wait_for"]
