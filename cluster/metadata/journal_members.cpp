#include "cluster/metadata/journal_members.hpp"

#include <algorithm>
#include <iterator>

#include "cluster/metadata/metadata.hpp"
#include "cluster/raft/options.hpp"

namespace lance::cluster {

namespace {

bool has(const std::vector<node_id>& nodes, node_id node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

// Every node finds the same one in its tables: the default topic exists from the beginning, and was
// made for the nodes that there were.
bool was_first(const topology& places, node_id node) {
  const auto* oldest = places.find(default_topic_id, 0);
  return oldest != nullptr && has(oldest->created, node);
}

// The one of two that votes. A node that drains is about to go.
node_id voter_of_two(const topology& places, node_id a, node_id b) {
  const auto drains = [&](node_id node) {
    const auto* row = places.find(node);
    return row != nullptr && row->state == node_state::draining;
  };
  if (drains(a) != drains(b))
    return drains(a) ? b : a;
  if (was_first(places, a) != was_first(places, b))
    return was_first(places, a) ? a : b;
  return std::min(a, b);
}

} // namespace

bool journal_members::majority_among(std::span<const node_id> there) const {
  std::size_t voters = 0;
  std::size_t heard = 0;
  for (const auto node : wanted) {
    if (std::ranges::count(mute, node) > 0)
      continue;
    ++voters;
    heard += std::ranges::count(there, node) > 0 ? 1 : 0;
  }
  return heard >= voters / 2 + 1;
}

// Who drains has no vote once it is empty: then any number of such nodes may be stopped at once,
// and the others still have a majority.
journal_members journal_members_of(const topology& places, std::span<const node_row> nodes,
                                   std::span<const node_id> founders) {
  journal_members found;
  auto& wanted = found.wanted;
  for (const auto state : {node_state::active, node_state::draining}) {
    for (const auto& row : nodes) {
      if (row.state != state || is_nil(row.uuid) || wanted.size() == members_max)
        continue;
      if (!wanted.empty() && state == node_state::draining && places.plan_remove(row.id))
        found.mute.push_back(row.id);
      wanted.push_back(row.id);
    }
    if (state == node_state::active)
      found.leaders = std::max<std::size_t>(1, wanted.size());
  }
  // While the table is being filled, row by row, its first rows are not all there are.
  if (places.logs().empty())
    for (const auto founder : founders)
      if (std::ranges::count(wanted, founder) == 0 && wanted.size() < members_max)
        wanted.push_back(founder);
  std::vector<node_id> voters;
  std::ranges::copy_if(wanted, std::back_inserter(voters),
                       [&](node_id node) { return !has(found.mute, node); });
  if (places.logs().empty() || voters.size() != 2)
    return found;
  const auto first = voter_of_two(places, voters[0], voters[1]);
  found.mute.push_back(first == voters[0] ? voters[1] : voters[0]);
  std::ranges::rotate(wanted.begin(), std::ranges::find(wanted, first),
                      std::next(std::ranges::find(wanted, first)));
  found.leaders = 1;
  return found;
}

group_losses group_log_losses(const topology& places, const journal_members& members) {
  group_losses losses;
  std::ranges::copy_if(places.removed_nodes(), std::back_inserter(losses.lost),
                       [&](node_id node) { return !has(members.wanted, node); });
  if (!losses.lost.empty())
    losses.left = members.wanted;
  std::ranges::sort(losses.left);
  return losses;
}

} // namespace lance::cluster
