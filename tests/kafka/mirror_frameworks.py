"""Flink and Kafka Streams count on Kafka, and continue on LANCE. All counts must be exact."""

import contextlib
import glob
import os
import pathlib
import re
import shutil
import threading

from tests.kafka import mirror_kafka, tools
from tests.kafka.frameworks_exactly_once import PARTITIONS, ExactStreams, ExactlyOnce, Flink
from tests.kafka.mirror_sites import HANG_SECONDS, Site
from tests.kafka.raw_transactions import PRODUCER_FENCED, Producer
from tests.system.lib.waiting import wait_for

# With these settings Flink logs each transaction that it takes from a checkpoint.
FLINK_LOG = tools.LOG4J.replace("error", "warn", 1) + """logger.sink.level = info
logger.sink.name = org.apache.flink.connector.kafka.sink.internal.FlinkKafkaInternalProducer
"""
RESUMED = re.compile(r"resume transaction (\S+) with producerId (\d+) and epoch (\d+)")
FENCED = re.compile(r"Unable to commit .*transactionalId='([^']+)'.* is already fenced")


class Moving(ExactlyOnce):
    """`broker` is Kafka before the move, and LANCE after it."""

    def __init__(self, kafka: mirror_kafka.Kafka, site: Site) -> None:
        self.kafka, self.site = kafka, site
        super().__init__(kafka)

    def create_topic(self, topic: str) -> None:
        self.kafka.create(topic, PARTITIONS)

    def pause_input(self) -> None:
        self.close()
        assert self.producer.flush(HANG_SECONDS) == 0, "the input is not acknowledged"

    def leave_kafka(self) -> None:
        """The kill leaves open transactions, and input that is not processed yet."""
        self.kill()
        self.pause_input()

    def cut_over(self) -> None:
        """The command fails while Kafka has not aborted the transactions of the killed program."""
        words = ("mirror", "cutover", "old", "*", "--with-groups", "--yes", "--timeout", "60s")
        wait_for(lambda: self.site.lnc(*words, code=None).code, equals=0,
                 what="the cut-over succeeds", seconds=HANG_SECONDS, every=0.2,
                 show=lambda: self.site.status("old"))

    def work_through_faults(self) -> None:
        self.work(1)
        self.site.follow("old", self.kafka, "input,output,exact-*", "--groups", "*")
        self.work(2)
        self.leave_kafka()
        self.site.wait_copied("old")
        self.cut_over()
        self.kafka.brokers[0].kill()

        self.broker = self.site.lance
        self.producer = type(self.producer)({"bootstrap.servers": self.site.servers, "log_level": 0,
                                             "enable.idempotence": True} | tools.KEEP_BROKERS)
        self.ending.clear()
        self.feeder = threading.Thread(target=self.feed, daemon=True)
        self.begin()
        self.work(1)
        self.work(2)


class MovingStreams(Moving, ExactStreams):
    def leave_kafka(self) -> None:
        """Without its local state, Streams restores all counts from the mirrored changelog."""
        super().leave_kafka()
        shutil.rmtree(self.path("state"))


class MovingFlink(Moving, Flink):
    answers: dict[str, int]  # The judge stores LANCE's error code for each repeated commit.

    def start(self, words: list[str], **environment: str) -> None:
        """Each start has a new log, so the judge reads only what has happened on LANCE."""
        pathlib.Path(self.path("log")).unlink(missing_ok=True)
        settings = pathlib.Path(self.path("log4j2.properties"))
        settings.write_text(FLINK_LOG, encoding="ascii")
        super().start(words, LOG4J_CONFIGURATION_FILE=str(settings), **environment)

    def leave_kafka(self) -> None:
        """The job commits all its output before it is killed, as when it stops with a savepoint.
        The checkpoints behind the last one with transactions are removed, so the restored sink
        repeats commits."""
        self.pause_input()
        self.wait_for_output(self.fed)
        self.kill()
        checkpoints = sorted(glob.glob(self.path("checkpoints/*/chk-*/_metadata")),
                             key=os.path.getmtime)
        while checkpoints and not re.search(rb"flink-\d+-\d+",
                                            pathlib.Path(checkpoints[-1]).read_bytes()):
            os.remove(checkpoints.pop())
        assert checkpoints, "no checkpoint has a transaction"

    def answer_of_kafka(self, name: str, producer_id: int, epoch: int) -> int:
        """A restored sink commits in the older protocol, because it skips InitProducerId."""
        with contextlib.closing(Producer(self.kafka.servers, name, protocol=1,
                                         seconds=HANG_SECONDS)) as producer:
            producer.producer_id, producer.epoch = producer_id, epoch
            return producer.commit()

    def judge(self) -> None:
        """Kafka starts again, and gets the commits that the sink has repeated on LANCE. Kafka 3.9
        accepts them. Kafka 4 has raised the epoch with the first commit, and answers
        PRODUCER_FENCED, which Flink only logs."""
        super().judge()
        self.kill()
        log = pathlib.Path(self.path("log")).read_text(encoding="utf-8", errors="replace")
        repeated = RESUMED.findall(log)
        assert repeated, f"the restored sink has repeated no commit:\n{self.log_tail()}"
        failures = re.findall(r".*(?:Unable to commit|encountered error).*", log)
        assert all(map(FENCED.search, failures)), f"commits have failed: {failures[:3]}"
        fenced = set(FENCED.findall(log))
        self.answers = {name: PRODUCER_FENCED if name in fenced else 0 for name, _, _ in repeated}
        assert fenced <= set(self.answers), f"new commits were fenced: {fenced}"
        self.kafka.brokers[0].start()
        expected = {name: self.answer_of_kafka(name, int(producer_id), int(epoch))
                    for name, producer_id, epoch in repeated}
        assert self.answers == expected, f"LANCE answers {self.answers}, and Kafka {expected}"


def flink(kafka: mirror_kafka.Kafka, site: Site) -> str:
    job = MovingFlink(kafka, site)
    job.run()
    return f"all counts are exact, and the repeated commits get Kafka's error codes: {job.answers}"


def streams(kafka: mirror_kafka.Kafka, site: Site) -> str:
    MovingStreams(kafka, site).run()
    return "all counts are exact"
