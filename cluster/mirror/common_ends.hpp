// This function finds where the logs of a forked topic part from the source's. It blocks as the
// calls of the source and the target do.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "cluster/mirror/fetch_history.hpp"

namespace lance::cluster::mirror {

struct common_end {
  /// Both sides have the same records below this offset. That is the fork, unless the source has
  /// lost copied records, before the fork was made or since.
  std::int64_t offset = 0;
  /// From here to `offset` the source lacks copied values, and has no later record of their keys.
  /// It has either lost the values, or deleted their keys and then compacted the tombstones.
  std::optional<std::int64_t> doubtful_from{};
};

/// Returns the common end of each log of a forked topic. The requests to the source cover all logs
/// at once, unless compaction hides their last records.
[[nodiscard]] call_result<std::vector<common_end>> find_common_ends(source_cluster& source,
                                                                    target_cluster& target,
                                                                    const source_topic& there,
                                                                    const copied_topic& topic);

} // namespace lance::cluster::mirror
