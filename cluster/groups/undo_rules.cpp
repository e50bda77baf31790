#include "cluster/groups/undo_rules.hpp"

namespace lance::cluster {

namespace {

bool is_in_effect_exactly(const stored_event& event, const group_table::group_state& group) {
  if (event.kind == wire::group_event_kind::deleted) // Only offsets of a topic were deleted.
    return !event.topic.empty() && !event.offsets.empty() &&
           std::ranges::none_of(event.offsets, [&](const event_offset& each) {
             return group.offsets.contains(each.former.at);
           });
  return event.kind == wire::group_event_kind::reset && !event.undoes &&
         any_moved_partition(event, group, [](auto, auto, auto) { return true; }) &&
         !any_moved_partition(event, group,
                              [](auto, auto after, auto now) { return now != after; });
}

// Returns whether the entry sets only offsets that the event has replaced, to their former values.
bool restores_former(const stored_event& last, const offsets_reset& entry) {
  const auto restored = std::ranges::count_if(last.offsets, [&](const event_offset& each) {
    const auto now =
        std::ranges::lower_bound(entry.offsets, each.former.at, {}, &partition_offset::at);
    return each.existed && now != entry.offsets.end() && now->at == each.former.at &&
           is_same_position(each.former, *now);
  });
  return restored == std::ssize(entry.offsets);
}

// Returns whether the reset stays in effect on a partition that the entry omits. An undo omits only
// those that the group has read again. A full entry may be followed by the rest.
bool leaves_moved(const stored_event& last, const group_table::group_state& group,
                  const offsets_reset& entry) {
  if (last.kind != group_event_kind::reset || entry.offsets.size() == commit_offsets_max)
    return false;
  return std::ranges::any_of(last.offsets, [&](const event_offset& each) {
    const auto& former = each.former;
    const auto now = group.record_at(former.at);
    if (!each.existed || !former.record || !now || former.record->value == each.end ||
        std::ranges::binary_search(entry.offsets, former.at, {}, &partition_offset::at))
      return false;
    return each.end < former.record->value ? *now < former.record->value
                                           : *now != former.record->value;
  });
}

} // namespace

bool is_same_position(const partition_offset& a, const partition_offset& b) noexcept {
  return a.record && b.record ? a.record == b.record : a.offset == b.offset;
}

bool is_undo_of(const stored_event& target, const group_table::group_state& group,
                const offsets_reset& entry) {
  return restores_former(target, entry) && !leaves_moved(target, group, entry);
}

bool was_undone(const stored_event& event, std::span<const stored_event> all) {
  return std::ranges::any_of(all, [&](const stored_event& later) {
    if (later.number <= event.number || !later.undoes || later.offsets.empty())
      return false;
    const auto& restored = later.offsets.front();
    return std::ranges::any_of(event.offsets, [&](const event_offset& each) {
      return each.former.at == restored.former.at &&
             (!each.former.record || each.former.record->value == restored.end);
    });
  });
}

// After an undo, the next one reverts an earlier event, but only one that is still in effect
// exactly: a command that is pasted twice must not rewind the group by weeks.
const stored_event* undo_target(const group_table& table, const std::string& group) {
  const auto* last = table.events().last_with_offsets(group);
  if (last == nullptr || !last->undoes)
    return last;
  const auto* state = table.find(group);
  const auto events = table.events().of(group);
  const auto earlier = std::find_if(events.rbegin(), events.rend(), [&](const stored_event& each) {
    return state != nullptr && is_in_effect_exactly(each, *state) && !was_undone(each, events);
  });
  return earlier == events.rend() ? nullptr : &*earlier;
}

} // namespace lance::cluster
