"""A schema registry on 127.0.0.1 with the part of Confluent's REST API that serializers and
decoders use, and the libraries that write records for it."""

import base64
import http.server
import json
import ssl
import sys
import threading
import urllib.parse
from typing import Any

from tests.kafka import tools

SERIALIZERS = ("confluent-kafka[avro,json,protobuf]==2.16.2", "fastavro==1.14.0",
               "protobuf==7.37.1", "grpcio-tools==1.86.1")
Json = dict[str, Any]


def serializers() -> str:
    """Installs confluent-kafka's serializers and protoc, and returns their folder for sys.path."""
    return tools.installed("serializers", " ".join((sys.version.split()[0], *SERIALIZERS)),
                           lambda place: tools.run(sys.executable, "-m", "pip", "install", "-q",
                                                   "--only-binary", ":all:", "--target", place,
                                                   *SERIALIZERS))


def guid_of(number: int) -> str:
    return f"abcdef00-0000-4000-8000-{number:012d}"


class MockRegistry(http.server.ThreadingHTTPServer):
    """Each schema is version N of its subject, where N is its id. `login` is USER:PASSWORD."""

    def __init__(self, tls: ssl.SSLContext | None = None, login: str = "") -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}/apis/ccompat/v7"
        self.login = login
        self.schemas: list[Json] = []
        self.asked: list[str] = []
        self.status = 200  # Any other status is the answer to every request.
        self.answering = threading.Event()  # Requests hang while the event is cleared.
        self.answering.set()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def close(self) -> None:
        self.answering.set()
        self.shutdown()
        self.server_close()

    def handle_error(self, request: Any, client_address: Any) -> None:
        if not isinstance(sys.exc_info()[1], OSError):  # Clients may hang up.
            super().handle_error(request, client_address)

    def add(self, subject: str, schema: str, kind: str = "AVRO", references: Any = ()) -> Json:
        """Returns the entry of the schema, which also serves as a reference to it."""
        for each in self.schemas:
            if (each["subject"], each["schema"]) == (subject, schema):
                return each
        number = len(self.schemas) + 1
        entry = {"id": number, "guid": guid_of(number), "subject": subject, "version": number,
                 "schema": schema, "references": [
                     {"name": each.get("name", each["subject"]), "subject": each["subject"],
                      "version": each["version"]} for each in references]}
        self.schemas.append(entry if kind == "AVRO" else entry | {"schemaType": kind})
        return self.schemas[-1]

    def look_up(self, path: list[str], body: Json | None) -> Json | None:
        if body is not None:
            return self.add(path[1], body["schema"], body.get("schemaType", "AVRO"),
                            body.get("references") or ())
        for each in self.schemas:
            if path in (["schemas", "ids", str(each["id"])], ["schemas", "guids", each["guid"]],
                        ["subjects", each["subject"], "versions", str(each["version"])]):
                return each
        return None


class _Handler(http.server.BaseHTTPRequestHandler):
    server: MockRegistry

    def log_message(self, *_: Any) -> None:
        pass

    def do_GET(self) -> None:
        registry = self.server
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        registry.asked.append(self.path)
        registry.answering.wait()
        path = urllib.parse.urlsplit(self.path).path.removeprefix("/apis/ccompat/v7/")
        login = "Basic " + base64.b64encode(registry.login.encode()).decode()
        status, found = registry.status, None
        if registry.login and self.headers.get("Authorization") != login:
            status = 401
        if "format=" in self.path:  # Apicurio cannot convert each schema.
            status = 500
        if status == 200:
            found = registry.look_up([urllib.parse.unquote(each) for each in path.split("/")],
                                     json.loads(body) if self.command == "POST" else None)
            status = 200 if found else 404
        answer = json.dumps(found or {"error_code": status, "message": "no schema"}).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    do_POST = do_GET
