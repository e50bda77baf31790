// A connection asks a shard for the runs of a fetch response while it sends that response.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>

#include "actors/messages/reply_address.hpp"
#include "runtime/bytes.hpp"
#include "runtime/permit_pool.hpp"
#include "runtime/result.hpp"
#include "storage/runs/batch_run.hpp"

namespace lance::actors {

struct run_request {
  storage::batch_run run{};
  std::int32_t leader_epoch = 0;
  runtime::permit permit{}; ///< The plan's permit, or null for a read ahead.
  reply_address from{};
  std::size_t number = 0; ///< Among the runs of the response.
};

struct run_response {
  reply_address to{};
  std::size_t number = 0;
  /// Errors: throttled for a read ahead while buffers are scarce; those of storage::run_pool.
  result<std::span<const byte_view>> slices{};
  std::shared_ptr<const void> owner{};
  bool has_own_permit = false; ///< Otherwise `owner` must be dropped before the next request.
};

} // namespace lance::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::run_request)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::run_response)
