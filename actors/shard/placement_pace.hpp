// Bounds how much work the leaders of a shard give another node when they follow their placements.
//
// A new replica makes files and votes, and a handover saves votes and reopens a log. Hundreds of
// these at once keep a node busy for longer than an election timeout: its clients time out, and it
// loses the logs that it has just got. The bounds are those of a node, so its shards share them.
//
// A plain class: events and time go in. log_leadership.cpp asks it before each step.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "cluster/raft/membership.hpp"
#include "wire/node_condition.hpp"

namespace lance::actors {

class placement_pace {
 public:
  /// A node gives at most so many logs a second back to their preferred leaders.
  static constexpr unsigned handovers_per_second = 48;
  /// A node has so many new replicas on another one that do not vote yet.
  static constexpr unsigned new_replicas = 64;
  /// A replica with a long backlog counts as new for this time. catch_up_window paces its bytes.
  static constexpr std::uint64_t new_for_ns = 2 * s_in_ns;

  /// The node has `shards` shards, and this is one of them.
  explicit placement_pace(unsigned shards) noexcept;

  /// Returns whether `node` may get another replica now.
  [[nodiscard]] bool may_add(node_id node, std::uint64_t now_ns);
  /// The leader of `log` has taken this step for the replica on `node`.
  void stepped(log_id log, cluster::membership_step step, node_id node, std::uint64_t now_ns);
  /// The node has said whether it is ready, and why not.
  void heard(node_id node, std::optional<wire::unready_reason> unready);
  /// A node is too busy to lead while it starts or stops, and while replicas wait to be added to
  /// it.
  [[nodiscard]] bool is_busy(node_id node, std::uint64_t now_ns) const;
  /// Returns whether a handover may begin now, and counts it if so.
  [[nodiscard]] bool take_handover(std::uint64_t now_ns) noexcept;

 private:
  struct node_load {
    std::map<log_id, std::uint64_t> added_ns; // These replicas do not vote yet.
    std::uint64_t busy_until_ns = 0;
    bool serves =
        true; // While a node starts or stops, its replicas follow but no client is served.
  };

  unsigned handover_share_;
  unsigned replica_share_;
  std::map<node_id, node_load> nodes_;
  std::uint64_t second_ = 0;
  unsigned handovers_ = 0; // So many have begun in second_.
};

} // namespace lance::actors
