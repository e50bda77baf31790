#include "cluster/metadata/formation.hpp"

#include <algorithm>

namespace lance::cluster {

formation::formation(node_id self, const uuid& own, std::span<const node_id> expected) {
  for (const auto node : expected)
    nodes_[node];
  nodes_[self] = own;
}

void formation::met(node_id node, const uuid& identity, const uuid& of_cluster,
                    std::uint32_t formats) {
  if (formats < runtime::principals_level)
    older_builds_.insert(node);
  else
    older_builds_.erase(node);
  if (!is_nil(of_cluster) && is_nil(joined_))
    joined_ = of_cluster;
  if (!is_nil(of_cluster) && of_cluster == joined_)
    in_it_.insert(node);
  if (is_nil(of_cluster))
    met_without_cluster_.insert(node);
  // A node that comes back with another directory was wiped: the newer one counts.
  if (const auto known = nodes_.find(node); known != nodes_.end())
    known->second = identity;
}

std::optional<uuid> formation::outcome() const {
  if (!is_nil(joined_))
    return joined_;
  std::vector<uuid> all;
  bool is_new = true;
  for (const auto& [node, identity] : nodes_) {
    if (is_nil(identity))
      return std::nullopt;
    all.push_back(identity);
    is_new = is_new && !older_builds_.contains(node) &&
             runtime::level_of_directory(version_of(identity)) >= runtime::principals_level;
  }
  // An older build may run on a directory of this one. That founder derives the uuid with the old
  // version, and so must all others, or they would form two clusters.
  constexpr unsigned new_cluster_version = 11;
  return is_new ? combine(all, new_cluster_version) : combine(all);
}

std::optional<std::vector<node_id>> formation::founders(bool patient) const {
  std::vector<node_id> all;
  std::vector<uuid> identities;
  for (const auto& [node, identity] : nodes_) {
    all.push_back(node);
    identities.push_back(identity);
  }
  const bool met_all = missing().empty();
  if (is_nil(joined_) || (met_all && is_combined_from(joined_, identities)))
    return all;
  if (!met_all && patient)
    return std::nullopt;
  return std::vector<node_id>{in_it_.begin(), in_it_.end()};
}

std::size_t formation::new_members_met() const {
  return static_cast<std::size_t>(std::ranges::count_if(
      in_it_, [this](node_id node) { return met_without_cluster_.contains(node); }));
}

std::vector<node_id> formation::missing() const {
  std::vector<node_id> away;
  for (const auto& [node, identity] : nodes_)
    if (is_nil(identity))
      away.push_back(node);
  return away;
}

} // namespace lance::cluster
