#include "actors/groups/retention_forecast.hpp"

#include <algorithm>
#include <utility>

namespace lance::actors {

std::optional<std::uint64_t> retention_forecast::look(double used, std::uint64_t now_ms,
                                                      std::uint64_t patience_ms) {
  if (!older_ || used < older_->used)
    older_ = newer_ = {used, now_ms};
  else if (now_ms - newer_.time_ms >= window_ms)
    older_ = std::exchange(newer_, {used, now_ms});
  const auto span_ms = now_ms - older_->time_ms;
  if (used < used_min || used <= older_->used || span_ms < patience_ms)
    return std::nullopt;
  const auto left_s =
      std::max(0.0, 1 - used) / (used - older_->used) * static_cast<double>(span_ms) / 1000;
  if (left_s > static_cast<double>(horizon_s))
    return std::nullopt;
  return static_cast<std::uint64_t>(left_s);
}

} // namespace lance::actors
