"""A connection to one node that logs in by SASL and sends single requests of Kafka's protocol."""

import base64
import hashlib
import hmac
import socket
import ssl
import struct

from tests.kafka import raw

# These are Kafka's numbers.
TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID = 2, 3, 4, 5
ANY, MATCH, LITERAL, PREFIXED = 1, 2, 3, 4
DENY, ALLOW = 2, 3
OPERATIONS = {"All": 2, "Read": 3, "Write": 4, "Create": 5, "Delete": 6, "Alter": 7, "Describe": 8,
              "ClusterAction": 9, "DescribeConfigs": 10, "AlterConfigs": 11, "IdempotentWrite": 12}
REFUSALS = {29, 30, 31, 53}
FIRST_FLEXIBLE = {0: 9, 2: 6, 3: 9, 9: 6, 10: 3, 19: 5, 22: 2, 24: 3, 25: 3, 26: 3, 28: 3, 45: 0, 46: 0,
                  50: 0, 51: 0, 55: 0, 60: 0, 61: 0, 65: 0, 66: 0, 68: 0, 69: 0, 74: 0, 75: 0}


def pack(layout, *values):
    return struct.pack(">" + layout, *values)


def short(value):
    """Encodes a compact string or compact bytes of fewer than 127 bytes."""
    value = value.encode() if isinstance(value, str) else value
    return b"\0" if value is None else bytes([len(value) + 1]) + value


def few(items):
    """Encodes a compact array of fewer than 127 items."""
    return bytes([len(items) + 1]) + b"".join(items)


def acl(user, operation, resource, name, pattern=LITERAL, host="*", permission=ALLOW):
    return (resource, name, pattern, user and f"User:{user}", host,
            OPERATIONS.get(operation, operation), permission)


EVERY_ACL = acl(None, ANY, ANY, None, ANY, None, ANY)


def encoded(entry):
    resource, name, pattern, principal, host, operation, permission = entry
    return (pack("b", resource) + raw.text(name) + pack("b", pattern) + raw.text(principal) +
            raw.text(host) + pack("bb", operation, permission))


def after(answer, layout):
    """Skips fields, and returns the error code behind them. In `layout`, s is a string, S a compact
    string, and the other letters are those of struct."""
    for letter in layout:
        if letter == "s":
            answer.text()
        elif letter == "S":
            length = shift = 0
            while True:
                (byte,) = answer.take("B")
                length, shift = length | (byte & 127) << shift, shift + 7
                if byte < 128:
                    break
            answer.read(max(length - 1, 0))
        else:
            answer.take(letter)
    return answer.take("h")[0]


class Line:
    def __init__(self, address, source="127.0.0.1", client="raw-line", authority=None,
                 certificate=None):
        """With the file of an authority the connection speaks TLS. `certificate` has the files of
        the client's certificate and key."""
        self.socket = socket.create_connection(address, raw.SECONDS, (source, 0))
        if authority:
            context = ssl.create_default_context(cafile=authority)
            if certificate:
                context.load_cert_chain(*certificate)
            self.socket = context.wrap_socket(self.socket, server_hostname=address[0])
        self.file, self.client = self.socket.makefile("rb"), client

    def close(self):
        self.file.close()
        self.socket.close()

    def ask(self, key, version, body):
        """Raises ConnectionError if the node closes the connection."""
        tags = b"\0" if version >= FIRST_FLEXIBLE.get(key, 99) else b""
        frame = pack("hhi", key, version, 1) + raw.text(self.client) + tags + body + tags
        self.socket.sendall(pack("i", len(frame)) + frame)
        if not (length := self.file.read(4)):
            raise ConnectionError("the node has closed the connection")
        return raw.Answer(self.file.read(*struct.unpack(">i", length))[4 + len(tags):])

    def _sasl(self, message):
        answer = self.ask(36, 0, pack("i", len(message.encode())) + message.encode())
        (error,), _ = answer.take("h"), answer.text()
        return None if error else answer.read(*answer.take("i")).decode()

    def log_in(self, user, password, nonce_prefix=""):
        """Returns whether the node accepts the password."""
        self.ask(17, 1, raw.text("SCRAM-SHA-256"))
        if not (first := self._sasl(f"n,,n={user},r=abc")):
            return False
        told = dict(part.split("=", 1) for part in first.split(","))
        salted = hashlib.pbkdf2_hmac("sha256", password.encode(), base64.b64decode(told["s"]),
                                     int(told["i"]))
        key, last = hmac.digest(salted, b"Client Key", "sha256"), f"c=biws,r={nonce_prefix}{told['r']}"
        signature = hmac.digest(hashlib.sha256(key).digest(),
                                f"n={user},r=abc,{first},{last}".encode(), "sha256")
        proof = base64.b64encode(bytes(a ^ b for a, b in zip(key, signature, strict=True)))
        return self._sasl(f"{last},p={proof.decode()}") is not None

    def log_in_plainly(self, user, token):
        """Returns whether the node accepts the token by the mechanism PLAIN."""
        self.ask(17, 1, raw.text("PLAIN"))
        return self._sasl(f"\0{user}\0{token}") is not None

    def create_users(self, names, password):
        salted = hashlib.pbkdf2_hmac("sha256", password.encode(), b"salt", 4096)
        answer = self.ask(51, 0, few([]) + few([
            short(name) + pack("bi", 1, 4096) + short("salt") + short(salted) + b"\0"
            for name in names]))
        assert after(answer, "ibS") == 0

    def create_topics(self, names):
        answer = self.ask(19, 2, raw.listed([raw.text(name) + pack("ihii", 1, -1, 0, 0)
                                             for name in names]) + pack("ib", 30_000, 0))
        answer.take("i")
        results = answer.listed(lambda: (answer.text(), *answer.take("h"), answer.text()))
        assert not any(error for _, error, _ in results), results

    def create_acls(self, acls):
        """Returns the error code and the message of each."""
        answer = self.ask(30, 1, raw.listed([encoded(each) for each in acls]))
        answer.take("i")
        return answer.listed(lambda: (*answer.take("h"), answer.text()))

    def acls(self, selection=EVERY_ACL):
        answer = self.ask(29, 1, encoded(selection))
        assert after(answer, "i") == 0, answer.text()
        answer.text()

        def of_resource():
            resource = (*answer.take("b"), answer.text(), *answer.take("b"))
            return answer.listed(
                lambda: (*resource, answer.text(), answer.text(), *answer.take("bb")))

        return sorted(each for some in answer.listed(of_resource) for each in some)

    def delete_acls(self, selection):
        """Returns the ACLs that were deleted."""
        answer = self.ask(31, 1, raw.listed([encoded(selection)]))
        assert after(answer, "ii") == 0, answer.text()
        answer.text()
        matches = answer.listed(lambda: (
            *answer.take("h"), answer.text(), *answer.take("b"), answer.text(), *answer.take("b"),
            answer.text(), answer.text(), *answer.take("bb")))
        return sorted(each[2:] for each in matches if each[0] == 0)
