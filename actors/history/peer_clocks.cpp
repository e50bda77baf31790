#include "actors/history/peer_clocks.hpp"

#include <algorithm>
#include <cstdlib>

namespace lance::actors::history {

void peer_clocks::measure(const std::map<node_id, std::int64_t>& measured_ms,
                          std::vector<cursor>& copied) {
  constexpr std::int64_t far_ms = std::int64_t{1} << 48; // The sums below cannot overflow.
  for (const auto& [node, measured] : measured_ms) {
    const auto ms = std::clamp(measured, -far_ms, far_ms);
    const auto before_ms = ahead_ms(node);
    const bool agrees = std::abs(ms) <= wire::report_delay_ms;
    if (agrees ? before_ms == 0 : std::abs(ms - before_ms) <= step_ms)
      continue;
    offsets_ms_[node] = (ms + (ms < 0 ? -step_ms : step_ms) / 2) / step_ms * step_ms;
    auto& at = cursor_of(copied, node);
    at.changed_us = std::max(at.changed_us, std::ranges::max(at.sampled_ms) * 1000);
  }
}

std::int64_t peer_clocks::ahead_ms(node_id node) const noexcept {
  const auto found = offsets_ms_.find(node);
  return found == offsets_ms_.end() ? 0 : found->second;
}

wire::clock_shift peer_clocks::own_step(std::uint64_t wall_ms, std::uint64_t steady_ms) noexcept {
  const auto expected_ms = wall_ms_ == 0 ? 0 : wall_ms_ + (steady_ms - steady_ms_);
  wall_ms_ = wall_ms;
  steady_ms_ = steady_ms;
  return {expected_ms, wall_ms};
}

cursor shifted(cursor from, wire::clock_shift by) noexcept {
  for (auto& each : from.sampled_ms)
    by.apply(each);
  by.apply(from.changed_us, 1000);
  return from;
}

void shift(page& read, wire::clock_shift by) noexcept {
  for (auto& each : read.samples) {
    by.apply(each.measured.from_ms);
    by.apply(each.measured.to_ms);
  }
  for (auto& each : read.changes)
    by.apply(each.time_us, 1000);
}

} // namespace lance::actors::history
