"""A sink for tees in a process of its own, so that it can be killed: takes JSON lines by HTTP or TCP,
appends them to a file, and only then says that it has them.

    tee_sink.py http|tcp <port> <file> [<seconds that an answer takes> [<and for each KiB>]]
"""

import http.server
import json
import os
import socketserver
import sys
import time


def whole_loads(data):
    """(what is said of a load, its lines, where it ends) of each; a kill may have torn the last."""
    at = 0
    while (end := data.find(b"\n", at)) >= 0:
        head = json.loads(data[at:end])
        at = end + 1 + head["load"]
        if at > len(data):
            return
        yield head, data[end + 1:at], at


class Keeper:
    """The file. Whoever comes after a kill takes away what was torn by it."""

    def __init__(self, path, delay, delay_per_kib):
        self.delay, self.delay_per_kib = delay, delay_per_kib
        self.file = os.open(path, os.O_RDWR | os.O_APPEND | os.O_CREAT)
        with open(path, "rb") as file:
            os.ftruncate(self.file, max((end for *_, end in whole_loads(file.read())), default=0))

    def keep(self, lines, **facts):
        os.write(self.file, json.dumps({"load": len(lines), **facts}).encode() + b"\n" + lines)
        time.sleep(self.delay + self.delay_per_kib * len(lines) / 1024)


class Http(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.server.keeper.keep(body, path=self.path, token=self.headers["Authorization"],
                                type=self.headers["Content-Type"])
        self.send_response(200)
        self.send_header("Content-Length", "2")
        self.end_headers()
        self.wfile.write(b"ok")

    def log_message(self, *_):
        pass


class Tcp(socketserver.StreamRequestHandler):
    def handle(self):
        lines = []
        for line in self.rfile:
            if not line.startswith(b'{"ack":'):
                lines.append(line)
                continue
            self.server.keeper.keep(b"".join(lines))
            lines = []
            self.wfile.write(b"%d\n" % json.loads(line)["ack"])
        if lines:  # nobody asked for an answer
            self.server.keeper.keep(b"".join(lines))


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True

    def handle_error(self, *_):
        pass  # a tee that does not wait for its answer


def main():
    kind, port, path = sys.argv[1], int(sys.argv[2]), sys.argv[3]
    delay, delay_per_kib = [*map(float, sys.argv[4:]), 0.0, 0.0][:2]
    with Server(("127.0.0.1", port), Http if kind == "http" else Tcp) as server:
        server.keeper = Keeper(path, delay, delay_per_kib)
        server.serve_forever()


if __name__ == "__main__":
    main()
