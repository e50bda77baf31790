"""A running group changes its protocol, and groups have settings.

    mixed_groups_test.py <bindir> [TestClass[.test_name] ...]"""

from tests.kafka import raw, tools
from tests.system.lib import clusters, harness
from tests.system.lib.rolling_group import HEARTBEAT, SESSION, RollingGroup, alter, own_settings

INVALID_CONFIG, INVALID_REQUEST = 40, 42


def setUpModule():
    tools.use_python_clients()


class OneNode(harness.Test):
    def setUp(self):
        self.broker = harness.Broker(config="[groups]\nheartbeat_ms = 500\ninitial_rebalance_delay_ms = 0\n")
        self.addCleanup(self.broker.kill)
        self.broker.start()
        self.servers = "{}:{}".format(*self.broker.address())
        self.assertEqual(self.broker.lnc("topic", "create", "g", "--partitions", "4").code, 0)

    def described(self):
        return self.broker.lnc("--json", "group", "describe", "g").json_lines()[0]

    def commit_both_ways(self, group):
        from confluent_kafka import Producer, TopicPartition

        producer = Producer({"bootstrap.servers": self.servers, "transactional.id": "t", "log_level": 0})
        producer.init_transactions(60)
        for partition, slot in group.owners.items():
            member = group.members[slot]
            member.commit(offsets=[TopicPartition("g", partition, 0)], asynchronous=False)
            producer.begin_transaction()
            producer.send_offsets_to_transaction([TopicPartition("g", partition, 0)],
                                                 member.consumer_group_metadata(), 60)
            producer.commit_transaction(60)
        self.assertEqual(raw.committed(self.broker.address(), "g", "g")[0], 0)

    def roll(self, **how):
        group = RollingGroup(self, self.servers, "g", 4, **how)
        for protocol in ("classic", "consumer", "classic"):
            for slot in (0, 1):
                group.start(slot, protocol)
                group.wait_until_fair()
                if (slot, protocol) == (0, "consumer") and not how:
                    self.commit_both_ways(group)
        group.poll_until(lambda: self.described().get("state") == "Stable")
        group.wait_until_fair()
        self.assertEqual(self.described()["protocol"], group.assignor)

    def test_eager_members_with_commits(self):
        self.roll()

    def test_cooperative_members(self):
        self.roll(assignor="cooperative-sticky")

    def test_static_members(self):
        self.roll(static=True)

    def test_settings_survive_a_restart_and_apply(self):
        address = self.broker.address()
        self.assertEqual(alter(address, "g", {HEARTBEAT: "700"}), (0, None))
        self.assertEqual(alter(address, "g", {SESSION: "50000"}, incremental=False), (0, None))
        for bad in ({SESSION: "soon"}, {SESSION: "0"}, {HEARTBEAT: "50000"}, {"other": "1"}):
            self.assertEqual(alter(address, "g", bad)[0], INVALID_CONFIG, bad)
        self.assertEqual(alter(address, "", {SESSION: "50000"})[0], INVALID_REQUEST)
        self.broker.restart()
        address = self.broker.address()
        self.assertEqual(own_settings(address, "g"), {SESSION: "50000"})

        group = RollingGroup(self, "{}:{}".format(*address), "g", 4)
        group.start(0, "consumer")
        group.wait_until_fair()
        self.assertEqual(self.described()["members"][0]["session_timeout_ms"], 50000)
        self.assertIn(f"{SESSION}=50000", self.broker.lnc("group", "describe", "g").text)
        self.assertEqual(alter(address, "g", {SESSION: None}), (0, None))
        group.poll_until(lambda: self.described()["members"][0]["session_timeout_ms"] == 30000)

    def test_a_restore_keeps_the_settings_also_of_a_name_without_a_group(self):
        saved = {"g": {SESSION: "50000", HEARTBEAT: "700"}, "future": {HEARTBEAT: "900"}}
        for group, settings in saved.items():
            self.assertEqual(alter(self.broker.address(), group, settings), (0, None))
        for words in (("group", "reset", "g", "-t", "g", "--create", "--to", "record:0"),
                      ("backup", backup := harness.temp_dir() + "/backup")):
            done = self.broker.lnc(*words)
            self.assertEqual(done.code, 0, done)

        for flags, expected in (((), saved), (("--topic", "g"), saved | {"future": {}})):
            with harness.Broker() as target:
                done = target.lnc("restore", backup, *flags)
                self.assertEqual(done.code, 0, done)
                self.assertEqual({each: own_settings(target.address(), each) for each in saved},
                                 expected)


class ThreeNodes(harness.Test):
    def test_the_coordinator_of_a_mixed_group_fails(self):
        cluster = clusters.Cluster(3)
        self.addCleanup(cluster.kill)
        cluster.start()
        self.assertEqual(harness.lnc("topic", "create", "g", "--partitions", "6", server=cluster.servers).code, 0)
        self.assertEqual(alter(cluster[1].client_address, "g", {HEARTBEAT: "500"}), (0, None))
        group = RollingGroup(self, cluster.servers, "g", 6, "cooperative-sticky")
        for slot, protocol in enumerate(("consumer", "classic")):
            group.start(slot, protocol)
            group.wait_until_fair()

        described = harness.lnc("--json", "group", "describe", "g", server=cluster.servers)
        coordinator = described.json_lines()[0]["coordinator"]
        cluster[coordinator].kill()

        group.start(2, "consumer")
        group.wait_until_fair()
        for node in cluster:
            if node.number != coordinator:
                self.assertEqual(own_settings(node.client_address, "g"), {HEARTBEAT: "500"})


if __name__ == "__main__":
    harness.main()
