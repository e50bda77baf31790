// Reads the file of a write-ahead log, and finds the batches that segments may lack. The reader
// blocks and changes nothing. Its memory is bounded by the size of the file.
#pragma once

#include <string>
#include <vector>

#include "storage/disk/file.hpp"
#include "storage/format/wal_format.hpp"

namespace lance::storage {

struct logged_run {
  std::string directory; ///< The log's directory is relative to the data directory.
  deferred_run run;
};

struct wal_content {
  /// Each log has at most one run, its last. A batch entered the write-ahead log only behind
  /// batches that were flushed or deferred, so all batches in front of a gap are flushed.
  std::vector<logged_run> runs;
  /// The file lacks writes that were flushed, so any log may lack acknowledged batches. The runs
  /// are those of the writes in front of the corrupted one.
  bool corrupted = false;
};

/// `data` is a buffered file. Errors: io_failed.
[[nodiscard]] result<wal_content> read_wal(file& data);

} // namespace lance::storage
