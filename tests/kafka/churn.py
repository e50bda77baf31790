"""Consumer groups with hundreds of members that come and go, with both of Kafka's group protocols:
how long partitions are without an owner, on LANCE and on Apache Kafka."""

import json
import subprocess

from tests.kafka import brokers, tools

MEMBERS = 200
SECONDS = 60
LONGEST_SECONDS = 600
PROTOCOLS = ("classic", "consumer")
COLUMNS = {"formed_s": "formed (s)", "changes": "changes", "moves": "partitions moved",
           "median_ms": "median (ms)", "longest_ms": "longest (ms)", "alone_s": "all together (s)"}


def make_topic(servers: str, name: str, partitions: int) -> None:
    tools.use_python_clients()
    from confluent_kafka.admin import AdminClient, NewTopic

    admin = AdminClient({"bootstrap.servers": servers})
    admin.create_topics([NewTopic(name, partitions)])[name].result(LONGEST_SECONDS)


def measure(broker: brokers.Broker, protocol: str, members: int) -> dict[str, float]:
    """What the program says; a partition for each member."""
    topic = f"churn-{protocol}"
    words, environment = tools.go_program("churn")
    make_topic(broker.servers, topic, members)
    done = subprocess.run([*words, broker.servers, topic, protocol, str(members), str(SECONDS)],
                          env=environment or None, capture_output=True, text=True,
                          timeout=LONGEST_SECONDS, check=False)
    if done.returncode != 0:
        raise AssertionError(f"{protocol}: {done.stderr.strip()}\n{broker.log_tail()}")
    told: dict[str, float] = json.loads(done.stdout)
    return told


def compare(jars: str, members: int = MEMBERS) -> None:
    """A table of both protocols on both brokers."""
    print(f"{members} members; one leaves and one joins every half second, for {SECONDS} s. Time "
          "without an owner of the partitions that moved:")
    print(f"{'':24}" + "".join(f"{title:>18}" for title in COLUMNS.values()))
    kinds = {"LANCE": lambda: brokers.Lance(session_ms=30_000),
             "Apache Kafka": lambda: brokers.Reference(jars)}
    for name, make in kinds.items():
        for protocol in PROTOCOLS:
            with make() as broker:
                told = measure(broker, protocol, members)
            print(f"{name + ', ' + protocol:24}"
                  + "".join(f"{told.get(column, 0):18.6g}" for column in COLUMNS), flush=True)
            if told["doubled"]:
                print(f"  {told['doubled']} times a partition had two owners")
