// A leader with a remote part and a learner exchange their messages by hand. No bucket is needed,
// because the replicas only keep and copy rows.
#include <functional>

#include <catch2/catch.hpp>

#include "storage/log/remote_part.hpp"
#include "storage/recovery/restored_log.hpp"
#include "tests/cluster/replica/replica_bench.hpp"
#include "tests/storage/remote/memory_bucket.hpp"

namespace lance::cluster::replica_testing {

namespace {

// Closes a segment, appends a batch behind it, and returns its row.
storage::remote::segment_metadata add_closed_segment(replica_bench& node,
                                                     std::uint64_t producer = 0) {
  node.append(2000, {.producer = producer});
  auto& log = *node.one->log();
  const auto facts = log.segment_at(log.segment_count() - 1);
  log.end_segment(node.ingestion->end_segment().value());
  node.append(1);
  return storage::remote::read_segment_metadata(node.door, log_place, log.id(), facts).value();
}

std::vector<storage::remote::segment_metadata> rows_on(replica_bench& node) {
  return storage::remote::manifest::salvage(node.door, log_place, log_id{7}).value().entries;
}

// Each bench takes itself for node 1, and the other one for node 2. The leader is restored from so
// many rows, without the sixth one.
struct tiered_pair {
  explicit tiered_pair(std::uint64_t count, std::uint64_t piece_bytes = 8 * KiB) {
    leader.chosen.append_bytes = piece_bytes;
    storage::restored_log what{log_id{7}, storage::testing::made_up_entries(0, count)};
    what.entries.erase(what.entries.begin() + 5);
    REQUIRE(write_restored_replica(leader.door, log_place, what, leader.identity().created));
    leader.start();
    follower.start();
    leader.lead();
  }

  void deliver(replica_bench& from, replica_bench& to) {
    for (auto& each : std::exchange(from.outbox, {})) {
      if (auto* start = std::get_if<rebase>(&each.what.body))
        start->members.members = follower.identity().created;
      if (std::holds_alternative<piece_request>(each.what.body))
        before_piece(++pieces);
      largest_message = std::max(largest_message, each.beside.size());
      if (!from.door.dead())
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
  void offload(const storage::remote::segment_metadata& row) {
    REQUIRE(leader.one->offload(leader.now(), {row}));
    leader.settle();
    REQUIRE(leader.one->log()->start_number() == row.facts.end_number());
  }

  replica_bench leader{{{node_id{1}}, {node_id{2}}}};
  replica_bench follower{{{node_id{2}}, {node_id{1}}}};
  std::function<void(int)> before_piece = [](int) {};
  int pieces = 0;
  std::size_t largest_message = 0;
};

} // namespace

TEST_CASE("offload: needs level 5, and each crash leaves the segment or its row") {
  bool finished = false;
  for (std::uint64_t steps = 0; !finished; ++steps) {
    INFO(steps);
    runtime::formats_in_use formats{4};
    replica_bench node{alone};
    node.environment.formats = &formats;
    node.start();
    node.lead();
    const auto row = add_closed_segment(node, 9);
    CHECK(node.one->upload_limit() == row.facts.end_number());
    CHECK(node.one->offload(node.now(), {row}).error().code == errc::unsupported);
    formats.set(5);
    node.door.die_in(steps);
    REQUIRE(node.one->offload(node.now(), {row}));
    node.settle();
    finished = !node.door.dead();
    CHECK(node.one->counts().segments_dropped == 0);
    CHECK((!finished || node.one->counts().bytes_offloaded == row.facts.file_bytes));
    node.lose_power();
    node.start();
    node.settle();

    const auto& log = *node.one->log();
    REQUIRE(log.state() == storage::log_state::open);
    CHECK((log.first_number().value == 1 && log.start_number() == log.border()));
    CHECK((log.remote() != nullptr || !finished));
    CHECK(log.producers().find(9));
  }
}

TEST_CASE("offload: a learner copies the list while the leader offloads and drops rows") {
  tiered_pair nodes{2000};
  auto& leader = *nodes.leader.one;
  const auto first = add_closed_segment(nodes.leader);
  const auto second = add_closed_segment(nodes.leader);
  nodes.before_piece = [&](int count) {
    if (count == 3) {
      CHECK(leader.offload_limit(false) == leader.log()->border());
      CHECK(leader.offload_limit(true) >= second.facts.end_number());
      leader.trim(nodes.leader.now(), batch_number{1 + 2 * 1500});
      nodes.leader.settle();
    }
    if (count == 6)
      nodes.offload(first);
  };
  nodes.run(5);
  CHECK(leader.counts().segments_dropped == 1500);
  const auto& copy = *nodes.follower.one->log();
  CHECK(copy.durable_next() == leader.log()->durable_next());
  CHECK(copy.start_number() == first.facts.end_number());
  CHECK(rows_on(nodes.follower) == rows_on(nodes.leader));
  CHECK(leader.offload_limit(false) >= second.facts.end_number());

  // The follower has a border of its own, and retention passes both.
  REQUIRE(nodes.follower.one->offload(nodes.follower.now(), {first, second}));
  nodes.follower.settle();
  CHECK(copy.start_number() == second.facts.end_number());
  for (auto* each : {&nodes.leader, &nodes.follower}) {
    each->one->trim(each->now(), second.facts.end_number());
    each->settle();
    CHECK(each->one->log()->front() == nullptr);
    CHECK(each->one->log()->first_number() == second.facts.end_number());
  }
}

TEST_CASE("offload: a learner copies a list that no message could hold, each row once") {
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
  constexpr std::uint64_t count = 12'000;
#else
  constexpr std::uint64_t count = 200'000;
#endif
  constexpr auto rows_of_piece = MiB / 200;
  tiered_pair nodes{count, MiB};
  nodes.run(3);
  CHECK(static_cast<std::uint64_t>(nodes.pieces) == count / rows_of_piece + 1);
  CHECK(nodes.largest_message <= MiB);

  auto& copy = *nodes.follower.one->log();
  const auto& original = *nodes.leader.one->log();
  CHECK(copy.durable_next() == original.durable_next());
  REQUIRE(copy.remote() != nullptr);
  CHECK(copy.remote()->count() == count);
  CHECK(copy.remote()->bytes() == original.remote()->bytes());
  CHECK(missing_records(copy) == 3);
  for (std::uint64_t at = 0; at < count; at += 997)
    REQUIRE(copy.remote()->row_with(record_number{3 * at}) ==
            storage::testing::made_up_metadata(at));
}

TEST_CASE("offload: a crash of a copy leaves the follower's old log or the whole list") {
  bool finished = false;
  for (std::uint64_t steps = 0; !finished; ++steps) {
    INFO(steps);
    tiered_pair nodes{50};
    nodes.follower.door.die_in(steps);
    nodes.run(3);
    finished = !nodes.follower.door.dead();
    const auto confirmed = nodes.leader.one->core().followers().front().durable_end;
    nodes.follower.lose_power();
    nodes.follower.start();

    const auto& log = *nodes.follower.one->log();
    REQUIRE(log.state() == storage::log_state::open);
    REQUIRE(log.durable_next() >= confirmed);
    if (log.remote() != nullptr)
      REQUIRE((rows_on(nodes.follower) == rows_on(nodes.leader) && missing_records(log) == 3));
    else
      REQUIRE((!finished && log.durable_next().value == 1));
    CHECK_FALSE(nodes.follower.door.exists(
        storage::remote::manifest_path(log_place, storage::remote::copied_manifest_name)));
  }
}

TEST_CASE("offload: a follower whose trim waits for a commit still takes a copy") {
  bool finished = false;
  for (std::uint64_t steps = 0; !finished; ++steps) {
    INFO(steps);
    tiered_pair nodes{10};
    auto& follower = nodes.follower;
    nodes.run(1);
    // Earlier versions left no such file when they trimmed a log without producers.
    REQUIRE(follower.door.remove(log_place + "/producers.start"));
    std::vector entries{add_closed_segment(nodes.leader), add_closed_segment(nodes.leader, 9)};
    nodes.run(1);
    follower.door.die_in(steps);
    REQUIRE(follower.one->offload(follower.now(), {entries.front()}));
    follower.settle();
    finished = !follower.door.dead();
    follower.lose_power();

    entries.push_back(add_closed_segment(nodes.leader));
    entries.push_back(add_closed_segment(nodes.leader));
    for (const auto& each : entries)
      nodes.offload(each);
    nodes.leader.outbox.clear();
    follower.start();
    nodes.run(20);
    CHECK(follower.one->log()->durable_next() == nodes.leader.one->log()->durable_next());
    CHECK(follower.one->log()->producers().find(9));
  }
}

TEST_CASE("offload: a leader that cannot read its list counts as corrupted, and sends no part") {
  tiered_pair nodes{100};
  nodes.leader.door.inode(storage::remote::manifest_path(log_place)).flip(64 + 60 * 200, 0);
  nodes.run(3);
  CHECK(nodes.leader.one->log()->damage().size() == 1);
  CHECK(nodes.follower.one->log()->durable_next().value == 1);
}

} // namespace lance::cluster::replica_testing
