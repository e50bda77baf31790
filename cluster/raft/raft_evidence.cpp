// How a leader knows that it has no successor. Only a response proves that, and only for the time
// at which its request left: a response may have waited in a socket while the leader was paused.
// Links and timers prove nothing.
#include <algorithm>

#include "cluster/raft/raft.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster {

using runtime::plant;
using runtime::planted;

bool raft::led_at(std::uint64_t ns) const noexcept {
  if (role_ != role::leader)
    return false;
  ns = std::max<std::uint64_t>(ns, 1); // The time 0 stands for no response.
  if (confirmed_ns_ >= ns || is_irreplaceable())
    return true;
  std::size_t count = members().votes(self_) ? 1 : 0;
  for (const auto& view : followers())
    if (view.confirmed_ns >= ns && members().votes(view.node))
      ++count;
  return count >= members().majority();
}

bool raft::follows(node_id node, term in_term) const noexcept {
  return (fit_ && role_ == role::follower && term_ == in_term && leader_ == node) ||
         planted(plant::any_term_confirmed);
}

void raft::term_confirmed(node_id node, term in_term, std::uint64_t asked_ns) noexcept {
  // A lost node may be connected again with an empty disk: it has forgotten its votes.
  if (role_ == role::leader && term_ == in_term && !std::ranges::contains(losses_.lost, node))
    replicator_.term_confirmed(node, asked_ns);
}

// A successor drops the batches that it lacks, and so does a leader that resigns because its
// batches do not arrive. Each of the two conditions bounds one of these losses. Only one batch is
// timed, and the next one from its commit on, so a late commit shows within two election timeouts.
bool raft::may_acknowledge_uncommitted() const {
  if (log_.committed_end >= log_.durable_end || is_irreplaceable())
    return true;
  if (planted(plant::link_counts_as_answer))
    return has_support();
  if (log_.committed_end < uncommitted_.end &&
      at_.now_ns - uncommitted_.since_ns >= chosen_.election_ns)
    return false;
  if (planted(plant::idle_time_counts_as_answer))
    return heard_majority();
  return led_at(at_.now_ns - std::min(at_.now_ns, chosen_.election_ns));
}

void raft::mark_uncommitted() noexcept {
  if (uncommitted_.end <= log_.committed_end)
    uncommitted_ = {log_.terms.end(), at_.now_ns};
}

} // namespace lance::cluster
