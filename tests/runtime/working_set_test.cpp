#include "runtime/working_set.hpp"

#include <array>
#include <vector>

#include <catch2/catch.hpp>

namespace lance::runtime {
namespace {

struct alignas(prefetch_line_bytes) cache_lines {
  std::array<std::byte, 100 * prefetch_line_bytes> bytes{};

  [[nodiscard]] std::vector<std::size_t> listed_in(const working_set& set) const {
    std::vector<std::size_t> lines;
    set.visit([&](const void* line) {
      const auto skipped = static_cast<const std::byte*>(line) - bytes.data();
      lines.push_back(static_cast<std::size_t>(skipped) / prefetch_line_bytes);
    });
    return lines;
  }
};

} // namespace

TEST_CASE("a working set has each cache line that its places touch") {
  const cache_lines memory;
  working_set set;
  set.add(&memory.bytes[63], 2);
  set.add(nullptr, 64);
  set.add(&memory.bytes[640], 0);
  set.add(&memory.bytes[320], 64);
  CHECK(memory.listed_in(set) == std::vector<std::size_t>{0, 1, 5});
  set.clear();
  CHECK(memory.listed_in(set).empty());
}

TEST_CASE("a working set visits the lines of a place of any length once, in order") {
  const cache_lines memory;
  std::vector<std::size_t> expected;
  while (expected.size() < working_set::lines_max) {
    expected.push_back(expected.size());
    working_set set;
    set.add(memory.bytes.data(), expected.size() * prefetch_line_bytes);
    REQUIRE(memory.listed_in(set) == expected);
  }
}

TEST_CASE("a working set has the lines between two members, without the second member") {
  const cache_lines memory;
  working_set set;
  set.add_between(&memory.bytes[127], &memory.bytes[256]);
  set.add_between(&memory.bytes[640], &memory.bytes[640]);
  CHECK(memory.listed_in(set) == std::vector<std::size_t>{1, 2, 3});
}

TEST_CASE("a working set needs a renewal while it is empty, and then now and then") {
  const cache_lines memory;
  working_set set;
  CHECK(set.needs_renewal());
  set.add(&memory);
  unsigned renewals = 0;
  for (unsigned use = 0; use < 3 * working_set::uses_per_renewal; ++use)
    renewals += set.needs_renewal() ? 1U : 0U;
  CHECK(renewals == 3);
}

TEST_CASE("a working set ignores what it has no room for") {
  const cache_lines memory;
  working_set set;
  set.add(&memory);
  CHECK(memory.listed_in(set).size() == working_set::lines_max);
  set.clear();
  for (std::size_t i = 0; i < 2 * working_set::places_max; ++i)
    set.add(memory.bytes.data(), 1);
  CHECK(memory.listed_in(set).size() == working_set::places_max);
}

TEST_CASE("a loop prefetches no object beyond its end, and none if it is short") {
  const auto asked_in_loop = [](std::size_t count) {
    std::vector<std::size_t> asked;
    for (std::size_t at = 0; at < count; ++at)
      prefetch_ahead(at, count, [&](std::size_t index) -> const working_set* {
        asked.push_back(index);
        return nullptr;
      });
    return asked;
  };
  CHECK(asked_in_loop(prefetch_from_objects - 1).empty());
  const auto asked = asked_in_loop(prefetch_from_objects);
  REQUIRE_FALSE(asked.empty());
  CHECK(std::ranges::max(asked) == prefetch_from_objects - 1);
}

} // namespace lance::runtime
