// A follower with readers hears of each commit at once, and other followers cost no more.
#include <catch2/catch.hpp>

#include "tests/cluster/raft/trio.hpp"

namespace lance::cluster {
namespace {

/// Consumers read from node 3, which answers appends after node 2.
struct read_trio : trio {
  read_trio() : trio(true, {}, true) {
    append();
    pass(2 * chosen.election_ns);
    REQUIRE(leader().idle());
    member(3).set_has_readers(true);
    beats = campaigns = 0;
  }
  [[nodiscard]] batch_number end() { return leader().log().terms.end(); }
};

} // namespace

TEST_CASE("follower reads: only the follower with readers is told a commit at once") {
  read_trio group;
  group.append();
  CHECK(group.member(3).readable_end() == group.end());
  CHECK(group.member(2).readable_end() < group.end());
  CHECK(group.beats == 1);
  group.pass(2 * group.chosen.election_ns);
  CHECK(group.leader().idle());
  CHECK(group.campaigns == 0);
}

TEST_CASE("follower reads: the leader stops telling commits when the readers have gone") {
  read_trio group;
  group.append();
  group.member(3).set_has_readers(false);
  group.beats = 0;
  group.append();
  CHECK(group.beats == 0);
}

TEST_CASE("follower reads: a durable batch is not readable before it is committed") {
  read_trio group;
  const auto committed = group.end();
  group.loses = [](const message& what) { return std::holds_alternative<append_reply>(what.body); };
  group.append();
  CHECK(group.member(3).log().durable_end == group.end());
  CHECK(group.member(3).readable_end() == committed);
}

TEST_CASE("follower reads: a follower serves only while a link vouches for its leader") {
  read_trio group;
  CHECK(group.member(3).may_serve_readers());
  SECTION("the connection ends") {
    group.links[2].disconnect(node_id{1}, group.now_ns);
  }
  SECTION("the leader resigns") {
    group.member(3).resigned(group.at(3), node_id{1}, group.leader().current_term());
  }
  SECTION("the leader runs an older version, which does not know the flag") {
    group.links[2].connect(node_id{1}, false, group.now_ns);
    group.append();
    CHECK(group.beats == 0);
  }
  CHECK_FALSE(group.member(3).may_serve_readers());
}

} // namespace lance::cluster
