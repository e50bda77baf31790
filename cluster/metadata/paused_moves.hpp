// Rebuilds a corrupted replica of a log that is moving, or that gains replicas. A corrupted learner
// never catches up, and a corrupted leader cannot feed one, so such a move would never end.
//
// The leader of `__meta` pauses the move: the intact voters stay, and the corrupted replica leaves.
// When the Raft group has committed that, one entry lets its node quarantine the files, and the
// next one restores the placement of the move. Only this leader knows that placement meanwhile. If
// it is replaced during the pause, the log keeps its intact voters, and the other duties adjust
// their number and resume a drain.
//
// Plain; one owner. Bounded by the placed logs.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <vector>

#include "cluster/metadata/log_reports.hpp"
#include "cluster/metadata/topology.hpp"

namespace lance::cluster {

class paused_moves {
 public:
  /// Returns the entry that pauses the move of `placed`, or nothing if the move needs no pause or
  /// the removal of `damaged` is not safe. `intact` has the voters that are connected and neither
  /// corrupted nor behind. A learner needs a majority of such voters, because one of them then has
  /// each committed batch. A voter needs all others, and two at least.
  [[nodiscard]] std::optional<topology_entry> pause(const log_placement& placed, node_id damaged,
                                                    const log_reports::row& report,
                                                    std::span<const node_id> intact);
  /// Returns the entry that resumes the move behind the entry `left`, if that one takes the
  /// corrupted replica out of the placement. `voters` are the committed ones.
  [[nodiscard]] std::optional<topology_entry> resume(const topology& places,
                                                     const log_placement& left,
                                                     const std::vector<node_id>& voters) const;

  /// Forgets the moves that were resumed, and those that another placement has replaced.
  void forget_ended(const topology& places);
  void clear() noexcept { moves_.clear(); }
  [[nodiscard]] bool has(log_id log) const { return moves_.contains(log); }

 private:
  struct paused_move {
    node_id damaged{};
    std::vector<node_id> staying{}; ///< The log has these replicas during the pause.
    std::vector<node_id> wanted{};  ///< The move leads to these replicas.
  };

  std::map<log_id, paused_move> moves_;
};

} // namespace lance::cluster
