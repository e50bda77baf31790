#include "actors/peers/append_loans.hpp"

#include <catch2/catch.hpp>

namespace lance::actors::append_loans_test {

TEST_CASE("a leader lends only those append buffers that producers can spare") {
  const auto pool = runtime::buffer_pool::make({8, 64 * KiB, -1, false}).value();
  storage::options chosen;
  chosen.tail_cache_bytes = chosen.payload_bytes_max = 64 * KiB;
  append_loans loans;
  loans.use(*pool, chosen);
  std::array buffers{pool->take(), pool->take(), pool->take()};
  const auto lend = [&](std::size_t index, std::size_t bytes = append_loans::bytes_min) {
    return loans.lend({buffers.at(index).data() + 100, bytes});
  };

  SECTION("a quarter of the pool, in which each buffer counts once") {
    std::array held{lend(0), lend(1), lend(1)};
    CHECK(held[2] != nullptr);
    CHECK(lend(2) == nullptr);
    buffers[0].reset();
    CHECK(pool->lent() == 3);
    held[0].reset();
    CHECK(pool->lent() == 2);
    CHECK(lend(2) != nullptr);
  }
  SECTION("none for a few bytes or for other memory") {
    CHECK(lend(0, append_loans::bytes_min - 1) == nullptr);
    CHECK(loans.lend(std::vector<std::byte>(4 * KiB)) == nullptr);
  }
  SECTION("none if the largest batch needs the pool") {
    chosen.payload_bytes_max = 256 * KiB;
    loans.use(*pool, chosen);
    CHECK(lend(0) == nullptr);
  }
}

} // namespace lance::actors::append_loans_test
