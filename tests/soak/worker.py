"""Runs clients of the soak, a thread for each, and reports what they do as lines of JSON.

The first line of standard input has the settings and the clients (plan.py). The next line stops the
producers, and the end of the input stops all. A consumer reports a record before it commits it.
"""

import collections
import importlib
import itertools
import json
import os
import sys
import threading
import time

from tests.soak import plan

MODULES = {"librdkafka": "with_librdkafka", "aiokafka": "with_aiokafka",
           "kafka-python": "with_kafka_python", "socket": "with_socket"}


class Reporter:
    """What the clients of this process share."""

    def __init__(self, servers, ca, tokens, number):
        self.number = number
        self.servers, self.ca, self.tokens = servers, ca, tokens
        self.stop_producing, self.stop = threading.Event(), threading.Event()
        self.lock = threading.Lock()
        self.lists, self.progress = collections.defaultdict(list), {}
        self.started = set()  # These clients have succeeded in something.
        self.numbers = collections.defaultdict(itertools.count)  # No record id is used twice.

    def add(self, kind, *entry):
        with self.lock:
            self.lists[kind].append(entry)

    def succeeded(self, client):
        with self.lock:
            self.progress[client.name] = time.monotonic()
            self.started.add(client.name)

    def sending(self, topic, partition, value):
        self.add("sent", topic, partition, value.partition(b"|")[0].decode())

    def acknowledged(self, client, topic, partition, offset, value):
        self.add("acknowledged", topic, partition, offset, value.partition(b"|")[0].decode())
        self.succeeded(client)

    def read(self, client, places):
        for place in places:
            self.add("read", client.name, client.group, *place)
        self.succeeded(client)
        self.flush()

    def failed(self, client, error):
        self.add("errors", client.name, f"{client.library} {client.role}: {error!r}")

    def flush(self):
        with self.lock:
            if self.lists or self.progress:
                print(json.dumps({**self.lists, "progress": self.progress}), flush=True)
            self.lists, self.progress = collections.defaultdict(list), {}

    def records(self, client):
        """Yields topic, partition, value and the seconds to wait first, to each partition in turn."""
        places = [(topic, n) for topic, count in client.topics.items() for n in range(count)]
        began, number = time.monotonic(), 0
        while not self.stop_producing.is_set():
            name = f"{client.name} {self.number}.{next(self.numbers[client.name])}|"
            value = name.encode().ljust(plan.RECORD_BYTES, b"x")
            yield *places[number % len(places)], value, max(
                0.0, began + number / client.rate - time.monotonic())
            number += 1


def run_client(reporter, client, role):
    """A client that raises at its start tries again. One that raises after its first success has
    ended, as an application would: it then makes no progress."""
    while client.name not in reporter.started:
        try:
            role(reporter, client)
            return
        except Exception as error:
            reporter.failed(client, error)
            time.sleep(1)


def main():
    given = json.loads(sys.stdin.readline())
    reporter = Reporter(given["servers"], given["ca"], given["tokens"], given["number"])
    producers = []
    for client in (plan.Client(**each) for each in given["clients"]):
        role = getattr(importlib.import_module(f"tests.soak.{MODULES[client.library]}"), client.role)
        thread = threading.Thread(target=run_client, args=(reporter, client, role), daemon=True)
        thread.start()
        time.sleep(plan.START_SECONDS)
        producers += [thread] * (client.role == "produce")

    def listen():
        sys.stdin.readline()
        reporter.stop_producing.set()
        for thread in producers:
            thread.join()
        reporter.add("produced")
        sys.stdin.read()
        reporter.stop.set()

    threading.Thread(target=listen, daemon=True).start()
    while not reporter.stop.wait(0.2):
        reporter.flush()
    os._exit(0)


if __name__ == "__main__":
    main()
