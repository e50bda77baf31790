"""Each trial moves from a new Apache Kafka to three new nodes. `./dev kafka --mirror` runs them."""

import os
import subprocess
import sys
import time
import traceback
import typing
from collections.abc import Callable

from tests.kafka import (mirror_clients, mirror_frameworks, mirror_kafka, mirror_records,
                         mirror_secured, mirror_zookeeper, tools)
from tests.kafka.mirror_sites import Site
from tests.system.lib import evidence, harness


class Trial(typing.NamedTuple):
    play: Callable[[mirror_kafka.Kafka, Site], str]
    version: str = tools.KAFKA
    brokers: int = 1
    secure: bool = False


FROM_KAFKA = {
    "records": Trial(mirror_records.run),
    "restarted": Trial(mirror_clients.restarted),
    "switched": Trial(mirror_clients.switched),
    "records-3.9": Trial(mirror_records.run, mirror_kafka.OLDER),
    "restarted-3.9": Trial(mirror_clients.restarted, mirror_kafka.OLDER),
    "switched-3.9": Trial(mirror_clients.switched, mirror_kafka.OLDER),
    "leaders": Trial(mirror_clients.with_changing_leaders, brokers=3),
    "secured": Trial(mirror_secured.run, secure=True),
    "secured-3.9": Trial(mirror_secured.run, mirror_kafka.OLDER, secure=True),
    "flink": Trial(mirror_frameworks.flink),
    "flink-3.9": Trial(mirror_frameworks.flink, mirror_kafka.OLDER),
    "streams": Trial(mirror_frameworks.streams),
}


def move_from_kafka(name: str) -> str:
    trial = FROM_KAFKA[name]
    site = Site(3, trial.secure)
    try:
        with mirror_kafka.Kafka(trial.version, trial.brokers, trial.secure) as kafka:
            try:
                print(f"{name}: {trial.play(kafka, site.start())}", flush=True)
            except tools.Missing:
                raise
            except Exception:
                print(kafka.log_tail(), site.lance.log_tail(), sep="\n")
                print("logs:", evidence.keep(name, [harness.bindir(), "--mirror", name],
                                             list(site.cluster), None))
                raise
    except tools.Missing as missing:
        print(f"{name}: skipped: {missing}", flush=True)
        return "skipped"
    except Exception:
        traceback.print_exc(file=sys.stdout)
        return "FAILED"
    finally:
        site.kill()
    return "ok"


def lose_a_site() -> str:
    module = "tests.system.mirrors.mirror_failover_test"
    done = subprocess.run([sys.executable, "-B", "-m", module, harness.bindir(), "ThreeNodes"],
                          env={"LANCE_CYCLES": "5"} | dict(os.environ), check=False)
    return "FAILED" if done.returncode else "ok"


def move_from_kafka_2() -> str:
    try:
        mirror_zookeeper.run()
    except tools.Missing as missing:
        print(f"zookeeper: skipped: {missing}", flush=True)
        return "skipped"
    except Exception:
        traceback.print_exc(file=sys.stdout)
        return "FAILED"
    return "ok"


OTHERS = {"zookeeper": move_from_kafka_2, "sites": lose_a_site}
ALL = (*FROM_KAFKA, *OTHERS)


def run(names: list[str]) -> set[str]:
    """Prints a table, and returns the results that occur in it."""
    rows = []
    for name in names:
        began = time.monotonic()
        result = OTHERS[name]() if name in OTHERS else move_from_kafka(name)
        rows.append((name, time.monotonic() - began, result))
    print(f"\n{'trial':16}{'seconds':>8}  result")
    for name, seconds, result in rows:
        print(f"{name:16}{seconds:8.0f}  {result}")
    return {result for _, _, result in rows}
