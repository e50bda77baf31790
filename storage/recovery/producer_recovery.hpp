// Recovers the table of a log's idempotent producers: from the file `producers`, which is valid for
// the log below some batch, and from the batch headers behind that. The indexes say which batches
// have a producer.
//
// A truncation invalidates `producers` if it covers removed batches, and the earlier batches may be
// deleted by then. So a replicated log also has `producers.start`: the table at a place below which
// nothing is ever truncated, at or behind the log's start.
//
// Blocks; for recovery.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "storage/disk/file.hpp"
#include "storage/format/producer_table.hpp"
#include "storage/segments/damage.hpp"
#include "storage/segments/segment.hpp"

namespace lance::storage {

struct recovered_producers {
  producer_table table;
  std::vector<std::byte> owed; ///< for write_producers(), once the disk has space for it
  bool saved = true; ///< a file has all of the table: the next start reads no headers for it
  /// The headers of these batches are corrupted, or contradict their index entries.
  std::vector<damaged_batch> unreadable{};
  /// False after such a batch, or if only a corrupted file knew the deleted batches. The table may
  /// then take a repeated batch for new, refuse the next one, or count a transaction as open.
  bool is_complete = true;
};

/// Says whether an incomplete table replaces the files. The next start then takes it for complete.
enum class incomplete_table : std::uint8_t { saved, not_saved };

/// Of the log that has these segments and ends at `end`. The segments are intact and durable; the
/// last one has its index in memory if it is active. After closed segments had to be read, the file
/// is written again: retention may delete them, and the next start need not read them. A file that
/// does not fit this log is deleted, because it would hide later batches below its end. If
/// `producers` is missing or ends before the segments, the table begins with `producers.start`.
/// `formats`: the level that may be written. Errors: io_failed.
result<recovered_producers> recover_producers(disk& door, const std::string& directory, log_id log,
                                              std::span<const std::shared_ptr<segment>> segments,
                                              batch_number end,
                                              std::uint32_t formats = runtime::newest_formats,
                                              incomplete_table rule = incomplete_table::saved);

/// The table of a log whose files stay as they are. Errors: io_failed.
result<producer_table> read_producers(disk& door, const std::string& directory, log_id log,
                                      std::span<const std::shared_ptr<segment>> segments,
                                      batch_number end);

/// An encode_producers(); the old file or the new one is there after a crash. Durable on return.
/// Errors: io_failed.
result<> write_producers(disk& door, const std::string& directory, byte_view encoded);

/// Of a replicated log, before retention deletes these segments, its first ones: writes what they
/// say of producers into `producers.start`. `settled_end`: nothing below is ever truncated. Returns
/// the content of the file. Durable on return. Errors: io_failed; exhausted (the start has moved,
/// and the file is missing or corrupted, so the call needs a snapshot below `settled_end`: try
/// again when more is committed).
result<producer_table> keep_producers(disk& door, const std::string& directory, log_id log,
                                      std::span<const std::shared_ptr<segment>> dropped,
                                      batch_number settled_end,
                                      std::uint32_t formats = runtime::newest_formats);
/// The content of `producers.start`; empty without it. Errors: io_failed.
result<producer_table> first_producers(disk& door, const std::string& directory, log_id log);
/// For a log that makes a new start: it then has only these producers (an encode_producers(), or
/// empty). Durable on return. Errors: io_failed.
result<> begin_producers(disk& door, const std::string& directory, byte_view encoded);

/// Before a truncation at `end`: deletes the file if it covers batches behind that. Durable on
/// return. Errors: io_failed.
result<> forget_producers_from(disk& door, const std::string& directory, log_id log,
                               batch_number end);

} // namespace lance::storage
