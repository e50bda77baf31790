// Schedules segment_jobs, oldest segment first. During an outage one job at a time probes the
// store, regardless of the number of logs. Jobs take turns, so one that always fails blocks no
// other. The backoff is only 1 s to 5 s, because disks fill up meanwhile. After a failed PUT it
// grows to 60 s, because each attempt reads and sends a whole segment.
//
// No I/O; not thread-safe. Times are monotonic. Each tiering_plan limits its own jobs.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "cluster/remote/segment_job.hpp"
#include "runtime/backoff.hpp"

namespace lance::cluster::remote {

/// Longest backoff of an upload or a confirmation.
inline constexpr std::uint64_t segment_backoff_max_ns = 60 * s_in_ns;

enum class job_end : std::uint8_t {
  responded,  ///< The store responded to all requests.
  local,      ///< Ended for a local reason; the store's health is unknown.
  failed,     ///< The job is retried.
  put_failed, ///< The HEAD succeeded but the PUT failed. The job is retried.
};

class segment_queue {
 public:
  /// `seed` determines the jitter of the retries.
  explicit segment_queue(std::uint64_t seed) noexcept : seed_(seed), outage_(new_backoff()) {}

  /// A job replaces a waiting one for the same work, and is dropped if that one runs.
  void add(segment_job job);
  /// Drops the waiting jobs of the log. A running one is not retried.
  void cancel(log_id log);
  /// Returns null if no job may begin beside the running ones. The job lives until end().
  [[nodiscard]] const segment_job* take(std::size_t running_max, std::uint64_t now_ns);
  /// Returns whether the job's outcome is reported.
  bool end(const segment_job& job, job_end how, std::uint64_t now_ns);
  /// After take() has returned null, returns when the next backoff ends, or ~0.
  [[nodiscard]] std::uint64_t due_ns(std::uint64_t now_ns) const noexcept;
  [[nodiscard]] bool empty() const noexcept { return jobs_.empty(); }

 private:
  using job_id = std::tuple<log_id, segment_work, batch_number>;
  struct entry {
    segment_job job{};
    std::uint64_t place = 0; // Sort key in `ready_` or `delayed_`.
    runtime::backoff retries;
    bool running = false;
    bool cancelled = false;
  };
  [[nodiscard]] static job_id id_of(const segment_job& job) noexcept;
  [[nodiscard]] runtime::backoff new_backoff() noexcept {
    return {s_in_ns, segment_backoff_max_ns, seed_++};
  }
  void make_ready(const job_id& id, entry& which);
  void unlist(const job_id& id, const entry& which);

  std::map<job_id, entry> jobs_;
  std::set<std::pair<std::uint64_t, job_id>> ready_;   // Sorted by the segment's last append time.
  std::set<std::pair<std::uint64_t, job_id>> delayed_; // Sorted by retry time.
  std::size_t running_ = 0;
  std::uint64_t audits_queued_ = 0; // Audits run in FIFO order, so that repeated ones starve none.
  std::uint64_t seed_;
  runtime::backoff outage_; // Counts failures while the store is unavailable.
  std::uint64_t paused_until_ns_ = 0;
};

} // namespace lance::cluster::remote
