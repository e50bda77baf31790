"""Kafka's clients that work while a test does something else to a cluster, such as an upgrade: an
idempotent producer, and a consumer group of each protocol. Data at rest is stored first."""

import types

from tests.kafka import faults_test, judge, stored_data, tools
from tests.system.lib.waiting import wait_for

TOPICS = (faults_test.TOPIC, *stored_data.TOPICS)
GROUPS = {"workers": "cooperative-sticky", "newer workers": "consumer"}


class AttachedClients:
    def __init__(self, servers):
        tools.use_python_clients()
        from confluent_kafka.admin import AdminClient, NewTopic

        self.servers = servers
        stored_data.fill(servers)
        self.at_rest = stored_data.seen(servers)
        admin = AdminClient({"bootstrap.servers": servers})
        stored_data.done(admin.create_topics([NewTopic(faults_test.TOPIC, faults_test.PARTITIONS)]))
        self.writer = faults_test.Writer(servers, "producer", "lz4")
        self.writer.start()
        broker = types.SimpleNamespace(servers=servers)
        self.members = [faults_test.Member(broker, strategy, number, group)
                        for number, (group, strategy) in enumerate(GROUPS.items())]

    def kill(self):
        self.writer.stopping.set()
        for member in self.members:
            member.process.kill()

    def check_data_at_rest(self):
        now = stored_data.seen(self.servers)
        assert now == self.at_rest, f"{now}was:\n{self.at_rest}"

    def finish(self):
        """Checks that each acknowledged record is stored once, and that both groups have read it."""
        assert self.writer.finish() == 0 and not self.writer.failures, self.writer.failures
        rows = stored_data.records(self.servers, faults_test.TOPIC, faults_test.PARTITIONS)
        log = {number: [row[4].decode() for row in rows if row[0] == number]
               for number in range(faults_test.PARTITIONS)}
        judge.check_log(log, self.writer.name, self.writer.sent, self.writer.acked)
        stored = {row[:2] for row in rows}
        for member in self.members:
            def unread(member=member):
                return stored - {(partition, offset) for each in list(member.events)
                                 if each["event"] == "read" for partition, offset, _ in each["what"]}

            wait_for(lambda: len(unread()), equals=0, every=0.5,
                     what=f"{member.name} has read all {len(stored)} records")
            assert member.end(kill=False) == 0
        self.check_data_at_rest()
        return len(stored)
