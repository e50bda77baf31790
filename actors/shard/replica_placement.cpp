#include "actors/shard/replica_placement.hpp"

#include <algorithm>
#include <iterator>

namespace lance::actors {

namespace {

using cluster::member_step;
using cluster::membership_step;

bool names(const std::vector<node_id>& nodes, node_id node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

// Without its vote the other voters must have a majority that is connected.
bool may_lose_vote(const placement_facts& facts, node_id node) {
  const auto& voters = facts.members.voters;
  const auto connected = std::ranges::count_if(voters, [&](node_id each) {
    return each != node && (each == facts.self || facts.connected(each));
  });
  return !facts.members.votes(node) ||
         static_cast<std::size_t>(connected) > (voters.size() - 1) / 2;
}

bool is_ready(const placement_facts& facts, node_id node) {
  return facts.connected(node) && facts.caught_up(node);
}

// An internal log goes from one voter to three, because a majority of two needs both. So the second
// voter waits until a third is ready. It is the learner that was added first: a node that has just
// joined is the most likely to fail, and the log must not depend on it between the two steps.
std::optional<node_id> second_voter(const placement_facts& facts) {
  std::optional<node_id> first;
  for (const auto& each : facts.followers) {
    if (!names(facts.wanted, each.node) || names(facts.mute, each.node) ||
        !is_ready(facts, each.node))
      continue;
    if (first)
      return first;
    first = each.node;
  }
  return std::nullopt;
}

std::optional<member_step> next_replica_step(const placement_facts& facts) {
  const auto& members = facts.members;
  const bool grows_to_three = facts.internal_log && members.voters.size() == 1 &&
                              facts.wanted.size() - facts.mute.size() > 2;
  const auto may_vote = [&](node_id node) {
    return grows_to_three ? node == second_voter(facts) : is_ready(facts, node);
  };
  const auto step =
      cluster::next_member_step(members, facts.wanted, facts.self, may_vote, facts.mute);
  if (step && (step->step != membership_step::remove || may_lose_vote(facts, step->node)))
    return step;
  for (const auto node : facts.mute)
    if (node != facts.self && members.votes(node) && may_lose_vote(facts, node))
      return member_step{membership_step::demote, node};
  const bool all_stay =
      std::ranges::all_of(members.voters, [&](node_id node) { return names(facts.wanted, node); });
  if (facts.long_away && all_stay)
    return member_step{membership_step::demote, *facts.long_away};
  return std::nullopt;
}

// Returns the next step while one node has no room for a new replica. The leader may add or promote
// replicas on other nodes meanwhile, but removes no replica before the missing one votes.
placement_step step_while_waiting(const placement_facts& facts) {
  std::vector<node_id> served;
  std::ranges::copy_if(facts.wanted, std::back_inserter(served), [&](node_id node) {
    return facts.members.has(node) || facts.takes_replica(node);
  });
  const auto step = cluster::next_member_step(
      facts.members, served, facts.self, [&](node_id node) { return is_ready(facts, node); },
      facts.mute);
  return step && step->step != membership_step::remove ? placement_step{*step} : placement_step{};
}

bool must_leave(node_id leader, const std::vector<node_id>& wanted,
                const std::vector<node_id>& mute) {
  return !names(wanted, leader) || names(mute, leader);
}

// Each handover interrupts the producers, so a move waits for a preferred leader that still copies.
// Internal logs do not wait, because a draining node must lose its vote in them soon.
bool awaits_preferred_leader(const placement_facts& facts) {
  const auto preferred = facts.wanted.front();
  return !facts.internal_log && facts.members.learns(preferred) && facts.connected(preferred);
}

// The preferred leader. A leader that loses its replica or its vote hands over to any wanted one.
std::optional<node_id> next_leader(const placement_facts& facts) {
  const auto& wanted = facts.wanted;
  const auto could_lead = [&](node_id node) {
    return !names(facts.mute, node) && facts.members.votes(node) && facts.connected(node) &&
           facts.takes_lead(node) && std::ranges::any_of(facts.followers, [&](const auto& each) {
             return each.node == node && each.how == cluster::feed::streaming &&
                    !each.speed.evicted() && !each.silent;
           });
  };
  const auto end =
      must_leave(facts.self, wanted, facts.mute) ? wanted.end() : std::next(wanted.begin());
  if (wanted.front() == facts.self || awaits_preferred_leader(facts))
    return std::nullopt;
  const auto found = std::find_if(wanted.begin(), end, could_lead);
  return found == end ? std::nullopt : std::optional{*found};
}

} // namespace

placement_step next_placement_step(const placement_facts& facts) {
  if (facts.wanted.empty())
    return {};
  if (const auto step = next_replica_step(facts)) {
    const bool waits =
        step->step == membership_step::add_learner && !facts.takes_replica(step->node);
    return waits ? step_while_waiting(facts) : *step;
  }
  if (const auto leader = facts.may_hand_over ? next_leader(facts) : std::nullopt)
    return *leader;
  return {};
}

std::uint64_t least_term_ns(bool coordinates_groups, node_id self,
                            const std::vector<node_id>& wanted, const std::vector<node_id>& mute) {
  return (coordinates_groups && !must_leave(self, wanted, mute) ? 60 : 10) * s_in_ns;
}

bool placed_as_wanted(const cluster::membership& members, const std::vector<node_id>& wanted,
                      const std::vector<node_id>& mute) {
  return members.voters.size() + members.learners.size() == wanted.size() &&
         std::ranges::all_of(wanted, [&](node_id node) {
           return names(mute, node) ? members.learns(node) : members.votes(node);
         });
}

} // namespace lance::actors
