// A Raft group whose nodes are connected is only late. It elects another leader when a connection
// has ended, or when the leader has resigned.
#include <catch2/catch.hpp>

#include "cluster/replica/removal_guard.hpp"
#include "tests/cluster/raft/trio.hpp"

namespace lance::cluster {
namespace {

struct linked_trio : trio {
  explicit linked_trio(const raft_options& options = {}) : trio(true, options, true) {
    append();
    pass(2 * chosen.election_ns);
    REQUIRE(leader().idle());
    ticks = beats = campaigns = 0;
  }
  void disconnect(std::uint16_t one, std::uint16_t other) {
    for (const auto& [here, there] : {std::pair{one, other}, std::pair{other, one}}) {
      links[here - 1U].disconnect(node_id{there}, now_ns);
      member(here).unlinked(at(here), node_id{there});
    }
  }
  void connect(std::uint16_t one, std::uint16_t other, bool resigns = true) {
    for (const auto& [here, there] : {std::pair{one, other}, std::pair{other, one}}) {
      links[here - 1U].connect(node_id{there}, resigns, now_ns);
      member(here).linked(at(here), node_id{there});
    }
  }
  void kill(std::uint16_t node) {
    cut_off = node_id{node};
    for (std::uint16_t other = 1; other <= trio_size; ++other)
      if (other != node)
        disconnect(node, other);
  }
  /// Keeps all messages back until release().
  void hold() {
    loses = [this](const message& what) {
      held.push_back(what);
      return true;
    };
  }
  void release() {
    loses = nullptr;
    for (const auto& each : std::exchange(held, {})) {
      member(each.to.value).receive(at(each.to.value), each, out);
      perform(each.to.value);
    }
  }
  /// The connection ends and begins twice a second.
  void flap(std::uint16_t one, std::uint16_t other, std::uint64_t for_ns) {
    for (const auto until_ns = now_ns + for_ns; now_ns < until_ns;) {
      disconnect(one, other);
      pass(50 * ms_in_ns);
      connect(one, other);
      pass(450 * ms_in_ns);
    }
  }
  void resign_with_longest_log() {
    loses = [](const message& what) { return std::holds_alternative<cluster::append>(what.body); };
    append();
    REQUIRE(leader().resign(at(1), out));
    perform(1);
    loses = nullptr;
  }
  [[nodiscard]] bool leads(std::uint16_t node) { return member(node).now() == role::leader; }
  [[nodiscard]] bool has_successor() { return leads(2) || leads(3); }
  [[nodiscard]] bool all_is_committed() {
    return leader().log().committed_end == leader().log().terms.end();
  }

  std::vector<message> held;
};

} // namespace

TEST_CASE("links: a group whose messages are 20 s late keeps its leader and repeats little") {
  linked_trio group;
  group.append();
  group.hold();
  group.append();
  group.pass(20 * s_in_ns);
  CHECK(group.leads(1));
  CHECK(group.campaigns == 0);
  CHECK(group.held.size() <= 2 * (1 + 7)); // Each follower has one append and a few heartbeats.
  CHECK(group.ticks <= 10);
  group.release();
  group.pass(5 * group.chosen.heartbeat_ns);
  CHECK(group.all_is_committed());
  CHECK(group.leader().idle());
}

TEST_CASE("links: a voter that was demoted while away votes again only after it has answered") {
  linked_trio group;
  const node_id wiped{3};
  group.kill(3);
  REQUIRE(group.leader().change_members(group.at(1), membership_step::demote, wiped, group.out));
  group.perform(1);
  group.pass(2 * group.chosen.election_ns);
  REQUIRE(group.leader().members().learns(wiped));

  group.connect(1, 3); // The node is up, but its replica is not open and drops all messages.
  group.pass(2 * group.chosen.heartbeat_ns);
  CHECK_FALSE(group.leader().caught_up(wiped));
  group.cut_off.reset();
  group.pass(2 * group.chosen.election_ns);
  CHECK(group.leader().caught_up(wiped));
}

namespace {

// The Raft group has removed node 3, and added it again as a learner. Its old replica is open.
struct returning_trio : linked_trio {
  explicit returning_trio(bool guarded = true) {
    if (guarded)
      loses = [this](const message& what) {
        const auto until_ns = has_current_tables ? now_ns + s_in_ns : 0;
        return what.to == returned &&
               !guard.admits(what, member(3).log(), {now_ns, until_ns, chosen.election_ns});
      };
    REQUIRE(change(membership_step::remove));
    REQUIRE(change(membership_step::add_learner));
  }
  bool change(membership_step step) {
    const bool begun = leader().change_members(at(1), step, returned, out).has_value();
    perform(1);
    pass(2 * chosen.election_ns);
    return begun;
  }
  /// Node 3 reads `__meta`, deletes its replica, and opens an empty one.
  void replace_replica() {
    raft_start start;
    start.log = log_id{7};
    start.self = returned;
    start.first_members = {{}, {{node_id{1}, node_id{2}}, {}}};
    members[2] = std::make_unique<raft>(chosen, start, at(3));
    members[2]->set_may_idle(true);
    guard = {};
    has_current_tables = true;
  }

  static constexpr node_id returned{3};
  removal_guard guard;
  bool has_current_tables = false;
};

} // namespace

TEST_CASE("removal guard: without it, a replica that is about to be deleted costs a commit") {
  returning_trio group{false};
  REQUIRE(group.change(membership_step::promote));
  group.cut_off = node_id{2};
  group.append();
  const auto committed = group.leader().log().committed_end;
  const auto old_term = group.leader().current_term();
  REQUIRE(committed == group.leader().log().terms.end());
  group.replace_replica();
  group.kill(1);
  group.pass(5 * group.chosen.election_ns);
  REQUIRE(group.member(2).settled());
  CHECK(group.member(2).log().terms.before(committed) != old_term);
}

TEST_CASE("removal guard: an old replica gets no vote while its node lags") {
  returning_trio group;
  group.pass(60 * s_in_ns);
  REQUIRE_FALSE(group.change(membership_step::promote));
  SECTION("its successor gets the vote without a wait") {
    group.replace_replica();
    group.pass(3 * group.chosen.election_ns);
  }
  SECTION("it gets the vote if current tables keep it") {
    group.has_current_tables = true;
    group.pass(3 * group.chosen.election_ns);
  }
  CHECK_FALSE(group.guard.waits());
  CHECK(group.change(membership_step::promote));
}

TEST_CASE("removal guard: tables count only when they are newer than the removal") {
  returning_trio group;
  const auto& own = group.member(3).log();
  const auto election_ns = group.chosen.election_ns;
  const auto added = group.leader().log().members.latest();
  message what{log_id{7}, node_id{1}, group.returned, term{1},
               rebase{1, batch_number{100}, term{1}, added}};
  auto& body = std::get<rebase>(what.body);
  removal_guard guard;
  const auto admits_at = [&](std::uint64_t seconds) {
    return guard.admits(what, own, {seconds * s_in_ns, (seconds + 2) * s_in_ns, election_ns});
  };
  CHECK_FALSE(admits_at(10));
  CHECK_FALSE(admits_at(13));
  body.start = batch_number{200}; // Retention must not prolong the wait.
  CHECK(admits_at(20));
  body.members.at = batch_number{150}; // The node may have been removed once more.
  CHECK_FALSE(admits_at(21));
  body.members.members = *stepped(added.members, membership_step::promote, group.returned);
  CHECK(admits_at(21));
}

TEST_CASE("links: a follower whose answers take two seconds gets no heartbeat for being late") {
  linked_trio group;
  const auto append_and_answer_late = [&group] {
    group.hold();
    group.append();
    group.pass(2 * group.chosen.election_ns);
    const auto sent = group.held.size();
    group.release();
    return sent;
  };
  CHECK(append_and_answer_late() == 2 * 2); // Each follower has the append and one heartbeat.
  CHECK(append_and_answer_late() == 2);     // The leader knows now how late they answer.
}

TEST_CASE("links: a follower that lags costs the other one few heartbeats, and no commit") {
  linked_trio group;
  std::size_t beats = 0;
  batch_number told;
  group.loses = [&](const message& what) {
    if (const auto* sent = std::get_if<beat>(&what.body); sent && what.to == node_id{2}) {
      ++beats;
      told = sent->committed_end;
    }
    return what.to == node_id{3} && std::holds_alternative<append>(what.body);
  };
  group.append();
  group.pass(group.chosen.election_ns);
  CHECK(told == group.leader().log().terms.end());
  beats = 0;
  group.pass(10 * quiet_heartbeat_ns);
  REQUIRE_FALSE(group.leader().idle());
  CHECK(beats >= 9);
  CHECK(beats <= 15);
}

TEST_CASE("links: heirs whose answers take longer than a campaign waits still elect a leader") {
  linked_trio group;
  group.kill(1);
  group.hold();
  for (int step = 0; step < 20 && !group.has_successor(); ++step) {
    group.pass(group.chosen.late_ns() * 3 / 4);
    for (const auto& each : std::exchange(group.held, {})) {
      group.member(each.to.value).receive(group.at(each.to.value), each, group.out);
      group.perform(each.to.value);
    }
  }
  CHECK(group.has_successor());
}

TEST_CASE("links: a lost append is sent again as soon as a later heartbeat is answered") {
  linked_trio group;
  group.loses = [](const message& what) { return std::holds_alternative<append>(what.body); };
  group.append();
  group.loses = nullptr;
  group.pass(group.chosen.resend_ns + 4 * group.chosen.heartbeat_ns);
  CHECK(group.all_is_committed());
}

TEST_CASE("links: a new learner whose replica opens late gets another heartbeat soon") {
  linked_trio group;
  const node_id learner{4};
  group.links[0].connect(learner, true, 1);
  std::size_t beats = 0;
  group.loses = [&](const message& what) {
    beats += what.to == learner && std::holds_alternative<beat>(what.body) ? 1U : 0U;
    return what.to == learner;
  };
  REQUIRE(
      group.leader().change_members(group.at(1), membership_step::add_learner, learner, group.out));
  group.perform(1);
  group.pass(group.chosen.election_ns);
  CHECK(beats >= 3);
}

TEST_CASE("links: a killed leader is replaced within three heartbeats, in one term") {
  linked_trio group;
  const auto before = group.leader().current_term();
  group.kill(1);
  group.pass(3 * group.chosen.heartbeat_ns);
  CHECK(group.has_successor());
  CHECK(group.member(2).current_term().value == before.value + 1);
}

TEST_CASE("links: heirs whose pre-votes cross do not split the votes") {
  linked_trio group;
  const auto before = group.leader().current_term();
  group.kill(1);
  group.hold();
  group.pass(group.chosen.election_ns);
  REQUIRE(group.member(2).stage() == campaign_stage::running);
  REQUIRE(group.member(3).stage() == campaign_stage::running);
  // Both requests arrive before any answer, as on two ordered connections.
  for (int round = 0; round < 8; ++round)
    for (const auto& each : std::exchange(group.held, {})) {
      group.member(each.to.value).receive(group.at(each.to.value), each, group.out);
      group.perform(each.to.value);
    }
  CHECK(group.has_successor());
  CHECK(group.member(2).current_term().value == before.value + 1);
}

TEST_CASE("links: a reset of the only remaining connection deposes no leader") {
  linked_trio group;
  group.kill(3);
  group.append();
  group.disconnect(1, 2);
  group.pass(50 * ms_in_ns);
  group.connect(1, 2);
  group.hold();
  group.pass(4 * group.chosen.election_ns);
  group.release();
  group.pass(group.chosen.election_ns);
  CHECK(group.leads(1));
  CHECK(group.member(2).leader() == node_id{1});
}

TEST_CASE("links: a leader steps down when a majority has been down for an election timeout") {
  linked_trio group;
  group.kill(1);
  group.pass(group.chosen.election_ns - group.chosen.heartbeat_ns);
  CHECK(group.leads(1));
  group.pass(3 * group.chosen.heartbeat_ns);
  CHECK_FALSE(group.leads(1));
  CHECK(group.leader().stepped_down_by() == step_down_cause::lost_majority);
}

TEST_CASE("links: a successor that campaigns after the transfer's time was still chosen") {
  linked_trio group;
  group.hold();
  REQUIRE(group.leader().transfer(group.at(1), node_id{2}, group.out));
  group.perform(1);
  group.pass(2 * group.chosen.election_ns);
  REQUIRE_FALSE(group.leader().hands_over());
  REQUIRE(group.leads(1));
  group.release();
  CHECK(group.leads(2));
  CHECK(group.leader().stepped_down_by() == step_down_cause::handed_over);
}

TEST_CASE("links: a link that flaps and carries nothing supports a leader only for a while") {
  linked_trio group;
  group.kill(3);
  group.hold();
  group.flap(1, 2, group.chosen.idle_heartbeat_ns);
  CHECK(group.leads(1));
  group.flap(1, 2, 2 * group.chosen.election_ns);
  CHECK_FALSE(group.leads(1));
  CHECK(group.leader().stepped_down_by() == step_down_cause::lost_majority);
}

TEST_CASE("links: a link that flaps and carries messages deposes no leader") {
  linked_trio group;
  group.kill(3);
  group.flap(1, 2, 3 * group.chosen.idle_heartbeat_ns);
  CHECK(group.leads(1));
  CHECK(group.campaigns == 0);
}

TEST_CASE("links: a follower gives up a leader whose link flaps and carries nothing") {
  linked_trio group;
  group.hold();
  group.flap(1, 2, group.chosen.late_ns());
  CHECK(group.member(2).leader() == node_id{1});
  group.flap(1, 2, group.chosen.election_ns);
  CHECK(group.member(2).now() == role::pre_candidate);
}

TEST_CASE("links: L1 acknowledges only committed batches after an election timeout of trouble") {
  linked_trio group;
  group.append();
  SECTION("no follower answers") {
    group.hold();
  }
  SECTION("only heartbeats arrive") {
    group.loses = [](const message& what) {
      const auto* sent = std::get_if<append>(&what.body);
      return sent != nullptr && sent->end > sent->from;
    };
    group.defers_fetches = true;
  }
  group.append();
  CHECK(group.leader().acks()->l1_end == group.leader().log().durable_end);
  group.pass(group.chosen.election_ns);
  group.append();
  REQUIRE(group.leads(1));
  REQUIRE_FALSE(group.all_is_committed());
  CHECK(group.leader().acks()->l1_end == group.leader().log().committed_end);
}

TEST_CASE("links: after a rest, L1 waits for the response of a follower") {
  linked_trio group;
  group.hold();
  group.append();
  CHECK(group.leader().acks()->l1_end < group.leader().log().durable_end);
  const bool was_paused = GENERATE(false, true);
  if (was_paused) // The responses prove only what held before the pause.
    group.now_ns += 2 * group.chosen.election_ns;
  group.release();
  REQUIRE(group.all_is_committed());
  group.hold();
  group.append();
  CHECK((group.leader().acks()->l1_end < group.leader().log().durable_end) == was_paused);
}

TEST_CASE("links: a leader that stops leading is replaced although its node is up") {
  linked_trio group;
  SECTION("it resigns") {
    REQUIRE(group.leader().resign(group.at(1), group.out));
  }
  SECTION("its log is fenced") {
    group.leader().set_fit(group.at(1), false, group.out);
  }
  group.perform(1);
  group.pass(3 * group.chosen.heartbeat_ns);
  CHECK(group.has_successor());
}

TEST_CASE("links: an append that a resignation has overtaken postpones no election") {
  linked_trio group;
  group.hold();
  group.append();
  group.loses = nullptr;
  REQUIRE(group.leader().resign(group.at(1), group.out));
  group.perform(1);
  group.release();
  group.pass(3 * group.chosen.heartbeat_ns);
  CHECK(group.has_successor());
}

TEST_CASE("links: a leader that has resigned abstains while the other voters are only late") {
  linked_trio group;
  group.resign_with_longest_log();
  group.hold();
  group.disconnect(1, 3);
  group.pass(group.chosen.election_ns / 2);
  group.connect(1, 3);
  group.pass(group.chosen.abstain_ns - group.chosen.election_ns);
  CHECK(group.leader().now() == role::follower);
  group.pass(group.chosen.election_ns);
  CHECK(group.leader().now() == role::pre_candidate);
}

TEST_CASE("links: a leader that has resigned campaigns soon after another voter has died") {
  linked_trio group;
  group.resign_with_longest_log();
  group.kill(3);
  group.pass(2 * group.chosen.election_ns);
  CHECK(group.leads(1));
}

TEST_CASE("links: a leader that has resigned campaigns when the others have tried in vain") {
  linked_trio group;
  group.resign_with_longest_log();
  SECTION("a voter is fenced") {
    group.member(3).set_fit(group.at(3), false, group.out);
  }
  SECTION("the link between the other voters is cut") {
    group.disconnect(2, 3);
    group.loses = [](const message& what) { return what.from.value + what.to.value == 2 + 3; };
  }
  group.pass(4 * group.chosen.election_ns);
  CHECK_FALSE(group.leads(1));
  group.pass(6 * group.chosen.election_ns);
  CHECK(group.leads(1));
  CHECK_FALSE(group.leader().others_have_failed());
}

TEST_CASE("links: a follower times out by itself if its leader runs an older version") {
  linked_trio group;
  group.connect(1, 2, false);
  group.connect(1, 3, false);
  group.append();
  group.cut_off = node_id{1};
  group.pass(2 * group.chosen.election_ns + group.chosen.heartbeat_ns);
  CHECK(group.has_successor());
}

TEST_CASE("links: a campaign waits for its turn, and asks for none without a linked majority") {
  linked_trio group;
  raft_start start;
  start.log = log_id{7};
  start.self = node_id{3};
  start.first_members = {{}, {{node_id{1}, node_id{2}, node_id{3}}, {}}};
  auto chosen = group.chosen;
  chosen.elections_take_turns = true;
  group.members[2] = std::make_unique<raft>(chosen, start, group.at(3));
  group.kill(3);
  group.pass(3 * chosen.election_ns);
  CHECK(group.member(3).stage() == campaign_stage::none);

  group.connect(2, 3);
  group.pass(3 * chosen.election_ns);
  CHECK(group.member(3).stage() == campaign_stage::waiting);
  CHECK(group.campaigns == 0);

  group.cut_off = node_id{1};
  group.member(3).permit_campaign(group.at(3), group.out);
  CHECK(group.member(3).stage() == campaign_stage::running);
  group.perform(3);
  CHECK(group.member(3).stage() == campaign_stage::none); // The refusal has ended the campaign.
}

} // namespace lance::cluster
