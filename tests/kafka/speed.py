"""How fast Kafka's own ProducerPerformance and ConsumerPerformance are with LANCE and with Apache
Kafka, in turns on the same machine, and what CPU the broker takes."""

import os
import re
import statistics
import subprocess

from tests.kafka import brokers

ROUNDS = 3
RECORDS = {1024: 600_000, 100: 4_000_000}
MB = 1e6


def cpu_seconds(broker):
    """Of the broker's process, since it began."""
    process = broker.cluster[1].process if isinstance(broker, brokers.Lance) else broker._process
    with open(f"/proc/{process.pid}/stat", encoding="ascii") as file:
        times = file.read().rpartition(")")[2].split()
    return (int(times[11]) + int(times[12])) / os.sysconf("SC_CLK_TCK")


def tool(jars, name, *words):
    done = subprocess.run(
        ["java", "-Xmx512m", f"-Dlog4j2.configurationFile={jars}/log4j2.properties", "-cp",
         f"{jars}/*", f"org.apache.kafka.tools.{name}", *words], text=True, check=False,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if done.returncode != 0:
        raise AssertionError(f"{name} failed: {done.stdout[-1000:]}")
    return done.stdout


def one_round(make, jars):
    """{(direction, record size): (MB/s, CPU seconds for each GB)}"""
    found = {}
    with make() as broker:
        for size, count in RECORDS.items():
            topic, gigabytes = f"speed{size}", size * count / 1e9
            tool(jars, "TopicCommand", "--bootstrap-server", broker.servers, "--create", "--topic",
                 topic, "--partitions", "1")
            before = cpu_seconds(broker)
            said = tool(jars, "ProducerPerformance", "--bootstrap-server", broker.servers, "--topic",
                        topic, "--num-records", str(count), "--record-size", str(size),
                        "--throughput", "-1")
            rate = float(re.findall(r"([\d.]+) records/sec", said)[-1]) * size / MB
            found["produce", size] = rate, (cpu_seconds(broker) - before) / gigabytes
            before = cpu_seconds(broker)
            said = tool(jars, "ConsumerPerformance", "--bootstrap-server", broker.servers, "--topic",
                        topic, "--num-records", str(count), "--hide-header")
            # start, end, MB read, MB/s, records, records/s, ms until the group was ready, ms, …
            row = [field.strip() for field in said.strip().split("\n")[-1].split(",")]
            found["consume", size] = (float(row[4]) * size / MB / (float(row[7]) / 1000),
                                      (cpu_seconds(broker) - before) / gigabytes)
    return found


def compare(jars):
    """jars: as tools.kafka_jars() gives them."""
    kinds = {"LANCE": brokers.Lance, "Apache Kafka": lambda: brokers.Reference(jars)}
    rounds = {name: [] for name in kinds}
    for _ in range(ROUNDS):
        for name, make in kinds.items():
            rounds[name].append(one_round(make, jars))
    print(f"{'':22}{'MB/s':>30}{'broker CPU, s for each GB':>36}")
    print(f"{'':22}{'LANCE':>10}{'Kafka':>10}{'ratio':>10}{'LANCE':>16}{'Kafka':>10}{'ratio':>10}")
    for direction, size in rounds["LANCE"][0]:
        rate, cpu = ([statistics.median(one[direction, size][which] for one in rounds[name])
                      for name in kinds] for which in (0, 1))
        print(f"{direction:8}{size:>6} bytes  {rate[0]:10.0f}{rate[1]:10.0f}{rate[0] / rate[1]:10.2f}"
              f"{cpu[0]:16.2f}{cpu[1]:10.2f}{cpu[0] / cpu[1]:10.2f}", flush=True)
    print("LANCE acknowledges when a batch is on disk, Kafka when it is in the page cache")
