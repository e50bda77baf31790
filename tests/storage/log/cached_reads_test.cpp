// What was read from disk, or was to be read ahead, is read and verified once. Counts, not times.
#include <catch2/catch.hpp>

#include <numeric>

#include "storage/format/layout.hpp"
#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/sim_disk.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

namespace {

constexpr std::size_t batch_bytes = 50'000; // some lie in two reads
constexpr std::size_t batches = 40;
constexpr std::uint64_t all_bytes = batches * batch_bytes;

setup with_cache() {
  setup how;
  how.pool_buffers = 200;
  how.cached_bytes = 4 * image_cache::extent_bytes;
  return how;
}

struct cached_world {
  cached_world() : bench(door, with_cache(), [this] { return door.step(); }) {
    REQUIRE(bench.open());
    bench.append_durably(batches, batch_bytes);
    bench.end_segment();
    bench.forget_memory();
    for (std::uint64_t i = 1; i <= batches; ++i) {
      const auto payload = payload_of(i, batch_bytes);
      stream.insert(stream.end(), payload.begin(), payload.end());
    }
  }
  struct consumer {
    explicit consumer(std::uint64_t begin, std::uint64_t size) : room(size) {
      read.start = byte_offset{begin};
      read.into = room;
    }
    sync_read read;
    std::vector<std::byte> room;
  };
  void check(const consumer& one) {
    REQUIRE(one.read.done);
    REQUIRE(one.read.outcome);
    REQUIRE(one.read.outcome->bytes == one.room.size());
    const auto begin = one.read.start.value;
    REQUIRE(std::equal(one.room.begin(), one.room.end(),
                       stream.begin() + static_cast<std::ptrdiff_t>(begin)));
  }
  /// Read from disk and checksummed since the last call.
  struct work {
    std::uint64_t disk = 0;
    std::uint64_t summed = 0;
  };
  work done() {
    const work now{bench.reads().disk_bytes(), bench.reads().summed_bytes()};
    const auto before = std::exchange(seen, now);
    return {now.disk - before.disk, now.summed - before.summed};
  }

  sim_disk door{11};
  std::vector<std::byte> stream;
  log_bench bench;
  work seen;
};

} // namespace

TEST_CASE("ten consumers one after the other cost one read and one checksum of a byte",
          "[cached_reads]") {
  cached_world here;
  for (int i = 0; i < 10; ++i)
    for (std::uint64_t at = 0; at < all_bytes; at += 100'000) {
      cached_world::consumer one{at, 100'000};
      (void)here.bench.read(one.read, one.read.done);
      here.check(one);
    }
  const auto cost = here.done();
  CHECK(cost.summed == all_bytes);
  CHECK(cost.disk < all_bytes + all_bytes / 4); // blocks at the ends of reads count twice
}

TEST_CASE("a large batch is verified again when memory has lost it, once for all its parts",
          "[cached_reads]") {
  constexpr std::uint64_t large = 400'000;
  sim_disk door{12};
  log_bench bench{door, with_cache(), [&] { return door.step(); }};
  REQUIRE(bench.open());
  bench.append_durably(1, large);
  bench.forget_memory();
  const auto summed_by_parts = [&] {
    const auto before = bench.reads().summed_bytes();
    for (std::uint64_t at = 1; at < large; at += 50'000)
      REQUIRE(bench.read_bytes(at, 10'000));
    return bench.reads().summed_bytes() - before;
  };
  CHECK(summed_by_parts() == large);
  CHECK(summed_by_parts() == 0);
  bench.forget_memory();
  CHECK(summed_by_parts() == large);
}

TEST_CASE("ten consumers at the same time cost one read and one checksum, too", "[cached_reads]") {
  cached_world here;
  std::vector<std::unique_ptr<cached_world::consumer>> all;
  all.reserve(10);
  for (int i = 0; i < 10; ++i)
    all.push_back(std::make_unique<cached_world::consumer>(i % 3 * batch_bytes / 2, 1'000'000));
  for (const auto& one : all)
    here.bench.reads().start(one->read, here.bench.log());
  here.door.settle();
  for (const auto& one : all)
    here.check(*one);
  const auto cost = here.done();
  CHECK(cost.summed < 1'000'000 + 4 * batch_bytes);
  CHECK(cost.disk < 1'500'000);
}

TEST_CASE("what was read ahead is in memory afterwards, each batch read once", "[cached_reads]") {
  cached_world here;
  for (std::uint64_t at = 0; at < all_bytes; at += 330'000) {
    sync_read ahead;
    ahead.shape = read_shape::ahead;
    ahead.start = byte_offset{at};
    ahead.limit = byte_offset{std::min(at + 330'000, all_bytes)};
    (void)here.bench.read(ahead, ahead.done);
    REQUIRE(ahead.outcome);
    CHECK(ahead.outcome->bytes == 0);
  }
  CHECK(here.done().summed == all_bytes);
  cached_world::consumer one{0, all_bytes};
  (void)here.bench.read(one.read, one.read.done);
  here.check(one);
  CHECK(one.read.outcome->from_memory);
  CHECK(here.done().disk == 0);
}

TEST_CASE("a replica that catches up uses the cache, but does not fill it", "[cached_reads]") {
  cached_world here;
  const auto copy_from_disk = [&] {
    cached_world::consumer replica{0, all_bytes / 2};
    replica.read.shape = read_shape::image;
    replica.read.start_number = batch_number{1};
    (void)here.done();
    (void)here.bench.read(replica.read, replica.read.done);
    REQUIRE(replica.read.outcome);
    return here.done().disk;
  };
  const auto first = copy_from_disk();
  CHECK(first > all_bytes / 4);
  CHECK(copy_from_disk() == first);
  REQUIRE(here.bench.read_bytes(0, all_bytes));
  CHECK(copy_from_disk() == 0);
}

TEST_CASE("without a cache every consumer reads the disk itself", "[cached_reads]") {
  cached_world here;
  here.bench.images().set_bound(0);
  for (int i = 0; i < 3; ++i) {
    cached_world::consumer one{0, all_bytes};
    (void)here.bench.read(one.read, one.read.done);
    here.check(one);
    CHECK(here.done().summed == all_bytes);
  }
}

TEST_CASE("what does not verify is not kept, and hides nothing before or behind it",
          "[cached_reads]") {
  cached_world here;
  const auto rotten = GENERATE(0U, 1U, 7U, 39U);
  const auto& facts = here.bench.log().segment_at(0);
  const auto path =
      layout::join(here.bench.log().directory(), layout::closed_name(facts.id, facts.last_ns));
  const auto place = rotten * (batch_header_bytes + batch_bytes) + batch_header_bytes + 1234;
  const auto byte = here.door.content(path)[place] ^ std::byte{2};
  here.door.overwrite(path, place, {&byte, 1});
  for (int i = 0; i < 3; ++i)
    for (std::uint64_t number = 0; number < batches; ++number) {
      const auto got = here.bench.read_bytes(number * batch_bytes, batch_bytes);
      if (number == rotten) {
        REQUIRE_FALSE(got);
        REQUIRE(got.error().code == errc::corrupt);
      } else {
        REQUIRE(got);
        REQUIRE(*got == payload_of(number + 1, batch_bytes));
      }
    }
}

TEST_CASE("the cache's bound may change while a batch is read", "[cached_reads]") {
  sim_disk door{7};
  setup how = with_cache();
  log_bench bench{door, how, [&] { return door.step(); }};
  REQUIRE(bench.open());
  bench.append_durably(10, 200'000); // three reads each
  bench.forget_memory();
  const auto before = GENERATE(1U, 4U);
  bench.images().set_bound(before * image_cache::extent_bytes);
  std::vector<std::byte> room(2'000'000);
  for (int steps = 1; steps < 12; ++steps) {
    sync_read all;
    all.into = room;
    bench.reads().start(all, bench.log());
    for (int i = 0; i < steps; ++i)
      door.step();
    bench.images().set_bound((5 - before) * image_cache::extent_bytes);
    door.settle();
    REQUIRE(all.done);
    bench.images().set_bound(before * image_cache::extent_bytes);
    for (std::uint64_t number = 1; number <= 10; ++number) {
      const auto got = bench.read_bytes((number - 1) * 200'000, 200'000);
      REQUIRE(got);
      REQUIRE(*got == payload_of(number, 200'000));
    }
    bench.forget_memory();
    bench.images().set_bound(before * image_cache::extent_bytes);
  }
}

TEST_CASE("what was there before a restart is verified before it comes from memory",
          "[cached_reads]") {
  sim_disk door{8};
  setup how = with_cache();
  how.chosen.index_group_entries = 1; // which vouches for all, so that recovery reads the last only
  log_bench bench{door, how, [&] { return door.step(); }};
  REQUIRE(bench.open());
  for (int i = 0; i < 3; ++i)
    bench.append_durably(1, 700);
  bench.tick();
  bench.settle();
  bench.stop();
  const auto names = door.list(bench.directory());
  REQUIRE(names);
  const auto active = std::find_if(names->begin(), names->end(), [](const auto& name) {
    return layout::parse(name).kind == layout::file_kind::active_segment;
  });
  REQUIRE(active != names->end());
  const auto path = layout::join(bench.directory(), *active);
  const auto byte = door.content(path)[batch_header_bytes + 5] ^ std::byte{2};
  door.overwrite(path, batch_header_bytes + 5, {&byte, 1});
  REQUIRE(bench.open());
  REQUIRE(bench.log().durable_next() == batch_number{4});
  bench.append_durably(1, 700); // into the same block
  const auto first = bench.read_bytes(0, 700);
  REQUIRE_FALSE(first);
  CHECK(first.error().code == errc::corrupt);
  CHECK(bench.read_bytes(700, 700));
}

TEST_CASE("a log that is opened again knows nothing of the memory before", "[cached_reads]") {
  cached_world here;
  REQUIRE(here.bench.read_bytes(0, all_bytes));
  here.bench.stop();
  REQUIRE(here.bench.open());
  here.seen = {};
  REQUIRE(here.bench.read_bytes(0, all_bytes));
  CHECK(here.done().summed == all_bytes);
}
