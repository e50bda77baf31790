// A tiering_plan gives jobs to the node's segment_tasks, and gets their outcomes. Both are plain
// values, which travel between threads.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "storage/remote/segment_object.hpp"

namespace lance::cluster::remote {

/// From this number of segments on, a survey lists the folder instead of sending a HEAD for each.
inline constexpr std::size_t listed_segments_min = 3;
inline constexpr std::uint64_t audit_interval_ns = 24 * 3600 * s_in_ns;
/// Limit for one log. The last range takes all further missing objects, and those between them.
inline constexpr std::size_t missing_ranges_max = 8;

enum class segment_work : std::uint8_t {
  survey,    ///< Finds out which segments are in the bucket.
  upload,    ///< Uploads one segment, unless the bucket has it.
  confirm,   ///< Checks segments with HEAD before an offload, and builds their metadata.
  audit,     ///< Compares a listing with the manifest and with local segments.
  compacted, ///< Not a job: compacted_uploads reports in outcomes of this kind.
};

struct segment_job {
  segment_work work = segment_work::survey;
  /// All but uploads use only `directory`, `log` and `chunk_bytes`.
  storage::remote::object_source source{};
  std::vector<storage::segment_facts> segments{}; ///< Sorted. Empty only for an audit.
  batch_number manifest_end{}; ///< For `audit`, the end of the remote part, or 0 without one.
};

/// Consecutive offloaded segments whose objects are missing, or have a wrong size.
struct missing_range {
  storage::log_place begin{};
  storage::log_place end{};
  std::uint64_t objects = 0;
  bool has_wrong_size = false;
};

/// What the bucket has of a leader's compacted part.
struct compacted_status {
  /// The bucket has the log up to here. Absent if checks or uploads fail repeatedly.
  std::optional<storage::log_place> stored_end{};
  bool has_gap = false; ///< The compacted part ends after `stored_end`.
};

/// The result of a job that was not cancelled. Store failures are retried instead of reported.
struct segment_outcome {
  segment_work work = segment_work::survey;
  log_id log{};
  std::vector<storage::segment_facts> stored{};
  std::vector<storage::segment_facts> absent{}; ///< For `confirm`, only the first.
  /// For `confirm`, one per stored segment.
  std::vector<storage::remote::segment_metadata> entries{};
  bool uploaded = false; ///< This node has sent the object.
  /// Local read error of the first absent segment: see storage::remote::segment_object::step().
  std::optional<error> problem{};
  std::vector<missing_range> missing{}; ///< For `audit`, sorted.
  bool is_incomplete = false;           ///< For `audit`: the manifest could not be read.
  compacted_status compacted{};

  /// Returns whether this is an audit that has not missed the object of an offloaded segment.
  [[nodiscard]] bool has_found(const storage::remote::segment_key& object) const noexcept {
    return work == segment_work::audit && log == object.log && !is_incomplete &&
           std::ranges::none_of(missing, [&](const missing_range& each) {
             return each.begin.number <= object.first && object.end <= each.end.number;
           });
  }
};

} // namespace lance::cluster::remote
