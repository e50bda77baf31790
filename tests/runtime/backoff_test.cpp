#include "runtime/backoff.hpp"

#include <set>

#include <catch2/catch.hpp>

namespace lance::runtime::backoff_test {

TEST_CASE("backoff: delays double up to the maximum, and start over after a reset") {
  backoff retries{1000, 5000, GENERATE(range(0U, 20U))};
  CHECK(retries.next_ns() == 1000);
  for (const auto step_ns : {2000U, 4000U, 5000U, 5000U}) {
    const auto delay_ns = retries.next_ns();
    CHECK(delay_ns >= step_ns / 4 * 3);
    CHECK(delay_ns <= step_ns);
  }
  CHECK(retries.failures() == 5);
  retries.reset();
  CHECK(retries.failures() == 0);
  CHECK(retries.next_ns() == 1000);
}

TEST_CASE("backoff: a seed repeats its delays, and adjacent seeds spread them") {
  std::set<std::uint64_t> delays;
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    backoff one{1'000'000, 60'000'000, seed};
    backoff twin{1'000'000, 60'000'000, seed};
    for (int attempt = 0; attempt < 3; ++attempt)
      CHECK(one.next_ns() == twin.next_ns());
    delays.insert(one.next_ns());
  }
  CHECK(delays.size() > 90);
}

TEST_CASE("backoff: obeys a cap and a low maximum, and does not overflow") {
  CHECK(backoff{1000, 300, 1}.next_ns() == 300);
  backoff retries{1, ~std::uint64_t{0}, 1};
  for (int attempt = 0; attempt < 100; ++attempt)
    (void)retries.next_ns();
  CHECK(retries.next_ns() > std::uint64_t{1} << 63U);
  CHECK(retries.next_ns(100) <= 100);
  CHECK(retries.next_ns() <= 200);
}

} // namespace lance::runtime::backoff_test
