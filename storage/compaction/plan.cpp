#include "storage/compaction/plan.hpp"

#include <algorithm>

namespace lance::storage {

namespace {

// A segment of control batches alone is no reason for a pass, or an idle log would never rest.
bool has_dirty_records(const aging_segment& each) noexcept {
  return each.facts.end_record > each.facts.first_record;
}

std::uint64_t age_of_first_batch(const aging_segment& each, const moment& now) noexcept {
  return age_or_seen(each.facts.first_moment(), each.seen.first_ns, now);
}

std::uint64_t age_of_last_batch(const aging_segment& each, const moment& now) noexcept {
  return age_or_seen(each.facts.last_moment(), each.seen.last_ns, now);
}

// The restore of a lost log converts segments of any age to dirty compacted files. Returns how long
// the youngest one still has to wait. A file is at least as old as the segments after it.
std::uint64_t remaining_lag_ns(const compacted_list& list, std::span<const aging_segment> segments,
                               std::uint64_t min_lag_ns, const moment& now) noexcept {
  if (list.files.empty() ||
      list.files.back().covers.end_record <= std::max(list.clean_end, list.mapped_end))
    return 0;
  const auto age = std::max(age_ns(list.files.back().covers.last_moment(), now).value_or(0),
                            segments.empty() ? 0 : age_of_first_batch(segments.front(), now));
  return min_lag_ns - std::min(age, min_lag_ns);
}

} // namespace

compaction_ages compaction_ages_of(std::span<const aging_segment> segments, bool last_is_active,
                                   const wire::compaction_settings& settings,
                                   const moment& now) noexcept {
  compaction_ages ages;
  if (segments.empty())
    return ages;
  const auto reached = [&ages](std::uint64_t age, std::uint64_t bound) {
    if (age < bound && bound < wire::compaction_ns_max)
      ages.changes_in_ns = std::min(bound - age, ages.changes_in_ns.value_or(bound));
    return age >= bound;
  };
  ages.old_end = segments.front().facts.id.first;
  for (const auto& each : segments.first(segments.size() - (last_is_active ? 1 : 0))) {
    if (!reached(age_of_last_batch(each, now), settings.min_lag_ns))
      break;
    ages.old_end = each.facts.end_number();
  }
  if (const auto oldest = std::ranges::find_if(segments, has_dirty_records);
      oldest != segments.end())
    ages.overdue = reached(age_of_first_batch(*oldest, now), settings.max_lag_ns);
  if (last_is_active && has_dirty_records(segments.back()))
    ages.end_active = reached(age_of_first_batch(segments.back(), now),
                              std::min(settings.segment_ns, settings.max_lag_ns));
  return ages;
}

compaction_plan plan_compaction(const compacted_list& list, std::span<const aging_segment> segments,
                                std::size_t closed, const compaction_bounds& bounds,
                                const wire::compaction_settings& settings,
                                const moment& now) noexcept {
  using enum wire::compaction_state;
  compaction_plan plan{.limit = list.border.number};
  bool expired = false;
  for (const auto& each : list.files) {
    plan.dirty_bytes += each.covers.end_record > list.clean_end ? each.stored.file_bytes : 0;
    expired = expired || each.has_expired(std::min(bounds.horizon, list.clean_end),
                                          bounds.deleted_before, list.border.record);
  }
  std::uint64_t cleanable = 0;
  for (std::size_t at = 0; at < segments.size(); ++at) {
    const auto& facts = segments[at].facts;
    const auto dirty = has_dirty_records(segments[at]) ? facts.file_bytes : 0;
    plan.dirty_bytes += dirty;
    if (at < closed && facts.end_number() <= bounds.limit) {
      cleanable += dirty;
    } else if (dirty > 0 && plan.state == clean) {
      const bool young = age_of_last_batch(segments[at], now) < settings.min_lag_ns;
      plan.state = at >= closed ? open_segment : young ? min_lag : replica;
    }
  }

  // Each pass maps the keys of all dirty files, whatever its limit is.
  if (const auto wait_ns = remaining_lag_ns(list, segments, settings.min_lag_ns, now);
      wait_ns > 0) {
    plan.state = min_lag;
    if (settings.min_lag_ns < wire::compaction_ns_max)
      plan.due_in_ns = wait_ns;
    return plan;
  }

  // A full key map, a crash or an error has ended the last pass early.
  const bool unfinished =
      list.clean_end < list.border.record || (cleanable > 0 && list.clean_end < list.mapped_end);
  const auto ratio = settings.min_dirty_ratio / (bounds.urgent ? 10 : 1);
  const bool dirty_enough =
      static_cast<double>(cleanable) >= ratio * static_cast<double>(cleanable + list.bytes());
  const bool overdue = compaction_ages_of(segments, false, settings, now).overdue;
  if (unfinished || (cleanable > 0 && (dirty_enough || overdue))) {
    plan.state = queued;
    plan.limit = std::max(plan.limit, bounds.limit);
  } else if (expired) {
    plan.state = queued;
  } else if (cleanable > 0 && (plan.state == clean || plan.state == open_segment)) {
    plan.state = dirty_ratio;
  }
  return plan;
}

} // namespace lance::storage
