#include "actors/health/disk_forecast.hpp"

#include <catch2/catch.hpp>

namespace lance::actors {

TEST_CASE("disk_forecast: the growth since an outage is not diluted by the calm time before it") {
  disk_forecast disk;
  std::uint64_t room = 1'100'000;
  std::uint64_t now_ms = 0;
  for (; now_ms < 7'200'000; now_ms += 5'000)
    disk.sample(now_ms, room);
  CHECK_FALSE(disk.secs_left(now_ms, room, disk_forecast::kept_ms));
  for (; now_ms < 7'300'000; now_ms += 5'000, room -= 5'000)
    disk.sample(now_ms, room);
  CHECK(disk.secs_left(now_ms, room, 100'000) == 1'000U);
  CHECK(disk.secs_left(now_ms, room, disk_forecast::kept_ms) == 36'000U);
  CHECK_FALSE(disk.secs_left(now_ms, room, 5'000));
  CHECK(disk.secs_left(now_ms, 0, 5'000) == 0U);
}

} // namespace lance::actors
