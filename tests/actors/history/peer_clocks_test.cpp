#include "actors/history/peer_clocks.hpp"

#include <catch2/catch.hpp>

namespace lance::actors::history {

TEST_CASE("history: the offset of a clock does not follow the delays of reports") {
  constexpr node_id other{2};
  peer_clocks clocks;
  std::vector<cursor> copied{{other, {9'000'000}, 5}};
  const auto offset_after = [&](std::int64_t measured_ms) {
    clocks.measure({{other, measured_ms}}, copied);
    return clocks.ahead_ms(other);
  };
  CHECK(offset_after(-4'900) == 0);
  CHECK(copied[0].changed_us == 5);
  CHECK(offset_after(-7'200'300) == -7'200'000);
  CHECK(copied[0].changed_us == 9'000'000'000); // Earlier changes are not copied again.
  CHECK(offset_after(-7'203'000) == -7'200'000);
  CHECK(offset_after(6'000) == 5'000);
  CHECK(offset_after(100) == 0);
}

TEST_CASE("history: cursors follow a step of the own clock, and the start of time stays") {
  peer_clocks clocks;
  CHECK(clocks.own_step(50'000, 7).ms() == 0);
  CHECK(clocks.own_step(60'001, 10'007).ms() == 0);
  const auto step = clocks.own_step(40'001, 20'007);
  CHECK(step.ms() == -30'000);
  const auto moved = shifted({node_id{2}, {55'000, 0, 20'000}, 55'000'000}, step);
  CHECK(moved.sampled_ms == std::array<std::uint64_t, subjects>{25'000, 0, 1, 0});
  CHECK(moved.changed_us == 25'000'000);
}

} // namespace lance::actors::history
