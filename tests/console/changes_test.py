"""Checks the console's changes: the preview, the change, and the command that stands beside it.

    changes_test.py <bindir> [TestClass[.test_name] ...]"""

import json
import pathlib
import subprocess

from tests.console.api import Api
from tests.console.records_test import Tools
from tests.kafka import raw
from tests.kafka.raw_line import Line, pack
from tests.system.lib import clusters, harness
from tests.system.lib.keyed_topic import KeyedTopic
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test


class Changes(Tools):
    def preview(self, path, **body):
        answer = self.api.post(path, dry_run=True, **body)
        self.assertFalse(answer["done"])
        return answer

    def policy(self, name):
        (topic,) = self.lnc("--json", "topic", "describe", "--", name).json_lines()
        topic["partitions"] = len(topic["partitions"])
        return {key: value for key, value in topic.items() if key not in ("id", "name", "created_at")}

    def group(self, name):
        return self.lnc("--json", "group", "describe", "--", name).json_lines()[0]

    def offsets(self, group):
        return [each["committed_record"] for each in self.group(group)["partitions"]]


class Topics(Changes, harness.SharedBroker):
    def test_the_command_does_what_the_click_does(self):
        for path, policy in (("topic/create", {"partitions": 2, "max_age": "36h", "durability": "written",
                                               "settings": {"max.message.bytes": 9000}}),
                             ("topic/set", {"partitions": "3", "max_age": 0, "max_bytes": "1 GiB", "compact": True,
                                            "settings": {"max.message.bytes": ""}})):
            self.assertTrue(self.api.post(path, name="clicked", **policy)["done"])
            self.paste(self.preview(path, name="-pasted", **policy)["command"])
            self.assertEqual(self.policy("clicked"), self.policy("-pasted"))
        self.api.post("topic/delete", name="clicked")
        self.paste(self.preview("topic/delete", name="-pasted")["command"])
        self.assertNotRegex(self.lnc("topic", "list").text, "clicked|pasted")

    def test_a_preview_names_losses_and_refusals_and_changes_nothing(self):
        self.lnc("topic", "create", "kept", "--partitions", 2)
        self.write("kept", ["12345"] * 100, "--partition", 0)
        before = self.policy("kept")
        warnings = self.preview("topic/set", name="kept", max_bytes=500, partitions=3)["warnings"]
        self.assertRegex(" ".join(warnings), "cannot be removed.*about 50 records")
        self.assertIn("100 records", self.preview("topic/delete", name="kept")["description"])
        self.assertIn("refusal", self.preview("topic/set", name="kept", partitions=1))
        self.assertIn("exists", self.preview("topic/create", name="kept")["refusal"])
        self.refused(409, "exists", "topic/create", name="kept")
        self.refused(400, "'dryrun' is unknown", "topic/delete", name="kept", dryrun=True)
        self.refused(400, "true or false", "topic/delete", name="kept", dry_run="yes")
        for words, change in (("'max_age'", {"max_age": "soon"}), ("nothing", {}), ("'x'", {"settings": {"x": 1}})):
            self.refused(400, words, "topic/set", name="kept", **change)
        self.assertEqual(self.policy("kept"), before)


class Groups(Changes, harness.SharedBroker):
    def test_a_reset_moves_only_the_named_partitions(self):
        group = "-it's $(a) group"
        self.lnc("topic", "create", "moved", "--partitions", 3)
        for partition in range(3):
            KeyedTopic(self.broker, "moved").write([(b"k", b"v")] * 10, partition, zipped=True)
        self.lnc("group", "reset", "-t", "moved", "--to", "record:4", "--create", "--", group)
        preview = self.preview("group/reset", group=group, topic="moved", partitions=[2, 0], shift=-3)
        self.assertEqual(preview["warnings"], ["The group reads 6 records again."])
        self.paste(preview["command"])
        self.assertEqual(self.offsets(group), [1, 4, 1])
        for change, offsets in (({"shift": 7}, [8, 10, 8]), ({"to": "record:2", "partitions": [1]}, [8, 2, 8]),
                                ({"shift": -2**63}, [0, 0, 0]), ({"shift": 2**63 - 1}, [10, 10, 10])):
            self.api.post("group/reset", group=group, topic="moved", **change)
            self.assertEqual(self.offsets(group), offsets)
        self.refused(400, "record:N", "group/reset", group=group, topic="moved", to=5)
        self.refused(404, "no partition 3", "group/reset", group=group, topic="moved", shift=1, partitions=[3])
        self.assertEqual(self.on_terminal("group", "reset", "-t", "moved", "--shift", "-1", "--", group)[0][:4],
                         ["moved/0:", "record:10", "->", "record:9"])
        self.assertEqual(self.on_terminal("group", "describe", "--", group)[-1][:5],
                         ["moved", "2", "record:9", "record:10", "1"])
        for words in ((), ("--shift", "1.5"), ("--shift", "1", "--to", "latest")):
            self.lnc("group", "reset", "g", "-t", "moved", *words, code=2)

    def stuck(self, name):
        """Lets a Kafka client commit the second of three records. Returns the members of a skip."""
        self.write(name, [json.dumps({"key": "k", "value": each, "record_time_ns": 10**9,
                                      "headers": [{"name": "h", "value": "1"}]}) for each in ("a", "bad", "c")],
                   "--from-json")
        wait_for(lambda: raw.commit(self.broker.address(), name, name, 1, -1), equals=0)
        return {"group": name, "topic": name, "partition": 0, "record": 1}

    def test_a_record_is_copied_and_skipped_once(self):
        skip = self.stuck("copied") | {"copy_to": "later"}
        self.paste(self.preview("group/skip", **skip)["command"])
        self.refused(400, "is at record 2", "group/skip", **skip)
        self.assertEqual(self.lnc("consume", "-t", "later", "--format", "%k %s %T %h").text,
                         "k bad 1000 h=1,lance.skipped.group=copied,lance.skipped.topic=copied,"
                         "lance.skipped.partition=0,lance.skipped.offset=1\n")
        self.assertEqual(raw.committed(self.broker.address(), "copied", "copied")[0], 2)
        self.assertEqual(self.lnc("consume", "-t", "copied", "--group", "copied").text, "c\n")
        self.api.post("group/skip", **skip | {"record": 2})
        self.refused(400, "at the end", "group/skip", **skip | {"record": 3})

    def assert_needs_kick(self, skip, words):
        name = skip["group"]
        preview = self.preview("group/skip", **skip)
        self.assertIn(words, preview["refusal"])
        self.assertEqual(len(preview["members"]), 1)
        self.assertIn(words, self.preview("group/reset", group=name, topic=name, shift=1)["refusal"])
        self.refused(400, words, "group/skip", **skip, copy_to="never")
        self.lnc("topic", "describe", "never", code=3)
        self.paste(self.preview("group/skip", **skip, kick=True)["command"])
        self.assertEqual(self.offsets(name), [2])

    def test_a_crashed_kafka_consumer_is_removed_only_on_request(self):
        skip = self.stuck("classic")
        line = Line(self.broker.address())
        subscription = pack("h", 0) + raw.listed([raw.text("classic")]) + pack("i", 0)
        joined = line.ask(11, 2, raw.text("classic") + pack("ii", 300_000, 100) + raw.text("") + raw.text("consumer")
                          + raw.listed([raw.text("range") + pack("i", len(subscription)) + subscription]))
        _, error, generation = joined.take("ihi")
        _, _, member = joined.text(), joined.text(), joined.text()
        synced = line.ask(14, 1, raw.text("classic") + pack("i", generation) + raw.text(member) + raw.listed([]))
        self.assertEqual((error, synced.take("ih")[1]), (0, 0))
        line.close()
        self.assert_needs_kick(skip, "has no members")

    def test_a_running_lwp_consumer_is_removed_only_on_request(self):
        skip = self.stuck("running")
        self.start_lnc("consume", "-t", "running", "--group", "running", "-f", stdout=subprocess.DEVNULL)
        wait_for(lambda: self.group("running")["partitions"][0]["owner"], every=0.2)
        self.assert_needs_kick(skip, "no member has the partition")


class Rights(Changes, auth_test.Auth):
    def prepare(self):
        self.writer = self.access.token("writer")
        self.access.allow("token:writer", "produce", "seen")
        self.owner = self.access.token("owner")
        self.access.allow("token:owner", "all", "own")

    def test_a_record_whose_copy_fails_is_not_skipped(self):
        token_file = pathlib.Path(self.root, "owner.token")
        token_file.touch(0o600)
        token_file.write_text(self.owner)
        self.write("own", ["bad"], "--token-file", token_file)
        self.lnc("group", "reset", "own", "-t", "own", "--to", "earliest", "--create", "--token-file", token_file)
        owner, skip = Api(self.broker, self.owner), {"group": "own", "topic": "own", "partition": 0, "record": 0}
        self.refused(403, "not skipped", "group/skip", owner, **skip, copy_to="forbidden")
        self.assertEqual(owner.post("group/skip", **skip)["moves"][0]["from_record"], 0)

    def test_a_producer_sees_its_topic_and_neither_reads_nor_changes(self):
        root, writer = Api(self.broker, self.root_token), Api(self.broker, self.writer)
        for name in ("seen", "unseen"):
            root.post("topic/create", name=name)
        self.assertEqual(root.get("topics")["total"], 2)
        self.assertEqual([each["name"] for each in writer.get("topics")["topics"]], ["seen"])
        self.assertIn("refusal", writer.post("topic/set", name="seen", max_age="1s", dry_run=True))
        for path, body in (("records", {"topic": "seen"}), ("records/download", {"topic": "seen"}),
                           ("records/value", {"topic": "seen", "partition": 0, "record": 0}),
                           ("topic/set", {"name": "seen", "max_age": "1s"}), ("topic/create", {"name": "new"}),
                           ("topic/delete", {"name": "seen"}), ("topic/delete", {"name": "unseen", "dry_run": True}),
                           ("group/reset", {"group": "g", "topic": "seen", "shift": 1})):
            with self.subTest(path=path):
                self.refused(403, "", path, writer, **body)


class Nodes(Changes, harness.Test):
    def test_replicas_are_added_and_a_node_is_drained(self):
        cluster = clusters.Cluster()
        self.addCleanup(cluster.kill)
        cluster.start()
        cluster.wait_healthy()
        self.broker = cluster[1]
        self.api.post("topic/create", name="t", replicas=1)
        self.assertIn("only 3 nodes", self.preview("topic/set", name="t", replicas=5)["refusal"])
        self.preview("topic/set", name="t", replicas=3)
        self.assertEqual(self.policy("t")["replicas"], 1)
        self.api.post("topic/set", name="t", replicas=3)
        self.assertEqual(self.policy("t")["replicas"], 3)
        wait_for(lambda: self.preview("node/drain", node=3)["warnings"], every=0.2)
        self.assertNotIn("draining", self.lnc("cluster", "nodes").text)
        self.api.post("node/drain", node=3)
        self.assertIn("draining", self.lnc("cluster", "nodes").text)
        self.paste(self.preview("node/drain", node=3, undo=True)["command"])
        self.assertNotIn("draining", self.lnc("cluster", "nodes").text)
        self.refused(404, "no node 7", "node/drain", node=7)


if __name__ == "__main__":
    harness.main()
