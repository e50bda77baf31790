#include "cluster/health/cluster_view.hpp"

#include <algorithm>

#include "cluster/health/wording.hpp"

namespace lance::cluster {

bool contains(const node_ids& all, node_id one) noexcept {
  return std::ranges::find(all, one) != all.end();
}

cluster_view::cluster_view(const health_facts& facts)
    : cluster_(*facts.cluster), cut_links_(facts.cut_links), full_(facts.full),
      replaced_(facts.replaced), for_replicas_(replaced_.size()) {
  for (const auto& node : cluster_.nodes) {
    if ((node.state == wire::node_state::active || node.state == wire::node_state::lost) &&
        !contains(replaced_, node.id))
      ++for_replicas_;
    if (node.connected)
      online_.push_back(node.id);
    if (node.condition && node.condition->disk_full && !contains(full_, node.id))
      full_.push_back(node.id);
    if (node.condition && node.condition->unready)
      if (const auto why = text_of(*node.condition->unready).obstacle; !why.empty())
        unready_[node.id] = why;
    if (is_cut(facts.status.node, node.id)) // Its condition and its reports do not arrive.
      unready_[node.id] = "has no connection to " + name_of(facts.status.node);
  }
  std::ranges::sort(full_);
}

bool cluster_view::is_cut(node_id one, node_id other) const {
  return std::ranges::contains(cut_links_, std::pair{std::min(one, other), std::max(one, other)});
}

node_ids cluster_view::offline_of(const node_ids& some) const {
  node_ids gone;
  for (const auto node : some)
    if (!online(node))
      gone.push_back(node);
  return gone;
}

std::size_t cluster_view::replicas_possible(const wire::cluster_log& log) const noexcept {
  return std::max(log.replicas.size(), std::min<std::size_t>(log.replicas_wanted, for_replicas_));
}

std::string cluster_view::hindrance(const wire::cluster_log& log, node_id voter) const {
  const auto name = "node " + std::to_string(voter.value) + " ";
  if (!online(voter))
    return name + (contains(replaced_, voter) ? "has an empty data directory" : "is offline");
  if (contains(full_, voter)) // it may be why the node is not ready
    return name + "is out of disk space";
  if (const auto unready = unready_.find(voter); unready != unready_.end())
    return name + unready->second;
  if (contains(log.damaged, voter))
    return name + "has a corrupted replica";
  for (const auto& follower : log.lag)
    if (follower.node == voter && follower.behind())
      return name + "is still catching up";
  return {};
}

} // namespace lance::cluster
