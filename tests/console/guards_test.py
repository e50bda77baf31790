"""Checks that clients cannot turn the console against the node or its operator.

    guards_test.py <bindir> [TestClass[.test_name] ...]"""

import json
import os
import shutil
import subprocess

from tests.console.api import Api, Refused
from tests.kafka import raw_transactions
from tests.system.lib import harness
from tests.system.lib.keyed_topic import KeyedTopic
from tests.system.security import auth_test


class Case(harness.Test):
    def start(self, config=harness.SMALL_SEGMENTS):
        self.broker = harness.Broker(config)
        self.addCleanup(self.broker.kill)
        self.broker.start()

    def lnc(self, *words, code=0, **options):
        outcome = self.broker.lnc(*words, **options)
        self.assertEqual(outcome.code, code, outcome)
        return outcome

    def refusal(self, api, path, **query):
        with self.assertRaises(Refused) as caught:
            api.download(path, **query)
        return caught.exception


class ExpandingRecords(Case):
    def peak_bytes(self, process=None):
        with open(f"/proc/{(process or self.broker.process).pid}/status",
                  encoding="ascii") as status:
            return next(int(line.split()[1]) for line in status if line.startswith("VmHWM")) << 10

    def write_headers(self, topic, count):
        raw = raw_transactions
        records = raw.batch([b"x"], 5000, headers=[(b"", None)] * count, zipped=True)
        body = (raw.compact(None) + raw.pack("hi", -1, 20_000) +
                raw.compact_partition(topic.name, raw.pack("i", 0) + raw.compact(records)))
        client = raw.Client(topic.servers)
        self.addCleanup(client.close)
        self.assertEqual(client.ask_leader(topic.name, 0, (0, 11, body), "bSbi")[0], 0)

    def test_pages_and_downloads_take_little_memory(self):
        self.start()
        self.lnc("topic", "create", "t")
        topic, api = KeyedTopic(self.broker, "t"), Api(self.broker)
        topic.write([(b"k", b"small")])
        topic.write([(b"k", bytes(5_000_000))], zipped=True)  # In JSON, each zero takes six bytes.
        self.write_headers(topic, 2_000_000)
        before = self.peak_bytes()

        def at(number):
            return {"topic": "t", "from": f"record:{number}"}

        (zeros,), (crowded,) = (api.get("records", limit=1, **at(n))["records"] for n in (1, 2))
        self.assertEqual((zeros["value"]["bytes"], zeros["value"]["truncated"]), (5_000_000, True))
        self.assertEqual((len(crowded["headers"]), crowded["header_count"]), (100, 2_000_000))
        self.assertEqual(api.get("records", contains="nowhere", **at(2))["records"], [])
        file = api.download("records/download", **at(0))
        self.assertEqual(json.loads(file.body)["value"], "small")
        self.assertIn("t-partial.jsonl", file.headers["Content-Disposition"])
        for number in (1, 2):
            self.assertIn(f"record {number} of partition 0 needs more than 24 MiB",
                          self.refusal(api, "records/download", **at(number)).reason)
        self.assertEqual(api.download("records/value", topic="t", partition=0, record=2).body, b"x")
        self.assertLess(self.peak_bytes() - before, 100 << 20)  # A copy of the headers is 122 MiB.

    def test_lnc_prints_a_long_line_without_holding_it(self):
        self.start()
        self.lnc("topic", "create", "t")
        topic = KeyedTopic(self.broker, "t")
        self.write_headers(topic, 2_000_000)
        lnc = [os.path.join(harness.bindir(), "lnc"), "--server", topic.servers, "--json"]
        for words in ((), ("--group", "g", "--commit")):
            with subprocess.Popen([*lnc, "consume", "-t", "t", *words],
                                  stdout=subprocess.PIPE) as process:
                line = process.stdout.read(1 << 20)  # The process waits for its full pipe then.
                peak = self.peak_bytes(process)
                line += process.stdout.read()
            self.assertEqual(process.returncode, 0, words)
            self.assertEqual(line.count(b'{"name":"","value":null}'), 2_000_000, words)
            self.assertTrue(line.endswith(b'}],"value":"x"}\n'), line[-50:])
            self.assertLess(peak, len(line), words)
        self.assertEqual(self.lnc("consume", "-t", "t", "--group", "g").out, b"")


class Commands(Case):
    def test_each_shell_passes_a_hostile_text_on_as_it_is(self):
        self.start()
        self.lnc("topic", "create", "--", "--all")
        api, home = Api(self.broker), harness.temp_dir()
        path = {"PATH": harness.bindir() + os.pathsep + os.environ["PATH"], "HOME": home}
        keys = ("a\\'; touch marker #\\", "`touch marker`", "$(touch marker)", "=ls", "%self", "-x")
        self.lnc("produce", "--topic=--all", "--from-json", stdin="".join(
            json.dumps({"key": key, "value": f"found-{at}"}) + "\n"
            for at, key in enumerate(keys)).encode())
        for at, key in enumerate(keys):
            command = api.get("records", topic="--all", key=key)["command"]
            for shell in filter(shutil.which, ("sh", "bash", "zsh", "fish")):
                outcome = harness.run(shell, "-c", command, env=path, cwd=home)
                self.assertIn(f"found-{at}".encode(), outcome.out, (shell, command, outcome))
        self.assertNotIn("marker", os.listdir(home))
        for key in ("a\x15touch marker #", "a\x9b", "a\u202e"):
            self.assertIsNone(api.get("records", topic="--all", key=key)["command"])

    def test_the_undo_for_a_topic_named_like_an_option_changes_no_other(self):
        self.start()
        for name in ("--all", "other"):
            self.lnc("topic", "create", "--max-age", "1d", "--", name)
        said = self.lnc("topic", "set", "--compact", "--setting", "cleanup.policy=compact,delete",
                        "--", "--all").errors
        command = said.partition("this keeps it: ")[2].splitlines()[0]
        self.assertTrue(command.endswith(" -- --all"), said)
        self.lnc(*command.split()[1:])
        self.assertIn(b"cleanup.policy=compact\n", self.lnc("topic", "describe", "--", "--all").out)
        self.assertNotIn(b"cleanup.policy=compact", self.lnc("topic", "describe", "other").out)

    def test_the_recovering_move_names_a_partition_that_looks_like_an_option(self):
        self.start()
        outcome = self.broker.lnc("cluster", "move", "--lost", "3", "--", "--", "-t/0", "1,2")
        self.assertIn("records of -t/0 that only node 3 has", outcome.errors)


class Rights(Case):
    def setUp(self):
        self.root = harness.temp_dir()
        access = auth_test.Access(self.root)
        self.tokens = {name: access.token(name) for name in ("admin", "shop")}
        for name, token in self.tokens.items():
            with open(os.path.join(self.root, name), "w", encoding="ascii") as file:
                file.write(token)
        access.allow("token:admin", "all", "*")
        access.allow("token:shop", "all", "shop*")
        self.start(access.config())
        self.shop = Api(self.broker, self.tokens["shop"])

    def run_as(self, name, *words, **options):
        return self.lnc("--token-file", os.path.join(self.root, name), *words, **options)

    def test_a_denial_of_describe_configs_hides_the_settings(self):
        for name in ("shop-open", "shop-secret"):
            self.run_as("admin", "topic", "create", name, "--max-bytes", "987654321",
                        "--setting", "max.message.bytes=987654")
        self.run_as("admin", "acl", "add", "User:shop", "describe-configs", "topic", "shop-secret",
                    "--deny")
        for name, shown in (("shop-open", True), ("shop-secret", False)):
            described = self.run_as("shop", "--json", "topic", "describe", name).out.decode()
            listed = self.run_as("shop", "--json", "topic", "list").json_lines()
            for text in (described, str(self.shop.get("topic", name=name)),
                         str(self.shop.get("topics", q=name)),
                         str([each for each in listed if each["name"] == name])):
                self.assertEqual("987654" in text, shown, text)
        plain = self.run_as("shop", "topic", "describe", "shop-secret")
        self.assertIn("hidden by an ACL", plain.text)
        self.run_as("shop", "produce", "-t", "shop-secret", stdin=b"one\n")
        self.assertEqual(self.run_as("shop", "consume", "-t", "shop-secret").out, b"one\n")
        exported = self.run_as("shop", "export", "shop-secret", "-o", "-", code=4)
        self.assertIn(b"DescribeConfigs", exported.err)

    def test_the_reply_to_a_change_hides_denied_settings(self):
        for name in ("shop-open", "shop-secret"):
            self.run_as("admin", "topic", "create", name, "--max-bytes", "987654321")
            self.run_as("admin", "produce", "-t", name, stdin=b"one\n")
        self.run_as("admin", "acl", "add", "User:shop", "describe-configs", "topic", "shop-secret",
                    "--deny")
        for name, shown in (("shop-open", True), ("shop-secret", False)):
            for change in (("--max-age", "30d"), ("--replicas", "1")):
                changed = self.run_as("shop", "--json", "topic", "set", name, *change)
                self.assertEqual("987654321" in changed.text, shown, changed)
        changed = self.run_as("shop", "topic", "set", "shop-secret", "--compact",
                              "--setting", "cleanup.policy=compact")
        self.assertIn("an ACL hides its settings", changed.text)
        self.assertIn("all values but the newest", changed.errors)
        self.assertNotIn("lnc topic set", changed.errors)

    def test_no_copy_takes_hidden_settings_for_defaults(self):
        backup, exported = (os.path.join(self.root, name) for name in ("backup", "open.lnct"))
        for name in ("shop-open", "shop-secret"):
            self.run_as("admin", "topic", "create", name, "--max-bytes", "987654321")
        self.run_as("admin", "export", "shop-open", "-o", exported)
        self.run_as("admin", "backup", backup)
        self.run_as("admin", "acl", "add", "User:admin", "describe-configs", "topic", "shop-secret",
                    "--deny")
        restore = ("restore", backup, "--topic", "shop-secret")
        for words, code in ((restore, 4),
                            (("tee", "create", "shop-secret", "--to", "shop-new"), 4),
                            (("import", exported, "--topic", "shop-secret"), 0),
                            (("tee", "create", "shop-secret", "--to", "shop-open"), 0)):
            self.assertIn(b"DescribeConfigs", self.run_as("admin", *words, code=code).err, words)
        self.run_as("admin", "topic", "describe", "shop-new", code=3)
        self.run_as("admin", *restore, "--keep-settings")


if __name__ == "__main__":
    harness.main()
