// Which nodes a shard's Raft groups can reach, while connections come and go in any order.
#include "actors/shard/peer_lines.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/event_based_actor.hpp>
#include <catch2/catch.hpp>

#include "tests/actors/idle_actor.hpp"

using namespace lance;
using namespace lance::actors;

namespace {

struct lines_bench {
  peer_lines::change link(wire::peer_lane lane, std::uint64_t number,
                          std::uint32_t formats = runtime::newest_formats) {
    peer_link what{.peer = node_id{2}, .lane = lane, .broker = broker, .link = number};
    what.formats = formats;
    return lines.linked(what);
  }
  peer_lines::change end(wire::peer_lane lane, std::uint64_t number) {
    return lines.linked({.peer = node_id{2}, .lane = lane, .broker = nullptr, .link = number});
  }
  /// Adds a connection to a node that has pairs for shards.
  peer_lines::change link_pair(std::uint8_t pair, wire::peer_lane lane, std::uint64_t number) {
    return lines.linked({.peer = node_id{2},
                         .lane = lane,
                         .broker = broker,
                         .link = number,
                         .pair = pair,
                         .shard_pairs = 8});
  }

  caf::actor_system_config config;
  caf::actor_system system{config};
  caf::actor broker = spawn_idle_actor(system);
  peer_lines lines{8};
};

constexpr auto control = wire::peer_lane::control;
constexpr auto bulk = wire::peer_lane::bulk;
using change = peer_lines::change;

} // namespace

TEST_CASE("a node is connected until the last of its newest connections has ended") {
  lines_bench bench;
  CHECK(bench.link(control, 1) == change::gained);
  CHECK(bench.link(bulk, 2) == change::none);
  CHECK(bench.link(control, 3) == change::gained); // before the end of the first one is noticed
  CHECK(bench.end(control, 1) == change::none);
  CHECK(bench.end(control, 3) == change::none);
  CHECK(bench.lines.contains(node_id{2}));
  CHECK(bench.end(bulk, 2) == change::lost);
  CHECK(bench.end(control, 1) == change::none); // reported late
  CHECK_FALSE(bench.lines.contains(node_id{2}));
  CHECK_FALSE(bench.lines.say({log_id{7}, node_id{1}, node_id{2}, term{1}, cluster::beat{}}, {}));
}

TEST_CASE("groups may be idle when all connected nodes know idle groups") {
  lines_bench bench;
  CHECK(bench.lines.know_idle_groups());
  bench.link(control, 1, runtime::oldest_formats);
  CHECK_FALSE(bench.lines.know_idle_groups());
  bench.link(control, 2);
  CHECK(bench.lines.know_idle_groups());
}

TEST_CASE("what was said leaves once") {
  lines_bench bench;
  bench.link(control, 1);
  std::size_t frames = 0;
  const auto count = [&](const caf::actor&, const peer_write& written) {
    CHECK_FALSE(written.frames.empty());
    ++frames;
  };
  CHECK(bench.lines.say({log_id{7}, node_id{1}, node_id{2}, term{1}, cluster::beat{}}, {}));
  bench.lines.flush(count);
  bench.lines.flush(count);
  CHECK(frames == 1);
}

TEST_CASE("a probe travels behind the batches, and later bytes do not delay a backlog") {
  lines_bench bench;
  bench.link(control, 1);
  const cluster::message probe{log_id{7}, node_id{1}, node_id{2}, term{1}, cluster::append{}};
  CHECK_FALSE(bench.lines.say(probe, {})); // On the control lane it would overtake them.
  bench.link(bulk, 2);
  const std::vector<std::byte> batches(1000);
  const byte_view beside{batches};
  bench.lines.backlog_follows(node_id{2}, batches.size());
  CHECK(bench.lines.backlog_queued(node_id{2}) == 0); // The leader may still discard the read.
  for (int count = 0; count < 3; ++count)
    CHECK(bench.lines.say(probe, {&beside, 1}));
  bench.lines.flush([](const caf::actor&, const peer_write&) {});
  CHECK(bench.lines.backlog_queued(node_id{2}) == 1000);
  bench.lines.wrote({node_id{2}, 2, 1100});
  CHECK(bench.lines.backlog_queued(node_id{2}) == 0);
}

TEST_CASE("followers get batches from the append buffer, or a copy if it cannot be lent") {
  const auto pool = runtime::buffer_pool::make({8, 64 * KiB, -1, false}).value();
  lines_bench bench;
  bench.link(bulk, 1);
  bench.lines.linked({.peer = node_id{3}, .lane = bulk, .broker = bench.broker, .link = 2});
  storage::options chosen;
  chosen.tail_cache_bytes = chosen.payload_bytes_max = 0;
  const bool lends = GENERATE(false, true);
  if (lends)
    bench.lines.loans.use(*pool, chosen);
  const auto buffer = pool->take();
  std::fill_n(buffer.data(), buffer.size(), std::byte{7});
  const byte_view beside{buffer.data(), buffer.size()};
  cluster::append range;
  range.from = batch_number{5};
  range.end = batch_number{6};
  for (const auto to : {node_id{2}, node_id{3}})
    CHECK(bench.lines.say({log_id{7}, node_id{1}, to, term{1}, range}, {&beside, 1}));
  int writes = 0;
  bench.lines.flush([&](const caf::actor&, const peer_write& written) {
    ++writes;
    CHECK((written.shared.at(0).bytes.data() == beside.data()) == lends);
    CHECK(std::ranges::equal(written.shared.at(0).bytes, beside));
  });
  CHECK(writes == 2);
}

TEST_CASE("partitions wait for the shard's own pair, and internal logs use the main pair") {
  lines_bench bench;
  const auto says = [&](log_id log) {
    return bench.lines.say({log, node_id{1}, node_id{2}, term{1}, cluster::beat{}}, {});
  };
  CHECK(bench.link_pair(wire::main_pair, control, 1) == change::none);
  CHECK(says(log_id{cluster::internal_logs}));
  CHECK_FALSE(says(log_id{7}));
  CHECK(bench.link_pair(3, control, 2) == change::none);
  CHECK_FALSE(bench.lines.contains(node_id{2}));
  CHECK_FALSE(bench.lines.links_of(log_id{7}).is_up(node_id{2}));
  CHECK(bench.lines.links_of(log_id{cluster::internal_logs}).is_up(node_id{2}));
  CHECK(bench.link_pair(3, bulk, 3) == change::gained);
  CHECK(bench.lines.contains(node_id{2}));
  CHECK(says(log_id{7}));
  std::size_t writes = 0;
  bench.lines.flush([&](const caf::actor&, const peer_write&) { ++writes; });
  CHECK(writes == 2);
  const auto ends = [&](wire::peer_lane lane, std::uint64_t number) {
    return bench.lines.linked(
        {.peer = node_id{2}, .lane = lane, .broker = nullptr, .link = number, .pair = 3});
  };
  CHECK(ends(bulk, 3) == change::none);
  CHECK(bench.end(control, 1) == change::none);
  CHECK(ends(control, 2) == change::lost);
}

TEST_CASE("messages of a node are accepted from its first connection until it is lost") {
  lines_bench bench;
  CHECK_FALSE(bench.lines.accepts_from(node_id{2}));
  bench.link_pair(wire::main_pair, control, 1);
  CHECK(bench.lines.accepts_from(node_id{2})); // The internal logs do not wait for the own pair.
  CHECK_FALSE(bench.lines.accepts_from(node_id{3}));
  bench.link_pair(3, control, 2);
  CHECK(bench.end(control, 1) == change::none);
  CHECK(bench.lines.accepts_from(node_id{2}));
  CHECK(bench.lines.linked(
            {.peer = node_id{2}, .lane = control, .broker = nullptr, .link = 2, .pair = 3}) ==
        change::lost);
  CHECK_FALSE(bench.lines.accepts_from(node_id{2}));
}

TEST_CASE("a shard queues its share for a node, and one frame of any size beyond it") {
  lines_bench bench;
  bench.link_pair(3, bulk, 1);
  const std::vector<std::byte> batches(wire::peer_bulk_bytes_max);
  const auto says = [&](std::size_t bytes) {
    const auto beside = byte_view{batches}.first(bytes);
    return bench.lines.say({log_id{7}, node_id{1}, node_id{2}, term{1}, cluster::append{}},
                           {&beside, 1});
  };
  CHECK(says(shard_unsent_min - MiB));
  CHECK(says(batches.size()));
  CHECK_FALSE(says(1));
  bench.lines.flush([](const caf::actor&, const peer_write&) {});
  CHECK_FALSE(says(1));
  bench.lines.wrote({node_id{2}, 1, batches.size()});
  CHECK(says(1));
}
