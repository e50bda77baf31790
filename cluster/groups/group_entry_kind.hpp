// The first byte of each entry that consumer groups write to `__groups`. group.hpp has the entries,
// and cluster/entries.md their layouts.
#pragma once

#include <cstdint>

namespace lance::cluster {

enum class group_entry_kind : std::uint8_t {
  changed = 0x40,
  kept = 0x41,
  removed = 0x42,
  offsets_committed = 0x43,
  offsets_kept = 0x44,
  topic_forgotten = 0x45,
  next_member = 0x46,
  // Of format level 2: as 43 and 44, and more of each offset.
  positions_committed = 0x47,
  positions_kept = 0x48,
  // Of format level 3:
  classic_changed = 0x49,
  classic_kept = 0x4a,
  positions_removed = 0x4b,
  // Of format level 4:
  committer_changed = 0x4c,
  wide_changed = 0x4d,
  wide_kept = 0x4e,
  positions_restored = 0x4f,
  offsets_pending = 0x63,
  offsets_settled = 0x64,
  // Of format level 5:
  offsets_placed = 0x65,
  groups_idle = 0x66,
  groups_expired = 0x67,
  gaps_checked = 0x68,
  offsets_reset = 0x69,
  gaps_kept = 0x6a,
  offsets_copied = 0x6b,
  origin_kept = 0x6c,
  // Of format level 6:
  resets_tracked = 0x6d,
  reset_marks_kept = 0x6e,
  offsets_merged = 0x6f,
  configured = 0x70,
  groups_discarded = 0x71,
  topic_discarded = 0x72,
  event_noted = 0x73,
  events_kept = 0x74,
  starts_noted = 0x75,
  habits_noted = 0x76,
};

/// Returns whether entries of this kind belong to consumer groups. Transactions share their logs.
[[nodiscard]] constexpr bool is_group_entry(std::uint8_t number) noexcept {
  const auto kind = static_cast<group_entry_kind>(number);
  return (kind >= group_entry_kind::changed && kind <= group_entry_kind::positions_restored) ||
         (kind >= group_entry_kind::offsets_pending && kind <= group_entry_kind::habits_noted);
}

} // namespace lance::cluster
