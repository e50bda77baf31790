"""Checks /api/now, /api/groups and `lnc cluster health` during the incidents of nights.py.

    now_test.py <bindir> [TestClass[.test_name] ...]"""

import contextlib
import time

from tests.console import api, nights
from tests.console.stage import Stage, kafka, order
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for


class Incidents(harness.Test):
    def named(self, stage, night):
        """Waits for the night's problem with all that it hits, and returns the expected command."""
        def find():
            for problem in stage.api.get("now")["problems"]:
                if (problem["kind"] == night.kind and night.cause in f"{problem['title']} {problem['cause']}" and
                        all(name in problem[what]["names"] for what, name in night.hits.items()) and
                        any(night.command in each["command"] for each in problem["commands"])):
                    return problem
            return None

        problem = wait_for(find, seconds=harness.SLOWEST * max(25, night.notice_s), every=1,
                           show=lambda: f"{night}\n{stage.api.get('now')}")
        self.assertAlmostEqual(problem["since_ms"] / 1000, time.time(), delta=time.monotonic() - night.began + 30)
        commands = [each["command"] for each in problem["commands"] if night.command in each["command"]]
        return commands[0]

    def assert_ends(self, stage, night):
        def left():
            return [each for each in stage.api.get("now")["problems"]
                    if each["kind"] == night.kind and night.cause in f"{each['title']} {each['cause']}"]

        wait_for(left, equals=[], seconds=harness.SLOWEST * night.end_s, every=1)


class Applications(Incidents):
    """The incidents of groups and clients share one node with healthy applications."""

    NODES = 1

    def test_each_incident_is_named_and_its_command_helps(self):
        with Stage(self.NODES, auth=True) as stage:
            self.start_healthy_applications(stage)
            incidents = [start(stage) for start in (
                nights.hanging_consumer, nights.stopped_group, nights.lagging_group, nights.open_transaction,
                nights.poison_record, nights.rebalance_storm, nights.wrong_password, nights.denied_client,
                nights.throttled_client, nights.large_records, nights.missing_topic,
                nights.retired_group, nights.too_few_partitions)]
            incidents.append(nights.poison_record(stage, "-it's <new>", "fresh", 0, group_protocol="consumer"))
            commands = [self.named(stage, each) for each in incidents]
            self.assertNotIn("calm", str([each for each in stage.api.get("now")["problems"]
                                          if each["kind"] != "slow_acks" and each["severity"] != "advice"]))
            self.check_tool(stage)
            self.check_list(stage.api)
            self.check_details(stage)
            self.check_rights(stage)
            for night, command in zip(incidents, commands, strict=True):
                (night.cure or stage.paste)(command)
            for night in incidents:
                if night.cure:
                    self.assert_ends(stage, night)
                if night.helped:
                    wait_for(night.helped, what=f"the command has helped: {night}", every=0.5)
            self.assertEqual(stage.failures, [])

    def start_healthy_applications(self, stage):
        for topic in ("calm", "calm-old"):
            stage.lnc("topic", "create", topic, "--partitions", "2")
        stage.write("calm-old", [order(0)])
        stage.keep_writing("calm", "calm-replay", late_s=3600)
        stage.keep_reading("calm-usual", "calm")
        stage.keep_reading("calm-rare", "calm", auto_commit_interval_ms=25_000)
        stage.keep_reading("calm-never", "calm", enable_auto_commit=False)
        stage.keep_reading("calm-latest", "calm-old", auto_offset_reset="latest")

    def check_tool(self, stage):
        (told,) = stage.lnc("--json", "cluster", "health").json_lines()
        self.assertEqual((told["healthy"], told["state"]), (True, "warning"))
        self.assertIn(" is up, but ", told["sentence"])
        text = stage.lnc("cluster", "health")
        self.assertTrue(text.text.startswith("healthy: "), text)
        self.assertNotIn("mailer", text.text)
        self.assertIn("lnc group skip billing -t orders --partition 2 --record 41 --kick "
                      "--copy-to orders-skipped", text.errors)
        self.assertNotIn("group skip mailer", text.errors)  # Nothing shows that its record is bad.

    def check_list(self, console):
        rows = console.get("groups")["groups"]
        self.assertEqual(rows[0]["status"], "stuck")
        found = {each["name"]: (each["protocol"], each["status"]) for each in rows}
        wanted = {"analytics": ("classic", "lagging"), "mailer": ("consumer", "stuck"),
                  "public-archive": ("lwp", "stopped"), "calm-usual": ("classic", "reading")}
        self.assertEqual({name: found[name] for name in wanted}, wanted)
        page = console.get("groups", q="CALM", topic="calm", offset=1, limit=1)
        self.assertEqual((page["total"], [each["name"] for each in page["groups"]]), (3, ["calm-rare"]))
        for query, status in (({"name": "none"}, 404), ({}, 400), ({"name": "x" * 300}, 400),
                              ({"name": "mailer", "limit": 1001}, 400)):
            with self.assertRaises(api.Refused) as refused:
                console.get("group", **query)
            self.assertEqual(refused.exception.status, status)

    def check_details(self, stage):
        mailer = stage.api.get("group", name="mailer")
        (member,), (stuck,), (partition,) = mailer["members"], mailer["stuck"], mailer["partitions"]
        self.assertEqual(member["assignment"], [{"topic": "mails", "partitions": [0]}])
        self.assertEqual((stuck["record"], stuck["member"], stuck["client_id"]), (7, member["name"], "mailer-1"))
        self.assertEqual((partition["next_record"], partition["lag_records"], mailer["lag_records"]), (7, 13, 13))
        self.assertEqual(mailer["rebalances"][0]["text"], f"{member['name']} joined")
        (crashing,) = stage.api.get("group", name="billing")["problems"]
        self.assertIn(nights.POISON, stage.paste(crashing["commands"][0]["command"]).out)
        ledger = stage.api.get("group", name="ledger")
        self.assertEqual([(each["id"], each["partitions"]) for each in ledger["transactions"]],
                         [("pay-1", ["payments/0"])])
        self.assertEqual((ledger["stuck"], mailer["transactions"]), ([], []))
        page = stage.api.get("group", name="analytics", offset=2)
        self.assertEqual((page["total_partitions"], [each["partition"] for each in page["partitions"]]), (3, [2]))

    def check_rights(self, stage):
        """The user may see the group mailer, but not its topic."""
        stage.access.allow("token:invoices", "describe", "mailer")
        console = api.Api(stage.cluster[1], token=stage.invoices)
        wait_for(lambda: console.get("groups")["total"], equals=2)
        seen = str([console.get("now"), console.get("groups"), console.get("group", name="mailer")])
        self.assertIn("public-archive lags by 20 records", seen)
        for hidden in ("mails", "billing", "orders", "pay-1", "payments", "uploader"):
            self.assertNotIn(hidden, seen)
        with self.assertRaises(api.Refused) as refused:
            console.get("group", name="billing")
        self.assertEqual(refused.exception.status, 403)


class Denials(Incidents):
    def test_the_deletion_of_the_denying_acl_helps(self):
        with Stage(1, auth=True) as stage:
            night = nights.denying_acl(stage)
            stage.paste(self.named(stage, night))
            stage.lnc("consume", "-t", "ledger", "--offset", "earliest", "--count", "1")
            self.assert_ends(stage, night)


class ManyGroups(harness.Test):
    def test_a_flood_of_stopped_groups_is_shortened_and_says_so(self):
        with Stage(1) as stage:
            stage.lnc("topic", "create", "orders")
            stage.write("orders", [order(0)])
            # Each group shows that it commits regularly before it stops.
            for offset, lag in ((0, 1), (1, 0)):
                for number in range(60):
                    with contextlib.closing(kafka().Consumer(stage.settings | {"group.id": f"g{number}"})) as job:
                        job.commit(offsets=[kafka().TopicPartition("orders", 0, offset)], asynchronous=False)
                wait_for(lambda: [each["lag_records"] for each in stage.api.get("groups")["groups"]],
                         equals=[lag] * 60, every=1)
            stage.keep_writing("orders")
            wait_for(lambda: stage.api.get("now")["sentence"],
                     lambda sentence: "and at least 49" in sentence, every=1)
            said = stage.lnc("cluster", "health").errors
            self.assertEqual(said.count("Read the record:"), 5, said)
            self.assertIn("left out: see lnc group list", said)


class Nodes(Incidents):
    def test_a_node_answers_while_the_others_fail(self):
        with Stage(3) as stage:
            healthy = "The cluster is healthy, with 3 nodes."
            wait_for(lambda: stage.api.get("now")["sentence"], equals=healthy, every=0.5)
            self.assertEqual(stage.lnc("--json", "cluster", "health").json_lines()[0]["sentence"], healthy)
            self.named(stage, nights.node_down(stage))
            stage.lnc("cluster", "health", code=1)
            self.named(stage, night := nights.lost_majority(stage))
            now = stage.api.get("now")
            self.assertEqual((now["state"], now["healthy"]), ("degraded", False))
            self.assertEqual([each["state"] for each in now["nodes"][1:]], ["offline", "offline"])
            self.assertIn("Node 3 has not reported", str(stage.api.get("groups")["notices"]))
            night.cure("")
            self.assert_ends(stage, night)


if __name__ == "__main__":
    harness.main()
