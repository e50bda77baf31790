// The outlook says whether a replica can be compacted now, or what its next pass waits for. It
// joins storage's plan with what the replica, the disk and earlier passes add to that.
//
// The storage actor's thread calls the functions.
#pragma once

#include <cstdint>
#include <optional>

#include "storage/compaction/plan.hpp"

namespace lance::actors {

struct shard_context;
struct shard_log;

struct compaction_outlook {
  wire::compaction_state state = wire::compaction_state::off;
  bool may_begin = false;
  storage::compaction_ages ages{}; ///< During a grace no segment counts as old.
  storage::compaction_bounds bounds{};
  storage::compaction_plan plan{};
  std::optional<std::uint64_t> changes_in_ns{}; ///< Time alone changes the outlook so much later.
};

/// The log's files must be open. The cost grows with the number of its files.
[[nodiscard]] compaction_outlook compaction_outlook_of(const shard_context& shard, shard_log& log);

/// Returns the status for DescribeTopic, or nothing for a log that was never compacted.
[[nodiscard]] std::optional<wire::compaction_status>
compaction_status_of(const shard_context& shard, shard_log& log);

} // namespace lance::actors
