// The repair makes the remote list of a log that is not open fit its segments, so that the log
// takes writes again. It keeps the intact rows, and makes gaps of the others. Their objects stay in
// the bucket until the log's start passes them, but readers pass over them.
//
// The function blocks, and changes nothing.
#pragma once

#include <string>
#include <vector>

#include "storage/remote/remote_list.hpp"

namespace lance::storage {

/// The caller passes the last three members to write_remote_list().
struct remote_repair {
  std::string problem{};       ///< The text is empty if the log needs no repair.
  std::vector<log_gap> lost{}; ///< The repaired list has these gaps. Earlier rows may be lost too.
  log_id log{};
  std::vector<remote_row> rows{};
  log_place border{};
};

/// Verifies each row of the log in `directory`. The errors are io_failed, and corrupt if the log
/// has a list, and neither a segment nor `log.start` says where its segments begin.
[[nodiscard]] result<remote_repair> plan_remote_repair(disk& files, const std::string& directory);

} // namespace lance::storage
