// The part of group_table that records events, and the starts and habits of groups.
#include <algorithm>
#include <utility>

#include "cluster/groups/group_table.hpp"
#include "cluster/groups/undo_rules.hpp"

namespace lance::cluster {

namespace {

using wire::group_event_kind;

/// The entries of one reset follow each other within this time.
constexpr std::uint64_t reset_entries_apart_ms = 60'000;

// A reset of more offsets than one entry takes continues after each full entry.
bool continues_reset(const stored_event& last, const offsets_reset& entry) {
  if (last.kind != group_event_kind::reset || last.by != entry.by || !last.may_continue ||
      entry.time_ms > last.time_ms + reset_entries_apart_ms)
    return false;
  return std::ranges::none_of(last.offsets, [&](const event_offset& each) {
    return std::ranges::binary_search(entry.offsets, each.former.at, {}, &partition_offset::at);
  });
}

// Returns the parts of the listed gaps that lie in the range. A merged gap has no exact parts.
std::vector<gap> gaps_within(const gap_book& book, topic_partition at, gap_range range) {
  std::vector<gap> parts;
  for (const auto* each : range.first < range.end ? book.gaps() : std::vector<const gap*>{}) {
    const gap_range part{std::max(range.first, each->range.first),
                         std::min(range.end, each->range.end)};
    if (each->at == at && !each->is_merged() && part.first < part.end)
      parts.emplace_back(*each).range = part;
  }
  return parts;
}

// A consumer has fetched the records that the event seemed to skip.
void doubt_skipped(gap_book& book, const stored_event& event) {
  const auto pages = book.pages();
  if (pages.empty())
    return;
  gap_page changed{book.resets(), pages.front().closed};
  for (const auto& [former, end, existed] : event.offsets)
    for (auto part :
         gaps_within(book, former.at, {former.record ? former.record->value : end, end}))
      if (part.cause == gap_cause::reset) {
        changed.closed.erase(part.at, part.range);
        part.certainty = gap_certainty::likely_read;
        changed.closed.add(std::move(part));
      }
  book.restore(changed);
}

void add_replaced(stored_event& to, const group_table::group_state& group,
                  const offsets_reset& entry) {
  to.may_continue = entry.offsets.size() == commit_offsets_max;
  for (const auto& one : entry.offsets) {
    const auto known = group.offsets.find(one.at);
    const bool existed = known != group.offsets.end() && !known->second.is_negative();
    const auto from = group.record_at(one.at);
    const bool comparable = from && one.record && !one.is_negative();
    if (!to.truncated)
      to.offsets.push_back({existed ? known->second : partition_offset{one.at, byte_offset{}},
                            one.record && !one.is_negative() ? one.record->value : from.value_or(0),
                            existed});
    if (comparable) {
      // The group has read the records that an earlier reset has rewound, unless they are gaps.
      const auto* mark = group.gaps.find(one.at);
      const auto reached = std::max(*from, mark == nullptr ? 0 : mark->settled);
      to.unread += one.record->value - std::min(one.record->value, reached);
      for (const auto& part :
           gaps_within(group.gaps, one.at, {*from, std::min(reached, one.record->value)}))
        to.unread += part.range.end - part.range.first;
      to.repeated += *from - std::min(one.record->value, *from);
    } else if (existed && !is_same_position(known->second, one)) {
      to.partial = true;
    }
  }
}

// The offset of a partition without a commit is the group's start there.
std::vector<event_offset> positions_in(const group_table::group_state& group,
                                       std::optional<topic_id> topic) {
  std::vector<event_offset> found;
  for (const auto& [at, offset] : group.offsets) {
    if (offset.is_negative() || topic.value_or(at.topic) != at.topic)
      continue;
    auto& former = found.emplace_back(event_offset{offset, 0, true}).former;
    // A check has seen that a marker follows the commit. The deletion of that is no loss.
    if (const auto* mark = group.gaps.find(at); topic && mark != nullptr && former.record &&
                                                former.record->value == mark->position &&
                                                mark->settled == mark->position + 1)
      former.record = record_number{mark->settled};
  }
  for (const auto& [at, start] : group.gaps.starts())
    if (!topic)
      found.push_back({{at, byte_offset{}, record_number{start.record}}, 0, false});
  return found;
}

} // namespace

void group_table::add_event(stored_event event) {
  for (auto& each : event.offsets)
    each.former.reset_mark = 0; // Entries do not have the mark.
  events_.add(std::move(event));
}

void group_table::note_reset(const group_state& of, const offsets_reset& entry) {
  const auto* last = events_.last_with_offsets(entry.group);
  if (last != nullptr && continues_reset(*last, entry))
    return events_.change(entry.group, last->number, [&](stored_event& event) {
      add_replaced(event, of, entry);
      event.noted = false;
      for (auto& each : event.offsets)
        each.former.reset_mark = 0;
    });
  const bool changes = std::ranges::any_of(entry.offsets, [&](const partition_offset& one) {
    const auto known = of.offsets.find(one.at);
    return known == of.offsets.end() || !is_same_position(known->second, one);
  });
  // A command that is run twice must not replace the offsets that its first run has saved.
  if (!changes)
    return;
  const auto* target = undo_target(*this, entry.group);
  stored_event event{.group = entry.group,
                     .kind = group_event_kind::reset,
                     .by = entry.by,
                     .time_ms = entry.time_ms,
                     .undoes = target != nullptr && is_undo_of(*target, of, entry)};
  add_replaced(event, of, entry);
  events_.age(entry.time_ms);
  add_event(std::move(event));
}

result<> group_table::change(const groups_discarded& entry) {
  events_.age(entry.time_ms);
  result<> removed;
  for (const auto& name : entry.groups) {
    const auto* of = find(name);
    if (entry.cause == group_event_kind::expired && (of == nullptr || !of->idle_since))
      continue;
    if (of == nullptr || of->has_members()) {
      removed = fail(errc::invalid_request);
      continue;
    }
    stored_event event{.group = name,
                       .kind = entry.cause,
                       .by = entry.by,
                       .time_ms = entry.time_ms,
                       .noted = entry.cause == group_event_kind::unused,
                       .brief = of->habits.pace == group_pace::brief,
                       .offsets = positions_in(*of, std::nullopt)};
    if (!event.offsets.empty() || !events_.of(name).empty())
      add_event(std::move(event));
    (void)change(group_removed{name});
  }
  return removed;
}

result<> group_table::change(const topic_discarded& entry) {
  events_.age(entry.time_ms);
  for (const auto& [name, of] : groups_)
    if (auto offsets = positions_in(of, entry.topic); !offsets.empty() && !of.origin.is_copy())
      add_event({.group = name,
                 .kind = group_event_kind::topic_deleted,
                 .topic = entry.name,
                 .time_ms = entry.time_ms,
                 .brief = of.habits.pace == group_pace::brief,
                 .offsets = std::move(offsets)});
  return change(topic_forgotten{entry.topic});
}

result<> group_table::change(const event_noted& entry) {
  const auto& seen = entry.event;
  if (seen.number == 0) {
    add_event(seen);
    return {};
  }
  events_.change(seen.group, seen.number, [&](stored_event& event) {
    event.noted = true;
    if (event.kind == group_event_kind::reset) {
      // Only a look that has found a consumer's fetches returns the offsets of a reset.
      const auto group = groups_.find(seen.group);
      if (seen.offsets.empty() || seen.offsets.size() != event.offsets.size() ||
          group == groups_.end())
        return;
      gap_bytes_ -= group->second.gaps.memory_bytes();
      doubt_skipped(group->second.gaps, event);
      gap_bytes_ += group->second.gaps.memory_bytes();
    }
    event.by = seen.by;
    event.unread = seen.unread;
    event.partial = seen.partial;
    for (std::size_t i = 0; i < std::min(event.offsets.size(), seen.offsets.size()); ++i)
      event.offsets[i].end = seen.offsets[i].end;
  });
  return {};
}

result<> group_table::change(const events_kept& entry) {
  events_.restore(entry);
  return {};
}

result<> group_table::change(const starts_noted& entry) {
  const auto at = groups_.find(entry.group);
  if (at == groups_.end())
    return {};
  auto& of = at->second;
  gap_bytes_ -= of.gaps.memory_bytes();
  for (const auto& each : entry.starts)
    if (!of.offsets.contains(each.at))
      of.gaps.note_start(each);
  gap_bytes_ += of.gaps.memory_bytes();
  events_.change(entry.group, entry.event, [](stored_event& event) { event.resumed = true; });
  return {};
}

result<> group_table::change(const habits_noted& entry) {
  if (const auto at = groups_.find(entry.group); at != groups_.end()) {
    gap_bytes_ += entry.habits.memory_bytes() - at->second.habits.memory_bytes();
    at->second.habits = entry.habits;
  }
  return {};
}

void group_table::add_starts_and_habits(std::vector<std::vector<std::byte>>& entries,
                                        const std::string& name, const group_state& of) {
  if (!of.gaps.starts().empty()) {
    starts_noted kept{name, 0, {}};
    for (const auto& [at, start] : of.gaps.starts())
      kept.starts.push_back(start);
    entries.push_back(encode(std::move(kept)));
  }
  if (of.habits != group_habits{})
    entries.push_back(encode(habits_noted{name, of.habits}));
}

} // namespace lance::cluster
