// The class tells a pass which batches of its segments belong to aborted transactions. It reads the
// `.abt` files itself, and rebuilds missing ones, because the log's own outcomes belong to another
// thread. It blocks, and keeps the outcomes of one segment.
#pragma once

#include <memory>

#include "storage/compaction/pass.hpp"

namespace lance::storage {

class aborted_batches {
 public:
  /// Both arguments outlive the object.
  aborted_batches(disk& files, const pass_input& input) noexcept : disk_(files), input_(input) {}

  /// The batch lies in `input.segments[segment]`. The errors are io_failed, and outcome_unknown if
  /// a marker or an index is corrupted.
  [[nodiscard]] result<bool> contains(std::size_t segment, const batch_header& batch);

 private:
  [[nodiscard]] result<std::unique_ptr<segment_outcomes>> load(std::size_t segment) const;

  disk& disk_;
  const pass_input& input_;
  std::unique_ptr<segment_outcomes> outcomes_;
  std::size_t segment_ = 0; // The outcomes belong to this segment.
  std::size_t end_ = 0;     // The outcomes include the markers of the segments below this one.
};

} // namespace lance::storage
