#include "cluster/mirror/group_task.hpp"

#include <catch2/catch.hpp>

#include "cluster/mirror/group_moves.hpp"
#include "tests/cluster/mirror/two_sides.hpp"

namespace lance::cluster::mirror::two_sides {

TEST_CASE_METHOD(sides, "mirrored groups: an empty group stays a copy, and is sent once") {
  near.known.formats = GENERATE(5U, 6U);
  group_task task{"old", far, near};
  commit_far("nightly", 2);
  near.run(task, 30);
  CHECK(near.offset_of("nightly") == 2);
  CHECK(near.groups.origin_of("nightly").is_copy());
  CHECK(near.changes_sent == 1);
  wire::mirror_link_facts facts;
  task.describe(facts);
  CHECK(facts.groups_copied == 1);
  CHECK(facts.groups_ms > 29'000);
}

TEST_CASE_METHOD(sides, "mirrored groups: a wanted group moves after its members and its log") {
  near.known.formats = GENERATE(5U, 6U);
  group_task task{"old", far, near};
  near.wanted = {"billing"};
  commit_far("billing", 2, 1);
  near.run(task, 100);
  CHECK_FALSE(near.is_own("billing"));

  far.log.add(batch_with({"d"}));
  commit_far("billing", 4);
  near.run(task, 10);
  CHECK(near.offset_of("billing") == 3);
  CHECK(near.groups.origin_of("billing").lowered);
  CHECK_FALSE(near.is_own("billing"));

  near.log = far.log;
  near.run(task, 3);
  CHECK(near.is_own("billing"));
  CHECK(near.offset_of("billing") == 4);

  near.set_running("billing", true);
  near.commit("billing", 4);
  commit_far("billing", 1, 1);
  group_task successor{"old", far, near};
  near.run(successor, 3);
  CHECK(near.offset_of("billing") == 4);
  wire::mirror_link_facts facts;
  successor.describe(facts);
  CHECK(facts.groups_split == texts{"billing"});
}

TEST_CASE_METHOD(sides, "mirrored groups: commits without members hold a group at the source") {
  near.known.formats = GENERATE(5U, 6U);
  group_task task{"old", far, near};
  commit_far("flink", 0);
  near.run(task, 1);
  for (std::int64_t offset = 1; offset <= 3; ++offset) {
    commit_far("flink", offset);
    near.wanted = {"flink"};
    near.run(task, 5);
    CHECK_FALSE(near.is_own("flink"));
  }
  near.run(task, 5);
  CHECK(near.is_own("flink"));
}

TEST_CASE_METHOD(sides, "mirrored groups: members hold a group unless it reads other topics") {
  near.known.formats = GENERATE(5U, 6U);
  group_task task{"old", far, near};
  far.its_groups["other"] = {1, {{"other", "payments", 0, 9}}};
  far.its_groups["silent"] = {1, {}};
  near.wanted = {"other", "silent"};
  near.run(task, 5);
  CHECK(near.wanted == texts{"silent"});
  near.run(task, 120);
  CHECK(near.wanted == texts{"silent"});
  CHECK(task.list().groups.at(0).state == wire::mirror_group_state::waiting);
  CHECK_THAT(task.list().groups.at(0).detail, Catch::Contains("members at the source"));
  if (GENERATE(false, true))
    near.take_over();
  else
    far.its_groups["silent"].members = 0;
  near.run(task, 5);
  CHECK(near.wanted.empty());
}

TEST_CASE_METHOD(sides, "mirrored groups: the last copy serves only if it found the group empty") {
  near.known.formats = GENERATE(5U, 6U);
  group_task task{"old", far, near};
  commit_far("ended", 2);
  commit_far("living", 2, 1);
  near.run(task, 2);
  far.is_away = true;
  near.wanted = {"ended", "living", "new"};
  group_task successor{"old", far, near};
  near.run(successor, 5);
  CHECK(near.wanted.size() == 3);
  near.take_over();
  near.run(successor, 5);
  CHECK(near.wanted == texts{"living"});
}

TEST_CASE_METHOD(sides, "mirrored groups: a take-over releases groups that have members") {
  near.known.formats = GENERATE(5U, 6U);
  group_task task{"old", far, near};
  commit_far("billing", 1, 1);
  near.run(task, 2);
  commit_far("billing", 2, 1);
  const bool has_source = GENERATE(false, true);
  REQUIRE(release_groups("old", texts{"orders"}, has_source ? &far : nullptr, near));
  CHECK(near.is_own("billing"));
  CHECK(near.offset_of("billing") == (has_source ? 2 : 1));
}

/// The group `billing` has a copy of the offset 1.
struct copied_group : sides {
  group_task task{"old", far, near};

  copied_group() {
    commit_far("billing", 1);
    near.run(task, 2);
  }
  bool join() {
    near.wanted = {"billing"};
    near.run(task, 10);
    return near.is_own("billing");
  }
  void move_and_commit(std::int64_t offset) {
    REQUIRE(join());
    near.commit("billing", offset);
  }
  wire::mirror_note roll_back(const std::string& group = "billing") {
    return roll_back_groups(*near.known.table.find_link("old"), {&group, 1}, far, near)
        .value()
        .notes.at(0);
  }
  [[nodiscard]] std::int64_t at_source() const {
    return far.its_groups.at("billing").offsets.at(0).offset;
  }
  [[nodiscard]] wire::mirror_group_status status() const { return task.list().groups.at(0); }
};

TEST_CASE_METHOD(copied_group, "mirrored groups: offsets are copied again after a drill") {
  REQUIRE(release_groups("old", texts{"orders"}, nullptr, near));
  near.commit("billing", 3);
  REQUIRE(near.update({.replaced = {"orders"}}));
  near.log = far.log;
  commit_far("billing", 2, GENERATE(0U, 1U));
  group_task of_new_link{"old", far, near};
  near.run(of_new_link, 3);
  CHECK(near.offset_of("billing") == 2);
}

TEST_CASE_METHOD(copied_group, "mirrored groups: a group that ran at the source moves again") {
  move_and_commit(2);
  near.run(task, 70);
  REQUIRE(near.offset_of("billing") == 2);
  commit_far("billing", 3, GENERATE(0U, 1U));
  near.run(task, 3);
  CHECK(status().state == wire::mirror_group_state::copied);
  commit_far("billing", 3);
  CHECK(join());
  CHECK(near.offset_of("billing") == 3);
}

TEST_CASE_METHOD(copied_group, "mirrored groups: a split ends when the members here stop") {
  move_and_commit(2);
  near.set_running("billing", true);
  commit_far("billing", 3, 1);
  near.run(task, 3);
  CHECK(status().state == wire::mirror_group_state::split);
  CHECK(status().blocks);
  CHECK(near.offset_of("billing") == 2);
  near.set_running("billing", false);
  near.run(task, 3);
  CHECK_FALSE(status().blocks);
  CHECK(near.offset_of("billing") == 3);
}

TEST_CASE_METHOD(copied_group, "mirrored groups: a topic that is added later brings its offsets") {
  far.topics.emplace_back("payments");
  far.its_groups["billing"].offsets.push_back({"billing", "payments", 0, 2});
  move_and_commit(3);
  near.set_running("billing", true);
  CHECK_THAT(status().detail, Catch::Contains("payments, which the link does not copy"));

  REQUIRE(near.update({.marked = {{wire::mirror_mark_kind::offsets_pending, "payments"}}}));
  near.add_topic("payments");
  CHECK(near.awaits_offset("billing", "payments"));
  near.run(task, 3);
  CHECK(near.offset_of("billing", "payments") == 2);
  CHECK(near.offset_of("billing") == 3);
  CHECK_FALSE(near.awaits_offset("billing", "payments"));
  CHECK_FALSE(near.awaits_offset("new", "payments"));
}

TEST_CASE_METHOD(copied_group, "mirrored groups: an open transaction delays only the move") {
  commit_far("billing", 2);
  far.its_groups["billing"].in_transaction = true;
  CHECK_FALSE(join());
  CHECK(near.offset_of("billing") == 2);
  CHECK_THAT(status().detail, Catch::Contains("transaction"));
  far.its_groups["billing"].in_transaction = false;
  CHECK(join());
}

TEST_CASE_METHOD(copied_group, "mirrored groups: an offset beyond the source's end is lowered") {
  commit_far("billing", 900);
  CHECK(join());
  CHECK(near.offset_of("billing") == 3);
  CHECK_FALSE(near.awaits_offset("billing", "orders"));
  CHECK_THAT(status().detail, Catch::Contains("orders/0 lies beyond the end"));
}

TEST_CASE_METHOD(copied_group, "mirrored groups: a deletion at the source reaches only a copy") {
  std::int64_t expected = 1;
  SECTION("the group is a copy") {
    expected = -1;
  }
  SECTION("the group has moved") {
    REQUIRE(join());
  }
  SECTION("the topic is own") {
    near.take_over();
  }
  SECTION("the source has lost the topic") {
    far.topics.clear();
  }
  SECTION("the source has another topic of that name") {
    far.uuid = "second";
  }
  far.its_groups.clear();
  near.run(task, 5);
  CHECK(near.offset_of("billing") == expected);
}

TEST_CASE_METHOD(copied_group, "mirrored groups: a new leader finds a deletion before the move") {
  group_task successor{"old", far, near};
  SECTION("the new leader has never seen the group") {}
  SECTION("it has seen members without offsets") {
    far.its_groups.at("billing") = {.members = 1};
    near.run(successor, 1);
  }
  far.its_groups.clear();
  near.wanted = {"billing"};
  near.run(successor, 10);
  CHECK(near.is_own("billing"));
  CHECK(near.offset_of("billing") == -1);
}

TEST_CASE_METHOD(sides, "mirrored groups: no group waits after the fail-over of the last topic") {
  near.take_over();
  CHECK(group_waits(near.known.table, "new", {}, group_access::join));
  near.change_row([](wire::mirror_topic& row) { row.order.failover = true; });
  CHECK_FALSE(group_waits(near.known.table, "new", {}, group_access::join));
  near.add_topic("payments");
  CHECK(group_waits(near.known.table, "new", {}, group_access::join));
}

TEST_CASE_METHOD(sides, "mirrored groups: a reader blocks until it is selected or excluded") {
  near.select_groups(GENERATE(texts{}, texts{"billing"}));
  commit_far("audit", 2);
  far.its_groups["other"] = {1, {{"other", "payments", 0, 9}}};
  group_task task{"old", far, near};
  near.run(task, 5);
  const auto listed = task.list().groups;
  REQUIRE(listed.size() == 1);
  CHECK(listed[0].state == wire::mirror_group_state::not_copied);
  CHECK(listed[0].blocks);
  near.select_groups({"billing", "!audit"});
  near.run(task, 3);
  CHECK(task.list().groups.empty());
  CHECK(near.offset_of("audit") == -1);
}

TEST_CASE_METHOD(copied_group, "group rollback: the source continues where the group has stopped") {
  const auto offset = GENERATE(0, 3);
  move_and_commit(offset);
  if (GENERATE(false, true))
    near.take_over();
  CHECK(roll_back().error.detail == "committed 1 offset at the source");
  CHECK_FALSE(roll_back().blocks);
  near.run(task, 3);
  CHECK(at_source() == offset);
  CHECK(near.offset_of("billing") == offset);
}

TEST_CASE_METHOD(copied_group, "group rollback: never undoes what the group did at the source") {
  if (GENERATE(false, true))
    move_and_commit(2);
  commit_far("billing", 3);
  CHECK_FALSE(roll_back().blocks);
  CHECK(at_source() == 3);
}

TEST_CASE_METHOD(copied_group, "group rollback: a refusal has a reason, and commits nothing") {
  move_and_commit(2);
  std::string group = "billing";
  std::string reason;
  SECTION("members here") {
    near.set_running(group, true);
    reason = "Stop it";
  }
  SECTION("members at the source") {
    commit_far(group, 1, 1);
    reason = "members at the source";
  }
  SECTION("an offset beyond the fork") {
    near.take_over();
    near.commit(group, 4);
    reason = "lnc mirror return old orders";
  }
  SECTION("a recreated topic") {
    far.uuid = "second";
    reason = "new id";
  }
  SECTION("an unknown group") {
    group = "other";
    reason = "no offsets";
  }
  const auto note = roll_back(group);
  CHECK(note.blocks);
  CHECK_THAT(note.error.detail, Catch::Contains(reason));
  CHECK(at_source() == 1);
}

} // namespace lance::cluster::mirror::two_sides
