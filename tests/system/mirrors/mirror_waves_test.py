"""A migration is repeated, rolled back or done in waves, and keeps its groups, rights and records.

    mirror_waves_test.py <bindir> [TestClass[.test_name] ...]"""

import concurrent.futures
import shlex

from tests.kafka.mirror_sites import HANG_SECONDS, LOADING, PATIENCE, ROOT, Site, fence
from tests.kafka.raw_line import DENY, GROUP, PREFIXED, TOPIC, acl
from tests.system.lib import harness
from tests.system.lib.mirror_pair import Pair, numbered
from tests.system.lib.waiting import wait_for


class Waves(Pair):
    def check(self, code=0):
        return self.site.lnc("mirror", "status", self.name, "--check", *PATIENCE, code=code)

    def group_status(self, group, state):
        def find(link):
            return [each for each in link["groups"] if (each["name"], each["state"]) == (group, state)]

        return find(self.site.wait_link(self.name, find))[0]

    def commands(self):
        self.site.wait_copied(self.name)
        details = [each["trouble"]["detail"]
                   for each in self.site.status(self.name)["links"][0]["facts"]["notes"]]
        return [shlex.split(each.partition(": lnc ")[2]) for each in details if ": lnc " in each]


class Groups(Waves):
    def setUp(self):
        super().setUp()
        self.group = self.name + "-readers"
        self.fill()

    def test_a_group_moves_back_and_forth(self):
        self.source.commit(self.group, self.name, 2)
        self.follow()
        self.site.commit(self.group, self.name, 5)
        member = self.site.join(self.group, self.name)
        self.assertIn("has members", self.site.refused("mirror", "rollback", self.name, self.group))
        self.site.leave(self.group, member)
        self.site.lnc("mirror", "rollback", self.name, self.group)
        self.assertEqual(self.source.position(self.group, self.name)[0], 5)

        self.site.kill()
        self.source.commit(self.group, self.name, 3)
        self.site.start().wait_copied(self.name)
        self.assertEqual(self.site.position(self.group, self.name)[0], 3)
        self.assertGreater(self.group_status(self.group, "copied")["copied_ms"], 0)
        self.check()

    def test_a_topic_that_is_added_later_brings_the_offsets_of_an_own_group(self):
        self.source.create(later := "later-" + self.name)
        self.source.write(later, numbered(0, 10))
        for topic in (self.name, later):
            self.source.commit(self.group, topic, 4)
        self.follow()
        self.assertIn(later, self.group_status(self.group, "copied")["detail"])
        self.site.commit(self.group, self.name, 7)
        self.site.join(self.group, self.name)
        self.site.lnc("mirror", "set", self.name, "--topics", f"{self.name},{later}")
        wait_for(lambda: self.site.describe(later)[0], equals=0, every=0.01)
        self.assertEqual([self.site.position(self.group, each)[0] for each in (later, self.name)],
                         [4, 7])

    def test_a_new_link_copies_a_group_that_a_drill_has_made_own(self):
        self.source.commit(self.group, self.name, 2)
        self.follow()
        self.operate("failover")
        self.site.commit(self.group, self.name, 10)
        self.site.lnc("mirror", "delete", self.name, "--yes")
        self.site.lnc("topic", "delete", self.name, "--yes")
        self.follow()
        self.assertEqual(self.site.position(self.group, self.name)[0], 2)

    def test_only_the_deletion_of_a_group_removes_its_offsets(self):
        for group in (self.group, kept := self.group + "2"):
            self.source.commit(group, self.name, 6)
        self.follow()
        self.source.lnc("group", "delete", self.group, "--yes")
        wait_for(lambda: self.site.position(self.group, self.name)[0], equals=-1)
        self.source.lnc("topic", "delete", self.name, "--yes")
        self.assertIn("not_listed", self.site.refused("mirror", "forward", self.name, self.name))
        deleted_ms = self.site.status(self.name)["now_ms"]
        self.site.wait_link(self.name, lambda link: link["facts"]["groups_ms"] > deleted_ms + 4000)
        self.assertEqual(self.site.position(kept, self.name)[0], 6)

    def test_a_group_that_is_left_at_the_source_fails_the_check(self):
        self.source.commit(self.group, self.name, 2)
        self.source.join(self.group, self.name)
        self.follow()
        self.operate("cutover", "--fence", "none", "--force")
        self.assertIn("gets no more records", self.check(code=1).errors)

    def test_a_member_at_the_source_replaces_no_commit(self):
        self.source.commit(self.group, self.name, 2)
        self.follow()
        self.site.commit(self.group, self.name, 6)
        self.group_status(self.group, "own")
        member = self.source.join(self.group, self.name)
        self.group_status(self.group, "copied")
        self.source.leave(self.group, member)
        self.site.lnc("mirror", "rollback", self.name, self.group)
        self.assertEqual(self.source.position(self.group, self.name)[0], 6)

    def test_a_rollback_makes_a_copy_also_of_a_group_with_a_local_topic(self):
        self.follow()
        self.site.create(retries := "retries-" + self.name)
        self.site.commit(self.group, self.name, 6)
        self.site.commit(self.group, retries, 0)
        self.assertIn(retries, self.site.lnc("mirror", "rollback", self.name, self.group).text)
        self.source.join(self.group, self.name)
        self.assertEqual(self.site.try_commit(self.group, self.name, 7), LOADING)

    def test_a_return_skips_none_of_the_records_that_only_the_source_has(self):
        self.source.commit(self.group, self.name, 10)
        self.follow()
        self.operate("failover")
        self.source.write(self.name, numbered(10, 5))
        self.site.write(self.name, numbered(15, 2))
        self.site.commit(self.group, self.name, 12)
        self.operate("return", "--renumber")
        self.assertEqual([side.position(self.group, self.name)[0] for side in (self.source, self.site)],
                         [10, 10])

    def test_a_return_skips_no_transaction_that_only_the_source_has_committed(self):
        self.source.commit(self.group, self.name, 10)
        producer = self.source.producer(self.name + "-job")
        self.assertEqual(producer.send(self.name, numbered(10, 3)), 0)
        self.site.follow(self.name, self.source, self.name, "--groups", self.group)
        self.site.wait_topic(self.name, self.name, lambda topic: topic["partitions"][0].get("end") == 13)
        self.operate("failover")
        self.assertEqual(producer.commit(), 0)
        self.source.wait_stable(self.name)
        self.site.write(self.name, numbered(13, 2))
        self.site.commit(self.group, self.name, self.site.end(self.name))
        self.operate("return", "--renumber")
        self.assertEqual(self.source.position(self.group, self.name)[0], 10)

    def test_a_commit_at_the_source_replaces_only_that_of_its_partition(self):
        self.source.create(other := self.name + "-other")
        self.source.write(other, numbered(0, 10))
        for topic in (self.name, other):
            self.source.commit(self.group, topic, 1)
        self.follow()
        self.site.commit(self.group, self.name, 9)
        self.source.commit(self.group, other, 5)
        wait_for(lambda: self.site.position(self.group, other)[0], equals=5)
        self.assertEqual(self.site.position(self.group, self.name)[0], 9)

    def test_a_group_before_the_records_of_since_resumes_at_the_first(self):
        self.source.commit(self.group, self.name, 4)
        self.follow("--since", "2100-01-01T00:00:00Z")
        wait_for(lambda: self.site.position(self.group, self.name)[0], equals=10)
        self.site.wait_link(self.name, lambda link: "--since" in link["groups"][0]["detail"])

    def test_status_says_why_a_group_waits_or_is_not_copied(self):
        self.source.join(self.group, self.name)
        self.source.commit("forgotten", self.name, 1)
        self.follow()
        wait_for(lambda: self.site.try_commit(self.group, self.name, 1), equals=LOADING)
        self.assertIn("members at the source", self.group_status(self.group, "waiting")["detail"])
        self.assertIn("group forgotten", self.check(code=1).errors)
        self.site.lnc("mirror", "set", self.name, "--groups", f"{self.name}*,!forgotten")
        self.check()


class SecuredPair(Waves):
    SECURE_SOURCE = SECURE_SITE = True

    def tearDown(self):
        self.site.lnc("mirror", "set", self.name, "--no-acls", "--no-users")
        super().tearDown()

    def may(self, side, user, *words):
        code = side.lnc("acl", "check", "User:" + user, *words, code=None).code
        self.assertIn(code, (0, 4))
        return code == 0


class TwoLinks(SecuredPair):
    def follow_with_two_links(self, second_source):
        """Returns a prefixed ACL of the first source, which matches the topics of both links."""
        self.fill()
        second_source.create(second := self.name + "-b")
        self.source.grant(by_prefix := acl("guest", "Write", TOPIC, self.name, PREFIXED))
        for name, source in ((self.name, self.source), (second, second_source)):
            self.site.lnc("mirror", "create", name, *self.site.source_flags(source, name),
                          "--topics", name, "--acls")
            self.site.wait_copied(name)
        self.addCleanup(self.site.lnc, "mirror", "set", second, "--no-acls")
        return by_prefix

    def writable_after_both_copies(self):
        names = (self.name, self.name + "-b")
        for name in 2 * names:
            self.site.wait_copied(name)
        return [self.may(self.site, "guest", "produce", topic) for topic in names]

    def test_a_revocation_reaches_the_topics_of_a_second_link(self):
        by_prefix = self.follow_with_two_links(self.source)
        self.operate("cutover", "--force")
        self.assertEqual(self.writable_after_both_copies(), [True, True])
        self.source.revoke(by_prefix)
        self.assertEqual(self.writable_after_both_copies(), [True, False])

    def test_a_prefix_opens_no_topic_of_another_source(self):
        other = Site(secure=True)
        self.addCleanup(other.kill)
        other.start()
        self.follow_with_two_links(other)
        self.assertEqual(self.writable_after_both_copies(), [True, False])


class Rights(SecuredPair):
    def test_a_topic_keeps_its_rights_at_its_cutover(self):
        self.fill()
        self.source.create(later := self.name + "-later")
        self.source.grant(by_prefix := acl("shop", "Write", TOPIC, self.name, PREFIXED))
        self.follow("--acls")
        self.operate("cutover", "--force")
        self.source.revoke(by_prefix)
        self.source.grant(acl("guest", "Write", TOPIC, self.name, PREFIXED))
        (revocation,) = [each for each in self.commands() if self.name in each]
        self.assertEqual([self.may(self.site, user, "produce", topic) for user in ("shop", "guest")
                          for topic in (self.name, later)], [True, False, False, True])
        self.site.lnc(*revocation)
        self.assertNotIn(revocation, self.commands())
        self.assertFalse(self.may(self.site, "shop", "produce", self.name))

    def test_a_return_restores_no_revoked_right(self):
        self.fill()
        self.source.grant(right := acl("guest", "Write", TOPIC, self.name))
        self.follow("--acls")
        self.operate("cutover", "--force")
        self.site.revoke(right)
        self.assertIn("User:guest", self.site.refused("mirror", "return", self.name, self.name))
        self.source.revoke(right)
        self.operate("return")

    def test_rights_follow_again_after_a_failover_and_a_return(self):
        self.fill()
        self.follow("--acls")
        self.operate("failover")
        self.operate("return")
        self.source.grant(right := acl("guest", "Read", GROUP, self.name))
        self.site.wait_copied(self.name)
        self.assertIn(right, self.site.acls())

    def test_a_local_right_on_a_future_topic_is_named(self):
        self.fill()
        self.site.grant(acl("guest", "Read", TOPIC, self.name + "-hr", PREFIXED))
        self.follow("--acls")
        self.assertIn(self.name + "-hr holds only here", self.check(1).errors)

    def test_a_topic_that_follows_without_its_rights_fails_the_check(self):
        self.fill()
        self.follow("--acls")
        self.operate("cutover", "--force")
        self.source.create(self.name + "-late")
        self.site.wait_state(self.name, self.name + "-late", "following")
        self.assertIn("ceased to follow", self.check(1).errors)

    def test_a_deny_arrives_before_its_topic(self):
        self.fill()
        self.follow("--acls")
        self.source.grant(deny := acl("guest", "Read", TOPIC, self.name + "-new", permission=DENY))
        self.source.create(self.name + "-new")
        wait_for(lambda: self.site.describe(self.name + "-new")[0], equals=0)
        self.assertIn(deny, self.site.acls())

    def test_rules_are_copied_as_rules(self):
        self.source.create(topic := self.name + "-eu")
        for rule in (("consume", "*-eu"), ("group", "job-*")):
            self.source.lnc("acl", "allow", "User:job", *rule, "--cluster")
        self.follow("--acls")
        for side in (self.source, self.site):
            self.assertEqual([self.may(side, "job", *each) for each in (
                ("consume", topic), ("group", "job-1"), ("admin", "job-1", "--group"))],
                [True, True, False])
        self.source.lnc("acl", "withdraw", "User:job", "consume", "*-eu", "--cluster")
        self.site.wait_copied(self.name)
        self.assertFalse(self.may(self.site, "job", "consume", topic))

    def test_a_returning_site_restores_no_user(self):
        self.fill()
        self.source.lnc("token", "create", "leaked", "--cluster")
        self.follow("--users")
        self.operate("failover")
        self.site.lnc("token", "revoke", "leaked", "--cluster")
        self.source.create(self.name + "-new")
        self.site.wait_state(self.name, self.name + "-new", "following")
        self.site.wait_copied(self.name)
        self.assertNotIn("leaked", self.site.lnc("token", "list", "--cluster").text)

    def test_a_user_outlasts_the_source_only_with_its_moved_application(self):
        self.fill()
        self.source.create(later := self.name + "-later")
        self.site.lnc("token", "create", "stale", "--cluster")
        for user, topic in (("moved", self.name), ("moving", later), ("stale", later)):
            self.source.lnc("token", "create", user, "--cluster")
            self.source.grant(acl(user, "Write", TOPIC, topic))
        self.follow("--acls", "--users")
        self.operate("cutover", "--force")
        for user in ("moved", "moving"):
            self.source.lnc("token", "revoke", user, "--cluster")
        self.assertIn("check failed: token stale", self.check(code=1).errors)
        self.assertIn(["token", "revoke", "moved", "--cluster"], self.commands())
        users = self.site.lnc("token", "list", "--cluster").text
        self.assertEqual(("moved" in users, "moving" in users), (True, False))

    def test_a_new_link_removes_what_was_revoked_since_the_rehearsal(self):
        self.fill()
        self.source.grant(right := acl("rehearsed", "Read", TOPIC, self.name))
        self.follow("--acls")
        self.site.lnc("mirror", "set", self.name, "--topics", "none")
        self.site.lnc("topic", "delete", self.name, "--yes")
        self.site.lnc("mirror", "delete", self.name, "--yes")
        self.source.revoke(right)
        self.assertIn(right, self.site.acls())
        self.follow("--acls")
        self.assertNotIn(right, self.site.acls())

    def test_the_next_wave_restores_nothing_that_was_removed_here(self):
        self.fill()
        self.source.create(later := "later-" + self.name)
        self.source.lnc("token", "create", "dismissed", "--cluster")
        self.source.grant(right := acl("dismissed", "Read", GROUP, "readers"))
        self.follow("--acls", "--users")
        self.operate("cutover", "--force")
        self.site.lnc("token", "revoke", "dismissed", "--cluster")
        self.site.revoke(right)
        self.site.lnc("mirror", "set", self.name, "--topics", f"{self.name},{later}")
        self.site.wait_state(self.name, later, "following")
        self.site.wait_copied(self.name)
        self.assertNotIn(right, self.site.acls())
        self.assertNotIn("dismissed", self.site.lnc("token", "list", "--cluster").text)

    def test_a_read_only_topic_fails_the_check_until_it_is_so_here(self):
        self.fill()
        self.source.grant(fence(self.name))
        self.follow("--acls")
        self.assertIn("read-only", self.check(code=1).errors)
        self.assertIn("read-only", self.site.refused("mirror", "cutover", self.name, self.name))
        self.site.lnc(*next(each for each in self.commands() if self.name in each))
        self.assertNotIn("read-only", self.check(None).errors)
        self.assertIn(fence(self.name), self.site.acls())

    def test_status_hides_what_the_caller_may_not_describe(self):
        self.fill()
        for side in (self.source, self.site):
            side.create(self.name + "-secret")
        self.source.commit(self.name + "-secret-readers", self.name, 1)
        self.site.follow(self.name, self.source, self.name + "*", "--groups", self.name + "*")
        self.site.wait_link(self.name, lambda link: link["groups"] and link["facts"]["notes"])
        token = self.site.lnc("token", "create", "visitor", "--cluster").lines()[0]
        self.site.lnc("acl", "allow", "User:visitor", "consume", "open", "--cluster")
        told = self.site.lnc("--json", "--token-file", self.site.save("visitor", token), "mirror",
                             "status", self.name)
        self.assertEqual((len(told.json_lines()[0]["links"]), "secret" in told.text), (1, False))

    def test_forwarding_without_write_is_named(self):
        self.fill()
        self.follow()
        self.operate("forward")
        self.source.grant(deny := acl(ROOT, "Write", TOPIC, self.name, permission=DENY))
        self.addCleanup(self.source.revoke, deny)
        wait_for(lambda: self.site.refusal(self.name) != 0 and "needs Write" in self.check(None).errors)
        self.operate("forward", "--undo")
        self.assertIn("lack Write", self.site.refused("mirror", "forward", self.name, self.name))


class Records(Waves):
    def test_the_copy_keeps_records_for_the_groups_of_both_sides(self):
        self.fill()
        self.source.lnc("topic", "set", self.name, "--keep-for", there := self.name + "-there")
        self.source.commit(there, self.name, 10)
        self.follow()
        self.assertIn(there, self.site.lnc("topic", "describe", self.name).text)
        self.site.commit("here", self.name, 3)
        self.site.lnc("topic", "set", self.name, "--keep-for", there, "--keep-for", "here")
        self.site.wait_copied(self.name)
        self.source.trim(self.name, 8)
        self.assertEqual(wait_for(lambda: self.site.start_of(self.name)), 3)

    def cut_over_beside(self, side, code):
        """A producer that does not retry writes until the cut-over ends. Returns what lnc prints."""
        self.fill()
        self.follow()
        self.operate("forward")
        producer = side.producer()
        side.write(self.name, numbered(10, 1), producer=producer)
        producer.seconds, count = 0, 11
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            cutover = pool.submit(self.site.lnc, "mirror", "cutover", self.name, self.name,
                                  "--fence", "none", *PATIENCE, code=code)
            while not concurrent.futures.wait([cutover], 3 if code else 0.01).done:
                side.write(self.name, numbered(count, 1), producer=producer)
                count += 1
        wait_for(lambda: self.site.values(self.name), equals=numbered(0, count), seconds=HANG_SECONDS)
        return cutover.result().errors

    def test_a_cutover_fails_no_forwarded_record(self):
        self.cut_over_beside(self.site, 0)
        self.assertEqual(self.site.status(self.name)["topics"][0]["direct_write_ms"], 0)

    def test_a_cutover_finds_a_slow_producer_at_the_source(self):
        self.assertIn("still_written", self.cut_over_beside(self.source, 1))
        status = self.site.wait_state(self.name, self.name, "forwarding")
        self.assertGreater(status["direct_write_ms"], status["row"]["ordered_ms"])

    def test_a_return_names_the_records_that_the_source_has_deleted(self):
        self.fill()
        self.follow()
        self.operate("cutover", "--force", "--fence", "none")
        self.site.commit(self.name, self.name, 4)
        self.source.lnc("topic", "delete-records", self.name, "--partition", 0, "--before", 8, "--yes")
        self.assertIn("its offset 4", self.site.refused("mirror", "rollback", self.name, self.name))
        self.assertIn("offsets 0 to 7", self.site.refused("mirror", "return", self.name, self.name))
        self.operate("return", "--force")
        self.assertEqual(self.source.position(self.name, self.name)[0], 8)

    def test_a_return_to_a_source_that_keeps_less_needs_force(self):
        self.source.create(self.name, settings={"retention.ms": "3600000", "cleanup.policy": "compact,delete"})
        self.follow()
        self.operate("cutover", "--force", "--fence", "none")
        words = ("mirror", "return", self.name, self.name)
        self.site.lnc("topic", "set", self.name, "--keep-for", "billing")
        self.site.lnc(*words, "--dry-run")
        self.assertIn("--keep-for billing", self.site.refused(*words, "--renumber", "--yes"))
        self.site.lnc("topic", "set", self.name, "--max-age", "30d", "--setting", "cleanup.policy=delete")
        self.assertRegex(self.site.refused(*words), r"(?s)cleanup\.policy=compact.*retention\.ms=3600000")
        self.source.lnc("topic", "set", self.name, "--max-age", "30d", "--setting", "cleanup.policy=delete")
        self.site.lnc("tee", "create", self.name, "--to", "audit-" + self.name)
        self.assertIn("the tees of topic", self.site.lnc(*words, "--renumber", "--force", "--yes", *PATIENCE).errors)

    def test_a_new_topic_with_the_name_of_an_earlier_one_fails_the_check(self):
        self.fill()
        self.follow()
        self.operate("failover")
        self.source.lnc("topic", "delete", self.name, "--yes")
        self.fill(3)
        self.assertIn("has a new topic of this name", self.check(1).errors)
        self.site.lnc("topic", "delete", self.name, "--yes")
        self.assertIn("its copy was deleted", self.check(1).errors)
        (recopy,) = self.commands()
        self.site.lnc(*recopy, "--yes", *PATIENCE)
        self.check()
        self.assert_same()

    def test_a_copy_that_is_deleted_after_a_drill_fails_the_check(self):
        self.fill()
        self.follow()
        self.operate("failover")
        self.site.lnc("topic", "delete", self.name, "--yes")
        self.assertIn("its copy was deleted", self.check(1).errors)
        (recopy,) = self.commands()
        self.site.lnc(*recopy, "--yes", *PATIENCE)
        self.check()
        self.assert_same()

    def test_a_late_return_of_a_compacted_topic_needs_force(self):
        self.source.lnc("topic", "create", self.name, "--setting", "cleanup.policy=compact")
        self.follow()
        self.operate("cutover", "--force", "--fence", "none")
        words = ("mirror", "return", self.name, self.name, "--renumber")
        self.site.lnc(*words, "--dry-run")
        self.site.lnc("topic", "set", self.name, "--setting", "delete.retention.ms=1")
        wait_for(lambda: self.site.lnc(*words, "--dry-run", code=None).code, equals=1)
        self.assertIn("tombstones", self.site.refused(*words, "--yes"))

    def test_forwarding_outlasts_a_stop_and_a_recopy(self):
        self.fill()
        self.follow()
        self.operate("forward")
        self.source.lnc("topic", "delete", self.name, "--yes")
        self.source.create(self.name)
        self.site.wait_state(self.name, self.name, "stopped")
        self.assertEqual(self.site.write(self.name, [b"stopped"]), 0)
        self.assertEqual(self.operate("recopy")["row"]["state"], "forwarding")
        self.assertEqual(self.site.write(self.name, [b"copied again"]), 1)


if __name__ == "__main__":
    harness.main()
