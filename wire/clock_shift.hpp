// A report has times of its node's clock, and that clock's present time, so it tells how old each
// event is. The reader keeps these ages, and moves the times to its own clock. Pure; any thread.
#pragma once

#include <cstdint>

namespace lance::wire {

/// A report can be under way for so long. A smaller difference is no evidence of another clock, and
/// would only make the same time differ from one report to the next.
inline constexpr std::int64_t report_delay_ms = 2'000;

class clock_shift {
 public:
  clock_shift() = default;
  explicit clock_shift(std::int64_t ms) noexcept : ms_(ms) {}
  /// The two arguments are the same moment on both clocks. If one is 0, no time is moved.
  clock_shift(std::uint64_t from_now_ms, std::uint64_t to_now_ms) noexcept {
    const auto ms = static_cast<std::int64_t>(to_now_ms - from_now_ms);
    if (from_now_ms != 0 && to_now_ms != 0 && (ms > report_delay_ms || ms < -report_delay_ms))
      ms_ = ms;
  }

  [[nodiscard]] std::int64_t ms() const noexcept { return ms_; }
  /// Moves a time that has `per_ms` units in a millisecond. The time 0 means never, and stays. A
  /// time that would lie before 1970 becomes 1.
  void apply(std::uint64_t& time, std::uint64_t per_ms = 1) const noexcept {
    const auto moved = time + static_cast<std::uint64_t>(ms_) * per_ms;
    if (time != 0)
      time = ms_ < 0 && (moved > time || moved == 0) ? 1 : moved;
  }

 private:
  std::int64_t ms_ = 0;
};

} // namespace lance::wire
