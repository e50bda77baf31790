#include "storage/segments/image_cache.hpp"

#include <catch2/catch.hpp>

#include <optional>
#include <random>

#include "tests/storage/bench_of_log.hpp"

using namespace lance;
using namespace lance::storage;
using lance::storage::testing::patient_helper;

namespace {

constexpr auto extent = image_cache::extent_bytes;
constexpr auto block = image_cache::block_bytes;
constexpr auto blocks_of_extent = extent / block;
const segment_id first_segment{batch_number{1}, 10};
const segment_id second_segment{batch_number{9}, 20};

// What the file of a segment holds at a place.
std::byte byte_at(segment_id segment, std::uint64_t position) {
  return static_cast<std::byte>((position * 0x9e3779b97f4a7c15 + segment.first.value) >> 56);
}

std::vector<std::byte> image(segment_id segment, std::uint64_t begin, std::uint64_t size) {
  std::vector<std::byte> bytes(size);
  for (std::uint64_t i = 0; i < size; ++i)
    bytes[i] = byte_at(segment, begin + i);
  return bytes;
}

void put(image_line& line, segment_id segment, std::uint64_t begin, std::uint64_t size,
         image_source from = image_source::written) {
  line.put(segment, begin, image(segment, begin, size), from);
}

bool has(image_line& line, segment_id segment, std::uint64_t position) {
  const auto found = line.find(segment, position);
  return !found.empty() && found[0] == byte_at(segment, position);
}

} // namespace

TEST_CASE("images are found by segment and position", "[image_cache]") {
  image_cache cache;
  cache.keep_written();
  image_line line{&cache};
  put(line, first_segment, 100, 200);
  CHECK(line.find(first_segment, 100).empty()); // without a bound nothing is kept
  cache.set_bound(extent);
  put(line, first_segment, 100, block);
  CHECK(line.find(first_segment, 99).empty());
  CHECK(line.find(first_segment, 100).size() == block - 100);
  CHECK(line.find(first_segment, block).size() == 100);
  CHECK(line.find(first_segment, block + 100).empty());
  CHECK(line.find(second_segment, 100).empty());
  CHECK(has(line, first_segment, 4000));
  CHECK(has(line, first_segment, block + 99));
  line.clear();
  CHECK(line.find(first_segment, 100).empty());
  CHECK(cache.held_bytes() == extent);
}

TEST_CASE("data from disk gets more than 64 MiB when it is read a second time", "[image_cache]") {
  image_cache cache;
  cache.set_bound(256 * MiB);
  image_line line{&cache};
  const std::vector<std::byte> bytes(extent);
  const auto read_all = [&] {
    for (std::uint64_t at = 0; at < 72 * MiB; at += extent)
      line.put(first_segment, at, bytes, image_source::disk);
  };
  read_all();
  CHECK(cache.held_bytes() == 64 * MiB);
  CHECK(line.find(first_segment, 0).empty());
  read_all();
  CHECK(cache.held_bytes() == 72 * MiB);
  CHECK_FALSE(line.find(first_segment, 0).empty());
}

TEST_CASE("what comes late of a dropped segment takes no memory", "[image_cache]") {
  image_cache cache;
  cache.keep_written();
  cache.set_bound(extent);
  image_line line{&cache};
  put(line, first_segment, 0, block);
  line.drop(first_segment);
  put(line, first_segment, 0, block); // from the tail cache, or by a read that was under way
  put(line, second_segment, 0, block);
  CHECK(line.find(first_segment, 0).empty());
  CHECK(has(line, second_segment, 0));
  line.clear(); // of a log that begins anew
  put(line, first_segment, 0, block);
  CHECK(has(line, first_segment, 0));
}

TEST_CASE("what is written is kept once consumers needed the disk", "[image_cache]") {
  image_cache cache;
  cache.set_bound(20 * extent);
  image_line line{&cache};
  put(line, first_segment, 0, block);
  CHECK_FALSE(has(line, first_segment, 0));
  CHECK(cache.held_bytes() == 0);
  put(line, second_segment, 0, 16 * MiB - 1, image_source::disk);
  put(line, first_segment, 0, block);
  CHECK_FALSE(has(line, first_segment, 0));
  put(line, second_segment, 16 * MiB - 1, 1, image_source::disk);
  put(line, first_segment, 0, block);
  CHECK(has(line, first_segment, 0));
}

TEST_CASE("what lies between two pieces may come last", "[image_cache]") {
  image_cache cache;
  cache.keep_written();
  cache.set_bound(extent);
  image_line line{&cache};
  put(line, first_segment, 7000, 50'000);
  put(line, first_segment, 0, 4000);
  CHECK(line.find(first_segment, 0).size() == 4000);
  CHECK(line.find(first_segment, 4000).empty());
  CHECK(line.find(first_segment, 7000).size() == 50'000);
  put(line, first_segment, 4000, 3000);
  CHECK(line.find(first_segment, 0).size() == 57'000);
  for (std::uint64_t at = 0; at < 57'000; at += 100)
    REQUIRE(has(line, first_segment, at));
}

TEST_CASE("of a full cache the oldest leaves, and memory never passes the bound", "[image_cache]") {
  image_cache cache;
  cache.keep_written();
  cache.set_bound(2 * extent);
  image_line line{&cache};
  for (std::uint64_t i = 0; i < 5 * blocks_of_extent; ++i) {
    put(line, first_segment, i * block, block);
    REQUIRE(cache.held_bytes() <= 2 * extent);
  }
  const auto kept = 2 * blocks_of_extent;
  for (std::uint64_t i = 0; i < 5 * blocks_of_extent; ++i)
    REQUIRE(has(line, first_segment, i * block) == (i >= 5 * blocks_of_extent - kept));
}

TEST_CASE("a reader of old data takes a quarter of a full cache", "[image_cache]") {
  image_cache cache;
  cache.keep_written();
  cache.set_bound(4 * extent);
  image_line line{&cache};
  const auto all = 4 * blocks_of_extent;
  for (std::uint64_t i = 0; i < all; ++i)
    put(line, first_segment, i * block, block);
  for (std::uint64_t i = 0; i < 10 * all; ++i)
    put(line, second_segment, i * block, block, image_source::disk);
  for (std::uint64_t i = all / 4 + 1; i < all; ++i)
    REQUIRE(has(line, first_segment, i * block));
  CHECK_FALSE(has(line, first_segment, 0));
  CHECK(has(line, second_segment, (10 * all - 1) * block));
  CHECK_FALSE(has(line, second_segment, 0));
}

TEST_CASE("what several readers take from the disk's data outlasts one that passes",
          "[image_cache]") {
  image_cache cache;
  cache.keep_written();
  cache.set_bound(4 * extent);
  image_line line{&cache};
  put(line, first_segment, 0, extent, image_source::disk);
  for (int reader = 0; reader < 2; ++reader)
    for (std::uint64_t at = 0; at < extent; at += block)
      REQUIRE(has(line, first_segment, at));
  for (std::uint64_t i = 0; i < 8 * blocks_of_extent; ++i)
    put(line, second_segment, i * block, block, image_source::disk);
  for (std::uint64_t at = 0; at < extent; at += block)
    CHECK(has(line, first_segment, at));
}

TEST_CASE("a lower bound returns memory to the system step by step", "[image_cache]") {
  image_cache cache;
  cache.keep_written();
  cache.set_bound(200 * extent);
  image_line line{&cache};
  put(line, first_segment, 0, 200 * extent);
  REQUIRE(cache.held_bytes() == 200 * extent);
  cache.set_bound(10 * extent);
  CHECK(cache.held_bytes() == 200 * extent);
  int steps = 1;
  while (cache.trim())
    ++steps;
  CHECK(steps > 1);
  CHECK(cache.held_bytes() == 10 * extent);
  CHECK(has(line, first_segment, 200 * extent - 1));
  cache.set_bound(0);
  while (cache.trim()) {
  }
  CHECK(cache.held_bytes() == 0);
  CHECK(line.find(first_segment, 200 * extent - 1).empty());
}

TEST_CASE("a lower bound takes what is unused before any data", "[image_cache]") {
  image_cache cache;
  cache.keep_written();
  cache.set_bound(10 * extent);
  image_line gone{&cache};
  image_line line{&cache};
  put(gone, first_segment, 0, 2 * extent);
  put(line, first_segment, 0, extent + block); // the newest extent has room for more
  gone.clear();
  for (const std::uint64_t extents : {3, 2}) {
    cache.set_bound(extents * extent);
    CHECK_FALSE(cache.trim());
    CHECK(cache.held_bytes() == extents * extent);
    for (std::uint64_t at = 0; at < extent + block; at += block)
      CHECK(has(line, first_segment, at));
  }
}

TEST_CASE("the helper takes memory from the system before it is needed", "[image_cache]") {
  patient_helper helper;
  image_cache cache{&helper};
  cache.keep_written();
  cache.set_bound(100 * extent);
  image_line line{&cache};
  put(line, first_segment, 0, 32 * extent);
  CHECK(cache.held_bytes() == 32 * extent);
  REQUIRE(helper.run_next());
  CHECK(cache.held_bytes() == 33 * extent);
  put(line, first_segment, 32 * extent, extent / 2);
  CHECK(cache.held_bytes() == 33 * extent);
  for (std::uint64_t at = 0; at < 32 * extent + extent / 2; at += block)
    REQUIRE(has(line, first_segment, at));
  while (helper.run_next()) { // it has nothing of the cache when that ends
  }
}

TEST_CASE("a few written blocks do not make the cache grow for a whole replay", "[image_cache]") {
  patient_helper helper;
  image_cache cache{&helper};
  cache.set_bound(200 * extent);
  image_line line{&cache};
  const std::vector<std::byte> bytes(extent);
  for (std::uint64_t i = 0; i < 100; ++i) {
    line.put(first_segment, i * extent, bytes, image_source::disk);
    put(line, second_segment, i * block, block);
    while (helper.run_next()) {
    }
  }
  CHECK(cache.held_bytes() <= 44 * extent);
  CHECK(has(line, second_segment, 99 * block));
}

TEST_CASE("whatever comes in whatever order, only the right bytes are found", "[image_cache]") {
  const auto seed = Catch::rngSeed() + 9;
  INFO("seed " << seed);
  std::mt19937_64 random{seed};
  image_cache cache;
  cache.keep_written();
  std::optional<image_line> one{&cache};
  std::optional<image_line> other{&cache};
  for (int i = 0; i < 3000; ++i) {
    auto& line = random() % 2 == 0 ? one : other;
    const auto segment = random() % 2 == 0 ? first_segment : second_segment;
    const auto position = random() % (3 * extent);
    switch (random() % 16) {
    case 0:
      cache.set_bound(random() % 4 * extent);
      break;
    case 1:
      (void)cache.trim();
      break;
    case 2:
      if (random() % 8 == 0)
        line.emplace(&cache);
      break;
    case 3:
    case 4:
    case 5:
    case 6:
      put(*line, segment, position, 1 + random() % (3 * block),
          random() % 2 == 0 ? image_source::written : image_source::disk);
      break;
    default: {
      const auto found = line->find(segment, position);
      for (std::size_t at = 0; at < found.size(); at += 997)
        REQUIRE(found[at] == byte_at(segment, position + at));
      if (!found.empty())
        REQUIRE(found.back() == byte_at(segment, position + found.size() - 1));
    }
    }
  }
}

TEST_CASE("pins keep blocks unchanged, and never more than half of them", "[image_cache]") {
  image_cache cache;
  cache.keep_written();
  cache.set_bound(extent);
  image_line line{&cache};
  put(line, first_segment, 0, extent);
  std::vector<runtime::memory_pin> pins;
  std::vector<byte_view> lent;
  for (std::uint64_t at = 0; at < extent; at += block)
    if (const auto found = line.find(first_segment, at); line.pin(first_segment, at, found, pins))
      lent.push_back(found);
  REQUIRE(lent.size() == blocks_of_extent / 2);
  CHECK_FALSE(line.take_spare(second_segment, 0));

  put(line, second_segment, 0, 3 * extent);
  CHECK(has(line, second_segment, 3 * extent - 1));
  for (std::size_t i = 0; i < lent.size(); ++i)
    CHECK(std::ranges::equal(lent[i], image(first_segment, i * block, block)));

  pins.clear();
  CHECK(cache.pinned_bytes() == 0);
  put(line, second_segment, 3 * extent, 2 * extent);
  CHECK(has(line, second_segment, 4 * extent)); // All blocks are in use again.
}

TEST_CASE("a consumer whose reads end within blocks does not make the cache grow",
          "[image_cache]") {
  image_cache cache;
  cache.set_bound(100 * extent);
  image_line line{&cache};
  put(line, first_segment, 0, 100, image_source::disk);
  put(line, second_segment, 0, 33 * extent, image_source::disk);
  const auto held = cache.held_bytes();
  REQUIRE_FALSE(has(line, first_segment, 0));
  put(line, first_segment, 100, 100, image_source::disk);
  CHECK(cache.held_bytes() == held);
}
