#include "cluster/mirror/direct_writes.hpp"

#include <algorithm>

#include "runtime/check.hpp"
#include "runtime/types.hpp"

namespace lance::cluster::mirror {

void direct_write_finder::add_forwarded(std::int64_t from, std::int64_t end) {
  // Ranges accumulate only between direct writes, while the copy is paused.
  constexpr std::size_t ranges_max = 1024;
  if (forwarded_.size() == ranges_max)
    forwarded_.erase(forwarded_.begin());
  auto& known = forwarded_[from];
  known = std::max(known, end);
  pass_forwarded();
}

void direct_write_finder::add_unknown(std::int64_t records, std::uint64_t now_ns) noexcept {
  constexpr std::uint64_t election_ns = 10 * s_in_ns; // The new leader shows the batch by then.
  constexpr std::int64_t records_max = std::int64_t{1} << 40U;
  excused_ = std::min(records_max, std::clamp<std::int64_t>(records, 0, records_max) +
                                       (now_ns < excused_until_ns_ ? excused_ : 0));
  excused_until_ns_ = now_ns + election_ns;
}

void direct_write_finder::add_source_end(std::int64_t end, std::uint64_t now_ns) {
  constexpr std::size_t ends_max = 64;
  if (found_.checked_end < 0)
    found_.checked_end = end;
  pass_forwarded();
  if (end > (unchecked_.empty() ? found_.checked_end : unchecked_.back().end) &&
      unchecked_.size() < ends_max)
    unchecked_.push_back({end, now_ns});
}

void direct_write_finder::settle(std::uint64_t settled_ns) {
  for (const auto& each : unchecked_)
    while (each.seen_ns <= settled_ns && found_.checked_end < each.end) {
      const auto end =
          forwarded_.empty() ? each.end : std::min(each.end, forwarded_.begin()->first);
      const auto unexplained = end - found_.checked_end;
      LANCE_CHECK(unexplained > 0);
      found_.checked_end = end;
      if (each.seen_ns < excused_until_ns_ && unexplained <= excused_) {
        excused_ -= unexplained;
      } else {
        found_.direct_end = end;
        direct_ns_ = each.seen_ns;
      }
      pass_forwarded();
    }
  std::erase_if(unchecked_,
                [this](const seen_end& each) { return each.end <= found_.checked_end; });
}

void direct_write_finder::pass_forwarded() {
  while (!forwarded_.empty() && forwarded_.begin()->first <= found_.checked_end) {
    found_.checked_end = std::max(found_.checked_end, forwarded_.begin()->second);
    forwarded_.erase(forwarded_.begin());
  }
}

} // namespace lance::cluster::mirror
