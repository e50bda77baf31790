// Tracks on a leader whether the bucket has the records of its compacted part: as compacted files,
// or still as the segments that compaction has replaced. Until that is known, the part is backlog.
//
// Part of a tiering_plan. Times are monotonic.
#pragma once

#include <algorithm>
#include <optional>

#include "cluster/remote/segment_job.hpp"
#include "storage/compaction/compacted_list.hpp"

namespace lance::cluster::remote {

class compacted_backlog {
 public:
  void take(const compacted_status& status) noexcept {
    if (!status.stored_end) {
      fails_ = true;
      return;
    }
    has_gap_ = status.has_gap;
    listed_end_ = status.stored_end->record;
    end_ = has_gap_ ? status.stored_end->number : std::max(end_, status.stored_end->number);
    fails_ = fails_ && has_gap_;
  }

  /// The bucket has the segments [first, end), so their compaction causes no backlog.
  void note_segments(batch_number log_start, batch_number first, batch_number end) noexcept {
    if (!has_gap_ && first <= std::max(end_, log_start))
      end_ = std::max(end_, end);
  }

  /// Returns the first record of the part that the bucket may lack. `part` may be null.
  [[nodiscard]] std::optional<record_number>
  first_pending(const storage::compacted_list* part) const noexcept {
    if (part == nullptr || std::max(end_, part->start.number) >= part->border.number)
      return std::nullopt;
    return std::max(listed_end_, part->start.record);
  }
  /// Returns since when the part has been pending, by the calls of this function.
  [[nodiscard]] std::optional<std::uint64_t> pending_since(const storage::compacted_list* part,
                                                           std::uint64_t now_ns) noexcept {
    since_ns_ = first_pending(part) ? std::optional{since_ns_.value_or(now_ns)} : std::nullopt;
    return since_ns_;
  }
  [[nodiscard]] bool fails() const noexcept { return fails_; }

 private:
  batch_number end_{};         // The bucket has all batches before this one.
  record_number listed_end_{}; // The same as of the last listing.
  bool has_gap_ = false;
  bool fails_ = false;
  std::optional<std::uint64_t> since_ns_;
};

} // namespace lance::cluster::remote
