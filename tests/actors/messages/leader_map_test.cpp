#include "actors/messages/leader_map.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

namespace lance::actors {
namespace {

constexpr node_id us{1};
constexpr node_id two{2};
constexpr node_id three{3};
constexpr log_id orders{7};

} // namespace

TEST_CASE("a log of which nothing was said is unknown", "[leader_map]") {
  leader_map map{us};
  CHECK(map.where(orders).at == place::unknown);
  map.led(log_id{8}, term{1}, us, true);
  CHECK(map.where(orders).at == place::unknown);
}

TEST_CASE("a leader's term is known where a replica has heard of it", "[leader_map]") {
  leader_map map{us};
  CHECK(map.leader_term(orders) == term{0}); // a node that runs alone
  map.led_alone(orders, term{3});
  CHECK(map.leader_term(orders) == term{3});
  CHECK(map.where(orders).at == place::unknown);

  map = leader_map{us};
  map.ask_leader_of(log_id{1});
  map.placed(orders, std::vector{two, us});
  CHECK_FALSE(map.leader_term(orders));
  map.led(orders, term{4}, two, false);
  const auto before = map.edition();
  map.led(orders, term{5}, two, false);
  CHECK(map.edition() != before);
  map.led(orders, term{6}, std::nullopt, false); // an election that may fail
  CHECK(map.leader_term(orders) == term{5});
  map.placed(orders, std::vector{two, three});
  map.led(orders, term{7}, three, false);
  CHECK_FALSE(map.leader_term(orders));
}

TEST_CASE("whoever leads the metadata knows of a log that nobody here has heard a leader of",
          "[leader_map]") {
  constexpr log_id metadata{1};
  const std::vector<node_id> all{two, us, three};
  leader_map map{us};
  map.ask_leader_of(metadata);
  CHECK(map.where(metadata).at == place::leaderless);
  CHECK(map.where(orders).at == place::leaderless);
  map.led(metadata, term{1}, us, true);
  CHECK(map.where(orders).at == place::leaderless);
  map.knows_all(true);
  CHECK(map.where(orders).at == place::unknown); // there is none
  map.placed(orders, all);
  CHECK(map.where(orders).at == place::leaderless);

  map.led(metadata, term{2}, three, false);
  CHECK(map.where(orders) == whereabouts{place::node, three});
  map.led(orders, term{1}, std::nullopt, false); // somebody asks for votes
  CHECK(map.where(orders) == whereabouts{place::node, three});
  map.led(orders, term{1}, two, false);
  CHECK(map.where(orders) == whereabouts{place::node, two});
  map.led(orders, term{2}, std::nullopt, false);
  CHECK(map.where(orders).at == place::leaderless); // for as long as an election takes
}

TEST_CASE("a member here says who leads", "[leader_map]") {
  leader_map map{us};
  map.led(orders, term{2}, two, false);
  CHECK(map.where(orders) == whereabouts{place::node, two});
  map.led(orders, term{3}, us, false); // elected, but not ready for appends
  CHECK(map.where(orders).at == place::leaderless);
  map.led(orders, term{3}, us, true);
  CHECK(map.where(orders) == whereabouts{place::here, us});
  map.led(orders, term{3}, std::nullopt, false); // stepped down
  CHECK(map.where(orders).at == place::leaderless);
  map.placed(orders, {}); // deleted
  CHECK(map.where(orders).at == place::unknown);
  map.led(orders, term{3}, std::nullopt, false); // the last word of the member
  CHECK(map.where(orders).at == place::unknown);
}

TEST_CASE("higher terms win, whatever order they come in", "[leader_map]") {
  leader_map map{us};
  map.led(orders, term{5}, three, false);
  map.led(orders, term{4}, us, true);
  CHECK(map.where(orders) == whereabouts{place::node, three});
  map.led(orders, term{4}, std::nullopt, false);
  CHECK(map.where(orders) == whereabouts{place::node, three});
  map.led(orders, term{6}, us, true);
  CHECK(map.where(orders).at == place::here);
}

TEST_CASE("a log without a replica here is asked for where it has one", "[leader_map]") {
  leader_map map{us};
  const std::vector<node_id> both{three, two};
  map.placed(orders, both);
  CHECK(map.where(orders) == whereabouts{place::node, three});
  CHECK(map.replicas(orders).size() == 2);
  map.placed(orders, {}); // deleted
  CHECK(map.where(orders).at == place::unknown);
}

TEST_CASE("a replica that comes here is believed, in either order of the two words",
          "[leader_map]") {
  const std::vector<node_id> both{three, two};
  const std::vector<node_id> with_us{three, us};
  const bool member_first = GENERATE(true, false);
  leader_map map{us};
  map.placed(orders, both);
  if (member_first)
    map.led(orders, term{4}, two, false);
  map.placed(orders, with_us);
  if (!member_first)
    map.led(orders, term{4}, two, false);
  CHECK(map.where(orders) == whereabouts{place::node, two});
  map.led(orders, term{4}, std::nullopt, false);
  CHECK(map.where(orders).at == place::leaderless);
  CHECK(std::ranges::equal(map.replicas(orders), with_us));
}

TEST_CASE("a replica that goes away takes what its member said with it", "[leader_map]") {
  leader_map map{us};
  map.led(orders, term{9}, two, false);
  const std::vector<node_id> both{three, two};
  map.placed(orders, both);
  CHECK(map.where(orders) == whereabouts{place::node, three});
}

TEST_CASE("a leader that loses its place serves until its term ends", "[leader_map]") {
  leader_map map{us};
  map.led(orders, term{9}, us, true);
  map.placed(orders, std::vector{three, two});
  CHECK(map.where(orders) == whereabouts{place::here, us});
  CHECK(map.leader_term(orders) == term{9});
  CHECK(map.any_partition_led());
  map.led(orders, term{9}, std::nullopt, false);
  CHECK(map.where(orders) == whereabouts{place::node, three});
}

TEST_CASE("a replica is spare while the log has all wanted replicas in sync without it") {
  const node_id four{4};
  const log_id moving{7};
  leader_map leaders{us};
  const auto spare_with = [&](std::vector<node_id> in_sync) {
    const wire::led_log state{moving, term{5}, std::move(in_sync)};
    leaders.take({four, {state}});
    return leaders.is_spare_here(moving);
  };
  leaders.placed(moving, std::vector{four, two, us}); // It moves from node 3 to this node.
  CHECK_FALSE(leaders.is_spare_here(moving));
  CHECK(spare_with({four, two, three}));
  CHECK_FALSE(spare_with({four, two})); // It replaces a lost replica.
  CHECK_FALSE(spare_with({four, two, us}));
  CHECK_FALSE(spare_with({}));
}

TEST_CASE("a replica that waits for its disk does not hide the next leader", "[leader_map]") {
  leader_map map{us};
  map.led(orders, term{9}, us, true);
  map.led(orders, term{9}, std::nullopt, false);
  map.take({three, {{orders, term{8}, {three, two}}}});
  CHECK(map.where(orders).at == place::leaderless);
  map.take({two, {{orders, term{10}, {two, three}}}});
  CHECK(map.where(orders) == whereabouts{place::node, two});
  map.take({.node = two, .unlinked = true});
  CHECK(map.where(orders).at == place::leaderless);
}

TEST_CASE("a follower that waits for its disk does not keep the previous leader", "[leader_map]") {
  leader_map map{us};
  map.led(orders, term{9}, three, false);
  if (GENERATE(false, true)) // It has saved its vote, and waits for a truncation.
    map.led(orders, term{10}, std::nullopt, false);
  map.take({two, {{orders, term{10}, {two, three}}}});
  CHECK(map.where(orders) == whereabouts{place::node, two});
  map.led(orders, term{11}, std::nullopt, false);
  CHECK(map.where(orders).at == place::leaderless);
}

TEST_CASE("a leader behind a cut link is believed while it is relayed", "[leader_map]") {
  leader_map map{us};
  map.ask_leader_of(log_id{1});
  if (GENERATE(true, false)) { // Otherwise this node has started during the cut.
    map.led(orders, term{9}, two, false);
    map.led(orders, term{9}, std::nullopt, false);
  }
  map.take({two, {{orders, term{9}, {two, three}}}});
  CHECK(map.where(orders).at == place::leaderless); // The leader may have been killed.
  const auto before = map.edition();
  map.set_relayed({two});
  CHECK(map.edition() != before);
  CHECK(map.where(orders) == whereabouts{place::node, two});

  SECTION("the relay ends") {
    map.set_relayed({});
  }
  SECTION("the leader resigns") {
    map.take({two, {{orders, term{9}, {}}}});
  }
  SECTION("a later term begins") {
    map.led(orders, term{10}, three, false);
    CHECK(map.where(orders) == whereabouts{place::node, three});
    map.led(orders, term{10}, std::nullopt, false);
  }
  CHECK(map.where(orders).at == place::leaderless);
}

} // namespace lance::actors
