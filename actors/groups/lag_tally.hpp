// Collects one look at the lag of consumer groups, slice by slice. Every group gets its totals.
// Members and single partitions are kept only within a budget of memory, because their number is
// the product of groups and partitions.
//
// One owner.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>

#include "actors/groups/lag_book.hpp"
#include "actors/groups/lag_slice.hpp"

namespace lance::actors {

class lag_tally {
 public:
  /// Partitions with neither an offset nor a member have a budget of their own, so that idle
  /// groups in wide topics do not displace the partitions that are being read.
  static constexpr std::size_t unread_bytes_max = 4 * MiB;

  /// Returns nothing if the log cannot be asked.
  using measure =
      std::function<std::optional<client::group_lag>(const wire::group_partition_info&)>;

  /// `detail_bytes` is the budget for members, and for partitions with an offset or a member.
  lag_tally(std::size_t detail_bytes, measure lag_of)
      : detail_bytes_left_(detail_bytes), lag_of_(std::move(lag_of)) {}

  void add(lag_slice slice);
  [[nodiscard]] lag_book::groups take() { return std::move(groups_); }

 private:
  void add_unread(client::group_view& view, const std::vector<topic_id>& topics,
                  const lag_slice& slice) const;

  std::size_t detail_bytes_left_;
  std::size_t unread_bytes_left_ = unread_bytes_max;
  measure lag_of_;
  lag_book::groups groups_;
};

} // namespace lance::actors
