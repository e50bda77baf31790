// Decides when the moves of a plan begin. The servers pace the bytes of each copy. The schedule
// paces the rest of a move: new files, changes of membership, and the handover of the leadership.
//
// The class is pure: descriptions of the cluster and steady time go in.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "wire/cluster_commands.hpp"

namespace lance::client::cli {

struct partition_move {
  log_id log{};
  std::vector<node_id> from{};
  wire::move_replicas_request request{};
  std::uint64_t copied_bytes = 0;
};

/// Returns whether the partition has a leader, and exactly the replicas that are placed for it.
[[nodiscard]] bool has_placed_replicas(const wire::cluster_log& log);

/// Returns why no move should begin now, or an empty text.
[[nodiscard]] std::string obstacle_to_moves(const wire::cluster_description& cluster);

class move_schedule {
 public:
  /// A node that fails leaves at most so many partitions between two placements.
  static constexpr std::size_t moving_max = 64;
  /// Large copies share the disks, so more of them at once would only finish later.
  static constexpr std::size_t large_moving_max = 4;
  static constexpr std::uint64_t large_bytes = 4 * MiB;

  /// While producers write, `interval_ns` lies between the beginnings of two moves.
  move_schedule(const std::vector<partition_move>& moves, std::uint64_t interval_ns)
      : waiting_(moves.begin(), moves.end()), interval_ns_(interval_ns) {}

  void observe(const wire::cluster_description& cluster, std::uint64_t now_ns);
  /// Returns the move that is to begin now.
  [[nodiscard]] std::optional<partition_move> take(std::uint64_t now_ns);

  /// Counts the moves that wait, and the partitions that lack their replicas or their leader.
  [[nodiscard]] std::size_t remaining() const { return waiting_.size() + unfinished_; }
  [[nodiscard]] bool only_leaders_remain() const { return waiting_.empty() && moving_.empty(); }
  /// Counts the moves that were dropped because their partitions were placed otherwise meanwhile.
  [[nodiscard]] std::size_t outdated() const { return outdated_; }
  [[nodiscard]] bool sees_producers(std::uint64_t now_ns) const { return now_ns < busy_until_ns_; }
  /// Returns the time between two moves that give producers a new leader.
  [[nodiscard]] std::uint64_t handover_interval_ns() const;

 private:
  [[nodiscard]] bool interrupts_producers(const partition_move& move) const;

  std::deque<partition_move> waiting_;
  std::uint64_t interval_ns_;
  std::map<log_id, wire::cluster_log> logs_;
  std::map<log_id, std::uint64_t> moving_; // The values are the bytes to copy.
  std::set<log_id> written_; // Producers have written to these partitions during the run.
  std::size_t unfinished_ = 0;
  std::size_t outdated_ = 0;
  std::uint64_t busy_until_ns_ = 0;
  std::uint64_t next_move_ns_ = 0;
  std::uint64_t next_handover_ns_ = 0;
  bool blocked_ = true;
};

} // namespace lance::client::cli
