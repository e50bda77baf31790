"""Checks the order and the outliers of lists, the figures of partitions and nodes, and sending.

    figures_test.py <bindir> [TestClass[.test_name] ...]"""

from tests.console.api import Api, Refused
from tests.console.records_test import Tools
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for


def column(rows, name):
    return [each.get(name) for each in rows]


class Lists(Tools, harness.SharedBroker):
    def test_a_hot_partition_on_a_later_page_is_found(self):
        self.lnc("topic", "create", "wide", "--partitions", 12)
        self.write("wide", range(300), "--partition", 9)
        self.write("wide", range(3), "--partition", 1)
        first = self.api.get("topic", name="wide", limit=5)
        self.assertEqual(column(first["partitions"], "partition"), [0, 1, 2, 3, 4])
        self.assertEqual(column(first["partitions"], "outlier_in"), [None] * 5)
        self.assertEqual(first["outliers"]["records"], 1)
        top = self.api.get("topic", name="wide", limit=3, sort="-records")["partitions"]
        self.assertEqual(column(top, "partition"), [9, 1, 0])
        self.assertIn("records", top[0]["outlier_in"])
        last = self.api.get("topic", name="wide", offset=10, sort="records")["partitions"]
        self.assertEqual(column(last, "partition"), [1, 9])

        self.lnc("group", "reset", "slow", "-t", "wide", "--to", "earliest", "--create")
        self.assertEqual(self.api.get("group", name="slow", limit=2)["outliers"]["lag_records"], 1)
        rows = self.api.get("group", name="slow", limit=2, sort="-lag_records")["partitions"]
        self.assertEqual(column(rows, "lag_records"), [300, 3])
        self.assertIn("lag_records", rows[0]["outlier_in"])

    def test_topics_are_sorted_before_they_are_paged(self):
        for name, records in (("size-a", 2), ("size-b", 1), ("size-c", 3)):
            self.write(name, range(records), "--create")
        for sort, names in (("-records", ["size-c", "size-a"]), ("-name", ["size-c", "size-b"])):
            page = self.api.get("topics", q="size-", limit=2, sort=sort)
            self.assertEqual((column(page["topics"], "name"), page["total"]), (names, 3))
        for path in ("topics", "groups", "clients", "clients/refused", "nodes", "access/acls"):
            with self.subTest(path=path), self.assertRaisesRegex(Refused, "400.*'sort' must be"):
                self.api.get(path, sort="colour")

    def test_groups_are_sorted_before_they_are_paged(self):
        self.write("shared", range(5), "--create")
        for name, place in (("lag-a", "latest"), ("lag-b", "earliest")):
            self.lnc("group", "reset", name, "-t", "shared", "--to", place, "--create")
        wait_for(lambda: self.api.get("groups", q="lag-", limit=1, sort="-lag_records"),
                 lambda page: column(page["groups"], "lag_records") == [5])

    def test_only_the_written_partition_has_a_rate(self):
        self.lnc("topic", "create", "busy", "--partitions", 2)

        def has_rate(topic):
            self.write("busy", ["x"], "--partition", 1)
            return topic["partitions"][1].get("records_per_s", 0) > 0

        topic = wait_for(lambda: self.api.get("topic", name="busy"), has_rate, every=0.3)
        idle, _ = topic["partitions"]
        self.assertEqual((idle["records_per_s"], idle["bytes_per_s"]), (0, 0))

    def test_a_node_reports_its_process(self):
        [first] = self.api.get("nodes")["nodes"]
        self.assertGreater(first["resident_bytes"], 1 << 20)
        self.assertGreaterEqual(first["cpu_percent"], 0)
        wait_for(lambda: self.api.get("nodes")["nodes"][0],
                 lambda later: later["uptime_ms"] > first["uptime_ms"])


class Sending(Tools, harness.SharedBroker):
    def records(self, topic):
        return [(each["partition"], each["key"], each["value"], each["headers"])
                for each in self.scan(topic, "earliest")]

    def test_the_command_sends_what_the_click_sends(self):
        for name in ("clicked", "pasted"):
            self.lnc("topic", "create", name, "--partitions", 3)
        for record in ({"key": "-k", "value": "it's $HOME", "headers": ["a=b=c", "a="]},
                       {"key": "-k", "tombstone": True}):
            preview = self.api.post("topic/send", topic="pasted", dry_run=True, **record)
            self.paste(preview["command"])
            sent = self.api.post("topic/send", topic="clicked", **record)
            self.assertIn(f"partition {sent['partition']} ", preview["description"])
        self.assertEqual(sent["record"], 1)
        self.assertEqual(self.records("clicked"), self.records("pasted"))
        (_, key, value, headers), tombstone = self.records("clicked")
        self.assertEqual((key["text"], value["text"], len(headers)), ("-k", "it's $HOME", 2))
        self.assertIsNone(tombstone[2])

    def test_wrong_records_are_refused(self):
        self.lnc("topic", "create", "empty")
        for words, record in (("'value'", {}), ("'key'", {"tombstone": True}),
                              ("1 partition", {"value": "v", "partition": 1}),
                              ("NAME=VALUE", {"value": "v", "headers": ["a"]})):
            self.refused(400, words, "topic/send", topic="empty", **record)
        self.refused(404, "missing", "topic/send", topic="missing", value="v")
        self.assertEqual(self.records("empty"), [])

    def test_a_read_only_console_sends_nothing(self):
        node = self.enterContext(harness.Broker("[console]\nread_only = true\n"))
        self.refused(403, "read_only", "topic/send", Api(node), topic="any", value="v")


if __name__ == "__main__":
    harness.main()
