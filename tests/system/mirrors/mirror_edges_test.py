"""No record is lost or doubled on the rarer paths: other kinds of joins, commits, batches, writers
and sources.

    mirror_edges_test.py <bindir> [TestClass[.test_name] ...]"""

import json
import os
import struct

from tests.console.mock_registry import MockRegistry
from tests.kafka.mirror_sites import (HANG_SECONDS, LOADING, NOT_READY, PATIENCE, ROOT,
                                      TOPIC_REFUSED, Endpoint, Site, fence, require_same)
from tests.kafka.raw import listed, text
from tests.kafka.raw_line import DENY, GROUP, TOPIC, acl, few, pack
from tests.kafka.raw_transactions import (GROUP_KEY, UNSTABLE_OFFSET_COMMIT, Producer, Reader,
                                          compact)
from tests.system.lib import clusters, harness, lwp
from tests.system.lib.mirror_pair import Pair, numbered
from tests.system.lib.rolling_group import HEARTBEAT, SESSION, alter, own_settings
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test

UNAVAILABLE = 5  # lnc exits with this code.


class Gate(Pair):
    def waits_until_the_source_is_empty(self, attempt, *others):
        """Each function returns the first answer to a request of the group."""
        member = self.source.join(self.group, self.name)
        self.follow()

        def waits(link):
            self.assertIn(attempt(), {LOADING, *NOT_READY})
            return self.group in link["facts"]["groups_waiting"]

        self.site.wait_link(self.name, waits)
        self.site.wait_copied(self.name)
        for each in (attempt, *others):
            self.assertEqual(each(), LOADING)
        self.assertEqual(self.site.position(self.group, self.name), (3, ""))
        self.source.leave(self.group, member)
        wait_for(attempt, equals=0, what="the group has moved", seconds=HANG_SECONDS, every=0.2)

    def setUp(self):
        super().setUp()
        self.group = self.name + "-readers"
        self.fill()
        self.source.commit(self.group, self.name, 3)

    def test_joins_of_both_protocols_wait(self):
        client = Reader(self.site.servers, seconds=0)
        self.addCleanup(client.close)
        body = (compact(self.group) + compact("member") + pack("ibbi", 0, 0, 0, 60_000) +
                few([compact(self.name)]) + b"\0\0\1")
        classic = (text(self.group) + pack("ii", 300_000, 300_000) + text("") + text("consumer") +
                   listed([text("range") + pack("i", 0)]))

        def ask(*request):
            return client.ask_coordinator(self.group, GROUP_KEY, request, "i")[0]

        self.waits_until_the_source_is_empty(lambda: ask(68, 1, body), lambda: ask(11, 2, classic))
        self.assertEqual(self.site.position(self.group, self.name), (3, ""))

    def test_a_commit_in_a_transaction_waits(self):
        job = self.site.producer(self.name + "-job")
        self.assertEqual(job.add_group(self.group), 0)
        hasty = self.site.adopt(job)
        hasty.seconds = 0
        self.waits_until_the_source_is_empty(lambda: hasty.commit_offset(self.group, self.name, 7))
        self.assertEqual(job.commit(), 0)
        wait_for(lambda: self.site.committed.group_offset(self.group, self.name)[0],
                 lambda error: error != UNSTABLE_OFFSET_COMMIT,
                 what="the group has the marker", seconds=HANG_SECONDS)
        self.site.wait_copied(self.name)
        self.assertEqual(self.site.committed.group_offset(self.group, self.name), (0, 7))


class Commands(Pair):
    def test_missing_decodes_and_names_what_an_open_transaction_hides(self):
        registry = MockRegistry()
        self.addCleanup(registry.close)
        self.site.environment["no_proxy"] = "*"
        schema = registry.add("names", json.dumps({"type": "string"}))
        self.fill()
        self.follow()
        self.operate("cutover", "--fence", "none")
        self.source.write(self.name, [struct.pack(">bI", 0, schema["id"]) + b"\x06ann"])
        job = self.source.producer(self.name + "-job")
        self.assertEqual(job.send(self.name, [b"aborted"]), 0)
        self.source.write(self.name, [b"acknowledged"])

        def missing(*words, code):
            return self.site.lnc("mirror", "missing", self.name, self.name, "--decode",
                                 "--registry", registry.url, *words, code=code)

        # A slow machine may end the command at an earlier time-out, which has the same exit code.
        told = wait_for(lambda: missing("--timeout", "2s", code=UNAVAILABLE),
                        lambda outcome: "from offset 11 on" in outcome.errors,
                        what="missing names the transaction", seconds=HANG_SECONDS)
        self.assertEqual(told.text, '"ann"\n')
        self.assertEqual(job.abort(), 0)
        self.source.wait_stable(self.name)
        self.assertEqual(missing(code=0).text, '"ann"\nacknowledged\n')
        registry.status = 401
        self.assertEqual(missing(code=4).text, "")

    def test_a_failed_cut_over_does_not_hide_why_the_copy_waits(self):
        self.fill()
        self.follow()
        self.site.refused("mirror", "cutover", self.name, self.name)
        self.source.kill()
        try:
            status = self.site.wait_topic(self.name, self.name,
                                          lambda each: each["trouble"]["cause"] == "unreachable")
            self.assertEqual(status["row"]["trouble"]["cause"], "no_fence")
            self.assertIn("the last operation failed with no_fence",
                          self.site.lnc("mirror", "status", self.name).text)
        finally:
            self.source.start()

    def test_batches_above_the_limits_of_the_site_arrive(self):
        small = Site()
        self.addCleanup(small.kill)
        small.cluster[1].env |= {"LANCE_MIRROR_FETCH_BYTES": "65536",
                                 "LANCE_NETWORK_MAX_FRAME_BYTES": "262144"}
        self.source.create(self.name, 2, {"max.message.bytes": "4000000"})
        for partition in (0, 1):
            for size in (10, 100_000, 10, 3_000_000):
                self.source.write(self.name, [os.urandom(size)], partition)
        small.start().follow(self.name, self.source, self.name)
        small.wait_copied(self.name)
        row = small.operate("cutover", self.name, self.name, "--fence", "none")["row"]
        self.assertEqual([each["fork"] for each in row["partitions"]], [4, 4])
        for partition in (0, 1):
            self.assertEqual(require_same(self.source, small, self.name, partition), 4)


class GroupSettings(Pair):
    def change(self, side, group, settings):
        self.assertEqual(alter(side.cluster[1].client_address, group, settings), (0, None))

    def here(self, group):
        return own_settings(self.site.cluster[1].client_address, group)

    def wait_here(self, group, expected):
        """`status --wait` makes the link read the settings without its pause."""
        wait_for(lambda: self.site.wait_copied(self.name) or self.here(group), equals=expected,
                 seconds=HANG_SECONDS, show=lambda: self.site.status(self.name))

    def test_settings_follow_the_source_until_the_group_is_own(self):
        moved, waiting, foreign = self.name + "-moved", self.name + "-waiting", "foreign"
        self.fill()
        for group in (moved, waiting, foreign):
            self.source.commit(group, self.name, 1)
            self.change(self.source, group, {SESSION: "50000", HEARTBEAT: "700"})
        self.follow()
        self.wait_here(moved, {SESSION: "50000", HEARTBEAT: "700"})
        self.assertEqual(self.here(foreign), {})

        self.change(self.source, moved, {SESSION: None})
        self.site.commit(moved, self.name, 2)
        self.assertEqual(self.here(moved), {HEARTBEAT: "700"})

        self.change(self.site, moved, {HEARTBEAT: "800"})
        self.change(self.source, waiting, {SESSION: "60000", HEARTBEAT: None})
        self.wait_here(waiting, {SESSION: "60000"})
        self.assertEqual(self.here(moved), {HEARTBEAT: "800"})

        self.change(self.source, waiting, {SESSION: "70000"})
        self.operate("cutover", "--fence", "none", "--with-groups")
        wait_for(lambda: self.here(waiting), equals={SESSION: "70000"}, seconds=HANG_SECONDS)


class DeniedGroupSettings(Pair):
    SECURE_SOURCE = True

    def test_offsets_follow_and_the_status_names_the_missing_right(self):
        self.fill()
        self.source.commit(self.name, self.name, 1)
        self.source.grant(acl(ROOT, "DescribeConfigs", GROUP, self.name, permission=DENY))
        self.follow()
        self.site.wait_link(self.name, lambda link: "needs DescribeConfigs" in json.dumps(link))
        self.site.lnc("mirror", "status", self.name, "--wait", "--check", *PATIENCE)
        self.site.commit(self.name, self.name, 2)


class KafkaAuthorizer(harness.Test):
    """The clients of the source have no login, and are super users."""

    def test_a_cut_over_does_not_rely_on_a_fence_that_stops_no_write(self):
        source, site = Site(3, more='[auth]\nenabled = true\nauthorizer = "none"\n'), Site()
        authorizer = {"LANCE_AUTH_AUTHORIZER": "kafka", "LANCE_AUTH_SUPER_USERS": "User:ANONYMOUS"}
        for node in source.cluster:
            node.env = node.env | authorizer
        for each in (source, site):
            self.addCleanup(each.kill)
            each.start()
        source.create(topic := "orders")
        source.grant(acl("shop", "All", TOPIC, topic))
        source.write(topic, numbered(0, 2))
        plan = site.lnc("mirror", "create", "old", *site.source_flags(source), "--topics", topic,
                        "--dry-run")
        self.assertIn("auth.super_users", plan.text)
        site.follow("old", source, topic)

        controller = source.cluster.wait_leader(clusters.META, HANG_SECONDS)
        node = next(each for each in source.cluster if each is not controller)

        def restart_with(environment):
            node.env = environment
            source.cluster.restart([node.number])
            site.wait_copied("old")

        guarded = node.env
        restart_with({name: value for name, value in guarded.items() if name not in authorizer})
        self.assertIn("--fence none", site.refused("mirror", "cutover", "old", topic, "--yes",
                                                   "--force", *PATIENCE))
        site.wait_state("old", topic, "following")

        restart_with(guarded)
        site.operate("cutover", "old", topic, "--force")
        source.write(topic, [b"late"])
        site.wait_problem("mirror_diverged")
        self.assertEqual(site.missing("old", topic), [(0, 2, b"late")])


class ThreeNodes(harness.Test):
    """The source has three nodes. Each one also has a port at which it is the only broker."""

    @classmethod
    def setUpClass(cls):
        cls.source, cls.site = Site(3, secure=True), Site()
        cls.alone = ["%s:%d" % node.alone_address for node in cls.source.cluster.with_alone_ports()]
        for each in (cls.source, cls.site):
            cls.addClassCleanup(each.kill)
            each.start()
        cls.source.cluster.wait_internal_leaders()

    def send_by_lwp(self, node, topic):
        with node.client(timeout=HANG_SECONDS) as client:
            self.assertTrue(auth_test.authenticate(client, self.source.token)[0])
            for each in client.list():
                if each["name"] == topic:
                    return client.ingest(struct.pack("<BI", 1, 3) + b"lwp", each["id"])
        return None

    def test_the_fence_holds_at_each_node_for_both_protocols(self):
        """The topic has one replica, so two of the nodes pass their batches on."""
        self.source.create(topic := "fenced", replicas=1)
        writers = []
        for node in self.source.cluster:
            wait_for(lambda node=node: self.send_by_lwp(node, topic) is not None,
                     what="the node takes a batch of LWP", seconds=HANG_SECONDS, every=0.2,
                     retry_on=lwp.Refused)
            writers.append(Producer(self.source.servers, None, connect=self.source.connect,
                                    seconds=HANG_SECONDS))
            self.addCleanup(writers[-1].close)
            writers[-1].start().node = node.alone_address
            self.source.write(topic, [b"kafka"], producer=writers[-1])
        self.site.follow("fenced", self.source, topic)
        self.site.wait_copied("fenced")
        fork = self.site.operate("cutover", "fenced", topic)["row"]["partitions"][0]["fork"]

        for node, writer in zip(self.source.cluster, writers, strict=True):
            self.assertEqual(writer.produce(topic, [b"late"], attributes=0), TOPIC_REFUSED)
            self.assert_refused("NOT_AUTHORIZED", self.send_by_lwp, node, topic)
        self.assertEqual(self.source.end(topic), fork)
        self.assertGreaterEqual(require_same(self.source, self.site, topic), 6)

    def test_a_source_behind_one_address_is_cut_over_without_a_fence(self):
        self.source.create(topic := "alone", 3, replicas=1)
        groups = [f"alone-{number}" for number in range(8)]
        for partition in range(3):
            self.source.write(topic, numbered(0, 10), partition)
        for offset, group in enumerate(groups):
            self.source.commit(group, topic, offset)
        job = self.source.producer("alone-job")
        self.assertEqual((job.send(topic, [b"committed"]), job.commit()), (0, 0))
        self.source.wait_stable(topic)
        outside = Endpoint(self.alone[1])
        outside.token = self.source.token
        self.site.follow("alone", outside, topic, "--groups", "alone-*")
        self.site.wait_copied("alone")
        self.assertEqual([self.site.position(each, topic)[0] for each in groups], list(range(8)))

        self.assertRegex(self.site.refused("mirror", "cutover", "alone", topic),
                         "one address.*--fence none")
        self.assertNotIn(fence(topic), self.source.acls())
        row = self.site.operate("cutover", "alone", topic, "--fence", "none")["row"]
        self.assertEqual([each["fork"] for each in row["partitions"]], [12, 10, 10])
        for partition in range(3):
            require_same(self.source, self.site, topic, partition)
        self.assertEqual(self.site.adopt(job).commit(), 0)

    def test_a_password_goes_only_to_the_brokers_that_the_node_names(self):
        self.source.create(topic := "bound")
        login = {"mechanism": "SCRAM-SHA-256", "user": ROOT, "password": self.source.token}
        words = ("mirror", "create", "bound", "--from", self.source.servers, "--credentials",
                 "bound", "--topics", topic, "--dry-run")
        self.site.save_credentials("bound", brokers=self.alone[0], **login)
        self.assertIn("does not list this address", self.site.refused(*words))
        self.site.save_credentials("bound", brokers="127.0.0.*", **login)
        wait_for(lambda: topic in self.site.lnc(*words).text.split(),
                 what="the dry run finds the topic", seconds=HANG_SECONDS)

        unlisted = Site(targets="[mirror]\n")
        self.addCleanup(unlisted.kill)
        unlisted.save_credentials("bound", **login)
        self.assertIn("the key brokers in bound.toml", unlisted.start().refused(*words))


if __name__ == "__main__":
    harness.main()
