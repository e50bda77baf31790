"""The loads of loads.py by name."""

import dataclasses

from partition_load import Load

READINGS = 3
WIDE_WINDOW_BYTES = 32 << 20
# These two are chosen like loads, but are counted and not timed.
COPIES, ALLOCATIONS = "copies", "allocations"


@dataclasses.dataclass(frozen=True)
class Case:
    load: Load
    nodes: int = 1
    tls: bool = False
    time_factor: int = 1  # multiplies the measured time
    filled_gb: float = 0  # A replay reads a topic of this size.
    readings: int = 1  # of a replay, in each round
    cold: bool = False  # The replay starts with empty caches.


def of_reading(figure: str, reading: int) -> str:
    """Returns the name that a round has for a figure of one reading. The first reading is 1."""
    return f"{figure}_{reading}"


REPLAY_1 = Load(replay=1, batch_records=240)
REPLAY_100 = Load(100, replay=1, batch_records=8)
REPLAY_1000 = Load(1_000, replay=2, batch_records=1)
STEADY = Load(100, consumers=2, rate=12_000)
KEYLESS = Load(16, producers=1, keyless=True)

CASES = {
    "replay-1": Case(REPLAY_1, filled_gb=1.5, readings=READINGS),
    "replay-100": Case(REPLAY_100, filled_gb=1, readings=READINGS),
    "replay-1000": Case(REPLAY_1000, filled_gb=0.5, readings=READINGS),
    "cold-100": Case(REPLAY_100, filled_gb=1, cold=True),
    "cold-1000": Case(REPLAY_1000, filled_gb=0.5, cold=True),
    "replay-far": Case(dataclasses.replace(REPLAY_100, distance_ms=20), filled_gb=1),
    "replay-beside": Case(dataclasses.replace(REPLAY_100, rate=5_000), filled_gb=1),
    "fanout-100": Case(Load(100, consumers=10, groups=10, rate=3_000)),
    "full-lz4": Case(Load(16, codec="lz4")),
    "full-zstd": Case(Load(16, codec="zstd")),
    "full-1": Case(Load()),
    "full-16": Case(Load(16)),
    "full-100": Case(Load(100)),
    "full-1000": Case(Load(1_000)),
    "full-16-32mib": Case(Load(16, window_bytes=WIDE_WINDOW_BYTES)),
    "keyless": Case(KEYLESS),
    "keyless-32mib": Case(dataclasses.replace(KEYLESS, window_bytes=WIDE_WINDOW_BYTES)),
    "cluster-1": Case(Load(), nodes=3),
    "cluster-100": Case(Load(100), nodes=3),
    "steady-100": Case(STEADY),
    # Each record is a batch. Logs write their zeros in large steps, so this load runs longer.
    "steady-60kb": Case(Load(10, record_bytes=60_000, rate=417), time_factor=3),
    "tls-write": Case(Load(), tls=True),
    "tls-steady": Case(STEADY, tls=True),
    "tls-replay": Case(REPLAY_1, tls=True, filled_gb=1, readings=READINGS),
}
NAMES = [*CASES, COPIES, ALLOCATIONS]
