// The repair makes the list of a compacted part fit the files that are left, so that the log takes
// writes again. The records of missing files are lost. If tombstones or newer values were among
// them, older values of their keys may count again, so only an operator's command runs the repair.
//
// The function blocks. Its caller holds the lock of the data directory.
#pragma once

#include <string>
#include <vector>

#include "storage/compaction/compacted_list.hpp"

namespace lance::storage {

struct list_repair {
  compacted_list list{};       ///< The caller writes this list.
  std::vector<log_gap> lost{}; ///< The files of these ranges are missing or cut off.
  bool rebuilt = false;        ///< The previous list is lost, so further files may be missing.
};

/// Plans the repair of the log in `directory`, and changes nothing. The errors are io_failed, and
/// corrupt if a file does not verify, if files overlap, or if the start of the segments is unknown.
[[nodiscard]] result<list_repair> plan_list_repair(disk& files, const std::string& directory);

} // namespace lance::storage
