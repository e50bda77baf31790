// A consumer group with how far it is behind: sums, why it goes on rebalancing, and JSON, for tools
// and for a node's own pages. Pure; any thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/consumer/lag_look.hpp"

namespace lance::client {

/// A group with the lag of each of its partitions, in their order; none where the log could not be
/// asked.
struct group_view {
  wire::group_description group;
  std::vector<std::optional<group_lag>> lags;
};

/// Replaces each committed offset that is the start of a batch by that of the committed record.
void use_exact_offsets(group_view& view);

/// Of all partitions together: records are known only if they are for each, the age is the
/// oldest's.
[[nodiscard]] group_lag total_lag(const group_view& view);

/// One object, a line.
[[nodiscard]] std::string json_of(const group_view& view);
[[nodiscard]] std::string json_of(const wire::group_summary& group, const group_lag& lag);

/// Why a group goes on rebalancing, where it does: the cause of several rebalances within the last
/// minutes. Empty: it rests.
[[nodiscard]] std::string unrest_of(const wire::group_description& group);

} // namespace lance::client
