"""Brings about the incidents that the console has to name, with real nodes and clients.

    with NIGHTS["poison_record"](bindir, 3) as night:
        ...

Each function below starts one incident on a stage, and returns what the console should say of it."""

import contextlib
import dataclasses
import functools
import json
import os
import random
import shutil
import signal
import socket
import threading
import time
from collections.abc import Callable

from tests.console.stage import Stage, kafka, order
from tests.system.lib import harness
from tests.system.lib.waiting import Timeout, wait_for

NIGHTS = {}
EIGHT = ["lagging_group", "poison_record", "no_leader", "full_disk", "slow_acks",
         "expired_certificate", "wrong_password", "open_transaction"]
# The incidents are patterns over time, or have a symptom that suggests a wrong remedy. Each name
# has the number of nodes that it needs.
PATTERNS = {"killed_consumer": 1, "hot_key": 1, "slow_poll_loop": 1, "unseen_topic": 1,
            "throttled_client": 1, "two_assignors": 1, "shared_transactional_id": 1,
            "foreign_files": 1, "retention_draws_near": 1, "retention_overtakes": 1,
            "denying_acl": 1,
            "wrong_advertised_address": 3, "crashing_node": 3, "freezing_node": 3}
POISON = b'{"order": 41, "amount": <b>NaN</b>'


@dataclasses.dataclass
class Night:
    """`cause` is a part of the problem's title or cause, and `command` a part of one of its commands.
    `hits` has one name each for topics, groups and clients. `cure` gets that command, and ends the
    incident. A problem that is listed for some time after its cause has `helped` instead, which
    returns whether the pasted command has had its effect. No problem may have one of the texts in
    `wrong`. A slow incident is named within `notice_s`, and ends within `end_s` after its cure."""
    kind: str
    cause: str
    command: str
    hits: dict = dataclasses.field(default_factory=dict)
    cure: Callable[[str], object] | None = None
    helped: Callable[[], object] | None = None
    wrong: tuple = ()
    stays: bool = False  # The cure acknowledges the problem, which stays on the page.
    notice_s: int = 0
    end_s: int = 25
    began: float = dataclasses.field(default_factory=time.monotonic)
    stage: Stage | None = None

    @property
    def brokers(self):
        return list(self.stage.cluster)

    @property
    def url(self):
        return "http://%s:%d/" % self.brokers[0].address("http")

    @property
    def login(self):
        return self.stage.login


def is_open(night):
    """Returns whether the night's problem is listed, and not acknowledged."""
    return any(each["kind"] == night.kind and night.cause in f"{each['title']} {each['cause']}" and
               not (night.stays and each["acknowledged"])
               for each in night.stage.api.get("now")["problems"])


def wrong_advice(night):
    """Returns the texts of `night.wrong` that the problems have now."""
    said = json.dumps(night.stage.api.get("now")["problems"])
    return [text for text in night.wrong if text in said]


def night(**needs):
    """Registers an incident in NIGHTS, with the options of its stage."""
    @contextlib.contextmanager
    def staged(incident, programs, nodes):
        harness.set_bindir(programs)
        with Stage(nodes, **needs) as stage:
            yield dataclasses.replace(incident(stage), stage=stage)

    def register(incident):
        NIGHTS[incident.__name__] = functools.partial(staged, incident)
        return incident

    return register


def shop(stage, *options):
    """Creates the topic `orders`, and returns when `checkout` writes it and `billing` reads it."""
    stage.lnc("topic", "create", "orders", "--partitions", "3", *options)
    stage.keep_writing("orders")
    stage.keep_reading("billing", "orders")
    wait_for(lambda: stage.api.get("groups", topic="orders")["total"],
             what="the group billing reads", every=1)
    return {"topics": "orders", "groups": "billing", "clients": "checkout"}


@night()
def lagging_group(stage):
    stage.lnc("topic", "create", "clicks", "--partitions", "3")
    stage.keep_writing("clicks")
    stage.keep_reading("analytics", "clicks", per_second=4)
    return Night("group_lags", "more slowly than the producers write", "group describe analytics",
                 {"topics": "clicks", "groups": "analytics", "clients": "analytics-1"})


@night()
def too_few_partitions(stage):
    """The only partition has its consumer, so further consumers need further partitions."""
    stage.lnc("topic", "create", "views")
    stage.keep_writing("views")
    stage.keep_reading("reports", "views", per_second=4)

    def has_grown():
        (topic,) = stage.lnc("--json", "topic", "describe", "views").json_lines()
        return len(topic["partitions"]) == 2

    return Night("group_lags", "Group reports lags", "topic set views --partitions 2",
                 {"groups": "reports"}, helped=has_grown)


@night()
def poison_record(stage, group="billing", topic="orders", at=41, **settings):
    """The consumer ends on a record that is no JSON, and is restarted. Each run first works on the
    records of another partition."""
    stage.lnc("topic", "create", topic, "--partitions", "3")
    stage.write(topic, [POISON if number == at else order(number) for number in range(500)], 2)
    producer, running = stage.producer("checkout"), []
    stage.callback(lambda: running and running.pop().close())

    def step():
        producer.produce(topic, order(0), partition=0)
        producer.poll(0)
        if not running:
            running.append(stage.consumer(group, topic, enable_auto_offset_store=False, **settings))
        try:
            for message in sorted(running[0].consume(1000, 1), key=lambda each: each.partition()):
                if not message.error():
                    json.loads(message.value())
                    running[0].store_offsets(message)
        except (ValueError, kafka().KafkaException):
            running.pop().close()

    stage.repeat(step, 1)
    return Night("group_stuck", f"stuck on record {at} of {topic}/2",
                 f"-t {topic} --partition 2 --record {at}", {"topics": topic, "groups": group}, stage.paste,
                 notice_s=60)


@night()
def database_down(stage):
    """The consumer ends on every record, although all are good. Only one partition has any."""
    stage.lnc("topic", "create", "invoices")
    stage.keep_writing("invoices")
    with contextlib.closing(stage.consumer("invoicing", "invoices")) as consumer:
        consumer.commit(consumer.consume(10, 60)[-1], asynchronous=False)

    def run_once():
        with contextlib.closing(stage.consumer("invoicing", "invoices", enable_auto_commit=False)) as failing:
            failing.consume(1, 30)

    stage.repeat(run_once, 1)
    return Night("group_stuck", "Its consumers have ended", "group describe invoicing",
                 {"topics": "invoices", "groups": "invoicing"}, wrong=("group skip",), notice_s=60)


@night()
def unread_new_partitions(stage):
    """The job assigns itself the partitions that exist at its start."""
    stage.lnc("topic", "create", "rides")
    stage.keep_writing("rides", topic_metadata_refresh_interval_ms=1000)
    consumer = stage.consumer("pricing", "rides", auto_commit_interval_ms=1000)
    consumer.unsubscribe()
    consumer.assign([kafka().TopicPartition("rides", 0)])
    stage.callback(consumer.close)
    stage.repeat(lambda: consumer.consume(500, 0.01), 0.5)
    wait_for(lambda: any(each["name"] == "pricing" and each["status"] == "idle"
                         for each in stage.api.get("groups")["groups"]),
             what="the coordinator has looked at the group", every=1)
    time.sleep(1)  # The look writes what it has seen.
    stage.lnc("topic", "set", "rides", "--partitions", "2")
    return Night("group_stuck", "No member has committed record 0 of rides/1", "group describe pricing",
                 {"topics": "rides", "groups": "pricing"}, notice_s=90)


@night()
def shared_group_id(stage):
    """A second service joins with the same group id and another topic. The first stops reading."""
    for topic in ("signups", "logins"):
        stage.lnc("topic", "create", topic)
        stage.keep_writing(topic)
    first = stage.consumer("accounts", "signups", client_id="welcome")
    stage.callback(first.close)
    first.commit(first.consume(10, 60)[-1], asynchronous=False)
    stage.keep_reading("accounts", "logins", client_id="audit")
    stage.repeat(lambda: (first.pause(first.assignment()), first.poll(0)), 0.5)
    return Night("group_stuck", "subscribe to different topics", "group describe accounts",
                 {"topics": "signups", "groups": "accounts"}, notice_s=90)


@night(traced=True)
def no_leader(stage):
    """A single node leads all partitions, so there a failed flush takes the partition away."""
    shop(stage, "--replicas", "1")
    hits = {"topics": "orders", "clients": "checkout"}
    if len(stage.cluster.nodes) == 1:
        repair = stage.disturb_flushes("error=EIO")
        wait_for(lambda: stage.cluster[1].metrics().value("lance_fenced_logs"),
                 what="a flush has failed", every=0.2)
        repair()

        def unfence(_):  # The flushes of the internal logs may have failed, too.
            for problem in stage.api.get("now")["problems"]:
                if problem["kind"] == "read_only":
                    stage.paste(problem["commands"][0]["command"])

        return Night("read_only", "a write to the disk failed", "topic unfence", hits, unfence)
    stage.cluster.kill([3])
    return Night("no_leader", "node 3 offline", "systemctl start lance", hits | {"groups": "billing"},
                 lambda _: stage.cluster.start([3]))


def fill_disk(stage):
    """Fills the disk of node 1 with one file, and returns its path."""
    space, path = shutil.disk_usage(stage.disk), os.path.join(stage.disk, "core")
    with open(path, "wb") as file:
        os.posix_fallocate(file.fileno(), 0, max(1, space.free - space.total // 30))
    return path


@night(small_disk=True)
def foreign_files(stage):
    """The topics take a quarter of the disk, and another program the rest."""
    shop(stage)
    stage.lnc("topic", "create", "logs")
    stage.write("logs", [os.urandom(900_000)] * 150)
    path = fill_disk(stage)

    def remove(command):
        if stage.disk not in stage.paste(command).text:
            raise AssertionError(f"{command} does not show {stage.disk}")
        os.remove(path)

    return Night("disk_full", "Other files than topics take", "du -xh", {"topics": "orders"}, remove,
                 wrong=("--max-bytes", "largest topic"))


@night(small_disk=True)
def full_disk(stage):
    shop(stage)
    stage.lnc("topic", "create", "logs")
    for _ in range(3):
        stage.write("logs", [os.urandom(900_000)] * 105)
    # The replica on the small disk may lag, and the filler would then take most of that disk.
    wait_for(lambda: sum(map(os.path.getsize, stage.cluster[1].segments())) >= 3 * 105 * 900_000,
             retry_on=FileNotFoundError, every=0.5)
    fill_disk(stage)
    return Night("disk_full", "The largest topic is logs", "topic set logs --max-bytes",
                 {"topics": "orders", "clients": "checkout"}, stage.paste)


@night(traced=True)
def slow_acks(stage):
    shop(stage)
    repair = stage.disturb_flushes("delay_exit=200ms")
    return Night("slow_acks", "because the disk of node", "lance doctor",
                 {"topics": "orders", "clients": "checkout"}, lambda _: repair())


@night(tls=True)
def expired_certificate(stage):
    """A node takes no certificate that has expired already, so the new one lasts for some seconds."""
    hits = shop(stage)
    made, end = stage.certificates, time.time() + 10
    made.make("brief", "ca", begin="20200101000000Z", end=time.strftime("%Y%m%d%H%M%SZ", time.gmtime(end)),
              into="node")
    time.sleep(max(0, end + 1 - time.time()))
    stage.keep_writing("orders", "shipping")

    def renew(command):
        made.make("renewed", "ca")
        shutil.copy(made.path("renewed.crt"), stage.root)
        shutil.copy(made.path("renewed.key"), made.path("node.key"))
        stage.paste(command)

    return Night("certificate_expired", "has expired", "cp renewed.crt", hits, renew)


@night(auth=True)
def wrong_password(stage):
    stage.keep_writing("orders", "invoices-2", sasl_username="invoices", sasl_password="last year's")
    return Night("login_refused", "wrong password", "client refused invoices", {"clients": "invoices-2"})


@night()
def open_transaction(stage):
    stage.lnc("topic", "create", "payments")
    stage.write("payments", [order(0)])
    stage.keep_reading("ledger", "payments")
    producer = stage.producer("pay", transactional_id="pay-1", transaction_timeout_ms=900_000)
    producer.init_transactions(60)
    for commits in (True, False):
        producer.begin_transaction()
        producer.produce("payments", order(1))
        producer.flush(60)
        if commits:
            producer.commit_transaction(60)
    stage.keep_writing("payments")
    return Night("transaction_open", "pay-1 is still open", "transaction abort pay-1",
                 {"topics": "payments", "groups": "ledger", "clients": "ledger-1"}, stage.paste,
                 notice_s=60)


@night()
def hanging_consumer(stage):
    """The consumer stays a member, and never returns from its eighth record."""
    stage.lnc("topic", "create", "mails")
    stage.write("mails", map(order, range(20)))
    consumer = stage.consumer("mailer", "mails", enable_auto_commit=False, group_protocol="consumer")
    stage.callback(consumer.close)
    consumer.commit(consumer.consume(7, 60)[-1], asynchronous=False)
    return Night("group_stuck", "Consumer mailer-1 at", "--offset record:7",
                 {"topics": "mails", "groups": "mailer", "clients": "mailer-1"})


@night()
def killed_consumer(stage):
    """The consumer dies once, and stays a member for Kafka's session timeout of 45 s."""
    stage.lnc("topic", "create", "orders")
    stage.keep_writing("orders")
    process = stage.consumer_process("billing", "orders")

    def has_committed():
        return stage.api.get("groups")["total"] and any(
            each["committed"] for each in stage.api.get("group", name="billing")["partitions"])

    wait_for(has_committed, what="the group billing commits", seconds=300, every=1)
    process.kill()
    return Night("group_stopped", "has no consumer", "group describe billing", {"groups": "billing"},
                 lambda _: stage.keep_reading("billing", "orders"),
                 wrong=("group skip", "group delete"), notice_s=90)


@night()
def hot_key(stage):
    """Six consumers could read three times what is written, but all records have one key."""
    stage.lnc("topic", "create", "orders", "--partitions", "6")
    spread = threading.Event()
    stage.keep_writing("orders", key=lambda _: f"tenant-big/{random.random()}" if spread.is_set()
                       else "tenant-big")
    for _ in range(6):
        stage.keep_reading("billing", "orders", per_second=10)
    return Night("group_lags", 'The key "tenant-big" has 100 %', "group describe billing",
                 {"groups": "billing"}, lambda _: spread.set(),
                 wrong=("--partitions",), notice_s=90, end_s=240)


@night()
def slow_poll_loop(stage):
    """The consumer needs 8 s for each poll, and has promised 6 s."""
    stage.lnc("topic", "create", "orders")
    stage.keep_writing("orders")
    raised, running = threading.Event(), {}
    stage.callback(lambda: [each.close() for each in running.values()])

    def step():
        interval = 60_000 if raised.is_set() else 6_000
        if interval not in running:
            for each in running.values():
                each.close()
            running.clear()
            running[interval] = stage.consumer("billing", "orders", session_timeout_ms=6_000,
                                               max_poll_interval_ms=interval)
        if any(not each.error() for each in running[interval].consume(1000, 1)):
            time.sleep(8)

    stage.repeat(step, 0.01)
    return Night("group_rebalances", "max.poll.interval.ms of 6000", "group describe billing",
                 {"groups": "billing"}, lambda _: raised.set(),
                 wrong=("group skip",), notice_s=90, end_s=90)


@night()
def two_assignors(stage):
    """The second consumer is restarted each second, as its error is fatal in most applications."""
    hits = shop(stage)
    strategy = ["cooperative-sticky"]

    def step():
        if strategy:
            with contextlib.closing(stage.consumer(
                    "billing", "orders", client_id="billing-2",
                    partition_assignment_strategy=strategy[0])) as consumer:
                consumer.poll(1)

    def agree(_):
        strategy.clear()
        stage.keep_reading("billing", "orders", client_id="billing-2")

    wait_for(lambda: stage.api.get("group", name="billing")["members"],
             what="the group billing has a member", every=1)
    stage.repeat(step, 1)
    return Night("client_fails", "shares no assignor with its group", "group describe billing",
                 {"groups": hits["groups"], "clients": "billing-2"}, agree, end_s=60)


@night()
def shared_transactional_id(stage):
    """Two instances start a new producer when theirs is fenced."""
    stage.lnc("topic", "create", "payments")
    separate, producers = threading.Event(), {}

    def step():
        for number in (1, 2):
            name = f"pay-{number}" if separate.is_set() else "pay"
            try:
                if (number, name) not in producers:
                    producers[number, name] = kafka().Producer(
                        stage.settings | {"client.id": f"pay-{number}", "transactional.id": name})
                    producers[number, name].init_transactions(30)
                producer = producers[number, name]
                producer.begin_transaction()
                producer.produce("payments", order(number))
                producer.commit_transaction(30)
            except (kafka().KafkaException, SystemError):
                del producers[number, name]

    stage.repeat(step, 0.5)
    return Night("client_fails", "The transactional id is pay.", "transaction list", {},
                 lambda _: separate.set(), end_s=60)


@night()
def stopped_group(stage):
    stage.lnc("topic", "create", "public-events")
    stage.write("public-events", map(order, range(30)))
    read = ["consume", "-t", "public-events", "--group", "public-archive", "--offset", "earliest",
            "--commit", "--count"]
    stage.lnc(*read, "10")
    return Night("group_stopped", "public-archive lags by 20 records and has no consumer",
                 "group describe public-archive",
                 {"topics": "public-events", "groups": "public-archive"}, lambda _: stage.lnc(*read, "20"))


@night()
def retired_group(stage):
    """Health proposes to delete a stopped group only after a day, but the command helps at once."""
    stage.lnc("topic", "create", "faxes")
    stage.write("faxes", map(order, range(30)))
    stage.lnc("consume", "-t", "faxes", "--group", "fax", "--offset", "earliest", "--commit",
              "--count", "10")

    def delete(_):
        stage.paste("lnc group delete fax --yes", LANCE_SERVER=stage.lance.servers)

    return Night("group_stopped", "Group fax lags", "group describe fax", {"groups": "fax"}, delete)


@night()
def rebalance_storm(stage):
    stage.lnc("topic", "create", "products", "--partitions", "2")
    stage.keep_reading("search", "products", group_protocol="consumer")

    def visit():
        with contextlib.closing(stage.consumer("search", "products", group_protocol="consumer")) as guest:
            guest.poll(2)

    stage.repeat(visit, 1)
    return Night("group_rebalances", "search keeps rebalancing", "group describe search", {"groups": "search"})


@night(auth=True)
def denied_client(stage):
    stage.lnc("topic", "create", "public-audit")
    stage.keep_writing("public-audit", "invoices-1", sasl_username="invoices", sasl_password=stage.invoices)
    return Night("client_denied", "denied access to topic public-audit",
                 "acl add User:invoices write topic public-audit", {"clients": "invoices-1"}, stage.paste)


@night(auth=True)
def denying_acl(stage):
    """An ACL allows the write, so only the deletion of the DENY helps."""
    stage.lnc("topic", "create", "ledger")
    stage.lnc("acl", "add", "User:invoices", "write", "topic", "ledger", "--cluster")
    stage.lnc("acl", "add", "User:invoices", "write", "topic", "led", "--prefixed", "--deny",
              "--cluster")
    stage.keep_writing("ledger", "bookkeeper", sasl_username="invoices",
                       sasl_password=stage.invoices)
    return Night("client_denied", "An ACL denies token:invoices the right to write",
                 "acl delete User:invoices write topic led --prefixed --deny",
                 {"clients": "bookkeeper"}, stage.paste,
                 wrong=("acl add User:invoices write topic ledger",), end_s=60)


@night(auth=True)
def unseen_topic(stage):
    """The producer may not even describe its topic, so it never gets as far as a write."""
    stage.lnc("topic", "create", "refunds")
    login = {"sasl_username": "invoices", "sasl_password": stage.invoices}
    stage.keep_writing("refunds", "refunder", **login)

    def grant(command):
        stage.paste(command)
        stage.keep_writing("refunds", "refunder", **login)
        next_right = "acl add User:invoices write topic refunds"
        stage.paste(wait_for(lambda: [each["command"] for problem in stage.api.get("now")["problems"]
                                      for each in problem["commands"] if next_right in each["command"]],
                             what="health names the next denial", every=1)[0])
        stage.keep_writing("refunds", "refunder", **login)
        stage.lnc("consume", "-t", "refunds", "--offset", "earliest", "--count", "1")

    return Night("client_denied", "denied access to topic refunds",
                 "acl add User:invoices describe topic refunds", {"clients": "refunder"}, grant,
                 wrong=("write topic refunds", "read topic refunds"), end_s=60)


@night(auth=True)
def throttled_client(stage):
    stage.lnc("topic", "create", "imports")
    stage.lnc("quota", "set", "client:importer", "--ingest", "20KiB")
    stage.keep_writing("imports", "importer", padding=5000, batch_size=20_000)
    return Night("client_throttled", "importer is throttled", "quota set",
                 {"topics": "imports", "clients": "importer"}, stage.paste, wrong=("Check the CPU",))


@night()
def large_records(stage):
    stage.lnc("topic", "create", "photos", "--setting", "max.message.bytes=1000")
    stage.keep_writing("photos", "uploader", padding=2000)
    return Night("record_too_large", "too large for topic photos", "topic set photos",
                 {"topics": "photos", "clients": "uploader"},
                 helped=lambda: stage.lnc("consume", "-t", "photos", "--count", "1").out)


@night()
def missing_topic(stage):
    stage.keep_reading("returns", "retruns")
    return Night("topic_missing", "retruns, which does not exist", "topic create retruns",
                 {"clients": "returns-1"}, stage.paste)


@night()
def failing_tee(stage):
    """The tee's target is a port that the test holds without listening."""
    closed = stage.enter_context(socket.socket())
    closed.bind(("127.0.0.1", 0))
    stage.lnc("topic", "create", "orders")
    stage.write("orders", [order(0)])
    stage.lnc("tee", "create", "orders", "--to", "tcp://%s:%d" % closed.getsockname())
    stage.keep_writing("orders")
    return Night("tee_waits", "cannot copy orders", "tee list", {"topics": "orders"})


def absent_group(stage, max_age):
    """The group `billing` reads ten records of `orders`, and stays away while producers continue."""
    stage.lnc("topic", "create", "orders", "--max-age", max_age)
    stage.keep_writing("orders")
    stage.lnc("consume", "-t", "orders", "--group", "billing", "--offset", "earliest", "--commit",
              "--count", "10")
    return {"topics": "orders", "groups": "billing"}


@night()
def retention_draws_near(stage):
    return Night("group_near_retention", "retention deletes unread records of orders/0",
                 "--keep-for billing", absent_group(stage, "4m"), stage.paste, notice_s=230)


@night(more="[retention]\ngrace_s = 0\n")
def retention_overtakes(stage):
    """Nothing brings the records back, so the operator acknowledges their loss."""
    def acknowledge(_):
        (problem,) = [each for each in stage.api.get("now")["problems"]
                      if each["kind"] == "group_missed_records"]
        stage.lnc("cluster", "acknowledge", problem["id"], "--for", "1h")

    return Night("group_missed_records", "It has missed", "group describe billing",
                 absent_group(stage, "5s"), acknowledge, stays=True, notice_s=180)


@night()
def wrong_advertised_address(stage):
    """Node 3 advertises a port that the test holds without listening."""
    closed = stage.enter_context(socket.socket())
    closed.bind(("127.0.0.1", 0))
    node, wrong = stage.cluster[3], f"127.0.0.1:{closed.getsockname()[1]}"
    right = node.env
    node.env = right | {"LANCE_NETWORK_ADVERTISED": wrong}
    node.restart()
    stage.cluster.wait_whole()
    stage.lnc("topic", "create", "orders", "--partitions", "6")
    stage.keep_writing("orders")

    def correct(_):
        node.env = right
        node.restart()
        for partition in range(6):
            stage.write("orders", [order(0)], partition)

    return Night("node_unreached", f"advertised address is {wrong}", "lance doctor", {}, correct,
                 notice_s=120)


def repeat_until_named(stage, kind, disturb):
    """Disturbs node 3 until the console has the problem, which ends after ten calm minutes."""
    for _ in range(8):
        disturb(stage.cluster[3])
        with contextlib.suppress(Timeout):
            wait_for(lambda: any(each["kind"] == kind for each in stage.api.get("now")["problems"]),
                     seconds=15, every=1)
            return
    raise AssertionError(f"{kind} is not named: {stage.api.get('now')}")


@night()
def crashing_node(stage):
    repeat_until_named(stage, "node_restarts", lambda node: node.crash())
    return Night("node_restarts", "crashes again and again", "journalctl -u lance", {},
                 lambda _: None, end_s=720)


@night()
def freezing_node(stage):
    def freeze(node):
        harness.freeze(node.process)
        time.sleep(5)
        node.process.send_signal(signal.SIGCONT)

    repeat_until_named(stage, "node_freezes", freeze)
    return Night("node_freezes", "freezes again and again", "lance doctor", {},
                 lambda _: None, end_s=720)


@night()
def node_down(stage):
    """The incident needs three nodes."""
    hits = shop(stage)
    stage.cluster.kill([2])
    return Night("node_offline", "Node 2 is offline", "systemctl start lance", hits,
                 lambda _: stage.cluster.start([2]))


@night()
def lost_majority(stage):
    """The incident needs three nodes."""
    stage.cluster.kill([2, 3])
    return Night("no_majority", "no majority without nodes 2 and 3", "systemctl start lance", {},
                 lambda _: stage.cluster.start([2, 3]))
