// Reads the files of a log without opening it, because recovery would change them. For reports on a
// stopped node. Blocks.
#pragma once

#include <functional>
#include <string>

#include "storage/disk/file.hpp"
#include "storage/format/batch_header.hpp"

namespace lance::storage {

/// Batches with intact headers, from the first segment to the last.
struct stored_log {
  std::uint64_t batches = 0; ///< Without batches the next three members are 0.
  batch_number first;
  record_number first_record;
  record_number end_record;
  std::uint64_t newest_ns = 0; ///< wall time at which the last batch was appended
  std::uint64_t compacted_records = 0;

  [[nodiscard]] std::uint64_t records() const noexcept {
    return end_record.value - first_record.value + compacted_records;
  }
};

/// Of a log without a directory: nothing. Walks the headers of the last segment only. Errors:
/// io_failed.
[[nodiscard]] result<stored_log> look_at_log(disk& disk, const std::string& directory, log_id log);

/// Gives the payload of each intact batch that is no control batch, in order. Errors: io_failed,
/// and those of `take`, which end it.
result<> read_stored_batches(disk& disk, const std::string& directory, log_id log,
                             const std::function<result<>(byte_view payload)>& take);

} // namespace lance::storage
