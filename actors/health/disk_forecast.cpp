#include "actors/health/disk_forecast.hpp"

#include <algorithm>

namespace lance::actors {

namespace {

constexpr std::uint64_t disk_reading_step_ms = 5'000;
/// A forecast beyond ten years says nothing, and its date may not fit a calendar.
constexpr double disk_forecast_secs_max = 3650.0 * 86'400;

} // namespace

void disk_forecast::sample(std::uint64_t now_ms, std::uint64_t room_bytes) {
  if (!readings_.empty() && now_ms < readings_.back().at_ms + disk_reading_step_ms)
    return;
  readings_.push_back({now_ms, room_bytes});
  while (readings_.front().at_ms + kept_ms < now_ms)
    readings_.pop_front();
}

std::optional<std::uint64_t> disk_forecast::secs_left(std::uint64_t now_ms,
                                                      std::uint64_t room_bytes,
                                                      std::uint64_t window_ms) const {
  if (room_bytes == 0)
    return 0;
  const auto first = std::ranges::lower_bound(readings_, now_ms - std::min(now_ms, window_ms), {},
                                              &reading::at_ms);
  if (first == readings_.end() || now_ms < first->at_ms + 2 * disk_reading_step_ms ||
      first->room_bytes <= room_bytes)
    return std::nullopt;
  const auto secs = static_cast<double>(now_ms - first->at_ms) / 1000 *
                    static_cast<double>(room_bytes) /
                    static_cast<double>(first->room_bytes - room_bytes);
  if (secs > disk_forecast_secs_max)
    return std::nullopt;
  return static_cast<std::uint64_t>(secs);
}

} // namespace lance::actors
