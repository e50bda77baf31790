#include <catch2/catch.hpp>

#include "cluster/health/ack_trend.hpp"
#include "cluster/health/finding_ages.hpp"
#include "runtime/types.hpp"

using namespace lance;

TEST_CASE("ack trend: acknowledgements are slow only while they stay slow") {
  cluster::ack_trend trend;
  cluster::ack_trend::histograms seen;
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

TEST_CASE("finding ages: each concern has its own age, which ends with its finding") {
  const auto lost = [](const char* name) {
    return wire::finding{.kind = "no_leader", .concerns = {name}};
  };
  cluster::finding_ages ages;
  ages.note({lost("a/0"), lost("b/0")}, 100);
  ages.note({lost("a/0")}, 110);
  ages.note({lost("a/0"), lost("b/0")}, 120);
  std::vector found{lost("a/0"), lost("b/0"), lost("(hidden)/0")};
  ages.fill(found, 125);
  CHECK(found[0].age_secs == 25U);
  CHECK(found[1].age_secs == 5U);
  CHECK(found[2].age_secs == 25U);
}
