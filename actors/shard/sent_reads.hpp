// A leader remembers which records it has sent to each reader (wire/sent_ranges.hpp). A reader that
// fetches without a jump has one range. A full list forgets the range that was extended longest
// ago.
//
// The class is a plain value, which lives only in memory.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "wire/sent_ranges.hpp"

namespace lance::actors {

class sent_reads {
 public:
  /// The node begins to lead a log that ends at `end`. Another node may have sent the records.
  void lead(std::uint64_t end) noexcept { unknown_end_ = end; }
  /// A follower may have sent records below `end` without a report.
  void doubt(std::uint64_t end) noexcept { unknown_end_ = std::max(unknown_end_, end); }
  /// The reader gets the records from `first` up to, and without, `end`.
  void note(wire::reader_tag reader, std::uint64_t first, std::uint64_t end);
  /// The reader has asked for this deleted record.
  void note_miss(wire::reader_tag reader, std::uint64_t record);
  /// A range keeps its index. Each index behind the last range has the empty one.
  [[nodiscard]] wire::sent_range at(std::uint64_t index) const noexcept;

 private:
  struct entry {
    wire::sent_range range{};
    std::uint64_t used = 0;
    std::uint64_t next = 0; ///< End of the last fetch: inside the range after a reader's restart.
  };

  void add(const wire::sent_range& range);

  std::vector<entry> entries_;
  std::uint64_t uses_ = 0;
  std::uint64_t unknown_end_ = 0;
};

inline void sent_reads::note(wire::reader_tag reader, std::uint64_t first, std::uint64_t end) {
  if (first >= end)
    return;
  // Consumers of two groups may have one tag. The one that begins later gets a range of its own,
  // which shows where it began. A consumer that fetches again and again gets only a few, and none
  // for a fetch that continues its last one.
  constexpr std::size_t ranges_of_reader_max = 4;
  entry* around = nullptr;
  std::size_t ranges = 0;
  for (auto& each : entries_) {
    const auto& range = each.range;
    if (range.reader != reader || range.dropped)
      continue;
    ++ranges;
    if (range.first <= first && first <= range.end &&
        (around == nullptr || range.end == first || each.next == first))
      around = &each;
  }
  if (around == nullptr || (around->range.first < first && first < around->range.end &&
                            around->next != first && ranges < ranges_of_reader_max))
    return add({reader, first, end});
  around->range.end = std::max(around->range.end, end);
  around->next = end;
  around->used = ++uses_;
}

inline void sent_reads::note_miss(wire::reader_tag reader, std::uint64_t record) {
  std::uint64_t dropped_end = 0;
  for (auto& each : entries_) {
    auto& range = each.range;
    if (range.reader != reader || range.dropped || range.end <= record)
      continue;
    if (range.first >= record) {
      range.dropped = true;
    } else {
      dropped_end = std::max(dropped_end, range.end);
      range.end = record;
    }
  }
  if (dropped_end > 0)
    add({reader, record, dropped_end, true});
}

inline void sent_reads::add(const wire::sent_range& range) {
  if (entries_.size() < wire::sent_ranges_max)
    return entries_.push_back({range, ++uses_, range.end});
  auto& oldest = *std::ranges::min_element(entries_, {}, &entry::used);
  unknown_end_ = std::max(unknown_end_, oldest.range.end);
  oldest = {range, ++uses_, range.end};
}

inline wire::sent_range sent_reads::at(std::uint64_t index) const noexcept {
  return index < entries_.size() ? entries_[index].range
                                 : wire::sent_range{.first = unknown_end_, .end = unknown_end_};
}

} // namespace lance::actors
