"""Runs Keycloak on 127.0.0.1 with one realm: the person ann, the service shop, and the public
client lance, which enforces PKCE. Maven provides the distribution."""

import json
import os
import pathlib
import shutil
import signal
import subprocess
import urllib.parse
import urllib.request

from tests.kafka import tools

VERSION = "26.7.3"
LIFETIME_S = 30
SECRET = "secret"


def install(place: str) -> None:
    tools.run("mvn", "-q", "-B", "dependency:copy", f"-DoutputDirectory={place}",
              f"-Dartifact=org.keycloak:keycloak-quarkus-dist:{VERSION}:tar.gz", cwd=place)
    [archive] = pathlib.Path(place).glob("*.tar.gz")
    tools.run("tar", "-xzf", str(archive), "--strip-components=1", cwd=place)
    archive.unlink()


def realm(console_url: str) -> dict:
    def mapper(kind: str, config: dict[str, str]) -> dict:
        return {"name": kind, "protocol": "openid-connect", "protocolMapper": f"oidc-{kind}-mapper",
                "config": config | {"access.token.claim": "true"}}

    mappers = [mapper("audience", {"included.custom.audience": "lance"}),
               mapper("group-membership", {"claim.name": "groups", "full.path": "true"})]
    return {
        "realm": "shop", "enabled": True, "accessTokenLifespan": LIFETIME_S,
        "oauth2DevicePollingInterval": 1, "groups": [{"name": "Data Team"}],
        "clients": [
            {"clientId": "shop", "secret": SECRET, "serviceAccountsEnabled": True,
             "protocolMappers": mappers},
            {"clientId": "lance", "publicClient": True, "redirectUris": [console_url],
             "webOrigins": ["+"], "protocolMappers": mappers,
             "attributes": {"oauth2.device.authorization.grant.enabled": "true",
                            "pkce.code.challenge.method": "S256"}}],
        "users": [{"username": "ann", "enabled": True, "email": "ann@example.com",
                   "firstName": "Test", "lastName": "User", "groups": ["/Data Team"],
                   "credentials": [{"type": "password", "value": SECRET}]}]}


def call(request: urllib.request.Request | str, form: dict[str, str] | None = None) -> object:
    body = urllib.parse.urlencode(form).encode() if form else None
    with urllib.request.urlopen(request, body, 120) as answer:
        return json.loads(answer.read() or "null")


class Keycloak:
    """The server runs in a copy of the distribution, because it writes into its own folder."""

    def __init__(self, directory: str, port: int) -> None:
        self.home = pathlib.Path(directory, "keycloak")
        self.log = pathlib.Path(directory, "keycloak.log")
        self.port = port
        self.base = f"http://127.0.0.1:{port}"
        self.url = self.base + "/realms/shop"
        self.token_url = self.url + "/protocol/openid-connect/token"
        shutil.copytree(tools.installed("keycloak", f"Keycloak {VERSION}", install), self.home)

    def launch(self, console_url: str) -> None:
        imports = self.home / "data" / "import"
        imports.mkdir(parents=True, exist_ok=True)
        (imports / "shop-realm.json").write_text(json.dumps(realm(console_url)), encoding="utf-8")
        environment = os.environ | {
            # By default Keycloak looks for SSSD on the system's bus.
            "DBUS_SYSTEM_BUS_ADDRESS": f"unix:path={self.home}/no-bus",
            "JAVA_OPTS_KC_HEAP": "-Xms128m -Xmx600m", "JAVA_OPTS_APPEND": "-XX:TieredStopAtLevel=1",
            "KC_BOOTSTRAP_ADMIN_USERNAME": "admin", "KC_BOOTSTRAP_ADMIN_PASSWORD": SECRET}
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(
                [self.home / "bin" / "kc.sh", "start-dev", "--http-host", "127.0.0.1",
                 "--http-port", str(self.port), "--cache", "local", "--import-realm"],
                env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                start_new_session=True)

    def stop(self) -> None:
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def service_token(self) -> str:
        return call(self.token_url, {"grant_type": "client_credentials", "client_id": "shop",
                                     "client_secret": SECRET})["access_token"]

    def administer(self, method: str, path: str, body: dict | None = None) -> object:
        token = call(self.base + "/realms/master/protocol/openid-connect/token",
                     {"grant_type": "password", "client_id": "admin-cli", "username": "admin",
                      "password": SECRET})["access_token"]
        return call(urllib.request.Request(
            f"{self.base}/admin/realms/shop{path}", json.dumps(body).encode() if body else None,
            {"Authorization": f"Bearer {token}", "Content-Type": "application/json"},
            method=method))

    def add_key(self) -> None:
        """The new key signs all further tokens."""
        self.administer("POST", "/components", {
            "name": "second", "providerId": "rsa-generated", "config": {"priority": ["1000"]},
            "providerType": "org.keycloak.keys.KeyProvider"})

    def withdraw_key(self, kid: str) -> None:
        [key] = [each for each in self.administer("GET", "/keys")["keys"] if each["kid"] == kid]
        self.administer("DELETE", f"/components/{key['providerId']}")
