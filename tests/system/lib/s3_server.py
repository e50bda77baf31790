"""Real S3 servers on 127.0.0.1 for tests and benchmarks, from Python's standard library.

`Server()` is versitygw. With LANCE_S3=minio in the environment it is MinIO with TLS. Both are
installed into build/tools on first use.
"""

import atexit
import ctypes
import hashlib
import hmac
import http.client
import json
import os
import signal
import ssl
import subprocess
import time
import urllib.parse
from xml.etree import ElementTree

from tests.kafka import tools
from tests.system.lib import certificates, clusters, harness
from tests.system.lib.waiting import wait_for

KEY, SECRET = "lance-test", "lance-test-secret"
BUCKET, PREFIX, REGION = "bucket", "cluster/", "us-east-1"
VERSITYGW = "github.com/versity/versitygw/cmd/versitygw@v1.12.0"
MINIO = "minio-server=2025.01.20.14.49.07"
_PR_SET_PDEATHSIG = 1
_libc = ctypes.CDLL(None)


def versitygw():
    """Its hashes and system calls are in Go's own library, so the rest need not be optimised."""
    return os.path.join(tools.installed("versitygw", VERSITYGW, lambda place: tools.run(
        "env", f"GOBIN={place}", "go", "install", "-gcflags=github.com/...=-N -l -dwarf=false",
        "-ldflags=-s -w", VERSITYGW)), "versitygw")


def minio():
    return os.path.join(tools.installed("minio", MINIO, lambda place: tools.run(
        "micromamba", "create", "-y", "--always-copy", "-p", os.path.join(place, "env"),
        "-c", "conda-forge", MINIO)), "env", "bin", "minio")


def section(**keys):
    """Returns [remote] as TOML. A key with the value None is left out."""
    return "[remote]\n" + "".join(f"{name} = {json.dumps(value)}\n"
                                  for name, value in keys.items() if value is not None)


def doctor(settings, data_dir, env=None):
    """Runs `lance doctor` with these keys of [remote], and returns its bucket checks by name."""
    config = os.path.join(harness.temp_dir(), "lance.toml")
    with open(config, "w", encoding="utf-8") as file:
        file.write(harness.SMALL_SEGMENTS + section(**settings))
    ran = harness.run(harness.program("lance"), "doctor", "--json", "--listen", "127.0.0.1:0",
                      "--http", "127.0.0.1:0", "--metrics", "127.0.0.1:0", "--data-dir", data_dir,
                      "--config", config, env=env, timeout=300)
    assert SECRET not in ran.text + ran.errors, ran
    return {each["name"]: each for each in ran.json_lines()[0]["checks"]
            if each["name"].startswith("bucket")}


class Server:
    """A server with one bucket, whose objects outlive its process. Keys are those below PREFIX.

    root: a directory for its files, such as one in memory. tls: the default is that of the kind.
    host: an address in a network namespace that the test has made."""

    def __init__(self, kind=None, root=None, tls=None, host="127.0.0.1"):
        self.host = host
        self.kind = kind or os.environ.get("LANCE_S3", "versitygw")
        self.binary = self._install()
        self.root = root or harness.temp_dir()
        self.port = clusters.free_ports(1)[0]
        self.process = None
        self.ca = None
        self.certs = os.path.join(self.root, "certs")
        self.data = os.path.join(self.root, "data")
        self.log_path = os.path.join(self.root, "s3.log")
        self.keys_file = os.path.join(self.root, "credentials")
        for each in (self.certs, self.data):
            os.makedirs(each)
        with open(self.keys_file, "w", encoding="ascii") as file:
            file.write(f"[default]\naws_access_key_id = {KEY}\naws_secret_access_key = {SECRET}\n")
        if self.kind == "minio" if tls is None else tls:
            made = certificates.Certificates(self.certs)
            made.make("public", made.authority("ca"),
                      f"DNS:localhost,DNS:{BUCKET}.localhost,IP:{host}")
            os.rename(made.path("public.key"), made.path("private.key"))  # MinIO wants these names.
            self.ca = made.path("ca.crt")
        self.context = self.ca and ssl.create_default_context(cafile=self.ca)
        self.endpoint = f"{'https' if self.ca else 'http'}://{self.host}:{self.port}"
        atexit.register(self.kill)

    def settings(self, via=None, prefix=PREFIX, **keys):
        """Returns the keys of [remote] for a node, which may reach the server through a proxy."""
        endpoint = (via or self).endpoint
        return {"url": f"s3://{BUCKET}/{prefix}", "endpoint": endpoint, "ca": self.ca,
                "allow_plaintext": endpoint.startswith("http:"),
                "credentials_file": self.keys_file, "state_s": 1, **keys}

    def section(self, **options):
        return section(**self.settings(**options))

    # --- the process ---------------------------------------------------------------------------

    def _install(self):
        return {"versitygw": versitygw, "minio": minio}[self.kind]()

    def _command(self):
        address = f"{self.host}:{self.port}"
        if self.kind == "minio":
            return ["server", "--address", address, "--certs-dir", self.certs, self.data], {
                "MINIO_ROOT_USER": KEY, "MINIO_ROOT_PASSWORD": SECRET, "MINIO_DOMAIN": "localhost",
                "MINIO_SITE_REGION": REGION, "MINIO_UPDATE": "off", "MINIO_BROWSER": "off",
                "MINIO_CALLHOME_ENABLE": "off"}
        tls = ["--cert", f"{self.certs}/public.crt", "--key", f"{self.certs}/private.key"]
        return ["--access", KEY, "--secret", SECRET, "--port", address, "--keep-alive", "--quiet",
                "--virtual-domain", "localhost", *(tls if self.ca else ()), "posix", self.data], {}

    def _spawn(self, command, environment):
        with open(self.log_path, "ab") as log:
            return subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env={"HOME": self.root, "AWS_EC2_METADATA_DISABLED": "true", **environment},
                preexec_fn=lambda: _libc.prctl(_PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0))

    def start(self):
        """Returns when the bucket exists. The server ends with the thread that calls this."""
        words, environment = self._command()
        self.process = self._spawn([self.binary, *words], environment)

        def log_tail():
            with open(self.log_path, encoding="utf-8", errors="replace") as log:
                return log.read()[-2000:]

        wait_for(
            lambda: self.process.poll() is not None or self.request("PUT", "")[0] in (200, 409),
            what=f"{self.kind} has the bucket", every=0.1,
            retry_on=(OSError, http.client.HTTPException), show=log_tail)
        if self.process.poll() is not None:
            raise AssertionError(f"{self.kind} does not start:\n{log_tail()}")
        return self

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()
            self.process = None

    def restart(self):
        self.kill()
        return self.start()

    def pause(self):
        """The kernel still accepts connections, and their requests arrive after resume()."""
        harness.freeze(self.process)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.kill()

    # --- the objects ---------------------------------------------------------------------------

    def connect(self):
        if self.ca:
            return http.client.HTTPSConnection(self.host, self.port, timeout=120,
                                               context=self.context)
        return http.client.HTTPConnection(self.host, self.port, timeout=120)

    def request(self, method, path, query=None, body=b"", headers=None):
        """Sends a signed request for a path below the bucket, and returns status and body."""
        stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        signed = {"host": f"{self.host}:{self.port}", "x-amz-content-sha256": "UNSIGNED-PAYLOAD",
                  "x-amz-date": stamp}
        path = urllib.parse.quote(f"/{BUCKET}{path}")
        query = urllib.parse.urlencode(sorted((query or {}).items()), quote_via=urllib.parse.quote)
        canonical = "\n".join((method, path, query, *(":".join(each) for each in signed.items()),
                               "", ";".join(signed), "UNSIGNED-PAYLOAD"))
        scope = f"{stamp[:8]}/{REGION}/s3/aws4_request"
        digest = hashlib.sha256(canonical.encode()).hexdigest()
        chain = f"AWS4{SECRET}".encode()
        for link in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{stamp}\n{scope}\n{digest}"):
            chain = hmac.digest(chain, link.encode(), "sha256")
        authorization = (f"AWS4-HMAC-SHA256 Credential={KEY}/{scope}, "
                         f"SignedHeaders={';'.join(signed)}, Signature={chain.hex()}")
        connection = self.connect()
        try:
            connection.request(method, path + ("?" + query if query else ""), body or None,
                               {**signed, "authorization": authorization, **(headers or {})})
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()

    def _succeed(self, *arguments, **options):
        status, body = self.request(*arguments, **options)
        if status >= 300:
            raise AssertionError(f"{arguments}: {status} {body[:500]!r}")
        return body

    def enable_versioning(self):
        self._succeed("PUT", "", {"versioning": ""},
                      b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")

    def objects(self, below="", prefix=PREFIX):
        """Returns the size of each object by its key, in the order of the keys."""
        found, query = {}, {"list-type": "2", "prefix": prefix + below}
        while True:
            page = ElementTree.fromstring(self._succeed("GET", "", query))
            for each in page.iterfind("{*}Contents"):
                found[each.findtext("{*}Key").removeprefix(prefix)] = int(each.findtext("{*}Size"))
            if page.findtext("{*}IsTruncated") != "true":
                return found
            query["continuation-token"] = page.findtext("{*}NextContinuationToken")

    def get(self, key, prefix=PREFIX):
        return self._succeed("GET", f"/{prefix}{key}")

    def put(self, key, content, prefix=PREFIX):
        self._succeed("PUT", f"/{prefix}{key}", body=content)

    def delete(self, key, prefix=PREFIX):
        self._succeed("DELETE", f"/{prefix}{key}")
