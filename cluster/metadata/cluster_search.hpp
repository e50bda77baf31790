// How a node that belongs to no cluster finds one. It connects to the nodes of its configuration,
// and one of these follows:
//
// - None of them belongs to a cluster either: they form one when each has met all the others.
// - One of them belongs to a cluster: this node joins it. So does a node whose disk was lost, when
//   the nodes of its cluster call it.
// - The configuration names no other node, and none calls within seconds: this node begins a
//   cluster alone.
//
// Plain; one owner. Time comes as ticks: the first one at the start, then one each second.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <vector>

#include "cluster/metadata/formation.hpp"
#include "cluster/metadata/topology.hpp"

namespace lance::cluster {

struct found_cluster {
  uuid cluster{};
  std::vector<node_id> founders; ///< the first voters of `__meta`, ascending
};

class cluster_search {
 public:
  /// `expected`: all nodes that the configuration names, and this one.
  cluster_search(const node_row& self, std::span<const node_id> expected);

  void tick() noexcept;
  /// Another node has accepted this one. `its_cluster` is nil if it belongs to none. That
  /// node's build reads formats up to the level `formats`.
  void met(const node_row& other, const uuid& its_cluster,
           std::uint32_t formats = runtime::newest_formats);
  /// A node of a cluster asks for this one, which belonged to that cluster and lost its data
  /// directory. False: that was known.
  bool missed_by(const node_row& other);

  /// The cluster that this node belongs to from now on. Nothing: it is not found yet.
  [[nodiscard]] std::optional<found_cluster> found() const;
  /// That cluster has no other node, and nothing to read.
  [[nodiscard]] bool is_alone() const noexcept { return only_self_ && missed_by_.empty(); }
  /// Nodes of a cluster that has lost this one. The configuration need not name them.
  [[nodiscard]] const std::map<node_id, node_row>& missed_by() const noexcept { return missed_by_; }
  /// What this node knows of the nodes of its cluster when it joins: those that have accepted it,
  /// and those that miss it and are still to do so. Its leader may be among the latter, and is
  /// dialled.
  [[nodiscard]] std::vector<node_row> nodes(std::vector<node_row> accepted) const;
  /// The operator may have to act: true after some seconds, then each minute.
  [[nodiscard]] bool is_overdue() const noexcept;

 private:
  const node_id self_;
  const uuid own_; ///< of the data directory
  const bool only_self_;
  formation formation_;
  std::map<node_id, node_row> missed_by_;
  unsigned ticks_ = 0;
  unsigned ticks_since_found_ = 0;
};

} // namespace lance::cluster
