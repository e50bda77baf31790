// A place in a log by all its numbers, and what is missing between two of them. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

#include "runtime/types.hpp"
#include "storage/format/segment_facts.hpp"

namespace lance::storage {

/// Between two batches: the numbers of the one behind.
struct log_place {
  batch_number number{1};
  byte_offset offset;
  record_number record;
  static constexpr void layout(auto& self, auto& io) {
    io.all(self.number, self.offset, self.record);
  }
  friend bool operator==(const log_place&, const log_place&) = default;
};

[[nodiscard]] inline log_place begin_place(const segment_facts& facts) noexcept {
  return {facts.id.first, facts.first_offset, facts.first_record};
}
[[nodiscard]] inline log_place end_place(const segment_facts& facts) noexcept {
  return {facts.end_number(), facts.end_offset, facts.end_record};
}

/// Batches that a log had, and that neither retention nor a truncation has removed: another program
/// deleted their files. Readers pass over them as over what retention has removed.
struct log_gap {
  log_place from;
  log_place to;
  /// What is known to be missing. Fewer than the numbers between `from` and `to` where the log
  /// continues at a safe distance.
  std::uint64_t records = 0;

  friend bool operator==(const log_gap&, const log_gap&) = default;
};

/// How far a log skips its numbers where it may have had more than is known of its end: more than
/// it gets within some seconds.
inline constexpr log_place safe_distance{batch_number{std::uint64_t{1} << 32U},
                                         byte_offset{std::uint64_t{1} << 40U},
                                         record_number{std::uint64_t{1} << 36U}};
[[nodiscard]] inline log_place safely_behind(const log_place& end) noexcept {
  return {batch_number{end.number.value + safe_distance.number.value},
          byte_offset{end.offset.value + safe_distance.offset.value},
          record_number{end.record.value + safe_distance.record.value}};
}

[[nodiscard]] inline log_gap gap_between(const log_place& from, const log_place& to) noexcept {
  const auto numbers = to.record.value - std::min(from.record, to.record).value;
  return {from, to, numbers % safe_distance.record.value};
}

} // namespace lance::storage
