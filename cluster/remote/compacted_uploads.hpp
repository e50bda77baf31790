// Uploads the compacted parts of the logs that this node leads. A list is uploaded immediately if
// compaction has removed a segment that the bucket lacks, and otherwise at most once per interval.
// Compaction therefore never waits for the store. See design.md.
//
// Runs on the scheduler's thread, and derives its state from the disk and the bucket. A log whose
// compacted part does not change is checked daily.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "cluster/remote/compacted_sweep.hpp"
#include "cluster/remote/segment_job.hpp"
#include "runtime/backoff.hpp"

namespace lance::cluster::remote {

struct compacted_offer {
  log_id log{};
  std::string directory{};
  term in_term{};            ///< The leader's term.
  bool is_compacted = false; ///< False if compaction was disabled, and only retention applies.
};

class compacted_uploads {
 public:
  /// The first four arguments outlive the object, and `files` works on any thread.
  compacted_uploads(runtime::task_scheduler& scheduler, object_store& store, storage::disk& files,
                    owner_watch& watch, std::uint64_t interval_ns);

  /// A leader offers its log when it begins to lead, and after each change of the compacted part.
  void offer(compacted_offer offered);
  void withdraw(log_id log);
  /// The listener gets an outcome of segment_work::compacted after each listing and upload.
  void on_status(std::function<void(segment_outcome)> listener) { listener_ = std::move(listener); }

 private:
  struct led_log {
    compacted_offer offered{};
    std::uint64_t due_ns = runtime::forever_ns;
    runtime::backoff retries;
  };
  /// The time until the next check, or an error message.
  using check_result = tl::expected<std::uint64_t, std::string>;

  void check_at(log_id log, std::uint64_t due_ns);
  void report(const compacted_offer& offered, const compacted_status& status) const;
  task<> dispatch();
  task<> run(log_id log);
  task<check_result> check(compacted_offer offered);
  task<check_result> store_list(compacted_key key, const std::string& directory,
                                const storage::compacted_list& list, const log_folder& folder);
  task<check_result> put(compacted_key key, object_content content);

  runtime::task_scheduler& scheduler_;
  bucket_client uploads_;
  bucket_client control_;
  storage::disk& disk_;
  owner_watch& watch_;
  const std::uint64_t interval_ns_;
  std::map<log_id, led_log> logs_;
  std::set<std::pair<std::uint64_t, log_id>> due_;
  std::set<log_id> checking_;
  std::uint64_t last_list_ms_ = 0; ///< Keeps the keys of lists unique, even after a failed PUT.
  std::function<void(segment_outcome)> listener_;
  runtime::task_event changed_;
  runtime::task_group running_;
};

} // namespace lance::cluster::remote
