#include "cluster/metadata/paused_moves.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace lance::cluster {

namespace {

bool lists_node(std::span<const node_id> nodes, node_id node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

bool move_needs_pause(const log_placement& placed, node_id damaged,
                      const log_reports::row& report) {
  const membership members{report.facts.voters, report.facts.learners};
  const auto votes = [&](node_id node) { return members.votes(node); };
  if (!members.has(damaged))
    return false;
  if (lists_node(placed.replicas, damaged))
    return !placed.leaving.empty() || !std::ranges::all_of(placed.replicas, votes);
  // A leaving replica holds up the move only while it leads, and waits for its successor to copy.
  return report.by == damaged && !votes(placed.replicas.front());
}

} // namespace

std::optional<topology_entry> paused_moves::pause(const log_placement& placed, node_id damaged,
                                                  const log_reports::row& report,
                                                  std::span<const node_id> intact) {
  if (has(placed.log) || !move_needs_pause(placed, damaged, report))
    return std::nullopt;
  const auto& voters = report.facts.voters;
  const bool votes = lists_node(voters, damaged);
  std::vector<node_id> staying;
  std::ranges::copy_if(intact, std::back_inserter(staying),
                       [&](node_id node) { return placed.open_on(node); });
  const auto needed = votes ? std::max<std::size_t>(voters.size() - 1, 2) : voters.size() / 2 + 1;
  if (staying.size() < needed)
    return std::nullopt;
  // The Raft group removes a voter only when all wanted replicas vote. So the other learners keep
  // what they have copied only if the corrupted replica is a learner, too.
  if (!votes)
    for (const auto node : placed.replicas)
      if (node != damaged && !lists_node(staying, node))
        staying.push_back(node);
  if (staying.size() > members_max)
    return std::nullopt;
  // The leader comes first, so that the pause causes no handover.
  std::ranges::stable_partition(staying, [&](node_id node) { return node == report.by; });
  moves_[placed.log] = {damaged, staying, placed.replicas};
  return log_placed{with_replicas(placed, std::move(staying))};
}

std::optional<topology_entry> paused_moves::resume(const topology& places,
                                                   const log_placement& left,
                                                   const std::vector<node_id>& voters) const {
  const auto found = moves_.find(left.log);
  if (found == moves_.end() || left.on(found->second.damaged))
    return std::nullopt;
  const auto& wanted = found->second.wanted;
  if (std::ranges::any_of(wanted, [&](node_id node) {
        return places.find(node) == nullptr || lists_node(left.lost, node);
      }))
    return std::nullopt;
  auto row = with_replicas(left, wanted);
  // Empty replicas take `created` for the voters, so it must name no learner: empty learners could
  // elect one of them.
  if (row.created != left.created)
    row.created = voters;
  return log_placed{std::move(row)};
}

void paused_moves::forget_ended(const topology& places) {
  std::erase_if(moves_, [&](const auto& each) {
    const auto* placed = places.find(each.first);
    return placed == nullptr || placed->replicas != each.second.staying ||
           !placed->on(each.second.damaged);
  });
}

} // namespace lance::cluster
