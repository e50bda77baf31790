#include "actors/shard/ahead_reads.hpp"

#include <catch2/catch.hpp>

#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/sim_disk.hpp"

using namespace lance;
using namespace lance::actors;
using namespace lance::storage::testing;

namespace {

constexpr std::size_t each_bytes = 100'000;
constexpr std::uint64_t all_bytes = 120 * each_bytes;
constexpr std::uint64_t piece = 1'000'000;

setup with_image_cache() {
  setup how;
  how.pool_buffers = 300;
  how.cached_bytes = 64 * MiB;
  return how;
}

struct ahead_world final : ahead_host {
  ahead_world() : bench(door, with_image_cache(), [this] { return door.step(); }) {
    REQUIRE(bench.open());
    bench.append_durably(all_bytes / each_bytes, each_bytes);
    ahead.emplace(*this, bench.reads());
  }
  ~ahead_world() { door.settle(); }
  void ahead_begins(storage::log&) override { ++under_way; }
  void ahead_ended(storage::log&) override { --under_way; }

  /// A consumer reads; true: all of it was in memory.
  bool read(std::uint64_t begin, std::uint64_t size = piece) {
    storage::read_outcome told;
    REQUIRE(bench.read_bytes(begin, size, &told)->size() == size);
    ahead->follow(bench.log(), told.start, told.next, told.from_memory);
    return told.from_memory;
  }

  sim_disk door{3};
  log_bench bench;
  std::optional<ahead_reads> ahead;
  int under_way = 0;
};

} // namespace

TEST_CASE("a consumer that is behind finds in memory what it asks for next", "[ahead_reads]") {
  ahead_world here;
  here.bench.forget_memory();
  CHECK_FALSE(here.read(0));
  CHECK(here.under_way == 0); // it may be the only one it wants
  CHECK_FALSE(here.read(piece));
  CHECK(here.under_way > 0);
  for (std::uint64_t at = 2 * piece; at < all_bytes; at += piece) {
    here.door.settle();
    REQUIRE(here.under_way == 0);
    REQUIRE(here.ahead->idle());
    REQUIRE(here.read(at));
  }
  CHECK(here.bench.reads().summed_bytes() == all_bytes);
}

TEST_CASE("nothing is read ahead of what is recent, nor of reads here and there", "[ahead_reads]") {
  ahead_world here;
  SECTION("recent") {
    for (std::uint64_t at = 0; at < all_bytes; at += piece)
      REQUIRE(here.read(at));
  }
  SECTION("here and there") {
    here.bench.forget_memory();
    for (const std::uint64_t at : {5U, 3U, 8U, 1U, 10U})
      REQUIRE_FALSE(here.read(at * piece));
  }
  CHECK(here.under_way == 0);
}

TEST_CASE("an announced read is in memory when the consumer comes", "[ahead_reads]") {
  ahead_world here;
  here.bench.forget_memory();
  const byte_offset start{3 * piece};
  for (int i = 0; i < 2; ++i)
    here.ahead->expect(here.bench.log(), start);
  CHECK(here.under_way == 1);
  here.door.settle();
  CHECK(here.bench.reads().summed_bytes() == piece); // The next batch crosses the limit of 1 MiB.
  CHECK(here.read(start.value));
}

TEST_CASE("a log without a cache is not read ahead", "[ahead_reads]") {
  ahead_world here;
  here.bench.forget_memory();
  here.bench.images().set_bound(0);
  for (std::uint64_t at = 0; at < all_bytes; at += piece)
    REQUIRE_FALSE(here.read(at));
  CHECK(here.under_way == 0);
}
