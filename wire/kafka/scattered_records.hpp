// Validates the records of an uncompressed batch that lies in several buffers, without a copy.
//
// The function is pure.
#pragma once

#include <optional>
#include <span>

#include "wire/kafka/record_batch.hpp"

namespace lance::wire::kafka {

/// Accepts exactly the batches that judge_records() accepts, and returns the same facts, except for
/// the view of the records. `batch` includes the header.
[[nodiscard]] std::optional<record_facts>
validate_scattered_records(const batch_head& head, std::span<const byte_view> batch) noexcept;

} // namespace lance::wire::kafka
