// The plan says what a log becomes, given what its folder in the bucket has. A log gets rows,
// unless it is compacted: compaction needs its files on the disk, and allows no gap, because a gap
// may hide the tombstone of an earlier value.
//
// The function is pure, and runs on any thread.
#pragma once

#include <optional>
#include <vector>

#include "cluster/remote/bucket_table.hpp"
#include "cluster/remote/compacted_keys.hpp"
#include "cluster/remote/restore_chain.hpp"

namespace lance::cluster {

/// The tables say this of a log that is to be restored.
struct wanted_log {
  log_id log{};
  /// The log has nothing below any of these numbers: retention or DeleteRecords has deleted that.
  storage::log_place least{};
  record_number first_kept{}; ///< DeleteRecords has deleted the records below.
  /// Readers have come so far. A log without records in the bucket begins here, so that no
  /// committed offset points into the middle of later records.
  storage::log_place reached{};
  bool keeps_reached = false; ///< Any log continues at `reached`, behind a gap if necessary.
  bool needs_disk = false;    ///< The log is compacted, or would delete a remote part.
  /// The log is no longer copied, so its objects may have what was deleted since. None is used.
  bool is_outdated = false;
  std::vector<log_restored> restores{};
};

[[nodiscard]] wanted_log wanted_log_of(const topic& row, std::uint32_t partition, log_id log,
                                       batch_number start, const bucket_table& bucket);

struct stored_list {
  compacted_key key{};
  storage::compacted_list list{};
};

/// The bucket lacks the records [first, end), or the log cannot use them.
struct missing_range {
  std::optional<record_number> first{}; ///< There is none in front of the log's first object.
  record_number end{};
  friend bool operator==(const missing_range&, const missing_range&) = default;
};

struct log_plan {
  std::vector<storage::remote_row> rows{};
  bool loads = false;                     ///< The rows' segments go to the disk.
  std::optional<stored_list> compacted{}; ///< The files of this list go to the disk.
  storage::log_place begin{};
  storage::log_place end{};
  term next_term{}; ///< The term lies above all terms in the folder.
  std::vector<missing_range> gaps{};
  bool leaves_older_objects = false; ///< Segments in front of `begin` are not deleted, but unused.

  [[nodiscard]] bool is_empty() const noexcept { return rows.empty() && !compacted; }
};

/// `lists` are intact and have all their files, and the newest one comes first.
[[nodiscard]] log_plan plan_restored_log(const wanted_log& wanted,
                                         std::vector<stored_segment> segments,
                                         std::vector<stored_list> lists);

} // namespace lance::cluster
