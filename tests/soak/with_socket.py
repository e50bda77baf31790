"""The soak's client that logs in, asks for much, and never reads an answer."""

import contextlib
import itertools
import socket
import ssl
import struct
import time

from tests.kafka import raw

FETCH, METADATA, SASL_HANDSHAKE, SASL_AUTHENTICATE = 1, 3, 17, 36
REQUESTS = 200
STAY_SECONDS = 30


def frame(client, key, version, body):
    request = struct.pack(">hhi", key, version, 1) + raw.text(client.name) + body
    return struct.pack(">i", len(request)) + request


def log_in(reporter, client, connection):
    secret = f"\0{client.user}\0{reporter.tokens[client.user]}".encode()
    answers = connection.makefile("rb")
    for key, version, body in ((SASL_HANDSHAKE, 1, raw.text("PLAIN")),
                               (SASL_AUTHENTICATE, 0, struct.pack(">i", len(secret)) + secret)):
        connection.sendall(frame(client, key, version, body))
        answer = answers.read(*struct.unpack(">i", answers.read(4)))
        if answer[4:6] != b"\0\0":
            raise ConnectionError(f"the login is refused: {answer!r}")


def never_read(reporter, client):
    everything = struct.pack(">iiiib", -1, 0, 1, 50 << 20, 0) + raw.listed([
        raw.text(topic) + raw.listed([struct.pack(">iqi", n, 0, 1 << 20) for n in range(count)])
        for topic, count in client.topics.items()])
    requests = frame(client, FETCH, 4, everything) + frame(client, METADATA, 1, struct.pack(">i", -1))
    context = ssl.create_default_context(cafile=reporter.ca)
    for server in itertools.cycle(reporter.servers.split(",")):
        host, port = server.split(":")
        with (contextlib.suppress(OSError, struct.error),
              socket.create_connection((host, int(port)), STAY_SECONDS) as plain,
              context.wrap_socket(plain, server_hostname=host) as connection):
            log_in(reporter, client, connection)
            reporter.succeeded(client)
            connection.sendall(requests * REQUESTS)
            time.sleep(STAY_SECONDS)
        time.sleep(1)
