// The function writes a log whose batches are all in the bucket. The log then opens with a remote
// part and without segments, and continues behind its last row.
//
// The function blocks. No process has the log open.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "storage/remote/segment_metadata.hpp"

namespace lance::storage {

struct restored_log {
  log_id log{};
  /// The rows ascend. They may leave at most gaps_max gaps, which readers pass over.
  std::vector<remote::segment_metadata> entries{};
  /// The log continues here, and not right behind its last row. A log without rows needs this.
  std::optional<log_place> end{};
  record_number first_kept{}; ///< A DeleteRecords has deleted the records below.
  term least_term{};          ///< The log continues in this term, if the rows have no later one.

  [[nodiscard]] log_place border() const noexcept {
    return end ? *end : entries.empty() ? log_place{} : end_place(entries.back().facts);
  }
  [[nodiscard]] term last_term() const noexcept {
    return std::max(least_term, entries.empty() ? term{} : entries.back().last_term);
  }
};

/// Makes the directory if necessary. The files are durable on return; after an error or a crash the
/// caller repeats the call. The errors are io_failed; invalid_request if the directory has a
/// segment, or if rows overlap or reach behind the end; and too_large for too many gaps.
result<> write_restored_log(disk& files, const std::string& directory, const restored_log& what);

} // namespace lance::storage
