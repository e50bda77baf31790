// A front part has the batches of a log in front of its segments. Readers begin at its start, and
// Raft and recovery at its border. storage::log describes the lookups.
//
// The part belongs to a log, on its thread. A log has at most one part that covers batches.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "storage/format/log_place.hpp"
#include "storage/segments/retention.hpp"
#include "storage/segments/segment.hpp"

namespace lance::storage {

class remote_part;
class segment_list;
struct compacted_list;

/// A part knows so much of a batch without a wait.
struct batch_glance {
  batch_number number{};
  moment appended{};
  term in_term{};
};

/// The members are the arguments of plan_retention() for the segments from the border on.
struct aging_segments {
  std::vector<aging_segment> segments{};
  std::size_t closed = 0;
  bool last_is_active = false;
  batch_number end{};

  [[nodiscard]] retention_plan plan(const retention_policy& policy,
                                    const moment& now) const noexcept {
    return plan_retention(segments, closed, last_is_active, policy, end, now);
  }
};

class front_part {
 public:
  using batch_pair = std::pair<located_batch, located_batch>;

  virtual ~front_part() = default;

  [[nodiscard]] virtual const log_place& start() const noexcept = 0;
  /// The segments continue at the border. Those below it only wait for their trim.
  [[nodiscard]] virtual const log_place& border() const noexcept = 0;
  /// Returns null unless the part is a compacted one.
  [[nodiscard]] virtual const compacted_list* compacted() const noexcept { return nullptr; }
  /// Returns null unless the part is a remote one.
  [[nodiscard]] virtual remote_part* remote() noexcept { return nullptr; }
  [[nodiscard]] virtual std::uint64_t disk_bytes() const noexcept = 0;

  // The lookups cover the whole log, and pass over the segments below the border. They may fail
  // with not_here: the reader then waits until the part has the batches, and repeats the lookup.
  [[nodiscard]] virtual result<located_batch> find_offset(byte_offset offset) = 0;
  [[nodiscard]] virtual result<located_batch> find_record(record_number record) = 0;
  [[nodiscard]] virtual result<located_batch> find_time(std::uint64_t time_ns,
                                                        const moment& now) = 0;
  [[nodiscard]] virtual result<located_batch> find_record_time(std::uint64_t time_ms,
                                                               const moment& now) = 0;
  [[nodiscard]] virtual result<batch_pair> find_newest_records(batch_number from, batch_number end,
                                                               const moment& now) = 0;
  /// Describes the batch that find_offset() returns, and never fails with not_here. A part that
  /// would have to wait describes an earlier batch of the same segment.
  [[nodiscard]] virtual result<batch_glance> glance_at(byte_offset offset);

  // Retention sees the part as the oldest segments of the log.
  [[nodiscard]] virtual std::size_t count() const noexcept = 0;
  /// `at` < count(). The first one never fails.
  [[nodiscard]] virtual result<segment_facts> facts_at(std::size_t at) = 0;
  /// Returns the size of the first `count` of these segments.
  [[nodiscard]] virtual result<std::uint64_t> bytes_before(std::size_t count) = 0;
  /// The plan counts the part's segments, and then those `behind` it.
  [[nodiscard]] virtual retention_plan
  plan_retention(aging_segments behind, const retention_policy& policy, const moment& now) = 0;
  /// The part notes when this process has first seen its segments.
  virtual void note_seen(const moment& /*now*/) {}

 protected:
  [[nodiscard]] static bool found_nothing(const auto& found) noexcept {
    return !found && found.error().code == errc::offset_out_of_range;
  }
  [[nodiscard]] result<located_batch>
  find_time_from_border(segment_list& segments, std::uint64_t time_ns, const moment& now) const;
};

} // namespace lance::storage
