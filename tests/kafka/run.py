"""Kafka's own clients against a broker, with a table at the end: what ./dev kafka runs.

    run.py <bindir> [--client NAME,NAME] [--nodes 3] [--secure]    each client, against LANCE
    run.py <bindir> --reference [JARS] ...                         against Apache Kafka instead
    run.py <bindir> --bootstrap HOST:PORT ...                      against a broker that runs
    run.py <bindir> --faults [--minutes N] [--seed S]              under kills and restarts
    run.py <bindir> --elections [--minutes N]                      producers while leaders change
    run.py <bindir> --racks                                        reads from the own rack
    run.py <bindir> --delay [--reference [JARS]]                   behind 10 ms each way
    run.py <bindir> --frameworks [NAMES] [--nodes 3]               Streams, Debezium and others
    run.py <bindir> --scene [NAMES]                                transactions, moves, compaction
    run.py <bindir> --mirror [NAMES]                               moves from Apache Kafka
    run.py <bindir> --remote [NAMES]                               records in a bucket
    run.py <bindir> --interrupted [NAMES]                          faults during a response
    run.py <bindir> --speed                                        Kafka's performance tools
    run.py <bindir> --churn [MEMBERS]                              groups that change all the time
    run.py <bindir> --differences [SCENES]                         answers that differ from Kafka's
    run.py <bindir> --suite NAME [--reference [JARS]]              a client's own tests

Exits with 1 when something failed, otherwise with 77 when a part was skipped, otherwise with 0.
"""

import argparse
import os
import random
import subprocess
import sys
import time

from tests.kafka import (brokers, churn, client_run, client_scene, delay, elections, frameworks,
                         go_suites, interrupted_reads, mirror_trials, racks, remote_reads, speed,
                         suites, tools)
from tests.kafka.differ import certificate_scene, compare, login_scenes, side, tiering_scenes
from tests.system.lib import harness, keyed_topic

SKIP = 77


def arguments(words):
    parser = argparse.ArgumentParser(prog="./dev kafka")
    parser.add_argument("bindir", help=argparse.SUPPRESS)
    parser.add_argument("--client", metavar="NAMES", default=",".join(tools.CLIENTS),
                        help=f"some of {', '.join(tools.CLIENTS)}")
    parser.add_argument("--records", type=int, default=500, help="with each codec (500)")
    parser.add_argument("--nodes", type=int, default=1, choices=(1, 3), help="of LANCE (1)")
    parser.add_argument("--secure", action="store_true", help="SASL PLAIN over TLS")
    parser.add_argument("--reference", metavar="JARS", nargs="?", const="",
                        help="Apache Kafka instead of LANCE, or beside it with --delay; JARS: the "
                             "folder with its jars, else they are fetched")
    parser.add_argument("--bootstrap", metavar="HOST:PORT", help="a broker that runs already")
    parser.add_argument("--faults", action="store_true", help="kill nodes and consumers")
    parser.add_argument("--elections", action="store_true", help="freeze nodes under producers")
    parser.add_argument("--racks", action="store_true", help="read from followers in three racks")
    parser.add_argument("--minutes", type=float, default=10.0,
                        help="how long, with --faults or --elections (10)")
    parser.add_argument("--seed", type=lambda text: int(text, 0), help="of --faults or --elections")
    parser.add_argument("--frameworks", metavar="NAMES", nargs="?", const=",".join(frameworks.ALL),
                        help=f"some of {', '.join(frameworks.ALL)}, while nodes and they are killed")
    parser.add_argument("--scene", metavar="NAMES", nargs="?", const=",".join(tools.SCENE_CLIENTS),
                        help=f"some of {', '.join(tools.SCENE_CLIENTS)}, through transactions, a "
                             "moved leader, a rolling restart and compaction")
    parser.add_argument("--mirror", metavar="NAMES", nargs="?", const=",".join(mirror_trials.ALL),
                        help=f"some of the trials of mirrors: {', '.join(mirror_trials.ALL)}")
    parser.add_argument("--remote", metavar="NAMES", nargs="?", const=",".join(remote_reads.READERS),
                        help=f"some of {', '.join(remote_reads.READERS)} read from a bucket whose "
                             "store is slow, and then away")
    parser.add_argument("--interrupted", metavar="NAMES", nargs="?",
                        const=",".join(interrupted_reads.READERS),
                        help="readers meet a corrupted batch, a moved leader and a deletion")
    parser.add_argument("--suite", choices=[*suites.ALL, *go_suites.ALL], help="a client's own tests")
    parser.add_argument("--differences", metavar="SCENES", nargs="?", const="",
                        help="the same requests to LANCE and Apache Kafka; SCENES is a pattern")
    parser.add_argument("--speed", action="store_true", help="beside Apache Kafka, in turns")
    parser.add_argument("--churn", metavar="MEMBERS", nargs="?", type=int, const=churn.MEMBERS,
                        help="time without an owner, beside Apache Kafka")
    parser.add_argument("--delay", action="store_true", help="MB/s over a slow way")
    parser.add_argument("--megabytes", type=int, default=200, help="to read with --delay (200)")
    given = parser.parse_args(words)
    if unknown := set(given.client.split(",")) - set(tools.CLIENTS):
        parser.error(f"no such client: {', '.join(sorted(unknown))}; there are "
                     f"{', '.join(tools.CLIENTS)}")
    if given.scene and (unknown := set(given.scene.split(",")) - set(tools.SCENE_CLIENTS)):
        parser.error(f"no scene for: {', '.join(sorted(unknown))}; there are "
                     f"{', '.join(tools.SCENE_CLIENTS)}")
    if given.scene and (given.bootstrap or given.secure or given.reference is not None):
        parser.error("--scene starts three nodes itself: leave out --bootstrap, --secure and "
                     "--reference")
    if given.mirror and (unknown := set(given.mirror.split(",")) - set(mirror_trials.ALL)):
        parser.error(f"no such trial: {', '.join(sorted(unknown))}; there are "
                     f"{', '.join(mirror_trials.ALL)}")
    if given.mirror and (given.bootstrap or given.secure or given.reference is not None):
        parser.error("--mirror starts both clusters itself: leave out --bootstrap, --secure and "
                     "--reference")
    for flag, readers in (("remote", remote_reads.READERS), ("interrupted", interrupted_reads.READERS)):
        names = getattr(given, flag)
        if names and (unknown := set(names.split(",")) - set(readers)):
            parser.error(f"no such reader: {', '.join(sorted(unknown))}; there are {', '.join(readers)}")
        if names and (given.bootstrap or given.secure or given.reference is not None):
            parser.error(f"--{flag} starts its nodes itself: leave out --bootstrap, --secure and "
                         "--reference")
    if given.suite in go_suites.ALL and (given.bootstrap or given.secure or given.nodes != 1):
        parser.error(f"--suite {given.suite} starts the brokers of its compose file: leave out "
                     "--bootstrap, --secure and --nodes")
    own = given.faults or given.delay or given.secure or given.reference is not None
    if given.bootstrap and own:
        parser.error("--bootstrap takes the broker as it is: leave out --faults, --delay, --secure "
                     "and --reference")
    return given


def broker_of(given, nodes=None):
    if given.bootstrap:
        return brokers.Given(given.bootstrap)
    partitions = suites.PARTITIONS.get(given.suite, 1)
    if given.reference is not None:
        return brokers.Reference(tools.kafka_jars(given.reference or None), given.secure,
                                 partitions=partitions)
    return brokers.Lance(nodes or given.nodes, given.secure,
                         more=f"[kafka]\nnum_partitions = {partitions}\n")


def table(runs):
    lines = [f"{'client':16}{'version':36}{'codecs':30}{'seconds':>8}  result"]
    lines += [f"{one.name:16}{one.version:36}{' '.join(one.codecs):30}{one.seconds:8.1f}  "
              f"{one.verdict}" for one in runs]
    return "\n".join(lines)


def exit_code(results):
    return 1 if "FAILED" in results else SKIP if "skipped" in results else 0


def run_clients(given):
    runs = []
    with broker_of(given) as broker:
        for name in given.client.split(","):
            one = client_run.ClientRun(name, broker, given.records)
            runs.append(one)
            print(f"{name}: {one.verdict} {one.why}".rstrip(), flush=True)
        if any(one.verdict == "FAILED" for one in runs):
            print(broker.log_tail())
    print("\n" + table(runs))
    return exit_code({one.verdict for one in runs})


def run_faults(given):
    """Rounds with seeds of their own, until the time is over. A failure does not end them."""
    rng = random.Random(given.seed)
    ends = time.monotonic() + 60 * given.minutes
    failed, rounds = [], 0
    more = {}
    if given.reference is not None:
        more = {"KAFKA_REFERENCE": given.reference or tools.kafka_jars()}
    while not rounds or time.monotonic() < ends:
        left = max(10.0, min(120.0, ends - time.monotonic()))
        bounds = {"LANCE_SEED": str(rng.getrandbits(32)), "LANCE_SECONDS": f"{left:.0f}",
                  "LANCE_CYCLES": "1000000"} | more
        words = [sys.executable, "-B", "-m", "tests.kafka.faults_test", given.bindir]
        code = subprocess.run(words, env=os.environ | bounds, check=False).returncode
        if code == SKIP:
            return SKIP
        rounds += 1
        if code != 0:
            settings = (f"{name}={value}" for name, value in bounds.items())
            failed.append(" ".join([*settings, *words]))
    print(f"\n{rounds} rounds, {len(failed)} failed")
    for replay in failed:
        print(f"replay: {replay}")
    return 1 if failed else 0


def run_elections(given):
    return 0 if elections.run(60 * given.minutes, given.seed) else 1


def run_racks(_given):
    return 0 if racks.run() else 1


def run_delay(given):
    """LANCE, then the reference if it is asked for."""
    kinds = {"LANCE": lambda way: brokers.Lance(way=way)}
    if given.reference is not None:
        jars = tools.kafka_jars(given.reference or None)
        kinds["Apache Kafka"] = lambda way: brokers.Reference(jars, way=way)
    for name, make in kinds.items():
        print(f"{name}: {delay.measure(make, given.megabytes):.0f} MB/s", flush=True)
    return 0


def run_frameworks(given):
    return exit_code(frameworks.run(given.nodes, given.frameworks.split(",")))


def run_speed(given):
    speed.compare(tools.kafka_jars(given.reference or None))
    return 0


def run_churn(given):
    churn.compare(tools.kafka_jars(given.reference or None), given.churn)
    return 0


def run_scene(given):
    return exit_code(client_scene.run(given.scene.split(",")))


def run_mirror(given):
    return exit_code(mirror_trials.run(given.mirror.split(",")))


def run_remote(given):
    return exit_code(remote_reads.run(given.remote.split(",")))


def run_interrupted(given):
    return exit_code(interrupted_reads.run(given.interrupted.split(",")))


def run_differences(given):
    jars, scenes, agree = tools.kafka_jars(given.reference or None), given.differences, []
    if compare.chosen(side.SCENES, scenes):
        with brokers.Lance(more=keyed_topic.NO_GRACE) as ours, \
                brokers.Reference(jars, more_settings="log.cleaner.backoff.ms=200\n") as theirs:
            agree.append(compare.compare(ours.servers, theirs.servers, scenes))
    if compare.chosen(side.LOGIN_SCENES, scenes):
        print("with authentication:")
        with login_scenes.both_brokers(jars) as passwords:
            agree.append(compare.compare(*passwords, scenes, side.LOGIN_SCENES, passwords))
    if compare.chosen([certificate_scene.NAME], scenes):
        print("with certificates:")
        agree.append(certificate_scene.compare(jars))
    if compare.chosen(side.CLUSTER_SCENES, scenes):
        print("three nodes, beside a broker with the settings of such a cluster:")
        with brokers.Lance(3, patient=True) as ours, \
                brokers.Reference(jars, more_settings="min.insync.replicas=2\n") as theirs:
            first = ours.servers.split(",")[0]
            agree.append(compare.compare(first, theirs.servers, scenes, side.CLUSTER_SCENES))
    if compare.chosen(side.TIERING_SCENES, scenes):
        print("with tiered storage:")
        with tiering_scenes.both_brokers(jars) as addresses:
            agree.append(compare.compare(*addresses, scenes, side.TIERING_SCENES))
    if not agree:
        print(f"no scene matches {scenes}")
    return 0 if agree and all(agree) else 1


def run_suite(given):
    if given.suite in go_suites.ALL:
        jars = "" if given.reference is None else tools.kafka_jars(given.reference or None)
        return 1 if go_suites.run(given.suite, jars) else 0
    with broker_of(given) as broker:
        faults = suites.run(given.suite, broker.servers, given.reference is not None,
                            lambda: broker_of(given, nodes=3))
    return 1 if faults else 0


def main(words):
    given = arguments(words)
    if not given.bootstrap:
        harness.set_bindir(given.bindir)
    try:
        ways = {run_faults: given.faults, run_delay: given.delay, run_speed: given.speed,
                run_frameworks: given.frameworks, run_suite: given.suite, run_churn: given.churn,
                run_differences: given.differences is not None, run_elections: given.elections,
                run_scene: given.scene, run_racks: given.racks, run_mirror: given.mirror,
                run_remote: given.remote, run_interrupted: given.interrupted}
        run = next((way for way, wanted in ways.items() if wanted), run_clients)
        return run(given)
    except tools.Missing as missing:
        print(f"skipped: {missing}")
        return SKIP


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
