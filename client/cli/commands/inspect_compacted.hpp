// The commands of `lnc segment` use these functions for the compacted parts of logs.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "client/cli/output/context.hpp"
#include "storage/disk/file.hpp"

namespace lance::client::cli {

/// Returns the directories of the logs at or below `path` that may have a compacted part.
[[nodiscard]] std::set<std::string> compacted_logs_at(const std::string& path);

/// Reports each damaged list below `path`, and adds the listed files to `paths`. The unlisted files
/// are leftovers of a pass, which the next start deletes.
[[nodiscard]] exit_code verify_compacted_lists(context& shared, storage::disk& files,
                                               const std::string& path,
                                               std::vector<std::string>& paths);

/// Returns the directory of the log if `path` is its `compacted` or its list, or an empty text.
[[nodiscard]] std::string log_of_compacted_list(const std::string& path);
/// Repairs the list of the log in `directory`. The caller holds the lock of the data directory.
[[nodiscard]] exit_code repair_compacted_list(context& shared, storage::disk& files,
                                              const std::string& directory, bool dry_run);

} // namespace lance::client::cli
