// Says whether the users and rights of a link still follow its source. They stop when all its
// topics are own. That end is stored before a row changes again, so that only an operator can undo
// it, and not a lost site that returns with a new topic. The functions are pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/mirror/mirrors.hpp"

namespace lance::cluster::mirror {

[[nodiscard]] bool access_follows(const mirrors& table, std::string_view link);
/// Returns what access_follows() says once the link has another topic.
[[nodiscard]] bool access_would_follow(const mirrors& table, std::string_view link);

/// The marks of users and rights outlast their link under this name, which no link can have. The
/// next link to that cluster takes them over, and so removes what the source has revoked meanwhile.
[[nodiscard]] std::string former_link_of(std::string_view source_cluster);
[[nodiscard]] bool is_former_link(std::string_view name) noexcept;
/// Adds the entries that move these marks from one name to another. They need format level 6.
void plan_moved_marks(const mirrors& table, const std::string& from, const std::string& to,
                      std::vector<mirror_entry>& entries);

/// Adds the entry that keeps access_follows() right to the planned `entries` of a link. The entry
/// needs format level 6.
void plan_access_state(const mirrors& table, const wire::mirror_link& link,
                       std::vector<mirror_entry>& entries);

} // namespace lance::cluster::mirror
