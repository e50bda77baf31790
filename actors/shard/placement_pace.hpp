// Bounds how much work the leaders of a shard give another node when they follow their placements.
//
// A new replica makes files and votes. Hundreds of them at once keep a node busy for so long that
// its clients time out. Each shard gets an equal share of the node's bound. This class also says
// which nodes may be handed logs, and handback_pace says how many.
//
// The class does no I/O and reads no clock. log_leadership.cpp asks it before each step.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "cluster/raft/membership.hpp"
#include "wire/node_condition.hpp"

namespace lance::actors {

class placement_pace {
 public:
  /// The number of new learners that the leaders on one node may have on another node.
  static constexpr unsigned new_replicas = 64;
  /// A learner counts as new until its promotion, but for this time at most. A learner with a long
  /// backlog would otherwise keep the other logs waiting; catch_up_window paces its bytes.
  static constexpr std::uint64_t new_for_ns = 2 * s_in_ns;

  /// Makes the pace of one shard of a node that has `shards` shards.
  explicit placement_pace(unsigned shards) noexcept;

  /// Returns whether `node` may get another learner now. A refusal marks the node as busy.
  [[nodiscard]] bool may_add(node_id node, std::uint64_t now_ns);
  /// Notes that the leader of `log` has changed the membership of the replica on `node`.
  void stepped(log_id log, cluster::membership_step step, node_id node, std::uint64_t now_ns);
  /// Notes why `node` says that it is not ready. An empty `unready` means that no reason is known.
  /// An `impaired` node says that it leaves its logs to the other nodes.
  void heard(node_id node, std::optional<wire::unready_reason> unready, bool impaired = false);
  /// Notes whether `node` says that one of its internal logs has a corrupted batch.
  void heard_of_corruption(node_id node, bool corrupted);
  /// Keeps `node` from being handed logs before that time.
  void withhold(node_id node, std::uint64_t until_ns);
  /// A node is too busy to lead while it starts or stops, while its disk hangs, while it is
  /// impaired, and while replicas wait to be added to it.
  [[nodiscard]] bool is_busy(node_id node, std::uint64_t now_ns) const;
  /// The leader of an internal log has to read all of it, which such a node may be unable to do.
  [[nodiscard]] bool has_corrupted_internal_log(node_id node) const;

 private:
  struct node_load {
    // The map holds the time at which each new learner on the node was added, by its log.
    std::map<log_id, std::uint64_t> added_ns;
    std::uint64_t busy_until_ns = 0;
    // A node may be unable to serve clients although its replicas follow their leaders.
    bool serves = true;
    bool internal_log_corrupted = false;
  };

  unsigned replica_share_;
  std::map<node_id, node_load> nodes_;
};

} // namespace lance::actors
