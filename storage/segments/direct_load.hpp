// Tells whether the logs of a shard keep their disk busy with commit groups of their own. A single
// busy log does not count: it knows from its own queue when the disk is idle.
//
// The storage actor owns the object, on its thread.
#pragma once

#include <cstdint>
#include <utility>

#include "runtime/types.hpp"

namespace lance::storage {

class direct_load {
 public:
  static constexpr std::uint64_t window_ns = 100 * ms_in_ns;
  /// The load is high from so many bytes in a window, which are a third of what a slow cloud volume
  /// takes.
  static constexpr std::uint64_t high_bytes = 4 * MiB;

  /// Counts the bytes of new batches with which a log begins a commit group.
  void add(log_id log, std::uint64_t bytes, std::uint64_t now_ns) noexcept {
    if (now_ns >= window_end_ns_) {
      previous_bytes_ = now_ns < window_end_ns_ + window_ns ? bytes_ : 0;
      bytes_ = 0;
      window_end_ns_ = now_ns + window_ns;
    }
    if (std::exchange(newest_log_, log) != log)
      bytes_ += bytes;
  }
  /// Returns the state as of the last add().
  [[nodiscard]] bool is_high() const noexcept {
    return bytes_ >= high_bytes || previous_bytes_ >= high_bytes;
  }

 private:
  log_id newest_log_;
  std::uint64_t window_end_ns_ = 0;
  std::uint64_t bytes_ = 0; // Groups that followed one of another log had so many in this window.
  std::uint64_t previous_bytes_ = 0;
};

} // namespace lance::storage
