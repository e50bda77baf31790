#include "actors/shard/leader_handover.hpp"

#include <algorithm>
#include <utility>

namespace lance::actors {

void leader_handover::producers_held() noexcept {
  if (stage_ == stage::holding_producers)
    stage_ = stage::ready;
}

leader_handover::action leader_handover::next(std::uint64_t now_ns,
                                              bool raft_transfers) const noexcept {
  if (now_ns >= deadline_ns_ || (stage_ == stage::transferring && !raft_transfers))
    return action::resume_producers;
  return stage_ == stage::ready ? action::transfer : action::wait;
}

std::optional<node_id> most_complete(const std::vector<candidate>& among,
                                     const std::set<node_id>& except) {
  const candidate* best = nullptr;
  for (const auto& each : among)
    if (!except.contains(each.node) && (best == nullptr || each.durable_end > best->durable_end))
      best = &each;
  return best == nullptr ? std::nullopt : std::optional{best->node};
}

void blocked_leader::unblocked() noexcept {
  since_ns_ = 0;
  offered_.clear();
  without_tail_ = false;
}

blocked_leader::decision blocked_leader::next(std::uint64_t now_ns, std::uint64_t election_ns,
                                              const std::vector<candidate>& others,
                                              std::optional<batch_number> own_end) {
  using action = decision::action;
  if (since_ns_ == 0)
    since_ns_ = now_ns;
  const auto blocked_ns = now_ns - since_ns_;
  if (blocked_ns < election_ns)
    return {};
  const bool without_tail = blocked_ns >= 3 * election_ns;
  if (without_tail && !std::exchange(without_tail_, true))
    offered_.clear();
  const bool others_write = own_end && std::ranges::any_of(others, [&](const auto& each) {
                              return each.durable_end > *own_end;
                            });
  if (without_tail && others_write)
    return {action::step_down};
  const auto to = most_complete(others, offered_);
  if (!to)
    return {};
  return {action::transfer, *to,
          without_tail ? cluster::successor_needs::what_is_durable
                       : cluster::successor_needs::everything};
}

} // namespace lance::actors
