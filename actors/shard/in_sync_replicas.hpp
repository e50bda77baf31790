// Decides which replicas of a log are in sync, as its leader shows them to Kafka's clients. Scripts
// for rolling restarts stop the next node when all replicas are in sync, so a follower joins only
// with proof: it votes, has answered since its node connected, and has what was committed.
//
// Acknowledgements do not depend on this list: they need a majority of all voters.
//
// The class is plain and has one owner. Times are steady.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "cluster/raft/replicator.hpp"
#include "runtime/types.hpp"

namespace lance::actors {

class in_sync_replicas {
 public:
  /// A follower that is slow or silent for this long is out of sync. Shorter delays are usual
  /// under load, and would make alerts flap.
  static constexpr std::uint64_t lag_max_ns = 10 * s_in_ns;

  /// The leader passes this state of its Raft group to update().
  struct group_facts {
    node_id self;
    term in_term;
    batch_number committed_end;
    std::span<const cluster::follower_view> followers;
    /// These followers can be in sync: the voters, and replicas that are meant to have no vote.
    std::span<const node_id> eligible;
    /// The connected nodes, each with the time at which it connected.
    const std::map<node_id, std::uint64_t>& linked_ns;
    std::uint64_t opened_ns = 0; ///< The leader opened its replica at this time.
    bool idle = false;           ///< Followers of an idle group are silent between rare heartbeats.
  };

  /// Looks at the followers again. Returns whether the term or list() has changed.
  bool update(const group_facts& group, std::uint64_t now_ns);
  /// Returns the leader and the followers that are in sync.
  [[nodiscard]] std::vector<node_id> list() const;
  /// Returns whether a follower is likely to join within moments, because the term or its
  /// connection has just begun.
  [[nodiscard]] bool expects_more() const noexcept { return expects_more_; }

 private:
  struct member {
    node_id node;
    std::uint64_t joined_ns = 0;
    std::uint64_t behind_since_ns = 0; ///< The time is 0 while the follower keeps up.
  };

  [[nodiscard]] bool keeps_up(const cluster::follower_view& follower, const group_facts& group,
                              std::uint64_t linked_ns, std::uint64_t now_ns) const;

  node_id leader_;
  term term_;
  std::uint64_t term_began_ns_ = 0;
  /// Under load a follower never has the newest batch. It keeps up if it has what was committed at
  /// the previous look, unless that is long ago.
  batch_number required_end_;
  std::uint64_t looked_ns_ = 0;
  std::vector<member> followers_;
  bool expects_more_ = false;
};

} // namespace lance::actors
