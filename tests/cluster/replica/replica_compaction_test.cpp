// Two replicas of a compacted log exchange their messages by hand. The simulator of compaction
// checks the records, and these tests check who waits for whom.
#include <functional>

#include <catch2/catch.hpp>

#include "storage/compaction/pass.hpp"
#include "tests/cluster/replica/replica_bench.hpp"
#include "tests/storage/logged_lines.hpp"

namespace lance::cluster::replica_testing {

namespace {

constexpr std::uint64_t tombstones_ns = 10 * s_in_ns;

// Each bench takes itself for node 1, and the other one for node 2. The follower is a learner, so
// the leader commits without it.
struct compacted_pair {
  compacted_pair() {
    for (auto* each : {&leader, &follower}) {
      each->policy.compaction = {.delete_retention_ns = tombstones_ns};
      each->start();
    }
    leader.one->set_may_idle(true);
    leader.lead_alone();
  }

  void add_segment(std::size_t bytes = 20'000) {
    leader.append(bytes);
    leader.one->log()->end_segment(leader.ingestion->end_segment().value());
    wish = leader.ingestion->next_number();
    leader.append(1);
    leader.one->set_compaction_wish(leader.now(), wish, false);
  }
  result<> compact(replica_bench& node) {
    auto input = node.one->log()->input_of_pass();
    input.limit = wish;
    input.seed = {++passes, 0};
    for (storage::compaction_pass pass{node.door, input}; !pass.done();) {
      const auto change = pass.step().value();
      if (!change)
        continue;
      auto done = node.one->switch_compacted(node.now(), *change);
      node.settle();
      if (done)
        done = node.one->take_switch_outcome().value();
      if (!done)
        return done;
    }
    return {};
  }
  void leave_follower_behind() {
    add_segment();
    REQUIRE(compact(leader));
    leader.outbox.clear();
  }

  void deliver(replica_bench& from, replica_bench& to) {
    for (auto& each : std::exchange(from.outbox, {})) {
      if (auto* start = std::get_if<rebase>(&each.what.body))
        start->members.members = follower.identity().created;
      if (!from.door.dead() && filter(each))
        to.receive(each.what.body, each.what.in_term.value, each.beside);
    }
  }
  void run(std::uint64_t seconds) {
    for (auto steps = 5 * seconds; steps > 0 && !follower.door.dead(); --steps) {
      leader.pass(200 * ms_in_ns);
      follower.pass(200 * ms_in_ns);
      while (!leader.outbox.empty() || !follower.outbox.empty()) {
        deliver(leader, follower);
        deliver(follower, leader);
      }
    }
  }
  template <class Body>
  void intercept(const std::function<bool(sent_message&)>& passes_on) {
    filter = [passes_on](sent_message& each) {
      return !std::holds_alternative<Body>(each.what.body) || passes_on(each);
    };
  }
  [[nodiscard]] bool has_caught_up() const {
    return leader.one->core().followers().front().durable_end == leader.one->log()->durable_next();
  }

  replica_bench leader{{{node_id{1}}, {node_id{2}}}};
  replica_bench follower{{{node_id{2}}, {node_id{1}}}};
  std::function<bool(sent_message&)> filter = [](auto&) { return true; };
  batch_number wish;
  std::uint64_t passes = 0;
};

} // namespace

TEST_CASE("compaction limit: waits for a connected follower, unless the owner overrides it") {
  compacted_pair nodes;
  nodes.run(1);
  nodes.add_segment();
  auto& leader = *nodes.leader.one;
  CHECK(leader.compaction_limit() < nodes.wish);
  SECTION("the follower catches up") {
    nodes.run(1);
    CHECK(nodes.follower.one->compaction_limit() == nodes.wish);
    CHECK(nodes.follower.one->take_compaction_news());
  }
  SECTION("the owner overrides it") {
    leader.set_compaction_wish(nodes.leader.now(), nodes.wish, true);
  }
  CHECK(leader.compaction_limit() == nodes.wish);
}

TEST_CASE("compaction limit: waits for an absent follower that lacks less than the snapshot") {
  compacted_pair nodes;
  nodes.add_segment();
  nodes.run(1);
  REQUIRE(nodes.compact(nodes.leader));
  nodes.leader.one->unlinked(nodes.leader.now(), node_id{2});
  nodes.add_segment(12'000);
  CHECK(nodes.leader.one->compaction_limit() < nodes.wish);
  nodes.add_segment(12'000);
  CHECK(nodes.leader.one->compaction_limit() == nodes.wish);
}

TEST_CASE("compaction horizon: rises when every replica has been clean for long enough") {
  compacted_pair nodes;
  auto& leader = *nodes.leader.one;
  nodes.add_segment();
  nodes.run(1);
  REQUIRE(nodes.compact(nodes.leader));
  nodes.run(11);
  CHECK_FALSE(leader.horizon_holder());
  leader.unlinked(nodes.leader.now(), node_id{2});
  nodes.leader.settle();
  CHECK(leader.horizon_holder() == node_id{2});

  leader.linked(nodes.leader.now(), node_id{2});
  REQUIRE(nodes.compact(nodes.follower));
  nodes.run(9);
  CHECK(leader.compaction_horizon() == record_number{0});
  nodes.intercept<compaction_reply>([&](auto&) {
    CHECK(leader.core().idle());
    return true;
  });
  nodes.run(12);
  CHECK(leader.compaction_horizon() == record_number{1});
  CHECK(nodes.follower.one->compaction_horizon() == record_number{1});

  // A follower that drops its horizon for a new setting gets it again.
  nodes.follower.policy.compaction->delete_retention_ns += 1;
  nodes.follower.one->set_policy(nodes.follower.policy);
  nodes.run(30);
  CHECK(nodes.follower.one->compaction_horizon() == record_number{1});

  // A longer delete.retention.ms takes the horizon back.
  nodes.leader.policy.compaction->delete_retention_ns *= 100;
  leader.set_policy(nodes.leader.policy);
  nodes.run(1);
  CHECK(nodes.follower.one->compaction_horizon() == record_number{0});
}

TEST_CASE("compaction horizon: waits for the consumers of a leader that was removed") {
  compacted_pair nodes;
  auto& leader = *nodes.leader.one;
  nodes.leave_follower_behind();
  nodes.filter = [](auto&) { return false; };
  nodes.run(20);
  const bool has_led = GENERATE(false, true);
  if (has_led) {
    nodes.leader.receive(beat{}, 5);
    nodes.leader.lead_alone();
  }
  REQUIRE(leader.change_members(nodes.leader.now(), membership_step::remove, node_id{2}));
  nodes.leader.append_asked_control();
  nodes.run(5);
  CHECK(leader.compaction_horizon() == record_number{has_led ? 0U : 1U});
  nodes.run(6);
  CHECK(leader.compaction_horizon() == record_number{1});
}

TEST_CASE("compaction switch: a failed list ends the pass, and keeps the segments") {
  compacted_pair nodes;
  nodes.add_segment();
  nodes.leader.door.on_change = [&](const std::string& name) {
    if (name.find("compacted/list") != std::string::npos)
      nodes.leader.door.rates.flush_failed = 1'000'000;
  };
  result<> done;
  const auto lines = storage::testing::logged_while([&] { done = nodes.compact(nodes.leader); });
  CHECK_FALSE(done);
  CHECK(lines.find("event=compacted_part_not_changed log=7") != std::string::npos);
  CHECK(nodes.leader.one->log()->start_number() == batch_number{1});
  nodes.leader.door.on_change = {};
  nodes.leader.door.rates = {};
  CHECK(nodes.compact(nodes.leader));
  CHECK(nodes.leader.one->log()->start_number() == nodes.wish);
  CHECK(nodes.leader.one->counts().segments_dropped == 0);
}

TEST_CASE("snapshot: a loss of power at any step leaves the old log or the whole copy") {
  bool finished = false;
  for (std::uint64_t steps = 0; !finished; ++steps) {
    INFO(steps);
    compacted_pair nodes;
    nodes.run(1);
    const auto old_end = nodes.follower.one->log()->durable_next();
    nodes.leave_follower_behind();
    nodes.intercept<append>([](auto& each) { return each.beside.empty(); });
    nodes.follower.door.die_in(steps);
    nodes.run(2);
    finished = !nodes.follower.door.dead();
    const auto confirmed = nodes.leader.one->core().followers().front().durable_end;
    REQUIRE((!finished || confirmed == nodes.wish));
    nodes.follower.lose_power();
    nodes.follower.start();

    const auto& log = *nodes.follower.one->log();
    REQUIRE(log.state() == storage::log_state::open);
    REQUIRE(log.durable_next() >= confirmed);
    REQUIRE((log.compacted() != nullptr || log.durable_next() == old_end));
    const auto& file = nodes.leader.one->log()->compacted()->files.at(0);
    for (const auto& path :
         {compacted_path(log_place, file), compacted_index_path(log_place, file)})
      REQUIRE((log.compacted() != nullptr
                   ? nodes.follower.door.content(path) == nodes.leader.door.content(path)
                   : !nodes.follower.door.exists(path)));
  }
}

TEST_CASE("snapshot: switches wait for a copy, but not for a follower that has fallen silent") {
  compacted_pair nodes;
  nodes.leave_follower_behind();
  bool silent = true;
  nodes.intercept<piece_request>(
      [&](auto& each) { return !silent || std::get<piece_request>(each.what.body).position == 0; });
  nodes.run(50);
  CHECK(nodes.leader.one->piece_in_flight(node_id{2}));
  nodes.add_segment();
  CHECK(nodes.compact(nodes.leader).error().code == errc::throttled);
  nodes.run(15);
  CHECK(nodes.compact(nodes.leader));

  // The follower's file is replaced, so it starts again with the new list.
  silent = false;
  nodes.run(20);
  CHECK(nodes.has_caught_up());
  CHECK(nodes.follower.one->log()->border() == nodes.wish);
  CHECK_FALSE(nodes.leader.one->copies_compacted());
}

TEST_CASE("snapshot: a follower retries a copy that has failed") {
  compacted_pair nodes;
  nodes.leave_follower_behind();
  bool broken = true;
  bool doubts = false;
  std::string event = "snapshot_copy_failed";
  SECTION("a piece is corrupted") {
    doubts = true;
    nodes.intercept<piece_reply>([&](auto& each) {
      each.beside.back() ^= static_cast<std::byte>(broken);
      return true;
    });
  }
  SECTION("the leader cannot read its file") {
    doubts = true;
    event = "snapshot_read_failed";
    nodes.leader.door.rates.cold_failed = 1'000'000;
  }
  SECTION("the list is cut short") {
    event.clear(); // The follower rejects the message, and begins no copy.
    nodes.intercept<rebase>([&](auto& each) {
      each.beside.resize(broken ? storage::log_start_bytes + 10 : each.beside.size());
      return true;
    });
  }
  SECTION("the copy would fill the disk") {
    nodes.follower.door.capacity = 30'000;
  }
  const auto lines = storage::testing::logged_while([&] { nodes.run(3); });
  INFO(lines);
  CHECK((event.empty() || lines.find("event=" + event + " log=7") != std::string::npos));
  CHECK(nodes.follower.one->log()->compacted() == nullptr);
  CHECK(nodes.leader.one->log()->damage().take_doubted().has_value() == doubts);

  broken = false;
  nodes.leader.door.rates = {};
  nodes.follower.door.capacity = GiB;
  nodes.run(10);
  CHECK(nodes.has_caught_up());
}

} // namespace lance::cluster::replica_testing
