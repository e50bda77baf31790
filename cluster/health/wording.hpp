// How findings and tables name nodes, partitions and topics. Pure; any thread.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "wire/cluster_commands.hpp"

namespace lance::cluster {

using partition_list = std::vector<wire::concerned_partition>;

/// `1,2,3`; `none`.
[[nodiscard]] std::string node_list(const std::vector<node_id>& nodes);
/// `node 2`; `nodes 1,3`.
[[nodiscard]] std::string nodes_named(const std::vector<node_id>& nodes);
/// `a, b, c and 12 more`.
[[nodiscard]] std::string some_of(const std::vector<std::string>& names);
/// The same with all names, up to a thousand.
[[nodiscard]] std::string all_of_names(const std::vector<std::string>& names);
/// `node 2`.
[[nodiscard]] std::string name_of(node_id node);
/// `orders/0`.
[[nodiscard]] std::string name_of(const std::string& topic, std::uint32_t partition);
[[nodiscard]] std::string name_of(const wire::cluster_log& log);
[[nodiscard]] std::vector<std::string> names_of(const partition_list& partitions);

/// Returns a problem that counts all `concerns`, and names the first of them.
[[nodiscard]] wire::finding about(std::string_view kind, std::string problem, std::string remedy,
                                  std::vector<std::string> concerns);
/// The next two functions also put the nodes or partitions into the finding as data.
[[nodiscard]] wire::finding about_nodes(std::string_view kind, std::string problem,
                                        std::string remedy, std::vector<node_id> nodes);
[[nodiscard]] wire::finding about_partitions(std::string_view kind, std::string problem,
                                             std::string remedy, partition_list partitions);
/// Counts the topics in the finding, and names the first of them.
void set_topics(wire::finding& finding, const std::set<std::string_view>& topics);
/// Returns the finding as advice, which leaves the cluster healthy.
[[nodiscard]] wire::finding advice(wire::finding what);

/// Returns the remedy for corrupted or missing files of `__meta` or `__groups` on a node that runs
/// alone. Each entry of these logs builds on the earlier ones, so no reader passes over a lost one.
[[nodiscard]] std::string internal_log_remedy(std::string_view name);

/// Why a node is not ready. Both texts follow its name.
struct unready_text {
  std::string_view problem;
  std::string_view obstacle; ///< why its replicas cannot help to commit; empty: they can
};
[[nodiscard]] const unready_text& text_of(wire::unready_reason why) noexcept;

} // namespace lance::cluster
