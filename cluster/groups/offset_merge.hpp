// Merges the offsets that a consumer group has at the source of a mirror into those that it has
// here. cluster/mirror/design.md has the rules under "Groups". The functions are pure.
#pragma once

#include <optional>
#include <string_view>

#include "cluster/groups/group_table.hpp"
#include "cluster/mirror/target_cluster.hpp"

namespace lance::cluster {

struct planned_merge {
  std::optional<offsets_merged> entry{}; ///< There is no entry if nothing changes.
  wire::mirror_merged_group response{};
};

/// Plans a change of the link that has the flag `merges`. Its verb `restore` ends a rollback: the
/// group is a copy again. Errors: forward_failed, if these tables
/// lack one of its topics; invalid_request; throttled, at a bound of the table.
[[nodiscard]] result<planned_merge> merge_offsets(const group_table& groups,
                                                  const mirror::mirror_tables& tables,
                                                  std::string_view link,
                                                  const wire::mirror_group_change& change);

/// Returns true while a consumer must not be told its offset in a partition of this mirrored topic,
/// because the link has yet to copy it.
[[nodiscard]] bool awaits_copied_offset(const group_table& groups, const mirror::mirrors& table,
                                        const wire::mirror_topic& row, std::string_view group,
                                        topic_partition at);

} // namespace lance::cluster
