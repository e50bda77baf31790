// The class tells a pass or an upload which batches of its segments belong to aborted transactions.
// It reads the `.abt` files itself, and rebuilds missing ones, because the log's own outcomes
// belong to another thread. It blocks, and keeps the outcomes of one segment.
#pragma once

#include <memory>
#include <span>
#include <string>

#include "storage/compaction/pass.hpp"

namespace lance::storage {

class aborted_batches {
 public:
  /// `files` and `segments` outlive the object. `directory` is that of the log.
  aborted_batches(disk& files, std::string directory, log_id log,
                  std::span<const pass_segment> segments) noexcept
      : disk_(files), directory_(std::move(directory)), log_(log), segments_(segments) {}

  /// The batch lies in `segments[segment]`. The errors are io_failed, and outcome_unknown if
  /// a marker or an index is corrupted.
  [[nodiscard]] result<bool> contains(std::size_t segment, const batch_header& batch);
  /// Returns an open or unknown outcome too, where contains() fails because of it.
  [[nodiscard]] result<batch_outcome> outcome_of(std::size_t segment, const batch_header& batch);

 private:
  [[nodiscard]] result<std::unique_ptr<segment_outcomes>> load(std::size_t segment) const;

  disk& disk_;
  std::string directory_;
  log_id log_;
  std::span<const pass_segment> segments_;
  std::unique_ptr<segment_outcomes> outcomes_;
  std::size_t segment_ = 0; // The outcomes belong to this segment.
  std::size_t end_ = 0;     // The outcomes include the markers of the segments below this one.
};

} // namespace lance::storage
