"""The installation that the soak runs: its topics, users and clients, at any scale.

Each application has a SCRAM user, two topics, a producer and a consumer group. At scale 1 there are
100 of them, with 2,000 partitions and 300 clients.
"""

import dataclasses

APPLICATIONS = 100
RECORDS_PER_SECOND = 500
PARTITIONS = ((2, 18), (10, 10), (4, 16), (8, 12))  # The two topics of an application have 20.
PASSWORD = "the password of {}"
SESSION_SECONDS = 10
FETCH_WAIT_MS = 2000
REST_SECONDS = 3  # A consumer with assign() ends, and starts again after this time.
BACKLOG_BYTES = 8 << 20
BACKLOG_RECORD_BYTES = 4096
# The library and the way of reading of ten applications in a row.
CONSUMERS = (("librdkafka", "consumer"), ("aiokafka", "classic"), ("librdkafka", "assign"),
             ("kafka-python", "classic"), ("librdkafka", "cooperative-sticky"),
             ("librdkafka", "consumer"), ("librdkafka", "range"), ("librdkafka", "assign"),
             ("aiokafka", "classic"), ("librdkafka", "consumer"))
PRODUCERS = ("librdkafka", "librdkafka", "aiokafka", "librdkafka", "kafka-python")
CODECS = ("none", "lz4", "zstd", "gzip")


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


@dataclasses.dataclass
class Application:
    user: str
    topics: dict[str, int]
    group: str
    backlog: bool


class Plan:
    def __init__(self, scale, rate=None):
        count = max(len(CONSUMERS), round(APPLICATIONS * scale))
        rate = rate / count if rate else RECORDS_PER_SECOND / APPLICATIONS
        self.applications, self.clients = [], []
        self.vanishing = []  # These members run in a process of their own, which is stopped.
        for number in range(count):
            user = f"app{number}"
            topics = {f"{user}.{word}": partitions for word, partitions in
                      zip(("orders", "events"), PARTITIONS[number % len(PARTITIONS)], strict=True)}
            group = f"{user}.readers"
            library, how = CONSUMERS[number % len(CONSUMERS)]
            if library == "kafka-python" and count == len(CONSUMERS):
                library = "aiokafka"  # README.md says why the smallest scale leaves it out.
            self.applications.append(Application(user, topics, group, backlog=number % 3 == 0))
            self.clients.append(Client(f"{user}.producer", PRODUCERS[number % len(PRODUCERS)],
                                       "produce", user, topics, how=CODECS[number % len(CODECS)],
                                       rate=rate))
            members = [Client(f"{user}.consumer{each}", library, "consume", user, topics, group, how)
                       for each in range(1 if how == "assign" else 2)]
            if number % 50 in (4, 5):
                self.vanishing.append(members.pop())
            self.clients += members
            if number % 10 == 0:
                self.clients.append(Client(f"exporter{number}", "librdkafka", "poll", "monitor", {}))
                self.clients.append(Client(f"{user}.deaf", "socket", "never_read", "deaf", topics))

    @property
    def topics(self):
        return {name: count for each in self.applications for name, count in each.topics.items()}
