// Helps the tools that work on a stopped node with what a crash left there: write-ahead logs, and
// files `deferred`. The caller of a function that changes files holds the directory's lock. All
// functions block.
#pragma once

#include <string>
#include <vector>

#include "storage/recovery/replay_wal.hpp"

namespace lance::storage {

/// Returns the write-ahead logs that keep the node from starting, because they are corrupted or
/// unreadable. Changes nothing. Errors: io_failed.
[[nodiscard]] result<std::vector<std::string>>
find_corrupted_wals(disk& disk, const std::string& data_directory);

/// Replays as a start of the node would, unless `accept_loss` is set (replay_options). Errors: as
/// replay_wals().
[[nodiscard]] result<replay_report> replay_offline(disk& disk, const std::string& data_directory,
                                                   bool accept_loss, std::string& explanation);

/// Writes the batches of a log's file `deferred` into their segment, and removes the file. Returns
/// false, and leaves the file, if it is corrupted or does not fit. Errors: io_failed.
[[nodiscard]] result<bool> restore_deferred_offline(disk& disk, const std::string& log_directory);

/// Moves a log's file `deferred` into the quarantine, however full that is. Returns its new path,
/// which is durable. Errors: io_failed.
[[nodiscard]] result<std::string> quarantine_deferred(disk& disk, const std::string& log_directory,
                                                      const std::string& quarantine);

} // namespace lance::storage
