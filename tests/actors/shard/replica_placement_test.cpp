#include "actors/shard/replica_placement.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

#include "cluster/groups/classic_group.hpp"

namespace lance::actors {
namespace {

using cluster::member_step;
using cluster::membership_step;

constexpr node_id n1{1};
constexpr node_id n2{2};
constexpr node_id n3{3};
constexpr node_id n4{4};

/// A log that node 1 leads, with healthy followers.
struct placed_log {
  cluster::membership members;
  std::vector<node_id> wanted;
  std::vector<node_id> mute{};
  std::vector<node_id> disconnected{};
  std::vector<node_id> behind{};
  std::vector<node_id> without_room{};
  std::vector<node_id> busy{};
  std::optional<node_id> long_away{};
  bool internal_log = false;
  bool may_hand_over = true;

  [[nodiscard]] placement_step next() const {
    std::vector<cluster::follower_view> followers;
    for (const auto& nodes : {members.voters, members.learners})
      for (const auto node : nodes)
        if (node != n1) {
          followers.emplace_back();
          followers.back().node = node;
          followers.back().how = cluster::feed::streaming;
        }
    const auto absent = [](const std::vector<node_id>& from) {
      return [&from](node_id node) { return std::ranges::count(from, node) == 0; };
    };
    return next_placement_step({.members = members,
                                .followers = followers,
                                .wanted = wanted,
                                .mute = mute,
                                .self = n1,
                                .internal_log = internal_log,
                                .connected = absent(disconnected),
                                .caught_up = absent(behind),
                                .long_away = long_away,
                                .may_hand_over = may_hand_over,
                                .takes_replica = absent(without_room),
                                .takes_lead = absent(busy)});
  }
};

placement_step change(membership_step step, node_id node) {
  return member_step{step, node};
}

} // namespace

TEST_CASE("a log that is placed as wanted stays as it is") {
  const placed_log log{.members = {{n1, n2, n3}, {}}, .wanted = {n1, n2, n3}};
  CHECK(log.next() == placement_step{});
  CHECK(placed_as_wanted(log.members, log.wanted, {}));
  CHECK_FALSE(placed_as_wanted(log.members, {n1, n2}, {}));
  CHECK_FALSE(placed_as_wanted(log.members, log.wanted, {n3}));
  CHECK(placed_as_wanted({{n1, n2}, {n3}}, log.wanted, {n3}));
}

TEST_CASE("a replica moves: the new one learns, votes, and then the old one is removed") {
  placed_log log{.members = {{n1, n2, n3}, {}}, .wanted = {n1, n2, n4}};
  CHECK(log.next() == change(membership_step::add_learner, n4));
  log.members.learners = {n4};
  log.behind = {n4};
  CHECK(log.next() == placement_step{});
  log.behind.clear();
  CHECK(log.next() == change(membership_step::promote, n4));
  log.members = {{n1, n2, n3, n4}, {}};
  CHECK(log.next() == change(membership_step::remove, n3));
}

TEST_CASE("a voter is not removed while the others would have no majority") {
  placed_log log{.members = {{n1, n2, n3}, {}}, .wanted = {n1, n2}, .disconnected = {n2}};
  CHECK(log.next() == placement_step{});
  log.disconnected.clear();
  CHECK(log.next() == change(membership_step::remove, n3));
}

TEST_CASE("an internal log goes from one voter to three, not to two") {
  placed_log log{
      .members = {{n1}, {n2, n3}}, .wanted = {n1, n2, n3}, .behind = {n3}, .internal_log = true};
  CHECK(log.next() == placement_step{});
  log.behind.clear();
  CHECK(log.next() == change(membership_step::promote, n2));
  log.behind = {n3};
  log.internal_log = false;
  CHECK(log.next() == change(membership_step::promote, n2));
}

TEST_CASE("an internal log never depends on the vote of the node that joined last") {
  // Node 2 has returned with a new disk, so the leader has added it after node 3.
  placed_log log{.members = {{n1}, {n3, n2}}, .wanted = {n1, n2, n3}, .internal_log = true};
  CHECK(log.next() == change(membership_step::promote, n3));
  log.members = {{n1, n3}, {n2}};
  CHECK(log.next() == change(membership_step::promote, n2));
}

TEST_CASE("a voter that is to be mute, or is away for long, becomes a learner") {
  placed_log log{.members = {{n1, n2, n3}, {}}, .wanted = {n1, n2, n3}, .mute = {n3}};
  CHECK(log.next() == change(membership_step::demote, n3));
  log.mute.clear();
  log.long_away = n2;
  CHECK(log.next() == change(membership_step::demote, n2));
}

TEST_CASE("the preferred leader gets the log when it can lead") {
  placed_log log{.members = {{n1, n2, n3}, {}}, .wanted = {n2, n1, n3}, .may_hand_over = false};
  CHECK(log.next() == placement_step{});
  log.may_hand_over = true;
  CHECK(log.next() == placement_step{n2});
  log.disconnected = {n2}; // this node stays the leader: node 3 is not preferred
  CHECK(log.next() == placement_step{});
}

TEST_CASE("a coordinator stays until the sessions that it renewed have ended, unless it must go") {
  constexpr auto session_of_kafka_ns = 45 * s_in_ns;
  const auto renewed_ns = session_of_kafka_ns + cluster::classic_options{}.takeover_grace_ns;
  const auto of_partition_ns = least_term_ns(false, n1, {n2, n1, n3}, {});
  CHECK(least_term_ns(true, n1, {n2, n1, n3}, {}) > renewed_ns);
  CHECK(of_partition_ns < renewed_ns);
  CHECK(least_term_ns(true, n1, {n2, n3, n4}, {}) == of_partition_ns);
  CHECK(least_term_ns(true, n1, {n2, n1, n3}, {n1}) == of_partition_ns);
}

TEST_CASE("a leader that is to lose its replica hands over to any wanted one") {
  placed_log log{.members = {{n1, n2, n3}, {}}, .wanted = {n2, n3}};
  CHECK(log.next() == placement_step{n2});
  log.disconnected = {n2};
  CHECK(log.next() == placement_step{n3});
}

TEST_CASE("a leader that moves hands over once, unless its successor is down") {
  placed_log log{.members = {{n1, n2, n3}, {n4}}, .wanted = {n4, n2, n3}, .behind = {n4}};
  CHECK(log.next() == placement_step{});
  log.disconnected = {n4};
  CHECK(log.next() == placement_step{n2});
  log.disconnected.clear();
  log.members = {{n1, n2, n3, n4}, {}};
  CHECK(log.next() == placement_step{n4});
}

TEST_CASE("a busy node does not get the log, and another one does if the leader has to leave") {
  placed_log log{.members = {{n1, n2, n3}, {}}, .wanted = {n2, n1, n3}, .busy = {n2}};
  CHECK(log.next() == placement_step{});
  log.wanted = {n2, n3};
  CHECK(log.next() == placement_step{n3});
}

TEST_CASE("a node without room for a new replica holds up no other one, and no voter leaves") {
  placed_log log{.members = {{n1, n4}, {}}, .wanted = {n1, n3, n2}, .without_room = {n3}};
  CHECK(log.next() == change(membership_step::add_learner, n2));
  log.members = {{n1, n4}, {n2}};
  CHECK(log.next() == change(membership_step::promote, n2));
  log.members = {{n1, n2, n4}, {}};
  CHECK(log.next() == placement_step{});
  log.without_room.clear();
  CHECK(log.next() == change(membership_step::add_learner, n3));
}

} // namespace lance::actors
