// A gap_list keeps a bounded number of ranges of records that a consumer group has passed over. A
// full list merges two ranges of one partition. If each range has a partition of its own, the list
// drops the oldest one. The count of records stays exact in both cases.
//
// The class is a plain value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "cluster/groups/assignor.hpp"
#include "wire/group_gaps.hpp"

namespace lance::cluster {

using wire::gap_cause;
using wire::gap_certainty;

/// The range has the record numbers from `first` up to, and without, `end`.
struct gap_range {
  std::uint64_t first = 0;
  std::uint64_t end = 0;
  static void layout(auto& self, auto& io) { io.all(self.first, self.end); }
  friend bool operator==(const gap_range&, const gap_range&) = default;
};

/// Returns the parts of `whole` that are in none of the ascending ranges.
[[nodiscard]] std::vector<gap_range> without(gap_range whole, std::span<const gap_range> taken);

inline constexpr std::size_t gap_author_bytes_max = 255;

struct gap {
  topic_partition at{};
  gap_range range{};
  gap_cause cause = gap_cause::several;
  gap_certainty certainty = gap_certainty::perhaps_read;
  std::uint64_t time_ms = 0;  ///< The range has last grown at this wall time.
  std::string by{};           ///< Only a reset has an author.
  std::uint64_t since_ms = 0; ///< gap_list::add() sets this member and the next one.
  std::uint64_t records = 0;

  /// A merged gap has records in its range that were not passed over.
  [[nodiscard]] bool is_merged() const noexcept { return records != range.end - range.first; }
  /// Returns false for a gap that an operator has asked for, or that was probably read.
  [[nodiscard]] bool is_alarming() const noexcept {
    return cause != gap_cause::reset && certainty != gap_certainty::likely_read;
  }
  static void layout(auto& self, auto& io) {
    io.all(self.at, self.range);
    io(self.cause, wire::up_to(gap_cause::lost_log));
    io(self.certainty, wire::up_to(gap_certainty::likely_read));
    io.all(self.time_ms, self.by, self.since_ms, self.records);
  }
  friend bool operator==(const gap&, const gap&) = default;
};

class gap_list {
 public:
  static constexpr std::size_t gaps_max = 64;

  /// Adds a range, unless it is empty. `most` is between 1 and gaps_max.
  void add(gap one, std::size_t most = gaps_max);
  /// Removes and returns the records below `end`. The list must have no merged gap.
  std::vector<gap> take_below(std::uint64_t end);
  /// Removes records that the group has read after all. A merged gap is removed only as a whole.
  void erase(topic_partition at, gap_range read);
  /// The group is moved back to `first`, so it may yet read the records from there on.
  void doubt(topic_partition at, std::uint64_t first) noexcept;
  /// Removes the gaps of a deleted topic. Their records still count.
  void drop(topic_id topic);

  /// The gaps are ordered by partition and first record.
  [[nodiscard]] const std::vector<gap>& gaps() const noexcept { return gaps_; }
  [[nodiscard]] std::uint64_t records() const noexcept;
  [[nodiscard]] std::size_t memory_bytes() const noexcept;

  static void layout(auto& self, auto& io) {
    io(self.dropped_records_);
    io(self.gaps_, {.count_max = gaps_max, .width = 1});
  }
  friend bool operator==(const gap_list&, const gap_list&) = default;

 private:
  void shrink_to(std::size_t most);

  std::vector<gap> gaps_;
  std::uint64_t dropped_records_ = 0;
};

} // namespace lance::cluster
