"""A schema registry on 127.0.0.1 with the part of Confluent's REST API that serializers and
decoders use, and the libraries that write records for it. It also serves schemas in Apicurio's
own API."""

import base64
import http.server
import json
import ssl
import sys
import threading
import urllib.parse
from typing import Any

from tests.kafka import tools

SERIALIZERS = ("confluent-kafka[avro,json,protobuf]==2.16.2", "fastavro==1.16.0",
               "protobuf==7.37.1", "grpcio-tools==1.86.1")
Json = dict[str, Any]


def serializers() -> str:
    """Installs confluent-kafka's serializers and protoc, and returns their folder for sys.path."""
    return tools.installed("serializers", " ".join((sys.version.split()[0], *SERIALIZERS)),
                           lambda place: tools.pip_install(place, *SERIALIZERS))


def guid_of(number: int) -> str:
    return f"abcdef00-0000-4000-8000-{number:012d}"


def context_of(subject: str) -> str:
    """Returns `:.eu:` for `:.eu:orders-value`, and nothing for the default context."""
    return subject[:subject.index(":", 1) + 1] if subject.startswith(":.") else ""


class MockRegistry(http.server.ThreadingHTTPServer):
    """Each schema is version N of its subject, where N is its id. Each context counts its ids from
    1, and Apicurio's global id is 100 + N. `login` is USER:PASSWORD."""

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
        number = 1 + sum(context_of(each["subject"]) == context_of(subject) for each in self.schemas)
        entry = {"id": number, "guid": guid_of(number), "subject": subject, "version": number,
                 "schema": schema, "references": [
                     {"name": each.get("name", each["subject"]), "subject": each["subject"],
                      "version": each["version"]} for each in references]}
        self.schemas.append(entry if kind == "AVRO" else entry | {"schemaType": kind})
        return self.schemas[-1]

    def contexts(self) -> list[str]:
        return sorted({""} | {context_of(each["subject"]) for each in self.schemas})

    def by_id(self, number: str, subject: str) -> Json | None:
        """Searches as Confluent's registry does. A subject without a context may be in any context,
        and otherwise the id is one of the default context."""
        found = [each for each in self.schemas if str(each["id"]) == number]
        context = context_of(subject)
        if subject != context:
            for prefix in [""] if context else self.contexts():
                for each in found:
                    if each["subject"] == prefix + subject:
                        return each
            if context:
                return None
        return next((each for each in found if context_of(each["subject"]) == context), None)

    def look_up(self, path: list[str], subject: str, body: Json | None) -> Any:
        if path[0] == "contexts" and len(path) > 2:
            context, inner = f":{path[1]}:", path[2:]
            if inner[0] == "subjects" and not context_of(inner[1]):
                inner[1] = context + inner[1]
            return self.look_up(inner, subject if context_of(subject) else context + subject, body)
        if body is not None:
            return self.add(path[1], body["schema"], body.get("schemaType", "AVRO"),
                            body.get("references") or ())
        if path == ["contexts"]:
            return [each.strip(":") or "." for each in self.contexts()]
        if path[:2] == ["schemas", "ids"] and (found := self.by_id(path[2], subject)):
            if path[3:] == ["versions"]:
                return [{"subject": found["subject"], "version": found["version"]}]
            # Only the newest registries name the subject.
            return {name: value for name, value in found.items() if name != "subject"}
        for each in self.schemas:
            if path in (["schemas", "guids", each["guid"]],
                        ["subjects", each["subject"], "versions", str(each["version"])]):
                return each
        return None

    def look_up_in_apicurio(self, path: list[str]) -> Any:
        for each in self.schemas:
            for place in (["ids", "globalIds", str(100 + each["id"])], ["ids", "contentIds", str(each["id"])],
                          ["groups", "default", "artifacts", each["subject"], "versions", str(each["version"])]):
                if path == place:
                    return each["schema"].encode()
                if path == [*place, "references"]:
                    return [{"artifactId": one["subject"], "version": str(one["version"])}
                            for one in each["references"]]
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
        url = urllib.parse.urlsplit(self.path)
        _, _, api, _, *path = map(urllib.parse.unquote, url.path.split("/"))
        subject = dict(urllib.parse.parse_qsl(url.query)).get("subject", "")
        login = "Basic " + base64.b64encode(registry.login.encode()).decode()
        status, found = registry.status, None
        if registry.login and self.headers.get("Authorization") != login:
            status = 401
        if "format=" in self.path:  # Apicurio cannot convert each schema.
            status = 500
        if status == 200:
            found = (registry.look_up_in_apicurio(path) if api == "registry" else
                     registry.look_up(path, subject, json.loads(body) if self.command == "POST" else None))
            status = 404 if found is None else 200
        if found is None:
            found = {"error_code": status, "message": "no schema"}
        answer = found if isinstance(found, bytes) else json.dumps(found).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    do_POST = do_GET
