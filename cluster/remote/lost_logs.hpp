// Restores a log that has lost all its replicas from the bucket, before it opens on its new node.
// If it started empty, it would reuse the offsets of its remote segments, and its retention would
// delete them.
//
// Runs on the scheduler's thread. The log's directory appears atomically.
#pragma once

#include <deque>
#include <functional>
#include <memory>

#include "cluster/remote/read_only_store.hpp"
#include "cluster/remote/restore_log.hpp"
#include "runtime/cancellable.hpp"

namespace lance::cluster::remote {

/// Returns a term above all that a lost log has had. `last_known` is the highest one that this node
/// has heard of.
[[nodiscard]] term first_term_after_loss(std::uint64_t wall_ns, term last_known) noexcept;

/// Any thread may cancel a restore. Once cancel() has returned, the directory stays as it is.
class restore_claim : public runtime::cancellable {
 public:
  struct bounds {
    storage::log_place begin{};
    storage::log_place end{};
  };
  std::optional<bounds> restored; ///< Set before lost_log::done reports success.
  bool begins_empty = false;      ///< Set instead of `restored` for a log that is not copied.
  bool has_folder = false;        ///< Result of the last successful listing for such a log.
};

struct lost_log {
  wanted_log wanted{};
  std::string data_dir{};
  std::string directory{};
  node_id self{};
  uuid store{}; ///< Store id from `__meta`, which `owner` must match.
  std::shared_ptr<restore_claim> claim{};
  /// The scheduler's thread calls the function once. After a failure the caller adds the log again.
  std::function<void(bool restored)> done{};
  std::uint32_t chunk_bytes = storage::remote::default_chunk_bytes;
  /// False if this node's configuration does not copy the log. Records in the bucket are then
  /// outdated, or the configuration is wrong. Only the operator knows which, so they cause a
  /// failure.
  bool is_copied = true;
};

class lost_logs {
 public:
  /// All arguments outlive the object, and `files` works on any thread.
  lost_logs(runtime::task_scheduler& scheduler, object_store& store, storage::disk& files)
      : store_(scheduler, store), tools_{scheduler, store_.client(request_class::load), files},
        without_retries_(scheduler, store, request_class::load), running_(scheduler),
        probing_(scheduler) {}

  void add(lost_log lost);

 private:
  void enqueue(lost_log lost);
  task<> probe();
  task<> work();
  task<store_result<log_outcome>> restore(const lost_log& lost);

  read_only_store store_;
  restore_tools tools_;
  bucket_client without_retries_;
  std::vector<lost_log> uncopied_;
  std::deque<lost_log> waiting_;
  std::uint64_t restores_ = 0;
  runtime::task_group running_;
  runtime::task_group probing_;
};

} // namespace lance::cluster::remote
