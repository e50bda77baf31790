"""One request for many partitions: what it promises on the wire, and how readers of whole topics
and members of consumer groups use it, with fewer connections than partitions; on one shard, on
several, and in a cluster that is reached by one address."""

import json
import os
import signal
import subprocess
import time

from tests.system.lib import clusters, harness, lwp
from tests.system.lib.waiting import wait_for

# Fewer connections than the topics of these tests have partitions.
FEW_CONNECTIONS = harness.SMALL_SEGMENTS + "[network]\nmax_connections = 24\n"


def record(text):
    """A record as clients of ours write it."""
    value = text.encode()
    return b"\x01" + len(value).to_bytes(4, "little") + value


def described(node, topic):
    told = node.lnc("--json", "topic", "describe", topic, timeout=120)
    if told.code != 0:
        raise AssertionError(told)
    return told.json_lines()[0]["partitions"]


def logs_of(node, topic):
    return [row["log_id"] for row in described(node, topic)]


class OnTheWire(harness.Test):
    """Several shards, so that a request concerns more than one."""

    CONFIG = harness.SMALL_SEGMENTS + "[lanes]\ningest = 2\nio = 2\nnetwork = 1\n"

    @classmethod
    def setUpClass(cls):
        cls.broker = harness.Broker(config=cls.CONFIG).start()

    @classmethod
    def tearDownClass(cls):
        cls.broker.kill()

    def setUp(self):
        self.client = self.broker.client()
        self.addCleanup(self.client.close)

    def topic(self, name, partitions):
        outcome = self.broker.lnc("topic", "create", name, "--partitions", partitions)
        self.assertEqual(outcome.code, 0, outcome)
        return logs_of(self.broker, name)

    def test_each_partition_gets_its_answer_in_the_order_of_the_request(self):
        logs = self.topic("ordered", 5)
        for log in logs[:4]:
            self.client.ingest(b"data of %d" % log, log)
        wanted = [(logs[3], 0), (12345, 0), (logs[0], 4), (logs[4], 0), (logs[1], 0), (logs[0], 0)]
        third, unknown, inside, empty, second, first = self.client.fetch_partitions(wanted)
        self.assertEqual(third.data, b"data of %d" % logs[3])
        self.assertEqual(inside.data, b"data of %d" % logs[0])  # the batch that holds the offset
        self.assertEqual(first.data, inside.data)
        self.assertEqual(second.data, b"data of %d" % logs[1])
        self.assertEqual(second.next, second.end)
        self.assertEqual(unknown.code, "TOPIC_NOT_FOUND")
        self.assertIsNone(empty)

    def test_when_nothing_is_there_each_says_where_it_ends(self):
        logs = self.topic("ends", 4)
        self.client.ingest(b"12345", logs[2])
        answers = self.client.fetch_partitions(
            [(log, 5 if log == logs[2] else 0) for log in logs], max_wait_ms=50)
        self.assertEqual([(one.next, one.end, one.payloads) for one in answers],
                         [(0, 0, []), (0, 0, []), (5, 5, []), (0, 0, [])])

    def test_beginnings_and_ends_are_told_without_data(self):
        logs = self.topic("places", 3)
        for _ in range(3):
            self.client.ingest(b"12345", logs[1], records=2)
        wanted = [place for log in logs for place in ((log, 0), (log, lwp.END))]
        told = self.client.fetch_partitions(wanted, max_bytes=0)
        self.assertEqual([(one.next, one.record, one.end) for one in told],
                         [(0, 0, 0), (0, 0, 0), (0, 0, 15), (15, 6, 15), (0, 0, 0), (0, 0, 0)])
        self.assert_refused("INVALID_REQUEST", lambda: self.client.fetch_partitions(
            [(logs[1], 5)], max_bytes=0))

    def test_a_record_ends_the_wait_whichever_partition_it_is_for(self):
        logs = self.topic("awaited", 6)
        read = dict.fromkeys(logs, 0)
        with self.broker.client() as producer:
            for log in (*logs, *logs):
                self.client.send(lwp.control(lwp.FETCH_PARTITIONS, lwp.fetch_partitions_payload(
                    list(read.items()), max_wait_ms=20_000)))
                self.assertTrue(self.client.nothing_more(0.05))
                producer.ingest(b"news", log)
                answers = lwp.partitions_reply(self.client.receive(10), len(logs))
                self.assertEqual([one and one.data for one in answers],
                                 [b"news" if each == log else None for each in logs])
                read[log] = answers[logs.index(log)].next

    def test_a_further_request_names_only_what_has_moved(self):
        logs = self.topic("further", 6)
        other = self.topic("further-2", 1)[0]

        def ask(partitions, **more):
            self.client.send(lwp.control(lwp.FETCH_PARTITIONS, lwp.fetch_partitions_payload(
                partitions, max_wait_ms=20_000, **more)))

        def told():
            answers = lwp.partitions_reply(self.client.receive(10), len(logs))
            return {number: one.data for number, one in enumerate(answers) if one}
        with self.broker.client() as producer:
            ask([(log, 0) for log in logs])
            producer.ingest(b"one", logs[4])
            self.assertEqual(told(), {4: b"one"})
            ask([(4, 3)], goes_on=True)
            self.assertTrue(self.client.nothing_more(0.05))
            producer.ingest(b"two", logs[1])
            self.assertEqual(told(), {1: b"two"})
            # What came meanwhile is there at once, and what was not taken comes again.
            producer.ingest(b"three", logs[4])
            ask([], goes_on=True, first=1)
            self.assertEqual(told(), {1: b"two", 4: b"three"})
            ask([(1, 3), (4, 8)], goes_on=True)
            self.assertTrue(self.client.nothing_more(0.05))
            # The end of a wait says where all of them end, as ever.
            self.client.send(lwp.encode(lwp.KEEPALIVE))
            self.assertEqual(told(), {})
            self.assertEqual(self.client.receive(10).kind, "keepalive")
            ends = lwp.partitions_reply(self.client.command(
                lwp.FETCH_PARTITIONS, lwp.fetch_partitions_payload([], goes_on=True)), len(logs))
            self.assertEqual([one.end for one in ends], [0, 3, 0, 0, 8, 0])
        self.assert_refused("INVALID_REQUEST", lambda: self.client.command(
            lwp.FETCH_PARTITIONS, lwp.fetch_partitions_payload([(6, 0)], goes_on=True)))
        self.client.fetch_partitions([(other, 0)])
        self.assert_refused("INVALID_REQUEST", lambda: self.client.command(
            lwp.FETCH_PARTITIONS, lwp.fetch_partitions_payload([(1, 0)], goes_on=True)))
        with self.broker.client() as stranger:
            self.assert_refused("INVALID_REQUEST", lambda: stranger.command(
                lwp.FETCH_PARTITIONS, lwp.fetch_partitions_payload([], goes_on=True)))

    def test_a_further_request_hears_of_a_topic_that_was_deleted_meanwhile(self):
        logs = self.topic("vanishes", 2)
        self.assertEqual(len(self.client.fetch_partitions([(log, 0) for log in logs])), 2)
        self.assertEqual(self.broker.lnc("topic", "delete", "vanishes", "--yes").code, 0)

        def refused():
            answers = lwp.partitions_reply(self.client.command(
                lwp.FETCH_PARTITIONS, lwp.fetch_partitions_payload([], goes_on=True)), 2)
            return all(isinstance(one, lwp.Refused) for one in answers)
        wait_for(refused)

    def test_min_bytes_are_those_of_all_partitions(self):
        logs = self.topic("together", 4)
        self.client.send(lwp.control(lwp.FETCH_PARTITIONS, lwp.fetch_partitions_payload(
            [(log, 0) for log in logs], min_bytes=30, max_wait_ms=20_000)))
        with self.broker.client() as producer:
            for log in logs[:2]:
                producer.ingest(b"0123456789", log)
            self.assertTrue(self.client.nothing_more(0.2))
            producer.ingest(b"0123456789", logs[3])
        answers = lwp.partitions_reply(self.client.receive(10), len(logs))
        self.assertEqual([one.data if one else b"" for one in answers],
                         [b"0123456789", b"0123456789", b"", b"0123456789"])

    def test_the_limit_holds_for_all_but_a_first_batch_comes_whole(self):
        logs = self.topic("limited", 6)
        for log in logs:
            self.client.ingest(bytes([log % 256]) * 1000, log)
        wanted, seen = [(log, 0) for log in logs], []
        while wanted:
            answers = self.client.fetch_partitions(wanted, max_bytes=2100)
            got = [log for (log, _), one in zip(wanted, answers, strict=True)
                   if one and one.payloads]
            self.assertEqual(len(got), 2)
            seen += got
            wanted = [place for place in wanted if place[0] not in got]
        self.assertEqual(sorted(seen), sorted(logs))
        whole = self.client.fetch_partitions([(log, 0) for log in logs], max_bytes=1)
        self.assertEqual([len(one.data) for one in whole if one and one.payloads], [1000])
        self.assertTrue(whole[0].payloads)  # it was asked for first

    def test_a_full_answer_passes_over_the_rest_until_it_is_asked_for_first(self):
        logs = self.topic("full", 5)
        for log, size in zip(logs, (40_000, 10, 10, 10, 10), strict=True):
            self.client.ingest(b"x" * size, log)
        wanted = [(log, 0) for log in logs]
        answers = self.client.fetch_partitions(wanted, max_bytes=41_000)
        # At least two have the first one's shard, which looks at no further one for so few bytes.
        self.assertGreaterEqual(answers.count(None), 2)
        passed = answers.index(None)
        self.assertEqual(self.client.fetch_partitions(wanted, first=passed)[passed].data, b"x" * 10)

    def test_the_next_request_ends_the_wait(self):
        logs = self.topic("hurried", 3)
        patient = lwp.control(lwp.FETCH_PARTITIONS, lwp.fetch_partitions_payload(
            [(log, 0) for log in logs], max_wait_ms=20_000))
        self.client.send(patient)
        self.assertTrue(self.client.nothing_more(0.1))
        self.client.send(lwp.encode(lwp.KEEPALIVE))
        self.assertEqual(lwp.partitions_reply(self.client.receive(10), 3), [None, None, None])
        self.assertEqual(self.client.receive(10).kind, "keepalive")

    def test_a_topic_that_is_deleted_ends_the_wait_with_an_error(self):
        logs = self.topic("deleted", 3)
        others = self.topic("stays", 2)
        self.client.send(lwp.control(lwp.FETCH_PARTITIONS, lwp.fetch_partitions_payload(
            [(log, 0) for log in (*logs, *others)], max_wait_ms=20_000)))
        self.assertTrue(self.client.nothing_more(0.1))
        self.assertEqual(self.broker.lnc("topic", "delete", "deleted", "--yes").code, 0)
        gone = set(logs)
        while gone:
            asked = [*logs, *others]
            answers = lwp.partitions_reply(self.client.receive(10), len(asked))
            refused = {log for log, one in zip(asked, answers, strict=True)
                       if isinstance(one, lwp.Refused)}
            self.assertTrue(refused and refused <= set(logs), answers)
            gone -= refused
            if gone:
                self.client.send(lwp.control(lwp.FETCH_PARTITIONS, lwp.fetch_partitions_payload(
                    [(log, 0) for log in asked], max_wait_ms=20_000)))

    def test_more_partitions_than_a_request_may_have_are_refused(self):
        log = self.topic("bounds", 1)[0]
        answers = self.client.fetch_partitions([(log, 0)] * 4096)
        self.assertEqual(len(answers), 4096)
        refused = self.assert_refused("TOO_LARGE", self.client.fetch_partitions, [(log, 0)] * 4097)
        self.assertIn("4096", refused.text)
        self.assert_refused("INVALID_REQUEST", self.client.fetch_partitions, [])
        self.assert_refused("INVALID_REQUEST", lambda: self.client.fetch_partitions(
            [(log, 0)], max_wait_ms=20_001))

    def test_a_drain_answers_who_waits(self):
        with harness.Broker(config=self.CONFIG) as broker:
            self.assertEqual(broker.lnc("topic", "create", "t", "--partitions", 3).code, 0)
            logs = logs_of(broker, "t")
            with broker.client() as client:
                client.keepalive()  # A drain does not serve a connection that is not accepted yet.
                client.send(lwp.control(lwp.FETCH_PARTITIONS, lwp.fetch_partitions_payload(
                    [(log, 0) for log in logs], max_wait_ms=20_000)))
                self.assertTrue(client.nothing_more(0.1))
                with broker.client() as later:  # The only network lane reads the fetch before this.
                    later.keepalive()
                broker.process.send_signal(signal.SIGTERM)
                self.assertNotEqual(lwp.partitions_reply(client.receive(15), 3), [None] * 3)
            self.assertEqual(broker.wait(), 0)


class Rules(harness.Test):
    def test_what_is_not_permitted_is_refused_alone(self):
        root = harness.temp_dir()
        tokens, rules = os.path.join(root, "tokens"), os.path.join(root, "rules")

        def access(*words):
            outcome = harness.lnc(*words)
            self.assertEqual(outcome.code, 0, outcome)
            return outcome.text
        secret = access("token", "create", "reader", "--file", tokens).splitlines()[0]
        shown = os.path.join(root, "shown")
        with open(shown, "w", encoding="ascii") as file:
            file.write(secret)
        access("acl", "allow", "--file", rules, "token:reader", "admin", "*")
        access("acl", "allow", "--file", rules, "token:reader", "consume", "open")
        config = (f'{harness.SMALL_SEGMENTS}[auth]\nenabled = true\ntoken_file = "{tokens}"\n'
                  f'acl = "{rules}"\n')
        with harness.Broker(config=config) as broker:
            for name in ("open", "secret"):
                outcome = broker.lnc("topic", "create", name, env={"LANCE_TOKEN_FILE": shown})
                self.assertEqual(outcome.code, 0, outcome)
            with broker.client() as client:
                client.command(lwp.AUTHENTICATE, secret.encode())
                logs = {row["name"]: row["id"] for row in client.list()}
                both = [(logs["secret"], 0), (logs["open"], 0)]
                secret_one, open_one = client.fetch_partitions(both)
                self.assertEqual(secret_one.code, "NOT_AUTHORIZED")
                self.assertIsNone(open_one)  # It is not refused, and has no records.
                # Every right on a topic allows to look up its offsets.
                self.assertEqual([each.end for each in client.fetch_partitions(both, max_bytes=0)],
                                 [0, 0])


class Members:
    """What holds of one node and of a cluster. `server` is where lnc goes."""

    def fill(self, topic):
        """A topic with a record in each partition; the records, sorted."""
        outcome = harness.lnc("topic", "create", topic, "--partitions", self.many,
                              "--timeout", "60s", server=self.server)
        self.assertEqual(outcome.code, 0, outcome)
        self.logs = logs_of(self.node, topic)
        with self.node.client() as client:
            for number, log in enumerate(self.logs):
                clusters.ingest(client, record(f"first {number}"), log)
        return sorted(f"first {number}" for number in range(self.many))

    def follow(self, *words):
        path = os.path.join(self.node.root, f"out-{time.monotonic_ns()}")
        with open(path, "wb") as out, open(path + ".err", "wb") as errors:
            process = subprocess.Popen(
                [harness.program("lnc"), "consume", *words, "--follow"], stdout=out, stderr=errors,
                env={**os.environ, "LANCE_SERVER": self.server})
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

        def lines():
            with open(path, encoding="utf-8") as file:
                return file.read().splitlines()
        return process, lines, path + ".err"

    def check_follows(self, *words):
        """It has all, and then what comes to any partition."""
        process, lines, errors = self.follow(*words)
        expected = sorted(f"first {number}" for number in range(self.many))

        def told():
            with open(errors, encoding="utf-8") as file:
                return f"{len(lines())} lines; {file.read()[-500:]}"
        wait_for(lambda: len(lines()), lambda value: value >= self.many, show=told)
        self.assertEqual(sorted(lines()), expected)
        used = self.connections()
        self.assertGreater(used, 0)
        with self.node.client() as client:
            for number in (0, self.many // 2, self.many - 1):
                clusters.ingest(client, record(f"later {number}"), self.logs[number])
        wait_for(lambda: len(lines()), lambda value: value >= self.many + 3, show=told)
        self.assertEqual(sorted(lines()[self.many:]),
                         sorted(f"later {number}" for number in (0, self.many // 2, self.many - 1)))
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(30), 0, told())
        return used

    def test_a_member_has_a_connection_to_each_node_not_to_each_partition(self):
        self.fill("grouped")
        used = self.check_follows("-t", "grouped", "--group", "readers", "--commit", "-o",
                                  "earliest")
        self.assertLess(used, self.most_connections)
        # What was committed is not read again, and the member ends when it has read the rest.
        again = harness.lnc("consume", "-t", "grouped", "--group", "readers", "--commit",
                            server=self.server)
        self.assertEqual((again.code, again.text), (0, ""), again)

    def test_a_reader_of_the_whole_topic_too(self):
        expected = self.fill("whole")
        used = self.check_follows("-t", "whole")
        self.assertLess(used, self.most_connections)
        replayed = harness.lnc("consume", "-t", "whole", server=self.server)
        self.assertEqual(replayed.code, 0, replayed)
        self.assertEqual([line for line in sorted(replayed.lines()) if line.startswith("first")],
                         expected)
        self.assertEqual(len(replayed.lines()), self.many + 3)


class OneNode(Members, harness.Test):
    many = 200
    most_connections = 8

    @classmethod
    def setUpClass(cls):
        cls.node = harness.Broker(config=FEW_CONNECTIONS).start()
        cls.server = "%s:%d" % cls.node.address()

    @classmethod
    def tearDownClass(cls):
        cls.node.kill()

    def connections(self):
        return self.node.connections()


class BehindOneAddress(Members, harness.Test):
    """All nodes tell clients the address of the first one, as a forwarded port or a load balancer
    has it: what the others lead goes through it."""

    many = 60
    most_connections = 12

    @classmethod
    def setUpClass(cls):
        cls.cluster = clusters.Cluster(3, more=clusters.PATIENT)
        cls.server = cls.cluster[1].server
        for node in cls.cluster:
            node.env["LANCE_NETWORK_ADVERTISED"] = cls.server
        cls.cluster.start().wait_healthy()
        cls.node = cls.cluster[1]

    @classmethod
    def tearDownClass(cls):
        cls.cluster.kill()

    def connections(self):
        self.assertEqual([node.connections() for node in self.cluster if node is not self.node],
                         [0, 0])
        return self.node.connections()

    def test_one_request_has_what_all_nodes_lead(self):
        outcome = self.node.lnc("topic", "create", "spread", "--partitions", 9)
        self.assertEqual(outcome.code, 0, outcome)
        wait_for(lambda: {row.get("leader") for row in described(self.node, "spread")},
                 equals={1, 2, 3}, seconds=300, every=0.5,
                 show=lambda: json.dumps(described(self.node, "spread")))
        logs = logs_of(self.node, "spread")
        with self.node.client() as client:
            for log in logs:
                clusters.ingest(client, b"in %d" % log, log)
            seen = {}
            while len(seen) < len(logs):  # each answer has some of them at least
                wanted = [log for log in logs if log not in seen]
                answers = client.fetch_partitions([(log, 0) for log in wanted], max_wait_ms=5000)
                got = {log: one.data for log, one in zip(wanted, answers, strict=True)
                       if one and one.payloads}
                self.assertTrue(got, answers)
                seen.update(got)
            self.assertEqual(seen, {log: b"in %d" % log for log in logs})

            def all_ends():  # An answer omits the partitions of a node that is a second late.
                answers = client.fetch_partitions([(log, len(seen[log])) for log in logs],
                                                  max_wait_ms=300)
                return [] if None in answers else answers
            ends = wait_for(all_ends)
            self.assertEqual([one.end for one in ends], [len(seen[log]) for log in logs])
            # Whoever leads it, news of a partition end the wait.
            with self.node.client() as producer:
                for log in logs[:6]:
                    client.send(lwp.control(lwp.FETCH_PARTITIONS, lwp.fetch_partitions_payload(
                        [(each, len(seen[each])) for each in logs], max_wait_ms=20_000)))
                    self.assertTrue(client.nothing_more(0.1))
                    clusters.ingest(producer, b"news", log)
                    answers = lwp.partitions_reply(client.receive(10), len(logs))
                    self.assertEqual(answers[logs.index(log)].data, b"news")
                    seen[log] += b"news"


if __name__ == "__main__":
    harness.main()
