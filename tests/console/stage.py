"""Runs nodes with librdkafka's producers and consumers attached, for the incidents of nights.py."""

import contextlib
import os
import shutil
import subprocess
import sys
import threading
import time
import unittest

from tests.console import api
from tests.kafka import brokers, tools
from tests.system.lib import harness
from tests.system.security import auth_test
from tests.system.storage import disk_full_test


def kafka():
    if "confluent_kafka" not in sys.modules:
        tools.use_python_clients()
    import confluent_kafka
    return confluent_kafka


def order(number):
    return b'{"order": %d, "amount": 19.9}' % number


class Stage(contextlib.ExitStack):
    """The nodes have small buffers, and otherwise default settings. With `auth`, the user `admin` may
    do everything, and `invoices` may read. With `small_disk`, node 1 has a disk of its own."""

    def __init__(self, nodes, auth=False, tls=False, small_disk=False, traced=False, more="", env=None):
        super().__init__()
        self.root = harness.temp_dir()
        self.login, self.settings, self.environment = None, {"log_level": 0}, {}
        self.failures = []
        try:
            kafka()
            # The disk of the machine may be fuller than disk.warn.
            env = dict(env or {})
            env |= {} if small_disk else {"LANCE_DISK_WARN": "0.98", "LANCE_DISK_STOP_WRITES": "0.99"}
            env |= {"LANCE_IO_BACKEND": "pwritev"} if traced else {}
            self.disk = small_disk and disk_full_test.mount_small_disk(self.root, self.callback)
            self.lance = brokers.Lance(
                nodes, more=more + (self._auth() if auth else "") + (self._tls() if tls else ""),
                each=lambda number: {
                    "env": env, "data_dir": f"{self.disk}/data" if self.disk and number == 1 else None})
            self.callback(self.lance.kill)
            self.lance.start()
        except BaseException:
            self.close()
            raise
        self.cluster = self.lance.cluster
        self.settings["bootstrap.servers"] = self.lance.servers
        self.api = api.Api(self.cluster[1], token=self.login)

    def _auth(self):
        self.access = auth_test.Access(self.root)
        self.login, self.invoices = self.access.token("admin"), self.access.token("invoices")
        self.access.allow("token:admin", "all", "*")
        self.access.allow("token:invoices", "consume,group", "public*")
        self.environment["LANCE_TOKEN_FILE"] = os.path.join(self.root, "admin.token")
        with open(os.open(self.environment["LANCE_TOKEN_FILE"], os.O_CREAT | os.O_WRONLY, 0o600), "w",
                  encoding="ascii") as file:
            file.write(self.login)
        self.settings |= {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-256",
                          "sasl.username": "admin", "sasl.password": self.login}
        return self.access.config(segments="")

    def _tls(self):
        made = self.certificates = brokers.node_certificate()
        self.environment["LANCE_TLS_CA"] = made.path("ca.crt")
        self.settings |= {"security.protocol": "SSL", "ssl.ca.location": made.path("ca.crt")}
        return f'[tls]\ncert = "{made.path("node.crt")}"\nkey = "{made.path("node.key")}"\n'

    def lnc(self, *words, code=0, **options):
        outcome = harness.lnc(*words, server=self.lance.servers, env=self.environment, **options)
        if outcome.code != code:
            raise AssertionError(f"lnc {words}: {outcome}")
        return outcome

    def paste(self, line, **variables):
        """Runs a command of the console in a shell, which knows no address of a node."""
        path = {"PATH": harness.bindir() + os.pathsep + os.environ["PATH"]}
        outcome = harness.run("bash", "-c", line, env=self.environment | path | variables, cwd=self.root)
        if outcome.code != 0:
            raise AssertionError(f"{line}: {outcome}")
        return outcome

    def repeat(self, step, seconds):
        """Calls `step` on a thread, with pauses of so many seconds, until the stage closes."""
        stopped = threading.Event()

        def run():
            try:
                while not stopped.wait(seconds):
                    step()
            except Exception as error:
                self.failures.append(error)
                raise

        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        self.callback(thread.join)
        self.callback(stopped.set)

    def producer(self, client, **settings):
        """Underscores in the names of settings stand for dots."""
        made = kafka().Producer(self._settings(client, settings))
        self.callback(made.purge)
        return made

    def consumer(self, group, topic, **settings):
        """The caller closes the consumer."""
        usual = {"group_id": group, "auto_offset_reset": "earliest"}
        made = kafka().Consumer(self._settings(f"{group}-1", usual | settings))
        made.subscribe([topic])
        return made

    def consumer_process(self, group, topic):
        """Returns a process that reads the topic until it is killed."""
        settings = self._settings(f"{group}-1", {"group_id": group, "auto_offset_reset": "earliest"})
        program = (f"import confluent_kafka\nconsumer = confluent_kafka.Consumer({settings!r})\n"
                   f"consumer.subscribe([{topic!r}])\nwhile True: consumer.poll(1)")
        packages = os.path.dirname(os.path.dirname(kafka().__file__))
        process = self.enter_context(subprocess.Popen([sys.executable, "-B", "-c", program],
                                                      env=os.environ | {"PYTHONPATH": packages}))
        self.callback(process.kill)
        return process

    def _settings(self, client, more):
        return self.settings | {"client.id": client} | {k.replace("_", "."): v for k, v in more.items()}

    def write(self, topic, values, partition=0):
        producer = self.producer("checkout")
        for value in values:
            producer.produce(topic, value, partition=partition)
        if producer.flush(60 * harness.SLOWEST) != 0:
            raise AssertionError(f"records for {topic} were not delivered")

    def keep_writing(self, topic, client="checkout", padding=0, late_s=0, key=str, **settings):
        """Writes 20 records a second, whose times are `late_s` in the past, and ignores errors."""
        producer = self.producer(client, **settings)

        def step():
            with contextlib.suppress(kafka().KafkaException):
                for number in range(10):
                    producer.produce(topic, order(number) + b" " * padding, key=key(number),
                                     timestamp=int((time.time() - late_s) * 1000))
            producer.poll(0)

        self.repeat(step, 0.5)

    def keep_reading(self, group, topic, per_second=1000, **settings):
        consumer = self.consumer(group, topic, **settings)
        self.callback(consumer.close)
        self.repeat(lambda: consumer.consume(per_second // 2, 0.01), 0.5)

    def disturb_flushes(self, injection):
        """Lets strace delay or fail the flushes of all nodes. Returns the function that ends it."""
        if not shutil.which("strace"):
            raise unittest.SkipTest("strace is missing")
        tracers = self.enter_context(contextlib.ExitStack())
        for node in self.cluster:
            tracer = tracers.enter_context(subprocess.Popen(
                ["strace", "-f", "-o", os.devnull, "-e", "trace=fdatasync", "-e",
                 f"inject=fdatasync:{injection}", "-p", str(node.process.pid)],
                stderr=subprocess.PIPE, text=True))
            tracers.callback(tracer.terminate)
            if "attached" not in (said := tracer.stderr.readline()):
                raise unittest.SkipTest(said)
        return tracers.close
