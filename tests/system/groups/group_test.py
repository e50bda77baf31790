"""Consumer groups with real processes: members come, go and die, the broker restarts, and no record
is left out."""

import json
import signal
import subprocess
import tempfile
import threading
import time

from tests.system.lib import clusters, harness

SECONDS = 30.0
# A member that stands still for some seconds keeps its partitions, unless its sessions are short.
QUICK = harness.SMALL_SEGMENTS + "[groups]\nheartbeat_ms = 500\n"
SHORT_SESSIONS = QUICK + "session_timeout_ms = 3000\n"


class Member:
    """`lnc consume --group` that runs until it is stopped. It writes into a file: what lies in a
    pipe that no reader takes is not committed. With `piped` it lies there until lines(). binary: of
    another version."""

    def __init__(self, server, topic, group, *words, commit=True, piped=False, binary=None):
        self.printed = subprocess.PIPE if piped else tempfile.TemporaryFile()
        self.process = subprocess.Popen(
            [binary or harness.program("lnc"), "-s", server, "consume", "--topic", topic,
             "--group", group, "--follow", *(["--commit"] if commit else []), *words],
            stdin=subprocess.DEVNULL, stdout=self.printed, stderr=subprocess.DEVNULL)

    def lines(self, how=signal.SIGTERM):
        """Ends it, and says what it had printed."""
        self.process.send_signal(how)
        if self.process.stdout is not None:
            return self.process.communicate(timeout=SECONDS)[0].decode().splitlines()
        self.process.wait(SECONDS)
        with self.printed:
            self.printed.seek(0)
            return self.printed.read().decode().splitlines()


class Groups(harness.Test):
    def start(self, config=QUICK):
        self.broker = harness.Broker(config=config).start()
        self.addCleanup(self.broker.kill)
        return self.broker

    def good(self, *words, **options):
        outcome = self.broker.lnc(*words, **options)
        self.assertEqual(outcome.code, 0, outcome)
        return outcome

    def produce(self, topic, numbers, *words):
        self.good("produce", "--topic", topic, *words,
                  stdin="".join(f"{number}\n" for number in numbers).encode())

    def described(self, group):
        return self.good("--json", "group", "describe", group).json_lines()[0]

    def consumed(self, topic, group, *words):
        return self.good("consume", "--topic", topic, "--group", group, *words).lines()

    def test_a_group_goes_on_where_it_stopped(self):
        self.start()
        self.produce("orders", range(10))
        first = self.consumed("orders", "readers", "--commit", "-n", "4")
        self.assertEqual(first, ["0", "1", "2", "3"])
        told = self.described("readers")
        self.assertEqual(told["members"], [])
        self.assertEqual([one["lag_records"] for one in told["partitions"]], [6])
        self.broker.restart()
        self.assertEqual(self.consumed("orders", "readers", "-n", "2"), ["4", "5"])  # not committed
        self.broker.crash()
        rest = self.consumed("orders", "readers", "--commit")
        self.assertEqual(rest, ["4", "5", "6", "7", "8", "9"])
        self.assertEqual(self.consumed("orders", "readers"), [])
        self.assertEqual(self.consumed("orders", "others"), [str(n) for n in range(10)])

    def test_members_share_a_topics_partitions_and_those_that_come_later(self):
        self.start()
        self.good("topic", "create", "orders", "--partitions", "3")
        self.produce("orders", range(600), "--batch-bytes", "200")
        self.assertEqual(sorted(self.consumed("orders", "alone"), key=int),
                         [str(number) for number in range(600)])
        server = "%s:%d" % self.broker.address()
        members = [Member(server, "orders", "readers", "--member", name)
                   for name in ("first", "second")]
        for member in members:
            self.addCleanup(member.process.kill)

        def settled(partitions):
            told = self.broker.lnc("--json", "group", "describe", "readers")
            places = told.json_lines()[0]["partitions"] if told.code == 0 else []
            return (len(places) == partitions and
                    {place.get("owner") for place in places} == {"first", "second"} and
                    all(place["lag_records"] == 0 for place in places))

        self.assertTrue(harness.wait_until(lambda: settled(3), SECONDS), self.described("readers"))
        self.good("topic", "add-partitions", "orders", "1")
        self.produce("orders", [600], "--partition", "3")
        self.assertTrue(harness.wait_until(lambda: settled(4), SECONDS), self.described("readers"))
        seen = members[0].lines() + members[1].lines()
        self.assertEqual(set(seen), {str(number) for number in range(601)})

    def test_who_does_not_stay_waits_for_its_share_and_says_when_there_is_none(self):
        self.start()
        self.good("topic", "create", "orders", "--partitions", "2")
        parts = [{f"{part}-{number}" for number in range(50)} for part in range(2)]
        for part, lines in enumerate(parts):
            self.good("produce", "--topic", "orders", "--partition", part,
                      stdin="\n".join(lines).encode())
        first = Member("%s:%d" % self.broker.address(), "orders", "readers", "--member", "first",
                       commit=False)
        self.addCleanup(first.process.kill)

        def owners():
            told = self.broker.lnc("--json", "group", "describe", "readers")
            return [each.get("owner") for each in told.json_lines()[0]["partitions"]] if told.code == 0 else []

        self.assertTrue(harness.wait_until(lambda: owners() == ["first"] * 2, SECONDS))
        self.assertIn(set(self.consumed("orders", "readers")), parts)
        self.produce("jobs", range(5))
        only = Member("%s:%d" % self.broker.address(), "jobs", "workers", "--member", "first")
        self.addCleanup(only.process.kill)
        self.assertTrue(harness.wait_until(lambda: self.places("workers"), SECONDS))
        second = self.good("consume", "--topic", "jobs", "--group", "workers")
        self.assertEqual(second.text, "")
        self.assertIn("other members", second.errors)

    def test_operators_look_at_groups_and_move_them(self):
        self.start()
        self.assertEqual(self.good("group", "list").text, "")
        self.produce("orders", range(10))
        self.consumed("orders", "readers", "--commit")
        listed = self.good("--json", "group", "list").json_lines()
        self.assertEqual([(one["name"], one["lag_records"]) for one in listed], [("readers", 0)])
        words = ("group", "reset", "readers", "--topic", "orders", "--to", "earliest")
        shown = self.good(*words, "--dry-run").text
        self.assertIn("orders/0: ", shown)
        self.assertEqual(self.consumed("orders", "readers"), [])
        self.assertEqual(self.good(*words).text, shown)
        self.assertEqual(len(self.consumed("orders", "readers")), 10)
        self.assertEqual(self.broker.lnc("group", "delete", "readers").code, 1)
        self.good("group", "delete", "readers", "--yes")
        self.assertEqual(self.broker.lnc("group", "describe", "readers").code, 3)

    def test_lag_is_seen_by_monitoring(self):
        self.start()
        self.good("topic", "create", "orders", "--partitions", "2")
        self.produce("orders", range(10))
        self.consumed("orders", "readers", "--commit")
        self.produce("orders", range(7))
        seen = {"group": "readers", "topic": "orders"}

        def behind():
            _, _, text = self.broker.http("/metrics/groups", name="metrics")
            named = harness.Metrics(text)
            return sum(named.value("lance_consumer_group_lag_records", partition=str(each), **seen)
                       for each in range(2))

        self.assertTrue(harness.wait_until(lambda: behind() == 7, SECONDS))
        self.assert_metric(self.broker, "lance_consumer_lag_records", 7)
        metrics = self.broker.metrics()
        self.assertGreater(metrics.value("lance_consumer_lag_seconds"), 0)
        self.assertEqual(metrics.value("lance_consumer_groups"), 1)
        self.assertEqual(metrics.value("lance_consumer_members"), 0)
        self.assertGreaterEqual(metrics.value("lance_consumer_group_rebalances_total"), 2)
        (group,) = json.loads(self.broker.http("/groups")[2])["groups"]
        self.assertEqual(sum(each["lag_records"] for each in group["partitions"]), 7)

    def test_the_partition_of_a_killed_member_moves_on(self):
        self.start(SHORT_SESSIONS)
        self.produce("orders", range(100))
        server = "%s:%d" % self.broker.address()
        first = Member(server, "orders", "readers", "--member", "first")
        self.addCleanup(first.process.kill)

        def owner():
            told = self.broker.lnc("--json", "group", "describe", "readers")
            places = told.json_lines()[0]["partitions"] if told.code == 0 else []
            return places[0]["owner"] if places and places[0]["committed"] else None

        self.assertEqual(harness.wait_until(lambda: owner() == "first" and "first", SECONDS), "first")
        second = Member(server, "orders", "readers", "--member", "second")
        self.addCleanup(second.process.kill)
        seen = first.lines(signal.SIGKILL)
        self.produce("orders", range(100, 200))
        self.assertTrue(harness.wait_until(lambda: owner() == "second", SECONDS), self.described("readers"))
        self.assertTrue(harness.wait_until(
            lambda: self.described("readers")["partitions"][0]["lag_records"] == 0, SECONDS))
        seen += second.lines()
        self.assertEqual(set(seen), {str(number) for number in range(200)})


    def member(self, topic, group, *words, **options):
        """A member whose output is read all the while, as a list of lines; its errors are a file."""
        one = FollowedMember("%s:%d" % self.broker.address(), topic, group, *words, **options)
        self.addCleanup(one.process.kill)
        return one

    def test_what_comes_after_a_group_that_began_at_the_end_is_read_from_its_start(self):
        self.start()
        self.good("topic", "create", "orders")
        self.produce("orders", ["before"])
        one = self.member("orders", "readers", "-o", "latest", "--commit")
        follower = self.member("orders", None, "-o", "latest")
        self.assertTrue(harness.wait_until(lambda: self.places("readers") == [0], SECONDS))
        self.wait_for_last([one, follower], "orders")
        self.good("topic", "add-partitions", "orders", "2")
        for partition in (1, 2):
            self.produce("orders", [f"{partition}-{n}" for n in range(20)], "--partition", partition)
        new = {f"{partition}-{n}" for partition in (1, 2) for n in range(20)}
        for reader in (one, follower):
            self.assertTrue(harness.wait_until(lambda: new <= set(reader.lines), SECONDS), reader.told())
            self.assertNotIn("before", reader.lines)
        # While nobody reads, and over a restart of the coordinator.
        self.assertTrue(harness.wait_until(lambda: self.places("readers") == [0, 0, 0], SECONDS))
        one.end()
        self.good("topic", "add-partitions", "orders", "1")
        self.produce("orders", ["3-0"], "--partition", 3)
        self.broker.restart()
        self.assertEqual(self.consumed("orders", "readers", "-o", "latest", "--commit"), ["3-0"])

    def places(self, group):
        """The lag of each partition that somebody reads."""
        told = self.broker.lnc("--json", "group", "describe", group)
        places = told.json_lines()[0]["partitions"] if told.code == 0 else []
        return [place["lag_records"] for place in places if place["owner"]]

    def wait_for_last(self, readers, topic):
        """Sends until each has something: it has begun."""
        for number in range(1000):
            self.produce(topic, [f"begun {number}"])
            if all(harness.wait_up_to(lambda: reader.lines, 0.3) for reader in readers):
                return
        self.fail("a reader does not begin")

    def test_a_topic_that_is_created_anew_is_read_by_who_stayed(self):
        self.start()
        self.produce("jobs", range(100))
        readers = [self.member("jobs", "workers", "--commit"), self.member("jobs", None)]
        for reader in readers:
            self.assertTrue(harness.wait_until(lambda: len(reader.lines) == 100, SECONDS), reader.told())
        self.good("topic", "delete", "jobs", "--yes")
        self.good("topic", "create", "jobs", "--partitions", "2")
        self.produce("jobs", range(200, 210), "--partition", 1)
        for reader in readers:
            self.assertTrue(harness.wait_until(lambda: len(reader.lines) == 110, SECONDS), reader.told())
            self.assertEqual(reader.lines[100:], [str(number) for number in range(200, 210)])
        self.assertIn("created again", readers[1].told())

    def test_a_few_records_are_taken_at_a_time(self):
        self.start()
        self.produce("work", range(5000))
        server = "%s:%d" % self.broker.address()
        seen = []
        for _ in range(3):
            done = harness.run("sh", "-c", f"{harness.program('lnc')} -s {server} consume -t work "
                               "--group g --commit | head -3")
            seen.append(done.lines())
        self.assertTrue(all(len(lines) == 3 for lines in seen), seen)
        numbers = [int(line) for lines in seen for line in lines]
        self.assertEqual(numbers, sorted(set(numbers)))
        self.assertEqual(numbers[:3], [0, 1, 2])
        self.assertLess(numbers[3], 4000)  # 3 but on a machine that stands still

    def test_records_in_a_pipe_are_committed_when_their_reader_takes_them(self):
        self.start(SHORT_SESSIONS)
        self.produce("orders", range(1000))
        member = Member("%s:%d" % self.broker.address(), "orders", "readers", "--member", "slow",
                        piped=True)
        self.addCleanup(member.process.kill)
        self.assertTrue(harness.wait_until(lambda: self.places("readers"), SECONDS))
        time.sleep(5)  # some commits
        self.assertIn(self.described("readers")["partitions"][0].get("committed"), (None, 0))
        taken = member.lines()
        self.assertEqual(taken, [str(number) for number in range(len(taken))])
        self.assertEqual(self.described("readers")["partitions"][0]["committed_record"], len(taken))

    def test_a_member_that_is_removed_ends_and_its_partitions_go_to_others(self):
        self.start()
        self.good("topic", "create", "orders", "--partitions", "2")
        first = self.member("orders", "readers", "--member", "first", "--commit")
        second = self.member("orders", "readers", "--member", "second", "--commit")

        def owners():
            told = self.broker.lnc("--json", "group", "describe", "readers")
            return {each["owner"] for each in told.json_lines()[0]["partitions"]} if told.code == 0 else set()

        self.assertTrue(harness.wait_until(lambda: owners() == {"first", "second"}, SECONDS))
        self.good("group", "kick", "readers", "first")
        self.assertTrue(harness.wait_until(lambda: owners() == {"second"}, SECONDS))
        self.assertEqual(first.process.wait(SECONDS), 1)
        self.assertIn("operator removed", first.told())
        self.produce("orders", range(10))
        self.assertTrue(harness.wait_until(lambda: len(second.lines) == 10, SECONDS), second.told())
        self.assertEqual(self.broker.lnc("group", "kick", "readers", "first").code, 3)

    def test_offsets_are_moved_to_the_very_record(self):
        self.start()
        self.produce("orders", range(100))  # a few batches
        self.consumed("orders", "readers", "--commit")
        self.assertEqual(self.described("readers")["partitions"][0]["committed_record"], 100)
        for record in (57, 1, 99, 0, 100):
            self.good("group", "reset", "readers", "-t", "orders", "--to", f"record:{record}")
            self.assertEqual(self.consumed("orders", "readers"), [str(n) for n in range(record, 100)])
        beyond = self.broker.lnc("group", "reset", "readers", "-t", "orders", "--to", "record:101")
        self.assertEqual(beyond.code, 1, beyond)
        self.assertIn("0 to 100", beyond.errors)
        bytes_of = self.good("group", "reset", "readers", "-t", "orders", "--to", "5", "--dry-run")
        self.assertIn("record:5", bytes_of.errors)
        fresh = ("group", "reset", "fresh", "-t", "orders", "--to", "record:42")
        self.assertEqual(self.broker.lnc(*fresh).code, 3)
        self.assertEqual(self.broker.lnc("group", "describe", "fresh").code, 3)
        self.good(*fresh, "--create")
        self.assertEqual(self.consumed("orders", "fresh"), [str(n) for n in range(42, 100)])

    def test_a_reader_that_retention_overtakes_says_so(self):
        self.start(config=QUICK + "[retention]\ninterval_s = 1\n")
        self.good("topic", "create", "busy", "--max-bytes", "16MiB")
        self.produce("busy", ["first"])
        self.consumed("busy", "readers", "--commit")
        self.produce("busy", ["second"])
        self.good("produce", "--topic", "busy", stdin=(b"x" * 999 + b"\n") * 70000)

        def held():
            (log,) = self.good("--json", "topic", "describe", "busy").json_lines()[0]["partitions"]
            return log["end"] - log["start"]

        self.assertTrue(harness.wait_until(lambda: held() <= 16 * harness.MIB, SECONDS))
        for words in (("--group", "readers"), ("-o", "record:1"), ("-o", "record:1", "--until", "@-0s")):
            read = self.broker.lnc("consume", "--topic", "busy", *words)
            self.assertEqual(read.code, 6, read.errors)
            self.assertIn("removed by retention", read.errors)
            self.assertNotIn("second", read.lines())
        self.good("consume", "--topic", "busy")  # what there is


class FollowedMember:
    """`lnc consume --follow` whose lines are taken as they come."""

    def __init__(self, server, topic, group, *words):
        self.errors = tempfile.TemporaryFile("w+")
        self.process = subprocess.Popen(
            [harness.program("lnc"), "-s", server, "consume", "--topic", topic, "--follow",
             *(["--group", group] if group else []), *words],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=self.errors)
        self.lines = []
        self.taker = threading.Thread(target=self.take, daemon=True)
        self.taker.start()

    def take(self):
        for line in self.process.stdout:
            self.lines.append(line.decode().rstrip("\n"))

    def told(self):
        self.errors.seek(0)
        return self.errors.read()

    def end(self):
        self.process.terminate()
        self.process.wait(SECONDS)
        self.taker.join(SECONDS)


class InACluster(harness.Test):
    def test_groups_survive_their_coordinator(self):
        more = clusters.SMALL_NODES + "[groups]\nsession_timeout_ms = 3000\nheartbeat_ms = 500\n"
        with clusters.Cluster(3, more=more) as cluster:
            cluster.wait_healthy()
            environment = {"LANCE_SERVER": cluster.servers}

            def lnc(*words, **options):
                return harness.run(harness.program("lnc"), *words, env=environment, **options)

            made = lnc("topic", "create", "orders", "--mode", "L2")
            self.assertEqual(made.code, 0, made)
            for round_number in range(4):
                sent = [f"{round_number}-{number}" for number in range(50)]
                outcome = lnc("produce", "--topic", "orders", "--idempotent", stdin="\n".join(sent).encode())
                self.assertEqual(outcome.code, 0, outcome)
                read = lnc("consume", "--topic", "orders", "--group", "readers", "--commit")
                self.assertEqual(read.code, 0, read)
                self.assertEqual(read.lines(), sent)
                told = lnc("--json", "group", "describe", "readers").json_lines()[0]
                coordinator = cluster[told["coordinator"]]
                coordinator.kill()
                time.sleep(0.5)
                for _ in range(2):  # the others answer for it
                    again = lnc("consume", "--topic", "orders", "--group", "readers")
                    self.assertEqual((again.code, again.lines()), (0, []), again)
                coordinator.start(clusters.FORM_SECONDS)
                cluster.wait_healthy()


if __name__ == "__main__":
    harness.main()
