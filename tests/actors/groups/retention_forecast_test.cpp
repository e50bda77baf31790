#include "actors/groups/retention_forecast.hpp"

#include <catch2/catch.hpp>

using lance::actors::retention_forecast;

TEST_CASE("retention forecast: a group that has stopped is overtaken when its record expires") {
  retention_forecast forecast;
  CHECK_FALSE(forecast.look(0.25, 0, 14'000));
  CHECK_FALSE(forecast.look(0.375, 16'000, 14'000));
  CHECK(forecast.look(0.75, 64'000, 14'000) == 32U);
}

TEST_CASE("retention forecast: a group that catches up between rare commits gets none") {
  retention_forecast forecast;
  for (std::uint64_t s = 0; s < 600; s += 5) {
    const auto age = 3'600 - s / 30 * 90 + s;
    CHECK_FALSE(forecast.look(static_cast<double>(age) / 3'600, s * 1'000, 34'000));
  }
}
