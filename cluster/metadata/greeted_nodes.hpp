// The nodes that have greeted this one since its start, as they described themselves: those that
// were accepted, and strangers. A stranger has the id of a node of the cluster, and another data
// directory: it was wiped, and has forgotten its votes.
//
// Plain; one owner.
#pragma once

#include <map>
#include <vector>

#include "cluster/metadata/topology.hpp"

namespace lance::cluster {

class greeted_nodes {
 public:
  /// This node itself always counts as accepted.
  explicit greeted_nodes(const node_row& self);

  void let_in(const node_row& row);
  /// A stranger was rejected. False: it was known as one already.
  bool kept_out(const node_row& row);
  /// The stranger may join as a new node with its id.
  void begin_anew(node_id stranger);
  /// The node was removed from the cluster's table. A disconnected one has to greet again before it
  /// can join again.
  void removed(node_id node, bool connected);
  /// Forgets strangers that have joined meanwhile.
  void look_at(const topology& places);

  [[nodiscard]] std::vector<node_row> rows() const; ///< accepted ones, by id
  /// Returns the nodes that greeted with a new data directory and have not joined again, by id.
  [[nodiscard]] std::vector<node_id> replaced(const topology& places) const;
  [[nodiscard]] const std::map<node_id, node_row>& strangers() const noexcept { return strangers_; }

 private:
  const node_id self_;
  std::map<node_id, node_row> let_in_;
  std::map<node_id, node_row> strangers_;
};

} // namespace lance::cluster
