// Which segments of a log are to go: decided from their facts, a policy and the time. Pure; carried
// out by storage::log and segment_removal. Age is what both clocks agree on
// (storage/format/times.hpp), so that a clock that is wrong for a while neither takes data early
// nor keeps it for ever.
//
// A closed segment goes when its last batch is older than the age, or while the log is larger than
// the size; oldest first, whole segments only, never past the committed end. The active one cannot
// go as it is: it is ended when it alone breaks the policy, so that it is closed and can go at the
// next look, whether or not anybody appends.
//
// With `keeps_size`, a segment is deleted by size only if the later ones have at least that size.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>

#include "storage/disk/options.hpp"
#include "storage/segments/retention_policy.hpp"
#include "storage/segments/segment.hpp"

namespace lance::storage {

/// Segments of a log with a limit of size are kept to a quarter of it, so that keeping the limit
/// takes a quarter away and not all; but not below this, because each begins with an allocation.
inline constexpr std::uint64_t min_roll_bytes = 4 * MiB;

/// Position behind which a log with this policy goes on in a new segment as soon as one is ready.
[[nodiscard]] inline std::uint64_t roll_position(const retention_policy& policy,
                                                 const options& chosen) noexcept {
  if (policy.max_bytes == 0)
    return chosen.segment_bytes;
  const auto position =
      std::min(std::max(policy.max_bytes / 4, min_roll_bytes), chosen.segment_bytes);
  return policy.step_bytes == 0 ? position : std::min(position, policy.step_bytes);
}

/// The size of a log from one of its segments to its end.
struct suffix_size {
  std::uint64_t file_bytes = 0;
  std::uint64_t offset_bytes = 0; ///< Distance between the stream offsets of both ends.

  /// Returns the size as Kafka counts it. Files also have LANCE's batch headers, and offsets also
  /// count the batches that compaction has removed.
  [[nodiscard]] std::uint64_t record_bytes() const noexcept {
    return std::min(file_bytes, offset_bytes);
  }
};

/// Returns whether the size limit deletes `segment`. `whole` is the size of the log, and `later`
/// that of all segments after this one.
[[nodiscard]] bool expires_by_size(const retention_policy& policy, const segment_facts& segment,
                                   suffix_size whole, suffix_size later) noexcept;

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
