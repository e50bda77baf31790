// A row of chunks of one log, ascending by segment and file position. The row may have gaps.
#pragma once

#include <cstdint>

#include "storage/disk/ring.hpp"
#include "storage/format/sealed_run.hpp"

namespace lance::storage {

struct segment_chunk {
  segment_id segment;
  image_chunk chunk;
};

using chunk_row = ring<segment_chunk>;

/// Adds the bytes of `chunk` to the newest chunk of the row if they continue it in its buffer.
[[nodiscard]] inline bool extend_newest(chunk_row& row, segment_id segment,
                                        const image_chunk& chunk) noexcept {
  if (row.empty() || row.back().segment != segment || !row.back().chunk.continued_by(chunk))
    return false;
  row.back().chunk.length += chunk.length;
  return true;
}

/// Returns the bytes from `position` to the end of their chunk, or none if no chunk has them.
[[nodiscard]] inline byte_view find_bytes(const chunk_row& row, segment_id segment,
                                          std::uint64_t position) noexcept {
  const auto begins_by = [&](const segment_chunk& each) {
    return each.segment.first < segment.first ||
           (each.segment.first == segment.first && each.chunk.file_begin <= position);
  };
  if (row.empty() || !begins_by(row.front()))
    return {};
  // Followers and consumers without lag read the newest chunk.
  const auto& found = begins_by(row.back()) ? row.back() : row[row.partition_point(begins_by) - 1];
  if (found.segment != segment || position >= found.chunk.file_end())
    return {};
  return found.chunk.bytes().subspan(position - found.chunk.file_begin);
}

} // namespace lance::storage
