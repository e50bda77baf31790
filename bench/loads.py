"""Readers, compressed and small batches, and TLS: LANCE, Apache Kafka and another build in turns.

    python3 bench/loads.py <bindir> [--beside DIR] [--loads replay-1,full-lz4] [--check] ...

`./dev bench --only loads` runs the same. bench/README.md describes the loads."""

import argparse
import contextlib
import dataclasses
import json
import os
import pathlib
import shutil
import signal
import sys
import tempfile
from collections.abc import Callable, Iterator, Sequence

from beside import programs_of
from broker import Broker, program
from certificate import make_certificates
from load_conditions import CASES, FLOOR, Case, rows_of, table
from machine import machine
from partition_conditions import KAFKA, LANCE, MISSED, OTHER_BUILD, Round, number
from partition_load import Figures, Load, Loader, Target, build_load, kafka_node
from partitions import ROOM_BYTES, positive, setting

SUBJECTS = {"lance": LANCE, "kafka": KAFKA, "other": OTHER_BUILD, "floor": FLOOR}
USUAL_SECONDS = 3  # The sizes of the replays' topics are those for this time.
WARM_UP_SECONDS = 1  # of each run
KAFKA_WARM_UP_RUNS = 5  # Java compiles for so many times the measured time.
FLOOR_SECONDS = 0.5
FLOOR_WRITE_BYTES, FLOOR_FILE_BYTES, FLOOR_SEND_BYTES = 4 << 20, 128 << 20, 1 << 20


def names_of(known: Sequence[str]) -> Callable[[str], list[str]]:
    def names(text: str) -> list[str]:
        if not set(text.split(",")) <= set(known):
            raise argparse.ArgumentTypeError(f"choose among {','.join(known)}")
        return list(dict.fromkeys(text.split(",")))
    return names


def arguments(words: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/loads.py", description=__doc__.split("\n")[0])
    add = parser.add_argument
    add("bindir", type=os.path.abspath)
    add("--only", choices=["loads"], help=argparse.SUPPRESS)
    add("--loads", type=names_of(list(CASES)), default=list(CASES), metavar="LOAD,LOAD",
        help=f"default: {', '.join(CASES)}")
    add("--brokers", type=names_of(list(SUBJECTS)), metavar="NAME,NAME",
        help="default: lance,kafka,floor, and other with --beside")
    add("--alone", action="store_true", help="leave Apache Kafka out")
    add("--beside", metavar="DIR", help="another build: a directory with lance and lnc")
    add("--rounds", type=positive, default=3, help="default: %(default)s")
    add("--seconds", type=positive, default=USUAL_SECONDS,
        help="measured in each run; also scales the topics of replays; default: %(default)s")
    add("--set", type=setting, action="append", default=[], metavar="KEY=VALUE",
        help="a setting of this build's node, such as io.backend=pwritev")
    add("--check", action="store_true", help="end with 1 when a condition is missed")
    add("--json", action="store_true", help="one JSON object with every round and row")
    add("--dir", help="where the brokers write; default: in <bindir>")
    chosen = parser.parse_args(words)
    if chosen.beside and programs_of(chosen.beside) is None:
        parser.error(f"--beside {chosen.beside}: no lance and lnc there or in build/release")
    if "other" in (chosen.brokers or ()) and not chosen.beside:
        parser.error("--brokers other needs --beside DIR")
    chosen.subjects = [SUBJECTS[each] for each in chosen.brokers or SUBJECTS
                       if (chosen.beside or each != "other")
                       and not (chosen.alone and each == "kafka")]
    return chosen


class Comparison:
    """Starts each broker when a load first needs it. `running` ends the brokers."""

    def __init__(self, chosen: argparse.Namespace, directory: str,
                 running: contextlib.ExitStack) -> None:
        self._chosen, self._running = chosen, running
        self._directory = pathlib.Path(directory)
        self._loader = Loader(build_load(), directory)
        self._targets: dict[tuple[str, bool], Target] = {}
        self._warm: set[tuple[str, bool]] = set()
        self._ca = str(self._directory / "ca.crt")
        make_certificates(directory)

    def rounds_of(self, name: str) -> Iterator[Round]:
        case, chosen = CASES[name], self._chosen
        load = dataclasses.replace(case.load, warm_up=WARM_UP_SECONDS, seconds=chosen.seconds)
        subjects = [each for each in chosen.subjects if self._takes(each, case)]
        targets = {each: self._target(each, case.tls) for each in subjects if each != FLOOR}
        records = int(case.filled_gb * 1e9 * chosen.seconds / USUAL_SECONDS / load.record_bytes)
        with contextlib.ExitStack() as filled:
            topics = {subject: filled.enter_context(self._loader.filled(load, target, records))
                      for subject, target in targets.items() if load.replay}
            # Every second round runs backwards, so that a drift of the machine favours no subject.
            for turn in range(chosen.rounds):
                for subject in subjects[::-1] if turn % 2 else subjects:
                    yield {"load": name, "subject": subject} | (
                        self._floor(load) if subject == FLOOR
                        else self._loader.measure(load, targets[subject], topics.get(subject, "")))

    def _takes(self, subject: str, case: Case) -> bool:
        if subject == FLOOR:
            return case.load.rate == 0
        return not (subject == KAFKA and case.judges_latencies
                    and OTHER_BUILD in self._chosen.subjects)

    def _floor(self, load: Load) -> Figures:
        floor = program(os.path.join(self._chosen.bindir, "bench", "lance_floor"))
        if load.replay:
            sent = floor("bulk", "--piece", FLOOR_SEND_BYTES, "--seconds", FLOOR_SECONDS)
            return {"mb_s": sent["mb_per_s"],
                    "cpu_s_per_gb": sent["own_cpu_s"] / sent["bytes"] * 1e9}
        return {"mb_s": floor("write", "--file", self._directory / "floor", "--file-bytes",
                              FLOOR_FILE_BYTES, "--size", FLOOR_WRITE_BYTES, "--seconds",
                              FLOOR_SECONDS)["mb_per_s"]}

    def _target(self, subject: str, tls: bool) -> Target:
        if (subject, tls) not in self._targets:
            if subject == KAFKA:
                self._start_kafka()
            else:
                self._start_lance(subject, tls)
        target = self._targets[subject, tls]
        if (subject, tls) not in self._warm:
            self._warm.add((subject, tls))
            # Java compiles Kafka's code meanwhile, and LANCE takes its buffers.
            seconds = self._chosen.seconds if subject == KAFKA else WARM_UP_SECONDS
            self._loader.measure(Load(16, consumers=1, warm_up=0, seconds=seconds), target)
        return target

    def _start_lance(self, subject: str, tls: bool) -> None:
        chosen = self._chosen
        settings = dict(chosen.set) if subject == LANCE else {}
        if tls:
            settings |= {"TLS_CERT": str(self._directory / "server.crt"),
                         "TLS_KEY": str(self._directory / "server.key")}
        broker = Broker(chosen.bindir if subject == LANCE else str(programs_of(chosen.beside)),
                        tempfile.mkdtemp(dir=self._directory), settings)
        self._running.callback(broker.process.wait)
        self._running.callback(broker.process.kill)
        self._targets[subject, tls] = Target(broker.facts["lwp"], (broker.process.pid,),
                                             self._ca if tls else "")

    def _start_kafka(self) -> None:
        """One process has a listener with TLS and one without, so that Java compiles only once."""
        store = self._directory / "both.pem"
        store.write_bytes(b"".join((self._directory / each).read_bytes()
                                   for each in ("server.key", "server.crt")))
        kafka = self._running.enter_context(kafka_node(
            tempfile.mkdtemp(dir=self._directory),
            "listener.security.protocol.map=CLIENTS:SSL,INNER:PLAINTEXT,CONTROLLER:PLAINTEXT\n"
            f"ssl.keystore.type=PEM\nssl.keystore.location={store}\n"
            "offsets.topic.num.partitions=5\n"))
        plain = Target("{}:{}".format(*kafka.inner_address), (kafka.pid,))
        self._targets[KAFKA, False] = plain
        self._targets[KAFKA, True] = Target(kafka.servers, (kafka.pid,), self._ca)
        self._loader.measure(Load(16, consumers=2, rate=12_000, warm_up=0,
                                  seconds=KAFKA_WARM_UP_RUNS * self._chosen.seconds), plain)


def main() -> int:
    chosen = arguments(sys.argv[1:])
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # The brokers must end, too.
    place = os.path.abspath(chosen.dir or chosen.bindir)
    if shutil.disk_usage(place).free < ROOM_BYTES:
        sys.exit(f"{place} has less than {ROOM_BYTES >> 30} GiB free: choose another --dir")
    rounds: list[Round] = []
    facts = machine(place)
    results = {"machine": facts, "seconds": chosen.seconds, "settings": dict(chosen.set),
               "rounds": rounds}
    saved = pathlib.Path(chosen.bindir, "loads.json")
    with (tempfile.TemporaryDirectory(prefix="bench-", dir=place) as directory,
          contextlib.ExitStack() as running):
        comparison = Comparison(chosen, directory, running)
        for name in chosen.loads:
            for one in comparison.rounds_of(name):
                rounds.append(one)
                print(f"{name:12}{one['subject']:12}",
                      *(f"{key}={number(value)}" for key, value in one.items()
                        if key not in ("load", "subject")), file=sys.stderr, flush=True)
                saved.write_text(json.dumps(results), encoding="utf-8")
    rows = rows_of(rounds)
    whole = json.dumps(results | {"rows": [dataclasses.asdict(row) for row in rows]})
    saved.write_text(whole, encoding="utf-8")
    if chosen.json:
        print(whole)
    else:
        print("\nmachine:", ", ".join(f"{key} {value}" for key, value in facts.items()), end="\n\n")
        print(table(rows), "\nThe floor of a replay is loopback. For producers it is the disk, and "
              "the ratio is that of the bytes which the device got.", sep="\n", flush=True)
    print(f"rounds: {saved}", file=sys.stderr)
    return 1 if chosen.check and any(row.verdict == MISSED for row in rows) else 0


if __name__ == "__main__":
    sys.exit(main())
