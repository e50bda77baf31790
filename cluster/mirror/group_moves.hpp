// An operator's command moves consumer groups between the two clusters of a link. The calls block
// as those of the source and the target do.
#pragma once

#include <span>
#include <string>

#include "cluster/mirror/target_cluster.hpp"

namespace lance::cluster::mirror {

/// Makes the groups of the link own that have offsets in these topics, whatever members they have
/// at the source. With a source their offsets are copied once more; a fail-over has none.
[[nodiscard]] call_result<> release_groups(const std::string& link,
                                           std::span<const std::string> topics,
                                           source_cluster* source, target_cluster& target);

/// Commits at the source what the groups have committed here. Each group gets a note, which blocks
/// if the source's offsets of that group were left as they were, although they are outdated.
[[nodiscard]] call_result<wire::mirror_survey> roll_back_groups(const wire::mirror_link& link,
                                                                std::span<const std::string> groups,
                                                                source_cluster& source,
                                                                target_cluster& target);

} // namespace lance::cluster::mirror
