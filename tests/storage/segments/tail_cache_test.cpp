#include "storage/segments/tail_cache.hpp"

#include <catch2/catch.hpp>

using namespace lance;
using namespace lance::storage;

namespace {

constexpr std::size_t buffer_bytes = 4096;
const segment_id first_segment{batch_number{1}, 10};
const segment_id second_segment{batch_number{9}, 20};

struct cache_of {
  explicit cache_of(std::uint64_t buffers)
      : pool(*runtime::buffer_pool::make({16, buffer_bytes, -1, false})),
        cache(buffers * buffer_bytes) {}
  image_chunk chunk(std::uint64_t file_begin, int fill) {
    image_chunk made{pool->take(), file_begin, 0, buffer_bytes};
    std::memset(made.buffer.data(), fill, buffer_bytes);
    return made;
  }
  std::unique_ptr<runtime::buffer_pool> pool;
  tail_cache cache;
};

} // namespace

TEST_CASE("the tail cache finds bytes by segment and position", "[tail_cache]") {
  cache_of world{4};
  tail_line line{world.cache};
  auto chunk = world.chunk(4096, 'a');
  line.add(first_segment, chunk.take_front(4196));
  CHECK(line.find(first_segment, 4095).empty());
  CHECK(line.find(first_segment, 4100).size() == 96);
  CHECK(line.find(first_segment, 4100)[0] == std::byte{'a'});
  CHECK(line.find(first_segment, 4196).empty());
  CHECK(line.find(second_segment, 4100).empty());
  line.add(first_segment, chunk.take_front(4296)); // This chunk continues the first one.
  CHECK(line.find(first_segment, 4100).size() == 196);
  CHECK(line.find(first_segment, 4196).size() == 100);
  CHECK(world.cache.held_bytes() == buffer_bytes);
}

TEST_CASE("the tail cache finds nothing in the gap between two chunks", "[tail_cache]") {
  cache_of world{4};
  tail_line line{world.cache};
  line.add(first_segment, world.chunk(0, 'a'));
  line.add(first_segment, world.chunk(5000, 'b'));
  line.add(second_segment, world.chunk(0, 'c'));
  CHECK(line.find(first_segment, 4095)[0] == std::byte{'a'});
  CHECK(line.find(first_segment, 4096).empty());
  CHECK(line.find(first_segment, 4999).empty());
  CHECK(line.find(first_segment, 5000)[0] == std::byte{'b'});
  CHECK(line.find(second_segment, 10)[0] == std::byte{'c'});
}

TEST_CASE("a bypassed line displaces nothing, and holds no buffer", "[tail_cache]") {
  cache_of world{1};
  tail_line one{world.cache};
  tail_line copied{world.cache};
  one.add(first_segment, world.chunk(0, 'a'));
  copied.set_bypassed(true);
  copied.add(first_segment, world.chunk(0, 'b'));
  CHECK_FALSE(one.find(first_segment, 0).empty());
  CHECK(copied.find(first_segment, 0).empty());
  CHECK(world.pool->lent() == 1);
  copied.set_bypassed(false);
  copied.add(first_segment, world.chunk(4096, 'c'));
  CHECK_FALSE(copied.find(first_segment, 4096).empty());
}

TEST_CASE("a buffer that logs share counts once, until its last chunk goes", "[tail_cache]") {
  cache_of world{1};
  tail_line one{world.cache};
  tail_line other{world.cache};
  auto chunk = world.chunk(0, 'a');
  one.add(first_segment, chunk.take_front(1000));
  other.add(first_segment, std::move(chunk));
  CHECK(world.cache.held_bytes() == buffer_bytes);
  CHECK(one.find(first_segment, 0).size() == 1000);
  one.clear();
  CHECK(world.cache.held_bytes() == buffer_bytes);
  CHECK(other.find(first_segment, 1000).size() == buffer_bytes - 1000);
  other.clear();
  CHECK(world.cache.held_bytes() == 0);
  CHECK(world.pool->lent() == 0);
}

TEST_CASE("the budget of the tail cache bounds the number of tiny chunks", "[tail_cache]") {
  cache_of world{1};
  tail_line line{world.cache};
  const auto buffer = world.pool->take();
  for (std::uint32_t i = 0; i < 10; ++i)
    line.add(first_segment, {buffer.share(), i * 100U, i * 200U, 100});
  CHECK(line.find(first_segment, 599).empty());
  CHECK(line.find(first_segment, 600).size() == 100);
}

TEST_CASE("the oldest chunk of all logs goes first, and its buffer with it", "[tail_cache]") {
  cache_of world{2};
  tail_line one{world.cache};
  tail_line other{world.cache};
  one.add(first_segment, world.chunk(0, 'a'));
  other.add(first_segment, world.chunk(0, 'b'));
  CHECK(world.pool->lent() == 2);
  other.add(first_segment, world.chunk(4096, 'c'));
  CHECK(one.find(first_segment, 0).empty());
  CHECK_FALSE(other.find(first_segment, 0).empty());
  CHECK(world.pool->lent() == 2);
  world.cache.shrink_to(0);
  CHECK(world.pool->lent() == 0);
  CHECK(world.cache.held_bytes() == 0);
}

TEST_CASE("a line that goes takes its chunks along", "[tail_cache]") {
  cache_of world{4};
  tail_line stays{world.cache};
  {
    tail_line goes{world.cache};
    goes.add(first_segment, world.chunk(0, 'a'));
    stays.add(first_segment, world.chunk(0, 'b'));
    goes.add(first_segment, world.chunk(4096, 'c'));
  }
  CHECK(world.cache.held_bytes() == buffer_bytes);
  CHECK(world.pool->lent() == 1);
  world.cache.shrink_to(0);
  CHECK(world.pool->lent() == 0);
}

TEST_CASE("a budget below one buffer keeps nothing", "[tail_cache]") {
  cache_of world{0};
  tail_line line{world.cache};
  line.add(first_segment, world.chunk(0, 'a'));
  CHECK(line.find(first_segment, 0).empty());
  CHECK(world.pool->lent() == 0);
}

TEST_CASE("each part of a buffer that leaves the tail cache is copied once",
          "[tail_cache][image_cache]") {
  image_cache images;
  images.set_bound(image_cache::extent_bytes);
  images.keep_written();
  const auto pool = *runtime::buffer_pool::make({1, buffer_bytes, -1, false});
  const auto buffers = GENERATE(0U, 1U); // none: it never stays
  tail_cache cache{buffers * buffer_bytes, &images};
  tail_line line{cache};
  image_chunk chunk{pool->take(), 0, 0, buffer_bytes};
  for (std::uint64_t end = 512; end <= buffer_bytes; end += 512) {
    std::memset(chunk.buffer.data(), static_cast<int>(end / 512), end); // what came before, too
    line.add(first_segment, chunk.take_front(end));
    cache.shrink_to(0);
  }
  for (std::uint64_t at = 0; at < buffer_bytes; at += 512)
    CHECK(line.find(first_segment, at)[0] == static_cast<std::byte>(at / 512 + 1));
}

TEST_CASE("what leaves the tail cache is found in the image cache", "[tail_cache][image_cache]") {
  image_cache images;
  images.set_bound(image_cache::extent_bytes);
  images.keep_written();
  const auto pool = *runtime::buffer_pool::make({16, buffer_bytes, -1, false});
  const auto chunk = [&](std::uint64_t file_begin, int fill) {
    image_chunk made{pool->take(), file_begin, 0, buffer_bytes};
    std::memset(made.buffer.data(), fill, buffer_bytes);
    return made;
  };
  const auto buffers = GENERATE(0U, 2U);
  tail_cache cache{buffers * buffer_bytes, &images};
  tail_line line{cache};
  for (std::uint64_t i = 0; i < 5; ++i)
    line.add(first_segment, chunk(i * buffer_bytes, static_cast<int>('a' + i)));
  CHECK(pool->lent() == buffers);
  for (std::uint64_t i = 0; i < 5; ++i) {
    const auto found = line.find(first_segment, i * buffer_bytes + 7);
    REQUIRE_FALSE(found.empty());
    CHECK(found[0] == static_cast<std::byte>('a' + i));
  }
}
