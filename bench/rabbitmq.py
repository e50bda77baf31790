"""The peer: RabbitMQ Streams, from Debian's packages, which ./dev unpacks and does not install."""

import ctypes
import glob
import os
import signal
import socket
import subprocess
import sys

from borrowed import wait_for
from ports import free_ports

UNPACKED = os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "build",
                        "tools", "rabbitmq")
START_SECONDS = 120
STOP_SECONDS = 60
_PR_SET_PDEATHSIG = 1
_libc = ctypes.CDLL(None)

CONFIGURATION = """\
listeners.tcp = none
stream.listeners.tcp.1 = {address}
log.console = false
disk_free_limit.absolute = 100MB
"""


def find_server() -> str | None:
    """The program that starts it; None where it could not be fetched."""
    found = glob.glob(os.path.join(UNPACKED, "usr/lib/rabbitmq/lib/*/sbin/rabbitmq-server"))
    return found[0] if found else None


class RabbitMq:
    """A node with no plugin but streams, and the daemon that Erlang needs beside it. Both listen on
    127.0.0.1 only."""

    def __init__(self, server: str, directory: str) -> None:
        self._directory = directory
        stream_port, names_port, node_port = free_ports(3)
        self.address = f"127.0.0.1:{stream_port}"
        self._write("rabbitmq.conf", CONFIGURATION.format(address=self.address))
        self._write("enabled_plugins", "[rabbitmq_stream].\n")
        self._environment = self._settings(names_port, node_port)
        self._names = self._start("epmd", "-address", "127.0.0.1", "-port", str(names_port))
        self.process = self._start(server, "-noinput")
        self._wait_until_open(stream_port)

    def _write(self, name: str, text: str) -> None:
        with open(os.path.join(self._directory, name), "w", encoding="ascii") as file:
            file.write(text)

    def _settings(self, names_port: int, node_port: int) -> dict[str, str]:
        """RABBITMQ_ALLOW_INPUT makes the server the process that is started, not a child of it."""
        place = self._directory
        programs = os.path.join(UNPACKED, "usr", "lib", "erlang", "bin")
        return {
            "PATH": programs + os.pathsep + os.environ["PATH"], "HOME": place, "LC_ALL": "C.UTF-8",
            "ERL_EPMD_ADDRESS": "127.0.0.1", "ERL_EPMD_PORT": str(names_port),
            "ERL_CRASH_DUMP_BYTES": "0",
            "RABBITMQ_ALLOW_INPUT": "1", "RABBITMQ_NODENAME": "bench@localhost",
            "RABBITMQ_CONF_ENV_FILE": os.path.join(place, "none"),
            "RABBITMQ_CONFIG_FILE": os.path.join(place, "rabbitmq.conf"),
            "RABBITMQ_ENABLED_PLUGINS_FILE": os.path.join(place, "enabled_plugins"),
            "RABBITMQ_MNESIA_BASE": os.path.join(place, "data"),
            "RABBITMQ_LOG_BASE": os.path.join(place, "log"),
            "RABBITMQ_DIST_PORT": str(node_port),
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS":
                "-kernel inet_dist_use_interface {127,0,0,1}"}

    def _start(self, *words: str) -> subprocess.Popen[bytes]:
        with open(os.path.join(self._directory, "output"), "ab") as output:
            return subprocess.Popen(
                words, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                cwd=self._directory, env=self._environment,
                preexec_fn=lambda: _libc.prctl(_PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0))

    def _wait_until_open(self, port: int) -> None:
        def output() -> str:
            with open(os.path.join(self._directory, "output"), encoding="utf-8") as file:
                return file.read()[-2000:]

        def is_open() -> bool:
            if self.process.poll() is not None:
                sys.exit("RabbitMQ does not start:\n" + output())
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        wait_for(is_open, what="RabbitMQ listens", seconds=START_SECONDS, every=0.1, show=output)

    def stop(self) -> None:
        self.process.terminate()
        try:
            self.process.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        self._names.terminate()
        self._names.wait()
