// The `.abt` file holds the outcomes of a segment's transactional batches. It is derived from the
// segment's headers and has a checksum, so it is never synced, and a failed write loses nothing.
//
// All functions block, and run on any thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "storage/disk/file.hpp"
#include "storage/format/index.hpp"
#include "storage/format/segment_facts.hpp"
#include "storage/format/segment_outcomes.hpp"
#include "storage/segments/damage.hpp"

namespace lance::storage {

[[nodiscard]] inline outcomes_extent outcomes_extent_of(log_id log,
                                                        const segment_facts& facts) noexcept {
  return {log, facts.id.first, facts.batches, facts.last_elapsed_ns};
}

class outcomes_file {
 public:
  using loaded = result<std::unique_ptr<segment_outcomes>>;

  outcomes_file(disk& files, std::string directory, log_id log, const segment_facts& facts)
      : disk_(files), directory_(std::move(directory)), log_(log), facts_(facts) {}

  /// Writes the result of segment_outcomes::encode(), and logs a failure.
  void write(byte_view encoded) const;
  /// Returns null if the file is missing, is corrupted, or does not cover exactly this segment.
  /// The error is io_failed, for a lack of descriptors.
  [[nodiscard]] loaded read() const;
  /// Returns the outcomes from the file, as far as that reaches, and from the headers behind it.
  /// Returns null if the index has no transactional batch. The error is io_failed.
  [[nodiscard]] loaded recover(const index_view& index);
  /// Reads the headers of a closed segment, and writes the file again. The errors are io_failed,
  /// and corrupt if the index does not fit the segment.
  [[nodiscard]] loaded rebuild();
  /// Returns the batches whose headers recover() or rebuild() has found corrupted.
  [[nodiscard]] const std::vector<damaged_batch>& unreadable() const noexcept {
    return unreadable_;
  }

 private:
  [[nodiscard]] std::string path() const;
  [[nodiscard]] loaded read_any(outcomes_extent& extent) const;
  result<> read_headers(const index_view& index, std::size_t from, segment_outcomes& into);

  disk& disk_;
  std::string directory_;
  log_id log_;
  segment_facts facts_;
  std::vector<damaged_batch> unreadable_;
};

/// Deletes the file if there is one. The error is io_failed.
result<> remove_outcomes(disk& files, const std::string& directory, segment_id segment);

} // namespace lance::storage
