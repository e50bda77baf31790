// The only advice for logs that wait for absent nodes: first start the nodes; then, only if their
// disks are gone for good, one command for all of them, with what it may lose. Health, `lnc cluster
// drain` and the log print these sentences. Pure; any thread.
#pragma once

#include <string>

#include "cluster/health/cluster_view.hpp"

namespace lance::cluster {

/// The view must outlive it.
class recovery_advice {
 public:
  recovery_advice(const health_facts& facts, const cluster_view& view);

  struct advice {
    std::string cause; ///< for example `node 2 offline`; empty if all its nodes are online
    std::string remedy;
  };
  /// Returns the advice for a partition or an internal log without a leader.
  [[nodiscard]] advice for_log(const wire::cluster_log& log) const;

 private:
  /// Returns the nodes whose votes an election may need, unless their loss is declared.
  [[nodiscard]] node_ids electorate(const wire::cluster_log& log) const;
  /// Returns nothing if the remedy is `recovery_`.
  [[nodiscard]] std::string other_remedy(const wire::cluster_log& log) const;

  const cluster_view& view_;
  const bool may_lose_all_; ///< The format level lets a partition continue without any replica.
  std::string recovery_;
};

/// Returns the remedy while `__meta` has no leader. After a wait it ends with `lance new-cluster`.
[[nodiscard]] std::string advice_without_controller(const health_facts& facts);

} // namespace lance::cluster
