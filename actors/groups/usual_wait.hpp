// Learns how long the records of one topic usually wait for a consumer group's commit. A job with
// checkpoints, a retry topic and an hourly batch wait long by design. The class is a plain value.
#pragma once

#include <algorithm>
#include <cstdint>

namespace lance::actors {

class usual_wait {
 public:
  /// Kafka Streams commits every 30 s, which is the longest default of a client library.
  static constexpr std::uint64_t default_limit_ms = 34'000;

  usual_wait() = default;
  usual_wait(std::uint64_t usual_ms, std::uint64_t now_ms) noexcept
      : usual_ms_(usual_ms), confirmed_ms_(now_ms) {}

  /// A commit has ended a wait. A longer wait than the limit becomes usual only when it repeats,
  /// or one incident would delay the alarm of the next. `is_first` says that the group has shown no
  /// other wait yet.
  void observe(std::uint64_t wait_ms, std::uint64_t now_ms, bool is_first) noexcept {
    if (wait_ms > limit_ms() && !is_first) {
      if (now_ms - outlier_at_ms_ <= repeats_within * wait_ms && outlier_ms_ > usual_ms_) {
        usual_ms_ = std::min(wait_ms, outlier_ms_);
        confirmed_ms_ = now_ms;
      }
      outlier_ms_ = wait_ms;
      outlier_at_ms_ = now_ms;
    } else if (2 * wait_ms >= usual_ms_) {
      usual_ms_ = std::max(usual_ms_, wait_ms);
      confirmed_ms_ = now_ms;
    } else if (now_ms - confirmed_ms_ > forgotten_after * usual_ms_) {
      *this = {wait_ms, now_ms};
    }
  }

  /// Returns 0 unless the usual wait raises the limit.
  [[nodiscard]] std::uint64_t long_wait_ms() const noexcept {
    return limit_ms() > default_limit_ms ? usual_ms_ : 0;
  }
  /// A wait beyond the limit is clearly longer than usual.
  [[nodiscard]] std::uint64_t limit_ms() const noexcept {
    return std::max(default_limit_ms, usual_ms_ / 2 * 3);
  }

 private:
  // Both are multiples of the wait.
  static constexpr std::uint64_t repeats_within = 8;
  static constexpr std::uint64_t forgotten_after = 16;

  std::uint64_t usual_ms_ = 0;
  std::uint64_t confirmed_ms_ = 0;
  std::uint64_t outlier_ms_ = 0;
  std::uint64_t outlier_at_ms_ = 0;
};

} // namespace lance::actors
