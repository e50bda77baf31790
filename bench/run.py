"""What `./dev bench` runs: figures of the running broker and, beside each, the machine's own limit
measured in the same run on the same file system.

    python3 bench/run.py <bindir> [--quick] [--json] [--only WORD] [--rounds N] [--dir PATH]
        [--no-micro] [--beside DIR]

Rounds alternate between broker and floor; medians are printed with their range. `--only scale` asks
the questions of scale.py instead, which take minutes and much disk: of `--partitions`, 10,000 when
not given. `--beside` measures another build in turns with this one instead of the floor (beside.py).
`./dev bench --only partitions`, `transactions`, `compaction` and `console` run the files of these names,
which have options of their own.
"""

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile

import beside
import scale
from behind_questions import BehindQuestions, log_bytes
from broker import Broker, program
from cluster_questions import ClusterQuestions
from machine import machine
from memory_questions import MemoryQuestions
from metrics_questions import MetricsQuestions
from questions import GB, MIB, WIDE_BYTES, Questions, enough_room
from tee_questions import TeeQuestions
from tls_questions import TlsQuestions

# Title, the deed, its arguments, the goal of "ratio" ("" for none) and the lines to print:
# (text, key, unit) or (text, keys, unit) for several numbers in one line.
ACKS = ("ack p50 / p99 / p99.9", ("ack_p50_us", "ack_p99_us", "ack_p999_us"), "us")
CPU = ("broker CPU, load CPU", ("broker_cpu_s_per_gb", "load_cpu_s_per_gb"), "s/GB")
BROKER = ("broker", "broker_mb_s", "MB/s")
WRITES = ("broker's mean write", "write_kib", "KiB")
DISK = [("floor: write+flush, into new blocks", "floor_mb_s", "MB/s"),
        ("  linked in io_uring, by calls", ("floor_linked_mb_s", "floor_calls_mb_s"), "MB/s"),
        ("  into blocks written before", "floor_other_mb_s", "MB/s")]
AGAIN = [("floor: write+flush, same blocks again", "floor_mb_s", "MB/s"), DISK[1],
         ("  into new blocks", "floor_other_mb_s", "MB/s")]
LOOPBACK = [("floor: loopback, one way", "floor_mb_s", "MB/s"),
            ("  its sender's CPU", "floor_sender_cpu_s_per_gb", "s/GB")]
SMALL = [BROKER, ("frames", "frames_s", "/s"), ACKS, CPU, *LOOPBACK]
REPLIES = [BROKER, ("reply p50 / p99", ("reply_p50_us", "reply_p99_us"), "us"), CPU,
           ("read from disk, of what was sent", "from_disk_ratio", ""), *LOOPBACK]
TURNS = ("  loopback, one request at a time", "floor_turns_mb_s", "MB/s")
READS = ("floor: bare read, direct / buffered",
         ("floor_direct_read_mb_s", "floor_buffered_read_mb_s"), "MB/s")

BESIDE = [("producer asks for", "asked_mb_s", "MB/s"),
          ("  gets alone, beside", ("alone_mb_s", "broker_mb_s"), "MB/s"),
          ("alone, ack p50 / p99 / p99.9", ("alone_ack_p50_us", "alone_ack_p99_us",
                                            "alone_ack_p999_us"), "us"),
          ("beside, ack p50 / p99 / p99.9",) + ACKS[1:],
          ("all readers", "read_mb_s", "MB/s"),
          ("  reply p99", "reply_p99_us", "us"), CPU]

PLAN = [
    ("durable", "durable ingest: 1 KiB records, 128 per frame, 1,024 in flight, fsync",
     "durable_ingest", (), ">= 0.7", [BROKER, ("records", "records_s", "/s"), ACKS, CPU, WRITES,
                                      *DISK]),
    ("durable", "the same into a topic cut to 512 MiB, which uses its files again",
     "recycled_ingest", (), "", [BROKER, ACKS, CPU, WRITES, *AGAIN]),
    ("latency", "one 1 KiB batch in flight, fsync", "one_in_flight", (), "<= 1.5",
     [("broker, ack p50 / p99 / p99.9",) + ACKS[1:],
      ("floor: write+flush + round trip, p50", "floor_p50_us", "us"),
      ("  4 KiB linked, by calls, round trip",
       ("floor_linked_p50_us", "floor_calls_p50_us", "floor_trip_p50_us"), "us"),
      ("  ratio to the linked form", "ratio_linked", ""),
      ("broker CPU", "broker_cpu", "cores")]),
    ("small", "one 1 KiB record per frame, 1,024 in flight, fsync", "beside_bare_loop", (), ">= 0.9",
     [*SMALL[:4], ("bare loop", "bare_mb_s", "MB/s"), ("  into new blocks", "bare_new_mb_s", "MB/s"),
      ("  ratio to that", "new_ratio", "")]),
    ("small", "broker CPU of that", "cpu_beside_bare_loop", (), "<= 1.4",
     [("broker", "broker_cpu_s_per_gb", "s/GB"), ("bare loop", "bare_cpu_s_per_gb", "s/GB"),
      ("  into new blocks", "bare_new_cpu_s_per_gb", "s/GB")]),
    ("small", "the same frames, written", "small_frames", ("written",), "", SMALL),
    ("small", "the same, memory", "small_frames", ("memory",), "", SMALL),
    ("warm", "consume warm: just written, fetches of 1 MiB, one at a time", "consume_warm", (1,),
     "", [*REPLIES, TURNS]),
    ("warm", "the same, four in flight", "consume_warm", (4,), "", REPLIES),
    ("cold", "consume cold: page cache dropped, fetches of 1 MiB, one at a time", "consume_cold",
     (1,), "", [*REPLIES, TURNS, READS]),
    ("cold", "the same, four in flight", "consume_cold", (4,), "", [*REPLIES, READS]),
    ("beside", "a producer at half its maximum (window 64) beside one cold reader", "beside_reads",
     (1,), "<= 1.5", BESIDE),
    ("beside", "the same beside 50 cold readers", "beside_reads", (50,), "", BESIDE),
    ("four", "four connections, four topics, durable ingest as in the first line",
     "four_connections", (), "",
     [BROKER, ("slowest, fastest connection", ("slowest_mb_s", "fastest_mb_s"), "MB/s"), ACKS, CPU,
      WRITES, *DISK]),
]
PLAN += [
    ("tls", "TLS: 1 KiB records, 64 per frame, 8 frames in flight, fsync", "tls.cost", (), "<= 2.5",
     [("broker, plain / TLS", ("plain_mb_s", "tls_mb_s"), "MB/s"),
      ("broker CPU, plain / TLS", ("plain_cpu_s_per_gb", "tls_cpu_s_per_gb"), "s/GB"),
      ("ack p99, plain / TLS", ("plain_ack_p99_us", "tls_ack_p99_us"), "us")]),
    ("tls", "full handshakes of TLS 1.3, P-256, one after the other", "tls.handshake", (), "<= 1.5",
     [("broker CPU for one", "broker_us", "us"), ("floor: bare OpenSSL's server", "floor_us", "us"),
      ("broker, handshakes", "handshakes_s", "/s")]),
    ("tls", "one 1 KiB batch in flight beside 9,000 idle TLS connections and 1,000 half made",
     "tls.crowd", (9000, 1000), "<= 2",
     [("memory of an idle one", "idle_kib", "KiB"), ("memory of a half one", "half_kib", "KiB"),
      ("alone, ack p50 / p99 / p99.9", ("alone_ack_p50_us", "alone_ack_p99_us",
                                        "alone_ack_p999_us"), "us"),
      ("beside, ack p50 / p99 / p99.9",) + ACKS[1:]]),
]
PLAN += [
    ("cluster", "three nodes here: one 1 KiB batch in flight, acknowledged on two disks (L2)",
     "cluster.one_in_flight", (), "<= 1.8",
     [("to its leader, ack p50 / p99 / p99.9",) + ACKS[1:],
      ("by way of another node, p50 / p99", ("forwarded_ack_p50_us", "forwarded_ack_p99_us"), "us"),
      ("on the leader's disk (L1), p50 / p99", ("l1_ack_p50_us", "l1_ack_p99_us"), "us"),
      ("floor: write+flush + 2 round trips", "floor_p50_us", "us"),
      ("  two at once, linked, by calls", ("floor_linked_p50_us", "floor_calls_p50_us"), "us"),
      ("  three at once, linked, by calls",
       ("floor_three_linked_p50_us", "floor_three_calls_p50_us"), "us"),
      ("  round trip", "floor_trip_p50_us", "us"),
      ("CPU of all three nodes", "broker_cpu", "cores")]),
    ("cluster", "three nodes here: 1 KiB records, 128 per frame, 8 frames in flight, L2",
     "cluster.throughput", (), "<= 1.25",
     [("three nodes, a lone one", ("broker_mb_s", "alone_mb_s"), "MB/s"), ACKS,
      ("CPU of all three nodes", "broker_cpu_s_per_gb", "s/GB"),
      ("CPU of a lone one, times three", "three_alone_cpu_s_per_gb", "s/GB")]),
    ("cluster", "one 1 KiB batch in flight, L2, while one follower is stopped",
     "cluster.one_stopped", (), "<= 1.5",
     [("all well, ack p50 / p99 / p99.9", ("well_ack_p50_us", "well_ack_p99_us",
                                           "well_ack_p999_us"), "us"),
      ("one stopped, ack p50 / p99 / p99.9",) + ACKS[1:],
      ("  longest", ("well_ack_max_us", "ack_max_us"), "us")]),
]
PLAN += [
    ("metrics", "a scrape of a node with 1,000 partitions", "metrics.scrape", (), "<= 1",
     [("/metrics, median / longest", ("p50_ms", "max_ms"), "ms"), ("  series", "series", ""),
      ("/metrics/partitions, median / longest", ("partitions_p50_ms", "partitions_max_ms"), "ms"),
      ("  series", "partitions_series", "")]),
    ("metrics", "stages timed or not: one 1 KiB record per frame, 1,024 in flight, memory", "metrics.stages",
     (), "<= 1.01",
     [("broker CPU, timed / not", ("timed_cpu_s_per_gb", "untimed_cpu_s_per_gb"), "s/GB"),
      ("durations noted in a second of CPU", "observed_per_cpu_s", "")]),
]
PLAN += [
    ("tee", "one 1 KiB record per frame, 16 in flight, fsync, while the target of the topic's tee is dead",
     "tee.dead_target", (), "<= 1.1",
     [("with the tee, ack p50 / p99", ("ack_p50_us", "ack_p99_us"), "us"),
      ("without, ack p50 / p99", ("without_ack_p50_us", "without_ack_p99_us"), "us")]),
]
PROTOCOLS = [("LANCE's, Kafka's", ("lwp_mb_s", "kafka_mb_s"), "MB/s"),
             ("  broker CPU", ("lwp_cpu_s_per_gb", "kafka_cpu_s_per_gb"), "s/GB"),
             ("  ack p99", ("lwp_ack_p99_us", "kafka_ack_p99_us"), "us")]
PLAN += [
    ("kafka", "batches of 16 KiB in LANCE's protocol and in Kafka's, 5 in flight, fsync",
     "kafka_batches", (5,), ">= 0.9", PROTOCOLS),
    ("kafka", "the same, 64 in flight", "kafka_batches", (64,), ">= 0.9", PROTOCOLS),
]
PEER = ("RabbitMQ Streams, first / third time", ("peer_first_mb_s", "peer_third_mb_s"), "MB/s")
FROM_DISK = "  read from disk, of what was sent"
PLAN += [
    ("behind", "replay of what was just written: 1 KiB records, two fetches of 1 MiB in flight",
     "behind.replay", (), ">= 1.2",
     [("broker, first / third time", ("two_first_mb_s", "two_third_mb_s"), "MB/s"),
      (FROM_DISK, ("two_first_from_disk_ratio", "two_third_from_disk_ratio"), ""),
      ("  its first log after a start", ("new_first_mb_s", "new_third_mb_s"), "MB/s"),
      (FROM_DISK, ("new_first_from_disk_ratio", "new_third_from_disk_ratio"), ""),
      PEER]),
    ("behind", "the same, one fetch at a time", "behind.replay_one_by_one", (), ">= 1.2",
     [("broker, first / third time", ("one_first_mb_s", "one_third_mb_s"), "MB/s"), PEER,
      ("  ratio, first / third time", ("first_ratio", "third_ratio"), ""),
      ("floor: loopback, one request at a time", "turns_mb_s", "MB/s")]),
    ("behind", "broker CPU of that replay", "behind.replay_cpu", (), "<= 0.8",
     [("broker", "two_cpu_s_per_gb", "s/GB"),
      ("  one fetch at a time", "one_cpu_s_per_gb", "s/GB"),
      ("  its first log after a start", "new_cpu_s_per_gb", "s/GB"),
      ("RabbitMQ Streams", "peer_cpu_s_per_gb", "s/GB"),
      ("floor: loopback, sender", "bare_cpu_s_per_gb", "s/GB")]),
    ("behind", "ten such replays at the same time, beside one", "behind.ten_replays", (), ">= 0.9",
     [("one, ten", ("one_mb_s", "ten_mb_s"), "MB/s"), ("  ten to one", "ten_to_one", ""),
      (FROM_DISK, ("one_from_disk_ratio", "ten_from_disk_ratio"), ""),
      ("  broker CPU of ten", "ten_cpu_s_per_gb", "s/GB"),
      ("ten that are spread over the log", "spread_mb_s", "MB/s"),
      (FROM_DISK, "spread_from_disk_ratio", ""),
      ("floor: loopback, one way", "loopback_mb_s", "MB/s")]),
    ("behind", "cold replay: broker restarted, page cache dropped, two fetches in flight",
     "behind.cold_replay", (), ">= 0.9",
     [("broker", "cold_mb_s", "MB/s"), ("  broker CPU", "cold_cpu_s_per_gb", "s/GB"),
      (FROM_DISK, "from_disk_ratio", ""),
      ("floor: bare read, direct / buffered", ("bare_direct_mb_s", "bare_buffered_mb_s"), "MB/s")]),
    ("behind", "a producer at half its maximum (window 64) beside ten consumers that catch up",
     "behind.beside_reads", (10,), "<= 1.5", BESIDE),
]
LIFE = [("after the start", "idle_mb", "MB"), ("right after load", "loaded_mb", "MB"),
        ("a minute later (goal: 60)", "rested_mb", "MB"),
        ("first, next 10,000 records", ("first_ms", "next_ms"), "ms")]
PLAN += [
    ("memory", "resident memory of a new broker", "memory.life", (0,), "<= 1", LIFE),
    ("memory", "the same with the lanes of 8 cores", "memory.life", (8,), "<= 1", LIFE),
]
AGAINST = (("lwp_mb_s", "ratio to LANCE's protocol"),
           ("peer_cpu_s_per_gb", "ratio to RabbitMQ"),
           ("bare_new_cpu_s_per_gb", "ratio to the bare loop"),
           ("idle_goal_mb", "ratio of the first to 30 MB"),
           ("loopback_mb_s", "ratio to twice one, or to the floor"),
           ("scrape_limit_ms", "ratio of the longest to 50 ms"),
           ("untimed_cpu_s_per_gb", "ratio of CPU to that without"),
           ("alone_ack_p99_us", "ratio of p99 to p99 alone"),
           ("without_ack_p99_us", "ratio of p99 to p99 without"),
           ("well_ack_p99_us", "ratio of p99 to p99 with all well"),
           ("three_alone_cpu_s_per_gb", "ratio of CPU to three times alone"),
           ("plain_cpu_s_per_gb", "ratio of CPU to plain CPU"))
STAGE_NAMES = ("parse", "queue", "write", "flush", "ack", "whole")


def number(value):
    if value >= 1000:
        return f"{value:,.0f}"
    return f"{value:.1f}" if value >= 10 else f"{value:.2f}"


def median_of(rounds, key):
    """Median, smallest and largest of the rounds that have the number; None without any."""
    values = [each[key] for each in rounds if key in each]
    return (statistics.median(values), min(values), max(values)) if values else None


def text_of(rounds, keys):
    if isinstance(keys, str):
        middle, low, high = median_of(rounds, keys)
        spread = f"  [{number(low)} .. {number(high)}]" if len(rounds) > 1 else ""
        return number(middle) + spread, True
    return " / ".join(number(median_of(rounds, key)[0]) for key in keys), False


def show_ratio(goal, rounds):
    found = median_of(rounds, "ratio")
    if found is None:
        print("  no ratio: RabbitMQ was skipped, since ./dev could not fetch it")
        return
    middle, low, high = found
    said = ""
    if goal:
        sign, limit = goal.split()
        met = middle >= float(limit) if sign == ">=" else middle <= float(limit)
        said = f"  goal {goal}: {'met' if met else 'NOT MET'}"
    against = next((text for key, text in AGAINST if key in rounds[0]), "ratio to the floor")
    print(f"  {against:36} {middle:8.2f}  [{low:.2f} .. {high:.2f}]{said}")


def show(title, goal, lines, rounds):
    print(f"\n{title}")
    for label, keys, unit in lines:
        if all(median_of(rounds, key) for key in ([keys] if isinstance(keys, str) else keys)):
            text, single = text_of(rounds, keys)
            head, bracket, spread = text.partition("  [")
            print(f"  {label:36} {head:>8} {unit}{bracket}{spread}" if single
                  else f"  {label:36} {text} {unit}")
    show_ratio(goal, rounds)
    stages = [f"{name} {number(median_of(rounds, f'stage_{name}_p50_us')[0])}/"
              f"{number(median_of(rounds, f'stage_{name}_p99_us')[0])}"
              for name in STAGE_NAMES if median_of(rounds, f"stage_{name}_p50_us")]
    if stages:
        print("  broker's stages, p50/p99 us:         " + ", ".join(stages))
    refused = median_of(rounds, "refused")
    if refused and refused[2] > 0:
        print(f"  frames refused by backpressure       {number(refused[0])}")
    sys.stdout.flush()


def micro(bindir):
    path = os.path.join(bindir, "bench", "micro_bench")
    run = subprocess.run([path, "--benchmark_format=json", "--benchmark_min_time=0.05"],
                         stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, check=True)
    results = []
    for each in json.loads(run.stdout)["benchmarks"]:
        results.append({"name": each["name"], "ns": each["cpu_time"],
                        "gb_per_s": each.get("bytes_per_second", 0) / GB})
    return results


def arguments():
    parser = argparse.ArgumentParser(prog="bench/run.py", description=__doc__.split("\n")[0])
    parser.add_argument("bindir")
    parser.add_argument("--quick", action="store_true", help="one short round")
    parser.add_argument("--rounds", type=int, help="of each question; default: 3")
    parser.add_argument("--json", action="store_true", help="one JSON object with every round")
    parser.add_argument("--only", choices=sorted({each[0] for each in PLAN} | {"micro", "scale"}))
    parser.add_argument("--beside", metavar="DIR",
                        help="another build: a directory with lance and lnc, or a checkout")
    parser.add_argument("--partitions", type=int, help="with --only scale")
    parser.add_argument("--dir", help="where broker and floor write; default: in <bindir>")
    parser.add_argument("--no-micro", action="store_true", help="leave the stages in memory out")
    chosen = parser.parse_args()
    if chosen.beside and chosen.only and chosen.only not in beside.WORDS:
        parser.error(f"--beside compares: {', '.join(beside.WORDS)}")
    if chosen.beside and chosen.rounds and chosen.rounds < beside.ROUNDS_MIN:
        parser.error(f"--beside needs {beside.ROUNDS_MIN} rounds to know the noise")
    return chosen


def other_questions(questions, bindir, directory):
    return {"tls": TlsQuestions(bindir, directory, questions, program),
            "cluster": ClusterQuestions(bindir, directory, questions, program),
            "metrics": MetricsQuestions(bindir, directory, questions, program),
            "tee": TeeQuestions(questions.broker, questions)}


def measure(chosen, directory, facts):
    rounds, seconds, cold, wide = ((1, 1, 512 * MIB, 1024 * MIB) if chosen.quick
                                   else (3, 2, 1024 * MIB, WIDE_BYTES))
    rounds = chosen.rounds or rounds
    behind = log_bytes(chosen.quick)
    if not enough_room(directory, Questions.room_needed(cold + wide + 2 * behind, rounds, seconds)):
        sys.exit(f"not enough room in {directory}: give another place with --dir")
    broker = Broker(chosen.bindir, directory)
    load = program(os.path.join(chosen.bindir, "bench", "lance_load"), "--server",
                   broker.facts["lwp"], "--broker", broker.facts["pid"])
    floor = program(os.path.join(chosen.bindir, "bench", "lance_floor"))
    questions = Questions(broker, load, floor, directory, seconds, cold, wide)
    askers = other_questions(questions, chosen.bindir, directory) | {
        "": questions,
        "memory": MemoryQuestions(chosen.bindir, directory, seconds),
        "behind": BehindQuestions(chosen.bindir, directory, questions, program, behind)}
    found = []
    for word, title, deed, words, goal, lines in PLAN:
        if chosen.only not in (None, word):
            continue
        results = []
        for _ in range(rounds):
            whom, _, name = deed.rpartition(".")
            results.append(getattr(askers[whom], name)(*words))
            questions.settle()
        found.append({"question": word, "title": title, "goal": goal, "rounds": results})
        if not chosen.json:
            show(title, goal, lines, results)
    askers["tls"].stop()
    askers["cluster"].stop()
    askers["metrics"].stop()
    askers["behind"].stop()
    broker.stop()
    facts["load_average_after"] = os.getloadavg()[0]
    return found


def ask_scale(chosen):
    """One round: each answer as it comes, or all of them as JSON."""
    partitions = chosen.partitions or (scale.SAMPLE if chosen.quick else scale.PARTITIONS)
    directory = chosen.dir or chosen.bindir
    figures, facts = [], machine(directory)
    for answer in scale.answers(chosen.bindir, directory, partitions):
        figures.append({"question": "scale", "title": answer.question,
                        "goal": f"<= {answer.target:g} {answer.unit}",
                        "rounds": [{"value": answer.value, "ratio": answer.value / answer.target}]})
        if not chosen.json:
            print(answer.line(), flush=True)
    if chosen.json:
        print(json.dumps({"machine": facts, "figures": figures, "micro": []}))


def compare_builds(chosen):
    """1 when another build is better than the noise allows, else 0."""
    facts = machine(chosen.dir or chosen.bindir)
    if not chosen.json:
        print("machine:", ", ".join(f"{key} {value}" for key, value in facts.items()), end="\n\n")
    figures, lost = beside.run(chosen, program, other_questions,
                               lambda line: chosen.json or print(line, flush=True))
    if chosen.json:
        print(json.dumps({"machine": facts, "figures": figures, "worse": lost}))
    else:
        print("", *lost or ["no ratio is worse than the noise allows"], sep="\n")
    return 1 if lost else 0


def main():
    chosen = arguments()
    chosen.bindir = os.path.abspath(chosen.bindir)
    if chosen.beside:
        return compare_builds(chosen)
    if chosen.only == "scale":
        return ask_scale(chosen)
    with tempfile.TemporaryDirectory(prefix="bench-", dir=chosen.dir or chosen.bindir) as directory:
        facts = machine(directory)
        if not chosen.json:
            print("machine:", ", ".join(f"{key} {value}" for key, value in facts.items()))
        found = [] if chosen.only == "micro" else measure(chosen, directory, facts)
    stages = [] if chosen.no_micro or chosen.only not in (None, "micro") else micro(chosen.bindir)
    if chosen.json:
        print(json.dumps({"machine": facts, "figures": found, "micro": stages}))
        return
    if stages:
        print("\nstages in memory (Google Benchmark, CPU time)")
        for each in stages:
            rate = f"{each['gb_per_s']:8.2f} GB/s" if each["gb_per_s"] else ""
            print(f"  {each['name']:36} {number(each['ns']):>10} ns {rate}")
    if found:
        print(f"\nload average before {facts['load_average_before']:.2f}, after "
              f"{facts['load_average_after']:.2f}")


if __name__ == "__main__":
    sys.exit(main())
