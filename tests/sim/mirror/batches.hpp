// These functions make the record batches of a history. All records of a batch have its id as their
// value.
#pragma once

#include <cstdint>
#include <vector>

#include "wire/kafka/record_batch.hpp"

namespace lance::sim::mirror {

using batch_bytes = std::vector<std::byte>;

[[nodiscard]] batch_bytes make_batch(std::uint64_t id, int records,
                                     const wire::kafka::batch_head& producer);
[[nodiscard]] batch_bytes make_marker(std::int64_t producer, std::int16_t epoch, bool commit);
/// Returns the batch as compaction leaves it: with its last record, or without any if it is a
/// marker.
[[nodiscard]] batch_bytes thinned(const batch_bytes& batch);
[[nodiscard]] batch_bytes placed(batch_bytes batch, std::int64_t offset, std::int32_t leader_epoch);

[[nodiscard]] inline wire::kafka::batch_head head_of(byte_view batch) noexcept {
  return wire::kafka::read_batch_head(batch.data());
}
/// Returns 0 for a marker and for a batch without records.
[[nodiscard]] std::uint64_t id_of(byte_view batch);

} // namespace lance::sim::mirror
