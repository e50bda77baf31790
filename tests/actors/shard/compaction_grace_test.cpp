#include "actors/shard/compaction_grace.hpp"

#include <catch2/catch.hpp>

namespace lance::actors {

TEST_CASE("compaction grace: begins only with settings that let a pass remove more") {
  compaction_grace grace;
  const auto until_after = [&](const wire::compaction_settings& settings, std::uint64_t end_ns) {
    grace.set(settings, end_ns);
    return grace.until_ns();
  };
  CHECK(until_after({.min_lag_ns = 5}, 10) == 10);
  CHECK(until_after({.min_lag_ns = 6, .min_dirty_ratio = 0}, 20) == 10);
  CHECK(until_after({}, 30) == 30);
  CHECK(until_after({.delete_retention_ns = 1}, 40) == 40);
  grace.set(std::nullopt, 50);
  CHECK_FALSE(grace.settings());
  CHECK(until_after({}, 60) == 60);
}

} // namespace lance::actors
