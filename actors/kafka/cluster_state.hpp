// The state of brokers and partitions as Kafka's clients see it: which brokers are up, which one
// leads a partition in which epoch, and which replicas are in sync or offline.
//
// The functions are pure, so any thread may call them.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "actors/net/protocol.hpp"

namespace lance::actors::kafka {

struct partition_leader {
  std::optional<node_id> node{}; ///< It is empty while this node knows no leader.
  std::optional<term> in_term{}; ///< This is the term of the newest leader that is known.
};
/// Combines what the replica here has heard with what the leaders report.
[[nodiscard]] partition_leader find_leader(const node_view& view, log_id log);

struct partition_replicas {
  std::vector<std::int32_t> all{}; ///< The preferred leader is the first.
  std::vector<std::int32_t> in_sync{};
  std::vector<std::int32_t> offline{};
};
[[nodiscard]] partition_replicas find_replicas(const node_view& view, log_id log,
                                               const partition_leader& leader);

/// Returns whether this node, and the nodes that it reaches, are more than half of the cluster.
[[nodiscard]] bool reaches_majority(const node_view& view);
/// Returns the node that last reported that it leads the log, if this node no longer reaches it.
[[nodiscard]] std::optional<node_id> find_unreachable_leader(const node_view& view, log_id log);

/// Returns whether nodes without a connection to this one are down. A node that reaches no majority
/// may be the one that is cut off, and its clients need the other brokers' addresses to leave it.
[[nodiscard]] bool knows_who_is_down(const node_view& view);

} // namespace lance::actors::kafka
