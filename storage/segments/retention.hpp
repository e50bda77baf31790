// Which segments of a log are to go: decided from their facts, a policy and the time. Pure; carried
// out by storage::log and segment_removal. Age is what both clocks agree on
// (storage/format/times.hpp), so that a clock that is wrong for a while neither takes data early
// nor keeps it for ever.
//
// A closed segment goes when its last batch is older than the age, or while the log is larger than
// the size; oldest first, whole segments only, never past the committed end. The active one cannot
// go as it is: it is ended when it alone breaks the policy, so that it is closed and can go at the
// next look, whether or not anybody appends.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>

#include "storage/disk/options.hpp"
#include "storage/segments/segment.hpp"

namespace lance::storage {

/// 0: no limit.
struct retention_policy {
  std::uint64_t max_age_ns = 0;
  std::uint64_t max_bytes = 0;

  [[nodiscard]] bool limited() const noexcept { return max_age_ns != 0 || max_bytes != 0; }
  friend bool operator==(const retention_policy&, const retention_policy&) = default;
};

/// From the words of clients and configuration. An age beyond what 64 bits of nanoseconds hold is
/// none.
[[nodiscard]] retention_policy retention_of(std::uint64_t max_age_s,
                                            std::uint64_t max_bytes) noexcept;

/// Segments of a log with a limit of size are kept to a quarter of it, so that keeping the limit
/// takes a quarter away and not all; but not below this, because each begins with an allocation.
inline constexpr std::uint64_t min_roll_bytes = 4 * MiB;

/// Position behind which a log with this policy goes on in a new segment as soon as one is ready.
[[nodiscard]] inline std::uint64_t roll_position(const retention_policy& policy,
                                                 const options& chosen) noexcept {
  if (policy.max_bytes == 0)
    return chosen.segment_bytes;
  return std::min(std::max(policy.max_bytes / 4, min_roll_bytes), chosen.segment_bytes);
}

/// A segment and what retention has seen of it.
struct aging_segment {
  segment_facts facts;
  seen_segment seen;
};

/// Returns the age of a batch. One whose time lies ahead of both clocks counts from `seen_ns`.
[[nodiscard]] std::uint64_t age_or_seen(const moment& then, std::uint64_t seen_ns,
                                        const moment& now) noexcept;

struct retention_plan {
  std::size_t drop = 0;    ///< so many leading segments
  bool end_active = false; ///< the active segment takes no more batches

  friend bool operator==(const retention_plan&, const retention_plan&) = default;
};

/// `segments` ascending; the first `closed` of them are closed files, and with `last_is_active` the
/// last one takes appends.
[[nodiscard]] retention_plan plan_retention(std::span<const aging_segment> segments,
                                            std::size_t closed, bool last_is_active,
                                            const retention_policy& policy,
                                            batch_number committed_end, const moment& now) noexcept;

} // namespace lance::storage
