// An event records an act that took offsets or unread records from a consumer group. The types here
// are what operators get; cluster/groups/event_table.hpp stores the events. Pure; any thread.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "wire/layout.hpp"

namespace lance::wire {

/// Entries store the numbers.
enum class group_event_kind : std::uint8_t {
  reset,
  expired,
  deleted,
  topic_deleted,
  retention_shortened,
  /// The group was removed because it had no member and no offset. Operators never get this kind.
  unused,
};
[[nodiscard]] constexpr std::array<std::string_view, 6> words_of(group_event_kind) noexcept {
  return {"reset", "expired", "deleted", "topic_deleted", "retention_shortened", "unused"};
}

/// Returns whether an event of this kind has replaced or removed offsets that can be restored.
[[nodiscard]] constexpr bool has_former_offsets(group_event_kind kind) noexcept {
  return kind <= group_event_kind::deleted;
}

struct group_event {
  group_event_kind kind = group_event_kind::reset;
  std::uint64_t time_ms = 0;
  std::string by{}; ///< Empty for an expiry, and if no node remembers the request.
  std::vector<std::string> topics{};
  std::uint64_t unread_records = 0;   ///< Records that were skipped, deleted or left waiting.
  std::uint64_t repeated_records = 0; ///< Records that the group reads again after a reset.
  bool counted = false; ///< Both counts are complete; otherwise they are lower bounds.
  bool undoes = false;  ///< The reset has restored the offsets of the previous event.
  std::string undo{};   ///< The command, if this event is the one that it undoes.
  static void layout(auto& self, auto& io) {
    io("kind", self.kind);
    io("time_ms", self.time_ms);
    io("by", self.by);
    io("topics", self.topics);
    io("unread_records", self.unread_records);
    io("repeated_records", self.repeated_records);
    io("counted", self.counted);
    io("undoes", self.undoes, {.sparse = true});
    io("undo", self.undo, {.sparse = true});
  }
  friend bool operator==(const group_event&, const group_event&) = default;
};

/// Returns a clause that follows the group's name, such as `expired with 5 unread records`.
[[nodiscard]] std::string text_of(const group_event& event);

} // namespace lance::wire
