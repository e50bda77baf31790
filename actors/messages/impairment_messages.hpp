// The messages with which the shards of a node agree that it is too impaired to lead.
#pragma once

#include <cstdint>
#include <optional>

#include <caf/allowed_unsafe_message_type.hpp>

#include "runtime/types.hpp"
#include "wire/node_condition.hpp"

namespace lance::actors {

/// A storage actor tells the metadata actor each change of its verdict.
struct shard_verdict {
  std::uint16_t shard = 0;
  std::optional<wire::impairment> impaired{};
};

/// The metadata actor tells all storage actors whether any of them has a verdict.
struct node_verdict {
  bool impaired = false;
};

/// A storage actor tells the metadata actor when its replica of an internal log gets its first
/// corrupted batch, and when it has none left.
struct internal_log_checked {
  log_id log;
  bool corrupted = false;
};

} // namespace lance::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::internal_log_checked)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::shard_verdict)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::node_verdict)
