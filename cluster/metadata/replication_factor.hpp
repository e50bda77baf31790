// A reassignment can give a partition more replicas than its topic has. The placement then stores
// the partition's own factor, so that repairs and drains keep it. When all partitions have
// completed such a reassignment, the topic takes the lowest of their factors, and they drop it.
//
// Pure functions; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "cluster/metadata/metadata.hpp"
#include "cluster/metadata/topology.hpp"

namespace lance::cluster {

/// Returns how many replicas the partition should have.
[[nodiscard]] std::uint32_t replication_factor(const topic& row, const log_placement& placed);

/// Makes the number of replicas in `planned` the partition's factor. `replaced` are the replicas of
/// its present placement. A return to the previous replicas cancels the change.
void resize_partition(const topic& row, const std::vector<node_id>& replaced,
                      log_placement& planned);

/// Once `voters` are the wanted replicas, ends a change of the partition's factor, and drops a
/// factor that the topic has reached.
[[nodiscard]] std::optional<topology_entry> factor_to_settle(const metadata& topics,
                                                             const log_placement& placed,
                                                             const std::vector<node_id>& voters);

/// Returns the change of a topic whose partitions have all reached a higher factor.
[[nodiscard]] std::optional<metadata_entry> topic_to_raise(const metadata& topics,
                                                           const topology& places);

/// Returns whether the entry gives a topic a factor that replaces those of its partitions. Both
/// happen when the entry is applied, so no leader sees a lowered topic with the previous factors.
[[nodiscard]] bool resets_factors(const metadata_entry& entry) noexcept;
/// Lets all partitions follow their topic's factor again, and returns the logs that have changed.
std::vector<log_id> reset_factors(const topic& row, topology& places);

} // namespace lance::cluster
