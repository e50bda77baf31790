#include "storage/segments/time_summary.hpp"

#include <algorithm>

namespace lance::storage {

void greatest_times::add(const index_entry& entry, const moment& now) noexcept {
  if (entry.control)
    return;
  if (entry.record_time_s > 0) {
    record_time_s_ = std::max(record_time_s_, entry.record_time_s);
    return;
  }
  auto& last = entry.record_batch ? untimed_ : plain_;
  if (!last || told_ns(*last, now) <= told_ns(entry.appended(), now))
    last = entry.appended();
}

void greatest_times::continue_with(const greatest_times& later) noexcept {
  record_time_s_ = std::max(record_time_s_, later.record_time_s_);
  if (later.plain_)
    plain_ = later.plain_;
  if (later.untimed_)
    untimed_ = later.untimed_;
}

bool greatest_times::reach(std::uint64_t time_ms, const moment& now) const noexcept {
  const auto appended_since = [&](const std::optional<moment>& last) {
    return last && told_ns(*last, now) / ms_in_ns >= time_ms;
  };
  return (record_time_s_ > 0 && std::uint64_t{record_time_s_} * 1000 >= time_ms) ||
         appended_since(plain_) || appended_since(untimed_);
}

std::optional<std::uint64_t> greatest_times::newest_s(const moment& now) const noexcept {
  if (record_time_s_ == 0 && !plain_ && !untimed_)
    return std::nullopt;
  const auto plain_ms = plain_ ? told_ns(*plain_, now) / ms_in_ns : 0;
  return std::max<std::uint64_t>(record_time_s_, (plain_ms + 999) / 1000);
}

void time_summary::extend(const index_view& index, std::size_t end, const moment& now) {
  for (; covered_ < end; ++covered_) {
    const auto entry = index.entry(covered_);
    if (index.failed())
      return;
    if (covered_ % block_entries == 0)
      blocks_.emplace_back();
    blocks_.back().add(entry, now);
    whole_.add(entry, now);
  }
}

} // namespace lance::storage
