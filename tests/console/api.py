"""A client of the console's JSON for tests."""

import http.client
import json
import urllib.parse


class Refused(Exception):
    """The console has answered with a status other than 200."""

    def __init__(self, reply):
        said = json.loads(reply.body)
        self.status, self.error, self.reason = reply.status, said["error"], said.get("reason", "")
        super().__init__(f"{self.status} {self.error}: {self.reason}")


class Api:
    """Asks one harness.Broker. `tls` is an ssl.SSLContext, and `source` the client's address."""

    def __init__(self, broker, token=None, headers=None, tls=None, source=None):
        self.broker, self.tls, self.source = broker, tls, source
        self.headers = dict(headers or {})
        if token:
            self.headers["Authorization"] = f"Bearer {token}"

    def connect(self):
        options = {"timeout": 30, "source_address": self.source and (self.source, 0)}
        address = self.broker.address("http")
        if self.tls:
            return http.client.HTTPSConnection(*address, context=self.tls, **options)
        return http.client.HTTPConnection(*address, **options)

    def request(self, method, target, body=None, headers=None):
        """Returns the HTTPResponse of any status, with its bytes in `body`."""
        connection = self.connect()
        try:
            connection.request(method, target, body, {**self.headers, **(headers or {})})
            reply = connection.getresponse()
            reply.body = reply.read()
            return reply
        finally:
            connection.close()

    def download(self, path, /, **query):
        """Returns the response to GET /api/PATH, or raises Refused."""
        words = {k: json.dumps(v) if isinstance(v, bool) else v for k, v in query.items()}
        return _accepted(self.request("GET", f"/api/{path}?{urllib.parse.urlencode(words)}"))

    def get(self, path, /, **query):
        return json.loads(self.download(path, **query).body)

    def post(self, path, /, **body):
        return json.loads(self._post(path, body).body)

    def login(self, **credentials):
        """Keeps the session's cookie for later requests, and returns the Set-Cookie header."""
        cookie = self._post("login", credentials).headers["Set-Cookie"]
        self.headers["Cookie"] = cookie.partition(";")[0]
        return cookie

    def _post(self, path, body):
        return _accepted(self.request("POST", f"/api/{path}", json.dumps(body),
                                      {"Content-Type": "application/json"}))


def _accepted(reply):
    if reply.status != 200:
        raise Refused(reply)
    return reply
