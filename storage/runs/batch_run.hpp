// A run is a range of adjacent record batches that one read of the disk brings. A streamed fetch
// response is a list of runs, whose lengths the index gives before any record is read.
#pragma once

#include <cstdint>
#include <memory>

#include "runtime/types.hpp"

namespace lance::storage {

class segment;

/// Any thread may hold a run, but only the log's thread uses its segment.
struct batch_run {
  log_id log{};
  /// The file stays readable, also after retention, an offload or the end of the log.
  std::shared_ptr<segment> in{};
  batch_number first{};
  batch_number end{};
  std::uint64_t file_begin = 0;
  std::uint64_t file_end = 0;
  std::uint32_t previous_crc = 0; ///< The first header continues this checksum.
  record_number first_record{};
  record_number end_record{};
  term in_term{};
  std::uint64_t payload_bytes = 0; ///< The length in a response.
  std::uint32_t transactional = 0; ///< The number of batches whose outcome matters.
};

} // namespace lance::storage
