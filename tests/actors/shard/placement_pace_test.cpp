#include "actors/shard/placement_pace.hpp"

#include <catch2/catch.hpp>

namespace lance::actors {

namespace {

constexpr node_id empty_node{2};
constexpr node_id full_node{3};
constexpr std::uint64_t refill_ns = 5 * s_in_ns;

// Adds replicas of the logs from 1 on for as long as the pace allows, and returns their number.
unsigned add_replicas(placement_pace& pace, std::uint64_t now_ns) {
  unsigned added = 0;
  while (added < 1000 && pace.may_add(empty_node, now_ns))
    pace.stepped(log_id{++added}, cluster::membership_step::add_learner, empty_node, now_ns);
  return added;
}

} // namespace

TEST_CASE("the shards of a node share its new replicas") {
  const auto [shards, replicas] =
      GENERATE(Catch::Generators::table<unsigned, unsigned>({{1, 64}, {3, 22}, {100, 1}}));
  placement_pace pace{shards};
  CHECK(add_replicas(pace, refill_ns) == replicas);
}

TEST_CASE("a node gets another replica when a new one votes, or is not new any more") {
  placement_pace pace{1};
  REQUIRE(add_replicas(pace, refill_ns) == placement_pace::new_replicas);
  CHECK(pace.may_add(full_node, refill_ns));

  SECTION("a promotion makes room at once") {
    pace.stepped(log_id{7}, cluster::membership_step::promote, full_node, refill_ns);
    CHECK_FALSE(pace.may_add(empty_node, refill_ns));
    pace.stepped(log_id{7}, cluster::membership_step::promote, empty_node, refill_ns);
    CHECK(pace.may_add(empty_node, refill_ns));
  }
  SECTION("replicas that never catch up do not keep the others waiting") {
    CHECK_FALSE(pace.may_add(empty_node, refill_ns + placement_pace::new_for_ns - 1));
    CHECK(add_replicas(pace, refill_ns + placement_pace::new_for_ns) ==
          placement_pace::new_replicas);
  }
}

TEST_CASE("a node is too busy to lead while replicas wait to be added to it") {
  placement_pace pace{1};
  pace.stepped(log_id{1}, cluster::membership_step::add_learner, empty_node, refill_ns);
  CHECK_FALSE(pace.is_busy(empty_node, refill_ns)); // A single move holds nothing up.

  (void)add_replicas(pace, refill_ns);
  CHECK(pace.is_busy(empty_node, refill_ns + placement_pace::new_for_ns - 1));
  CHECK_FALSE(pace.is_busy(full_node, refill_ns));
  CHECK_FALSE(pace.is_busy(empty_node, refill_ns + placement_pace::new_for_ns));
}

TEST_CASE("a node is too busy to lead while it starts or stops") {
  using wire::unready_reason;
  placement_pace pace{1};
  pace.heard(empty_node, GENERATE(unready_reason::starting, unready_reason::stopping));
  CHECK(pace.is_busy(empty_node, refill_ns));
  CHECK_FALSE(pace.is_busy(full_node, refill_ns));
  pace.heard(empty_node, unready_reason::catching_up); // The node serves clients meanwhile.
  CHECK_FALSE(pace.is_busy(empty_node, refill_ns));
}

TEST_CASE("a node is handed no logs while its disk hangs, or while it is impaired") {
  placement_pace pace{1};
  pace.heard(empty_node, wire::unready_reason::disk_hangs);
  CHECK(pace.is_busy(empty_node, refill_ns));
  pace.heard(empty_node, std::nullopt, true);
  CHECK(pace.is_busy(empty_node, refill_ns));
  pace.heard(empty_node, std::nullopt, false);
  CHECK_FALSE(pace.is_busy(empty_node, refill_ns));
}

TEST_CASE("a node with a corrupted internal log may still lead partitions") {
  placement_pace pace{1};
  pace.heard_of_corruption(empty_node, true);
  CHECK(pace.has_corrupted_internal_log(empty_node));
  CHECK_FALSE(pace.has_corrupted_internal_log(full_node));
  CHECK_FALSE(pace.is_busy(empty_node, refill_ns));
  pace.heard_of_corruption(empty_node, false);
  CHECK_FALSE(pace.has_corrupted_internal_log(empty_node));
}

TEST_CASE("a node that clients may not find yet gets replicas, and no leadership") {
  placement_pace pace{1};
  const auto found_ns = refill_ns + 30 * s_in_ns;
  pace.withhold(empty_node, found_ns);
  CHECK(add_replicas(pace, refill_ns) == placement_pace::new_replicas);
  CHECK(pace.is_busy(empty_node, found_ns - 1));
  CHECK_FALSE(pace.is_busy(empty_node, found_ns));
}

} // namespace lance::actors
