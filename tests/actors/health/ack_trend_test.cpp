#include <catch2/catch.hpp>

#include "actors/health/ack_trend.hpp"
#include "runtime/types.hpp"

namespace lance::actors {

TEST_CASE("ack trend: acknowledgements are slow only while they stay slow") {
  ack_trend trend;
  ack_trend::histograms seen;
  std::uint64_t now_ms = 0;
  // Each sample has one acknowledgement of so many milliseconds, or none for 0.
  const auto slow_for_ms = [&](std::initializer_list<std::uint64_t> samples) {
    for (const auto ms : samples) {
      if (ms > 0)
        seen.acks.record(ms * ms_in_ns);
      trend.sample(seen, now_ms += 5'000);
    }
    return trend.symptoms(now_ms).slow_for_ms;
  };
  CHECK(slow_for_ms({60, 60, 60, 60, 60}) == 0);
  CHECK(slow_for_ms({3'000, 3'000, 2, 200, 200, 200}) == 0);
  CHECK(slow_for_ms({0, 200}) == 20'000);
  CHECK(slow_for_ms({0, 0, 0, 0}) == 0);
}

} // namespace lance::actors
