#include "storage/log/block_gatherer.hpp"

#include <algorithm>
#include <bit>
#include <random>

#include <catch2/catch.hpp>

#include "tests/storage/bench_of_log.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

TEST_CASE("the gatherer writes aligned blocks in place, and copies both ends", "[block_gatherer]") {
  const auto pool = *runtime::buffer_pool::make({1, 64 * KiB, -1, false});
  const auto buffer = pool->take();
  std::ranges::copy(payload_of(1, 64 * KiB), buffer.data());
  const auto previous = payload_of(2, 100);
  std::vector<write_part> parts;
  block_gatherer gatherer{nullptr, parts};
  gatherer.begin(8 * block_bytes);
  gatherer.add(previous, nullptr);
  gatherer.add({buffer.data() + 100, 4 * block_bytes}, pool.get());
  CHECK(gatherer.finish().size() == 100);
  REQUIRE(parts.size() == 3);
  CHECK(parts[0].pool == nullptr);
  CHECK(parts[1].position == 9 * block_bytes);
  CHECK((parts[1].data.data() == buffer.data() + block_bytes));
  CHECK(parts[1].data.size() == 3 * block_bytes);
  CHECK(parts[1].pool == pool.get());
  CHECK(parts[2].pool == nullptr);
}

TEST_CASE("the gatherer makes one part of each buffer that it fills", "[block_gatherer]") {
  const auto blocks = *runtime::buffer_pool::make({2, 4 * block_bytes, -1, false});
  const auto piece = payload_of(1, 1000);
  std::vector<write_part> parts;
  block_gatherer gatherer{blocks.get(), parts};
  gatherer.begin(0);
  for (int i = 0; i < 21; ++i)
    gatherer.add(piece, nullptr);
  CHECK(gatherer.finish().size() == 21'000 % block_bytes);
  REQUIRE(parts.size() == 2);
  CHECK(parts[0].data.size() == 4 * block_bytes);
  CHECK(parts[1].data.size() == 2 * block_bytes);
  CHECK(parts[1].pool == blocks.get());
}

TEST_CASE("the gatherer makes aligned parts of any pieces, with zeros behind them",
          "[block_gatherer]") {
  const auto pool = *runtime::buffer_pool::make({1, 64 * KiB, -1, false});
  const auto blocks_in_buffer = GENERATE(1U, 4U);
  const auto blocks = *runtime::buffer_pool::make({3, blocks_in_buffer * block_bytes, -1, false});
  const auto buffer = pool->take();
  std::ranges::copy(payload_of(1, 64 * KiB), buffer.data());
  std::vector<write_part> parts;
  block_gatherer gatherer{GENERATE(true, false) ? blocks.get() : nullptr, parts};
  std::mt19937_64 random{3};
  const auto some_bytes = [&] {
    return random() % 2 == 0 ? random() % 5 * block_bytes : random() % 20'000;
  };
  for (int round = 0; round < 200; ++round) {
    std::vector<std::byte> expected;
    gatherer.begin(block_bytes);
    for (auto pieces = random() % 6; pieces > 0; --pieces) {
      const byte_view piece{buffer.data() + some_bytes(), some_bytes()};
      gatherer.add(piece, pool.get());
      expected.insert(expected.end(), piece.begin(), piece.end());
    }
    const auto last = gatherer.finish();
    REQUIRE(std::ranges::equal(last, byte_view{expected}.last(expected.size() % block_bytes)));
    expected.resize(align_up(expected.size(), block_bytes));
    std::vector<std::byte> written;
    for (const auto& part : parts) {
      REQUIRE(part.position == block_bytes + written.size());
      REQUIRE(part.data.size() % block_bytes == 0);
      REQUIRE(std::bit_cast<std::uintptr_t>(part.data.data()) % block_bytes == 0);
      written.insert(written.end(), part.data.begin(), part.data.end());
    }
    REQUIRE(std::ranges::equal(written, expected));
    gatherer.release();
    REQUIRE(blocks->lent() == 0);
  }
}
