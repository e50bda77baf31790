// The greatest times in each block of a segment's index entries. Producers give their records times
// in any order, so a lookup by time cannot bisect; with this it skips whole blocks, and whole
// segments without opening them. It lives in memory, and is built when a lookup first needs it.
//
// Owned by a segment; one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "storage/format/index.hpp"
#include "storage/format/times.hpp"

namespace lance::storage {

/// The greatest times of some batches.
class greatest_times {
 public:
  greatest_times() = default;
  greatest_times(const index_entry& entry, const moment& now) noexcept { add(entry, now); }

  static constexpr void layout(auto& self, auto& io) {
    io(self.record_time_s_);
    io.or_none(self.plain_, moment{});
    io.or_none(self.untimed_, moment{});
  }
  friend bool operator==(const greatest_times&, const greatest_times&) = default;

  void add(const index_entry& entry, const moment& now) noexcept;
  /// Adds the batches that follow in the log. Their appends count as the later ones, whatever the
  /// clocks say, so the result is the same on all nodes.
  void continue_with(const greatest_times& later) noexcept;
  /// True if one of the batches may have a record of this time or a later one. Batches whose
  /// records have no times count by the time of their append.
  [[nodiscard]] bool reach(std::uint64_t time_ms, const moment& now) const noexcept;
  /// The greatest time that a Kafka client sees in a record, in seconds, rounded up. 0: no record
  /// has a time; none: there are only control batches.
  [[nodiscard]] std::optional<std::uint64_t> newest_s(const moment& now) const noexcept;

 private:
  std::uint32_t record_time_s_ = 0;
  std::optional<moment> plain_;   ///< the last append of a batch of LWP
  std::optional<moment> untimed_; ///< the last append of a record batch without times
};

class time_summary {
 public:
  static constexpr std::size_t block_entries = 1024;

  /// How many leading entries of the index are summarised.
  [[nodiscard]] std::size_t covered() const noexcept { return covered_; }
  /// Summarises the entries up to `end`, or until the index fails.
  void extend(const index_view& index, std::size_t end, const moment& now);

  [[nodiscard]] const greatest_times& whole() const noexcept { return whole_; }
  /// Block i has the entries from i * block_entries on.
  [[nodiscard]] const std::vector<greatest_times>& blocks() const noexcept { return blocks_; }

 private:
  std::size_t covered_ = 0;
  greatest_times whole_;
  std::vector<greatest_times> blocks_;
};

} // namespace lance::storage
