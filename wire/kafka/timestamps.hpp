// What a topic's timestamp settings do to a record batch. The node that receives a batch from its
// producer applies them, before it stores or forwards the batch, so all replicas get the same
// bytes.
//
// The functions are pure, so any thread may call them.
#pragma once

#include <cstdint>
#include <span>

#include "runtime/bytes.hpp"
#include "wire/kafka/record_batch.hpp"
#include "wire/topic_settings.hpp"

namespace lance::wire::kafka {

/// Compares a batch's oldest and newest timestamp with the limits around the broker's clock. The
/// timestamp -1 means that records have none, and is always accepted.
[[nodiscard]] judged<> check_timestamps(const timestamp_rules& rules, std::int64_t oldest_ms,
                                        std::int64_t newest_ms, std::int64_t now_ms) noexcept;

/// Gives all records of an intact batch the broker's time. Only the head changes, in `pieces` and
/// in `head`, so the cost does not depend on the records or on their compression. Returns the
/// CRC-32C of the whole batch. The pieces have to lie in writable memory that only the caller uses.
[[nodiscard]] std::uint32_t set_log_append_time(std::span<const byte_view> pieces, batch_head& head,
                                                std::int64_t now_ms) noexcept;

} // namespace lance::wire::kafka
