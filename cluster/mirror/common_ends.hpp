// This function finds where the logs of a forked topic part from the source's. It blocks as the
// calls of the source and the target do.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/mirror/fetch_history.hpp"

namespace lance::cluster::mirror {

/// Returns for each log of a forked topic the offset below which both sides have the same records.
/// That is the fork, unless the source has lost copied records, before the fork was made or since.
/// The requests to the source cover all logs at once, unless compaction hides their last records.
[[nodiscard]] call_result<std::vector<std::int64_t>> find_common_ends(source_cluster& source,
                                                                      target_cluster& target,
                                                                      const source_topic& there,
                                                                      const copied_topic& topic);

} // namespace lance::cluster::mirror
