// A storage actor reports blocked compaction to the metadata actor, which judges the node's health.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>

#include "runtime/types.hpp"
#include "wire/compaction_status.hpp"

namespace lance::actors {

/// A replica on this node has entered or left a state for which wire::is_blocked() is true. A log
/// that closes leaves its state.
struct compaction_condition {
  log_id log;
  wire::compaction_state state = wire::compaction_state::off;
};

} // namespace lance::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::compaction_condition)
