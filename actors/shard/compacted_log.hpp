// The schedule of compaction keeps this state for each log whose compaction is on. The state is a
// part of its shard_log, and only log_compaction changes it.
#pragma once

#include <cstdint>
#include <optional>

#include "actors/shard/compaction_grace.hpp"
#include "actors/shard/due_logs.hpp"
#include "wire/compaction_status.hpp"

namespace lance::actors {

struct compacted_log {
  /// A failure lasts until a pass has finished, so that an alert does not end with each attempt.
  struct failed_pass {
    wire::compaction_state state = wire::compaction_state::failed;
    std::uint64_t pause_ns = 0; ///< The pause doubles with each failure.
    std::uint64_t retry_ns = 0;
  };

  compaction_grace grace;
  std::uint64_t due_ns = never_ns; ///< The log is checked at this time.
  bool only_grows = false;         ///< Further batches change nothing but the dirty bytes.
  bool queued = false;
  std::optional<failed_pass> failure;
  std::optional<wire::compaction_pass> last_pass;

  // The metrics and the node's health have the following values.
  wire::compaction_state state = wire::compaction_state::clean;
  std::uint64_t dirty_bytes = 0;
  std::uint64_t keyless_records = 0;
};

} // namespace lance::actors
