#include "storage/wal/wal_buffers.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

#include "tests/storage/bench_of_log.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

TEST_CASE("the WAL's buffers keep at least a ring of the newest bytes", "[wal]") {
  const auto pool = *runtime::buffer_pool::make({6, block_bytes, -1, false});
  wal_buffers buffers{*pool};
  CHECK(buffers.ring_bytes() == 4 * block_bytes);
  CHECK(pool->lent() == 0);
  const auto all = payload_of(1, 100'000);
  while (buffers.end() < all.size()) {
    buffers.append(byte_view{all}.subspan(buffers.end(), 5000));
    REQUIRE(buffers.end() - buffers.begin() >= std::min(buffers.end(), buffers.ring_bytes()));
    for (auto from = buffers.begin(); from < buffers.end();) {
      const auto part = buffers.bytes(from, buffers.end());
      REQUIRE(std::ranges::equal(part, byte_view{all}.subspan(from, part.size())));
      from += part.size();
    }
  }
}

TEST_CASE("the WAL's buffers are released from the front, and go on within a buffer", "[wal]") {
  const auto pool = *runtime::buffer_pool::make({6, block_bytes, -1, false});
  wal_buffers buffers{*pool};
  buffers.append(payload_of(1, 10'000));
  buffers.release_before(block_bytes - 1);
  CHECK(pool->lent() == 3);
  buffers.release_before(9999);
  CHECK(buffers.begin() == 2 * block_bytes);
  CHECK(pool->lent() == 1);
  buffers.release_before(10'000);
  CHECK(buffers.begin() == 10'000);
  CHECK(pool->lent() == 0);
  const auto next = payload_of(2, 100);
  buffers.append(next);
  CHECK(std::ranges::equal(buffers.bytes(10'000, 10'100), next));
}
