// Repairs a corrupted segment without moving its intact batches. Each corrupted batch becomes a
// lost one: it keeps its number, offsets, records and place in the file, and has a flag and zeros
// as payload. The headers behind it are chained again. The broker opens the result like any
// segment; readers get `corrupt` in the lost batches, as before the repair, and continue behind
// them.
//
// Where neither header nor index say how far a corrupted batch reached, everything up to the
// segment's end is lost. If another segment follows, its first batch says how much that was, and
// lost batches take the place; else the log ends there. A compacted file ends there, too, and its
// list must be repaired next (list_repair.hpp).
//
// What the device cannot return counts as corrupted (gap_file.hpp).
//
// Blocks; for tools and for recovery on an operator's command, with the data directory's lock held.
#pragma once

#include <string>
#include <vector>

#include "storage/disk/file.hpp"
#include "storage/integrity/segment_judge.hpp"
#include "storage/segments/damage.hpp"

namespace lance::storage {

enum class repair_need : std::uint8_t {
  none,       ///< everything verifies
  index,      ///< only the index is missing or wrong
  data,       ///< batches are damaged
  impossible, ///< no batch is intact, or what is lost does not fit between the others
};

struct repair_plan {
  std::string path;
  repair_need need = repair_need::none;
  log_id log;
  segment_id segment;
  bool closed = false;
  std::uint64_t file_bytes = 0; ///< of the original, unwritten space included
  /// Of the repaired segment, in order. Intact ones are copied, the others become lost ones.
  std::vector<checked_batch> batches;
  std::vector<damaged_batch> lost; ///< the others
  /// The segment's end is unknown and nothing follows: the log ends at this batch and offset now.
  bool cut = false;
  batch_number end_number;
  byte_offset end_offset;
};

/// Plans the repair of a file, and changes nothing. The path must name a segment or a
/// listed compacted file. Errors: io_failed; bad_format for another name.
[[nodiscard]] result<repair_plan> plan_repair(disk& disk, const std::string& path);

/// Does it: the original is copied to `aside` (a directory, made when missing) under its name with
/// `.damaged`, then the repaired file takes its place in one step, then its index. Durable on
/// return, which is where the original is now; empty when only the index was written. A crash
/// leaves the one or the other, and a file `.repair` that means nothing. Errors: io_failed.
[[nodiscard]] result<std::string> repair(disk& disk, const repair_plan& plan,
                                         const std::string& aside);

} // namespace lance::storage
