// Collects the sizes that a plan needs, makes the plan, checks it and shows it.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "client/admin/admin.hpp"
#include "client/cli/balance/balance_plan.hpp"
#include "client/cli/balance/move_schedule.hpp"
#include "client/cli/output/context.hpp"

namespace lance::client::cli {

struct cluster_sizes {
  std::map<log_id, std::uint64_t> bytes{};
  std::map<node_id, wire::node_storage> disks{}; ///< Nodes that did not answer are absent.
};

/// Asks every node, and blocks meanwhile.
[[nodiscard]] outcome<cluster_sizes> measure_cluster(const context& shared, admin& server,
                                                     const wire::cluster_description& cluster);

struct balance_proposal {
  std::vector<balance_node> nodes{};
  std::map<node_id, node_share> before{};
  std::map<node_id, node_share> after{};
  std::vector<partition_move> moves{};
};

/// Plans for a cluster without the nodes in `drain` and those that drain already. Refuses a plan
/// that leaves no node, fills a disk, or takes replicas from a topic without `allow_fewer`.
[[nodiscard]] tried<balance_proposal> propose_balance(const wire::cluster_description& cluster,
                                                      const cluster_sizes& sizes,
                                                      const std::set<node_id>& drain,
                                                      bool allow_fewer);

void show_proposal(const context& shared, const balance_proposal& proposal);

} // namespace lance::client::cli
