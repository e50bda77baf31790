// A workload is the operator and the applications of a history. It creates the link.
#pragma once

#include "cluster/mirror/target_cluster.hpp"

namespace lance::sim::mirror {

class workload {
 public:
  virtual ~workload() = default;

  /// Acts without letting time pass. After the faults it only completes the migration.
  virtual void tick() = 0;
  /// Runs the commands that block, on the leader of `__meta`. Ticks continue meanwhile.
  virtual void run_commands(cluster::mirror::source_cluster&, cluster::mirror::target_cluster&) {}
  [[nodiscard]] virtual bool has_moved() const = 0;
  /// Checks the promises that hold once the migration is complete.
  virtual void check_end(cluster::mirror::source_cluster& source,
                         cluster::mirror::target_cluster& target) = 0;
};

} // namespace lance::sim::mirror
