#include "storage/log/segment_end.hpp"

#include <algorithm>

#include "storage/log/log.hpp"

namespace lance::storage {

namespace {

// Retention must not delete early, and believes the clock that shows the lesser age. An upload must
// not be late, so the greater age counts here. A batch ahead of both clocks is due at once.
std::uint64_t greatest_age_ns(const moment& then, const moment& now) noexcept {
  if (then.wall_ns > now.wall_ns && then.elapsed_ns > now.elapsed_ns)
    return ~std::uint64_t{0};
  return std::max(now.wall_ns - std::min(then.wall_ns, now.wall_ns),
                  now.elapsed_ns - std::min(then.elapsed_ns, now.elapsed_ns));
}

// Each log ends its segments up to a sixteenth early, so that the partitions of a topic, which get
// their first records together, do not fall due together.
std::uint64_t spread_segment_ns(log_id log, std::uint64_t segment_ns) noexcept {
  const std::uint32_t share_of_1024 = (log.value * 0x9e37'79b1U) >> 22U;
  return segment_ns - segment_ns / 16 / 1024 * share_of_1024;
}

} // namespace

segment_end_step plan_segment_end(log& files, const wire::remote_settings& remote,
                                  batch_number appended_end, bool unshared) {
  using enum segment_end_step::kind;
  if (!remote.uploads || files.segment_count() == 0)
    return {};
  const auto last = files.segment_at(files.segment_count() - 1);
  const auto deletions = files.producers().deleted().last();
  const bool deletes = !deletions.empty() && deletions.front().at >= last.id.first;
  // An idle log would alternate between ends and markers for ever if other control batches counted.
  if (last.end_offset == last.first_offset && !deletes)
    return {};
  if (!files.has_active())
    return {unshared || appended_end > last.end_number() ? none : append_marker};

  const auto now = files.now();
  const auto limit_ns = spread_segment_ns(files.id(), remote.segment_ns);
  auto age = greatest_age_ns(last.first_moment(), now);
  // The marker that begins the segment may be much older than the first record. The log knows only
  // its last deletions, so a segment with one counts from its first batch.
  if (age >= limit_ns && !deletes) {
    const auto first = files.find_in_segments(last.first_offset);
    if (is_loading(first))
      return {wait, load_retry_ns};
    if (first)
      age = greatest_age_ns(first->entry.appended(), now);
  }
  return age >= limit_ns ? segment_end_step{end_segment} : segment_end_step{wait, limit_ns - age};
}

} // namespace lance::storage
