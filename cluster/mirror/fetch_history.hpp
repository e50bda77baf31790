// Compares the batches that a log has copied with the leader epochs of the source, to find a
// truncation. The functions block as the calls of the source and the site do.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/mirror/mirror_site.hpp"
#include "cluster/mirror/mirror_source.hpp"

namespace lance::cluster {

/// These facts describe the last batch of a log that came from the source.
struct copied_tail {
  std::int32_t epoch = -1; ///< The epoch is negative if the log has no such batch.
  std::int64_t end = 0;
  std::int64_t appended_ms = 0;
  bool is_new = false; ///< The log never had a record.
};

/// Reads backwards from `extent.end`. Batches below `returned` count as not from the source.
[[nodiscard]] mirror_result<copied_tail>
find_copied_tail(mirror_site& site, log_id log, site_extent extent, std::int64_t returned);

/// Returns true if the source's answer for the tail's epoch shows that it has lost the tail.
[[nodiscard]] bool is_truncated(const copied_tail& tail, const source_epoch_end& answer) noexcept;

/// Returns for each partition the offset at which the logs part, or -1 where they do not. The
/// source needs a catalog of the topic.
[[nodiscard]] mirror_results<std::int64_t> find_partings(mirror_source& source, mirror_site& site,
                                                         const wire::mirror_topic& row,
                                                         const std::vector<log_id>& logs);

/// Returns mirror_fork::returned of a partition, or -1.
[[nodiscard]] std::int64_t returned_end(const wire::mirror_topic& row,
                                        std::uint32_t partition) noexcept;

} // namespace lance::cluster
