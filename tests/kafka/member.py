"""A member of a consumer group that tells on stdout what it owns, reads and commits, one line of
JSON for each event, with the time of the machine's monotonic clock. SIGTERM ends it in order.

    member.py SERVERS TOPIC GROUP STRATEGY SESSION_MS

STRATEGY is one of Kafka's classic protocol, or `consumer`: then the broker assigns the partitions,
and ends silent sessions after its own time.

started   SIGTERM ends it in order from now on
owns      partitions that it was given
released  partitions that it gives up, after it has committed them
lost      partitions that the group has taken from it
read      [partition, offset, value] of each record
committed {partition: offset} that the broker has confirmed
closing   it has stopped reading, and calls close()

The debug log of librdkafka goes to stderr. SIGUSR1 writes the Python stack there.
"""

import faulthandler
import json
import signal
import sys
import time

from confluent_kafka import Consumer, KafkaException, TopicPartition

from tests.kafka import tools

HEARTBEATS = 6  # within a session
POLL_SECONDS = 0.2
DEBUG = "cgrp,consumer,broker,topic,metadata"


class Member:
    def __init__(self, servers, topic, group, strategy, session_ms):
        self.topic = topic
        self.positions = {}  # of what was read and is not committed
        self.ending = False
        protocol = {"group.protocol": "consumer"} if strategy == "consumer" else {
            "partition.assignment.strategy": strategy, "session.timeout.ms": int(session_ms),
            "heartbeat.interval.ms": int(session_ms) // HEARTBEATS}
        self.consumer = Consumer({
            "bootstrap.servers": servers, "group.id": group, "auto.offset.reset": "earliest",
            "enable.auto.commit": False, "debug": DEBUG} | protocol | tools.KEEP_BROKERS)
        self.consumer.subscribe([topic], on_assign=self.on_assign, on_revoke=self.on_revoke,
                                on_lost=self.on_lost)

    def tell(self, event, what):
        print(json.dumps({"at": time.monotonic(), "event": event, "what": what}), flush=True)

    def on_assign(self, _, partitions):
        self.tell("owns", [each.partition for each in partitions])

    def on_revoke(self, _, partitions):
        self.commit()
        self.tell("released", [each.partition for each in partitions])

    def on_lost(self, _, partitions):
        self.positions = {}
        self.tell("lost", [each.partition for each in partitions])

    def commit(self):
        """What fails is read again, by this member or the next owner."""
        if not self.positions:
            return
        try:
            told = self.consumer.commit(
                offsets=[TopicPartition(self.topic, number, offset)
                         for number, offset in self.positions.items()], asynchronous=False)
        except KafkaException as error:
            self.tell("not_committed", str(error))
        else:
            self.tell("committed", {each.partition: each.offset for each in told if not each.error})
        self.positions = {}

    def run(self):
        while not self.ending:
            read = []
            for each in self.consumer.consume(1000, POLL_SECONDS):
                if each.error():
                    self.tell("error", str(each.error()))
                    continue
                read.append([each.partition(), each.offset(), each.value().decode()])
                self.positions[each.partition()] = each.offset() + 1
            if read:
                self.tell("read", read)
            self.commit()
        self.tell("closing", None)
        self.consumer.close()  # on_revoke commits the rest


def main():
    faulthandler.register(signal.SIGUSR1)
    member = Member(*sys.argv[1:])

    def end(*_):
        member.ending = True

    signal.signal(signal.SIGTERM, end)
    member.tell("started", None)
    member.run()


if __name__ == "__main__":
    main()
