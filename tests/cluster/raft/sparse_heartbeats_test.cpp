// A batch costs its Raft group at most one round of heartbeats and no timer of its own, and the
// followers still learn of every commit and of a leader that is gone.
#include <catch2/catch.hpp>
#include <map>

#include "tests/cluster/raft/trio.hpp"

namespace lance::cluster {
namespace {

struct idle_trio : trio {
  explicit idle_trio(const raft_options& options = {}) : trio(true, options) {
    append();
    pass(2 * chosen.election_ns);
    REQUIRE(leader().idle());
    ticks = beats = campaigns = 0;
  }
  void append_every(std::uint64_t interval_ns, std::size_t batches) {
    for (std::size_t i = 0; i < batches; ++i) {
      append();
      pass(interval_ns);
    }
  }
  [[nodiscard]] bool all_know_the_commit() {
    const auto end = leader().log().terms.end();
    return member(2).log().committed_end == end && member(3).log().committed_end == end;
  }
  [[nodiscard]] bool has_another_leader() {
    return member(2).now() == role::leader || member(3).now() == role::leader;
  }
  template <class Body>
  void lose(std::optional<node_id> to = {}) {
    loses = [to](const message& what) {
      return std::holds_alternative<Body>(what.body) && (!to || what.to == *to);
    };
  }
};

} // namespace

TEST_CASE("heartbeats: a single batch costs one round, which makes the group idle") {
  idle_trio group;
  group.append();
  CHECK_FALSE(group.leader().idle());
  group.pass(2 * group.chosen.heartbeat_ns + 1);
  CHECK(group.leader().idle());
  CHECK(group.member(2).follows_idle());
  CHECK(group.all_know_the_commit());
  group.pass(3 * group.chosen.election_ns);
  CHECK(group.beats == 2);
  CHECK(group.ticks == 1);
  CHECK(group.campaigns == 0);
}

TEST_CASE("heartbeats: none leave beside appends that the followers confirm") {
  idle_trio group;
  group.append_every(group.chosen.heartbeat_ns / 2, 200);
  CHECK(group.beats == 0);
  CHECK(group.ticks == 0);
  CHECK(group.campaigns == 0);
  group.pass(2 * group.chosen.heartbeat_ns);
  CHECK(group.all_know_the_commit());
}

TEST_CASE("heartbeats: a busy leader that falls silent is replaced within two election timeouts") {
  idle_trio group;
  group.append_every(group.chosen.heartbeat_ns / 2, 10);
  group.cut_off = node_id{1};
  group.pass(2 * group.chosen.election_ns);
  CHECK(group.has_another_leader());
}

TEST_CASE("heartbeats: a paused leader is replaced soon after its connections are closed") {
  idle_trio group;
  SECTION("the group is idle") {}
  SECTION("its last append has reached one follower") {
    group.lose<append>(node_id{3});
    group.append();
    group.loses = nullptr;
  }
  group.cut_off = node_id{1};
  group.pass(3 * group.chosen.election_ns - 4 * group.chosen.heartbeat_ns);
  group.member(2).unlinked(group.at(2), node_id{1});
  group.pass(4 * group.chosen.heartbeat_ns);
  REQUIRE_FALSE(group.has_another_leader());
  group.member(3).unlinked(group.at(3), node_id{1});
  group.pass(6 * group.chosen.heartbeat_ns);
  CHECK(group.has_another_leader());
}

TEST_CASE("heartbeats: a follower whose appends wait in a congested link gets them") {
  idle_trio group;
  group.append_every(group.chosen.heartbeat_ns / 2, 10);
  group.lose<append>(node_id{3});
  group.append_every(group.chosen.heartbeat_ns / 2, 200);
  CHECK(group.campaigns == 0);
  group.loses = nullptr;
  group.pass(2 * group.chosen.election_ns);
  CHECK(group.all_know_the_commit());
}

TEST_CASE("heartbeats: an append that is under way needs no timer, and is sent again when lost") {
  idle_trio group;
  group.lose<append>();
  group.append();
  CHECK(group.leader().due_ns() > group.now_ns + group.chosen.heartbeat_ns);
  group.loses = nullptr;
  group.pass(group.chosen.resend_ns + 3 * group.chosen.heartbeat_ns);
  CHECK(group.all_know_the_commit());
}

TEST_CASE("heartbeats: the one that makes a group idle is repeated before a follower campaigns") {
  idle_trio group;
  group.lose<beat>();
  group.append();
  group.pass(2 * group.chosen.heartbeat_ns + 1);
  REQUIRE(group.leader().idle());
  REQUIRE_FALSE(group.all_know_the_commit());
  group.loses = nullptr;
  group.pass(3 * group.chosen.election_ns);
  CHECK(group.all_know_the_commit());
  CHECK(group.campaigns == 0);
  CHECK(group.leader().idle());
}

TEST_CASE("heartbeats: a probe that arrives after the idle heartbeat causes no election") {
  idle_trio group;
  append probe;
  probe.from = probe.end = group.leader().log().terms.end();
  probe.previous_term = group.leader().current_term();
  group.member(3).receive(
      group.at(3), {log_id{7}, node_id{1}, node_id{3}, probe.previous_term, probe}, group.out);
  group.perform(3);
  group.pass(3 * group.chosen.election_ns);
  CHECK(group.campaigns == 0);
  CHECK(group.member(3).follows_idle());
}

TEST_CASE("heartbeats: a read whose round was lost is answered while appends continue") {
  idle_trio group;
  group.append_every(group.chosen.heartbeat_ns / 2, 10);
  group.lose<beat>();
  const auto asked_ns = group.now_ns;
  REQUIRE(group.leader().read(group.at(1), 1, group.out));
  group.perform(1);
  group.loses = nullptr;
  group.append_every(group.chosen.heartbeat_ns / 2, 8);
  CHECK(group.leader().confirmed_ns() >= asked_ns);
}

TEST_CASE("heartbeats: one round confirms a read that comes while an earlier round is open") {
  idle_trio group;
  group.lose<beat_reply>();
  group.append();
  group.pass(2 * group.chosen.heartbeat_ns + 1);
  group.loses = nullptr;
  REQUIRE(group.leader().read(group.at(1), 1, group.out));
  group.perform(1);
  CHECK(group.leader().confirmed_ns() == group.now_ns);
}

TEST_CASE("heartbeats: a follower that does not answer gets few of them, and few probes") {
  idle_trio group;
  std::size_t beats = 0;
  std::size_t appends = 0;
  group.loses = [&](const message& what) {
    if (what.to == node_id{3})
      ++(std::holds_alternative<beat>(what.body) ? beats : appends);
    return what.from == node_id{3};
  };
  group.append();
  group.pass(3 * group.chosen.election_ns);
  CHECK(beats <= 11);
  CHECK(appends <= 4);
  CHECK(group.campaigns == 0);
  group.loses = nullptr;
  group.pass(3 * group.chosen.election_ns);
  CHECK(group.leader().idle());
}

TEST_CASE("heartbeats: a node that starts or stops costs the healthy follower none") {
  idle_trio group;
  std::map<node_id, std::size_t> messages;
  group.loses = [&](const message& what) {
    ++messages[what.to];
    return what.to == node_id{3};
  };
  SECTION("it is connected, and has not opened the log") {
    group.leader().unlinked(group.at(1), node_id{3});
    group.leader().linked(group.at(1), node_id{3});
  }
  SECTION("it has closed the log, and misses a batch") {
    group.append();
    group.pass(2 * group.chosen.election_ns);
    messages.clear();
  }
  group.pass(8 * group.chosen.election_ns);
  CHECK(group.leader().idle());
  CHECK(group.leader().followers().back().silent);
  CHECK(messages[node_id{2}] == 0);
  CHECK(messages[node_id{3}] <= 16);
  group.loses = nullptr;
  group.pass(2 * group.chosen.election_ns);
  CHECK_FALSE(group.leader().followers().back().silent);
  CHECK(group.all_know_the_commit());
  CHECK(group.leader().idle());
  CHECK(group.campaigns == 0);
}

TEST_CASE("heartbeats: an idle leader steps down if its only connected follower is silent") {
  idle_trio group;
  group.cut_off = node_id{1};
  group.leader().linked(group.at(1), node_id{3});
  group.leader().unlinked(group.at(1), node_id{2});
  group.pass(2 * group.chosen.election_ns);
  CHECK(group.leader().now() != role::leader);
}

TEST_CASE("heartbeats: two nodes campaign in turn, and share the logs of a lost leader") {
  const raft_options chosen;
  const auto campaign_ns = [&](std::uint32_t log, node_id self) {
    raft_start start;
    start.log = log_id{log};
    start.self = self;
    start.first_members = {{}, {{node_id{1}, node_id{2}, node_id{3}}, {}}};
    raft member{chosen, start, {}};
    raft_output out;
    member.receive({}, {start.log, node_id{1}, self, term{1}, beat{batch_number{1}, 1, 0}}, out);
    member.unlinked({}, node_id{1});
    return member.due_ns();
  };
  const auto distance = GENERATE(1U, 2U, 3U, 6U);
  unsigned won = 0;
  for (std::uint32_t log = distance; log <= 100 * distance; log += distance) {
    REQUIRE(campaign_ns(log, node_id{2}) != campaign_ns(log, node_id{3}));
    won += campaign_ns(log, node_id{2}) < campaign_ns(log, node_id{3}) ? 1 : 0;
  }
  CHECK((won >= 45 && won <= 55));
}

TEST_CASE("heartbeats: a replica that hears none and may not campaign is seldom due") {
  raft_start start;
  start.self = node_id{3};
  start.first_members = {{}, {{node_id{1}, node_id{2}}, {node_id{3}}}};
  const raft_options chosen;
  raft learner{chosen, start, {}};
  const auto deadline_ns = learner.due_ns();
  raft_output out;
  learner.tick({deadline_ns, 0}, out);
  CHECK(out.send.empty());
  CHECK(learner.due_ns() > deadline_ns + chosen.heartbeat_ns);
}

TEST_CASE("heartbeats: a read of an idle group costs one round") {
  idle_trio group;
  const auto asked_ns = group.now_ns;
  REQUIRE(group.leader().read(group.at(1), 1, group.out));
  group.perform(1);
  group.pass(3 * group.chosen.election_ns);
  CHECK(group.leader().confirmed_ns() >= asked_ns);
  CHECK(group.beats == 2);
  CHECK(group.leader().idle());
}

TEST_CASE("heartbeats: an idle leader that is cut off steps down soon after a read") {
  idle_trio group;
  group.cut_off = node_id{1};
  REQUIRE(group.leader().read(group.at(1), 1, group.out));
  group.perform(1);
  group.pass(2 * group.chosen.election_ns);
  CHECK(group.leader().now() != role::leader);
}

TEST_CASE("heartbeats: a leader that steps down before its append arrives is not waited for") {
  idle_trio group;
  group.lose<append>();
  group.append();
  group.leader().set_fit(group.at(1), false, group.out);
  group.perform(1);
  group.loses = nullptr;
  group.pass(3 * group.chosen.election_ns);
  CHECK(group.has_another_leader());
}

TEST_CASE("heartbeats: all are sent where sparse ones are turned off or would come too late") {
  raft_options chosen;
  SECTION("the internal logs") {
    chosen.sparse_heartbeats = false;
  }
  SECTION("an interval of nearly half the election timeout") {
    chosen.heartbeat_ns = 400 * ms_in_ns;
  }
  idle_trio group{chosen};
  group.append_every(chosen.heartbeat_ns / 2, 20);
  CHECK(group.beats >= 20);
  group.append();
  group.pass(chosen.heartbeat_ns + 1);
  CHECK(group.all_know_the_commit());
}

} // namespace lance::cluster
