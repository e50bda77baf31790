// The metadata actor tells a shard with this policy how a log is replicated.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "cluster/raft/membership.hpp"
#include "runtime/types.hpp"

namespace lance::actors {

class move_throttle;

/// The policy names the members of a log's Raft group, and says when clients are acknowledged.
struct group_policy {
  cluster::membership created;  ///< who the log was made for: holds before its first batch
  std::vector<node_id> wanted;  ///< its replicas as placed, the preferred leader first
  std::vector<node_id> mute;    ///< those of them that are not to vote
  ack_mode mode = ack_mode::l2; ///< when clients are told
  cluster::group_losses losses{};
  batch_number start{1};                     ///< what lies before was deleted
  std::shared_ptr<move_throttle> throttle{}; ///< The pointer is null for internal logs.
  /// The topic's settings subject repairs and added replicas to the throttle too, not only moves.
  bool listed_as_throttled = false;
  bool from_bucket = false; ///< See cluster::replica_identity, also for the next three.
  byte_offset reached_offset{};
  record_number reached_record{};
  term first_term{};
  std::optional<record_number> required_end{}; ///< See cluster::replica::set_losses().
};

/// Returns whether other nodes have, or had, replicas of an internal log.
[[nodiscard]] inline bool has_others(const group_policy& group) noexcept {
  return group.created.voters.size() > 1 || group.wanted.size() > 1;
}

} // namespace lance::actors
