// The requests that repair consumer groups and transactions after a log has lost records.
#pragma once

#include <chrono>
#include <cstdint>
#include <vector>

#include "actors/messages/node_call_messages.hpp"
#include "actors/messages/position_messages.hpp"
#include "cluster/remote/bucket_table.hpp"
#include "storage/format/log_place.hpp"

namespace lance::actors {

/// No part of the actor waits for this cookie. The next lookup shows whether a call has worked.
inline constexpr std::uint64_t lost_log_call_cookie = std::uint64_t{1} << 40U;
inline constexpr std::chrono::milliseconds lost_log_request_pause{1'000};

[[nodiscard]] bool is_beyond_end(const cluster::partition_offset& committed,
                                 const storage::log_place& end);

/// Returns requests that move some of the idle groups outside of the log's range into it.
[[nodiscard]] std::vector<node_call> calls_that_clamp(const group_positions& found,
                                                      const storage::log_place& begin,
                                                      const storage::log_place& end);

/// Adds requests that abort some of the transactions that may have lost records in the log.
void add_aborts(std::vector<node_call>& calls, const group_positions& found,
                const cluster::remote::bucket_table& table, log_id log);

} // namespace lance::actors
