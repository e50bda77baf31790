"""The mock issuer with the flows for people: code with PKCE, device, refresh and revocation."""

import hashlib
import secrets
import urllib.parse

from tests.system.lib.mock_issuer import MockIssuer, Request, encoded

CLIENT = "console"
ANY_ORIGIN = {"Access-Control-Allow-Origin": "*"}
DEVICE_GRANT = "urn:ietf:params:oauth:grant-type:device_code"
USER_CODE = "WDJB-MJHT"


def refusal(error: str) -> tuple:
    return 400, {"error": error}, ANY_ORIGIN


class SignOnIssuer(MockIssuer):
    """The issuer logs `person` in without a question, and accepts each code and each refresh token
    once. Its tokens are valid for long, whatever `expires_in` tells the clients."""

    def __init__(self, directory: str) -> None:
        super().__init__(directory)
        self.person, self.claims, self.expires_in = "ann", {}, 3600
        self.error: str | None = None  # The issuer refuses each login with this error.
        self.client: tuple[str, str | None] = (CLIENT, None)  # The ID and the secret.
        self.overrides: dict[str, str] = {}  # Fields of each token response.
        self.pending_polls = 0
        self.asked: list[dict[str, str]] = []
        self.codes: dict[str, dict[str, str]] = {}
        self.refresh_tokens: set[str] = set()
        self.issued: list[str] = []
        self.refreshes = 0
        self.discovery |= {"authorization_endpoint": self.url + "/authorize",
                           "device_authorization_endpoint": self.url + "/device",
                           "revocation_endpoint": self.url + "/revoke"}
        self.routes |= {("GET", "/authorize"): self.authorize, ("POST", "/device"): self.device,
                        ("POST", "/token"): self.grant, ("POST", "/revoke"): self.revoke}

    def sign_on_config(self, prefix: str = "sso:", **keys: object) -> str:
        return self.config(prefix, client_id=CLIENT, title="Company", scopes="openid profile",
                           parameters={"audience": "a&b=c d"}, **keys)

    def new_code(self, asked: dict[str, str]) -> str:
        code = secrets.token_urlsafe()
        self.asked.append(asked)
        self.codes[code] = asked
        return code

    def authorize(self, request: Request) -> tuple:
        answer = {"error": self.error} if self.error else {"code": self.new_code(request.query)}
        query = urllib.parse.urlencode(answer | {"state": request.query["state"], "iss": self.url})
        return 302, b"", {"Location": f"{request.query['redirect_uri']}?{query}"}

    def device(self, request: Request) -> tuple:
        return 200, {"device_code": self.new_code(request.form), "user_code": USER_CODE,
                     "verification_uri": self.url + "/enter", "interval": 1, "expires_in": 600}

    def grant(self, request: Request) -> tuple:
        form = request.form
        if (form.get("client_id"), form.get("client_secret")) != self.client:
            return refusal("invalid_client")
        if form["grant_type"] == "refresh_token":
            if form["refresh_token"] not in self.refresh_tokens:
                return refusal("invalid_grant")
            self.refresh_tokens.remove(form["refresh_token"])
            self.refreshes += 1
            return self.tokens()
        by_device = form["grant_type"] == DEVICE_GRANT
        if by_device and self.pending_polls:
            self.pending_polls -= 1
            return refusal("authorization_pending")
        asked = self.codes.pop(form["device_code" if by_device else "code"], {})
        challenge = encoded(hashlib.sha256(form["code_verifier"].encode()).digest())
        if ((asked.get("code_challenge_method"), asked.get("code_challenge")) != ("S256", challenge)
                or asked.get("redirect_uri") != form.get("redirect_uri")):
            return refusal("invalid_grant")
        return refusal(self.error) if self.error else self.tokens()

    def tokens(self) -> tuple:
        access = self.token(self.person, 3600, jti=secrets.token_hex(), **self.claims)
        refresh = secrets.token_urlsafe()
        self.refresh_tokens.add(refresh)
        self.issued += [access, refresh]
        return 200, {"access_token": access, "refresh_token": refresh, "token_type": "Bearer",
                     "expires_in": self.expires_in} | self.overrides, ANY_ORIGIN

    def revoke(self, request: Request) -> tuple:
        self.refresh_tokens.discard(request.form["token"])
        return 200, b""
