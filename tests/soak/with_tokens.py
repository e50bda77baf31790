"""The soak's clients that log in with OAUTHBEARER get their tokens here.

They sign with the issuer's key themselves, and the nodes have the public key in a file. So neither
needs a way to an issuer from its network namespace."""

import time

from tests.soak import plan
from tests.system.lib import mock_issuer

ISSUER = "https://sso.example.com"
PREFIX = "soak:"
KEY_FILE = "issuer's key"  # The path has this name among the tokens that a worker gets.
LIFETIME_SECONDS = 60


def fresh(tokens: dict[str, str], client: plan.Client) -> tuple[str, int]:
    """Returns a token and its expiry. The client has its rights through a group."""
    expiry = int(time.time()) + LIFETIME_SECONDS
    claims = {"iss": ISSUER, "aud": mock_issuer.AUDIENCE, "sub": client.name, "exp": expiry,
              "groups": [client.user]}
    return mock_issuer.signed(tokens[KEY_FILE], {"alg": "RS256", "kid": "first"}, claims), expiry
