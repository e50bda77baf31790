// Which nodes have replicas of the internal logs, `__meta` and `__groups`: every node, up to the
// most that a Raft group can have. Each node derives it from the same tables.
//
// Pure; any thread.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "cluster/metadata/topology.hpp"

namespace lance::cluster {

struct journal_members {
  std::vector<node_id> wanted; ///< draining nodes come last; the first is to lead
  /// Of those, learners that get no vote: drained nodes, which may go at any time, and the second
  /// of two nodes. With two votes the first one could do nothing without the second, and would be
  /// less available than it was alone.
  std::vector<node_id> mute;
  std::size_t leaders = 1; ///< so many, from the front, may lead

  /// Whether those that vote have a majority among `there`.
  [[nodiscard]] bool majority_among(std::span<const node_id> there) const;

  friend bool operator==(const journal_members&, const journal_members&) = default;
};

/// `nodes`: the newest rows known, by id; `places` may know less than they say. `founders`: who
/// formed the cluster. Nobody is wanted only while there is neither a row nor a founder.
[[nodiscard]] journal_members journal_members_of(const topology& places,
                                                 std::span<const node_row> nodes,
                                                 std::span<const node_id> founders);

/// Returns what the logs of consumer groups are told of lost replicas: those of removed nodes are
/// lost. A node is removed while it still votes there only when an operator declares its loss.
[[nodiscard]] group_losses group_log_losses(const topology& places, const journal_members& members);

} // namespace lance::cluster
