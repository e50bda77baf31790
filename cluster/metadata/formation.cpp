#include "cluster/metadata/formation.hpp"

#include <algorithm>

#include "runtime/formats.hpp"

namespace lance::cluster {

formation::formation(node_id self, const uuid& own, std::span<const node_id> expected) {
  for (const auto node : expected)
    nodes_[node];
  nodes_[self] = own;
}

void formation::met(node_id node, const uuid& identity, const uuid& of_cluster,
                    std::uint32_t formats) {
  build_levels_[node] = formats;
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
  auto level = runtime::newest_formats;
  for (const auto& [node, identity] : nodes_) {
    if (is_nil(identity))
      return std::nullopt;
    all.push_back(identity);
    level = std::min(level, runtime::level_of_directory(version_of(identity)));
    if (const auto build = build_levels_.find(node); build != build_levels_.end())
      level = std::min(level, build->second);
  }
  // An older build may run on a directory of this one. That founder derives the uuid with the old
  // version, and so must all others, or they would form two clusters.
  return level >= runtime::principals_level ? combine(all, runtime::uuid_version_of_level(level))
                                            : combine(all);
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
