// Plans the restore of a log from the objects in its folder. A log normally gets only a manifest. A
// compacted log is downloaded, because compaction needs local files. It ends at its first gap,
// because a gap may hide the tombstone of an earlier value.
//
// The function is pure, and runs on any thread.
#pragma once

#include <optional>
#include <vector>

#include "cluster/remote/bucket_table.hpp"
#include "cluster/remote/compacted_keys.hpp"
#include "cluster/remote/restore_chain.hpp"

namespace lance::cluster::remote {

struct epoch_range {
  std::uint64_t first = 0;
  std::uint64_t end = 0;
};

/// What the metadata tables know about a log to restore.
struct wanted_log {
  log_id log{};
  /// Lower bound of the log start in each coordinate, from retention or DeleteRecords.
  storage::log_place least{};
  record_number first_kept{}; ///< Log start offset set by DeleteRecords.
  /// Highest consumer position. A log without records in the bucket starts here, so that no
  /// committed offset points into the middle of new records.
  storage::log_place reached{};
  bool keeps_reached = false; ///< A log with records also continues at `reached`, after a gap.
  bool needs_disk = false;    ///< The log is compacted.
  std::vector<log_restored> restores{};
  std::vector<epoch_range> foreign_epochs{}; ///< Epochs in which other clusters wrote.
  std::uint64_t created_ns = 0;              ///< Creation time of the topic.
  /// Version 0.5.0 recorded no skipped epochs. A segment from before such an adoption, which has an
  /// epoch below this one, is another cluster's if it is older than its topic.
  std::uint64_t unrecorded_epoch_end = 0;
  bool skips_unreadable = false; ///< Whether an object that the store refuses becomes a gap.
  bool awaits_missing = false;   ///< Whether log_plan::missing_before fails the restore.
  record_number uploaded_end{};  ///< See bucket_table::uploaded_end().
  term least_term{};             ///< Lower bound of log_plan::next_term.

  [[nodiscard]] bool skips(const store_failure& failure) const noexcept {
    return skips_unreadable && failure.fault == store_fault::refused;
  }
};

[[nodiscard]] wanted_log wanted_log_of(const topic& of_topic, std::uint32_t partition, log_id log,
                                       batch_number start, const bucket_table& bucket);

struct stored_list {
  compacted_key key{};
  storage::compacted_list list{};
};

/// The bucket lacks the records [first, end), or the log cannot use them.
struct restore_gap {
  std::optional<record_number> first{}; ///< Unset before the log's first object.
  record_number end{};
  friend bool operator==(const restore_gap&, const restore_gap&) = default;
};

struct log_plan {
  std::vector<storage::remote::segment_metadata> entries{};
  bool loads = false;                     ///< Whether the segments are downloaded.
  std::optional<stored_list> compacted{}; ///< Compacted files to download.
  storage::log_place begin{};
  storage::log_place end{};
  term next_term{}; ///< Greater than all terms in the folder.
  std::vector<restore_gap> gaps{};
  bool leaves_older_objects = false;  ///< Unused segments before `begin` stay in the bucket.
  std::uint64_t foreign_segments = 0; ///< Segments of other clusters, which were left out.
  /// End of the first gap between objects that no earlier loss or restore explains, or else
  /// the uploaded end if the objects do not reach it.
  std::optional<record_number> missing_before{};

  [[nodiscard]] bool is_empty() const noexcept { return entries.empty() && !compacted; }
};

/// `lists` are intact and have all their files, and the newest one comes first.
[[nodiscard]] log_plan plan_restored_log(const wanted_log& wanted,
                                         std::vector<stored_segment> segments,
                                         std::vector<stored_list> lists);

} // namespace lance::cluster::remote
