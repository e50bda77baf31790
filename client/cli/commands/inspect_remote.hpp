// The commands of `lnc segment` use these functions for the remote parts of logs.
#pragma once

#include <string>

#include "client/cli/output/context.hpp"
#include "storage/disk/file.hpp"

namespace lance::client::cli {

/// Verifies each row of the manifests at or below `path`, and reports the damaged lists.
[[nodiscard]] exit_code verify_remote_lists(context& shared, storage::disk& files,
                                            const std::string& path);

/// Returns the directory of the log if `path` is its `remote` or its list, or an empty text.
[[nodiscard]] std::string log_of_remote_list(const std::string& path);
/// Repairs the list of the log in `directory`. The caller holds the lock of the data directory.
/// `from` is empty, or the same log's `remote` in a restored cluster, whose rows fill the gaps.
[[nodiscard]] exit_code repair_remote_list(context& shared, storage::disk& files,
                                           const std::string& directory, const std::string& from,
                                           bool dry_run);

} // namespace lance::client::cli
