// Replays the write-ahead logs that a crash left in a data directory: writes their batches into
// the segments, flushes these, and deletes the write-ahead logs. The replay needs neither `__meta`
// nor the number of shards, and may be interrupted and repeated at any point.
//
// The caller holds the directory's lock, and calls this before any log is opened or changed. The
// functions block.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "storage/disk/file.hpp"

namespace lance::storage {

struct replay_options {
  /// The directory is a copy of a running node's, so its files are from different moments. The
  /// replay leaves out what does not fit, and takes a corrupted write for the end.
  bool copied = false;
  /// The operator accepts the loss of what a corrupted or unreadable write-ahead log lacks. The
  /// replay takes its intact writes, and moves it to the quarantine.
  bool accept_loss = false;
  /// So many logs are flushed at a time. With more than one, the disk is used from other threads.
  unsigned threads = 1;
};

struct replay_report {
  std::uint64_t files = 0;
  std::uint64_t logs = 0; ///< The write-ahead logs had batches of so many logs.
  std::uint64_t bytes = 0;
  std::uint64_t logs_kept =
      0; ///< So many logs got a file `deferred` in the place of their batches.
  std::vector<std::string> quarantined; ///< The corrupted write-ahead logs lie here now.
};

/// Returns the paths of the write-ahead logs in a data directory. Errors: io_failed.
[[nodiscard]] result<std::vector<std::string>> find_wals(disk& disk,
                                                         const std::string& data_directory);

/// After an error `explanation` is a sentence for the operator, and no log may be opened. Errors:
/// corrupt (the directory is unchanged), io_failed.
[[nodiscard]] result<replay_report> replay_wals(disk& disk, const std::string& data_directory,
                                                const replay_options& chosen,
                                                std::string& explanation);

} // namespace lance::storage
