"""The scenes with authentication, and the two brokers that they are played against. Both have the
users `root`, who may do everything, and `shop`, who has no rights at first."""

import contextlib
import typing
from collections.abc import Iterator

from tests.kafka import brokers, raw_line
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test

from .codec import Connection
from .records import batch
from .scram import log_in
from .side import T0, Side, login_scene

PASSWORD = "secret"
KAFKA_SETTINGS = """
listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,INNER:PLAINTEXT,CONTROLLER:PLAINTEXT
sasl.enabled.mechanisms=SCRAM-SHA-256
listener.name.clients.scram-sha-256.sasl.jaas.config=\
org.apache.kafka.common.security.scram.ScramLoginModule required;
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
"""


def prepare(line: raw_line.Line, users: list[str]) -> None:
    """Kafka applies changes in their order, so the users exist when the ACLs show."""
    line.create_users(users, PASSWORD)
    acls = [raw_line.acl("root", "All", kind, "kafka-cluster" if kind == raw_line.CLUSTER else "*")
            for kind in (raw_line.CLUSTER, raw_line.TOPIC, raw_line.GROUP,
                         raw_line.TRANSACTIONAL_ID)]
    assert {error for error, _ in line.create_acls(acls)} == {0}
    wait_for(line.acls, equals=sorted(acls))


@contextlib.contextmanager
def both_brokers(jars: str) -> Iterator[dict[str, str]]:
    """Yields the addresses of LANCE and of Kafka, each with the password of `root`."""
    root = harness.temp_dir()
    access = auth_test.Access(root)
    token = access.token("root")
    with contextlib.ExitStack() as stack:
        lance = harness.Broker(config=access.config(with_rules=False), root=root)
        stack.callback(lance.kill)
        host, port = lance.start().address()
        kafka = stack.enter_context(brokers.Reference(jars, more_settings=KAFKA_SETTINGS))
        with contextlib.closing(raw_line.Line((host, port))) as line:
            assert line.log_in("root", token)
            prepare(line, ["shop"])
        with contextlib.closing(raw_line.Line(kafka.inner_address)) as line:
            prepare(line, ["root", "shop"])
        yield {f"{host}:{port}": token, kafka.servers: PASSWORD}


def codes_in(answer: typing.Any) -> list[int]:
    if isinstance(answer, list):
        return [code for each in answer for code in codes_in(each)]
    if not isinstance(answer, dict):
        return []
    return [answer.get("error_code", 0), *codes_in(list(answer.values()))]


def keep_only_errors(s: Side) -> None:
    """The other scenes compare the remaining fields."""
    for key, answer in s.answers.items():
        s.answers[key] = {"errors": sorted(set(codes_in(answer)) - {0}),
                          "failure": answer.get("failure", "")}


@login_scene
def logins(s: Side) -> None:
    for case, user, password in (("right password", "shop", PASSWORD),
                                 ("wrong password", "shop", "wrong"),
                                 ("unknown user", "stranger", PASSWORD)):
        s.lines[case] = Connection(s.address)
        s.answers["SaslAuthenticate", case] = log_in(s.lines[case], user, password,
                                                     s.v["SaslAuthenticate"])
    s.ask("after a login", "Metadata", on="right password", version=12, topics=[])
    for name in ("versions", "topics", "mechanism"):
        s.lines[name] = Connection(s.address)
    s.ask("without a login", "ApiVersions", on="versions", client_software_name="differ",
          client_software_version="1")
    s.ask("without a login", "Metadata", on="topics", topics=[])
    s.ask("unknown mechanism", "SaslHandshake", on="mechanism", mechanism="NONE")
    keep_only_errors(s)


@login_scene
def permissions(s: Side) -> None:
    t, g = s.topic("t"), s.group("g")
    for name in ("a", "commits"):
        s.lines[name] = Connection(s.address)
        assert log_in(s.lines[name], "shop", PASSWORD)["error_code"] == 0

    def try_all(case: str) -> None:
        s.ask(case, "Metadata", topics=[dict(name=t)])
        s.produce(case, t, batch([b"a"], T0))
        s.fetch(case, s.wanted((t, 0, 0)))
        s.offsets(case, t, -1)
        s.configs(case, t, "retention.ms")
        s.ask(case, "FindCoordinator", key=g, coordinator_keys=[g])
        s.commit(case, g, t, (0, 0))
        s.committed(case, g, [(t, [0])])
        s.ask(case, "InitProducerId", transactional_id=s.prefix + "p", transaction_timeout_ms=1000)
        s.ask(case, "DeleteTopics", version=min(5, s.v["DeleteTopics"]), topic_names=[t],
              timeout_ms=60000)

    try_all("no rights")
    for case, kind, name, operation, permission in (
            ("may write", raw_line.TOPIC, t, "Write", raw_line.ALLOW),
            ("may read", raw_line.TOPIC, t, "Read", raw_line.ALLOW),
            ("has the group", raw_line.GROUP, g, "Read", raw_line.ALLOW),
            ("must not write", raw_line.TOPIC, t, "Write", raw_line.DENY)):
        s.ask(case, "CreateAcls", on="admin", creations=[dict(
            resource_type=kind, resource_name=name, resource_pattern_type=raw_line.LITERAL,
            principal="User:shop", host="*", operation=raw_line.OPERATIONS[operation],
            permission_type=permission)])
        s.settle()
        try_all(case)
    keep_only_errors(s)
