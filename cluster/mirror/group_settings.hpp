// A link copies the settings of its consumer groups. The source decides them until a group is own.
// The call blocks as those of the source and the target do.
#pragma once

#include <span>
#include <string>

#include "cluster/mirror/target_cluster.hpp"

namespace lance::cluster::mirror {

/// Gives each group that is not own the source's settings, and removes those that the source lacks.
/// Changes nothing if the source's version has no such settings. The names must be valid.
[[nodiscard]] call_results<void> copy_group_settings(const std::string& link,
                                                     std::span<const std::string> groups,
                                                     source_cluster& source,
                                                     target_cluster& target);

} // namespace lance::cluster::mirror
