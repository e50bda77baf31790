// This code checks whether the source will take the records of a return, before anything is changed
// there. The calls block for a bounded time.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/mirror/return_reading.hpp"

namespace lance::cluster::mirror {

struct return_destination {
  source_topic topic{};
  std::vector<std::int64_t> ends{};   ///< The source's log end offset for each local partition.
  std::vector<std::int64_t> starts{}; ///< Its log start offsets.
  std::uint64_t batch_bytes_max = 0;
  bool sets_times = false; ///< The source's topic has LogAppendTime.
  wire::topic_settings settings{};
};
/// Errors: those of the source, recreated, refused_by_source (it has too few partitions), and
/// unreachable while a high watermark is below the end of its log.
[[nodiscard]] call_result<return_destination> find_return_destination(source_cluster& source,
                                                                      const wire::mirror_topic& row,
                                                                      std::size_t partitions);

/// Fails with needs_renumber unless the source's own records end at the fork in each partition.
[[nodiscard]] call_result<> validate_source_ends(const wire::mirror_topic& row,
                                                 const return_destination& destination);

/// Returns the error of a return without new offsets to a source that has replaced copied records.
[[nodiscard]] tl::unexpected<wire::mirror_error> other_records_from(const source_partition& at,
                                                                    std::int64_t offset);

struct compared_row {
  wire::mirror_topic row{};
  std::vector<source_offset> doubtful{}; ///< See common_end::doubtful_from.
};
/// Returns the row with each fork moved down to the end of the records that both sides have. A
/// return with new offsets then also sends the copied records that the source has lost. A return
/// that has begun keeps its forks. Errors: needs_renumber, if a fork would move without `renumber`.
[[nodiscard]] call_result<compared_row>
with_common_forks(wire::mirror_topic row, const std::vector<log_id>& logs, bool renumber,
                  const return_destination& destination, source_cluster& source,
                  target_cluster& target);

/// Validates the batches of a topic from the forks to the log ends, incrementally.
class return_scan {
 public:
  return_scan(const wire::mirror_topic& row, std::vector<log_id> logs, bool renumber);

  /// Reads about `bytes` of batches, and returns true at the end. Errors: needs_renumber,
  /// refused_by_source (a batch is too large), local_failure.
  [[nodiscard]] call_result<bool>
  advance(target_cluster& target, const return_destination& destination, std::uint64_t bytes);
  /// Returns the number of offsets beyond the forks, once advance() has succeeded.
  [[nodiscard]] std::uint64_t offsets() const noexcept { return offsets_; }
  [[nodiscard]] bool has_append_times() const noexcept { return has_append_times_; }

 private:
  [[nodiscard]] call_result<> measure(target_cluster& target);

  std::string topic_;
  std::vector<log_id> logs_;
  bool renumber_;
  std::vector<std::int64_t> next_;
  std::vector<std::int64_t> ends_;
  std::uint32_t partition_ = 0;
  std::uint64_t offsets_ = 0;
  bool has_append_times_ = false;
};

} // namespace lance::cluster::mirror
