// The advice for a log without a leader: which nodes it waits for, and the command that lets it
// continue without them. The server accepts each command in the state in which it is named.
// Private to this folder.
#pragma once

#include <set>
#include <string>

#include "cluster/health/cluster_view.hpp"

namespace lance::cluster {

/// The facts and the view must outlive it.
class recovery_advice {
 public:
  recovery_advice(const health_facts& facts, const cluster_view& view);

  struct advice {
    std::string cause; ///< for example `node 2 offline`; empty if all its nodes are online
    std::string remedy;
  };
  [[nodiscard]] advice for_partition(const wire::cluster_log& log) const;
  [[nodiscard]] advice for_internal_log(const wire::cluster_log& log) const;

 private:
  /// The nodes whose votes an election may need, unless their loss is declared.
  struct electorate {
    node_ids online;
    node_ids stopped;
    node_ids replaced;
    node_ids gone; ///< the stopped and the replaced ones
  };

  [[nodiscard]] electorate divide(node_ids nodes) const;
  [[nodiscard]] node_ids holders(const wire::cluster_log& log) const;
  [[nodiscard]] node_ids declared_lost(const wire::cluster_log& log) const;
  [[nodiscard]] bool has_majority(const wire::cluster_log& log) const;
  [[nodiscard]] std::string without_loss(const wire::cluster_log& log,
                                         const electorate& nodes) const;
  [[nodiscard]] node_ids new_places(const wire::cluster_log& log, const electorate& nodes) const;

  const health_facts& facts_;
  const cluster_view& view_;
  std::set<node_id> with_partitions_;
};

} // namespace lance::cluster
