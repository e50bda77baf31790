#include "actors/history/change_list.hpp"

#include <algorithm>

#include "actors/clients/change_authors.hpp"
#include "actors/history/timeline.hpp"

namespace lance::actors::history {

bool change_list::add(const change& next) {
  // All nodes notice a change of the cluster's tables, each at a time of its own clock.
  constexpr auto skew_us = clock_skew_max_ms * 1000;
  const auto behind = [this](std::uint64_t time_us) {
    return std::ranges::upper_bound(changes_, time_us, {}, &change::time_us);
  };
  const auto from = behind(next.time_us - std::min(next.time_us, skew_us));
  const auto to = std::max(from, behind(next.time_us + skew_us));
  const auto distance = [&](const change& known) {
    return std::max(known.time_us, next.time_us) - std::min(known.time_us, next.time_us);
  };
  auto same = to;
  for (auto at = from; at != to; ++at)
    if ((at->node == next.node ? at->time_us == next.time_us : at->text == next.text) &&
        (same == to || distance(*at) < distance(*same)))
      same = at;
  if (same != to) {
    const auto before = same->bytes();
    add_author(same->by, next.by);
    bytes_[static_cast<std::size_t>(same->kind)] += same->bytes() - before;
    return same->bytes() > before;
  }
  changes_.insert(behind(next.time_us), next);
  auto& used = bytes_[static_cast<std::size_t>(next.kind)];
  used += next.bytes();
  while (used > kind_bytes_max)
    erase(std::ranges::find(changes_, next.kind, &change::kind));
  return true;
}

void change_list::age(std::uint64_t now_ms) {
  while (!changes_.empty() && changes_.back().time_us / 1000 > now_ms + clock_skew_max_ms)
    erase(std::prev(changes_.end()));
  while (!changes_.empty() && changes_.front().time_us / 1000 + day_ms < now_ms)
    erase(changes_.begin());
}

void change_list::erase(const std::deque<change>::iterator& which) {
  bytes_[static_cast<std::size_t>(which->kind)] -= which->bytes();
  changes_.erase(which);
}

} // namespace lance::actors::history
