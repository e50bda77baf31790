"""Nodes of LANCE or of Apache Kafka that start from the same `server.properties`, in place of the
containers of a suite's compose file."""

import contextlib
import os
import pathlib
import socket
import subprocess
import sys
import threading
import xmlrpc.server

from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

START_SECONDS = 300
# Five nodes share one machine.
SMALL_NODE = {"LANCE_IO_SEGMENT_BYTES": "33554432", "LANCE_DISK_BALLAST_BYTES": "0"}
DOCKER = """#!{python}
import sys, xmlrpc.client
print(xmlrpc.client.ServerProxy("http://127.0.0.1:{port}").compose(sys.argv[2], sys.argv[-1]))
"""


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def java(jars, *words):
    return ["java", "-Xmx1g", "-XX:TieredStopAtLevel=1", "-cp", f"{jars}/*",
            f"-Dlog4j2.configurationFile={jars}/log4j2.properties", *words]


class Node:
    """Runs Apache Kafka from the folder `jars`, or LANCE if that is empty. `port` belongs to one of
    the node's listeners, and `jaas` is the text of the file that KAFKA_OPTS names."""

    def __init__(self, jars, port, properties, jaas=""):
        self.jars, self.port, self.process = jars, port, None
        self.root = pathlib.Path(harness.temp_dir())
        self.config = self.root / "server.properties"
        self.config.write_text(f"{properties}log.dirs={self.root}/data\n")
        self.options = []
        if jaas:
            (self.root / "jaas.conf").write_text(jaas)
            self.options = [f"-Djava.security.auth.login.config={self.root}/jaas.conf"]
        if jars:
            subprocess.run(java(jars, "kafka.tools.StorageTool", "format", "-t",
                                "AAAAAAAAAAAAAAAAAAAAAQ", "-c", self.config), check=True)

    def command_line(self):
        if self.jars:
            return java(self.jars, *self.options, "kafka.Kafka", self.config)
        return [harness.program("lance"), "--kafka-config", self.config,
                "--http", "127.0.0.1:0", "--metrics", "127.0.0.1:0"]

    def launch(self):
        if self.process is not None and self.process.poll() is None:
            return
        (self.root / "ready").unlink(missing_ok=True)
        environment = os.environ | SMALL_NODE | {"KAFKA_OPTS": " ".join(self.options),
                                                 "LANCE_NODE_READY_FILE": f"{self.root}/ready"}
        with open(self.root / "log", "ab") as log:
            self.process = subprocess.Popen(self.command_line(), env=environment, cwd=self.root,
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def wait_ready(self):
        def is_ready():
            if self.process.poll() is not None:
                raise AssertionError(f"the node exited:\n{self.log()[-3000:]}")
            return is_listening(self.port) if self.jars else (self.root / "ready").exists()

        wait_for(is_ready, what="the node is ready", seconds=START_SECONDS, show=self.log)

    def stop(self):
        self.process.terminate()
        self.process.wait(START_SECONDS)
        wait_for(lambda: not is_listening(self.port), what="the node's port is closed")

    def log(self):
        return (self.root / "log").read_text(errors="replace")


@contextlib.contextmanager
def running(nodes):
    try:
        for node in nodes:
            node.launch()
        for node in nodes:
            node.wait_ready()
        yield
    finally:
        for node in nodes:
            if node.process is not None:
                node.process.kill()
                node.process.wait()
                print(f"the end of the log of the node at port {node.port}:\n{node.log()[-3000:]}")


def serve_compose(services):
    """Returns a folder with a program `docker`, whose `compose start`, `stop` and `logs` act on the
    nodes in {name: node}, for as long as this process runs."""
    def compose(verb, name):
        node = services[name]
        return {"start": node.launch, "stop": node.stop, "logs": node.log}[verb]() or ""

    server = xmlrpc.server.SimpleXMLRPCServer(("127.0.0.1", 0), logRequests=False)
    server.register_function(compose)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    program = pathlib.Path(harness.temp_dir(), "docker")
    program.write_text(DOCKER.format(python=sys.executable, port=server.server_address[1]))
    program.chmod(0o755)
    return str(program.parent)
