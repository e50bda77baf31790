// The repair makes the manifest of a log that is not open fit its segments, so that the log
// takes writes again. It keeps the intact rows, and makes gaps of the others. Their objects stay in
// the bucket until the log's start passes them, but readers pass over them. A restore from the
// bucket has those rows again, and the repair can take them from there.
//
// The function blocks, and changes nothing.
#pragma once

#include <string>
#include <vector>

#include "storage/remote/manifest.hpp"

namespace lance::storage {

/// The caller passes the last three members to write_manifest().
struct remote_repair {
  std::string problem{};       ///< The text is empty if the log needs no repair.
  std::vector<log_gap> lost{}; ///< The repaired list has these gaps. Earlier rows may be lost too.
  log_id log{};
  std::vector<remote::segment_metadata> entries{};
  log_place border{};
};

/// Verifies each row of the log in `directory`. The errors are io_failed, and corrupt if the log
/// has a list, and neither a segment nor `log.start` says where its segments begin.
///
/// `restored` may name the directory of the same log in a restored cluster, whose rows then fill
/// the gaps. A further error is invalid_request, if that list is corrupted or does not fit the log.
[[nodiscard]] result<remote_repair> plan_remote_repair(disk& files, const std::string& directory,
                                                       const std::string& restored = {});

} // namespace lance::storage
