// An operator's command moves consumer groups between the two clusters of a link. The calls block
// as those of the source and the target do.
#pragma once

#include <span>
#include <string>

#include "cluster/mirror/target_cluster.hpp"

namespace lance::cluster::mirror {

/// Marks as `own` the link's consumer groups that have offsets in these topics, even if they have
/// members at the source. Copies their offsets a last time, unless `source` is null (a failover).
[[nodiscard]] call_result<> release_groups(const std::string& link,
                                           std::span<const std::string> topics,
                                           source_cluster* source, target_cluster& target);

/// Commits at the source the offsets that the groups have committed here. Returns a note for each
/// group, with `blocks` set if its rollback has failed, so that the source may have stale offsets.
[[nodiscard]] call_result<wire::mirror_survey> roll_back_groups(const wire::mirror_link& link,
                                                                std::span<const std::string> groups,
                                                                source_cluster& source,
                                                                target_cluster& target);

} // namespace lance::cluster::mirror
