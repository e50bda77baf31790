// These functions compare the batches that a log has copied with the leader epochs of the source,
// to find a truncation. The functions block as the calls of the source and the target do.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/mirror/source_cluster.hpp"
#include "cluster/mirror/target_cluster.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::cluster::mirror {

/// The tail of a log: its last batch that was copied from the source.
struct copied_tail {
  std::int32_t epoch = -1; ///< Leader epoch at the source; negative without such a batch.
  std::int64_t end = 0;
  bool is_new = false; ///< The log never had a record.
  /// The source's log ended at `end` after a return. Its last batch may be older than `epoch`.
  bool is_returned = false;
  std::optional<wire::kafka::batch_head> head{};
};

struct tail_search {
  const wire::mirror_topic* row = nullptr;
  std::uint32_t partition = 0;
  log_id log{};
  target_extent extent{};
};
/// Finds the tails of all logs together, by reading backwards from their ends. After a return,
/// mirror_fork::returned stands for the tail until a later batch has a leader epoch.
[[nodiscard]] call_results<copied_tail> find_checked_tails(target_cluster& target,
                                                           std::span<const tail_search> logs);

/// Returns true if the source's batch can be the original of the copied one.
[[nodiscard]] bool is_same_batch(const wire::kafka::batch_head& copy,
                                 const wire::kafka::batch_head& original,
                                 bool is_compacted) noexcept;

/// Returns true if the source's response for the tail's epoch shows that it has lost the tail.
[[nodiscard]] bool is_truncated(const copied_tail& tail, const source_epoch_end& response) noexcept;

/// Returns for each partition the offset at which the local log diverges from the source's, or -1.
/// The caller has called source.catalog() for the topic. A forked log is compared up to its fork.
[[nodiscard]] call_results<std::int64_t> find_partings(source_cluster& source,
                                                       target_cluster& target,
                                                       const wire::mirror_topic& row,
                                                       const std::vector<log_id>& logs);

struct copied_topic {
  const wire::mirror_topic* row = nullptr;
  std::span<const log_id> logs{};
  std::uint32_t first = 0; ///< The partition of the first log.
};
/// Returns the diverging offsets of several topics, with batched requests to source and target.
[[nodiscard]] std::vector<call_results<std::int64_t>>
find_partings(source_cluster& source, target_cluster& target, std::span<const copied_topic> topics);

/// Returns mirror_fork::returned of a partition, or -1.
[[nodiscard]] std::int64_t returned_end(const wire::mirror_topic& row,
                                        std::uint32_t partition) noexcept;

} // namespace lance::cluster::mirror
