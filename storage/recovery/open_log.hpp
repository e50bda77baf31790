// Opens the directory of a log, whatever the last process left there: after an orderly end, a crash
// or a loss of power. Blocks. Every start of a log goes this way: the storage actor calls
// cluster::open_replica(), which calls log::open(), which calls this. Then open_replica() reads the
// terms and replicas of the Raft group from the file `replica` and the batches behind it. The
// steps:
//
// 1. Without a directory the log was never written to. With the file `fenced` a write or flush had
//    failed, and the log stays read-only. The batches of a file `deferred` go into their segment
//    first (deferred_file.hpp); if they do not fit, the log is damaged.
// 2. A last segment without any batch is removed: the crash came before its first batch was
//    durable.
// 3. Each segment, the oldest first (segment_opening.hpp): collect findings, decide by a table
//    (segment_decision.hpp), act. In the last one the intact batches end where the first does not
//    verify. What lies behind them, a write that the crash interrupted, goes to the quarantine and
//    is cut off. Batches that the index has were durable once: if one of them does not verify,
//    nothing is cut, and the log is damaged.
// 4. The numbers continue behind the last batch. If another program deleted files of the log, that
//    is reported, and their numbers are not used again (missing_files.hpp). Then the list of the
//    compacted part is read and compared with the files (compacted_recovery.hpp), and that of the
//    remote part with the segments (remote_recovery.hpp).
// 5. If the log takes writes, leftovers are removed and the table of producers is recovered.
// 6. The outcomes of the transactions in the active segment are recovered (outcomes_file.hpp).
#pragma once

#include <memory>
#include <vector>

#include "storage/compaction/compacted_list.hpp"
#include "storage/recovery/remote_recovery.hpp"
#include "storage/segments/damage.hpp"
#include "storage/segments/log_policy.hpp"
#include "storage/segments/segment.hpp"

namespace lance::storage {

struct opened_log {
  /// Readable segments in order; the last is the active one if has_active.
  std::vector<std::shared_ptr<segment>> segments;
  bool has_active = false;
  bool placed = false;         ///< the log's directory has a durable name
  std::uint64_t allocated = 0; ///< size of the active file
  bool recycled = false;       ///< which is marked (recycled.hpp)
  std::size_t indexed = 0;     ///< entries in its index file; 0 also: not known
  append_start start;          ///< without the grant
  /// The active segment has these bytes in its last, partial block.
  std::vector<std::byte> last_block;
  /// Content of the file `producers` (producer_recovery.hpp) that the full disk did not take.
  std::vector<std::byte> producers_owed;
  bool producers_saved = true;           ///< what the log says of producers is in a file
  std::vector<damaged_batch> unreadable; ///< See recovered_producers.
  std::optional<compacted_list> compacted;
  bool compacted_lost = false;     ///< The list is missing, and `compacted` has only a border.
  bool compacted_in_doubt = false; ///< The list could not be made durable.
  std::optional<opened_remote_part> remote;
  bool damaged = false;
  recovery_report report;
};

/// The first batch of every log. 0 is free to mean "nothing before".
inline constexpr batch_number first_batch_number{1};

/// On return everything readable is durable, and a fence that policy.lift_fence asks to lift is
/// gone. For a log without a directory nothing is made. What was removed may return after a loss of
/// power, until the directory is synced.
///
/// No byte of data is deleted: what does not belong to the log goes to the quarantine, and when
/// that is full everything stays in its place and the log is fenced. Only indexes without a segment
/// and unlisted compacted files are deleted, because they are derived. Errors: io_failed;
/// bad_format when two segments begin with the same batch.
result<opened_log> open_log_directory(const log_environment& environment, const log_policy& policy);

} // namespace lance::storage
