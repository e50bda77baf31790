"""Stand-ins on 127.0.0.1 around an S3 server: a proxy that records and disturbs its requests, and
the services that hand out credentials."""

import collections
import http.client
import http.server
import json
import sys
import threading
import time
import urllib.parse

from tests.system.lib import s3_server

# The verb is HEAD, GET, PUT, DELETE or LIST. The key, or the prefix of a listing, is below PREFIX.
Request = collections.namedtuple("Request", "verb key range")


class _Service(http.server.ThreadingHTTPServer):
    """The method answer() of a subclass returns status, headers and body, or None to hang up."""

    request_queue_size = 128

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def serve(self):
            length = int(self.headers.get("Content-Length", 0))
            self.body = self.rfile.read(length)
            answer = self.server.answer(self) if len(self.body) == length else None
            if answer is None:
                self.close_connection = True
                return
            status, headers, body = answer
            if self.command != "HEAD" or "content-length" not in headers:
                headers["content-length"] = str(len(body))
            self.send_response_only(status)
            for name, value in headers.items():
                self.send_header(name, value)
            self.end_headers()
            if self.command != "HEAD":
                self.wfile.write(body)

        do_HEAD = do_GET = do_PUT = do_POST = do_DELETE = serve

        def log_message(self, *_):
            pass

    def __init__(self):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.endpoint = f"http://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def handle_error(self, request, client_address):
        if not isinstance(sys.exception(), ConnectionError):  # Tests kill nodes at any time.
            super().handle_error(request, client_address)

    def close(self):
        self.shutdown()
        self.server_close()

    def __exit__(self, *_):
        self.close()


class Proxy(_Service):
    """Passes requests in path style on to a server, and lists them in `requests`.

    Each fault lasts until heal() or the next fault. `only` is a verb, or a function of a Request."""

    def __init__(self, server):
        self.store = server
        self.requests = []
        self.delay_seconds = 0.0
        self._changed = threading.Condition()
        self._fault = None
        super().__init__()

    def count(self, verb, below=""):
        return sum(each.verb == verb and each.key.startswith(below) for each in self.requests[:])

    def _replace_fault(self, fault):
        """No request passes undisturbed between two faults."""
        with self._changed:
            self._fault = fault
            self._changed.notify_all()

    def heal(self):
        self._replace_fault(None)

    def disturb(self, fault, only=None):
        """`fault` gets the handler, and returns an answer. It may call forward()."""
        self._replace_fault((fault, only if callable(only) else lambda each: only in (None, each.verb)))

    def hang(self, only=None):
        """The requests reach the server after heal(), also those whose client has given up."""
        def late(handler):
            with self._changed:
                self._changed.wait_for(lambda: self._fault is None or self._fault[0] is not late)
            return self.forward(handler)
        self.disturb(late, only)

    def refuse(self, status=503, code="SlowDown", only=None):
        body = f"<Error><Code>{code}</Code><Message>The test says so.</Message></Error>".encode()
        self.disturb(lambda _: (status, {}, body), only)

    def lose_answers(self, only=None):
        self.disturb(lambda handler: self.forward(handler) and None, only)

    def corrupt(self, only="GET"):
        """Flips a bit in the middle of each body, in both directions."""
        def flipped(body):
            middle = len(body) // 2
            return body and body[:middle] + bytes([body[middle] ^ 1]) + body[middle + 1:]

        def fault(handler):
            handler.body = flipped(handler.body)
            answer = self.forward(handler)
            return (*answer[:2], flipped(answer[2])) if answer and answer[0] < 300 else answer
        self.disturb(fault, only)

    def forward(self, handler):
        connection = self.store.connect()
        try:
            connection.request(handler.command, handler.path, handler.body or None, {
                name: value for name, value in handler.headers.items() if name.lower() != "expect"})
            response = connection.getresponse()
            headers = {name.lower(): value for name, value in response.getheaders()
                       if name.lower() not in ("connection", "transfer-encoding")}
            return response.status, headers, response.read()
        except (OSError, http.client.HTTPException):
            return None
        finally:
            connection.close()

    def answer(self, handler):
        url = urllib.parse.urlsplit(handler.path)
        query = dict(urllib.parse.parse_qsl(url.query))
        key = query.get("prefix", urllib.parse.unquote(url.path)[len(s3_server.BUCKET) + 2:])
        request = Request("LIST" if "list-type" in query else handler.command,
                          key.removeprefix(s3_server.PREFIX), handler.headers.get("Range"))
        self.requests.append(request)
        time.sleep(self.delay_seconds)
        fault = self._fault
        return fault[0](handler) if fault and fault[1](request) else self.forward(handler)

    def close(self):
        self.heal()
        super().close()


class CredentialService(_Service):
    """Plays STS and the metadata services of a container and of an instance. Each hands out the
    server's keys for `token`, without a session token, which the server would not know."""

    def __init__(self, token="test-token", life_seconds=3600):
        self.token = token
        self.life_seconds = life_seconds
        self.issued = 0
        super().__init__()

    def settings(self, kind, token_file=None):
        """Returns the keys of [remote] for a kind of credentials."""
        return {"credentials": kind, "credentials_file": None, **{
            "web_identity": {"sts_endpoint": self.endpoint, "token_file": token_file,
                             "allow_plaintext": True},
            "container": {"credentials_url": self.endpoint + "/keys", "token_file": token_file},
            "instance": {"credentials_url": self.endpoint}}[kind]}

    def _keys(self):
        self.issued += 1
        end = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + self.life_seconds))
        return {"AccessKeyId": s3_server.KEY, "SecretAccessKey": s3_server.SECRET,
                "Expiration": end}

    def answer(self, handler):
        roles = "/latest/meta-data/iam/security-credentials/"
        asked = handler.command, handler.path
        form = dict(urllib.parse.parse_qsl(handler.body.decode()))
        in_session = handler.headers["X-aws-ec2-metadata-token"] == self.token
        if asked == ("POST", "/") and form.get("WebIdentityToken") == self.token:
            keys = "".join(f"<{name}>{value}</{name}>" for name, value in self._keys().items())
            body = f"<Response><Result><Credentials>{keys}</Credentials></Result></Response>"
        elif asked == ("PUT", "/latest/api/token"):
            body = self.token
        elif asked == ("GET", roles) and in_session:
            body = "node"
        elif (asked == ("GET", roles + "node") and in_session
              or asked == ("GET", "/keys") and handler.headers["Authorization"] == self.token):
            body = json.dumps(self._keys())
        else:
            return 403, {}, b"<Response><Error><Code>AccessDenied</Code></Error></Response>"
        return 200, {}, body.encode()
