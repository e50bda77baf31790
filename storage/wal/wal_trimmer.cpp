#include "storage/wal/wal_trimmer.hpp"

#include <algorithm>

namespace lance::storage {

wal_hold wal_trimmer::hold(wal_member& member, std::uint64_t position, std::uint64_t now_ns) {
  if (open_++ == 0) {
    paced_position_ = position;
    paced_ns_ = now_ns;
  }
  holds_.push({&member, position, now_ns, false});
  return wal_hold{first_ + holds_.size() - 1};
}

void wal_trimmer::release(wal_hold which) {
  entry(which) = {.released = true};
  --open_;
  for (; !holds_.empty() && holds_.front().released; ++first_)
    holds_.drop(1);
  next_ = std::max(next_, first_);
}

std::optional<std::uint64_t> wal_trimmer::oldest() const noexcept {
  return holds_.empty() ? std::nullopt : std::optional{holds_.front().position};
}

// Few logs take longer steps, which saves flushes, in memory that is kept for consumers anyway.
// With very many logs the steps become shorter, so that one round of them fits into the ring.
std::uint64_t wal_trimmer::bytes_of_step() const noexcept {
  const auto usual = options_.wal_step_bytes;
  return std::min(std::clamp(options_.wal_cache_bytes / open_, usual, 3 * usual),
                  span_bytes_ * 7 / 8 / open_);
}

// Among many busy logs a long group is a matter of chance. Its flush would cut a step short, and
// flushes cost such a shard more than bytes do.
std::uint64_t wal_trimmer::direct_group_bytes() const noexcept {
  constexpr std::size_t holds_per_length = 24;
  return options_.wal_group_bytes * std::clamp<std::size_t>(open_ / holds_per_length, 1, 4);
}

void wal_trimmer::urge_due(std::uint64_t end, std::uint64_t now_ns, bool all) {
  while (next_ < first_ + holds_.size()) {
    const auto next = holds_[next_ - first_];
    if (next.member == nullptr) {
      ++next_;
      continue;
    }
    const auto step_bytes = bytes_of_step();
    const auto step_ns = options_.wal_age_ns / open_;
    if (!all && end < paced_position_ + step_bytes && now_ns < paced_ns_ + step_ns &&
        end <= next.position + span_bytes_ && now_ns < next.since_ns + options_.wal_age_ns)
      return;
    paced_position_ = std::min(end, paced_position_ + step_bytes);
    paced_ns_ = std::min(now_ns, paced_ns_ + step_ns);
    ++next_;
    next.member->urged(); // The member may release holds.
  }
}

bool wal_trimmer::take_turn(wal_member& member) {
  if (turns_ < options_.wal_turns && waiting_.empty()) {
    ++turns_;
    return true;
  }
  waiting_.push(&member);
  return false;
}

void wal_trimmer::grant_turns() {
  while (turns_ < options_.wal_turns && !waiting_.empty())
    if (auto* member = waiting_.pop(); member != nullptr) {
      ++turns_;
      member->got_turn();
    }
}

void wal_trimmer::forget(const wal_member& member) noexcept {
  strike(waiting_, member);
}

void strike(ring<wal_member*>& row, const wal_member& member) noexcept {
  for (std::size_t i = 0; i < row.size(); ++i)
    if (row[i] == &member)
      row[i] = nullptr;
}

} // namespace lance::storage
