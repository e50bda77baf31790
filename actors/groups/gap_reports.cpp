#include "actors/groups/gap_reports.hpp"

#include <algorithm>
#include <set>

namespace lance::actors {

wire::group_gap shown_gap(const cluster::gap& one, const topic_directory& topics) {
  return {.topic = topics.name_of(one.at.topic),
          .partition = one.at.partition,
          .first_record = one.range.first,
          .end_record = one.range.end,
          .records = one.records,
          .cause = one.cause,
          .by = one.by,
          .since_ms = one.since_ms,
          .time_ms = one.time_ms,
          .perhaps_read = one.certainty != wire::gap_certainty::unread,
          .likely_read = one.certainty == wire::gap_certainty::likely_read,
          .merged = one.is_merged()};
}

namespace {

// A leader that has restarted cannot tell what it has sent. But a group that has lost its offsets
// has no reason to begin where it ended, so a gap from there on is likely real.
bool begins_at_lost_offset(const cluster::gap& one, std::span<const cluster::stored_event> events) {
  const auto is_beginning = [&](const cluster::event_offset& each) {
    return each.former.at == one.at && each.former.record == record_number{one.range.first};
  };
  return one.cause == wire::gap_cause::latest &&
         std::ranges::any_of(events, [&](const cluster::stored_event& each) {
           return each.resumed && each.kind != wire::group_event_kind::unused &&
                  std::ranges::any_of(each.offsets, is_beginning);
         });
}

} // namespace

gap_summary summary_of(const cluster::gap_book& book, std::span<const cluster::stored_event> events,
                       const wire::group_description& group, const topic_directory& topics,
                       std::uint64_t now_ms) {
  gap_summary sum{.missed_records = book.records()};
  if (sum.missed_records == 0)
    return sum;
  // A group keeps the offsets of topics to which its members no longer subscribe.
  std::set<std::string> read;
  for (const auto& each : group.partitions)
    if (!each.target.empty())
      read.insert(each.topic);
  std::set<std::string> hit;
  for (const auto* each : book.gaps()) {
    const auto topic = topics.name_of(each->at.topic);
    if (!(each->is_alarming() || begins_at_lost_offset(*each, events)) || topic.empty() ||
        (!read.empty() && !read.contains(topic)))
      continue;
    sum.newest_ms = std::max(sum.newest_ms, each->time_ms);
    if (each->time_ms + gap_warning_ms < now_ms)
      break;
    if (sum.ranges++ == 0)
      sum.newest = shown_gap(*each, topics);
    sum.records += each->records;
    sum.unread_records += each->certainty == wire::gap_certainty::unread ? each->records : 0;
    sum.since_ms = sum.ranges == 1 ? each->since_ms : std::min(sum.since_ms, each->since_ms);
    hit.insert(topic);
  }
  sum.topics.assign(hit.begin(), hit.end());
  return sum;
}

} // namespace lance::actors
