// A gap is a range of records that existed, and that a consumer group has passed over. The types
// here are what operators get; cluster/groups/gap_book.hpp decides what is a gap. Pure; any thread.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "wire/layout.hpp"

namespace lance::wire {

/// Entries store the numbers of both enumerations.
enum class gap_cause : std::uint8_t { several, retention, delete_records, reset, latest, lost_log };
[[nodiscard]] constexpr std::array<std::string_view, 6> words_of(gap_cause) noexcept {
  return {"several", "retention", "delete_records", "reset", "latest", "lost_log"};
}

enum class gap_certainty : std::uint8_t {
  unread,       ///< The group has had no member since the records were written.
  perhaps_read, ///< A member may have fetched the records behind the group's last commit.
  /// The group was not seen behind the start of the log, but a change of the partition's leader or
  /// of the members has destroyed the proof that it read the records.
  likely_read,
};

/// A description lists at most so many gaps.
inline constexpr std::size_t shown_gaps_max = 100;

struct group_gap {
  std::string topic{};
  std::uint32_t partition = 0;
  std::uint64_t first_record = 0;
  std::uint64_t end_record = 0; ///< The range ends in front of this record.
  std::uint64_t records = 0;    ///< A merged range also has records that were read.
  gap_cause cause = gap_cause::several;
  std::string by{};           ///< The named identity has reset the offset.
  std::uint64_t since_ms = 0; ///< The first of the records was found missing at this wall time.
  std::uint64_t time_ms = 0;  ///< The last one was found missing at this wall time.
  bool perhaps_read = false;
  bool likely_read = false;
  bool merged = false;
  bool topic_deleted = false; ///< The cause is `delete_records` then, which released readers know.
  static void layout(auto& self, auto& io) {
    io("topic", self.topic);
    io("partition", self.partition);
    io("first_record", self.first_record);
    io("end_record", self.end_record);
    io("records", self.records);
    io("cause", self.cause);
    io("by", self.by);
    io("since_ms", self.since_ms);
    io("time_ms", self.time_ms);
    io("perhaps_read", self.perhaps_read);
    io("likely_read", self.likely_read);
    io("merged", self.merged);
    io("topic_deleted", self.topic_deleted, {.sparse = true});
  }
  friend bool operator==(const group_gap&, const group_gap&) = default;
};

/// Returns a clause such as `deleted by retention, perhaps read`.
[[nodiscard]] std::string text_of(const group_gap& gap);

} // namespace lance::wire
