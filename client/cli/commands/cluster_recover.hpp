// The command `lnc cluster recover`, which health names for nodes that are lost for good.
#pragma once

#include <string>
#include <vector>

#include "client/cli/output/context.hpp"
#include "wire/cluster_commands.hpp"

namespace CLI {
class App;
}

namespace lance::client::cli {

struct recovery_plan {
  std::vector<wire::move_replicas_request> moves;
  /// These partitions also wait for nodes that are offline and not lost, so they stay as they are.
  std::vector<std::string> waiting;
  std::vector<node_id> awaited;
  std::size_t emptied = 0; ///< So many of the moved partitions have no replica left.
};

/// Plans a move for each partition that has no leader and a replica on the lost nodes. A move keeps
/// the remaining replicas, and adds running nodes that have the fewest.
[[nodiscard]] recovery_plan plan_recovery(wire::cluster_description cluster,
                                          const std::vector<node_id>& lost);

void add_cluster_recover(CLI::App& cluster, context& shared);

} // namespace lance::client::cli
