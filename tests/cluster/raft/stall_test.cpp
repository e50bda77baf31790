// A machine that stands still for seconds and then runs on: the members of a group were not silent,
// their messages only wait to be received.
#include <catch2/catch.hpp>

#include "tests/cluster/raft/trio.hpp"

using namespace lance;
using namespace lance::cluster;

TEST_CASE("a group keeps its leader when the whole machine has stalled") {
  trio group{GENERATE(true, false)};
  group.append();
  group.pass(2 * group.chosen.election_ns);
  const auto in_term = group.leader().current_term();
  group.campaigns = 0;
  group.now_ns += 3 * group.chosen.idle_heartbeat_ns;
  SECTION("its leader notices first") {}
  SECTION("its followers notice first") {
    for (const std::uint16_t node : {std::uint16_t{2}, std::uint16_t{3}}) {
      group.member(node).tick(group.at(node), group.out);
      group.perform(node);
    }
  }
  group.pass(2 * group.chosen.election_ns);
  CHECK(group.campaigns == 0);
  CHECK(group.leader().now() == role::leader);
  CHECK(group.leader().current_term() == in_term);
}

TEST_CASE("a leader without followers steps down a heartbeat after a stall") {
  trio group{false};
  group.pass(2 * group.chosen.election_ns);
  group.cut_off = node_id{1};
  group.now_ns += 3 * group.chosen.election_ns;
  group.pass(group.chosen.heartbeat_ns / 2);
  CHECK(group.leader().now() == role::leader);
  group.pass(group.chosen.heartbeat_ns);
  CHECK(group.leader().now() != role::leader);
}

TEST_CASE("another input does not put off the tick that ends the wait after a stall") {
  trio group{false};
  group.pass(2 * group.chosen.election_ns);
  group.cut_off = node_id{1};
  const auto heartbeat_ns = group.chosen.heartbeat_ns;
  group.now_ns += 3 * group.chosen.election_ns + heartbeat_ns / 2; // between two heartbeats
  group.pass(heartbeat_ns);
  REQUIRE(group.leader().now() == role::leader);
  group.append();
  CHECK(group.leader().due_ns() <= group.now_ns);
  group.pass(heartbeat_ns / 10);
  CHECK(group.leader().now() != role::leader);
}

TEST_CASE("a leader without followers steps down also on a node that is always late") {
  trio group{false};
  group.pass(2 * group.chosen.election_ns);
  group.cut_off = node_id{1};
  const auto until = group.now_ns + 3 * group.chosen.election_ns;
  for (; group.now_ns < until; group.now_ns += 3 * group.chosen.heartbeat_ns) {
    group.leader().tick(group.at(1), group.out);
    group.perform(1);
  }
  CHECK(group.leader().now() != role::leader);
}

TEST_CASE("a follower that has stalled campaigns a heartbeat later when its leader is gone") {
  trio group{false};
  group.pass(2 * group.chosen.election_ns);
  group.cut_off = node_id{1};
  group.now_ns += 3 * group.chosen.election_ns;
  group.pass(group.chosen.election_ns);
  CHECK((group.member(2).now() == role::leader) != (group.member(3).now() == role::leader));
}

TEST_CASE("a leader that has stalled acknowledges nothing before a majority answers") {
  trio group{false};
  group.append();
  group.pass(2 * group.chosen.election_ns);
  group.now_ns += 3 * group.chosen.election_ns;
  group.leader().tick(group.at(1), group.out);
  CHECK(group.leader().now() == role::leader);
  CHECK_FALSE(group.out.acks); // another member may lead by now
  CHECK_FALSE(group.leader().acks());
  group.perform(1);
  group.leader().tick(group.at(1), group.out);
  CHECK(group.out.acks);
  CHECK(group.leader().acks());
}
