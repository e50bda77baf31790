#include "actors/peers/peer_redial.hpp"

#include <algorithm>

namespace lance::actors {

void peer_redial::want(const std::vector<node_id>& peers) {
  peers_ = peers;
  update_lines();
}

void peer_redial::want_shard_pairs(node_id peer, std::uint8_t count) {
  if (count == 0)
    shard_pairs_.erase(peer);
  else
    shard_pairs_[peer] = count;
  update_lines();
}

bool peer_redial::wants(line which) const noexcept {
  const auto found = lines_.find(which);
  return found != lines_.end() && found->second.wanted;
}

void peer_redial::update_lines() {
  for (auto& [which, what] : lines_)
    what.wanted = false;
  for (const auto peer : peers_) {
    const auto found = shard_pairs_.find(peer);
    const unsigned last = found == shard_pairs_.end() ? 0U : found->second;
    for (unsigned pair = wire::main_pair; pair <= last; ++pair)
      for (const auto lane : {wire::peer_lane::control, wire::peer_lane::bulk})
        lines_[{peer, lane, static_cast<std::uint8_t>(pair)}].wanted = true;
  }
  // What is under way ends by itself: begun a second time beside it, each would break the other.
  std::erase_if(lines_,
                [](const auto& each) { return !each.second.wanted && !each.second.under_way; });
}

std::vector<peer_redial::line> peer_redial::take_due(std::uint64_t now_ns) {
  std::vector<line> due;
  for (auto& [which, what] : lines_)
    if (!what.under_way && what.due_ns <= now_ns) {
      what.under_way = true;
      due.push_back(which);
    }
  return due;
}

std::optional<std::uint64_t> peer_redial::next_due_ns() const noexcept {
  std::optional<std::uint64_t> next;
  for (const auto& [which, what] : lines_)
    if (!what.under_way && (!next || what.due_ns < *next))
      next = what.due_ns;
  return next;
}

void peer_redial::held(line which, std::uint64_t now_ns) noexcept {
  if (const auto found = lines_.find(which); found != lines_.end())
    found->second.held_since_ns = now_ns;
}

void peer_redial::broke(line which, std::uint64_t now_ns, std::uint64_t chance) noexcept {
  const auto found = lines_.find(which);
  if (found == lines_.end())
    return;
  auto& what = found->second;
  if (!what.wanted) {
    lines_.erase(found);
    return;
  }
  if (what.held_since_ns && now_ns - *what.held_since_ns > redial_most_ns)
    what.pause_ns = redial_first_ns;
  // Half of the pause is chance: nodes that lost the same one do not all come back at once.
  const auto half = what.pause_ns / 2;
  what = {now_ns + half + chance % (half + 1), std::min(2 * what.pause_ns, redial_most_ns),
          std::nullopt, false, true};
}

} // namespace lance::actors
