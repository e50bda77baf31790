// One look at a node and its cluster: what `lnc cluster status` and `lnc cluster health` show.
#pragma once

#include <string>

#include "client/health/survey.hpp"
#include "wire/cluster_commands.hpp"

namespace lance::client::cli {

/// The findings of servers that are too old to judge are made here, by the same judgement.
struct cluster_picture : cluster_findings {
  /// The map says for each node whether it may be stopped, as far as that can be known.
  std::map<node_id, wire::stop_answer> stops = {};
};

/// Asks one node, then the leader; of older servers also every node, for their disks. Where the
/// leader does not answer, the findings are those of one node, and `notice` says why. `logs`: the
/// rows of all partitions are wanted, too. Blocks until `until` at the latest.
[[nodiscard]] outcome<cluster_picture>
look_at_cluster(const connection_options& servers, deadline until, bool logs, std::string& notice);

/// Returns a finding for each offline node at whose client address a single node answers. The
/// cluster cannot see such a node, because it has no port for peers.
[[nodiscard]] std::vector<wire::finding> lone_nodes(const connection_options& servers,
                                                    const wire::cluster_description& cluster);

/// Two lines each.
[[nodiscard]] std::string lines_of(const std::vector<wire::finding>& findings);
/// Findings first, then the node and the cluster.
[[nodiscard]] std::string many_lines(const cluster_picture& picture);

} // namespace lance::client::cli
