// What a leader changes so that its Raft group has the replicas, voters and leader that the log's
// placement asks for: one step at a time, replicas and votes first, then the leader.
//
// Pure: facts go in, the next step comes out. log_leadership.cpp carries it out.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <variant>
#include <vector>

#include "cluster/metadata/topology.hpp"
#include "cluster/raft/replicator.hpp"

namespace lance::actors {

struct placement_facts {
  const cluster::membership& members;                   ///< as the newest batch of the log has them
  const std::vector<cluster::follower_view>& followers; ///< in the order in which they were added
  const std::vector<node_id>& wanted;                   ///< replicas, the preferred leader first
  const std::vector<node_id>& mute;                     ///< those of them that are not to vote
  node_id self;                                         ///< leads
  bool internal_log = false;
  std::function<bool(node_id)> connected;
  std::function<bool(node_id)> caught_up; ///< has nearly all of the log
  std::optional<node_id> long_away; ///< a voter that may lose its vote, as raft::demotion_due()
  bool may_hand_over = true;        ///< it has led for a while
  std::function<bool(node_id)> takes_replica; ///< The node has room for another new replica.
  std::function<bool(node_id)> takes_lead;    ///< The node is not too busy to lead.
};

using placement_step = std::variant<std::monostate, cluster::member_step, node_id>;

/// Nothing, a change of one replica, or the node that is to lead.
[[nodiscard]] placement_step next_placement_step(const placement_facts& facts);

/// Returns how long `self` leads a log before it hands it to the preferred leader, because
/// elections come in groups. A coordinator of consumer groups stays for longer than the usual
/// session: each new one renews all sessions, also those of members that gave up their ids during
/// the last change, and their groups cannot rebalance until those sessions end.
[[nodiscard]] std::uint64_t least_term_ns(bool coordinates_groups, node_id self,
                                          const std::vector<node_id>& wanted,
                                          const std::vector<node_id>& mute);

/// Whether replicas and votes are as wanted. Cheap: asked whenever a log changes.
[[nodiscard]] bool placed_as_wanted(const cluster::membership& members,
                                    const std::vector<node_id>& wanted,
                                    const std::vector<node_id>& mute);

} // namespace lance::actors
