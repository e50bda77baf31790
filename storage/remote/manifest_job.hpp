// The disk I/O for one change to a log's manifest. The log creates the job, any thread runs it, and
// log::finish_remote_job() applies the result. A log has one job at a time, and its owner must not
// remove segments or reopen the log meanwhile.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "storage/remote/manifest.hpp"

namespace lance::storage::remote {

struct manifest_job {
  std::string directory{};
  log_id log{};
  std::uint64_t first = 0; ///< The current entries have the ordinals [first, end).
  std::uint64_t end = 0;
  std::vector<segment_metadata> added{};
  log_place local_start{}; ///< Local log start after the added entries.
  batch_number start{};    ///< Log start; entries that end at or before it are dropped.
  /// On a full disk the index of the first added segment may be deleted to make room.
  bool may_delete_index = false;

  std::optional<manifest_summary> next{}; ///< Set once the changed manifest is durable.
  bool in_doubt = false;  ///< The job failed, and either version may survive a crash.
  bool corrupted = false; ///< The job found a corrupted entry.

  /// Blocks, and uses nothing but the disk. Errors are those of manifest.
  result<> run(disk& files);

 private:
  result<> change_manifest(disk& files);
};

} // namespace lance::storage::remote
