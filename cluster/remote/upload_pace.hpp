// Decides whether uploads are throttled in favor of producers. They are, until the backlog has
// grown over 30 s. They then run at full speed until it is 10% below its earlier size. Enabling
// tiering on a large topic thus does not disturb producers, and a busy node still catches up.
//
// No I/O; not thread-safe. Times are monotonic.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "runtime/types.hpp"

namespace lance::cluster::remote {

struct upload_demand {
  std::uint64_t backlog_segments = 0;
  bool has_producers = false;
  bool disk_low = false; ///< The disk is above `disk.warn`.
  friend bool operator==(const upload_demand&, const upload_demand&) = default;
};

class upload_pace {
 public:
  void set(const upload_demand& demand, std::uint64_t now_ns) {
    demand_ = demand;
    if (demand.backlog_segments <= small_backlog) { // Caught up: forget the samples.
      samples_.clear();
      earlier_.reset();
      goal_.reset();
      return;
    }
    if (goal_ && demand.backlog_segments <= *goal_) { // The new baseline for growth.
      samples_.clear();
      earlier_ = demand.backlog_segments;
      goal_.reset();
    }
    if (samples_.empty() || now_ns >= samples_.back().since_ns + sample_ns)
      samples_.push_back({now_ns, 0});
    samples_.back().segments = demand.backlog_segments;
    age(now_ns);
  }

  [[nodiscard]] bool yields(std::uint64_t now_ns) {
    age(now_ns);
    return demand_.has_producers && !demand_.disk_low && !goal_;
  }

 private:
  static constexpr std::uint64_t small_backlog = 2;
  static constexpr std::uint64_t sample_ns = 5 * s_in_ns;
  static constexpr std::uint64_t compared_ns = 30 * s_in_ns;

  struct sample {
    std::uint64_t since_ns = 0;
    std::uint64_t segments = 0;
  };
  void age(std::uint64_t now_ns) {
    for (; !samples_.empty() && samples_.front().since_ns + compared_ns <= now_ns;
         samples_.pop_front())
      earlier_ = samples_.front().segments;
    if (!goal_ && earlier_ && demand_.backlog_segments > *earlier_)
      goal_ = *earlier_ * 9 / 10;
  }

  upload_demand demand_;
  std::deque<sample> samples_;
  std::optional<std::uint64_t> earlier_; // Backlog 30 s ago, in segments.
  std::optional<std::uint64_t> goal_;    // Uploads run at full speed down to this backlog.
};

} // namespace lance::cluster::remote
