// How a cluster is formed, once. Nodes without a cluster form one when each has greeted all nodes
// of its configuration, and none of these belongs to a cluster: so two halves of a new cluster
// never become two. They agree without a message, because the cluster's uuid is derived from
// theirs. A node that meets an existing cluster belongs to it; the nodes there have decided whether
// to accept it.
//
// Plain; one owner.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "runtime/format_range.hpp"
#include "runtime/types.hpp"
#include "runtime/uuid.hpp"

namespace lance::cluster {

class formation {
 public:
  /// `own`: of this node's data directory. `expected`: all nodes that the configuration names; with
  /// or without this one.
  formation(node_id self, const uuid& own, std::span<const node_id> expected);

  /// One more node is known: no cluster is formed without it.
  void expect(node_id node) { nodes_.try_emplace(node); }
  /// A node has accepted this one: the uuid of its data directory, and of its cluster, nil where it
  /// has none. The node's build reads formats up to the level `formats`.
  void met(node_id node, const uuid& identity, const uuid& of_cluster,
           std::uint32_t formats = runtime::newest_formats);

  /// Returns this node's cluster from now on, or nothing while the node has to wait. The uuid's
  /// version is that of the oldest build that has made a founder's directory or runs a founder; it
  /// is 8 for all builds below format level 5.
  [[nodiscard]] std::optional<uuid> outcome() const;
  /// The first voters of the cluster's internal logs, ascending: every node, if this one has formed
  /// the cluster with them; else those that were met in it, so that a joining node does not count
  /// itself as a voter. Nothing: that is known when all nodes have been met, for which a `patient`
  /// caller waits.
  [[nodiscard]] std::optional<std::vector<node_id>> founders(bool patient) const;
  /// Counts the nodes that were met in the cluster, and those of them that had none before.
  [[nodiscard]] std::size_t members_met() const noexcept { return in_it_.size(); }
  [[nodiscard]] std::size_t new_members_met() const;
  /// The nodes that it waits for.
  [[nodiscard]] std::vector<node_id> missing() const;

 private:
  std::map<node_id, uuid> nodes_; ///< nil: not met yet
  uuid joined_{};
  std::set<node_id> in_it_; ///< that were met in the cluster
  std::set<node_id> met_without_cluster_;
  std::map<node_id, std::uint32_t> build_levels_; ///< Newest level of each node's last build.
};

} // namespace lance::cluster
