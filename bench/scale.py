"""What do many partitions, and many members of consumer groups, cost?

    python3 bench/scale.py build/release                   10,000 partitions, beside the targets
    python3 bench/scale.py build/release --partitions 50   a quick try

`./dev bench --only scale` runs the same. Partitions are those of several topics, and nobody has
written to them:

  disk, memory  beyond what an empty node takes
  idle CPU      with no client and no work, in percent of one core; of three nodes the busiest
  created       until the last topic can be produced to
  open again    from the start after `kill -9` until every partition is open
  led again     from the start of three nodes that were killed together until every partition has a
                leader, as the leaders report it every second
  arrives       from a line that `lnc produce` gets to the line that `lnc consume --group` prints

    python3 bench/scale.py build/release --partitions 1,10,100,1000 [--groups 100] [--seconds 5]

compares numbers of partitions. For each a new broker gets one topic, takes records by way of the
client library, which spreads them over all, rests, ends and starts again. One line for each:

  made       until the topic can be produced to
  MB/s, p99  `lnc bench produce`, 1 KiB records, 100 per frame, 4 connections
  memory     resident, after the load
  files      open file descriptors
  idle       CPU of the broker with all partitions and no work, in percent of one core
  start      from exec to the ready file, with what the load has left

Then ten members in each of so many groups share a topic of ten partitions and do nothing but tell
that they live, every 3 s: the CPU of the broker, and the memory that each of them takes.
"""

import argparse
import dataclasses
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from broker import Broker
from ports import free_ports

MIB = 1 << 20
PARTITIONS = 10_000
FEWER = 1_000  # of the questions about leaders and consumer groups
TOPIC_PARTITIONS = 1_000
SAMPLE = 50  # partitions, before all others: do they fit on the disk?
IDLE_SECONDS = 5
SETTLE_SECONDS = 3  # for files that are prepared ahead, and for what is written at leisure
CLUSTER_SETTLE_SECONDS = 40  # for the first heartbeats of idle groups, which come every 30 s
PATIENCE_SECONDS = 1_800
ARRIVALS = 200


@dataclasses.dataclass(frozen=True)
class Answer:
    """One figure. The target holds for `full` partitions."""

    question: str
    value: float
    unit: str
    target: float
    partitions: int
    full: int = PARTITIONS

    def line(self) -> str:
        said = (f"{self.question:63} {self.value:9,.1f} {self.unit:3}  "
                f"target {self.target:,.0f} {self.unit}")
        if self.partitions < self.full:
            return f"{said} for {self.full:,}"
        return f"{said}: {'met' if self.value <= self.target else 'NOT MET'}"


def disk_bytes(directory: str) -> int:
    """What the files take, holes left out."""
    return sum(os.lstat(os.path.join(path, name)).st_blocks * 512
               for path, _, names in os.walk(directory) for name in names)


def idle_percent(broker: Broker) -> float:
    time.sleep(SETTLE_SECONDS)
    return busiest_percent([broker])


def busiest_percent(brokers: list[Broker]) -> float:
    before, began = [each.cpu_seconds() for each in brokers], time.monotonic()
    time.sleep(IDLE_SECONDS)
    seconds = time.monotonic() - began
    return max(100 * (each.cpu_seconds() - one) / seconds
               for each, one in zip(brokers, before, strict=True))


def wait_for(what: str, condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            sys.exit(f"{what}: not after {PATIENCE_SECONDS} s")
        time.sleep(0.02)


class Nodes:
    """One broker, or several that are a cluster, on directories that outlive them. `more`:
    settings of each, as Broker takes them."""

    def __init__(self, bindir: str, root: str, count: int,
                 more: dict[str, str] | None = None, under: Sequence[str] = ()) -> None:
        self._bindir = bindir
        self._under = under
        self._more = more or {}
        self._places = [os.path.join(root, str(number)) for number in range(1, count + 1)]
        peers = [f"{number}@127.0.0.1:{port}"
                 for number, port in enumerate(free_ports(count), start=1)]
        self._settings = [{} if count == 1 else
                          {"NODE_ID": peer.split("@")[0], "NETWORK_PEER_BIND": peer.split("@")[1],
                           "REPLICATION_PEERS": ",".join(peers), "CLUSTER_INSECURE": "true"}
                          for peer in peers]
        self.brokers: list[Broker] = []
        self.topics: list[str] = []
        for place in self._places:
            os.makedirs(place)
        self.start()

    def start(self) -> None:
        self.brokers = [Broker(self._bindir, place, settings | self._more, wait=False,
                               under=self._under)
                        for place, settings in zip(self._places, self._settings, strict=True)]
        for each in self.brokers:
            each.wait_ready(PATIENCE_SECONDS)

    def kill(self) -> None:
        for each in self.brokers:
            each.process.kill()
        for each in self.brokers:
            each.process.wait()

    def lnc(self, *words: str) -> None:
        self.brokers[0].lnc("--timeout", f"{PATIENCE_SECONDS}s", *words)

    def create(self, partitions: int) -> float:
        """Several topics; seconds until the last one can be produced to."""
        began = time.monotonic()
        before = disk_bytes(self._places[0])
        self._create_topic(min(SAMPLE, partitions))
        each = (disk_bytes(self._places[0]) - before) / min(SAMPLE, partitions)
        needed = each * partitions * len(self._places)
        if needed > 0.9 * (free := shutil.disk_usage(self._places[0]).free):
            self.kill()
            sys.exit(f"{partitions:,} partitions would take {needed / 1e9:,.0f} GB of disk, and "
                     f"{free / 1e9:,.0f} GB are free: use fewer --partitions, or another --dir")
        left = partitions - min(SAMPLE, partitions)
        while left > 0:
            self._create_topic(min(left, TOPIC_PARTITIONS))
            left -= min(left, TOPIC_PARTITIONS)
        return time.monotonic() - began

    def _create_topic(self, partitions: int) -> None:
        self.topics.append(f"scale-{len(self.topics)}")
        self.lnc("topic", "create", self.topics[-1], "--partitions", str(partitions))

    def all_open(self) -> bool:
        return all(partition["state"] == "open" for topic in self.topics
                   for partition in self._described(topic)["partitions"])

    def _described(self, topic: str) -> dict[str, Any]:
        return dict(self.brokers[0].lnc("topic", "describe", topic))

    def logs(self) -> list[dict[str, Any]]:
        """Of the topics, as their leaders reported last."""
        told = dict(self.brokers[0].lnc("cluster", "status")).get("cluster", {"logs": []})
        return [log for log in told["logs"] if log["topic"] in self.topics]


def ask_one_node(bindir: str, root: str, partitions: int) -> Iterator[Answer]:
    node = Nodes(bindir, root, 1)
    time.sleep(SETTLE_SECONDS)
    (broker,) = node.brokers
    disk, memory = disk_bytes(root), broker.rss()
    seconds = node.create(partitions)
    idle = idle_percent(broker)
    many = f"{partitions:,} partitions"
    yield Answer(f"disk for {many} that nobody has written to", (disk_bytes(root) - disk) / MIB,
                 "MiB", 200, partitions)
    yield Answer("memory of an empty node", memory / MIB, "MiB", 30, partitions)
    yield Answer(f"memory for {many}", (broker.rss() - memory) / MIB, "MiB", 200, partitions)
    yield Answer(f"idle CPU of a node with {many}", idle, "%", 1, partitions)
    yield Answer(f"{many} created", seconds, "s", 60, partitions)
    node.kill()
    began = time.monotonic()
    node.start()
    wait_for("all partitions are open", node.all_open)
    yield Answer(f"{many} open again after kill -9", time.monotonic() - began, "s", 5, partitions)
    node.kill()


def ask_idle_cluster(bindir: str, root: str, partitions: int) -> Iterator[Answer]:
    nodes = Nodes(bindir, root, 3)
    nodes.create(partitions)
    wait_for("three replicas of each partition", lambda: len(logs := nodes.logs()) == partitions and
             all(len(log["voters"]) == 3 for log in logs))
    time.sleep(CLUSTER_SETTLE_SECONDS)
    yield Answer(f"idle CPU of each of three nodes with {partitions:,} partitions",
                 busiest_percent(nodes.brokers), "%", 2, partitions)
    nodes.kill()


def ask_leaders(bindir: str, root: str, partitions: int) -> Iterator[Answer]:
    nodes = Nodes(bindir, root, 3)
    nodes.create(partitions)
    nodes.kill()
    began = time.monotonic()
    nodes.start()
    wait_for("a leader of each partition", lambda: len(logs := nodes.logs()) == partitions and
             all(log["leader"] is not None for log in logs))
    yield Answer(f"three nodes killed together: {partitions:,} partitions led again",
                 time.monotonic() - began, "s", 10, partitions, FEWER)
    nodes.kill()


def ask_group(bindir: str, root: str, partitions: int) -> Iterator[Answer]:
    """With one partition, too: that is what the machine's disk and the programs take."""
    for count in sorted({1, partitions}):
        directory = os.path.join(root, f"group-{count}")
        os.mkdir(directory)
        many = "one partition" if count == 1 else f"{count:,} partitions"
        yield Answer(f"a record arrives at a group's member with {many}, p50",
                     1e3 * statistics.median(arrivals(bindir, directory, count)), "ms", 2,
                     partitions, FEWER)


def arrivals(bindir: str, root: str, partitions: int) -> list[float]:
    """Seconds from a line of the producer to that of the member. First each partition gets a
    record: that makes its files."""
    node = Nodes(bindir, root, 1)
    node.lnc("topic", "create", "scale", "--partitions", str(partitions))
    words = [os.path.join(bindir, "lnc"), "--server", node.brokers[0].facts["lwp"]]
    with subprocess.Popen([*words, "produce", "--topic", "scale", "--linger-ms", "0"],
                          stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as producer, \
         subprocess.Popen([*words, "consume", "--topic", "scale", "--group", "scale", "--follow"],
                          stdout=subprocess.PIPE) as member:
        assert producer.stdin is not None and member.stdout is not None
        seconds = []
        for number in range(partitions + ARRIVALS):
            began = time.monotonic()
            producer.stdin.write(b"%d\n" % number)
            producer.stdin.flush()
            if int(member.stdout.readline()) != number:
                sys.exit("records arrive in another order")
            seconds.append(time.monotonic() - began)
            if number >= partitions:
                time.sleep(0.01)
        producer.stdin.close()
        member.terminate()
    node.kill()
    return seconds[partitions:]


def answers(bindir: str, directory: str | None, partitions: int) -> Iterator[Answer]:
    """As they come: some take minutes."""
    fewer = min(partitions, FEWER)
    for ask, count in ((ask_one_node, partitions), (ask_idle_cluster, partitions),
                       (ask_leaders, fewer), (ask_group, fewer)):
        with tempfile.TemporaryDirectory(prefix="lance-scale-", dir=directory) as root:
            yield from ask(bindir, root, count)


def measure(bindir: str, root: str, partitions: int, seconds: int) -> str:
    directory = os.path.join(root, str(partitions))
    os.mkdir(directory)
    broker = Broker(bindir, directory)
    began = time.monotonic()
    broker.lnc("topic", "create", "scale", "--partitions", str(partitions))
    made_ms = (time.monotonic() - began) * 1e3
    load = broker.lnc("bench", "produce", "--topic", "scale", "--size", "1KiB", "--batch",
                      "100", "--window", "20000", "--connections", "4", "--seconds", f"{seconds}s")
    idle = idle_percent(broker)
    memory = broker.rss() / MIB
    files = len(os.listdir(f"/proc/{broker.process.pid}/fd"))
    broker.stop()
    began = time.monotonic()
    broker = Broker(bindir, directory)
    start_ms = (time.monotonic() - began) * 1e3
    broker.stop()
    return (f"{partitions:10}  {made_ms:8.0f}  {load['mb_per_s']:6.0f}  "
            f"{load['p99_us'] / 1e3:7.1f}  {memory:10.0f}  {files:5}  {idle:6.1f}  {start_ms:8.0f}")


def measure_members(bindir: str, directory: str, groups: int, seconds: int) -> None:
    broker = Broker(bindir, directory)
    broker.lnc("topic", "create", "bench", "--partitions", "10")
    subprocess.run([os.path.join(bindir, "lnc"), "--server", broker.facts["lwp"], "consume",
                    "--topic", "bench", "--group", "first"],
                   timeout=60, check=True)  # groups have logs now
    before = broker.rss()
    done = subprocess.run(
        [os.path.join(bindir, "bench", "lance_load"), "--server", broker.facts["lwp"], "--broker",
         str(broker.process.pid), "--seconds", str(max(seconds, 10)), "members", "--groups",
         str(groups)], stdout=subprocess.PIPE, text=True, timeout=300, check=True)
    load, members = json.loads(done.stdout), 10 * groups
    print(f"\n{members} members in {groups} groups: "
          f"{100 * load['broker_cpu_s'] / load['seconds']:.1f} % of a core, "
          f"{(broker.rss() - before) / members / 1024:.1f} KiB for each with its connection, "
          f"{load['heartbeats'] / load['seconds']:.0f} heartbeats/s, {load['late']} late")
    broker.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("bindir")
    parser.add_argument("--partitions", default=str(PARTITIONS),
                        help=f"how many ({PARTITIONS}); several numbers with commas are compared")
    parser.add_argument("--seconds", type=int, default=5, choices=range(1, 61))
    parser.add_argument("--groups", type=int,
                        help="of ten members each; 100 where numbers of partitions are compared")
    parser.add_argument("--dir", help="where the data goes")
    args = parser.parse_args()
    bindir = os.path.abspath(args.bindir)
    counts = [int(count) for count in args.partitions.split(",")]
    if len(counts) == 1:
        for answer in answers(bindir, args.dir, counts[0]):
            print(answer.line(), flush=True)
    else:
        print("partitions   made ms    MB/s   p99 ms  memory MiB  files  idle %  start ms")
        for count in counts:
            with tempfile.TemporaryDirectory(prefix="lance-scale-", dir=args.dir) as root:
                print(measure(bindir, root, count, args.seconds), flush=True)
    groups = args.groups if args.groups is not None else 100 * (len(counts) > 1)
    if groups > 0:
        with tempfile.TemporaryDirectory(prefix="lance-scale-", dir=args.dir) as root:
            measure_members(bindir, root, groups, args.seconds)


if __name__ == "__main__":
    main()
