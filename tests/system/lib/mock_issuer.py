"""An identity provider for tests: discovery, keys, and tokens for client credentials.

The program openssl makes the keys and the signatures, so the node's code checks another's work."""

import base64
import dataclasses
import http.server
import json
import os
import subprocess
import threading
import time
import urllib.parse
from collections.abc import Callable
from email.message import Message

AUDIENCE = "lance"
KEY_OPTIONS = {"RS256": ("RSA", "rsa_keygen_bits:2048"), "PS256": ("RSA", "rsa_keygen_bits:2048"),
               "ES256": ("EC", "ec_paramgen_curve:P-256")}


def encoded(value: bytes | dict) -> str:
    data = value if isinstance(value, bytes) else json.dumps(value).encode()
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def openssl(*words: str, stdin: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *words], input=stdin, capture_output=True, check=True).stdout


def signed(key_file: str, header: dict, claims: dict, algorithm: str = "RS256") -> str:
    text = f"{encoded(header)}.{encoded(claims)}"
    padding = ("-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest")
    signature = openssl("dgst", "-sha256", "-sign", key_file,
                        *(padding if algorithm == "PS256" else ()), stdin=text.encode())
    if algorithm == "ES256":  # DER has a sequence of two numbers, each behind its tag and length.
        second = 4 + signature[3]
        signature = b"".join(int.from_bytes(each, "big").to_bytes(32, "big")
                             for each in (signature[4:second], signature[second + 2:]))
    return f"{text}.{encoded(signature)}"


def toml_value(value: object) -> str:
    if isinstance(value, dict):
        pairs = (f"{json.dumps(name)} = {toml_value(each)}" for name, each in value.items())
        return "{" + ", ".join(pairs) + "}"
    return json.dumps(value)


@dataclasses.dataclass
class Request:
    method: str
    path: str
    query: dict[str, str]
    headers: Message
    body: bytes

    @property
    def form(self) -> dict[str, str]:
        return dict(urllib.parse.parse_qsl(self.body.decode()))


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self) -> None:
        path, _, query = self.path.partition("?")
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, body, *more = self.server.issuer.answer(
            Request(self.command, path, dict(urllib.parse.parse_qsl(query)), self.headers, body))
        headers = more[0] if more else {}
        if isinstance(body, dict):
            body = json.dumps(body).encode()
            headers = {"Content-Type": "application/json"} | headers
        self.send_response(status)
        for name, value in (headers | {"Content-Length": str(len(body))}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = do_OPTIONS = answer

    def log_message(self, *_: object) -> None:
        pass


class MockIssuer:
    """The issuer has its address from the beginning, and answers between start() and stop().

    A test adds flows with `routes` and `discovery`. A route returns the status, the body as bytes
    or as a dictionary, and optionally headers. While `away` is set, all answers are 503. While
    `answers` is cleared, requests hang."""

    def __init__(self, directory: str) -> None:
        self.directory = directory
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.issuer = self
        self.server.handle_error = lambda *_: None  # A node may end in the middle of a request.
        self.url = f"http://127.0.0.1:{self.server.server_port}"
        self.thread = threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True)
        self.away, self.answers = False, threading.Event()
        self.answers.set()
        self.lifetime_s = 300
        self.requests: list[str] = []
        self.algorithms: dict[str, str] = {}
        self.published: dict[str, dict] = {}
        self.discovery = {"issuer": self.url, "jwks_uri": self.url + "/keys",
                          "token_endpoint": self.url + "/token"}
        self.routes: dict[tuple[str, str], Callable[[Request], tuple]] = {
            ("GET", "/.well-known/openid-configuration"): lambda _: (200, self.discovery),
            ("GET", "/keys"): lambda _: (200, self.jwks()),
            ("POST", "/token"): self.client_credentials}
        self.add_key("first")

    def start(self) -> "MockIssuer":
        self.thread.start()
        return self

    def stop(self) -> None:
        self.answers.set()
        if self.thread.is_alive():
            self.server.shutdown()
        self.server.server_close()

    def answer(self, request: Request) -> tuple:
        self.requests.append(request.path)
        self.answers.wait()
        if self.away:
            return 503, b"away"
        return self.routes.get((request.method, request.path), lambda _: (404, b""))(request)

    def client_credentials(self, request: Request) -> tuple:
        scheme, _, basic = request.headers.get("Authorization", "").partition(" ")
        client = (base64.b64decode(basic).decode().partition(":")[0] if scheme == "Basic"
                  else request.form.get("client_id"))
        if request.form.get("grant_type") != "client_credentials" or not client:
            return 400, {"error": "unsupported_grant_type"}
        return 200, {"access_token": self.token(client, self.lifetime_s), "token_type": "Bearer",
                     "expires_in": self.lifetime_s}

    def key_file(self, name: str) -> str:
        return os.path.join(self.directory, f"issuer-{self.server.server_port}-{name}.key")

    def add_key(self, name: str, algorithm: str = "RS256", published: bool = True) -> None:
        """A published key signs all further tokens that name no other."""
        kind, option = KEY_OPTIONS[algorithm]
        path = self.key_file(name)
        openssl("genpkey", "-algorithm", kind, "-pkeyopt", option, "-out", path)
        if kind == "RSA":
            modulus = openssl("rsa", "-in", path, "-noout", "-modulus").decode().split("=")[1]
            numbers = {"n": encoded(bytes.fromhex(modulus)), "e": "AQAB"}
        else:
            point = openssl("pkey", "-in", path, "-pubout", "-outform", "DER")[-64:]
            numbers = {"crv": "P-256", "x": encoded(point[:32]), "y": encoded(point[32:])}
        self.algorithms[name] = algorithm
        if published:
            self.published = self.published | {name: {"kid": name, "kty": kind} | numbers}
            self.signing_key = name

    def withdraw(self, name: str) -> None:
        self.published = {each: key for each, key in self.published.items() if each != name}

    def jwks(self) -> dict:
        return {"keys": list(self.published.values())}

    def token(self, sub: str | None, lifetime_s: float = 300, key: str | None = None,
              header: dict | None = None, **claims: object) -> str:
        """A claim with the value None is left out."""
        key, now = key or self.signing_key, time.time()
        claims = {"iss": self.url, "aud": AUDIENCE, "sub": sub, "iat": int(now),
                  "exp": int(now + lifetime_s)} | claims
        return signed(self.key_file(key),
                      {"alg": self.algorithms[key], "typ": "JWT", "kid": key} | (header or {}),
                      {name: each for name, each in claims.items() if each is not None},
                      self.algorithms[key])

    def config(self, prefix: str = "sso:", **keys: object) -> str:
        """Returns the issuer's table for lance.toml. The table must follow the keys of [auth]."""
        keys = {"url": self.url, "audience": AUDIENCE, "prefix": prefix, "require": {},
                "groups_claim": "groups"} | keys
        return "[[auth.issuer]]\n" + "".join(f"{name} = {toml_value(value)}\n"
                                             for name, value in keys.items())
