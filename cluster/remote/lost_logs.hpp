// A log that has lost all its replicas is restored from the bucket before it opens on its next
// node. If it began empty, it would give the offsets of its objects to other records, and its
// retention would delete these objects.
//
// The courses belong to the loop's thread. A log appears in its directory as a whole, or not at
// all.
#pragma once

#include <deque>
#include <functional>
#include <memory>

#include "cluster/remote/reading_store.hpp"
#include "cluster/remote/restore_log.hpp"
#include "runtime/cancellable.hpp"

namespace lance::cluster {

/// Returns whether the log has no directory, or one that only says where an emptied log is to
/// begin. The function blocks briefly.
[[nodiscard]] bool awaits_restore(storage::disk& files, const std::string& directory, log_id log);

/// Any thread may cancel a restore. Once cancel() has returned, the directory stays as it is.
class restore_claim : public runtime::cancellable {};

struct lost_log {
  wanted_log wanted{};
  std::string data_dir{};
  std::string directory{};
  node_id self{};
  uuid store{}; ///< The object `owner` must have this id, which the tables know.
  std::shared_ptr<restore_claim> claim{};
  /// The loop's thread calls the function once. After a failure the caller adds the log again.
  std::function<void(bool restored)> done{};
  std::uint32_t piece_bytes = storage::usual_piece_bytes;
};

class lost_logs {
 public:
  /// All arguments outlive the object, and `files` works on any thread.
  lost_logs(course_loop& loop, object_store& store, storage::disk& files)
      : store_(loop, store), tools_{loop, store_.client(request_class::load), files},
        running_(loop) {}

  void add(lost_log lost);

 private:
  task<> work();
  task<store_result<log_outcome>> restore(const lost_log& lost);

  reading_store store_;
  restore_tools tools_;
  std::deque<lost_log> waiting_;
  std::uint64_t restores_ = 0;
  course_group running_;
};

} // namespace lance::cluster
