"""A mirror copies trimmed, transactional and compacted topics of Apache Kafka in all codecs, while
nodes on both sides are killed. Each batch must equal the source's, except for its leader epoch."""

import functools
import random
import time
import types

from tests.kafka import mirror_kafka, tools, topic_requests
from tests.kafka.mirror_sites import HANG_SECONDS, Endpoint, Site, require_same
from tests.system.lib import harness, keyed_topic
from tests.system.lib.waiting import wait_for

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")  # The order is that of their numbers.
PARTITIONS, KEYS, DAY_MS = 2, 200, 86_400_000
COMPACTED = {"cleanup.policy": "compact", "segment.ms": "500", "delete.retention.ms": "3000",
             "min.cleanable.dirty.ratio": "0"}
# A `table` is compacted before the copy and then stands still, so its batches can be compared.
# A `live` topic is compacted on both sides meanwhile, so only its newest values can.
KINDS = {"trimmed": {}, "transactions": {}, "table": COMPACTED,
         "live": COMPACTED | {"delete.retention.ms": str(DAY_MS)}}


@functools.cache
def librdkafka() -> types.ModuleType:
    tools.use_python_clients()
    import confluent_kafka

    return confluent_kafka


def committed(side: Endpoint, topic: str, partition: int) -> list[tuple]:
    """Returns offset, key and value of each committed record. librdkafka knows all codecs."""
    library = librdkafka()
    consumer = library.Consumer({
        "bootstrap.servers": side.servers, "group.id": "unused", "enable.auto.commit": False,
        "enable.partition.eof": True, "check.crcs": True, "fetch.wait.max.ms": 20, "log_level": 0})
    consumer.assign([library.TopicPartition(topic, partition, library.OFFSET_BEGINNING)])
    found = []
    try:
        while (record := consumer.poll(HANG_SECONDS)) is not None and not record.error():
            found.append((record.offset(), record.key(), record.value()))
        assert record is not None and record.error().code() == library.KafkaError._PARTITION_EOF, (
            f"{topic}/{partition} is not read to its end: {record and record.error()}")
        return found
    finally:
        consumer.close()


class Trial:
    def __init__(self, kafka: mirror_kafka.Kafka, site: Site) -> None:
        self.kafka, self.site = kafka, site
        self.random = random.Random(harness.seed())
        self.serial = 0

    def write(self, kind: str, codec: str, commits: tuple[bool, ...] = (True, False, True)) -> None:
        """The first producer of a new Kafka has the id 0."""
        topic, transactional = f"{kind}-{codec}", kind != "trimmed"
        failures = []
        producer = librdkafka().Producer(
            {"bootstrap.servers": self.kafka.servers, "enable.idempotence": True, "log_level": 0,
             "compression.type": codec, "batch.num.messages": 40, "linger.ms": 20} |
            ({"transactional.id": topic} if transactional else {}))
        if transactional:
            producer.init_transactions(HANG_SECONDS)
        for commit in commits:
            if transactional:
                producer.begin_transaction()
            for _ in range(300):
                self.serial += 1
                value = f"{self.serial} {self.random.randbytes(50).hex()}".ljust(300)
                is_tombstone = "cleanup.policy" in KINDS[kind] and self.random.random() < 0.1
                producer.produce(topic, None if is_tombstone else value,
                                 str(self.random.randrange(KEYS)), headers={"codec": codec},
                                 on_delivery=lambda error, _: error and failures.append(error))
            assert producer.flush(HANG_SECONDS) == 0 and not failures, f"{topic}: {failures[:3]}"
            if transactional:
                end = producer.commit_transaction if commit else producer.abort_transaction
                end(HANG_SECONDS)

    def compact_tables(self) -> None:
        """The cleaner removes early tombstones and markers, and marks later ones for removal."""
        topics = [f"table-{codec}" for codec in CODECS]
        for _ in range(4):
            for codec in CODECS:
                self.write("table", codec)
            time.sleep(2)
        for topic in topics:
            wait_for(lambda topic=topic: committed(self.kafka, topic, 0)[0][0] > 0,
                     what=f"Kafka has compacted {topic}", seconds=HANG_SECONDS, every=0.2)
            for name in ("min.compaction.lag.ms", "delete.retention.ms"):
                assert topic_requests.alter_setting(self.kafka.brokers[0].direct, topic, name,
                                                    str(DAY_MS)) == 0
        self.kafka.crash()  # No pass of the cleaner is under way afterwards.

    def write_round(self) -> None:
        for codec in CODECS:
            for kind in ("trimmed", "transactions", "live"):
                self.write(kind, codec)

    def trim(self) -> None:
        for codec in CODECS:
            for partition in range(PARTITIONS):
                end = self.kafka.end(topic := f"trimmed-{codec}", partition)
                self.kafka.trim(topic, end // 3 + self.random.randint(1, 39), partition)

    def copy_under_kills(self) -> None:
        """The rate keeps a backlog, so each kill meets a copy that is under way."""
        self.site.follow("old", self.kafka, ",".join(f"{kind}-*" for kind in KINDS),
                         "--rate", "100KiB")
        for number in self.site.lance.numbers:
            self.write_round()
            self.site.cluster.kill([number])
            self.write_round()
            self.site.cluster.start([number])
            self.kafka.crash()
        self.site.cluster.restart()
        self.site.cluster.wait_healthy()
        self.site.lnc("mirror", "set", "old", "--rate", "0")
        self.site.wait_copied("old")
        self.trim()
        self.site.wait_copied("old")

    def compare(self, kind: str, codec: str) -> int:
        topic, batches = f"{kind}-{codec}", 0
        assert self.site.describe(topic)[1] == self.kafka.describe(topic)[1], f"the id of {topic}"
        for partition in range(PARTITIONS):
            theirs, ours = (committed(side, topic, partition) for side in (self.kafka, self.site))
            if kind == "live":
                theirs, ours = keyed_topic.table_of(theirs), keyed_topic.table_of(ours)
            else:
                batches += require_same(self.kafka, self.site, topic, partition)
                used = {batch[18] & 7 for batch in self.site.batches(topic, partition).values()}
                assert CODECS.index(codec) in used, f"{topic} has only the codecs {used}"
            assert theirs and theirs == ours, f"readers of {topic}/{partition} get other records"
        return batches

    def run(self) -> str:
        for kind, settings in KINDS.items():
            for codec in CODECS:
                self.kafka.create(f"{kind}-{codec}", PARTITIONS, settings)
        self.write("transactions", "none")
        self.compact_tables()
        self.write_round()
        self.trim()
        self.copy_under_kills()
        self.site.operate("cutover", "old", *(f"{kind}-*" for kind in KINDS))
        batches = sum(self.compare(kind, codec) for kind in KINDS for codec in CODECS)
        self.way_back()
        return f"{batches} batches are equal"

    def way_back(self) -> None:
        plain, renumbered = "trimmed-none", "transactions-none"
        self.site.write(plain, [b"a", b"b"])
        self.site.operate("return", "old", plain)
        require_same(self.kafka, self.site, plain)
        job = self.site.producer("local job")
        for value, commit in ((b"aborted", False), (b"committed", True)):
            assert (job.send(renumbered, [value]), job.end(commit)) == (0, 0)
        self.site.wait_stable(renumbered)
        values = self.site.values(renumbered)
        self.site.operate("return", "old", renumbered, "--renumber")
        self.site.wait_copied("old")
        assert self.kafka.values(renumbered) == values, "Kafka has other records after the return"
        require_same(self.kafka, self.site, renumbered)


def run(kafka: mirror_kafka.Kafka, site: Site) -> str:
    return Trial(kafka, site).run()
