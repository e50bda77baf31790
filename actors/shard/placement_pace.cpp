#include "actors/shard/placement_pace.hpp"

#include <algorithm>
#include <utility>

namespace lance::actors {

namespace {

// Divides a node's bound among its shards. Rounding up gives each shard at least 1.
unsigned share_of_shard(unsigned of_node, unsigned shards) noexcept {
  return (of_node + shards - 1) / shards;
}

} // namespace

placement_pace::placement_pace(unsigned shards) noexcept
    : replica_share_(share_of_shard(new_replicas, shards)) {}

bool placement_pace::may_add(node_id node, std::uint64_t now_ns) {
  auto& there = nodes_[node];
  std::erase_if(there.added_ns,
                [&](const auto& each) { return now_ns >= each.second + new_for_ns; });
  if (there.added_ns.size() < replica_share_)
    return true;
  withhold(node, now_ns + new_for_ns);
  return false;
}

void placement_pace::stepped(log_id log, cluster::membership_step step, node_id node,
                             std::uint64_t now_ns) {
  auto& added_ns = nodes_[node].added_ns;
  if (step == cluster::membership_step::add_learner)
    added_ns[log] = now_ns;
  else
    added_ns.erase(log);
}

void placement_pace::heard(node_id node, std::optional<wire::unready_reason> unready,
                           bool impaired) {
  using wire::unready_reason;
  nodes_[node].serves = !impaired && unready != unready_reason::starting &&
                        unready != unready_reason::stopping &&
                        unready != unready_reason::disk_hangs;
}

void placement_pace::heard_of_corruption(node_id node, bool corrupted) {
  nodes_[node].internal_log_corrupted = corrupted;
}

void placement_pace::withhold(node_id node, std::uint64_t until_ns) {
  auto& busy_until_ns = nodes_[node].busy_until_ns;
  busy_until_ns = std::max(busy_until_ns, until_ns);
}

bool placement_pace::is_busy(node_id node, std::uint64_t now_ns) const {
  const auto there = nodes_.find(node);
  return there != nodes_.end() && (!there->second.serves || now_ns < there->second.busy_until_ns);
}

bool placement_pace::has_corrupted_internal_log(node_id node) const {
  const auto there = nodes_.find(node);
  return there != nodes_.end() && there->second.internal_log_corrupted;
}

} // namespace lance::actors
