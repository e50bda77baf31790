// Says whether the users and rights of a link still follow its source. They stop when all its
// topics are own. That end is stored before a row changes again, so that only an operator can undo
// it, and not a lost site that returns with a new topic. The functions are pure.
#pragma once

#include <string_view>
#include <vector>

#include "cluster/mirror/mirrors.hpp"

namespace lance::cluster::mirror {

[[nodiscard]] bool access_follows(const mirrors& table, std::string_view link);
/// Returns what access_follows() says once the link has another topic.
[[nodiscard]] bool access_would_follow(const mirrors& table, std::string_view link);

/// Adds the entry that keeps access_follows() right to the planned `entries` of a link. The entry
/// needs format level 6.
void plan_access_state(const mirrors& table, const wire::mirror_link& link,
                       std::vector<mirror_entry>& entries);

} // namespace lance::cluster::mirror
