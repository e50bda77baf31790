// Decides when a replica audits its log's objects, and keeps what the audits have found missing.
// An audit runs at the start and daily, and with a backoff while objects are missing.
//
// An object counts as missing when two audits in a row have not found it. One is not enough,
// because the sweep may delete an object before a follower learns the new log start offset.
//
// Part of a tiering_plan. Times are monotonic.
#pragma once

#include <optional>
#include <vector>

#include "cluster/remote/segment_job.hpp"
#include "runtime/backoff.hpp"

namespace lance::cluster::remote {

class audit_schedule {
 public:
  /// Returns true if an audit is due. It then counts as running until finish() or cancel().
  [[nodiscard]] bool begin(std::uint64_t now_ns) noexcept;
  void finish(const segment_outcome& outcome, std::uint64_t now_ns);
  /// The log's jobs were cancelled, so a running audit is due again.
  void cancel() noexcept { is_running_ = false; }
  /// Brings the next audit forward, with a rate limit.
  void request() noexcept;

  /// Returns when the next audit is due, or ~0 while one is running.
  [[nodiscard]] std::uint64_t due_ns() const noexcept {
    return is_running_ ? ~std::uint64_t{0} : due_ns_;
  }
  /// Returns the time of the last conclusive audit.
  [[nodiscard]] std::optional<std::uint64_t> listed_ns() const noexcept { return listed_ns_; }
  /// Returns the offloaded segments without an object, oldest first.
  [[nodiscard]] const std::vector<missing_range>& missing() const noexcept { return missing_; }
  [[nodiscard]] std::uint64_t missing_since_ns() const noexcept { return missing_since_ns_; }

 private:
  bool is_running_ = false;
  std::uint64_t due_ns_ = 0;
  std::uint64_t finished_ns_ = 0;
  std::optional<std::uint64_t> listed_ns_;
  std::optional<runtime::backoff> retries_; // Set until an audit finds all objects.
  batch_number suspected_end_{};            // End of the previous audit's last missing range.
  std::vector<missing_range> missing_;
  std::uint64_t missing_since_ns_ = 0;
};

} // namespace lance::cluster::remote
