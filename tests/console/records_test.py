"""Checks the console's topics, records, searches and downloads, and their commands in lnc.

    records_test.py <bindir> [TestClass[.test_name] ...]"""

import base64
import json
import os
import pty
import random
import select
import subprocess
import tty

from tests.console.api import Api, Refused
from tests.kafka import raw_transactions
from tests.system.lib import clusters, harness
from tests.system.lib.keyed_topic import NO_GRACE, KeyedTopic
from tests.system.lib.waiting import wait_for


def places(records):
    return [(each["partition"], each.get("record"), each["offset"]) for each in records]


def values(page):
    return [each["value"] and each["value"]["text"] for each in page["records"]]


class Tools:
    """The methods serve tests that have a `broker`."""

    @property
    def api(self):
        return Api(self.broker)

    def lnc(self, *words, code=0, **options):
        outcome = self.broker.lnc(*map(str, words), **options)
        self.assertEqual(outcome.code, code, outcome)
        return outcome

    def paste(self, command):
        """Runs a command of the console in a shell."""
        outcome = harness.run("sh", "-c", command, env={"PATH": f"{harness.bindir()}:{os.environ['PATH']}"})
        self.assertEqual(outcome.code, 0, (command, outcome))
        return outcome

    def start_lnc(self, *words, stdout):
        tool = subprocess.Popen([harness.program("lnc"), "-s", self.broker.ready["lwp"], *words],
                                stdout=stdout, stderr=subprocess.DEVNULL, bufsize=0)
        self.enterContext(tool)
        self.addCleanup(tool.kill)
        return tool

    def on_terminal(self, *words):
        """Returns the words of each line that lnc writes to a terminal."""
        terminal, inner = pty.openpty()
        for each in (terminal, inner):
            self.addCleanup(os.close, each)
        tty.setraw(inner)
        self.assertEqual(self.start_lnc(*words, stdout=inner).wait(60), 0)
        os.write(inner, b"\0")
        shown = b""
        while not shown.endswith(b"\0"):
            shown += os.read(terminal, 1 << 16)
        return [line.split() for line in shown[:-1].decode().splitlines()]

    def write(self, topic, lines, *words):
        self.lnc("produce", f"--topic={topic}", *words, stdin="".join(f"{each}\n" for each in lines).encode())

    def refused(self, status, words, path, api=None, **body):
        with self.assertRaises(Refused) as caught:
            (api or self.api).post(path, **body)
        self.assertEqual(caught.exception.status, status, caught.exception)
        self.assertIn(words, caught.exception.reason)

    def pages(self, topic, start="latest", **query):
        query |= {"topic": topic, "from": start}
        pages = [self.api.post("records", **query)]
        while pages[-1]["more"]:
            pages.append(self.api.post("records", **query | {"cursor": pages[-1]["cursor"]}))
            self.assertNotEqual(pages[-1]["cursor"], pages[-2]["cursor"])
        self.assertEqual([each for page in pages for each in page["unavailable"]], [])
        return pages

    def joined(self, topic, start="latest", **query):
        """Returns the last page with the records of all pages. A slow machine ends pages early."""
        pages = self.pages(topic, start, **query)
        return pages[-1] | {"records": [each for page in pages for each in page["records"]]}

    def scan(self, topic, start="latest", **query):
        return self.joined(topic, start, **query)["records"]

    def assert_like_consume(self, topic, limits=(1, 7, 500)):
        """Compares pages in both directions, and --last, with all that a consumer reads."""
        stored = self.lnc("--json", "consume", "-t", topic).json_lines()
        self.assertTrue(stored)
        for limit in limits:
            self.assertEqual(places(self.scan(topic, "earliest", limit=limit)), places(stored))
            self.assertEqual(places(self.scan(topic, limit=limit)), places(stored)[::-1])
            self.assertEqual(self.lnc("--json", "consume", "-t", topic, "--last", limit).json_lines(),
                             stored[-limit:])
        return stored


class Records(Tools, harness.SharedBroker):
    CONFIG = NO_GRACE

    def test_pages_and_searches_of_mixed_batches_have_each_record_once(self):
        chance = random.Random(harness.seed())
        self.lnc("topic", "create", "mixed", "--partitions", 5)
        topic = KeyedTopic(self.broker, "mixed")
        for _ in range(30):
            pairs = [(b"k%d" % chance.randrange(5), b"v" * chance.choice((0, 9, 9000)))
                     for _ in range(chance.randint(1, 12))]
            topic.write(pairs, chance.randrange(4), zipped=chance.random() < 0.5)
        self.write("mixed", [f"k{n % 5}:needle {n}" for n in range(20)], "-K", ":")
        stored = self.assert_like_consume("mixed", (7, 500))
        keyed = [each for each in stored if each["key"] == "k3"]
        self.assertEqual(places(self.scan("mixed", key="k3", limit=3)), places(keyed)[::-1])
        for words, expected in (((), keyed), (("--last", 6), keyed[-6:]), (("--count", 2), keyed[:2])):
            self.assertEqual(self.lnc("--json", "consume", "-t", "mixed", "--key", "k3", *words).json_lines(),
                             expected)
        page = self.joined("mixed", contains="needle 1")
        self.assertEqual((len(page["records"]), page["remaining"]["records"]), (11, 0))
        self.assertEqual([line.split("\t")[-1] for line in self.paste(page["command"]).lines()],
                         values(page)[::-1])

    def test_a_scan_starts_at_an_offset_or_a_time(self):
        self.write("starts", range(5))
        self.write("starts", range(5, 10))
        time_ns = self.lnc("--json", "consume", "-t", "starts").json_lines()[5]["time_ns"]
        time = "@%d.%09d" % divmod(time_ns, 10**9)
        for start, order, numbers in (("record:7", "oldest", range(7, 10)), ("record:7", "newest", range(7, -1, -1)),
                                      ("record:10", "oldest", []), ("record:0", "newest", [0]),
                                      (time, "oldest", range(5, 10)), (time, "newest", range(4, -1, -1))):
            self.assertEqual([each["record"] for each in self.scan("starts", start, order=order, limit=2)],
                             list(numbers), (start, order))

    def test_raw_and_uncounted_payloads_are_records_too(self):
        with self.broker.client() as client:
            topic = client.create("raw")["id"]
            three = b"\x01\x01\0\0\0x" * 3
            for payload, count in ((b"opaque", 5), (three, 1), (three, 3), (three, 0), (b"last", 1)):
                client.ingest(payload, topic, records=count)
        self.assertEqual(len(self.assert_like_consume("raw")), 11)

    def test_gaps_of_compaction_are_passed(self):
        topic = KeyedTopic(self.broker, "table").create()
        self.write("table", [f"kept {n}:" + "v" * 400_000 for n in range(12)], "-K", ":")
        self.write("table", ["v" * 900_000] * 20, "--key", "replaced")
        topic.write([(b"a", b"1"), (b"b", b"1"), (b"a", b"2"), (b"replaced", None)], zipped=True)
        topic.wait_clean()
        self.assertEqual(len(self.assert_like_consume("table", (1, 500))), 15)
        self.assertEqual(values(self.joined("table"))[:3], [None, "2", "1"])
        self.assertEqual(self.scan("table", "record:20", order="newest")[0]["record"], 11)

    def test_only_committed_records_are_shown(self):
        self.lnc("topic", "create", "once")
        writer = raw_transactions.Producer(self.broker.ready["lwp"], "writer").start()
        self.addCleanup(writer.close)
        for batch, commit in (([b"a", b"b"], True), ([b"aborted" * 9000], False)):
            self.assertEqual((writer.send("once", batch), writer.end(commit)), (0, 0))
        self.assertEqual(writer.send("once", [b"open"] * 3), 0)
        self.assert_like_consume("once")
        page = self.joined("once")
        self.assertEqual((values(page), page["uncommitted_records"]), (["b", "a"], 3))
        self.refused(400, "no committed record 3", "records/value", topic="once", partition=0, record=3)

    def test_a_long_search_ends_early_and_goes_on(self):
        self.write("long", ["first:found"], "-K", ":")
        topic = KeyedTopic(self.broker, "long")
        for _ in range(20):
            topic.write([(b"k", b"v" * (1 << 20))] * 5, zipped=True)
        self.write("long", ["last:found"], "-K", ":")
        for start, key in (("latest", "first"), ("earliest", "last")):
            pages = self.pages("long", start, key=key)
            self.assertEqual((values(pages[0]), values(pages[-1])), ([], ["found"]))
            self.assertEqual(sum(page["scanned"]["records"] for page in pages), 102)
        file = self.api.download("records/download", topic="long")
        self.assertIn("long-partial.jsonl", file.headers["Content-Disposition"])

    def test_live_reading_includes_new_partitions(self):
        self.write("live", ["old", "newer"])
        follower = self.start_lnc("consume", "-t", "live", "--last", "1", "-f", stdout=subprocess.PIPE)

        def followed():
            return select.select([follower.stdout], [], [], 60)[0] and follower.stdout.readline()

        self.assertEqual(followed(), b"newer\n")
        cursor = self.api.get("records", topic="live")["live_cursor"]
        self.write("live", ["a"])
        self.assertEqual(followed(), b"a\n")
        self.lnc("topic", "add-partitions", "live", 1)
        self.write("live", ["b"], "--partition", 1)
        page = self.joined("live", cursor=cursor)
        self.assertEqual(values(page), ["a", "b"])
        self.assertEqual(values(self.api.post("records", topic="live", cursor=page["cursor"])), [])

    def test_large_and_binary_records_are_cut_in_pages_and_whole_in_files(self):
        binary = bytes(range(256)) * 8000
        self.write("large", [json.dumps(each) for each in (
            {"key_base64": "/wA=", "value_base64": base64.b64encode(binary).decode()},
            {"value": "<b>€€", "headers": [{"name": "h", "value": None}] * 150, "record_time_ns": 5 * 10**9})],
            "--from-json")
        (found,) = self.scan("large", key_base64="/wA=")
        # The value begins with a zero byte, so its next four bytes look like the id of a schema.
        self.assertEqual(found["value"], {"bytes": len(binary), "truncated": True,
                                          "schema": {"id": str(0x01020304)},
                                          "base64": base64.b64encode(binary[:4096]).decode()})
        self.assertEqual(values(self.api.get("records", topic="large", limit=1, value_bytes=8)), ["<b>€"])
        text = self.scan("large")[0]
        self.assertEqual((text["key"], text["time_ms"], len(text["headers"]), text["header_count"]),
                         (None, 5000, 100, 150))
        self.assertEqual(self.api.download("records/value", topic="large", partition=0, record=0).body, binary)
        file = self.api.download("records/download", topic="large")
        self.assertEqual(file.body, self.lnc("--json", "consume", "-t", "large").out)
        self.assertRegex(file.headers["Content-Disposition"], r"^attachment.*large\.jsonl")

    def test_wrong_parameters_are_named(self):
        self.lnc("topic", "create", "wrong", "--partitions", 2)
        for words, query in (("'limit'", {"limit": 0}), ("'cursor'", {"cursor": "x"}), ("'keys'", {"keys": "k"}),
                             ("another topic", {"cursor": "o0-0"}), ("'from'", {"from": "now"}),
                             ("record:N", {"from": 5}), ("choose a partition", {"from": "record:0"}),
                             ("beyond the end", {"from": "record:1", "partition": 0}), ("'key'", {"key": []})):
            self.refused(400, words, "records", topic="wrong", **query)
        self.refused(404, "no partition 2", "records", topic="wrong", partition=2)
        self.refused(404, "not found", "records", topic="absent")
        for words in (("--last", "-1"), ("--last", "1", "--group", "g"), ("--format", "%x"), ("--format=%s", "--json")):
            self.lnc("consume", "-t", "wrong", *words, code=2)

    def test_a_key_ends_at_the_first_separator(self):
        outcome = self.lnc("produce", "-t", "split", "--key-separator", r"\t", code=1,
                           stdin=b"\xef\xbb\xbfa\tb\tc\r\n\t\x1b\r\nnone\r\nd\te\r\n")
        self.assertIn("line 3: the key separator", outcome.errors)
        words = ("consume", "-t", "split", "--format", "%K %k=%s")
        self.assertEqual(self.lnc(*words).out, b"1 a=b\tc\n0 =\x1b\n")
        self.assertEqual(self.on_terminal(*words)[1], ["0", r"=\x1b"])

    def test_topics_are_listed_and_described(self):
        for name in ("Shown-a", "shown-b"):
            self.lnc("topic", "create", name, "--partitions", 3, "--setting", "max.message.bytes=9000")
        self.write("shown-b", "xy", "--partition", 2)
        listed = self.api.get("topics", q="SHOWN", offset=1)
        self.assertEqual((listed["total"], [(each["name"], each["records"]) for each in listed["topics"]]),
                         (2, [("shown-b", 2)]))
        topic = self.api.get("topic", name="shown-b", offset=2)
        self.assertEqual(topic["partitions"], [{"partition": 2, "state": "open", "first_record": 0, "end_record": 2,
                                                "records": 2, "bytes": 12}])
        self.assertEqual([each["value"] for each in topic["settings"] if each["set"]], ["9000"])
        inert = {each["name"] for each in topic["settings"] if "no_effect" in each}
        self.assertEqual(inert & {"max.message.bytes", "segment.ms", "flush.ms"}, {"segment.ms", "flush.ms"})
        table = self.on_terminal("topic", "describe", "shown-b")
        self.assertEqual((table[-4][0], table[-1]), ("PARTITION", "2 record:0 record:2 2 12 B open".split()))
        for shown, words in ((table, ["--table"]), (self.on_terminal("topic", "describe", "shown-b", "--long"), [])):
            self.assertEqual([line.split() for line in self.lnc("topic", "describe", "shown-b", *words).lines()], shown)


class HiddenPayloads(Tools, harness.SharedBroker):
    CONFIG = "[console]\nhide_payloads = true\n"

    def test_no_route_tells_or_confirms_a_payload(self):
        self.write("t", ["secret"], "--key", "secret", "--header", "secret=secret")
        page = self.api.get("records", topic="t")
        self.assertEqual(page["records"][0]["value"], {"bytes": 6, "hidden": True})
        self.assertNotIn("secret", json.dumps(page))
        for path, query in (("records", {"key": ""}), ("records", {"key_base64": "AA=="}),
                            ("records", {"contains": "s"}), ("records/download", {}),
                            ("records/value", {"partition": 0, "record": 0})):
            self.refused(403, "hides payloads", path, topic="t", **query)


class Cluster(Tools, harness.Test):
    def test_a_partition_without_a_leader_is_named_and_read_later(self):
        cluster = clusters.Cluster()
        self.addCleanup(cluster.kill)
        cluster.start()
        cluster.wait_healthy()
        self.broker = cluster[1]
        self.lnc("topic", "create", "t", "--partitions", 6, "--replicas", 1)
        for partition in range(6):
            self.write("t", range(5), "--partition", partition, "--idempotent")
        stored = self.assert_like_consume("t", (7,))
        # The replicas in sync come from the leaders' reports.
        rows = wait_for(lambda: self.api.get("topic", name="t")["partitions"],
                        lambda found: all(each["in_sync"] == each["replicas"] for each in found))
        victim = 2 if cluster.status()["leader_id"] == 3 else 3
        lost = [each["partition"] for each in rows if each["leader"] == victim]
        cluster.kill([victim])
        page = self.api.get("records", topic="t")
        self.assertEqual([each["partition"] for each in page["unavailable"]], lost)
        self.assertEqual(self.lnc("consume", "-t", "t", "--last", 1, "--timeout", "1s", code=5).out, b"")
        cluster.start([victim])
        self.lnc("consume", "-t", "t", "--last", 1)
        rest = self.joined("t", cursor=page["cursor"])
        self.assertCountEqual(places(page["records"] + rest["records"]), places(stored))


if __name__ == "__main__":
    harness.main()
