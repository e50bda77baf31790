// The files of a log that its directory lists: segments, their indexes, and files that wait to be
// segments again. Blocks; any thread.
#pragma once

#include <string>
#include <vector>

#include "storage/disk/file.hpp"
#include "storage/format/layout.hpp"

namespace lance::storage {

struct log_file {
  std::string name;
  layout::file_name facts;

  [[nodiscard]] segment_id segment() const noexcept { return facts.segment; }
  [[nodiscard]] bool is_closed() const noexcept {
    return facts.kind == layout::file_kind::closed_segment;
  }
};

/// Each list ascends by first batch. Other files are not listed.
struct log_files {
  bool directory_exists = false; ///< false also for a log that was never written to
  std::vector<log_file> segments;
  std::vector<log_file> indexes;
  std::vector<log_file> outcomes;
  std::vector<log_file> recycled;
};

/// Errors: io_failed.
[[nodiscard]] result<log_files> list_log_files(disk& disk, const std::string& directory);

} // namespace lance::storage
