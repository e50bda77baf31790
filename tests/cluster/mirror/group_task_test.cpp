#include "cluster/mirror/group_task.hpp"

#include <catch2/catch.hpp>

#include "tests/cluster/mirror/two_sides.hpp"

namespace lance::cluster::mirror::two_sides {

TEST_CASE_METHOD(sides, "mirrored groups: an empty group stays a copy, and is sent once") {
  group_task task{"old", far, near};
  commit_far("nightly", 2);
  near.run(task, 30);
  CHECK(near.groups["nightly"].offset == 2);
  CHECK(near.groups["nightly"].origin.is_copy());
  CHECK(near.changes_sent == 1);
  wire::mirror_link_facts facts;
  task.describe(facts);
  CHECK(facts.groups_copied == 1);
  CHECK(facts.groups_ms > 29'000);
}

TEST_CASE_METHOD(sides, "mirrored groups: a wanted group moves after its members and its log") {
  group_task task{"old", far, near};
  near.wanted = {"billing"};
  commit_far("billing", 2, 1);
  near.run(task, 100);
  CHECK_FALSE(near.groups["billing"].origin.own);

  commit_far("billing", 4);
  near.run(task, 10);
  CHECK(near.groups["billing"].offset == 3);
  CHECK(near.groups["billing"].origin.lowered);
  CHECK_FALSE(near.groups["billing"].origin.own);

  add_to_both(batch_with({"d"}));
  near.run(task, 3);
  CHECK(near.groups["billing"].origin.own);
  CHECK(near.groups["billing"].offset == 4);

  commit_far("billing", 1, 1);
  group_task successor{"old", far, near};
  near.run(successor, 3);
  CHECK(near.groups["billing"].offset == 4);
  wire::mirror_link_facts facts;
  successor.describe(facts);
  CHECK(facts.groups_split == texts{"billing"});
}

TEST_CASE_METHOD(sides, "mirrored groups: commits without members hold a group at the source") {
  group_task task{"old", far, near};
  commit_far("flink", 0);
  near.run(task, 1);
  for (std::int64_t offset = 1; offset <= 3; ++offset) {
    commit_far("flink", offset);
    near.wanted = {"flink"};
    near.run(task, 5);
    CHECK_FALSE(near.groups["flink"].origin.own);
  }
  near.run(task, 5);
  CHECK(near.groups["flink"].origin.own);
}

TEST_CASE_METHOD(sides, "mirrored groups: members without mirrored offsets do not hold for ever") {
  group_task task{"old", far, near};
  far.its_groups["other"] = {1, {{"other", "payments", 0, 9}}};
  far.its_groups["silent"] = {1, {}};
  near.wanted = {"other", "silent"};
  near.run(task, 5);
  CHECK(near.wanted == texts{"silent"});
  near.run(task, 60);
  CHECK(near.wanted.empty());
}

TEST_CASE_METHOD(sides, "mirrored groups: the last copy serves only if it found the group empty") {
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
  group_task task{"old", far, near};
  commit_far("billing", 1, 1);
  near.run(task, 2);
  commit_far("billing", 2, 1);
  const bool has_source = GENERATE(false, true);
  REQUIRE(release_groups("old", texts{"orders"}, has_source ? &far : nullptr, near));
  CHECK(near.groups["billing"].origin.own);
  CHECK(near.groups["billing"].offset == (has_source ? 2 : 1));
}

} // namespace lance::cluster::mirror::two_sides
