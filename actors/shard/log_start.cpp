#include "actors/shard/log_start.hpp"

#include <array>
#include <utility>

#include "runtime/check.hpp"

namespace lance::actors {

std::string_view name_of(start_reason reason) noexcept {
  static constexpr std::array names{"retention",      "snapshot",      "delete_records",
                                    "end_of_tiering", "mirror_source", "lost_log"};
  return names[static_cast<std::size_t>(reason)];
}

// The other reasons must first pass through the log, so that all replicas agree on them.
void log_start::propose(batch_number start, start_reason reason, batch_number end) {
  LANCE_CHECK(reason == start_reason::retention || reason == start_reason::snapshot ||
              reason == start_reason::delete_records);
  LANCE_CHECK(start <= end, start.value, end.value);
  if (start >= proposed())
    segments_reason_ = reason;
  if (reason == start_reason::retention)
    by_retention_ = start;
  else
    irrevocable_ = std::max(irrevocable_, start);
}

bool log_start::commit(batch_number start) noexcept {
  return std::exchange(committed_, std::max(committed_, start)) < start;
}

void log_start::begin_deletion(record_number before, start_reason reason,
                               record_number high_watermark) {
  if (reason != start_reason::mirror_source) { // Ingestion orders the deletions of a mirror.
    LANCE_CHECK(reason == start_reason::delete_records || reason == start_reason::end_of_tiering);
    LANCE_CHECK(before <= high_watermark, before.value, high_watermark.value);
    LANCE_CHECK(!is_deleting(), deleting_.value, deleted_.value);
  }
  deleting_ = before;
  deletion_reason_ = reason;
}

// The offset falls when a follower reopens its files, until it knows their commit again.
std::optional<start_reason> log_start::observe(record_number offset,
                                               record_number deleted) noexcept {
  LANCE_CHECK(deleted <= offset, deleted.value, offset.value);
  deleted_ = deleted;
  const auto previous = std::exchange(offset_, offset);
  if (offset <= previous)
    return std::nullopt;
  if (previous < deleting_ && deleting_ <= deleted)
    return deletion_reason_;
  if (segments_reason_ == start_reason::lost_log) // It explains only the first offset.
    return std::exchange(segments_reason_, std::nullopt);
  return offset > deleted ? segments_reason_ : std::nullopt;
}

} // namespace lance::actors
