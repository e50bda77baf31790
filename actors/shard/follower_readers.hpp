// A follower decides with this class whether consumers read from it, and whether it keeps up well
// enough to serve them.
//
// The class is a plain value with one owner. Times are steady.
#pragma once

#include <algorithm>
#include <cstdint>

#include "runtime/types.hpp"

namespace lance::actors {

class follower_readers {
 public:
  /// A consumer whose follower lags for longer gets its records from the leader.
  static constexpr std::uint64_t lag_max_ns = 1 * s_in_ns;
  /// A consumer that has not fetched within this time has probably gone.
  static constexpr std::uint64_t absence_ns = 10 * s_in_ns;

  void note_fetch(std::uint64_t now_ns) noexcept { fetched_ns_ = now_ns; }
  /// Returns whether a consumer has ever asked this follower.
  [[nodiscard]] bool is_used() const noexcept { return fetched_ns_ != 0; }
  [[nodiscard]] bool has_recent_fetch(std::uint64_t now_ns) const noexcept {
    return is_used() && now_ns < fetched_ns_ + absence_ns;
  }

  /// Returns whether readers see all that the leader called committed lag_max_ns ago. Under load a
  /// follower never has the newest commit, so it is measured against one commit at a time.
  [[nodiscard]] bool keeps_up(batch_number visible_end, batch_number announced_end,
                              std::uint64_t now_ns) noexcept {
    if (visible_end >= announced_end) {
      awaited_end_ = {};
      lags_ = false;
    } else if (visible_end >= awaited_end_) {
      // A follower that has reached a commit too late has to reach the next one in time.
      lags_ = awaited_end_ != batch_number{} && now_ns > awaited_ns_ + lag_max_ns;
      awaited_end_ = announced_end;
      awaited_ns_ = now_ns;
    } else if (now_ns > awaited_ns_ + lag_max_ns) {
      lags_ = true;
    }
    return !lags_;
  }

  void note_sent(record_number end) noexcept { sent_end_ = std::max(sent_end_, end); }
  /// This follower has sent consumers no record at or above the result.
  [[nodiscard]] record_number sent_end() const noexcept { return sent_end_; }

  /// The leader may have missed a report of a read.
  bool owes_report = false;

 private:
  std::uint64_t fetched_ns_ = 0;
  batch_number awaited_end_{};
  std::uint64_t awaited_ns_ = 0;
  bool lags_ = false;
  record_number sent_end_{};
};

} // namespace lance::actors
