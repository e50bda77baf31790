// A marker is Kafka's control batch that ends a transaction in a partition. Its one record has a
// key (version 0, then 0 for abort or 1 for commit) and a value (version 0, then the coordinator's
// epoch). The functions are pure, for any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "runtime/bytes.hpp"

namespace lance::wire::kafka {

inline constexpr std::size_t marker_batch_bytes = 78;
/// Kafka's compaction puts a delete horizon into the head, and the record's time becomes a distance
/// from it of up to 10 bytes.
inline constexpr std::size_t marker_batch_bytes_max = marker_batch_bytes + 9;

struct marker_fields {
  std::int64_t producer = -1;
  std::int16_t epoch = -1;
  bool commit = false;
  std::int32_t coordinator_epoch = 0;
  std::int64_t time_ms = 0;
};

/// Appends the batch, with base offset 0, to `to`.
void append_marker_batch(std::vector<std::byte>& to, const marker_fields& marker);

/// Returns whether write_padded_abort() takes a batch of this size. No batch with one record has
/// the three sizes at which the record's length gains a byte.
[[nodiscard]] constexpr bool fits_padded_abort(std::size_t bytes) noexcept {
  return bytes >= marker_batch_bytes && bytes != 126 && bytes != 8'255 && bytes != 1'048'640;
}

/// Replaces a batch with an abort marker of the same size, at its last offset. Consumers read only
/// the key of a marker, so its value fills the space.
void write_padded_abort(byte_span batch);

/// Returns whether a marker commits, or nothing if the batch is no marker.
[[nodiscard]] std::optional<bool> marker_commits(byte_view batch) noexcept;

} // namespace lance::wire::kafka
