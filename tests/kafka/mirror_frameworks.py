"""Flink and Kafka Streams count on Kafka, and continue on LANCE. All counts must be exact."""

import glob
import os
import pathlib
import re
import shutil
import threading

import mirror_kafka
import tools
from frameworks_exactly_once import PARTITIONS, ExactlyOnce, ExactStreams, Flink
from mirror_sites import HANG_SECONDS, Site, until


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
        until("the cut-over succeeds", lambda: self.site.lnc(*words, code=None).code == 0,
              lambda: self.site.status("old"))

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

    def judge(self) -> None:
        """Flink only logs a repeated commit that fails, and continues."""
        super().judge()
        log = pathlib.Path(self.path("log")).read_text(encoding="utf-8", errors="replace")
        failed = re.findall(r".*(?:Unable to commit|encountered error).*", log)
        assert not failed, f"commits have failed: {failed[:3]}"


def flink(kafka: mirror_kafka.Kafka, site: Site) -> str:
    MovingFlink(kafka, site).run()
    return "all counts are exact"


def streams(kafka: mirror_kafka.Kafka, site: Site) -> str:
    MovingStreams(kafka, site).run()
    return "all counts are exact"
