"""A cluster of real `lance` processes for the system and fault tests: each node has a directory, a
port for the others that was free before, and a client port of the kernel's choice that it keeps for
as long as the cluster lives, so that clients may know all addresses beforehand.
"""

import errno
import hashlib
import json
import os
import random
import re
import shutil
import socket
import time

from tests.system.lib import harness, lwp
from tests.system.lib.waiting import HANG_SECONDS, wait_for

META = 0xFFFF_FFFF  # the log of topics and nodes
FIRST_INTERNAL_LOG = 0xFFFF_0000  # The logs of consumer groups have the ids from here on.
FORM_SECONDS = 30.0
RELEASE_SECONDS = 20.0  # The kernel closes the sockets of an ended process within this time.
REPORT_SECONDS = 1.0  # how often a node tells what it leads
INSECURE = "[cluster]\ninsecure = true\n"
# Several nodes share a machine that tests share with others.
SMALL_NODES = ("[io]\nsegment_bytes = 33554432\nbuffer_bytes = 50331648\n"
               "[disk]\nballast_bytes = 0\n")
# Where a node that stands still for some seconds is not what is tested. One that ends is replaced
# soon all the same. To be put behind the section that Node writes last.
PATIENT = "election_ms = 10000\n" + SMALL_NODES
# What nodes write while they end one after the other: terms and rows of __meta, of no client's
# topic.
ENDING_BYTES = 4096
_LED = re.compile(r"event=(leadership_gained|leadership_lost) log=(\d+) term=(\d+)")
_BLOCK_PORTS = 32  # One descriptor reserves this many ports.

_port_locks = []
_unused_ports = []


def _reserve_ports():
    """Returns a block of ports that no other test program gets while this one runs. The lock is an
    abstract socket, which belongs to the network namespace as ports do, and ends with the
    process."""
    with open("/proc/sys/net/ipv4/ip_local_port_range", encoding="ascii") as file:
        lowest = int(file.read().split()[0])
    firsts = list(range(10_000, max(lowest, 12_000) - _BLOCK_PORTS + 1, _BLOCK_PORTS))
    random.SystemRandom().shuffle(firsts)
    lock = socket.socket(socket.AF_UNIX)
    for first in firsts:
        try:
            lock.bind(f"\0lance-test-ports-{first}")
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise
            continue
        _port_locks.append(lock)
        return range(first, first + _BLOCK_PORTS)
    raise AssertionError("the running test programs have reserved all ports")


def free_ports(count):
    """Returns ports that are free now, and that no test program is given again while this one runs.
    They lie below the range from which the kernel chooses, so no connection takes one either."""
    ports = []
    while len(ports) < count:
        if not _unused_ports:
            _unused_ports.extend(_reserve_ports())
        port = _unused_ports.pop()
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        ports.append(port)
    return ports


def _has_listener(host, port):
    """Returns whether a socket listens there, without a connection that a node would count or log.
    An address of another network namespace cannot be bound, and counts as free."""
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((host, port))
        except OSError as error:
            return error.errno == errno.EADDRINUSE
    return False


class Node(harness.Broker):
    """One of a cluster. `number` is its id, peer_address where the others find it."""

    def __init__(self, number, peers, client_port, more="", secure=False, **options):
        self.number = number
        self.peer_address = dict(entry.split("@") for entry in peers)[str(number)]
        host = self.peer_address.partition(":")[0]
        self.client_address = (host, client_port)
        self.peers, self.more = peers, f"{'' if secure else INSECURE}{more}"
        super().__init__(config=self.configuration(peers), addresses=False,
                         args=["--http", f"{host}:0", "--metrics", f"{host}:0"], **options)

    def configuration(self, peers):
        text = f"[node]\nid = {self.number}\n[network]\nbind = \"{self.server}\"\n"
        if peers:
            named = ", ".join(f'"{entry}"' for entry in peers)
            text += (f"peer_bind = \"{self.peer_address}\"\n[replication]\n"
                     f"peers = [{named}]\n")
        return text + self.more

    def launch(self):
        """Waits first until the previous process's sockets are closed. The kernel releases those of
        an io_uring some time after the process has ended, and until then they take connections that
        a test would attribute to the new process. A node reports a port that stays taken."""
        if self.ended_at:
            host, _, peer_port = self.peer_address.rpartition(":")
            harness.wait_up_to(lambda: not _has_listener(*self.client_address) and
                               not _has_listener(host, int(peer_port)), RELEASE_SECONDS, 0.005)
        return super().launch()

    def is_new(self):
        """Returns whether the next start is the first on its directory, and of the tested program."""
        return (self.binary == harness.program("lance") and
                not os.path.exists(os.path.join(self.data_dir, "node.json")))

    def configure(self, alone):
        """For the next start: with its peers, or as a node that knows of no others."""
        with open(self.config_path, "w", encoding="utf-8") as file:
            file.write(self.configuration([] if alone else self.peers))

    @property
    def server(self):
        return "%s:%d" % self.client_address


class Cluster:
    """`nodes` maps numbers from 1 on to nodes. more: text of configuration for all of them; hosts:
    an address for each, 127.0.0.1 when not given; each: a function from a node's number to further
    options of harness.Broker; way: a function from a node's number and another's, and the latter's
    address, to the address where the former finds it; first: the number of the first node, which
    is 0 for a node that nobody numbered; grows: only that one begins, and the others, which know it
    and themselves, come with add()."""

    def __init__(self, count=3, more=SMALL_NODES, hosts=None, each=lambda number: {},
                 way=lambda number, other, address: address, first=1, grows=False):
        ports = free_ports(2 * count)
        hosts = hosts or ["127.0.0.1"] * count
        bound = {number: f"{host}:{port}"
                 for number, (host, port) in enumerate(zip(hosts, ports), start=first)}
        self.nodes = {}
        self._founders = count > 1 and not grows
        self._founding = False
        for number, client_port in zip(bound, ports[count:]):
            peers = [f"{other}@{address if other == number else way(number, other, address)}"
                     for other, address in bound.items() if not grows or other in (first, number)]
            self.nodes[number] = Node(number, peers, client_port, more, **each(number))

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.kill()

    def __iter__(self):
        return iter(self.nodes.values())

    def __getitem__(self, number):
        return self.nodes[number]

    @property
    def servers(self):
        return ",".join(node.server for node in self)

    def running(self):
        return [node for node in self if node.running()]

    def with_alone_ports(self):
        """Gives each node an `alone_address` from its next start on. There it is the only broker
        that Kafka's clients see, so it forwards their Produce requests to the leaders."""
        for node, port in zip(self, free_ports(len(self.nodes)), strict=True):
            node.alone_address = (node.client_address[0], port)
            address = "%s:%d" % node.alone_address
            node.env = node.env | {"LANCE_KAFKA_BIND": address, "LANCE_KAFKA_ALONE": address}
        return self

    def launch(self, numbers=None):
        """Starts processes and waits for none."""
        if set(numbers or self.nodes) == set(self.nodes):
            self._founding = self._founders and all(node.is_new() for node in self)
        for number in numbers or self.nodes:
            self.nodes[number].launch()
        return self

    def start(self, numbers=None, seconds=FORM_SECONDS):
        """Starts nodes at once and waits until each has found the others."""
        return self.launch(numbers).wait_ready(numbers, seconds)

    def wait_ready(self, numbers=None, seconds=FORM_SECONDS):
        for number in numbers or self.nodes:
            self.nodes[number].wait_ready(seconds)
        if self._founding and set(numbers or self.nodes) == set(self.nodes):
            self._founding = False
            self._wait_for_formats(seconds)
        return self

    def _wait_for_formats(self, seconds):
        """A new cluster raises its format level when all founders are connected, which may be after
        they are ready. Until then it refuses what needs a newer level, such as Kafka's requests."""
        if not harness.wait_until(
                lambda: all("event=formats_raised" in node.log() for node in self), seconds):
            raise AssertionError("the new cluster does not raise its format level")

    def barrier(self, numbers=None, seconds=HANG_SECONDS):
        """Waits until these nodes, or all that run, have applied each change of the metadata that
        one of them knows as committed: topics, settings, placements, users, ACLs, quotas, tees,
        mirrors and the format level. It does not wait for elections or for replicas. Leave out
        nodes that are paused, cut off, or older than 0.6.0."""
        nodes = [self.nodes[number] for number in numbers] if numbers else self.running()

        def offset(node, kind, least=0):
            return wait_for(
                lambda: json.loads(node.http("/admin/info")[2])[f"metadata_{kind}_offset"],
                lambda found: found >= least, retry_on=OSError, seconds=seconds,
                what=f"node {node.number} reports the metadata as {kind} up to {least}")

        if not nodes:
            raise AssertionError("no node runs")
        committed = max(offset(node, "committed") for node in nodes)
        for node in nodes:
            offset(node, "applied", committed)
        return self

    def kill(self, numbers=None):
        for number in numbers or self.nodes:
            self.nodes[number].kill()

    def stop(self, numbers=None):
        """SIGTERM to all at once; their exit codes by number, None for one that had to be
        killed."""
        stopping = [self.nodes[number] for number in numbers or self.nodes
                    if self.nodes[number].running()]
        for node in stopping:
            node.process.terminate()
        return {node.number: node.wait() for node in stopping}

    def leader_of(self, log):
        """The running node that said last, in the highest term, that it leads this log; None when
        it has said since that it does no more."""
        best, found = -1, None
        for node in self.running():
            led = None
            # A process that was killed did not say that it leads no more.
            for event, which, term in _LED.findall(node.log().rpartition("\n--- ")[2]):
                if int(which) == log:
                    led = int(term) if event == "leadership_gained" else None
            if led is not None and led > best:
                best, found = led, node
        return found

    def wait_leader(self, log, seconds=10.0, other_than=None):
        found = harness.wait_until(
            lambda: (leader := self.leader_of(log)) is not other_than and leader, seconds, 0.05)
        if not found:
            raise AssertionError(f"nobody leads log {log} after {seconds} s")
        return found

    def wait_internal_leaders(self):
        """Waits until a running node leads each internal log that has ever had a leader."""
        logs = {int(log) for node in self for _, log, _ in _LED.findall(node.log())}
        for log in logs:
            if log >= FIRST_INTERNAL_LOG:
                self.wait_leader(log)

    def restart(self, numbers=None, seconds=FORM_SECONDS):
        """kill -9 of these at once, and a new start."""
        self.kill(numbers)
        return self.start(numbers, seconds)

    def add(self, number, seconds=FORM_SECONDS, env=None):
        """Starts a node that the cluster does not know, and lets it in. `env` is that of lnc."""
        asked, node = self.running()[0], self.nodes[number].launch()
        _done(asked.lnc("cluster", "add", str(number), node.peer_address, env=env))
        node.wait_ready(seconds)

    def remove(self, number):
        """Takes a node out of the cluster as operators do; its exit code is 0."""
        others = ",".join(node.server for node in self.running() if node.number != number)
        _done(harness.lnc("cluster", "drain", str(number), "--wait", server=others, timeout=300))
        if code := self.stop([number])[number]:
            raise AssertionError(f"SIGTERM ended node {number} with {code}")

        def removed():  # as soon as the others have noticed that it is gone
            nonlocal told
            told = harness.lnc("cluster", "remove", str(number), server=others)
            return told.code == 0

        told = None
        if not harness.wait_until(removed, FORM_SECONDS, 0.2):
            raise AssertionError(told)

    def wipe(self, number):
        """The node's directory is lost; it must not run."""
        shutil.rmtree(self.nodes[number].data_dir)

    def status(self, node=None):
        """What `lnc cluster status` says, from a node or from the first that runs."""
        asked = (node or self.running()[0]).lnc("--json", "cluster", "status")
        return asked.json_lines()[0] if asked.code == 0 else None

    def healthy(self):
        """Every node sees all others and knows who leads."""
        for node in self:
            said = self.status(node) if node.running() else None
            if (said is None or said["healthy_nodes"] != len(self.nodes) or
                    said["leader_id"] is None):
                return False
        return True

    def wait_healthy(self, seconds=FORM_SECONDS):
        if not harness.wait_until(self.healthy, seconds, 0.1):
            raise AssertionError(f"not healthy after {seconds} s: {self.status()}")
        return self

    def wait_whole(self, behind=0, seconds=FORM_SECONDS, prefix=(), but=()):
        """Until every log has all nodes for voters, and none of them lacks more than `behind`
        batches: while producers go on, some are always under way. prefix: words before lnc's
        command line. but: topics that are left out."""
        def status(*words):
            return harness.run(*prefix, harness.program("lnc"), *words, "cluster", "status",
                               env={"LANCE_SERVER": self.servers})

        time.sleep(2 * REPORT_SECONDS)  # what is shown is as old as the leaders' last reports

        def whole():
            outcome = status("--json")
            if outcome.code != 0:
                return False
            cluster = json.loads(outcome.text).get("cluster", {})
            # The status lists no internal log, but a node is not ready before it votes in them.
            if not but and any(node.get("unready") in ("starting", "catching_up")
                               for node in cluster.get("nodes", [])):
                return False
            logs = cluster.get("logs", [])
            return bool(logs) and all(
                len(log["voters"]) == len(self.nodes) and len(log["lag"]) == len(self.nodes) - 1 and
                all(lag["batches"] <= behind for lag in log["lag"])
                for log in logs if log["topic"] not in but)

        if not harness.wait_until(whole, seconds, 0.2):
            raise AssertionError(f"copies are missing or behind after {seconds} s: {status()}")
        return self

    def differences(self):
        """Where the nodes' files differ, as sentences; all have been stopped. Each segment must be
        the same to the byte as far as both have it, and the tails that only some have are what was
        written while the nodes ended one after the other."""
        found = []
        files = {node.number: self._segments(node) for node in self}
        # Each replica moves its own border, so it may lack segments that the others still have.
        borders = {}
        for node in self:
            for name, path in files[node.number].items():
                if os.path.isdir(os.path.join(os.path.dirname(path), "compacted")):
                    borders.setdefault(os.path.dirname(name), {}).setdefault(node.number, name)
        for name in sorted(set().union(*files.values())):
            if any(name < first for first in borders.get(os.path.dirname(name), {}).values()):
                continue
            paths = {number: own[name] for number, own in files.items() if name in own}
            sizes = {number: _used(path) for number, path in paths.items()}
            # A new leader whose segments are shorter begins one for its term.
            if len(paths) < len(files) and max(sizes.values()) > ENDING_BYTES \
                    and not name.startswith("__meta"):
                found.append(f"{name} is only on {sorted(paths)}")
            if max(sizes.values()) - min(sizes.values()) > ENDING_BYTES:
                found.append(f"{name} has {sizes} bytes")
            sums = {number: _digest(path, min(sizes.values())) for number, path in paths.items()}
            if len(set(sums.values())) > 1:
                found.append(f"{name}: {sums}")
        return found

    @staticmethod
    def _segments(node):
        """{directory/first batch and its time: path}; what stands behind the dash tells the end."""
        below = os.path.join(node.data_dir, "segments")
        found = {}
        for path in node.segments():
            directory, name = os.path.split(os.path.relpath(path, below))
            found[os.path.join(directory, name.removesuffix(".lnc").partition("-")[0])] = path
        return found


class Test(harness.Test):
    """What operators see of `cluster`, which the test has started."""

    def lnc(self, *words, code=0, **options):
        """code: of the exit, None for any."""
        outcome = harness.lnc(*words, server=self.cluster.servers, **options)
        if code is not None:
            self.assertEqual(outcome.code, code, outcome)
        return outcome

    def row(self, topic):
        """What is known of its first partition; of a cluster without a leader that is nothing."""
        told = json.loads(self.lnc("--json", "cluster", "status").text)
        nothing = {"topic": topic, "leader": None, "voters": [], "lag": [], "end": 0}
        return next((log for log in told.get("cluster", {}).get("logs", []) if log["topic"] == topic),
                    nothing)

    def wait_row(self, topic, condition, seconds=20):
        """The row that met the condition: the next may tell something else."""
        row = None

        def met():
            nonlocal row
            row = self.row(topic)
            return condition(row)

        self.assertTrue(harness.wait_until(met, seconds, 0.2), row)
        return row


def ingest(client, payload, log):
    """Stores a batch once, also while the log's leadership moves, as it may after a node has started."""
    def taken():
        try:
            return client.ingest(payload, log)
        except lwp.Refused as refused:
            if "not stored" not in refused.text:
                raise
            return None
    if not harness.wait_until(taken, 30, 0.2):
        raise AssertionError(f"log {log} takes nothing")


def _done(outcome):
    if outcome.code != 0:
        raise AssertionError(outcome)


def _used(path):
    """Bytes of a segment without the zeros that were written ahead of an active one's end."""
    size = os.path.getsize(path)
    if "-" in os.path.basename(path):
        return size
    with open(path, "rb") as file:
        while size > 0:
            begin = max(0, size - (1 << 20))
            file.seek(begin)
            if piece := file.read(size - begin).rstrip(b"\0"):
                return begin + len(piece)
            size = begin
    return 0


def _digest(path, size):
    """SHA-256 of the first bytes of a file."""
    digest = hashlib.sha256()
    with open(path, "rb") as file:
        while size > 0 and (piece := file.read(min(size, 1 << 20))):
            digest.update(piece)
            size -= len(piece)
    return digest.hexdigest()
