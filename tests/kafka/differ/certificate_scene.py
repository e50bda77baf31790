"""Plays the scene of subjects.py against two brokers that demand certificates."""

import pathlib

from tests.kafka import brokers, subjects
from tests.system.lib import harness

NAME = "certificates"
KAFKA_SETTINGS = """
listener.security.protocol.map=CLIENTS:SSL,INNER:PLAINTEXT,CONTROLLER:PLAINTEXT
ssl.client.auth=required
ssl.keystore.type=PEM
ssl.keystore.location={keys}
ssl.truststore.type=PEM
ssl.truststore.location={authority}
ssl.principal.mapping.rules={rules}
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS;User:CN=root
"""


def compare(jars: str) -> bool:
    """Prints what differs, and returns whether both brokers give the expected answers."""
    files = subjects.make_files()
    keys = pathlib.Path(files.path("both.pem"))
    keys.write_bytes(b"".join(pathlib.Path(files.path(name)).read_bytes()
                              for name in ("node.key", "node.crt")))
    config = subjects.node_config(
        files, f"require_client_cert = true\nprincipal_rules = '{subjects.RULES}'\n")
    with harness.Broker(config=config) as lance:
        ours = subjects.play(lance.address(), files)
    settings = KAFKA_SETTINGS.format(keys=keys, authority=files.path("ca.crt"),
                                     rules=subjects.RULES)
    with brokers.Reference(jars, more_settings=settings) as kafka:
        host, _, port = kafka.servers.rpartition(":")
        theirs = subjects.play((host, int(port)), files)
    expected = subjects.expected()
    for name, cases in expected.items():
        for case, code in cases.items():
            if not ours[name][case] == theirs[name][case] == code:
                print(f"{NAME}: {name}, {case}: {ours[name][case]} | {theirs[name][case]}, "
                      f"expected {code}")
    agree = ours == theirs == expected
    if agree:
        print(f"{NAME}: {sum(map(len, expected.values()))} answers are the same")
    return agree
