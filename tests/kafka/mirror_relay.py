"""A relay gives one Kafka address on 127.0.0.1 to changing brokers, and can alter their answers."""

import contextlib
import socket
import struct
import threading
from collections.abc import Callable
from typing import BinaryIO

FETCH, METADATA = 1, 3

# The function gets the API key and the answer with its length, and returns what the client gets.
Alteration = Callable[[int, bytes], bytes]


def unaltered(_key: int, frame: bytes) -> bytes:
    return frame


def read_frame(file: BinaryIO) -> bytes:
    length = file.read(4)
    rest = file.read(*struct.unpack(">i", length)) if len(length) == 4 else b""
    if not rest or len(rest) < struct.unpack(">i", length)[0]:
        raise ConnectionError("the connection has ended")
    return length + rest


def shut(*ends: socket.socket) -> None:
    for end in ends:
        with contextlib.suppress(OSError):
            end.shutdown(socket.SHUT_RDWR)


class Relay:
    """The relay closes each connection at once while it has no target."""

    def __init__(self) -> None:
        self.alter: Alteration = unaltered
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.address = "%s:%d" % self._listener.getsockname()
        self._target: tuple[str, int] | None = None
        self._ends: set[socket.socket] = set()
        self._lock = threading.Lock()
        threading.Thread(target=self._accept, daemon=True).start()

    def lead_to(self, target: tuple[str, int] | None) -> None:
        """Ends all connections, so the answers that are under way are lost."""
        with self._lock:
            self._target = target
            shut(*self._ends)

    def close(self) -> None:
        self.lead_to(None)
        shut(self._listener)
        self._listener.close()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                client, _ = self._listener.accept()
                threading.Thread(target=self._serve, args=(client,), daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        with self._lock:
            target = self._target
            self._ends.add(client)
        with client, contextlib.suppress(OSError):
            if target:
                with socket.create_connection(target) as broker:
                    self._carry(client, broker)
        with self._lock:
            self._ends.remove(client)

    def _carry(self, client: socket.socket, broker: socket.socket) -> None:
        keys: dict[bytes, int] = {}  # Each correlation id has the API key of its request here.

        def request(frame: bytes) -> bytes:
            (keys[frame[8:12]],) = struct.unpack_from(">h", frame, 4)
            return frame

        def pump(source: socket.socket, sink: socket.socket,
                 change: Callable[[bytes], bytes]) -> None:
            with contextlib.suppress(OSError), source.makefile("rb") as file:
                sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                while True:
                    sink.sendall(change(read_frame(file)))
            shut(source, sink)

        requests = threading.Thread(target=pump, args=(client, broker, request), daemon=True)
        requests.start()
        pump(broker, client, lambda frame: self.alter(keys.pop(frame[4:8]), frame))
        requests.join()
