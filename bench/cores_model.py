"""How far a node gets on more cores than the measuring machine has: the least that its resources
allow. Pure; cores.py measures the costs, docs/scaling.md explains the calculation."""

import dataclasses
import math

GB = 1e9
KEYED_BATCH_BYTES = 1024
SENT_MEMORY_BYTES = 5  # A byte for a follower moves through memory as one for a consumer.


@dataclasses.dataclass(frozen=True)
class Assumptions:
    """What no benchmark here can measure. Each is a flag of cores.py."""
    network_gbit_s: float = 100
    network_payload_share: float = 0.94  # of frames of 1,500 bytes, without the headers
    network_cpu_s_per_gb: float = 0.2  # the kernel's work for a network card, beside the lanes
    disk_gb_s: float = 12  # four NVMe disks of 3 GB/s as one file system
    memory_gb_s: float = 120  # 0.6 of eight channels of DDR4-3200
    far_line_factor: float = 10  # a cache line that many cores write, to one that two write
    replicas: float = 3  # of each partition, in a cluster whose nodes lead equal shares
    readers: float = 1  # Each record is read so many times.
    tls_s_per_gb: float = 0.45  # to encrypt or to decrypt
    keyed_batch_us: float = 6  # of an I/O lane, for each replica of a batch of one record
    keyed_disk_bytes: float = 2.4  # for each byte of such batches, with the write-ahead log


@dataclasses.dataclass(frozen=True)
class Costs:
    """Of one kind of load, for each GB."""
    fused_s: float  # of a lane that has all stages
    stages_s: dict[str, float]  # of the lanes of one shard, by their stage
    helpers_s: float  # of the broker's other threads
    commits: float  # each writes the one cache line that all shards share four times
    messages: float  # each writes the cache line of its shard's mailbox twice
    memory_bytes: float  # moved to and from memory for each byte, if no cache has it
    writes_disk: bool
    disk_bytes: float = 1  # written for each byte
    network_bytes: float = 1  # in the busier direction of the network card, for each byte
    socket_bytes: float = 1  # in both directions


@dataclasses.dataclass(frozen=True)
class Placement:
    """As `lance --print-config` tells it."""
    cores: int
    shards: int
    lanes: int


def replicated(alone: Costs, assumed: Assumptions, keyed: bool) -> Costs:
    """Returns the costs of a GB that a node of a cluster gets from producers, all with TLS. The node
    sends it to each follower, and gets as much from other leaders. A shard's I/O lane does all of
    that. `keyed`: each batch has one record, and goes to another of 1,000 partitions."""
    followers = assumed.replicas - 1
    stages = alone.stages_s
    replication_s = followers * (2 * (stages["network"] + assumed.tls_s_per_gb)
                                 + stages["ingest"] + stages["I/O"])
    if keyed:
        replication_s += assumed.replicas * assumed.keyed_batch_us / 1e6 * GB / KEYED_BATCH_BYTES
    return dataclasses.replace(
        alone, fused_s=alone.fused_s + assumed.tls_s_per_gb + replication_s,
        stages_s=stages | {"network": stages["network"] + assumed.tls_s_per_gb,
                           "I/O": stages["I/O"] + replication_s},
        helpers_s=assumed.replicas * alone.helpers_s, commits=assumed.replicas * alone.commits,
        memory_bytes=assumed.replicas * alone.memory_bytes + followers * SENT_MEMORY_BYTES,
        disk_bytes=assumed.replicas * (assumed.keyed_disk_bytes if keyed else 1),
        network_bytes=assumed.replicas, socket_bytes=1 + 2 * followers)


@dataclasses.dataclass(frozen=True)
class Needs:
    """The resources of one node at a given load, without any reserve."""
    stage_cores: dict[str, float]  # are busy in all lanes of each stage together
    other_cores: float  # are busy with the other threads, and with the network card
    disk_gb_s: float
    memory_gb_s: float
    in_gbit_s: float
    out_gbit_s: float

    @property
    def shards(self) -> int:
        """A shard has one lane of each stage, so the busiest stage decides."""
        return math.ceil(max(self.stage_cores.values()))

    @property
    def cores(self) -> int:
        return self.shards * len(self.stage_cores) + math.ceil(self.other_cores)


def needs(produced_gb_s: float, writing: Costs, reading: Costs, assumed: Assumptions) -> Needs:
    """Returns what a node of a cluster needs if producers send it so much, and each record is read
    `assumed.readers` times from memory. `writing` comes from replicated()."""
    def total(written: float, read: float) -> float:
        return produced_gb_s * (written + assumed.readers * read)

    read_s = reading.stages_s | {"network": reading.stages_s["network"] + assumed.tls_s_per_gb}
    gbit = 8 / assumed.network_payload_share
    return Needs(
        stage_cores={stage: total(seconds, read_s[stage])
                     for stage, seconds in writing.stages_s.items()},
        other_cores=total(writing.helpers_s + writing.socket_bytes * assumed.network_cpu_s_per_gb,
                          reading.helpers_s + assumed.network_cpu_s_per_gb),
        disk_gb_s=total(writing.disk_bytes, 0),
        memory_gb_s=total(writing.memory_bytes, reading.memory_bytes),
        in_gbit_s=total(assumed.replicas, 0) * gbit,
        out_gbit_s=total(assumed.replicas - 1, 1) * gbit)


def produced_at_full_network(assumed: Assumptions) -> float:
    """Returns the GB/s of producers at which the busier direction of a node's network is full."""
    return (assumed.network_gbit_s / 8 * assumed.network_payload_share
            / max(assumed.replicas, assumed.replicas - 1 + assumed.readers))


def limits(costs: Costs, placed: Placement, line_ns: float,
           assumed: Assumptions) -> dict[str, float]:
    """GB/s that each resource allows. `line_ns`: one write to a cache line that two cores write."""
    def allowed(amount: float, for_each_gb: float) -> float:
        return amount / for_each_gb if for_each_gb > 0 else math.inf

    if placed.lanes == placed.shards:
        found = {"lanes": allowed(placed.shards, costs.fused_s)}
    else:
        found = {f"{stage} lanes": allowed(placed.shards, seconds)
                 for stage, seconds in costs.stages_s.items()}
    line_writes_s = 1e9 / (line_ns * assumed.far_line_factor)
    return found | {
        "free cores": allowed(placed.cores - placed.lanes,
                              costs.helpers_s + costs.socket_bytes * assumed.network_cpu_s_per_gb),
        "shared line": allowed(line_writes_s, 4 * costs.commits),
        "mailboxes": allowed(line_writes_s * placed.shards, 2 * costs.messages),
        "memory": allowed(assumed.memory_gb_s, costs.memory_bytes),
        "disk": assumed.disk_gb_s / costs.disk_bytes if costs.writes_disk else math.inf,
        "network": assumed.network_gbit_s / 8 * assumed.network_payload_share / costs.network_bytes}
