#include "actors/net/payload_gatherer.hpp"

#include <catch2/catch.hpp>

#include "runtime/types.hpp"
#include "tests/wire/random.hpp"

namespace lance::actors::payload_gatherer_test {

TEST_CASE("a long payload stays in receive buffers that are well filled and can be spared") {
  const auto [total, step, allowed, borrowed] =
      GENERATE(table<std::uint32_t, std::uint32_t, std::uint32_t, std::uint32_t>({
          {300'000, 60'000, 8, 5}, // Nothing is copied.
          {300'000, 60'000, 2, 2}, // The lane has no more to spare.
          {120'001, 60'000, 2, 2}, // One byte is copied.
          {300'000, 1000, 8, 3},   // The buffers are almost empty.
          {300'000, 100, 8, 0},    // The batch's header could be split.
          {600, 300, 8, 0},        // The payload is short.
      }));
  const auto receive = runtime::buffer_pool::make({16, 64 * KiB, -1, false}).value();
  const auto assembly = runtime::buffer_pool::make({8, 64 * KiB, -1, false}).value();
  assembly_budget budget{*assembly, 8};
  budget.allow_borrowing(allowed);
  payload_gatherer gatherer{budget};
  const auto payload = wire::test::random_source{"payload gatherer"}.bytes(total);
  for (int round = 0; round < 2; ++round) { // The second round needs the permits of the first.
    gatherer.begin(total);
    for (std::uint32_t at = 0; at < total; at += step) {
      const auto buffer = receive->take();
      byte_view rest{buffer.data(), std::min(step, total - at)};
      std::copy_n(&payload[at], rest.size(), buffer.data());
      while (!rest.empty())
        REQUIRE_FALSE(gatherer.take(rest, buffer).empty());
    }
    REQUIRE(gatherer.missing() == 0);
    CHECK(receive->lent() == borrowed);
    CHECK(gatherer.permits().size() == borrowed);
    std::vector<byte_view> views;
    gatherer.add_pieces(views);
    std::vector<std::byte> joined;
    for (const auto each : views)
      joined.insert(joined.end(), each.begin(), each.end());
    CHECK((joined == payload));
  }
  gatherer.drop();
  CHECK(receive->lent() == 0);
  CHECK(budget.left() == 8);
}

} // namespace lance::actors::payload_gatherer_test
