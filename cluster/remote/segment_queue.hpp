// The queue decides which segment_job runs next: that of the oldest segment. While the store fails,
// one job at a time tries it, so the number of logs does not matter. The jobs take turns at that,
// and one that always fails does not stop the others. Attempts are 1 s to 5 s apart, because disks
// fill until one succeeds. A PUT reads and sends a whole segment, so its pause grows to 60 s.
//
// The class is plain, for one thread. Times are steady ones. Each plan bounds its own jobs.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "cluster/remote/segment_job.hpp"

namespace lance::cluster {

/// Returns the pause that follows a pause of `previous_ns`, or 0, when an attempt has failed.
[[nodiscard]] std::uint64_t longer_pause_ns(std::uint64_t previous_ns,
                                            std::uint64_t first_ns = s_in_ns) noexcept;

enum class job_end : std::uint8_t {
  answered,   ///< The store has answered all requests of the job.
  local,      ///< The job has ended for a cause on this node, and says nothing of the store.
  failed,     ///< The job is retried.
  put_failed, ///< The job is retried. The store has answered its HEAD, but has not taken its PUT.
};

class segment_queue {
 public:
  /// A job replaces a waiting one for the same work, and is dropped if that one runs.
  void add(segment_job job);
  /// Drops the waiting jobs of the log. A running one is not retried.
  void cancel(log_id log);
  /// Returns null if no job may begin beside the running ones. The job lives until end().
  [[nodiscard]] const segment_job* take(std::size_t running_max, std::uint64_t now_ns);
  /// Returns whether the job's outcome is reported.
  bool end(const segment_job& job, job_end how, std::uint64_t now_ns);
  /// After take() has returned null, returns when time alone changes that, or ~0.
  [[nodiscard]] std::uint64_t due_ns(std::uint64_t now_ns) const noexcept;
  [[nodiscard]] bool empty() const noexcept { return jobs_.empty(); }

 private:
  using job_id = std::tuple<log_id, segment_work, batch_number>;
  struct entry {
    segment_job job{};
    std::uint64_t place = 0; // The entry has this number in `ready_` or in `resting_`.
    std::uint64_t pause_ns = 0;
    bool running = false;
    bool cancelled = false;
  };
  [[nodiscard]] static job_id id_of(const segment_job& job) noexcept;
  void make_ready(const job_id& id, entry& which);
  void unlist(const job_id& id, const entry& which);

  std::map<job_id, entry> jobs_;
  std::set<std::pair<std::uint64_t, job_id>> ready_;   // The number is the time of the segment.
  std::set<std::pair<std::uint64_t, job_id>> resting_; // The number is the end of the pause.
  std::size_t running_ = 0;
  std::uint64_t pause_ns_ = 0; // The value is 0 unless the store fails.
  std::uint64_t paused_until_ns_ = 0;
};

} // namespace lance::cluster
