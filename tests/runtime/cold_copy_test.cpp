#include <algorithm>
#include <catch2/catch.hpp>
#include <vector>

#include "runtime/cold_copy.hpp"
#include "runtime/copy_bytes.hpp"

using namespace lance;

TEST_CASE("a cold copy changes its target and nothing beside it", "[runtime]") {
  std::vector<std::byte> from(9'000);
  for (std::size_t i = 0; i < from.size(); ++i)
    from[i] = static_cast<std::byte>(i * 7 + i / 251);
  for (const std::size_t size : {0, 1, 63, 1'023, 1'024, 1'025, 1'088, 4'096, 8'191})
    for (const std::size_t to_at : {0, 1, 15, 16, 63, 64})
      for (const std::size_t from_at : {0, 1, 32}) {
        CAPTURE(size, to_at, from_at);
        std::vector<std::byte> to(10'000, std::byte{0xEE});
        auto expected = to;
        std::copy_n(from.begin() + static_cast<std::ptrdiff_t>(from_at), size,
                    expected.begin() + static_cast<std::ptrdiff_t>(to_at));
        runtime::copy_cold(to.data() + to_at, byte_view{from}.subspan(from_at, size));
        CHECK(to == expected);
      }
}

TEST_CASE("a copy with prefetch changes exactly its target, and returns the end", "[runtime]") {
  for (const std::size_t size : {0, 1, 3'071, 3'072, 3'073, 4'096, 9'000}) {
    CAPTURE(size);
    std::vector<std::byte> from(size);
    for (std::size_t i = 0; i < size; ++i)
      from[i] = static_cast<std::byte>(i * 7 + i / 251);
    std::vector<std::byte> to(size + 2, std::byte{0xEE});
    auto expected = to;
    std::ranges::copy(from, expected.begin() + 1);
    CHECK(runtime::copy_with_prefetch(from, &to[1]) == &to.back());
    CHECK(to == expected);
  }
}
