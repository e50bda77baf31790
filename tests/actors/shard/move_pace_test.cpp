// A simulated node copies a replica beside a producer, whose commits are slow behind each read.
#include "actors/shard/move_pace.hpp"

#include <catch2/catch.hpp>

namespace lance::actors {
namespace {

struct moving_shard {
  // Returns the copied MiB per second. The producer commits once in a millisecond.
  std::uint64_t run(std::uint64_t seconds) {
    const move_pace::copy copy{log_id{1}, node_id{4}};
    std::uint64_t reads = 0;
    for (auto left = seconds * 1'000; left > 0; --left) {
      now_ns += ms_in_ns;
      end.value += growth_per_ms;
      const bool reading = pace.may_read(copy, end, now_ns, now_ns);
      if (reading) {
        pace.sent(copy, MiB, now_ns);
        ++reads;
      }
      if (has_producer)
        commits.record(reading ? disturbed_ns : ms_in_ns);
    }
    return reads / seconds;
  }

  runtime::histogram_snapshot commits;
  move_pace pace{4 * MiB, [this] { return commits; }};
  std::uint64_t now_ns = 101 * s_in_ns;
  byte_offset end;
  std::uint64_t growth_per_ms = 0;
  std::uint64_t disturbed_ns = 10 * ms_in_ns;
  bool has_producer = true;
};

} // namespace

TEST_CASE("a move copies no faster than the p99 of producers allows") {
  moving_shard shard;
  CHECK(shard.run(120) > 4);
  CHECK(shard.commits.percentile_ns(0.99) < 2 * ms_in_ns);
}

TEST_CASE("a move speeds up while it delays no producer, and slows down when it does") {
  moving_shard shard;
  shard.has_producer = GENERATE(false, true);
  shard.disturbed_ns = ms_in_ns;
  shard.run(shard.has_producer ? 70 : 3);
  CHECK(shard.run(5) > 400);
  shard.has_producer = true;
  shard.disturbed_ns = 10 * ms_in_ns;
  shard.run(15);
  CHECK(shard.run(5) < 12);
}

TEST_CASE("a move after a pause begins at the least rate") {
  moving_shard shard;
  shard.has_producer = false;
  shard.run(5);
  shard.now_ns += GENERATE(5U, 60U) * s_in_ns;
  shard.has_producer = true;
  CHECK(shard.run(2) == 4);
}

TEST_CASE("a slow move reads small pieces, and a fast one large ones") {
  moving_shard shard;
  const move_pace::copy copy{log_id{1}, node_id{4}};
  CHECK(shard.pace.read_bytes(copy) == 128 * KiB);
  shard.has_producer = false;
  shard.run(3);
  CHECK(shard.pace.read_bytes(copy) >= MiB);
}

TEST_CASE("a move copies faster than its partition grows") {
  moving_shard shard;
  shard.growth_per_ms = 100 * MiB / 1'000;
  CHECK(shard.run(20) >= 120);
}

} // namespace lance::actors
