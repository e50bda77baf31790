"""The installation that the soak runs: its topics, users and clients, at any scale.

Each application has a SCRAM user, two topics, a producer and a consumer group. At scale 1 there are
100 of them, with 2,000 partitions and 300 clients.
"""

import dataclasses

from tests.kafka import copy_job

APPLICATIONS = 100
RECORDS_PER_SECOND = 500
# A record costs clients in Python several times the CPU time that it costs franz-go. So their
# applications write at most so many records a second, and those with franz-go write the rest.
PYTHON_RECORDS_PER_SECOND = 10
PARTITIONS = ((2, 18), (10, 10), (4, 16), (8, 12))  # The two topics of an application have 20.
PASSWORD = "the password of {}"
# The clients of these users that use librdkafka log in with a certificate, which has only a subject.
CERTIFICATE_USERS = ("app0", "app6")
SUBJECT = "/O=Soak Test/CN={}"
PRINCIPAL_RULES = "RULE:^CN=(.*),O=Soak Test$/$1/"
RECORD_BYTES = 300
START_SECONDS = 0.1  # A worker waits so long between the starts of two clients.
SESSION_SECONDS = 10
FETCH_WAIT_MS = 2000
LIFE_SECONDS = 12  # A consumer with assign() starts so often that some meet a node that starts.
REST_SECONDS = 3  # A consumer with assign() starts again after this time.
POLL_SECONDS = 5
ANSWER_SECONDS = 5  # A poller or a consumer with assign() gives up a request after this time.
BACKLOG_BYTES = 8 << 20
BACKLOG_RECORD_BYTES = 4096
# These are the library and the way of reading of ten applications in a row. Only the first ten of
# each fifty use these libraries. The others use franz-go, which leaves a small machine's CPUs to
# the nodes.
CONSUMERS = (("librdkafka", "consumer"), ("aiokafka", "range"), ("librdkafka", "assign"),
             ("kafka-python", "range"), ("librdkafka", "cooperative-sticky"),
             ("librdkafka", "consumer"), ("librdkafka", "range"), ("franz-go", "assign"),
             ("franz-go", "cooperative-sticky"), ("franz-go", "consumer"))
PRODUCERS = ("librdkafka", "franz-go", "aiokafka", "librdkafka", "kafka-python")
CODECS = ("none", "lz4", "zstd", "gzip")
# The clients in Python of these applications log in with OAUTHBEARER instead of SCRAM. Each of
# their libraries has a producer and a consumer among them.
OAUTH_USERS = ("app1", "app2", "app3", "app4")
# One copy job with transactions runs for each library, at every scale.
COPY_USER = "copier"
COPY_JOBS = {library: f"{COPY_USER}.{library}" for library in copy_job.PROGRAMS}
TRANSACTION_SECONDS = 15  # The broker aborts a transaction after this time.
TRANSACTION_OPEN_MS = 300
TABLES = 5  # By default each of these compacted topics has a partition for each application.
TABLE_BATCHES_PER_SECOND = 25  # The batches go to all compacted partitions in turn.
TABLE_BATCHES_PER_PASS = 4  # A partition gets so many batches within max.compaction.lag.ms.
# Each tiered partition ends a segment in this time. At a larger scale the time is longer, so that the
# store, which shares the CPUs, gets at most so many objects.
LOCAL_RETENTION_SECONDS, OBJECTS_PER_SECOND = 10, 3


@dataclasses.dataclass
class Client:
    name: str
    library: str
    role: str  # It is produce, consume, poll or never_read.
    user: str
    topics: dict[str, int]  # These are the numbers of partitions by topic.
    group: str = ""
    how: str = ""  # A producer has a codec here, and a consumer its way of reading.
    rate: float = 0.0
    password: str = ""
    rack: str = ""  # A consumer with a rack reads from the replicas there.

    def __post_init__(self):
        self.password = PASSWORD.format(self.user)

    def __str__(self):
        details = [self.library, self.how, self.group and f"group {self.group}", self.rack]
        return f"{self.name} ({', '.join(filter(None, details))})"

    @property
    def process(self):
        """Clients with the same value share a process. Those that give up after ANSWER_SECONDS have
        their own: each step of a login would otherwise wait behind two hundred busy clients.
        So do the producers of franz-go: most clients use it, and need more than one CPU share."""
        if self.library != "franz-go":
            return self.library, ""
        return self.library, "poll" if self.how == "assign" else self.role


@dataclasses.dataclass
class Application:
    user: str
    topics: dict[str, int]
    group: str
    backlog: bool


def uses_python(application):
    return application % 50 < len(CONSUMERS)


def divide_rate(total, count):
    """Returns the records a second of each of `count` applications."""
    in_python = sum(map(uses_python, range(count)))
    if in_python == count:
        return [total / count] * count
    low = min(total / count, PYTHON_RECORDS_PER_SECOND)
    high = (total - low * in_python) / (count - in_python)
    return [low if uses_python(number) else high for number in range(count)]


class Plan:
    def __init__(self, scale, rate=None, compacted=None):
        count = max(len(CONSUMERS), round(APPLICATIONS * scale))
        rates = divide_rate(rate or RECORDS_PER_SECOND * count / APPLICATIONS, count)
        table_partitions = count if compacted is None else max(1, compacted // TABLES)
        self.tables = {f"table{number}": table_partitions for number in range(TABLES)}
        self.table_batches_per_second = TABLE_BATCHES_PER_SECOND * table_partitions / count
        lag_ms = 1000 * TABLE_BATCHES_PER_PASS * TABLES * count // TABLE_BATCHES_PER_SECOND
        self.table_settings = {"cleanup.policy": "compact", "max.compaction.lag.ms": str(lag_ms),
                               "delete.retention.ms": "30000"}
        self.applications, self.clients = [], []
        self.vanishing = []  # These members run in a process of their own, which is stopped.
        for number in range(count):
            user = f"app{number}"
            topics = {f"{user}.{word}": partitions for word, partitions in
                      zip(("orders", "events"), PARTITIONS[number % len(PARTITIONS)], strict=True)}
            group = f"{user}.readers"
            library, how = CONSUMERS[number % len(CONSUMERS)]
            writer = PRODUCERS[number % len(PRODUCERS)]
            if not uses_python(number):
                library = writer = "franz-go"
            self.applications.append(Application(user, topics, group, backlog=number % 3 == 0))
            self.clients.append(Client(f"{user}.producer", writer, "produce", user, topics,
                                       how=CODECS[number % len(CODECS)], rate=rates[number]))
            # Three does not divide the number of kinds, so each kind reads with and without a rack.
            rack = f"rack-{1 + number // 3 % 3}" if number % 3 == 1 else ""
            members = [Client(f"{user}.consumer{each}", library, "consume", user, topics, group, how,
                              rack=rack)
                       for each in range(1 if how == "assign" else 3 if number % 10 == 9 else 2)]
            if number % 50 in (4, 5):
                self.vanishing.append(members.pop())
            self.clients += members
            if number % 20 == 0:
                self.clients.append(Client(f"exporter{number}", "franz-go", "poll", "monitor", {}))
                self.clients.append(Client(f"{user}.deaf", "socket", "never_read", "deaf", topics))

    @property
    def topics(self):
        return {name: count for each in self.applications for name, count in each.topics.items()}

    @property
    def tiered(self):
        """Returns the topics with a backlog, and the outputs of the copy jobs."""
        return dict(next(iter(each.topics.items())) for each in self.applications if each.backlog) | {
            topic: copy_job.PARTITIONS for name in COPY_JOBS.values()
            for topic in copy_job.topics_of(name)[1:]}

    @property
    def tiered_settings(self):
        seconds = max(LOCAL_RETENTION_SECONDS, sum(self.tiered.values()) // OBJECTS_PER_SECOND)
        return {"remote.storage.enable": "true", "local.retention.ms": str(1000 * seconds)}

    @property
    def all_topics(self):
        """Returns the topics of the applications and of the copy jobs, and the compacted ones."""
        return self.topics | self.tables | {topic: copy_job.PARTITIONS for name in COPY_JOBS.values()
                                            for topic in copy_job.topics_of(name)}
