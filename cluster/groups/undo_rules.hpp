// These functions decide which event `lnc group reset --undo` reverts, and which events an undo has
// reverted. Pure; any thread.
#pragma once

#include <algorithm>
#include <span>
#include <string>

#include "cluster/groups/group_table.hpp"

namespace lance::cluster {

/// `holds` gets the record numbers from before the reset, from after it, and of now.
[[nodiscard]] bool any_moved_partition(const stored_event& reset,
                                       const group_table::group_state& group, const auto& holds) {
  return std::ranges::any_of(reset.offsets, [&](const event_offset& each) {
    const auto& former = each.former.record;
    const auto now = group.record_at(each.former.at);
    return former && now && former->value != each.end && holds(former->value, each.end, *now);
  });
}

[[nodiscard]] bool is_same_position(const partition_offset& a, const partition_offset& b) noexcept;

/// `group` is the state from before the entry.
[[nodiscard]] bool is_undo_of(const stored_event& target, const group_table::group_state& group,
                              const offsets_reset& entry);

/// `all` has the events of the event's group.
[[nodiscard]] bool was_undone(const stored_event& event, std::span<const stored_event> all);

/// Returns the event that the next undo reverts, or null. It is valid until the table changes.
[[nodiscard]] const stored_event* undo_target(const group_table& table, const std::string& group);

} // namespace lance::cluster
