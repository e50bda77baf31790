#include "cluster/replica/impairment_judge.hpp"

#include <catch2/catch.hpp>

#include "tests/cluster/raft/trio.hpp"

namespace lance::cluster {
namespace {

// The judge of node 1, which leads the log of a trio.
struct judged_leader {
  static constexpr log_id log{7};

  judged_leader() {
    judge.linked(node_id{2});
    judge.linked(node_id{3});
    nodes.loses = [this](const message& what) {
      if (what.from == node_id{1})
        judge.sent(what, std::uint64_t{0});
      if (what.to == node_id{1})
        judge.received(what, nodes.leader());
      return loses_appends && std::holds_alternative<append>(what.body);
    };
    pass(2);
  }
  // Each tick of the judge comes `tick_ms` after the previous one.
  void pass(std::uint64_t seconds, std::uint64_t tick_ms = 50) {
    for (std::uint64_t ms = 0; ms < seconds * 1000; ms += tick_ms) {
      nodes.pass(tick_ms * ms_in_ns);
      judge.observe(log, nodes.leader(), nodes.now_ns);
      judge.tick(nodes.now_ns);
    }
  }
  // The followers store the batch at once, and the leader's disk does not.
  void append_without_flush() {
    auto& core = nodes.leader();
    const auto from = core.log().terms.end();
    core.appended(nodes.at(1), {from, batch_number{from.value + 1}, core.current_term(), 10, {}},
                  nodes.out);
    judge.appended(log, core, nodes.now_ns);
    nodes.perform(1);
    judge.observe(log, core, nodes.now_ns);
  }
  // The disk hangs until the judge gives up.
  void hang() {
    append_without_flush();
    pass(7);
    REQUIRE(judge.verdict() == wire::impairment::slow_disk);
  }
  // Returns for how many seconds the verdict lasts after the disk has recovered.
  std::uint64_t recover() {
    nodes.sync(1);
    std::uint64_t seconds = 0;
    for (; judge.verdict() && seconds < 1000; ++seconds)
      pass(1);
    return seconds;
  }
  bool should_resign() { return judge.should_resign(log, nodes.leader().members()); }
  bool may_campaign() { return judge.may_campaign(log, nodes.leader()); }

  trio nodes{true, {}, true};
  impairment_judge judge{nodes.chosen};
  bool loses_appends = false;
};

} // namespace

TEST_CASE("impairment: a leader with a slow disk says so, and resigns a second later") {
  judged_leader leader;
  leader.append_without_flush();
  leader.pass(4);
  CHECK_FALSE(leader.judge.verdict());
  leader.pass(1);
  CHECK(leader.judge.verdict() == wire::impairment::slow_disk);
  CHECK_FALSE(leader.should_resign());
  leader.pass(1);
  CHECK(leader.should_resign());
}

TEST_CASE("impairment: a leader whose appends are lost resigns") {
  judged_leader leader;
  leader.loses_appends = GENERATE(true, false);
  leader.nodes.append();
  leader.pass(8);
  CHECK((leader.judge.verdict() == wire::impairment::bad_links) == leader.loses_appends);
  CHECK(leader.should_resign() == leader.loses_appends);
}

TEST_CASE("impairment: connections that end soon after they began renew the verdict of bad links") {
  judged_leader leader;
  leader.loses_appends = true;
  leader.nodes.append();
  leader.pass(8);
  leader.loses_appends = false;
  const std::uint64_t lifetime_s = GENERATE(3U, 30U);
  for (std::uint64_t seconds = 0; seconds < 120; seconds += lifetime_s) {
    leader.pass(lifetime_s);
    leader.judge.unlinked(node_id{2});
    leader.judge.linked(node_id{2});
  }
  CHECK(leader.judge.verdict().has_value() == (lifetime_s == 3));
}

TEST_CASE("impairment: bulk connections that break alone renew the verdict of bad links") {
  judged_leader leader;
  leader.loses_appends = true;
  leader.nodes.append();
  leader.pass(8);
  leader.loses_appends = false;
  const bool peer_restarts = GENERATE(false, true);
  for (int round = 0; round < 6; ++round) {
    leader.pass(20);
    if (peer_restarts) {
      leader.judge.unlinked(node_id{2});
      leader.judge.linked(node_id{2});
    }
    leader.judge.bulk_connected(node_id{2});
  }
  CHECK(leader.judge.verdict().has_value() == !peer_restarts);
}

TEST_CASE("impairment: followers that drop appends for their full disks prove no bad links") {
  judged_leader leader;
  leader.judge.heard(node_id{2}, {.disk_full = true});
  leader.judge.heard(node_id{3}, {.disk_full = true});
  leader.loses_appends = true;
  leader.nodes.append();
  leader.pass(8);
  CHECK_FALSE(leader.judge.verdict());
}

TEST_CASE("impairment: time in which the node did not run is no evidence") {
  judged_leader leader;
  leader.append_without_flush();
  leader.pass(20, 500);
  CHECK_FALSE(leader.judge.verdict());
}

TEST_CASE("impairment: a leader keeps a log that the other voters cannot lead") {
  judged_leader leader;
  leader.hang();
  REQUIRE(leader.should_resign());
  SECTION("a voter is down") {
    leader.judge.unlinked(node_id{3});
  }
  SECTION("a voter is impaired too") {
    leader.judge.heard(node_id{3}, {.impaired = wire::impairment::bad_links});
  }
  SECTION("a voter has a full disk") {
    leader.judge.heard(node_id{3}, {.disk_full = true});
  }
  SECTION("a voter stops") {
    leader.judge.heard(node_id{3}, {.unready = wire::unready_reason::stopping});
  }
  CHECK_FALSE(leader.should_resign());
  CHECK(leader.may_campaign());
}

TEST_CASE("impairment: nothing moves while a majority of the nodes is impaired") {
  judged_leader leader;
  leader.hang();
  leader.judge.linked(node_id{4});
  leader.judge.linked(node_id{5});
  leader.judge.heard(node_id{4}, {.impaired = wire::impairment::slow_disk});
  CHECK(leader.should_resign());
  leader.judge.heard(node_id{5}, {.impaired = wire::impairment::slow_disk});
  CHECK_FALSE(leader.should_resign());
}

TEST_CASE("impairment: a node campaigns for a log that no other node takes, and keeps it") {
  judged_leader leader;
  leader.hang();
  leader.judge.resigned(judged_leader::log);
  leader.pass(29);
  CHECK_FALSE(leader.may_campaign());
  leader.pass(1);
  CHECK(leader.may_campaign());
  CHECK_FALSE(leader.should_resign());

  // Once another node has led the log, this one leaves it to the others again.
  leader.judge.observe(judged_leader::log, leader.nodes.member(2), leader.nodes.now_ns);
  CHECK(leader.should_resign());
}

TEST_CASE("impairment: a node campaigns early if another voter has campaigned in vain") {
  judged_leader leader;
  leader.hang();
  auto& nodes = leader.nodes;
  REQUIRE(nodes.leader().resign(nodes.at(1), nodes.out));
  leader.judge.resigned(judged_leader::log);
  const message pre_vote{judged_leader::log, node_id{2}, node_id{1},
                         term{nodes.leader().current_term().value + 1},
                         vote_request{true, false, {}}};
  for (std::ptrdiff_t count = 0; count < futile_campaigns; ++count) {
    CHECK_FALSE(leader.may_campaign());
    nodes.leader().receive(nodes.at(1), pre_vote, nodes.out);
  }
  CHECK(leader.may_campaign());
  CHECK_FALSE(leader.should_resign());
}

TEST_CASE("impairment: a shard without evidence follows the verdict of another shard") {
  judged_leader leader;
  leader.judge.set_node_impaired(true);
  leader.pass(2);
  CHECK_FALSE(leader.judge.verdict());
  CHECK(leader.should_resign());
  leader.judge.set_node_impaired(false);
  leader.pass(1);
  CHECK_FALSE(leader.should_resign());
}

TEST_CASE("impairment: a verdict lasts for a minute, and twice as long after each relapse") {
  judged_leader leader;
  for (const auto seconds : {60U, 120U, 240U, 480U, 600U, 600U}) {
    leader.hang();
    CHECK(leader.recover() == seconds);
  }
  leader.pass(600);
  leader.hang();
  CHECK(leader.recover() == 60U);
}

} // namespace lance::cluster
