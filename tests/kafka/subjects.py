"""A scene with certificates that have only a subject, and ACLs as Strimzi's user operator makes
them. The system tests play it against LANCE, and the comparison against Apache Kafka too."""

import contextlib

from tests.kafka import raw, raw_line
from tests.kafka.raw_line import DENY, GROUP, PREFIXED, TOPIC, acl, pack
from tests.system.lib import certificates, harness
from tests.system.lib.waiting import wait_for

RULES = "RULE:^CN=([^,]*),OU=Services.*$/$1/L,DEFAULT"
MAIL = b"ann@example.com"
# Each client has its subject as OpenSSL takes it, and its user as Kafka spells it.
CLIENTS = {
    "strimzi": ("/CN=shop", "CN=shop"),
    "blanks": ("/C=DE/O=Acme Shoes/CN=Jane Doe", "CN=Jane Doe,O=Acme Shoes,C=DE"),
    "umlauts": ("/L=Köln/CN=Jürgen Groß", "CN=Jürgen Groß,L=Köln"),
    "mail": (f"/CN=ann/emailAddress={MAIL.decode()}",
             f"1.2.840.113549.1.9.1=#16{len(MAIL):02x}{MAIL.hex()},CN=ann"),
    "signs": ("/O=Acme, Inc./CN=a=b #1 100%", r"CN=a\=b \#1 100%,O=Acme\, Inc."),
    "parts": ("/DC=org/CN=a+UID=b", "CN=a+UID=b,DC=org"),
    "star": ("/CN=*.example.com", "CN=*.example.com"),
    "mapped": ("/O=Acme/OU=Services/CN=BÜRO", "büro"),
}
STRANGER = "stranger"  # No ACL names this client.
TOPIC_REFUSED, GROUP_REFUSED, CLUSTER_REFUSED = 29, 30, 31


def make_files() -> certificates.Certificates:
    files = certificates.Certificates(harness.temp_dir())
    files.authority("ca")
    files.make("node", "ca")
    for name in ("root", STRANGER):
        files.make(name, "ca", names=None)
    for name, (subject, _) in CLIENTS.items():
        files.make(name, "ca", names=None, subject=subject)
    return files


def node_config(files: certificates.Certificates, tls: str = "", auth: str = "") -> str:
    """Returns a configuration of LANCE in which CN=root and the user root may do everything."""
    with open(files.path("rules"), "w", encoding="ascii") as file:
        file.write("# lance access 1\ntoken:CN=root all *\ntoken:root all *\n")
    return (f'{harness.SMALL_SEGMENTS}[tls]\ncert = "{files.path("node.crt")}"\n'
            f'key = "{files.path("node.key")}"\nca = "{files.path("ca.crt")}"\n{tls}'
            f'[auth]\nenabled = true\nacl = "{files.path("rules")}"\n{auth}')


def connect(address: tuple[str, int], files: certificates.Certificates,
            name: str) -> contextlib.closing[raw_line.Line]:
    own = files.path(name + ".crt"), files.path(name + ".key")
    return contextlib.closing(
        raw_line.Line(address, authority=files.path("ca.crt"), certificate=own))


def describe(line: raw_line.Line, topic: str) -> int:
    answer = line.ask(3, 4, raw.listed([raw.text(topic)]) + pack("b", 0))
    answer.take("i")
    answer.listed(lambda: (answer.take("i"), answer.text(), answer.take("i"), answer.text()))
    return raw_line.after(answer, "sii")


def read(line: raw_line.Line, topic: str) -> int:
    answer = line.ask(1, 4, pack("iiiib", -1, 0, 0, 1000, 0) +
                      raw.one_partition(topic, "qi", 0, 1000))
    answer.take("i")
    return answer.one_partition("ih")[1]


def refusals(line: raw_line.Line, name: str) -> dict[str, int]:
    """Other errors count as 0: a broker that has just started may have no coordinator yet."""
    codes = {"describe own": describe(line, name), "read own": read(line, name),
             "describe other": describe(line, "payroll"), "read other": read(line, "payroll"),
             "read public": read(line, "public"),
             "own group": line.ask(10, 0, raw.text(name + "-readers")).take("h")[0],
             "other group": line.ask(10, 0, raw.text("payroll")).take("h")[0],
             "produce": raw_line.after(line.ask(22, 0, raw.text(None) + pack("i", 1000)), "i")}
    return {case: code if code in raw_line.REFUSALS else 0 for case, code in codes.items()}


def play(address: tuple[str, int], files: certificates.Certificates) -> dict[str, dict[str, int]]:
    acls = [acl("*", "Read", TOPIC, "public")]
    for name, (_, user) in CLIENTS.items():
        acls += [acl(user, operation, TOPIC, name) for operation in ("Describe", "Read", "Write")]
        acls += [acl(user, "Read", GROUP, name + "-", PREFIXED),
                 acl(user, "Read", TOPIC, "public", permission=DENY)]
    with connect(address, files, "root") as root:
        root.create_topics([*CLIENTS, STRANGER, "payroll", "public"])
        assert {error for error, _ in root.create_acls(acls)} == {0}
        wait_for(root.acls, set(acls).issubset, what="the ACLs are stored", seconds=300)
    answers = {}
    for name in (*CLIENTS, STRANGER):
        with connect(address, files, name) as line:
            answers[name] = refusals(line, name)
    return answers


def expected() -> dict[str, dict[str, int]]:
    named = {"describe own": 0, "read own": 0, "own group": 0, "produce": 0,
             "describe other": TOPIC_REFUSED, "read other": TOPIC_REFUSED,
             "read public": TOPIC_REFUSED, "other group": GROUP_REFUSED}
    stranger = named | {"describe own": TOPIC_REFUSED, "read own": TOPIC_REFUSED, "read public": 0,
                        "own group": GROUP_REFUSED, "produce": CLUSTER_REFUSED}
    return dict.fromkeys(CLIENTS, named) | {STRANGER: stranger}
