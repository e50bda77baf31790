// Brings deferred batches into their segment after their log has failed to: those that a replay
// found in a write-ahead log, and those in the file `deferred` of the log's directory. A log with
// that file takes no writes until its segment has these batches. All functions block.
#pragma once

#include <string>

#include "storage/format/wal_format.hpp"
#include "storage/segments/log_policy.hpp"

namespace lance::storage {

enum class restored : std::uint8_t {
  durable,    ///< The segment has all of the batches, flushed.
  no_segment, ///< No active segment has that name: it was closed, and so flushed, or deleted.
  misfit,     ///< The batches do not continue the segment's intact ones. Nothing was changed.
};

/// Writes the batches that the index lacks into their segment, flushes it, and adds them to the
/// index. The batches are written even where they read correctly, because the page cache proves
/// nothing. An intact, different batch is never replaced. Errors: io_failed.
[[nodiscard]] result<restored> restore_run(disk& disk, const std::string& directory,
                                           const deferred_run& run);

/// Writes the file `deferred`, or a file in the quarantine if the log's directory is gone. The file
/// is durable on return. Errors: io_failed.
[[nodiscard]] result<> keep_deferred(disk& disk, const std::string& directory,
                                     const std::string& quarantine, const deferred_run& run);

/// Restores the batches of the file `deferred`, if the log has one, and removes the file. Returns
/// false, and leaves the file, if it is corrupted or does not fit. Errors: io_failed.
[[nodiscard]] result<bool> restore_deferred(const log_environment& environment,
                                            const log_policy& policy);

/// Does the same before the files of a closed log are changed. Errors: io_failed, and corrupt in
/// the place of false.
[[nodiscard]] result<> restore_before_change(const log_environment& environment,
                                             const log_policy& policy);

} // namespace lance::storage
