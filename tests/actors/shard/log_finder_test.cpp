#include "actors/shard/log_finder.hpp"

#include <random>

#include <catch2/catch.hpp>

namespace lance::actors {

TEST_CASE("a log finder agrees with its map while logs come and go") {
  std::unordered_map<std::uint32_t, std::uint32_t> logs;
  log_finder<std::uint32_t> finder{logs};
  std::minstd_rand random{GENERATE(1U, 2U, 3U)};
  for (int step = 0; step < 20'000; ++step) {
    const log_id log{static_cast<std::uint32_t>(random() % 300) * 4096};
    if (const auto deed = random() % 4; deed == 0)
      logs.try_emplace(log.value, log.value);
    else if (deed == 1)
      finder.erase(log);
    const auto known = logs.find(log.value);
    REQUIRE(finder.find(log) == (known == logs.end() ? nullptr : &known->second));
  }
}

} // namespace lance::actors
