// A tiering_plan gives jobs to the node's segment_courses, and gets their outcomes. Both are plain
// values, which travel between threads.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "storage/remote/segment_object.hpp"

namespace lance::cluster {

/// A survey of so many segments lists the log's folder, because a listing then needs fewer
/// requests than HEAD.
inline constexpr std::size_t listed_segments_min = 3;

enum class segment_work : std::uint8_t {
  survey,  ///< The job finds the segments that are in the bucket.
  upload,  ///< The job stores one segment, unless the bucket has it.
  confirm, ///< The job makes the rows of the first segments whose objects HEAD shows.
};

struct segment_job {
  segment_work work = segment_work::survey;
  /// Only an upload needs more of the source than its directory, its log and its size of pieces.
  storage::object_source source{};
  std::vector<storage::segment_facts> segments{}; ///< The list ascends, and is not empty.
};

/// A job ends with an outcome unless it is cancelled. A failure of the store does not end it.
struct segment_outcome {
  segment_work work = segment_work::survey;
  log_id log{};
  std::vector<storage::segment_facts> stored{};
  std::vector<storage::segment_facts> absent{}; ///< A confirmation names only the first of these.
  std::vector<storage::remote_row> rows{};      ///< A confirmation has one for each stored segment.
  bool uploaded = false;                        ///< This node has sent the object.
  /// The first absent segment cannot be read here: see storage::segment_object::step().
  std::optional<error> problem{};
};

} // namespace lance::cluster
