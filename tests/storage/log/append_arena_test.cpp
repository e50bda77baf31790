#include "storage/log/append_arena.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

#include "tests/storage/bench_of_log.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

namespace {

struct arena_of {
  explicit arena_of(std::uint32_t buffers)
      : pool(*runtime::buffer_pool::make({buffers, 64 * KiB, -1, false})), arena(*pool) {}

  // Returns the chunks of the bytes, which must hold exactly these.
  std::vector<image_chunk> put(std::uint32_t log, std::uint64_t position, std::size_t length) {
    const auto bytes = payload_of(position, length);
    std::vector<image_chunk> chunks;
    REQUIRE(arena.reserve(log_id{log}, position, length));
    arena.write(byte_view{bytes}.first(length / 2), chunks);
    arena.write(byte_view{bytes}.subspan(length / 2), chunks);
    std::size_t done = 0;
    for (const auto& each : chunks) {
      REQUIRE(each.file_begin == position + done);
      REQUIRE(std::ranges::equal(each.bytes(), byte_view{bytes}.subspan(done, each.length)));
      done += each.length;
    }
    REQUIRE(done == length);
    return chunks;
  }

  std::unique_ptr<runtime::buffer_pool> pool;
  append_arena arena;
};

bool is_aligned(const image_chunk& chunk) {
  return chunk.offset % block_bytes == chunk.file_begin % block_bytes;
}

} // namespace

TEST_CASE("the arena packs short stretches of many logs without a gap", "[append_arena]") {
  arena_of here{2};
  for (std::uint32_t n = 0; n < 60; ++n) {
    const auto chunks = here.put(n + 1, n * 777U, 1000);
    REQUIRE(chunks.size() == 1);
    CHECK(chunks[0].offset == n * 1000);
  }
  CHECK(here.pool->lent() == 1);
  CHECK(here.arena.release());
  CHECK(here.pool->lent() == 0);
}

TEST_CASE("the arena aligns a long stretch, in each of its buffers", "[append_arena]") {
  arena_of here{4};
  (void)here.put(1, 0, 1000);
  const auto chunks = here.put(2, 5555, 150 * KiB);
  CHECK(chunks.size() == 3);
  CHECK(std::ranges::all_of(chunks, is_aligned));
}

TEST_CASE("the arena aligns small batches of one log once they are a long stretch",
          "[append_arena]") {
  arena_of here{2};
  (void)here.put(1, 0, 100);
  for (std::uint64_t position = 0; position < 30'000; position += 1000)
    CHECK(is_aligned(here.put(2, position, 1000).front()) ==
          (position + 1000 >= append_arena::aligned_from_bytes));
}

TEST_CASE("an arena that finds its pool dry holds no buffer", "[append_arena]") {
  arena_of here{2};
  auto chunks = here.put(1, 0, 1000);
  CHECK_FALSE(here.arena.reserve(log_id{2}, 0, 128 * KiB));
  CHECK_FALSE(here.arena.holds_buffer());
  CHECK(here.pool->lent() == 1);
  chunks.clear();
  CHECK(here.put(2, 0, 128 * KiB).size() == 2);
}
