#include "cluster/metadata/own_cluster.hpp"

#include <algorithm>

namespace lance::cluster {

bool shared_with_others(const topology& places, node_id self) {
  const auto is_other = [self](node_id node) { return node != self; };
  return std::ranges::any_of(
             places.nodes(),
             [&](const auto& each) { return is_other(each.first) && !is_nil(each.second.uuid); }) ||
         std::ranges::any_of(places.logs(), [&](const auto& each) {
           return std::ranges::any_of(each.second.replicas, is_other) ||
                  std::ranges::any_of(each.second.leaving, is_other);
         });
}

// Places first: a node leaves the table only when no log counts on it.
std::vector<topology_entry> without_others(const topology& places, node_id self) {
  const std::vector only{self};
  std::vector<topology_entry> entries;
  for (const auto& [log, placed] : places.logs()) {
    auto alone = placed;
    alone.replicas = alone.created = only;
    alone.leaving.clear();
    alone.lost.clear();
    alone.previous.clear();
    if (alone != placed)
      entries.emplace_back(log_placed{std::move(alone)});
  }
  // This one, too: it begins with another identity.
  for (const auto& [node, row] : places.nodes())
    entries.emplace_back(node_removed{node});
  return entries;
}

} // namespace lance::cluster
