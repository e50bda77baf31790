// Garbage collection for compacted logs. Both tasks delete only objects that no future list can
// reference, so a delayed DELETE is harmless.
//
// They run on the scheduler's thread. Each returns false if a request failed or the node may not
// write; a retry continues the work.
#pragma once

#include "cluster/remote/compacted_keys.hpp"
#include "cluster/remote/owner_watch.hpp"

namespace lance::cluster::remote {

/// Retention of the previous list, the fallback if the newest is corrupted. It is limited because
/// that list's files contain values that compaction has removed since.
inline constexpr std::uint64_t previous_list_ms = 24 * 3600 * 1000;

struct superseded_sweep {
  compacted_key own{};                               ///< The leader's epoch and term.
  const storage::compacted_list* own_list = nullptr; ///< The leader's local files.
  bool takes_segments = false; ///< Also delete segments: no manifest references a compacted log's.
  std::uint64_t now_ms = 0;
};

/// Runs on the log's leader. Deletes all but the last two lists, the files that these do not
/// reference, and the segments before both compacted ends. No upload of the log's files may run.
task<bool> sweep_superseded(bucket_client bucket, owner_watch& watch, const log_folder& folder,
                            superseded_sweep what);

/// The leader of `__meta` deletes the lists and files that end at or below the log's start.
task<bool> sweep_compacted(bucket_client bucket, owner_watch& watch, log_id log, batch_number start,
                           std::uint64_t now_ms);

} // namespace lance::cluster::remote
