// The guard keeps a replica that its node is about to delete from joining its Raft group again.
//
// A node deletes a replica when it reads in `__meta` that the Raft group has removed it. The log
// may get its place on that node back at once, as in a rebuild. If the node lags on `__meta`, the
// old replica is still open then, and the leader cannot tell it from a new one. It would get a
// vote, and its node would then delete batches that the majority counts on.
//
// A leader never sends a replica its own removal before it has added the node again, and promotes
// only a learner that has that batch. So a replica drops the messages that carry its removal, until
// the node's tables have been current for so long that they would have deleted it. An empty replica
// on a node with current tables is the new one, and takes the removals of its predecessors at once.
//
// The class is plain and has one owner. Times are steady.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <variant>

#include "cluster/raft/raft_message.hpp"
#include "cluster/raft/replica_log.hpp"

namespace lance::cluster {

class removal_guard {
 public:
  struct node_facts {
    std::uint64_t now_ns = 0;
    /// The node's tables are current until this time, and it has carried out their deletions.
    std::uint64_t current_until_ns = 0;
    std::uint64_t election_ns = 0;
  };

  /// Returns whether the replica with the log `own` may take the message. The leader repeats it.
  [[nodiscard]] bool admits(const message& what, const replica_log& own, const node_facts& node) {
    const auto* sent = std::get_if<append>(&what.body);
    const auto end = removals_end(what);
    const auto told_end = sent != nullptr ? std::max(end, sent->committed_end) : end;
    if (own.terms.end() == batch_number{1} && node.now_ns < node.current_until_ns)
      past_end_ = std::max(past_end_, told_end);
    if (wait_ && node.current_until_ns >= wait_->until_ns) {
      past_end_ = std::max(past_end_, wait_->end);
      wait_.reset();
    }
    if (end <= std::max(past_end_, own.committed_end))
      return true;
    if (!wait_)
      wait_ = removal_wait{told_end,
                           node.now_ns + stale_tables_ns + silent_elections * node.election_ns};
    return false;
  }
  [[nodiscard]] bool waits() const noexcept { return wait_.has_value(); }

 private:
  /// Tables that count as current may lack an entry for so long: the leader of `__meta` announces
  /// it within a second, the node has two more to apply it, and its verdict holds for another two.
  static constexpr std::uint64_t stale_tables_ns = 5 * s_in_ns;
  /// A connection that carries no announcements ends after so many election timeouts.
  static constexpr std::uint64_t silent_elections = 3;

  struct removal_wait {
    batch_number end{};
    std::uint64_t until_ns = 0;
  };

  /// Returns the end of the last batch of the message that may remove its receiver, or else 0. A
  /// rebase skips batches, which may have done so up to their last change of members, unless the
  /// receiver votes there.
  [[nodiscard]] static batch_number removals_end(const message& what) {
    batch_number end{};
    if (const auto* sent = std::get_if<append>(&what.body)) {
      for (const auto& each : sent->memberships)
        if (!each.members.has(what.to))
          end = batch_number{each.at.value + 1};
    } else if (const auto* start = std::get_if<rebase>(&what.body)) {
      const auto& last = start->members;
      if (!last.members.votes(what.to))
        end = batch_number{last.at.value + (last.members.has(what.to) ? 0 : 1)};
    }
    return end;
  }

  batch_number past_end_{}; ///< No removal below this batch leads to the deletion of this replica.
  std::optional<removal_wait> wait_;
};

} // namespace lance::cluster
