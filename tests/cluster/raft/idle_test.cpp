// An idle group costs next to nothing: its leader says rarely that it is there, and whatever
// followers have to know soon ends that.
#include <catch2/catch.hpp>

#include "tests/cluster/raft/trio.hpp"

using namespace lance;
using namespace lance::cluster;

TEST_CASE("an idle group needs a tick every few seconds, and keeps its leader") {
  trio group;
  group.append();
  group.pass(2 * group.chosen.election_ns);
  REQUIRE(group.leader().idle());
  group.ticks = group.campaigns = 0;
  group.pass(100 * group.chosen.idle_heartbeat_ns);
  CHECK(group.ticks <= 101);
  CHECK(group.campaigns == 0);
  CHECK(group.leader().idle());
}

TEST_CASE("what followers have to know ends an idle time") {
  trio group;
  group.append();
  group.pass(2 * group.chosen.election_ns);
  REQUIRE(group.leader().idle());
  SECTION("a record") {
    group.append();
  }
  SECTION("a transfer of leadership") {
    REQUIRE(group.leader().transfer(group.at(1), node_id{2}, group.out));
    group.perform(1);
    CHECK(group.member(2).now() == role::leader);
  }
  SECTION("a majority whose connections broke") {
    group.leader().unlinked(group.at(1), node_id{2});
    CHECK(group.leader().idle());
    group.leader().unlinked(group.at(1), node_id{3});
  }
  SECTION("a follower that does not hear its leader") {
    group.member(2).unlinked(group.at(2), node_id{1});
    group.campaigns = 0;
    for (int steps = 0; steps < 40 && group.campaigns == 0; ++steps)
      group.pass(group.chosen.heartbeat_ns / 10);
    CHECK(group.campaigns > 0);
  }
  CHECK_FALSE(group.leader().idle());
  group.pass(2 * group.chosen.election_ns);
  CHECK(group.member(1).idle() != group.member(2).idle());
  CHECK(group.member(3).leader() == group.member(2).leader());
}

TEST_CASE("a follower takes a start that contradicts its commits only if commits may be lost") {
  const bool may_lose = GENERATE(false, true);
  trio group;
  group.append();
  group.pass(group.chosen.election_ns);
  auto& follower = group.member(3);
  follower.set_may_lose(may_lose);
  const rebase start{1, follower.log().committed_end, term{5}, follower.log().members.latest()};
  follower.receive(group.at(3), {log_id{7}, node_id{2}, node_id{3}, term{6}, start}, group.out);
  CHECK(group.out.begin_at.has_value() == may_lose);
}

TEST_CASE("a leader that is cut off while idle is replaced when its connections break") {
  trio group;
  group.append();
  group.pass(2 * group.chosen.election_ns);
  REQUIRE(group.leader().idle());
  group.cut_off = node_id{1};
  group.campaigns = 0;
  group.pass(group.chosen.election_ns);
  CHECK(group.campaigns == 0);
  for (const std::uint16_t follower : {std::uint16_t{2}, std::uint16_t{3}}) {
    group.member(follower).unlinked(group.at(follower), node_id{1});
    group.leader().unlinked(group.at(1), node_id{follower});
  }
  group.pass(group.chosen.election_ns + group.chosen.heartbeat_ns);
  CHECK(group.leader().now() != role::leader);
  CHECK((group.member(2).now() == role::leader) != (group.member(3).now() == role::leader));
}

TEST_CASE("a leader that nobody answers any more steps down, also when no connection broke") {
  trio group;
  group.pass(2 * group.chosen.election_ns);
  group.cut_off = node_id{1};
  group.pass(2 * group.chosen.idle_heartbeat_ns + 2 * group.chosen.election_ns);
  CHECK(group.leader().now() != role::leader);
  CHECK((group.member(2).now() == role::leader) != (group.member(3).now() == role::leader));
}

TEST_CASE("a group is idle without a follower whose node is away, until it returns") {
  trio group;
  group.leader().unlinked(group.at(1), node_id{3});
  group.cut_off = node_id{3};
  group.append();
  group.pass(2 * group.chosen.election_ns);
  REQUIRE(group.leader().idle());
  group.ticks = 0;
  group.pass(10 * group.chosen.idle_heartbeat_ns);
  CHECK(group.leader().idle());
  group.cut_off.reset();
  group.leader().linked(group.at(1), node_id{3});
  group.pass(2 * group.chosen.heartbeat_ns);
  CHECK(group.member(3).log().committed_end == group.leader().log().committed_end);
}

TEST_CASE("a group without a batch needs no control batch, unless a member waits for one") {
  trio group;
  group.pass(2 * group.chosen.heartbeat_ns);
  CHECK(group.leader().log().terms.end() == batch_number{1});
  CHECK(group.leader().idle());
  CHECK(group.member(3).current());
  const auto learner = membership_step::add_learner;
  CHECK(group.leader().change_members(group.at(1), learner, node_id{4}, group.out).error().code ==
        errc::throttled);
  group.perform(1); // first the term begins in the log
  CHECK(group.leader().log().committed_end == batch_number{2});
  CHECK(group.leader().change_members(group.at(1), learner, node_id{4}, group.out));
  trio older;
  older.leader().set_may_idle(false);
  older.pass(older.chosen.heartbeat_ns);
  CHECK(older.leader().log().committed_end == batch_number{2});
}

TEST_CASE("no group is idle while a node runs a version that does not know it") {
  trio group{false};
  group.pass(10 * group.chosen.election_ns);
  CHECK_FALSE(group.leader().idle());
}

TEST_CASE("an idle leader that steps down leaves no long time without a leader") {
  trio group;
  group.append();
  group.pass(2 * group.chosen.election_ns);
  REQUIRE(group.leader().idle());
  group.leader().set_fit(group.at(1), false, group.out); // its disk has failed
  group.perform(1);
  group.pass(3 * group.chosen.election_ns);
  CHECK((group.member(2).now() == role::leader) != (group.member(3).now() == role::leader));
}

TEST_CASE("a follower of an empty log learns that it has everything while another one is away") {
  trio group;
  SECTION("whose connections broke before the leader was elected") {
    for (const std::uint16_t node : {std::uint16_t{1}, std::uint16_t{2}})
      group.member(node).unlinked(group.at(node), node_id{3});
    group.cut_off = node_id{3};
    REQUIRE(group.leader().transfer(group.at(1), node_id{2}, group.out));
    group.perform(1);
    group.pass(3 * group.chosen.heartbeat_ns);
    CHECK(group.member(1).current());
    CHECK(group.member(2).log().terms.end() == batch_number{1});
  }
  SECTION("that is connected and does not answer") {
    group.cut_off = node_id{3};
    REQUIRE(group.leader().transfer(group.at(1), node_id{2}, group.out));
    group.perform(1);
    group.pass(4 * group.chosen.election_ns);
    CHECK(group.member(1).current());
  }
}

TEST_CASE("an empty log is handed over only to a follower that has responded in this term") {
  trio group;
  group.loses = [](const message& each) { return each.from == node_id{3}; };
  REQUIRE(group.leader().transfer(group.at(1), node_id{2}, group.out));
  group.perform(1);
  REQUIRE(group.member(2).now() == role::leader);
  REQUIRE(group.member(2).transfer(group.at(2), node_id{3}, group.out));
  group.perform(2);
  group.pass(group.chosen.heartbeat_ns);
  CHECK(group.member(3).now() == role::follower);
  group.loses = nullptr;
  group.pass(3 * group.chosen.heartbeat_ns);
  CHECK(group.member(3).now() == role::leader);
}

TEST_CASE("a group is idle while its follower waits for the link, which is not taken for current") {
  trio group;
  group.leader().unlinked(group.at(1), node_id{3});
  group.cut_off = node_id{3};
  group.append();
  group.pass(2 * group.chosen.election_ns);
  group.cut_off.reset();
  group.defers_fetches = true;
  group.leader().linked(group.at(1), node_id{3});
  group.pass(2 * group.chosen.election_ns);
  CHECK(group.leader().idle());
  group.campaigns = 0;
  group.pass(3 * group.chosen.idle_heartbeat_ns);
  CHECK(group.campaigns == 0);
  CHECK_FALSE(group.member(3).current());
  CHECK_FALSE(group.member(3).knows_earlier_terms());

  group.defers_fetches = false;
  group.leader().fetch_resumed(group.at(1), node_id{3}, group.out);
  group.perform(1);
  group.pass(2 * group.chosen.heartbeat_ns);
  CHECK(group.member(3).current());
}
