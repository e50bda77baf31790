// A storage actor reports the ends and sizes of many logs with one message. The history computes
// the rate and the growth of each topic from them.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include <caf/allowed_unsafe_message_type.hpp>

#include "runtime/types.hpp"

namespace lance::actors {

struct shard_context;

struct log_size {
  log_id log{};
  bool leads = false;
  record_number end_record{};
  byte_offset end{};
  std::uint64_t stored_records = 0;
  std::uint64_t stored_bytes = 0;
};

struct measure_logs {
  /// A longer list would keep the shard's lane from its producers for too long.
  static constexpr std::size_t logs_max = 256;

  std::vector<log_id> logs;
  std::function<void(std::vector<log_size>)> then; ///< The storage actor calls it on its lane.
};

/// Omits the logs that are not open in this shard.
[[nodiscard]] std::vector<log_size> sizes_of(shard_context& shard, std::span<const log_id> logs);

} // namespace lance::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::measure_logs)
