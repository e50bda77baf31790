"""Debezium streams the changes of a PostgreSQL table into topics that Kafka Connect creates."""

import json
import os
import typing

from tests.kafka import brokers, frameworks_postgres
from tests.kafka.frameworks_base import answer, jars
from tests.kafka.frameworks_worker import Worker
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

DEBEZIUM = "3.8.0.Final"
CHANGES = "shop.public.orders"
HEARTBEATS = "__debezium-heartbeat.shop"
ROWS = 10  # Each turn inserts this many rows, updates them, and deletes the first one.
# The guide of Debezium to automatic topic creation has these settings.
TOPIC_SETTINGS = {"cleanup.policy": "compact", "compression.type": "lz4"}

# A change consists of Debezium's operation, the row's id and the row's new state.
Change = tuple[str, int, str | None]
SNAPSHOT: Change = ("r", 0, "old")


def rows_of(turn: int) -> range:
    return range(turn * ROWS, (turn + 1) * ROWS)


def changes_of(turn: int) -> set[Change]:
    rows = rows_of(turn)
    return {*(("c", row, "new") for row in rows), *(("u", row, "paid") for row in rows),
            ("d", rows[0], None), ("tombstone", rows[0], None)}


def change_in(record: dict[str, typing.Any]) -> Change:
    row = json.loads(record["key"])["id"]
    if not record.get("value"):
        return "tombstone", row, None
    event = json.loads(record["value"])
    return event["op"], row, event["after"] and event["after"]["state"]


class Debezium(Worker):
    """Every change must arrive at least once, and heartbeats must continue in every turn."""

    def __init__(self, broker: brokers.Lance) -> None:
        super().__init__(broker)
        self.database = frameworks_postgres.Postgres()

    def close(self) -> None:
        self.database.stop()

    def begin(self) -> None:
        if self.process is None:
            # The worker loads each folder below plugin.path as one plugin.
            os.mkdir(self.path("plugins"))
            os.symlink(jars("debezium", f"io.debezium:debezium-connector-postgres:{DEBEZIUM}"),
                       self.path("plugins/debezium"))
            self.database.start()
            self.database.execute("CREATE TABLE orders (id integer PRIMARY KEY, state text)",
                                  "INSERT INTO orders VALUES (0, 'old')")
        self.start_worker(f"plugin.path={self.path('plugins')}",
                          "key.converter=org.apache.kafka.connect.json.JsonConverter",
                          "value.converter=org.apache.kafka.connect.json.JsonConverter",
                          "key.converter.schemas.enable=false",
                          "value.converter.schemas.enable=false")

    def add_source(self) -> None:
        self.add_connector("shop", {
            "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
            "plugin.name": "pgoutput",
            "database.hostname": "127.0.0.1",
            "database.port": str(self.database.port),
            "database.user": frameworks_postgres.USER,
            "database.password": self.database.password,
            "database.dbname": frameworks_postgres.DATABASE,
            "table.include.list": "public.orders",
            "topic.prefix": "shop",
            "heartbeat.interval.ms": "1000",
            "topic.creation.default.replication.factor": str(self.broker.replicas),
            "topic.creation.default.partitions": "3",
            **{f"topic.creation.default.{name}": value for name, value in TOPIC_SETTINGS.items()}})

    def records(self, topic: str) -> list[dict[str, typing.Any]]:
        """Returns no records while the topic is missing or unavailable. A failed task fails the
        run at once, because Connect does not restart it."""
        for task in (answer(f"{self.url}/shop/status") or {}).get("tasks", []):
            assert task["state"] != "FAILED", f"Debezium's task failed: {task.get('trace')}"
        outcome = harness.lnc("--json", "consume", "-t", topic, server=self.broker.cluster.servers)
        return list(outcome.json_lines()) if outcome.code == 0 else []

    def changes(self) -> set[Change]:
        return {change_in(record) for record in self.records(CHANGES)}

    def work(self, turn: int) -> None:
        if turn == 1:
            self.add_source()
            # Debezium reports single changes only after its snapshot of the table.
            wait_for(lambda: SNAPSHOT in self.changes(), what="the snapshot arrives",
                     **self.wait_options)
        wait_for(lambda: self.records(HEARTBEATS), what="the heartbeat topic has records",
                 **self.wait_options)
        heartbeats = len(self.records(HEARTBEATS))
        first, *_, last = rows_of(turn)
        self.database.execute(
            f"INSERT INTO orders SELECT generate_series({first}, {last}), 'new'",
            f"UPDATE orders SET state = 'paid' WHERE id >= {first}",
            f"DELETE FROM orders WHERE id = {first}")
        wanted = {SNAPSHOT}.union(*(changes_of(each) for each in range(1, turn + 1)))
        wait_for(lambda: self.changes() >= wanted, what=f"the changes of {turn} turns arrive",
                 **self.wait_options)
        wait_for(lambda: len(self.records(HEARTBEATS)) > heartbeats, what="a new heartbeat arrives",
                 **self.wait_options)
        for topic in (CHANGES, HEARTBEATS):
            settings = self.topic_settings(topic)
            assert TOPIC_SETTINGS.items() <= settings.items(), f"{topic} has {settings}"
