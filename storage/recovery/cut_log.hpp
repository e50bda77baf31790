// Removes the last batches of a log, or all: a replica does so when the leader's log has other
// batches there, or begins behind it. Works on the files of a log that is closed and was recovered
// by its last opening (open_log.hpp); then the log is opened again.
//
// Both functions may be repeated after an error or a crash, with the same result. Durable on
// return. They block; any thread, one at a time per log.
#pragma once

#include <string>

#include "storage/disk/file.hpp"
#include "storage/format/log_start.hpp"

namespace lance::storage {

struct cut_wish {
  log_id log;
  batch_number end;           ///< batches from here on are removed
  batch_number committed_end; ///< and none below this
  /// Of the batch before the log's start: what log.start says when no batch is left.
  term base_term;
};

struct cut_report {
  std::uint64_t segments_removed = 0;
  std::uint64_t bytes_cut = 0; ///< of batches, from the segment that holds the new end
  bool reopened = false;       ///< a closed segment is the active one again
};

/// Keeps the batches below `end`. The segment they end in is then active, even if it was closed and
/// loses nothing, because the leader decides where segments begin. After a crash in between, the
/// log ends at `end` or behind it. Errors, with nothing changed: invalid_request (`end` lies below
/// committed_end or the log's start, or behind its end), log_fenced, corrupt (the remaining batches
/// do not verify up to there); and io_failed.
result<cut_report> cut_log(disk& disk, const std::string& directory, const cut_wish& wish);

/// Removes every batch; the log then begins at `start`, which must lie behind all that it has. For
/// a replica that was down for longer than the leader keeps its log. After a crash in between, the
/// log ends where it did, so that it never looks shorter than it was, or begins at `start`.
/// `producers`: their state at `start` (encode_producers), or nothing. Errors, with nothing
/// changed: invalid_request (a segment begins at `start` or behind it), log_fenced; and io_failed.
///
/// The front part is replaced, too (install_compacted_part(), install_remote_part()). If there is
/// an old or a new one, an interrupted call must be repeated before the log is opened.
result<> begin_log_at(disk& disk, const std::string& directory, const log_start& start,
                      byte_view producers = {});

} // namespace lance::storage
