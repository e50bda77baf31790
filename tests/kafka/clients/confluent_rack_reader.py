"""Reads a topic from its beginning for racks.py. Each line has the partition, the offset, and the
microseconds since the time at the value's front.

    confluent_rack_reader.py SERVERS TOPIC PARTITIONS RACK
"""

import sys
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition


def main(servers: str, topic: str, partitions: str, rack: str) -> None:
    consumer = Consumer({"bootstrap.servers": servers, "client.rack": rack, "group.id": "unused",
                         "enable.auto.commit": False, "log_level": 3})
    consumer.assign([TopicPartition(topic, number, OFFSET_BEGINNING)
                     for number in range(int(partitions))])
    while True:
        record = consumer.poll(1.0)
        if record is not None and not record.error():
            delay = time.time_ns() // 1000 - int(record.value()[:16])
            print(record.partition(), record.offset(), delay, flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
