// The plan says when a log needs a pass of compaction, and how far that may go. In each function
// `segments` are those from the border on, with the active one. The functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "storage/compaction/compacted_list.hpp"
#include "storage/segments/retention.hpp"
#include "wire/compaction_settings.hpp"
#include "wire/compaction_status.hpp"

namespace lance::storage {

/// The leader derives these values from the ages of its segments.
struct compaction_ages {
  /// The segments below this batch have ended, and are older than min.compaction.lag.ms. The limit
  /// of a pass is the least of this, the committed and stable ends, and what the replicas have.
  batch_number old_end{};
  bool overdue = false;    ///< A dirty record is older than max.compaction.lag.ms.
  bool end_active = false; ///< The active segment has passed segment.ms or max.compaction.lag.ms.
  /// Time alone changes one of the values so much later.
  std::optional<std::uint64_t> changes_in_ns{};
};
[[nodiscard]] compaction_ages compaction_ages_of(std::span<const aging_segment> segments,
                                                 bool last_is_active,
                                                 const wire::compaction_settings& settings,
                                                 const moment& now) noexcept;

struct compaction_bounds {
  batch_number limit{}; ///< The limit may lie within a segment, which then stays as it is.
  record_number horizon{};
  record_number deleted_before{};
  bool urgent = false; ///< The disk is above `disk.warn`, so a tenth of the dirty ratio suffices.
};

struct compaction_plan {
  /// The state is `queued` if a pass is due. Otherwise it is clean, open_segment, min_lag or
  /// dirty_ratio, or `replica` if only the limit holds segments back: the caller knows its cause.
  wire::compaction_state state = wire::compaction_state::clean;
  /// The pass gets this limit. A pass that is due only for tombstones takes no segments.
  batch_number limit{};
  std::uint64_t dirty_bytes = 0; ///< The log has so many bytes behind the clean end.
  /// Time until the dirty compacted files have passed min.compaction.lag.ms.
  std::optional<std::uint64_t> due_in_ns{};

  [[nodiscard]] bool due() const noexcept { return state == wire::compaction_state::queued; }
};
/// The first `closed` segments are closed files.
[[nodiscard]] compaction_plan plan_compaction(const compacted_list& list,
                                              std::span<const aging_segment> segments,
                                              std::size_t closed, const compaction_bounds& bounds,
                                              const wire::compaction_settings& settings,
                                              const moment& now) noexcept;

} // namespace lance::storage
