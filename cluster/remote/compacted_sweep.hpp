// These two courses delete what no restore of a compacted log needs any more. Each deletes only
// objects that no later list can name, so a request that arrives late does no harm.
//
// The loop's thread runs them. Each returns false if a request has failed, or if the node may not
// write: a repetition then continues.
#pragma once

#include "cluster/remote/compacted_keys.hpp"
#include "cluster/remote/owner_watch.hpp"

namespace lance::cluster {

/// The previous list stays for so long, in case that the newest one is corrupted. It must not stay
/// for ever, because it has the values that compaction has removed since.
inline constexpr std::uint64_t previous_list_ms = 24 * 3600 * 1000;

struct superseded_sweep {
  compacted_key own{}; ///< The leader stores its files under this key.
  const storage::compacted_list* own_list = nullptr; ///< The leader has these files on its disk.
  bool takes_segments = false; ///< The log is compacted, so no replica has rows for its segments.
  std::uint64_t now_ms = 0;
};

/// The leader of the log deletes all but the last two lists, the files that these do not name, and
/// the segments below their borders. It must not upload files of the log meanwhile.
task<bool> sweep_superseded(bucket_client bucket, owner_watch& watch, const log_folder& folder,
                            superseded_sweep what);

/// The leader of `__meta` deletes the lists and files that end at or below the log's start.
task<bool> sweep_compacted(bucket_client bucket, owner_watch& watch, log_id log, batch_number start,
                           std::uint64_t now_ms);

} // namespace lance::cluster
